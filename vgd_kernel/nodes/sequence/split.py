"""The split node: takes one message apart into a sequence."""

from __future__ import annotations

from collections.abc import Mapping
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
    text_field,
    typed_field,
)
from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.fields import NumberText, PathText, Text, checked, has_environment
from vgd_kernel.model.form import hint
from vgd_kernel.model.javascript_values import parse_float, type_name
from vgd_kernel.model.table_values import own_list
from vgd_kernel.model.typed import compile_input, compile_target, parse_json, to_buffer
from vgd_kernel.nodes.sequence._parts import unescape
from vgd_kernel.nodes.sequence._splitter import Separator, Splitter


class Split(Node):
    """Splits a message into a sequence of messages.

    - a **text** or **buffer** is split at a separator, or into parts of a fixed length
    - a **list** gives one message per item, or per number of items; a DataFrame is a list of rows
    - an **object** gives one message per key; the key can be set in a property

    Each message has `parts` (`id`, `index`, `count`, `type`, …), so that a *join* node can join the
    sequence again. Other values are dropped.

    *Stream* treats the parts as an endless stream: anything after the last separator waits for the
    next message, and `parts.count` is not set.

    All parts are sent before any later message. Split very large files with *file in* instead.

    A separator with non-ASCII characters is removed from a buffer completely; Node-RED leaves some
    of its bytes behind.
    """

    spec = NodeSpec(
        type="split",
        category="sequence",
        color="#E2D96E",
        icon="split",
        accepts={"=property": ("string", "buffer", "object", "array", "table")},
        tags=("array", "lines", "parts", "sequence"),
        form={
            "property": hint("Property msg."),
            "splt": hint("Texts and buffers at", labels={"len": "fixed length"}),
            "stream": hint("As a stream of messages"),
            "arraySplt": hint("Lists, items per message"),
            "addname": hint("Objects, key goes to msg."),
        },
    )
    always_returns: ClassVar[bool] = True
    defers_done: ClassVar[bool] = True

    property: PathText = text_field("payload", title="Property")
    splt: Text = typed_field(
        "\\n", title="Text or buffer at", type_field="spltType", types=("str", "bin", "len")
    )
    spltType: Literal["str", "bin", "len"] = hidden_field("str")  # noqa: N815 - Node-RED's name
    arraySplt: NumberText = text_field("1", title="List items per message")  # noqa: N815 - Node-RED's name
    arraySpltType: Text = hidden_field("len")  # noqa: N815 - Node-RED's name
    stream: bool = Field(default=False, title="Handle as a stream")
    addname: PathText = text_field("", title="Set the key of an object in")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Fill what older entries leave empty."""
        entry = {k: v for k, v in raw.items() if v or k not in ("property", "spltType")}
        return {**entry, "splt": raw.get("splt") or ("" if entry.get("spltType") else "\\n")}

    @checked
    def _check(self) -> Split:
        if not has_environment(self.splt + self.arraySplt):
            try:
                self._separator()
                self._items()
            except ThrownError as error:
                raise ValueError(f"{error}; expected a number of at least 1, or bytes") from None
        return self

    def _separator(self) -> Separator:
        if self.spltType == "len":
            length = parse_float(self.splt)
            if not length >= 1:
                raise ThrownError(f"invalid split length: {self.splt}")
            return int(length)
        if self.spltType == "bin":
            data = parse_json(self.splt)
            if not isinstance(data, list):
                raise ThrownError("not an array")
            return data
        return unescape(self.splt or "\\n")

    def _items(self) -> int:
        items = parse_float(self.arraySplt)
        if not items >= 1:
            raise ThrownError(f"invalid array split length: {self.arraySplt}")
        return int(items)

    def start(self, ctx: Context) -> Receive | None:
        """Compile the separator and the property."""
        get, name = compile_input(self.property, "msg", ctx), self.property.removeprefix("msg.")
        try:
            separator, items = self._separator(), self._items()
        except ThrownError as error:
            ctx.error(f"Invalid split property: {error.named}")
            return None
        put_key = compile_target(self.addname, "msg", ctx) if self.addname else None
        splitter = Splitter(
            ctx,
            compile_target(self.property, "msg", ctx),
            separator,
            b"" if isinstance(separator, int) else to_buffer(separator),
            stream=self.stream,
            items=items,
            key=name if name.isidentifier() else None,
        )

        def receive(msg: Message) -> None:
            value = own_list(get(msg))
            if value is UNDEFINED:
                return
            msg["parts"] = {"parts": msg["parts"]} if "parts" in msg else {}
            msg["parts"]["id"] = ctx.new_id()
            if self.property != "payload":
                msg["parts"]["property"] = self.property
            msg.pop("_msgid", None)
            if isinstance(value, str):
                splitter.text(msg, value)
            elif isinstance(value, (bytes, bytearray)):
                splitter.buffer(msg, bytes(value))
            elif isinstance(value, (list, tuple)):
                splitter.items(msg, list(value))
            elif isinstance(value, Mapping):
                splitter.keys(msg, value, put_key)
            elif value is None:
                raise ThrownError("Cannot convert undefined or null to object", kind="TypeError")
            else:
                if type_name(value) == "object":
                    msg["parts"]["type"] = "object"
                ctx.done(msg)

        return receive
