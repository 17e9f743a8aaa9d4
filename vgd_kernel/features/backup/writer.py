"""Writes a backup archive. Older archives are deleted only after the new one is complete."""

import contextlib
import io
import json
import os
import re
import sqlite3
import stat
import tarfile
import time
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import cache
from importlib.metadata import version
from pathlib import Path
from typing import IO, Any

from vgd_kernel.features.backup.compression import BLOCK_BYTES, Compressor
from vgd_kernel.features.backup.contents import Contents, Source
from vgd_kernel.features.backup.encryption import Encryptor, check_passphrase
from vgd_kernel.features.backup.file_walk import FileWalk
from vgd_kernel.features.backup.manifest import (
    END,
    MANIFEST,
    SEALED_SUFFIX,
    SUFFIX,
    BackupError,
    Manifest,
    OnProgress,
    Summary,
    no_progress,
)
from vgd_kernel.services.states.origin import name_of_state
from vgd_kernel.services.store.migrations import MIGRATIONS
from vgd_kernel.system import posix
from vgd_kernel.system.files import atomic_writer, locked, without_links
from vgd_kernel.system.live_files import SIDE_FILES, SQLITE_HEADER, database_copy

MAX_WARNINGS = 20


def write_backup(
    contents: Contents,
    to: Path,
    *,
    keep: int | None = None,
    passphrase: str | None = None,
    exclude: Collection[str] = (),
    on_progress: OnProgress = no_progress,
) -> Summary:
    """Write an archive that only this user can read.

    Args:
        contents: The data to back up.
        to: The destination folder, which is created if needed.
        keep: The number of recent archives of these contents to retain; None retains all.
        passphrase: Encrypts the archive.
        exclude: See `FileWalk`.
        on_progress: The progress callback; an exception from it cancels the backup.

    Raises:
        BackupError: The state cannot be read, or the archive cannot be written.
    """
    assert keep is None or keep >= 1, "the new archive always stays"
    if passphrase is not None:
        check_passphrase(passphrase)
    began_s, series = time.monotonic(), name_of_state(contents.folder).lstrip(".")
    try:
        with locked(to / f".{series}{SUFFIX}.part"):  # serializes backups of one folder
            for unfinished in _archives(to, series, ending=r"\.part"):
                unfinished.unlink()
            archive = _new_name(to, series, SUFFIX if passphrase is None else SEALED_SUFFIX)
            with _created(archive, passphrase) as tar:
                packer = _Packer(tar, contents, exclude, on_progress)
                manifest = packer.pack()
            older = [each for each in _archives(to, series) if each != archive]
            if keep:
                for each in older[: max(0, len(older) + 1 - keep)]:
                    each.unlink()
    except OSError as error:
        raise BackupError(
            f"Cannot write the backup to {to}: {error}. Check its permissions and free space, or "
            "choose another folder."
        ) from None
    warnings = packer.warnings[:MAX_WARNINGS]
    if more := packer.warnings[MAX_WARNINGS:]:
        warnings.append(f"{len(more):,} more items were skipped or changed while being read.")
    seconds = time.monotonic() - began_s
    return Summary(archive, manifest, packer.files, packer.done, seconds, tuple(warnings))


def _archives(folder: Path, series: str, *, ending: str = "") -> list[Path]:
    """Return the archives of a series, oldest first."""
    name = re.compile(rf"{re.escape(series)}-(\d{{8}}T\d{{6}}Z)\.vgd\.tar\.gz(\.age)?{ending}")
    return sorted(each for each in folder.iterdir() if name.fullmatch(each.name))


def _new_name(folder: Path, series: str, suffix: str) -> Path:
    moment_s = time.time()
    while True:
        stem = f"{series}-{datetime.fromtimestamp(moment_s, UTC):%Y%m%dT%H%M%SZ}"
        if not any(each.name.startswith(stem) for each in _archives(folder, series)):
            return folder / f"{stem}{suffix}"
        moment_s += 1


@contextlib.contextmanager
def _created(archive: Path, passphrase: str | None) -> Iterator[tarfile.TarFile]:
    draft_name = f"{archive.name}.part"
    with atomic_writer(archive, mode=0o600, preserve=False, draft_name=draft_name) as file:
        sealer = None if passphrase is None else Encryptor(file, passphrase)
        sink: Any = sealer or file
        packed: Any = Compressor(sink)
        with contextlib.closing(packed):
            with tarfile.TarFile(fileobj=packed, mode="w", copybufsize=BLOCK_BYTES) as tar:
                yield tar
            packed.finish()
        if sealer is not None:
            sealer.finish()


# Consistent copies of files that are being written.
#
# Closing a file releases all of the process's POSIX locks on it, including SQLite's. A backup
# therefore runs in a separate process, never in one that has the stores open.

SMALL_BYTES = 8 * 1024 * 1024
"""A file up to this size is read into memory, and reread if it changed meanwhile."""

TRIES = 5


@dataclass(slots=True)
class FileSnapshot:
    """The content of one file, for the archive.

    Attributes:
        data: Has at least ``size_bytes`` bytes, unless the file shrinks.
        status: The file's owner, mode and modification time.
        is_database: Whether SQLite made the copy.
        is_torn: Whether the file changed during the read; set when the ``with`` block exits.
    """

    data: IO[bytes]
    size_bytes: int
    status: os.stat_result
    is_database: bool = False
    is_torn: bool = False


@contextlib.contextmanager
def snapshot(path: Path) -> Iterator[FileSnapshot]:
    """Yield a consistent copy of a regular file.

    Raises:
        OSError: It cannot be read, or has become a link.
        sqlite3.Error: It is a database that is damaged, or stays locked.
    """
    with _open(path) as file:
        status = os.fstat(file.fileno())
        is_database = file.read(len(SQLITE_HEADER)) == SQLITE_HEADER
    with _database_snapshot(path, status) if is_database else raw_snapshot(path) as content:
        yield content


@contextlib.contextmanager
def raw_snapshot(path: Path) -> Iterator[FileSnapshot]:
    """Yield the raw bytes of a regular file, even if it is a database."""
    with _open(path) as file:
        for _ in range(TRIES):
            status = os.fstat(file.fileno())
            if status.st_size > SMALL_BYTES:
                content = FileSnapshot(file, status.st_size, status)
                file.seek(0)
                yield content
                content.is_torn = _has_changed(file, status)
                return
            file.seek(0)
            data = file.read(status.st_size)
            if not (is_torn := _has_changed(file, status)):
                break
        yield FileSnapshot(io.BytesIO(data), len(data), status, is_torn=is_torn)


@contextlib.contextmanager
def _database_snapshot(path: Path, status: os.stat_result) -> Iterator[FileSnapshot]:
    with database_copy(path) as copy:
        if not os.path.samestat(status, path.lstat()):
            raise sqlite3.OperationalError("it was replaced by another file")
        with copy.open("rb") as file:
            yield FileSnapshot(file, copy.stat().st_size, status, is_database=True)


def _open(path: Path) -> IO[bytes]:
    """Open without following a link, and without waiting for a pipe that has taken its place."""
    return open(path, "rb", opener=without_links)


def _has_changed(file: IO[bytes], before: os.stat_result) -> bool:
    now = os.fstat(file.fileno())
    return (now.st_mtime_ns, now.st_size) != (before.st_mtime_ns, before.st_size)


class _Packer:
    def __init__(
        self,
        tar: tarfile.TarFile,
        contents: Contents,
        exclude: Collection[str],
        on_progress: OnProgress,
    ) -> None:
        self.files = self.done = 0
        self.warnings = list(contents.warnings)
        self._tar, self._contents, self._exclude, self._on_progress = (
            tar,
            contents,
            exclude,
            on_progress,
        )
        self._expected = 0
        self._databases: set[str] = set()
        self._data: IO[bytes] = io.BytesIO()

    def pack(self) -> Manifest:
        contents = self._contents
        self._measure()
        manifest = Manifest(
            release=version("visualgriddev"),
            store_version=len(MIGRATIONS),
            kind=contents.kind,
            name=contents.name,
            created=time.time(),
            size_bytes=self._expected,
            state_dir=contents.state_dir,
            parts=tuple(source.part for source in contents.sources),
        )
        self._add_json(MANIFEST, manifest.model_dump())
        walk = FileWalk(contents.sources, self._exclude, self._unreadable)
        for source in contents.sources:
            for below, path in walk.entries(source):
                self._add(source, f"{source.part.name}/{below}".rstrip("/"), path, is_top=not below)
        self._add_json(END, {"files": self.files})
        return manifest

    def read(self, size: int = 0, /) -> bytes:
        """Return the next bytes of the current file, padded with zeros if it shrank."""
        self.done += size
        self._on_progress(self.done, max(self.done, self._expected))
        return self._data.read(size).ljust(size, b"\0")

    def _measure(self) -> None:
        walk = FileWalk(self._contents.sources, self._exclude, lambda *_: None)
        for source in self._contents.sources:
            for _, path in walk.entries(source):
                with contextlib.suppress(OSError):
                    status = path.lstat()
                    if stat.S_ISREG(status.st_mode):
                        self._expected += status.st_size
                self._on_progress(0, self._expected)

    def _add(self, source: Source, name: str, path: Path, *, is_top: bool) -> None:
        if any(name.removesuffix(ending) in self._databases for ending in SIDE_FILES):
            return
        with contextlib.ExitStack() as opened:
            try:
                status = path.stat() if is_top else path.lstat()
                link = str(path.readlink()) if stat.S_ISLNK(status.st_mode) else ""
                is_file = stat.S_ISREG(status.st_mode)
                content = self._open(source, path, opened) if is_file else None
            except FileNotFoundError:
                return
            except (OSError, sqlite3.Error) as error:
                self._unreadable(source, path, error)
                return
            member = _member(name, status if content is None else content.status)
            if content is None:
                member.type, member.linkname = tarfile.SYMTYPE if link else tarfile.DIRTYPE, link
                if link or stat.S_ISDIR(status.st_mode):  # not sockets, pipes and devices
                    self._tar.addfile(member)
                return
            member.size, self._data = content.size_bytes, content.data
            self._tar.addfile(member, self)
        self.files += 1
        if content.is_database:
            self._databases.add(name)
        if content.is_torn and path.suffix not in (".jsonl", ".log") and path.name != "log.txt":
            self.warnings.append(f"{path} changed while being read; its copy may be unusable.")

    def _open(self, source: Source, path: Path, opened: contextlib.ExitStack) -> FileSnapshot:
        try:
            return opened.enter_context(snapshot(path))
        except sqlite3.Error as error:
            if self._is_needed(source):
                raise
            self.warnings.append(
                f"SQLite cannot back up {path} ({error}), so it was copied as a plain file."
            )
            return opened.enter_context(raw_snapshot(path))

    def _is_needed(self, source: Source) -> bool:
        """Return whether a read error in a part is fatal. One space never fails a hub backup."""
        return source.part.role in ("state", "account") and self._contents.kind != "hub"

    def _unreadable(self, source: Source, path: Path, error: Exception) -> None:
        reason = getattr(error, "strerror", None) or error
        if self._is_needed(source) or path == Path(source.part.path):
            raise BackupError(
                f"Cannot read {path}: {reason}. Run this as the account that owns it. No backup "
                "was written."
            )
        self.warnings.append(f"{path} was skipped: {reason}.")

    def _add_json(self, name: str, fields: dict[str, Any]) -> None:
        data, member = json.dumps(fields, indent=1).encode(), tarfile.TarInfo(name)
        member.size, member.mode, member.mtime = len(data), 0o600, int(time.time())
        self._tar.addfile(member, io.BytesIO(data))


def _member(name: str, status: os.stat_result) -> tarfile.TarInfo:
    member = tarfile.TarInfo(name)
    member.mode, member.mtime = status.st_mode & 0o777, int(status.st_mtime)
    member.uid, member.gid = status.st_uid, status.st_gid
    member.uname, member.gname = _names(status.st_uid, status.st_gid)
    return member


@cache
def _names(user: int, group: int) -> tuple[str, str]:
    """Return the user and group names, because numeric IDs differ between machines."""
    names = ["", ""]
    with contextlib.suppress(AttributeError, KeyError):  # Windows; an account that was deleted
        names[0] = posix.getpwuid(user).pw_name
        names[1] = posix.getgrgid(group).gr_name
    return names[0], names[1]
