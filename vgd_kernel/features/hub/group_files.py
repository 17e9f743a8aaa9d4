"""Lists, reads, writes and deletes a group space's files for the API. All calls block."""

from pathlib import Path, PurePosixPath
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.files import write_atomic

MAX_BYTES = 25_000_000
"""The file size limit. A file is sent as JSON, which each proxy holds in memory."""

MAX_LISTED = 1000
"""The limit for a folder listing; the runs folder has hundreds of entries."""

SETTINGS = "vgd.toml"
"""Holds the space's sandbox settings and passwords, so only the administrator may access it."""


class UnknownFileError(FlowError):
    """There is no such file or folder."""

    http_status = 404


def check_size(name: str, size_bytes: int) -> None:
    """Raise `FlowError` if a file is too large."""
    if size_bytes > MAX_BYTES:
        raise FlowError(
            f"{name} is {size_bytes / 1000000.0:.1f} MB, but files copied to or from a group's "
            f"space are limited to {MAX_BYTES // 10**6} MB. Keep large data where the job can "
            "read it: in a database, a bucket or a folder on the machine."
        )


class GroupFiles:
    """Lists, reads and writes below one folder; hidden files and the settings are out of reach.

    Every method raises `FlowError` for a path that cannot be used.
    """

    def __init__(self, root: Path) -> None:
        self._root = root.resolve()

    def listing(self, folder: str) -> dict[str, Any]:
        """Return the ``files`` of a folder, folders first, and how many are ``left_out``."""
        place = self._place(folder) if folder.strip("/") else self._root
        if not place.is_dir():
            raise UnknownFileError(f"The space has no folder {folder!r}. Check the path.")
        entries = [each for each in place.iterdir() if self._is_open(each) and each.exists()]
        entries.sort(key=lambda each: (not each.is_dir(), each.name.casefold()))
        files = [self._described(each) for each in entries[:MAX_LISTED]]
        return {"files": files, "left_out": len(entries) - len(files)}

    def read(self, path: str) -> bytes:
        file = self._file(path)
        check_size(path, file.stat().st_size)
        return file.read_bytes()

    def write(self, path: str, content: bytes) -> dict[str, Any]:
        """Create or atomically replace a file, and return its `listing` entry."""
        file = self._place(path)
        check_size(path, len(content))
        try:
            file.resolve().parent.mkdir(parents=True, exist_ok=True)
            write_atomic(file, content)
        except OSError as error:
            raise FlowError(
                f"Cannot write {path}: {error.strerror}. Choose another path, or free some space."
            ) from None
        return self._described(file)

    def remove(self, path: str) -> None:
        self._file(path).unlink()

    def _file(self, path: str) -> Path:
        file = self._place(path)
        if not file.is_file():
            raise UnknownFileError(
                f"The space has no file {path!r}. List its files with `vgd files list`."
            )
        return file

    def _place(self, path: str) -> Path:
        place = self._root / path
        is_plain = path.isprintable() and all(len(p.encode()) < 200 for p in place.parts)
        if not is_plain or len(path) > 1000 or not self._is_open(place):
            raise FlowError(
                f"Invalid path {path[:200]!r}. Use a path inside the space's folder, such as "
                f"reports/weekly.ipynb, that is not hidden and is not {SETTINGS}."
            )
        return place

    def _is_open(self, place: Path) -> bool:
        for each in (place, place.resolve()):
            if not each.is_relative_to(self._root):
                return False
            parts = PurePosixPath(each.relative_to(self._root)).parts
            if not parts or parts[0].casefold() == SETTINGS or any(p[0] == "." for p in parts):
                return False
        return True

    def _described(self, place: Path) -> dict[str, Any]:
        facts = place.stat()
        return {
            "path": place.relative_to(self._root).as_posix(),
            "is_folder": place.is_dir(),
            "size": 0 if place.is_dir() else facts.st_size,
            "modified": facts.st_mtime,
        }
