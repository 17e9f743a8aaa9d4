"""Lets one process at a time serve a flows file; two would overwrite each other's changes.

A lock file beside the flows, ``.NAME.lock``, is locked as long as the process lives and says where
it answers. Where there are no such locks (Windows) the last writer wins.
"""

from __future__ import annotations

import contextlib
import os
from pathlib import Path
from typing import IO

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.files import delete_locked, lock_file


class ServedElsewhereError(PlatformError):
    """Another process serves the flows file."""


class FlowsHold:
    """Locks a flows file until `close`, because two servers would overwrite each other.

    The lock file, ``.NAME.lock``, holds the server's address. Without file locks (Windows), the
    last writer wins.
    """

    def __init__(self, flows: Path) -> None:
        """Acquire the lock, or raise `ServedElsewhereError` with the holder's address."""
        flows = flows.resolve()
        self._path = flows.with_name(f".{flows.name}.lock")
        self._file: IO[str] | None = None
        with contextlib.suppress(PermissionError):  # the flows are read-only, too
            self._file = self._lock(flows)
        self._write("")

    def _lock(self, flows: Path) -> IO[str] | None:
        while True:
            file = self._path.open("a+", encoding="utf-8", newline="\n")
            try:
                is_ours = lock_file(file)
            except OSError:  # a file system without locks
                file.close()
                return None
            if not is_ours:
                file.seek(0)
                where = file.read().strip() or "another process"
                file.close()
                raise ServedElsewhereError(
                    f"{flows} is already served by {where}, and two servers would overwrite each "
                    "other's changes. Use that server, stop it, or serve a copy of the file."
                )
            if self._path.exists() and os.path.samestat(os.fstat(file.fileno()), self._path.stat()):
                return file
            file.close()  # the previous holder has just deleted it

    def announce(self, url: str) -> None:
        """Write this server's URL to the lock file."""
        self._write(f"{url}, ")

    def _write(self, url: str) -> None:
        if self._file is not None:
            self._file.truncate(0)
            self._file.write(f"{url}process {os.getpid()}\n")
            self._file.flush()

    async def close(self) -> None:
        """Release the lock, if it is held."""
        if self._file is not None:
            delete_locked(self._path, self._file)
            self._file = None
