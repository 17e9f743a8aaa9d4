"""Derives distinct, reproducible IDs for the messages that a node creates from one input.

The first one keeps the id of the input, as in Node-RED. The others get ids that are derived from
that id, the node and their position. A node type opts in with ``makes_parts``:

* ``"result"``: it sends all its messages for an input in one call of ``ctx.emit``.
* ``"stream"``: it may send several times, also later.

In a flow with a node that recognizes the branches of a message by its id (``matches_ids``), the
first message of each output keeps the id. Node.js numbers its own nodes' messages.
"""

from collections.abc import Callable, Iterable
from typing import Any, Protocol

from vgd_kernel.model.message import COPY_ID, Message, copy_id
from vgd_kernel.toolkit.runtime.buffering import derived_id

Counts = dict[int, int]
"""For each output, the position of the latest message that was sent for an input."""

MAX_INPUTS = 100_000
"""Inputs whose count of sent messages is remembered, at least; as many as may wait in a flow."""


class InputTracker(Protocol):
    """The part of `Custody` that identifies the input that a node is handling."""

    has_stable_ids: bool

    def current_input(self) -> Message: ...

    def task_mark(self, node: str) -> str: ...


class PartIds:
    """Assigns IDs to one node's output while `Custody.has_stable_ids` is set."""

    def __init__(
        self, node: str, custody: InputTracker, is_per_port: Callable[[], bool], *, is_stream: bool
    ) -> None:
        self._node, self._custody, self.is_stream = node, custody, is_stream
        self._is_per_port = is_per_port
        self._counters: dict[str, Counts] = {}
        self._older: dict[str, Counts] = {}

    def receiving(self, target: Callable[[Message], Any]) -> Callable[[Message], None]:
        """Return a target that starts the count again for each input, also for a repeated one."""

        def receive(msg: Message) -> None:
            self.begin(msg)
            target(msg)

        return receive

    def begin(self, msg: Message) -> None:
        """Start the count for an input."""
        if self._counters or self._older:
            msgid = copy_id(msg)
            for key in (msgid, f"{msgid}/{id(msg)}"):
                self._counters.pop(key, None)
                self._older.pop(key, None)

    def sending(self, send: Callable[[Message], None], port: int) -> Callable[[Message], None]:
        """Wrap the function of one output."""
        custody = self._custody

        def send_part(msg: Message) -> None:
            send(self._numbered(msg, port) if custody.has_stable_ids else msg)

        return send_part

    def emitting(self, emit: Callable[..., None], wired: Callable[[], list[bool]]) -> Any:
        """Wrap ``ctx.emit``; ``wired`` returns which outputs have a wire."""
        custody = self._custody

        def emit_parts(result: Any, *, clone_first: bool = False) -> None:
            if custody.has_stable_ids:
                if not self.is_stream:
                    self._counters.clear()
                if isinstance(result, dict):
                    result = self._numbered(result, 0)
                elif _is_many(result):
                    ports = enumerate(zip(result, wired(), strict=False))
                    result = [
                        self._of_port(r, port) if has_wire else r for port, (r, has_wire) in ports
                    ]
            emit(result, clone_first=clone_first)

        return emit_parts

    def numbering(self, msgs: Iterable[Message]) -> Iterable[Message]:
        """Wrap a lazy sequence of output messages, so that each gets its ID when it is created."""
        if not self._custody.has_stable_ids:
            return msgs
        own: dict[str, Counts] = {}
        return (self._numbered(msg, 0, own) for msg in msgs)

    def _of_port(self, result: Any, port: int) -> Any:
        if isinstance(result, dict):
            return self._numbered(result, port)
        if _is_many(result):
            return [self._numbered(msg, port) if isinstance(msg, dict) else msg for msg in result]
        return result

    def _numbered(self, msg: Message, port: int, own: dict[str, Counts] | None = None) -> Message:
        origin = msg if msg.get("_msgid") or own is not None else self._custody.current_input()
        id = key = origin.get("_msgid")
        if not id or not isinstance(key, str):
            return msg
        if COPY_ID in origin:  # each copy of the input has its own parts
            key = copy_id(origin)
            if origin is not msg:
                msg = {**msg, COPY_ID: key}
        if own is None:
            counts = self._counts(key)
        else:
            counts = own[key] if key in own else own.setdefault(key, self._counts(key))
        port = port if port and self._is_per_port() else 0
        number = counts[port] = counts.get(port, -1) + 1
        id = derived_id(key, self._node, port, number) if number else id
        # A node may send one object several times, so a new ID goes into a copy.
        return msg if msg.get("_msgid") is id else {**msg, "_msgid": id}

    def _counts(self, id: str) -> Counts:
        id += self._custody.task_mark(self._node)  # a repeat may be handled at the same time
        counts = self._counters.get(id)
        if counts is None:
            if len(self._counters) >= MAX_INPUTS:
                # Two generations bound the memory without tracking when each count was used.
                self._older, self._counters = self._counters, {}
            counts = self._counters[id] = self._older.get(id, {})
        return counts


def _is_many(result: Any) -> bool:
    return isinstance(result, Iterable) and not isinstance(result, (str, bytes))
