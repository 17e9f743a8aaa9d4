"""Adds rows to an existing file, matching the columns by name."""

import csv
import io
import json
import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import pandas as pd
import pyarrow as pa
from pandas.io.common import get_handle  # type: ignore[import-not-found]  # not in the stubs

from vgd_kernel.features.tables.empty_lists import is_blank
from vgd_kernel.features.tables.formats.dates import align_zones, wall_clock
from vgd_kernel.features.tables.formats.options import Options, Rule, listed, quoted
from vgd_kernel.features.tables.formats.reader import read_table
from vgd_kernel.features.tables.formats.script_writing import (
    for_csv,
    json_text,
    write_arrow,
    write_text,
)
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import (
    from_arrow,
    to_arrow,
    with_string_types,
)
from vgd_kernel.features.tables.pandas_helpers.common_types import append_rows, common_type
from vgd_kernel.features.tables.pandas_helpers.notation import DATE_TEXT, matching_share
from vgd_kernel.features.tables.steps.columns import declared_order, order_warnings
from vgd_kernel.features.tables.steps.table import kind_of

_COMMA_NUMBER = re.compile(r"[;\n]-?\d+,\d+(?![^;\r\n])")
_SAMPLE_ROWS = 1000


def append(
    frame: pd.DataFrame,
    old: Path,
    path: Path,
    options: Options,
    *,
    escape_formulas: bool = True,
    adds_columns: bool = False,
) -> list[str]:
    """Write the old file with further rows to `path`; return warnings.

    With ``adds_columns``, a column that the file or the table lacks is empty in its rows.

    Raises:
        ValueError: The rows do not fit the file.
    """
    if options.format in ("parquet", "feather"):
        before = read_table(str(old), options).frame
        if adds_columns:
            frame = _with_columns(frame, before.columns)
            before = _with_columns(before, frame.columns)
            _widen_lists(before, frame)
        return _append_arrow(frame, before, path, options.format)
    with get_handle(old, "rb", compression="infer", is_text=False) as file:
        data = file.handle.read()
    if options.format == "csv":
        if adds_columns:
            frame, data = _with_same_header(frame, data, options, escape_formulas=escape_formulas)
        return _append_csv(frame, data, path, options, escape_formulas=escape_formulas)
    text = data.decode("utf-8-sig").rstrip()
    if options.format == "jsonl" and not text.startswith("["):
        if text:
            text += "\n"
        text += json_text(frame, lines=True)
    elif isinstance(rows := json.loads(text), list):
        comma = "," if rows and len(frame) else ""
        text = text[:-1] + comma + json_text(frame)[1:]  # without the brackets between the lists
    else:
        raise ValueError("it does not contain a list of rows. Choose another file")
    write_text(text, path)
    return []


def _with_columns(frame: pd.DataFrame, names: Iterable[str]) -> pd.DataFrame:
    """Return a table with an empty column for each name that it lacks."""
    missing = [name for name in names if name not in frame]
    if not missing:
        return frame.copy(deep=False)
    wider = frame.reindex(columns=[*frame.columns, *missing])
    wider[missing] = None  # NaN would make them numbers
    return wider


def _widen_lists(*frames: pd.DataFrame) -> None:
    """Give the lists of a column the item fields of all tables, in place."""
    tables = [to_arrow(frame) for frame in frames]
    for name in frames[0].columns:
        fields = [table.field(name) for table in tables]
        if not all(pa.types.is_list(field.type) for field in fields):
            continue
        with suppress(pa.ArrowException):  # the append reports the conflict
            schema = pa.unify_schemas(
                [pa.schema([field]) for field in fields], promote_options="permissive"
            )
            for frame, table in zip(frames, tables, strict=True):
                if table[name].type != schema.types[0]:
                    cells = pa.table({name: table[name].to_pylist()}, schema)
                    frame[name] = from_arrow(cells)[name].array


def _with_same_header(
    frame: pd.DataFrame, data: bytes, options: Options, *, escape_formulas: bool
) -> tuple[pd.DataFrame, bytes]:
    """Return a table and a CSV file with the columns of both. The file's cells keep their text."""
    reading = read_table(
        data,
        replace(options, most_rows=_SAMPLE_ROWS, checks_totals=False, header_row=1, header_rows=1),
    )
    if added := [name for name in frame.columns if name not in reading.rules]:
        encoding, separator = reading.guesses["encoding"], reading.guesses["separator"]
        text, output = data.decode(encoding), io.StringIO()
        cells = pd.read_csv(
            io.StringIO(text), sep=separator, header=None, dtype=str, na_filter=False
        )
        header, *rows = cells.to_numpy().tolist()
        names = for_csv(frame[added].head(0), ".", escape_formulas=escape_formulas).columns
        writer = csv.writer(output, delimiter=separator, lineterminator=_line_end(text))
        writer.writerow([*header, *names])
        writer.writerows(row + [""] * len(added) for row in rows)
        data = output.getvalue().encode(encoding)
    return _with_columns(frame, reading.rules), data


def _line_end(text: str) -> str:
    return "\r\n" if text.partition("\n")[0].endswith("\r") else "\n"


def in_order_of(frame: pd.DataFrame, names: Sequence[str]) -> pd.DataFrame:
    """Return a table with its columns in the order of a file's.

    Raises:
        ValueError: They are not the same columns.
    """
    actual, expected = (
        [" ".join(name.split()) for name in each] for each in (frame.columns, names)
    )
    if actual == expected:
        return frame
    if sorted(actual) != sorted(set(expected)):
        raise ValueError(
            f"it has the columns {listed(expected)}, but the table has {listed(actual)}. Match "
            'them with "select columns", or choose another file'
        )
    return frame.iloc[:, [actual.index(name) for name in expected]]


def cast_exactly(cells: Any, kind: Any) -> Any:
    """Return an Arrow column in a related type; None if a value or a local time would change."""
    if cells.null_count == len(cells):
        return pa.nulls(len(cells), kind)
    if getattr(kind, "ordered", False) != getattr(cells.type, "ordered", False):
        return None  # a cast would drop an order, or make one up
    if _changes_nested_zones(cells.type, kind):
        return None
    with suppress(pa.ArrowException):
        cast = cells.cast(kind)
        is_nested = kind.num_fields and "tz=" not in str(cells.type)
        if is_nested and cast.to_pylist() == cells.to_pylist():
            return cast  # empty lists have no item type to cast back to
        is_inexact = pa.types.is_decimal(kind) and pa.types.is_floating(cells.type)
        back = (cast.cast(pa.string()) if is_inexact else cast).cast(cells.type)
        if _family(kind) == _family(cells.type) and back == cells:
            zone = getattr(kind, "tz", None)
            is_moved = zone and wall_clock(
                cast.cast(pa.timestamp(cells.type.unit, zone))
            ) != wall_clock(cells)
            return None if is_moved else cast
    return None


def _zones_in(kind: Any) -> list[str]:
    """Return the zone of each date or timestamp in a type; "" stands for none."""
    return sorted(re.findall(r"(?:timestamp|date)\d*\[\w+(.*?)]", str(kind)))


def _changes_nested_zones(*kinds: Any) -> bool:
    new, old = map(_zones_in, kinds)
    return bool(kinds[0].num_fields and new and old and any(new + old)) and new != old


def _in_zones_of(cells: Any, kind: Any) -> Any:
    """Return nested times in the zones of a type; None if an instant or another value changes."""
    if _zones_in(cells.type).count("") == _zones_in(kind).count(""):
        with suppress(pa.ArrowException):
            cast = cells.cast(kind)
            return cast if cast.cast(cells.type) == cells else None
    return None


def _family(kind: Any) -> tuple[str, bool]:
    return kind_of(from_arrow(pa.table({"": pa.nulls(0, kind)}))[""]), not getattr(kind, "tz", None)


def _append_arrow(frame: pd.DataFrame, before: pd.DataFrame, path: Path, format: str) -> list[str]:
    """Add rows in the types of the file, where no value changes; warn of the rest."""
    if is_blank(before) or is_blank(frame):  # an empty list of rows has no columns to match
        write_arrow(frame if is_blank(before) else before, path, format)
        return []
    frame = in_order_of(frame, list(before.columns)).set_axis(before.columns, axis=1)
    schema, warnings = to_arrow(before).schema, []
    for name, cells, kind in zip(before, to_arrow(frame).columns, schema.types, strict=True):
        if cells.null_count < len(cells) and _changes_nested_zones(cells.type, kind):
            text = f"nested times of column {quoted(name)} have another time zone in the file"
            if (cast := _in_zones_of(cells, kind)) is None:
                raise ValueError(
                    f"the {text}. Convert them in a Python node, or choose another file"
                )
            warnings.append(f"The {text}. They keep their instants, but not their local times.")
            frame[name] = from_arrow(pa.table({"": cast}))[""].array
        elif (order := declared_order(before[name].dtype)) and not declared_order(
            frame[name].dtype
        ):
            if frame[name].dropna().isin(order).all():
                frame[name] = frame[name].astype(object).astype(before[name].dtype)
        elif kind.num_fields and cells.type == kind:  # which Python's lists and dicts have too
            frame[name] = from_arrow(pa.table({"": cells.cast(kind)}))[""].array
        elif cells.type != kind and (cast := cast_exactly(cells, kind)) is not None:
            frame[name] = from_arrow(pa.table({"": cast}))[""].array
    write_arrow(both := with_string_types(_concatenate(before, frame), [before]), path, format)
    for name in before.columns:
        *orders, result = (declared_order(each[name].dtype) for each in (before, frame, both))
        warnings += order_warnings(name, orders, result)
    return warnings + [
        f"Column {quoted(old.name)} was {old.type} in the file and is now {new.type}, to hold the "
        'new rows. To keep the type, set it in "read table".'
        for old, new in zip(schema, to_arrow(both).schema, strict=True)
        if old.type not in (new.type, pa.null())
    ]


def _concatenate(before: pd.DataFrame, frame: pd.DataFrame) -> pd.DataFrame:
    for name in before.columns:
        old, new = before[name], frame[name]
        if not old.count() or not new.count() or old.dtype == new.dtype:
            continue
        is_mixed = object not in (old.dtype, new.dtype) and common_type(old, new)[0].dtype == object
        is_mixed = is_mixed and kind_of(old) != "text"
        zones = [getattr(each.dtype, "tz", None) for each in (old, new)]
        if kind_of(old) != kind_of(new) or is_mixed or zones.count(None) == 1:
            raise ValueError(
                f"column {quoted(name)} is {old.dtype} in the file, but {new.dtype} in the table. "
                'Convert it with "clean table"'
            )
    frames = [before, frame]
    if without_zone := align_zones(frames):
        raise ValueError(
            f"column {quoted(without_zone[0])} has another time zone in the file. Convert it with "
            '"dates and text"'
        )
    both: pd.DataFrame = append_rows(*frames)
    return both


def _append_csv(
    frame: pd.DataFrame, data: bytes, path: Path, options: Options, *, escape_formulas: bool
) -> list[str]:
    """Add rows with the separator, decimal mark, encoding and line ends of the file."""
    options = replace(options, most_rows=_SAMPLE_ROWS, checks_totals=False)
    reading = read_table(data, options)
    if {*reading.rules} != {*frame.columns}:
        reading = read_table(data, replace(options, header_row=1, header_rows=1))
    frame, guesses = in_order_of(frame, list(reading.rules)), reading.guesses
    has_footer = guesses["footerRows"] != "0"
    if has_footer and not reading.warnings:  # with a warning, the last row may be a record
        raise ValueError(
            "it ends with a total or a note, which would be among the rows. Remove that from the "
            "file, or choose another file"
        )
    is_in_doubt = any(rule.doubt == "decimal" for rule in reading.rules.values())
    text = data.decode(guesses["encoding"])
    if not (decimal := options.decimal or guesses.get("decimal")):  # the first rows do not tell
        has_commas = guesses["separator"] == ";" and (is_in_doubt or _COMMA_NUMBER.search(text))
        decimal = "," if has_commas else "."
    end = _line_end(text)
    if not text.endswith(("\n", "\r")):
        text += end
    text += for_csv(frame, decimal, escape_formulas=escape_formulas).to_csv(
        sep=guesses["separator"], decimal=decimal, lineterminator=end, header=False, index=False
    )
    write_text(text, path, guesses["encoding"])
    warnings = [
        f"Column {quoted(name)} {difference}."
        for (name, column), (stored, rule) in zip(frame.items(), reading.rules.items(), strict=True)
        if column.count()
        if (difference := _other_notation(column, reading.frame[stored], rule, decimal))
    ]
    if has_footer:
        warnings.append("The rows were appended below what may be a total or a note. Check it.")
    return warnings


def _other_notation(new: Any, stored: Any, rule: Rule, decimal: str) -> str:
    """Return how the new cells of a column may be written differently from the file's."""
    kind = kind_of(new)
    if kind == rule.kind == "date" and hasattr(new.dtype, "tz") != hasattr(stored.dtype, "tz"):
        return 'now has times with and without a time zone. Match them with "dates and text"'
    if kind == "number" and rule.doubt == "decimal":
        return (
            f'fits both decimal separators in the file. The new rows use "{decimal}"; check that '
            "the old ones do too"
        )
    advice = "To match the file, convert the column to text first"
    if kind == "number" and rule.unit:
        return f'has "{rule.unit}" in the file, but plain numbers in the new rows. {advice}'
    if kind == "date" and (
        rule.order or rule.doubt == "dateOrder" or matching_share(stored, f"(?:{DATE_TEXT})")
    ):
        return f"has another date format in the file than in the new rows, which use ISO. {advice}"
    return ""
