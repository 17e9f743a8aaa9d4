"""The join node: combines the messages of a sequence into one message."""

import dataclasses
import math
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cache
from typing import Any, ClassVar, Literal, Self

from pydantic import Field

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    Receive,
    Timer,
    clone,
    hidden_field,
    text_field,
    typed_field,
)
from vgd_kernel.model.catalog.community import Guest
from vgd_kernel.model.errors import ExpressionError, ThrownError
from vgd_kernel.model.fields import Flag, PathText, Text, check_input, checked, field, number
from vgd_kernel.model.form import hint
from vgd_kernel.model.services import limits_of
from vgd_kernel.nodes.sequence.split import unescape
from vgd_kernel.toolkit.js.jsonata import compile_jsonata
from vgd_kernel.toolkit.js.jsonata_errors import JsonataError
from vgd_kernel.toolkit.js.kinds import ErrorValue
from vgd_kernel.toolkit.js.text import from_code_units
from vgd_kernel.toolkit.js.values import (
    in_order,
    is_number,
    to_json_text,
    to_number,
    to_text,
    type_name,
)
from vgd_kernel.toolkit.runtime.buffering import lacking_parts
from vgd_kernel.toolkit.runtime.platform_context import observer_context, platform
from vgd_kernel.toolkit.values import paths
from vgd_kernel.toolkit.values.typed_inputs import compile_input, parse_json, to_buffer

_CUSTOM = {"mode": ["custom"]}
_REDUCE = {"mode": ["reduce"]}

MISSING: Any = object()
"""Returned instead of a value for a rejected message."""


class Join(Node):
    """Joins a sequence of messages, or individual messages, into a single message.

    - **Automatic**: reverses a *split* using `msg.parts`. The parts can arrive in any order.
    - **Manual**: builds a string, buffer, array, key/value object or merged object. The result is
      sent after a number of messages, after a timeout following the first message, or when a
      message has `complete`. **And every subsequent message** keeps the object and resends it with
      each new message.
    - **Reduce a sequence**: applies a JSONata expression to each message. `$A` is the accumulated
      value, `$I` the index and `$N` the number of messages.

    **Control**: `msg.reset` discards the group, `msg.complete` sends it now, `msg.restartTimeout`
    restarts the timeout.

    **Output**: the last message of the group, with the result in its property.
    """

    spec = NodeSpec(
        type="join",
        category="sequence",
        color="#E2D96E",
        icon="join",
        reaches="nothing",
        shares="nothing",
        roles=("combines inputs",),
        tags=("combine", "merge", "collect", "reduce", "sequence", "loop end", "aggregate"),
        form={
            "mode": hint(
                labels={
                    "auto": "Automatic: reverses a split",
                    "custom": "Manual",
                    "reduce": "Reduce a sequence",
                }
            ),
            "property": hint("Combine each", labels={"full": "complete message"}, when=_CUSTOM),
            "build": hint(
                "To create",
                labels={
                    "string": "a string",
                    "buffer": "a buffer",
                    "array": "an array",
                    "object": "a key/value object",
                    "merged": "a merged object",
                },
                when=_CUSTOM,
            ),
            "key": hint("Key from msg.", "", when={**_CUSTOM, "build": ["object"]}),
            "joiner": hint(when={**_CUSTOM, "build": ["string", "buffer"]}),
            "useparts": hint(when={**_CUSTOM, "build": ["object", "merged", "array"]}),
            "count": hint("After a number of messages", "", when=_CUSTOM),
            "accumulate": hint(
                "And every subsequent message", when={**_CUSTOM, "build": ["object", "merged"]}
            ),
            "timeout": hint(
                "After a timeout following the first message (seconds)", "", when=_CUSTOM
            ),
            "reduceExp": hint(when=_REDUCE),
            "reduceInit": hint(when=_REDUCE),
            "reduceFixup": hint(when=_REDUCE),
            "reduceRight": hint(when=_REDUCE),
        },
        marks=(
            Label(" {count}+", {"mode": ["custom"], "accumulate": [True]}),
            Label(" {count}", {"mode": ["custom"]}),
        ),
    )
    always_returns: ClassVar[bool] = True
    defers_done: ClassVar[bool] = True

    mode: Literal["auto", "custom", "reduce"] = Field(default="auto", title="Mode")
    build: Literal["string", "buffer", "array", "object", "merged"] = Field(
        default="object", title="Build"
    )
    property: PathText = typed_field(
        "payload", title="Combine", type_field="propertyType", types=("msg", "full")
    )
    propertyType: Literal["msg", "full"] = hidden_field("msg")  # noqa: N815 - Node-RED's name
    key: PathText = text_field("topic", title="Key", description="Property to use as the key.")
    joiner: Text = typed_field(
        "\\n", title="Join with", type_field="joinerType", types=("str", "bin")
    )
    joinerType: Literal["str", "bin"] = hidden_field("str")  # noqa: N815 - Node-RED's name
    useparts: Flag = Field(default=False, title="Use existing msg.parts")
    accumulate: bool = Field(default=False, title="Accumulate")
    timeout: Text = text_field("", title="Timeout", description="Seconds after the first message.")
    count: Text = text_field("", title="Count", description="Number of messages per group.")
    reduceRight: Flag = Field(default=False, title="Start from the last message")  # noqa: N815 - Node-RED's name
    reduceExp: Text = typed_field(  # noqa: N815 - Node-RED's name
        "", title="Reduce with", type_field="reduceExpType", types=("jsonata",)
    )
    reduceInit: Text = typed_field(  # noqa: N815 - Node-RED's name
        "", title="Initial value", type_field="reduceInitType"
    )
    reduceInitType: Text = hidden_field("num")  # noqa: N815 - Node-RED's name
    reduceFixup: Text = typed_field(  # noqa: N815 - Node-RED's name
        "", title="Fix-up", type_field="reduceFixupType", types=("jsonata",)
    )

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Fill in the defaults of older flows, which always used ``msg.parts``.

        A mode that is not known is ``custom``, and uses parts.
        """
        entry = {key: value for key, value in raw.items() if value is not None}
        for key in ("mode", "build", "property", "propertyType", "joinerType", "key"):
            if entry.get(key) == "":
                del entry[key]
        if entry.get("mode", "auto") not in ("auto", "custom", "reduce"):
            entry |= {"mode": "custom", "useparts": True}
        older = {"useparts": True, "build": "array", "joiner": "", "reduceInitType": ""}
        return {**older, **entry, "accumulate": raw.get("accumulate") is True}

    @checked
    def _check(self) -> Join:
        if self.mode == "reduce":
            check_input(self.reduceExp, "jsonata", what="reduceExp")
            if self.reduceFixup:
                check_input(self.reduceFixup, "jsonata", what="reduceFixup")
        return self

    def separator(self) -> str | bytes:
        """Return the separator. Raises ExpressionError if a binary one is not a JSON array."""
        if self.joinerType == "bin":
            data = parse_json(self.joiner or "[]")
            if not isinstance(data, list):
                raise ExpressionError(
                    f"Invalid joiner {self.joiner!r}; expected a JSON array of bytes."
                )
            return to_buffer(data)
        return unescape(self.joiner)

    def holding_mode(self) -> str:
        """Return a key that must match for a redeployed node to take over the held messages."""
        return self.mode

    def start(self, ctx: Context) -> Receive | None:
        if self.mode == "reduce":
            try:
                return Reducer(self, ctx).receive
            except ExpressionError as error:
                ctx.error(f"Invalid JSONata expression: {error}")
                return None
        with field(ctx, "joiner"):
            return Joiner(self, ctx, self.separator()).receiver()


class Joiner:
    """Collects messages in groups, and sends each group when it is complete or times out."""

    def __init__(self, config: Join, ctx: Context, separator: str | bytes) -> None:
        self._config = config
        self._ctx = platform(ctx)
        self._separator = separator
        self._auto = config.mode == "auto"
        self._full = config.propertyType == "full"
        self._property = "payload" if self._full else config.property or "payload"
        self._value = compile_value(config, ctx)
        self._get_key = paths.getter(paths.parse_message_path(config.key or "topic"), strict=True)
        self._get_part = cache(lambda path: paths.getter(path, strict=True))
        self._is_plain = self._auto and self._property == "payload" and not self._full
        self._timeout_s = 0.0 if self._auto else number(config.timeout)
        self._count = number(config.count)
        self._groups: dict[Any, Group] = {}
        self._timers: dict[Any, Timer] = {}
        self._due: dict[Any, float] = {}
        self._has_sent = False
        self._ctx.watch_inputs(self._missing)
        for record in ctx.keep(self._held):
            group = self._groups[record["id"]] = Group.from_record(record)
            group.waiting = record["waiting"]
            if "due" in record:
                self._arm(record["id"], record["due"])
        ctx.on_close(self._refresh_groups)

    def _refresh_groups(self) -> None:
        if refresh := self._ctx.refresh:
            for group in self._groups.values():
                group.refresh(refresh)

    def _held(self) -> Iterator[dict[str, Any]]:
        """Yield the groups to save. Input messages are included only if a complete node listens."""
        heard = self._ctx.completion_heard
        for id, group in self._groups.items():
            waiting = group.waiting if heard else []
            due = {"due": self._due[id]} if id in self._timers else {}
            yield {"id": id, "waiting": list(waiting), **due, **group.to_record()}

    def _missing(self) -> str:
        """Describe a sequence that lacks parts, or the missing input if nothing was ever joined."""
        sequences = (group for id, group in self._groups.items() if id != "_")
        short = next((group for group in sequences if group.goal < math.inf), None)
        if short is not None and self._is_pipeline():
            return lacking_parts(short.size, int(short.goal))
        is_stuck = self._groups and not self._has_sent and not self._ctx.may_lack_inputs
        return "more messages to join" if is_stuck else ""

    def _is_pipeline(self) -> bool:
        """Return whether the flow ends with this run, and has a step that Node-RED lacks."""
        if self._ctx.keeps_state or not self._ctx.is_in_batch:
            return False
        configs = observer_context(self._ctx).configs().values()
        steps = (each for each in configs if not (each.spec.config or each.spec.hidden))
        return any(not (step.follows_node_red() or isinstance(step, Guest)) for step in steps)

    def receiver(self) -> Receive:
        """Return the message handler.

        Sequences of 100,000 items are common, so the next item of an open list or string takes a
        fast path that is equivalent to `_receive`.
        """
        if not self._is_plain or self._ctx.refresh:
            return self._receive
        groups, receive, complete = self._groups, self._receive, self._complete

        def take(msg: Message) -> None:
            try:
                parts, payload = msg["parts"], msg["payload"]
                group, index = groups[parts["id"]], parts["index"]
            except KeyError, TypeError:
                return receive(msg)
            items = group.items
            if index != len(items) or not group.is_row or "property" in parts:
                return receive(msg)
            if "reset" in msg or "complete" in msg or "restartTimeout" in msg:
                return receive(msg)
            group.waiting.append(msg)
            items.append(payload)
            group.size += 1
            group.msg.update(msg)
            if not group.target:
                group.set_target_count(parts.get("count") or 0)
            if group.size >= group.goal:
                complete(parts["id"])
            return None

        return take

    def _receive(self, msg: Message) -> None:
        """Add a message to its group, or handle a control message."""
        ctx = self._ctx
        value = self._value(msg)
        if value is MISSING:
            return
        if self._auto and not (isinstance(msg.get("parts"), Mapping) and "id" in msg["parts"]):
            if "parts" in msg and msg["parts"] is None:
                raise ThrownError("Cannot convert undefined or null to object", kind="TypeError")
            if "reset" in msg:
                self._groups.clear()  # Node-RED does not complete what it drops here
            else:
                ctx.log(
                    "Message missing msg.parts property - cannot join in 'auto' mode",
                    level="warn",
                    msg=msg,
                )
            ctx.done(msg)
            return
        if not self._auto and not self._config.useparts and "parts" in msg:
            outer = msg["parts"].get("parts") if isinstance(msg["parts"], Mapping) else None
            if outer is None:
                del msg["parts"]
            else:
                msg["parts"] = {"parts": outer}
        self._join(msg, value)

    def _join(self, msg: Message, value: Any) -> None:
        parts = msg["parts"] if isinstance(msg.get("parts"), Mapping) else {}
        if self._auto:
            id, kind, count = _key(parts), parts.get("type", "array"), parts.get("count", 0)
            key, index = parts.get("key", UNDEFINED), parts.get("index", UNDEFINED)
            value = self._get_part(parts.get("property") or "payload")(msg)
        else:
            id, kind, count = "_", str(self._config.build), self._count
            key, index = UNDEFINED, UNDEFINED
            if self._config.count == "" and parts:
                count, id = parts.get("count") or 0, _key(parts)
            if kind == "object":
                key = self._get_key(msg)
        if "restartTimeout" in msg and id in self._groups:
            self._start_timer(id)
        if "reset" in msg:
            self._forget(id)
            self._ctx.done(msg)
        elif kind == "object" and (key is UNDEFINED or key is None or key == ""):
            self._without_key(id, msg)
        else:
            group = self._groups.get(id) or self._open(id, kind, count, parts, msg)
            self._add(id, group, msg, value, key=key, index=index)

    def _open(
        self, id: Any, kind: str, count: Any, parts: Mapping[str, Any], msg: Message
    ) -> Group:
        group = Group(
            kind="object" if kind == "merged" else kind,
            msg=clone(msg),
            target=count,
            path=parts.get("property") or "payload" if self._auto else self._property,
            separator=parts.get("ch", UNDEFINED) if self._auto else self._separator,
            chunk=parts.get("len", 0) if self._auto else 0,
            waiting=[] if self._ctx.completion_heard else deque(maxlen=0),
        )
        self._groups[id] = group
        self._start_timer(id)
        return group

    def _start_timer(self, id: Any) -> None:
        timer = self._timers.pop(id, None)
        if timer is not None:
            timer.cancel()
        if self._timeout_s > 0:
            self._arm(id, self._ctx.time() + self._timeout_s)

    def _arm(self, id: Any, due: float) -> None:
        self._due[id] = due
        wait_s = max(0.0, due - self._ctx.time())
        self._timers[id] = self._ctx.after(wait_s, self._complete, id)

    def _add(
        self, id: Any, group: Group, msg: Message, value: Any, *, key: Any, index: Any
    ) -> None:
        group.waiting.append(msg)
        if self._ctx.refresh:
            is_slot = group.kind == "object"
            group.inputs[to_text(key) if is_slot else len(group.inputs)] = msg
        if (self._auto and group.kind == "object") or (
            not self._auto and self._config.build == "object"
        ):
            group.set(to_text(key), value)
        elif not self._auto and self._config.build == "merged":
            if isinstance(value, bytes):
                value = {str(index): byte for index, byte in enumerate(value)}
            if isinstance(value, Mapping):
                group.merge(value)
            elif "complete" not in msg and (
                isinstance(value, list)
                or type_name(value) != "object"  # null and dates have no keys
            ):
                self._ctx.log("Cannot merge non-object types", level="warn", msg=msg)
        elif group.kind == "buffer" and not isinstance(value, (str, bytes, list, type(UNDEFINED))):
            raise ExpressionError(f"Cannot join {type_name(value)} to buffer")
        else:
            group.place(value, _position(index))
        group.msg.update(msg)
        if not group.target and isinstance(msg.get("parts"), Mapping):
            group.set_target_count(msg["parts"].get("count") or 0)
        if group.size >= group.goal or "complete" in msg:
            self._complete(id)

    def _complete(self, id: Any) -> None:
        group = self._groups[id]
        timer = self._timers.pop(id, None)
        if timer is not None:
            timer.cancel()
        if self._auto or not self._config.accumulate or "complete" in group.msg:
            del self._groups[id]
        waiting = list(group.waiting)
        group.waiting.clear()
        if refresh := self._ctx.refresh:
            group.refresh(refresh)
        result = group.result(full=self._full)
        parts = group.msg.get("parts")
        if isinstance(parts, Mapping) and "parts" in parts:
            group.msg["parts"] = parts["parts"]
        else:
            group.msg.pop("parts", None)
        group.msg.pop("complete", None)
        group.msg = {}  # an accumulating group keeps its values, but no other property
        self._has_sent = True
        self._ctx.send(clone(result))
        self._ctx.done_all(waiting)

    def _without_key(self, id: Any, msg: Message) -> None:
        if not self._auto and "complete" in msg:
            group = self._groups.get(id)
            if group is not None:
                group.msg["complete"] = msg["complete"]
                self._complete(id)
        else:
            name = "msg.parts.key" if self._auto else f"msg.{self._config.key}"
            where = f"'{name}' property" if self._auto else f"key property '{name}'"
            self._ctx.log(f"Message missing {where} - cannot add to object", level="warn", msg=msg)
        self._ctx.done(msg)

    def _forget(self, id: Any) -> None:
        timer = self._timers.pop(id, None)
        if timer is not None:
            timer.cancel()
        group = self._groups.pop(id, None)
        if group is not None:
            self._ctx.done_all(group.waiting)


def _key(parts: Mapping[str, Any]) -> str:
    """Return the group key: the ID as a string, like the key of a JavaScript object."""
    return to_text(parts.get("id", "_"))


def _position(index: Any) -> int | str | None:
    """Return a list index, a string if the index is invalid, or None to append."""
    position = to_number(index)
    if math.isnan(position):
        return None
    is_place = not isinstance(index, (bool, type(None))) and position >= 0 and position % 1 == 0
    return int(position) if is_place else to_text(index)


@dataclasses.dataclass(slots=True)
class Group:
    """A group of messages that a join node is collecting.

    Attributes:
        kind: ``string``, ``buffer``, ``array`` or ``object``.
        msg: The merged properties of all messages. Later ones win.
        target: The number of parts that completes the group. 0 or less means unknown.
        path: The property that receives the result.
        separator: The separator for a string or buffer, or UNDEFINED.
        chunk: Items per part, for lists that were split into chunks.
        items: The parts of a list, string or buffer. Missing ones are UNDEFINED.
        values: The parts of an object.
        size: The number of parts received.
        waiting: Messages that complete with the group. Empty unless a complete node listens.
        inputs: The messages with its parts, by place. Empty unless they can be refreshed.
        goal: ``target`` as a number, or infinity if it is unknown.
        is_row: Whether the result is a list or string, whose parts are indexed.
    """

    kind: str
    msg: Message
    target: Any
    path: str
    separator: Any
    chunk: Any
    items: list[Any] = dataclasses.field(default_factory=list)
    values: dict[str, Any] = dataclasses.field(default_factory=dict)
    size: int = 0
    waiting: list[Message] | deque[Message] = dataclasses.field(default_factory=list)
    inputs: dict[str | int, Message] = dataclasses.field(default_factory=dict)
    goal: float = dataclasses.field(init=False)
    is_row: bool = dataclasses.field(init=False)

    def __post_init__(self) -> None:
        self.is_row = self.kind in ("array", "string")
        self.set_target_count(self.target)

    def set_target_count(self, target: Any) -> None:
        """Set the number of parts that completes the group."""
        self.target = target
        self.goal = target if is_number(target) and target > 0 else math.inf

    def to_record(self) -> dict[str, Any]:
        """Return the group as plain data, without its pending input messages."""
        record = {
            "kind": self.kind, "msg": self.msg, "target": self.target, "path": self.path,
            "chunk": self.chunk, "values": self._defined(), "size": self.size,
            "places": len(self.items),
            "items": [[i, item] for i, item in enumerate(self.items) if item is not UNDEFINED],
        }  # fmt: skip
        if record["values"] is not self.values:
            record["keys"] = list(self.values)  # including those whose value is undefined
        return record if self.separator is UNDEFINED else record | {"separator": self.separator}

    def _defined(self) -> dict[str, Any]:
        if not any(value is UNDEFINED for value in self.values.values()):  # tables refuse ==
            return self.values
        return {key: value for key, value in self.values.items() if value is not UNDEFINED}

    @classmethod
    def from_record(cls, record: Mapping[str, Any]) -> Self:
        items: list[Any] = [UNDEFINED] * record["places"]
        for index, item in record["items"]:
            items[index] = item
        values = dict.fromkeys(record.get("keys", ()), UNDEFINED) | record["values"]
        return cls(
            kind=record["kind"],
            msg=record["msg"],
            target=record["target"],
            path=record["path"],
            separator=record.get("separator", UNDEFINED),
            chunk=record["chunk"],
            items=items,
            values=values,
            size=record["size"],
        )

    def set(self, key: str, value: Any) -> None:
        """Set one key of the joined object. A key counts even if its value is undefined."""
        self.values[key] = value
        self.size = len(self.values)

    def merge(self, value: Mapping[str, Any]) -> None:
        """Merge an object's keys. For an error, only the enumerable ones count."""
        if isinstance(value, ErrorValue):
            value = value.listed()
        self.values.update({key: item for key, item in value.items() if key != "_msgid"})
        self.size = len(self.values)

    def place(self, value: Any, index: int | str | None) -> None:
        """Add a part, at its index if it has one. A part with an invalid index is only counted."""
        if isinstance(index, str):
            self.size += index not in self.values
            self.values[index] = value
            return
        if index is None:
            if value is not UNDEFINED:
                self.items.append(value)
                self.size += 1
            return
        if index == len(self.items):
            self.items.append(value)
            self.size += 1
            return
        self.items.extend([UNDEFINED] * (index + 1 - len(self.items)))
        if self.items[index] is UNDEFINED or self.items[index] is None:
            self.size += 1
        self.items[index] = value

    def refresh(self, update: Callable[[Iterable[Message]], None]) -> None:
        """Update the parts. Copies of the same object become one object."""
        before = [(msg, *item) for msg in self.inputs.values() for item in msg.items()]
        update(self.inputs.values())
        now = {id(value): msg[key] for msg, key, value in before}
        self.items = [now.get(id(item), item) for item in self.items]
        for table in (self.values, self.msg):
            table.update({key: now.get(id(value), value) for key, value in table.items()})

    def result(self, *, full: bool) -> Message:
        """Return the message with the joined value. With ``full``, the parts are messages."""
        if full and self.kind != "string":
            self.msg = clone(self.msg)
        paths.set(self.msg, paths.parse_message_path(self.path), self._value())
        return self.msg

    def _value(self) -> Any:
        if self.kind == "object":
            return in_order(self.values)
        if self.kind not in ("string", "buffer"):
            return self._list()
        items = [None if item is UNDEFINED else item for item in self.items]
        if self.kind == "string":
            if self.separator is UNDEFINED:
                raise ThrownError(
                    "Cannot read properties of undefined (reading 'toString')", kind="TypeError"
                )
            separator = to_text(self.separator)
            text = separator.join("" if item is None else to_text(item) for item in items)
            return from_code_units(text)
        if self.separator is UNDEFINED:
            return b"".join(_only_bytes(item, index) for index, item in enumerate(items))
        return _bytes(self.separator).join(_bytes(item) for item in items)

    def _list(self) -> list[Any]:
        """Return the parts, with missing ones as undefined. Chunks are flattened without gaps."""
        if not (isinstance(self.chunk, int) and self.chunk > 1):
            return self.items
        present = (item for item in self.items if item is not UNDEFINED)
        return [one for item in present for one in (item if isinstance(item, list) else [item])]


def _bytes(item: Any) -> bytes:
    if isinstance(item, (bytes, bytearray)):
        return bytes(item)
    if isinstance(item, (str, list)):
        return to_buffer(item)
    raise ExpressionError(f"Cannot join {item!r} to buffer")


def _text_seen(text: str) -> str:
    """Describe a string as Node.js does in a type error."""
    shown = f"{text[:25]}..." if len(text) > 28 else text
    quoted = to_json_text(shown) if "'" in shown else f"'{shown}'"
    return f"type string ({quoted})"


def _only_bytes(item: Any, index: int) -> bytes:
    if isinstance(item, (bytes, bytearray)):
        return bytes(item)
    seen = "undefined"
    if isinstance(item, (str, list)):
        seen = "an instance of Array" if isinstance(item, list) else _text_seen(item)
    code = "ERR_INVALID_ARG_TYPE"
    raise ThrownError(
        f'The "list[{index}]" argument must be an instance of Buffer or Uint8Array. '
        f"Received {seen}",
        kind=f"TypeError [{code}]",
        code=code,
    )


def compile_value(config: Join, ctx: Context) -> Callable[[Message], Any]:
    """Return a getter for the value to join.

    A missing value is undefined. If its parent is missing, the message is rejected with a warning.
    """
    if config.propertyType == "full":
        return lambda msg: msg
    path = config.property or "payload"
    get = paths.getter(paths.parse_message_path(path), strict=True)

    def value(msg: Message) -> Any:
        try:
            return get(msg)
        except ExpressionError:
            ctx.log(f"Message property {path} not found", level="warn", msg=msg)
            ctx.done(msg)
            return MISSING

    return value


# The reduce mode of a join node: a sequence folded by a JSONata expression.


class Reducer:
    """Collects sequences and folds each when it is complete."""

    def __init__(self, config: Join, ctx: Context) -> None:
        """Compile the expressions.

        Raises:
            ExpressionError: One of them does not parse.
        """
        self._ctx = ctx
        self._value = compile_value(config, ctx)
        self._fold = compile_jsonata(config.reduceExp, ctx)
        self._fix = compile_jsonata(config.reduceFixup, ctx) if config.reduceFixup else None
        self._initial = compile_input(config.reduceInit, config.reduceInitType, ctx)
        self._right = config.reduceRight
        self._groups: dict[Any, list[Message]] = {}
        self._counts: dict[Any, Any] = {}
        self._buffered = 0
        self._limits = limits_of(ctx.service)
        for record in ctx.keep(self._held):
            self._groups.setdefault(record["id"], []).append(record["msg"])
            self._buffered += 1
            if "count" in record:
                self._counts[record["id"]] = record["count"]

    def _held(self) -> Iterator[dict[str, Any]]:
        for id, group in self._groups.items():
            count = {"count": self._counts[id]} if id in self._counts else {}
            yield from ({"id": id, "msg": msg, **count} for msg in group)

    def receive(self, msg: Message) -> None:
        """Add a message. One without ``parts`` is passed on unchanged."""
        if self._value(msg) is MISSING:
            return
        if "parts" not in msg:
            self._ctx.send(msg)
            self._ctx.done(msg)
            return
        parts = msg["parts"] if isinstance(msg["parts"], Mapping) else {}
        id = to_text(parts.get("id", UNDEFINED))  # a key of a JavaScript object
        group = self._groups.setdefault(id, [])
        group.append(msg)
        self._buffered += 1
        if "count" in parts:
            self._counts.setdefault(id, parts["count"])
        if self._counts.get(id) == len(group):
            del self._groups[id]
            self._buffered -= len(group)
            self._send(group, self._counts.pop(id))
        if not self._limits.has_room(self._buffered):
            self._drop_all(msg)

    def _drop_all(self, last: Message) -> None:
        dropped = [held for group in self._groups.values() for held in group if held is not last]
        self._groups, self._counts, self._buffered = {}, {}, 0
        for held in dropped:
            self._ctx.done(held)
        raise ExpressionError("too many pending messages in join node")

    def _send(self, group: list[Message], count: Any) -> None:
        arrived = tuple(group)
        group.sort(
            key=lambda msg: to_number(msg["parts"].get("index", UNDEFINED)), reverse=self._right
        )
        last = group[-1]
        try:
            value = self._initial({})
            for msg in group:
                bindings = {"I": msg["parts"].get("index"), "N": count} | _accumulated(value)
                value = self._fold(msg, bindings)
            if self._fix is not None:
                value = self._fix({}, {"N": count} | _accumulated(value))
        except JsonataError as error:
            for msg in arrived[:-1]:
                self._ctx.done(msg)
            raise error.as_object() from None
        except ThrownError as error:
            raise ThrownError(f"Invalid JSONata expression: {error}") from None
        if value is UNDEFINED:
            last.pop("payload", None)
        else:
            last["payload"] = value
        self._ctx.send(last)
        for msg in arrived:
            self._ctx.done(msg)


def _accumulated(value: Any) -> dict[str, Any]:
    return {} if value is UNDEFINED else {"A": value}
