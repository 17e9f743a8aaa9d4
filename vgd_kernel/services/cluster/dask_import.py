"""Imports Dask with its logging setup off and a TLS patch on, and reduces its idle CPU use."""

import logging
from functools import wraps
from types import ModuleType
from typing import Any

from vgd_kernel.system import patches
from vgd_kernel.toolkit.python.garbage import without_collector

QUIET = {
    "distributed": {
        "worker": {"profile": {"enabled": False}},
        "admin": {"tick": {"interval": "1s", "cycle": "5s"}, "system-monitor": {"interval": "5s"}},
    }
}
"""Defaults for a mostly idle worker: no sampling profiler, and slower ticks. An idle worker uses
0.5 % of a core instead of 2.5 %. The user's own Dask configuration takes precedence."""

IDLE_S = 3.0
"""The interval of heartbeats and idle checks in a scheduler without tasks; Dask's are 0.5 s at
most. Lost workers are detected by their connections."""


def quiet_scheduler(base: Any, **options: Any) -> Any:
    """Return a Dask scheduler of the class ``base`` that does little while it has no tasks."""

    class Scheduler(base):  # type: ignore[misc]  # distributed has no types
        @wraps(base.heartbeat_worker)  # Dask inspects the signature
        def heartbeat_worker(self, *arguments: Any, **metrics: Any) -> Any:
            answer = super().heartbeat_worker(*arguments, **metrics)
            if not self.tasks and "heartbeat-interval" in answer:
                answer["heartbeat-interval"] = max(answer["heartbeat-interval"], IDLE_S)
            return answer

    scheduler = Scheduler(**options)
    for name in scheduler.periodic_callbacks.keys() & {"idle-timeout", "no-workers-timeout"}:
        scheduler.periodic_callbacks[name].callback_time = 1000 * IDLE_S
    return scheduler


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
