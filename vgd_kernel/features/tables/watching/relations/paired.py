"""Operations that combine several tables: merges, tables side by side, and one below the other."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.lineage.links import NO_ROW, Link, Positions, appended_links
from vgd_kernel.features.tables.watching.relations.keys import key_values
from vgd_kernel.features.tables.watching.relations.matching import (
    POSITION,
    check_cells,
    levels_of,
    positions_in,
    rows_by_label,
)
from vgd_kernel.features.tables.watching.relations.relation import Relation, require
from vgd_kernel.features.tables.watching.relations.request import (
    Request,
    as_frame,
    is_table,
    listed,
    step_of,
    value_of,
)
from vgd_kernel.features.tables.watching.relations.same import identity
from vgd_kernel.features.tables.watching.steps import Column, Opaque

MERGES = ("merge", "join", "merge_asof", "merge_ordered")
ARITHMETIC = frozenset(
    """add combine_first div divide eq floordiv ge gt le lt mod mul multiply ne pow radd rdiv rmul
    rsub rtruediv sub subtract truediv""".split()  # noqa: SIM905 - a list would take a page
)

_SIDES = ("left", "right")
_MATCH_OPTIONS = (
    *("how", "sort", "on", "left_on", "right_on", "left_index", "right_index", "fill_method"),
    *("by", "left_by", "right_by", "tolerance", "allow_exact_matches", "direction"),
)


@dataclass(frozen=True, slots=True)
class Merge:
    """A merge of any kind, as a call of a function of pandas.

    Attributes:
        recorded: The left and right table.
        options: The arguments that decide which rows are paired, and in which order.
    """

    function: str
    recorded: Sequence[Any]
    options: dict[str, Any]

    def table(self, side: int) -> Any:
        return as_frame(value_of(self.recorded[side]))

    def keys(self, side: int) -> list[Any]:
        """Return a Series or an Index for each key of the left (0) or right table (1)."""
        table = self.table(side)
        keys = [key_values(table, [key])[0] for key in self._key_arguments(side)]
        return keys + (levels_of(table.index) if self.options.get(f"{_SIDES[side]}_index") else [])

    def key_columns(self, side: int) -> list[Any]:
        columns = self.table(side).columns
        labels = filter(pd.api.types.is_hashable, self._key_arguments(side))
        return list(dict.fromkeys(label for label in labels if label in columns))

    def _key_arguments(self, side: int) -> list[Any]:
        names = ("by", f"{_SIDES[side]}_by", "on", f"{_SIDES[side]}_on")
        values = (self.options.get(name) for name in names)
        return [key for x in values for key in (list(x) if isinstance(x, tuple) else listed(x))]

    def links(self, **changed_options: Any) -> list[Link]:
        """Merge only the keys and the positions."""
        names = [f"{POSITION} {side}" for side in _SIDES]
        probes = []
        for side, name in enumerate(names):
            table = self.table(side)
            probes.append(table[self.key_columns(side)].assign(**{name: np.arange(len(table))}))
        merged = getattr(pd, self.function)(*probes, **self.options | changed_options)
        return [
            Link(len(probe), positions_in(merged[name]))
            for probe, name in zip(probes, names, strict=True)
        ]


def merge_of(request: Request) -> Merge:
    arguments = request.arguments
    options = {name: arguments.get(name) for name in _MATCH_OPTIONS if name in arguments.recorded}
    if request.name == "join":
        on = options.pop("on")
        if options["how"] != "cross":
            options |= {"left_on": on, "left_index": on is None, "right_index": True}
        return Merge("merge", [request.receiver, arguments.recorded["other"]], options)
    left = arguments.recorded.get("left", request.receiver)
    merge = Merge(request.name, [left, arguments.recorded["right"]], options)
    has_keys = any(options.get(name) is not None for name in ("on", "left_on", "right_on"))
    if not has_keys and not options.get("left_index") and options.get("how") != "cross":
        options["on"] = list(merge.table(0).columns.intersection(merge.table(1).columns))
    return merge


def merged(request: Request) -> Relation:
    others = request.arguments.recorded.get("other")
    if isinstance(others, list | tuple):
        return _side_by_side(request, [request.receiver, *others])
    merge = merge_of(request)
    steps = [step_of(each) for each in merge.recorded]
    links, how = merge.links(), merge.options.get("how", "left")
    for side, link in enumerate(links):
        check_cells(_own_columns(request, merge, side), request.result, link.rows)
    if how == "cross":
        return Relation("paired", steps, links)
    pairs = merge.links(how="inner") if how.endswith("anti") else links
    is_pair = (pairs[0].rows != NO_ROW) & (pairs[1].rows != NO_ROW)
    if not is_pair.all():
        pairs = [Link(link.input_count, link.rows[is_pair]) for link in pairs]
    keys = [[str(name) for name in merge.key_columns(side)] for side in (0, 1)]
    return Relation("paired", steps, links, keys=keys, matches=pairs)


def _own_columns(request: Request, merge: Merge, side: int) -> Any:
    """Return the columns of one table that a merge copies, with their names in its result."""
    arguments, table = request.arguments, merge.table(side)
    suffixes = arguments.get("suffixes") or [arguments.get("lsuffix"), arguments.get("rsuffix")]
    suffix, shared = list(suffixes)[side], set(merge.table(1 - side).columns)
    own = table.loc[:, ~table.columns.isin([*merge.key_columns(0), *merge.key_columns(1)])]
    if merge.options.get("fill_method"):  # it fills each column's own gaps too
        return own.iloc[:, :0]
    return own.rename(columns=lambda name: f"{name}{suffix}" if suffix and name in shared else name)


def concatenated(request: Request) -> Relation:
    arguments = request.arguments
    items = arguments.recorded["objs"]
    require(not isinstance(items, Opaque), "its tables were made by code that was not watched")
    if isinstance(items, dict):
        keys = arguments.get("keys")
        items = [items[key] for key in (items if keys is None else keys)]
    items = [item for item in items if item is not None]
    if arguments.has_columns_axis():
        return _side_by_side(request, items)
    steps = [step_of(item) for item in items]
    links = appended_links([step.row_count for step in steps])
    require(len(links[0].rows) == request.step.row_count)
    for item, link in zip(items, links, strict=True):
        check_cells(value_of(item), request.result, link.rows)
    return Relation("appended", steps, links)


def _side_by_side(request: Request, items: Sequence[Any]) -> Relation:
    """Relate the rows of tables that pandas has aligned by their indexes."""
    steps, index = [step_of(item) for item in items], request.result.index
    rows = [_aligned(value_of(item).index, index) for item in items]
    if len(set(steps)) == 1 and all(each is identity(len(index)).rows for each in rows):
        return Relation("same", steps[:1], [identity(len(index))])
    links = [Link(step.row_count, each) for step, each in zip(steps, rows, strict=True)]
    require(np.any([each != NO_ROW for each in rows], axis=0).all())
    return Relation("paired", steps, links)


def _aligned(index: Any, result_index: Any) -> Positions:
    if index.equals(result_index):
        return identity(len(index)).rows
    return rows_by_label(index, levels_of(result_index))


def calculated(request: Request) -> Relation:
    """Relate the rows after an operator, or one of `ARITHMETIC`."""
    operation = request.operation
    require(request.name != "MatMult", "it multiplies matrices")
    operands = [operation.receiver, *operation.args, operation.kwargs.get("other")]
    tables = list(filter(is_table, operands))
    is_by_rows = operation.kind == "method" and request.arguments.get("axis") in (0, "index")
    if request.result.ndim == 2 and not is_by_rows:  # a Series is aligned with the columns
        tables = [each for each in tables if value_of(each).ndim == 2]
    return _side_by_side(request, tables)


def constructed(request: Request) -> Relation:
    """Relate the rows of ``DataFrame(…)`` or ``Series(…)``."""
    data = request.arguments.recorded["data"]
    if not request.step.inputs:
        columns = list(data.values()) if isinstance(data, dict) else [data]
        require(
            not any(isinstance(x, Column) for x in columns), "it uses a table that was not watched"
        )
        return Relation("source")
    if is_table(data):
        return _side_by_side(request, [data])
    columns = list(filter(is_table, data.values())) if isinstance(data, dict) else []
    require(columns, "it is built from values that were taken out of a table")
    return _side_by_side(request, columns)
