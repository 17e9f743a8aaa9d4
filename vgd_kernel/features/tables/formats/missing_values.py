"""Empties the cells that hold a marker for a missing value.

Among numbers and dates, markers such as NA and NULL are always missing values. In a text column
they may be data, so they count as missing only if the user names them, or if the same table uses
them among its numbers or dates, as the files of R and of databases do. Even then, a column keeps
a marker that a later step compares it with.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import pandas as pd
import pyarrow as pa
import pyarrow.compute as pc

from vgd_kernel.features.tables.formats.cells import TEXT, Column, column_of, text_of
from vgd_kernel.features.tables.formats.column_reports import marker_note
from vgd_kernel.features.tables.formats.encodings import decoded
from vgd_kernel.features.tables.formats.options import Options, Reading, listed
from vgd_kernel.features.tables.formats.script_reading import TEXT_MARKERS
from vgd_kernel.features.tables.formats.sources import Source


def without_markers(column: Column, markers: Sequence[str]) -> Column:
    """Return a column in which the cells with one of the user's markers are empty."""
    if column.objects is not None:
        cells = [None if text_of(cell).strip() in markers else cell for cell in column.objects]
        if column.texts is None and column.values is None:
            return column_of(column.name, cells, is_exact=True)
        column = replace(column, objects=cells)
    if column.texts is not None:
        is_marker = pc.is_in(pc.utf8_trim_whitespace(column.texts), pa.array(markers, TEXT))
        column = replace(column, texts=pc.if_else(is_marker, None, column.texts))
    return replace(column, values=without_marker_numbers(column.values, markers))


def without_marker_numbers(values: Any, markers: Sequence[str]) -> Any:
    """Return values without the numbers that equal a marker, so that -999 also matches -999.0."""
    if not str(getattr(values, "type", "")).startswith(("int", "double", "decimal")):
        return values
    for marker in markers:
        with contextlib.suppress(pa.ArrowInvalid):  # the marker is no number of this type
            number = pa.scalar(marker).cast(values.type)
            values = pc.if_else(pc.equal(values, number), None, values)
    return values


def empty_text_markers(
    parts: Sequence[tuple[Source, Reading]],
    options: Options,
    scratch: Path,
    read: Callable[[Source, Options], Reading],
) -> None:
    """Empty NA and NULL in text columns if the files use them, unquoted, for numbers or dates."""
    parts = [part for part in parts if part[1].guesses["format"] in ("csv", "excel")]
    readings = [reading for _, reading in parts]
    if options.na_values or options.keeps_types or not _markers_among_values(readings):
        return
    unquoted = [_hide_quoted_markers(*part, options, scratch, read) for part in parts]
    markers = _markers_among_values(unquoted)
    # A file that quotes them even among its numbers has no way to tell text from a missing value.
    always_quoted = set(_markers_among_values(readings)) - set(markers)

    emptied, ambiguous = dict[str, set[str]](), dict[str, set[str]]()
    for name in _text_columns(readings, options):
        cells = _distinct_cells(unquoted, name)
        compared = _compared_markers(name, options)
        present = set(cells[cells.isin(markers)]) - compared
        column_markers = markers_of_text(name, cells, markers, options)
        emptied[name] = present.intersection(column_markers)
        ambiguous[name] = present - emptied[name]
        if always_quoted:
            ambiguous[name] |= (always_quoted - compared).intersection(
                _distinct_cells(readings, name)
            )
        for reading, twin in zip(readings, unquoted, strict=True):
            if name in reading.frame:
                reading.rules[name].blanks = column_markers
                if emptied[name]:
                    reading.frame.loc[twin.frame[name].isin(column_markers), name] = None
    report_text_markers(readings, emptied, ambiguous, options)


def markers_of_text(
    name: str, cells: pd.Series[Any], markers: list[str], options: Options
) -> list[str]:
    """Return the markers of a table that are missing values in a text column with some cells."""
    compared = _compared_markers(name, options)
    column_markers = [marker for marker in markers if marker not in compared]
    if "NA" in column_markers and _are_short_codes(cells[~cells.isin(markers)]):
        column_markers.remove("NA")
    return column_markers


def _compared_markers(name: str, options: Options) -> set[str]:
    return {each.marker for each in options.comparisons if each.includes(name)}


def _distinct_cells(readings: Sequence[Reading], name: str) -> pd.Series[Any]:
    columns = [reading.frame[name] for reading in readings if name in reading.frame]
    distinct = (pd.Series(column.unique(), dtype=column.dtype) for column in columns)
    return pd.concat(cells.dropna().astype("string") for cells in distinct)


def report_text_markers(
    readings: Sequence[Reading],
    emptied: dict[str, set[str]],
    ambiguous: dict[str, set[str]],
    options: Options,
) -> None:
    """Add a note about the markers that were emptied, by column, and a warning about the rest."""
    reading = readings[0]
    if names := [name for name in emptied if emptied[name]]:
        reading.notes.append(marker_note(sorted(set().union(*emptied.values())), names))
    if names := [name for name in ambiguous if ambiguous[name]]:
        markers = listed(sorted(set().union(*ambiguous.values())))
        reading.warnings.append(
            f"{markers} was kept as text in {listed(names)}, where it could be data or a missing "
            'value. Add it to "Missing value markers" (na_values), or set the column type to text.'
        )
    _warn_of_untraced_comparisons(readings, emptied, options)


def _warn_of_untraced_comparisons(
    readings: Sequence[Reading], emptied: dict[str, set[str]], options: Options
) -> None:
    """Warn if a comparison names no column of the files, as after code has renamed one."""
    columns = [name for reading in readings for name in reading.frame.columns]
    untraced = {each.marker for each in options.comparisons if not any(map(each.includes, columns))}
    for marker in sorted(untraced):
        if names := [name for name in emptied if marker in emptied[name]]:
            readings[0].warnings.append(
                f'A later step compares values with "{marker}", but such cells were read as empty '
                f"in {listed(names)}. To keep them, set the column type to text. If they are "
                f'missing values, add "{marker}" to "Missing value markers" (na_values).'
            )


def _markers_among_values(readings: Sequence[Reading]) -> list[str]:
    rules = [rule for reading in readings for rule in reading.rules.values()]
    blanks = {cell for rule in rules if rule.kind in ("number", "date") for cell in rule.blanks}
    return [marker for marker in TEXT_MARKERS if marker in blanks]


def _text_columns(readings: Sequence[Reading], options: Options) -> list[str]:
    """Return the columns that were inferred as text; one that is set to text keeps all cells."""
    names = [x for each in readings for x in each.frame.columns if each.rules[x].kind == "text"]
    return [name for name in dict.fromkeys(names) if options.infers(name)]


def _are_short_codes(cells: pd.Series[Any]) -> bool:
    """Return whether most values are like US, EMEA or B6, beside which NA may be a code too."""
    distinct = cells.drop_duplicates()
    codes = distinct[distinct.str.fullmatch("[A-Z0-9]{1,5}")]
    return 2 * len(codes) > len(distinct) and bool(codes.str.isalpha().any())


def has_quoted_marker(data: bytes, quote: str) -> bool:
    """Return whether UTF-8 text has one of the `TEXT_MARKERS` in quotes."""
    if quote.encode() not in data:  # one byte is found faster
        return False
    return any(f"{quote}{marker}{quote}".encode() in data for marker in TEXT_MARKERS)


def _hide_quoted_markers(
    source: Source,
    reading: Reading,
    options: Options,
    scratch: Path,
    read: Callable[[Source, Options], Reading],
) -> Reading:
    """Return the same table with its quoted markers in lowercase, where they are no markers.

    R writes NA for a missing value and "NA" for Namibia, but the CSV parsers do not report which
    cells were quoted. So the few files that have quoted markers are read a second time.
    """
    if reading.guesses["format"] != "csv" or not options.is_quoted:
        return reading
    with source.path.open("rb") as file:
        data = file.read(reading.bytes_read)
    quote = reading.arguments.get("quotechar", '"')
    if reading.guesses["encoding"].startswith("utf-8") and not has_quoted_marker(data, quote):
        return reading
    text = original = decoded(data, reading.guesses["encoding"], is_whole=False)
    for marker in TEXT_MARKERS:
        text = text.replace(f"{quote}{marker}{quote}", f"{quote}{marker.lower()}{quote}")
    if text == original:
        return reading
    path = scratch / "quoted markers.csv"
    path.write_bytes(text.encode())
    guesses = reading.guesses
    same_layout = replace(
        options,
        format="csv",
        encoding="utf-8",
        separator=guesses["separator"],
        footer_rows=0 if reading.is_cut else int(guesses["footerRows"]),
        is_footer_guessed=options.footer_rows is None,
        most_rows=None,
    )
    twin = read(replace(source, path=path), same_layout)
    names = dict(zip(twin.rules, reading.rules, strict=True))  # a header may be "NA" too
    twin.frame = twin.frame.rename(columns=names).reindex_like(reading.frame)
    return twin
