"""Makes the messages of a step number a row as *read table* does: by its line in the file.

A table's index counts the rows that were read, and most steps keep it. Python code may renumber it,
so the lines are used only if nothing but such steps lies between a step and its reader.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from vgd_kernel.model import Context, Message
from vgd_kernel.model.runtime.platform_context import platform

_ROW = re.compile(r"\brow \d+ \(index (\d+)\)")
KEEP_INDEX = frozenset({
    "add column", "check table", "clean table", "dates and texts", "filter rows", "select columns",
    "sort rows", "unique rows",
})  # fmt: skip

_MAX_READINGS = 64
_lines: dict[tuple[str, str], Sequence[int]] = {}
"""The line of each row of the latest readings, by the IDs of the reader and the message."""


def note_lines(ctx: Context, msg: Message, lines: Sequence[int]) -> None:
    """Record the lines of the table that a reader sends; empty if it has none."""
    _lines[ctx.id, str(msg.get("_msgid"))] = lines
    for key in list(_lines)[:-_MAX_READINGS]:
        _lines.pop(key, None)


def with_lines(ctx: Context, msg: Message, text: str) -> str:
    """Return a step's warning or error with the file's line in each `_columns.row_name`."""
    if not _ROW.search(text):
        return text
    nodes = platform(ctx).upstream()
    senders = nodes[ctx.id].senders
    for _ in nodes:  # wires may form a loop
        config = nodes[senders[0]].config if len(senders) == 1 else None
        if config is None or config.spec.type not in KEEP_INDEX:
            break
        senders = nodes[senders[0]].senders
    lines = _lines.get((senders[0], str(msg.get("_msgid"))), ()) if len(senders) == 1 else ()
    return renumber(text, lines)


def renumber(text: str, lines: Sequence[int]) -> str:
    """Return a text in which each `_columns.row_name` is replaced by its line, if it has one."""

    def renumbered(match: re.Match[str]) -> str:
        index = int(match[1])
        return f"row {lines[index]}" if index < len(lines) else match[0]

    return _ROW.sub(renumbered, text)
