"""Stores an upgrade's wheel (uploaded or from the index), and locks its dependencies."""

import asyncio
import io
import zipfile
import zlib
from collections.abc import Mapping, Sequence
from contextlib import suppress
from email import message_from_bytes
from fnmatch import filter as matching

import msgspec
from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet
from packaging.utils import canonicalize_name, parse_wheel_filename
from packaging.version import InvalidVersion, Version
from pydantic import BaseModel

from vgd_kernel.features.environments import index
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.locks import Lock, Package, Wheel
from vgd_kernel.features.environments.uv import PackageError
from vgd_kernel.features.upgrades.versions import PROJECT
from vgd_kernel.model.errors import FlowError


class Release(BaseModel):
    """A wheel in the server's cache; an uploaded one has no ``url``."""

    version: str
    file: str
    sha256: str
    url: str = ""
    python: str = ""
    requires: list[str] = []


def from_wheel(file: str, content: bytes, cache: Cache, url: str = "") -> Release:
    """Check a wheel and store it. Blocks.

    Raises:
        FlowError: Devices cannot be upgraded to it.
    """
    try:
        name, version, _, _ = parse_wheel_filename(file)
        msgspec.convert({"file": file, "sha256": "", "url": url}, Wheel)
        if name != PROJECT:
            raise ValueError(f"it contains {name}")
        with zipfile.ZipFile(io.BytesIO(content)) as archive:
            names = archive.namelist()
            if not (paths := matching(names, f"{PROJECT}-*.dist-info/METADATA")):
                raise ValueError("it has no metadata")
            fields = message_from_bytes(archive.read(paths[0]))
        if Version(fields.get("Version", "")) != version:
            raise ValueError(f"it contains version {fields['Version']}")
        requires = [str(Requirement(line)) for line in fields.get_all("Requires-Dist", ())]
        python = str(SpecifierSet(fields.get("Requires-Python", "")))
    except (ValueError, msgspec.ValidationError, zipfile.BadZipFile, zlib.error) as error:
        raise FlowError(
            f"{file} is not a valid wheel of {PROJECT}: {error}. Pass the file as it was built."
        ) from None
    if "vgd_kernel/features/upgrades/__init__.py" not in names:
        raise FlowError(
            f"Version {version} does not support remote upgrades, so a device cannot verify it. "
            "Choose a newer version, or install this one on the device."
        )
    digest = cache.put(content)
    return Release(
        version=str(version), file=file, sha256=digest, url=url, python=python, requires=requires
    )


async def from_index(version: str, cache: Cache) -> Release:
    """Download a version, or raise `FlowError`."""
    try:
        requirement = f"{PROJECT}=={Version(version)}"
    except InvalidVersion:
        raise FlowError(
            f"Invalid version {version!r}. Pass an exact version, such as 0.4.0, or a wheel."
        ) from None
    lock = await index.resolve([requirement], cache, with_dependencies=False)
    wheel = lock.packages[0].wheels[0]
    content = await asyncio.to_thread((await index.download(wheel, cache)).read_bytes)
    return await asyncio.to_thread(from_wheel, wheel.file, content, cache, wheel.url)


async def lock_for(release: Release, needs: Mapping[str, Sequence[str]], cache: Cache) -> Lock:
    """Lock a release and the dependencies that a device lacks (`upgrader.find_needs`).

    Raises:
        PackageError: There is no solution, or the uploaded wheel is gone.
    """
    if not release.url and not await asyncio.to_thread(cache.has, release.sha256):
        raise PackageError(
            f"{release.file} was uploaded to another server, or deleted. Start the upgrade again."
        )
    requirements, constraints, pins = (
        [_plain(line) for line in needs[key]] for key in ("requirements", "constraints", "pins")
    )
    declared = {canonicalize_name(Requirement(line).name) for line in release.requires}
    if any(Requirement(line).name not in declared for line in requirements):
        raise PackageError("The device asked for a package that the new version does not require.")
    try:
        lock = await index.resolve(
            requirements, cache, constraints=constraints + pins, check_extras=False
        )
    except PackageError:
        lock = await index.resolve(requirements, cache, constraints=constraints, check_extras=False)
    own = Package(PROJECT, release.version, (Wheel(release.file, release.sha256, release.url),))
    others = (each for each in lock.packages if each.name != PROJECT)
    return Lock(packages=(own, *others), python=lock.python)


def _plain(line: str) -> str:
    """Allow only a name and version, so a device cannot make the resolver read a URL or file.

    Options and markers are refused too.
    """
    with suppress(ValueError):
        need = Requirement(line)
        is_file = need.name.endswith((".whl", ".zip", ".gz")) and not need.specifier
        if not (need.url or need.marker or is_file):
            return str(need)
    raise PackageError(f"The requirement {line!r} is not a package name with a version.")
