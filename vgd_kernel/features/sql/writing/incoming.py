"""Converts a message's tables and parameters to SQL types and values that a database can load."""

import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, time, timedelta
from typing import Any, NamedTuple
from uuid import UUID

from vgd_kernel.features.sql.drivers.results import WIDER_TYPES, ZONE_NAMES, plain
from vgd_kernel.features.sql.model import Arguments, Database, SqlError
from vgd_kernel.features.sql.statements.splitting import Script, scalar
from vgd_kernel.features.tables.json_columns import Documents, as_texts, documents_in
from vgd_kernel.features.tables.json_columns import as_json as as_json
from vgd_kernel.features.tables.steps.frames import to_eager
from vgd_kernel.features.tables.stored_times import fits_float
from vgd_kernel.model.errors import MessageError
from vgd_kernel.toolkit.values.table_values import json_losses, native_value

_TYPES = {
    "bool": "BOOLEAN", "int": "BIGINT", "uint": "BIGINT", "float": "DOUBLE PRECISION",
    "double": "DOUBLE PRECISION", "date": "DATE", "timestamp": "TIMESTAMP", "time": "TIME",
    "duration": "INTERVAL", "binary": "BYTEA", "large_binary": "BYTEA",
    "fixed_size_binary": "BYTEA",
}  # fmt: skip
"""Maps prefixes of Arrow type names to SQL types; the first match wins."""

_PLAIN_TYPES = {
    bool: "BOOLEAN", int: "BIGINT", float: "DOUBLE PRECISION", str: "TEXT", type(None): "TEXT",
}  # fmt: skip

NUMERIC = re.compile(r"(?i)\w*INT(EGER)?\b|DECIMAL|NUMERIC|DOUBLE|FLOAT|REAL")
TEMPORAL = re.compile(r"(?i)DATE|TIMESTAMP")
TIME_OF_DAY = re.compile(r"(?i)TIME(\(\d\)|_NS)?( WITHOUT.*)?$")
SETS_ZONE = re.compile(r"(?i)\bSET\s+(\w+\s+)?TIME\s*ZONE\b")
_NESTED_ZONE = re.compile(r"<.*tz=(?!UTC|Etc/UTC|\+00:00)")

WIDEN = 'Change the stored column to DECIMAL or DOUBLE. For a new table, set types in "read table".'
NO_ORDER = "loses the order of its categories in SQL. Filter or sort by it before this node."
SHARED_KEYS = (
    'The objects in column "{}" have different keys, and DuckDB gives each all of them, as NULL. '
    "To keep them, create a JSON column first, and fill it with Write to table or placeholders."
)
_KEEP_TIME = 'Store it as TIMESTAMP, or keep only the day with "dates and text".'
NO_NANOSECONDS = "loses its nanoseconds in this database. Convert it to text first."
DROPS_NESTED_ZONE = (
    'Column "{}" has nested times, whose time zone DuckDB does not keep, so a time may fall on '
    "another day. Convert them to text first, or give them a column of their own."
)

_PARSE = 'Convert it first with "dates and text".'
_CONVERT = 'Store it as TEXT, or convert it with "clean table".'


class Incoming(NamedTuple):
    """A table from a message.

    Attributes:
        columns: Maps column names to SQL types.
        data: An Arrow table for DuckDB, else rows; or the error if an optional one is invalid.
        is_optional: It is a list within an object, which may be meant as a parameter; a stored
            table with its name takes precedence.
        mentions: For a server, `Script.names` of the script that reads it.
        uneven: For DuckDB, the JSON of the columns whose objects have different keys.
        losses: Warnings about what any use of the table loses, such as nanoseconds.
        nested_losses: Warnings by column, which apply if its nested values are used or stored.
        notes: The types that a new stored table would change.
        source_types: Maps column names to Arrow types; empty for rows, which declare none.
        primary_key: The key columns of a table that is created for it.
        destination: If it is staged for an upsert, the quoted table in which it will be stored.
        documents: The JSON columns whose cells are JSON text, even for DuckDB.
        comments: By column, the comments that MySQL's new columns get.
        is_increment: See `Arguments`.
    """

    name: str
    columns: dict[str, str]
    data: Any
    is_optional: bool = False
    zones: Sequence[str] = ()
    mentions: Collection[str] = ()
    uneven: Mapping[str, list[str | None]] = {}
    losses: Sequence[str] = ()
    source_types: Mapping[str, str] = {}
    nested_losses: Mapping[str, Sequence[str]] = {}
    notes: Sequence[str] = ()
    primary_key: Sequence[str] = ()
    destination: str = ""
    comments: Mapping[str, str] = {}
    documents: Sequence[str] = ()
    is_increment: bool = False

    def cells(self, name: str) -> list[Any]:
        at = list(self.columns).index(name)
        if hasattr(self.data, "schema"):
            return list(self.data[at].to_pylist())
        return [row[at] for row in self.data]

    def with_duckdb_types(self, types: Iterable[str]) -> Incoming:
        """Return the table with DuckDB's own types, but JSON for nested values of unknown type.

        DuckDB takes empty lists for lists of integers, which tomorrow's items would not fit.
        """
        columns = dict(zip(self.columns, types, strict=True))
        for field in self.data.schema:
            if _has_untyped_items(field.type):
                columns[field.name] = "JSON"
        return self._replace(columns=columns)

    def with_values(self, name: str, array: Any) -> Incoming:
        """Return the table with an Arrow array in place of one of its `documents`."""
        at = list(self.columns).index(name)
        if hasattr(self.data, "schema"):
            data = self.data.set_column(at, name, array)
        else:
            pairs = zip(self.data, array.to_pylist(), strict=True)
            data = [(*row[:at], cell, *row[at + 1 :]) for row, cell in pairs]
        return self._replace(
            data=data,
            columns=self.columns | {name: _sql_type(array.type, "")},
            source_types={**self.source_types, name: str(array.type)},
            documents=[each for each in self.documents if each != name],
        )

    def without(self, name: str) -> Incoming:
        """Return the table without a column."""
        at = list(self.columns).index(name)
        columns = {each: type for each, type in self.columns.items() if each != name}
        if hasattr(self.data, "schema"):
            return self._replace(columns=columns, data=self.data.remove_column(at))
        return self._replace(columns=columns, data=[row[:at] + row[at + 1 :] for row in self.data])

    def check_types(self, stored: Mapping[str, str], *, casts: bool = False) -> None:
        """Raise `SqlError` if the stored type of a column would change a code, number or date."""
        types = {name.lower(): type for name, type in stored.items()}
        is_arrow = hasattr(self.data, "schema")
        for name, own in self.columns.items():
            type = types.get(name.lower(), "")
            changes: Callable[[Any], object]
            if own == "TEXT" and NUMERIC.match(type):
                effect, changes = "drop the leading zeros of", lambda x: re.match(r"0\d", str(x))
            elif own == "BIGINT" and re.match(r"(?i)DOUBLE|FLOAT|(DECIMAL )?REAL", type):
                effect, changes = "round", lambda x: float(x) != x
            elif is_arrow and type == "BOOLEAN" and NUMERIC.match(own):  # only DuckDB converts
                effect, changes = "store true for", lambda x: x not in (0, 1)
            elif casts and own.startswith(("DOUBLE", "DECIMAL")) and re.match(r"\w*INT\b", type):
                effect, changes = "round", lambda x: x % 1
            elif own.startswith("TIMESTAMP") and type.upper() == "DATE":  # SQLite gets strings
                effect, changes = "drop the time of day of", _has_time_of_day
            elif (casts or is_arrow) and own == "TEXT" and TEMPORAL.match(type):  # as a year
                effect, changes = "misread", lambda x: re.match(r"\s*\d\d?\D", str(x))
            else:
                continue
            for cell in self.cells(name):
                if cell is not None and changes(cell):
                    advice = WIDEN if effect == "round" and own != "BIGINT" else _CONVERT
                    advice = _PARSE if effect == "misread" else advice
                    raise SqlError(
                        f'Column "{name}" is stored as {type}, which would {effect} "{cell}". '
                        + (_KEEP_TIME if changes is _has_time_of_day else advice)
                    )

    def with_times_of_day(self, stored: Mapping[str, str]) -> Incoming:
        """Convert the durations that go into ``TIME`` columns; a calculated time is one.

        Raises:
            SqlError: One of them is negative, or a day or longer.
        """
        clocks = {name.lower() for name, type in stored.items() if TIME_OF_DAY.match(type)}
        data = self.data
        for at, (name, own) in enumerate(self.columns.items()):
            if own != "INTERVAL" or name.lower() not in clocks:
                continue
            if hasattr(data, "schema"):
                cells = [_time_of_day(name, cell) for cell in data[at].to_pylist()]
                data = data.set_column(at, name, [cells])
            else:
                data = [(*row[:at], _time_of_day(name, row[at]), *row[at + 1 :]) for row in data]
        return self._replace(data=data)

    def renamed(self, names: Mapping[str, str]) -> Incoming:
        """Return the table with other names for some columns."""
        return self._replace(columns={names.get(x, x): type for x, type in self.columns.items()})

    @property
    def names(self) -> str:
        """The columns as ``INSERT`` takes them."""
        return ", ".join(map(quoted, self.columns))

    @property
    def definition(self) -> str:
        """The columns and the key as ``CREATE TABLE`` takes them."""
        columns = ", ".join(f"{quoted(name)} {type}" for name, type in self.columns.items())
        return columns + self.key_clause()

    def key_clause(self, dialect: str = "") -> str:
        """Return what follows the columns in ``CREATE TABLE``."""
        names = ", ".join(quoted(name, dialect) for name in self.primary_key)
        return f", PRIMARY KEY ({names})" if names else ""


@dataclass(frozen=True, slots=True)
class Bound:
    """A message's input to a script: the parameters of each run, and tables.

    For *Write to table*, the tables are the payload and, if they are known, its source's keys.
    """

    rows: list[list[Any]]
    tables: list[Incoming]


def _has_untyped_items(type: Any) -> bool:
    items = (type.field(at).type for at in range(type.num_fields))
    return any(str(item) == "null" or _has_untyped_items(item) for item in items)


def _has_time_of_day(cell: Any) -> bool:
    return isinstance(cell, datetime) and cell.time() != time()


def _time_of_day(name: str, cell: timedelta | float | None) -> str | None:
    if cell is None:
        return None
    span = cell if isinstance(cell, timedelta) else timedelta(seconds=cell)  # as SQLite gets it
    if span.days:
        raise SqlError(
            f'Column "{name}" is stored as TIME, which cannot hold {clock_duration(span)}. Store '
            'it as INTERVAL, or wrap it at midnight with % duration("24h") in a formula.'
        )
    return re.sub(r"^\d:", r"0\g<0>", clock_duration(span))


def quoted(name: str, dialect: str = "") -> str:
    mark = "`" if dialect == "mysql" else '"'
    return mark + name.replace(mark, mark * 2) + mark


def folded(name: str) -> str:
    """Return an unquoted name as PostgreSQL reads it: only ASCII letters become lowercase."""
    return name.encode().lower().decode()


def clock_duration(value: timedelta) -> str:
    """Format a duration in the notation that database servers accept, such as -30:00:00."""
    hours, rest = divmod(abs(value), timedelta(hours=1))
    clock = f"{hours}:{rest.seconds // 60:02}:{rest.seconds % 60:02}.{rest.microseconds:06}"
    sign = "-" if value.days < 0 else ""
    return sign + clock.removesuffix(".000000")


def is_table(value: Any) -> bool:
    """Return whether a value is a pandas, polars or Arrow table, or a list of objects."""
    if isinstance(value, list):
        return all(isinstance(row, Mapping) for row in value)
    return hasattr(type(value), "collect_schema") or hasattr(value, "columns")


def bind(script: Script, arguments: Any, database: Database) -> Bound:
    """Return the values of a message, and those of its tables that the script reads.

    Raises:
        VgdError: They do not fit the script.
    """
    if not isinstance(arguments, Arguments):
        return Bound(script.rows_of(arguments), [])
    payload, dialect = arguments.payload, database.dialect
    if database.table:
        # an object of lists or tables could be one row, columns or several tables
        if isinstance(payload, Mapping) and not all(
            isinstance(each, list) or is_table(each) for each in payload.values()
        ):
            payload = [payload]
        if not is_table(payload):
            raise MessageError("msg.payload must be one table, a list of objects or one row.")
        is_row = isinstance(payload, list) and len(payload) == 1 and dialect != "duckdb"
        notes = arguments.json_notes
        documents = documents_in(to_eager(payload), notes) if notes else {}
        table = _plain_row(database.table, payload[0]) if is_row and not documents else None
        written = [table or _incoming(database.table, payload, dialect, documents=documents)]
        if arguments.is_increment:
            written = [written[0]._replace(is_increment=True)]
        written += [_incoming(database.table, keys, dialect) for keys in arguments.source_keys]
        return Bound([], written)
    is_object = isinstance(payload, Mapping)
    tables = [
        _incoming(
            name, value, dialect, is_object and isinstance(value, list) and not arguments.has_tables
        )
        for name, value in (payload if is_object else {"payload": payload}).items()
        if isinstance(name, str) and name.lower() in script.sources and is_table(value)
    ]
    if tables and script.keys and not is_object and arguments.values is payload:
        raise MessageError("The SQL reads the payload as a table. Send its values in msg.params.")
    if database.engine == "server":
        tables = [table._replace(mentions=script.names) for table in tables]
    return Bound(script.rows_of(arguments.values), tables)


def with_stable_types(database: Database, messages: list[Bound]) -> Database:
    """Return settings under which results keep the input's decimals and time zone."""
    zones = {zone for each in messages for table in each.tables for zone in table.zones}
    if len(zones) == 1:
        database = replace(database, zone=zones.pop())
    if pairs := [
        x for each in messages for table in each.tables for x in table.source_types.items()
    ]:
        database = replace(database, source_types=tuple(pairs))
    types = (type for each in messages for table in each.tables for type in table.columns.values())
    has_decimals = any(type.startswith("DECIMAL") for type in types)
    return replace(database, exact_decimals=True) if has_decimals else database


def _plain_row(name: str, row: Mapping[Any, Any]) -> Incoming | None:
    """Return what `_incoming` would for one row of plain values, without the cost of Arrow."""
    columns = {}
    for column, cell in row.items():
        kind = type(cell)
        if kind not in _PLAIN_TYPES or (kind in (int, float) and not abs(cell) < 2**63):  # or NaN
            return None
        columns[str(column)] = _PLAIN_TYPES[kind]
    if not row or len(set(map(str.lower, columns))) < len(row):
        return None
    return Incoming(name, columns, [tuple(row.values())])


def _incoming(
    name: str,
    value: Any,
    dialect: str,
    is_optional: bool = False,
    documents: Mapping[str, Documents] = {},
) -> Incoming:
    import pyarrow

    from vgd_kernel.features.tables.pandas_helpers.arrow_columns import as_stored

    try:
        typed = as_stored(value) if hasattr(value, "itertuples") else value
        arrays, json_types = _arrays(typed, dialect, documents)
        columns = {x: json_types.get(x) or _sql_type(arrays[x].type, dialect) for x in arrays}
        zones = [array.type.tz for array in arrays.values() if getattr(array.type, "tz", None)]
        own = {} if isinstance(value, list) else {x: str(arrays[x].type) for x in arrays}
        arrays = {column: _in_microseconds(array) for column, array in arrays.items()}
        losses = [*_lost_nanoseconds(arrays, dialect), *_lost_orders(value)]
        notes = list(_widened(own, columns, dialect))
        table = Incoming(
            name, columns, [], is_optional, zones, losses=losses, source_types=own, notes=notes
        )
        table = table._replace(documents=list(json_types))
        if dialect == "duckdb":
            nested = {x: _objects(typed, x) for x in arrays if "struct<" in str(arrays[x].type)}
            uneven = {
                column: as_texts(cells)
                for column, cells in nested.items()
                if cells and _count_keys(cells) != _count_keys(arrays[column].to_pylist())
            }
            data = pyarrow.table(arrays)
            zoned = (field.name for field in data.schema if _NESTED_ZONE.search(str(field.type)))
            by_column = {column: [DROPS_NESTED_ZONE.format(column)] for column in zoned}
            return table._replace(data=data, uneven=uneven, nested_losses=by_column)
        cells = [
            arrays[column].to_pylist()
            if column in json_types
            else (type == "JSON" and as_texts(_objects(value, column)))
            or _cells(column, arrays[column], type, dialect)
            for column, type in columns.items()
        ]
    except SqlError as error:
        if not is_optional:
            raise
        return Incoming(name, {}, str(error), is_optional)  # it matters only if it is loaded
    by_column = {column: list(json_losses(column, array)) for column, array in arrays.items()}
    return table._replace(data=[*zip(*cells, strict=True)], nested_losses=by_column)


def _widened(own: Mapping[str, str], types: Mapping[str, str], dialect: str) -> Iterable[str]:
    """Yield notices about the columns that a new stored table would give another type."""
    narrow = r"decimal\d+\("
    if dialect != "postgresql":
        narrow += "(?!3[89]|[4-7][0-9])"  # fewer than 38 digits
    if dialect != "duckdb":
        narrow += "|uint|int(8|16|32)|float|extension<arrow.uuid"
    if names := [f'"{x}" ({types[x]})' for x in own if re.match(narrow, own[x])]:
        advice = "create the table, then append"
        if dialect == "sqlite":
            advice = f"use DuckDB and {advice}"
        yield f"{WIDER_TYPES}{', '.join(names)}. For exact types, {advice}."
    if names := [f'"{x}" was in {z}' for x in own for z in re.findall(r"tz=(\w+/[^]]+)", own[x])]:
        yield f'{ZONE_NAMES}{", ".join(names)}. After reading, set it with "dates and text".'


def _lost_orders(table: Any) -> Iterable[str]:
    if not hasattr(table, "itertuples"):  # not a pandas DataFrame
        return
    for name, dtype in table.dtypes.items():
        if getattr(dtype, "ordered", False) and not dtype.categories.is_monotonic_increasing:
            yield f'Column "{name}" {NO_ORDER}'


def _lost_nanoseconds(arrays: Mapping[str, Any], dialect: str) -> Iterable[str]:
    held = {"duckdb": "time", "sqlite": "timestamp"}.get(dialect, ())
    for name, array in arrays.items():
        is_cut = getattr(array.type, "unit", "") == "ns" and not str(array.type).startswith(held)
        if is_cut and (array.cast("int64").fill_null(0).to_numpy() % 1000).any():
            yield f'Column "{name}" {NO_NANOSECONDS}'


def _objects(table: Any, column: str) -> list[Any]:
    """Return a column's Python objects, bypassing Arrow, which gives all dicts the same keys."""
    cells: Iterable[Any] = ()
    if isinstance(table, list):
        cells = (row.get(column) for row in table)
    elif hasattr(table, "itertuples") and column in table and table[column].dtype == object:
        cells = table[column]
    return [None if scalar(cell) is None else cell for cell in cells]


def _count_keys(cells: list[Any]) -> int:
    return as_json(cells).count('": ')


def _arrays(
    table: Any, dialect: str, documents: Mapping[str, Documents]
) -> tuple[dict[str, Any], dict[str, str]]:
    """Return the columns as Arrow arrays that the database can store, and the types of JSON texts.

    The latter are the ``documents``, and the columns with lists or objects that fit no one type.
    """
    import pyarrow

    if isinstance(table, list):
        names = dict.fromkeys(name for row in table for name in row)
        pairs = [(x, [native_value(scalar(row.get(x)), zone=None) for row in table]) for x in names]
    elif hasattr(table, "itertuples"):
        levels = [name for name in table.index.names if name is not None and name not in table]
        pairs = list((table.reset_index(levels) if levels else table).items())
    else:
        table = to_eager(table)
        table = table.to_arrow() if hasattr(table, "to_arrow") else table
        pairs = list(zip(table.column_names, table.columns, strict=True))
    if len({str(name).lower() for name, _ in pairs}) < len(pairs):
        raise SqlError("Two columns have the same name, apart from case. Rename one of them.")
    arrays, json_types = {}, {}
    for name, cells in pairs:
        column = documents.get(name)
        if column is None:
            try:
                array = _to_array(table, name, cells, dialect)
            except SqlError:
                objects = _objects(table, name)
                if not any(isinstance(cell, dict | list) for cell in objects):
                    raise
                column = Documents("json", as_texts(objects))
        if column is not None:
            array = pyarrow.array(column.texts, pyarrow.large_string())
            json_types[str(name)] = _json_type(column.type, dialect)
        arrays[str(name)] = _with_storable_type(name, array, dialect)
    return arrays, json_types


def _json_type(source_type: str, dialect: str) -> str:
    if dialect == "sqlite":  # without TEXT, it would round a document that is a long number
        return "JSON TEXT"
    return source_type.upper() if dialect == "postgresql" else "JSON"


def _to_array(table: Any, name: Any, cells: Any, dialect: str) -> Any:
    """Convert a column to an Arrow array; raise `SqlError` if it has no single type."""
    import pyarrow

    from vgd_kernel.features.tables.pandas_helpers.arrow_columns import (
        is_unscaled,
        mixes_booleans,
        offsets_as_text,
    )

    try:
        is_arrow = isinstance(cells, (pyarrow.Array, pyarrow.ChunkedArray))
        first, type = None if is_arrow else _first_object(cells), None
        if isinstance(first, datetime | time | list | dict):
            cells = offsets_as_text(cells) or cells
        elif first is None and hasattr(table, "attrs") and is_unscaled(table, name):
            type = pyarrow.decimal128(38, 18)  # as in a Parquet file
        elif isinstance(first, UUID) and all(isinstance(scalar(x), UUID | None) for x in cells):
            cells, type = [getattr(x, "bytes", None) for x in cells], pyarrow.uuid()  # Arrow 18
        array: Any = cells if is_arrow else pyarrow.array(cells, type, from_pandas=True)
        is_stored_as_json = array.type.num_fields and dialect != "duckdb"
        may_mix = first is not None and "double" in str(array.type) and not is_stored_as_json
        if may_mix and mixes_booleans(cells):
            raise TypeError("it has booleans among numbers")
    except (pyarrow.ArrowException, OverflowError, TypeError) as error:
        raise SqlError(
            f'Column "{name}" has no single SQL type ({error}). Convert it first, for example '
            'with "clean table".'
        ) from None
    if re.search(r"pandas\.(period|interval)", str(array.type)):  # else March 2026 is 674
        labels: Any = array.to_pandas() if is_arrow else cells
        array = pyarrow.array(labels.astype(object).astype("string"), pyarrow.string())
    return array


def _with_storable_type(name: Any, array: Any, dialect: str) -> Any:
    """Cast an array whose type the database lacks to one that holds the same values."""
    import pyarrow

    if pyarrow.types.is_dictionary(array.type):
        has_type = array.type.value_type != pyarrow.null()  # pandas has none without labels
        array = array.cast(array.type.value_type if has_type else pyarrow.string())
    if pyarrow.types.is_decimal256(array.type) and dialect == "duckdb":
        if array.type.precision > 38:
            raise SqlError(f'Column "{name}" exceeds DuckDB\'s 38 digits. Convert it to text.')
        array = array.cast(pyarrow.decimal128(array.type.precision, array.type.scale))
    if array.type == pyarrow.float16():  # no database has it
        array = array.cast(pyarrow.float32())
    is_unsigned = array.type == pyarrow.uint64() and dialect != "duckdb"
    if is_unsigned and any(x and x >= 2**63 for x in array.to_pylist()):  # BIGINT has a sign
        array = array.cast(pyarrow.decimal128(20, 0))
    return array


def _in_microseconds(array: Any) -> Any:
    import pyarrow

    if not re.match(r"(duration|timestamp(?=.*tz=))\[m?s\b", str(array.type)):
        return array
    zone = getattr(array.type, "tz", None)  # DuckDB would scale the filler of a NULL too
    return array.cast(pyarrow.timestamp("us", zone) if zone else pyarrow.duration("us"))


def _sql_type(type: Any, dialect: str) -> str:
    import pyarrow

    if pyarrow.types.is_decimal(type):  # tomorrow's amounts may be larger
        if dialect == "sqlite" and type.scale > 0:  # else 10.00 is an integer, and 10.00 / 4 is 2
            return f"DECIMAL REAL(38, {type.scale})"
        return "DECIMAL" if dialect == "postgresql" else f"DECIMAL(38, {type.scale})"
    if pyarrow.types.is_nested(type):
        return "JSON"
    if getattr(type, "tz", None):
        return "TIMESTAMPTZ"
    return next((name for start, name in _TYPES.items() if str(type).startswith(start)), "TEXT")


def _first_object(cells: Any) -> Any:
    is_objects = isinstance(cells, list) or cells.dtype == object
    return next((x for x in cells if scalar(x) is not None), None) if is_objects else None


def _cells(column: str, array: Any, type: str, dialect: str) -> list[Any]:
    try:
        cells: list[Any] = array.to_pylist()
    except OverflowError:
        raise SqlError(f'Column "{column}" has dates or times out of range. Use DuckDB.') from None
    if type == "JSON":
        return as_texts(cells)
    if dialect == "mysql" and "DOUBLE" in type and {*cells} & {float("inf"), float("-inf")}:
        raise SqlError(f'Column "{column}" has infinity, which MySQL cannot store. Replace it.')
    is_native = dialect != "sqlite" and "arrow.uuid" not in str(array.type)
    if is_native or type in ("BIGINT", "BOOLEAN", "DOUBLE PRECISION"):
        return cells
    is_decimal = type.startswith("DECIMAL")
    if is_decimal and not all(fits_float(x) and abs(x or 0) < 2**63 for x in cells):
        kind = "decimals" if array.type.scale else "integers"
        rounding = "round it, " if array.type.scale else ""
        raise SqlError(
            f'Column "{column}" has {kind} with more digits than SQLite stores exactly. Convert it '
            f"to text, {rounding}or use DuckDB."
        )
    if type.startswith("TIMESTAMP"):
        return [cell and cell.isoformat() for cell in cells]
    return list(map(plain, cells))
