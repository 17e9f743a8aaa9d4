"""Gives a scanned CSV file the reader's warnings about subtotals and merged numbers.

A regular expression looks for suspicious cells, so most files are not parsed for this.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

import polars as pl
import pyarrow as pa

from vgd_kernel.features.tables.nodes._formats.cells import TEXT, Cells, Column
from vgd_kernel.features.tables.nodes._formats.columns import type_columns
from vgd_kernel.features.tables.nodes._formats.files import subtotal_warning
from vgd_kernel.features.tables.nodes._formats.numbers import matches, spelling_styles
from vgd_kernel.features.tables.nodes._formats.options import Options, Reading
from vgd_kernel.features.tables.nodes._formats.script_reading import TOTAL, TOTAL_WORD


def row_warnings(
    blocks: Callable[[], Iterator[tuple[int, bytes]]],
    parse: Callable[[bytes], pl.DataFrame],
    reading: Reading,
    options: Options,
) -> list[str]:
    """Return the warnings for a file whose rows are regular.

    Args:
        blocks: Yields whole lines, with the number of the first.
        parse: Returns their cells as strings.
        reading: That of the file's ends.
    """

    def cells(frame: pl.DataFrame, name: str) -> pa.ChunkedArray:
        return pa.chunked_array([frame[name].str.strip_chars(" ").to_arrow().cast(TEXT)])

    separator, decimal = reading.guesses["separator"], reading.guesses.get("decimal", ".")
    names, first = list(reading.frame.columns), parse(next(blocks())[1])
    labels = [name for name in names if reading.rules[name].kind == "text"]
    labels = labels[:2] if options.footer_rows is None and labels != names else []
    floats = [x for x in names if reading.frame[x].dtype.kind == "f" and not options.types.get(x)]
    suspects = dict.fromkeys(labels, rf"[^\n{separator}A-Za-z0-9]*(?i:{TOTAL_WORD})(?:[ :(].*)?")
    for name in floats:
        suspects[name] = _other_style(spelling_styles(cells(first, name), decimal), decimal)
    cell = f'(?:[^"\\n{separator}]*|(?:"[^"\\n]*")+)[{separator}]'
    pattern = "|".join(
        rf'(?m:^(?:{cell}){{{names.index(name)}}}"?(?:{suspect})"?(?:[{separator}]|\r?$))'
        for name, suspect in suspects.items()
    )
    subtotals, mixed = dict[str, str](), set[str]()
    for number, block in blocks() if suspects else ():
        if not pl.Series([block]).cast(pl.String).str.contains(pattern).item():
            continue
        frame = parse(block)
        for name in labels:
            if (at := matches(texts := cells(frame, name), TOTAL).index(True).as_py()) >= 0:
                subtotals.setdefault(name, subtotal_warning(number + at, texts[at].as_py()))
        mixed |= {x for x in floats if frame[x].str.contains(f"^(?:{suspects[x]})$").any()}
    columns = []
    for name in (name for name in floats if name in mixed):
        distinct = [cells(parse(block), name).unique() for _, block in blocks()]
        columns.append(Column(name, pa.chunked_array([pa.chunked_array(distinct).unique()])))
    own = Reading(guesses={"format": "csv"})
    type_columns(Cells(columns, (), decimal), Options(decimal=decimal), own)
    return own.warnings + [subtotals[name] for name in labels if name in subtotals][:1]


def _other_style(styles: set[int | str] | None, decimal: str) -> str:
    """Return the pattern of the numbers that lack one of the styles that the first rows have."""
    start = rf"-?[0-9]+[{decimal}]"
    for style in sorted(styles or (), key=str):
        if isinstance(style, int) and style > 1:
            return f"-?[0-9]+|{start}(?:[0-9]{{0,{style - 2}}}|[0-9]{{{style},}})"
        if style:
            return f"{start}[0-9]*0" if style == "short" else f"-?[0-9]+|{start}[0-9]+0"
    return f"{start}[0-9]*0"
