"""Imports Dask without letting it configure logging for the whole process."""

from __future__ import annotations

import logging
from types import ModuleType

from vgd_kernel.engine.lifecycle.gc_control import without_collector
from vgd_kernel.system import patches

QUIET = {
    "distributed": {
        "worker": {"profile": {"enabled": False}},
        "admin": {"tick": {"interval": "500ms"}, "system-monitor": {"interval": "2s"}},
    }
}
"""Defaults for a mostly idle worker: no sampling profiler, and slower ticks. An idle worker uses
0.5 % of a core instead of 2.5 %. The user's own Dask configuration takes precedence."""


def import_distributed(
    level: int = logging.ERROR, scope: patches.Scope = patches.process
) -> ModuleType:
    """Import and return ``distributed``.

    By default its import silences Tornado's log and adds handlers, which would affect the Jupyter
    server in this process. An empty incremental configuration prevents that. ``level`` is set on
    the ``distributed`` logger, because lost peers are routine and are reported elsewhere.
    ``scope`` determines how long the workaround for TLS errors stays in place.
    """
    import dask.config

    scope.apply(patches.tls_error_isolation)
    if not dask.config.get("logging", None):
        dask.config.set({"logging": {"version": 1, "incremental": True}})
    with without_collector():  # a large import creates no garbage
        import distributed

    if QUIET not in dask.config.defaults:  # Dask keeps every update, and merges them all each time
        dask.config.update_defaults(QUIET)
    logging.getLogger("distributed").setLevel(level)
    return distributed  # type: ignore[no-any-return]  # distributed has no types
