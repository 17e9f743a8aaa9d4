"""Hashes the rows of a table, so that a retry recognizes those of an earlier attempt."""

from typing import Any


def row_hashes(frame: Any) -> Any:
    """Return an array with a hash for each row of a DataFrame, without its index."""
    from pandas.util import hash_pandas_object  # heavy

    try:
        return hash_pandas_object(frame, index=False).to_numpy()
    except TypeError, ValueError:  # it has lists in its cells
        return hash_pandas_object(frame.map(repr), index=False).to_numpy()
