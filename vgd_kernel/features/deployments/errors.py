"""Exception classes for deployments and workers."""

from vgd_kernel.model.errors import FlowError, WorkerLostError


class UnknownDeploymentError(FlowError):
    """A deployment or revision does not exist."""

    http_status = 404


class UnknownWorkerError(FlowError):
    """A worker does not exist."""

    http_status = 404


class DeploymentStateError(FlowError):
    """The deployment's current state does not allow the request."""

    http_status = 409


class RouteConflictError(DeploymentStateError):
    """A deployment claims an HTTP route that something else already serves."""


class WorkerBusyError(WorkerLostError):
    """A worker's process runs, but a long call keeps it from answering."""


class WorkerRefusedError(WorkerLostError):
    """A worker and the server do not trust each other, or are incompatible."""
