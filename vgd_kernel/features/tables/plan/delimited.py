"""Scans CSV files lazily with polars, after verifying that the result matches the table reader's.

The reader infers types from whole columns, so one ``007`` in the last row changes all others. Here
it reads only both ends of a file. Its result becomes a regular expression for a row, which admits
only cells that cannot change its guesses, and every row of the file must match. That takes one pass
in constant memory, and also gives the number of rows and the columns that have empty cells.

Small files after the first are `similar_files`, which the reader converts in batches. Their rows
only have to match.
"""

import re
import zlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import field, fields, replace
from functools import partial
from itertools import groupby, islice
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.compute as pc

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.formats.cells import TEXT, Column
from vgd_kernel.features.tables.formats.column_readers import TRIM, type_column
from vgd_kernel.features.tables.formats.column_reports import change_note
from vgd_kernel.features.tables.formats.dates import UTC
from vgd_kernel.features.tables.formats.delimited import (
    NOT_A_NUMBER,
    SAMPLE_BYTES,
    TAIL_BYTES,
    escaped_line,
    note_empty_strings,
)
from vgd_kernel.features.tables.formats.files import read_file
from vgd_kernel.features.tables.formats.merged_numbers import merged_columns
from vgd_kernel.features.tables.formats.missing_values import (
    has_quoted_marker,
    markers_of_text,
    report_text_markers,
)
from vgd_kernel.features.tables.formats.options import Options, Reading, Rule, listed, quoted
from vgd_kernel.features.tables.formats.parts import cache_entry, files_of, is_worth_caching
from vgd_kernel.features.tables.formats.reader import joined
from vgd_kernel.features.tables.formats.script_reading import (
    MEAN,
    TEXT_MARKERS,
    TOTAL,
)
from vgd_kernel.features.tables.formats.script_totals import total_labels
from vgd_kernel.features.tables.formats.similar_files import (
    PlainLayout,
    Run,
    plain_layout,
    read_similar,
)
from vgd_kernel.features.tables.formats.sources import Source
from vgd_kernel.features.tables.formats.subtotals import ANY_TOTAL_WORD, category_warnings
from vgd_kernel.features.tables.plan.cell_checks import (
    CellChecks,
    float_pattern,
)
from vgd_kernel.features.tables.plan.escaped import scan_escaped, unescaped
from vgd_kernel.features.tables.plan.files import SAMPLE_ROWS, File, NotScannedError, Scan
from vgd_kernel.features.tables.plan.lowering.query import visible
from vgd_kernel.features.tables.plan.query_resources import Work
from vgd_kernel.features.tables.steps.table import is_code_name

BLOCK_BYTES = 4 * 2**20
"""The matcher has to warm up for each block."""

_MAX_ROW_BYTES = 4 * 2**20
_MARGIN = 1.1
"""If a file has more rows than its first blocks suggest, text columns are read a second time."""

_INTEGER = "0|-?[1-9][0-9]{0,17}"
_SPACE = r"\pZ\x85"  # in RE2, \s is only ASCII
_BOOLEAN = "true|false|True|False|TRUE|FALSE"
_CENTURY = "(?:1[7-9]|2[01])"  # nanoseconds hold these
_DAY = (
    f"(?:{_CENTURY}[0-9][0-9]-(?:(?:0[1-9]|1[0-2])-(?:0[1-9]|1[0-9]|2[0-8])"
    "|(?:0[13-9]|1[0-2])-(?:29|30)|(?:0[13578]|1[02])-31)"
    "|(?:2000|(?:19|20)(?:0[48]|[2468][048]|[13579][26]))-02-29)"
)
_ISO = re.compile(r"%Y-%m-%d(?:([ T])%H:%M(:%S)?(?:\.%f)?(%z)?)?")


@dataclass(slots=True)
class _Layout:
    """The row format of one CSV file.

    Attributes:
        cells: The pattern of a filled cell, by column.
        conversions: Trim text, and parse the dates, which are scanned as text.
        gaps: The columns in which an empty cell was found.
        padded: Likewise for spaces around text.
        markers: By column that is not text, the `TEXT_MARKERS` that were found in it.
        null_markers: The markers that are empty cells in all columns.
        has_escapes: In quoted cells, a backslash escapes a quote or a backslash.
    """

    separator: str
    decimal: str
    header_lines: int
    schema: dict[str, Any] = field(default_factory=dict)
    cells: dict[str, str] = field(default_factory=dict)
    conversions: list[pl.Expr] = field(default_factory=list)
    has_dates: bool = False
    gaps: set[str] = field(default_factory=set)
    padded: set[str] = field(default_factory=set)
    markers: dict[str, set[str]] = field(default_factory=dict)
    null_markers: list[str] = field(default_factory=list)
    has_escapes: bool = False

    def row(self, usual: Mapping[str, str] | None = None) -> str:
        """Return the regex for any row, or only for ``usual`` cells with known gaps and padding."""
        tight = () if usual is None else self.cells.keys() - self.padded
        cells = self.cells | {name: self.cells[name].replace(" *", "") for name in tight}
        cells |= {name: f'{x}|"(?:{x})"' for name, x in (usual or {}).items()}
        for name, markers in self.markers.items():
            cells[name] = "|".join((cells[name], *(TEXT_MARKERS if usual is None else markers)))
        parts = (
            f'(?:{cell}|""|)' if usual is None or name in self.gaps else f"(?:{cell})"
            for name, cell in cells.items()
        )
        return f"[{self.separator}]".join(parts) + r"\r?"

    def has_text(self) -> bool:
        return len(self.markers) < len(self.cells)

    def text_marker(self) -> str:
        """Return a regex that finds every regular row with one of the `null_markers` in text."""
        enclosed = r'"(?:[^"\\\n]|\\.)*"' if self.has_escapes else r'(?:"[^"\n]*")+'
        cell = rf'(?:{enclosed}|[^"{self.separator}\n]*)[{self.separator}]'
        marker = rf'"? *(?:{"|".join(self.null_markers)})[ "{self.separator}\r\n]'
        alternatives = list[str]()
        for name in reversed(self.cells):  # the marker is in this cell or in a later one
            later = [f"{cell}(?:{'|'.join(alternatives)})"] if alternatives else []
            alternatives = later if name in self.markers else [marker, *later]
        return f"(?m)^(?:{'|'.join(alternatives)})"

    def texts(self, lines: bytes) -> pl.LazyFrame:
        """Return the cells of some lines as strings."""
        schema = dict.fromkeys(self.schema, pl.String)
        as_text = replace(self, schema=schema, conversions=[], gaps=set(schema), null_markers=[])
        return as_text.scan(lines)

    def learn(self, block: pl.DataFrame) -> None:
        """Note the gaps, the padding and the markers in a block of strings."""
        self.gaps |= {column.name for column in block if column.has_nulls()}
        self.padded |= {x.name for x in block if (x != x.str.strip_chars(" ")).any()}
        for name, markers in self.markers.items():
            markers.update(marker for marker in TEXT_MARKERS if (block[name] == marker).any())
            if markers:
                self.gaps.add(name)
        self.null_markers = sorted(set[str]().union(*self.markers.values()))

    def scan(self, source: Path | bytes, *followers: Path) -> pl.LazyFrame:
        """Return the rows of a file and its followers, or those in some of its lines."""
        null_values = ["", *self.null_markers] if self.gaps or self.null_markers else None
        arguments: dict[str, Any] = {
            "has_header": False, "separator": self.separator, "schema": self.schema,
            "decimal_comma": self.decimal == ",", "null_values": null_values,
        }  # fmt: skip
        if isinstance(source, bytes):
            frame = pl.scan_csv(unescaped(source) if self.has_escapes else source, **arguments)
        elif self.has_escapes:
            frame = scan_escaped(source, self.header_lines, arguments)
        else:
            paths = [source, *followers]
            frame = pl.scan_csv(paths, glob=False, skip_lines=self.header_lines, **arguments)
        return frame.with_columns(self.conversions)


@dataclass(frozen=True, slots=True)
class _CheckedFiles:
    """A file whose rows are all regular, or a run of `similar_files`.

    Attributes:
        starts: The number of bytes in each file's header.
        excerpt: The source of ``reading``, which covers only some rows.
    """

    starts: dict[File, int]
    excerpt: Source
    reading: Reading
    layout: _Layout
    checks: CellChecks
    rows: int
    checksums: dict[File, int]


def scan_delimited(files: Sequence[File], options: Options, scratch: Path, work: Work) -> Scan:
    """Return the scan of files whose rows are all regular.

    Raises:
        NotScannedError: The reader has to read them.
    """
    if options.keeps_types:
        raise NotScannedError("Its cells are kept as they are.")
    if options.na_values:
        raise NotScannedError("It has missing value markers.")
    checked = list[_CheckedFiles]()
    schemas = []
    for each in _check_files(files, scratch / "excerpt.csv", options, work):
        checked.append(each)
        file = next(iter(each.starts))
        schemas.append(each.layout.scan(file.path).collect_schema())
        if schemas[-1] != schemas[0]:
            raise NotScannedError(f"{file.name} has other columns or types than {files[0].name}.")
    _empty_text_markers(checked, options, work)
    for each in checked:
        each.reading.frame = _sample(each.reading.frame, each.layout)
    frames = [each.layout.scan(file.path) for each in checked for file in each.starts]
    whole = pl.concat(each.layout.scan(*(file.path for file in each.starts)) for each in checked)
    parts = [(each.excerpt, each.reading) for each in checked]
    readings = [each.reading for each in checked]
    merged = merged_columns(readings, lambda name: (x.checks.spellings(name) for x in checked))
    for name, pair in merged.items():
        raise NotScannedError(f"{quoted(name)} has both {pair}.")
    rows = sum(each.rows for each in checked)
    checksums = {file: number for each in checked for file, number in each.checksums.items()}
    with files[0].path.open("rb") as first:
        lines = first.read(SAMPLE_BYTES).count(b"\n") - _header_lines(parts[0][1])
    first_rows = min(SAMPLE_ROWS, max(0, lines))
    markers = checked[0].layout.null_markers
    openers = [each.layout.scan for each in checked for _ in each.starts]
    reading = joined(parts, options)
    return Scan(whole, frames, reading, rows, first_rows, checksums, markers, openers)


def _check_files(
    files: Sequence[File], excerpt: Path, options: Options, work: Work
) -> Iterator[_CheckedFiles]:
    """Detect the layout of the first file, and of those later ones that are not similar to it."""
    check = partial(_check_new_files, excerpt=excerpt, work=work)
    (first,) = _cached_checks(files[:1], None, options, check)
    yield first
    layout = plain_layout((first.excerpt, first.reading), options)
    yield from _cached_checks(files[1:], layout, options, check)


def _cached_checks(
    files: Sequence[File],
    layout: PlainLayout | None,
    options: Options,
    check: Callable[[Sequence[File], PlainLayout | None, Options], Iterator[_CheckedFiles]],
) -> Iterator[_CheckedFiles]:
    """Check only the files that no earlier run has checked."""
    key = "checked", pl.__version__, layout
    entries = {x.file: x for file in files if (x := cache_entry(file.source, options, *key))}
    known = {file: entry.load() for file, entry in entries.items()}
    for is_known, group in groupby(files, lambda file: bool(known.get(file))):
        if is_known:
            for values in (known[file] for file in group):
                texts = partial(_texts, values["starts"], values["layout"], options)
                yield _CheckedFiles(**values, checks=CellChecks(values["reading"], options, texts))
            continue
        for each in check(list(group), layout, options):
            if len(each.starts) == 1 and (entry := entries.get(next(iter(each.starts)))):
                entry.store(
                    {x.name: getattr(each, x.name) for x in fields(each) if x.name != "checks"}
                )
            yield each


def _check_new_files(
    files: Sequence[File],
    layout: PlainLayout | None,
    options: Options,
    *,
    excerpt: Path,
    work: Work,
) -> Iterator[_CheckedFiles]:
    def check_alone(file: File) -> _CheckedFiles:
        try:
            return _check_file(file, file.at(excerpt), options, work)
        except NotScannedError as reason:
            raise NotScannedError(f"In {file.name}, {reason}.") from None

    def is_cached(source: Source) -> bool:
        return options.cache is not None and is_worth_caching(source)

    if layout is None:
        yield from map(check_alone, files)
        return
    later = iter(files)
    for each in read_similar((x.source for x in files), layout, options, separates=is_cached):
        if isinstance(each, Source):
            yield check_alone(next(later))
        elif checked := _check_run(each, own := list(islice(later, len(each.contents))), options):
            yield checked
        else:
            yield from map(check_alone, own)


def _check_run(run: Run, files: list[File], options: Options) -> _CheckedFiles | None:
    """Check that polars reads a run as the reader has; if not, each file has to give the reason."""
    source, reading = run.part
    if not all(x.guesses["encoding"].startswith("utf-8") for _, x in files_of(run.part)):
        return None
    try:
        layout = _layout(reading)
    except NotScannedError:
        return None
    contents = dict(zip(files, run.contents, strict=True))
    starts = {file: content.index(b"\n") + 1 for file, content in contents.items()}
    bodies = (content[starts[file] :].removesuffix(b"\n") for file, content in contents.items())
    if not _has(b"\n".join([*bodies, b""]), rf"\A(?:{layout.row()}\n)*\z"):
        return None
    layout.gaps = {str(name) for name, column in reading.frame.items() if column.hasnans}
    for name, markers in layout.markers.items():
        markers.update(marker for marker in TEXT_MARKERS if marker in reading.rules[name].blanks)
    layout.null_markers = sorted(set[str]().union(*layout.markers.values()))
    rows, reading.frame = len(reading.frame), _sample(reading.frame, layout)
    for _, follower in reading.followers:
        follower.lines = ()  # the sample has none of them
    checks = CellChecks(reading, options, partial(_texts, starts, layout, options))
    checksums = {file: zlib.crc32(content) for file, content in contents.items()}
    return _CheckedFiles(starts, source, reading, layout, checks, rows, checksums)


def _texts(starts: Mapping[File, int], layout: _Layout, options: Options) -> Iterator[pl.LazyFrame]:
    """Yield the cells of some files as strings, block by block."""
    for file, start in starts.items():
        for block in _blocks(file.path, start):
            options.progress(f"checking {file.name}: cells")
            yield layout.texts(block)


def _check_file(file: File, excerpt: Source, options: Options, work: Work) -> _CheckedFiles:
    ends = _ends(file.path)
    excerpt.path.write_bytes(ends)
    reading = read_file(excerpt, replace(options, checks_totals=False))
    layout = _layout(reading)
    if trimmed := [name for name, rule in reading.rules.items() if TRIM in rule.steps]:
        reading.notes.remove(change_note("trimmed", trimmed))  # it is made again from all rows
    *header, body = ends.split(b"\n", layout.header_lines)
    if any(_has(line.removeprefix(b"\xef\xbb\xbf"), rf"\A{layout.row()}\z") for line in header):
        raise NotScannedError("a repeated header could not be distinguished from the data")
    label = body.splitlines()[-1].decode().split(layout.separator)[0].strip('"')
    is_filled = reading.frame.notna()
    records = is_filled[is_filled.iloc[:, 1:].any(axis=1)]  # without the notes below a total
    is_note_last = len(records) and records.index[-1] != is_filled.index[-1]
    if options.footer_rows is None and (
        (is_note_last and not records.iloc[-1, 0])
        or not label
        or re.match(TOTAL, label)
        or re.match(MEAN, label)
    ):
        raise NotScannedError("the last row may be a total")
    numbers = reading.frame.select_dtypes("number", exclude="timedelta").astype("float64").abs()
    is_large = (numbers[-1:].sum() >= numbers[:-1].sum()) & (numbers[:-1].gt(0).sum() > 2)
    if options.footer_rows is None and is_large.any():
        raise NotScannedError("the last row is large enough to be a total")
    starts = {file: len(ends) - len(body)}
    checks = CellChecks(reading, options, partial(_texts, starts, layout, options))
    header_bytes = ends[: len(ends) - len(body)]
    index, checksum = _check_rows(file, header_bytes, layout, checks, options, reading.warnings)
    expected = pl.from_pandas(_without_markers(reading.frame, layout))
    if not visible(layout.scan(excerpt.path)).collect().equals(expected):
        raise NotScannedError("some cells need to be converted")
    _check_texts(file, checks.doubtful(index[-1][0]), layout, index, options, work)
    if layout.gaps:
        with pa.OSFile(str(file.path)) as whole:
            note_empty_strings(whole, options, reading)
    if padded := [name for name in layout.cells if name in layout.padded]:
        reading.notes.append(change_note("trimmed", padded))
    reading.fractions = checks.fractions
    return _CheckedFiles(starts, excerpt, reading, layout, checks, index[-1][0], {file: checksum})


def _without_markers(table: pd.DataFrame, layout: _Layout) -> pd.DataFrame:
    """Return a table in whose text columns the `_Layout.null_markers` are empty."""
    if not layout.null_markers:
        return table
    table = table.copy()
    for name in layout.cells.keys() - layout.markers.keys():
        table.loc[table[name].isin(layout.null_markers), name] = None
    return table


def _sample(excerpt: pd.DataFrame, layout: _Layout) -> pd.DataFrame:
    """Return the first rows and a filled cell of each column, in the types of the whole file."""
    excerpt = _without_markers(excerpt, layout)
    nullable = {"int64": "Int64", "bool": "boolean"}
    dtypes = {name: str(excerpt[name].dtype) for name in layout.gaps}
    filled = {int(column.notna().argmax()) for _, column in excerpt.items()}
    sample = excerpt.take(sorted({*range(min(SAMPLE_ROWS, len(excerpt))), *filled}))
    return sample.astype({n: nullable[t] for n, t in dtypes.items() if t in nullable})


def _empty_text_markers(checked: Sequence[_CheckedFiles], options: Options, work: Work) -> None:
    """Give all files the same markers, and verify that the reader empties them in text too.

    Raises:
        NotScannedError: It keeps one, but polars empties a marker in all columns or in none.
    """
    null_markers = sorted({marker for each in checked for marker in each.layout.null_markers})
    if not null_markers:
        return
    among_values = {
        marker
        for each in checked
        for name, markers in each.layout.markers.items()
        if each.reading.rules[name].kind in ("number", "date")
        for marker in markers
    }
    emptied = {name: set[str]() for name in checked[0].layout.cells}
    for each in checked:
        each.layout.null_markers = null_markers
        for file, start in each.starts.items():
            for name, marker in _text_markers(file, start, each.layout, options):
                emptied[name].add(marker)
    for name in (name for name in emptied if emptied[name]):
        work.need(sum(each.rows for each in checked) * 40)
        cells = pd.concat(each.checks.spellings(name).to_pandas() for each in checked).dropna()
        missing = markers_of_text(name, cells, sorted(among_values), options)
        if not options.infers(name) or emptied[name].difference(missing):
            raise NotScannedError(f"{quoted(name)} keeps {listed(sorted(emptied[name]))} as text.")
    report_text_markers([each.reading for each in checked], emptied, {}, options)


def _text_markers(
    file: File, start: int, layout: _Layout, options: Options
) -> Iterator[tuple[str, str]]:
    """Yield the text columns of a file with the `_Layout.null_markers` that they have."""
    names = [name for name in layout.cells if name not in layout.markers]
    if not names:
        return
    for block in _blocks(file.path, start):
        options.progress(f"checking {file.name}: missing values")
        if has_quoted_marker(block, '"'):
            raise NotScannedError(f"In {file.name}, a missing value marker is quoted.")
        if not _has(block, layout.text_marker()):  # which is faster than parsing
            continue
        for column in layout.texts(block).select(pl.selectors.by_name(names)).collect():
            is_marker = column.str.strip_chars(" ").is_in(layout.null_markers)
            for cell in column.filter(is_marker).unique():
                if cell not in layout.null_markers:
                    raise NotScannedError(f"In {file.name}, a missing value marker is padded.")
                yield column.name, cell


def _ends(path: Path) -> bytes:
    """Return the file's first and last lines, including all that layout detection reads."""
    with path.open("rb") as file:
        head = file.read(SAMPLE_BYTES) + file.readline(_MAX_ROW_BYTES)
        if (tail_start := path.stat().st_size - 2 * TAIL_BYTES) > len(head):
            with pa.OSFile(str(path)) as whole:
                head += b"" if b'\\"' in head else escaped_line(whole)
            file.seek(tail_start)
            file.readline()
        return head + file.read()


def _header_lines(reading: Reading) -> int:
    return int(reading.arguments.get("skiprows", 0)) + ("names" not in reading.arguments)


def _layout(reading: Reading) -> _Layout:
    guesses = reading.guesses
    if guesses["format"] != "csv" or not guesses["encoding"].startswith("utf-8"):
        raise NotScannedError("the text is not UTF-8 CSV")
    unusual = reading.arguments.keys() & {"quotechar", "quoting"}
    if unusual or guesses["separator"] not in (",", ";", "\t", "|"):
        raise NotScannedError("cells are separated or quoted in an unusual way")
    if reading.warnings or reading.frame.empty:
        raise NotScannedError("some rows or cells are irregular")
    if int(guesses["footerRows"]):
        raise NotScannedError("there is a footer below the table")
    layout = _Layout(guesses["separator"], guesses.get("decimal", "."), _header_lines(reading))
    layout.has_escapes = "escapechar" in reading.arguments
    for name in reading.frame.columns:
        _add_column(layout, name, reading.rules[name], reading.frame[name].dtype)
    return layout


def _add_column(layout: _Layout, name: str, rule: Rule, dtype: Any) -> None:
    column, cell = pl.nth(len(layout.cells)), None
    layout.schema[name] = {"i": pl.Int64, "f": pl.Float64, "b": pl.Boolean}.get(
        dtype.kind, pl.String
    )
    if rule.kind == "text" and rule.steps in ([], [TRIM]):
        bare, enclosed = _text(layout.separator, ""), _text("", '|""')
        if layout.has_escapes:
            bare, enclosed = _text(rf"{layout.separator}\\", ""), _text(r"\\", r'|\\["\\]')
        layout.cells[name] = f'{bare}|"{enclosed}"'
        layout.conversions.append(column.str.strip_chars(" "))
        return
    if rule.kind == "date" and (notation := _date_notation(rule.formats, dtype)):
        cell, format = notation
        texts = column.str.replace(f"(?:{UTC})$", "") if hasattr(dtype, "tz") else column
        unit: Any = "ns" if "[ns" in str(dtype) else "us"
        dates = texts.str.head(19).str.to_datetime(format, time_unit=unit, cache="%H" not in format)
        if "%S" in format:  # polars parses a format with a fraction several times more slowly
            fraction = texts.str.slice(20).str.pad_end(9, "0").cast(pl.Int64)
            dates += fraction.cast(pl.Duration("ns")).dt.cast_time_unit(unit)
        dates = dates.dt.replace_time_zone("UTC") if hasattr(dtype, "tz") else dates
        layout.conversions.append(dates.dt.date() if "date32" in dtype.name else dates)
        layout.has_dates = True
    elif dtype.name.startswith("decimal"):
        precision, scale = dtype.pyarrow_dtype.precision, dtype.pyarrow_dtype.scale
        whole = f"[1-9][0-9]{{0,{precision - scale - 1}}}" if precision > scale else "0"
        cell = f"-?(?:0|{whole})"
        if scale:
            cell += f"(?:[{layout.decimal}][0-9]{{1,{scale}}})?"
        layout.schema[name] = pl.Decimal(precision, scale)
    elif dtype.kind == "f" and not is_code_name(name):
        cell = float_pattern(layout.decimal)
        layout.conversions.append(column.fill_nan(None))  # the reader takes it as an empty cell
    elif dtype.kind in "ib":
        cell = _INTEGER if dtype.kind == "i" else _BOOLEAN
    blanks = set(rule.blanks).difference(TEXT_MARKERS, NOT_A_NUMBER if dtype.kind == "f" else ())
    is_converted = rule.steps or blanks or rule.thousands or rule.is_percent or rule.is_mixed
    if cell is None or is_converted or layout.decimal == layout.separator:
        raise NotScannedError(f"the cells of {quoted(name)} need to be converted")
    layout.cells[name] = f'{cell}|"(?:{cell})"'
    layout.markers[name] = set()


def _date_notation(formats: Sequence[str], dtype: Any) -> tuple[str, str] | None:
    """Return the pattern of ISO dates, local or in UTC, and the format of their whole seconds."""
    notations = {match and match.groups() for match in map(_ISO.fullmatch, formats)}
    if len(notations) > 1 or not (notation := notations.pop()):
        return None
    gap, seconds, zone = notation
    day = _DAY if "[ns" in str(dtype) else _DAY.replace(_CENTURY, "[1-9][0-9]")
    if not gap:
        return day, "%Y-%m-%d"
    if zone and str(dtype.tz) != "UTC":
        return None
    fraction = "[0-9]{1,9}" if "[ns" in str(dtype) else "[0-9]{1,6}0{0,3}"
    cell = f"{day}{gap}(?:[01][0-9]|2[0-3]):[0-5][0-9]"
    time_format = f"%Y-%m-%d{gap}%H:%M"
    if seconds:
        cell += f":[0-5][0-9](?:[.]{fraction})?"
        time_format += ":%S"
    if zone:
        cell += f"(?:{UTC})"
    return cell, time_format


def _text(separator: str, alternative: str) -> str:
    """Return the pattern of text on one line, padded only by spaces, with no leading apostrophe."""
    first, inner, last = (
        rf'(?:[^"\x00-\x1f\x{{feff}}{separator}{more}]{alternative})'
        for more in (f"{_SPACE}'", "", _SPACE)
    )
    return f" *{first}(?:{inner}*{last})? *"


def _has(data: bytes, pattern: str) -> bool:
    """Search with RE2, which takes linear time; raise ArrowInvalid unless the data is UTF-8."""
    buffers = [None, pa.py_buffer(np.array([0, len(data)], np.int64)), pa.py_buffer(data)]
    (text := pa.Array.from_buffers(pa.large_string(), 1, buffers)).validate(full=True)
    return bool(pc.match_substring_regex(text, pattern)[0].as_py())


def _blocks(path: Path, start: int) -> Iterator[bytes]:
    with path.open("rb") as file:
        file.seek(start)  # only once: seeking defeats the system's read-ahead
        while block := file.read(BLOCK_BYTES) + file.readline(_MAX_ROW_BYTES):
            if not block.endswith(b"\n") and file.peek(1):
                raise NotScannedError("a row is longer than 4 MB")
            yield block if block.endswith(b"\n") else block + b"\n"


def _check_rows(
    file: File,
    header: bytes,
    layout: _Layout,
    checks: CellChecks,
    options: Options,
    warnings: list[str],
) -> tuple[list[tuple[int, int]], int]:
    """Match every row, note the gaps, and check the cells.

    Returns:
        The rows and bytes before each block's end, and the file's checksum.
    """
    index, size, checksum = [(0, len(header))], file.size_bytes, zlib.crc32(header)
    uses_shapes = not layout.has_dates  # in other cells, no digit matters except a leading zero
    regular_shapes = RegularShapes(layout.separator.encode())
    for block in _blocks(file.path, len(header)):
        file.check()
        rows, offset = index[-1]
        checksum = zlib.crc32(block[: size - offset], checksum)
        options.progress(f"checking {file.name}: {offset / size:.0%}")
        matches = partial(_has, pattern=rf"\A(?:{layout.row(checks.usual)}\n)*\z")
        is_usual, shapes = False, block
        if rows and uses_shapes:
            shapes, line_count = distinct_shapes(block)
            uses_shapes = 2 * len(shapes) < len(block)
            is_usual = uses_shapes and regular_shapes.admit(shapes, matches)
        else:
            line_count = int(np.count_nonzero(np.frombuffer(block, np.uint8) == _NEWLINE))
        lines = range(first := layout.header_lines + rows + 1, first + line_count)
        if rows and (is_usual or matches(block)):
            cells = layout.texts(block)
        else:
            if not _has(block, rf"\A(?:{layout.row()}\n)*\z"):
                texts = pl.Series(block.decode().split("\n")[:-1])
                number = lines[texts.str.contains(rf"\A{layout.row()}\z").arg_min() or 0]
                raise NotScannedError(f"row {number:,} has an irregular cell or number of cells")
            checks.learn(table := layout.texts(block).collect())
            layout.learn(table)
            cells = table.lazy()
        if options.footer_rows != 0 and layout.has_text() and _has(shapes, ANY_TOTAL_WORD):
            _check_totals(layout.texts(block).collect(), lines, warnings)
        expected_rows = _MARGIN * lines.stop * size / (offset + len(block))
        checks.add(cells, line_count, expected_rows)
        is_sparse = len(layout.gaps) == len(layout.cells)
        if is_sparse and _has(block, rf'(?:\A|\n)["{layout.separator}]*\r?\n'):
            raise NotScannedError("there are empty rows")
        index.append((rows + line_count, offset + len(block)))
    return index, checksum


def _check_totals(block: pl.DataFrame, lines: range, warnings: list[str]) -> None:
    """Leave a file with subtotals to the reader, and give its warning of the category "Total"."""
    cells = block.select(pl.all().str.strip_chars(" ")).to_pandas().astype("str")
    totals = total_labels(cells)
    # The name of a first row's group is in the block before.
    is_subtotal = totals["is_candidate"] | ((totals.index == 0) & ~totals["is_plain"])
    if is_subtotal.any():
        first = lines[is_subtotal.index[is_subtotal][0]]
        raise NotScannedError(f"row {first:,} may be a subtotal")
    warnings[:] = warnings or category_warnings(totals, lines)


def _check_texts(
    file: File,
    names: list[str],
    layout: _Layout,
    index: list[tuple[int, int]],
    options: Options,
    work: Work,
) -> None:
    """Verify that columns are inferred as text, by reading each one completely."""
    for name in names:
        work.need(index[-1][0] * 40)
        options.progress(f"checking {file.name}: {name}")
        column = pl.selectors.by_name(name)
        blocks = (
            layout.scan(block).select(column).collect() for block in _blocks(file.path, index[0][1])
        )
        texts = pa.chunked_array([each.to_series().to_arrow().cast(TEXT) for each in blocks], TEXT)
        typed = type_column(Column(name, texts), options)
        if typed.rule != Rule() or typed.remark or typed.misfit_count:
            raise NotScannedError(f"{quoted(name)} has both text and other values")


_SLICE_BYTES = 2**18
"""Intermediate arrays of this size stay in the processor's cache."""

_MAX_CACHE_BYTES = 2**20
_MAX_SPLIT_BYTES = 4096
"""With more new shapes in a block, matching them is faster than looking up their cells."""

_ZERO, _NINE, _NEWLINE = b"09\n"


def distinct_shapes(lines: bytes) -> tuple[bytes, int]:
    """Return the distinct shapes of whole lines, and the number of lines.

    In a shape every digit is 9, except for a leading zero: ``007,-10.5`` becomes ``099,-99.9``.
    """
    letters = np.frombuffer(lines, np.uint8)
    buffer = pa.allocate_buffer(len(lines))
    shapes, ends = np.frombuffer(buffer, np.uint8), [np.zeros(1, np.int64)]
    for start in range(0, len(letters), _SLICE_BYTES):
        part = letters[start : start + _SLICE_BYTES]
        is_digit, changes = part - _ZERO < 10, part != _ZERO
        changes[0] |= lines[start - 1 : start].isdigit()
        changes[1:] |= is_digit[:-1]
        changes &= is_digit
        np.maximum(part, changes.view(np.uint8) * _NINE, out=shapes[start : start + _SLICE_BYTES])
        ends.append(np.flatnonzero(part == _NEWLINE) + (start + 1))
    offsets = np.concatenate(ends)
    count = len(offsets) - 1
    rows = pa.Array.from_buffers(pa.large_binary(), count, [None, pa.py_buffer(offsets), buffer])
    distinct = rows.unique()
    return distinct.buffers()[2][: distinct.total_values_length].to_pybytes(), count


class RegularShapes:
    """Remembers the shapes that matched, because each call of the matcher costs a millisecond.

    The cells of a row are judged independently, so a new combination of known cells matches too.
    """

    def __init__(self, separator: bytes) -> None:
        self._separator = separator
        self._lines = set[bytes]()
        self._cells = set[tuple[int, int, bytes]]()

    def admit(self, shapes: bytes, matches: Callable[[bytes], bool]) -> bool:
        """Return whether all lines match; ``matches`` must accept all that it did before."""
        if not (new := set(shapes.split(b"\n")[:-1]) - self._lines):
            return True
        lines, cells = b"\n".join(new) + b"\n", set[tuple[int, int, bytes]]()
        if len(lines) <= _MAX_SPLIT_BYTES and b'"' not in lines:  # quotes may hide a separator
            rows = (line.split(self._separator) for line in new)
            cells = {(len(row), at, cell) for row in rows for at, cell in enumerate(row)}
        if not ((cells and cells <= self._cells) or matches(lines)):
            return False
        if len(self._lines) * max(map(len, new)) < _MAX_CACHE_BYTES:
            self._lines |= new
            self._cells |= cells
        return True
