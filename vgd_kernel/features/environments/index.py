"""Resolves requirements and downloads wheels; the only module that needs a package index."""

import asyncio
import netrc
import os
import re
import shutil
import sys
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from posixpath import commonpath
from typing import Any
from urllib.parse import quote, unquote, urlsplit
from urllib.request import url2pathname
from weakref import WeakValueDictionary

from msgspec import UNSET, ValidationError, convert
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name
from packaging.version import Version

from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.locks import Lock, Package, Wheel
from vgd_kernel.features.environments.uv import PackageError, run_uv
from vgd_kernel.settings import process_environment
from vgd_kernel.system.http import httpx_tls, save_limited

OLDEST_PYTHON = "3.11"
"""A lock covers every version of Python that a worker can have, if its packages do."""

RESOLVE_LIMIT_S = 300.0
MAX_WHEEL_BYTES = 8 << 30

_DEFAULT_INDEXES = ("UV_DEFAULT_INDEX", "UV_INDEX_URL")
_REQUIRED_PYTHON = re.compile(r"Python ?[>=]=(\d+(?:\.\d+)*)")
_UNKNOWN_EXTRA = re.compile(r"`(([\w.-]+)==[^`]+)` does not have an extra named `([^`]+)`")
_downloads: WeakValueDictionary[tuple[int, Path], asyncio.Lock] = WeakValueDictionary()


def index_options(cache: Cache) -> tuple[list[str], dict[str, str]]:
    """Return uv's arguments and variables for this machine's index; arguments have no password."""
    index, variables = cache.settings.package_index, process_environment()
    if index and "://" not in index:
        return ["--no-index", "--find-links", str(Path(index).expanduser().absolute())], {}
    is_configured = any(map(variables.get, _DEFAULT_INDEXES)) or any(
        table.get("index-url") or any(each.get("default") for each in table.get("index", ()))
        for table in _uv_settings()
    )
    index = index or ("" if is_configured else variables.get("PIP_INDEX_URL", ""))
    return [], {"UV_DEFAULT_INDEX": index} if index else {}


async def resolve(
    requirements: Sequence[str],
    cache: Cache,
    *,
    constraints: Sequence[str] = (),
    with_dependencies: bool = True,
    check_extras: bool = True,
) -> Lock:
    """Lock requirements for all platforms. Only wheels are considered, so no package code runs.

    Args:
        requirements: Lines of a requirements file, which the caller has validated.
        cache: Has the settings.
        constraints: Limits on the versions of whatever is needed.
        with_dependencies: Whether to lock what they require, too.
        check_extras: Whether to refuse an extra that its package does not have.

    Raises:
        PackageError: There is no solution, or the index cannot be reached.
    """
    if not requirements:
        return Lock()
    options, variables = index_options(cache)
    options += ["--constraints", "constraints.in"] if constraints else []
    options += [] if with_dependencies else ["--no-deps"]
    with cache.workspace() as folder:
        (folder / "requirements.in").write_text("\n".join(requirements), "utf-8", newline="\n")
        (folder / "constraints.in").write_text("\n".join(constraints), "utf-8", newline="\n")
        try:
            python, messages = await _compile(folder, options, variables)
            if check_extras:
                _refuse_unknown_extras(requirements, messages)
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
    return Lock(tuple(requirements), tuple(packages), UNSET if python == OLDEST_PYTHON else python)


async def _compile(
    folder: Path, options: list[str], variables: dict[str, str], python: str = OLDEST_PYTHON
) -> tuple[str, str]:
    """Write ``pylock.toml``; return the oldest Python that has a solution, and uv's messages."""
    messages: list[str] = []
    try:
        await run_uv(
            "pip", "compile", "requirements.in", "--universal",
            "--python", sys.executable, "--python-version", python,
            "--only-binary", ":all:", "--output-file", "pylock.toml", *options,
            folder=folder, variables=variables, timeout_s=RESOLVE_LIMIT_S,
            on_messages=messages.append,
        )  # fmt: skip
    except PackageError:
        required = map(Version, _REQUIRED_PYTHON.findall("".join(messages)))
        if not (newer := [each for each in required if each > Version(python)]):
            raise
        return await _compile(folder, options, variables, str(min(newer)))
    return python, "".join(messages)


def _refuse_unknown_extras(requirements: Sequence[str], messages: str) -> None:
    """Raise for an unknown extra in the flow's own requirements; uv only warns about it."""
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
                    httpx.AsyncClient(timeout=60, auth=auth, verify=httpx_tls()) as client,
                    client.stream("GET", wheel.url, follow_redirects=True) as response,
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
    """Return the login of the index on a URL's host with the closest path, or that of .netrc."""
    address, variables, logins = urlsplit(url), process_environment(), []
    for name, text in _indexes(cache):
        index, prefix = urlsplit(text), f"UV_INDEX_{re.sub('[^A-Z0-9]', '_', name.upper())}"
        user = variables.get(f"{prefix}_USERNAME") or unquote(index.username or "")
        password = variables.get(f"{prefix}_PASSWORD") or unquote(index.password or "")
        if (user or password) and (index.scheme, index.netloc.rpartition("@")[2]) == address[:2]:
            logins.append((len(commonpath([index.path or "/", address.path])), (user, password)))
    if logins:
        return max(logins, key=lambda each: each[0])[1]
    with suppress(OSError, netrc.NetrcParseError):
        if login := netrc.netrc(variables.get("NETRC")).hosts.get(address.hostname or ""):
            return login[0], login[2]
    return None


def _indexes(cache: Cache) -> Iterator[tuple[str, str]]:
    """Yield the name and the URL of each index that uv uses, in order of precedence."""
    names = (*_DEFAULT_INDEXES, "UV_INDEX", "UV_EXTRA_INDEX_URL", "UV_FIND_LINKS")
    variables = process_environment()
    texts = [*index_options(cache)[1].values(), *(variables.get(name, "") for name in names)]
    yield from re.findall(r"(?:([\w.-]+)=)?(https?://\S+?)(?=,https?://|\s|$)", " ".join(texts))
    for table in _uv_settings():
        yield from ((each.get("name", ""), each.get("url", "")) for each in table.get("index", ()))
        urls = [table.get("index-url", ""), *table.get("extra-index-url", ())]
        yield from (("", url) for url in [*urls, *table.get("find-links", ())])
    data = variables.get("XDG_DATA_HOME") or os.path.expanduser("~/.local/share")  # noqa: PTH111 - never raises
    store = Path(variables.get("UV_CREDENTIALS_DIR") or f"{data}/uv/credentials")
    with suppress(OSError, ValueError, KeyError):  # the logins of `uv auth login`
        for each in tomllib.loads((store / "credentials.toml").read_text("utf-8"))["credential"]:
            login = ":".join(quote(each.get(key, ""), safe="") for key in ("username", "password"))
            yield "", each["service"].replace("://", f"://{login}@", 1)


def _uv_settings() -> Iterator[dict[str, Any]]:
    """Yield the tables of the account's and the system's ``uv.toml``, as uv finds them."""
    variables = process_environment()
    user = variables.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config")  # noqa: PTH111 - never raises
    system = [*(variables.get("XDG_CONFIG_DIRS") or "/etc/xdg").split(":"), "/etc"]
    files = [Path(folder, "uv/uv.toml") for folder in (user, *system)]
    is_disabled = variables.get("UV_NO_CONFIG", "").lower() in ("1", "true", "yes", "on")
    files = [] if is_disabled else [files[0], *[f for f in files[1:] if os.access(f, os.R_OK)][:1]]
    for file in [Path(name)] if (name := variables.get("UV_CONFIG_FILE")) else files:
        with suppress(OSError, ValueError, ValidationError):  # uv reports a damaged file
            table = tomllib.loads(file.read_text("utf-8"))
            convert(table.get("index", []), list[dict[str, Any]])
            yield from convert([table.get("pip", {}), table], list[dict[str, Any]])
