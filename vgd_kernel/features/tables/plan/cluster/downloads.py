"""Copies objects from S3 to a worker, which gets the credentials apart from its tasks."""

import uuid
from collections.abc import Mapping
from functools import cached_property
from pathlib import Path
from typing import Any

from distributed import WorkerPlugin, get_worker

from vgd_kernel.features.tables.plan.cluster.tasks import ClusterError, worker_name
from vgd_kernel.model.errors import FlowError


class Credentials(WorkerPlugin):  # type: ignore[misc]  # distributed has no types
    """Holds the arguments of s3fs during one query. Dask shows and logs tasks, but not plugins."""

    def __init__(self, storage: Mapping[str, Any]) -> None:
        self._storage = dict(storage)

    @cached_property
    def bucket(self) -> Any:
        from vgd_kernel.features.tables.formats.options import Options
        from vgd_kernel.features.tables.plan.objects import ObjectStore

        return ObjectStore(Options(storage=self._storage))


def download(url: str, etag: str, plugin: str, scratch: Path) -> Path:
    """Return a copy of the object that the flow has planned to read."""
    credentials: Any = get_worker().plugins[plugin]
    path = scratch / uuid.uuid4().hex
    try:
        credentials.bucket.copy(url, etag, path)
    except FlowError as error:
        raise ClusterError(f"{worker_name()} has failed. {error}") from None
    return path
