"""Finds the rows of a table that an error quotes, for nodes whose errors carry no rows."""

from __future__ import annotations

import re
from typing import Any

from vgd_kernel.model.errors import BadRows

MAX_ROWS = 20

_QUOTED = re.compile(r"""(?<!\w)(?:'([^'\n]{1,200})'|"([^"\n]{1,200})")""")


def quoted_rows(text: str, payload: Any) -> BadRows | None:
    """Return the rows with a cell that an error message quotes, for errors that carry no rows.

    Python, pandas and databases all quote the value that they refuse, as in "could not convert
    string to float: 'n/a'".
    """
    values = [single or double for single, double in _QUOTED.findall(text)][:5]
    is_rows = isinstance(payload, list) and payload and all(type(row) is dict for row in payload)
    if not values or not (is_rows or type(payload).__name__ == "DataFrame"):
        return None
    try:
        import pandas
    except ImportError:
        return None
    table = pandas.DataFrame(payload) if is_rows else payload
    if not isinstance(table, pandas.DataFrame):
        return None
    if table.index.dtype.kind not in "iu":
        table = table.reset_index(drop=True)
    for value in (value for value in values if value not in table.columns):
        for position, dtype in enumerate(table.dtypes):
            if dtype.kind in "OU":
                try:
                    rows = table[table.iloc[:, position].isin([value]).to_numpy()]
                except (TypeError, ValueError):
                    continue
                if len(rows):
                    return BadRows(rows.head(MAX_ROWS), str(table.columns[position]), len(rows))
    return None


def with_rows(sample: Any, rows: Any) -> Any:
    """Return a table sample, followed by those of the given rows that it does not contain."""
    import pandas

    if isinstance(sample, list):
        return sample + rows[rows.index >= len(sample)].to_dict("records")
    if not isinstance(sample, pandas.DataFrame) or not sample.columns.is_unique:
        return sample
    missing = rows[~rows.index.isin(sample.index)]
    return pandas.concat([sample, missing.reindex(columns=sample.columns)])
