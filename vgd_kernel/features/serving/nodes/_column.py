"""Predictions as a new column of a table."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from vgd_kernel.features.serving.errors import DataError
from vgd_kernel.features.serving.model import Predicting, Prediction
from vgd_kernel.model import Context

CHUNK_ROWS = 2000
"""Sixteen chunks fit in a model's queue, and one fits in a request to a service."""


async def predict_column(
    ctx: Context, model: Predicting, table: Any, column: str, name: str, version: int
) -> Prediction:
    """Return a prediction whose value is a copy of the table with one more column.

    Raises:
        VgdError: It is no table, it has that column already, or the model failed.
    """
    if hasattr(table, "to_pandas"):  # Arrow and polars; integers stay exact beside nulls
        table = table.to_pandas(integer_object_nulls=True)
    is_frame = hasattr(table, "iloc") and hasattr(table, "columns")
    rows = table if isinstance(table, list) else [table]
    if not is_frame and not all(isinstance(row, Mapping) for row in rows):
        raise DataError(
            "A prediction column needs a table, an object or a list of objects. Send one of "
            "these, or clear Prediction column."
        )
    if any(column in row for row in rows):
        raise DataError(f'The table already has a column "{column}". Choose another name.')
    if isinstance(table, Mapping):
        answer = await model.predict(table, version)
        return replace(answer, prediction={**table, column: _cell(answer.prediction, answer)})
    answer, values, outputs = Prediction(name, "", version, [], {}), [], dict[str, list[Any]]()
    for start in range(0, len(table), CHUNK_ROWS):
        if start:
            ctx.status("blue", "ring", f"{start:,} of {len(table):,} rows")
        chunk = (table.iloc if is_frame else table)[start : start + CHUNK_ROWS]
        answer = await model.predict(chunk, answer.version)
        values += [_cell(each, answer) for each in answer.prediction]
        for output, more in answer.outputs.items():
            outputs.setdefault(output, []).extend(more)
    if is_frame:
        import pandas as pd

        result = table.copy(deep=False)
        has_gaps = set(map(type, values)) in ({int, type(None)}, {bool, type(None)})
        result[column] = pd.array(values) if has_gaps else values
    else:
        result = [{**row, column: value} for row, value in zip(table, values, strict=True)]
    return replace(answer, prediction=result, outputs=outputs)


def _cell(value: Any, answer: Prediction) -> Any:
    """Unwrap the single value of a tensor's row."""
    is_wrapped = answer.model_type != "python" and isinstance(value, list) and len(value) == 1
    return value[0] if is_wrapped else value
