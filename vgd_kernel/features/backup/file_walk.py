"""Lists the files of each backup part in order, and applies the exclusions."""

import os
from collections.abc import Callable, Collection, Iterator, Sequence
from fnmatch import fnmatchcase
from pathlib import Path

from vgd_kernel.features.backup.contents import Source
from vgd_kernel.features.backup.manifest import ARCHIVE_NAME
from vgd_kernel.services.states.discovery import DATABASE

STAGE = ".vgd-restoring"

_RUNTIME_FILES = frozenset({
    "lock.sqlite", "pid", "scratch", "seat-lock.sqlite", "server.json", "servers", "slowed.json",
    "workers.json",
})  # fmt: skip
"""State entries that describe running processes. Without ``servers``, a member of a server group is
restored as a standalone server."""

_DERIVED = frozenset({".cache", ".npm", "__pycache__", STAGE})

_DERIVED_IF_IT_HAS = frozenset({"CACHEDIR.TAG", "conda-meta", "pyvenv.cfg"})
"""Marker files of caches and of Python environments, which cannot be relocated."""


class FileWalk:
    def __init__(
        self,
        sources: Sequence[Source],
        patterns: Collection[str],
        unreadable: Callable[[Source, Path, OSError], None],
    ) -> None:
        """Configure the traversal.

        Args:
            sources: All parts; a nested part is skipped in its parent.
            patterns: Names or paths to exclude from users' files, with ``*`` and ``?``.
            unreadable: Called for a folder that cannot be listed.
        """
        self._roots = {source.part.path for source in sources}
        self._patterns = [pattern.removeprefix("./").strip("/") for pattern in patterns]
        self._unreadable = unreadable

    def entries(self, source: Source) -> Iterator[tuple[str, Path]]:
        """Yield each entry's path below the part and on the disk; a folder precedes its entries.

        A folder is listed when its turn comes, and its files come before its folders. So a store
        is copied before the files that it names are looked for.
        """
        folders = [("", Path(source.part.path))]
        while folders:
            below, folder = folders.pop()
            try:
                with os.scandir(folder) as listing:
                    entries = {each.name: each.is_dir(follow_symlinks=False) for each in listing}
            except FileNotFoundError:
                continue
            except OSError as error:
                self._unreadable(source, folder, error)
                continue
            if below and not _DERIVED_IF_IT_HAS.isdisjoint(entries):
                continue
            yield below, folder
            for name in sorted(entries):
                path = f"{below}/{name}" if below else name
                is_transient = (
                    DATABASE in entries and name.removesuffix("-journal") in _RUNTIME_FILES
                )
                if is_transient or self._is_excluded(source, path, name):
                    continue
                if not entries[name]:
                    yield path, folder / name
                elif str(folder / name) not in self._roots:
                    folders.append((path, folder / name))

    def _is_excluded(self, source: Source, path: str, name: str) -> bool:
        role = source.part.role
        if path == name and (
            name in source.without
            or (source.only is not None and name not in source.only)
            or (role == "home" and name.startswith("."))
        ):
            return True
        if name in _DERIVED or ARCHIVE_NAME.fullmatch(name) or ".jupyter_ystore.db" in name:
            return True  # the last is the history of edits, with secrets as they were typed
        return role in ("files", "home") and (
            path.endswith(".local/share/jupyter/runtime")  # tokens of running servers
            or any(fnmatchcase(each, p) for p in self._patterns for each in (name, path))
        )
