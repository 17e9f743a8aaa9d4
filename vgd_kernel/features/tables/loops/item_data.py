"""Records what the steps of a loop send for an item, which the data panel shows."""

import pickle
import time
from collections import defaultdict, deque
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.features.tables.steps.file_rows import FileRead, note_file_read, read_of
from vgd_kernel.model.document.wiring import in_input_order
from vgd_kernel.model.message import Message, as_given
from vgd_kernel.services.inspection.node_data import (
    NodeData,
    NodeError,
    PortData,
    RetainedMessage,
    with_subflow_outputs,
)
from vgd_kernel.services.inspection.recorder import NO_WIRE, Recorder, Tap
from vgd_kernel.services.inspection.snapshots import Snapshot
from vgd_kernel.toolkit.telemetry.events import Displayed, Event
from vgd_kernel.toolkit.values.row_numbers import jumps_of

FIRST_ITEMS = 200
"""The number of items whose data is retained even if they succeed: all that a canvas draws."""

MAX_BYTES = 128 * 2**20
"""The limit for all items of a loop. Those that succeed get half of it at most."""

_MESSAGE_BYTES = 16 * 2**20
_PORT_MESSAGES = 5


@dataclass(frozen=True, slots=True)
class ItemData:
    """The data of one item, by the IDs of the loop's nodes."""

    nodes: Mapping[str, NodeData]
    size_bytes: int

    def __reduce__(self) -> tuple[Any, ...]:
        """Leave out what cannot pass between processes, so that it does not fail the item."""
        nodes = {
            id: data if _pickled(data.plan) else replace(data, plan=None)
            for id, data in self.nodes.items()
        }
        reads = [  # a trace finds the lines of a file with them
            (id, message.msg, _portable(read))
            for id, data in nodes.items()
            for port in data.outputs
            for message in port.messages
            if (read := read_of(id, message.msg))
        ]
        return _unpickled, (_pickled((nodes, reads)), self.size_bytes)


def _portable(read: FileRead) -> FileRead:
    return read._replace(list_files=partial(tuple, [x[0] for x in read.stamps]), again=None)


def _pickled(value: object) -> bytes:
    try:
        return pickle.dumps(value)
    except Exception:  # noqa: BLE001 - whatever a value raises that cannot be pickled
        return b""


def _unpickled(data: bytes, size_bytes: int) -> ItemData:
    try:
        nodes, reads = pickle.loads(data)  # noqa: S301 - it is part of a pickled outcome
    except Exception:  # noqa: BLE001 - a value's class may exist only where the item ran
        return ItemData({}, 0)
    for read in reads:
        note_file_read(*read)
    return ItemData(nodes, size_bytes)


class ItemRecorder:
    """An `ItemObserver`, and the `MessageStore` of a lane for the time of one item."""

    is_shown = wants_debug = False

    def __init__(self, lane: Run, *, keeps_success: bool) -> None:
        self._lane, self._keeps_success = lane, keeps_success
        self._ports: dict[tuple[str, int], deque[tuple[RetainedMessage, int]]] = {}
        self._errors: dict[str, list[NodeError]] = defaultdict(list)
        self._displays: dict[str, Mapping[str, Any]] = {}
        self._recorder = Recorder(lane, self)

    def finish(self, *, has_failed: bool) -> ItemData | None:
        self._recorder.stop()
        if not (has_failed or self._keeps_success):
            return None
        lane = self._lane
        nodes = {id: with_subflow_outputs(self, lane.containers, id) for id in lane.counters()}
        size_bytes = sum(size for records in self._ports.values() for _, size in records)
        return ItemData({id: data for id, data in nodes.items() if data}, size_bytes)

    def node_data(self, node: str, /) -> NodeData | None:
        if (plan := self._lane.plan_of(node)) is None:
            return None
        inputs = [
            replace(self._port(sender, port), sender=sender)
            for sender, port in self._ports
            if (other := self._lane.plan_of(sender)) and node in other.wires[port]
        ]
        outputs = [self._port(node, port) for port in range(len(plan.wires))]
        errors, display = self._errors.get(node, ()), self._displays.get(node)
        senders = [port.sender for port in inputs]
        entries = {id: each.entry for id in senders if (each := self._lane.plan_of(id))}
        order = in_input_order(senders, entries, plan.entry.get("order")) if senders[1:] else ()
        return NodeData(inputs, outputs, errors, len(errors), display, "", plan, order)

    def _port(self, node: str, port: int) -> PortData:
        messages = [message for message, _ in self._ports.get((node, port), ())]
        return PortData(messages[-1].number if messages else 0, messages, port)

    def accept(self, tap: Tap, /) -> bool:
        return tap.port != NO_WIRE

    def needs_all(self, node: str, /) -> bool:
        return True

    def keep(self, tap: Tap, msgs: Sequence[Message], /) -> None:
        records = self._ports.setdefault((tap.id, tap.port), deque(maxlen=_PORT_MESSAGES))
        # The port's own count includes earlier items, if its node serves many.
        count, last = len(msgs) + (records[-1][0].number if records else 0), msgs[-_PORT_MESSAGES:]
        for number, msg in enumerate(last, count - len(last) + 1):
            copy = Snapshot(as_given(msg), _MESSAGE_BYTES)
            message = RetainedMessage(
                copy.msg, number, time.time(), copy.omitted, copy.is_shared, jumps_of(tap.id, msg)
            )
            records.append((message, copy.size_bytes))

    def failed(
        self, id: str, author: str, error: str | BaseException, msg: Message | None, is_caught: bool
    ) -> None:
        for node in {id, author}:
            self._errors[node].append(NodeError(error_text(error), time.time()))

    def __call__(self, event: Event, /) -> None:
        if isinstance(event, Displayed):
            self._displays[event.node] = event.bundle
