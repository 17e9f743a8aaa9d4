"""Compares the tables that a node has sent in two stored runs, row by row."""

from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.features.jobs.run_history.stored import StoredRun, is_whole
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.node import Node

_ONLY_SAMPLES = "The history has only a sample of the table, so its rows were not compared."


@dataclass(frozen=True, slots=True)
class TableChanges:
    """The rows in which a node's table differs between two runs.

    Attributes:
        summary: Their numbers in words; empty if they are unknown.
        rows: The first of them, each with its ``sign`` and its ``cells`` as text.
        note: Why they are unknown.
    """

    summary: str = ""
    rows: list[dict[str, Any]] = field(default_factory=list)
    note: str = ""


def table_changes(before: StoredRun, after: StoredRun, id: str, step: Node | None) -> TableChanges:
    """Compare the table on a node's first output, by the keys of its step if that has any."""
    sides = [_table_output(run, id) for run in (before, after)]
    if sides[0] is None or sides[1] is None:
        return TableChanges()
    if not is_whole(sides[0]) or not is_whole(sides[1]):
        return TableChanges(note=_ONLY_SAMPLES)
    tables = [_payload(before, sides[0]), _payload(after, sides[1])]
    if any(type(table).__name__ != "DataFrame" for table in tables):
        return TableChanges()

    from vgd_kernel.features.tables.comparison import compare  # it loads pandas

    keys = _keys(step)
    if not all(name in table.columns for table in tables for name in keys):
        keys = []  # the step was edited between the runs
    try:
        comparison = compare(tables[0], tables[1], keys)
    except FlowError as error:
        return TableChanges(note=str(error))
    rows = [{"sign": sign, "cells": cells} for sign, cells in comparison.example_rows()]
    return TableChanges(comparison.row_summary or "no rows added, removed or changed", rows)


def _table_output(run: StoredRun, id: str) -> dict[str, Any] | None:
    """Return the side of a node's first output, if the node has sent one table there."""
    node = run.nodes.get(id, {})
    outputs = node.get("outputs", ())
    if not outputs or outputs[0]["count"] != 1 or "columns" not in node.get("result", {}):
        return None
    side: dict[str, Any] = outputs[0]
    return side


def _payload(run: StoredRun, side: dict[str, Any]) -> Any:
    return run.messages(side)[0][1].get("payload")


def _keys(step: Node | None) -> list[str]:
    from vgd_kernel.features.tables.steps.step import TableStep

    with suppress(FlowError):
        return step.result_keys() if isinstance(step, TableStep) else []
    return []
