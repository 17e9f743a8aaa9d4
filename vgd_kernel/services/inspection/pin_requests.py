"""Handles ``peek.pin`` requests: returns a node's last output as pinned test data."""

import asyncio
import math
from collections.abc import Mapping
from typing import Any

from vgd_kernel.engine.scheduling.sizes import estimated_bytes
from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.message import Message, clone
from vgd_kernel.services.inspection.node_data import NodeData, PortData, RetainedMessage
from vgd_kernel.services.inspection.questions import Ask, ReadOnly
from vgd_kernel.services.inspection.retention import Retention
from vgd_kernel.services.pins import check_value_size, write_pin
from vgd_kernel.toolkit.values.deferred import Deferred, computed


def peek_questions(
    retention: Retention, computed_data: Mapping[str, NodeData]
) -> Mapping[str, Ask]:
    """Return ``peek.pin``; see `ShownData.computed`."""

    async def pin(node: str, used_bytes: int = 0) -> dict[str, Any] | None:
        """Return the last output of a node as a pin, or None if it was not retained."""
        retention.lease()
        data = retention.node_data(node) or computed_data.get(node)
        outputs = None if data is None else last_batches(data)
        if outputs is None:
            return None
        outputs = await asyncio.to_thread(_computed, outputs)
        return await asyncio.to_thread(write_pin, outputs, used_bytes=used_bytes)

    return {"peek.pin": ReadOnly(pin)}


def _computed(outputs: list[list[Message]]) -> list[list[Message]]:
    """Compute deferred tables, unless they have too many cells to be pinned."""
    for payload in (msg.get("payload") for port in outputs for msg in port):
        if isinstance(payload, Deferred):
            check_value_size(8 * math.prod(payload.measure()))
    return [[*map(computed, port)] for port in outputs]


def last_batches(data: NodeData) -> list[list[Message]] | None:
    """Return each output's last message, with the others that came from the same input.

    Messages belong together when they share a ``_msgid``, or a sequence (``parts.id``) that the
    node began itself.

    Returns:
        None if the node sent nothing, or a part of a batch was not retained.

    Raises:
        MessageError: The batches are too large to pin.
    """
    inputs = sorted((each for port in data.inputs for each in port.messages), key=_time)
    used = sorted((port for port in data.outputs if port.count), key=_last_time)
    batches: dict[int, list[RetainedMessage]] = {}
    for port in used:
        if (batch := _last_batch(port, inputs)) is None:
            return None
        batches[port.port] = batch
    messages = [each for batch in batches.values() for each in batch]
    if omitted := next((each.omitted for each in messages if each.omitted), ""):
        raise MessageError(f"This output is too large to pin. {omitted}")
    check_value_size(sum(estimated_bytes(each.msg) for each in messages))
    ports = range(max(batches, default=-1) + 1)
    return [[clone(each.msg) for each in batches.get(port, ())] for port in ports] or None


def _last_batch(port: PortData, inputs: list[RetainedMessage]) -> list[RetainedMessage] | None:
    if (last := port.last) is None:
        return None
    before = [each for each in inputs if each.time_s <= last.time_s]
    sequence, id = _sequence(last.msg), last.msg.get("_msgid")
    is_own_sequence = sequence is not None and all(_sequence(e.msg) != sequence for e in before)
    causes = [each for each in before if each.msg.get("_msgid") == id]
    if not is_own_sequence and len(causes) > 1:
        return [last]  # several inputs had this id, as the parts of a sequence do
    batch = [last]
    for each in reversed(port.messages[:-1]):
        if each.number != batch[-1].number - 1:
            return None
        if _sequence(each.msg) != sequence if is_own_sequence else each.msg.get("_msgid") != id:
            return batch[::-1]
        batch.append(each)
    return batch[::-1] if batch[-1].number == 1 else None


def _time(message: RetainedMessage) -> float:
    return message.time_s


def _last_time(port: PortData) -> float:
    return port.messages[-1].time_s if port.messages else 0.0


def _sequence(msg: Message) -> Any:
    parts = msg.get("parts")
    return parts.get("id") if isinstance(parts, dict) else None
