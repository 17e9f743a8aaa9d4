"""Self-healing actions that need no redeployment: restart a node, pause a tab, change a limit."""

from collections.abc import Callable
from typing import Any

from vgd_kernel.engine.delivery.backpressure import Hold
from vgd_kernel.engine.delivery.limits import Load
from vgd_kernel.engine.execution.run_components import RunComponents
from vgd_kernel.engine.lifecycle.deployment import Change, Deployer, deploy
from vgd_kernel.engine.lifecycle.starter import Starter
from vgd_kernel.engine.scheduling.clock import TimerHandle
from vgd_kernel.engine.scheduling.scheduler import Scheduler
from vgd_kernel.model.errors import FlowError, UnknownNodeError


class Repairs:
    """The operations that healing applies to a run. Use it only on the run's loop."""

    def __init__(
        self, components: RunComponents, starter: Starter, scheduler: Scheduler, deployer: Deployer
    ) -> None:
        self._components = components
        self._starter = starter
        self._scheduler = scheduler
        self._deployer = deployer
        self._contexts_before: dict[str, dict[str, Any]] = {}
        self._pauses: dict[str, tuple[TimerHandle, Callable[[], None]]] = {}

    async def restart(self, id: str, *, reset: bool = False) -> None:
        """Stop a node and start it again, with its context, its state and the messages it holds.

        With ``reset`` it starts without them.

        Raises:
            UnknownNodeError: No such node runs.
            FlowError: It is a config node, which others hold on to.
        """
        async with self._deployer.lock:
            scope = self._scope(id)
            plan = self._components.nodes[id].plan
            if plan.config is None or plan.config.spec.config:
                raise FlowError(
                    f'"{plan.label}" is a config node or a subflow and cannot be restarted by '
                    "itself. Restart the replica instead."
                )
            if reset:
                self._contexts_before[id] = self._components.contexts.read(scope)
            change = Change(
                self._components.plan, frozenset({id}), (id,), listeners=False, keeps_data=not reset
            )
            await deploy(self._components, change, self._starter, self._scheduler)

    def restore(self, id: str) -> None:
        """Give a node back the context that it had before its last reset.

        Raises:
            UnknownNodeError: No such node runs.
            FlowError: That would overwrite values that the node has set since.
        """
        scope, contexts = self._scope(id), self._components.contexts
        before = self._contexts_before.get(id, {})
        if newer := sorted(before.keys() & contexts.read(scope).keys()):
            values = ", ".join(f"{key} was {before[key]!r:.60}" for key in newer[:5])
            raise FlowError(
                "The node has set new values since the reset, and undoing the reset would "
                f"overwrite them. Restore its context manually: {values}."
            )
        for key, value in self._contexts_before.pop(id, {}).items():
            contexts.write(scope, key, value)

    def in_progress(self) -> set[str]:
        """Return the ids of the nodes whose handlers are waiting for something."""
        owners = self._components.activity.working_owners()
        return {id for id, node in self._components.nodes.items() if node in owners}

    def _scope(self, id: str) -> str:
        node = self._components.nodes.get(id)
        if node is None:
            raise UnknownNodeError(
                f'Node "{id}" is not running here. Use the ID of a running node.'
            )
        return self._components.contexts.node_scope(id, node.plan.container)

    def tabs(self) -> list[dict[str, Any]]:
        """Return the queue limits of the tabs, the fullest tab first."""
        containers = self._components.plan.flow.containers
        loads = [load for id, load in self._components.limits.loads().items() if id in containers]
        loads.sort(key=lambda load: -(load.queued + load.in_flight) / load.limit.limit)
        return [
            {
                "id": load.id,
                "label": str(containers[load.id].entry.get("label") or load.id),
                "limit": load.limit.limit,
                "policy": load.limit.policy,
            }
            for load in loads
        ]

    def _load(self, tab: str) -> Load:
        load = self._components.limits.loads().get(tab)
        if load is None:
            raise UnknownNodeError(f'Tab "{tab}" is not running here. Use the ID of a running tab.')
        return load

    def set_limit(self, tab: str, limit: int) -> None:
        """Give a tab another queue limit, until a deployment reads the limits again.

        Raises:
            UnknownNodeError: No such tab runs.
        """
        load = self._load(tab)
        load.limit = load.limit.model_copy(update={"limit": max(1, int(limit))})
        load.settle()

    def hold_back(self, id: str, cause: str) -> Callable[[], None] | None:
        """Pause the sources that lead to a node, until it restarts or the result is called.

        Returns None if the node does not run, or already holds them back for this cause.
        """
        node, backpressure = self._components.nodes.get(id), self._components.backpressure
        if node is None or any(it.node is node and it.cause == cause for it in backpressure.holds):
            return None
        return backpressure.place(Hold(node, cause))

    def pause(self, tab: str, seconds: float) -> None:
        """Pause the sources of a tab for a number of seconds; 0 resumes them.

        Raises:
            UnknownNodeError: No such tab runs.
        """
        load = self._load(tab)
        timer, ease = self._pauses.pop(tab, (None, None))
        if seconds > 0:
            clock = self._components.clock
            ending = clock.call_at(clock.now() + seconds, self.pause, tab, 0)
            self._pauses[tab] = ending, load.press()
        if timer is not None and ease is not None:
            timer.cancel()
            ease()
