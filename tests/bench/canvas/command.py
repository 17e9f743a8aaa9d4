"""Measures the canvas in headless Chromium, prints a table, writes the file and the README's."""

from __future__ import annotations

import sys
from collections.abc import Callable, Collection, Iterator
from itertools import chain
from pathlib import Path

from facts import commit, machine
from goals import Row, put_table, show, table, write

PARTS = ("canvas-page", "canvas-lab", "lab-start")

ABOUT = (
    "Headless {browser} without a GPU on {machine[cpu]}, {machine[cores]} cores; 95th percentiles "
    "of frames, edits and interactions."
)


def measure_canvas(
    parts: Collection[str], *, quick: bool, output: Path, readme: Path | None
) -> int:
    """Measure some of `PARTS`; return 1 when there is no browser.

    Args:
        parts: What to measure.
        quick: Less of everything.
        output: File of the rows.
        readme: Gets the table; None leaves it alone.
    """
    from lab_driver import CHROMIUM_FLAGS, browser_path
    from playwright.sync_api import Browser, sync_playwright

    from canvas.lab import lab_rows
    from canvas.page import page_rows
    from canvas.start import start_rows

    path = browser_path()
    if path is None:
        print("no Chromium; run: python tests/tools/programs.py chromium", file=sys.stderr)
        return 1
    measures: dict[str, Callable[[Browser], Iterator[Row]]] = {
        "canvas-page": lambda browser: page_rows(browser, quick=quick),
        "canvas-lab": lambda browser: lab_rows(browser, quick=quick),
        "lab-start": lambda browser: start_rows(browser, quick=quick),
    }
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=path, args=CHROMIUM_FLAGS)
        found = (measures[part](browser) for part in PARTS if part in parts)
        rows = show("the canvas", chain.from_iterable(found))
        about = {"machine": machine(), "browser": f"Chromium {browser.version}"}
        browser.close()
    write(output, {**about, "commit": commit()}, rows)
    print(f"\nwritten to {output}")
    if readme is not None:
        put_table(readme, "canvas", table(output, "the canvas", ABOUT))
    return 0
