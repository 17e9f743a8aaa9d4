"""Concatenates the tables of several files, and collects their notes and warnings."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from difflib import get_close_matches
from typing import Any

import numpy as np
import pandas as pd
import pyarrow as pa

from vgd_kernel.features.tables.formats.dates import GUESSED_ZONE, MIXED_ZONES, align_zones
from vgd_kernel.features.tables.formats.files import convert_columns
from vgd_kernel.features.tables.formats.misfits import report_misfit
from vgd_kernel.features.tables.formats.options import (
    FilePart,
    Options,
    Reading,
    TableError,
    listed,
    quoted,
)
from vgd_kernel.features.tables.formats.partitions import contradicts
from vgd_kernel.features.tables.formats.parts import (
    NOTATIONS,
    Part,
    column_labels,
    files_of,
    folded,
    mixed_units,
    places,
    row_counts,
)
from vgd_kernel.features.tables.formats.sources import Source
from vgd_kernel.features.tables.pandas_helpers.arrow_columns import (
    from_arrow,
    with_string_types,
)
from vgd_kernel.features.tables.pandas_helpers.common_types import append_rows
from vgd_kernel.features.tables.pandas_helpers.strings import is_nested
from vgd_kernel.features.tables.steps.columns import type_warnings
from vgd_kernel.features.tables.steps.table import no_column
from vgd_kernel.features.tables.steps.warnings import pattern_of, summarize
from vgd_kernel.toolkit.values.row_numbers import jumps_in

_MAX_REMARKS = 30


def joined(parts: list[Part], options: Options) -> Reading:
    """Concatenate the files' tables, keeping the detected settings of the first file.

    Raises:
        FieldError: They have different columns, or lack one whose type is set.
    """
    parts = [each for each in parts if each[1].frame.shape != (0, 0)] or parts[:1]
    first, reading = parts[0]
    names = list(reading.frame.columns)
    frames, clashes = _completed_frames(parts, options)

    files = files_of(*parts)
    combined = replace(reading, notes=[], warnings=[], files=[source.name for source, _ in files])
    combined.is_cut = any(part.is_cut for _, part in parts)
    counts = [count for _, part in parts for count in row_counts(part)]
    combined.parts = [_file_part(*file, count) for file, count in zip(files, counts, strict=True)]
    combined.sheet_choice = _sheet_choice(parts)
    combined.assumed_encoding = next(filter(None, (x.assumed_encoding for _, x in files)), "")
    combined.frame = frames[0]
    without_zone = []
    if len(parts) > 1:
        without_zone = align_zones(frames)
        combined.lines = ()
        combined.frame = append_rows(*frames)
    with_string_types(combined.frame, [part.frame for _, part in parts])
    if first.sheet:
        combined.guesses = {**combined.guesses, "sheet": "*"}
    absent = _add_absent_fields(combined, options)
    for at, name in enumerate(options.types):
        if name not in combined.frame.columns and names:
            raise no_column(name, combined.frame.columns, field=f"types.{at}.column")

    combined.repeats = _repeats(files, counts, combined.frame.columns)
    for name in options.merged_once:
        if name not in combined.frame.columns and names:
            raise no_column(name, combined.frame.columns, field="mergedOnce")
        if all(part.guesses.get("format") != "excel" for _, part in parts):
            text = 'Only a workbook has merged cells. Clear "Merged numbers to count once".'
            raise TableError(text, field="mergedOnce")

    notes = [(source.label, part.notes) for source, part in files]
    combined.notes = _by_file(notes) if parts[1:] else summarize(notes[0][1])
    combined.notes += _untyped_columns(combined, names, options)
    combined.warnings = _by_file([(source.label, part.warnings) for source, part in files])
    combined.warnings += [f"Column {quoted(name)} {MIXED_ZONES}." for name in without_zone]
    combined.warnings += [*_mixed_notations(parts), *absent, *clashes]
    _report_units(parts, combined, options)
    combined.warnings[:0] = first.warnings
    if len(parts) > 1:
        _report_common_types(combined, parts, frames)
    for remarks in (combined.notes, combined.warnings):
        if remarks[_MAX_REMARKS + 1 :]:
            remarks[_MAX_REMARKS:] = [f"And {len(remarks) - _MAX_REMARKS:,} more."]
    return combined


def _repeats(files: list[Part], counts: list[int], columns: Iterable[str]) -> dict[str, bytes]:
    """Return `Reading.repeats` for some files with their numbers of rows."""
    merged = [{folded(name): x for name, x in part.merged_rows.items()} for _, part in files]
    repeats = {}
    for name in columns if any(merged) else ():
        flags = [
            np.isin(part.lines, [*rows[folded(name)]])
            if folded(name) in rows
            else np.zeros(count, bool)
            for (_, part), rows, count in zip(files, merged, counts, strict=True)
        ]
        if (mask := np.concatenate(flags)).any():
            repeats[name] = np.packbits(mask).tobytes()
    return repeats


def _sheet_choice(parts: list[Part]) -> str:
    """Return the files' `Reading.sheet_choice` if they agree, and otherwise a count."""
    choices = [part.sheet_choice for _, part in parts if part.sheet_choice]
    if len(set(choices)) < 2:
        return next(iter(choices), "")
    noun = "tables" if parts[0][1].guesses["format"] == "sqlite" else "sheets"
    return f"1 of several {noun} in {len(choices):,} files"


def _file_part(source: Source, part: Reading, row_count: int) -> FilePart:
    has_sheets = part.guesses.get("format") == "excel"
    sheet = part.guesses.get("sheet", "") if has_sheets else ""
    numbers = part.spreadsheet_rows if len(part.spreadsheet_rows) else part.lines
    return FilePart(source.name, sheet, row_count, jumps_in(numbers))


def _completed_frames(parts: list[Part], options: Options) -> tuple[list[pd.DataFrame], list[str]]:
    """Return the tables with one spelling per name and their paths' columns, and warnings."""
    first = parts[0][0]
    names = list(parts[0][1].frame.columns)
    spellings = column_labels(parts)
    frames, clashes = [], dict[str, str]()
    for source, part in parts:
        frame = part.frame
        if parts[1:] and len({folded(name) for name in frame.columns}) == len(frame.columns):
            frame = frame.rename(columns=lambda x: x if x in names else spellings[folded(x)])
        if set(frame.columns) != set(names) and not options.joins_columns:
            raise _column_mismatch(source, list(frame.columns), first, names)
        for key, value in source.constants:
            if key in frame.columns and contradicts(_distinct(frame[key]), value):
                clashes.setdefault(key, source.label)
        frames.append(_with_path_columns(frame, (source, part), options))
    warnings = [
        f"Column {quoted(key)} of {file} differs from its partition's name, and the file's values "
        "were kept. To get both, rename the column or the folders."
        for key, file in clashes.items()
    ]
    return frames, warnings


def _with_path_columns(frame: pd.DataFrame, part: Part, options: Options) -> pd.DataFrame:
    """Return the table with columns for its partition keys, its sheet and its file name."""
    source, reading = part
    if own := {key: value for key, value in source.constants if key not in frame.columns}:
        cells = from_arrow(pa.table({key: pa.repeat(own[key], len(frame)) for key in own}))
        convert_columns(cells, own, options, Reading())
        frame = pd.concat([frame, cells.set_axis(frame.index)], axis=1)
    if options.file_column:
        if options.file_column in frame.columns:
            text = f"{source.label} already has a column named {quoted(options.file_column)}."
            raise TableError(text, field="fileColumn")
        names = pd.Series([each.name for each, _ in files_of(part)]).repeat(row_counts(reading))
        frame = frame.assign(**{options.file_column: names.set_axis(frame.index)})
    return frame


def _add_absent_fields(reading: Reading, options: Options) -> list[str]:
    """Add the typed fields that no JSON record has, unless they look mistyped; return warnings."""
    frame = reading.frame
    if reading.guesses.get("format") not in ("json", "jsonl") or frame.empty:
        return []
    untyped = [folded(name) for name in frame.columns if name not in options.types]
    absent = [name for name in options.types if name not in frame.columns]
    absent = [name for name in absent if not get_close_matches(folded(name), untyped, cutoff=0.8)]
    for name in absent:
        frame[name] = None
        reading.irregularity = "no record has a field whose type is set"
    convert_columns(frame, absent, options, Reading())
    return [f"No record has {quoted(name)}, so it is empty." for name in absent]


def _untyped_columns(reading: Reading, names: list[str], options: Options) -> Iterator[str]:
    """Yield a note if there is only a header, which gives the columns no types."""
    is_header = reading.frame.empty and reading.guesses.get("format") in ("csv", "excel")
    if is_header and (untyped := [name for name in names if not options.types.get(name)]):
        yield f"Without rows, {listed(untyped)} became text. For other types, set Column types."


def _mixed_notations(parts: list[Part]) -> Iterator[str]:
    """Yield a warning for each column in which the same text has two meanings."""
    notations: dict[str, dict[str, str]] = {}
    for source, part in parts:
        for name, rule in part.rules.items():
            if notation := NOTATIONS.get(rule.decimal or rule.order):
                notations.setdefault(folded(name), {}).setdefault(notation, source.label)
    for name, files in notations.items():
        if len(files) > 1:
            label = column_labels(parts).get(name, name)
            yield (
                f"Column {quoted(label)} was read with {places(files)}. "
                'If that is wrong, set "Decimal separator" or "Date order".'
            )


def _report_units(parts: list[Part], combined: Reading, options: Options) -> None:
    """Refuse the columns whose numbers have different units in different files."""
    for name, files in (_stated_units(parts) | mixed_units(parts, Options())).items():
        seen = f"Column {quoted(column_labels(parts).get(name, name))} is {places(files)}"
        report_misfit(combined, options, seen, "only its numbers were read", lambda: None)


def _stated_units(parts: list[Part]) -> dict[str, dict[str, str]]:
    """Like `mixed_units`, for units in a row below the header or in the cells' format."""
    units: dict[str, dict[str, str]] = {}
    for source, part in parts:
        for name in filter(part.units.get, part.units):
            units.setdefault(folded(name), {}).setdefault(part.units[name], source.label)
    return {name: files for name, files in units.items() if len(files) > 1}


def _report_common_types(combined: Reading, parts: list[Part], frames: list[pd.DataFrame]) -> None:
    """Add remarks on the columns whose type or time zone the concatenation changed."""
    zones = {str(getattr(x, "tz", None)) for _, part in parts for x in part.frame.dtypes}
    for name in combined.frame.columns:
        columns = [frame[name] for frame in frames if name in frame]
        if (dtype := combined.frame[name].dtype).kind in "OU":
            combined.warnings += type_warnings(name, columns, dtype)
        elif "/" in (zone := str(getattr(dtype, "tz", None))) and zone not in zones:
            combined.notes.append(GUESSED_ZONE.format(quoted(name), zone))
        if combined.guesses.get("format") in ("feather", "parquet"):
            combined.notes += _type_drift(name, columns)


def _type_drift(name: str, columns: list[pd.Series[Any]]) -> list[str]:
    """Return a note if files declare different types for a column; being nullable is none."""
    names = (x.dtype.name.lower().removesuffix("[pyarrow]") for x in columns if x.count())
    types = sorted({each.replace("boolean", "bool") for each in names})
    if len(types) < 2:
        return []
    return [f"Column {quoted(name)} got a common type, because the files have {listed(types)}."]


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
        more_files = [name for name in dict(others) if name != file]
        likewise = f" Likewise in {listed(more_files)}." if more_files else ""
        lines.append(type(text)(f"{file}: {text}{likewise}"))  # it may be `Accepted`
        lines += [f"{file}: {other}" for name, other in others if name == file]
    return lines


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
        '"Files may have different columns" (join_columns=True).',
        field="joinColumns",
    )
