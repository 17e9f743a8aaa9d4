"""Replaces several values of a column at once, or numbers with the labels of their bins."""

from typing import Any

import numpy as np
import pandas as pd

__all__ = ["bin_labels", "inner_matches", "quantile_labels", "replace_cells"]


def replace_cells(texts: pd.Series, replacements: dict[str, str | None]) -> pd.Series:
    """Return strings with entire cells replaced. Unlike ``replace``, it reads them only twice."""
    is_replaced = texts.isin(list(replacements))
    return texts.mask(is_replaced, texts.map(replacements).astype(texts.dtype))


def inner_matches(texts: Any, part: str) -> Any:
    """Test whether each string that contains a part is more than that; the others become empty."""
    has_part = texts.str.contains(part, regex=False, na=False).astype(bool)
    return (texts != part).astype("boolean").where(has_part)


def bin_labels(numbers: Any, breaks: Any, labels: list[str], left_closed: bool) -> Any:
    """Return the label of each number's bin. A break is a number, or an array of one per row."""
    floats = numbers.to_numpy("float64", na_value=np.nan)
    bins = np.zeros(len(floats), "int64")
    for edge in breaks:
        bins += floats >= edge if left_closed else floats > edge
    return pd.Series(labels).astype("str").take(bins).set_axis(numbers.index).mask(np.isnan(floats))


def quantile_labels(
    numbers: Any,
    groups: Any,
    fractions: list[float],
    labels: list[str],
    left_closed: bool,
    allow_duplicates: bool,
) -> Any:
    """Bin numbers at their group's quantiles. Equal ones empty the group, unless allowed."""
    codes = pd.factorize(groups)[0]
    grouped = numbers.astype("float64").groupby(codes)
    quantiles = [grouped.quantile(fraction).to_numpy() for fraction in fractions]
    result = bin_labels(numbers, (each[codes] for each in quantiles), labels, left_closed)
    if allow_duplicates or len(quantiles) < 2:
        return result
    has_duplicates = (np.diff(quantiles, axis=0) == 0).any(axis=0)
    return result.mask(has_duplicates[codes])
