"""Generates the code of joins and appends, and warns about their keys and columns."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Literal

from vgd_kernel.features.tables.empty_lists import is_blank
from vgd_kernel.features.tables.formulas.values import Scope
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.refusal import SHOWN_ROWS, RefusalError, Remedy
from vgd_kernel.features.tables.steps.columns import (
    dates,
    is_arrow_decimal,
    looks_like_numbers,
    numbers,
    read_duration,
    read_number,
    type_warnings,
    warn_of_floats,
    zone_warning,
)
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.table import Table, counted, kind_of, literal, quoted
from vgd_kernel.model.errors import BadRows

if TYPE_CHECKING:
    import pandas as pd

    from vgd_kernel.features.tables.nodes.join_tables import JoinTables

_DIFFERENCES = {"case": "case", "spaces": "spaces", "type": "number format"}

_MAY_BE_TIME = "^[-+]?[0-9]+(?::|.?[AaPp][.Mm])"

_ORDINALS = ("first", "second", "third", "fourth", "fifth")

How = Literal["left", "inner", "right", "outer", "semi", "anti", "append", "asof", "cross"]

MAX_ROWS = 20_000_000
"""Limit on a join that multiplies rows, so that a wrong key cannot exhaust memory."""

CONFIRM_MANY = 'If this is intended, turn on "Allow multiple matches per row" (many=True).'

_UNMATCHED_ADVICE = (
    'Fix the keys, or set "Rows without a match" to "Allow" (unmatched="allow") to see these rows.'
)


def appended(*tables: Table) -> Iterator[str]:
    """Yield the code of tables one below the other; the first one gets the warnings."""
    filled = [
        (_table_name(at), table, table.frame)
        for at, table in enumerate(tables)
        if table.frame is not None and len(table.frame)
    ]
    _refuse_other_spellings({which: frame for which, _, frame in filled})
    names = {name for _, _, frame in filled for name in frame.columns}
    for which, _, frame in filled:
        if missing := sorted(names.difference(frame.columns)):
            tables[0].warn(
                f"{which.capitalize()} has no column {quoted(missing)}, so its rows are empty "
                "there."
            )
    kinds: dict[str, tuple[str, str]] = {}
    for which, table, frame in filled:
        for name in frame.columns[frame.count() > 0]:
            kind, where = kinds.setdefault(name, (table.kind(name), which))
            if kind != table.kind(name):
                tables[0].warn(
                    f'Column "{name}" has type {kind} in {where} and {table.kind(name)} in '
                    f'{which.removesuffix(" table")}. Convert it with "clean table".'
                )
    decimals = {
        name
        for table in tables
        for name in getattr(table.frame, "columns", ())
        if is_arrow_decimal(table, name)
    }
    yield f"append_tables({', '.join(map(str, tables))})"
    # From here on, the first table holds the result.
    if tables[0].frame is None:
        return
    for label, dtype in tables[0].frame.dtypes.items():
        parts = [frame[label] for _, _, frame in filled if label in frame]
        tables[0].warn(*type_warnings(str(label), parts, dtype))
        if label in decimals and dtype.kind == "f":
            warn_of_floats(tables[0], str(label))


def _refuse_other_spellings(frames: Mapping[str, pd.DataFrame]) -> None:
    """Fail on names that differ only in case. ``frames`` has the tables by their `_table_name`."""
    tables: dict[tuple[tuple[str, str], ...], list[str]] = {}  # by the new names that they need
    for at, renames in functions()["other_spellings"](*frames.values()).items():
        tables.setdefault(tuple(renames.items()), []).append(list(frames)[at])
    if not tables:
        return
    first, *others = (
        Remedy(
            f"Match the names of {' and '.join(which)}",
            f"select_columns(renames={literal(dict(pairs))})",
            {"renames": [{"column": old, "to": new} for old, new in pairs]},
            insert="select columns",
        )
        for pairs, which in tables.items()
    )
    ((old, new), *_), (which, *_) = next(iter(tables.items()))
    cause = f'The names "{new}" and "{old}" differ only in case, so both would be partly empty.'
    rows = BadRows(frames[which].head(SHOWN_ROWS), old, len(frames[which]))
    # The canvas finds the tables of a remedy by the column, so only one can be a button.
    raise RefusalError(" ".join([cause, *map(str, others)]), first, field="", rows=rows)


def _table_name(position: int) -> str:
    """Return an input's name in warnings: ``the second table``, or ``table 6``."""
    if position < len(_ORDINALS):
        return f"the {_ORDINALS[position]} table"
    return f"table {position + 1}"


def crossed(left: Table, right: Table, node: JoinTables) -> str:
    """Return the code of a cross join; raise a `FieldError` if it would be too large."""
    if left.frame is not None and right.frame is not None:
        sizes = len(left.frame), len(right.frame)
        if sizes[0] * sizes[1] > max(MAX_ROWS, *sizes):
            raise FieldError(
                f"A cross join of {sizes[0]:,} and {sizes[1]:,} rows would have "
                f"{sizes[0] * sizes[1]:,}. The limit is {MAX_ROWS:,} rows. Filter a table first, "
                "or join on a key.",
                field="how",
            )
    if node.names_columns:
        return _named_join(left, right, {}, node, [])
    renames = _renames(left, right, {}, is_merged=True)
    second = right.name
    if renames:
        second += f".rename(columns={literal(renames)})"
    return f'{left}.merge({second}, how="cross")'


def _named_join(
    left: Table, right: Table, keys: Mapping[str, str], node: JoinTables, settings: Sequence[str]
) -> str:
    """Return the code of a join with its own suffixes, or with the keys of both tables."""
    suffixes, coalesce = (node.left_suffix, node.right_suffix), not node.keep_keys
    if left.frame is not None and right.frame is not None:
        try:
            functions()["join_columns"](left.frame, right.frame, keys, suffixes, coalesce)
        except ValueError as error:
            advice = "Choose other suffixes, or rename that column first."
            raise FieldError(f"{error} {advice}", field="rightSuffix") from None
    names = f"keys={literal(dict(keys))}, suffixes={literal(suffixes)}, coalesce={coalesce}"
    options = ", ".join([f"how={literal(node.how)}", *settings])
    return f"join_named({left}, {right}, {names}, {options})"


def key_columns(left: Table, right: Table, pairs: Sequence[tuple[str, str]]) -> dict[str, str]:
    """Return the chosen keys, or else the columns that both tables have.

    Raises:
        FieldError: A key is not there, or there is none.
    """
    keys = {}
    for at, (name, other) in enumerate(pairs):
        if name:
            for table, column, field in ((left, name, "column"), (right, other or name, "other")):
                if not _is_empty_input(table):
                    table.need([column], f"keys.{at}.{field}")
            keys[name] = other or name
    if not keys and left.frame is not None and right.frame is not None:
        keys = {name: name for name in common_columns(left.frame, right.frame)}
        left.matches.common_keys = list(keys)
    if not keys and not (_is_empty_input(left) or _is_empty_input(right)):
        raise FieldError(
            "The tables have no columns in common. Choose a key column from each table.",
            field="keys",
        )
    return keys


def common_columns(first: pd.DataFrame, second: pd.DataFrame) -> list[str]:
    """Return the columns that both tables have, in the order of the first."""
    return [name for name in first.columns if name in second.columns]


def _is_empty_input(table: Table) -> bool:
    """Return whether a table arrived as an empty list of rows, and so has no columns."""
    return is_blank(table.frame)


def joined(left: Table, right: Table, keys: Mapping[str, str], node: JoinTables) -> Iterator[str]:
    """Yield the code of a join.

    Args:
        keys: Maps key columns of the first table to those of the second.
        node: Provides the options.

    Raises:
        FieldError: The keys cannot be compared, the result would be too large, or a row lacks a
            match that is required.
    """
    how = node.how
    if _is_empty_input(left) or _is_empty_input(right):
        _count_without_partner(left, right, node)
        if _is_empty_input(left):
            other, keeps_rows = right, how in ("outer", "right")
        else:
            other, keeps_rows = left, how in ("outer", "left", "anti", "asof")
        yield other.name if keeps_rows else f"{other}.head(0)"
        return
    names, second = list(keys), right.name
    ignore = ignored_differences(node)
    for name, partner in keys.items():
        _check_types(left, name, right, partner)
    if renames := _renames(left, right, keys, is_merged=how not in ("semi", "anti")):
        second += f".rename(columns={literal(renames)})"
    if left.frame is not None and right.frame is not None:
        renamed = right.frame.rename(columns=renames)
        _warn_of_empty_keys(left, "first", left.frame, names)
        _warn_of_empty_keys(left, "second", renamed, names)
        # An as-of join matches its last key by the nearest value.
        exact_keys = names[:-1] if how == "asof" else names
        if exact_keys:
            _check_keys(left, renamed, exact_keys, node, ignore)
        if how == "asof" and functions()["plain_keys"](renamed[names].dropna()).duplicated().any():
            left.warn(
                "Some rows of the second table have the same keys, and an as-of join uses only one "
                'of them. Choose it first with "unique rows".'
            )
    settings = [f"ignore={literal(ignore)}"] if ignore else []
    if how == "asof":
        settings.append(_as_of_options(node, (left, names[-1]), (right, keys[names[-1]])))
    options = ", ".join([f"on={literal(names)}", *settings])
    named_join = _named_join(left, right, keys, node, settings) if node.names_columns else ""
    for which in node.tables_that_must_match():
        finder = "unmatched_nearest" if how == "asof" else "unmatched_keys"
        tables = f"{left}, {second}" if which == "first" else f"{second}, {left}"
        yield _required_matches(left, right, f"{finder}({tables}, {options})", which)
    first = left.frame  # after the next yield, `left` holds the result
    if how == "asof":
        recount = f"unmatched_nearest({left}, {second}, {options})"
        frames = {left.name: first, right.name: right.frame}
        yield named_join or f"join_nearest({left}, {second}, {options})"
        if first is not None and left.frame is not None:
            # A column that had no empty cells now has them in just the rows without a match.
            complete = [
                column
                for column in renamed.columns
                if column not in names and not renamed[column].hasnans
            ]
            if complete and not named_join:
                left.matches.unmatched_left = int(left.frame[complete[0]].isna().sum())
            else:
                left.matches.unmatched_left = len(evaluate(recount, frames))
        return
    yield named_join or f"join_rows({left}, {second}, {options}, how={literal(how)})"
    merges_keys = how in ("right", "outer") and not node.keep_keys
    if merges_keys and first is not None and left.frame is not None:
        dtypes = dict(zip(first.columns, left.frame.dtypes, strict=False))  # whatever their suffix
        for name in names:
            left.warn(*type_warnings(name, [first[name], renamed[name]], dtypes[name]))


def comparable_keys(node: JoinTables, tables: Sequence[pd.DataFrame]) -> list[pd.DataFrame]:
    """Return the keys of both tables, without the differences that the join ignores."""
    first, second = tables
    pairs = [(key.column, key.other) for key in node.keys]
    keys = key_columns(Table("first", first), Table("second", second), pairs)
    renamed = second[list(keys.values())].set_axis(list(keys), axis=1)
    key_tables: list[pd.DataFrame] = functions()["key_tables"](
        first, renamed, list(keys), ignored_differences(node)
    )
    return key_tables


def ignored_differences(node: JoinTables) -> list[str]:
    """Return the differences between keys that a join ignores, as `key_tables` names them."""
    choices = (node.ignoreCase, node.ignoreSpaces, node.ignoreType)
    return [name for name, is_on in zip(_DIFFERENCES, choices, strict=True) if is_on]


def _count_without_partner(left: Table, right: Table, node: JoinTables) -> None:
    """Count the rows of a join in which one table is an empty list, so that none has a match."""
    if left.frame is None or right.frame is None:
        return
    left.matches.unmatched_left = len(left.frame)
    left.matches.unmatched_right = len(right.frame) if node.how in ("right", "outer") else 0
    for which in node.tables_that_must_match():
        if rows := len(left.frame if which == "first" else right.frame):
            raise unmatched_error(
                f"There is no match for {counted(rows, 'row')} of the {which} table, because the "
                "other table is empty."
            )


def _required_matches(left: Table, right: Table, keys_code: str, which: str) -> str:
    """Return the code that fails on rows without a match; for known tables, fail right away."""
    if left.frame is not None and right.frame is not None:
        keys = evaluate(keys_code, {left.name: left.frame, right.name: right.frame})
        if len(keys):
            raise unmatched_error(functions()["describe_unmatched"](len(keys), keys, which))
    return f"require_matches({left}, {keys_code}, {literal(which)})"


def unmatched_error(description: str) -> FieldError:
    """Return the error of a join that requires a match for every row."""
    return FieldError(f"{description} {_UNMATCHED_ADVICE}", field="unmatched")


def _as_of_options(node: JoinTables, *sides: tuple[Table, str]) -> str:
    kinds = set()
    for table, name in sides:
        kind = table.kind(name)
        if table.frame is not None and functions()["has_clocks"](table.frame[name]):
            scope = Scope(table, "keys")
            kind = scope.to("duration", scope.column(name, None)).kind  # reports bad cells
        elif kind in ("text", "boolean", "other"):
            kind = "number" if looks_like_numbers(table, name) else "date"
            convert = numbers if kind == "number" else dates
            convert(table, name, "keys")  # reports bad cells
        kinds.add(kind)
    code = f"direction={literal(node.direction)}"
    if not (text := node.tolerance.strip()):
        return code
    is_time = bool(kinds & {"date", "duration"})
    if not text.startswith("-"):
        if not is_time and (number := read_number(text)) is not None:
            return f"{code}, tolerance={literal(number)}"
        if kinds != {"number"} and (duration := read_duration(text)) is not None:
            return f"{code}, tolerance=pd.Timedelta({literal(str(duration))})"
    expected = "a duration such as 90min or 3 days" if is_time else "a positive number"
    raise FieldError(f'"{text}" is not a valid distance. Use {expected}.', field="tolerance")


def _check_types(left: Table, name: str, right: Table, other: str) -> None:
    """Raise a `FieldError` if no value of one key column can equal a value of the other."""
    if left.frame is None or right.frame is None:
        return
    first, second = left.frame[name], right.frame[other]
    kinds = {left.kind(name), right.kind(other)}
    if (len(kinds) == 1 and kinds != {"date"}) or not first.count() or not second.count():
        return
    are_times = (key.dtype.kind == "m" or functions()["has_clocks"](key) for key in (first, second))
    if "other" in kinds and all(are_times):
        return
    if kinds in ({"date"}, {"date", "text"}):  # the conversion reports invalid dates
        scopes = (Scope(left, "keys"), name), (Scope(right, "keys"), other)
        for scope, _ in scopes:
            scope.table = replace(scope.table, strays="warn")  # such a key matches nothing
        sides = [scope.to("date", scope.column(key, None)) for scope, key in scopes]
        if sides[0].has_zone != sides[1].has_zone and not any(side.has_no_time for side in sides):
            left.warn(zone_warning((name, other)))
    elif not (kinds == {"number", "text"} and _has_numbers(first) and _has_numbers(second)):
        raise FieldError(
            f'The key columns have different types: "{name}" in the first table has type '
            f'{left.kind(name)}, such as "{first.dropna().iloc[0]}", and "{other}" in the second '
            f'has type {right.kind(other)}, such as "{second.dropna().iloc[0]}". Choose other '
            'columns, or convert one with "clean table".',
            field="keys",
        )


def _has_numbers(column: pd.Series[Any]) -> bool:
    """Return whether any cell of a column is a number, or text that parses as one."""
    return bool(functions()["parse_numbers"](column.drop_duplicates().astype(object)).count())


def _check_keys(
    left: Table, second: pd.DataFrame, names: list[str], node: JoinTables, ignore: list[str]
) -> None:
    """Count the rows without a match. Warn of repeated keys, near misses and no match at all."""
    import numpy as np

    assert left.frame is not None, "only known tables are checked"
    helpers = functions()
    # The usual join looks up one unique key. That is counted quickly, and rarely needs the rest.
    positions = helpers["lookup_positions"](left.frame, second, names, ignore)
    counts_right = node.how in ("right", "outer")
    if positions is not None and (positions >= 0).any():
        left.matches.unmatched_left = int(np.count_nonzero(positions < 0))
        if counts_right:
            uses = np.bincount(positions[positions >= 0], minlength=len(second))
            left.matches.unmatched_right = int(np.count_nonzero(uses == 0))
        key = left.frame[names[0]]
        if key.dtype.kind in "iu" or not _may_be_near(key[positions < 0], second[names[0]]):
            return
    left_keys, right_keys = helpers["key_tables"](left.frame, second, names, ignore)
    if node.how not in ("semi", "anti", "asof") and right_keys.duplicated().any():
        keyed = Table(left.name, left_keys.set_axis(names, axis=1), left.warnings)
        _check_growth(keyed, right_keys.dropna().set_axis(names, axis=1), node.how, node.many)
    distinct, row_counts = _distinct_keys(left_keys)
    is_matched = helpers["has_match"](distinct, right_keys)
    left.matches.unmatched_left = int(row_counts[~is_matched].sum())
    if counts_right:
        left.matches.unmatched_right = int((~helpers["has_match"](right_keys, distinct)).sum())
    if len(left_keys) and not is_matched.any() and node.how not in ("semi", "anti"):
        left.warn(f"No rows in the first table have a match in {quoted(names)}.")
    if is_matched.all():
        return
    if warning := near_misses(distinct[~is_matched].dropna(), right_keys, names):
        left.warn(warning)


def _distinct_keys(keys: pd.DataFrame) -> tuple[pd.DataFrame, Any]:
    """Return the distinct keys in order of appearance, and the number of rows with each."""
    import numpy as np
    import pandas as pd

    groups, *others = (column.factorize(use_na_sentinel=False)[0] for _, column in keys.items())
    for codes in others:
        groups = pd.factorize(groups * (codes.max(initial=0) + 1) + codes)[0]
    row_counts = np.bincount(groups)
    # Groups are numbered as they appear, so each begins where the highest number so far reaches it.
    first_rows = np.maximum.accumulate(groups).searchsorted(np.arange(len(row_counts)))
    return keys.take(first_rows), row_counts


def _may_be_near(unmatched: pd.Series[Any], right_keys: pd.Series[Any]) -> bool:
    """Rule out near misses quickly, by ignoring even more than the options of a join can."""

    def outline(key: object) -> str:
        text = "".join(str(key).split()).casefold()
        if re.match(_MAY_BE_TIME, text):
            return ":"
        return text.strip("+-0.") if text.lstrip("+-")[:1].isdigit() else text

    outlines = set(map(outline, unmatched.unique().tolist()))
    return bool(outlines) and not outlines.isdisjoint(map(outline, right_keys.tolist()))


def near_misses(unmatched: pd.DataFrame, right_keys: pd.DataFrame, names: Sequence[str]) -> str:
    """Return the warning about keys that would match if more were ignored, or an empty string.

    Args:
        unmatched: The distinct keys of the first table that have no match, in order of appearance.
        right_keys: The keys of the second table, in columns with the same labels and types.
    """
    if unmatched.empty or not any(kind_of(column) == "text" for _, column in unmatched.items()):
        return ""
    key_tables, has_match = functions()["key_tables"], functions()["has_match"]
    labels, right_keys = list(unmatched.columns), right_keys.dropna().drop_duplicates()
    loose, others = key_tables(unmatched, right_keys, labels, _DIFFERENCES)
    if not (is_near := has_match(loose, others)).any():
        return ""
    near, partners = unmatched[is_near], right_keys[has_match(others, loose[is_near])]
    example = right_keys[has_match(others, loose[is_near].head(1))].iloc[0]
    # Find the options that the match needs: drop each one without which the keys still match.
    needed = list(_DIFFERENCES)
    for difference in _DIFFERENCES:
        fewer = [option for option in needed if option != difference]
        if has_match(*key_tables(near, partners, labels, fewer)).all():
            needed = fewer
    words = [_DIFFERENCES[option] for option in needed]
    return (
        f"{counted(len(near), 'key')} in {quoted(names)} did not match only because of "
        f"{' or '.join(words)}, such as {quoted(near.iloc[0])} and {quoted(example)}. To match "
        f"them, turn on {quoted(f'Ignore {word}' for word in words)}."
    )


def _renames(
    left: Table, right: Table, keys: Mapping[str, str], *, is_merged: bool
) -> dict[str, str]:
    """Return the second table's new names: keys as in the first, ``price_2`` where one is taken."""
    renames = {other: name for name, other in keys.items() if other != name}
    if left.frame is None or right.frame is None:
        return renames
    taken = {*left.frame.columns, *right.frame.columns}
    # If the columns are not merged, as in a semi join, only the renamed keys can collide.
    colliding = left.frame.columns if is_merged else keys
    for name in right.frame.columns:
        if name not in keys.values() and name in colliding:
            free = (f"{name}_{number}" for number in range(2, len(taken) + 3))
            renames[name] = next(new for new in free if new not in taken)
            taken.add(renames[name])
    return renames


def _warn_of_empty_keys(table: Table, which: str, frame: pd.DataFrame, names: list[str]) -> None:
    """Warn of rows with an empty key."""
    if not (names := [name for name in names if frame[name].hasnans]):
        return
    keys = frame[names]
    rows = counted(len(keys) - len(keys.dropna()), "row")
    table.warn(
        f"{quoted(keys.columns)} is empty in {rows} of the {which} table. Empty keys never match."
    )


def describe_growth(
    first_rows: int,
    retained_rows: int,
    rows: int,
    key: Iterable[Any],
    matches: int,
    names: Sequence[str],
) -> str:
    """Say how the retained rows of the first table multiply, and which key has the most matches.

    Rows that the join drops are not counted, because they could outweigh the growth.
    """
    start = counted(retained_rows, "row" if retained_rows == first_rows else "matched row")
    return (
        f"{start} in the first table would become {rows:,} because {quoted(key)} appears "
        f"{matches:,} times in {quoted(names)} of the second table"
    )


def _check_growth(left: Table, right_keys: pd.DataFrame, how: How, expects_many: bool) -> None:
    """Count the rows of a join before it is made."""
    import pandas as pd

    assert left.frame is not None, "only known tables are counted"
    names = list(right_keys.columns)
    if not right_keys.duplicated().any():
        return
    sizes = [keys.groupby(names, observed=True).size() for keys in (left.frame[names], right_keys)]
    matched = pd.concat(sizes, axis=1, join="inner")
    counts, matches = matched.iloc[:, 0], matched.iloc[:, 1]
    if matched.empty or matches.max() == 1:
        return
    rows = int((counts * matches).sum())
    # The unmatched rows that the join keeps appear once.
    if how in ("left", "outer"):
        rows += len(left.frame) - int(counts.sum())
    if how in ("right", "outer"):
        rows += len(right_keys) - int(matches.sum())
    worst = matches.idxmax()
    retained_rows = len(left.frame) if how in ("left", "outer") else int(counts.sum())
    key = worst if isinstance(worst, tuple) else [worst]
    seen = describe_growth(len(left.frame), retained_rows, rows, key, int(matches.max()), names)
    advice = 'Add a key, or remove the duplicates with "unique rows".'
    if rows > max(MAX_ROWS, len(left.frame) + len(right_keys)):
        raise FieldError(f"{seen}. The limit is {MAX_ROWS:,} rows. {advice}", field="keys")
    if not expects_many:
        left.warn(f"The join multiplies rows: {seen}. {advice} {CONFIRM_MANY}")
