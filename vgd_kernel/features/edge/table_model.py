"""Schemas of replicated tables, and the `EdgeTables` protocol that the table node uses."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal, Protocol, Self, get_args

from vgd_kernel.model.errors import FlowError

ColumnType = Literal["text", "integer", "number", "boolean", "json"]
COLUMN_TYPES: tuple[ColumnType, ...] = get_args(ColumnType)

DEFAULT_TABLE = "readings"

MAX_COLUMNS = 64
MAX_VALUE_BYTES = 65_536
"""With `MAX_COLUMNS`, a row has at most 4 MB and fits in one response between workers."""

MAX_ROWS = 100_000
"""Rows in one message, read or written."""

Record = dict[str, Any]

_NAME = re.compile(r"(?!vgd_|sqlite_)[^\W\d]\w{0,62}", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class Schema:
    """A table's columns and key. As in SQL, names are case-insensitive.

    Attributes:
        name: The table name, in lowercase.
        columns: The type of each column, including the key columns.
        key: The columns that identify a row.
    """

    name: str
    columns: Mapping[str, ColumnType]
    key: tuple[str, ...]

    @classmethod
    def parse(cls, name: str, columns: str, key: str) -> Self:
        """Parse the node's fields. A key column that is not listed has the type text.

        >>> Schema.parse("Stock", "count: integer, note", "part")
        Schema(name='stock', columns={'part': 'text', 'count': 'integer', 'note': 'text'}, key=('part',))

        Raises:
            FlowError: Says what is wrong.
        """  # noqa: E501 - what Python prints
        typed: dict[str, ColumnType] = {}
        for entry in _entries(columns):
            column, _, kind = (word.strip() for word in entry.partition(":"))
            if _checked(column, "column").lower() in map(str.lower, typed):
                raise FlowError(f"the column {column} is listed twice")
            typed[column] = _type_of(column, kind.lower() or "text")
        spelled = {column.lower(): column for column in typed}
        keys = [spelled.setdefault(k.lower(), _checked(k, "key")) for k in _entries(key) or ["id"]]
        typed = {**{column: typed.get(column, "text") for column in keys}, **typed}
        for column in keys:
            if typed[column] not in ("text", "integer"):
                raise FlowError(
                    f"the key {column} has the type {typed[column]}; expected text or integer"
                )
        if len(typed) > MAX_COLUMNS:
            raise FlowError(f"there are {len(typed)} columns; expected at most {MAX_COLUMNS}")
        return cls(_checked(name.strip(), "table").lower(), typed, tuple(dict.fromkeys(keys)))

    @property
    def key_text(self) -> str:
        """The key with its types. Tables of the same name merge only if this matches."""
        return ", ".join(f"{column.lower()}: {self.columns[column]}" for column in self.key)


def _entries(text: str) -> list[str]:
    return [entry.strip() for entry in re.split("[,;\n]", text) if entry.strip()]


def _checked(name: str, what: str) -> str:
    if not _NAME.fullmatch(name):
        raise FlowError(
            f"the {what} name {name[:80]!r} is invalid; expected up to 63 letters, digits and "
            "underscores, not starting with a digit, vgd_ or sqlite_"
        )
    return name


def _type_of(column: str, kind: str) -> ColumnType:
    for known in COLUMN_TYPES:
        if kind == known:
            return known
    raise FlowError(
        f"the column {column} has the type {kind[:80]!r}; expected one of {', '.join(COLUMN_TYPES)}"
    )


class EdgeTables(Protocol):
    """This machine's tables. Every call blocks, and first creates the table or its new columns.

    Calls raise `FlowError` if a value or the schema does not fit the table, and `PlatformError` on
    disk errors. Nothing is changed in either case.
    """

    def declare(self, schema: Schema) -> None:
        """Create the table, so that it receives the rows of other workers."""

    def write(self, schema: Schema, rows: Sequence[Any]) -> list[Record]:
        """Insert rows, or change the columns that they name; return them as they are now."""

    def read(self, schema: Schema, match: Mapping[str, Any]) -> list[Record]:
        """Return the rows that have these values, in the order of their keys."""

    def delete(self, schema: Schema, matches: Sequence[Any]) -> list[Record]:
        """Delete the rows that have the values of one of the matches; return them."""

    def execute(self, schema: Schema, sql: str, parameters: Any) -> list[Record]:
        """Run one SELECT, INSERT, UPDATE or DELETE; return its rows."""

    def conflicts(self, table: str = "") -> list[Record]:
        """Return the conflict log of a table, or of all; the newest first."""
