"""Records each node's first and failed messages for run history, within a copy budget.

`Recorder` keeps the newest deliveries of a whole run and slows down every message. This recorder
removes its taps from a node when the budget is spent, so a long stream soon runs at full speed.
Unlike the data panel's `services.inspection.retention`, it copies inputs as they arrive and counts
copies instead of CPU time, because a retry replays exactly these messages.
"""

from __future__ import annotations

import logging
import time
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice
from typing import Any

from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.engine.run import Run
from vgd_kernel.engine.scheduling.sizes import estimated_bytes
from vgd_kernel.model.errors import BadRows, VgdError
from vgd_kernel.model.message import SENDER, SHARED_KEYS, Message, clone
from vgd_kernel.model.telemetry.events import Displayed, Event, LogRecord
from vgd_kernel.model.values.deferred import NOT_STORED, is_deferred

logger = logging.getLogger(__name__)

MAX_MESSAGES = 1000
"""The maximum number of messages per input and output, and of failed messages per node."""

SAMPLE_MESSAGES = 20
"""The number of messages that are recorded even when the size limit is reached."""

MAX_TEXTS = 20
"""The maximum number of errors, and of warnings, per node."""

SMALL_BYTES = 64_000
"""A message up to this size is never shortened."""

_SAMPLE_ITEMS, _SAMPLE_CELLS, _SAMPLE_CHARACTERS = 100, 5000, 10_000


@dataclass(slots=True)
class Sample:
    """A copy of a message.

    Attributes:
        content: The copy, and what it lacks (empty if it is whole). They change together.
        size_bytes: The estimated size of the whole message.
        number: Its position among the messages of its input or output, from 1; 0 if unknown.
        time_s: When it passed, in seconds since the epoch.
        rows: The length of its payload, if that is a table or a list.
        sender: For an input, the node that sent it; empty if that is unknown.
        port: For an input, the output of the sender.
    """

    content: tuple[Message, str]
    size_bytes: int
    number: int
    time_s: float
    rows: int | None = None
    sender: str = ""
    port: int = 0


@dataclass(slots=True)
class Failure:
    """An error of a node.

    Attributes:
        sample: The message as it arrived, if there was one.
        table: Its whole payload if the sample is shortened, until it was searched for bad rows.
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
        """Start empty; beyond ``max_bytes``, the oldest large messages are shortened."""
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
        is_large = sample.size_bytes > SMALL_BYTES and not sample.content[1]
        size = sample.size_bytes if is_large else min(sample.size_bytes, SMALL_BYTES)
        if len(samples) >= SAMPLE_MESSAGES and self.held_bytes + size > self.max_bytes:
            return
        while self._large and self.held_bytes + size > self.max_bytes:
            oldest = self._large.popleft()
            oldest.content = shortened(oldest.content[0]), _too_large(oldest.size_bytes)
            self.held_bytes -= oldest.size_bytes - SMALL_BYTES
        samples.append(sample)
        self.held_bytes += size
        if is_large:
            self._large.append(sample)


class NodeRecorder:
    """Fills records from the taps, errors and events of a run. All calls on the run's loop.

    Attributes:
        budget: The copies that may still be made; one of a large message counts once per kB.
        on_first_input: Is called with a node's id before the node handles its first message.
    """

    hears_debug = False

    def __init__(
        self,
        run: Run,
        record_for: Callable[[str], RunRecord],
        *,
        budget: int,
        max_bytes: float,
        always: int = MAX_MESSAGES,
    ) -> None:
        """Subscribe to errors and events; `tap` starts recording messages.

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
        self.on_first_input: Callable[[str], None] = lambda id: None
        self._taps: dict[tuple[str, str], Callable[[], None]] = {}
        self._handling: dict[str, dict[int, Sample]] = {}
        self._arriving: dict[str, deque[tuple[Any, str, int]]] = {}
        self._last_msgids: dict[str, str] = {}
        self._reported: tuple[str, str] | None = None
        self._is_on = True
        self._forget = run.observe(self)
        run.repairs.on_error(self._on_error)

    def tap(self) -> None:
        """Tap every node that is not tapped."""
        for id in self._run.counters():
            if (id, "in") not in self._taps:
                self._tap_input(id)
            if (id, "out") not in self._taps:
                self._tap_outputs(id)

    def untap(self) -> None:
        """Remove all taps."""
        for key in tuple(self._taps):
            self._untap(*key)

    def stop(self) -> None:
        self._is_on = False
        self._forget()
        self.untap()

    def _untap(self, id: str, side: str) -> None:
        if forget := self._taps.pop((id, side), None):
            forget()
        if side == "in":
            self._handling.pop(id, None)
            self._arriving.pop(id, None)

    def _tap_input(self, id: str) -> None:
        handling = self._handling[id] = {}
        arriving = self._arriving[id] = deque(maxlen=MAX_MESSAGES)
        held_bytes = 0

        def take(msg: Message) -> None:
            nonlocal held_bytes
            msgid = self._last_msgids[id] = str(msg.get("_msgid", ""))
            record = self._record_for(msgid)
            if self.budget <= 0 and (not self._always or record.node(id).received >= self._always):
                self._untap(id, "in")
                return
            node = record.node(id)
            node.received += 1
            if node.received == 1:
                self.on_first_input(id)
            sample = self._sample(msg, node.received)
            sample.sender, sample.port = _sender(arriving, msg)
            record.keep(node.inputs, sample)
            # holding the message itself would keep every large table of the run alive
            replaced = handling.pop(_identity(msg), None)
            handling[_identity(msg)] = sample
            held_bytes += sample.size_bytes - (replaced.size_bytes if replaced else 0)
            while len(handling) > MAX_MESSAGES or (len(handling) > 1 and held_bytes > limit):
                held_bytes -= handling.pop(next(iter(handling))).size_bytes

        limit = self._max_bytes / 10
        self._taps[id, "in"] = self._run.tap(id, take, takes_deferred=True)

    def _tap_outputs(self, id: str) -> None:
        def take(port: int, msgs: Sequence[Message]) -> None:
            try:
                if not all(self._take_output(id, port, msg) for msg in msgs):
                    self._untap(id, "out")
            except Exception:  # the node must not fail because of its history
                logger.exception("The output of node %s could not be recorded.", id)

        self._taps[id, "out"] = self._run.tap_outputs(id, take)

    def _take_output(self, id: str, port: int, msg: Message) -> bool:
        """Record a message that a node has sent; return False if it has sent enough."""
        # a message that leaves by no wire gets no id
        record = self._record_for(str(msg.get("_msgid") or self._last_msgids.get(id, "")))
        node = record.node(id)
        if sum(node.sent.values()) >= MAX_MESSAGES or not (self._always or self.budget > 0):
            return False
        number = node.sent[port] = node.sent.get(port, 0) + 1
        record.keep(node.outputs.setdefault(port, []), self._sample(msg, number))
        plan = self._run.plan_of(id)
        for target in plan.wires[port] if plan and port < len(plan.wires) else ():
            if target in self._arriving:
                self._arriving[target].append((msg.get("_msgid"), id, port))
        return True

    def _sample(self, msg: Message, number: int) -> Sample:
        size, payload = estimated_bytes(msg), msg.get("payload")
        if is_deferred(payload):
            self.budget -= 1
            known_rows = msg["payload"].known_rows
            return Sample((clone(msg), NOT_STORED), size, number, time.time(), known_rows)
        is_table = type(payload).__name__ == "DataFrame"  # its copy shares the data
        rows = len(payload) if is_table or isinstance(payload, list) else None  # type: ignore[arg-type]
        cost = 1 if is_table else 1 + size // 1000
        if size > SMALL_BYTES and (size > self._max_bytes or cost > max(1, self.budget)):
            self.budget -= 1
            return Sample((shortened(msg), _too_large(size)), size, number, time.time(), rows)
        self.budget -= cost
        return Sample((clone(msg), ""), size, number, time.time(), rows)

    def _on_error(
        self, failed: str, id: str, error: str | BaseException, msg: Message, is_caught: bool
    ) -> None:
        if not self._is_on:
            return
        text = error_text(error)
        self._reported = None if is_caught else (id, text)
        node = self._record_for(str(msg.get("_msgid", ""))).node(id)
        node.uncaught += not is_caught
        node.failed += not is_caught
        if len(node.failures) >= (MAX_TEXTS if is_caught else MAX_TEXTS + MAX_MESSAGES):
            return
        try:
            sample = self._as_it_arrived(failed, msg)
        except Exception:
            logger.exception("The failed message of node %s could not be recorded.", id)
            sample = None
        failure = Failure(text, time.time(), sample, _bad_rows(error), is_caught)
        if sample is not None and sample.rows and sample.content[1] and not node.failures:
            failure.table = msg.get("payload")
        node.failures.append(failure)

    def _as_it_arrived(self, id: str, msg: Message) -> Sample | None:
        """Return the copy from before the node changed a message, or else a new copy."""
        handling = self._handling.get(id)
        if handling is not None:
            if not handling:
                return None  # a source has made it
            msgid, own = msg.get("_msgid"), handling.get(_identity(msg))
            if own is not None and own.content[0].get("_msgid") == msgid:
                return replace(own)
            # the node has made a copy, as JavaScript does
            samples = [each for each in handling.values() if each.content[0].get("_msgid") == msgid]
            if len(samples) == 1:
                return replace(samples[0])
        sample = self._sample(msg, 0)
        plan = self._run.plan_of(id)
        if not (sample.content[1] or (plan and plan.config and plan.config.only_reads)):
            sample.content = sample.content[0], "It was copied after the node had worked on it."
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
    """Return the rows that an error carries, or one that it replaces with a better text."""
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


def _too_large(size_bytes: int) -> str:
    return f"Only the beginning was kept: the message has about {size_bytes / 1e6:,.1f} MB."


def shortened(msg: Message) -> Message:
    """Return a copy of a message with only the beginning of each long value."""
    return clone({k: v if k in SHARED_KEYS else _beginning(v, 4) for k, v in msg.items()})


def _beginning(value: Any, depth: int) -> Any:
    if estimated_bytes(value) <= _SAMPLE_CHARACTERS:
        return value
    if isinstance(value, (str, bytes, bytearray)):
        return value[:_SAMPLE_CHARACTERS]
    if isinstance(value, dict) and depth:
        return {k: _beginning(v, depth - 1) for k, v in islice(value.items(), _SAMPLE_ITEMS)}
    if isinstance(value, (list, tuple)) and depth:
        count = _SAMPLE_ITEMS if estimated_bytes(value[:1]) < SMALL_BYTES / 20 else 5
        return [_beginning(item, depth - 1) for item in value[:count]]
    library, shape = type(value).__module__.partition(".")[0], getattr(value, "shape", ())
    if library == "pandas" and hasattr(value, "head"):
        rows = max(SAMPLE_MESSAGES, _SAMPLE_CELLS // max(1, value.size // max(1, len(value))))
        return value.take(range(min(rows, len(value))))  # a slice would keep all rows alive
    if library == "numpy" and shape:
        return value[tuple(slice(int(_SAMPLE_CELLS ** (1 / len(shape)))) for _ in shape)].copy()
    return f"<{type(value).__name__}>"
