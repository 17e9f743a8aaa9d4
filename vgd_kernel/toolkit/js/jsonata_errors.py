"""The error of a failed JSONata evaluation."""

from vgd_kernel.model.errors import ExpressionError


class JsonataError(ExpressionError):
    """The evaluation of a JSONata expression failed.

    jsonata.js throws a plain object instead of an Error, so its string form is ``[object Object]``.

    Attributes:
        reason: The jsonata.js error code, such as ``D3137``, or empty if there is none.
    """

    def __init__(self, message: str, reason: str = "") -> None:
        super().__init__(message)
        self.reason = reason

    def as_object(self) -> ExpressionError:
        """Return the error for a node that passes on the thrown object unchanged."""
        error = ExpressionError("[object Object]")
        error.code = self.reason
        return error
