"""Checks what a worker needs to run a flow: Python modules and node types.

It lists the needed and the installed modules, and renames node types so that a worker resolves them
as the server does.
"""

import contextlib
import pkgutil
import sys
from collections.abc import Collection, Iterable
from functools import cache
from pathlib import Path

from vgd_kernel.features.deployments.packages import NODEJS, as_modules, needed_packages
from vgd_kernel.features.deployments.planner import DASK, IN_FOLDER
from vgd_kernel.model.catalog.type_names import BUILTIN_PREFIX
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import GROUP, Registry, has_type, installed
from vgd_kernel.toolkit.python.libraries import entry_points
from vgd_kernel.toolkit.security.confinement import SANDBOX_TYPE


def needed_modules(
    entries: Collection[Entry], *, bring_packages: bool = False, registry: Registry | None = None
) -> frozenset[str]:
    """Return the modules of node packages, and what their nodes import when they start.

    Types that are not installed here need nothing: they are left out while the rest runs.
    Community nodes need Node.js, and their packages unless these are brought along.
    """
    registry = registry or installed()
    classes = [registry.get(type_name) for type_name in {entry["type"] for entry in entries}]
    packages = needed_packages(entries, registry)
    # a single script has no version, and cannot be brought
    names = {name for name, version in packages.items() if not (bring_packages and version)}
    own = {name for name in names if name not in installed().guests.versions()}
    foreign = as_modules(names - own) | {module + IN_FOLDER for module in as_modules(own)}
    foreign |= {NODEJS} if packages else set()
    foreign |= {DASK} if any(_runs_on_dask(entry, registry) for entry in entries) else set()
    return foreign.union(
        name.partition(".")[0]
        for cls in classes
        if cls is not None
        for name in (cls.__module__, *cls.spec.modules)
    )


def _runs_on_dask(entry: Entry, registry: Registry) -> bool:
    field = getattr(registry.get(entry["type"]), "model_fields", {}).get("run_in")
    if field is None or entry.get("d"):
        return False
    return bool(entry.get(field.alias or "run_in", field.default) == "dask")


@cache
def installed_modules() -> tuple[str, ...]:
    """Return the names of the modules that can be imported here; nothing is imported for it."""
    packages = {point.module for point in entry_points(group=GROUP)}
    names = {name.partition(".")[0] for name in (*sys.modules, *packages)}
    for folder in sys.path:  # pkgutil leaves out namespace packages, such as langgraph
        with contextlib.suppress(OSError):
            paths = Path(folder).iterdir() if folder.endswith("-packages") else ()
            names.update(path.name for path in paths if path.name.isidentifier())
    return tuple(sorted(names.union(module.name for module in pkgutil.iter_modules())))


def with_qualified_types(entries: Iterable[Entry]) -> list[Entry]:
    """Return a flow with its types renamed so that a worker resolves them as the server does."""
    return [_with_builtin_sandbox(entry) for entry in installed().pinned(entries)]


def _with_builtin_sandbox(entry: Entry) -> Entry:
    """Keep a package on the worker from overriding the node that confines the flow."""
    is_sandbox = has_type(entry, SANDBOX_TYPE)
    return {**entry, "type": BUILTIN_PREFIX + SANDBOX_TYPE} if is_sandbox else entry
