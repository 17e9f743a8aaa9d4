"""The cache of wheels, files and environments that an account's processes share. Blocks.

    python-cache/
        blobs/SHA256        wheels, manifests and the files of flows, each verified on arrival
        packages/KEY/       installed packages
        files/DIGEST/       the modules and files of a bundle
        work/               what is being received or built
        users/              a locked file for each running flow, which lists what it uses

An entry appears in one step and never changes. Its modification time is its last use.
"""

import hashlib
import os
import re
import shutil
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Self

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.environments.settings import EnvironmentSettings
from vgd_kernel.features.environments.uv import PackageError
from vgd_kernel.settings import Settings, secrets_folder
from vgd_kernel.system.files import (
    delete_locked,
    exclude_from_backups,
    lock_file,
    locked,
    write_private,
)
from vgd_kernel.system.live_files import file_digest

DAY_S = 86400


@dataclass(frozen=True, slots=True)
class Cache:
    folder: Path
    settings: EnvironmentSettings

    @classmethod
    def of(cls, settings: Settings) -> Self:
        """Return the account's cache; nothing is created yet."""
        return cls(secrets_folder(settings).parent / "python-cache", settings[EnvironmentSettings])

    def entry(self, kind: str, digest: str) -> Path:
        """Return the path of an entry, which may not exist."""
        if not re.fullmatch(r"[0-9a-f]{64}", digest):
            raise PackageError(f"{digest!r} is not a SHA-256 hash.")
        if not (self.folder / kind).is_dir():
            self.folder.mkdir(parents=True, exist_ok=True, mode=0o700)
            exclude_from_backups(self.folder)
            (self.folder / kind).mkdir(mode=0o700, exist_ok=True)
        return self.folder / kind / digest

    def blob(self, digest: str) -> Path:
        """Return the path of the file with a hash, which may not exist."""
        return self.entry("blobs", digest)

    def touch(self, entry: Path) -> None:
        """Record the use of an entry, if it exists."""
        with suppress(OSError):
            os.utime(entry)

    def has(self, digest: str) -> bool:
        """Return whether a file is here and undamaged."""
        with suppress(FileNotFoundError):
            self.touch(self.blob(digest))
            return file_digest(self.blob(digest)) == digest
        return False

    def put(self, data: bytes) -> str:
        """Store a file and return its hash."""
        digest = hashlib.sha256(data).hexdigest()
        if not self.has(digest):
            write_private(self.blob(digest), data)
        return digest

    def adopt(self, file: Path, expected: str, name: str) -> str:
        """Move a file in and return its hash; delete it if it does not have the expected one."""
        digest = file_digest(file)
        if expected not in ("", digest):
            file.unlink()
            raise PackageError(
                f"{name} does not match its locked SHA-256 hash, so it was not used. Restore the "
                "original file, or lock again (`vgd packages install FILE --upgrade`)."
            )
        file.replace(self.blob(digest))
        return digest

    def receive(self, digest: str, size: int, offset: int, data: bytes) -> int:
        """Append a chunk to a partial file if it is the next one; return the bytes received."""
        received = self.entry("work", digest)
        with locked(self.folder / "lock"):
            if not received.exists() and self.has(digest):
                return size
            with received.open("ab") as file:
                if file.tell() == offset:
                    file.write(data)
                count = file.tell()
            if count >= size:
                self.adopt(received, digest, "A received file")
            return count

    @contextmanager
    def workspace(self) -> Iterator[Path]:
        """Yield a temporary folder on the cache's file system."""
        try:
            with tempfile.TemporaryDirectory(dir=self.entry("work", "0" * 64).parent) as folder:
                yield Path(folder)
        except OSError as error:
            raise PackageError(
                f"Cannot build in {self.folder}: {error}. Check its permissions and free space."
            ) from None

    @contextmanager
    def using(self, *entries: Path) -> Iterator[None]:
        """Protect entries from `clean` until the block or the process ends."""
        record = self.entry("users", os.urandom(32).hex())
        with locked(self.folder / "lock"):
            file = record.open("wb", buffering=0)
            lock_file(file)
        try:
            with suppress(OSError):  # a flow starts on a full disk too; `clean` then waits
                file.write(" ".join(entry.name for entry in entries).encode())
            yield
        finally:
            for entry in entries:
                self.touch(entry)
            delete_locked(record, file)

    def clean(self, keep_days: float | None = None) -> int:
        """Delete what has not been used for some days, and return the number of environments."""
        if not self.folder.is_dir():
            return 0
        days = self.settings.package_keep_days if keep_days is None else keep_days
        count, now_s = 0, time.time()
        with self.workspace() as trash, locked(self.folder / "lock"):
            used: set[str] = set()
            for record in self.folder.glob("users/*"):
                with suppress(FileNotFoundError), record.open(encoding="ascii") as file:
                    names = file.read().split()
                    used.update(names)  # also by a process that has died, and may be restarted
                    if lock_file(file):
                        delete_locked(record, file)
                    elif not names:
                        return 0
            for kind in ("packages", "files", "blobs", "work"):
                limit_s = DAY_S * (max(days, 1) if kind == "work" else days)
                for entry in self.folder.glob(f"{kind}/*"):
                    with suppress(FileNotFoundError):
                        if entry.name in used:
                            os.utime(entry)
                        elif now_s - entry.stat().st_mtime > limit_s:
                            shutil.move(entry, trash / f"{kind}-{entry.name}")
                            count += kind == "packages"
        return count
