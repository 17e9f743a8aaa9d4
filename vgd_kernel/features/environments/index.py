"""Resolves requirements and downloads wheels; the only module that needs a package index."""

from __future__ import annotations

import asyncio
import netrc
import re
import shutil
import sys
import tomllib
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit
from urllib.request import url2pathname
from weakref import WeakValueDictionary

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.locks import Lock, Package, Wheel
from vgd_kernel.features.environments.uv import PackageError, run_uv
from vgd_kernel.settings import process_environment
from vgd_kernel.system.http import save_limited

OLDEST_PYTHON = "3.11"
"""A lock covers every version of Python that a worker can have."""

RESOLVE_LIMIT_S = 300.0
MAX_WHEEL_BYTES = 8 << 30

_DEFAULT_INDEXES = ("UV_DEFAULT_INDEX", "UV_INDEX_URL", "PIP_INDEX_URL")
_UNKNOWN_EXTRA = re.compile(r"`(([\w.-]+)==[^`]+)` does not have an extra named `([^`]+)`")
_downloads: WeakValueDictionary[tuple[int, Path], asyncio.Lock] = WeakValueDictionary()


def index_options(cache: Cache) -> tuple[list[str], dict[str, str]]:
    """Return uv's arguments and variables for this machine's index; arguments have no password."""
    named = (cache.settings.package_index, *map(process_environment().get, _DEFAULT_INDEXES))
    index = next(filter(None, named), "")
    if index and "://" not in index and index == named[0]:
        return ["--no-index", "--find-links", str(Path(index).expanduser().absolute())], {}
    return [], {"UV_DEFAULT_INDEX": index} if index else {}


async def resolve(
    requirements: Sequence[str],
    cache: Cache,
    *,
    find_links: Path | None = None,
    constraints: Sequence[str] = (),
    with_dependencies: bool = True,
    check_extras: bool = True,
) -> Lock:
    """Lock requirements for all platforms. Only wheels are considered, so no package code runs.

    Args:
        requirements: Lines of a requirements file, which the caller has validated.
        cache: Has the settings.
        find_links: A folder with further wheels.
        constraints: Limits on the versions of whatever is needed.
        with_dependencies: Whether to lock what they require, too.
        check_extras: Whether to refuse an extra that its package does not have.

    Raises:
        PackageError: There is no solution, or the index cannot be reached.
    """
    if not requirements:
        return Lock()
    options, variables = index_options(cache)
    options += ["--find-links", str(find_links)] if find_links else []
    options += [] if with_dependencies else ["--no-deps"]
    with cache.workspace() as folder:
        (folder / "requirements.in").write_text("\n".join(requirements), "utf-8", newline="\n")
        (folder / "constraints.in").write_text("\n".join(constraints), "utf-8", newline="\n")
        try:
            await run_uv(
                "pip", "compile", "requirements.in", "--constraints", "constraints.in",
                "--universal", "--python", sys.executable, "--python-version", OLDEST_PYTHON,
                "--only-binary", ":all:", "--output-file", "pylock.toml", *options,
                folder=folder, variables=variables, timeout_s=RESOLVE_LIMIT_S,
                on_messages=partial(_refuse_unknown_extras, requirements) if check_extras else None,
            )  # fmt: skip
        except PackageError as error:
            raise PackageError(
                f"The Python packages cannot be locked: {error} Check their names and versions, "
                "and the package index (VGD_PACKAGE_INDEX)."
            ) from None
        packages = []
        for row in tomllib.loads((folder / "pylock.toml").read_text("utf-8")).get("packages", ()):
            files = row.get("wheels") or filter(None, [row.get("archive")])
            wheels = tuple([await _wheel(file, folder, cache) for file in files])
            packages.append(Package(row["name"], row["version"], wheels, row.get("marker", "")))
    return Lock(tuple(requirements), tuple(packages))


def _refuse_unknown_extras(requirements: Sequence[str], messages: str) -> None:
    """Raise where uv only warns, except for the mistakes of a dependency."""
    for pinned, name, extra in _UNKNOWN_EXTRA.findall(messages):
        for each in map(Requirement, requirements):
            if canonicalize_name(each.name) == name and extra in map(
                canonicalize_name, each.extras
            ):
                raise PackageError(f'{pinned} has no extra named "{extra}".')


async def _wheel(row: Mapping[str, Any], folder: Path, cache: Cache) -> Wheel:
    """Read a wheel of ``pylock.toml``; one that is listed without a hash is downloaded."""
    address = urlsplit(row.get("url") or (folder / row["path"]).resolve().as_uri())
    url = address._replace(netloc=address.netloc.rpartition("@")[2]).geturl()
    name = row.get("name") or unquote(address.path.rpartition("/")[2])
    digest = row.get("hashes", {}).get("sha256") or await _fetch(Wheel(name, "", url), cache)
    return Wheel(name, digest.lower(), url)


async def download(wheel: Wheel, cache: Cache) -> Path:
    """Return the cached file of a wheel, which is downloaded once however many wait for it.

    Raises:
        PackageError: It cannot be downloaded, or has another hash.
    """
    path = cache.blob(wheel.sha256)
    async with _downloads.setdefault((id(asyncio.get_running_loop()), path), asyncio.Lock()):
        if not await asyncio.to_thread(cache.has, wheel.sha256):
            await _fetch(wheel, cache)
    return path


async def _fetch(wheel: Wheel, cache: Cache) -> str:
    import httpx

    address = urlsplit(wheel.url)
    with cache.workspace() as folder:
        target = folder / "wheel"
        try:
            if address.scheme == "file":
                await asyncio.to_thread(shutil.copyfile, url2pathname(address.path), target)
            else:
                auth = _credentials(wheel.url, cache)
                async with (
                    httpx.AsyncClient(follow_redirects=True, timeout=60, auth=auth) as client,
                    client.stream("GET", wheel.url) as response,
                ):
                    if not response.is_success:
                        raise OSError(f"HTTP status {response.status_code}")
                    with target.open("wb") as file:
                        chunks, too_large = response.aiter_bytes(), OSError("it exceeds 8 GiB")
                        await save_limited(chunks, file, MAX_WHEEL_BYTES, too_large)
        except (OSError, httpx.HTTPError) as error:
            raise PackageError(
                f"{wheel.file} cannot be downloaded from {address.netloc or 'its folder'}: "
                f"{str(error) or type(error).__name__}. Check the package index, then try again."
            ) from None
        return await asyncio.to_thread(cache.adopt, target, wheel.sha256, wheel.file)


def _credentials(url: str, cache: Cache) -> tuple[str, str] | None:
    """Return the login for a host, from the URL of an index there or from ``.netrc``."""
    address, variables = urlsplit(url), process_environment()
    names = (*_DEFAULT_INDEXES, "UV_INDEX", "UV_EXTRA_INDEX_URL")
    urls = " ".join([cache.settings.package_index, *(variables.get(name, "") for name in names)])
    for index in map(urlsplit, urls.split()):
        if index.username and (index.scheme, index.netloc.rpartition("@")[2]) == address[:2]:
            return unquote(index.username), unquote(index.password or "")
    with suppress(OSError, netrc.NetrcParseError):
        if login := netrc.netrc(variables.get("NETRC")).hosts.get(address.hostname or ""):
            return login[0], login[2]
    return None
