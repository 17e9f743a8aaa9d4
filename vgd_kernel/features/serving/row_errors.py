"""Predicts rows that succeed or fail separately, by bisecting a batch that the model rejects."""

from vgd_kernel.features.serving.batching import Batcher
from vgd_kernel.features.serving.errors import BusyError, ColumnError
from vgd_kernel.features.serving.model import OnError, RowPredictions
from vgd_kernel.features.serving.rows import Outputs, Rows
from vgd_kernel.model.errors import FlowError, error_type
from vgd_kernel.toolkit.security.confinement import SandboxError


async def predict_each(batcher: Batcher, rows: Rows, on_error: OnError) -> RowPredictions:
    """Return the outputs of the rows that the model accepts, and the errors of the others.

    Raises:
        VgdError: The model cannot run, or all rows lack its input.
    """
    outputs: Outputs = {}
    errors: dict[int, str] = {}
    pending = [(0, len(rows))] if rows else []
    while pending and not (errors and on_error == "stop"):
        start, end = pending.pop()
        try:
            results = await batcher.run(rows[start:end])
        except BusyError, SandboxError:
            raise
        except FlowError as error:
            if error_type(error) == ColumnError.__name__ and _have_same_columns(rows):
                raise
            if end - start == 1:
                errors[start] = str(error)
            else:
                middle = (start + end) // 2
                pending += [(middle, end), (start, middle)]
        else:
            for name, values in results.items():
                outputs.setdefault(name, [None] * len(rows))[start:end] = values
    prediction = outputs.pop(next(iter(outputs))) if outputs else [None] * len(rows)
    version = batcher.version
    about = version.name, version.recipe.kind, version.version
    return RowPredictions(*about, prediction, outputs, batcher.classes, errors)


def _have_same_columns(rows: Rows) -> bool:
    return all(isinstance(row, dict) and row.keys() == rows[0].keys() for row in rows)
