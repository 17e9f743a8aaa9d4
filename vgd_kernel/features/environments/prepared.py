"""Builds a flow's Python environment on this machine, and opens it for a run.

The input is a *bundle*: locked packages and file hashes. A worker builds one bundle at a time.
"""

import asyncio
import hashlib
import json
import logging
import os
import sys
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from vgd_kernel.features.environments.bundles import Bundle, needs_packages
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.uv import PackageError, has_uv
from vgd_kernel.features.environments.wheels import install, missing_wheels, unpack
from vgd_kernel.system.files import atomic_writer, locked_folder, sync_folder, write_atomic
from vgd_kernel.system.live_files import SIDE_FILES, file_digest
from vgd_kernel.system.tasks import TaskSet
from vgd_kernel.toolkit.python.environment import Entries, Installation

_PLACED = ".vgd-files.json"


class Prepared:
    """A bundle's folders in the cache. Methods raise `PackageError`, and all but `build` block.

    Attributes:
        packages: The folder of its packages, which equal locks share; None if none are needed.
        files: The folder of its modules and files; None if it has none.
    """

    def __init__(self, cache: Cache, digest: str, with_packages: bool = True) -> None:
        """Read a cached bundle, and check that this machine allows and can run its packages."""
        self._cache, self.digest, self.bundle = cache, digest, Bundle.load(cache, digest)
        self.files = cache.entry("files", digest) if self.bundle.files else None
        self.packages: Path | None = None
        if with_packages and (selected := self.bundle.lock.select()):
            self.bundle.lock.check_allowed(cache.settings.package_allow)
            key = [sys.implementation.cache_tag, *(wheel.sha256 for wheel in selected.values())]
            self.packages = cache.entry("packages", hashlib.sha256(str(key).encode()).hexdigest())
        for folder in self._folders:
            cache.touch(folder)

    @property
    def _folders(self) -> list[Path]:
        return [folder for folder in (self.files, self.packages) if folder]

    @property
    def is_built(self) -> bool:
        """Whether a run can use it."""
        return all(map(Path.is_dir, self._folders))

    def missing(self, *, from_index: bool = False) -> list[str]:
        """Return the hashes of the files that `build` still needs in the cache."""
        digests = []
        if self.files and not self.files.is_dir():
            digests += [each for each in {*self.bundle.files.values()} if not self._cache.has(each)]
        if self.packages and not self.packages.is_dir():
            digests += [] if from_index else missing_wheels(self.bundle.lock, self._cache)
        return digests

    async def build(self, *, from_index: bool = False) -> None:
        """Build the missing folders; each one appears atomically."""
        if self.is_built:
            return
        with self._cache.workspace() as work:
            if self.files and not self.files.is_dir():
                await asyncio.to_thread(self._write_files, work / "files", self.files)
            if self.packages and not self.packages.is_dir():
                where = ("--python", sys.executable, "--target", str(work / "packages"))
                lock = self.bundle.lock
                if from_index or has_uv():
                    await install(
                        lock, self._cache, *where, "--compile-bytecode", from_index=from_index
                    )
                else:
                    await asyncio.to_thread(unpack, lock, self._cache, work / "packages")
                await asyncio.to_thread(_publish, work / "packages", self.packages)

    def _write_files(self, folder: Path, target: Path) -> None:
        for name, digest in self.bundle.files.items():
            _copy(self._cache.blob(digest), folder / name)
        _publish(folder, target)

    def require_built(self) -> None:
        """Raise unless a run can use it."""
        if not self.is_built:
            raise PackageError("The flow's Python environment is not cached. Restart the flow.")

    def open(self) -> Installation:
        """Open it for a run, which protects it from cleanup until the run releases it."""
        with ExitStack() as stack:
            stack.enter_context(self._cache.using(self._cache.blob(self.digest), *self._folders))
            self.require_built()
            paths = self.packages.iterdir() if self.packages else ()
            names = frozenset(filter(str.isidentifier, (p.name.partition(".")[0] for p in paths)))
            folders = str(self.packages or ""), str(self.files or "")
            return Installation(*folders, names, release=stack.pop_all().close)

    def changed_in(self, folder: Path) -> list[str]:
        """Return the listed files, other than modules, whose content in a folder is different."""
        files = self.bundle.files.items() if self.bundle.has_data else ()
        return [n for n, digest in files if not n.endswith(".py") and _digest(folder / n) != digest]

    def place(self, folder: Path) -> None:
        """Update a working folder's files, except those that the new revision does not change."""
        before: dict[str, str] = {}
        try:
            with locked_folder(folder):
                with suppress(OSError, ValueError):
                    before = json.loads((folder / _PLACED).read_bytes())
                for name in before.keys() - self.bundle.files.keys():
                    if _digest(folder / name) == before[name]:
                        (folder / name).unlink()
                for name, digest in self.bundle.files.items():
                    if self.files and (before.get(name) != digest or not (folder / name).exists()):
                        # SQLite would apply the log of the old database to the new one
                        for side in {name + end for end in SIDE_FILES} - self.bundle.files.keys():
                            if os.path.isfile(folder / side):  # noqa: PTH113 - may be too long
                                (folder / side).unlink(missing_ok=True)
                        _copy(self.files / name, folder / name)
                if before != self.bundle.files:
                    write_atomic(folder / _PLACED, json.dumps(self.bundle.files).encode())
        except OSError as error:
            raise PackageError(
                f"The flow's files cannot be written: {error}. Start the worker in a writable "
                "folder with free space."
            ) from None


@dataclass(frozen=True, slots=True)
class FixedEnvironment:
    """The `PythonEnvironments` of a run whose bundle was built beforehand."""

    cache: Cache
    digest: str

    async def open(self, entries: Entries, note: Callable[[str], None]) -> Installation:
        arguments = self.cache, self.digest, needs_packages(entries)
        return await asyncio.to_thread(lambda: Prepared(*arguments).open())


def _digest(file: Path) -> str:
    return file_digest(file) if file.is_file() else ""


def _copy(source: Path, target: Path) -> None:
    data = source.read_bytes()
    target.parent.mkdir(parents=True, exist_ok=True)
    with atomic_writer(target, mode=0o755 if data[:2] == b"#!" else None, preserve=False) as file:
        file.write(data)


def _publish(folder: Path, target: Path) -> None:
    for path in (*folder.rglob("*"), folder):
        sync_folder(path)  # also files: devices lose power, and an entry is never checked again
    try:
        folder.rename(target)
    except OSError:
        if not target.is_dir():  # otherwise, another process has built the same
            raise
    sync_folder(target.parent)


POLL_S = 5.0

logger = logging.getLogger(__name__)


class Builds:
    """Builds one bundle at a time on a worker.

    A build outlasts a request and a lost link, so the server polls until it has finished.
    """

    def __init__(self, cache: Cache, tasks: TaskSet) -> None:
        self._cache, self._tasks, self._lock = cache, tasks, asyncio.Lock()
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
            async with self._lock:
                await prepared.build(from_index=from_index)
        except PackageError as error:
            if from_index:
                logger.warning("Getting packages from the server instead of the index: %s", error)
                self._not_in_index.add(prepared.digest)
            else:
                errors.append(error)
