"""The worker side of a device: reports its fingerprint and log, and stops if it is a clone."""

from __future__ import annotations

import asyncio
import logging
import socket
from collections.abc import Coroutine
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.hardware import fingerprint_of
from vgd_kernel.services.cluster.card import WORKER_LOG
from vgd_kernel.services.redacted_output import recent_output

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.worker.endpoint import Endpoint
    from vgd_kernel.features.deployments.worker.host import FlowHost
    from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions

logger = logging.getLogger(__name__)


def attach(
    endpoint: Endpoint, host: FlowHost, options: WorkerOptions
) -> Coroutine[Any, Any, None] | None:
    home, card = options.home, replace(endpoint.card, hostname=socket.gethostname())
    if options.identity is not None and (home or options.restart):
        number = card.home.partition("+")[2]  # of a second process with the same identity
        card = replace(card, fingerprint=fingerprint_of(options.identity.folder / number))
    if options.restart is not None:  # it has the process, and so the output, to itself
        card = replace(card, capabilities=(*card.capabilities, WORKER_LOG))
        endpoint.operations[WORKER_LOG] = _read_log
    endpoint.card = card

    async def stop_clone(request: dict[str, Any]) -> None:
        logger.error("%s", request["reason"])
        if home is not None:
            home.mark_clone(is_clone=True)
        await host.stop_all()
        endpoint.expel(str(request["reason"]))

    async def reopen_wires(request: dict[str, Any]) -> None:
        if host.exchange:
            for link in tuple(host.exchange.links.values()):
                link.reopen()

    async def clear_mark() -> None:
        while not host.hosted():  # noqa: ASYNC110 - only a server that accepts it starts a flow
            await asyncio.sleep(1)
        if home is not None and not endpoint.expulsion:
            home.mark_clone(is_clone=False)

    endpoint.operations |= {"ping": _ping, "clone": stop_clone, "reopen-wires": reopen_wires}
    return clear_mark() if home is not None and home.is_clone else None


async def _ping(request: dict[str, Any]) -> None:
    """Answer, which shows that this process is running."""


async def _read_log(request: dict[str, Any]) -> list[str]:
    return recent_output(int(request["lines"]))
