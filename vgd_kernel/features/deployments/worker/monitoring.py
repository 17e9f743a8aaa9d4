"""A worker's metrics and readiness probe, and its graceful drain on shutdown."""

import asyncio
import logging
import math
import time
from collections.abc import Callable

from vgd_kernel.features.deployments.replicas import copy_labels
from vgd_kernel.features.deployments.worker.host import FlowHost
from vgd_kernel.services.outboxes import waiting_messages
from vgd_kernel.services.telemetry.readings import Json, process_samples, read_process, run_samples
from vgd_kernel.services.telemetry.snapshot import Sample

POLL_S = 0.05

IDLE_WAIT_S = 2.0
"""Time for the messages that nodes are handling. A flow with a busy source is never idle."""

OUTBOX_STALL_S = 5.0
"""A drain gives up on outboxes that do not shrink for this long: their receiver is down."""

logger = logging.getLogger(__name__)


class Readiness:
    """Answers the readiness probe of a worker."""

    def __init__(self, host: FlowHost) -> None:
        self._host = host
        self._has_started = False

    def problem(self) -> str:
        """Return why the worker is not ready, or an empty string. The text is public.

        A node that fails or restarts later does not count. It would do so in every replica, and an
        outage of a broker would then take all HTTP routes offline, too.
        """
        flows, http = self._host.overview(), self._host.http
        is_starting = any(f["kind"] == "starting" for flow in flows for f in flow["faults"])
        self._has_started = bool(flows) and (self._has_started or not is_starting)
        if not self._has_started:
            return "The flow is starting." if flows else "No flow is running."
        if all(flow["is_held"] for flow in flows):
            return "The flow is paused until the server is reachable."
        if http is not None and http.is_draining:
            return "The worker is shutting down."
        if http is not None and not http.routes.empty and not http.own_port:
            return "The HTTP port is not open."
        return ""


def undelivered(host: FlowHost) -> int:
    """Return how many messages wait on this worker's disk, in outboxes and for other workers."""
    return waiting_messages() + (host.exchange.backlogs.waiting() if host.exchange else 0)


async def await_delivery(waiting: Callable[[], int], limit_s: float = math.inf) -> int:
    """Wait while a count of undelivered messages keeps falling; return what is left."""
    before, stall_s, end_s = math.inf, 0.0, time.monotonic() + limit_s
    while count := waiting():
        if count < before:
            stall_s = time.monotonic() + OUTBOX_STALL_S
        if time.monotonic() > min(stall_s, end_s):
            break
        before = count
        await asyncio.sleep(POLL_S)
    return count


async def drain(host: FlowHost) -> None:
    """Finish open requests, queued messages and outboxes, for up to ``drain_timeout_s``."""
    if (http := host.http) is None or not (timeout_s := http.settings.drain_timeout_s):
        return
    http.begin_drain()
    try:
        async with asyncio.timeout(timeout_s):
            while http.has_clients or any(  # noqa: ASYNC110 - an event would cost every request
                counts["queued"] for counts in host.counts().values()
            ):
                await asyncio.sleep(POLL_S)
            await asyncio.gather(*(host.get(name).run.idle(IDLE_WAIT_S) for name in host.counts()))
            if count := await await_delivery(lambda: undelivered(host)):
                logger.warning("Stopping with %d undelivered messages, which stay on disk", count)
    except TimeoutError:
        logger.warning("Stopping with unfinished work after the drain timeout of %g s", timeout_s)


def read_worker(host: FlowHost, *, is_for_server: bool = False) -> Json:
    """Return the reading of a worker: its ``process``, and its ``copies`` by ID.

    A server also gets the ``ended`` counters since its last request; see `FlowHost.ended`.
    """
    copies = {name: host.get(name).measure(is_reported=is_for_server) for name in host.counts()}
    process = read_process() | {"vgd_worker_outbox_messages": waiting_messages()}
    ended = []
    if is_for_server:
        ended = [host.ended.popleft() for _ in range(len(host.ended))]
    return {"process": process, "copies": copies, "ended": ended}


def worker_samples(host: FlowHost, name: str) -> list[Sample]:
    """Return the samples for a worker's own metrics port."""
    reading = read_worker(host)
    samples = process_samples(name, reading["process"])
    for copy, run in reading["copies"].items():
        samples += run_samples(copy_labels(copy, run["revision"]), run)
    return samples
