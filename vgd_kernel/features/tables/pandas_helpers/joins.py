"""Joins pandas tables on equal or nearest keys, without changing the key columns.

Keys are compared as copies in a common type.
"""

from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.pandas_helpers.arithmetic import (
    decimal_objects,
    to_decimal,
    widen_floats,
)
from vgd_kernel.features.tables.pandas_helpers.common_types import (
    append_rows,
    common_type,
    fits_floats,
)
from vgd_kernel.features.tables.pandas_helpers.decimals import is_arrow_decimal
from vgd_kernel.features.tables.pandas_helpers.gaps import allow_gaps, parse_numbers
from vgd_kernel.features.tables.pandas_helpers.notation import (
    CLOCK,
    is_clock_text,
    iso_dates,
    plain_numbers,
)
from vgd_kernel.features.tables.pandas_helpers.strings import plain_keys, spell_cells
from vgd_kernel.features.tables.pandas_helpers.times import (
    parse_durations,
    parse_times,
    plain_clocks,
)


def key_kind(values: Any) -> str:
    """Return what a key column holds: number, date, text or another type's name."""
    kind = pd.api.types.infer_dtype(values.dropna() if values.dtype == object else values)
    if kind in ("integer", "floating", "mixed-integer-float", "decimal"):
        return "number"
    if kind.startswith("timedelta"):
        return "duration"
    if "date" in kind:
        return "date"
    return "text" if kind.startswith(("string", "mixed")) else kind


def has_clocks(values: Any) -> bool:
    """Return whether a column holds times of day, also as text."""
    kind = key_kind(values)
    return kind == "time" or (kind == "text" and is_clock_text(values))


def trim_zeros(texts: Any) -> Any:
    """Return numeric strings in their shortest form: 007 and 7.0 become 7."""
    short = texts.str.replace(r"^\+?(-?)0*(\d)", r"\1\2", regex=True)
    short = short.str.replace(r"(\.\d*?)0*$", r"\1", regex=True).str.removesuffix(".")
    return texts.mask(texts.str.fullmatch(r"[-+]?\d+(?:\.\d*)?", na=False), short)


def clock_keys(texts: Any) -> Any:
    """Return strings in which 9:30, 09:30:00 and 9:30 AM are spelled alike."""
    if not texts.str.contains(r"^[-+]?\d+(?::|.?[AaPp])").any():
        return texts
    short = plain_clocks(texts).str.replace(r"^0(\d)", r"\1", regex=True)
    return texts.mask(texts.str.fullmatch(CLOCK, na=False), short)


def key_text(values: Any, ignore: Any = ()) -> Any:
    """Return keys as strings, without the differences to ignore: case, spaces or type."""
    if values.dtype.kind not in "iu" and key_kind(values) == "number":
        cells = [None if pd.isna(value) else f"{to_decimal(value):zf}" for value in values]
        return trim_zeros(pd.Series(cells, index=values.index, dtype="string"))
    texts = values if isinstance(values.dtype, pd.StringDtype) else spell_cells(values)
    if "spaces" in ignore:
        texts = texts.str.replace("[\\s\u00a0\u202f]+", "", regex=True).str.strip()
        texts = texts.mask(texts.isin([""]))
    if "case" in ignore:
        texts = texts.str.casefold()
    return clock_keys(trim_zeros(texts)) if "type" in ignore else texts


def key_pair(first: Any, second: Any, ignore: Any = ()) -> list[Any]:
    """Return two key columns in one type, in which different keys are still different."""
    if first.dtype == second.dtype and is_arrow_decimal(first):
        return [first, second]
    pair = [x.astype(object) if x.dtype == "category" else plain_keys(x) for x in (first, second)]
    pair = [
        each.infer_objects()
        if each.dtype == object and pd.api.types.infer_dtype(each) == "integer" and not each.hasnans
        else each
        for each in pair
    ]
    if not (first.count() and second.count()):
        return [each.astype(object) for each in pair]
    kinds = {key_kind(each) for each in pair}
    if "date" in kinds:
        return _date_keys(pair)
    if kinds in ({"time", "text"}, {"time", "duration"}):
        return [parse_durations(spell_cells(each)).astype("timedelta64[ns]") for each in pair]
    if kinds == {"duration"}:
        return [each.astype("timedelta64[ns]") for each in pair]
    pair = list(map(widen_floats, pair, pair[::-1]))
    if "text" in kinds:
        return [key_text(each, ignore) for each in pair]
    if kinds == {"number"} and {each.dtype.kind for each in pair} not in ({"i"}, {"u"}, {"f"}):
        same = common_type(*pair)
        return [key_text(each) for each in pair] if same[0].dtype.kind == "O" else same
    return pair


def _date_keys(pair: list[Any]) -> list[Any]:
    """Return two key columns as timestamps in one zone, or as local times if one has no zone."""
    pair = [
        parse_times(iso_dates(each))
        if each.dtype.kind != "M"
        else pd.Series(pd.DatetimeIndex(each), each.index)
        for each in pair
    ]
    if any(each.dt.tz is None for each in pair):
        return [each.dt.tz_localize(None) for each in pair]
    return [each.dt.tz_convert(pair[0].dt.tz) for each in pair]


def key_tables(left: Any, right: Any, on: Any, ignore: Any = ()) -> list[Any]:
    """Return the comparable keys of two tables, with rows and columns numbered from 0."""
    pairs = [key_pair(left[name], right[name], ignore) for name in on]
    return [
        pd.concat([pair[side].reset_index(drop=True) for pair in pairs], axis=1, ignore_index=True)
        for side in (0, 1)
    ]


def has_match(ours: Any, theirs: Any) -> Any:
    """Return for each row of keys whether the other table has it. Empty keys never match."""
    if ours.shape[1] == 1 and ours.dtypes.iloc[0] == theirs.dtypes.iloc[0]:
        return pd.Index(theirs.iloc[:, 0].dropna().unique()).get_indexer(ours.iloc[:, 0]) >= 0
    marked = theirs.dropna().drop_duplicates().assign(mark=1)
    return ours.merge(marked, on=list(ours.columns), how="left")["mark"].notna().to_numpy()


def lookup_positions(left: Any, right: Any, on: list[str], ignore: Any = ()) -> Any:
    """Return each row's match, or -1; None unless there is one key that is plain and unique."""
    first, second = left[on[0]], right[on[0]]
    is_plain = first.dtype.kind in "iu" or isinstance(first.dtype, pd.StringDtype)
    if len(on) > 1 or ignore or not is_plain or first.dtype != second.dtype:
        return None
    keys = pd.Index(second)
    if keys.hasnans or not keys.is_unique:
        return None
    if isinstance(first.dtype, np.dtype):
        return keys.get_indexer(first)
    codes, distinct = first.factorize()
    return np.append(keys.get_indexer(distinct), -1)[codes]


def take_rows(table: Any, positions: Any) -> Any:
    """Return the rows at some positions; a missing position gives an empty row."""
    if not positions.hasnans:
        return table.take(positions.to_numpy("int64")).reset_index(drop=True)
    table = allow_gaps(table).reset_index(drop=True)
    return table.reindex(positions.fillna(-1).to_numpy("int64")).reset_index(drop=True)


def add_matches(left: Any, right: Any, positions: Any) -> Any:
    """Put the rows of the second table at some positions beside those of the first."""
    matches = take_rows(right, positions)
    if renames := {name: f"{name}_2" for name in right.columns.tolist() if name in left}:
        matches = matches.rename(columns=renames)
    return pd.concat([left.reset_index(drop=True), matches], axis=1)


def join_rows(left: Any, right: Any, on: list[str], how: str, ignore: Any = ()) -> Any:
    """Join like merge(), except that no value changes and empty keys never match."""
    if how == "cross":
        return left.merge(right, how="cross")
    if how in ("left", "inner") and (at := lookup_positions(left, right, on, ignore)) is not None:
        if how == "inner":
            left, at = left[at >= 0], at[at >= 0]
        return add_matches(left, right.drop(columns=on), pd.Series(np.where(at < 0, np.nan, at)))
    left_keys, right_keys = key_tables(left, right, on, ignore)
    if how in ("semi", "anti"):
        return left[has_match(left_keys, right_keys) == (how == "semi")]
    right_keys["right"] = right_keys.index
    pairs = left_keys.assign(left=left_keys.index).merge(
        right_keys.dropna(), on=list(left_keys.columns), how=how
    )
    if how in ("right", "outer"):
        keyless = right_keys.loc[right_keys.isna().any(axis=1), ["right"]]
        pairs = pd.concat([pairs[["left", "right"]], keyless], ignore_index=True)
    result = take_rows(left, pairs["left"])
    if how in ("right", "outer"):  # rows without a match take their keys from the right table
        for name in on:
            sides = [left[name], right[name]]
            kinds = set(map(key_kind, sides))
            if kinds == {"text", "number"}:
                sides = [key_text(side) for side in sides]
            elif kinds == {"text", "date"}:
                dates = [x if key_kind(x) == "date" else parse_times(iso_dates(x)) for x in sides]
                is_complete = all(a.count() == b.count() for a, b in zip(dates, sides, strict=True))
                sides = dates if is_complete else [key_text(side) for side in sides]
            elif not pairs["left"].hasnans and sides[0].dtype == sides[1].dtype:
                continue
            both = append_rows(*(side.to_frame(name) for side in sides))
            result[name] = take_rows(both, pairs["left"].fillna(pairs["right"] + len(left)))[name]
    return add_matches(result, right.drop(columns=on), pairs["right"])


def join_columns(
    left: Any, right: Any, keys: dict[str, str], suffixes: Any, coalesce: bool
) -> list[dict[str, str]]:
    """Return the columns of both tables during a join, and then of its result, as {new: old}.

    The keys are matched under the names of the first table. Unless they are coalesced, those
    columns are only copies.
    """
    added = [name for name in right if not (coalesce and name in keys.values())]
    first, second, result = {name: name for name in keys}, dict(keys), {}
    for side, (names, others) in enumerate(((list(left), added), (added, list(left)))):
        for name in names:
            new = f"{name}{suffixes[side] or ''}" if name in others else name
            if new in result:
                raise ValueError(f'With these suffixes, two columns would be named "{new}".')
            if coalesce and not side and name in keys:
                result[new] = name
            else:
                result[new] = f"{new} (table {side + 1})" if new in keys else new
                (first, second)[side][result[new]] = name
    return [first, second, result]


def join_named(
    left: Any, right: Any, keys: Any, suffixes: Any, coalesce: bool, how: str, **options: Any
) -> Any:
    """Join with suffixes for the names that both tables have, or keep the keys of both."""

    def select(table: Any, names: dict[str, str]) -> Any:
        return table[list(names.values())].set_axis(list(names), axis=1)

    first, second, result = join_columns(left, right, keys, suffixes, coalesce)
    left, right = select(left, first), select(right, second)
    if how == "asof":
        return select(join_nearest(left, right, list(keys), **options), result)
    return select(join_rows(left, right, list(keys), how, **options), result)


def join_nearest(left: Any, right: Any, on: list[str], ignore: Any = (), **options: Any) -> Any:
    """Join like merge_asof() on the last key, where the others are equal; keep the row order."""
    return add_matches(
        left, right.drop(columns=on), nearest_rows(left, right, on, ignore, **options)
    )


def nearest_rows(left: Any, right: Any, on: list[str], ignore: Any = (), **options: Any) -> Any:
    """Return the position of each row's match in an as-of join, or NaN."""
    *by, last = on
    points = [table[last].reset_index(drop=True) for table in (left, right)]
    points = list(map(widen_floats, points, points[::-1]))
    is_long = (
        {*map(key_kind, points)} == {"number"}
        and any(point.dtype.kind != "i" for point in points)
        and not all(map(fits_floats, points))
    )
    for at, point in enumerate(() if is_long else points):
        if key_kind(point) == "duration":
            points[at] = point.astype("timedelta64[ns]")
        elif has_clocks(point):
            points[at] = parse_durations(spell_cells(point)).astype("timedelta64[ns]")
        elif point.dtype.kind in "OU":
            is_numeric = (
                key_kind(point) != "date"
                and parse_numbers(plain_numbers(point)).count() * 2 > point.count()
            )
            points[at] = (
                parse_numbers(plain_numbers(point)) if is_numeric else parse_times(iso_dates(point))
            )
    if points[0].dtype.kind == "M":
        points = key_pair(points[0], points[1])
    sides = [point.to_frame("point").assign(group=0, row=point.index) for point in points]
    if by:
        keys = pd.concat(key_tables(left, right, by, ignore))
        groups = keys.groupby(list(keys.columns), sort=False).ngroup().to_numpy()
        sides[0]["group"], sides[1]["group"] = groups[: len(left)], groups[len(left) :]
    return (exact_positions if is_long else nearest_positions)(sides, **options)


def exact_positions(sides: list[Any], direction: str = "backward", tolerance: Any = None) -> Any:
    """Like `nearest_positions`, for numbers that floats cannot tell apart; it joins their ranks."""
    left, right = (decimal_objects(side["point"]).tolist() for side in sides)
    ranks = {number: at for at, number in enumerate(sorted({*left, *right} - {None}))}
    ranked = [
        side.assign(point=[ranks.get(number, np.nan) for number in numbers])
        for side, numbers in zip(sides, (left, right), strict=True)
    ]
    ways = ("backward", "forward") if direction == "nearest" else (direction,)
    limit = to_decimal("inf" if tolerance is None else tolerance)

    def closest(number: Any, *rows: float) -> float:
        others = {row: right[int(row)] for row in rows if row >= 0}
        gaps = {row: 0 if x == number else abs(x - number) for row, x in others.items()}
        return min(
            (row for row in gaps if gaps[row] <= limit), key=gaps.__getitem__, default=np.nan
        )

    candidates = (nearest_positions(ranked, direction=way) for way in ways)
    return pd.Series(list(map(closest, left, *candidates)), dtype="float64")


def nearest_positions(sides: list[Any], **options: Any) -> Any:
    """Return the matching right row for each left one, given their points, groups and rows."""
    positions = pd.Series(np.nan, index=range(len(sides[0])))
    sides = [side.dropna().sort_values("point", kind="stable") for side in sides]
    if all(len(side) for side in sides):
        dtype = pd.concat([side["point"].head(1) for side in sides]).dtype
        if dtype.kind in "iuf":
            is_float = dtype.kind == "f" or isinstance(options.get("tolerance"), float)
            dtype = "float64" if is_float else "int64"
        first, second = (side.astype({"point": dtype}) for side in sides)
        pairs = pd.merge_asof(first, second, on="point", by="group", **options)
        positions = pairs.set_index("row_x")["row_y"].reindex(positions.index)
    return positions


def unmatched_keys(left: Any, right: Any, on: list[str], ignore: Any = ()) -> Any:
    """Return the keys of each row of the left table that has no match in the right one."""
    return left.loc[~has_match(*key_tables(left, right, on, ignore)), on]


def unmatched_nearest(left: Any, right: Any, on: list[str], **options: Any) -> Any:
    """Like `unmatched_keys`, for an as-of join."""
    return left.loc[nearest_rows(left, right, on, **options).isna().to_numpy(), on]


def describe_unmatched(count: int, keys: Any, which: str) -> str:
    """Return a sentence about the rows without a match, given at least their first six keys."""
    distinct = keys[~plain_keys(keys).duplicated()]
    columns = [spell_cells(column) for _, column in distinct.head(5).items()]
    examples = []
    for key in zip(*columns, strict=True):
        cells = ", ".join(f'"{cell}"' if isinstance(cell, str) else "empty" for cell in key)
        examples.append(cells if len(key) == 1 else f"({cells})")
    names = ", ".join(f'"{name}"' for name in keys.columns)
    rows, verb = ("1 row", "has") if count == 1 else (f"{count:,} rows", "have")
    more = " and more" if len(distinct) > len(examples) else ""
    return f"{rows} of the {which} table {verb} no match in {names}: {', '.join(examples)}{more}."


def require_matches(table: Any, unmatched: Any, which: str) -> Any:
    """Return a table; raise if there are keys of rows without a match."""
    if len(unmatched):
        raise ValueError(describe_unmatched(len(unmatched), unmatched, which))
    return table


__all__ = (
    "add_matches",
    "describe_unmatched",
    "has_clocks",
    "has_match",
    "join_columns",
    "join_named",
    "join_nearest",
    "join_rows",
    "key_kind",
    "key_pair",
    "key_tables",
    "key_text",
    "lookup_positions",
    "nearest_rows",
    "require_matches",
    "take_rows",
    "trim_zeros",
    "unmatched_keys",
    "unmatched_nearest",
)
