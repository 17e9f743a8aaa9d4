"""``vgd serve --processes``: the speed-up on two cores beside Node-RED, and the plan for 32."""

from __future__ import annotations

import json
import random
import statistics
import time
from collections import Counter
from collections.abc import Iterator
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from figures import Row, middle_of
from nodered.flow_files import Flow
from nodered.install import install
from nodered.runtimes import HOST, NodeRed, Runtime, Vgd

from vgd_kernel.features.nodered.processes.planner import MAIN, plan_processes

TABS = 4
HOPS = 8
CORES = 32

LAP = """
msg.lap = (msg.lap || 0) + 1;
if (msg.lap < msg.payload) return msg;
flow.set("ended", (flow.get("ended") || 0) + 1);
return null;
"""
COMPUTE = """
const { parse, stringify } = JSON; // in Node-RED each look-up of a built-in is slow
let length = 0;
for (let i = 0; i < 400; i++)
  length += parse(stringify({ i, topic: "plant/" + i, values: [i, i + 1] })).topic.length;
msg.length = length;
return msg;
"""
CHANGE = {
    "type": "change",
    "rules": [{"t": "set", "p": "a", "pt": "msg", "to": "lap", "tot": "msg"}],
}
LOADS: dict[str, tuple[list[dict[str, Any]], int]] = {
    "change nodes": ([CHANGE] * HOPS, 20_000),
    "JavaScript": ([{"type": "function", "func": COMPUTE, "outputs": 1}], 1000),
}
"""What a message goes round through on each tab, and how often."""


class Spread(Vgd):
    """VisualGridDev on two further processes."""

    def command(self, folder: Path, port: int) -> list[str]:
        """Return the command."""
        return [*super().command(folder, port), "--processes", "2"]


def _tab(z: str, nodes: list[dict[str, Any]], laps: int) -> Flow:
    press = {"type": "inject", "payload": str(laps), "payloadType": "num"}
    ring = [press, *nodes, {"type": "function", "func": LAP, "outputs": 1}]
    entries = [
        {
            **node,
            "id": f"{z}-{index}",
            "wires": [[f"{z}-{index + 1 if node is not ring[-1] else 1}"]],
        }
        for index, node in enumerate(ring)
    ]
    entries.append({"id": f"{z}-in", "type": "http in", "method": "get", "url": f"/{z}/ping"})
    entries[-1]["wires"] = [[f"{z}-out"]]
    entries.append({"id": f"{z}-out", "type": "http response", "wires": []})
    return [{"id": z, "type": "tab"}, *({**entry, "z": z, "x": 1, "y": 1} for entry in entries)]


def _round_s(runtime: Runtime, number: int) -> float:
    """Press all buttons; return the seconds until each tab has ended for the so manieth time."""
    began_s = time.perf_counter()
    for tab in range(TABS):
        runtime.inject(f"t{tab}-0")
    for tab in range(TABS):
        while runtime.get(f"/context/flow/t{tab}/ended")["msg"] != str(number):
            time.sleep(0.02)
    return time.perf_counter() - began_s


def _request_ms(runtime: Runtime) -> float:
    connection, times_ms = HTTPConnection(HOST, runtime.port), []
    for _ in range(500):
        began_s = time.perf_counter()
        connection.request("GET", "/t0/ping")
        connection.getresponse().read()
        times_ms.append((time.perf_counter() - began_s) * 1000)
    connection.close()
    return statistics.median(times_ms)


def speed_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Serving with two processes.

    Four independent tabs run on Node-RED and on `vgd serve` with one and with two processes. The
    figure is the elapsed time until all have finished, and the first round does not count.
    """
    node_red = install()
    starts = {
        "Node-RED": lambda flow: NodeRed(flow, node_red),
        "1 process": Vgd,
        "2 processes": Spread,
    }
    for load, (nodes, laps) in LOADS.items():
        laps = laps // 10 if quick else laps
        flow = [entry for tab in range(TABS) for entry in _tab(f"t{tab}", nodes, laps)]
        plan = plan_processes({entry["id"]: entry for entry in flow}, 2)
        assert plan.numbers == [1, 2], plan.reasons
        took_s = {}
        for name, begin in starts.items():
            with begin(flow) as runtime:
                rounds_s = [_round_s(runtime, number + 1) for number in range(repetitions + 1)][1:]
                took_s[name] = statistics.median(rounds_s)
                yield middle_of(f"{TABS} tabs of {load}, {name}", "s", rounds_s)
                if load == "change nodes":
                    yield middle_of(f"an HTTP request, {name}", "ms", [_request_ms(runtime)])
                    yield Row(f"resident memory, {name}", "MiB", runtime.memory_mib())
        for other in ("1 process", "Node-RED"):
            share = 100 * took_s["2 processes"] / took_s[other]
            yield Row(f"{load}: time of 2 processes against {other}", "%", share)


def plant(tabs: int, seed: int) -> dict[str, dict[str, Any]]:
    """Return tabs of 5 to 60 nodes; a fifth is linked, a tenth shares a broker, 2 % use globals."""
    rng = random.Random(seed)
    entries: Flow = [{"id": f"broker{n}", "type": "mqtt-broker"} for n in range(tabs // 40)]
    for number in range(tabs):
        nodes = [{"type": "link in"}, *[CHANGE] * rng.randint(4, 59)]
        if rng.random() < 0.2:
            nodes.append({"type": "link out", "links": [f"t{rng.randrange(tabs)}-0"]})
        if rng.random() < 0.1:
            nodes.append({"type": "mqtt in", "broker": f"broker{rng.randrange(tabs // 40)}"})
        if rng.random() < 0.02:
            nodes.append({"type": "function", "func": "global.set('a', msg.payload);"})
        z = f"t{number}"
        entries.append({"id": z, "type": "tab"})
        entries += ({**node, "id": f"{z}-{n}", "z": z, "wires": []} for n, node in enumerate(nodes))
    return {entry["id"]: entry for entry in json.loads(json.dumps(entries))}


def plan_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Planning for 32 processes.

    Random projects are distributed over 32 processes without running them, on the assumption that
    every node causes the same work.
    """
    for tabs in (200, 1000):
        fullest, above_best, planning_ms = [], [], []
        for seed in range(2 if quick else 4 * repetitions):
            entries = plant(tabs, seed)
            began_s = time.perf_counter()
            plan = plan_processes(entries, CORES)
            planning_ms.append((time.perf_counter() - began_s) * 1000)
            apart = plan_processes(entries, tabs)  # each group alone: no plan can beat the largest
            nodes = [entry["z"] for entry in entries.values() if "z" in entry]
            loads, groups = (Counter(each.homes[z] for z in nodes) for each in (plan, apart))
            best = max(*groups.values(), (len(nodes) - loads[MAIN]) / CORES)
            fullest.append(100 * max(loads.values()) / len(nodes))
            above_best.append(100 * (max(loads.values()) / best - 1))
        name = f"{tabs} tabs on {CORES} cores, simulated"
        yield middle_of(f"{name}: nodes in the fullest process", "%", fullest)
        yield middle_of(f"{name}: above the best plan", "%", above_best)
        yield middle_of(f"{name}: planning", "ms", planning_ms)
