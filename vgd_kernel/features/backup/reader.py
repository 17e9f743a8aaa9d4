"""Reads a backup archive sequentially, and validates it as untrusted input."""

import contextlib
import json
import tarfile
import time
import zlib
from collections.abc import Callable, Iterator
from importlib.metadata import version
from pathlib import Path, PurePath, PureWindowsPath
from typing import IO, Any

from pydantic import ValidationError

from vgd_kernel.features.backup.compression import BLOCK_BYTES, Decompressor
from vgd_kernel.features.backup.encryption import MAGIC, Decryptor
from vgd_kernel.features.backup.manifest import (
    END,
    FORMAT,
    MANIFEST,
    BackupError,
    Manifest,
    OnProgress,
    Summary,
    no_progress,
)
from vgd_kernel.services.store.migrations import MIGRATIONS
from vgd_kernel.system.paths import is_plain_name

MAX_MANIFEST_BYTES = 8 * 1024 * 1024
"""The manifest of a hub with 10,000 users is 3 MB."""

_GZIP = b"\x1f\x8b"
_DAMAGE = (EOFError, OSError, ValueError, tarfile.TarError, zlib.error)


class Archive:
    """An open archive. Every method raises `BackupError` if the archive is invalid."""

    def __init__(
        self,
        path: Path,
        file: IO[bytes],
        passphrase: Callable[[], str],
        on_progress: OnProgress,
        cleanup: contextlib.ExitStack,
    ) -> None:
        """Read the manifest; see `open_archive`."""
        self.path = path
        self._on_progress = on_progress
        self._files = self._done = 0
        begin = file.read(len(MAGIC))
        file.seek(0)
        if begin != MAGIC and not begin.startswith(_GZIP):
            raise self._foreign()
        phrase = passphrase() if begin == MAGIC else None
        self._began_s = time.monotonic()
        with self._guarded():
            source: Any = file if phrase is None else Decryptor(file, phrase)
            plain: Any = Decompressor(source)  # it has all that tarfile needs to read
            self._plain: Decompressor = plain
            cleanup.callback(self._plain.close)
            try:
                self._tar = tarfile.TarFile(fileobj=plain)
            except tarfile.ReadError:
                self._read_to_the_end()
                raise self._foreign() from None
            first = self._tar.next()
        if first is None or first.name != MANIFEST or not 0 < first.size <= MAX_MANIFEST_BYTES:
            raise self._foreign()
        self.manifest = self._read_manifest(first)

    def members(self) -> Iterator[tuple[str, PurePath, tarfile.TarInfo]]:
        """Yield each file, folder and link with its part's name and its path in the part.

        The archive is verified only once the iterator is exhausted.
        """
        parts = {part.name for part in self.manifest.parts}
        while True:
            with self._guarded():
                member = self._tar.next()
            if member is None:
                raise self._damaged("it is truncated")
            if member.name == END:
                break
            part, *below = member.name.split("/")
            if part not in parts or not all(map(is_plain_name, below)):
                raise BackupError(
                    f"{self.path} contains the path {member.name!r}, which points outside its "
                    "folders. It was not created by `vgd backup`. Do not use it."
                )
            is_file = member.isreg() and not member.issparse()
            if not (member.isdir() or (below and (is_file or member.issym()))):
                raise self._damaged(f"{member.name!r} is not a file, folder or symbolic link")
            self._files += member.isreg()
            yield part, PurePath(*below), member
        with self._guarded():
            is_complete = member.size < 100 and self._json(member) == {"files": self._files}
            self._read_to_the_end()
        if not is_complete:
            raise self._damaged("files were added or removed")

    def blocks(self, member: tarfile.TarInfo) -> Iterator[bytes]:
        """Yield the content of the file that `members` gave last."""
        for start in range(0, member.size, BLOCK_BYTES):
            with self._guarded():
                block = self._plain.read(min(BLOCK_BYTES, member.size - start))
                if not block:
                    raise EOFError
            self._done += len(block)
            self._on_progress(self._done, max(self._done, self.manifest.size_bytes))
            yield block

    def summary(self, warnings: tuple[str, ...] = ()) -> Summary:
        seconds = time.monotonic() - self._began_s
        return Summary(self.path, self.manifest, self._files, self._done, seconds, warnings)

    def _read_to_the_end(self) -> None:
        """Read on, so that gzip verifies its trailing checksum."""
        while self._plain.read(BLOCK_BYTES):
            pass

    def _json(self, member: tarfile.TarInfo) -> Any:
        return json.loads(self._plain.read(member.size)) if member.isreg() else None

    def _read_manifest(self, member: tarfile.TarInfo) -> Manifest:
        with self._guarded():
            fields = self._json(member)
        if not isinstance(fields, dict):
            raise self._foreign()
        for name, most in (("format", FORMAT), ("store_version", len(MIGRATIONS))):
            if isinstance(fields.get(name), int) and fields[name] > most:
                raise BackupError(
                    f"{self.path} was created by a newer VisualGridDev ({fields.get('release')}, "
                    f"{name.replace('_', ' ')} {fields[name]}). The highest supported is {most} "
                    f"in this version ({version('visualgriddev')}). Upgrade, then restore it."
                )
        try:
            manifest = Manifest.model_validate(fields)
        except ValidationError as error:
            field = ".".join(map(str, error.errors()[0]["loc"]))
            raise self._damaged(f"its manifest has no valid {field}") from None
        names = [part.name for part in manifest.parts]
        paths = [PurePath(part.path) for part in manifest.parts]
        if paths and all(not p.is_absolute() and PureWindowsPath(str(p)).root for p in paths):
            raise BackupError(
                f"{self.path} has the paths of another operating system, so restore it on the kind "
                "of system that created it."
            )
        is_plain = all(path.is_absolute() and ".." not in path.parts for path in paths)
        if "files" not in names or len(set(names)) < len(names) or not is_plain:
            raise self._damaged("its manifest lists invalid parts")
        return manifest

    @contextlib.contextmanager
    def _guarded(self) -> Iterator[None]:
        try:
            yield
        except EOFError:
            raise self._damaged("it is truncated") from None
        except (*_DAMAGE, RecursionError) as error:
            raise self._damaged(str(error)) from None

    def _damaged(self, reason: str) -> BackupError:
        return BackupError(
            f"{self.path} is corrupt ({reason}). Copy it again, or use an older archive. Nothing "
            "was changed."
        )

    def _foreign(self) -> BackupError:
        return BackupError(
            f"{self.path} is not a VisualGridDev backup. Specify a NAME.vgd.tar.gz file created "
            "by `vgd backup`."
        )


@contextlib.contextmanager
def open_archive(
    path: Path, passphrase: Callable[[], str], on_progress: OnProgress = no_progress
) -> Iterator[Archive]:
    """Open an archive.

    Args:
        passphrase: Called only if the archive is encrypted.
        on_progress: The progress callback; an exception from it cancels the operation.

    Raises:
        BackupError: The file is missing, invalid or too new, or the passphrase is wrong.
    """
    try:
        file = path.open("rb")
    except OSError as error:
        raise BackupError(
            f"Cannot read {path}: {error.strerror}. Check the path. Only the owner can read a "
            "backup."
        ) from None
    with file, contextlib.ExitStack() as cleanup:
        yield Archive(path, file, passphrase, on_progress, cleanup)


def check_archive(archive: Archive) -> Summary:
    """Verify an archive without writing anything; raise `BackupError` if it is corrupt."""
    for _, _, member in archive.members():
        if member.isreg():
            for _ in archive.blocks(member):
                pass
    return archive.summary()
