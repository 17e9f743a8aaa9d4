"""Installs a version in a virtual environment that also sees the packages of the base."""

from __future__ import annotations

import asyncio
import sys
import sysconfig
import venv
from collections.abc import Mapping
from pathlib import Path

from vgd_kernel.features.environments import wheels
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.locks import Lock
from vgd_kernel.features.environments.uv import PackageError, has_uv, run_uv
from vgd_kernel.features.upgrades.versions import PROJECT, Base, Installation, Versions
from vgd_kernel.small_install.trimming import remove_tests_and_sources, strip_libraries
from vgd_kernel.system.files import link_folder, sync_tree
from vgd_kernel.system.process import PIPE, describe_exit, last_lines, start

_SHARED_DATA = ("share/visualgriddev", "share/jupyter/kernels")
"""Folders that are looked up below ``sys.prefix``."""

_IMPORT_CHECK = """
import pathlib, sys, vgd_kernel.cli.main
if not pathlib.Path(vgd_kernel.__file__).is_relative_to(sys.prefix):
    sys.exit(f"{vgd_kernel.__path__[0]} hides it. Remove that from the worker's PYTHONPATH")
"""


def reusable(lock: Lock, base: Base) -> dict[str, str]:
    """Return the base's versions of the dependencies in a lock. Blocks."""
    return {each.name: base.version_of(each.name) for each in lock.packages if each.name != PROJECT}


async def install(
    versions: Versions, id: str, lock: Lock, base: Base, cache: Cache, *, timeout_s: float
) -> Installation:
    """Install the wheels of a lock that the base lacks; a failure leaves nothing behind.

    Raises:
        PackageError: They cannot be installed, or the result is not importable in ``timeout_s``.
        OSError: The disk is full.
    """
    folder, python = versions.folder / id, versions.python(id)
    fingerprint = await asyncio.to_thread(base.fingerprint)
    present = await asyncio.to_thread(reusable, lock, base)
    await asyncio.to_thread(versions.remove, id)
    try:
        if has_uv():
            options = ("--no-project", "--python", base.python)
            await run_uv("venv", *options, folder, is_configured=False)
            await wheels.install(lock, cache, "--python", python, skip=present)
        else:
            await _install_without_uv(folder, lock, cache, present)
        await asyncio.to_thread(_add_base, folder, base)
        await _check_import(python, timeout_s)
        await asyncio.to_thread(sync_tree, folder)
    except BaseException:
        await asyncio.to_thread(versions.remove, id)
        raise
    new: Mapping[str, str] = {each.name: each.version for each in lock.applicable()}
    hidden = {name: old for name, old in present.items() if new.get(name, old) != old}
    return Installation(id, new[PROJECT], base, fingerprint, hidden)


async def _install_without_uv(
    folder: Path, lock: Lock, cache: Cache, skip: Mapping[str, str]
) -> None:
    def unpack() -> None:
        venv.create(folder, symlinks=Path(sys.executable).is_symlink())
        site = wheels.unpack_into_environment(lock, cache, folder, skip)
        remove_tests_and_sources(site)
        strip_libraries(site)

    thread = asyncio.get_running_loop().run_in_executor(None, unpack)
    try:
        await asyncio.shield(thread)
    finally:  # when canceled, it must not write into the folder after that is removed
        await asyncio.wait([thread])


def _add_base(folder: Path, base: Base) -> None:
    site = Path(sysconfig.get_path("purelib", "venv", {"base": str(folder)}))
    lines = (f"import site; site.addsitedir({path!a})\n" for path in base.sites)
    (site / "zz-vgd-base.pth").write_text("".join(lines), "ascii", newline="\n")
    for shared in _SHARED_DATA:
        for source in Path(base.prefix, shared).glob("*/"):
            if not (target := folder / shared / source.name).exists():
                link_folder(source, target)


async def _check_import(python: Path, timeout_s: float) -> None:
    """Catch import errors early, while the flows are still running."""
    process = await start([python, "-P", "-c", _IMPORT_CHECK], stderr=PIPE)
    try:
        _, errors = await asyncio.wait_for(process.communicate(), timeout_s)
    except TimeoutError:
        raise PackageError(f"Importing the new version took more than {timeout_s:g} s.") from None
    finally:
        await process.stop()
    if process.returncode:
        cause = last_lines(errors)[:500] or f"Python {describe_exit(process.returncode)}"
        raise PackageError(f"The new version cannot be imported: {cause.rstrip('.')}.")
