"""Errors that the Jupyter server handles without importing the job scheduler."""

from vgd_kernel.model.errors import FlowError


class ApprovalConflictError(FlowError):
    """The code has changed since its review, or a run is using it."""

    http_status = 409


class RepeatedAppendError(FlowError):
    """A run would append the rows of a day again, and that was not confirmed."""

    http_status = 409
