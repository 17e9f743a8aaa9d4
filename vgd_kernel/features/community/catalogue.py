"""The node types of the installed npm packages; implements `model.catalog.community.GuestTypes`."""

from __future__ import annotations

import threading
from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.features.community.packages import Package, describe, modified_ns
from vgd_kernel.features.community.user_folder import (
    find_packages,
    may_have_nodes,
    nodes_dirs_of,
    user_folder_of,
)
from vgd_kernel.model.errors import PlatformError

if TYPE_CHECKING:
    from vgd_kernel.features.community.installation import Installation
    from vgd_kernel.model.catalog.community import Guest, Host, RunView


class Catalogue:
    """The node types in the package folders. It rescans on changes, so no restart is needed.

    Attributes:
        installation: The package folders and Node.js.
    """

    def __init__(self, installation: Installation, *, reads_nodes_dir: bool = False) -> None:
        """``reads_nodes_dir`` means that `in_folder` discovered the first folder."""
        self._reads_nodes_dir = reads_nodes_dir
        self._may_run = not reads_nodes_dir
        self._own: frozenset[str] = frozenset()
        self._by_folder: dict[Path, Catalogue] = {}
        self.installation = installation
        self._scan_lock = threading.Lock()
        self._read_lock = threading.Lock()  # held for seconds: `packages` must not wait for it
        self._stamp: dict[Path, int] | None = None
        self._unread: dict[str, str] = {}
        self._inner_types: dict[str, set[str]] = {}
        self._packages: dict[str, Package] = {}
        self._types: dict[Package, Mapping[str, type[Guest]]] = {}
        self._classes: dict[str, type[Guest]] = {}
        self._read_of: Mapping[str, Package] | None = None
        self._broken: dict[str, str] = {}

    def packages(self) -> Mapping[str, Package]:
        """Return the installed packages by name; their forms are not read for this."""
        with self._scan_lock:
            if self._stamp is None or any(modified_ns(p) != ns for p, ns in self._stamp.items()):
                self._search()
            return self._packages

    def _search(self) -> None:
        folders, user = self.installation.folders, self.installation.user_settings
        before = {path: modified_ns(path) for path in self._stamp or ()}
        watched, nodes_dirs, self._unread = [], user.nodes_dirs, {}
        if self._reads_nodes_dir:
            watched.append(folders[0] / "settings.js")
            try:
                nodes_dirs = nodes_dirs_of(folders[0], self.installation, may_run=self._may_run)
            except PlatformError as error:
                self._unread = {"settings.js": str(error)}
        packages: dict[str, Package] = {}
        for package in find_packages(folders, nodes_dirs, watched):
            if package.script or user.packages.loads(package.name, package.version):
                packages.setdefault(package.name, package)
        self._stamp = {path: before.get(path, modified_ns(path)) for path in watched}
        common = set(find_packages(folders[-1:], (), []) if folders[1:] else packages.values())
        self._own = frozenset(name for name, each in packages.items() if each not in common)
        self._packages = packages

    def own_packages(self) -> frozenset[str]:
        """Return the names of the packages that are the user directory's, not the palette's."""
        self.packages()
        return self._own

    def _allow_running(self) -> None:
        if not self._may_run:
            with self._read_lock, self._scan_lock:
                self._may_run, self._stamp, self._types = True, None, {}

    def in_folder(self, folder: Path, *, may_run: bool = False) -> Catalogue:
        """Return the catalog for a folder's flows: this one, unless it has local nodes."""
        folder, folders = user_folder_of(folder), self.installation.folders
        if may_run and not self._may_run and folder.resolve() == folders[0].resolve():
            self._allow_running()
        if len(folders) > 1 or folder in folders or not may_have_nodes(folder):
            return self
        if folder not in self._by_folder:
            places = replace(self.installation, folders=(folder, *folders))
            self._by_folder.setdefault(folder, Catalogue(places, reads_nodes_dir=True))
        other = self._by_folder[folder].in_folder(folder, may_run=may_run)
        return (
            other if other.packages() != self.packages() or "settings.js" in other.broken else self
        )

    def needed(self, names: Iterable[str]) -> dict[str, Package]:
        """Return the named packages, those that their subflows need, and all plugins."""
        installed, required = self.packages(), list(names)
        for name in required:
            inner = (self._classes.get(kind) for kind in self._inner_types.get(name, ()))
            required += {cls.origin.name for cls in inner if cls} - set(required)
        return {k: v for k, v in installed.items() if k in required or not v.has_nodes}

    @property
    def classes(self) -> Mapping[str, type[Guest]]:
        """The node classes by type. A package's classes are reused until it changes."""
        with self._read_lock:
            packages = self.packages()
            if packages is not self._read_of:
                self._broken = {}
                self._types = {package: self._read(package) for package in packages.values()}
                self._classes = {}
                for types in self._types.values():
                    self._classes |= {k: v for k, v in types.items() if k not in self._classes}
                self._read_of = packages
            return self._classes

    @property
    def broken(self) -> Mapping[str, str]:
        """The load error of each package, as of the last access to `classes`."""
        return self._unread | self._broken

    def versions(self) -> Mapping[str, str]:
        return {name: package.version for name, package in self.packages().items()}

    def can_run(self) -> bool:
        try:
            self.installation.nodejs()
        except PlatformError:
            return False
        return True

    def install(self, name: str, version: str) -> None:
        """Install a package and the runtime, and read its forms; blocks.

        Raises:
            VgdError: That fails, or is not allowed.
        """
        self.installation.add_package(f"{name}@{version}")
        self.installation.ensure_runtime()
        _ = self.classes

    def _read(self, package: Package) -> Mapping[str, type[Guest]]:
        from vgd_kernel.features.community.node_classes import (
            node_classes,  # few have any package
        )
        from vgd_kernel.features.community.static_node_types import outline

        if self._types.get(package) or not package.has_nodes:
            return self._types.get(package, {})
        try:
            may_run = self._may_run or package.name not in self._own
            description = describe(package, self.installation, may_run=may_run) or outline(package)
        except PlatformError as error:
            if str(error) not in self._broken.values():  # report a missing Node.js only once
                self._broken[package.name] = str(error)
            return {}
        if not description["types"]:
            reason = "; ".join(description["problems"][:2]) or "its forms do not declare any"
            self._broken[package.name] = f"The package {package.name} has no node types: {reason}."
        facts = description["types"].values()
        self._inner_types[package.name] = {kind for each in facts for kind in each.get("uses", ())}
        return node_classes(package, description, self)

    def host(self, view: RunView) -> Host:
        """Return the host that runs these types in a run."""
        from vgd_kernel.features.community.sidecar import NodeRedSidecar

        return NodeRedSidecar(self, view)
