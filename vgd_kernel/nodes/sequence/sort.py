"""The sort node: sorts a list or a sequence of messages."""

from bisect import insort
from collections.abc import Callable, Iterator, Mapping
from functools import cmp_to_key
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Message,
    Node,
    NodeSpec,
    Receive,
    hidden_field,
    typed_field,
)
from vgd_kernel.model.errors import ExpressionError, ThrownError
from vgd_kernel.model.fields import Flag, Text, check_input, checked
from vgd_kernel.model.form import hint
from vgd_kernel.model.services import limits_of
from vgd_kernel.toolkit.js.jsonata import compile_jsonata
from vgd_kernel.toolkit.js.jsonata_errors import JsonataError
from vgd_kernel.toolkit.js.values import less, strict_equal, to_number, to_text
from vgd_kernel.toolkit.values.typed_inputs import compile_input, compile_target

INVALID = "Invalid JSONata expression in sort node"
"""The prefix of errors in the sort key."""

_SHORT = 8
"""V8 sorts fewer items by binary insertion, which shows where values have no consistent order."""


class Sort(Node):
    """Sorts an array property or a sequence of messages.

    - **Array**: sorted by element value, or by a JSONata expression that is evaluated for each
      element. If the property is not an array, the message is dropped.
    - **Message sequence**: messages with `parts` are buffered until the sequence is complete, and
      then sent in order with a new `parts.index`. They are sorted by a property or by a JSONata
      expression. Messages without `parts` are dropped.

    **As numbers** compares values numerically. Otherwise they are compared as strings.
    """

    spec = NodeSpec(
        type="sort",
        category="sequence",
        color="#E2D96E",
        icon="sort",
        reaches="nothing",
        shares="nothing",
        tags=("order", "array", "sequence", "ascending"),
        form={
            "targetType": hint(
                "Sort",
                "",
                labels={"msg": "an array in the message", "seq": "a message sequence"},
                widget="",
            ),
            "target": hint("Array property", when={"targetType": ["msg"]}),
            "msgKey": hint("Key", labels={"elem": "element value"}, when={"targetType": ["msg"]}),
            "seqKey": hint("Key", when={"targetType": ["seq"]}),
            "order": hint(labels={"ascending": "Ascending", "descending": "Descending"}),
        },
    )
    always_returns: ClassVar[bool] = True
    defers_done: ClassVar[bool] = True

    target: Text = typed_field("payload", title="Sort", type_field="targetType", types=("msg",))
    targetType: Literal["msg", "seq"] = Field(  # noqa: N815 - Node-RED's name
        default="msg", title="What", description="msg: an array; seq: a message sequence."
    )
    msgKey: Text = typed_field(  # noqa: N815 - Node-RED's name
        "payload", title="Element sort key", type_field="msgKeyType", types=("elem", "jsonata")
    )
    msgKeyType: Literal["elem", "jsonata"] = hidden_field("elem")  # noqa: N815 - Node-RED's name
    seqKey: Text = typed_field(  # noqa: N815 - Node-RED's name
        "payload", title="Message sort key", type_field="seqKeyType", types=("msg", "jsonata")
    )
    seqKeyType: Literal["msg", "jsonata"] = hidden_field("msg")  # noqa: N815 - Node-RED's name
    order: Literal["ascending", "descending"] = Field(default="ascending", title="Order")
    as_num: Flag = Field(default=False, title="As numbers")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Drop empty fields. Older flows without a target type sort sequences."""
        may_be_empty = ("as_num", "msgKey")  # an empty expression is an error
        entry = {key: value for key, value in raw.items() if value or key in may_be_empty}
        return {"targetType": "seq", **entry}

    @checked
    def _check(self) -> Sort:
        if self.targetType == "msg":
            check_input(self.target, "msg", what="target")
            if self.msgKeyType == "jsonata":
                check_input(self.msgKey, "jsonata", what="msgKey")
        else:
            check_input(self.seqKey, self.seqKeyType, what="seqKey")
        return self

    def start(self, ctx: Context) -> Receive | None:
        lists = self.targetType == "msg"
        text, kind = (self.msgKey, self.msgKeyType) if lists else (self.seqKey, self.seqKeyType)
        key: Callable[[Any], Any] | None = None
        if kind == "jsonata":
            try:
                key = named(compile_jsonata(text, ctx))
            except ExpressionError:
                ctx.error(f"{INVALID}: [object Object]")  # all that Node-RED says
                return None
        return self._sort_lists(ctx, key) if lists else self._sort_sequences(ctx, key)

    def _ordered(self, items: list[Any], key: Callable[[Any], Any] | None) -> list[Any]:
        down = self.order == "descending"
        return ordered(items, key, descending=down, numbers=self.as_num)

    def _sort_lists(self, ctx: Context, key: Callable[[Any], Any] | None) -> Receive:
        get, put = compile_input(self.target, "msg", ctx), compile_target(self.target, "msg", ctx)

        def receive(msg: Message) -> None:
            items = get(msg)
            if isinstance(items, list):
                if key is None:  # Node-RED makes a new array only when it sorts by an expression
                    items[:] = self._ordered(items, None)
                else:
                    put(msg, self._ordered(items, key))
                ctx.send(msg)
            ctx.done(msg)

        return receive

    def _sort_sequences(self, ctx: Context, key: Callable[[Any], Any] | None) -> Receive:
        if key is not None:
            return SequenceSorter(
                ctx, lambda group: self._ordered(group, key), completes_all=True
            ).receive
        get = compile_input(self.seqKey, "msg", ctx)

        def order(group: list[Message]) -> list[Message]:
            try:
                return self._ordered(group, get) if len(group) > 1 else group
            except ThrownError:  # Node-RED expects a promise here, and fails with this error
                wrong = "Cannot read properties of undefined (reading 'catch')"
                raise ThrownError(wrong, kind="TypeError") from None

        return SequenceSorter(ctx, order, completes_all=False).receive


class SequenceSorter:
    """Buffers sequences until they are complete, and sends them in sorted order."""

    def __init__(
        self,
        ctx: Context,
        order: Callable[[list[Message]], list[Message]],
        *,
        completes_all: bool,
    ) -> None:
        """With ``completes_all``, a sequence's messages are marked done if sorting fails."""
        self._ctx = ctx
        self._order = order
        self._completes_all = completes_all
        self._limits = limits_of(ctx.service)
        self._waiting: dict[Any, list[Message]] = {}
        self._counts: dict[Any, Any] = {}
        for record in ctx.keep(self._held):
            self._waiting.setdefault(record["id"], []).append(record["msg"])
            if "count" in record:
                self._counts[record["id"]] = record["count"]

    def _held(self) -> Iterator[dict[str, Any]]:
        for id, group in self._waiting.items():
            count = {"count": self._counts[id]} if id in self._counts else {}
            yield from ({"id": id, "msg": msg, **count} for msg in group)

    def receive(self, msg: Message) -> None:
        parts, waiting, counts = msg.get("parts"), self._waiting, self._counts
        if not isinstance(parts, Mapping) or "id" not in parts or "index" not in parts:
            self._ctx.done(msg)
            return
        id = to_text(parts["id"])  # a key of a JavaScript object
        group = waiting.setdefault(id, [])
        group.append(msg)
        if "count" in parts:
            counts[id] = parts["count"]
        limits = self._limits
        if counts.get(id) == len(group):
            del waiting[id], counts[id]
            self._release(group)
        elif limits.kept_messages and not limits.has_room(sum(map(len, waiting.values()))):
            self._forget_oldest()

    def _forget_oldest(self) -> None:
        oldest = next(iter(self._waiting))
        *others, last = self._waiting.pop(oldest)
        self._counts.pop(oldest, None)
        self._ctx.error("Too many pending messages in sort node", last)
        for held in others:
            self._ctx.done(held)

    def _release(self, group: list[Message]) -> None:
        try:
            result = self._order(group)
        except ExpressionError:
            if self._completes_all:
                for held in group[:-1]:
                    self._ctx.done(held)
            raise
        for index, held in enumerate(result):
            held["parts"]["index"] = index
            self._ctx.send(held)
            self._ctx.done(held)


# The order of values in JavaScript, for sorting.


def ordered[ItemT](
    items: list[ItemT], key: Callable[[ItemT], Any] | None, *, descending: bool, numbers: bool
) -> list[ItemT]:
    """Sort items by JavaScript's comparison. Values that cannot be compared count as smaller.

    Args:
        key: Gives the value to sort by; None: the item itself.
        numbers: Compare the values as numbers.
    """
    sign = -1 if descending else 1

    def compare(left: tuple[Any, ItemT], right: tuple[Any, ItemT]) -> int:
        if strict_equal(left[0], right[0]):
            return 0
        return sign if less(right[0], left[0]) else -sign

    if key is None and any(item is UNDEFINED for item in items):  # JavaScript never compares it
        known = [item for item in items if item is not UNDEFINED]
        missing = [item for item in items if item is UNDEFINED]
        return ordered(known, None, descending=descending, numbers=numbers) + missing
    values: list[Any] = [key(item) if key is not None else item for item in items]
    if numbers:
        values = [to_number(value) for value in values]
    kinds = set(map(type, values))
    if kinds == {str} or (kinds <= {int, float} and all(value == value for value in values)):
        order = sorted(range(len(items)), key=values.__getitem__, reverse=descending)
        return [items[index] for index in order]
    keyed = list(zip(values, items, strict=True))
    if len(keyed) >= _SHORT:
        return [item for _, item in sorted(keyed, key=cmp_to_key(compare))]
    inserted: list[tuple[Any, ItemT]] = []
    for pair in keyed:
        insort(inserted, pair, key=cmp_to_key(compare))
    return [item for _, item in inserted]


def named(evaluate: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Wrap a key function so that its errors mention the sort node."""

    def key(item: Any) -> Any:
        try:
            return evaluate(item)
        except JsonataError as error:
            details = error.as_object()
            raise ExpressionError(f"{INVALID}: {details}") from None

    return key
