"""Errors that the Jupyter server handles without importing the job scheduler."""

from vgd_kernel.model.errors import FlowError


class ApprovalConflictError(FlowError):
    """The code has changed since its review, or a run is using it."""

    http_status = 409
