"""Worker health metrics (load, memory, latency, throughput), and the loop that polls them."""

import asyncio
import contextlib
import logging
import time
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from typing import Any

import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.features.deployments.condition import faults_of
from vgd_kernel.features.deployments.lease import lease_s
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.outboxes import Waiting
from vgd_kernel.toolkit.telemetry.faults import Fault

BEAT_S = 1.0
"""The interval at which a worker is polled and its lease renewed."""

QUIET_S = 12.0
"""Long enough for two more rounds of the periodic requests to a replica."""

logger = logging.getLogger(__name__)


class ProcessMeter:
    def __init__(self) -> None:
        self._process = psutil.Process()
        self._at, self._busy_s = time.monotonic(), time.process_time()

    def read(self) -> dict[str, float]:
        """Return the load since the last call (1: one core is busy) and the memory in bytes."""
        at, busy_s = time.monotonic(), time.process_time()
        load = (busy_s - self._busy_s) / max(at - self._at, 1e-3)
        self._at, self._busy_s = at, busy_s
        return {"load": load, "memory_bytes": float(self._process.memory_info().rss)}


@dataclass(frozen=True, slots=True)
class Vitals:
    """The metrics that the server has for a worker.

    Attributes:
        load: The CPU usage of its process over the last second, in cores.
        latency_s: The response time.
        rates: The messages per second handled by each replica.
        queued: The number of queued messages in each replica.
        heard_s: The monotonic time of the response.
        packages: Versions of its npm packages, which may be installed while it runs.
        faults: The epoch and the failing nodes of each replica.
        tables: The file and the last change of each replicated table.
        undelivered: The messages that wait on its disk, in outboxes and for other workers.
        outboxes: The outboxes that are stalled, or closed with messages in them, by place.
        quiet: The replicas without messages, faults or a restart for `QUIET_S`.
        questions: The number of questions that wait for a person in each replica.
    """

    load: float = 0.0
    memory_bytes: float = 0.0
    latency_s: float = 0.0
    rates: Mapping[str, float] = field(default_factory=dict)
    queued: Mapping[str, int] = field(default_factory=dict)
    heard_s: float = 0.0
    packages: Mapping[str, str] = field(default_factory=dict)
    faults: Mapping[str, tuple[int, tuple[Fault, ...]]] = field(default_factory=dict)
    tables: Mapping[str, Any] = field(default_factory=dict)
    undelivered: int = 0
    outboxes: Mapping[str, Waiting] = field(default_factory=dict)
    quiet: Collection[str] = ()
    questions: Mapping[str, int] = field(default_factory=dict)


async def keep_in_contact(link: Link) -> None:
    """Show an outdated worker that its server is there, without renewing its lease."""
    while True:
        with contextlib.suppress(VgdError):
            await link.request("beat", since=None, free=[])
        await link.rest(BEAT_S)


async def poll_vitals(
    link: Link,
    free: Callable[[], Collection[str]],
    on_vitals: Callable[[Vitals], None],
    busy_limit_s: float | None = None,
) -> None:
    """Poll a worker's health and renew its lease, until canceled.

    Args:
        free: Returns the worker's replicas that may keep running without a lease.
        on_vitals: Called with every response.
        busy_limit_s: The time after which a blocked worker should exit.
    """
    since: float | None = None
    handled: Mapping[str, int] = {}
    changed: dict[str, tuple[object, float]] = {}  # each replica's state, and since when
    last_s = time.monotonic()
    while True:
        sent_s = time.monotonic()
        try:
            answer: dict[str, Any] = await link.request(
                "beat", since=since, free=list(free()), busy_limit_s=busy_limit_s
            )
        except VgdError as error:
            logger.debug("%s did not report its status: %s", link.card.name, error)
            await asyncio.sleep(BEAT_S)
            continue
        now_s = time.monotonic()
        since = float(answer["clock"])
        passed_s, last_s = max(now_s - last_s, 1e-3), now_s
        counts = {copy: int(of["handled"]) for copy, of in answer["copies"].items()}
        reports = answer.get("faults", {})
        states = {copy: (of, reports.get(copy)) for copy, of in answer["copies"].items()}
        changed = {
            copy: changed[copy] if changed.get(copy, [None])[0] == state else (state, now_s)
            for copy, state in states.items()
            if not (state[0]["queued"] or reports.get(copy, {}).get("faults"))
        }
        on_vitals(
            Vitals(
                load=answer["load"],
                memory_bytes=answer["memory_bytes"],
                latency_s=now_s - sent_s,
                rates={c: max(0, n - handled.get(c, n)) / passed_s for c, n in counts.items()},
                queued={copy: int(of["queued"]) for copy, of in answer["copies"].items()},
                heard_s=now_s,
                packages=answer.get("packages", {}),
                faults={c: (of["epoch"], faults_of(of)) for c, of in reports.items()},
                tables=answer.get("tables", {}),
                undelivered=answer.get("undelivered", 0),
                outboxes={at: Waiting(*box) for at, box in answer.get("held_up", {}).items()},
                quiet={copy for copy, (_, at_s) in changed.items() if now_s - at_s > QUIET_S},
                questions={c: int(of.get("questions", 0)) for c, of in answer["copies"].items()},
            )
        )
        handled = counts
        # a worker that was busy for long has let its lease expire: renew it immediately
        if now_s - sent_s <= lease_s(link.card.uplink) / 2:
            await link.rest(BEAT_S)
