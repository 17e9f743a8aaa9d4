"""Prediction errors; the model service maps each to an HTTP status."""

from vgd_kernel.model.errors import FlowError, QueueFullError


class UnknownModelError(FlowError):
    """A model, version or job does not exist."""


class DataError(FlowError):
    """Data that does not fit the model, or a request that cannot be read."""


class ColumnError(DataError):
    """A row lacks the model's input. If it comes from a DataFrame, so does every other row."""


class TooLargeError(DataError):
    """A request beyond a stated limit."""


class BusyError(QueueFullError):
    """The queue is full; the same request may succeed later."""


def brief(error: BaseException) -> str:
    """Return the text of a library's error in one short line."""
    return " ".join(str(error).split())[:300].rstrip(".") or type(error).__name__
