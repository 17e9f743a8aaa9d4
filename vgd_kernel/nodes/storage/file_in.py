"""The file in node: reads files."""

import asyncio
import errno
import re
import time
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, ClassVar, Literal

from pydantic import Field, model_validator

from vgd_kernel.model import (
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    Receive,
    clone,
    hidden_field,
    text_field,
    typed_field,
)
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import Flag, Text
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.nodes.storage import _files
from vgd_kernel.nodes.storage._files import ENCODING_HINT
from vgd_kernel.toolkit.js.kinds import ErrorValue
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.runtime.folders import Input, inputs_named
from vgd_kernel.toolkit.runtime.read_files import note_read

CHUNK_BYTES = 64 * 1024
"""The read size, the same as for Node.js streams."""


class FileIn(Node):
    """Reads a file.

    **Input**: any message. The node can be configured to take the file name from it.

    **Output**: the message with `filename`, and the content in `payload` as a string or a buffer.
    The node can also send one message per line, or one buffer per 64 KiB, with `parts`. These
    messages include only `topic` and `filename`, unless **Keep all properties** is selected.

    If the file cannot be read, the node raises an error. With **Send a message on error**, it also
    sends a message with `error`.
    """

    spec = NodeSpec(
        type="file in",
        category="storage",
        color="#DEB887",
        icon="file",
        reaches="files",
        guarded=True,
        shares="nothing",
        label="read file",
        tags=("load", "lines", "stream", "disk"),
        form={
            "filename": hint(),
            "format": hint(
                description="",
                labels={
                    "utf8": "a single string",
                    "lines": "a message per line",
                    "": "a single buffer",
                    "stream": "a stream of buffers",
                },
            ),
            "encoding": hint(**{**ENCODING_HINT, "when": {"format": ["utf8", "lines"]}}),
            "sendError": hint(when={"format": ["", "utf8"]}),
            "allProps": hint(when={"format": ["lines", "stream"]}),
        },
        labels=(
            Label("{filename}", {"filenameType": ["str"]}),
            Label("env.{filename}", {"filenameType": ["env"]}),
        ),
        browse={"filename": Browse()},
    )
    defers_done: ClassVar[bool] = True
    is_repeatable: ClassVar[bool] = True

    filename: Text = typed_field(
        "", title="File", type_field="filenameType", types=_files.FILENAME_TYPES
    )
    filenameType: Literal["str", "msg", "jsonata", "env"] = hidden_field("str")  # noqa: N815 - Node-RED's name
    format: Literal["utf8", "lines", "", "stream"] = Field(
        default="utf8",
        title="Output",
        description="Empty: a single buffer; stream: a stream of buffers.",
    )
    encoding: Text = text_field("none", title="Encoding", description="none: UTF-8.")
    sendError: bool = Field(default=False, title="Send a message on error")  # noqa: N815 - Node-RED's name
    allProps: Flag = Field(default=False, title="Keep all properties")  # noqa: N815 - Node-RED's name

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Fill in defaults. Flows from before ``sendError`` existed send the error."""
        entry = dict(raw)
        if not entry.get("filenameType"):
            entry["filenameType"] = "str" if entry.get("filename") else "msg"
            entry["filename"] = entry.get("filename") or "filename"
        entry["sendError"] = bool(entry.get("sendError", True))
        entry["format"] = entry.get("format") or ""
        entry["encoding"] = entry.get("encoding") or "none"
        return entry

    @model_validator(mode="after")
    def _check(self) -> FileIn:
        _files.check_filename(self.filename, self.filenameType)
        return self

    def input_files(self) -> Iterable[Input]:
        return inputs_named(self.filename) if self.filenameType == "str" else ()

    def makes_parts(self) -> Literal["stream"]:
        return "stream"

    def start(self, ctx: Context) -> Receive:
        place = _files.located(ctx)
        name_of = _files.compile_filename(self.filename, self.filenameType, ctx)
        recorder = recorder_of(ctx)

        async def receive(msg: Message) -> None:
            try:
                name = re.sub(r"[\t\r\n]", "", name_of(msg))
                if name:
                    msg["filename"] = name
                    path, began_s = place(name), time.time()
                    await note_read(ctx, path, lambda: [Path(path)])
                    await self._read(ctx, msg, path)
                    if recorder:
                        await asyncio.to_thread(recorder.read, path, began_s)
                else:
                    ctx.log("No filename specified", level="warn", msg=msg)
            except ExpressionError as error:
                ctx.error(error, msg)
            except OSError as error:
                is_folder = error.errno == errno.EISDIR
                doing, path = ("read", "") if is_folder else ("open", place(name))
                self._report(ctx, msg, _files.file_error(error, doing, path))
            ctx.done(msg)

        return receive

    def _report(self, ctx: Context, msg: Message, error: _files.FileError) -> None:
        ctx.error(error, msg)
        if self.sendError:
            error_value = ErrorValue(error.description, code=error.code)
            ctx.send(
                {k: v for k, v in clone(msg).items() if k != "payload"} | {"error": error_value}
            )

    async def _read(self, ctx: Context, msg: Message, name: str) -> None:
        if self.format in ("lines", "stream"):
            await self._read_chunks(ctx, msg, name)
            return
        msg["payload"] = data = await asyncio.to_thread(Path(name).read_bytes)
        if self.format == "utf8":
            msg["payload"] = _files.Decoder(self.encoding).decode(data, final=True)
        ctx.send(msg)

    async def _read_chunks(self, ctx: Context, msg: Message, name: str) -> None:
        lines, index = self.format == "lines", 0
        parts = {"ch": "\n" if lines else "", "type": "string" if lines else "buffer"}

        def send_chunk(payload: Any, *, last: bool) -> None:
            nonlocal index
            named = {key: msg[key] for key in ("topic", "filename") if key in msg}
            out = clone(msg) if self.allProps else named
            count = {"count": index + 1} if last else {}
            out |= {"parts": {"index": index, **count, **parts, "id": msg.get("_msgid")}}
            ctx.send(out | {"payload": payload})
            index += 1

        with await asyncio.to_thread(Path(name).open, "rb") as file:
            decoder, rest, size = _files.Decoder(self.encoding if lines else "none"), "", 0
            while data := await asyncio.to_thread(file.read, CHUNK_BYTES):
                size = len(data)
                await ctx.room()
                if lines:
                    *whole, rest = (rest + decoder.decode(data, final=False)).split("\n")
                    for line in whole:
                        send_chunk(line, last=False)
                else:
                    send_chunk(data, last=size < CHUNK_BYTES)
        if lines:
            send_chunk(rest + decoder.decode(b"", final=True), last=True)
        elif size == CHUNK_BYTES:
            end = {"index": index, "count": index, **parts, "id": msg.get("_msgid")}
            ctx.send({"parts": end})
