"""Finds the subtotals among a file's rows, in plain pandas, for the reader and exported scripts.

A label alone proves nothing: there is a company called Total, and a toothpaste. A row is a subtotal
if it also looks unlike the others, and has the sum of a run of rows that ends or begins at it.
"""

from typing import Any

import numpy as np
import pandas as pd

from vgd_kernel.features.tables.formats.script_reading import TOTAL_LABEL, TOTAL_WORD, row_text
from vgd_kernel.features.tables.pandas_helpers.notation import number_text


def total_labels(cells: pd.DataFrame) -> pd.DataFrame:
    """Return the rows that are labeled as totals, by position, with what speaks for each.

    A row ``is_candidate`` if it is a total provided that it adds up. A complete row with the plain
    label is none: in statistics, "Total" is a category, although "Subtotal" never is.
    """
    rows = pd.DataFrame({"label": pd.Series(index=cells.index, dtype="str"), "column": ""})
    for name in reversed(cells.columns):
        has_label = cells[name].str.contains(TOTAL_LABEL)
        rows["label"] = rows["label"].mask(has_label, cells[name])
        rows["column"] = rows["column"].mask(has_label, name)
    is_filled, is_labeled = cells.notna(), rows["label"].notna()
    rows = rows[is_labeled]
    word = rf"^[\s*=-]*{TOTAL_WORD}(?: for| für)?(?:[ :*]|$)|[ -]{TOTAL_WORD}[\s:*]*$|\(.*\)"
    group = rows["label"].str.lower().str.replace(word, "", regex=True).str.strip(" :*-")
    rows["is_plain"], rows["group_start"] = group.eq(""), np.nan
    for name in cells.columns if not rows["is_plain"].all() else ():
        firsts = cells[name].dropna().drop_duplicates().str.lower().drop_duplicates()
        rows["group_start"] = rows["group_start"].fillna(group.map(pd.Series(firsts.index, firsts)))
    is_usual = is_filled[~is_labeled & is_filled.sum(axis=1).gt(1)].mean() > 0.5
    is_complete = is_filled.loc[rows.index, is_usual].all(axis=1)
    rows["has_gaps"] = ~is_complete.groupby(rows["label"]).transform("any").astype(bool)
    words = cells.loc[rows.index].apply(lambda column: column.str.contains(r"^\D+$"))
    is_named = rows["group_start"].notna() | words.sum(axis=1).le(1)
    is_apart = rows["has_gaps"] | rows["label"].str.contains("(?i)sub|zwischen")
    rows["is_candidate"] = is_apart.where(rows["is_plain"], is_named)
    return rows


def summed_runs(cells: pd.DataFrame, totals: pd.DataFrame) -> Any:
    """Yield the positions at which the rows that each total sums may start, or end below it."""
    at = totals.index.to_series()
    yield from (0 * at, 0 * at + len(cells), totals["group_start"].fillna(at))
    for level in (0 * at, totals["column"], totals["label"]):
        yield at.groupby(level).shift(1).fillna(0)
        yield at.groupby(level).shift(-1).fillna(len(cells))
    for name, column in cells.drop(index=totals.index).ffill().items():
        if column.str.contains(r"^[-+0-9.,]*$").all() and name not in {*totals["column"]}:
            continue  # equal amounts are no group
        starts = np.append(0, column.index[column.ne(column.shift())])
        yield starts[np.maximum(starts.searchsorted(at) - 1, 0)]


def summed_numbers(cells: pd.DataFrame, total_rows: Any) -> Any:
    """Return the columns that the totals fill as floats, by decimal separator, row and column."""
    numbers = np.full((2, *cells.shape), np.nan)
    for place, (_, column) in enumerate(cells.items()):
        for reading, decimal in enumerate(".," if column.iloc[total_rows].count() else ""):
            texts = number_text(column, decimal)
            is_number = texts.str.fullmatch(r"-?[0-9]*\.?[0-9]+(?:[eE][-+]?[0-9]+)?")
            numbers[reading, :, place] = texts.where(is_number).astype("float64")
    return numbers


def check_totals(cells: pd.DataFrame, totals: pd.DataFrame) -> pd.DataFrame:
    """Add to the candidates of `total_labels` whether each ``adds_up``, or ``is_wrong``."""
    at, size = totals.index.to_numpy(), len(cells)
    is_data, numbers = ~cells.index.isin(at), summed_numbers(cells, at)
    own = numbers[:, at]
    has_number = np.isfinite(own).any(axis=0)
    # The sum and the length of any run are differences of these running totals.
    data = np.where(np.isfinite(numbers) & is_data[:, None], numbers, 0)
    sums = np.pad(data.cumsum(axis=1), ((0, 0), (1, 0), (0, 0)))
    counts = np.append(0, is_data.cumsum())
    is_known = (totals["is_plain"] | totals["group_start"].notna()).to_numpy()
    is_sure = is_known & totals["has_gaps"].to_numpy()
    of_one = of_several = np.zeros(len(at), bool)
    for run in summed_runs(cells, totals):
        start, end = np.sort([np.asarray(run, int), at], axis=0)
        is_sum = np.isclose(sums[:, end] - sums[:, start], own, rtol=1e-3, atol=1e-6)
        # Prices and shares have no sum, so one column is enough if the label is clear.
        fits = (is_sum.any(axis=0) >= has_number).all(axis=1) & has_number.any(axis=1)
        fits |= is_known & (is_sum & (own != 0)).any(axis=(0, 2))
        of_one = of_one | (fits & (counts[end] - counts[start] == 1))
        of_several = of_several | (fits & (counts[end] - counts[start] > 1))
    # A row may equal its neighbor by chance, so a run of one row needs further evidence.
    fitting = pd.Series(of_several | (of_one & (is_sure | of_several.any())), totals.index)
    is_total = fitting.groupby(totals["label"]).transform("mean") >= 0.5  # else it fits by chance
    is_last = (at == size - 1) & (is_sure | (is_known & (fitting & is_total).any()))
    must_fit = is_total | is_last | (is_sure & ~totals["is_plain"])
    is_wrong = must_fit & ~fitting & has_number.any(axis=1)
    return totals.assign(adds_up=fitting & is_total, is_wrong=is_wrong)


def find_totals(cells: pd.DataFrame, *, is_footer_set: bool = False) -> pd.DataFrame:
    """Return the labeled rows of trimmed cells, and whether each ``is_skipped`` or ``is_wrong``.

    Args:
        is_footer_set: The user has said where the table ends, and so that it has totals.
    """
    rows = total_labels(cells).assign(adds_up=False, is_wrong=False)
    if is_footer_set and rows.index.tolist() == [len(cells) - 1] and rows["is_plain"].all():
        rows = rows.head(0)
    if rows["is_candidate"].any():
        rows.loc[rows["is_candidate"]] = check_totals(cells, rows[rows["is_candidate"]])
    rows["is_skipped"] = rows["adds_up"] | (rows["is_wrong"] & is_footer_set)
    rows["is_wrong"] &= not is_footer_set
    return rows


def without_totals(rows: pd.DataFrame, *, is_footer_set: bool = False) -> pd.DataFrame:
    """Return a file's rows without its subtotals, and stop at one that does not add up."""
    cells = rows.astype("str").apply(lambda column: column.str.strip())
    totals = find_totals(cells.mask(cells.eq("")), is_footer_set=is_footer_set)
    for at in totals.index[totals["is_wrong"]]:
        raise ValueError(
            f"The total {row_text(rows.loc[at])} does not add up. Fix the file, or set footer_rows "
            'in "read table" and export again.'
        )
    return rows.drop(index=totals.index[totals["is_skipped"]]).reset_index(drop=True)
