"""Applies a Python function to the cells of columns, where pandas has no equal method."""

from typing import Any

import pandas as pd


def map_cells(function: Any, dtype: Any, values: Any, *arguments: Any) -> Any:
    """Call a function with each cell and its arguments, which are constants or columns.

    The result is empty where the cell or an argument is.
    """
    if any(isinstance(each, pd.Series) for each in arguments):
        columns: Any = (pd.Series(each, values.index) for each in (values, *arguments))
        rows = zip(*(each.to_numpy(object, na_value=None) for each in columns), strict=True)
        results = [None if None in row else function(*row) for row in rows]
        return pd.Series(pd.array(results, dtype), values.index)
    if any(map(pd.isna, arguments)):
        return pd.Series(None, values.index, dtype)
    positions, distinct = pd.factorize(values)
    results = [function(cell, *arguments) for cell in distinct.tolist()]
    return pd.Series(pd.array([*results, None], dtype).take(positions), values.index)  # -1 is empty


def text_list_type() -> Any:
    """Return the type of a column that has a list of strings in each cell."""
    import pyarrow as pa

    return pd.ArrowDtype(pa.large_list(pa.large_string()))


__all__ = ()
