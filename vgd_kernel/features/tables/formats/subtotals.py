"""Removes the subtotals from a file's cells before they get types; `script_totals` finds them."""

from dataclasses import replace
from itertools import compress
from typing import Any

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.compute as pc

from vgd_kernel.features.tables.formats.cells import TEXT, Cells, Column, all_texts, text_of
from vgd_kernel.features.tables.formats.numbers import count, matches
from vgd_kernel.features.tables.formats.options import (
    Options,
    Reading,
    file_rows,
    quoted,
    row_numbers,
)
from vgd_kernel.features.tables.formats.script_reading import TOTAL_LABEL, TOTAL_WORD
from vgd_kernel.features.tables.formats.string_bytes import may_match
from vgd_kernel.features.tables.formats.totals import wrong_total
from vgd_kernel.features.tables.refusal import SHOWN_ROWS

ANY_TOTAL_WORD = f"(?i){TOTAL_WORD}"
_NAMED_ROWS = 20


def skip_subtotals(cells: Cells, options: Options, reading: Reading) -> None:
    """Remove the subtotals, and settle a withheld last row if it is one of them.

    Raises:
        RefusalError: A total does not add up.
    """
    is_footer_set = options.footer_rows is not None and not options.is_footer_guessed
    if (is_footer_set and not options.footer_rows) or not options.checks_totals:
        return
    withheld = cells.total[1] if cells.total else ()
    has_labels = any(has_total_label(column.texts) for column in cells.columns)
    if not has_labels and not any(" " in text_of(cell).strip() for cell in withheld):
        return
    from vgd_kernel.features.tables.formats.script_totals import find_totals  # heavy

    frame = pd.DataFrame(
        {
            column.name: _series(column, withheld[at : at + 1] or [""] if withheld else ())
            for at, column in enumerate(cells.columns)
        }
    )
    lines, last = np.asarray([*cells.rows, *(cells.total or ())[:1]]), len(cells.rows)
    totals = find_totals(frame, is_footer_set=is_footer_set)
    if last in totals.index and not totals.drop(index=last)["is_skipped"].any():
        # A single total at the end is left to `confirm_total`, unless it names its group.
        totals = totals if pd.notna(totals["group_start"][last]) else totals.drop(index=last)
    if len(wrong := totals.index[totals["is_wrong"]]) and not reading.is_cut:
        rows = {int(lines[at]): frame.loc[at].tolist() for at in wrong[:SHOWN_ROWS]}
        ends_with_total = len(frame) - 1 in totals.index[totals["is_candidate"]]
        footer_rows = int(reading.guesses["footerRows"]) - bool(withheld) + ends_with_total
        bad_rows = file_rows(rows, list(frame.columns), count=len(wrong))
        raise wrong_total(list(rows), totals["label"][wrong[0]], bad_rows, skip=footer_rows, keep=0)
    skipped, remaining = totals.index[totals["is_skipped"]], totals[~totals["is_skipped"]]
    remaining = remaining[remaining["is_plain"] & (remaining.index < last)]
    reading.warnings += category_warnings(remaining, lines)
    cells.categories = {*remaining["label"]}
    if not len(skipped):
        return
    places = row_numbers(lines[skipped[:_NAMED_ROWS]].tolist(), len(skipped))
    reading.notes.append(f"Skipped as totals: {places}. To keep them, set footer_rows=0.")
    if skipped[-1] >= last - 1:
        reading.outline.last_subtotal = frame.loc[skipped[-1]].tolist()
    if last in skipped:  # a script must then find it among the rows too
        cells.total, reading.outline.footer = None, reading.outline.footer[1:]
    _keep_rows(cells, ~np.isin(np.arange(last), skipped))


def category_warnings(totals: pd.DataFrame, lines: Any) -> list[str]:
    """Warn once of the rows of `total_labels` that stay with a plain label."""
    return [
        f"Row {lines[row.Index]} ({quoted(row.label)}) may be a total but was read as data, so "
        'sums may count values twice. Filter out such rows, or set "Footer rows" to 0 to confirm.'
        for row in totals[totals["is_plain"]].head(1).itertuples()
    ]


def has_total_label(texts: Any) -> bool:
    """Return whether a column's strings, if it has any, include the label of a total."""
    if texts is None or not may_match(texts, ANY_TOTAL_WORD):
        return False
    return bool(count(matches(texts, TOTAL_LABEL)))


def _series(column: Column, more: Any) -> pd.Series[Any]:
    """Return a column's cells as trimmed strings, with further ones at its end."""
    # Arrow's cast is much faster for the numbers of a large CSV file.
    texts = column.values.cast(TEXT) if column.texts is None else all_texts(column)
    added = pa.array(list(map(text_of, more)), TEXT)
    texts = pc.utf8_trim_whitespace(pa.chunked_array([*texts.chunks, added], TEXT))
    series = pd.Series(texts, dtype="str")
    return series.mask(series.eq(""))


def _keep_rows(cells: Cells, is_data: Any) -> None:
    cells.rows = np.asarray(cells.rows)[is_data].tolist()
    if len(cells.spreadsheet_rows):
        cells.spreadsheet_rows = np.asarray(cells.spreadsheet_rows)[is_data].tolist()
    for at, column in enumerate(cells.columns):
        arrays = {name: getattr(column, name) for name in ("texts", "values", "times")}
        arrays = {name: x.filter(is_data) for name, x in arrays.items() if x is not None}
        objects = column.objects and list(compress(column.objects, is_data))
        cells.columns[at] = replace(column, objects=objects, **arrays)
