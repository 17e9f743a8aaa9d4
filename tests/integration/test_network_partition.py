"""A network that is cut: both sides go on, what must run once never runs twice, nothing is lost."""

import pytest
from faults.islands import Islands, may_be_made
from processes import VGD, whole_lines
from waiting import until

from vgd_kernel.features.deployments.lease import LEASE_CHECK_S, LEASE_S
from vgd_kernel.toolkit.distribution.placement import Placement

# It adds network interfaces, which makes a Chromium that runs beside it abort its requests.
pytestmark = [
    pytest.mark.long("integration/test_offline_worker.py", "integration/test_partitions.py"),
    pytest.mark.integration,
    pytest.mark.asyncio,
    pytest.mark.usefixtures("no_leak"),
    pytest.mark.skipif(not may_be_made(), reason="needs network namespaces: Linux, root, ip, nft"),
]

NUMBER = """
import os, time
number = 0
def handle(msg):
    global number
    number += 1
    return {"payload": [number, os.getpid(), time.monotonic()]}
"""

WRITE = """
with open({path!r}, "a") as file:
    file.write("{{}} {{}} {{}}\\n".format(*msg["payload"]))
"""


def counting(path, *, source=None, sink=None):
    """Return a flow that counts, and writes down number, process and time."""

    def at(site):
        return {"vgd": {"placement": {"labels": {"site": site}}}} if site else {}

    python = {"type": "function", "language": "python", "z": "tab"}
    return [
        {"id": "tab", "type": "tab"},
        {"id": "tick", "type": "inject", "z": "tab", "repeat": "0.02", "props": [],
         "wires": [["number"]], **at(source)},
        {"id": "number", **python, "func": NUMBER, "wires": [["write"]], **at(source)},
        {"id": "write", **python, "func": WRITE.format(path=str(path)), "wires": [[]], **at(sink)},
    ]  # fmt: skip


def rows(path):
    lines = whole_lines(path)
    return [(int(n), int(pid), float(time_s)) for n, pid, time_s in map(str.split, lines)]


async def test_a_cut_network_loses_nothing_and_starts_nothing_twice(tmp_path, processes, secured):
    """1. one flow on island a, one from a to b; 2. a is cut off; 3. it is there again, and a tenth
    of its packets is lost; 4. the server ends, b is cut off, and the server starts again.
    """
    islands, once, across = Islands(), tmp_path / "once", tmp_path / "across"
    options = {"listen": islands.harbour, "join_port": 0, "workers": 0, "silent_after_s": LEASE_S}
    both = ["edge-a", "edge-b"]
    with islands.raised("a", "b"):
        async with secured(**options) as server:
            service = server.service
            await until(lambda: bool(service.workers()["scheduler"]))
            for name in "ab":
                identity = server.authority.issue(f"edge-{name}", "worker", tmp_path / name)
                processes.start(
                    *islands.command_on(name), *VGD, "worker", "--label", f"site={name}",
                    "--identity", str(identity.folder),
                    "--scheduler", service.workers()["scheduler"],
                )  # fmt: skip
            await until(lambda: server.names() == both)
            await service.put("once", counting(once))
            await service.put(
                "across", counting(across, sink="b"), placement=Placement(labels={"site": "a"})
            )
            await until(lambda: len(rows(once)) > 20 and len(rows(across)) > 20)
            first = rows(once)[0][1]
            assert service.describe("once")["worker"] == "edge-a"

            islands.pull("a")
            await until(lambda: rows(once)[-1][1] != first)
            began_s = min(time_s for _, pid, time_s in rows(once) if pid != first)
            before = rows(across)[-1][0]

            islands.plug("a")
            await until(lambda: server.names() == both)
            with islands.losing("a", percent=10):
                await until(lambda: rows(across)[-1][0] > before + (LEASE_S - 2) / 0.02)
            numbers = list(dict.fromkeys(number for number, _, _ in rows(across)))
            assert numbers == list(range(1, len(numbers) + 1)), "all arrive, in order"
            late = [time_s for _, pid, time_s in rows(once) if pid == first and time_s > began_s]
            # a worker that stood still meanwhile goes on until it looks at its lease
            assert len(late) * 0.02 <= LEASE_CHECK_S, "it has paused on one side, and for good"

        second = rows(once)[-1][1]
        islands.pull("b")
        async with secured(**options) as server:
            await until(lambda: server.names() == ["edge-a"])
            why = "edge-b is unreachable and may still"
            await until(lambda: why in server.service.describe("once")["reason"])
            assert server.service.describe("once")["state"] == "waiting"
            islands.plug("b")
            await until(lambda: server.names() == both)
            await until(lambda: server.service.describe("once")["state"] == "running")
            assert {pid for _, pid, _ in rows(once)} == {first, second}, (
                "it has run there all the time"
            )
