"""Entry point of the table reader: reads all files at a location into one table.

Where the files disagree about a column's type or notation, it rereads them or warns.
"""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from difflib import get_close_matches
from functools import partial
from pathlib import Path
from typing import Any

import pandas as pd
import pyarrow as pa

from vgd_kernel.features.tables.nodes._columns import type_warnings
from vgd_kernel.features.tables.nodes._formats.cells import TEXT, Column, unique_names
from vgd_kernel.features.tables.nodes._formats.column_readers import type_column
from vgd_kernel.features.tables.nodes._formats.columns import (
    borrowed_order,
    merge_remark,
)
from vgd_kernel.features.tables.nodes._formats.dates import GUESSED_ZONE, MIXED_ZONES, align_zones
from vgd_kernel.features.tables.nodes._formats.files import convert_columns, format_of, read_file
from vgd_kernel.features.tables.nodes._formats.merged_numbers import merge_warnings
from vgd_kernel.features.tables.nodes._formats.missing_values import empty_text_markers
from vgd_kernel.features.tables.nodes._formats.options import (
    Options,
    Reading,
    TableError,
    listed,
    quoted,
)
from vgd_kernel.features.tables.nodes._formats.partitions import contradicts
from vgd_kernel.features.tables.nodes._formats.sources import Source, sources_of, without_secrets
from vgd_kernel.features.tables.nodes._formats.workbooks import filled_sheets
from vgd_kernel.features.tables.nodes._helpers.arrow_columns import (
    from_arrow,
    note_zone,
    with_string_types,
)
from vgd_kernel.features.tables.nodes._helpers.common_types import append_rows
from vgd_kernel.features.tables.nodes._helpers.strings import is_nested, is_strings
from vgd_kernel.features.tables.nodes._table import kind_of, no_column
from vgd_kernel.features.tables.nodes._warnings import pattern_of, summarize

_MAX_REMARKS = 30
_NOTATIONS = {
    ".": "a decimal point", ",": "a decimal comma",
    "dmy": "the day first", "mdy": "the month first",
}  # fmt: skip

Part = tuple[Source, Reading]


def read_table(location: str | bytes, options: Options) -> Reading:
    """Return the table of a file, or the rows of several files one after the other.

    Raises:
        FieldError: It cannot be read, or lacks a column whose type is set.
    """
    return joined(read_parts(location, options), options)


def read_parts(location: str | bytes, options: Options) -> list[Part]:
    """Read each file, using the other files to resolve ambiguous notation.

    Raises:
        TableError: A file cannot be read.
    """
    parts: list[Part] = []
    try:
        with tempfile.TemporaryDirectory(prefix="vgd-table-") as scratch:
            for source in sources_of(location, Path(scratch), options):
                if options.most_rows and sum(len(p.frame) for _, p in parts) >= options.most_rows:
                    parts[0][1].is_cut = True
                    break
                options.progress(f"reading {source.label}")
                parts += _sheets(source, options) or [(source, _read(source, options))]
            if parts[1:]:
                parts = _reconcile(parts, options)
            empty_text_markers(parts, options, Path(scratch), _read)
            readings = [reading for _, reading in parts]
            readings[0].warnings += merge_warnings(readings, partial(_strings, parts, options))
            for source, part in parts if options.is_strict else ():
                _refuse_ambiguous(source, part, options)
            return parts
    except (OSError, ValueError) as error:  # the second: a name with a NUL in it
        if not isinstance(error, OSError) and "null" not in str(error):
            raise
        name = getattr(error, "filename", "") or without_secrets(str(location[:200]))
        reason = getattr(error, "strerror", "") or error
        raise TableError(f"Could not read {name}: {reason}.") from None
    except MemoryError:
        raise TableError("The table does not fit in memory. Split the file.") from None


def _refuse_ambiguous(source: Source, part: Reading, options: Options) -> None:
    """Raise `TableError` if a column whose type is set stayed text because of its notation."""
    for name, rule in part.rules.items():
        if rule.doubt and (forced := options.types.get(name)):
            setting = "decimal separator" if rule.doubt == "decimal" else "date order"
            text = f"{source.label}: column {quoted(name)} cannot be read as {forced}"
            raise TableError(f"{text}: it is ambiguous. Choose the {setting}.", field=rule.doubt)


@contextmanager
def _naming(source: Source) -> Iterator[None]:
    try:
        yield
    except TableError as error:
        raise TableError(f"{source.label}: {error}", field=error.field) from None


def _read(source: Source, options: Options) -> Reading:
    with _naming(source):
        return read_file(source, options)


def _sheets(source: Source, options: Options) -> list[Part]:
    """Return a part for each sheet, if all sheets of a workbook are to be read."""
    with _naming(source):
        if options.sheet != "*" or format_of(source, options) != "excel":
            return []
        names, hidden, every = filled_sheets(source.path)
    sheets = [replace(source, sheet=name) for name in names or every[:1]]
    parts = [(sheet, _read(sheet, options)) for sheet in sheets]
    if empty := [name for name in every if name not in names + hidden]:
        parts[0][1].notes.append(f"Empty sheets were skipped: {listed(empty)}.")
    if hidden:
        advice = 'To read one, enter its name in "Sheet or table".'
        parts[0][1].warnings.append(f"Hidden sheets were skipped: {listed(hidden)}. {advice}")
    taken = dict.fromkeys(name for _, part in parts for name in part.frame.columns)
    column = unique_names([*taken, "sheet"])[-1]
    return [
        (replace(sheet, constants=(*sheet.constants, (column, pa.scalar(sheet.sheet)))), part)
        for sheet, part in parts
    ]


def _reconcile(parts: list[Part], options: Options) -> list[Part]:
    """Reread the files whose column types disagree with the other files."""
    settled: dict[str, Any] = {}
    for key, name in (("decimal", "decimal"), ("dateOrder", "date_order")):
        if len(guesses := {part.guesses.get(key) for _, part in parts} - {None}) == 1:
            settled[name] = guesses.pop()
    options_of, separators = {}, {part.guesses.get("separator") for _, part in parts}
    examples = [rule for _, part in parts for rule in part.rules.values()]
    for at, (source, part) in enumerate(parts):
        if settled and any(rule.doubt for rule in part.rules.values()):
            options_of[at] = replace(options, **settled)
            parts[at] = source, (again := _read(source, options_of[at]))
            for name, rule in again.rules.items():
                if name not in part.rules or not part.rules[name].doubt or rule.doubt:
                    continue
                if caveat := borrowed_order(rule, examples):
                    again.warnings.append(f"Column {quoted(name)} {caveat}.")
                elif notation := _NOTATIONS.get(rule.decimal or rule.order):
                    (again.warnings if len(separators) > 1 else again.notes).append(
                        f"Column {quoted(name)} is ambiguous, and was read with {notation}, like "
                        'other tables. If that is wrong, set "Decimal separator" or "Date order".'
                    )
    kinds: dict[str, dict[str, str]] = {}
    for source, part in parts:
        for label, column in part.frame.items():
            if column.count():
                kind = kind_of(column) + " with a time zone" * hasattr(column.dtype, "tz")
                kinds.setdefault(_folded(label), {}).setdefault(kind, source.label)
    spellings: dict[str, list[Any]] = {}
    for _, part in parts:
        for name, texts in part.spellings.items():
            spellings.setdefault(_folded(name), []).append(texts)
    guessing = replace(options, types={}, **settled)
    labels = _labels(parts)
    conflicts = {}
    for name, own in spellings.items():
        strings = Column(name, pa.chunked_array(own))
        if len(own) > 1 and (remark := merge_remark(strings, type_column(strings, guessing))):
            conflicts[name] = remark
    mixed = {name: files for name, files in kinds.items() if len(files) > 1}
    declared = _declared_texts(parts)
    for name, files in (_mixed_units(parts, options) | mixed).items():
        reason = "its cells are text, and do not all convert to one type"
        conflicts[name] = reason if name in declared else f"it is {_places(files)}"
    for at, (source, part) in enumerate(parts):
        names = [name for name in part.frame.columns if _folded(name) in conflicts]
        if not all(is_strings(part.frame[name]) for name in names):
            types: dict[str, Any] = {**options.types, **dict.fromkeys(names, "text")}
            parts[at] = source, _read(source, replace(options_of.get(at, options), types=types))
    for name, reason in conflicts.items():
        label = quoted(labels.get(name, name))
        remarks = parts[0][1].notes if name in declared else parts[0][1].warnings
        remarks.append(f"Column {label} was read as text: {reason}.")
    return parts


def _strings(parts: list[Part], options: Options, name: str) -> Iterator[Any]:
    """Read a column of floats again, and yield its distinct strings in each file."""
    for source, part in parts:
        if name in part.fractions:
            cells = _read(source, replace(options, types={name: "text"})).frame[name]
            yield pa.array(cells.dropna().unique().tolist(), TEXT)


def _declared_texts(parts: list[Part]) -> set[str]:
    """Return the `_folded` columns whose values are text in every file, converted or not."""
    converted = {_folded(name) for _, part in parts for name in part.spellings}
    return converted - {
        _folded(name)
        for _, part in parts
        for name, column in part.frame.items()
        if column.count() and name not in part.spellings
        if not is_strings(column) or getattr(part.rules.get(str(name)), "has_own_values", False)
    }


def _places(files: dict[str, str]) -> str:
    return " and ".join(f"{kind} in {file}" for kind, file in files.items())


def _mixed_notations(parts: list[Part]) -> Iterator[str]:
    """Yield a warning for each column in which the same text has two meanings."""
    notations: dict[str, dict[str, str]] = {}
    for source, part in parts:
        for name, rule in part.rules.items():
            if notation := _NOTATIONS.get(rule.decimal or rule.order):
                notations.setdefault(_folded(name), {}).setdefault(notation, source.label)
    for name, files in notations.items():
        if len(files) > 1:
            yield (
                f"Column {quoted(_labels(parts).get(name, name))} was read with {_places(files)}. "
                'If that is wrong, set "Decimal separator" or "Date order".'
            )


def _mixed_units(parts: list[Part], options: Options) -> dict[str, dict[str, str]]:
    """Return the columns whose unit differs between files, with a file for each unit."""
    units: dict[str, dict[str, str]] = {}
    for source, part in parts:
        for name, rule in part.rules.items():
            if rule.kind == "number" and not options.types.get(name):
                units.setdefault(_folded(name), {}).setdefault(rule.unit, source.label)
    return {
        name: {unit or "a plain number": file for unit, file in files.items()}
        for name, files in units.items()
        if len(files if "%" in files else files.keys() - {""}) > 1
    }


def _stated_units(parts: list[Part]) -> dict[str, dict[str, str]]:
    """Like `_mixed_units`, for units in a row below the header or in the cells' format."""
    units: dict[str, dict[str, str]] = {}
    for source, part in parts:
        for name in filter(part.units.get, part.units):
            units.setdefault(_folded(name), {}).setdefault(part.units[name], source.label)
    return {name: files for name, files in units.items() if len(files) > 1}


def _untyped_columns(reading: Reading, names: list[str], options: Options) -> Iterator[str]:
    """Yield a note if there is only a header, which gives the columns no types."""
    is_header = reading.frame.empty and reading.guesses.get("format") in ("csv", "excel")
    if is_header and (untyped := [name for name in names if not options.types.get(name)]):
        yield f"Without rows, {listed(untyped)} became text. For other types, set Column types."


def joined(parts: list[Part], options: Options) -> Reading:
    """Concatenate the files' tables, keeping the detected settings of the first file.

    Raises:
        FieldError: They have different columns, or lack one whose type is set.
    """
    parts = [each for each in parts if each[1].frame.shape != (0, 0)] or parts[:1]
    first, combined = parts[0][0], replace(parts[0][1], notes=[], warnings=[], files=[])
    names = list(parts[0][1].frame.columns)
    spellings = {_folded(name): name for name in names}
    frames, clashes = [], dict[str, str]()
    for source, part in parts:
        frame = part.frame
        if parts[1:] and len({_folded(name) for name in frame.columns}) == len(frame.columns):
            frame = frame.rename(columns=lambda name: spellings.get(_folded(name), name))
        if set(frame.columns) != set(names) and not options.joins_columns:
            raise _column_mismatch(source, list(frame.columns), first, names)
        for key, value in source.constants:
            if key in frame.columns and contradicts(_distinct(frame[key]), value):
                clashes.setdefault(key, source.label)
        if own := {key: value for key, value in source.constants if key not in frame.columns}:
            cells = from_arrow(pa.table({key: pa.repeat(own[key], len(frame)) for key in own}))
            convert_columns(cells, own, options, Reading())
            frame = pd.concat([frame, cells.set_axis(frame.index)], axis=1)
        if options.file_column:
            if options.file_column in frame.columns:
                text = f"{source.label} already has a column named {quoted(options.file_column)}."
                raise TableError(text, field="fileColumn")
            frame = frame.assign(**{options.file_column: source.name})
        frames.append(frame)
        combined.files.append(source.name)
        combined.is_cut |= part.is_cut
    without_zone = align_zones(frames) if frames[1:] else []
    combined.lines = () if frames[1:] else combined.lines
    combined.frame = append_rows(*frames) if frames[1:] else frames[0]
    with_string_types(combined.frame, [part.frame for _, part in parts])
    parsed = {name for _, part in parts for name, rule in part.rules.items() if rule.formats}
    for dtype in (dtype for name, dtype in combined.frame.dtypes.items() if name in parsed):
        note_zone(combined.frame, getattr(dtype, "tz", None), is_guessed=True)
    if first.sheet:
        combined.guesses = {**combined.guesses, "sheet": "*"}
    absent = _add_absent_fields(combined, options)
    for at, name in enumerate(options.types):
        if name not in combined.frame.columns and names:
            raise no_column(name, combined.frame.columns, field=f"types.{at}.column")
    notes = [(source.label, part.notes) for source, part in parts]
    combined.notes = _by_file(notes) if parts[1:] else summarize(notes[0][1])
    combined.notes += _untyped_columns(combined, names, options)
    combined.warnings = _by_file([(source.label, part.warnings) for source, part in parts])
    combined.warnings += [f"Column {quoted(name)} {MIXED_ZONES}." for name in without_zone]
    combined.warnings += [*_mixed_notations(parts), *absent]
    combined.warnings += [
        f"Column {quoted(spellings.get(name, name))} is {_places(files)}, but only its "
        "numbers were read."
        for name, files in (_stated_units(parts) | _mixed_units(parts, Options())).items()
    ]
    combined.warnings += [
        f"Column {quoted(key)} of {file} differs from its partition's name, and the file's values "
        "were kept. To get both, rename the column or the folders."
        for key, file in clashes.items()
    ]
    combined.warnings[:0] = first.warnings
    zones = {str(getattr(x, "tz", None)) for _, part in parts for x in part.frame.dtypes}
    for name in combined.frame.columns if frames[1:] else ():
        columns = [frame[name] for frame in frames if name in frame]
        if (dtype := combined.frame[name].dtype).kind in "OU":
            combined.warnings += type_warnings(name, columns, dtype)
        elif "/" in (zone := str(getattr(dtype, "tz", None))) and zone not in zones:
            note_zone(combined.frame, zone, is_guessed=True)
            combined.notes.append(GUESSED_ZONE.format(quoted(name), zone))
        if combined.guesses.get("format") in ("feather", "parquet"):
            combined.notes += _type_drift(name, columns)
    for remarks in (combined.notes, combined.warnings):
        if remarks[_MAX_REMARKS + 1 :]:
            remarks[_MAX_REMARKS:] = [f"And {len(remarks) - _MAX_REMARKS:,} more."]
    return combined


def _add_absent_fields(reading: Reading, options: Options) -> list[str]:
    """Add the typed fields that no JSON record has, unless they look mistyped; return warnings."""
    frame = reading.frame
    if reading.guesses.get("format") not in ("json", "jsonl") or options.is_strict or frame.empty:
        return []
    untyped = [_folded(name) for name in frame.columns if name not in options.types]
    absent = [name for name in options.types if name not in frame.columns]
    absent = [name for name in absent if not get_close_matches(_folded(name), untyped, cutoff=0.8)]
    for name in absent:
        frame[name] = None
        reading.irregularity = "no record has a field whose type is set"
    convert_columns(frame, absent, options, Reading())
    return [f"No record has {quoted(name)}, so it is empty." for name in absent]


def _type_drift(name: str, columns: list[pd.Series[Any]]) -> list[str]:
    """Return a note if files declare different types for a column; being nullable is none."""
    names = (x.dtype.name.lower().removesuffix("[pyarrow]") for x in columns if x.count())
    types = sorted({each.replace("boolean", "bool") for each in names})
    text = f"Column {quoted(name)} got a common type, because the files have {listed(types)}."
    return [text] * (len(types) > 1)


def _distinct(column: pd.Series[Any]) -> Any:
    cells = column.dropna()
    return cells.astype(str) if is_nested(cells) else cells.drop_duplicates()


def _by_file(remarks: list[tuple[str, list[str]]]) -> list[str]:
    """Return each remark after its file's name; one that several files share takes one line."""
    groups: dict[str, list[tuple[str, str]]] = {}
    for file, texts in remarks:
        for text in summarize(texts):
            groups.setdefault(pattern_of(text), []).append((file, text))
    lines = []
    for (file, text), *others in groups.values():
        lines.append(f"{file}: {text}")
        if more_files := [name for name in dict(others) if name != file]:
            lines[-1] += f" Likewise in {listed(more_files)}."
        lines += [f"{file}: {other}" for name, other in others if name == file]
    return lines


def _folded(name: Any) -> str:
    return str(name).casefold()


def _labels(parts: list[Part]) -> dict[str, str]:
    """Return each column name as the first file spells it, by its `_folded` name."""
    return {_folded(name): name for _, part in reversed(parts) for name in part.frame.columns}


def _column_mismatch(source: Source, own: list[str], first: Source, names: list[str]) -> TableError:
    missing = [name for name in names if name not in own]
    extra = [name for name in own if name not in names]
    seen = [
        f"{verb} {listed(each)}" for verb, each in (("is missing", missing), ("has", extra)) if each
    ]
    advice = "Select files with the same columns using a pattern such as sales-*.csv"
    advice = "Choose one sheet" if source.sheet else advice
    return TableError(
        f"{source.label} {' and '.join(seen)}, unlike {first.label}. {advice}, or turn on "
        '"Files may have different columns".',
        field="joinColumns",
    )
