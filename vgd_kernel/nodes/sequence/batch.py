"""The batch node: groups messages into sequences."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Annotated, Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive, clone, text_field
from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.fields import (
    AnyChoice,
    Flag,
    Item,
    NumberText,
    Text,
    checked,
    has_environment,
    number,
)
from vgd_kernel.model.form import hint
from vgd_kernel.model.services import limits_of
from vgd_kernel.nodes.function._delay_timing import Interval
from vgd_kernel.toolkit.js.values import to_number, to_text, type_name
from vgd_kernel.toolkit.runtime.buffering import Backlog


class BatchTopic(Item):
    """One topic of a batch node that puts sequences together."""

    topic: Text = Field(default="", title="Topic")


class Batch(Node):
    """Groups messages into sequences, with new `parts`.

    - **Group by number of messages**: each sequence has a fixed length. **Overlap** repeats the
      last messages at the start of the next sequence. With **Use existing parts**, the end of an
      incoming sequence also ends the batch.
    - **Group by time interval**: the messages that arrive in each interval form a sequence. The
      node can send an empty message if none arrived.
    - **Join sequences**: concatenates one incoming sequence per topic, in the order of the topics.

    `msg.reset` discards the buffered messages.
    """

    spec = NodeSpec(
        type="batch",
        category="sequence",
        color="#E2D96E",
        icon="batch",
        reaches="nothing",
        shares="nothing",
        tags=("group", "window", "interval", "concatenate", "sequence", "loop", "chunk loop"),
        best_for=("split in batches",),
        form={
            "mode": hint(
                labels={
                    "count": "Group by number of messages",
                    "interval": "Group by time interval",
                    "concat": "Join sequences",
                }
            ),
            "count": hint(when={"mode": ["count"]}),
            "overlap": hint(when={"mode": ["count"]}),
            "honourParts": hint(when={"mode": ["count"]}),
            "interval": hint("Interval (seconds)", "", when={"mode": ["interval"]}),
            "allowEmptySequence": hint(when={"mode": ["interval"]}),
            "topics": hint(when={"mode": ["concat"]}),
        },
    )
    always_returns: ClassVar[bool] = True
    defers_done: ClassVar[bool] = True

    mode: Annotated[Literal["count", "interval", "concat"], AnyChoice] = Field(
        default="count", title="Mode"
    )
    count: NumberText = text_field("10", title="Messages")
    overlap: NumberText = text_field("0", title="Overlap")
    interval: NumberText = text_field("10", title="Interval", description="Seconds.")
    allowEmptySequence: Flag = Field(  # noqa: N815 - Node-RED's name
        default=False, title="Send an empty message if none arrived"
    )
    honourParts: Flag = Field(default=False, title="Use existing parts")  # noqa: N815 - Node-RED's name
    topics: list[BatchTopic] = Field(default=[], title="Topics")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Drop empty fields. A missing count means 1, and a missing interval means 0."""
        entry = {key: value for key, value in raw.items() if value or key == "interval"}
        if raw.get("mode", "count") == "count":
            entry.setdefault("count", 1)
        elif raw["mode"] == "interval":
            entry.setdefault("interval", 0)
        return entry

    @checked
    def _check(self) -> Batch:
        if (
            self.mode == "count"
            and not has_environment(self.count + self.overlap)
            and number(self.count, 1) <= number(self.overlap)
        ):
            raise ValueError(
                f"an overlap less than the count, but count is {self.count} and overlap is "
                f"{self.overlap}"
            )
        return self

    def holding_mode(self) -> str:
        """Return a key that must match for a redeployed node to take over the held messages."""
        return f"{self.mode} {self.count} {self.topics}"

    def combines_inputs(self) -> bool:
        return True

    def start(self, ctx: Context) -> Receive | None:
        if self.mode not in ("count", "interval", "concat"):
            ctx.error("unexpected mode")
            return None
        if self.mode == "interval":
            return ByTime(ctx, number(self.interval), allows_empty=self.allowEmptySequence).receive
        if self.mode == "concat":
            return ByTopic(ctx, [item.topic for item in self.topics]).receive
        count, overlap = to_number(self.count or 1), int(number(self.overlap))
        if count <= overlap:
            ctx.error("Invalid count and overlap")
            return None
        return ByCount(ctx, count, overlap, honours_parts=self.honourParts).receive


def send_group(ctx: Context, group: list[Message], *, copies: bool) -> None:
    """Send messages as one sequence, with ``parts`` named after the first one's id."""
    id = group[0].get("_msgid")
    for index, held in enumerate(group):
        msg = clone(held) if copies else held
        parts = msg.setdefault("parts", {})
        if isinstance(parts, dict):
            parts |= {"id": id, "index": index, "count": len(group)}
        elif parts is None:
            text = "Cannot set properties of null (setting 'id')"
            raise ThrownError(text, kind="TypeError")
        elif type_name(parts) != "object":
            text = f"Cannot create property 'id' on {type_name(parts)} '{to_text(parts)}'"
            raise ThrownError(text, kind="TypeError")
        ctx.send(msg)


def refuse_last(ctx: Context, pending: list[Message]) -> list[Message]:
    """Drop all pending messages on overflow, and report the error with the last one."""
    *others, last = pending
    ctx.error("too many pending messages in batch node", last)
    for held in others:
        ctx.done(held)
    return []


class ByCount:
    """Groups of a fixed number of messages, which may overlap."""

    def __init__(self, ctx: Context, count: float, overlap: int, *, honours_parts: bool) -> None:
        """Restore the messages that were held before a restart.

        Args:
            count: Messages per group. With a fractional count, a group is never full.
            overlap: How many of them are repeated in the next group.
            honours_parts: The last message of a sequence ends the group.
        """
        self._ctx = ctx
        self._count = count
        self._overlap = overlap
        self._honours_parts = honours_parts
        self._pending: list[Message] = ctx.keep(Backlog(lambda: self._pending))
        self._limits = limits_of(ctx.service)

    def receive(self, msg: Message) -> None:
        """Add a message. ``msg.reset`` discards the pending ones."""
        ctx = self._ctx
        if "reset" in msg:
            for held in (*self._pending, msg):
                ctx.done(held)
            self._pending = []
            return
        self._pending.append(msg)
        if len(self._pending) == self._count or (self._honours_parts and _is_last(msg)):
            group, overlap = self._pending, self._overlap
            self._pending = group[-overlap:] if overlap else []
            send_group(ctx, group, copies=overlap > 0)
            for held in group[: max(len(group) - overlap, 0)]:
                ctx.done(held)
        elif not self._limits.has_room(len(self._pending)):
            self._pending = refuse_last(ctx, self._pending)


class ByTime:
    """Groups the messages that arrive within each interval."""

    def __init__(self, ctx: Context, interval_s: float, *, allows_empty: bool) -> None:
        """Start the interval; with 0 seconds nothing is ever sent."""
        self._ctx = ctx
        self._interval_s = interval_s
        self._allows_empty = allows_empty
        saved = ctx.keep(Backlog(lambda: self._pending, self._to_record))
        self._pending: list[Message] = [record["msg"] for record in saved]
        self._limits = limits_of(ctx.service)
        self._interval = Interval(ctx, self._tick)
        self._restart(saved[0]["due"] - ctx.time() if saved else None)
        self._interval.set_busy(bool(saved))

    def _to_record(self, msg: Message) -> dict[str, Any]:
        return {"msg": msg, "due": self._interval.due_time}

    def _restart(self, first_s: float | None = None) -> None:
        if self._interval_s > 0:
            self._interval.start(self._interval_s, first_s)

    def receive(self, msg: Message) -> None:
        """Add a message. ``msg.reset`` discards the pending ones and restarts the interval."""
        self._pending.append(msg)
        if "reset" in msg:
            for held in self._pending:
                self._ctx.done(held)
            self._pending = []
            self._restart()
        if not self._limits.has_room(len(self._pending)):
            self._pending = refuse_last(self._ctx, self._pending)
        self._interval.set_busy(bool(self._pending))

    def _tick(self) -> None:
        group, self._pending = self._pending, []
        self._interval.set_busy(False)
        if group:
            send_group(self._ctx, group, copies=False)
            for held in group:
                self._ctx.done(held)
        elif self._allows_empty:
            id = self._ctx.new_id()
            parts = {"id": id, "index": 0, "count": 1}
            self._ctx.emit({"payload": None, "parts": parts})


@dataclass(slots=True)
class _Sequence:
    """Messages of one topic and one ``parts.id``."""

    count: Any
    msgs: list[Message] = field(default_factory=list)


class ByTopic:
    """Concatenates one complete sequence of each topic, in the order of the topics."""

    def __init__(self, ctx: Context, topics: list[str]) -> None:
        self._ctx = ctx
        self._topics = topics
        self._pending: dict[str, dict[Any, _Sequence]] = {}
        self._limits = limits_of(ctx.service)
        for record in ctx.keep(self._held):
            sequences = self._pending.setdefault(record["topic"], {})
            sequence = sequences.setdefault(record["id"], _Sequence(record["count"]))
            sequence.msgs.append(record["msg"])

    def _held(self) -> Iterator[dict[str, Any]]:
        for topic, sequences in self._pending.items():
            for id, sequence in sequences.items():
                place = {"topic": topic, "id": id, "count": sequence.count}
                yield from ({**place, "msg": msg} for msg in sequence.msgs)

    def receive(self, msg: Message) -> None:
        """Add a message of a sequence. ``msg.reset`` discards the pending ones."""
        ctx = self._ctx
        if "reset" in msg:
            for sequences in self._pending.values():
                for sequence in sequences.values():
                    self._complete(sequence.msgs)
            self._pending = {}
            ctx.done(msg)
            return
        topic, parts = msg.get("topic"), msg.get("parts")
        if not isinstance(topic, str) or topic not in self._topics:
            return
        if not isinstance(parts, Mapping) or not {"id", "index", "count"} <= parts.keys():
            ctx.error("no parts property in message", msg)
            return
        sequences = self._pending.setdefault(topic, {})
        sequence = sequences.setdefault(to_text(parts["id"]), _Sequence(parts["count"]))
        sequence.msgs.append(msg)
        if self._limits.kept_messages and not self._limits.has_room(
            len(buffered := self._buffered())
        ):
            self._pending = {}
            refuse_last(ctx, [*(held for held in buffered if held is not msg), msg])
            return
        self._concat()

    def _buffered(self) -> list[Message]:
        return [
            m for sequences in self._pending.values() for s in sequences.values() for m in s.msgs
        ]

    def _concat(self) -> None:
        group: list[Message] = []
        for topic in self._topics:
            first = next(iter(self._pending.get(topic, {}).values()), None)
            if first is None or first.count != len(first.msgs):
                return
            group += first.msgs
        for topic in dict.fromkeys(self._topics):
            sequences = self._pending[topic]
            del sequences[next(iter(sequences))]
        if group:
            send_group(self._ctx, group, copies=True)
        self._complete(group)

    def _complete(self, msgs: list[Message]) -> None:
        for held in msgs:
            self._ctx.done(held)


def _is_last(msg: Message) -> bool:
    parts = msg.get("parts")
    if not isinstance(parts, Mapping):
        return False
    index = parts.get("index")
    return isinstance(index, (int, float)) and index + 1 == parts.get("count")
