"""Formats write conflicts for the conflict log."""

from __future__ import annotations

import json
from datetime import UTC, datetime

from vgd_kernel.features.edge.table_model import Record, Schema
from vgd_kernel.features.edge.tables.values import from_column
from vgd_kernel.features.edge.tables.versions import Conflict, Stamp

MOST_ENTRIES = 1000
"""Maximum number of conflicts returned, newest first."""

_SENTENCES = {
    "overwritten": "{column} is {value}, written by {winner}; {lost}, written by {loser}, was lost",
    "deleted": "deleted by {winner}; {column} = {lost}, written by {loser}, was lost",
    "revived": "written again by {winner} after {loser} had deleted it; {column} = {lost} was lost",
}


def describe(schema: Schema, key: str, conflict: Conflict) -> Record:
    """Return a conflict as a log entry, with a readable description in ``text``."""
    name, _, kind = conflict.column.partition(":")
    column = next((each for each in schema.columns if each.lower() == name), name)
    winner, loser = conflict.winner, conflict.loser
    row = dict(zip(schema.key, json.loads(key), strict=True))
    value, lost = from_column(kind, winner.value), from_column(kind, loser.value)
    sentence = _SENTENCES[conflict.kind].format(
        column=column,
        value=_shown(value),
        lost=_shown(lost),
        winner=f"{winner.stamp.author} at {_moment(winner.stamp)}",
        loser=f"{loser.stamp.author} at {_moment(loser.stamp)}",
    )
    place = ", ".join(f"{each} = {_shown(part)}" for each, part in row.items())
    return {
        "table": schema.name,
        "key": row,
        "column": column,
        "kind": conflict.kind,
        "winner": {"value": value, "by": winner.stamp.author, "at": winner.stamp.time_us / 1e6},
        "loser": {"value": lost, "by": loser.stamp.author, "at": loser.stamp.time_us / 1e6},
        "text": f"{schema.name} ({place}): {sentence}.",
    }


def _moment(stamp: Stamp) -> str:
    return f"{datetime.fromtimestamp(stamp.time_us // 10**6, UTC):%Y-%m-%d %H:%M:%S} UTC"


def _shown(value: object) -> str:
    text = json.dumps(value, ensure_ascii=False)
    return text if len(text) <= 80 else f"{text[:79]}…"
