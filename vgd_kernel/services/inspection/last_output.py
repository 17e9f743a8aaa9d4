"""The last output of a node, complete enough to be pinned."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.engine.sizes import estimated_bytes
from vgd_kernel.model.message import Message, clone
from vgd_kernel.services.pins import MAX_VALUE_BYTES, check_value_size


@dataclass(slots=True)
class _Batch:
    """The messages that one output sent for one input."""

    key: tuple[int, Any]
    messages: list[Message] = field(default_factory=list)
    size_bytes: int = 0


class LastOutput:
    """Keeps the last batch of each output: one message, or all that came of the same input.

    Messages belong together when no input arrived between them and they share a ``_msgid`` or a
    sequence (``parts.id``) that the node began itself.
    """

    def __init__(self) -> None:
        """Start without any."""
        self._batches: dict[int, _Batch] = {}
        self._inputs = 0
        self._input_id: Any = None
        self._input_sequence: Any = None
        self._repeats_id = False

    def received(self, msg: Message) -> None:
        """Note a message that the node received."""
        self._inputs += 1
        self._repeats_id = msg.get("_msgid") == self._input_id
        self._input_id, self._input_sequence = msg.get("_msgid"), _sequence(msg)

    def sent(self, port: int, msg: Message) -> None:
        """Keep a copy of a message that the node sent."""
        origin = _sequence(msg)
        if origin is None or origin == self._input_sequence:
            # a slow node may answer several inputs with the same id in a row
            origin = object() if self._repeats_id else msg.get("_msgid")
        batch = self._batches.get(port)
        if batch is None or batch.key != (self._inputs, origin):
            batch = self._batches[port] = _Batch((self._inputs, origin))
        batch.size_bytes += estimated_bytes(msg)
        if batch.size_bytes <= MAX_VALUE_BYTES:
            batch.messages.append(clone(msg))

    def by_port(self, sent_counts: tuple[int, ...]) -> list[list[Message]] | None:
        """Return the messages by output, or None if an output sent something that was not seen.

        Raises:
            MessageError: The output was too large to keep.
        """
        used = {port for port, count in enumerate(sent_counts) if count}
        if not self._batches or used - self._batches.keys():
            return None
        check_value_size(sum(batch.size_bytes for batch in self._batches.values()))
        ports = range(max(self._batches) + 1)
        return [
            list(self._batches[port].messages) if port in self._batches else [] for port in ports
        ]


def _sequence(msg: Message) -> Any:
    parts = msg.get("parts")
    return parts.get("id") if isinstance(parts, dict) else None


__all__ = ("LastOutput",)
