"""Keeps what was parsed from large CSV files, so that a later run reads only the new ones. Blocks.

    .table-cache/
        CACHEDIR.TAG            keeps the folder out of backups
        STATE/source.json       the path and the stamp of a file
        STATE/KEY.CHECKSUM      a result for that state of the file

An entry is the result of a function of one file. Whatever depends on the other files of a table,
such as a column's common type, is decided again in each run. The key has the reader's options and
the installed code.

An entry appears in one step and never changes, so processes need no locks. Its modification time is
its last use. If it is damaged, missing or cannot be written, the file is simply read.

Entries are pickles or Arrow files. Only their owner can open the folder, and a sandbox never can.
The folder is hidden, so that a *notebook* node does not take its files for inputs.
"""

import hashlib
import json
import os
import pickle
import shutil
import threading
import time
import zlib
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import fields
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
import pyarrow as pa

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.sources import Source
from vgd_kernel.features.tables.plan.files import ChangedError, File, may_change_unnoticed
from vgd_kernel.system.files import (
    DRAFT_SUFFIX,
    exclude_from_backups,
    read_json_object,
    replace_file,
    write_private,
)
from vgd_kernel.system.host import HAS_USER_IDS

IN_USE_S = 1800
"""Newer entries make no room for others. Otherwise each file of a table that exceeds the limit
would replace one that the next run needs first."""

_SOURCE = "source.json"
_BLOCK_BYTES = 2**18
_MAX_DISK_SHARE = 0.25
_GROWTH = 1.5
"""The columns of a CSV file take about this many times its bytes."""

_SWEEP_PAUSE = 50
"""The pause after a sweep is this many times its duration, so that sweeps cost 2% at most."""


class _Stored(NamedTuple):
    used_s: float
    size_bytes: int
    path: Path


class ColumnCache:
    """The cache of an account, as one process sees it. Safe from any thread."""

    def __init__(self, folder: Path, limit_bytes: float, code: str | None) -> None:
        """``code`` identifies the installed code; without it, nothing is cached."""
        self._folder, self._limit_bytes, self._code = folder, limit_bytes, code
        self._lock = threading.Lock()
        self._next_sweep_s = 0.0
        self._free_bytes = 0.0
        self._newest_first: list[_Stored] = []

    def entry(self, source: Source, options: Options, *key: object) -> Entry | None:
        """Return the place of a result for a file as it is now; None if nothing can be cached.

        Args:
            key: All else that the result depends on. Its ``repr`` must be the same in each process.

        Raises:
            SandboxError: The file may not be read.
        """
        options.guard.check_path(source.path)
        try:
            if self._code is None or not self._is_private():
                return None
            self._sweep_if_due()
            file = File.of(source)
        except OSError:
            return None
        if may_change_unnoticed(file):
            return None
        settings = {
            each.name: getattr(options, each.name)
            for each in fields(options)
            if each.repr and each.name not in ("guard", "progress")
        }
        # A flow may bring its own libraries, and the options of pandas choose the type of text.
        libraries = [each.__version__ for each in (np, pa, pd)], repr(pd.Series([""]).array)
        name = _hash(self._code, libraries, settings, file.name, file.constants, key)
        return Entry(self, source, file, self._folder / _hash(str(file.path), file.stamp) / name)

    def _is_private(self) -> bool:
        """Create the folder, and return whether no one else can read it or plant a pickle."""
        self._folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        status = self._folder.stat()
        if HAS_USER_IDS and (status.st_uid != os.getuid() or status.st_mode & 0o077):
            return False
        exclude_from_backups(self._folder)
        return True

    def _sweep_if_due(self) -> None:
        """Delete the entries of files that have changed or gone, and any above the limit."""
        with self._lock:
            if (began_s := time.monotonic()) < self._next_sweep_s:
                return
            stored = [x for state in self._folder.glob("*/") for x in _current_entries(state)]
            used_bytes = sum(each.size_bytes for each in stored)
            disk_bytes = shutil.disk_usage(self._folder).free + used_bytes
            self._free_bytes = min(self._limit_bytes, _MAX_DISK_SHARE * disk_bytes) - used_bytes
            self._newest_first = sorted(stored, reverse=True)
            while self._free_bytes < 0:
                self._delete(self._newest_first.pop())
            self._next_sweep_s = began_s + _SWEEP_PAUSE * (time.monotonic() - began_s)

    def _delete(self, stored: _Stored) -> None:
        with suppress(OSError):
            stored.path.unlink()
        self._free_bytes += stored.size_bytes

    def reserve(self, size_bytes: float) -> bool:
        """Make room by deleting the entries that were unused longest; a negative size frees it."""
        with self._lock:
            if size_bytes > self._limit_bytes:
                return False
            while self._free_bytes < size_bytes and self._newest_first:
                oldest = self._newest_first.pop()
                used_s = oldest.used_s
                with suppress(OSError):  # it may have been used since the sweep
                    used_s = oldest.path.stat().st_mtime
                if time.time() - used_s > IN_USE_S:
                    self._delete(oldest)
            if self._free_bytes < size_bytes:
                return False
            self._free_bytes -= size_bytes
            return True


@dataclass(frozen=True, slots=True)
class Entry:
    """The place of one result, which may not exist. No method raises an `OSError`."""

    cache: ColumnCache
    source: Source
    file: File
    stem: Path

    def find(self) -> Path | None:
        """Return the file of the result, if it is undamaged. It stays for `IN_USE_S`."""
        with suppress(OSError):
            for path in self.stem.parent.glob(f"{self.stem.name}.*"):
                if path.suffix == f".{_checksum(path)}":
                    os.utime(path)
                    return path
                path.unlink()
        return None

    def load(self) -> Any:
        """Return the value of `store`, or None."""
        if path := self.find():
            with suppress(OSError), path.open("rb") as stream:
                return pickle.load(stream)  # noqa: S301 - the folder is private
        return None

    def store(self, value: object, *, has_columns: bool = False) -> None:
        """Keep a value, if there is room."""
        with suppress(OSError, MemoryError), self.draft(has_columns=has_columns) as draft:
            if draft:
                with draft.open("xb") as stream:
                    pickle.dump(value, stream, pickle.HIGHEST_PROTOCOL)

    @contextmanager
    def draft(self, *, has_columns: bool) -> Iterator[Path | None]:
        """Yield a path whose content becomes the result; None if it cannot be kept.

        Args:
            has_columns: It will be about as large as the file.
        """
        state = self.stem.parent
        reserved_bytes = _GROWTH * self.file.size_bytes if has_columns else 0
        if not self.cache.reserve(reserved_bytes):
            yield None
            return
        draft = state / f"{os.urandom(8).hex()}{DRAFT_SUFFIX}"
        try:
            yield draft if self._prepare() else None
            with suppress(OSError):
                size_bytes, is_unchanged = draft.stat().st_size, File.of(self.source) == self.file
                if is_unchanged and self.cache.reserve(size_bytes - reserved_bytes):
                    reserved_bytes = size_bytes
                    replace_file(draft, self.stem.with_suffix(f".{_checksum(draft)}"))
                    reserved_bytes = 0
        finally:
            self.cache.reserve(-reserved_bytes)
            with suppress(OSError):
                draft.unlink()

    def _prepare(self) -> bool:
        """Create the folder for the file's state, and return whether that worked."""
        record = self.stem.with_name(_SOURCE)
        try:
            if not record.exists():
                record.parent.mkdir(mode=0o700, exist_ok=True)
                source = {"path": str(self.file.path), "stamp": self.file.stamp}
                write_private(record, json.dumps(source).encode(), sync=False)
        except OSError:
            return False
        return True


def _current_entries(state: Path) -> list[_Stored]:
    """List the entries for one state of a file, or delete them if that state is over."""
    source, entries = read_json_object(state / _SOURCE), []
    try:
        File("", Path(source["path"]), tuple(source["stamp"])).check()
        for path in state.iterdir():
            with suppress(FileNotFoundError):  # another process has renamed or deleted it
                if path.name != _SOURCE:
                    status = path.stat()
                    entries.append(_Stored(status.st_mtime, status.st_size, path))
        is_over = not entries and time.time() - state.stat().st_mtime > IN_USE_S
    except ChangedError, KeyError, TypeError, ValueError, OSError:
        is_over = True
    if is_over:
        shutil.rmtree(state, ignore_errors=True)
        return []
    return entries


def _hash(*values: object) -> str:
    return hashlib.sha256(ascii(values).encode()).hexdigest()[:32]


def _checksum(path: Path) -> str:
    """Return a file's CRC-32. Entries are not synced, so a power failure may damage them."""
    checksum = 0
    with path.open("rb") as stream:
        while block := stream.read(_BLOCK_BYTES):
            checksum = zlib.crc32(block, checksum)
    return f"{checksum:08x}"
