"""Makes a worker report its outboxes, and sync table rows with the server (`tables.relay`)."""

from __future__ import annotations

import asyncio
import contextlib
from typing import Any

from vgd_kernel.features.edge.model import EdgeFiles
from vgd_kernel.features.edge.tables.relay import serve_relay


def attach(endpoint: Any, host: Any, options: Any) -> None:
    async def relay(request: dict[str, Any]) -> dict[str, Any]:
        return await asyncio.to_thread(serve_relay, options.tables, request)

    with contextlib.suppress(KeyError):  # a host without this service has no outboxes
        endpoint.outboxes = host.service(EdgeFiles).held_up
    if options.tables is not None:
        endpoint.operations["tables"] = relay
