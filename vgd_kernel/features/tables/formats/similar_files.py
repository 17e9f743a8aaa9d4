"""Reads the CSV files of a folder together, if they have the layout of an earlier one.

Detecting a file's layout and types costs several times as much as parsing a small file. So a later
file is only checked for what could lead the detection to another result:

- It starts with the same header, which has only words and one kind of separator.
- Each later line is one row of the header's width, with no misplaced quote.
- A column has a number or a date in every row. So no row is empty, holds units or is a header.
- No row is labeled as a total, and its last row can be neither a note nor a total.
- Its cells convert without a remark (`shared_types`).

Any other file is left to the caller, who reads it alone and so reports what is special about it.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import compress, groupby
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from pyarrow import csv

from vgd_kernel.features.tables.formats.cells import TEXT, Cells, Column
from vgd_kernel.features.tables.formats.column_readers import TypedColumn
from vgd_kernel.features.tables.formats.columns import record_notation
from vgd_kernel.features.tables.formats.delimited import MAX_REPEAT, TAIL_BYTES, note_empty_strings
from vgd_kernel.features.tables.formats.encodings import decoded, encoding_of, report_encoding
from vgd_kernel.features.tables.formats.files import typed_frame
from vgd_kernel.features.tables.formats.layout import (
    NO_VALUE,
    filled,
    is_comment,
    is_plain_label,
    is_record,
    is_value,
)
from vgd_kernel.features.tables.formats.merged_numbers import fractions_of
from vgd_kernel.features.tables.formats.missing_values import has_quoted_marker, without_markers
from vgd_kernel.features.tables.formats.numbers import matches
from vgd_kernel.features.tables.formats.options import Options, Reading, TableError
from vgd_kernel.features.tables.formats.parts import Part
from vgd_kernel.features.tables.formats.script_reading import TOTAL_LABEL
from vgd_kernel.features.tables.formats.separators import USUAL
from vgd_kernel.features.tables.formats.shared_types import Piece, any_by_file, pieces_of
from vgd_kernel.features.tables.formats.sources import Source, suffix_of
from vgd_kernel.features.tables.formats.subtotals import has_total_label
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.live_files import is_database

MAX_FILE_BYTES = 4 * 2**20
"""For a larger file, detection is a small part of the work."""

BATCH_BYTES = 16 * 2**20
"""Files are parsed together until they have this size."""

_SEARCHED_COLUMNS = 200  # by `value_columns`


class PlainLayout(NamedTuple):
    """The layout of a CSV file that has one row of names, and nothing above it."""

    suffix: str
    separator: str
    header: list[str]
    names: list[str]


class Run(NamedTuple):
    """Consecutive files with the same types, and the bytes of each one."""

    part: Part
    contents: list[bytes]


class _File(NamedTuple):
    """A file with its remarks so far; ``body`` has its rows in UTF-8, unless it is read alone."""

    source: Source
    reading: Reading
    content: bytes = b""
    body: bytes = b""


def plain_layout(part: Part, options: Options) -> PlainLayout | None:
    """Return a file's layout if its header settles it, for any file with regular rows."""
    source, reading = part
    guesses = reading.guesses
    if options.keeps_types or options.footer_rows or not options.is_quoted:
        return None
    if guesses["format"] != "csv" or (guesses["headerRow"], guesses["headerRows"]) != ("1", "1"):
        return None
    header, names = list(reading.outline.header[0]), list(reading.rules)
    places, text = filled(header), "".join(header)
    is_full = max(2, len(header) - 1) <= len(places) and len(names) == len(header) <= MAX_REPEAT
    if not is_full or any(names[at] != " ".join(header[at].split()) for at in places):
        return None
    if guesses["separator"] not in USUAL or re.search(f"[{USUAL}@]", text):
        return None
    if is_comment(header) or any(map(is_value, header)):
        return None
    return PlainLayout(suffix_of(source.name), guesses["separator"], header, names)


def read_similar(
    sources: Iterable[Source],
    layout: PlainLayout,
    options: Options,
    *,
    skips: Callable[[Source], bool] = lambda source: False,
    separates: Callable[[Source], bool] = lambda source: False,
) -> Iterator[Run | Source]:
    """Yield runs of the files that have a layout, and the others unread, all in their order.

    Args:
        skips: Chooses files that stay unread.
        separates: Chooses files that share a run with no other.
    """
    options = replace(options, format="csv")
    for batch in _batches(sources, layout, options, skips):
        bodies = pa.array([file.body for file in batch], pa.large_binary())
        is_regular = matches(bodies, _rows_pattern(layout)).to_pylist()
        del bodies
        regular = list(compress(batch, is_regular))
        table = _Table(regular, layout, options) if regular else None
        positions = iter(range(len(regular)))
        places = [next(positions) if each else -1 for each in is_regular]
        keys = [table.key(at) if table and at >= 0 else None for at in places]
        for at, file in enumerate(batch):
            if keys[at] and separates(file.source):
                keys[at] = (at,)
        for key, group in groupby(range(len(batch)), keys.__getitem__):
            members = list(group)
            if table and key:
                yield table.run(places[members[0]], places[members[-1]] + 1)
            else:
                yield from (batch[at].source for at in members)


def _batches(
    sources: Iterable[Source],
    layout: PlainLayout,
    options: Options,
    skips: Callable[[Source], bool],
) -> Iterator[list[_File]]:
    batch, size_bytes = list[_File](), 0
    try:
        for source in sources:
            options.progress(f"reading {source.label}")
            batch.append(
                _File(source, Reading()) if skips(source) else _opened(source, layout, options)
            )
            size_bytes += len(batch[-1].body)
            if size_bytes >= BATCH_BYTES or not size_bytes:
                yield batch
                batch, size_bytes = [], 0
    except FlowError, OSError:
        yield batch  # an error in an earlier file is reported first
        raise
    yield batch


def _opened(source: Source, layout: PlainLayout, options: Options) -> _File:
    """Decode a file, and separate its rows from the layout's header."""
    path, reading = source.path, Reading(guesses={"format": "csv", "separator": layout.separator})
    if suffix_of(source.name) != layout.suffix or path.stat().st_size > MAX_FILE_BYTES:
        return _File(source, reading)
    data = b"" if is_database(path) else path.read_bytes()
    try:
        encoding = encoding_of(data, options.encoding, is_whole=True)
        text = decoded(data, encoding)
    except TableError:
        return _File(source, reading)
    header, _, rows = text.partition("\n")
    if not _is_header(header.removesuffix("\r"), layout):
        return _File(source, reading)
    body = rows.encode()
    if has_quoted_marker(body, '"'):
        return _File(source, reading)
    reading.guesses |= {"encoding": encoding, "headerRow": "1", "footerRows": "0"}
    report_encoding(text, encoding, options, reading)
    if b'"' in body:
        note_empty_strings(pa.BufferReader(b"\n" + body), options, reading)
    return _File(source, reading, data, body)


def _is_header(line: str, layout: PlainLayout) -> bool:
    spellings = zip(line.split(layout.separator), layout.header, strict=False)
    is_same = all(own in (cell, f'"{cell}"') and '"' not in cell for own, cell in spellings)
    return is_same and line.count(layout.separator) == len(layout.header) - 1 and line[0] != "'"


def _rows_pattern(layout: PlainLayout) -> str:
    """Return the regex of rows that Arrow and Python split alike, with blank lines only last."""
    mark, never = f"[{layout.separator}]", r'"\x00-\x08\n-\x1f'
    bare = f"[^{never}{layout.separator}]"
    cell = f'(?:[^\'{never}{layout.separator}]{bare}*|"(?:[^{never}]|"")*"|)'
    row = f"{cell}(?:{mark}{cell}){{{len(layout.names) - 1}}}"
    return rf"\A(?:{row}(?:\r?\n|\z))+(?:\r?\n)*\z"


class _Table:
    """The cells of files with regular rows, and the values that each file has by itself."""

    def __init__(self, files: Sequence[_File], layout: PlainLayout, options: Options) -> None:
        self._files, self._options = files, options
        bodies = [file.body.rstrip(b"\r\n") for file in files]
        self._bounds = np.cumsum([0, *(body.count(b"\n") + 1 for body in bodies)])
        table = _parsed(bodies, layout)
        self._columns = [Column(name, table[name]) for name in layout.names]
        if options.na_values:
            self._columns = [without_markers(each, options.na_values) for each in self._columns]
        decimal = "" if layout.separator == ";" else "."
        by_column = [pieces_of(each, self._bounds, decimal, options) for each in self._columns]
        self._pieces: list[tuple[Any, ...]] = list(zip(*by_column, strict=True))
        last = table.take(self._bounds[1:] - 1)
        self._last_rows = list(zip(*(x.fill_null("").to_pylist() for x in last), strict=True))
        self._is_doubtful = np.zeros(len(files), bool)
        for name, cell, pieces in zip(layout.names, layout.header, by_column, strict=True):
            self._is_doubtful |= _are_doubtful(table[name], cell, pieces, self._bounds)
        self._named = [
            at
            for at, cell in enumerate(layout.header[:_SEARCHED_COLUMNS])
            if cell.strip() and cell.strip().lower() not in NO_VALUE
        ]

    def key(self, at: int) -> tuple[Any, ...] | None:
        """Return what the files of a run have in common; None if a file has to be read alone."""
        pieces, last = self._pieces[at], self._last_rows[at]
        if self._is_doubtful[at] or not all(pieces) or not is_record(last):
            return None
        if not any(self._has_only_values(place, pieces[place]) for place in self._named):
            return None
        rules = [piece.rule for piece in pieces]
        if any(x.is_settled for x in rules) and any(x.decimal == "," for x in rules):
            return None  # the other column would settle it
        labels = (cell for cell, rule in zip(last, rules, strict=True) if rule.kind == "text")
        if is_plain_label(next(labels, "")):
            return None
        return self._files[at].source.constants, *(piece.key for piece in pieces)

    def _has_only_values(self, place: int, piece: Piece) -> bool:
        """Return whether `is_value` holds for all cells of a column."""
        rule = piece.rule
        is_date = rule.kind == "date" and self._options.infers(self._columns[place].name)
        return (rule.kind == "number" or is_date) and not (rule.steps or piece.values.null_count)

    def run(self, start: int, end: int) -> Run:
        """Return the table of some files with the same key."""
        files, bounds = self._files[start:end], self._bounds[start : end + 1].tolist()
        for file, row_count in zip(files, np.diff(bounds).tolist(), strict=True):
            file.reading.lines = range(2, row_count + 2)
        source, reading = files[0].source, files[0].reading
        typed = {}
        by_column = zip(*self._pieces[start:end], strict=True)
        for column, pieces in zip(self._columns, by_column, strict=True):
            texts, rule = column.texts[bounds[0] : bounds[-1]], replace(pieces[0].rule)
            chunks = [chunk for piece in pieces for chunk in piece.values.chunks]
            values = pa.chunked_array([pa.concat_arrays(chunks)])
            if any(piece.rule.blanks for piece in pieces):
                rule.blanks = texts.filter(values.is_null()).drop_null().unique().to_pylist()
            is_inferred = self._options.infers(column.name)
            if is_inferred and rule.decimal == "." and values.type == pa.float64():
                reading.fractions[column.name] = fractions_of(texts)
            reading.rules[column.name] = rule
            typed[column.name] = TypedColumn(values, rule)
        record_notation(reading)
        cells = Cells([], range(bounds[-1] - bounds[0]))
        reading.frame = typed_frame(cells, typed, self._options, reading)
        reading.followers = [(file.source, file.reading) for file in files[1:]]
        return Run((source, reading), [file.content for file in files])


def _parsed(bodies: list[bytes], layout: PlainLayout) -> Any:
    """Return the cells as an Arrow table of strings."""
    data = b"\n".join([b"", *bodies, b""])  # at the very start, Arrow would drop a byte order mark
    return csv.read_csv(
        pa.BufferReader(data),
        csv.ReadOptions(column_names=layout.names, use_threads=False, block_size=len(data)),
        csv.ParseOptions(delimiter=layout.separator),
        csv.ConvertOptions(
            column_types=dict.fromkeys(layout.names, TEXT),
            null_values=[""],
            strings_can_be_null=True,
            check_utf8=False,
        ),
    )


def _are_doubtful(texts: Any, name: str, pieces: Sequence[Piece | None], bounds: Any) -> Any:
    """Return for each file whether the reader may object to a column, despite its type."""
    kinds = {piece.rule.kind for piece in pieces if piece}
    is_doubtful = np.zeros(len(pieces), bool)
    if kinds - {"number"} and re.search(r"\d", name):  # a header such as A1 above B2 may be data
        shape = re.sub(r"\d+", r"\\p{Nd}+", re.escape(name.strip()))
        is_doubtful |= any_by_file(matches(texts, rf"^\s*{shape}\s*$"), bounds)
    if has_total_label(texts):
        is_doubtful |= any_by_file(matches(texts, TOTAL_LABEL), bounds)
    if "text" in kinds:  # Python's parser limits the length of a cell
        is_long = pc.greater(pc.binary_length(texts), TAIL_BYTES).fill_null(False)
        is_doubtful |= any_by_file(is_long, bounds)
    return is_doubtful
