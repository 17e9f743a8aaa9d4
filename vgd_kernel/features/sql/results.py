"""Converts query results to rows, DataFrames or Arrow tables; NULLs never alter other values."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import Any

from vgd_kernel.features.sql.frames import frame_of, restored
from vgd_kernel.features.sql.model import Database, Result, SqlError

_PLAIN = frozenset({int, float, str, bytes, bool, type(None), datetime})


@dataclass(slots=True)
class Fetched:
    """The raw result of a statement.

    Attributes:
        rows: Sequences of values, or an Arrow table.
        changed: The number of rows inserted, updated or deleted.
        is_repeat: It did not run, because its message was written before.
        declared: The types that SQLite declares for the columns.
    """

    columns: Sequence[str] = ()
    rows: Any = field(default_factory=list)
    changed: int = 0
    is_repeat: bool = False
    declared: Sequence[str] = ()

    def extend(self, other: Fetched) -> None:
        """Add the rows of another run of the same statement."""
        if not len(self.rows):
            self.columns, self.rows, self.declared = other.columns, other.rows, other.declared
        elif isinstance(self.rows, list):
            self.rows += other.rows
        else:
            import pyarrow

            self.rows = pyarrow.concat_tables([self.rows, other.rows], promote_options="permissive")

    def drop_noise(self, positions: Sequence[int]) -> None:
        """Remove the binary noise from some columns, which hold sums."""
        for at in positions:
            if isinstance(self.rows, list):
                self.rows = [(*row[:at], _clean(row[at]), *row[at + 1 :]) for row in self.rows]
            elif str((field := self.rows.field(at)).type) == "double":
                import pyarrow

                cells = pyarrow.array(map(_clean, self.rows[at].to_pylist()), field.type)
                self.rows = self.rows.set_column(at, field, cells)

    def packed(self) -> list[Any]:
        """Return it as plain data, to leave a confined worker."""
        rows = _plain_rows(self.rows) if isinstance(self.rows, list) else to_stream(self.rows)
        return [list(self.columns), rows, self.changed, self.is_repeat, list(self.declared)]

    @classmethod
    def unpacked(
        cls,
        columns: Sequence[str],
        rows: Any,
        changed: int,
        is_repeat: bool,
        declared: Sequence[str],
    ) -> Fetched:
        """Reverse `packed`."""
        return cls(columns, from_stream(rows), changed, bool(is_repeat), list(map(str, declared)))

    def _columns_of(self, rows: Any) -> list[Any]:
        if not isinstance(rows, list):
            return list(rows.columns)
        declared = self.declared or [""] * len(self.columns)
        return [restored([row[at] for row in rows], type) for at, type in enumerate(declared)]

    def result(self, database: Database) -> Result:
        """Return it in the shape that the node asks for."""
        is_cut = len(self.rows) > database.max_rows
        rows = self.rows[: database.max_rows] if is_cut else self.rows
        columns = _distinct(self.columns)
        shaped: Any
        if database.output == "rows":
            plain_rows = rows if database.engine == "sqlite" else _plain_rows(rows)
            shaped = [dict(zip(columns, row, strict=True)) for row in plain_rows]
        elif database.output == "arrow":
            shaped = _arrow(columns, self._columns_of(rows)) if isinstance(rows, list) else rows
        else:
            shaped = frame_of(
                columns, self._columns_of(rows), plain, exact_decimals=database.exact_decimals
            )
            for name in shaped.select_dtypes("datetimetz") if database.zone else ():
                shaped[name] = shaped[name].dt.tz_convert(database.zone)
        return Result(columns, shaped, len(rows), self.changed, is_cut, self.is_repeat)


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


def _arrow(columns: Sequence[str], cells: Sequence[list[Any]]) -> Any:
    import pyarrow

    arrays = {}
    for index, name in enumerate(columns):
        try:
            arrays[name] = pyarrow.array(cells[index])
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
