"""Entry point of the table reader: reads all files at a location into one table.

Each file or sheet becomes a part, except that `similar_files` may share one. `reconciling` rereads
the parts that disagree about a column's type or notation, and `concatenating` makes one table.
"""

import tempfile
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import chain, tee
from pathlib import Path
from typing import Any

import pyarrow as pa

from vgd_kernel.features.tables.formats.cells import TEXT, unique_names
from vgd_kernel.features.tables.formats.concatenating import joined
from vgd_kernel.features.tables.formats.files import format_of
from vgd_kernel.features.tables.formats.merged_numbers import merged_columns
from vgd_kernel.features.tables.formats.missing_values import empty_text_markers
from vgd_kernel.features.tables.formats.options import (
    Options,
    Reading,
    TableError,
    listed,
    quoted,
)
from vgd_kernel.features.tables.formats.parts import (
    Part,
    files_of,
    is_worth_caching,
    naming,
    read_source,
)
from vgd_kernel.features.tables.formats.sources import Source, sources_of, without_secrets
from vgd_kernel.features.tables.refusal import RefusalError
from vgd_kernel.features.tables.steps.unreadable import notation_remedies

__all__ = ["Part", "joined", "read_parts", "read_table"]


def read_table(location: str | bytes, options: Options) -> Reading:
    """Return the table of a file, or the rows of several files one after the other.

    Raises:
        FieldError: It cannot be read, or lacks a column whose type is set.
    """
    return joined(read_parts(location, options, merges_similar=True), options)


def read_parts(
    location: str | bytes, options: Options, *, merges_similar: bool = False
) -> list[Part]:
    """Read each file, using the other files to resolve ambiguous notation.

    Args:
        merges_similar: Consecutive CSV files may share a part, which is much faster.

    Raises:
        TableError: A file cannot be read.
    """
    try:
        # Later steps may read a file again, so temporary copies stay until all are done.
        with tempfile.TemporaryDirectory(prefix="vgd-table-") as scratch:
            sources, again = tee(sources_of(location, Path(scratch), options))
            parts = _read_all(sources, options, merges_similar=merges_similar)
            readings = [reading for _, reading in parts]
            if pairs := merged_columns(readings, partial(_strings, parts, options)):
                options = replace(options, types={**options.types, **dict.fromkeys(pairs, "text")})
                parts = _read_all(again, options, merges_similar=merges_similar)
                parts[0][1].notes += [
                    f"Column {quoted(name)} was read as text: {pair} would be the same number."
                    for name, pair in pairs.items()
                ]
            empty_text_markers(parts, options, Path(scratch), read_source)
            # This comes last, because another file may have settled an ambiguous column.
            if options.is_strict:
                for source, part in parts:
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


def _read_all(sources: Iterator[Source], options: Options, *, merges_similar: bool) -> list[Part]:
    parts: list[Part] = []
    for source in sources:
        if options.most_rows and sum(len(p.frame) for _, p in parts) >= options.most_rows:
            parts[0][1].is_cut = True
            break
        if merges_similar and parts and not options.most_rows:
            parts += _with_similar(source, sources, parts[-1], options)
        else:
            parts += _read_alone(source, options)
    if len(parts) < 2:
        return parts
    from vgd_kernel.features.tables.formats.reconciling import reconcile  # heavy

    return reconcile(parts, options)


def _read_alone(source: Source, options: Options) -> list[Part]:
    options.progress(f"reading {source.label}")
    return _sheets(source, options) or [(source, read_source(source, options))]


def _with_similar(
    source: Source, later: Iterator[Source], previous: Part, options: Options
) -> Iterator[Part]:
    """Read a file, and also all later ones if they may share the layout of the previous file."""
    from vgd_kernel.features.tables.formats import similar_files  # not for a single file

    if (layout := similar_files.plain_layout(previous, options)) is None:
        yield from _read_alone(source, options)
        return
    # Large files are read faster alone, also without a cache.
    sources = chain([source], later)
    for each in similar_files.read_similar(sources, layout, options, skips=is_worth_caching):
        yield from _read_alone(each, options) if isinstance(each, Source) else [each.part]


def _refuse_ambiguous(source: Source, part: Reading, options: Options) -> None:
    """Raise `TableError` if a column whose type is set stayed text because of its notation."""
    for name, rule in part.rules.items():
        if rule.doubt and (forced := options.types.get(name)):
            text = f"{source.label}: column {quoted(name)} cannot be read as {forced}"
            remedies = notation_remedies(rule.doubt)
            raise RefusalError(f"{text}: it is ambiguous.", *remedies, field=rule.doubt)


def _sheets(source: Source, options: Options) -> list[Part]:
    """Return a part for each sheet, if all sheets of a workbook are to be read."""
    with naming(source):
        if options.sheet != "*" or format_of(source, options) != "excel":
            return []
        from vgd_kernel.features.tables.formats.workbooks import filled_sheets  # not for CSV

        names, hidden, every = filled_sheets(source.path)
    # If no visible sheet has cells, the first one is read, so that there is always a part.
    sheets = [replace(source, sheet=name) for name in names or every[:1]]
    parts = [(sheet, read_source(sheet, options)) for sheet in sheets]
    if empty := [name for name in every if name not in names + hidden]:
        parts[0][1].notes.append(f"Empty sheets were skipped: {listed(empty)}.")
    if hidden:
        advice = 'To read one, enter its name in "Sheet or table".'
        parts[0][1].warnings.append(f"Hidden sheets were skipped: {listed(hidden)}. {advice}")
    # The column with the sheet's name must not collide with a column of any sheet.
    taken = dict.fromkeys(name for _, part in parts for name in part.frame.columns)
    column = unique_names([*taken, "sheet"])[-1]
    return [
        (replace(sheet, constants=(*sheet.constants, (column, pa.scalar(sheet.sheet)))), part)
        for sheet, part in parts
    ]


def _strings(parts: list[Part], options: Options, name: str) -> Iterator[Any]:
    """Read a column of floats again, and yield its distinct strings in each file."""
    for source, part in parts:
        for file, _ in files_of((source, part)) if name in part.fractions else ():
            cells = read_source(file, replace(options, types={name: "text"})).frame[name]
            yield pa.array(cells.dropna().unique().tolist(), TEXT)
