"""The built widget on a page of its own: how fast large flows open, pan, zoom and drag."""

from __future__ import annotations

import base64
import gzip
from collections.abc import Iterator
from pathlib import Path

from figures import Row, worst_of
from playwright.sync_api import Browser, Page, Route

from canvas.flows import large_flow
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.catalog.palette import palette
from vgd_kernel.notebook.ysync import FlowSync

HERE = Path(__file__).parent
STATIC = HERE.parents[2] / "vgd_kernel/notebook/static"
SIZE = {"width": 1400, "height": 900}
ADDRESS = "http://canvas.invalid/page.html"
SETTLE_MS = 700
NODES = (1_000, 5_000)

VIEWS = {"": "", ", all in view": "fit()"}
"""How a flow is looked at: as it opens, and so far away that all of it (or the most) is visible."""


def page_rows(browser: Browser, *, quick: bool) -> Iterator[Row]:
    """Measure the page; needs the built widget."""
    size = len(gzip.compress((STATIC / "widget.js").read_bytes())) / 1000
    yield Row("size of the widget, gzipped", "kB", size)
    for nodes in NODES:
        page = browser.new_page(viewport=SIZE)  # type: ignore[arg-type]  # a TypedDict
        page.route("**/*", _serve)
        yield Row(f"open {nodes:,} nodes", "ms", _open(page, nodes))
        page.wait_for_timeout(SETTLE_MS)
        for view, command in VIEWS.items():
            if command:
                page.evaluate(command)
            for gesture in ("pan", "zoom", "drag"):
                name = f"{gesture} {nodes:,} nodes{view}"
                times = page.evaluate(f"{gesture}({60 if quick else 240})")
                yield worst_of(name, "ms a frame", times)
                page.wait_for_timeout(SETTLE_MS)
        page.close()


def _open(page: Page, nodes: int) -> float:
    """Show a flow and return the milliseconds until it was drawn."""
    document = FlowDocument(large_flow(nodes))
    update = base64.b64encode(FlowSync(document).doc.get_update()).decode()
    page.goto(ADDRESS)
    page.wait_for_function("window.ready")
    types = [dict(item) for item in palette(installed())]
    return float(page.evaluate("([update, types]) => openFlow(update, types)", [update, types]))


def _serve(route: Route) -> None:
    name = route.request.url.rsplit("/", 1)[1]
    file = (STATIC if name.startswith("widget") else HERE) / name
    if file.is_file():
        route.fulfill(path=file)
    else:
        route.fulfill(status=404)
