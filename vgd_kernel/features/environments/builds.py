"""A worker's builds. They outlast a request and a lost link, so the server asks until they end."""

from __future__ import annotations

import asyncio
import logging
from typing import Any

from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.prepared import Prepared
from vgd_kernel.features.environments.uv import PackageError
from vgd_kernel.system.tasks import TaskSet

POLL_S = 5.0

logger = logging.getLogger(__name__)


class Builds:
    """Builds one bundle at a time on a worker.

    A build outlasts a request and a lost link, so the server polls until it has finished.
    """

    def __init__(self, cache: Cache, tasks: TaskSet) -> None:
        self._cache, self._tasks, self._turn = cache, tasks, asyncio.Lock()
        self._running: dict[tuple[str, bool], tuple[asyncio.Task[None], list[PackageError]]] = {}
        self._not_in_index: set[str] = set()

    async def advance(self, digest: str, with_packages: bool, is_local: bool) -> dict[str, Any]:
        """Return ``done``, or the hashes that are ``missing``; neither while it is being built."""
        cache, key = self._cache, (digest, with_packages)
        if key not in self._running:
            if not await asyncio.to_thread(cache.has, digest):
                return {"missing": [digest]}
            prepared = await asyncio.to_thread(Prepared, cache, digest, with_packages)
            if prepared.is_built:
                return {"done": True}
            from_index = bool(cache.settings.package_index) and not is_local
            from_index &= digest not in self._not_in_index
            if missing := await asyncio.to_thread(prepared.missing, from_index=from_index):
                return {"missing": missing}
            errors: list[PackageError] = []
            self._running[key] = (
                self._tasks.spawn(self._build(prepared, from_index, errors)),
                errors,
            )
            return {}
        task, errors = self._running[key]
        if (await asyncio.wait([task], timeout=POLL_S))[0]:
            self._running.pop(key, None)
            task.result()
            if errors:
                raise errors[0]
        return {}

    async def _build(
        self, prepared: Prepared, from_index: bool, errors: list[PackageError]
    ) -> None:
        try:
            async with self._turn:
                await prepared.build(from_index=from_index)
        except PackageError as error:
            if from_index:
                logger.warning("Getting packages from the server instead of the index: %s", error)
                self._not_in_index.add(prepared.digest)
            else:
                errors.append(error)
