"""Reads CSV and other delimited text. Large files use Arrow, with Python's csv as fallback."""

import contextlib
import copy
import re
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import fields, replace
from functools import partial, reduce
from itertools import accumulate
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from pyarrow import csv

from vgd_kernel.features.tables.formats.cells import TEXT, Cells, Column, column_of
from vgd_kernel.features.tables.formats.column_readers import TypedColumn, type_column
from vgd_kernel.features.tables.formats.dates import plain_utc_times
from vgd_kernel.features.tables.formats.encodings import (
    decoded,
    encoding_of,
    report_encoding,
)
from vgd_kernel.features.tables.formats.grid import cells_of, describe, report_empty_rows
from vgd_kernel.features.tables.formats.layout import (
    END_ROWS,
    Header,
    column_names,
    filled,
    find_footer,
    find_header,
    is_value,
)
from vgd_kernel.features.tables.formats.merged_numbers import (
    are_decimal_places,
    fractions_of,
)
from vgd_kernel.features.tables.formats.numbers import (
    count,
    plain_fractions,
    plain_integers,
)
from vgd_kernel.features.tables.formats.options import (
    KEEP_TYPES,
    Options,
    Reading,
    Rule,
    TableError,
    quoted,
)
from vgd_kernel.features.tables.formats.script_reading import MONTH
from vgd_kernel.features.tables.formats.separators import (
    Dialect,
    dialect_of,
    first_rows,
    split,
)
from vgd_kernel.features.tables.formats.string_bytes import holds
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import is_held
from vgd_kernel.features.tables.steps.table import is_code_name

SAMPLE_BYTES = 128 * 1024
"""Bytes sampled to detect the layout; files up to this size do not use Arrow."""

TAIL_BYTES = 32 * 1024
"""Bytes read from the end to detect the footer."""

CHUNK_BYTES = 4 * 2**20
"""Bytes passed to Arrow at a time; it needs several times as much memory."""

_CHUNK_COLUMNS, _MAX_CHUNK_GROWTH = 64, 8
"""Each column of a chunk costs some calls, so a chunk grows for every so many columns."""

MAX_COLUMNS = 16_384
"""As in Excel."""

NOT_A_NUMBER = ("NaN", "nan")
_EMPTY_STRINGS = f'Each "" was read as an empty cell. To keep it as text, turn on {KEEP_TYPES}.'

_DIGITS = pa.large_binary()
"""Numbers and times are read as binary, which skips UTF-8 validation, and converted by column."""

_MAX_THREADS = 8
MAX_REPEAT = 1000  # in Arrow's regular expressions
_CONTROLS = re.compile(r"[\0\x02-\x08\x0e-\x19\x1c-\x1d]")
_SHORT_NUMBER = re.compile(r"0|-?[1-9][0-9]{0,11}|-?(?:0|[1-9][0-9]{0,6})\.[0-9]{1,8}")
_UNCLEAR_FRACTION = re.compile(rf"{MONTH}|.*\.\d{{3}}$")
_ISO = re.compile(r"%Y-%m-%d([T ]%H:%M(:%S(\.%f)?)?(%z)?)?")


def read_delimited(path: Path, options: Options, reading: Reading) -> Cells:
    """Return the cells of a text file.

    Raises:
        TableError: It is no table.
    """
    cells = None
    if path.stat().st_size > SAMPLE_BYTES:
        attempt = Reading(guesses=copy.copy(reading.guesses))
        with contextlib.suppress(pa.ArrowInvalid, TableError):
            cells = _read_large(path, options, attempt)
        if cells:  # a failed attempt must leave no remarks or guesses behind
            for each in fields(Reading)[1:]:
                setattr(reading, each.name, getattr(attempt, each.name))
    if cells is None:
        data = path.read_bytes()
        encoding = encoding_of(data, options.encoding, is_whole=True)
        if encoding not in ("utf-16", "utf-32") and not encoding.startswith("utf-16"):
            _refuse_binary(data[:8192].decode("latin-1").rstrip("\0"))
        text = decoded(data, encoding)
        _refuse_binary(text[:8192])
        rows, dialect = split(text, dialect_of(text, options))
        header = _header(rows, dialect, encoding, options, reading)
        report_encoding(text, encoding, options, reading)
        if dialect.stray_line:
            reading.warnings.append(
                f"Line {dialect.stray_line} has a misplaced quote, so its cells may be joined or "
                'lack quotes. Fix the file, or turn off "Cells may be quoted".'
            )
        if _has_row_names(rows, header, text, dialect):
            header = replace(header, names=["", *header.names])
            reading.warnings.append(
                "The header has one cell fewer than the rows, so the first column was read as row "
                'names, "column 1". Check that the column names match their data.'
            )
        has_breaks = text.count("\n") + (not text.endswith("\n")) > len(rows)
        heights = (1 + "".join(row).count("\n") for row in rows[:-1])
        lines = list(accumulate(heights, initial=1)) if has_breaks else ()
        cells = cells_of(rows, header, options, reading, lines)
        if has_breaks:
            cells.spreadsheet_rows = [bisect_right(lines, line) for line in cells.rows]
        if options.keeps_types and dialect.quote and '""' in text:
            _keep_empty_strings(cells, text, dialect, lines)
        note_empty_strings(pa.BufferReader(text.encode()), options, reading)
    cells.decimal = "" if reading.guesses["separator"] == ";" else "."
    reading.warnings += _swallowed_rows(cells, reading.guesses["separator"])
    return cells


def _swallowed_rows(cells: Cells, separator: str) -> Iterator[str]:
    """Warn of a cell whose lines would be whole rows without its quotes, such as ditto marks."""
    mark, last = rf"\x{{{ord(separator):x}}}", len(cells.columns) - 1
    for at, column in enumerate(cells.columns if 0 < last <= MAX_REPEAT else ()):
        if column.texts is None or not holds(column.texts, b"\n"):
            continue
        cell = rf"[^{mark}\n]*"
        start, row, end = (f"({cell}{mark}){{{n}}}{cell}" for n in (last - at, last, at))
        are_rows = pc.match_substring_regex(column.texts, rf"^{start}\n({row}\n)*{end}$")
        if (first := pc.index(are_rows, True).as_py()) >= 0:
            yield (
                f"A quoted cell of column {quoted(column.name)} on line {cells.rows[first]} holds "
                'lines that look like rows. If they are, turn off "Cells may be quoted".'
            )


def note_empty_strings(file: Any, options: Options, reading: Reading) -> None:
    """Log it if an Arrow file has the cell ``""`` below its first line."""
    ends = re.escape(reading.guesses["separator"].encode()) + b"\r\n"
    cell = re.compile(b'""(?<![^%s]"")(?![^%s])' % (ends, ends))
    size = min(file.size(), SAMPLE_BYTES) if reading.is_cut else file.size()
    spans = _chunk_ranges(file, file.read_at(min(size, SAMPLE_BYTES), 0).find(b"\n") + 1, size)
    chunks = (file.read_at(end - start, start) for start, end in spans if options.is_quoted)
    if _EMPTY_STRINGS not in reading.notes and any(
        map(cell.search, filter(_has_two_quotes, chunks))
    ):
        if options.keeps_types:
            reading.irregularity = "it has empty strings"
        else:
            reading.notes.insert(0, _EMPTY_STRINGS)


def _has_two_quotes(data: bytes) -> bool:
    """Return whether a quote follows a quote, several times faster than a pattern does."""
    if b'"' not in data:
        return False
    is_quote = np.frombuffer(data, np.uint8) == ord('"')
    return bool((is_quote[1:] & is_quote[:-1]).any())


def _keep_empty_strings(cells: Cells, text: str, dialect: Dialect, lines: Sequence[int]) -> None:
    """Distinguish quoted empty strings from missing values, by reparsing with doubled quotes."""
    ends = re.escape(dialect.separator) + "\r\n"
    rows = split(re.sub(f'""(?<![^{ends}]"")(?![^{ends}])', '""""', text), dialect)[0]
    by_line = dict(zip(lines or range(1, len(rows) + 1), rows, strict=True))
    for at, column in enumerate(cells.columns):
        is_quoted = pa.array((by_line[line][at : at + 1] == ['"'] for line in cells.rows), "bool")
        column.texts = pc.if_else(is_quoted, column.texts.fill_null(""), column.texts)


def _has_row_names(rows: list[list[str]], header: Header, text: str, dialect: Dialect) -> bool:
    """Return whether the first column lacks a header, as in files written by R."""
    width = len(header.names) + 1
    if header.height != 1 or any(row and len(row) != width for row in rows[header.end :]):
        return False
    body = [row for row in rows[header.end :] if row]
    labels = [row[0] for row in body]
    if not body or len(set(labels)) < len(labels) or 2 * sum(not r[-1] for r in body) >= len(body):
        return False
    if is_code_name(header.names[0]) or header.names[0].lower() == "name":
        return labels[0] == "1" and '\n"1"' in text[:SAMPLE_BYTES] and not is_value(body[0][1])
    is_counted = labels[1:] and labels == [str(at + 1) for at in range(len(labels))]
    is_matrix = not is_value(labels[0]) and is_value(body[0][1]) and dialect.separator in "\t "
    return bool(is_counted or is_matrix or (text[0] == '"' and f'\n"{labels[0]}"' in text))


def _refuse_binary(text: str) -> None:
    if len(_CONTROLS.findall(text)) > min(2, len(text) / 20):
        raise TableError("it contains binary data instead of a text table. Check the format.")


def _header(
    rows: list[list[str]], dialect: Dialect, encoding: str, options: Options, reading: Reading
) -> Header:
    if max(map(len, rows[:END_ROWS]), default=0) > MAX_COLUMNS:
        raise TableError(
            f"a row has more than {MAX_COLUMNS:,} cells. Check that the file is a table."
        )
    header = find_header(rows, options, reading)
    is_set = options.separator or options.header_row is not None
    first = rows[header.start]
    words = [len(cell.split()) for cell in first]
    is_prose = len(first) < 4 and sum(words) > 5 and first[-1].rstrip().endswith((".", "!"))
    if not is_set and (is_prose or (len(first) == 1 and words[0] > 6)):
        raise TableError(
            f"it starts with {quoted(dialect.separator.join(first))}, which looks like prose "
            "instead of a table. If it is a table, set the separator or the header row."
        )
    reading.guesses |= {"encoding": encoding, "separator": dialect.separator}
    arguments = {
        "sep": dialect.separator if dialect.separator != " " else r"\s+",
        "encoding": encoding,
        "quotechar": dialect.quote or '"',
        "quoting": 0 if dialect.quote else 3,
        "escapechar": dialect.escape,
        "skipinitialspace": dialect.is_padded and dialect.separator != " ",
    }
    defaults = (",", "utf-8", '"', "", False)
    reading.arguments |= {key: value for key, value in arguments.items() if value not in defaults}
    return header


def _read_large(path: Path, options: Options, reading: Reading) -> Cells | None:
    """Return the cells by Arrow's reader; None for a file that is not regular enough for it."""
    with pa.OSFile(str(path)) as file:
        head = file.read(SAMPLE_BYTES)
        encoding = encoding_of(head, options.encoding, is_whole=False)
        if encoding in ("utf-8", "utf-8-sig"):
            return _read_utf8(file, encoding, options, reading)
    data = path.read_bytes()
    encoding = encoding_of(data, options.encoding, is_whole=True)
    text = decoded(data, encoding)
    report_encoding(text, encoding, options, reading)
    return _read_utf8(pa.BufferReader(text.encode()), encoding, options, reading)


def _read_utf8(file: Any, encoding: str, options: Options, reading: Reading) -> Cells | None:
    size, head = file.size(), file.read_at(SAMPLE_BYTES, 0)
    text = decoded(head, "utf-8", is_whole=False)
    _refuse_binary(text[:8192])
    dialect = _dialect_with_escapes(file, text, options)
    if dialect is None:
        return None
    rows, lines = first_rows(text, dialect, (options.header_row or 0) + 3 * END_ROWS)
    if dialect.is_padded or not dialect.separator.isascii() or len(rows) < 5:
        return None
    header = _header(rows[:-1], dialect, encoding, options, reading)
    body = rows[header.end : -1]
    if not body:
        return None
    start = sum(map(len, head.splitlines(True)[: lines[header.end - 1] if header.end else 0]))
    tail_start = max(start, size - TAIL_BYTES)
    tail = file.read_at(size - tail_start, tail_start).splitlines(True)[1:][-END_ROWS:]
    if len(tail) < 5 + 2 * (options.footer_rows or 0):
        return None
    last = [(first_rows(line.decode(errors="replace"), dialect, 1)[0] or [[]])[0] for line in tail]
    footer, is_in_doubt = find_footer(last, body, options, reading)
    end = size - sum(map(len, tail[len(tail) - footer :]))
    limit = (options.most_rows or size) * len(head) // len(head.splitlines())
    if end - start > limit:
        rest = file.read_at(min(SAMPLE_BYTES, end - start - limit), start + limit)
        end = start + limit + len(rest.splitlines(True)[0])
        is_in_doubt, reading.is_cut = False, True
        if encoding.startswith("utf-8"):
            reading.bytes_read = end
    names = column_names(header, reading)
    arrays = _parse(file, (start, end), dialect, names, body, options, reading)
    columns = [
        Column(name, texts=cells) if cells.type == TEXT else Column(name, values=cells)
        for name, cells in zip(names, arrays, strict=True)
    ]
    if not _is_regular(columns, rows[header.start : header.end], body):
        return None
    describe(header, names, [*rows, *last], footer, reading)
    if options.keeps_types or any(array.null_count for array in arrays):
        note_empty_strings(file, options, reading)
    cells = Cells(columns, range(header.end + 1, header.end + 1 + len(arrays[0])))
    if is_in_doubt:
        cells.total = (header.end + 1 + len(arrays[0]), last[len(last) - footer])
    if lines[-1] > len(rows):  # cells span lines
        _count_line_breaks(cells, lines[header.end - 1] - header.end if header.end else 0)
    if empty := _drop_empty_rows(cells):
        blank = rb'(?m)^["%s]*\r?\n' % re.escape(dialect.separator.encode())
        texts = re.findall(blank, file.read_at(end - start, start))
        if options.keeps_types or len(texts) != len(empty):
            return None
        report_empty_rows(_empty_records(cells, empty, texts), len(names), options, reading)
    return cells


def _dialect_with_escapes(file: Any, text: str, options: Options) -> Dialect | None:
    """Return the dialect of a file that starts with `text`, or None if its escapes are unclear."""
    dialect = dialect_of(text, options)
    if '\\"' in text:
        if not (dialect := split(text[: text.rfind("\n")], dialect)[1]).escape:
            return None
    elif line := escaped_line(file):
        dialect = split(line.decode(errors="replace"), dialect)[1]
    return dialect


def _empty_records(cells: Cells, numbers: Sequence[int], lines: list[bytes]) -> list[int]:
    """Return the numbers of the dropped rows that may be data, unlike blank lines."""
    if len(cells.columns) > 1:
        return [number for number, line in zip(numbers, lines, strict=True) if line.strip(b'"\r\n')]
    # In a single column, a blank line before the last row may be a missing value.
    return [number for number in numbers if number < cells.rows[-1]]


def escaped_line(file: Any) -> bytes:
    """Return the first line of an Arrow file with a backslash before a quote, as Spark writes."""
    for start, end in _chunk_ranges(file, 0, file.size()):
        lines = file.read_at(end - start, start)
        if b"\\" in lines and (at := lines.find(b'\\"')) >= 0:  # one byte is found faster
            return bytes(lines[lines.rfind(b"\n", 0, at) + 1 :].partition(b"\n")[0] + b"\n")
    return b""


def _parse(
    file: Any,
    span: tuple[int, int],
    dialect: Dialect,
    names: list[str],
    body: list[list[str]],
    options: Options,
    reading: Reading,
) -> list[Any]:
    """Parse the columns; Arrow converts those whose sampled cells need no cleanup."""
    sample = [row for row in body if len(row) == len(names) and filled(row)]
    rules: dict[str, Rule] = {}
    types = {}
    for name, cells in zip(names, zip(*sample, strict=True), strict=False):
        typed = _plain_sample(name, cells, options) or type_column(column_of(name, cells), options)
        marks = {rule.decimal for rule in (*rules.values(), typed.rule)} - {""}
        may_be_code = typed.rule.decimal and is_code_name(name)
        is_plain = _is_plain(typed) and not options.na_values  # markers are found in strings
        if is_plain and len(marks) < 2 and not may_be_code:
            rules[name], types[name] = typed.rule, typed.values.type
    decimal = next((rule.decimal for rule in rules.values() if rule.decimal), ".")
    has_lines = any("\n" in cell or "\r" in cell for row in body for cell in row)
    chunk_bytes = CHUNK_BYTES * min(1 + len(names) // _CHUNK_COLUMNS, _MAX_CHUNK_GROWTH)
    spans = [span] if has_lines else list(_chunk_ranges(file, *span, chunk_bytes))
    parsing = csv.ParseOptions(
        delimiter=dialect.separator,
        quote_char=dialect.quote or False,
        escape_char=dialect.escape or False,
        newlines_in_values=has_lines,  # Arrow reads a later one correctly or raises
        ignore_empty_lines=False,  # so that rows keep their numbers
    )
    read = partial(_columns, file, spans, names, parsing, decimal, options, reading)
    columns = read(dict.fromkeys(names, TEXT) | types)
    if unusual := [name for name in names if name not in columns]:
        columns |= read(dict.fromkeys(unusual, TEXT))
    reading.rules |= {name: rule for name, rule in rules.items() if name not in unusual}
    return [columns[name] for name in names]


def _plain_sample(name: str, cells: Sequence[str], options: Options) -> TypedColumn | None:
    """Fast path: return `type_column`'s rule and type, without values, for short plain numbers."""
    if not options.infers(name) or options.decimal == "," or not any(cells):
        return None
    if not all(map(_SHORT_NUMBER.fullmatch, filter(None, cells))):
        return None
    if not (fractions := [cell for cell in cells if "." in cell]):
        return TypedColumn(pa.nulls(0, pa.int64()), Rule("number"))
    if all(map(_UNCLEAR_FRACTION.match, fractions)):
        return None
    return TypedColumn(pa.nulls(0, pa.float64()), Rule("number", decimal="."))


def _chunk_ranges(file: Any, start: int, end: int, size: int = 0) -> Iterator[tuple[int, int]]:
    """Yield byte ranges of complete lines."""
    while start < end:
        cut = start + (size or CHUNK_BYTES)
        rest = file.read_at(min(TAIL_BYTES, end - cut), cut).find(b"\n") if cut < end else -1
        cut = cut + rest + 1 if rest >= 0 else end
        yield start, cut
        start = cut


def _columns(
    file: Any,
    spans: list[tuple[int, int]],
    names: list[str],
    parsing: Any,
    decimal: str,
    options: Options,
    reading: Reading,
    types: dict[str, Any],
) -> dict[str, Any]:
    """Read some of the named columns in given types, and omit those with a cell of another type.

    Raises:
        ArrowInvalid: A row has the wrong width, or is not UTF-8.
    """
    converting = csv.ConvertOptions(
        column_types={name: TEXT if kind == TEXT else _DIGITS for name, kind in types.items()},
        include_columns=list(types),
        null_values=[""],
        strings_can_be_null=True,
        quoted_strings_can_be_null=not options.keeps_types,
    )
    naming = csv.ReadOptions(column_names=names, use_threads=len(spans) == 1)
    floats = [name for name, kind in types.items() if kind == pa.float64() and decimal == "."]
    fractions = {name: set[str]() for name in floats if options.infers(name)}
    unusual = set[str]()

    def convert(name: str, cells: Any) -> Any:
        values = None if name in unusual else _plain_values(cells, types[name], decimal)
        if values is None:
            unusual.add(name)
        elif name in fractions and not are_decimal_places(fractions[name]):
            fractions[name].update(fractions_of(cells))
        return values

    def read(span: tuple[int, int]) -> dict[str, Any]:
        start, end = span
        table = csv.read_csv(file.get_stream(start, end - start), naming, parsing, converting)
        if len(names) >= _CHUNK_COLUMNS:  # Arrow's own blocks have only a few rows then
            table = table.combine_chunks()
        return {name: convert(name, table[name]) for name in types}

    with ThreadPoolExecutor(min(pa.cpu_count(), _MAX_THREADS)) as threads:
        pieces = list(threads.map(read, spans))  # an error cancels those that wait
    reading.fractions |= {name: digits for name, digits in fractions.items() if name not in unusual}
    return {
        name: pa.chunked_array([chunk for piece in pieces for chunk in piece[name].chunks], kind)
        for name, kind in types.items()
        if name not in unusual
    }


def _plain_values(cells: Any, kind: Any, decimal: str) -> Any:
    """Return cells in a type, or None if one of them needs more than a plain conversion."""
    if kind == TEXT:
        return cells
    if kind == pa.int64():
        return plain_integers(cells)
    if kind == pa.float64():
        return plain_fractions(cells, decimal)
    if kind.tz:  # Arrow would convert other offsets without notice
        times = plain_utc_times(cells, kind)
    else:
        try:
            times = cells.cast(TEXT, safe=False).cast(kind)
        except pa.ArrowInvalid:
            return None
    return None if times is None or _has_early_year(times) else times


def _has_early_year(values: Any) -> bool:
    """Return whether timestamps have a year before 1000, which the reader takes for a typo."""
    first = pc.min(values)
    return bool(first.is_valid and pc.year(first).as_py() < 1000)


def _is_plain(typed: TypedColumn) -> bool:
    """Return whether Arrow either parses such cells as we do or raises."""
    rule, kind = typed.rule, typed.values.type
    if is_held(kind) or getattr(kind, "tz", None) not in (None, "UTC"):
        return False
    blanks = set(rule.blanks).difference(NOT_A_NUMBER if rule.decimal else ())
    if rule.steps or blanks or rule.thousands or rule.is_mixed or rule.caveat:
        return False
    return rule.kind == "number" or bool(rule.formats and all(map(_ISO.fullmatch, rule.formats)))


def _is_regular(columns: list[Column], header: list[list[str]], body: list[list[str]]) -> bool:
    """Return False for problems that Arrow ignores: an open quote, a repeated header."""
    last = columns[-1].texts
    has_lines = any("\n" in cell for row in body for cell in row[-1:])
    if last is not None and not has_lines and holds(last, b"\n"):
        return False
    return not any(_has_row(columns, row) for row in header if filled(row))


def _has_row(columns: list[Column], row: list[str]) -> bool:
    """Return whether some data row may equal these cells; ``2024`` can match a number."""
    pairs = []
    for column, cell in zip(columns, row, strict=False):
        if cell and column.texts is not None:
            pairs.append((column.texts, cell))
        elif cell:
            try:
                value = pa.scalar(cell.strip().replace(",", ".")).cast(column.values.type)
            except pa.ArrowInvalid:
                return False
            pairs.append((column.values, value))
    is_equal = None
    for cells, value in pairs:
        here = pc.equal(cells, value)
        is_equal = here if is_equal is None else pc.and_(is_equal, here)
        if not count(is_equal):
            return False
    return True


def _count_line_breaks(cells: Cells, in_header: int) -> None:
    """Convert row numbers to line numbers, allowing for line breaks inside cells."""
    texts = (each.texts for each in cells.columns if each.texts is not None)
    counts = (pc.count_substring(each, "\n").fill_null(0).to_numpy() for each in texts)
    breaks = sum(counts, np.zeros(len(cells.rows), int))
    cells.spreadsheet_rows = cells.rows
    cells.rows = np.asarray(cells.rows, int) + breaks.cumsum() - breaks + in_header
    if cells.total is not None:
        cells.total = cells.total[0] + int(breaks.sum()) + in_header, cells.total[1]


def _drop_empty_rows(cells: Cells) -> list[int]:
    """Drop the rows without a value, and return their numbers."""
    arrays = [each.values if each.texts is None else each.texts for each in cells.columns]
    if not all(array.null_count for array in arrays):
        return []
    is_filled, lines = (
        reduce(pc.or_, (array.is_valid() for array in arrays)),
        np.asarray(cells.rows),
    )
    if count(is_filled) < len(is_filled):
        positions = pc.indices_nonzero(is_filled).to_numpy()
        cells.rows = lines[positions]
        if len(cells.spreadsheet_rows):
            cells.spreadsheet_rows = np.asarray(cells.spreadsheet_rows)[positions]
        for column, array in zip(cells.columns, arrays, strict=True):
            setattr(column, "values" if column.texts is None else "texts", array.filter(is_filled))
    return [int(lines[at]) for at in pc.indices_nonzero(pc.invert(is_filled)).to_pylist()]
