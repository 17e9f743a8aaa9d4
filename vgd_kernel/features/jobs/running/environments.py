"""Locks a job's Python dependencies on the server, and builds its environment where it runs.

A worker that lacks files answers with their hashes, and gets the order again with those files.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from pathlib import Path

from vgd_kernel.engine.execution.sandbox_guard import SandboxSite, guard_for
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.equipment import sandbox_site
from vgd_kernel.features.environments.bundles import Bundle, collect
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.index import download
from vgd_kernel.features.environments.local import LocalEnvironments
from vgd_kernel.features.environments.prepared import FixedEnvironment, Prepared
from vgd_kernel.features.environments.settings import EnvironmentSettings
from vgd_kernel.features.environments.uv import PackageError
from vgd_kernel.features.jobs.model import Progress
from vgd_kernel.features.jobs.running import OnProgress
from vgd_kernel.features.jobs.running.orders import Delivery, Order
from vgd_kernel.services.confinement.entries import asked_by
from vgd_kernel.settings import read_settings
from vgd_kernel.toolkit.python.environment import BUILDING, Entries
from vgd_kernel.toolkit.runtime.folders import FlowFolder
from vgd_kernel.toolkit.security.confinement import Policy


class JobEnvironment:
    """The server's side, for one run."""

    def __init__(
        self, cache: Cache, entries: Entries, progress: OnProgress, has_consent: bool
    ) -> None:
        self._cache, self._entries, self._progress = cache, entries, progress
        self._local, self._has_consent = LocalEnvironments(cache), has_consent

    def _note(self, text: str) -> None:
        self._progress(Progress(done=0, of=1, text=f"{BUILDING}: {text}"))

    async def build_here(self) -> str:
        """Build it on this machine, and return the path for `fixed_environment`."""
        lock = await self._local.lock(self._entries, self._note, has_consent=self._has_consent)
        return str(self._cache.blob((await self._local.build(lock, self._note)).digest))

    async def bundle(self, folder: Path, variables: Mapping[str, str]) -> str:
        """Return the hash of a bundle for a worker; the run's variables name its sandbox."""
        entries, settings = self._entries, read_settings(folder, variables)
        lock = await self._local.lock(entries, self._note, has_consent=self._has_consent)
        policy, site = asked_by(entries, settings.sandbox.policy("jobs")), sandbox_site(settings)
        guard = guard_for({Policy: policy, FlowFolder: RunFolder(folder), SandboxSite: site})
        return await asyncio.to_thread(collect, entries, folder, lock, self._cache, guard.refusal)

    async def deliver(self, order: Order, send: Callable[[Order], Awaitable[Delivery]]) -> Delivery:
        """Send an order until a worker has what it needs to run it."""
        cache, blobs = self._cache, dict[str, bytes]()
        bundle, missing = Bundle.load(cache, order.bundle), [order.bundle]
        known = {order.bundle, *bundle.files.values(), *bundle.lock.wheels}
        while True:
            for digest in missing:
                if digest in blobs or digest not in known:
                    raise PackageError("The worker asked for a file that it cannot need.")
                if wheel := bundle.lock.wheels.get(digest):
                    self._note(f"sending {wheel.file}")
                    await download(wheel, cache)
                blobs[digest] = await asyncio.to_thread(cache.blob(digest).read_bytes)
            delivery = await send(replace(order, blobs=tuple(blobs.values())))
            if not (missing := getattr(delivery, "missing", [])):
                return delivery


def build_on_worker(order: Order, folder: Path) -> tuple[str, list[str]]:
    """Build an order's bundle, and put its files in a folder. Blocks.

    Returns:
        The path for `fixed_environment`, and the hashes of the files that it needs first.
    """
    cache = Cache.of(read_settings(Path.cwd()))
    for data in order.blobs:
        cache.put(data)
    prepared = Prepared(cache, order.bundle)
    if not (missing := prepared.missing()):
        asyncio.run(prepared.build())
        prepared.place(folder)
    return str(cache.blob(order.bundle)), missing


def fixed_environment(bundle: Path) -> FixedEnvironment:
    """Return the service for the run's process; the machine's settings were applied before."""
    return FixedEnvironment(Cache(bundle.parents[1], EnvironmentSettings()), bundle.name)
