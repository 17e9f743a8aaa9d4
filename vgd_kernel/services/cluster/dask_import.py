"""Import of Dask without its habit of setting up logging for the whole process."""

from __future__ import annotations

import logging
from types import ModuleType

from vgd_kernel.engine.collector import without_collector
from vgd_kernel.system.tls_errors import isolate_tls_errors

QUIET = {
    "distributed": {
        "worker": {"profile": {"enabled": False}},
        "admin": {"tick": {"interval": "500ms"}, "system-monitor": {"interval": "2s"}},
    }
}
"""Defaults for a worker that mostly waits: no sampling profiler, fewer looks at the clock. An idle
worker takes 0.5 % of a core instead of 2.5 %; a user's own Dask configuration wins."""


def import_distributed(level: int = logging.ERROR) -> ModuleType:
    """Return the module ``distributed``.

    By default its import silences tornado's log and adds handlers, which would change the
    Jupyter server that we live in. An incremental configuration without content changes nothing.

    Args:
        level: Level of the logger ``distributed``; lost peers are ordinary for us, and we report
            them ourselves.
    """
    import dask.config

    isolate_tls_errors()
    if not dask.config.get("logging", None):
        dask.config.set({"logging": {"version": 1, "incremental": True}})
    with without_collector():  # of a large import nothing is garbage
        import distributed

    if QUIET not in dask.config.defaults:  # Dask keeps every update, and merges them all each time
        dask.config.update_defaults(QUIET)
    logging.getLogger("distributed").setLevel(level)
    return distributed  # type: ignore[no-any-return]  # distributed has no types
