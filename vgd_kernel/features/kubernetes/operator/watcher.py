"""Watches the namespace with kopf, and wakes the reconcilers that an event affects.

Only kopf's plain event handlers are used. Its other handlers copy every resource into an
annotation, which is limited to 256 KiB, and wait 60 s after an exception.
"""

import asyncio
import logging
from collections.abc import Mapping
from typing import Any

import kopf

from vgd_kernel.features.kubernetes.api import FLOW, KINDS, KubernetesError, connection_info
from vgd_kernel.features.kubernetes.operator.reconciler import RESYNC_S, OperatorContext, Reconciler
from vgd_kernel.system.tasks import TaskSet, every

WATCHED = (FLOW, "StatefulSet", "Service", "ConfigMap", "Secret")

RETRY_S = 1.0

logger = logging.getLogger(__name__)


class Reconcilers:
    """A running reconciler for each resource."""

    def __init__(self, context: OperatorContext, tasks: TaskSet) -> None:
        self._context = context
        self._tasks = tasks
        self._running: dict[str, Reconciler] = {}

    def notice(self, kind: str, metadata: Mapping[str, Any]) -> None:
        """Dispatch a watch event, starting a reconciler for a new resource."""
        for reconciler in self._running.values():
            reconciler.notice(kind, metadata)
        if kind == FLOW:
            self._begin(metadata["name"])

    async def list_once(self) -> None:
        """Start a reconciler for every resource, retrying until their kind is served."""
        while True:
            try:
                names = await self._context.api.names(FLOW)
                break
            except KubernetesError as error:
                logger.warning("Cannot list the flows yet: %s", error)
                await asyncio.sleep(RETRY_S)
        for name in names:
            self._begin(name)

    def _begin(self, name: str) -> None:
        async def run() -> None:
            await self._running[name].run()
            del self._running[name]

        if name not in self._running:
            self._running[name] = Reconciler(name, self._context)
            self._tasks.spawn(run())


async def operate(context: OperatorContext, health_url: str | None) -> None:
    """Run the operator until a stop signal, serving liveness probes at ``health_url``."""
    tasks = TaskSet("operator")
    reconcilers = Reconcilers(context, tasks)
    settings = kopf.OperatorSettings()
    settings.scanning.disabled = True  # that would need rights beyond the namespace
    settings.posting.enabled = False
    settings.networking.error_backoffs = (0.5, 1, 2, *[4] * 30)
    try:
        await reconcilers.list_once()
        tasks.spawn(every(RESYNC_S, reconcilers.list_once))  # finds what a stalled watch missed
        await kopf.operator(
            registry=_registry(reconcilers),
            settings=settings,
            namespaces=[context.api.namespace],
            standalone=True,
            liveness_endpoint=health_url,
        )
    finally:
        await tasks.close()


def _registry(reconcilers: Reconcilers) -> kopf.OperatorRegistry:
    registry = kopf.OperatorRegistry()

    @kopf.on.login(registry=registry)
    def log_in(**_: Any) -> Any:
        return connection_info()

    def watch(kind: str) -> None:
        @kopf.on.event(*KINDS[kind], id=kind, registry=registry)
        async def on_event(*, meta: kopf.Meta, **_: Any) -> None:
            reconcilers.notice(kind, meta)

    for kind in WATCHED:
        watch(kind)
    return registry
