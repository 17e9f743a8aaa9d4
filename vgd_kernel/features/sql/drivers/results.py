"""Converts query results to rows, DataFrames or Arrow tables.

A NULL never changes the other values of its column. Results are also serialized here for transfer
from a sandbox.
"""

import math
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from itertools import repeat, takewhile
from typing import Any
from uuid import UUID

from vgd_kernel.features.sql.model import Database, Result, SqlError
from vgd_kernel.features.tables.json_columns import Documents, note_of
from vgd_kernel.features.tables.stored_times import fits_float
from vgd_kernel.toolkit.python.garbage import without_collector

_PLAIN = frozenset({int, float, str, bytes, bool, type(None), datetime})

WIDER_TYPES = "These columns have a wider type than their source: "
ZONE_NAMES = "The database stores no time zone names: "
_GUESSED_ZONE = ZONE_NAMES + 'that of "{}" depends on the rows. Set it with "dates and text".'
_IN_UTC = 'Column "{}" has UTC offsets of several time zones, so it is returned in UTC.'
_UNSCALED = "Without a declared scale, the type depends on the values: "

_UNCOMPARED = re.compile(
    r"int64|double|null|timestamp(?!\[m?s)|duration\[[un]s|.*(string|binary|interval|<.*:)"
)
"""Arrow types that every engine keeps, or whose changes have their own warnings."""

NANOSECONDS = re.compile(r":\d\d\.\d{6}0*[1-9]")

_AS_TEXT = "JSON text, not as lists and objects. Parse it in the next step."
_NO_ARROW_TYPE = 'Column "{}" is returned as JSON text, since no Arrow type fits its documents.'
_USE_ARROW = "Set Result to an Arrow table to keep its type."
_PLAIN_ITEMS = {"ARRAY OF DATE": "text", "ARRAY OF TIME": "text", "ARRAY OF INTERVAL": "seconds"}
_ROUNDED = 'Column "{}" has more digits than a float. Use a DataFrame and Exact decimals.'
_TOO_LONG = "decimals, because a value has more digits than a float. For the same type every time, "
_USE_EXACT = "turn on Exact decimals (exact_decimals=True)."
_NO_SCALE = (
    "decimals with 9 places, because it has neither values nor a declared scale. For the same "
    "type every time, CAST it, for example AS DECIMAL(38, 2)."
)
_CHANGES = {
    "MONTHS": "has months, which become 30 days each (a year, 360 or 365)",
    "TIME OFFSET": "has times of day with UTC offsets, which are dropped",
    "NANOSECONDS": "has nanoseconds, which are dropped",
    "INFINITY": "has infinite dates, which become the earliest or latest date",
    "JSON STRING": 'has JSON strings such as "1", which lose their quotes and so their type',
    "JSON DECIMAL": "has JSON numbers with more digits than a float",
}
"""Type markers that a driver reports for columns whose values it has changed."""

_DIFFERENCES = {
    ("mysql", "BOOLEAN"): "0 or 1, because this server has no booleans. Convert it afterward.",
    ("mysql", "FLOAT"): "a number with only 6 digits. CAST it AS DOUBLE for all of them.",
    ("mysql", "TIME"): "a duration (seconds in rows), not a time of day. CAST it AS CHAR for that.",
    ("duckdb", "UUID TEXT"): "text, not as a UUID. CAST it AS TEXT to confirm this.",
    **{(dialect, "JSON"): _AS_TEXT for dialect in ("mysql", "sqlite", "duckdb")},
    ("sqlite", "JSON TEXT"): _AS_TEXT,
}
"""Types that the node writes but cannot restore. Flows rely on these values, so they stay."""


@dataclass(slots=True)
class Fetched:
    """The raw result of a statement.

    Attributes:
        rows: Sequences of values, or an Arrow table.
        changed: The number of rows inserted, updated or deleted.
        is_repeat: It did not run, because its message was written before.
        declared: The declared types of the columns, as far as they are known.
        schema: See `Result`.
        changes: Likewise.
        narrow_types: A server's types, by column, where `declared` has a wider one.
        documents: A server's JSON columns as it has sent them, by position.
    """

    columns: Sequence[str] = ()
    rows: Any = field(default_factory=list)
    changed: int = 0
    is_repeat: bool = False
    declared: Sequence[str] = ()
    warnings: set[str] = field(default_factory=set)
    schema: int = 0
    notes: set[str] = field(default_factory=set)
    narrow_types: Mapping[str, str] = field(default_factory=dict)
    changes: list[int] = field(default_factory=list)
    documents: dict[int, Documents] = field(default_factory=dict)

    def extend(self, other: Fetched) -> None:
        """Add the rows of another run of the same statement."""
        if not len(self.rows):
            self.columns, self.rows, self.declared = other.columns, other.rows, other.declared
            self.narrow_types, self.documents = other.narrow_types, other.documents
        elif isinstance(self.rows, list):
            self.rows += other.rows
            for at, documents in self.documents.items():
                documents.texts.extend(other.documents[at].texts)
        else:
            import pyarrow

            self.rows = pyarrow.concat_tables([self.rows, other.rows], promote_options="permissive")

    def tuples(self) -> list[Any]:
        """Return the rows as sequences, also if DuckDB has returned a table."""
        if hasattr(self.rows, "to_pylist"):
            return [tuple(row.values()) for row in self.rows.to_pylist()]
        return list(self.rows)

    def drop_noise(self, positions: Sequence[int]) -> None:
        """Remove the binary noise from some columns, which hold sums."""
        for at in positions:
            if isinstance(self.rows, list):
                self.rows = [(*row[:at], _clean(row[at]), *row[at + 1 :]) for row in self.rows]
            elif str((field := self.rows.field(at)).type) == "double":
                import pyarrow

                cells = pyarrow.array(map(_clean, self.rows[at].to_pylist()), field.type)
                self.rows = self.rows.set_column(at, field, cells)

    def restore_nested_zones(self, incoming: Any) -> None:
        """Give nested times in Arrow rows the zones of the incoming column with that name."""
        zoned = {each.name: each.type for each in incoming if re.search("<.*tz=", str(each.type))}
        for at, own in enumerate(self.rows.schema):
            if own.name in zoned and _shape(own.type) == _shape(zoned[own.name]):
                with suppress(ValueError, NotImplementedError):  # the query changed the values
                    cells = self.rows[at].cast(zoned[own.name])
                    self.rows = self.rows.set_column(at, own.name, cells)

    def packed(self) -> list[Any]:
        """Return it as plain data, to leave a confined worker."""
        rows = _plain_rows(self.rows) if isinstance(self.rows, list) else to_stream(self.rows)
        warnings = [*self.warnings, *map(_ROUNDED.format, self._long_decimals(""))]
        facts = self.changed, self.is_repeat, list(self.declared), warnings, self.schema
        return [list(self.columns), rows, *facts, list(self.notes), self.changes]

    @classmethod
    def unpacked(
        cls,
        columns: Sequence[str],
        rows: Any,
        changed: int,
        is_repeat: bool,
        declared: Sequence[str],
        warnings: Sequence[str],
        schema: int,
        notes: Sequence[str],
        changes: Sequence[int],
    ) -> Fetched:
        """Reverse `packed`."""
        facts = bool(is_repeat), list(map(str, declared)), set(map(str, warnings)), int(schema)
        rest = set(map(str, notes)), dict[str, str](), list(map(int, changes))
        return cls(columns, from_stream(rows), changed, *facts, *rest)

    def _long_decimals(self, dialect: str) -> Iterator[str]:
        """Yield the columns with fractions that a float would round, apart from quotients."""
        if not isinstance(self.rows, list):
            return
        for at, name in enumerate(_distinct(self.columns)):
            may_be_quotient = dialect == "postgresql" and not re.search(
                r"DECIMAL|\(", "".join(self.declared[at : at + 1])
            )
            scale = _QUOTIENT_SCALE if may_be_quotient else math.inf
            cells = _items(row[at] for row in self.rows)
            decimals = takewhile(lambda cell: type(cell) is Decimal, cells)
            if any(not fits_float(x) and 0 < -x.as_tuple().exponent < scale for x in decimals):
                yield name

    def _columns_of(self, rows: Any, database: Database) -> list[Any]:
        if not isinstance(rows, list):
            return list(rows.columns)
        declared = (database.engine == "sqlite" and self.declared) or [""] * len(self.columns)
        cells = [restored([row[at] for row in rows], type) for at, type in enumerate(declared)]
        cells[: len(self.declared)] = map(_typed_if_empty, cells, self.declared, repeat(database))
        return cells

    def _changed_types(self, shaped: Any, database: Database, warned: set[str]) -> Iterator[str]:
        """Yield the notice about columns that lose their type, and add them to ``warned``."""
        sources_by_name, has_floats = dict(self.narrow_types), False
        for at, name in enumerate(_distinct(self.columns)):
            fetched = "" if isinstance(self.rows, list) else str(self.rows.field(at).type)
            own = (fetched or "".join(self.declared[at : at + 1])).lower()
            has_places = re.match(r"(decimal|numeric).*, ?[1-9]", own)  # unlike sums of integers
            sources = [kind for column, kind in database.source_types if column == name]
            if not sources and has_places:
                sources = [own]
            if not sources or any(map(_UNCOMPARED.match, sources)) or name in warned:
                continue
            column = shaped[at if database.output == "arrow" else name]
            if unit := re.match(r"timestamp(\[m?s)", sources[0]):
                if unit[1] not in str(column.dtype if hasattr(column, "dtype") else column.type):
                    sources_by_name.setdefault(name, sources[0])
                continue
            kind, sources = _type_of(column, fetched), list(map(_type_name, sources))
            if kind not in ("null", *sources):
                sources_by_name.setdefault(name, sources[0])
                has_floats |= bool(has_places) and kind == "float64"
        warned.update(sources_by_name)
        if names := [f'"{name}" (was {source})' for name, source in sources_by_name.items()]:
            advice = _USE_EXACT if has_floats else "convert them in a Python node."
            yield f"{WIDER_TYPES}{', '.join(names)}. For exact types, {advice}"

    def _unscaled(self, database: Database, warned: set[str]) -> Iterator[str]:
        """Yield the notice about stored, or exactly returned, decimals without a scale."""
        types = ("DECIMAL", "NUMERIC") if database.exact_decimals else ("DECIMAL",)
        pairs = zip(_distinct(self.columns), self.declared, strict=False)
        if names := [f'"{x}"' for x, type in pairs if type in types and x not in warned]:
            yield f"{_UNSCALED}{', '.join(names)}. CAST them, as in DECIMAL(38, 2)."

    def result(self, database: Database) -> Result:
        """Return it in the shape that the node asks for."""
        if database.output == "rows" and not (self.columns or len(self.rows)):  # as after INSERT
            facts = self.changed, False, self.is_repeat, sorted(self.warnings), self.schema
            return Result([], [], 0, *facts, notes=sorted(self.notes), changes=self.changes)
        is_cut = len(self.rows) > database.max_rows
        rows = self.rows[: database.max_rows] if is_cut else self.rows
        columns = _distinct(self.columns)
        shaped: Any
        as_text: set[int] = set()
        if database.output == "rows":
            with without_collector():  # so many new dicts would start scans of the whole process
                plain_rows = rows if database.engine == "sqlite" else _plain_rows(rows)
                shaped = [dict(zip(columns, row, strict=True)) for row in plain_rows]
        elif database.output == "arrow":
            shaped = rows
            if isinstance(rows, list):
                cells = self._columns_of(rows, database)
                as_text = {at for at in self.documents if not _has_arrow_type(cells[at])}
                for at in as_text:
                    cells[at] = self.documents[at].texts[: len(rows)]
                shaped = _arrow(columns, cells)
        else:
            cells = self._columns_of(rows, database)
            shaped = frame_of(columns, cells, plain, exact_decimals=database.exact_decimals)
            if database.zone:
                for name in shaped.select_dtypes("datetimetz"):
                    shaped[name] = shaped[name].dt.tz_convert(database.zone)
        json_notes = self._json_notes(shaped, as_text) if self.documents and not is_cut else {}
        text_columns = [columns[at] for at in sorted(as_text)]
        losses = [x for x in self._losses(shaped, database) if x[0] not in text_columns]
        losses += ((name, _NO_ARROW_TYPE.format(name)) for name in text_columns)
        other_types = dict(self._other_types(shaped, database))
        notes, warned = sorted(self.notes), {*dict(losses), *other_types}
        if database.engine == "sqlite" and database.output == "dataframe" and not database.zone:
            for name, is_mixed in _guessed_zones(shaped, rows):
                warned.add(name)
                if is_mixed:
                    losses.append((name, _IN_UTC.format(name)))
                else:
                    notes.append(_GUESSED_ZONE.format(name))
        if database.output != "rows":
            notes += self._changed_types(shaped, database, warned)
            notes += self._unscaled(database, warned)
        return Result(
            columns,
            shaped,
            len(rows),
            self.changed,
            is_cut,
            self.is_repeat,
            warnings=[*sorted(self.warnings), *(text for _, text in losses)],
            schema=self.schema,
            type_warnings=[f'Column "{x}" is returned as {to}' for x, to in other_types.items()],
            notes=notes,
            changes=self.changes,
            declared=self.declared,
            json_notes=json_notes,
            json_warnings=[text for name, text in losses if name in json_notes],
        )

    def _json_notes(self, shaped: Any, as_text: set[int]) -> dict[str, dict[str, str]]:
        return {
            name: note_of(shaped, name, self.documents[at], is_text=at in as_text)
            for at, name in enumerate(_distinct(self.columns))
            if at in self.documents and self.documents[at].are_documents()
        }

    def _losses(self, shaped: Any, database: Database) -> Iterator[tuple[str, str]]:
        """Yield the columns whose values the conversion has changed, each with its warning."""
        if not len(self.rows):
            return
        if database.output != "arrow":
            for name in self._long_decimals(database.dialect):
                if database.output == "rows" or any(
                    isinstance(x, float) for x in _items(shaped[name])
                ):
                    yield name, _ROUNDED.format(name)
        is_parsed = database.engine == "sqlite" and database.output != "rows"
        for at, type in enumerate(self.declared[: len(self.columns)]):
            is_time = is_parsed and "TIME" in type.upper()
            if is_time and any(NANOSECONDS.search(str(row[at])) for row in self.rows):
                type = "NANOSECONDS"
            if type in _CHANGES:
                name = _distinct(self.columns)[at]
                yield name, f'Column "{name}" {_CHANGES[type]}. To keep them, CAST it AS TEXT.'

    def _other_types(self, shaped: Any, database: Database) -> Iterator[tuple[str, str]]:
        """Yield the columns that are returned as another type, each with that type and advice."""
        if database.output == "dataframe":
            yield from _unstable_types(shaped, self.declared, database)
        for at, type in enumerate(self.declared[: len(self.columns)]):
            if len(self.rows) and (text := _DIFFERENCES.get((database.dialect, type.upper()))):
                yield _distinct(self.columns)[at], text


def _guessed_zones(frame: Any, rows: Sequence[Sequence[Any]]) -> Iterator[tuple[str, bool]]:
    """Yield the columns whose zone comes from SQLite's offsets, and whether none fits."""
    for at, (name, dtype) in enumerate(frame.dtypes.items()):
        if (zone := getattr(dtype, "tz", None)) is None:
            continue
        texts = (str(row[at]) for row in rows if row[at])
        yield name, zone is UTC and not all(text.endswith(("Z", "+00:00")) for text in texts)


def _type_name(kind: Any) -> str:
    """Return one spelling for a type of Arrow, pandas or SQL."""
    name = re.sub(r"(?<!duration)\[.*|128| real| |extension<arrow\.|>", "", str(kind).lower())
    aliases = {"float": "float32", "double": "float64", "boolean": "bool"}
    return aliases.get(name, name.replace("numeric", "decimal"))


def _type_of(column: Any, fetched: str) -> str:
    """Return the type that a result's column is written with; objects keep a fetched Arrow type."""
    import pyarrow

    kind = _type_name(column.dtype if hasattr(column, "dtype") else column.type)
    if kind != "object" or fetched:
        return _type_name(fetched) if kind == "object" else kind
    first = next((cell for cell in column if cell is not None), None)
    if first is None:
        from vgd_kernel.features.tables.pandas_helpers.arrow_columns import as_declared, to_arrow

        return _type_name(to_arrow(as_declared(column.to_frame())).schema.types[0])
    if type(first) is Decimal:
        return f"decimal(38,{str(first.as_tuple().exponent).lstrip('-')})"
    return _type_name(pyarrow.infer_type([first]))


def _shape(kind: Any) -> Any:
    """Return what DuckDB keeps of an Arrow type, for comparison."""
    if kind.num_fields:
        fields = map(kind.field, range(kind.num_fields))
        return [(x.name if str(kind).startswith("struct") else "", _shape(x.type)) for x in fields]
    return "zoned" if getattr(kind, "tz", None) else str(kind).removeprefix("large_")


def _unstable_types(
    frame: Any, declared: Sequence[str], database: Database
) -> Iterator[tuple[str, str]]:
    """Yield each column that loses its type, or would have another in other rows."""
    for name, kind in zip(frame, declared, strict=False):
        if items := _PLAIN_ITEMS.get(kind):
            yield name, f"lists of {items}. {_USE_ARROW}"
    if database.exact_decimals:
        for at, (name, column) in enumerate(frame.items()):
            if "DECIMAL" in declared[at : at + 1] and not column.count():
                yield name, _NO_SCALE
        return
    for name, column in frame.items():
        cells = column if column.dtype == object else ()
        first = next((cell for cell in cells if cell is not None), None)
        if type(first) is Decimal:
            yield name, f"{_TOO_LONG}{_USE_EXACT}"


def plain(value: Any) -> Any:
    """Return a value as messages carry it, between workers too."""
    if type(value) in _PLAIN:
        return value
    if isinstance(value, Decimal):
        return int(value) if value.as_tuple().exponent == 0 else float(value)
    if isinstance(value, (date, time)):
        return value.isoformat()
    if isinstance(value, timedelta):
        return value.total_seconds()
    if isinstance(value, (list, tuple)):
        return [plain(item) for item in value]
    if isinstance(value, Mapping):
        return {str(key): plain(item) for key, item in value.items()}
    return bytes(value) if isinstance(value, (memoryview, bytearray)) else str(value)


def _items(cells: Iterable[Any]) -> Iterator[Any]:
    """Yield the values of cells and of the arrays among them, apart from NULL."""
    for cell in (cell for cell in cells if cell is not None):
        yield from _items(cell) if type(cell) is list else [cell]


def _clean(total: Any) -> Any:
    """Return 26.1 for 26.099999999999998; a sum that is near no short decimal stays as it is."""
    if type(total) is not float or not 0 < abs(total) < 1e13:
        return total
    last_bit = 1 / total.as_integer_ratio()[1]  # after cancellation, that of the larger terms
    noise = max(abs(total) * 2e-11, min(last_bit * 64, 1e-9))
    for places in (2, 4, 6):
        rounded = round(total, places)
        limit = max(10.0 ** -(places + 3), 4 * math.ulp(total))
        if abs(rounded - total) <= min(noise, limit):
            return rounded + 0.0
        noise /= 30
    return total


def _plain_rows(rows: Sequence[Sequence[Any]]) -> list[Any]:
    is_plain = _PLAIN.issuperset
    return [tuple(row if is_plain(map(type, row)) else map(plain, row)) for row in rows]


def _distinct(columns: Sequence[str]) -> list[str]:
    """Number duplicate column names, as from a join, so that no value is lost."""
    names: dict[str, None] = {}
    for column in columns:
        name, number = column, 0
        while name in names or (number and name in columns):
            number += 1
            name = f"{column}_{number}"
        names[name] = None
    return list(names)


def _has_arrow_type(cells: list[Any]) -> bool:
    import pyarrow

    from vgd_kernel.features.tables.pandas_helpers.arrow_columns import mixes_booleans

    try:
        kind = str(pyarrow.array(cells).type)
    except pyarrow.ArrowException, OverflowError, TypeError:
        return False
    return not ("double" in kind and mixes_booleans(cells))


def _arrow(columns: Sequence[str], cells: Sequence[list[Any]]) -> Any:
    import pyarrow

    from vgd_kernel.features.tables.pandas_helpers.arrow_columns import offsets_as_text

    arrays = {}
    for name, column in zip(columns, cells, strict=True):
        try:
            is_list = isinstance(column, list)
            arrays[name] = pyarrow.array(offsets_as_text(column) or column) if is_list else column
        except (pyarrow.ArrowException, OverflowError) as error:
            raise SqlError(
                f"Column {name} cannot be converted to a single Arrow type ({error}). CAST it in "
                "the query."
            ) from None
    return pyarrow.table(arrays)


def to_stream(table: Any) -> Any:
    """Serialize an Arrow table for transfer to or from a sandbox; pass other data through."""
    if not hasattr(table, "schema"):
        return table
    import pyarrow

    sink = pyarrow.BufferOutputStream()
    with pyarrow.ipc.new_stream(sink, table.schema) as writer:
        writer.write_table(table)
    return sink.getvalue().to_pybytes()


def from_stream(data: Any) -> Any:
    """Reverse `to_stream`."""
    if not isinstance(data, bytes):
        return data
    import pyarrow

    table = pyarrow.ipc.open_stream(data).read_all()
    table.validate(full=True)
    return table


_QUOTIENT_SCALE = 12
"""PostgreSQL gives averages and quotients this many decimal places, or more."""

_NATIVE_TYPES = frozenset({int, float, str, bytes, bool, date, datetime, time, timedelta, Decimal})
_SAMPLES = {
    r"\w*INT(EGER|\d)?( ?\(\d+\))?$": 1, "DOUBLE|REAL|FLOAT": 0.5, "BOOLEAN$": True,
    r"TEXT|CLOB|N?(VAR)?CHAR|JSON( TEXT)?$": "", "BYTEA|BLOB": b"", "UUID$": UUID(int=0),
    "DATE$": date(2000, 1, 1), "(TIMESTAMP|DATETIME)$": datetime.fromisoformat("2000-01-01"),
    "TIMESTAMPTZ": datetime(2000, 1, 1, tzinfo=UTC), "TIME$": time(), "INTERVAL$": timedelta(),
}  # fmt: skip
"""A value of each declared type. A column without values gets the type that this one would get."""

_MYSQL_SAMPLES = {"BOOLEAN": 1, "TIME": timedelta()}
_DECIMAL = re.compile(r"(?:DECIMAL|NUMERIC)\D*\d+, ?([12]?\d|3[0-8])\)|DECIMAL$")
ARRAY_OF = "ARRAY OF "
_PARSERS: dict[str, Callable[[Any], Any]] = {
    "DATE": date.fromisoformat,
    "TIME": time.fromisoformat,
    **dict.fromkeys(("DATETIME", "TIMESTAMP", "TIMESTAMPTZ"), datetime.fromisoformat),
    "INTERVAL": lambda seconds: timedelta(seconds=seconds),
    "BOOLEAN": {0: False, 1: True}.__getitem__,
}


def restored(cells: list[Any], declared: str) -> list[Any]:
    """Convert a SQLite column to its declared type, unless some value does not fit."""
    parse = _PARSERS.get(declared.upper())
    if match := re.fullmatch(
        r"(?i)(?:DECIMAL|DECIMAL REAL|NUMERIC)\s*\(\d+,\s*(\d\d?)\)", declared
    ):
        zero = Decimal(0).scaleb(-int(match[1]))
        parse = lambda number: Decimal(repr(number)) + zero  # noqa: E731 - as the other parsers
    try:
        return [None if cell is None else parse(cell) for cell in cells] if parse else cells
    except ValueError, TypeError, LookupError, ArithmeticError:
        return cells


def _sample(declared: str, database: Database) -> Any:
    """Return a value of a declared type, or None if the type is unknown."""
    if declared.startswith(ARRAY_OF):
        item = _sample(declared.removeprefix(ARRAY_OF), database)
        return None if item is None else [item]
    if match := _DECIMAL.match(declared):
        return Decimal(0).scaleb(-int(match[1] or 9))  # without a scale, only values have one
    if database.dialect == "mysql" and declared in _MYSQL_SAMPLES:
        return _MYSQL_SAMPLES[declared]
    return next((value for start, value in _SAMPLES.items() if re.match(start, declared)), None)


def _typed_if_empty(cells: list[Any], declared: str, database: Database) -> Any:
    """Give an all-NULL column its declared type, so that the type does not depend on the data."""
    if any(cell is not None for cell in cells):
        return cells
    if (sample := _sample(declared.upper(), database)) is None:
        return cells
    import pyarrow

    if database.output == "arrow":
        kind = pyarrow.array([sample]).type
    else:
        from vgd_kernel.features.tables.pandas_helpers.arrow_columns import to_arrow

        frame = _series([sample], plain, database.exact_decimals).to_frame("sample")
        [kind] = to_arrow(frame).schema.types
    if zone := declared.partition("TIMESTAMPTZ ")[2]:  # that of the session
        kind = pyarrow.timestamp("us", zone)
        kind = pyarrow.list_(kind) if declared.startswith(ARRAY_OF) else kind
    return pyarrow.nulls(len(cells), kind)


def frame_of(
    names: Sequence[str],
    columns: Sequence[Any],
    plain: Callable[[Any], Any],
    *,
    exact_decimals: bool,
) -> Any:
    """Return lists or Arrow arrays as a DataFrame; ``plain`` converts values of unusual types."""
    import pandas as pd
    import pyarrow
    from pyarrow import types

    from vgd_kernel.features.tables.pandas_helpers import arrow_columns

    series = {}
    for name, column in zip(names, columns, strict=True):
        if isinstance(column, list):
            series[name] = _series(column, plain, exact_decimals)
        elif types.is_decimal(column.type) and column.null_count == len(column):
            dtype: Any = "Int64"
            if column.type.scale:
                dtype = object if exact_decimals else float
            series[name] = pd.Series([None] * len(column), dtype=dtype)
        elif types.is_decimal(column.type):
            cells = column.to_pylist()  # DuckDB divides in floats, so all digits are data
            series[name] = _series(cells, plain, exact_decimals or not all(map(fits_float, cells)))
        elif types.is_interval(column.type) and not any(x and x.months for x in column.to_pylist()):
            spans = [x and timedelta(x.days, 0, x.nanoseconds // 1000) for x in column.to_pylist()]
            series[name] = pd.Series(spans, dtype="timedelta64[us]")
        elif column.null_count and (types.is_integer(column.type) or types.is_boolean(column.type)):
            series[name] = arrow_columns.from_arrow(pyarrow.table({name: column}))[name]
        elif column.type == pyarrow.time64("ns"):  # Python's times have no nanoseconds
            series[name] = pd.Series(pd.arrays.ArrowExtensionArray(column))
        elif arrow_columns.has_far_dates(column):
            raise SqlError(f'Column "{name}" has dates outside years 1 to 9999. CAST it AS TEXT.')
        elif types.is_nested(column.type):  # in the form that `as_declared` recognizes
            series[name] = pd.Series(arrow_columns.object_cells(column), dtype=object)
        elif types.is_dictionary(column.type):  # Arrow 18 cannot convert DuckDB's unsigned codes
            kind = pyarrow.dictionary(pyarrow.int32(), column.type.value_type, column.type.ordered)
            series[name] = column.cast(kind).to_pandas(use_threads=False)
        else:
            series[name] = column.to_pandas(use_threads=False, integer_object_nulls=True)
    arrays = zip(names, columns, strict=True)
    kinds = {name: each.type for name, each in arrays if not isinstance(each, list)}
    return arrow_columns.noting_types(pd.DataFrame(series), kinds)


def _series(cells: list[Any], plain: Callable[[Any], Any], exact_decimals: bool) -> Any:
    import pandas as pd

    present = [cell for cell in cells if cell is not None]
    kinds, has_nulls = set(map(type, present)), len(present) < len(cells)
    dtype: Any = None
    if not kinds <= _NATIVE_TYPES:
        are_decimals = (type(item) is Decimal and not item.is_infinite() for item in _items(cells))
        cells = cells if exact_decimals and all(are_decimals) else list(map(plain, cells))
    elif kinds == {Decimal}:
        return _decimal_series(cells, present, plain, exact_decimals)
    elif kinds == {int}:
        is_int64 = min(present) >= -(2**63) and max(present) < 2**63
        dtype = object
        if is_int64:
            dtype = "Int64" if has_nulls else "int64"
    elif kinds == {bool} and has_nulls:
        dtype = "boolean"
    elif kinds == {int, float} and any(float(cell) != cell for cell in present):
        dtype = object
    elif kinds == {datetime}:
        return _datetime_series(cells, present)
    return pd.Series(cells, dtype=dtype)


def _decimal_series(
    cells: list[Any], present: list[Any], plain: Callable[[Any], Any], exact_decimals: bool
) -> Any:
    """Return decimals as integers or floats where that loses nothing; ``present`` has no NULLs."""
    import pandas as pd

    is_whole = all(cell.as_tuple().exponent == 0 for cell in present)  # as sums of integers are
    if is_whole and (not exact_decimals or -(2**63) <= min(present) <= max(present) < 2**63):
        return _series(list(map(plain, cells)), plain, exact_decimals)
    # a quotient has more digits than a float, but they are not data
    if not exact_decimals and all(
        fits_float(cell) or cell.as_tuple().exponent <= -_QUOTIENT_SCALE for cell in present
    ):
        return pd.Series(cells, dtype=float)
    return pd.Series(cells)


def _datetime_series(cells: list[Any], present: list[Any]) -> Any:
    """Return timestamps in one time zone, unless only some have one; ``present`` has no NULLs."""
    import pandas as pd

    from vgd_kernel.features.tables.pandas_helpers.times import zone_of

    dtype: Any = None
    zones = {cell.tzinfo for cell in present}
    if len(zones) > 1 and None not in zones:
        moments = [cell.astimezone(UTC) for cell in present]
        clocks = pd.Series([cell.replace(tzinfo=None) for cell in present], dtype="M8[us]")
        zone = zone_of(pd.Series(moments, dtype="datetime64[us, UTC]"), clocks) or UTC
        cells, zones = [cell and cell.astimezone(zone) for cell in cells], {zone}
    if len(zones) == 1:
        dtype = pd.DatetimeTZDtype("us", zone) if (zone := zones.pop()) else "datetime64[us]"
    return pd.Series(cells, dtype=dtype)
