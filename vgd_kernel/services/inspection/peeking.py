"""The ``peek.*`` questions: a node's last output as a pin, and message lists for old clients."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Mapping, Sequence
from typing import Any

from vgd_kernel.engine.kept import ValueCache
from vgd_kernel.model.deferred import Deferred, computed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import Message
from vgd_kernel.model.preview import preview
from vgd_kernel.services.inspection.last_output import last_batches
from vgd_kernel.services.inspection.node_data import PortData
from vgd_kernel.services.inspection.questions import Ask, ReadOnly
from vgd_kernel.services.inspection.retention import Retention
from vgd_kernel.services.pins import check_value_size, write_pin

LISTED = 20
"""Messages that ``peek.read`` lists in each direction, the newest."""


def peek_questions(retention: Retention, values: ValueCache) -> Mapping[str, Ask]:
    """Return ``peek.pin``, ``peek.read`` and ``peek.close``."""

    async def pin(node: str, used_bytes: int = 0) -> dict[str, Any] | None:
        """Return the last output of a node as a pin, or None if it was not retained."""
        retention.lease()
        data = retention.node_data(node)
        outputs = None if data is None else last_batches(data)
        if outputs is None:
            return None
        outputs = await asyncio.to_thread(_computed, outputs)
        return await asyncio.to_thread(write_pin, outputs, used_bytes=used_bytes)

    def listed(ports: Sequence[PortData], *, is_output: bool) -> list[dict[str, Any]]:
        messages = [(each, port.port) for port in ports for each in port.messages]
        return [
            {
                "number": each.number,
                "time": each.time_s,
                "port": port if is_output else 0,
                "msg": preview(each.msg),
                "ref": values.keep({"msg": each.msg}),
            }
            for each, port in sorted(messages, key=lambda pair: pair[0].time_s)[-LISTED:]
        ]

    def read(node: str) -> dict[str, Any]:
        retention.lease()
        data = retention.node_data(node)
        if data is None:
            raise FlowError("This node has not run. Run the flow first.")
        return {
            "in": listed(data.inputs, is_output=False),
            "out": listed(data.outputs, is_output=True),
            "seen": {
                "in": sum(port.count for port in data.inputs),
                "out": sum(port.count for port in data.outputs),
            },
        }

    def close(node: str) -> None:
        """Do nothing, because retention expires automatically."""

    return {"peek.pin": ReadOnly(pin), "peek.read": ReadOnly(read), "peek.close": close}


def _computed(outputs: list[list[Message]]) -> list[list[Message]]:
    """Compute deferred tables, unless they have too many cells to be pinned."""
    for payload in (msg.get("payload") for port in outputs for msg in port):
        if isinstance(payload, Deferred):
            check_value_size(8 * math.prod(payload.measure()))
    return [[*map(computed, port)] for port in outputs]
