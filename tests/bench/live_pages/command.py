"""CPU time, memory and first load of a page with a number and a chart, on both runtimes at once."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import ExitStack, closing
from itertools import pairwise
from typing import Any, NamedTuple

import programs
from community.command import PALETTE, add_packages
from community.costs import DASHBOARD
from figures import Measure, Row, beside
from lab_driver import CHROMIUM_FLAGS, browser_path
from nodered.flow_files import Flow
from nodered.install import install
from nodered.runtimes import HOST, NodeRed, Runtime, Vgd
from playwright.sync_api import sync_playwright

from live_pages.viewers import DashboardViewer, ReportViewer, Viewer

VIEWERS = 20
READINGS_PER_S = 10
WINDOW = 300
PEER = "Dashboard 2.0"


def _node(id: str, type: str, *receivers: str, **fields: Any) -> dict[str, Any]:
    return {"id": id, "type": type, "z": "tab", "x": 1, "y": 1, "wires": [receivers], **fields}


_READING = "return {topic: 'Oven', payload: Math.round(600 + Math.random() * 200) / 10};"
_SENSOR = [
    {"id": "tab", "type": "tab"},
    _node("tick", "inject", "oven", repeat=str(1 / READINGS_PER_S), props=[]),
    _node("oven", "function", "number", "chart", func=_READING, outputs=1),
]
REPORT_FLOW: Flow = [
    *_SENSOR,
    _node("chart", "plot", "number", title="Trend"),
    _node("number", "report", title="Line 1", url="/line"),
]
_COLORS = dict.fromkeys(("surface", "primary", "bgPage", "groupBg", "groupOutline"), "#ffffff")
DASHBOARD_FLOW: Flow = [
    *_SENSOR,
    _node("number", "ui-text", group="group", label="Oven", value="payload", valueType="msg"),
    _node(
        "chart", "ui-chart", group="group", label="Trend", chartType="line", action="append",
        category="topic", categoryType="msg", xAxisType="time", xAxisPropertyType="timestamp",
        yAxisProperty="payload", yAxisPropertyType="msg", removeOlder=1, removeOlderUnit="3600",
        removeOlderPoints=str(WINDOW), colors=["#0095ff"], width=6, height=8,
    ),
    {"id": "base", "type": "ui-base", "path": "/dashboard"},
    {"id": "theme", "type": "ui-theme", "colors": _COLORS, "sizes": {}},
    {
        "id": "page", "type": "ui-page", "name": "Line 1", "ui": "base", "path": "/line",
        "theme": "theme", "layout": "grid",
    },
    {"id": "group", "type": "ui-group", "name": "Oven", "page": "page", "width": 6},
]  # fmt: skip


class Sample(NamedTuple):
    """A runtime's totals so far. ``readings`` has the count of each viewer."""

    cpu_s: float
    memory_mb: float
    readings: list[int]


def _sample(runtime: Runtime, viewers: list[Viewer]) -> Sample:
    memory_mb = runtime.memory_mib() * 2**20 / 1e6
    return Sample(runtime.cpu_s(), memory_mb, [viewer.readings for viewer in viewers])


def _first_load_kb(url: str, chart: str) -> float:
    """Return what a browser without a cache downloads over HTTP until it has drawn the chart."""
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=browser_path(), args=CHROMIUM_FLAGS)
        page = browser.new_page(service_workers="block")
        page.set_default_timeout(120_000)
        page.goto(url)
        page.locator(chart).first.wait_for(state="attached")
        sizes = page.evaluate("performance.getEntries().map(each => each.transferSize ?? 0)")
    return float(sum(sizes)) / 1000


def _cpu_s(samples: list[Sample]) -> list[float]:
    return [after.cpu_s - before.cpu_s for before, after in pairwise(samples)]


def _memory_mb(samples: list[Sample]) -> list[float]:
    return [sample.memory_mb for sample in samples[1:]]


def _steadiness_rows(name: str, samples: list[Sample], duration_s: float) -> Iterator[Row]:
    first, last = samples[0], samples[-1]
    fewest = min(end - start for start, end in zip(first.readings, last.readings, strict=True))
    sent = duration_s * READINGS_PER_S
    assert fewest > 0.9 * sent, f"a viewer of {name} got {fewest} of {sent} readings"
    yield Row(f"{name}: fewest readings that a viewer got in {duration_s} s", "", fewest)
    growth_mb = max(sample.memory_mb for sample in samples) - first.memory_mb
    yield Row(f"{name}: largest memory growth in {duration_s} s", "MB", growth_mb)


def page_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """A live page.

    A page shows a number and a rolling chart of 300 readings, as a live report of `vgd serve FILE`
    and with Dashboard 2.0 (1.31.0) on Node-RED. Both servers run at the same time, and each
    produces 10 readings a second for 20 viewers. The viewers are WebSocket clients, so drawing is
    not measured. The live report combines readings into up to four updates a second, whereas
    Dashboard 2.0 sends each one at once.

    After a minute in which the charts fill up, each sample is one further minute, with the CPU time
    and resident memory of all processes. The first load is what Chromium downloads without a cache
    until the chart appears. The live report compresses its files and Node-RED does not, so a
    compressing proxy would change that ratio.
    """
    minute_s = 8 if quick else 60
    programs.install("chromium")
    add_packages([DASHBOARD])
    package = DASHBOARD.rpartition("@")[0]
    packages = {package: PALETTE / "node_modules" / package}
    with ExitStack() as stack:
        peer = stack.enter_context(NodeRed(DASHBOARD_FLOW, install(), packages=packages))
        vgd = stack.enter_context(Vgd(REPORT_FLOW))
        our_kb = _first_load_kb(f"http://{HOST}:{vgd.port}/line", ".chart .js-line")
        their_kb = _first_load_kb(f"http://{HOST}:{peer.port}/dashboard/line", "canvas")
        yield beside("first load", "kB", [our_kb], PEER, [their_kb])

        our_viewers: list[Viewer] = []
        their_viewers: list[Viewer] = []
        for _viewer in range(VIEWERS):
            our_viewers.append(stack.enter_context(closing(ReportViewer(vgd))))
            their_viewers.append(stack.enter_context(closing(DashboardViewer(peer))))
        ours, theirs = [], []
        for _minute in range(repetitions + 1):
            time.sleep(minute_s)
            ours.append(_sample(vgd, our_viewers))
            theirs.append(_sample(peer, their_viewers))
    yield beside("CPU time per minute", "s", _cpu_s(ours), PEER, _cpu_s(theirs))
    yield beside("memory", "MB", _memory_mb(ours), PEER, _memory_mb(theirs))
    yield from _steadiness_rows("VGD", ours, repetitions * minute_s)
    yield from _steadiness_rows(PEER, theirs, repetitions * minute_s)


PARTS: dict[str, Measure] = {"pages": page_rows}
"""Part to what measures it."""
