"""Retains the latest inputs, outputs and errors of every node, within time and memory limits.

A message is copied when it is sent, before another node can change it. The copy serves as an output
of its sender and an input of its receivers. Run history keeps the *first* messages
instead, through the same observers and snapshots (`features.jobs.run_history.recorder`).

**Time.** The first messages of every port are always copied. After those, copying continues while a
CPU time budget lasts and no burst is passing. Then the port is *paused*, which restores its
unobserved code. It resumes for the last messages of a burst (`engine.scheduling.burst_end`). While
a canvas is attached, the budget grows by `TIME_SHARE` and paused ports are sampled; without a
canvas it does not grow, so a long run pays nothing.

**Memory.** Above the limit, earlier messages are dropped first. Then each port's last message is
truncated, oldest first. Message numbers and counts always show what is missing.
"""

from __future__ import annotations

import asyncio
import time
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, Literal

from vgd_kernel.engine import Run
from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.engine.scheduling.burst_end import TAIL
from vgd_kernel.model.document.expand import Container
from vgd_kernel.model.message import Message, as_given
from vgd_kernel.model.telemetry.events import Displayed, Event
from vgd_kernel.services.inspection.node_data import (
    NodeData,
    NodeError,
    PortData,
    RetainedMessage,
    with_subflow_outputs,
)
from vgd_kernel.services.inspection.snapshots import SAMPLE_BYTES, RecordedMessage, Snapshot

Policy = Literal["attached", "first", "all", "none"]
"""``attached`` retains data only while a canvas is attached, ``first`` also the start of a run
without one, ``all`` every message at any cost, and ``none`` nothing."""

MAX_MESSAGES = 100
"""The number of most recent messages that are retained for each port."""

MAX_ERRORS = 10

MAX_BYTES = 1024 * 2**20
"""The memory limit for one flow in a kernel while a canvas is attached."""

BACKGROUND_BYTES = 256 * 2**20
"""The memory limit without a canvas, and on a worker."""

BUDGET_S = 0.05
"""The CPU time budget that a run starts with."""

OVERDRAFT_S = 0.02
"""The amount by which copying the ends of bursts may exceed the budget."""

TIME_SHARE = 0.003
SAMPLE_EVERY_S = 0.5
LEASE_S = 15.0

_FIRST_MESSAGES = 20
_FIRST_TOTAL = 2_000
_SLOW_COPY_S = 0.001
_BURST = 2_000
"""A queue longer than this indicates a burst."""

_NO_WIRE = -1
"""The pseudo port number for messages that a node receives without a wire."""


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
        for record in tuple(self._last) if self._bytes > limit else ():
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


class _PortLog:
    """The last messages of one port; a `PortObserver`.

    Attributes:
        free: Messages that are copied whatever the budget says.
    """

    __slots__ = ("_final", "_retention", "free", "id", "is_paused", "node", "port", "records")

    is_shown: ClassVar[bool] = True

    def __init__(self, retention: Retention, node: RunningNode, port: int, free: int) -> None:
        self._retention, self.id, self.port, self.free = retention, node.id, port, free
        self.node: RunningNode | None = node
        self.is_paused = False
        self.records: deque[_Record] = deque()
        self._final: tuple[int, Sequence[str]] = 0, ()

    def state(self) -> tuple[int, Sequence[str]]:
        """Return the number of messages, and the ids of the nodes that receive them."""
        node, port = self.node, self.port
        if node is None:
            return self._final
        if port == _NO_WIRE:
            return node.extra - node.from_former_wires, (self.id,)
        if port >= len(node.plan.wires):
            return (self.records[-1].number if self.records else 0), ()
        if port < len(node.ports):
            return node.ports[port].sent, node.plan.wires[port]
        return (0 if node.ports else node.sent[port]), node.plan.wires[port]

    @property
    def needs_all(self) -> bool:
        return self._retention.policy == "all" or self.id in self._retention.complete

    def observe(self, *, is_on: bool) -> None:
        node, self.is_paused = self.node, not is_on
        if node is not None and self.port == _NO_WIRE:
            node.on_given = self.sent if is_on else None
        elif node is not None and self.port < len(node.ports):
            node.ports[self.port].observe(self)

    def close(self) -> None:
        """Detach from the run, and freeze the counts."""
        node, self._final = self.node, self.state()
        if node is not None and 0 <= self.port < len(node.ports):
            node.ports[self.port].observe(self, is_attached=False)
        elif node is not None:
            node.on_given = None
        self.node = None

    def sent(self, msgs: Sequence[Message]) -> None:
        self._retention.take(self, msgs)

    def streaming(self, msgs: Sequence[Message], entries: list[Any] | None) -> None:
        self._retention.take_stream(self, msgs, entries)


class _NodeLog:
    """The retained data of one node."""

    __slots__ = ("display", "error_count", "errors", "failed", "is_earlier", "ports")

    def __init__(self, error_count: int) -> None:
        self.ports: dict[int, _PortLog] = {}
        self.errors: deque[tuple[str, float, int]] = deque(maxlen=MAX_ERRORS)
        self.failed: deque[_Record] = deque()
        self.error_count = error_count
        self.display: Displayed | None = None
        self.is_earlier = False


class _Nodes(dict[str, _NodeLog]):
    """A `DataSource` of the nodes as the engine runs them."""

    def node_data(self, node: str, /) -> NodeData | None:
        log = self.get(node)
        if log is None:
            return None
        inputs = []
        for sender in self.values():
            for port in sender.ports.values() if sender.is_earlier == log.is_earlier else ():
                count, receivers = port.state()
                if count and node in receivers:
                    messages = [each.message for each in port.records if node in each.receivers]
                    origin = "" if port.port == _NO_WIRE else port.id
                    inputs.append(PortData(count, messages, max(0, port.port), origin))
        outputs = [
            PortData(port.state()[0], [each.message for each in port.records], number)
            for number, port in log.ports.items()
            if number != _NO_WIRE
        ]
        failed = {record.number: record.message for record in log.failed}
        errors = [NodeError(text, time_s, failed.get(n)) for text, time_s, n in log.errors]
        note = "This node was not part of the last run. Its data is from an earlier one."
        display = log.display.bundle if log.display else None
        return NodeData(
            inputs, outputs, errors, log.error_count, display, note if log.is_earlier else ""
        )


class Retention:
    """The retained data of one flow across runs; a `DataSource`. Use it on the runs' loop.

    A new run replaces the data of its nodes. Nodes that are not part of it keep theirs.

    Attributes:
        policy: What is retained of the next run.
        run_id: The id of the last run.
        complete: Ids of nodes of which every message is retained, as far as memory allows.
    """

    wants_debug = False

    def __init__(self) -> None:
        self.policy: Policy = "attached"
        self.run_id = ""
        self.complete: set[str] = set()
        self._nodes = _Nodes()
        self._containers: Mapping[str, Container] = {}
        self._memory = _Memory()
        self._run: Run | None = None
        self._stop_observing: Callable[[], None] | None = None
        self._canvases = 0
        self._lease: asyncio.TimerHandle | None = None
        self._sampling: asyncio.TimerHandle | None = None
        self._paused: set[_PortLog] = set()
        self._budget_s = BUDGET_S

    def node_data(self, node: str, /) -> NodeData | None:
        """Return what a node received and sent, or None if nothing is known of it."""
        if self.policy == "none":
            return NodeData(note="Nothing is retained: the run was started with keep_data=False.")
        containers = self._run.containers if self._run else self._containers
        return with_subflow_outputs(self._nodes, containers, node)

    def is_of_last_run(self, node: str) -> bool:
        """Return whether a node's data is from the last run."""
        return node in self._nodes and not self._nodes[node].is_earlier

    def displays(self) -> list[Displayed]:
        """Return what each node of the last run displayed last."""
        return [log.display for log in self._nodes.values() if log.display and not log.is_earlier]

    # Runs and canvases

    def prepare(self, run: Run) -> None:
        """Attach to a run before its nodes start."""
        self._stop()
        self._run, self.run_id = run, run.id
        for id, log in tuple(self._nodes.items()):
            log.is_earlier = True
            if run.plan_of(id) is not None or self.policy == "none":
                self._forget(id)
        self._adjust()

    def end(self) -> None:
        """Detach from the run, and keep its data."""
        self._stop()
        if self._run is not None:
            self._containers, self._run = self._run.containers, None

    def attach(self) -> None:
        """Register a canvas that shows the flow, until `detach`."""
        self._canvases += 1
        self._adjust()

    def detach(self) -> None:
        """Unregister a canvas."""
        self._canvases -= 1
        self._adjust()

    def lease(self) -> None:
        """Count a client that asks for data as a canvas, for `LEASE_S`."""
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
        self._budget_s = BUDGET_S
        self._resume(1)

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
            if self._stop_observing is None:
                self._start(run)
            if self._canvases and self._paused and self._sampling is None:
                self._sample()

    def _start(self, run: Run) -> None:
        self._budget_s = BUDGET_S
        run.burst_end.announce = self._announce
        self._stop_observing = run.observe_nodes(self._connected, self._failed, self)

    def _stop(self) -> None:
        if self._stop_observing is None:
            return
        self._stop_observing()
        if self._run is not None:
            self._run.burst_end.forget()
        if self._sampling is not None:
            self._sampling.cancel()
        self._stop_observing = self._sampling = None
        self._paused.clear()
        for log in self._nodes.values():
            for port in log.ports.values():
                port.close()

    def _forget(self, id: str) -> None:
        log = self._nodes.pop(id)
        for records in (log.failed, *(port.records for port in log.ports.values())):
            self._memory.clear(records)

    def _connected(self, node: RunningNode) -> None:
        """Observe a node that starts, or has new ports."""
        assert self._run is not None, "only a run reports its nodes"
        log = self._nodes.get(node.id)
        if log is not None and log.ports[_NO_WIRE].node is not node:
            self._forget(node.id)
        log = self._nodes.get(node.id) or self._nodes.setdefault(node.id, _NodeLog(node.errors))
        free = max(1, min(_FIRST_MESSAGES, _FIRST_TOTAL // self._run.node_count))
        for number in range(_NO_WIRE, len(node.plan.wires)):
            if number not in log.ports:
                log.ports[number] = _PortLog(self, node, number, free)
            log.ports[number].observe(is_on=True)

    # Copying

    def take(self, port: _PortLog, msgs: Sequence[Message]) -> None:
        """Copy the last of some messages that a port has just counted."""
        run = self._run
        if run is None or not msgs:
            return
        began_s = time.thread_time()
        count, receivers = port.state()
        is_complete = port.id in self.complete
        most = 1_000 * MAX_MESSAGES if is_complete else MAX_MESSAGES
        last = msgs[-most:] if self._budget_s > 0 or is_complete else msgs[-TAIL:]
        for number, msg in enumerate(last, count - len(last) + 1):
            copy = Snapshot(as_given(msg), self._max_bytes(msg))
            self._memory.add(port.records, _Record(copy, number, receivers), most)
        spent_s = time.thread_time() - began_s
        self._budget_s -= spent_s
        port.free -= len(last) + int(spent_s / _SLOW_COPY_S)
        if port.free > 0 or is_complete or self.policy == "all":
            return
        is_following = run.burst_end.is_following
        if is_following or self._budget_s <= 0 or run.queued > _BURST:
            self._pause(port)
            if not is_following and self._budget_s > -OVERDRAFT_S:
                run.burst_end.follow()

    def take_stream(
        self, port: _PortLog, msgs: Sequence[Message], entries: list[Any] | None
    ) -> None:
        """Copy a batch of a long stream; the last batch comes with its queue entries."""
        run, is_affordable = self._run, self._budget_s > -OVERDRAFT_S
        if run is None:
            return
        if entries is None and is_affordable:
            run.burst_end.expect()
        elif entries is not None and is_affordable:
            run.burst_end.enclose(entries)
        if port not in self._paused:
            self.take(port, msgs)
        elif entries is not None and is_affordable:
            self.take(port, msgs[-TAIL:])

    def _max_bytes(self, msg: Message) -> int:
        """Return the largest size that is copied in full; tables are cheaper than objects."""
        limit = self._memory.max_bytes
        return limit if self.policy == "all" or hasattr(msg.get("payload"), "iloc") else limit // 4

    def __call__(self, event: Event) -> None:
        """Retain what each node displayed last."""
        if event.__class__ is Displayed and (log := self._nodes.get(event.node)) is not None:
            log.display = event

    def _failed(
        self, id: str, author: str, error: str | BaseException, msg: Message | None, is_caught: bool
    ) -> None:
        began_s, text = time.thread_time(), error_text(error)
        for log in filter(None, map(self._nodes.get, {id, author})):
            log.error_count += 1
            log.errors.append((text, time.time(), log.error_count))
            if msg is not None and (not log.failed or self._budget_s > 0):
                record = _Record(Snapshot(msg, self._max_bytes(msg)), log.error_count)
                self._memory.add(log.failed, record, MAX_ERRORS)
        self._budget_s -= (time.thread_time() - began_s) if self._budget_s > 0 else 0

    def _pause(self, port: _PortLog) -> None:
        port.observe(is_on=False)
        self._paused.add(port)
        if self._canvases and self._sampling is None:
            self._sampling = asyncio.get_running_loop().call_later(SAMPLE_EVERY_S, self._sample)

    def _resume(self, free: int) -> None:
        began_s = time.thread_time()
        for port in self._paused:
            port.free = free
            port.observe(is_on=True)
        self._paused.clear()
        self._budget_s -= time.thread_time() - began_s

    def _announce(self) -> bool:
        """Resume the paused ports for the end of a burst, if the budget allows."""
        if self._budget_s > -OVERDRAFT_S:
            self._resume(4 * TAIL)
        return self._budget_s > -OVERDRAFT_S

    def _sample(self) -> None:
        self._sampling = None
        if self._run is None or not self._canvases:
            return
        if not self._run.queued:
            self._run.burst_end.forget()  # a stream that failed has no end
        self._budget_s = min(BUDGET_S, self._budget_s + TIME_SHARE * SAMPLE_EVERY_S)
        if self._budget_s > 0:
            self._resume(1)
        if self._budget_s < BUDGET_S:
            self._sampling = asyncio.get_running_loop().call_later(SAMPLE_EVERY_S, self._sample)
