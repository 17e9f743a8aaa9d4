"""Locks a revision's Python environment at deploy time, stores it, and supplies it to workers."""

import asyncio
from collections.abc import Callable
from pathlib import Path

from vgd_kernel.engine.execution.sandbox_guard import PolicyGuard
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.store.deployments import Revision
from vgd_kernel.features.environments.bundles import (
    Bundle,
    collect,
    needs_packages,
    requirements_of,
)
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.index import resolve
from vgd_kernel.features.environments.local import LocalEnvironments
from vgd_kernel.features.environments.locks import Lock
from vgd_kernel.features.environments.transfer import send_file, send_wheel
from vgd_kernel.features.environments.uv import PackageError
from vgd_kernel.services.store import Store
from vgd_kernel.system.sqlite import Database
from vgd_kernel.toolkit.python.environment import Entries


class BundleManager:
    """Moves bundles between the store, the cache and workers. The methods raise `PackageError`."""

    def __init__(self, store: Store, cache: Cache) -> None:
        self._store, self._cache = store, cache

    def _file(self, digest: str) -> Path:
        if not self._cache.has(digest):
            data = self._store[BundleTable].get(digest)
            if data is None or self._cache.put(data) != digest:
                raise PackageError("A file of the revision is damaged in the store. Deploy again.")
        return self._cache.blob(digest)

    def _load(self, digest: str) -> Bundle:
        self._file(digest)
        return Bundle.load(self._cache, digest)

    async def lock(
        self, flow: Entries, last: Revision | None, *, has_consent: bool, is_guest: bool
    ) -> Lock:
        """Return the lock for a new revision; unchanged requirements keep their versions."""
        if not (requirements := requirements_of(flow)):
            return Lock()
        is_same = bool(last and last.origin.bundle and requirements_of(last.flow) == requirements)
        if not self._cache.settings.bring_packages and not (is_same if is_guest else has_consent):
            raise PackageError(
                f"The flow declares Python packages ({', '.join(requirements)}), and installing "
                f"them needs the owner's consent. {'Ask the owner to d' if is_guest else 'D'}eploy "
                'with --bring-packages (bring_packages=True in Python, "Install packages" in the '
                "Deploy dialog)."
            )
        local = LocalEnvironments(self._cache)
        if last and is_same and local.upgraded_s(requirements) < last.created:
            return (await asyncio.to_thread(self._load, last.origin.bundle)).lock
        lock = local.stored(requirements) or await resolve(requirements, self._cache)
        lock.check_allowed(self._cache.settings.package_allow)
        return lock

    def keep(self, draft: Revision, lock: Lock | None, guard: PolicyGuard) -> str:
        """Store a revision's bundle and return its hash. Without a lock, reuse its existing one."""
        digest = draft.origin.bundle
        if lock is not None:
            digest = collect(draft.flow, guard.folder, lock, self._cache, guard.refusal)
        for each in {digest, *self._load(digest).files.values()}:
            self._store[BundleTable].put(draft.deployment, each, self._file(each).read_bytes())
        return digest

    async def supply(
        self, link: Link, digest: str, part: Entries, note: Callable[[str], None]
    ) -> None:
        """Have a worker build a partition's Python environment; ``note`` gets the progress."""
        order = {"digest": digest, "packages": needs_packages(part), "is_local": link.card.embedded}
        while not (answer := await link.request("environment", **order)).get("done"):
            if "missing" not in answer:
                note("installing")
                continue
            bundle = await asyncio.to_thread(self._load, digest)
            names = {digest: "the lock"} | {each: name for name, each in bundle.files.items()}
            for each in answer["missing"]:
                if each in names:
                    file = await asyncio.to_thread(self._file, each)
                    await send_file(link, file, each, note, names[each])
                else:
                    await send_wheel(link, bundle.lock, each, self._cache, note)


# The table of revisions' locks, modules and files, so that backups and all servers have them.

CHUNK_BYTES = 256 << 10
"""Several servers replicate each transaction as one request of limited size."""


class BundleTable:
    """Files by their hashes. A file's first chunk is written last, and marks it as complete."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def _owners(self, digest: str) -> list[str]:
        query = "SELECT deployment FROM bundle_file WHERE digest = ? AND start = 0"
        return [name for (name,) in self._database.read(query, (digest,))]

    def put(self, deployment: str, digest: str, data: bytes) -> None:
        """Keep a file until a deployment is removed."""
        if deployment in self._owners(digest):
            return
        for start in reversed(range(0, len(data) or 1, CHUNK_BYTES)):
            row = digest, deployment, start, data[start : start + CHUNK_BYTES]
            with self._database.transaction() as connection:
                connection.execute("INSERT OR REPLACE INTO bundle_file VALUES (?, ?, ?, ?)", row)

    def get(self, digest: str) -> bytes | None:
        query = "SELECT data FROM bundle_file WHERE digest = ? AND deployment = ? ORDER BY start"
        for owner in self._owners(digest):
            return b"".join(data for (data,) in self._database.read(query, (digest, owner)))
        return None
