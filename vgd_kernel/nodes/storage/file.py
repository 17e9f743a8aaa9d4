"""The file node: writes, appends to and deletes files."""

import asyncio
import os
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from pathlib import Path
from typing import Any, ClassVar, Literal

from pydantic import Field, model_validator

from vgd_kernel.model import (
    UNDEFINED,
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    Receive,
    Send,
    hidden_field,
    text_field,
    typed_field,
)
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import Flag, Text
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.nodes.storage._appends import FileAppends
from vgd_kernel.nodes.storage._files import (
    ENCODING_HINT,
    FILENAME_TYPES,
    FileError,
    check_filename,
    compile_filename,
    encode,
    file_error,
    located,
)
from vgd_kernel.toolkit.js.values import to_json_text, to_text, type_name
from vgd_kernel.toolkit.runtime.append_log import job_log, recorder_of
from vgd_kernel.toolkit.runtime.buffering import Release
from vgd_kernel.toolkit.runtime.folders import Input, inputs_named
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.confinement import SandboxError

_WRITING = {"overwriteFile": ["false", "true"]}

NOT_APPENDED = "failed to append to file: "
"""The error prefix for a file that cannot be opened for appending."""

Task = Callable[[], None]
"""Does the work of one message; runs in a thread."""


class File(Node):
    """Writes `payload` to a file, or deletes the file.

    **Input**: strings, buffers, numbers and booleans are written unchanged, objects as JSON.
    Messages are written in the order they arrive. A message without a payload is dropped. **Add a
    newline** applies to everything except buffers and the last part of a string sequence.

    **Output**: the message, with `filename`, after the file has been written.

    If a file cannot be written, the message is not passed on and a *catch* node can handle the
    error. (When appending to a file named in the node, Node-RED passes it on anyway and appends
    nothing more until the next deploy; here the write is attempted for every message.) With the
    encoding *set by msg.encoding*, each message sets its own encoding.
    """

    spec = NodeSpec(
        type="file",
        category="storage",
        color="#DEB887",
        icon="file",
        reaches="files",
        guarded=True,
        shares="nothing",
        label="write file",
        tags=("save", "append", "delete", "disk", "log"),
        form={
            "filename": hint(),
            "overwriteFile": hint(
                description="",
                labels={
                    "false": "Append to the file",
                    "true": "Overwrite the file",
                    "delete": "Delete the file",
                },
            ),
            "appendNewline": hint(when=_WRITING),
            "createDir": hint(when=_WRITING),
            "encoding": hint(**{**ENCODING_HINT, "when": _WRITING}),
        },
        labels=(
            Label("delete {filename}", {"filenameType": ["str"], "overwriteFile": ["delete"]}),
            Label("delete env.{filename}", {"filenameType": ["env"], "overwriteFile": ["delete"]}),
            Label("{filename}", {"filenameType": ["str"]}),
            Label("env.{filename}", {"filenameType": ["env"]}),
        ),
        browse={"filename": Browse("new")},
    )
    defers_done: ClassVar[bool] = True

    filename: Text = typed_field("", title="File", type_field="filenameType", types=FILENAME_TYPES)
    filenameType: Literal["str", "msg", "jsonata", "env"] = hidden_field("str")  # noqa: N815 - Node-RED's name
    overwriteFile: Literal["false", "true", "delete"] = Field(  # noqa: N815 - Node-RED's name
        default="false",
        title="Action",
        description="false: append; true: overwrite; delete: delete the file.",
    )
    appendNewline: Flag = Field(default=True, title="Add a newline")  # noqa: N815 - Node-RED's name
    createDir: Flag = Field(default=False, title="Create missing folders")  # noqa: N815 - Node-RED's name
    encoding: Text = text_field("none", title="Encoding", description="none: UTF-8.")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Fill in defaults. Older flows without a type use a fixed name or ``msg.filename``."""
        entry = dict(raw)
        if not entry.get("filenameType"):
            entry["filenameType"] = "str" if entry.get("filename") else "msg"
            entry["filename"] = entry.get("filename") or "filename"
        entry["overwriteFile"] = to_text(entry.get("overwriteFile", False)).lower()
        entry["encoding"] = entry.get("encoding") or "none"
        return entry

    @model_validator(mode="after")
    def _check(self) -> File:
        check_filename(self.filename, self.filenameType)
        return self

    def input_files(self) -> Iterable[Input]:
        """Return the file that it writes, if its name is fixed."""
        name = self.filename if self.filenameType == "str" else ""
        return inputs_named(name, access="append" if self.overwriteFile == "false" else "write")

    def start(self, ctx: Context) -> Receive:
        name_of = compile_filename(self.filename, self.filenameType, ctx)
        place = located(ctx, "append" if self.overwriteFile == "false" else "write")
        ctx.on_close(ctx.status)

        recorder = recorder_of(ctx)
        mode = {"false": "append", "delete": "drop"}.get(self.overwriteFile, "replace")
        appends = FileAppends(ctx, log) if mode == "append" and (log := job_log(ctx)) else None

        def change(msg: Message, name: str, data: bytes = b"") -> None:
            path = place(name)
            if appends:
                appends.once(msg, Path(path).absolute(), data, partial(self._write, path, data))
            else:
                _delete(path) if mode == "drop" else self._write(path, data)
            if recorder:
                recorder.wrote(path, mode)

        def prepare(msg: Message) -> Task | None:
            name = msg["filename"] = name_of(msg)
            if not name:
                ctx.log("No filename specified", level="warn", msg=msg)
                return None
            if self.overwriteFile == "delete":
                return partial(change, msg, name)
            if msg.get("payload", UNDEFINED) is UNDEFINED:
                return None
            data = self._data(msg)
            return partial(change, msg, name, data)

        fixed = self.filenameType in ("str", "env")
        return FileQueue(ctx, prepare, stays_open=fixed).receive

    def _data(self, msg: Message) -> bytes:
        payload, parts = msg["payload"], msg.get("parts")
        encoding = self.encoding
        if encoding == "setbymsg":
            encoding = to_text(msg.get("encoding") or "none")
        if isinstance(payload, (bytes, bytearray)):
            return bytes(payload) if encoding == "none" else encode(to_text(payload), encoding)
        is_object = type_name(payload) == "object"
        text = to_json_text(payload) if is_object else to_text(payload)
        is_last = (
            isinstance(parts, Mapping)
            and parts.get("type") == "string"
            and parts.get("count") == parts.get("index", 0) + 1
        )
        if self.appendNewline and not is_last:
            text += os.linesep
        return encode(text, encoding)

    def _write(self, name: str, data: bytes) -> None:
        path = Path(name)
        if self.createDir:
            try:
                path.parent.mkdir(parents=True, exist_ok=True)
            except OSError as error:
                prefix = "failed to create file: "
                raise file_error(error, "mkdir", str(path.parent), prefix=prefix) from None
        append = self.overwriteFile == "false"
        try:
            write(path, data, append=append)
        except OSError as error:
            prefix = NOT_APPENDED if append else "failed to write to file: "
            raise file_error(error, "open", name, prefix=prefix) from None


def _delete(name: str) -> None:
    try:
        Path(name).unlink()
    except OSError as error:
        raise file_error(error, "unlink", name, prefix="failed to delete file: ") from None


class FileQueue:
    """Runs file operations in message order, in a thread. The queue is drained on stop."""

    def __init__(
        self, ctx: Context, prepare: Callable[[Message], Task | None], *, stays_open: bool = False
    ) -> None:
        """``prepare`` returns a message's task, or None. ``stays_open`` means a fixed file."""
        self._stays_open = stays_open
        self._ctx = platform(ctx)
        self._prepare = prepare
        self._waiting: deque[tuple[Message, Release | None]] = deque()
        self._running = False
        self._at_work: asyncio.Future[None] | None = None
        ctx.on_close(self._finish)

    def receive(self, msg: Message) -> None:
        self._waiting.append((msg, self._ctx.hold(msg)))
        if not self._running:
            self._running = True
            self._ctx.spawn(self._drain())

    async def _drain(self) -> None:
        try:
            while self._waiting:
                msg, release = self._waiting.popleft()
                await self._do(msg)
                if release is not None:
                    release()
        finally:
            self._running = False

    async def _do(self, msg: Message) -> None:
        ctx = self._ctx
        try:
            task = self._prepare(msg)
            if task is not None:
                loop = asyncio.get_running_loop()
                self._at_work = loop.run_in_executor(None, task)
                await asyncio.shield(self._at_work)
                ctx.send(msg)
        except SandboxError as error:
            ctx.error(error, msg)
            return
        except (ExpressionError, FileError) as error:
            if isinstance(error, FileError) and error.prefix == NOT_APPENDED:
                self._send_failed(error, msg)
                return
            ctx.error(error, msg)
        ctx.done(msg)

    def _send_failed(self, error: Exception, msg: Message) -> None:
        """Pass a message on although its file could not be opened for appending.

        Node-RED does so, and completes the message after the first step. For a fixed file, the
        error comes last.
        """
        steps: list[Send] = [partial(self._ctx.error, error), self._ctx.send]
        first, second = reversed(steps) if self._stays_open else steps
        first(msg)
        self._ctx.done(msg)
        second(msg)

    async def _finish(self) -> None:
        if self._at_work is not None:
            await asyncio.wait([self._at_work])
        await self._drain()


def write(path: Path, data: bytes, *, append: bool) -> None:
    """Write a file; blocks."""
    with path.open("ab" if append else "wb") as file:
        file.write(data)
