"""Starts a model service from the options of ``vgd model serve`` or `ModelRegistry.serve`."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.features.serving.batching import Capacity
from vgd_kernel.features.serving.loading import needing
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.heavy.cluster_tasks import ClusterTasks

if TYPE_CHECKING:
    from vgd_kernel.features.serving.http_server import ModelService


def start_service(
    registry: Registry,
    names: Sequence[str],
    *,
    host: str,
    port: int,
    token: str,
    replicas: tuple[int, int] | None,
    batch_rows: int,
    scheduler: Callable[[], str],
    identity: Path,
) -> ModelService:
    """Start a service and wait until it listens; see `ModelService`.

    Args:
        port: 0 picks a free port.
        token: The bearer token; may be empty.
        replicas: The minimum and maximum on a Dask cluster; None runs one in this process.
        scheduler: Returns the cluster's address; called only if ``replicas`` is set.
        identity: The folder with the TLS identity for the cluster.

    Raises:
        VgdError: It cannot start.
    """
    capacity, cluster = Capacity(*replicas or (1, 1), batch_rows), None
    if not names or not (token.isascii() and token.isprintable()):
        raise FlowError(
            "Provide at least one model to serve, and a token that is a single line of ASCII."
        )
    for name in names:
        registry.versions(name)
    with needing("serving"):
        from vgd_kernel.features.serving.http_server import ModelService
    if replicas is not None:
        address = scheduler()
        cluster = ClusterTasks(lambda: address, identity, own=True)
    return ModelService(
        registry, names, host=host, port=port, token=token, capacity=capacity, cluster=cluster
    )
