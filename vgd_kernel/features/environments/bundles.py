"""Collects a flow's declared packages and files into a bundle: a lock, and file hashes."""

from collections.abc import Callable
from pathlib import Path
from typing import Self

import msgspec

from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.local_files import files_in, imported_files, matching_paths
from vgd_kernel.features.environments.locks import Lock
from vgd_kernel.features.environments.nodes.python_environment import PythonEnvironment
from vgd_kernel.features.environments.uv import PackageError
from vgd_kernel.system.live_files import is_side_file, open_content
from vgd_kernel.toolkit.python.environment import Entries, declarations, python_sources
from vgd_kernel.toolkit.runtime.path_templates import as_glob

MAX_BYTES, MAX_FILES = 100_000_000, 2000
"""Limits for the files of one bundle, which the server stores with the revision."""


class Bundle(msgspec.Struct, frozen=True):
    """An environment, independent of any machine.

    Attributes:
        files: The hash of each module and file, by its path in the flow's folder.
        has_data: The flow lists files, which it expects at relative paths.
    """

    lock: Lock
    files: dict[str, str] = {}
    has_data: bool = False

    def save(self, cache: Cache) -> str:
        """Store it in a cache, and return its hash."""
        return cache.put(msgspec.json.encode(self, order="sorted"))

    @classmethod
    def load(cls, cache: Cache, digest: str) -> Self:
        if not cache.has(digest):
            raise PackageError("The flow's Python environment is not cached. Restart the flow.")
        bundle = msgspec.json.decode(cache.blob(digest).read_bytes(), type=cls)
        if any(path.anchor or ".." in path.parts for path in map(Path, bundle.files)):
            raise PackageError("The flow's files include a path outside of its folder.")
        return bundle


def requirements_of(entries: Entries) -> tuple[str, ...]:
    """Return the packages that a flow declares; an invalid one raises `NodeConfigError`."""
    nodes = map(PythonEnvironment.parse, declarations(entries))
    return tuple(sorted({line for node in nodes for line in node.packages}))


def needs_packages(entries: Entries) -> bool:
    """Return whether a flow, or a part of one, has code that runs in the environment."""
    return any(map(python_sources, entries))


def collect(
    entries: Entries, folder: Path, lock: Lock, cache: Cache, refusal: Callable[[Path], str]
) -> str:
    """Copy a flow's modules and files into the cache, and return the hash of its bundle. Blocks.

    Args:
        cache: Gets the files.
        refusal: Returns why its sandbox may not read a path.

    Raises:
        PackageError: A file is missing or refused, or there are too many.
    """
    nodes = map(PythonEnvironment.parse, declarations(entries))
    listed = [file for node in nodes for name in node.files for file in _listed(folder, name)]
    sources = (source for entry in entries for source in python_sources(entry))
    pending, size = [*listed, *imported_files(folder, sources)], 0
    files: dict[str, str] = {}
    while pending:
        file = pending.pop()
        if (name := file.relative_to(folder).as_posix()) in files:
            continue
        if why := refusal(file):
            raise PackageError(f"{name} cannot be included with the flow. {why}")
        try:
            if (size := size + file.stat().st_size) > MAX_BYTES or len(files) >= MAX_FILES:
                raise PackageError(
                    f"The flow's files exceed {MAX_BYTES // 10**6} MB or {MAX_FILES:,} files (at "
                    f"{name}). List fewer, or publish them as a package."
                )
            with open_content(file) as content:
                files[name] = cache.put(data := content.read())
        except OSError as error:
            raise PackageError(f"{name} cannot be included with the flow: {error}.") from None
        if file.suffix == ".py":
            pending += imported_files(folder, [data.decode("utf-8-sig", "replace")])
    return Bundle(lock, files, bool(listed)).save(cache)


def _listed(folder: Path, name: str) -> list[Path]:
    paths = [folder / name] if (folder / name).exists() else matching_paths(folder, as_glob(name))
    if files := [file for path in paths for file in files_in(path) if not is_side_file(file)]:
        return files
    raise PackageError(
        f"The flow's Python environment lists {name}, but {folder} has no such file. Add it, or "
        "remove it from the list."
    )
