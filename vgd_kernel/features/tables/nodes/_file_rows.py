"""Replaces the row numbers in a step's warnings and errors with line numbers of the source file.

A table's index counts the rows that were read, and most steps keep it. Python code may renumber it,
so the lines are used only if nothing but such steps lies between a step and its reader.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from vgd_kernel.model import Context, Message, Node
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.runtime.platform_context import platform
from vgd_kernel.model.values.row_numbers import Jumps, jumps_of, row_number

_ROW = re.compile(r'(" in row |, starting at row )(\d+)( of the second table)?')
_KEEP_INDEX = frozenset({
    "add column", "check table", "clean table", "dates and texts", "filter rows", "select columns",
    "sort rows", "unique rows",
})  # fmt: skip


def keeps_index(node: Node) -> bool:
    """Return whether each row that a node sends has the index that it arrived with."""
    splits_rows = node.spec.type == "dates and texts" and getattr(node, "action", "") == "rows"
    return node.spec.type in _KEEP_INDEX and not splits_rows


def input_jumps(ctx: Context, msg: Message) -> Jumps:
    """Return the mapping from rows to file lines for a node's input, if it has only one sender."""
    senders = platform(ctx).senders
    return jumps_of(senders[0][0], msg) if len(senders) == 1 else ()


def renumber(text: str, jumps: Jumps, second: Jumps = ()) -> str:
    """Replace the 1-based row numbers in a step's warning or error with file line numbers."""

    def line(row: re.Match[str]) -> str:
        return f"{row[1]}{row_number(int(row[2]) - 1, second if row[3] else jumps)}{row[3] or ''}"

    return _ROW.sub(line, text)


@contextmanager
def renumbering(*jumps: Jumps) -> Iterator[None]:
    """Apply `renumber` to an error in the block."""
    try:
        yield
    except ExpressionError as error:
        error.args = (renumber(str(error), *jumps),)
        raise


def renumber_chart(figure: Mapping[str, Any], jumps: Jumps) -> dict[str, Any]:
    """Return a figure with lines in its subtitle, which warns of bad cells."""
    title = figure.get("layout", {}).get("title", {})
    if not jumps or "subtitle" not in title:
        return dict(figure)
    title = title | {"subtitle": {"text": renumber(title["subtitle"]["text"], jumps)}}
    return {**figure, "layout": figure["layout"] | {"title": title}}
