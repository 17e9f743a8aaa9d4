"""Collects the first inputs and outputs, the errors and the displays of each node of a run.

It is a store of `services.inspection.recorder`, and leaves a node once it has enough messages, so a
long stream soon runs at full speed.

An input is copied again when it arrives, because a retry replays it. The sender's copy would be
wrong: a queued message changes if it shares a list or a dict with a node's state or a context.
"""

import time
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice
from typing import Any

from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.engine.run import Run
from vgd_kernel.model.errors import BadRows, VgdError
from vgd_kernel.model.message import SENDER, Message
from vgd_kernel.services.inspection.recorder import NO_WIRE, Recorder, Tap
from vgd_kernel.services.inspection.snapshots import RecordedMessage, Snapshot
from vgd_kernel.toolkit.telemetry.events import Displayed, Event, LogRecord
from vgd_kernel.toolkit.values.deferred import NOT_STORED, is_deferred

MAX_MESSAGES = 1000
"""The maximum number of messages per input and output, and of failed messages per node."""

SAMPLE_MESSAGES = 20
"""The number of messages that are recorded even when the size limit is reached."""

MAX_TEXTS = 20
"""The maximum number of errors, and of warnings, per node."""

SMALL_BYTES = 64_000
"""A message up to this size is never truncated, and a larger one may be truncated to this size."""


@dataclass(slots=True, eq=False)
class Sample(RecordedMessage):
    """A message of an input or an output.

    Attributes:
        rows: The length of its payload, if that is a table or a list.
        sender: For an input, the node that sent it; empty if that is unknown.
        port: For an input, the output of the sender.
    """

    rows: int | None = None
    sender: str = ""
    port: int = 0


@dataclass(slots=True)
class Failure:
    """An error of a node.

    Attributes:
        sample: The message as it arrived, if there was one.
        table: Its whole payload if the sample is truncated, until it was searched for bad rows.
    """

    text: str
    time_s: float
    sample: Sample | None = None
    bad_rows: BadRows | None = None
    is_caught: bool = False
    table: Any = None


@dataclass(slots=True)
class NodeRecord:
    """The recorded activity of one node. The counts include messages that were not stored.

    Attributes:
        received: The messages that it began to handle while it was tapped.
        sent: The messages that it sent while it was tapped, by output.
        uncaught: The errors that no catch node handled.
        failed: The uncaught errors that concerned a message.
    """

    inputs: list[Sample] = field(default_factory=list)
    outputs: dict[int, list[Sample]] = field(default_factory=dict)
    failures: list[Failure] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    display: dict[str, Any] | None = None
    received: int = 0
    sent: dict[int, int] = field(default_factory=dict)
    uncaught: int = 0
    failed: int = 0
    first_s: float = 0.0
    last_s: float = 0.0


class RunRecord:
    """The recorded activity of a run, or of one message's path through it.

    Attributes:
        nodes: The records, by node id.
        started_s: Seconds since the epoch.
        held_bytes: The estimated size of the messages that it holds.
    """

    def __init__(self, max_bytes: float) -> None:
        """Start empty; beyond ``max_bytes``, the oldest large messages are truncated."""
        self.nodes: dict[str, NodeRecord] = {}
        self.started_s = time.time()
        self.max_bytes = max_bytes
        self.held_bytes = 0
        self._large: deque[Sample] = deque()

    def node(self, id: str) -> NodeRecord:
        """Return the record of a node, and note that it is active now."""
        node = self.nodes.get(id)
        if node is None:
            node = self.nodes[id] = NodeRecord(first_s=time.time())
        node.last_s = time.time()
        return node

    def keep(self, samples: list[Sample], sample: Sample) -> None:
        """Add a sample to a list, as far as the limits allow."""
        if len(samples) >= MAX_MESSAGES:
            return
        size = sample.copy.size_bytes
        if len(samples) >= SAMPLE_MESSAGES and self.held_bytes + size > self.max_bytes:
            return
        while self._large and self.held_bytes + size > self.max_bytes:
            self.held_bytes -= self._large.popleft().truncate(SMALL_BYTES)
        samples.append(sample)
        self.held_bytes += size
        if size > SMALL_BYTES and not sample.copy.omitted:
            self._large.append(sample)


class RecordCollector:
    """Fills records from the messages, errors and events of a run. Use it on the run's loop.

    Attributes:
        budget: The copies that may still be made; one of a large message counts once per kB.
        on_input: Is called with a node's id and a message's number before the node handles it.
    """

    is_shown = False
    wants_debug = False

    def __init__(
        self,
        run: Run,
        record_for: Callable[[str], RunRecord],
        *,
        budget: int,
        max_bytes: float,
        always: int = MAX_MESSAGES,
    ) -> None:
        """Prepare to record; `start` attaches to the run.

        Args:
            run: The run.
            record_for: Returns the record for a ``_msgid``, which may be empty.
            budget: See the attribute.
            max_bytes: A larger message is truncated when it is copied.
            always: The number of messages per node that are recorded even when the budget is spent.
        """
        self._run = run
        self._record_for = record_for
        self.budget = budget
        self._max_bytes = max_bytes
        self._always = always
        self.on_input: Callable[[str, int], None] = lambda id, number: None
        self._taps: dict[str, Callable[[], None]] = {}
        self._handling: dict[str, dict[int, Sample]] = {}
        self._arriving: dict[str, deque[tuple[Any, str, int]]] = {}
        self._last_msgids: dict[str, str] = {}
        self._reported: tuple[str, str] | None = None
        self._recorder: Recorder | None = None

    def start(self) -> None:
        """Attach to every node, including those that have already recorded enough messages."""
        for id in self._run.counters():
            if id not in self._taps:
                self._tap_input(id)
        if self._recorder is not None:
            self._recorder.stop()
        self._recorder = Recorder(self._run, self)

    def stop(self) -> None:
        """Detach from the run."""
        if self._recorder is not None:
            self._recorder.stop()
        self._recorder = None
        for id in tuple(self._taps):
            self._untap_input(id)

    def _untap_input(self, id: str) -> None:
        if forget := self._taps.pop(id, None):
            forget()
            del self._handling[id], self._arriving[id]

    def _tap_input(self, id: str) -> None:
        handling = self._handling[id] = {}
        arriving = self._arriving[id] = deque(maxlen=MAX_MESSAGES)
        held_bytes = 0

        def take(msg: Message) -> None:
            nonlocal held_bytes
            msgid = self._last_msgids[id] = str(msg.get("_msgid", ""))
            record = self._record_for(msgid)
            if self.budget <= 0 and (not self._always or record.node(id).received >= self._always):
                self._untap_input(id)
                return
            node = record.node(id)
            node.received += 1
            self.on_input(id, node.received)
            sample = self._sample(msg, node.received)
            sample.sender, sample.port = _sender(arriving, msg)
            record.keep(node.inputs, sample)
            # holding the message itself would keep every large table of the run alive
            replaced = handling.pop(_identity(msg), None)
            handling[_identity(msg)] = sample
            held_bytes += sample.copy.size_bytes - (replaced.copy.size_bytes if replaced else 0)
            while len(handling) > MAX_MESSAGES or (len(handling) > 1 and held_bytes > limit):
                held_bytes -= handling.pop(next(iter(handling))).copy.size_bytes

        limit = self._max_bytes / 10
        self._taps[id] = self._run.tap(id, take, takes_deferred=True)

    def accept(self, tap: Tap, /) -> bool:
        return tap.port != NO_WIRE

    def needs_all(self, node: str, /) -> bool:
        return True

    def keep(self, tap: Tap, msgs: Sequence[Message], /) -> None:
        """Record messages that a node has sent, until it has sent enough."""
        id, port, (_, receivers) = tap.id, tap.port, tap.state()
        for msg in msgs:
            # a message that leaves by no wire gets no id
            record = self._record_for(str(msg.get("_msgid") or self._last_msgids.get(id, "")))
            node = record.node(id)
            if sum(node.sent.values()) >= MAX_MESSAGES or not (self._always or self.budget > 0):
                tap.close()
                return
            number = node.sent[port] = node.sent.get(port, 0) + 1
            record.keep(node.outputs.setdefault(port, []), self._sample(msg, number))
            for target in receivers:
                if target in self._arriving:
                    self._arriving[target].append((msg.get("_msgid"), id, port))

    def _sample(self, msg: Message, number: int) -> Sample:
        payload: Any = msg.get("payload")
        is_table = type(payload).__name__ == "DataFrame"  # its copy shares the data
        limit = self._max_bytes if is_table else min(self._max_bytes, 1000 * self.budget)
        copy = Snapshot(msg, max(SMALL_BYTES, limit), SMALL_BYTES)
        rows = len(payload) if is_table or isinstance(payload, list) else None
        if is_deferred(payload):
            copy.omitted, rows = NOT_STORED, payload.known_rows
        cost = copy.object_cells if is_table or copy.omitted else copy.size_bytes
        self.budget -= 1 + cost // 1000
        return Sample(copy, number, rows)

    def failed(
        self, id: str, author: str, error: str | BaseException, msg: Message | None, is_caught: bool
    ) -> None:
        if msg is None:
            return  # it is recorded when it is logged
        text = error_text(error)
        self._reported = None if is_caught else (author, text)
        node = self._record_for(str(msg.get("_msgid", ""))).node(author)
        node.uncaught += not is_caught
        node.failed += not is_caught
        if len(node.failures) >= (MAX_TEXTS if is_caught else MAX_TEXTS + MAX_MESSAGES):
            return
        sample = self._as_it_arrived(id, msg)
        failure = Failure(text, time.time(), sample, _bad_rows(error), is_caught)
        if sample is not None and sample.rows and sample.copy.omitted and not node.failures:
            failure.table = msg.get("payload")
        node.failures.append(failure)

    def _as_it_arrived(self, id: str, msg: Message) -> Sample | None:
        """Return the copy from before the node changed a message, or else a new copy."""
        handling = self._handling.get(id)
        if handling is not None:
            if not handling:
                return None  # a source has made it
            msgid, own = msg.get("_msgid"), handling.get(_identity(msg))
            if own is not None and own.copy.msg.get("_msgid") == msgid:
                return replace(own)
            # the node has made a copy, as JavaScript does
            samples = [each for each in handling.values() if each.copy.msg.get("_msgid") == msgid]
            if len(samples) == 1:
                return replace(samples[0])
        sample = self._sample(msg, 0)
        plan = self._run.plan_of(id)
        if not (sample.copy.omitted or (plan and plan.config and plan.config.only_reads)):
            sample.copy.omitted = "It was copied after the node had worked on it."
        return sample

    def __call__(self, event: Event) -> None:
        """Record warnings, charts, and errors that do not concern a message."""
        if isinstance(event, Displayed):
            self._record_for("").node(event.node).display = event.bundle
        elif isinstance(event, LogRecord) and event.node and event.level in ("warn", "error"):
            reported, self._reported = self._reported, None
            if event.level == "warn":
                self._reported = reported
                warnings = self._record_for(event.msgid).node(event.node).warnings
                if len(warnings) < MAX_TEXTS and event.text not in warnings:
                    warnings.append(event.text)
            elif reported != (event.node, event.text):
                node = self._record_for(event.msgid).node(event.node)
                node.uncaught += 1
                if len(node.failures) < MAX_TEXTS:
                    node.failures.append(Failure(event.text, event.time_s))


_identity = id


def _bad_rows(error: object) -> BadRows | None:
    """Return the bad rows attached to an error, or to an earlier error that it wraps."""
    for _ in range(5):
        if not isinstance(error, VgdError) or error.bad_rows is not None:
            break
        error = error.__context__
    return error.bad_rows if isinstance(error, VgdError) else None


def _sender(arriving: deque[tuple[Any, str, int]], msg: Message) -> tuple[str, int]:
    """Return the node and port that sent a message; wires deliver in the order of sending."""
    for position, (msgid, sender, port) in enumerate(islice(arriving, 8)):
        if msgid == msg.get("_msgid") and msg.get(SENDER, sender) == sender:
            del arriving[position]
            return sender, port
    return str(msg.get(SENDER, "")), 0
