"""The worker's side of `transfer`: receives files, builds environments, and cleans the cache."""

import asyncio
import base64
from collections.abc import Coroutine
from functools import cache
from typing import Any

from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.system.tasks import TaskSet, every

CLEAN_EVERY_S = 3600.0


def attach(endpoint: Any, host: Any, options: object) -> Coroutine[Any, Any, None]:
    """Add the operations, and return the cleanup of the cache."""
    tasks = TaskSet("environments")

    @cache
    def builds() -> Any:
        from vgd_kernel.features.environments.prepared import Builds

        return Builds(host.service(Cache), tasks)

    async def environment(request: dict[str, Any]) -> Any:
        return await builds().advance(request["digest"], request["packages"], request["is_local"])

    async def clean() -> None:
        await asyncio.to_thread(host.service(Cache).clean)

    async def run() -> None:
        try:
            await every(CLEAN_EVERY_S, clean, log_failure="Cannot delete unused environments")
        finally:
            await tasks.close()

    async def blob(request: dict[str, Any]) -> int:
        chunk = request["size"], request["offset"], base64.b64decode(request["data"])
        cache: Cache = host.service(Cache)
        return await asyncio.to_thread(cache.receive, request["digest"], *chunk)

    async def wheels(request: dict[str, Any]) -> list[str]:
        from vgd_kernel.features.environments.locks import Lock
        from vgd_kernel.features.environments.wheels import missing_wheels

        lock = Lock.from_json(request["lock"])
        return await asyncio.to_thread(missing_wheels, lock, host.service(Cache), request["skip"])

    endpoint.operations.update(blob=blob, wheels=wheels, environment=environment)
    return run()
