"""Lists the npm packages that a flow's community nodes need, and installs them on workers.

By default a partition waits for a worker that has its packages, and the reason names the missing
ones. With ``bring_packages`` in its placement, the worker first installs them from npm, in the
server's versions, without install scripts, and subject to its own ``palette_allow``.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.planner import DASK, IN_FOLDER
from vgd_kernel.model.catalog.community import Guest
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import Registry, installed

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.link import Link

NODEJS = "Node.js"
"""A pseudo-module that workers list if they can run community nodes."""

POLL_S = 2.0
"""The worker responds after this long, because an installation may take minutes."""


def needed_packages(entries: Iterable[Entry], registry: Registry | None = None) -> dict[str, str]:
    """Return the locally installed version of each package that the entries use."""
    classes = map((registry or installed()).get, {entry["type"] for entry in entries})
    origins = (cls.origin for cls in classes if cls is not None and issubclass(cls, Guest))
    return {origin.name: origin.version for origin in origins}


def as_modules(packages: Iterable[str]) -> frozenset[str]:
    """Return the pseudo-modules that represent npm packages in the planner."""
    return frozenset(f"npm package {name}" for name in packages)


def modules_of(link: Link, packages: Iterable[str]) -> frozenset[str]:
    """Return the modules, including pseudo-modules, of a worker with these packages."""
    modules = link.modules if link.card.uplink else link.modules | {DASK}
    return modules | as_modules(packages) | ({IN_FOLDER} if link.card.embedded else set())


class NpmPackages:
    """The npm packages on a worker, and the installations in progress."""

    def __init__(self) -> None:
        self._installing: dict[tuple[str, str], asyncio.Future[None]] = {}

    def versions(self) -> Mapping[str, str]:
        return installed().guests.versions()

    def modules(self) -> list[str]:
        """Return the Node.js pseudo-module if Node.js is available."""
        return [NODEJS] if installed().guests.can_run() else []

    async def bring(self, packages: Mapping[str, str]) -> dict[str, Any]:
        """Start or continue installing missing packages; return ``done`` and ``progress``.

        Raises:
            VgdError: A package cannot be installed, or is not allowed here.
        """
        for name, version in packages.items():
            key = name, version
            if key not in self._installing and self.versions().get(name) != version:
                work = asyncio.to_thread(installed().guests.install, name, version)
                self._installing[key] = asyncio.ensure_future(work)
            if (installing := self._installing.get(key)) is not None:
                await asyncio.wait([installing], timeout=POLL_S)
                if not installing.done():
                    return {"done": False, "progress": f"installing {name}@{version}"}
                self._installing.pop(key, None)
                installing.result()
        return {"done": True, "progress": ""}


async def bring_packages(
    link: Link, flow: list[Entry], note: Callable[[str], None], registry: Registry | None = None
) -> None:
    """Have a worker install a flow's packages; ``note`` gets the progress.

    Raises:
        VgdError: The installation failed or is not allowed, or the worker is lost.
    """
    packages, last = await asyncio.to_thread(needed_packages, flow, registry), ""
    if link.card.embedded:  # it reads the flow's folder
        packages = dict(packages.items() & installed().guests.versions().items())
    while packages and not (answer := await link.request("bring", packages=packages))["done"]:
        if answer["progress"] != last:
            last = answer["progress"]
            note(f"{link.card.name} is {last}")
