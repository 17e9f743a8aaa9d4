"""Installs the wheels of a lock, with uv or by unpacking them."""

import asyncio
import os
import shutil
import sys
import sysconfig
from collections.abc import Iterable, Mapping
from pathlib import Path
from zipfile import BadZipFile

from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.index import index_options
from vgd_kernel.features.environments.locks import Lock, Wheel
from vgd_kernel.features.environments.uv import PackageError, run_uv
from vgd_kernel.system.process import venv_python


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
        if not from_index:
            for wheel in selected.values():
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
    folders = {"purelib": "", "platlib": "", "data": "", "scripts": "bin", "headers": "include"}
    scheme = {kind: str(target / name) for kind, name in folders.items()}
    _unpack(lock.select().values(), cache, scheme, sys.executable, is_compiled=True)


def unpack_into_environment(
    lock: Lock, cache: Cache, folder: Path, skip: Mapping[str, str]
) -> Path:
    """Like `unpack`, for a virtual environment; return its ``site-packages``. Blocks."""
    scheme = sysconfig.get_paths("venv", {"base": str(folder), "platbase": str(folder)})
    scheme["headers"] = str(folder / "include")
    _unpack(lock.select(skip).values(), cache, scheme, str(venv_python(folder)), is_compiled=False)
    return Path(scheme["purelib"])


def _unpack(
    wheels: Iterable[Wheel], cache: Cache, scheme: dict[str, str], python: str, *, is_compiled: bool
) -> None:
    import installer
    from installer.destinations import SchemeDictionaryDestination
    from installer.exceptions import InstallerError
    from installer.sources import WheelFile
    from installer.utils import get_launcher_kind

    destination = SchemeDictionaryDestination(
        scheme, python, get_launcher_kind(), overwrite_existing=True,
        bytecode_optimization_levels=(0,) if is_compiled else (),
    )  # fmt: skip
    with cache.workspace() as folder:
        for wheel in wheels:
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
