"""Errors of deployments, in the one tree."""

from __future__ import annotations

from vgd_kernel.model.errors import FlowError, WorkerLostError


class UnknownDeploymentError(FlowError):
    """A deployment, or a revision of one, that is not there."""

    http_status = 404


class UnknownWorkerError(FlowError):
    """A worker that is not there."""

    http_status = 404


class DeploymentStateError(FlowError):
    """Something was asked of a deployment that its state does not allow."""

    http_status = 409


class RouteConflictError(DeploymentStateError):
    """A deployment claims an HTTP route that something else already serves."""


class WorkerBusyError(WorkerLostError):
    """A worker's process runs, but a long call keeps it from answering."""


class WorkerRefusedError(WorkerLostError):
    """A worker that is there but cannot be believed, or does not believe us."""
