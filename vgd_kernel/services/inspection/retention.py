"""Retains the latest inputs, outputs and errors of every node, within a memory limit.

A copy of a message serves as an output of its sender and an input of its receivers. The `recorder`
decides which messages there is time to copy. Above the memory limit, earlier messages are dropped
first. Then each port's last message is truncated, oldest first. Message numbers and counts always
show what is missing.
"""

import asyncio
import time
from collections import deque
from collections.abc import Mapping, Sequence
from typing import Literal

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine import Run
from vgd_kernel.engine.planning.compile import NodePlan
from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.model.document.expand import Container, Expanded
from vgd_kernel.model.document.wiring import in_input_order
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.message import Message, as_given, copy_table
from vgd_kernel.services.inspection import MAX_BYTES
from vgd_kernel.services.inspection.node_data import (
    NodeData,
    NodeError,
    PortData,
    RetainedMessage,
    with_subflow_outputs,
)
from vgd_kernel.services.inspection.recorder import NO_WIRE, Recorder, Tap
from vgd_kernel.services.inspection.snapshots import SAMPLE_BYTES, RecordedMessage, Snapshot
from vgd_kernel.toolkit.runtime.reuse import Results
from vgd_kernel.toolkit.telemetry.events import Displayed, Event
from vgd_kernel.toolkit.values.deep_copies import sealed_copy

Policy = Literal["attached", "first", "all", "none"]
"""``attached`` retains data only while a canvas is attached, ``first`` also the start of a run
without one, ``all`` every message at any cost, and ``none`` nothing."""

MAX_MESSAGES = 100
"""The number of most recent messages that are retained for each port."""

MAX_ERRORS = 10

BACKGROUND_BYTES = 256 * 2**20
"""The memory limit without a canvas, and on a worker."""

LEASE_S = 15.0


@dataclass(slots=True, eq=False)
class _Record(RecordedMessage):
    """A retained message; `message` is built on demand."""

    receivers: Sequence[str] = ()

    @property
    def message(self) -> RetainedMessage:
        copy = self.copy
        return RetainedMessage(copy.msg, self.number, self.time_s, copy.omitted, copy.is_shared)


class _Memory:
    """The records of a flow, in eviction order."""

    def __init__(self) -> None:
        self.max_bytes = BACKGROUND_BYTES
        self._bytes = self._earlier_bytes = 0
        self._earlier: dict[_Record, deque[_Record]] = {}
        self._last: dict[_Record, deque[_Record]] = {}

    def add(self, records: deque[_Record], record: _Record, most: int) -> None:
        """Append a record to those of a port, and make room for it."""
        if records:
            before = records[-1]
            self._earlier[before] = self._last.pop(before)
            self._earlier_bytes += before.copy.size_bytes
        records.append(record)
        self._last[record] = records
        self._bytes += record.copy.size_bytes
        if len(records) > most:
            self._drop_first(records)
        if self._bytes > self.max_bytes or self._earlier_bytes > self.max_bytes // 8:
            self.trim()

    def clear(self, records: deque[_Record]) -> None:
        while records:
            self._drop_first(records)

    def trim(self) -> None:
        limit = self.max_bytes
        while self._earlier and (self._bytes > limit or self._earlier_bytes > limit // 8):
            self._drop_first(next(iter(self._earlier.values())))
        if self._bytes <= limit:
            return
        for record in tuple(self._last):
            if self._bytes > limit and record.copy.size_bytes > SAMPLE_BYTES:
                self._bytes -= record.truncate(SAMPLE_BYTES)
        while self._bytes > limit:
            self._drop_first(next(iter(self._last.values())))

    def _drop_first(self, records: deque[_Record]) -> None:
        record = records.popleft()
        self._bytes -= record.copy.size_bytes
        if self._last.pop(record, None) is None:
            del self._earlier[record]
            self._earlier_bytes -= record.copy.size_bytes


class _NodeLog:
    """The retained data of one node."""

    __slots__ = (
        "display",
        "error_count",
        "errors",
        "exception",
        "failed",
        "is_earlier",
        "plan",
        "ports",
    )

    def __init__(self, plan: NodePlan, error_count: int) -> None:
        self.plan = plan
        self.ports: dict[Tap, deque[_Record]] = {}
        self.errors: deque[tuple[str, float, int]] = deque(maxlen=MAX_ERRORS)
        self.failed: deque[_Record] = deque()
        self.error_count = error_count
        self.exception: VgdError | None = None
        self.display: Displayed | None = None
        self.is_earlier = False


class _Nodes(dict[str, _NodeLog]):
    """A `DataSource` of the nodes as the engine runs them."""

    _taps_by_receiver: dict[str, list[tuple[_NodeLog, Tap]]] | None = None

    def forget_wires(self) -> None:
        """Discard the index of the wires, after a node or a wire has changed."""
        self._taps_by_receiver = None

    def _taps_into(self, node: str) -> Sequence[tuple[_NodeLog, Tap]]:
        """Return the ports that are wired to a node, from an index: callers ask for every node."""
        index = self._taps_by_receiver
        if index is None:
            index = {}
            for sender in self.values():
                for tap in sender.ports:
                    for receiver in set(tap.state()[1]):
                        index.setdefault(receiver, []).append((sender, tap))
            self._taps_by_receiver = index
        return index.get(node, ())

    def node_data(self, node: str, /) -> NodeData | None:
        log = self.get(node)
        if log is None:
            return None
        inputs, outputs = [], []
        for sender, tap in self._taps_into(node):
            count = tap.state()[0]
            if count and sender.is_earlier == log.is_earlier:
                messages = [each.message for each in sender.ports[tap] if node in each.receivers]
                origin = "" if tap.port == NO_WIRE else tap.id
                inputs.append(PortData(count, messages, max(0, tap.port), origin))
        for tap, records in log.ports.items():
            if tap.port != NO_WIRE:
                count = tap.state()[0] or (records[-1].number if records else 0)  # a removed port
                outputs.append(PortData(count, [each.message for each in records], tap.port))
        failed = {record.number: record.message for record in log.failed}
        errors = [
            NodeError(text, time_s, failed.get(n), log.exception if n == log.error_count else None)
            for text, time_s, n in log.errors
        ]
        note = "This node was not part of the last run. Its data is from an earlier one."
        display = log.display.bundle if log.display else None
        return NodeData(
            inputs,
            outputs,
            errors,
            log.error_count,
            display,
            note if log.is_earlier else "",
            plan=log.plan,
            sender_order=self._sender_order(log, inputs),
        )

    def _sender_order(self, log: _NodeLog, inputs: Sequence[PortData]) -> Sequence[str]:
        senders = [port.sender for port in inputs if port.sender]
        if len(senders) < 2:
            return ()
        entries = {id: each.plan.entry for id, each in self.items()}
        return in_input_order(senders, entries, log.plan.entry.get("order"))


class Retention:
    """The retained data of one flow across runs; a `DataSource`. Use it on the runs' loop.

    A new run replaces the data of its nodes. Nodes that are not part of it keep theirs.

    Attributes:
        policy: What is retained of the next run.
        complete: Ids of nodes of which every message is retained, as far as memory allows.
    """

    is_shown = True
    wants_debug = False

    def __init__(self) -> None:
        self.policy: Policy = "attached"
        self.run_id = ""
        self.complete: set[str] = set()
        self._nodes = _Nodes()
        self._added: dict[str, NodeData] = {}
        self._expanded: Expanded | None = None
        self._containers: Mapping[str, Container] = {}
        self._memory = _Memory()
        self._run: Run | None = None
        self._recorder: Recorder | None = None
        self._canvases = 0
        self._seals_tables = False
        self._lease: asyncio.TimerHandle | None = None

    def node_data(self, node: str, /) -> NodeData | None:
        """Return what a node received and sent, or None if nothing is known of it."""
        if self.policy == "none" and node not in self._added:
            return NodeData(note="Nothing is retained: the run was started with keep_data=False.")
        return self._added[node] if node in self._added else self._recorded_data(node)

    def last_run_data(self, node: str) -> NodeData | None:
        """Return a node's data in the last run, even if a newer result was added since."""
        return self._recorded_data(node) if self.is_of_last_run(node) else None

    def _recorded_data(self, node: str) -> NodeData | None:
        self._follow_deployment()
        return with_subflow_outputs(self._nodes, self._containers, node)

    def _follow_deployment(self) -> None:
        """Take over the run's containers and wires if a deployment has changed them."""
        if self._run is not None and self._run.expanded is not self._expanded:
            self._expanded, self._containers = self._run.expanded, self._run.containers
            self._nodes.forget_wires()

    @property
    def is_recording(self) -> bool:
        return self._recorder is not None

    def is_of_last_run(self, node: str) -> bool:
        return node in self._nodes and not self._nodes[node].is_earlier

    def has_added(self, node: str) -> bool:
        return node in self._added

    def add_results(self, results: Mapping[str, NodeData]) -> None:
        """Show the data of nodes that ran beside the flow's runs, until they run in one."""
        self._added.update(results)

    def displays(self) -> list[Displayed]:
        """Return what each node of the last run displayed last."""
        return [log.display for log in self._nodes.values() if log.display and not log.is_earlier]

    # Runs and canvases

    def prepare(self, run: Run) -> None:
        """Attach to a run before its nodes start."""
        self._stop()
        self._run, self.run_id = run, run.id
        self._seals_tables = Results in run.options.services
        self._added = {id: data for id, data in self._added.items() if run.plan_of(id) is None}
        for id, log in tuple(self._nodes.items()):
            log.is_earlier = True
            if run.plan_of(id) is not None or self.policy == "none":
                self._forget(id)
        self._adjust()

    def end(self) -> None:
        """Detach from the run, and keep its data."""
        self._stop()
        self._follow_deployment()
        self._run = None

    def attach(self) -> None:
        """Register a canvas that shows the flow, until `detach`."""
        self._canvases += 1
        self._adjust()

    def detach(self) -> None:
        self._canvases -= 1
        self._adjust()

    def lease(self) -> None:
        """Treat a client that requests data as an attached canvas for `LEASE_S`."""
        if self._lease is not None:
            self._lease.cancel()
        elif self._canvases:
            return
        else:
            self.attach()
        self._lease = asyncio.get_running_loop().call_later(LEASE_S, self._end_lease)

    def _end_lease(self) -> None:
        self._lease = None
        self.detach()

    def renew(self) -> None:
        """Restore the budget and resume all ports after a user action."""
        if self._recorder is not None:
            self._recorder.renew()

    def _adjust(self) -> None:
        """Observe and sample as the policy and the canvases require."""
        is_generous = self.policy == "all" or (self.policy == "first" and self._canvases)
        self._memory.max_bytes = MAX_BYTES if is_generous else BACKGROUND_BYTES
        self._memory.trim()
        run = self._run
        if self.policy == "none" or (self.policy == "attached" and not self._canvases):
            self._stop()
            for id in tuple(self._nodes):
                self._forget(id)
        elif run is not None:
            if self._recorder is None:
                self._recorder = Recorder(run, self)
                run.burst_end.announce = self._recorder.resume_for_burst_end
            self._recorder.sample(is_on=bool(self._canvases))

    def _stop(self) -> None:
        if self._recorder is not None and self._run is not None:
            self._recorder.stop()
            self._run.burst_end.forget()
        self._recorder = None

    def _forget(self, id: str) -> None:
        if (log := self._nodes.pop(id, None)) is not None:
            self._nodes.forget_wires()
            for records in (log.failed, *log.ports.values()):
                self._memory.clear(records)

    # The recorder's `MessageStore`

    def accept(self, tap: Tap, /) -> bool:
        """Begin a port's records; a node that starts again loses its earlier ones."""
        if tap.port == NO_WIRE and tap.node is not None:
            self._forget(tap.id)
            self._nodes[tap.id] = _NodeLog(tap.node.plan, tap.node.errors)
        self._nodes[tap.id].ports[tap] = deque()
        self._nodes.forget_wires()
        return True

    def needs_all(self, node: str, /) -> bool:
        return self.policy == "all" or node in self.complete

    def keep(self, tap: Tap, msgs: Sequence[Message], /) -> None:
        """Copy the last of the messages."""
        count, receivers = tap.state()
        if self._added:
            for id in (tap.id, *receivers):
                self._added.pop(id, None)
        most = 1_000 * MAX_MESSAGES if tap.id in self.complete else MAX_MESSAGES
        records, last = self._nodes[tap.id].ports[tap], msgs[-most:]
        for number, msg in enumerate(last, count - len(last) + 1):
            # Sealing may copy a table, for which the recorder's budget has no room in a stream.
            is_sealed = self._seals_tables and (number == 1 or self.needs_all(tap.id))
            table_copier = sealed_copy if is_sealed else copy_table
            copy = Snapshot(as_given(msg), self._max_bytes(msg), table_copier=table_copier)
            self._memory.add(records, _Record(copy, number, receivers), most)

    def _max_bytes(self, msg: Message) -> int:
        """Return the largest size that is copied in full; tables are cheaper than objects."""
        limit = self._memory.max_bytes
        return limit if self.policy == "all" or hasattr(msg.get("payload"), "iloc") else limit // 4

    def __call__(self, event: Event) -> None:
        """Retain what each node displayed last."""
        if event.__class__ is Displayed and (log := self._nodes.get(event.node)) is not None:
            log.display = event

    def failed(
        self, id: str, author: str, error: str | BaseException, msg: Message | None, is_caught: bool
    ) -> None:
        assert self._recorder is not None, "only a recorder reports errors"
        began_s, text = time.thread_time(), error_text(error)
        for log in filter(None, map(self._nodes.get, {id, author})):
            log.error_count += 1
            log.errors.append((text, time.time(), log.error_count))
            log.exception = _without_traceback(error) if log.plan.id == author else None
            if msg is not None and (not log.failed or self._recorder.budget_s > 0):
                record = _Record(Snapshot(msg, self._max_bytes(msg)), log.error_count)
                self._memory.add(log.failed, record, MAX_ERRORS)
        if self._recorder.budget_s > 0:
            self._recorder.budget_s -= time.thread_time() - began_s


def _without_traceback(error: object) -> VgdError | None:
    """Copy an error, because its traceback would keep the tables of all its frames alive."""
    if not isinstance(error, VgdError):
        return None
    copy = type(error).__new__(type(error), *error.args)
    vars(copy).update(vars(error))
    return copy
