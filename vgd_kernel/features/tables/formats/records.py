"""Readers for formats with named fields: JSON, JSON Lines and SQLite."""

import json
import re
import sqlite3
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from decimal import Decimal
from functools import partial
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc

from vgd_kernel.features.tables.formats.cells import (
    TEXT,
    Cells,
    Column,
    column_of,
    text_of,
    unique_names,
)
from vgd_kernel.features.tables.formats.delimited import MAX_COLUMNS
from vgd_kernel.features.tables.formats.encodings import (
    decoded,
    encoding_of,
    report_encoding,
)
from vgd_kernel.features.tables.formats.grid import cells_of
from vgd_kernel.features.tables.formats.layout import find_header
from vgd_kernel.features.tables.formats.misfits import report_misfit
from vgd_kernel.features.tables.formats.numbers import rounded_cell
from vgd_kernel.features.tables.formats.options import (
    KEEP_TYPES,
    ROW_KEYS,
    Options,
    Reading,
    TableError,
    digits_of,
    file_rows,
    listed,
    quoted,
)
from vgd_kernel.features.tables.formats.script_reading import flat_row
from vgd_kernel.features.tables.formats.script_writing import sql_name
from vgd_kernel.features.tables.formats.workbooks import choose
from vgd_kernel.features.tables.refusal import RefusalError, Remedy
from vgd_kernel.features.tables.steps.table import literal
from vgd_kernel.system.sqlite import opened

_SHAPES = "a list of objects, an object of lists, or a list of lists"
_TRAILING_ZERO = re.compile(r"\.\d+0\b")

_DECLARED = {
    "INTERVAL": pa.duration("us"), "INT": pa.int64(), "BOOL": pa.int64(), "BLOB": pa.binary(),
    **dict.fromkeys(("REAL", "FLOA", "DOUB", "DECIMAL", "NUMERIC"), pa.float64()),
    **dict.fromkeys(("DATE", "TIMESTAMP"), pa.timestamp("us")),
}  # fmt: skip
"""The type of a SQLite column without values, by a part of its declared type."""


def read_json(path: Path, options: Options, reading: Reading) -> Cells:
    """Read JSON or JSON Lines.

    Nested objects become columns such as ``address.city``.

    Raises:
        TableError: The file is not JSON, or holds no table.
    """
    data = path.read_bytes()
    encoding = encoding_of(data, options.encoding, is_whole=True)
    reading.guesses["encoding"] = reading.arguments["encoding"] = encoding
    text = decoded(data, encoding)
    report_encoding(text, encoding, options, reading)
    long: list[str] = []

    def real(digits: str) -> float:
        if len(digits) > 16:
            long.append(digits)
        return float(digits)

    cells = _parse(text, real, options, reading)
    names = {name for name, kind in options.types.items() if kind == "text" or digits_of(kind)}
    is_rounded = rounded_cell(texts := pa.array(long, TEXT), numbers := texts.cast(pa.float64()))
    differs = pc.not_equal(texts, numbers.cast(TEXT))
    is_inexact = any(_float_or_digits(x) == x for x in texts.filter(differs).to_pylist())
    if is_inexact or (names and long):
        exact = _parse(text, _float_or_digits, options, Reading(guesses=dict(reading.guesses)))
        for at, new in enumerate(exact.columns if exact.rows == cells.rows else ()):
            if new.name in names:
                cells.columns[at] = new
            elif new != (old := cells.columns[at]) and (
                is_rounded or _distinct(new) > _distinct(old)
            ):
                reading.warnings.append(
                    f"Column {quoted(new.name)} was rounded to about 16 digits. To keep all of "
                    "them, set the column type to text or decimal."
                )
    if "text" in options.types.values() and _TRAILING_ZERO.search(text):
        exact = _parse(text, _float_or_spelling, options, Reading(guesses=dict(reading.guesses)))
        for at, new in enumerate(exact.columns if exact.rows == cells.rows else ()):
            if options.types.get(new.name) == "text" and new != cells.columns[at]:
                cells.columns[at] = new
                reading.irregularity = "its numbers have trailing zeros"
    return cells


def _distinct(column: Column) -> int:
    return sum(len(x.drop_null().unique()) for x in (column.texts, column.values) if x is not None)


def _float_or_digits(text: str) -> float | str:
    return float(text) if Decimal(repr(float(text))) == Decimal(text) else text


def _float_or_spelling(text: str) -> float | str:
    return text if _TRAILING_ZERO.search(text) else _float_or_digits(text)


def _decoder(real: Any, options: Options, reading: Reading) -> Callable[[str], Any]:
    """Return a JSON parser that reports each key that has several values in one object."""
    repeated = set[str]()

    def to_object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        result = dict(pairs)
        if len(result) == len(pairs):
            return result
        for key, value in pairs:
            if key not in repeated and value is not result[key] and value != result[key]:
                repeated.add(key)
                seen = f"An object repeats the key {quoted(key)} with another value"
                report_misfit(reading, options, seen, "only the last was read", lambda: None)
        return result

    return json.JSONDecoder(parse_float=real, object_pairs_hook=to_object).decode


def _parse(text: str, real: Any, options: Options, reading: Reading) -> Cells:
    if not text.strip():
        return _cells([], options, reading)
    decode = _decoder(real, options, reading)
    try:
        if reading.guesses["format"] != "jsonl" or text.lstrip().startswith("["):
            reading.guesses["format"] = "json"
            try:
                return _cells(decode(text), options, reading)
            except json.JSONDecodeError as error:
                if error.msg != "Extra data" or text.lstrip()[0] != "{":
                    raise TableError(
                        f"invalid JSON at line {error.lineno}, column {error.colno} "
                        f"({error.msg}). Fix the file."
                    ) from None
        reading.guesses["format"] = "jsonl"
        lines = dict(_lines(text, decode, options, reading))
        if not lines:
            raise TableError("no line contains a JSON object; expected one object per line.")
        return cells_of_objects(list(lines.values()), list(lines), options, reading)
    except (RecursionError, ValueError) as error:  # a number of thousands of digits
        raise TableError(
            f"it is too deeply nested or too long ({error}); expected {_SHAPES}."
        ) from None


def _lines(text: str, decode: Any, options: Options, reading: Reading) -> Iterator[tuple[int, Any]]:
    broken: list[int] = []
    first: dict[int, list[str]] = {}
    for number, line in enumerate(text.split("\n" if "\n" in text else "\r"), 1):
        if line.strip():
            try:
                row = decode(line)
            except json.JSONDecodeError:
                row = None
            if isinstance(row, dict):
                yield number, row
            else:
                broken.append(number)
                first |= {number: [line]} if len(first) < 5 else {}
    if broken:
        more = f"(and {len(broken) - 1:,} more lines are not either)" if broken[1:] else ""
        reading.irregularity = "some of its lines are invalid"
        rows = partial(file_rows, first, ["line"], count=len(broken))
        report_misfit(
            reading, options, f"Line {broken[0]} is not a JSON object{more}", "skipped", rows
        )


def _cells(value: Any, options: Options, reading: Reading) -> Cells:
    if isinstance(value, dict) and isinstance(value.get("columns"), list) and "data" in value:
        rows = value["data"]  # pandas's "split"
        if isinstance(rows, list) and all(isinstance(row, list) for row in rows):
            reading.irregularity = "its column names are stored separately from its rows"
            _report_labels(value.get("index"), reading)
            names = [text_of(name) for name in value["columns"]]
            names = unique_names(names + [""] * (max(map(len, rows), default=0) - len(names)))
            value = [dict(zip(names, row, strict=False)) for row in rows]
    if isinstance(value, dict) and value:
        value = _chosen_rows(value, options, reading)
    if value == []:
        reading.irregularity = "it has no rows"
        reading.notes.append("The list of rows is empty, so it has no columns either.")
        return Cells([], ())
    if not isinstance(value, list):
        raise TableError(f"it contains {quoted(json.dumps(value)[:80])}; expected {_SHAPES}.")
    if all(isinstance(row, dict) for row in value):
        return cells_of_objects(value, range(1, len(value) + 1), options, reading)
    reading.irregularity = "its rows are lists"
    if all(isinstance(row, list) for row in value):
        rows = [["" if cell is None else cell for cell in row] for row in value]
        return cells_of(rows, find_header(rows, options, reading), options, reading)
    shape = type(value[0]) if isinstance(value[0], dict | list) else dict
    at = next(at for at, row in enumerate(value) if not isinstance(row, shape))
    raise TableError(f"item {at + 1} of its list is {quoted(value[at])}; expected {_SHAPES}.")


def _report_labels(labels: Any, reading: Reading) -> None:
    """Warn of row labels, unless they only number the rows."""
    if isinstance(labels, list) and any(str(x) != str(at) for at, x in enumerate(labels)):
        reading.warnings.append(
            f"Row labels such as {quoted(labels[-1])} were not read. To keep them, save the table "
            "as a list of rows, with the labels as a column."
        )


def _chosen_rows(value: dict[str, Any], options: Options, reading: Reading) -> Any:
    """Return the configured list of rows, or else the only one, or else the object's rows."""
    tables = dict(sorted(_tables(value), key=lambda each: not each[1][1]))
    likely = [key for key, (path, rows) in tables.items() if rows or ROW_KEYS.issuperset(path)]
    if likely == ["schema.fields", "data"]:  # Table Schema, as pandas writes it
        likely = ["data"]
    reading.sheets = list(tables)
    if not likely and options.sheet not in tables:
        rows = _rows_of(value, reading)
        if rows == [value] and tables:
            reading.warnings.append(
                f"The object was read as one row. If the empty list {listed(reading.sheets)} is "
                'the table, enter its name in "Sheet or table".'
            )
        return rows
    if likely[1:] and not options.sheet:
        raise RefusalError(
            f"it has several lists of rows: {listed(likely)}.",
            *(Remedy(f"Read {quoted(x)}", f"sheet={literal(x)}", {"sheet": x}) for x in likely[:5]),
            field="sheet",
        )
    key = choose(options.sheet, reading.sheets, "list") if options.sheet else likely[0]
    reading.guesses["sheet"] = key
    reading.notes.append(f"The rows were read from {quoted(key)}.")
    reading.arguments["keys"], rows = tables[key]
    return rows


def _tables(value: Mapping[str, Any], above: tuple[str, ...] = ()) -> Iterator[tuple[str, Any]]:
    """Yield the lists of objects nested in an object, as in API responses."""
    for key, item in value.items():
        if isinstance(item, list) and (not item or isinstance(item[0], dict)):
            yield ".".join((*above, key)), ((*above, key), item)
        elif isinstance(item, dict) and len(above) < 3:
            yield from _tables(item, (*above, key))


def _rows_of(value: dict[str, Any], reading: Reading) -> list[Any]:
    """Return the rows of an object of columns, or of one that is a row itself."""
    items = list(value.values())
    if items and all(isinstance(item, dict) for item in items):
        reading.irregularity = "it is an object of objects"
        if all(key.isdigit() for key in items[0]):  # what pandas writes by default
            keys = dict.fromkeys(key for item in items for key in item)
            _report_labels(list(keys), reading)
            return [{name: cells.get(key) for name, cells in value.items()} for key in keys]
        name = unique_names([*{key for row in items for key in row}, "key"])[-1]
        return [{name: key, **row} for key, row in value.items()]
    reading.irregularity = "it is not a list of rows"
    if items and all(isinstance(item, list) for item in items):
        if len(lengths := {len(item) for item in items}) > 1:
            raise TableError(
                f"its lists have between {min(lengths)} and {max(lengths)} items. All columns "
                "must have the same length."
            )
        return [dict(zip(value, row, strict=True)) for row in zip(*items, strict=True)]
    return [value]


def cells_of_objects(
    rows: list[dict[str, Any]], numbers: Sequence[int], options: Options, reading: Reading
) -> Cells:
    flat = [
        flat_row(row) if dict in map(type, row.values()) and not options.keeps_types else row
        for row in rows
    ]
    nested = (row for row, own in zip(rows, flat, strict=True) if own is not row)
    if names := [*dict.fromkeys(x for row in nested for x in row if type(row[x]) is dict)]:
        reading.notes.append(f"Objects in {listed(names)} were flattened; {KEEP_TYPES} keeps them.")
    keys = list(dict.fromkeys(key for row in flat for key in row))
    objects = {key[:at] for key in keys for at, mark in enumerate(key) if mark == "."}
    keys = [x for x in keys if x not in objects or any(row.get(x) is not None for row in flat)]
    if not 0 < len(keys) <= MAX_COLUMNS:
        raise TableError(f"its rows have {len(keys):,} keys; expected 1 to {MAX_COLUMNS:,}.")
    columns = [
        column_of(name, [row.get(key) for row in flat], is_exact=True)
        for key, name in zip(keys, unique_names(keys), strict=True)
    ]
    return Cells(columns, numbers, decimal=".")


def read_database(path: Path, options: Options, reading: Reading) -> Cells:
    """Read the configured table or view of a SQLite file, or else its first table.

    Raises:
        TableError: It has no such table, or is damaged.
    """
    try:
        with opened(path, access="ro") as database:
            listing = database.execute(
                "SELECT name FROM sqlite_master WHERE type IN ('table', 'view') "
                "AND name NOT LIKE 'sqlite!_%' ESCAPE '!' AND name != 'vgd_message_ids' "
                "ORDER BY type, rowid"
            )
            reading.sheets = [name for (name,) in listing]
            if not reading.sheets:
                raise TableError("the database has no tables.")
            table = choose(options.sheet or reading.sheets[0], reading.sheets, "table")
            query = f"SELECT * FROM {sql_name(table)}"  # noqa: S608 - the name is quoted
            cursor = database.execute(query)
            rows = cursor.fetchmany(options.most_rows) if options.most_rows else cursor.fetchall()
            reading.is_cut = cursor.fetchone() is not None
            names = unique_names([column[0] for column in cursor.description])
            declared = dict(
                database.execute("SELECT name, type FROM pragma_table_xinfo(?)", [table])
            )
    except sqlite3.Error as error:
        raise TableError(
            f"SQLite reported an error ({error}). Check that the database file is complete."
        ) from None
    reading.guesses["sheet"], reading.arguments["query"] = table, query
    if not options.sheet and reading.sheets[1:]:
        reading.sheet_choice = f"1 of {len(reading.sheets):,} tables ({quoted(table)})"
        reading.notes.append(
            f"Table {quoted(table)} was read. Other tables: {listed(reading.sheets[1:])}."
        )
    by_column = zip(*rows, strict=True) if rows else [()] * len(names)
    columns = [column_of(*each, is_exact=True) for each in zip(names, by_column, strict=True)]
    _apply_declared_types(columns, declared, len(rows), options, reading)
    return Cells(columns, range(1, len(rows) + 1), decimal=".")


def _apply_declared_types(
    columns: list[Column], declared: dict[str, str], height: int, options: Options, reading: Reading
) -> None:
    """Convert columns of `height` rows to their declared types, which SQLite does not enforce."""
    changed = []
    for column in columns:
        stored = declared.get(column.name, "").upper()
        kind = next((kind for word, kind in _DECLARED.items() if word in stored), None)
        column.is_text = kind is None or stored.startswith(("BLOB", "BOOL", "DECIMAL", "NUMERIC"))
        if re.match(r"(DECIMAL|NUMERIC) *\(\d+, *[1-9]", stored):
            with suppress(pa.ArrowInvalid):  # SQLite stores 5.00 as an integer
                column.values = column.values and column.values.cast(kind)
        exact = None if column.name in options.types else _exact_type(stored)
        if stored == "INTERVAL" and column.values is not None:
            _read_seconds(column, options, reading)
        elif exact and not options.keeps_types:
            changed.append(column.name)
        elif exact and not _convert_exactly(column, exact):
            reading.warnings.append(
                f"Column {quoted(column.name)} is declared as {stored}, but not all its values fit "
                "that type, so they were read as they are stored."
            )
        if kind and column.texts is not None and column.texts.null_count == height:
            column.values = column.values or pa.chunked_array([pa.nulls(height, kind)])
        is_declared_text = not kind and re.search("CHAR|CLOB|TEXT", stored)
        is_empty = column.values is None and getattr(column.texts, "null_count", -1) == height
        if is_declared_text and is_empty:
            reading.empty_texts.add(column.name)
    if changed:
        reading.notes.append(
            f"The declared type (DECIMAL, BOOLEAN or DATE) of {listed(changed, 50)} was not kept. "
            f"To keep it, turn on {KEEP_TYPES}."
        )


def _read_seconds(column: Column, options: Options, reading: Reading) -> None:
    """Convert the durations that the sql node has stored, if asked to."""
    kind = options.types.get(column.name, "duration" if options.keeps_types else "")
    if kind == "duration" and column.values is not None:
        microseconds = pc.round(pc.multiply(column.values.cast(pa.float64(), safe=False), 1e6))
        column.values = microseconds.cast(pa.int64()).cast(pa.duration("us"))
        column.objects, reading.irregularity = None, "it has durations in seconds"
    elif not kind:
        reading.notes.append(
            f"Column {quoted(column.name)} is INTERVAL, and was read as numbers of seconds, but "
            "formulas take numbers for days. Set the column type to duration or number."
        )


def _exact_type(declared: str) -> Any:
    """Return the Arrow type of a declared type that SQLite stores as another one, or None."""
    if match := re.fullmatch(
        r"(?:DECIMAL(?: REAL)?|NUMERIC) *\( *(\d+) *(?:, *(\d+) *)?\)", declared
    ):
        precision, scale = int(match[1]), int(match[2] or 0)
        return pa.decimal128(precision, scale) if max(scale, 1) <= precision <= 38 else None
    return {"BOOL": pa.bool_(), "BOOLEAN": pa.bool_(), "DATE": pa.date32()}.get(declared)


def _convert_exactly(column: Column, kind: Any) -> bool:
    """Convert a column if all its values fit the type, which SQLite does not enforce."""
    cells = column.objects or ()
    try:
        if kind == pa.date32():
            values = pa.array([None if x == "" else x for x in cells], TEXT).cast(kind)
        elif kind == pa.bool_():
            values = pa.array([{None: None, 0: False, 1: True}[x] for x in cells], kind)
        elif {*map(type, cells)} <= {int, float, type(None)}:
            values = pa.array([None if x is None else Decimal(repr(x)) for x in cells], kind)
        else:
            return False
    except pa.ArrowException, KeyError, TypeError:
        return False
    column.values, column.texts, column.objects = pa.chunked_array([values]), None, None
    return True
