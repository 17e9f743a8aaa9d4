"""Checks the cells of a scanned CSV file for subtotals, merged numbers and mixed text."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator

import polars as pl
import pyarrow as pa

from vgd_kernel.features.tables.nodes._formats.cells import TEXT, Cells, Column
from vgd_kernel.features.tables.nodes._formats.columns import type_columns
from vgd_kernel.features.tables.nodes._formats.files import subtotal_warning
from vgd_kernel.features.tables.nodes._formats.kinds import KINDS, kind_counts, likely_kind
from vgd_kernel.features.tables.nodes._formats.numbers import count, matches, spelling_styles
from vgd_kernel.features.tables.nodes._formats.options import Options, Reading
from vgd_kernel.features.tables.nodes._formats.script_reading import TOTAL


def check_cells(
    blocks: Callable[[], Iterator[tuple[int, pl.LazyFrame]]],
    rows: int,
    reading: Reading,
    options: Options,
) -> tuple[list[str], list[str]]:
    """Return the reader's warnings, and the text columns to which it may give another type.

    Args:
        blocks: Yields regular rows as strings, with the number of the first.
        rows: The number of all rows.
        reading: That of the file's ends.
    """

    def cells(frame: pl.DataFrame, name: str) -> pa.ChunkedArray:
        return pa.chunked_array([frame[name].str.strip_chars(" ").to_arrow().cast(TEXT)])

    decimal, names = reading.guesses.get("decimal", "."), list(reading.frame.columns)
    texts = [name for name in names if reading.rules[name].kind == "text"]
    labels = texts[:2] if options.footer_rows is None and texts != names else []
    floats = [x for x in names if reading.frame[x].dtype.kind == "f" and not options.types.get(x)]
    first = next(blocks())[1].collect()
    suspects = {x: _other_style(spelling_styles(cells(first, x), decimal), decimal) for x in floats}
    counts = {name: Counter[str]() for name in texts if not options.types.get(name)}
    subtotals, mixed = dict[str, str](), set[str]()
    for number, block in blocks():
        if not (used := {*labels, *floats, *counts}):
            break
        frame = block.select(pl.selectors.by_name(*used)).collect()
        for name in labels:
            if count(matches(cells(frame[name].unique().to_frame(), name), TOTAL)):
                at = matches(column := cells(frame, name), TOTAL).index(True).as_py()
                subtotals.setdefault(name, subtotal_warning(number + at, column[at].as_py()))
        mixed |= {x for x in floats if frame[x].str.contains(f"^(?:{suspects[x]})$").any()}
        rest = Counter(dict.fromkeys(("filled", *KINDS), rows := rows - len(frame)))
        counts = {x: own + kind_counts(frame[x].to_arrow()) for x, own in counts.items()}
        counts = {x: own for x, own in counts.items() if likely_kind(own + rest) != "text"}
    columns = []
    for name in (name for name in floats if name in mixed):
        distinct = [cells(block.collect(), name).unique() for _, block in blocks()]
        columns.append(Column(name, pa.chunked_array([pa.chunked_array(distinct).unique()])))
    own = Reading(guesses={"format": "csv"})
    type_columns(Cells(columns, (), decimal), Options(decimal=decimal), own)
    return own.warnings + [subtotals[name] for name in labels if name in subtotals][:1], [*counts]


def _other_style(styles: set[int | str] | None, decimal: str) -> str:
    """Return the pattern of the numbers that lack one of the styles that the first rows have."""
    start = rf"-?[0-9]+[{decimal}]"
    for style in sorted(styles or (), key=str):
        if isinstance(style, int) and style > 1:
            return f"-?[0-9]+|{start}(?:[0-9]{{0,{style - 2}}}|[0-9]{{{style},}})"
        if style:
            return f"{start}[0-9]*0" if style == "short" else f"-?[0-9]+|{start}[0-9]+0"
    return f"{start}[0-9]*0"
