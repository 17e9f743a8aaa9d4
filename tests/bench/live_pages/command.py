"""CPU time, memory and first load of a page with a number and a chart, on both runtimes at once."""

from __future__ import annotations

import statistics
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing
from typing import Any, NamedTuple

import programs
from community.command import PALETTE, add_packages
from community.costs import DASHBOARD
from goals import NO_GOAL, Measure, Row, middle_of, single
from lab_driver import CHROMIUM_FLAGS, browser_path
from nodered.flow_files import Flow
from nodered.install import install
from nodered.runtimes import HOST, NodeRed, Runtime, Vgd
from playwright.sync_api import sync_playwright

from live_pages.viewers import DashboardViewer, ReportViewer, Viewer

VIEWERS = 20
READINGS_PER_S = 10
WINDOW = 300
MINUTES = 10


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


def _rows(name: str, samples: list[Sample], minute_s: float, growth_goal: float) -> Iterator[Row]:
    first, last = samples[0], samples[-1]
    fewest = min(end - start for start, end in zip(first.readings, last.readings, strict=True))
    sent = MINUTES * minute_s * READINGS_PER_S
    assert fewest > 0.9 * sent, f"a viewer of {name} got {fewest} of {sent} readings"
    memory_mb = [sample.memory_mb for sample in samples]
    yield single(f"{name}: CPU time in ten minutes", "s", NO_GOAL, last.cpu_s - first.cpu_s)
    yield single(f"{name}: fewest readings that a viewer got", "", NO_GOAL, fewest)
    yield single(f"{name}: memory", "MB", NO_GOAL, statistics.median(memory_mb))
    yield single(f"{name}: largest memory growth", "MB", growth_goal, max(memory_mb) - memory_mb[0])


def page_rows(_: int, /, *, quick: bool) -> Iterator[Row]:
    """Watch both pages for ten minutes, after one in which their charts fill up."""
    minute_s = 2 if quick else 60
    programs.install("chromium")
    add_packages([DASHBOARD])
    package = DASHBOARD.rpartition("@")[0]
    packages = {package: PALETTE / "node_modules" / package}
    with ExitStack() as stack:
        peer = stack.enter_context(NodeRed(DASHBOARD_FLOW, install(), packages=packages))
        vgd = stack.enter_context(Vgd(REPORT_FLOW))
        our_kb = _first_load_kb(f"http://{HOST}:{vgd.port}/line", ".chart .js-line")
        their_kb = _first_load_kb(f"http://{HOST}:{peer.port}/dashboard/line", "canvas")
        yield middle_of("first load, against Dashboard 2.0", "times", 1, [our_kb / their_kb])
        yield single("the live report: first load", "kB", NO_GOAL, our_kb)
        yield single("Dashboard 2.0: first load", "kB", NO_GOAL, their_kb)

        our_viewers: list[Viewer] = []
        their_viewers: list[Viewer] = []
        for _viewer in range(VIEWERS):
            our_viewers.append(stack.enter_context(closing(ReportViewer(vgd))))
            their_viewers.append(stack.enter_context(closing(DashboardViewer(peer))))
        ours, theirs = [], []
        for _minute in range(MINUTES + 1):
            time.sleep(minute_s)
            ours.append(_sample(vgd, our_viewers))
            theirs.append(_sample(peer, their_viewers))
    ratio = (ours[-1].cpu_s - ours[0].cpu_s) / (theirs[-1].cpu_s - theirs[0].cpu_s)
    yield middle_of("CPU time, against Dashboard 2.0", "times", 1, [ratio])
    yield from _rows("the live report", ours, minute_s, growth_goal=5)
    yield from _rows("Dashboard 2.0", theirs, minute_s, growth_goal=NO_GOAL)


PARTS: dict[str, Measure] = {"pages": page_rows}
"""Part to what measures it."""

ABOUT = "One run, over all processes of each server; on {machine[cpu]}, {machine[cores]} cores."
