"""The canvas in a real JupyterLab: edits that reach Python and the code, and a busy flow."""

from __future__ import annotations

import json
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import nbformat
from figures import Row, worst_of
from lab_driver import (
    Lab,
    make_lab,
    open_lab,
    output_text,
    read_whole,
    run_cell,
    source_of,
    wait_for_kernel,
    write_code,
    write_notebook,
)
from playwright.sync_api import Browser, Locator, Page
from waiting import wait_until

from canvas.flows import busy_flow

RATE = 10_000
CHAINS = 20
PAUSE_MS = 60
"""Between two edits: a person who holds an arrow key down makes about so many."""

EDIT = """import time
from vgd_kernel import Flow
flow = Flow("edits")
flow.add("inject", name="start") >> flow.add("debug", name="out")
seen = []
flow.observe(lambda change: seen.append(time.time() * 1000))
flow"""

CHAIN = "\n".join(
    [
        "from vgd_kernel import Flow, col",
        'flow = Flow("chain")',
        "(",
        '    flow.read_table("sales.csv")',
        *(f'    .filter_rows(col("units") > {i}, name="step{i}")' for i in range(49)),
        ")",
        "flow",
    ]
)

WRITTEN = """() => {
  const cell = window.jupyterapp.shell.currentWidget.context.model.sharedModel.cells[0];
  let clicked;
  window.written = [];
  document.addEventListener('click', event => { clicked = event.timeStamp; }, true);
  cell.ysource.observe(() => window.written.push(performance.now() - clicked));
}"""

BUSY = f"""from vgd_kernel import Flow
flow = Flow("busy", {busy_flow(CHAINS, RATE)!r})
flow.canvas.widget.height = 700
flow"""

START = "run = flow.run()"
RATE_CELL = f"""import time
received = lambda: sum(run.counters()[f"end{{i}}"].received for i in range({CHAINS}))
start, before = time.perf_counter(), received()
time.sleep(2)
print((received() - before) / (time.perf_counter() - start))
run.stop()"""

TYPED = """() => {
  window.typed = [];
  document.addEventListener('keydown', event => {
    if (event.key.startsWith('Arrow')) window.typed.push(performance.timeOrigin + event.timeStamp);
  }, true);
}"""

WATCH = """() => {
  window.slow = new Map();
  new PerformanceObserver(list => {
    for (const { interactionId, duration } of list.getEntries()) {
      if (interactionId) {
        window.slow.set(interactionId, Math.max(duration, window.slow.get(interactionId) ?? 0));
      }
    }
  }).observe({ type: 'event', durationThreshold: 16 });
}"""
"""Durations from the input to the next picture, rounded to 8 ms; shorter ones are not told."""


def lab_rows(browser: Browser, *, quick: bool) -> Iterator[Row]:
    """Measure in a JupyterLab of its own."""
    with tempfile.TemporaryDirectory() as folder:
        server = make_lab(Path(folder), collaborative=False, whole=True)
        server.start()
        try:
            yield from _edits(browser, server, 20 if quick else 100)
            yield _code_changes(browser, server, 10 if quick else 40)
            yield from _busy(browser, server, 10 if quick else 40)
        finally:
            server.stop()


def _edits(browser: Browser, server: Lab, count: int) -> Iterator[Row]:
    name = write_notebook(server, "edits.ipynb", EDIT, "print(seen)")
    page, editor = _open(browser, server, name)
    editor.get_by_test_id("node-out").click()
    page.wait_for_timeout(PAUSE_MS)
    run_cell(page, 1)
    before = len(json.loads(output_text(page, 1)))
    editor.get_by_test_id("node-out").click()
    page.evaluate(TYPED)
    writing = editor.locator(".vgd-code-progress[aria-busy=true]")
    for index in range(count):
        page.keyboard.press("ArrowRight" if index % 2 else "ArrowLeft")
        page.wait_for_timeout(PAUSE_MS)
        writing.wait_for(state="detached")  # moves that have to wait are merged into one change
    typed = page.evaluate("window.typed")
    run_cell(page, 1)
    seen = json.loads(output_text(page, 1))[before:]
    assert len(seen) == len(typed), (len(seen), len(typed))
    times = [arrived - made for made, arrived in zip(typed, seen, strict=True)]
    yield worst_of("an edit reaches Python", "ms", times)
    yield Row("growth of a saved notebook, excluding its SVG", "kB", _growth(page, server, name))
    page.close()


def _code_changes(browser: Browser, server: Lab, count: int) -> Row:
    """Measure from the click that applies a form to the change of the cell's text."""
    page, editor = _open(browser, server, write_notebook(server, "chain.ipynb", CHAIN))
    page.evaluate(WRITTEN)
    for index in range(count):
        editor.get_by_test_id("node-step24").dispatch_event("dblclick")
        write_code(editor.get_by_test_id("field-expression"), f"units > {100 + index}")
        editor.get_by_test_id("form-done").click()
        assert f'> {100 + index}, name="step24"' in source_of(page, 0)
    times = page.evaluate("window.written")
    assert len(times) == count, times
    page.close()
    return worst_of("an action changes the code, 50 nodes", "ms", times)


def _growth(page: Page, server: Lab, name: str) -> float:
    """Save the notebook with the widget shown; return what its output weighs without the SVG."""
    file = server.root / name
    before = file.stat().st_mtime_ns
    page.keyboard.press("Control+s")
    wait_until(lambda: file.stat().st_mtime_ns != before, "the notebook to be saved")
    notebook: Any = nbformat.reads(json.dumps(read_whole(file)), as_version=4)
    shown = next(output for output in notebook.cells[0].outputs if "data" in output)
    shown["data"].pop("image/svg+xml")
    widgets = notebook.metadata.get("widgets", {})
    return len(json.dumps(shown) + json.dumps(widgets)) / 1000


def _busy(browser: Browser, server: Lab, count: int) -> Iterator[Row]:
    name = write_notebook(server, "busy.ipynb", BUSY, START, RATE_CELL)
    page, editor = _open(browser, server, name)
    run_cell(page, 1)
    editor.scroll_into_view_if_needed()
    page.wait_for_timeout(1000)  # the flow comes to its speed
    page.evaluate(WATCH)
    for index in range(count):
        node = editor.get_by_test_id(f"node-step{index % 5}")
        node.click()
        page.wait_for_timeout(PAUSE_MS)
        page.keyboard.press("ArrowUp" if index // 5 % 2 else "ArrowDown")  # and back again
        page.wait_for_timeout(PAUSE_MS)
    slow = page.evaluate("[...window.slow.values()]")
    quick = [16.0] * max(0, 2 * count - len(slow))
    run_cell(page, 2)
    rate = float(output_text(page, 2))
    yield worst_of(f"interaction at {RATE:,} messages/s", "ms", [*slow, *quick])
    assert rate > 0.9 * RATE, f"the flow made {rate:.0f} messages/s; expected {RATE}"
    page.close()


def _open(browser: Browser, server: Lab, name: str) -> tuple[Page, Locator]:
    page = browser.new_page(viewport={"width": 1400, "height": 950})
    open_lab(page, server, name)
    wait_for_kernel(page)
    run_cell(page, 0)
    editor = page.get_by_test_id("flow-editor").first
    editor.locator(".react-flow__node").first.wait_for()
    return page, editor
