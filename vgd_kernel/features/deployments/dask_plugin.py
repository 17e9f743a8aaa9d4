"""A Dask worker plugin that lets the workers of a running cluster host flows.

Dask still owns their processes, with the drawbacks that `preload` lists. Users type this module's
path, so it must stay here.
"""

from collections.abc import Mapping
from contextlib import AsyncExitStack
from typing import Any

from distributed import WorkerPlugin

from vgd_kernel.services.cluster.card import CARD_KEY


class FlowHostPlugin(WorkerPlugin):  # type: ignore[misc]  # distributed has no types
    """Hosts flows on all current and future workers: ``client.register_plugin(FlowHostPlugin())``.

    It applies until the scheduler restarts. Registering it again restarts the workers' flows, and
    ``client.unregister_worker_plugin("vgd")`` stops them. When Dask restarts or retires a worker,
    its flows resume on another one.

    Args:
        labels: Labels that deployments can require.
    """

    name = "vgd"

    def __init__(self, *, labels: Mapping[str, str] | None = None) -> None:
        self._labels = {key: str(value) for key, value in (labels or {}).items()}
        self._stack: AsyncExitStack | None = None

    async def setup(self, worker: Any) -> None:
        """Start hosting, unless the worker is a ``vgd worker`` or has the preload script."""
        if CARD_KEY in worker.startup_information:
            return
        from vgd_kernel.features.deployments.preload import start_hosting

        self._stack = AsyncExitStack()
        endpoint = await start_hosting(worker, self._labels, self._stack)
        # The worker has already registered, so only its heartbeats can carry the card.
        worker.metrics[CARD_KEY] = lambda _: endpoint.card.to_json()

    async def teardown(self, worker: Any) -> None:
        """Stop the flows; called when the worker closes or the plugin is unregistered."""
        worker.metrics.pop(CARD_KEY, None)
        if self._stack is not None:
            await self._stack.aclose()
