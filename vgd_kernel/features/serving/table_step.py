"""`TableStep`: predicts the rows of a table in chunks, and adds the results as columns."""

import asyncio
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, Literal

from vgd_kernel.features.ai.rows.columns import (
    Table,
    check_input_column,
    check_unused,
    is_table,
    records_of,
    table_of,
    with_columns,
)
from vgd_kernel.features.ai.rows.failures import EMPTY_INPUT, failure_summary
from vgd_kernel.features.serving.errors import DataError
from vgd_kernel.features.serving.model import OnError, Predicting, Prediction, RowPredictions
from vgd_kernel.features.serving.rows import Outputs, Rows, plain
from vgd_kernel.features.tables.stray_text import numeric_text_columns
from vgd_kernel.model import Context
from vgd_kernel.model.errors import BadRows, FlowError

CHUNK_ROWS = 2000
"""Sixteen chunks fit in a model's queue, and one fits in a request to a service."""

TRANSFORMER_CHUNK_CHARACTERS = 32_000
"""A Hugging Face model must finish a chunk within the timeout of a sandbox or a service."""

TRANSFORMER_ROW_CHARACTERS = 2000
"""About 512 tokens, after which most models truncate. An image or a recording counts as much."""

Probabilities = Literal[False, True, "auto"]


@dataclass(frozen=True, slots=True)
class TableOptions:
    """The settings of a *predict* node that works on tables; see its fields."""

    model: str
    version: int
    input_column: str
    column: str
    error_column: str
    probabilities: Probabilities


def numeric_inputs(data: Any, input_column: str) -> list[str]:
    """Return the text columns of a DataFrame that mostly hold numbers and that a model gets."""
    return [name for name in numeric_text_columns(data) if input_column in ("", name)]


def quoted_columns(data: Any, names: list[str], error: str) -> list[str]:
    """Return those of a DataFrame's columns that have a cell which an error quotes."""
    quoted = re.findall(r"'([^']*)'", error)
    return [name for name in names if data[name].isin(quoted).any()]


def failures_among(errors: Mapping[int, str]) -> dict[int, str]:
    """Return the errors of the rows that have an input, by position."""
    return {at: error for at, error in errors.items() if error != EMPTY_INPUT}


class TableStep:
    """The prediction of one message's table, object or list of objects.

    Attributes:
        errors: Why each row without a prediction has none, by position.
    """

    def __init__(
        self, ctx: Context | None, model: Predicting, options: TableOptions, data: Any
    ) -> None:
        """Check the options against the table; ``ctx`` shows the progress.

        Raises:
            FlowError: The data is no table, lacks the input column, or has one of the new ones.
        """
        self._ctx, self._model, self._options, self._payload = ctx, model, options, data
        if hasattr(data, "to_pandas"):  # Arrow and polars; integers stay exact beside nulls
            data = data.to_pandas(integer_object_nulls=True)
        self._is_object = isinstance(data, Mapping)
        if not self._is_object and not is_table(data):
            raise DataError(
                "A prediction column needs a table, an object or a list of objects. Send one of "
                "these, or clear Prediction column and the other column options."
            )
        self._table = table_of({"payload": data})
        if options.input_column:
            check_input_column(self._table, options.input_column)
        advice = (
            "In predict, column names the new column, so choose another name. To read this one, "
            f'set input_column="{options.column}".'
        )
        check_unused(self._table, [options.column], options.error_column, advice)
        self._response = RowPredictions(options.model, "", options.version, [], {})
        self._values: list[Any] = [None] * len(self._table)
        self._outputs: Outputs = {}
        self.errors: dict[int, str] = {}

    @property
    def total(self) -> int:
        return len(self._table)

    async def run(self) -> Prediction:
        """Return a prediction whose value is a copy of the table with the new columns.

        Raises:
            VgdError: The model is unusable, or a row failed and there is no error column.
        """
        if self.total > 1 or self._options.probabilities:
            await self._request([])  # for the version, its type and its classes
        classes = self._class_columns()
        for start, rows in self._chunks():
            if start and self._ctx:
                self._ctx.status("blue", "ring", f"{start:,} of {self.total:,} rows")
            await self._predict_chunk(start, rows)
        failures = failures_among(self.errors)
        if len(failures) > 1 and len(self.errors) == self.total:
            raise DataError(f"The model accepted no row. {failure_summary(failures)}")
        if isinstance(self._table, list):
            table = self._result(classes)
        else:
            table = await asyncio.to_thread(self._result, classes)
        if not self._is_object:
            return replace(self._response, prediction=table, outputs=self._outputs)
        outputs = {name: values[0] for name, values in self._outputs.items()}
        return replace(self._response, prediction=table[0], outputs=outputs)

    async def _request(self, rows: Rows) -> RowPredictions:
        """Predict rows with the version that answered the table's first request."""
        on_error: OnError = "continue" if self._options.error_column else "stop"
        self._response = await self._model.predict_rows(rows, self._response.version, on_error)
        return self._response

    def _class_columns(self) -> dict[str, str]:
        """Return the class of each probability column by the column's name."""
        options, classes = self._options, self._response.classes
        if options.probabilities is True and not classes:
            raise FlowError(
                f'The model "{options.model}" has no probabilities of named classes. Remove the '
                "option probabilities, or use a classifier that has them, such as one with "
                "predict_proba."
            )
        columns = {f"{options.column}_{name}": name for name in classes if options.probabilities}
        advice = "The probabilities are named after the prediction column, so set another column."
        if columns:
            check_unused(self._table, columns, options.error_column, advice)
        return columns

    def _chunks(self) -> Iterator[tuple[int, Rows]]:
        """Yield the model's inputs in chunks, each with the position of its first row."""
        table, name = self._table, self._options.input_column
        for start in range(0, self.total, CHUNK_ROWS):
            end = start + CHUNK_ROWS
            chunk = table[start:end] if isinstance(table, list) else table.iloc[start:end]
            rows = plain([row[name] for row in records_of(chunk, [name])] if name else chunk)
            if self._response.model_type == "huggingface":
                yield from _transformer_chunks(start, rows)
            else:
                yield start, rows

    async def _predict_chunk(self, start: int, rows: Rows) -> None:
        inputs = dict(enumerate(rows, start))
        errors = {at: EMPTY_INPUT for at, row in inputs.items() if self._is_empty(row)}
        positions = [at for at in inputs if at not in errors]
        response = await self._request([inputs[at] for at in positions])
        errors |= {positions[index]: error for index, error in response.errors.items()}
        for at, error in sorted(errors.items()):
            if not self._options.error_column or self._is_about_stray_text(error):
                raise self._row_error(at, error)
            self.errors[at] = error
        for at, value in zip(positions, response.prediction, strict=True):
            self._values[at] = _cell(value, response.model_type)
        for name, values in response.outputs.items():
            if name not in self._outputs:
                self._outputs[name] = [None] * self.total
            for at, value in zip(positions, values, strict=True):
                self._outputs[name][at] = value

    def _is_empty(self, row: Any) -> bool:
        is_blank = row is None or (isinstance(row, str) and not row.strip())
        return is_blank and bool(self._options.input_column)

    def _is_about_stray_text(self, error: str) -> bool:
        """Return whether the node should convert a column to numbers and begin again."""
        return "'" in error and bool(quoted_columns(self._table, self._numeric_text, error))

    @cached_property
    def _numeric_text(self) -> list[str]:
        return numeric_inputs(self._payload, self._options.input_column)

    def _row_error(self, at: int, text: str) -> DataError:
        if self._is_object:
            return DataError(text)
        error = DataError(
            f"Row {at + 1:,}: {text.removesuffix('.')}. To keep the other rows, set error_column."
        )
        if not isinstance(self._table, list):
            row = self._table.iloc[[at]].set_axis([at])
            error.bad_rows = BadRows(row, self._options.input_column)
        return error

    def _result(self, classes: dict[str, str]) -> Table:
        columns = {self._options.column: self._values}
        schemas: dict[str, dict[str, str]] = {}
        if classes:
            last_output = next(reversed(self._outputs.values()), [None] * self.total)
            by_class = list(map(self._by_class, last_output))
            for name, label in classes.items():
                columns[name] = [probabilities.get(label) for probabilities in by_class]
                schemas[name] = {"type": "number"}
        if name := self._options.error_column:
            columns[name] = [self.errors.get(at) for at in range(self.total)]
            schemas[name] = {"type": "string"}
        return with_columns(self._table, columns, schemas)

    def _by_class(self, probabilities: Any) -> dict[str, float]:
        classes = self._response.classes
        if probabilities is None:
            return {}
        if isinstance(probabilities, dict):
            return {str(label): value for label, value in probabilities.items()}
        if not isinstance(probabilities, list) or len(probabilities) != len(classes):
            raise FlowError(
                f"The model returned {probabilities!r:.80} for its {len(classes)} classes; "
                "expected a probability for each. Remove the option probabilities."
            )
        return dict(zip(classes, probabilities, strict=True))


def _transformer_chunks(start: int, rows: Rows) -> Iterator[tuple[int, Rows]]:
    first = size = 0
    for end, row in enumerate(rows, 1):
        size += min(len(str(row)), TRANSFORMER_ROW_CHARACTERS)
        if size >= TRANSFORMER_CHUNK_CHARACTERS or end == len(rows):
            yield start + first, rows[first:end]
            first, size = end, 0


def _cell(value: Any, model_type: str) -> Any:
    """Unwrap the single value of a tensor's row."""
    is_tensor = model_type not in ("python", "huggingface")
    is_wrapped = is_tensor and isinstance(value, list) and len(value) == 1
    return value[0] if is_wrapped else value
