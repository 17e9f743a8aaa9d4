"""A lock: exact versions and the hashes of their wheels, for every platform. No I/O."""

import platform
import sysconfig
from collections.abc import Iterable, Mapping
from fnmatch import fnmatchcase
from typing import Annotated, Any, Self

import msgspec
from packaging.markers import Marker
from packaging.tags import Tag, sys_tags
from packaging.utils import canonicalize_name, parse_wheel_filename

from vgd_kernel.features.environments.uv import PackageError


class Wheel(msgspec.Struct, frozen=True):
    """One file of a package."""

    file: Annotated[str, msgspec.Meta(pattern=r"^\w[\w.+!-]*\.whl\Z")]
    sha256: str
    url: str


class Package(msgspec.Struct, frozen=True):
    """A version of a package, for the machines that its marker describes."""

    name: str
    version: str
    wheels: tuple[Wheel, ...]
    marker: str = ""

    def __str__(self) -> str:
        return f"{self.name}=={self.version}"


class Lock(msgspec.Struct, frozen=True):
    """The pinned packages for some requirements; ``python`` is the minimum version, if set."""

    requirements: tuple[str, ...] = ()
    packages: tuple[Package, ...] = ()
    python: str | msgspec.UnsetType = msgspec.UNSET  # unset is not encoded, so hashes stay the same

    def to_json(self) -> dict[str, Any]:
        return dict(msgspec.to_builtins(self))

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Self:
        return msgspec.convert(data, cls)

    @property
    def wheels(self) -> dict[str, Wheel]:
        """The wheels of all platforms, by hash."""
        return {wheel.sha256: wheel for package in self.packages for wheel in package.wheels}

    def applicable(self, markers: dict[str, str] | None = None) -> list[Package]:
        """Return the packages that a machine needs; by default, this one."""
        return [p for p in self.packages if not p.marker or Marker(p.marker).evaluate(markers)]

    def select(
        self,
        skip: Mapping[str, str] | None = None,
        *,
        tags: Iterable[Tag] | None = None,
        markers: dict[str, str] | None = None,
    ) -> dict[Package, Wheel]:
        """Return the best wheel of each package for a machine; by default, for this one.

        Args:
            skip: Versions that are not needed, by package name.
            tags: What the machine can run, best first.
            markers: Its values of environment markers.

        Raises:
            PackageError: Its Python is too old, or a package has no wheel for it.
        """
        if self.python and not Marker(f"python_full_version >= '{self.python}'").evaluate(markers):
            raise PackageError(
                f"The locked packages require Python {self.python} or newer, and this machine has "
                f"{platform.python_version()}. Use a newer Python, or older packages."
            )
        ranks = {tag: rank for rank, tag in enumerate(tags or sys_tags())}
        present: dict[str, str] = {canonicalize_name(k): v for k, v in (skip or {}).items()}
        selected = {}
        for package in self.applicable(markers):
            if present.get(package.name) == package.version:
                continue
            usable = {
                ranks[tag]: wheel
                for wheel in package.wheels
                for tag in parse_wheel_filename(wheel.file)[3] & ranks.keys()
            }
            if not usable:
                raise PackageError(
                    f"{package} has no wheel for Python {platform.python_version()} on "
                    f"{sysconfig.get_platform()}. Declare a version that has one, or add the wheel "
                    "to the package index and lock again (`vgd packages install FILE --upgrade`)."
                )
            selected[package] = usable[min(usable)]
        return selected

    def check_allowed(self, patterns: Iterable[str]) -> None:
        """Raise `PackageError` unless the patterns cover every package that this machine needs."""
        rules = [pattern.partition("==") for pattern in patterns]
        allowed = [f"{canonicalize_name(name)}=={version or '*'}" for name, _, version in rules]
        needed = map(str, self.applicable())
        if refused := [pin for pin in needed if not any(fnmatchcase(pin, a) for a in allowed)]:
            raise PackageError(
                f"This machine does not allow the Python packages {', '.join(refused)}. Ask its "
                "administrator to add them to the setting package_allow (VGD_PACKAGE_ALLOW)."
            )
