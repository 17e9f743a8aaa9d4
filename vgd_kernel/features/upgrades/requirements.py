"""Computes the packages that a device must change for a new version."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from importlib.metadata import distributions
from typing import NamedTuple

from packaging.requirements import InvalidRequirement, Requirement
from packaging.utils import canonicalize_name
from packaging.version import InvalidVersion, Version

from vgd_kernel.features.upgrades.versions import PROJECT
from vgd_kernel.model.errors import FlowError
from vgd_kernel.small_install.wheel import FULL, omitted_names, small_requirements


class Metadata(NamedTuple):
    version: str
    requires: Sequence[str] = ()
    extras: Sequence[str] = ()


Packages = Mapping[str, Metadata]


def read_packages(sites: list[str]) -> dict[str, Metadata]:
    """Return the packages in some folders by name; the first folder wins. Blocks."""
    packages: dict[str, Metadata] = {}
    for package in distributions(path=sites):
        fields = package.metadata
        if fields and "Name" in fields and "Version" in fields:
            with suppress(InvalidVersion):
                version, extras = str(Version(fields["Version"])), fields.get_all("Provides-Extra")
                metadata = Metadata(version, package.requires or (), extras or ())
                packages.setdefault(canonicalize_name(fields["Name"]), metadata)
    return packages


def _requirements(package: Metadata, extras: Iterable[str] = ()) -> Iterator[Requirement]:
    """Yield what a package requires on this machine, without markers."""
    for line in package.requires:
        with suppress(InvalidRequirement):
            need = Requirement(line)
            if not need.marker or any(need.marker.evaluate({"extra": e}) for e in ("", *extras)):
                need.name, need.marker = canonicalize_name(need.name), None
                yield need


def _own_requirements(package: Metadata, extras: set[str]) -> set[Requirement]:
    """Return the requirements of VisualGridDev, whose extras include each other."""
    needs = set(_requirements(package, extras))
    included = extras.union(*(need.extras for need in needs if need.name == PROJECT))
    if included != extras:
        return _own_requirements(package, included)
    return {need for need in needs if need.name != PROJECT}


def _is_met(need: Requirement, packages: Packages, path: tuple[Requirement, ...] = ()) -> bool:
    package = packages.get(need.name)
    if package is None or not need.specifier.contains(package.version, prereleases=True):
        return False
    if not need.extras or need in path:
        return True
    further = set(_requirements(package, need.extras)) - set(_requirements(package))
    return all(_is_met(each, packages, (*path, need)) for each in further)


def _new_requirements(new: Metadata, running: Packages) -> set[Requirement]:
    """Return the new version's requirements, inferring extras from the installed packages."""
    old = running.get(PROJECT, Metadata("0"))
    core = _own_requirements(old, set())
    extras = {
        extra
        for extra in old.extras
        if all(need.name in running for need in _own_requirements(old, {extra}) - core)
    }
    left_out = ({need.name for need in core} | omitted_names(old.requires)) - running.keys()
    required = _own_requirements(new, extras - {FULL})  # FULL only repeats the others
    if left_out and omitted_names(new.requires):  # the new version defines its small install
        small = new._replace(requires=small_requirements(new.requires))
        needed = {need.name for need in _own_requirements(small, extras)}
        left_out = {need.name for need in required} - needed - running.keys()
    return {need for need in required if need.name not in left_out}


def find_needs(new: Metadata, running: Packages, base: Packages) -> dict[str, list[str]]:
    """Return what a server has to resolve; all lists are empty if the base has everything.

    Returns:
        The ``requirements`` that the base does not meet, the ``constraints`` of the packages that
        stay, and the ``pins`` that would keep those at their versions.

    Raises:
        FlowError: An installed package excludes the new version.
    """
    required = _new_requirements(new, running)
    unmet = {need for need in required if not _is_met(need, base)}
    staying = base.keys() - {need.name for need in unmet} - {PROJECT}
    limits = set(required)
    for name in sorted(staying):
        for need in _requirements(base[name]):
            if need.name != PROJECT:
                limits.update([need] if _is_met(need, base) else [])
            elif not need.specifier.contains(new.version, prereleases=True):
                raise FlowError(
                    f"The installed package {name} {base[name].version} requires {need}. Upgrade "
                    "or remove it on the device first."
                )
    return {
        "requirements": sorted(map(str, unmet)),
        "constraints": sorted({f"{n.name}{n.specifier}" for n in limits if n.specifier and unmet}),
        "pins": sorted(f"{name}=={base[name].version}" for name in staying if unmet),
    }
