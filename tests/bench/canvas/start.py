"""From ``make lab`` to an interactive canvas, as somebody sees it who works here daily."""

from __future__ import annotations

import os
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

from figures import Row, middle_of
from patience import PATIENCE_S
from playwright.sync_api import Browser
from ports import free_port
from servers import answers
from waiting import wait_until

ROOT = Path(__file__).parents[3]
FLOW = "1_start/first.flow.json"
"""The flow beside the first notebook; a double click opens it."""

MARK = "JupyterLab: "
"""Begin of the line by which `make lab` tells where it is."""


def start_rows(browser: Browser, repetitions: int) -> Iterator[Row]:
    """Measure calls after the first one, which installs."""
    subprocess.run(["make", ".venv/stamps/install"], cwd=ROOT, check=True, capture_output=True)
    taken = [_start(browser) for _ in range(repetitions)]
    yield middle_of("from `make lab` to an interactive canvas", "s", taken)


def _start(browser: Browser) -> float:
    """Return the seconds until a node of a flow is selected by a click."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as state:
        page = browser.new_context(viewport={"width": 1400, "height": 950}).new_page()
        began = time.perf_counter()
        process = subprocess.Popen(
            ["make", "lab", f"PORT={free_port()}", "ARGS=--no-browser"],
            cwd=ROOT,
            env={**os.environ, "VGD_STATE_DIR": state},
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
        )
        try:
            assert process.stdout is not None
            line = next(line for line in process.stdout if line.startswith(MARK))
            url = urlsplit(line.removeprefix(MARK).split()[0])
            wait_until(
                lambda: answers(f"{url.scheme}://{url.netloc}/api?{url.query}"), "JupyterLab"
            )
            page.goto(f"{url.scheme}://{url.netloc}/lab/tree/{FLOW}?{url.query}")
            node = page.locator(".react-flow__node").first
            node.click(timeout=60_000)
            page.locator(".react-flow__node.selected").first.wait_for()
            return time.perf_counter() - began
        finally:
            page.context.close()
            process.terminate()  # make hands it on
            process.wait(PATIENCE_S)
