"""Serializes objects and lists as CSV, in RFC 4180 and legacy mode."""

from collections.abc import Callable
from typing import Any, Protocol

from vgd_kernel.model import UNDEFINED, Message
from vgd_kernel.model.errors import ThrownError
from vgd_kernel.nodes.parser._csv_reader import (
    Cell,
    CsvOptions,
    LegacyNames,
    RfcReader,
    join_names,
    quoted,
    read_names,
)
from vgd_kernel.toolkit.js.values import called_text, ensured_text, own_keys, to_text, type_name
from vgd_kernel.toolkit.values.paths import read
from vgd_kernel.toolkit.values.table_values import native_rows

NO_COLUMNS = "No columns template specified for object -> CSV."


class Writer(Protocol):
    """Serializes payloads as CSV lines.

    Attributes:
        header_sent: Whether the header has been written, in *once* mode.
    """

    header_sent: bool

    def write(self, msg: Message, *, continues: bool) -> None:
        """Replace a message's payload with CSV text, and set its column names.

        Args:
            msg: Its payload is an object, or a list of objects, lists or values.
            continues: The message continues a sequence, whose column names still apply.

        Raises:
            ExpressionError: The payload cannot be serialized, or the columns are not valid CSV.
        """


class _Names:
    """Header handling that both writers share."""

    def __init__(self, options: CsvOptions, header: str, warn: Callable[[str], None]) -> None:
        """``header`` is ``none``, ``once`` or ``all``."""
        self._options = options
        self._header = header
        self._warn = warn
        self._warned = False
        self.header_sent = False

    def _needs_header(self) -> bool:
        return self._header != "none" and not self.header_sent

    def _warn_once(self) -> None:
        if not self._warned:
            self._warned = True
            self._warn(NO_COLUMNS)

    def _end(self, msg: Message, lines: list[str], columns: str) -> None:
        msg["payload"] = self._options.line_end.join(lines) + self._options.line_end
        msg["columns"] = columns


class LegacyWriter(_Names):
    """Node-RED's legacy CSV writer. It shares the column names with the reader."""

    def __init__(
        self,
        options: CsvOptions,
        header: str,
        warn: Callable[[str], None],
        names: LegacyNames,
    ) -> None:
        super().__init__(options, header, warn)
        self._names = names
        self._nameless = names.current == [""]

    def write(self, msg: Message, *, continues: bool) -> None:
        names, separator, lines = self._names, self._options.separator, list[str]()
        if not (continues and self._nameless):
            names.reset()
        msg["payload"] = native_rows(msg["payload"])
        if not isinstance(msg["payload"], list):
            msg["payload"] = [msg["payload"]]
        if self._needs_header():
            self._name_header(msg)
            lines.append(separator.join(_if_in(separator, name) for name in names.current))
            self.header_sent = self._header == "once"
        index = 0
        while index < len(msg["payload"]):
            row = msg["payload"][index]
            if isinstance(row, list) or type_name(row) != "object":
                if not isinstance(row, list):
                    msg["payload"] = [msg["payload"]]
                lines.append(self._list_line(read(msg["payload"], index)))
            else:
                lines.append(self._object_line(msg, row))
            index += 1
        self._end(msg, lines, ",".join(_if_in(",", name) for name in names.current))

    def _name_header(self, msg: Message) -> None:
        if self._names.current != [""]:
            return
        if "columns" in msg:
            self._names.take(to_text(msg["columns"] or ""), ",")
        else:
            self._names.current = own_keys(read(msg["payload"], 0))

    def _list_line(self, row: Any) -> str:
        if row is UNDEFINED:
            raise ThrownError(
                "Cannot read properties of undefined (reading 'length')", kind="TypeError"
            )
        cells = (_listed(cell, called_text) for cell in row)
        return self._options.separator.join(self._quoted(cell) for cell in cells)

    def _object_line(self, msg: Message, row: Any) -> str:
        names = self._names
        if names.current == [""] and "columns" in msg:
            names.take(to_text(msg["columns"] or ""), ",")
        if names.current != [""]:
            cells = (_cell(row, name) if name else "" for name in names.current)
            return self._options.separator.join(self._quoted(cell) for cell in cells)
        self._warn_once()
        # a line break in the key, not in the value, decides about quotes in Node-RED
        return self._options.separator.join(
            self._quoted(text, breaks=key)
            for key, text in _plain_cells(read(msg["payload"], 0), row)
        )

    def _quoted(self, text: str, *, breaks: str | None = None) -> str:
        if '"' in text:
            return quoted(text, self._options.separator)
        special = self._options.separator in text or "\n" in (text if breaks is None else breaks)
        return f'"{text}"' if special else text


class RfcWriter(_Names):
    """Writes by RFC 4180; shares the column names with the reader."""

    def __init__(
        self, options: CsvOptions, header: str, warn: Callable[[str], None], reader: RfcReader
    ) -> None:
        super().__init__(options, header, warn)
        self._own = reader.names
        self._reader = reader

    @property
    def _names(self) -> list[Cell]:
        return self._reader.names

    @_names.setter
    def _names(self, names: list[Cell]) -> None:
        self._reader.names = names

    def write(self, msg: Message, *, continues: bool) -> None:
        value, lines = native_rows(msg["payload"]), list[str]()
        rows = value if isinstance(value, list) else [value]
        lists = bool(rows) and isinstance(rows[0], list)
        if rows and type_name(rows[0]) != "object":
            rows, lists = [rows], True
        if not (continues and self._own == [""]):
            self._names = self._own
        separator = self._options.separator
        if self._needs_header():
            if self._names == [""]:
                named = "columns" in msg
                self._names = self._columns(msg) if named else [*own_keys(read(rows, 0))]
            lines.append(separator.join(quoted(name or "", separator) for name in self._names))
            self.header_sent = self._header == "once"
        for row in rows:
            cells = self._list_cells(row) if lists else self._object_cells(msg, rows[0], row)
            lines.append(separator.join(quoted(cell, separator) for cell in cells))
        self._end(msg, lines, join_names(self._names))

    def _columns(self, msg: Message) -> list[Cell]:
        return read_names(to_text(msg["columns"] or ""))

    def _list_cells(self, row: Any) -> list[str]:
        named = self._names not in ([], [""])
        if row is None:
            first = "0" if named else "length"
            wrong = f"Cannot read properties of null (reading '{first}')"
            raise ThrownError(wrong, kind="TypeError")
        cells = row if isinstance(row, (list, str)) else []
        if not named:
            return [_listed(cell, ensured_text) for cell in cells]
        padded = [*cells, *[""] * len(self._names)]
        return [
            _listed(cell, ensured_text) if name else ""
            for name, cell in zip(self._names, padded, strict=False)
        ]

    def _object_cells(self, msg: Message, first: Any, row: Any) -> list[str]:
        if self._names in ([], [""]) and "columns" in msg:
            self._names = self._columns(msg)
        if self._names in ([], [""]):
            self._warn_once()
            self._names = [*own_keys(row)]
            return [text for _, text in _plain_cells(first, row)]
        return [_cell(row, name) if name else "" for name in self._names]


def _if_in(separator: str, name: str) -> str:
    return f'"{name}"' if separator in name else name


def _plain_cells(first: Any, row: Any) -> list[tuple[str, str]]:
    """Return (key, text) for the first row's keys whose values in ``row`` are not objects."""
    keys = own_keys(first) if first is not None else []
    has = set(own_keys(row)) if keys else set()
    cells = [(key, read(row, key)) for key in keys if key in has]
    return [
        (key, "" if value is UNDEFINED else to_text(value))
        for key, value in cells
        if type_name(value) != "object"
    ]


def _listed(cell: Any, write: Callable[[Any], str]) -> str:
    return "" if cell is UNDEFINED else write(cell)


def _cell(row: Any, name: str) -> str:
    if row is None:
        raise ThrownError(f"Cannot read properties of null (reading '{name}')", kind="TypeError")
    value = read(row, name)
    return "" if value is UNDEFINED else ensured_text(value)
