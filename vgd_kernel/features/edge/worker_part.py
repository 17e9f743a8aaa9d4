"""A worker's side of `tables.relay`: it exchanges rows with the server."""

from __future__ import annotations

import asyncio
from typing import Any

from vgd_kernel.features.edge.tables.relay import serve_relay


def attach(endpoint: Any, host: Any, options: Any) -> None:
    async def relay(request: dict[str, Any]) -> dict[str, Any]:
        return await asyncio.to_thread(serve_relay, options.tables, request)

    if options.tables is not None:
        endpoint.operations["tables"] = relay
