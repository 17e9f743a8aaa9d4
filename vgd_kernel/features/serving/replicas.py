"""Local model replicas, which run in a thread of this process or in a sandbox."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

import msgspec

from vgd_kernel.features.serving.loading import Loaded, load
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.serving.rows import Outputs, Rows
from vgd_kernel.features.serving.versions import Recipe, Version

if TYPE_CHECKING:
    from vgd_kernel.toolkit.security.confinement import ConfinedPlace, Policy, Sandboxes


class Replica(Protocol):
    """A version that is loaded somewhere, and takes one batch at a time.

    Attributes:
        classes: Those of the `Loaded` model.
    """

    classes: tuple[str, ...]

    async def run(self, rows: Rows) -> Outputs:
        """Return the outputs of a batch."""

    async def close(self) -> None:
        """Unload it."""


StartReplica = Callable[[Version], Awaitable[Replica | None]]
"""Loads another replica; returns None if the version has one and there is no room for more."""


class ThreadReplica:
    """A model that runs in a dedicated thread."""

    def __init__(self, model: Loaded) -> None:
        self.classes = model.classes
        self._model = model
        self._thread = ThreadPoolExecutor(1, thread_name_prefix="vgd-model")

    @classmethod
    async def start(cls, registry: Registry, version: Version) -> Replica:
        """Load a version without blocking the event loop."""
        recipe, features = version.recipe, version.signature.features
        return cls(await asyncio.to_thread(lambda: load(registry.read(version), recipe, features)))

    async def run(self, rows: Rows) -> Outputs:
        return await asyncio.get_running_loop().run_in_executor(self._thread, self._model, rows)

    async def close(self) -> None:
        self._thread.shutdown(wait=False, cancel_futures=True)


class SharedReplica:
    """A `ThreadReplica` that serves all lanes of a loop, until the last one closes it."""

    _replica: Replica

    def __init__(self) -> None:
        self.classes: tuple[str, ...] = ()
        self._users = 0
        self._loading = asyncio.Lock()

    async def join(self, load: Callable[[], Awaitable[Replica]]) -> Replica:
        async with self._loading:
            if not self._users:
                self._replica = await load()
                self.classes = self._replica.classes
            self._users += 1
        return self

    async def run(self, rows: Rows) -> Outputs:
        return await self._replica.run(rows)

    async def close(self) -> None:
        self._users -= 1
        if not self._users:
            await self._replica.close()


class SandboxReplica:
    """A model in a confined worker, which may read its file and nothing else of the registry."""

    def __init__(self, place: ConfinedPlace, classes: tuple[str, ...]) -> None:
        self.classes = classes
        self._place = place

    @classmethod
    async def start(
        cls, sandboxes: Sandboxes, policy: Policy, registry: Registry, version: Version
    ) -> Replica:
        """Load a version under a policy; nothing of it runs in this process."""
        await asyncio.to_thread(registry.read, version)  # verifies the hash
        file = str(registry.file(version.sha256))
        recipe, features = msgspec.to_builtins(version.recipe), list(version.signature.features)
        modules = (
            ("numpy", "pandas", "skops.io") if version.recipe.kind == "sklearn" else ("numpy",)
        )
        place = sandboxes.open(
            policy, load_file, file, recipe, features, modules=modules, readable=(file,)
        )
        try:
            classes = await place.call(classes_of)  # the first call loads it
        except BaseException:
            await place.close()
            raise
        return cls(place, tuple(classes))

    async def run(self, rows: Rows) -> Outputs:
        outputs: Outputs = await self._place.call(run_model, rows)
        return outputs

    async def close(self) -> None:
        await self._place.close()


def load_file(file: str, recipe: dict[str, Any], features: list[str]) -> Loaded:
    """Load a model; called inside a sandbox."""
    return load(Path(file).read_bytes(), msgspec.convert(recipe, Recipe), tuple(features))


def classes_of(model: Loaded) -> list[str]:
    """Return a model's classes; called inside a sandbox."""
    return list(model.classes)


def run_model(model: Loaded, rows: Rows) -> Outputs:
    """Run a batch; called inside a sandbox."""
    return model(rows)
