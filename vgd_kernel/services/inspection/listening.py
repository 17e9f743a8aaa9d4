"""Where a run serves HTTP: for canvases and servers that open its dashboards."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.faults import Fault, failures, summarize
from vgd_kernel.model.network import HttpServer
from vgd_kernel.services.inspection.questions import Ask

START_S = 20.0
"""Longest wait for a flow that has just started to listen; a canvas waits 30 s for an answer."""

_POLL_S = 0.1


def listening_questions(run: Callable[[], Run]) -> Mapping[str, Ask]:
    """Return the question ``run.http``, which reports where a run serves its dashboards."""

    async def http(node: str = "") -> dict[str, Any]:
        """Return ``machine``, ``host``, ``port`` and ``root``; a node chooses its partition."""
        server = run().options.services.get(HttpServer)
        for _ in range(round(START_S / _POLL_S)):
            _raise_known_cause(run().faults(), node, has_port=bool(server and server.port))
            if server is None or server.port:
                break
            await asyncio.sleep(_POLL_S)  # the server has no event for its first route
        if server is None or not server.port:
            raise FlowError(
                "The flow serves no pages. Check whether its dashboard nodes show a problem."
            )
        host, port = server.direct_address
        return {
            "machine": socket.gethostname(),
            "host": host,
            "port": port,
            "root": server.settings.http_node_root,
        }

    return {"run.http": http}


def _raise_known_cause(faults: Sequence[Fault], node: str, *, has_port: bool) -> None:
    """Raise the node's fault, or any other if there is no port and no node is still starting."""
    failed = failures(faults)
    for fault in failed:
        if fault.node == node and fault.kind != "interrupted":
            raise FlowError(str(fault))
    if failed and not has_port and len(failed) == len(faults):
        raise FlowError(f"The flow serves no pages. {summarize(failed)}")
