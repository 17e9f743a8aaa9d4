"""Passes the gaps of joins (see `join_gaps`) from node to node, outside the messages.

In a message they would be compared where branches meet, and in a table they would reach its files.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from vgd_kernel.model import Context, Node
from vgd_kernel.model.catalog.labels import node_label
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.message import SENDER
from vgd_kernel.toolkit.runtime.platform_context import platform

Join = tuple[str, str]
"""The ID and the label of a join."""

Columns = dict[str, tuple[int, bytes | None]]
"""Maps a column name to a pair: the sides of the join that the column comes from, as bit flags, and
a bitmap by row label of the rows that have no match on those sides. None means all rows."""

Gaps = dict[Join, Columns]
"""The gaps in one table. They are plain values, so the result cache can compare and copy them."""

NEW_JOIN: Join = ("", "")
"""A placeholder for the join that has just run, which does not know its own ID; see `named`."""

MERGED = "/merged"
"""Takes the place of a join's ID for a workbook's column with merged numbers, whose name is the
label. The bitmaps then mark the rows that repeat the number above them."""

_MAX_MESSAGES = 256
_notes: dict[str, dict[str, Sequence[Gaps]]] = {}
"""By message ID and node ID."""


def named(ctx: Context, node: Node, gaps: Gaps) -> Gaps:
    """Return the gaps of a node's result with the node's name in place of `NEW_JOIN`."""
    if NEW_JOIN not in gaps:
        return gaps
    own = ctx.id, node_label({**node.to_raw(), "name": ctx.name}, type(node))
    return {own if join == NEW_JOIN else join: columns for join, columns in gaps.items()}


def note_output(ctx: Context, msg: Mapping[str, Any], gaps: Gaps) -> None:
    """Record the gaps in the table that a node sends."""
    _note(ctx.id, msg, [gaps])


def note_inputs(ctx: Context, msg: Mapping[str, Any], gaps: Sequence[Gaps]) -> None:
    """Record the gaps in the tables from which a node is about to compute a message."""
    _note(f"{ctx.id}/inputs", msg, gaps)


def _note(key: str, msg: Mapping[str, Any], gaps: Sequence[Gaps]) -> None:
    msgid = str(msg.get("_msgid"))
    if any(gaps) or msgid in _notes:
        _notes.setdefault(msgid, {})[key] = gaps
    for old in list(_notes)[:-_MAX_MESSAGES]:
        _notes.pop(old, None)


def input_gaps(ctx: Context, msg: Mapping[str, Any]) -> Sequence[Gaps]:
    """Return the gaps in each input table of a node, by default those of the message's table."""
    inputs = _notes.get(str(msg.get("_msgid")), {}).pop(f"{ctx.id}/inputs", None)
    return [received_gaps(ctx, msg)] if inputs is None else inputs


def received_gaps(ctx: Context, msg: Mapping[str, Any]) -> Gaps:
    """Return the gaps in a message's table, if it is certain which step has sent it."""
    if (notes := _notes.get(str(msg.get("_msgid")))) is None:
        return {}
    upstream = platform(ctx).upstream()
    senders = [msg[SENDER]] if msg.get(SENDER) else upstream[ctx.id].senders
    # Walk upstream to the nearest node with a note, past nodes that leave the table unchanged.
    while len(senders) == 1 and senders[0] in upstream:
        if senders[0] in notes:
            return notes[senders[0]][0]
        node = upstream[senders[0]]
        if node.config is None:
            break
        if not (node.config.spec.passes_through or builtin_type(node.config) == "write table"):
            break
        senders = node.senders
    return {}
