"""Facts about the rows of a watched step that its result does not show.

Counting them can cost as much as the step, so they are computed on request, and before a table that
they need is dropped.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.lineage.links import Link, Positions
from vgd_kernel.features.tables.steps.table import counted, quoted
from vgd_kernel.features.tables.watching.relations import forget_links, relation_of
from vgd_kernel.features.tables.watching.relations.keys import empty_rows, grouping_of, names_of
from vgd_kernel.features.tables.watching.relations.paired import MERGES, merge_of
from vgd_kernel.features.tables.watching.relations.relation import Relation, require
from vgd_kernel.features.tables.watching.relations.request import GONE, Request, as_frame
from vgd_kernel.features.tables.watching.relations.silence import silenced
from vgd_kernel.features.tables.watching.relations.step_cache import StepCache
from vgd_kernel.features.tables.watching.relations.unwatched import REASONS
from vgd_kernel.features.tables.watching.steps import Recording, Step, turn_text
from vgd_kernel.model.errors import FlowError

Kind = Literal[
    "multiplied",
    "unmatched-left",
    "unmatched-right",
    "empty-keys-matched",
    "empty-keys-dropped",
    "made-missing",
]

KEPT_ROWS = 1000
"""The number of a finding's rows that outlive their table."""

_SIDES = ("left", "right")
_UNMATCHED_KINDS: tuple[Kind, Kind] = ("unmatched-left", "unmatched-right")
_UNMATCHED_SIDES = {"left": (0,), "right": (1,), "inner": (0, 1), "outer": (0, 1)}
"""A left join is a lookup, which need not use every row of the right table."""


@dataclass(frozen=True, slots=True, eq=False)
class Finding:
    """A fact about some rows that a step has received.

    Attributes:
        text: A sentence, which may name columns but no cells.
        table: The step that has the rows; None if the values were not those of a watched table.
        columns: The names of the columns that it is about.
    """

    kind: Kind
    text: str
    table: Step | None
    positions: Positions
    columns: Sequence[str] = ()
    _first_rows: Any = field(init=False, repr=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "_first_rows", self._taken(self.positions[:KEPT_ROWS]))

    @property
    def count(self) -> int:
        return len(self.positions)

    def rows(self) -> pd.DataFrame:
        """Return a copy of the rows; only the first `KEPT_ROWS` once their table is dropped."""
        rows = self._taken(self.positions)
        rows = self._first_rows if rows is None else rows
        if rows is None:
            raise FlowError("These rows are not in a table that was kept.")
        frame: pd.DataFrame = rows.copy()
        return frame

    def _taken(self, positions: Positions) -> Any:
        table = self.table.table if self.table else None
        return None if table is None else as_frame(table).take(positions)


def findings_of(step: Step) -> tuple[Finding, ...] | None:
    """Return a step's findings, which are computed once; None if it cannot be checked."""
    return _findings.get(step)


def known_findings(step: Step) -> tuple[Finding, ...] | None:
    """Return a step's findings if they have been computed, and else None."""
    return _findings.peek(step)


@dataclass(frozen=True, slots=True)
class SummedFinding:
    """The findings of one kind in the turns of a loop, each with its step."""

    parts: list[tuple[Step, Finding]]

    @property
    def count(self) -> int:
        return sum(finding.count for _, finding in self.parts)

    @property
    def text(self) -> str:
        step, first = self.parts[0]
        if len(self.parts) == 1:
            return f"Turn {turn_text(step)}: {first.text}"
        turns = counted(len({each.turn for each, _ in self.parts}), "turn")
        return f"{counted(self.count, 'row')} in {turns}. Turn {turn_text(step)}: {first.text}"


def summed(turns: Iterable[tuple[Step, Sequence[Finding] | None]]) -> list[SummedFinding]:
    """Sum the findings of the steps that a link has made in a loop."""
    by_kind: dict[Kind, SummedFinding] = {}
    for step, findings in turns:
        for finding in findings or ():
            by_kind.setdefault(finding.kind, SummedFinding([])).parts.append((step, finding))
    return list(by_kind.values())


def check_before_dropping(recording: Recording) -> None:
    """Let a recording compute the findings that need a table before it drops that table."""

    def check(dropped: Step) -> None:
        for step in recording.steps:
            converted = (conversion.step for conversion in step.operation.conversions)
            if step is dropped or dropped in step.inputs or dropped in converted:
                findings_of(step)
            if step is dropped or step.inputs[:1] == (dropped,):
                forget_links(step)

    recording.on_drop.append(check)


def _computed(step: Step) -> tuple[Finding, ...] | None:
    request = Request(step)
    if request.operation.kind in REASONS:
        return None  # whatever it merges, groups or converts is out of sight
    with silenced():
        findings = list(_of_conversions(step))
        try:
            is_merge = request.name in MERGES and not step.operation.pending
            findings += _of_merge(request) if is_merge else _of_grouping(request)
        except Exception:  # noqa: BLE001 - as for a relation, whose reason tells the cause
            return tuple(findings) or None
    return tuple(findings)


def _of_conversions(step: Step) -> Iterator[Finding]:
    for conversion in step.operation.conversions:
        if count := len(conversion.positions):
            text = f"{conversion.name} turned {counted(count, 'value')} into "
            text += "a missing one." if count == 1 else "missing ones."
            yield Finding("made-missing", text, conversion.step, conversion.positions)


def _of_grouping(request: Request) -> Iterator[Finding]:
    grouping = grouping_of(request)
    if grouping is None or not len(rows := grouping.empty_rows()):
        return
    names = names_of([key for key in grouping.required if key.hasnans])
    verb = "is" if len(rows) == 1 else "are"
    text = f"{counted(len(rows), 'row')} with an empty key{_within(names)} {verb} in no group."
    yield Finding("empty-keys-dropped", text, grouping.step, rows, names)


def _of_merge(request: Request) -> Iterator[Finding]:
    relation = relation_of(request.step)
    require(relation.links, GONE)
    if not relation.matches:
        return
    merge = merge_of(request)
    how = merge.options.get("how", "left")
    if how not in _UNMATCHED_SIDES:  # an anti join asks for the rows without a match
        return
    yield from _multiplied(relation, kept_side=int(how == "right"))
    for side in _UNMATCHED_SIDES[how]:
        if len(rows := relation.matches[side].unused()):
            has, was = ("has", "was") if len(rows) == 1 else ("have", "were")
            fate = "dropped" if how == "inner" else "kept"
            text = f"{_rows_of(len(rows), side)} {has} no match and {was} {fate}."
            yield _finding(_UNMATCHED_KINDS[side], text, relation, side, rows)
    rows = empty_rows(merge.keys(0))
    if len(rows) and len(rows := np.setdiff1d(rows, relation.matches[0].unused())):
        text = f"{_rows_of(len(rows), 0)} matched on an empty key{_within(relation.keys[0])}."
        yield _finding("empty-keys-matched", text, relation, 0, rows)


def _multiplied(relation: Relation, kept_side: int) -> Iterator[Finding]:
    """Find the rows of the other table that share a key, and so repeat rows of the kept one."""
    kept, other = relation.matches[kept_side], relation.matches[1 - kept_side]
    match_counts = _use_counts(kept)
    repeated_count = int((match_counts > 1).sum())
    if not repeated_count:
        return
    rows = pd.unique(other.rows[match_counts[kept.rows] > 1])  # those of one key together
    added_count = len(kept.rows) - np.count_nonzero(match_counts)
    text = (
        f"{_rows_of(len(rows), 1 - kept_side)} have a duplicate key. They repeat "
        f"{_rows_of(repeated_count, kept_side)}, which adds {counted(int(added_count), 'row')}."
    )
    yield _finding("multiplied", text, relation, 1 - kept_side, rows)


def _use_counts(link: Link) -> Positions:
    return np.bincount(link.rows, minlength=link.input_count)


def _finding(kind: Kind, text: str, relation: Relation, side: int, rows: Positions) -> Finding:
    return Finding(kind, text, relation.inputs[side], rows, relation.keys[side])


def _rows_of(count: int, side: int) -> str:
    return f"{counted(count, 'row')} of the {_SIDES[side]} table"


def _within(names: Sequence[str]) -> str:
    return f" in {quoted(names)}" if names else ""


_findings = StepCache(_computed)
