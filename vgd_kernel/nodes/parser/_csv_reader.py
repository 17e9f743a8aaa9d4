"""The csv node's parsers (RFC 4180 and Node-RED's legacy mode), for texts or sequences of lines.

The options, column names and quoting that the CSV writers share are also here.
"""

import math
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Protocol

from vgd_kernel.model import UNDEFINED, Context, Message, clone
from vgd_kernel.model.errors import ExpressionError, ThrownError
from vgd_kernel.toolkit.js.values import parse_float, to_number, whole

BOM = "\ufeff"
"""The byte order mark, which Excel and other programs write at the start of a file."""

_LINE_BREAK = re.compile(r"[\r\n]")

BAD_TEMPLATE = "Malformed columns template."
"""Status of a node whose column names cannot be read."""

_QUOTE = '"'

_NUMBER = re.compile(
    r"-?(?!0[0-9])(?:(?:[0-9]*\.)?[0-9]+|(?:[0-9]+\.?[0-9]*|\.[0-9]*)[eE]-?\+?[0-9]+)\Z"
)

Cell = str | None
"""A cell's text, or None if the cell is empty and unquoted."""

_NO_NUMBER = re.compile(r" *(\+|-0[0-9]|0[0-9])")
_LINE_END = re.compile(r"\r\n|\r|\n")


class Reader(Protocol):
    """Parses consecutive CSV texts.

    Attributes:
        names: The current column names.
    """

    names: list[Cell]

    def begin(self, text: str, skipped: int) -> int:
        """Return the offset from which lines count. ``skipped`` lines precede this text."""

    def read(self, text: str, *, skipped: int, first: bool) -> Rows | None:
        """Return the rows of a text, or None if all of it was skipped.

        Args:
            text: One or more lines.
            skipped: The number of earlier lines in the stream.
            first: Whether the text may start with lines to skip and a header.
        """


class RfcReader:
    """An RFC 4180 parser. The names from a header line also apply to later texts."""

    def __init__(self, options: CsvOptions, ctx: Context) -> None:
        """Raises ExpressionError if the configured column names are not a valid CSV line."""
        self._options = options
        self._ctx = ctx
        self.names: list[Cell] = read_names(options.template)

    def begin(self, text: str, skipped: int) -> int:
        start = 0
        for _ in range(self._options.skip - skipped):
            match = _LINE_BREAK.search(text, start)
            start = match.end() if match else len(text)
        return start

    def read(self, text: str, *, skipped: int, first: bool) -> Rows | None:
        start = self.begin(text, skipped)
        if start >= len(text) and self._options.skip > skipped:
            return None
        if first and self._options.header_in:
            try:
                lines, start = parse_cells(
                    text, self._options.separator, start=start, strict=True, one_line=True
                )
            except ExpressionError:
                self._ctx.status("red", "dot", BAD_TEMPLATE)
                raise
            self.names = lines[0] if lines else []
        return read_rows(text, self.names, self._options, start=start)


class CsvInput:
    """Converts messages with CSV text into messages with objects.

    Attributes:
        pending: The rows of an unfinished sequence of lines.
    """

    def __init__(self, ctx: Context, options: CsvOptions, reader: Reader, *, one: bool) -> None:
        """With ``one``, send a message per row instead of one list of all rows."""
        self._ctx = ctx
        self._options = options
        self._reader = reader
        self._one = one
        self.pending: list[dict[str, Any]] = []

    def receive(self, msg: Message) -> bool:
        """Parse a message and send its rows. Return False if all of it was skipped."""
        text: str = msg["payload"]
        parts = msg["parts"] if isinstance(msg.get("parts"), Mapping) else None
        if parts and not self._one and parts.get("type") in ("array", "object"):
            parts = None  # each item is a text of its own, not a line
        index = parts.get("index", 0) if parts else 0
        if not index or isinstance(self._reader, RfcReader):
            text = text.removeprefix(BOM)
        count = parts.get("count") if parts else None
        start = self._reader.begin(text, index)
        is_line = parts is not None and len(_LINE_BREAK.findall(text, start)) <= 1
        first = parts is None or index <= self._options.skip or (not self._one and not is_line)
        parsed = self._reader.read(text, skipped=index, first=first)
        if parsed is None:
            return False
        if parsed.damaged:
            warning = "Malformed CSV data - output probably corrupt."
            self._ctx.log(warning, level="warn", msg=msg)
        if self._one:
            self._send_rows(msg, parsed)
            return True
        if is_line:
            self.pending += parsed.rows
        if is_line and index + 1 != count:
            if isinstance(self._reader, LegacyReader):
                msg["payload"] = parsed.rows
            return True
        msg["payload"] = parsed.rows
        if is_line:
            msg["payload"], self.pending = self.pending, []
            del msg["parts"]
        msg["columns"] = parsed.columns
        self._ctx.send(msg)
        return True

    def _send_rows(self, msg: Message, parsed: Rows) -> None:
        parts = msg["parts"] if isinstance(msg.get("parts"), Mapping) else None
        last = (
            parts is not None and "count" in parts and parts.get("index", 0) + 1 >= parts["count"]
        )
        if parts is None:
            self._ctx.send_all(_numbered(msg, parsed))
            return
        head = self._options.skip + self._options.header_in
        for row in parsed.rows:
            out: dict[str, Any] = clone(msg) | {"payload": row, "columns": parsed.columns}
            for key in ("index", "count"):
                out["parts"][key] = to_number(parts.get(key, UNDEFINED)) - head
            if last:
                out["complete"] = True
            self._ctx.send(out)
        if last and not parsed.rows:
            self._ctx.emit({"complete": True})


def _numbered(msg: Message, parsed: Rows) -> Iterator[Message]:
    """Yield a message per row, lazily, because a file may have millions."""
    shape = clone({**msg, "payload": None})
    total = len(parsed.rows)
    for number, row in enumerate(parsed.rows):
        yield clone(shape) | {
            "payload": row,
            "columns": parsed.columns,
            "parts": {"id": msg.get("_msgid"), "index": number, "count": total},
        }


@dataclass(frozen=True, slots=True)
class CsvOptions:
    """Options for parsing and writing CSV.

    Attributes:
        template: The comma-separated column names.
        separator: The cell separator, usually one character.
        line_end: The line terminator for output.
        skip: The number of lines to skip at the start.
        header_in: The first line contains the column names.
        numbers: Convert numeric cells to numbers.
        empty_texts: Include empty strings.
        nulls: Include empty unquoted cells as null.
    """

    template: str
    separator: str
    line_end: str
    skip: int
    header_in: bool
    numbers: bool
    empty_texts: bool
    nulls: bool


@dataclass(frozen=True, slots=True)
class Rows:
    """The result of parsing a text.

    Attributes:
        rows: One object per non-empty line.
        columns: The column names as a CSV line.
        damaged: A quote was not closed, so the rows are probably wrong.
    """

    rows: list[dict[str, Any]]
    columns: str
    damaged: bool = False


# The column names of a csv node in Node-RED's older mode.


def split_names(text: str, separator: str) -> list[str]:
    """Return the column names of a line, without quotes and outer spaces."""
    names, current = [], ""
    left = text.count(_QUOTE)
    position, text = 0, text.strip(JAVASCRIPT_SPACE)
    while position < len(text):
        if left % 2 == 0 and text.startswith(separator, position):
            names.append(current)
            current = ""
            position += len(separator)
            continue
        left -= text[position] == _QUOTE
        current += text[position]
        position += 1
    return [name.replace(_QUOTE, "").strip(JAVASCRIPT_SPACE) for name in (*names, current)]


JAVASCRIPT_SPACE = "\t\n\v\f\r \u00a0\u1680\u2028\u2029\u202f\u205f\u3000\ufeff" + "".join(
    map(chr, range(0x2000, 0x200B))
)
"""The characters that JavaScript's ``trim`` removes. Unlike Python, it includes the BOM."""


class LegacyNames:
    """The current column names, shared by the legacy reader and writer.

    Attributes:
        current: The names. A column with an empty name is omitted.
        generated: No names were set, so columns are called ``col1`` and so on.
    """

    def __init__(self, template: str) -> None:
        self._template = template
        self._separator = ","
        self.current: list[str] = []
        self.generated = False
        self.reset()

    def take(self, line: str, separator: str) -> None:
        """Use the names in a line. Its separator also applies to the configured names later."""
        self._separator = separator
        self.current = split_names(line, separator)
        self.generated = self.current == [""]

    def reset(self) -> None:
        """Go back to the names of the config."""
        self.take(self._template, self._separator)

    def make(self, column: int) -> None:
        """Generate a column name when no names are known."""
        if self.generated:
            self.current.extend([""] * (column + 1 - len(self.current)))
            self.current[column] = f"col{column + 1}"

    @property
    def line(self) -> str:
        """The names of the parsed columns, as a CSV line."""
        return ",".join(f'"{name}"' if "," in name else name for name in self.current if name)


class LegacyReader:
    """Node-RED's lenient legacy parser. The names from a header also apply to later texts."""

    def __init__(self, options: CsvOptions, names: LegacyNames) -> None:
        self._options = options
        self._names = names

    @property
    def names(self) -> list[str | None]:
        """The current column names. A single empty name means that columns are numbered."""
        return [""] if self._names.generated else list(self._names.current)

    @names.setter
    def names(self, names: list[str | None]) -> None:
        self._names.current = [name or "" for name in names]
        self._names.generated = names == [""]

    def begin(self, text: str, skipped: int) -> int:
        """Return 0, because the legacy parser counts the skipped lines too."""
        return 0

    def read(self, text: str, *, skipped: int, first: bool) -> Rows:
        before = "\n"
        if first:
            text = self._without_skipped(text, skipped)
        if first and text and self._options.header_in:
            head = re.match(r"[^\r\n]*", text)
            line = head[0] if head else ""
            self._names.take(line, self._options.separator)
            before, text = text[len(line) : len(line) + 1], text[len(line) + 1 :]
        names, rows = self._names, list[dict[str, Any]]()
        row: dict[str, Any] = {}
        column = 0
        closed = True
        for cell, end, outside in self._cells(text, before):
            closed = outside
            names.make(column)
            if column < len(names.current) and names.current[column]:
                self._put(row, names.current[column], cell)
            column += 1
            if end != self._options.separator:
                if row:
                    rows.append(row)
                row, column = {}, 0
        return Rows(rows, names.line, damaged=not closed)

    def _without_skipped(self, text: str, skipped: int) -> str:
        for _ in range(max(self._options.skip - skipped, 0)):
            _, _, text = text.partition("\n")
        return text

    def _cells(self, text: str, before: str) -> Iterator[tuple[str | None, str, bool]]:
        """Yield each cell (None: nothing between separators), what ends it, and if quotes match.

        ``before`` is the character before the text.
        """
        separator = self._options.separator
        special = re.compile(f'["\r\n{re.escape(separator) if len(separator) == 1 else ""}]')
        cell, start, outside = "", 0, True
        for match in special.finditer(text):
            position, character = match.start(), match[0]
            if position > start:
                cell += text[start:position]
                before = text[position - 1]
            start = position + 1
            if character == _QUOTE:
                outside = not outside
                if before == _QUOTE and not outside:
                    cell += _QUOTE
            elif outside:
                empty = before == separator or (character == separator and before in "\r\n")
                yield None if empty else cell, character, True
                cell = ""
            else:
                cell += character
            before = character
        cell += text[start:]
        nothing = start == len(text) and before == separator and outside and text != ""
        yield None if nothing else cell, "", outside

    def _put(self, row: dict[str, Any], name: str, cell: str | None) -> None:
        options = self._options
        if cell is None:
            if options.nulls:
                row[name] = None
        elif options.numbers and _NUMBER.match(cell.strip(JAVASCRIPT_SPACE)):
            row[name] = whole(parse_float(cell.strip(JAVASCRIPT_SPACE)))
        elif cell or options.empty_texts:
            row[name] = cell


def parse_cells(
    text: str, separator: str, *, start: int = 0, strict: bool = False, one_line: bool = False
) -> tuple[list[list[Cell]], int]:
    """Return the cells of all non-empty lines, and the position where parsing stopped.

    Args:
        separator: One character.
        strict: Reject misplaced quotes.
        one_line: Stop after the first line.

    Raises:
        ExpressionError: A quote is misplaced, in strict mode.
    """
    if not one_line and len(separator) == 1 and separator not in "\r\n" and _QUOTE not in text:
        return _unquoted_cells(text[start:], separator), len(text)
    special = re.compile(f'["\r\n{re.escape(separator) if len(separator) == 1 else ""}]')
    lines: list[list[Cell]] = []
    row: list[Cell] = []
    pieces: list[str] = []
    position, fresh, end = start, True, len(text)

    def finish_row() -> None:
        nonlocal row
        if "".join(pieces):
            row.append("".join(pieces))
        pieces.clear()
        if row:
            lines.append(row)
            row = []

    while position < end:
        match = special.search(text, position)
        stop = match.start() if match else end
        if stop > position:
            pieces.append(text[position:stop])
            position, fresh = stop, False
            continue
        character = text[position]
        position += 1
        if character == separator:
            row.append("".join(pieces) or (None if fresh else ""))
            pieces.clear()
            fresh = True
        elif character == _QUOTE and fresh:
            fresh = False
            position = _quoted(text, position, pieces, strict=strict)
            if position < end and text[position] not in f"{separator}\r\n{_QUOTE}":
                if strict:
                    raise ThrownError("Data found after closing quote", kind="DataAfterCloseError")
                pieces.append(_QUOTE)
        elif character == _QUOTE:
            if strict:
                raise ThrownError(
                    "Quote found in the middle of an unquoted field", kind="UnquotedQuoteError"
                )
            if position < end and text[position] not in f"{separator}\r\n":
                pieces.append(_QUOTE)
                position += text[position] == _QUOTE
        else:
            position += text[position : position + 1] == "\n"
            finish_row()
            fresh = True
            if one_line:
                break
    finish_row()
    return lines, position


def _unquoted_cells(text: str, separator: str) -> list[list[Cell]]:
    """The fast path of `parse_cells` for text without quotes."""
    lines: list[list[Cell]] = []
    for line in _LINE_END.split(text):
        cells: list[Cell] = [cell or None for cell in line.split(separator)]
        if cells[-1] is None:
            cells.pop()
        if cells:
            lines.append(cells)
    return lines


# CSV by RFC 4180, lenient in the data, strict in lines of column names.
#
# Any character separates; a carriage return, a line feed or both end a line.


def _quoted(text: str, position: int, pieces: list[str], *, strict: bool) -> int:
    """Append the content of a quoted cell, and return the position after its closing quote."""
    while True:
        close = text.find(_QUOTE, position)
        if close < 0:
            if strict:
                raise ThrownError("Missing quote, unclosed cell", kind="ParseError")
            pieces.append(text[position:])
            return len(text)
        pieces.append(text[position:close])
        if text[close + 1 : close + 2] != _QUOTE:
            return close + 1
        pieces.append(_QUOTE)
        position = close + 2


def quoted(cell: str, separator: str) -> str:
    """Return a cell in quotes where it needs them."""
    if not (separator in cell or _QUOTE in cell or "\r" in cell or "\n" in cell):
        return cell
    return _QUOTE + cell.replace(_QUOTE, '""') + _QUOTE


def join_names(names: list[Cell]) -> str:
    """Return column names as a line; those that are empty are left out."""
    return ",".join(quoted(name, ",") for name in names if name)


def read_names(line: str) -> list[Cell]:
    """Return the column names of a line that is separated by commas; ``[""]`` when there are none.

    Raises:
        ExpressionError: It is not one line of CSV.
    """
    lines, _ = parse_cells(line, ",", strict=True)
    return lines[0] if len(lines) == 1 else [""]


def read_rows(text: str, names: list[Cell], options: CsvOptions, *, start: int) -> Rows:
    """Return the rows of a text; without names the columns are called ``col1`` and so on."""
    lines, _ = parse_cells(text, options.separator, start=start)
    if names in ([], [""]) and lines:
        names = [f"col{number}" for number in range(1, len(lines[0]) + 1)]
    rows = [row for line in lines if (row := _row(line, names, options))]
    return Rows(rows, join_names(names))


def _row(line: list[Cell], names: list[Cell], options: CsvOptions) -> dict[str, Any]:
    row: dict[str, Any] = {}
    for index, name in enumerate(names):
        cell = line[index] if index < len(line) else None
        if not name or (cell is None and not options.nulls):
            continue
        if cell == "" and not options.empty_texts:
            continue
        row[name] = _value(cell) if options.numbers and cell else cell
    return row


def _value(cell: str) -> Any:
    first = cell[0]
    if first.isalpha() and first != "I":  # Infinity is a number
        return cell
    if cell.isdigit() and cell.isascii() and len(cell) < 16 and (first != "0" or len(cell) == 1):
        return int(cell)
    if _NO_NUMBER.match(cell):
        return cell
    number = to_number(cell)
    return cell if math.isnan(number) else whole(number)
