"""The split node: splits a message into a sequence of messages."""

import math
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Message,
    Node,
    NodeSpec,
    Receive,
    clone,
    hidden_field,
    text_field,
    typed_field,
)
from vgd_kernel.model.errors import ExpressionError, ThrownError
from vgd_kernel.model.fields import NumberText, PathText, Text, checked, has_environment
from vgd_kernel.model.form import hint
from vgd_kernel.model.message import clone_value
from vgd_kernel.toolkit.js.text import code_units, from_code_units
from vgd_kernel.toolkit.js.values import in_order, parse_float, type_name
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.values.table_values import native_list, row_losses
from vgd_kernel.toolkit.values.typed_inputs import (
    compile_input,
    compile_target,
    parse_json,
    to_buffer,
)

Separator = str | int | list[Any]
"""A string, a fixed length, or a list of bytes."""

Put = Callable[[Any, Any], bool]

_PLAIN = frozenset({str, int, float, bool, bytes, type(None)})


class Split(Node):
    """Splits a message into a sequence of messages.

    - A **string** or **buffer** is split at a separator, or into parts of a fixed length
    - An **array** produces one message per element, or per group of elements. A DataFrame is split
      into rows
    - An **object** produces one message per key. The key can be copied to a message property

    Each message has `parts` (`id`, `index`, `count`, `type`, …), so that a *join* node can
    reassemble the sequence. Other values are dropped.

    With **Handle as a stream of messages**, anything after the last separator is buffered until the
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
        reaches="nothing",
        shares="nothing",
        accepts={"=property": ("string", "buffer", "object", "array", "table")},
        tags=(
            "array",
            "lines",
            "parts",
            "sequence",
            "foreach",
            "iterate",
            "loop over items",
            "loop start",
        ),
        best_for=("loop", "for each", "split out"),
        form={
            "property": hint("Property msg."),
            "splt": hint("Split strings and buffers using", labels={"len": "fixed length"}),
            "stream": hint("Handle as a stream of messages"),
            "arraySplt": hint("Array items per message"),
            "addname": hint("Copy object key to msg."),
        },
    )
    always_returns: ClassVar[bool] = True
    defers_done: ClassVar[bool] = True

    property: PathText = text_field("payload", title="Property")
    splt: Text = typed_field(
        "\\n",
        title="Split strings or buffers using",
        type_field="spltType",
        types=("str", "bin", "len"),
    )
    spltType: Literal["str", "bin", "len"] = hidden_field("str")  # noqa: N815 - Node-RED's name
    arraySplt: NumberText = text_field("1", title="Array items per message")  # noqa: N815 - Node-RED's name
    arraySpltType: Text = hidden_field("len")  # noqa: N815 - Node-RED's name
    stream: bool = Field(default=False, title="Handle as a stream")
    addname: PathText = text_field("", title="Copy object key to")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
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

    def makes_parts(self) -> Literal["stream"]:
        return "stream"

    def start(self, ctx: Context) -> Receive | None:
        get, name = compile_input(self.property, "msg", ctx), self.property.removeprefix("msg.")
        try:
            separator, items = self._separator(), self._items()
        except ThrownError as error:
            ctx.error(f"Invalid split property: {error.named}")
            return None
        put_key = compile_target(self.addname, "msg", ctx) if self.addname else None
        deliveries = platform(ctx).deliveries
        splitter = Splitter(
            ctx,
            compile_target(self.property, "msg", ctx),
            separator,
            b"" if isinstance(separator, int) else to_buffer(separator),
            stream=self.stream,
            items=items,
            key=name if name.isidentifier() else None,
        )
        reported: set[str] = set()

        def receive(msg: Message) -> None:
            value = native_list(whole := get(msg))
            if value is not whole:
                for text, level in row_losses(whole, reported):
                    ctx.log(text, level=level)
            if value is UNDEFINED:
                return
            msg["parts"] = {"parts": msg["parts"]} if "parts" in msg else {}
            msg["parts"]["id"] = ctx.new_id()
            if self.property != "payload":
                msg["parts"]["property"] = self.property
            if deliveries is None or not deliveries.has_stable_ids:
                msg.pop("_msgid", None)  # else the engine derives the ids of the parts from it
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


class Splitter:
    """Splits values. In stream mode, it buffers the data after the last separator."""

    def __init__(
        self,
        ctx: Context,
        put: Put,
        separator: Separator,
        data: bytes,
        *,
        stream: bool,
        items: int,
        key: str | None,
    ) -> None:
        """Restore the stream position from before a restart.

        Args:
            put: Stores a part in a message.
            separator: The separator or fixed length.
            data: The separator as bytes.
            stream: Treat all messages as one stream.
            items: List items per message.
            key: The name of the property to split, if it is a top-level property.
        """
        self._ctx = ctx
        self._put = put
        self._separator = separator
        self._data = data
        self._stream = stream
        self._items = items
        self._key = key
        self._index = 0
        self._rest_text = ""
        self._rest_bytes = b""
        self._waiting: list[Message] = []
        if stream:
            for piece in ctx.keep(self._held):
                self._index, self._rest_text, self._rest_bytes = piece

    def _held(self) -> list[list[Any]]:
        """Return the position in the stream, and what follows its last separator."""
        has_rest = self._rest_text or self._rest_bytes
        return [[self._index, self._rest_text, self._rest_bytes]] if has_rest else []

    def _send(self, msg: Message, pieces: Sequence[Any]) -> None:
        """Send parts with the next indexes. The input message is left with the last part."""
        if not pieces:
            return
        first = self._index
        send_pieces(self._ctx, msg, pieces, first, self._put, self._key)
        self._put(msg, pieces[-1])
        msg["parts"]["index"] = first + len(pieces) - 1
        self._index = first + len(pieces)

    def _finish(self, msg: Message, *, cut: bool, waits: bool) -> None:
        """Complete the earlier messages after a split, and this one unless data is buffered."""
        if cut or not waits:
            waiting, self._waiting = self._waiting, []
            for held in waiting:
                self._ctx.done(held)
        if waits:
            self._waiting.append(msg)
        else:
            self._ctx.done(msg)

    def text(self, msg: Message, value: str) -> None:
        parts = msg["parts"]
        value = from_code_units(self._rest_text + value) if self._rest_text else value
        parts["type"] = "string"
        if isinstance(self._separator, int):
            parts["ch"], parts["len"] = "", self._separator
            units = code_units(value)
            rest = self._fixed(msg, units, self._separator, from_code_units)
            self._rest_text = from_code_units(rest)
            return
        parts["ch"] = self._separator
        separator = self._separator
        if not isinstance(separator, str):
            separator = self._data.decode("utf-8", "replace")
        pieces = value.split(separator) if separator else list(value)
        if self._stream:
            self._rest_text = pieces.pop() if pieces else ""
            self._send(msg, pieces)
        else:
            parts["index"], parts["count"] = 0, len(pieces)  # in Node-RED's order
            self._send(msg, pieces)
            self._index = 0
        self._ctx.done(msg)

    def _fixed(self, msg: Message, value: Any, length: int, piece: Callable[[Any], Any]) -> Any:
        """Send fixed-length parts, and return the remainder to buffer in stream mode."""
        count = math.ceil(len(value) / length)
        if not self._stream:
            msg["parts"]["count"] = count
            self._index = 0
        edge = max(count - 1, 0) * length
        rest = value[edge:]
        whole = [piece(value[start : start + length]) for start in range(0, edge, length)]
        keeps = self._stream and len(rest) != length
        self._send(msg, whole if keeps else [*whole, piece(rest)])
        self._finish(msg, cut=count > 1, waits=keeps)
        return rest if keeps else value[:0]

    def buffer(self, msg: Message, value: bytes) -> None:
        parts = msg["parts"]
        value = self._rest_bytes + value
        parts["type"] = "buffer"
        if isinstance(self._separator, int):
            parts["len"] = self._separator
            self._rest_bytes = self._fixed(msg, value, self._separator, bytes)
            return
        parts["ch"] = self._separator
        if not self._data:
            raise ExpressionError("The buffer separator is empty. Set it to at least one byte.")
        *whole, rest = value.split(self._data)
        if not self._stream:
            parts["count"] = len(whole) + 1
            self._index = 0
        self._send(msg, whole)
        if not self._stream and rest:
            # Node-RED writes the count of the last piece from its running index.
            parts["count"] = self._index + 1
            self._send(msg, [rest])
            self._index += 1
            rest = b""
        self._rest_bytes = rest
        self._finish(msg, cut=bool(whole), waits=bool(rest))

    def items(self, msg: Message, value: list[Any]) -> None:
        """Send the items of a list, one by one or in chunks; the message itself keeps the list."""
        size = self._items
        parts = msg["parts"]
        parts["type"], parts["count"] = "array", math.ceil(len(value) / size)
        parts["len"] = size
        chunks = value if size == 1 else [value[i : i + size] for i in range(0, len(value), size)]
        self._put(msg, None)
        send_pieces(self._ctx, msg, chunks, 0, self._put, self._key)
        parts.pop("index", None)
        self._put(msg, value)
        self._ctx.done(msg)

    def keys(self, msg: Message, value: Mapping[str, Any], put_key: Put | None) -> None:
        """Send the values of an object; ``put_key`` puts the key somewhere too."""
        parts = msg["parts"]
        listed = in_order(value)
        parts["type"] = "object"
        for index, (key, item) in enumerate(listed.items()):
            self._put(msg, item)
            if put_key is not None:
                put_key(msg, key)
            parts["key"], parts["index"], parts["count"] = key, index, len(listed)
            self._ctx.send(clone(msg))
        self._ctx.done(msg)


def send_pieces(
    ctx: Context,
    msg: Message,
    pieces: Sequence[Any],
    first: int,
    put: Callable[[Any, Any], bool],
    key: str | None,
) -> None:
    """Send a copy of a message for each part, with the part and its index.

    If the other properties are scalars, two shallow copies are enough. Lists of 100,000 items are
    common, and a deep clone of each message would cost ten times as much.

    Args:
        msg: The message being split, with ``parts`` and without an ID.
        put: Stores a part in a message.
        key: The name of the property that holds the part, or None if it is nested.
    """
    parts = msg["parts"]
    others = {type(value) for name, value in msg.items() if name not in ("parts", key)}
    others.update(map(type, parts.values()))
    are_plain = _PLAIN.issuperset(map(type, pieces))
    has_gaps = not are_plain and type(UNDEFINED) in map(type, pieces)  # `put` removes the property
    if key is None or has_gaps or not _PLAIN.issuperset(others):
        msg = clone(msg)  # first, so that no part shares an object with another property
        parts = msg["parts"]
        for index, piece in enumerate(pieces, first):
            put(msg, piece)
            parts["index"] = index
            ctx.send(clone(msg))
        return
    if not are_plain:
        pieces = [clone_value(piece) for piece in pieces]
    shape, shape_of_parts = {**msg, key: None, "parts": None}, {**parts, "index": 0}
    ctx.send_all(_copies(shape, shape_of_parts, key, pieces, first))


def _copies(
    shape: Message, parts: Message, key: str, pieces: Sequence[Any], first: int
) -> Iterator[Message]:
    for index, piece in enumerate(pieces, first):
        copied = shape.copy()
        copied[key] = piece
        own = copied["parts"] = parts.copy()
        own["index"] = index
        yield copied


_ESCAPES = {"n": "\n", "r": "\r", "t": "\t", "e": "e", "f": "\f", "0": "\0"}


def unescape(text: str) -> str:
    """Return a separator with its escapes (line break, tab, zero, …) as those characters."""
    return re.sub(r"\\([nrtef0])", lambda match: _ESCAPES[match[1]], text)
