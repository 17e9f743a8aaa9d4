"""How a mesh of a thousand members converges, and what each member sends."""

from __future__ import annotations

import asyncio
import contextlib
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import psutil
from figures import Row
from mesh.members import meshes
from mesh.membership import Child
from waiting import wait_until

from targets.joining import GOAL_S

GOAL = 1000
CONVERGENCE_LIMIT_S = 240
CALM_PACKETS = 5
"""A member sends a probe and an answer each second, and 15 more packets while it has news."""

COMPLETE_MEMBERS = 20
"""They share one event loop, where the handshakes of many more would time out and be repeated."""


def member_rows(_: int, /, *, quick: bool) -> Iterator[Row]:
    """Members of a mesh.

    Two processes hold 1,000 members. Each runs the gossip code of a worker, with its own encrypted
    UDP and TCP sockets, at the pace `large`. Both processes start their members one after the
    other, with the first as the seed. The mesh has converged when every member knows every other,
    for which it gets four minutes. Traffic is what the loopback interface carries, with packet
    headers, so a member both sends and receives that much on average. When the gossip has died down
    to five packets a second for each member, traffic is measured for 20 seconds. Then one more
    member joins, and is killed. The network has no delay or loss, but all members share the
    machine's cores.

    A worker also checks the certificate of each member once, and probes three neighbors every
    second. A million TLS handshakes do not fit on one machine, so the last rows measure 20 complete
    members in one process.

    Profile: Converging is limited by the two cores here. It takes one or two minutes on fast cores,
    and may not finish on slow or shared ones. Most of the time goes to the gossip library, which
    copies its member table as it learns of members. The later traffic is mostly an exchange of that
    table with one other member every 30 seconds, so it grows with the mesh: about 0.7 GB a day for
    each of 1,000 members. A worker that joins 1,000 others also causes a thousand times the figures
    for a pair, both sides together, to check certificates. So its own view of such a mesh may take
    longer than 5 seconds.
    """
    yield from _gossip_rows(100 if quick else GOAL, quiet_s=3 if quick else 20)
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as folder:
        yield from asyncio.run(_complete_rows(Path(folder), 8 if quick else COMPLETE_MEMBERS))


def _loopback() -> Any:
    counters = psutil.net_io_counters(pernic=True)
    return counters.get("lo") or counters["lo0"]


def _loopback_kb() -> float:
    return _loopback().bytes_sent / 1000


def _is_calm(count: int) -> bool:
    before = _loopback().packets_sent
    time.sleep(1)
    return _loopback().packets_sent - before < CALM_PACKETS * count


def _gossip_rows(count: int, quiet_s: float) -> Iterator[Row]:
    share = count // 2
    with contextlib.ExitStack() as stack:
        before_kb = _loopback_kb()
        children = [Child(stack, "gossip", 0, share, "large")]
        seed = wait_until(lambda: children[0].says.get("address"))
        began_s = children[0].lines[0]["time"]
        children.append(Child(stack, "gossip", share, share, "large", seed))

        def known() -> int:
            """Return the size of the smallest member list."""
            return min(child.says.get("least", 0) for child in children)

        def cpu_s() -> float:
            return sum(sum(psutil.Process(c.process.pid).cpu_times()[:2]) for c in children)

        def is_nearly_converged() -> bool:
            return sum(child.says.get("total", 0) for child in children) >= 0.999 * count**2

        def wait(is_done: Callable[[], bool]) -> None:
            wait_until(is_done, within_s=began_s + CONVERGENCE_LIMIT_S - time.time())

        with contextlib.suppress(AssertionError):  # the next row shows how far it got
            wait(is_nearly_converged)
            yield Row("time until the member lists are 99.9% complete", "s", time.time() - began_s)
            wait(lambda: known() == count)
        yield Row("members that every member knows", "", known()).with_goal("at least", GOAL)
        if known() < count:
            return
        yield Row("time to converge", "s", time.time() - began_s)
        wait_until(lambda: _is_calm(count), "the gossip to die down")
        yield Row("time until the gossip has died down", "s", time.time() - began_s)
        yield Row("CPU time of each member until then", "ms", 1000 * cpu_s() / count)
        yield Row("traffic of each member until then", "kB", (_loopback_kb() - before_kb) / count)

        before_kb, before_s = _loopback_kb(), cpu_s()
        time.sleep(quiet_s)
        rate = (_loopback_kb() - before_kb) / count / quiet_s
        yield Row("traffic of each member afterward", "kB/s", rate)
        percent = 100 * (cpu_s() - before_s) / count / quiet_s
        yield Row("CPU time of each member afterward", "% of a core", percent)

        newcomer, id = Child(stack, "gossip", count, 1, "large", seed), f"{count:024}"
        wait_until(lambda: newcomer.says and known() > count)
        discovery_s = time.time() - newcomer.lines[0]["time"]
        yield Row("all discover a new member", "s", discovery_s).with_goal("under", GOAL_S)
        began_s = time.time()
        newcomer.process.kill()
        wait_until(lambda: all(child.says["deaths"].get(id, 0) >= share for child in children))
        yield Row("all detect a crash", "s", time.time() - began_s)
        accused = {name for child in children for name in child.says["deaths"]} - {id}
        yield Row("live members that were reported dead", "", len(accused)).with_goal("at most", 0)


async def _complete_rows(folder: Path, count: int) -> list[Row]:
    name, pairs, quiet_s = f"{count} complete members", count * (count - 1) / 2, 5
    async with meshes(folder) as start:
        identities = [start.identity(f"m{number}") for number in range(count)]
        before_kb, before_s, began_s = _loopback_kb(), time.process_time(), time.perf_counter()
        seed = None
        for identity in identities:
            member = await start(identity.name, via=seed, identity=identity, mesh_pace="large")
            seed = seed or member
        await start.acquainted()
        rows = [
            Row(f"{name}: time to converge", "s", time.perf_counter() - began_s),
            Row(f"{name}: traffic for each pair", "kB", (_loopback_kb() - before_kb) / pairs),
            Row(
                f"{name}: CPU time for each pair",
                "ms",
                1000 * (time.process_time() - before_s) / pairs,
            ),
        ]
        await asyncio.sleep(quiet_s)
        before_kb = _loopback_kb()
        await asyncio.sleep(quiet_s)
        rate = (_loopback_kb() - before_kb) / count / quiet_s
        return [*rows, Row(f"{name}: traffic of each member afterward", "kB/s", rate)]
