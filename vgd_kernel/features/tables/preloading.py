"""Loads the libraries of table steps ahead of time, in a kernel or a job's process that waits."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from vgd_kernel.model.catalog.type_names import BUILTIN_PREFIX
from vgd_kernel.model.registry import NodePackages
from vgd_kernel.settings import whole_environment
from vgd_kernel.system.address_space import limit_reservations

_TABLES = "vgd_kernel.features.tables"

_NODES = NodePackages([f"{_TABLES}.nodes"])
"""The only types that are looked up, because a registry would import those of other packages."""


def is_needed(entries: Iterable[Mapping[str, Any]]) -> bool:
    """Return whether one of the entries is a table step."""
    types = {entry["type"].removeprefix(BUILTIN_PREFIX) for entry in entries}
    return any(cls and "pandas" in cls.spec.modules for cls in map(_NODES.in_own_file, types))


def modules() -> Iterator[str]:
    """Prepare the process as a run does, and yield the modules to import."""
    limit_reservations(whole_environment())  # the libraries read its variables as they load
    # A package precedes its modules, or another thread that imports it could meet a deadlock.
    yield from ("numpy", "pyarrow", "pandas", "pyarrow.pandas_compat", "pyarrow.parquet", "chardet")
    yield from (f"{_TABLES}.nodes.read_table", f"{_TABLES}.steps.step")
    yield from (f"{_TABLES}.formats.reader", f"{_TABLES}.plan.planner")
