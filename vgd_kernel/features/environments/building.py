"""Installs the packages of a lock."""

from __future__ import annotations

import asyncio
import os
import shutil
import sys
from collections.abc import Mapping
from pathlib import Path
from zipfile import BadZipFile

from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.index import index_options
from vgd_kernel.features.environments.locks import Lock
from vgd_kernel.features.environments.uv import PackageError, run_uv


def missing_wheels(lock: Lock, cache: Cache, skip: Mapping[str, str] | None = None) -> list[str]:
    """Return the hashes of the wheels that this machine needs and does not have. Blocks."""
    return [wheel.sha256 for wheel in lock.select(skip).values() if not cache.has(wheel.sha256)]


async def install(
    lock: Lock,
    cache: Cache,
    *options: str | Path,
    skip: Mapping[str, str] | None = None,
    from_index: bool = False,
) -> None:
    """Install this machine's wheels of a lock, and verify their hashes.

    Args:
        lock: The packages.
        cache: Has the wheels.
        *options: Options of ``uv pip install`` that say where, with absolute paths.
        skip: See `Lock.select`.
        from_index: Get the wheels from this machine's index instead of the cache.

    Raises:
        PackageError: They cannot be installed.
    """
    if not (selected := await asyncio.to_thread(lock.select, skip)):
        return
    offline = ["--offline", "--no-index", "--find-links", "."]
    source, variables = index_options(cache) if from_index else (offline, {})
    with cache.workspace() as folder:
        for wheel in () if from_index else selected.values():
            await asyncio.to_thread(_link, cache.blob(wheel.sha256), folder / wheel.file)
        lines = (
            " ".join([str(package), *(f"--hash=sha256:{w.sha256}" for w in package.wheels)])
            for package in selected
        )
        (folder / "requirements.txt").write_text("\n".join(lines), "utf-8", newline="\n")
        await run_uv(
            "pip", "install", "--requirements", "requirements.txt", "--require-hashes",
            "--no-deps", "--only-binary", ":all:", *source, *options,
            # /tmp is often a small RAM disk on a device
            folder=folder, variables={**variables, "TMPDIR": str(folder)}, is_configured=from_index,
        )  # fmt: skip


def unpack(lock: Lock, cache: Cache, target: Path) -> None:
    """Install this machine's cached wheels of a lock into a folder, without uv. Blocks."""
    import installer
    from installer.destinations import SchemeDictionaryDestination
    from installer.exceptions import InstallerError
    from installer.sources import WheelFile

    folders = {"purelib": "", "platlib": "", "data": "", "scripts": "bin", "headers": "include"}
    scheme = {kind: str(target / name) for kind, name in folders.items()}
    destination = SchemeDictionaryDestination(
        scheme, sys.executable, "posix", bytecode_optimization_levels=(0,), overwrite_existing=True
    )
    with cache.workspace() as folder:
        for wheel in lock.select().values():
            if not cache.has(wheel.sha256):
                raise PackageError(f"{wheel.file} is damaged in the cache. Restart the flow.")
            _link(cache.blob(wheel.sha256), folder / wheel.file)
            try:
                with WheelFile.open(folder / wheel.file) as source:
                    installer.install(source, destination, {})
            except (InstallerError, BadZipFile, KeyError, ValueError) as error:
                raise PackageError(
                    f"{wheel.file} cannot be installed: {error}. Declare another version."
                ) from None


def _link(source: Path, target: Path) -> None:
    try:
        os.link(source, target)
    except OSError:  # a file system without hard links
        shutil.copyfile(source, target)


__all__ = ("install", "missing_wheels", "unpack")
