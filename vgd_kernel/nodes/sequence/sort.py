"""The sort node: puts a list, or the messages of a sequence, in order."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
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
from vgd_kernel.model.jsonata import compile_jsonata
from vgd_kernel.model.typed import compile_input, compile_target
from vgd_kernel.nodes.sequence._order import INVALID, named, ordered
from vgd_kernel.nodes.sequence._sequence_sorter import SequenceSorter


class Sort(Node):
    """Sorts a list in the message, or the messages of a sequence.

    - **list**: the property contains a list, which is sorted by its items or by a JSONata
      expression for each item. If the property contains anything else, the message is dropped.
    - **message sequence**: messages with `parts` are held until the sequence is complete, and then
      sent in order with a new `parts.index`. They are sorted by a property or by a JSONata
      expression. Messages without `parts` are dropped.

    *As numbers* compares values as numbers; otherwise they are compared as text.
    """

    spec = NodeSpec(
        type="sort",
        category="sequence",
        color="#E2D96E",
        icon="sort",
        tags=("order", "array", "sequence", "ascending"),
        form={
            "targetType": hint(
                "Sort",
                "",
                labels={"msg": "a list in the message", "seq": "the messages of a sequence"},
                widget="",
            ),
            "target": hint("The list is", when={"targetType": ["msg"]}),
            "msgKey": hint(
                "Key", labels={"elem": "the value of an item"}, when={"targetType": ["msg"]}
            ),
            "seqKey": hint("Key", when={"targetType": ["seq"]}),
            "order": hint(labels={"ascending": "Ascending", "descending": "Descending"}),
        },
    )
    always_returns: ClassVar[bool] = True
    defers_done: ClassVar[bool] = True

    target: Text = typed_field("payload", title="Sort", type_field="targetType", types=("msg",))
    targetType: Literal["msg", "seq"] = Field(  # noqa: N815 - Node-RED's name
        default="msg", title="What", description="msg: a list; seq: the messages of a sequence."
    )
    msgKey: Text = typed_field(  # noqa: N815 - Node-RED's name
        "payload", title="Key of an item", type_field="msgKeyType", types=("elem", "jsonata")
    )
    msgKeyType: Literal["elem", "jsonata"] = hidden_field("elem")  # noqa: N815 - Node-RED's name
    seqKey: Text = typed_field(  # noqa: N815 - Node-RED's name
        "payload", title="Key of a message", type_field="seqKeyType", types=("msg", "jsonata")
    )
    seqKeyType: Literal["msg", "jsonata"] = hidden_field("msg")  # noqa: N815 - Node-RED's name
    order: Literal["ascending", "descending"] = Field(default="ascending", title="Order")
    as_num: Flag = Field(default=False, title="As numbers")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Fill what older entries leave empty; without a target they sort sequences."""
        kept = ("as_num", "msgKey")  # an empty expression is an error
        entry = {key: value for key, value in raw.items() if value or key in kept}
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
        """Compile the key."""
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
            except ThrownError:  # Node-RED: what is thrown while it sorts is no promise
                wrong = "Cannot read properties of undefined (reading 'catch')"
                raise ThrownError(wrong, kind="TypeError") from None

        return SequenceSorter(ctx, order, completes_all=False).receive
