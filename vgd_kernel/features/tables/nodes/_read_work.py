"""What a *read table* node does with its fields: in a run, for its form, and as code."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.tables.nodes._formats.terms import Options, Reading, TableError
from vgd_kernel.features.tables.nodes._table import counted
from vgd_kernel.features.tables.nodes._table_files import locator, name_of, separator_of
from vgd_kernel.features.tables.preview import PREVIEW_ROWS, Preview
from vgd_kernel.model import Context, Message, Receive
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import READ_FROM
from vgd_kernel.model.platform_context import platform

if TYPE_CHECKING:
    from vgd_kernel.features.tables.nodes.read_table import ReadTable

START_DELAY_S = 0.1
"""As an inject node waits: who has started the flow can listen by then."""

_PROGRESS_S = 0.5
_SEPARATOR_KEYS = {"\t": "tab", " ": "space"}


def options_of(node: ReadTable) -> Options:
    """Return the fields as the reader takes them.

    Raises:
        TableError: One cannot be meant.
    """
    if node.separator and not separator_of(node.separator):
        text = f'the separator is "{node.separator}"; expected one character, or "tab".'
        raise TableError(text, field="separator")
    return Options(
        format=node.format,
        encoding=node.encoding.strip(),
        separator=separator_of(node.separator),
        is_quoted=node.quoted,
        decimal=node.decimal,
        date_order=node.date_order,
        header_row=_count(node.header_row, "headerRow"),
        header_rows=_count(node.header_rows, "headerRows"),
        footer_rows=_count(node.footer_rows, "footerRows"),
        sheet=node.sheet,
        types={each.column: each.type for each in node.types if each.column},
        is_strict=node.on_misfit == "fail",
        joins_columns=node.join_columns,
        file_column=node.file_column.strip(),
        storage=node.storage(),
    )


def _count(text: str, field: str) -> int | None:
    if text.strip() and not (text.strip().isdecimal() and len(text) < 8):
        raise TableError(
            f'"{text}" is no number of rows; expected 0 or more, or nothing.', field=field
        )
    return int(text) if text.strip() else None


def _read(name: str, msg: Mapping[str, Any], options: Options) -> Reading:
    """Return the table of the file, or of the content that the message brings."""
    from vgd_kernel.features.tables.nodes._formats.reader import read_table  # heavy

    if name:
        return read_table(name, options)
    content = msg.get("payload")
    if isinstance(content, str) and "\n" in content:
        return read_table(content.encode(errors="replace"), replace(options, encoding=""))
    if isinstance(content, bytes | bytearray):
        return read_table(bytes(content), options)
    raise TableError(
        "no file is chosen; expected one in the form or in msg.filename, or its content in "
        "msg.payload."
    )


def _has_content(node: ReadTable, msg: Mapping[str, Any]) -> bool:
    """Tell whether the message has the file itself, as after an upload or a *file in* node."""
    return not node.path and isinstance(msg.get("payload"), bytes | bytearray)


def preview_of(node: ReadTable, msg: Mapping[str, Any]) -> Preview:
    """Return the beginning of the table, with what was guessed."""
    name = "" if _has_content(node, msg) else name_of(node.path, msg)
    reading = _read(name, msg, replace(options_of(node), most_rows=PREVIEW_ROWS))
    guesses = dict(reading.guesses)
    if separator := guesses.get("separator"):
        guesses["separator"] = _SEPARATOR_KEYS.get(separator, separator)
    return Preview(
        table=reading.frame,
        guesses=guesses,
        offers={"sheet": reading.sheets},
        notes=[*reading.warnings, *reading.notes],
        is_cut=reading.is_cut,
    )


def reader(node: ReadTable, ctx: Context) -> Receive:
    """Return the handler; without a wire into the node, it is also called at the start."""
    locate, stopped, doing = locator(ctx), threading.Event(), ["reading"]
    ctx.on_close(stopped.set)

    def progress(text: str) -> None:
        if stopped.is_set():
            raise TableError("the flow was stopped.")
        doing[0] = text

    def show_progress() -> None:
        ctx.status("blue", "ring", doing[0])
        if doing[0] != "reading":  # the file was found; a large one must not hold up a deployment
            ctx.report_ready()

    async def work(msg: Message) -> Message:
        ticks = ctx.every(_PROGRESS_S, show_progress)
        try:
            name = "" if _has_content(node, msg) else locate(name_of(node.path, msg))
            options = replace(options_of(node), progress=progress)
            reading = await asyncio.to_thread(_read, name, msg, options)
        except FlowError as error:
            ctx.status("red", "ring", str(error).partition("; expected")[0][:80])
            raise
        finally:
            ticks.cancel()
        ctx.report_ready()
        _tell(ctx, reading)
        msg["payload"] = reading.frame
        if name:
            msg["filename"] = reading.files[0] if "://" in name else name_of(node.path, msg)
            msg[READ_FROM] = msg["filename"]
        msg.pop("warnings", None)
        if reading.warnings:
            msg["warnings"] = reading.warnings
        return msg

    receive = ctx.parallel(work, at_once=1)

    async def unasked(msg: Message) -> None:
        try:
            await receive(msg)
        except FlowError as error:
            ctx.report_fault(str(error))
            ctx.error(error, msg)  # with a message, so that catch nodes hear it

    def begin() -> None:
        if platform(ctx).senders:
            ctx.report_ready()
        else:
            ctx.spawn(unasked({"_msgid": ctx.new_id()}))

    if node.fires_on() == "start":
        if not platform(ctx).senders:
            ctx.report_starting("reading its file")
        ctx.after(START_DELAY_S, begin)
    return receive


def _tell(ctx: Context, reading: Reading) -> None:
    for note in reading.notes:
        ctx.log(note)
    for warning in reading.warnings:
        ctx.log(warning, level="warn")
    text = f"{counted(len(reading.frame), 'row')}, {counted(reading.frame.shape[1], 'column')}"
    if reading.warnings:
        ctx.status("yellow", "dot", f"{text}, {counted(len(reading.warnings), 'warning')}")
    else:
        ctx.status("green", "dot", text)


__all__ = ("options_of", "preview_of", "reader")
