"""Builds the Python environments of notebook runs and jobs, which have no revision.

Each account stores one lock for each list of requirements. Creating that lock needs consent, and
its existence records that consent.
"""

import asyncio
import hashlib
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import msgspec

from vgd_kernel.features.environments.bundles import Bundle, requirements_of
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.index import download, resolve
from vgd_kernel.features.environments.locks import Lock
from vgd_kernel.features.environments.prepared import Prepared
from vgd_kernel.features.environments.transfer import Note
from vgd_kernel.features.environments.uv import PackageError
from vgd_kernel.system.files import write_private
from vgd_kernel.toolkit.python.environment import Entries, Installation


@dataclass(frozen=True, slots=True)
class LocalEnvironments:
    """Implements `PythonEnvironments` with this machine's index."""

    cache: Cache

    def _file(self, requirements: tuple[str, ...], suffix: str = ".json") -> Path:
        name = hashlib.sha256("\n".join(requirements).encode()).hexdigest()[:32]
        return self.cache.folder.with_name("python-locks") / f"{name}{suffix}"

    def stored(self, requirements: tuple[str, ...]) -> Lock | None:
        """Return the account's lock for some requirements."""
        try:
            return msgspec.json.decode(self._file(requirements).read_bytes(), type=Lock)
        except FileNotFoundError:
            return None
        except (OSError, msgspec.DecodeError) as error:
            raise PackageError(
                f"The lock {self._file(requirements)} cannot be read: {error}. Create a new one "
                "with `vgd packages install FILE --upgrade`."
            ) from None

    def upgraded_s(self, requirements: tuple[str, ...]) -> float:
        """Return when the user last asked for newer versions; 0 if never."""
        with suppress(OSError):
            return self._file(requirements, ".upgraded").stat().st_mtime
        return 0.0

    async def lock(
        self, entries: Entries, note: Note, *, has_consent: bool = False, upgrade: bool = False
    ) -> Lock:
        """Return the lock of a flow, creating it if that is allowed."""
        if not (requirements := requirements_of(entries)):
            return Lock()
        if not upgrade and (lock := self.stored(requirements)):
            return lock
        if not (has_consent or self.cache.settings.bring_packages):
            raise PackageError(
                f"The flow declares Python packages ({', '.join(requirements)}), and installing "
                "them needs your consent. Run `vgd packages install FILE` or "
                "flow.install_packages(), or create its job with --bring-packages."
            )
        note(f"locking {', '.join(requirements)}")
        lock = await resolve(requirements, self.cache)
        lock.check_allowed(self.cache.settings.package_allow)
        self._file(requirements).parent.mkdir(mode=0o700, exist_ok=True)
        write_private(self._file(requirements), msgspec.json.encode(lock))
        if upgrade:
            self._file(requirements, ".upgraded").touch()
        return lock

    async def build(self, lock: Lock, note: Note) -> Prepared:
        """Build the environment of a lock, unless it is cached."""
        cache = self.cache
        prepared = await asyncio.to_thread(lambda: Prepared(cache, Bundle(lock).save(cache)))
        if not prepared.is_built:
            for digest in await asyncio.to_thread(prepared.missing):
                note(f"downloading {lock.wheels[digest].file}")
                await download(lock.wheels[digest], cache)
            note("installing packages")
            await prepared.build()
            await asyncio.to_thread(cache.clean)
        return prepared

    async def install(self, entries: Entries, note: Note, *, upgrade: bool) -> dict[str, str]:
        """Lock and build with the user's consent, and return the versions."""
        if not requirements_of(entries):
            raise PackageError("The flow declares no packages. Add a python environment node.")
        lock = await self.lock(entries, note, has_consent=True, upgrade=upgrade)
        await self.build(lock, note)
        return {package.name: package.version for package in lock.applicable()}

    async def open(self, entries: Entries, note: Note) -> Installation:
        prepared = await self.build(await self.lock(entries, note), note)
        return await asyncio.to_thread(prepared.open)
