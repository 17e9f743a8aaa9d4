"""Answers with jobs or runs; those who may change them get a notebook's secret parameters."""

from __future__ import annotations

import asyncio
import json
from typing import Any

from vgd_server.access import has_permission
from vgd_server.base import VGDHandler

from vgd_kernel.features.jobs.notebook_secrets import PREFIX, revealed


async def answer(handler: VGDHandler, data: str | dict[str, Any], status: int = 200) -> None:
    """Finish a request with an object or its JSON text."""
    text = data if isinstance(data, str) else json.dumps(data)
    if PREFIX in text and await has_permission(handler, "jobs:change"):
        store = (await handler.platform()).secrets

        def reveal(row: dict[str, Any]) -> dict[str, Any]:
            if isinstance(row.get("parameters"), dict):
                row["parameters"] = revealed(store, row["parameters"])
            return row

        text = json.dumps(await asyncio.to_thread(json.loads, text, object_hook=reveal))
    handler.set_status(status)
    handler.finish(text)
