"""A worker's metrics and readiness probe, and its graceful drain on shutdown."""

from __future__ import annotations

import asyncio
import logging

from vgd_kernel.features.deployments.worker.host import FlowHost

POLL_S = 0.05

IDLE_WAIT_S = 2.0
"""Time for the messages that nodes are handling. A flow with a busy source is never idle."""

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


async def drain(host: FlowHost) -> None:
    """Finish open requests and queued messages, for up to ``drain_timeout_s``."""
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
    except TimeoutError:
        logger.warning("Stopping with unfinished work after the drain timeout of %g s", timeout_s)
