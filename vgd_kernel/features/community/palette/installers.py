"""The packages of a Node-RED user directory and of the palette's folder, as one list."""

from __future__ import annotations

from collections.abc import Sequence

from vgd_kernel.features.community.palette.installer import Installer
from vgd_kernel.features.community.palette.manifests import Json


class Installers:
    """Combines the installers of a user directory and of the palette's folder.

    Attributes:
        default: The installer for new packages.
    """

    def __init__(self, in_order: Sequence[Installer], default: Installer) -> None:
        """``in_order`` lists the installers in the search order of their folders."""
        self._in_order, self.default = in_order, default

    def installed(self) -> list[Json]:
        """Return the packages that are in effect; see `Installer.installed`."""
        packages = {p["name"]: p for each in reversed(self._in_order) for p in each.installed()}
        return [packages[name] for name in sorted(packages)]

    def for_adding(self, package: str) -> Installer:
        """Return the installer whose copy of a package will be in effect."""
        return next(i for i in self._in_order if i is self.default or i.path(package).is_dir())

    def for_removing(self, name: str) -> Installer:
        """Return an installer that has a package, preferably the default one."""
        candidates = (self.default, *self._in_order)
        having = (i for i in candidates if any(p["name"] == name for p in i.installed()))
        return next(having, self.default)
