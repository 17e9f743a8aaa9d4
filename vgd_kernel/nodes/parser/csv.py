"""The csv node: converts between CSV text and objects or arrays."""

import math
from collections.abc import Mapping
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import UNDEFINED, Context, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.errors import ExpressionError, ThrownError
from vgd_kernel.model.fields import Flag, Text
from vgd_kernel.model.form import hint
from vgd_kernel.nodes.parser._csv_reader import (
    BAD_TEMPLATE,
    CsvInput,
    CsvOptions,
    LegacyNames,
    LegacyReader,
    Reader,
    RfcReader,
)
from vgd_kernel.nodes.parser._csv_writer import LegacyWriter, RfcWriter, Writer
from vgd_kernel.toolkit.js.values import parse_float, type_name
from vgd_kernel.toolkit.values.table_values import row_losses


class Csv(Node):
    """Converts between CSV text and objects or arrays.

    **Parsing**: one message per row (with `parts`) or one message with an array of all rows. Column
    names come from the node or from the first line; without names, columns are called `col1`,
    `col2`, … Lines may arrive one by one as a sequence, but for an array of all rows, each
    item of a split array or object is a text of its own. `msg.columns` contains the names.
    A byte order mark is ignored, except by the legacy parser in Node-RED's runtime.

    **Writing**: the input is an object, or an array of objects, arrays or values. Column names come
    from the node, from `msg.columns` or from the first object. The header row is written never,
    always, or once until `msg.reset` is received.

    The *RFC 4180* parser handles quotes strictly according to the standard. *Legacy* matches
    Node-RED's older parser.
    """

    spec = NodeSpec(
        type="csv",
        category="parser",
        color="#DEBD5C",
        icon="table",
        reaches="nothing",
        shares="nothing",
        accepts={"payload": ("string", "object", "array", "buffer", "table", "null")},
        tags=("comma", "separated", "parse", "table", "columns"),
        form={
            "temp": hint(),
            "sep": hint(
                description="",
                widget="choice",
                open=True,
                labels={
                    ",": "comma",
                    "\\t": "tab",
                    " ": "space",
                    ";": "semicolon",
                    ":": "colon",
                    "#": "hash",
                },
            ),
            "spec": hint(description="", labels={"rfc": "RFC 4180", "": "Legacy"}),
            "skip": hint(section="CSV to object"),
            "hdrin": hint(section="CSV to object"),
            "strings": hint(section="CSV to object"),
            "include_empty_strings": hint(section="CSV to object"),
            "include_null_values": hint(section="CSV to object"),
            "multi": hint(
                description="",
                labels={"one": "a message per row", "mult": "a single message with an array"},
                section="CSV to object",
            ),
            "hdrout": hint(
                labels={"none": "never", "once": "once, until msg.reset", "all": "always"},
                section="Object to CSV",
            ),
            "ret": hint(
                widget="choice",
                labels={"\\n": "Linux (\\n)", "\\r": "Mac (\\r)", "\\r\\n": "Windows (\\r\\n)"},
                section="Object to CSV",
            ),
        },
    )
    always_returns: ClassVar[bool] = True
    defers_done: ClassVar[bool] = True

    rules: Literal["rfc", ""] = Field(
        default="rfc",
        alias="spec",
        title="Parser",
        description="Leave empty for Node-RED's legacy parser.",
    )
    sep: Text = text_field(",", title="Separator", description="\\t is a tab.")
    temp: Text = text_field("", title="Columns", description="Comma-separated column names.")
    hdrin: Flag = Field(default=False, title="First row contains column names")
    hdrout: Literal["none", "once", "all"] = Field(default="none", title="Write column names")
    multi: Literal["one", "mult"] = Field(
        default="one", title="Output", description="one: a message per row; mult: a single array."
    )
    ret: Text = text_field("\\r\\n", title="Line ending")
    skip: Text = text_field("0", title="Lines to skip at the start")
    strings: Flag = Field(default=True, title="Parse numerical values")
    include_empty_strings: Flag = Field(default=False, title="Include empty strings")
    include_null_values: Flag = Field(default=False, title="Include null values")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Fill in the defaults of older flows. Those without a parser use the legacy one."""
        entry = dict(raw)
        for key in ("sep", "ret", "multi"):
            if not entry.get(key):
                entry.pop(key, None)
        entry["multi"] = "one" if entry.get("multi", "one") == "one" else "mult"
        header = entry.get("hdrout") or "none"
        entry["hdrout"] = "all" if header is True else header
        entry["spec"] = "rfc" if entry.get("spec") == "rfc" else ""
        if not entry["spec"]:
            entry.setdefault("ret", "\\n")
        return entry

    def _options(self) -> CsvOptions:
        return CsvOptions(
            template=self.temp,
            separator=_unescaped(self.sep, {"t": "\t", "n": "\n", "r": "\r"}),
            line_end=_unescaped(self.ret, {"n": "\n", "r": "\r"}),
            skip=0 if math.isnan(skip := parse_float(self.skip)) else int(skip),
            header_in=self.hdrin,
            numbers=self.strings,
            empty_texts=self.include_empty_strings,
            nulls=self.include_null_values,
        )

    def _reader_and_writer(self, options: CsvOptions, ctx: Context) -> tuple[Reader, Writer]:
        def warn(text: str) -> None:
            ctx.log(text, level="warn")

        if self.rules == "rfc":
            reader = RfcReader(options, ctx)
            return reader, RfcWriter(options, self.hdrout, warn, reader)
        names = LegacyNames(options.template)
        return LegacyReader(options, names), LegacyWriter(options, self.hdrout, warn, names)

    def makes_parts(self) -> Literal["stream"]:
        return "stream"

    def start(self, ctx: Context) -> Receive | None:
        """Choose the parser; with column names that cannot be read the node does nothing."""
        rfc, options = self.rules == "rfc", self._options()
        ctx.status()
        try:
            reader, writer = self._reader_and_writer(options, ctx)
        except ExpressionError:
            ctx.log(BAD_TEMPLATE, level="warn")
            ctx.status("red", "dot", BAD_TEMPLATE)
            return None
        source = CsvInput(ctx, options, reader, one=self.multi == "one")
        persist_state(ctx, source, reader, writer)
        reported: set[str] = set()

        def receive(msg: Message) -> None:
            if rfc:
                ctx.status()
            if "reset" in msg:
                writer.header_sent = False
            value = msg.get("payload", UNDEFINED)
            if "payload" not in msg:
                if "reset" not in msg:
                    ctx.send(msg)
            elif isinstance(value, str):
                if not source.receive(msg):
                    return  # Node-RED forgets to complete what it skips
            elif type_name(value) == "object":
                parts = msg.get("parts")
                continues = isinstance(parts, Mapping) and (parts.get("index") or 0) > 0
                for text, level in row_losses(value, reported):
                    if level == "warn":  # CSV has no types anyway
                        ctx.log(text, level=level)
                writer.write(msg, continues=continues)
                ctx.send(msg)
            else:
                _refuse(ctx, msg, rfc=rfc)
            ctx.done(msg)

        return receive


def _refuse(ctx: Context, msg: Message, *, rfc: bool) -> None:
    text = "This node only handles CSV strings or js objects."
    if not rfc:
        ctx.log(text, level="warn", msg=msg)
        return
    ctx.status("red", "dot", text)
    raise ThrownError(text)


def _unescaped(text: str, escapes: Mapping[str, str]) -> str:
    for letter, character in escapes.items():
        text = text.replace(f"\\{letter}", character)
    return text


def persist_state(ctx: Context, source: CsvInput, reader: Reader, writer: Writer) -> None:
    """Restore the buffered rows, column names and header state, and register them for saving."""
    first = list(reader.names)

    def held() -> list[dict[str, Any]]:
        record = {"rows": source.pending, "names": reader.names, "sent": writer.header_sent}
        return [record] if source.pending or writer.header_sent or reader.names != first else []

    for record in ctx.keep(held):
        source.pending, reader.names = record["rows"], record["names"]
        writer.header_sent = record["sent"]
