"""Parses ``NAME@VERSION`` package specs, and checks them against the allowlist."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase

from vgd_kernel.features.community.palette.requests import PackageError

MAX_SPEC_LENGTH = 214
"""The maximum length of a spec, which is npm's limit for a name."""

_WORD = r"[A-Za-z0-9][\w.-]*"
_SPEC = re.compile(rf"((?:@{_WORD}/)?{_WORD})(?:@([\w*^~<>=][\w.*^~<>=|+ -]*))?", re.ASCII)
_ARCHIVES = (".tgz", ".tar", ".tar.gz")


@dataclass(frozen=True, slots=True)
class PackageSpec:
    """A package, and which of its versions is meant.

    Attributes:
        name: On npm.
        version: A version, a range or a tag; empty for the newest.
    """

    name: str
    version: str = ""

    def __str__(self) -> str:
        """Return the spec for npm. The version keeps npm from treating the name as a path."""
        return f"{self.name}@{self.version or 'latest'}"


def parse_spec(text: object) -> PackageSpec:
    """Read ``NAME`` or ``NAME@VERSION``.

    >>> parse_spec("@flowfuse/node-red-dashboard@^1.20")
    PackageSpec(name='@flowfuse/node-red-dashboard', version='^1.20')

    Raises:
        PackageError: It is anything else that npm would take: an address, a file, an alias.
    """
    spec = text.strip() if isinstance(text, str) else ""
    match = _SPEC.fullmatch(spec) if len(spec) <= MAX_SPEC_LENGTH else None
    if match is None or spec.lower().endswith(_ARCHIVES):
        raise PackageError(
            f"{str(text)[:80]!r} is not a valid package name; expected NAME or NAME@VERSION, such "
            "as node-red-contrib-moment@4. URLs, folders and archives are not supported."
        )
    return PackageSpec(match[1], match[2] or "")


def is_allowed(name: str, version: str | None, patterns: Sequence[str]) -> bool:
    """Return whether an allowlist has a package version, or any version if that is None.

    >>> is_allowed("node-red-node-ping", "0.3.3", ["node-red-node-*"])
    True
    >>> is_allowed("node-red-dashboard", "2.0.0", ["node-red-dashboard@3.*"])
    False
    """
    return any(
        version is None or fnmatchcase(version, versions or "*")
        for versions in _versions_allowed(name, patterns)
    )


def as_allowed(spec: PackageSpec, patterns: Sequence[str]) -> PackageSpec:
    """Return a spec, with a missing version filled in from the allowlist if it has one.

    Raises:
        PackageError: The list does not have the package.
    """
    versions = _versions_allowed(spec.name, patterns)
    if not versions:
        raise not_allowed(spec.name, patterns)
    return spec if spec.version or "" in versions else PackageSpec(spec.name, versions[0])


def not_allowed(package: str, patterns: Sequence[str]) -> PackageError:
    expected = f"{', '.join(patterns)}" if patterns else "none"
    return PackageError(
        f"{package} is not on the allowlist (allowed packages: {expected}). Ask the administrator "
        "to add it to palette_allow."
    )


def _versions_allowed(name: str, patterns: Sequence[str]) -> list[str]:
    parts = [(pattern[:1], *pattern[1:].partition("@")) for pattern in patterns]
    return [versions for first, rest, _, versions in parts if fnmatchcase(name, first + rest)]
