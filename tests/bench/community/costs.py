"""CPU time and memory of flows with community nodes, in turns with Node-RED."""

from __future__ import annotations

import json
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from typing import Any

import psutil
from figures import Measure, Row, beside, middle_of
from nodered.flow_files import Flow
from nodered.install import install
from nodered.runtimes import HOST, NodeRed, Runtime, Vgd
from websockets.exceptions import ConnectionClosed
from websockets.sync.client import connect

from community.command import PALETTE, add_packages
from community.mocks import home_assistant

MOST_CPU_RATIO = 1.1
MOST_EXTRA_MB = 60
ENTITIES = 1500
DONE = "all messages arrived"

SMOOTH = "node-red-node-smooth@0.1.2"
DASHBOARD = "@flowfuse/node-red-dashboard@1.31.0"
HOME_ASSISTANT = "node-red-contrib-home-assistant-websocket@0.80.3"

Start = Callable[[Flow], Runtime]
Round = Callable[[], None]
"""Sends one round of messages, and returns when all have arrived."""


@dataclass(frozen=True, slots=True)
class Case:
    """A flow, its package and the number of messages in a round."""

    name: str
    package: str
    messages: int
    prepare: Callable[[Start, int, ExitStack], Round]


def _chain(*nodes: dict[str, Any]) -> Flow:
    wires = [*([[f"n{n}"]] for n in range(1, len(nodes))), []]
    placed = (
        {"id": f"n{n}", "z": "tab", "x": n, "y": 1, "wires": wires[n], **node}
        for n, node in enumerate(nodes)
    )
    return [{"id": "tab", "type": "tab"}, *placed]


def _function(body: str) -> dict[str, Any]:
    return {"type": "function", "func": body, "outputs": 1}


def _source(count: int, at_once: int, every_ms: int) -> list[dict[str, Any]]:
    body = f"""let n = 0;
    (function tick() {{
      for (let i = 0; i < {at_once} && n < {count}; i++) node.send({{ payload: ++n }});
      if (n < {count}) setTimeout(tick, {every_ms});
    }})();"""
    return [{"type": "inject", "props": []}, _function(body)]


def _counter(count: int) -> dict[str, Any]:
    return _function(
        f"const n = (context.get('n') ?? 0) + 1; context.set('n', n);"
        f"if (n % {count} === 0) node.warn('{DONE}');"
    )


_CHANGE = {"type": "change", "rules": [{"t": "set", "p": "topic", "to": "hall", "tot": "str"}]}


def _alternating(at_once: int, every_ms: int) -> Callable[[Start, int, ExitStack], Round]:
    def prepare(start: Start, count: int, stack: ExitStack) -> Round:
        smooth = {"type": "smooth", "action": "mean", "count": "10", "round": "", "mult": "single"}
        pairs = [smooth, _CHANGE] * 5
        runtime = start(_chain(*_source(count, at_once, every_ms), *pairs, _counter(count)))
        return lambda: runtime.logs(DONE, after=lambda: runtime.inject("n0"))

    return prepare


def _dashboard(start: Start, count: int, stack: ExitStack) -> Round:
    """Update a text and a gauge on one open page."""
    text, gauge = ({"type": kind, "group": "group"} for kind in ("ui-text", "ui-gauge"))
    widgets = _CHANGE | {"wires": [["n3", "n4"]]}, text | {"wires": []}, gauge | {"segments": []}
    runtime = start([
        *_chain(*_source(count, 1, 5), *widgets),
        {"id": "base", "type": "ui-base", "path": "/dashboard"},
        {"id": "theme", "type": "ui-theme", "colors": {}, "sizes": {}},
        {"id": "home", "type": "ui-page", "ui": "base", "path": "/home", "theme": "theme"},
        {"id": "group", "type": "ui-group", "page": "home"},
    ])  # fmt: skip
    path = "/dashboard/socket.io/?EIO=4&transport="  # it refuses a WebSocket without a session
    session = json.loads(runtime.request("GET", f"{path}polling")[1:])["sid"]
    url = f"ws://{HOST}:{runtime.port}{path}websocket&sid={session}"
    page, events = stack.enter_context(connect(url, proxy=None)), threading.Semaphore(0)
    page.send("2probe")
    page.recv(60)
    page.send("5")
    page.send("40")
    runtime.until(lambda: "ui-config" in str(page.recv(60)))

    def read() -> None:
        with suppress(ConnectionClosed):
            for frame in page:
                if frame == "2":
                    page.send("3")
                elif "msg-input" in str(frame):
                    events.release()

    def run() -> None:
        runtime.inject("n0")
        assert all(events.acquire(timeout=60) for _ in range(2 * count)), "the page missed updates"

    threading.Thread(target=read, daemon=True).start()
    return run


def _home_assistant(start: Start, count: int, stack: ExitStack) -> Round:
    """Follow state changes, and look up another entity in the global context for each."""
    feeds: list[Callable[[int], None]] = []
    port = stack.enter_context(home_assistant([], sensors=ENTITIES, on_subscribe=feeds.append))
    server = {
        "id": "home", "type": "server", "name": "Home", "version": 6, "addon": False,
        "connectionDelay": False, "enableGlobalContextStore": True, "ha_boolean": ["on"],
        "credentials": {"host": f"http://{HOST}:{port}", "access_token": "token"},
    }  # fmt: skip
    changes = {
        "type": "server-state-changed", "server": "home", "version": 6, "outputs": 1,
        "entities": {"entity": [], "substring": ["sensor."], "regex": []}, "stateType": "str",
        "ifState": "", "for": "0", "forType": "num", "forUnits": "minutes",
        "outputProperties": [
            {"property": "payload", "propertyType": "msg", "value": "", "valueType": "entityState"}
        ],
    }  # fmt: skip
    look = _function("if (global.get('homeassistant').home.states['light.hall']) return msg;")
    runtime = start([*_chain(changes, _CHANGE, look, _counter(count)), server])
    runtime.until(lambda: bool(feeds))
    path = "/context/global/homeassistant.home.isRunning"
    runtime.until(lambda: '"true"' in json.dumps(runtime.get(path)))
    return lambda: runtime.logs(DONE, after=lambda: feeds[-1](count))


CASES = (
    Case("alternating nodes, steady", SMOOTH, 1000, _alternating(1, 5)),
    Case("alternating nodes, bursts", SMOOTH, 40_000, _alternating(2000, 50)),
    Case("Dashboard 2", DASHBOARD, 1000, _dashboard),
    Case(f"Home Assistant, {ENTITIES:,} entities", HOME_ASSISTANT, 1000, _home_assistant),
)


def _cpu_s(runtime: Runtime) -> float:
    process = psutil.Process(runtime.pid)
    return float(sum(sum(p.cpu_times()[:4]) for p in (process, *process.children(recursive=True))))


def compare(case: Case, repetitions: int, *, quick: bool) -> Iterator[Row]:
    """Yield the rows of a case. A first round warms each runtime up and is not counted."""
    node_red, count = install(), case.messages // (4 if quick else 1)
    name = case.package.rpartition("@")[0]
    packages = {name: PALETTE / "node_modules" / name}
    runtimes: list[Runtime] = []
    with ExitStack() as stack:

        def start(flow: Flow) -> Runtime:
            made = NodeRed(flow, node_red, packages=packages) if runtimes else Vgd(flow, packages)
            runtimes.append(stack.enter_context(made))
            return made

        rounds = [case.prepare(start, count, stack) for _ in range(2)]
        costs_us: list[list[float]] = [[], []]
        memory_mb: list[list[float]] = [[], []]
        for number in range(repetitions + 1):
            for side in (number % 2, 1 - number % 2):
                before_s = _cpu_s(runtimes[side])
                rounds[side]()
                if number:
                    costs_us[side].append((_cpu_s(runtimes[side]) - before_s) / count * 1e6)
                    memory_mb[side].append(runtimes[side].memory_mib() * 2**20 / 1e6)
    ratios = [ours / theirs for ours, theirs in zip(*costs_us, strict=True)]
    yield beside(f"{case.name}: CPU time per message", "us", costs_us[0], "Node-RED", costs_us[1])
    ratio = middle_of(f"{case.name}: CPU time relative to Node-RED", "times", ratios)
    yield ratio if quick else ratio.limited_to(MOST_CPU_RATIO)
    memory = beside(f"{case.name}: memory", "MB", memory_mb[0], "Node-RED", memory_mb[1])
    yield memory if quick else memory.limited_to(memory.peer_value + MOST_EXTRA_MB)


def cost_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Flows with community nodes.

    `vgd serve FILE` and Node-RED take turns with the same flows and packages, after one round that
    warms them up. The first flow alternates five *smooth* and five *change* nodes, at 200 messages
    a second or in bursts of 2,000. Dashboard 2 updates two widgets for one client, and a simulated
    Home Assistant reports state changes, both 200 times a second. CPU time and resident memory
    include all processes.
    """
    for case in CASES[:2] if quick else CASES:
        add_packages([case.package])
        yield from compare(case, repetitions, quick=quick)


PARTS: dict[str, Measure] = {"packages": cost_rows}
"""Part to what measures it."""
