"""Estimates the memory and CPU time that each flow (tab) of a run uses, on request."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import asdict, dataclass
from typing import Any

from vgd_kernel.engine.delivery.limits import Load
from vgd_kernel.engine.execution.world import World
from vgd_kernel.engine.scheduling.ports import Target
from vgd_kernel.engine.scheduling.sizes import estimated_bytes
from vgd_kernel.model.document.queue_limits import QueuePolicy

_MAX_MEASURED = 256
"""The number of queued messages that are measured; the others are assumed to have their mean size.
"""


@dataclass(frozen=True, slots=True)
class FlowAccount:
    """The resource usage of one flow.

    Attributes:
        in_flight: The number of messages that asynchronous handlers are processing.
        queued_bytes: The estimated memory usage of the queued messages.
        context_bytes: The estimated memory usage of its contexts and node state.
        cpu_s: The estimated time that its nodes have occupied the run, in seconds.
        cpu_share: Its fraction (0 to 1) of the time used by all flows in the run.
        dropped: The number of messages dropped because the queue was full.
        limit: The maximum number of queued and in-flight messages.
        policy: What happens when the limit is exceeded.
        full: Whether the limit was exceeded and the queue has not yet drained to half of it.
    """

    nodes: int
    queued: int
    in_flight: int
    queued_bytes: int
    context_bytes: int
    cpu_s: float
    cpu_share: float
    errors: int
    dropped: int
    limit: int
    policy: QueuePolicy
    full: bool

    @property
    def bytes(self) -> int:
        return self.queued_bytes + self.context_bytes

    def to_json(self) -> dict[str, Any]:
        return asdict(self)


class _Usage:
    def __init__(self) -> None:
        self.nodes = self.queued = self.errors = self.context_bytes = 0
        self.cpu_s = 0.0
        self.sizes: list[int] = []


def account(world: World, queued: Iterable[tuple[Target, Any]]) -> dict[str, FlowAccount]:
    """Return the resource usage of each tab, given the entries in the run's queue."""
    limits = world.limits
    sums: dict[Load, _Usage] = {load: _Usage() for load in limits.loads().values()}
    for node in world.nodes.values():
        usage = sums.setdefault(limits.of(node.plan.container), _Usage())
        usage.nodes += 1
        usage.errors += node.errors
        usage.cpu_s += node.samples.cpu_s if node.samples else 0.0
        usage.context_bytes += _bytes(world.contexts.states.get(node.id))
    for scope, size in _contexts(world):
        scope_usage = sums.get(limits.of(scope.rpartition(":")[2]))
        if scope_usage is not None:
            scope_usage.context_bytes += size
    for target, item in queued:
        waiting = limits.owner(target)
        if waiting is not None:
            _add_queued(sums[limits.of(waiting.plan.container)], item)
    total_s = sum(usage.cpu_s for usage in sums.values())
    return {load.id: _account(load, usage, total_s) for load, usage in sums.items() if load.id}


def _add_queued(usage: _Usage, item: Any) -> None:
    usage.queued += 1
    if len(usage.sizes) < _MAX_MEASURED:
        usage.sizes.append(estimated_bytes(item))


def _contexts(world: World) -> Iterable[tuple[str, int]]:
    for store in world.contexts.stores.values():
        for scope, values in store.last_known.items():
            if scope != "global":
                yield scope, _bytes(values)


def _bytes(value: Any) -> int:
    return estimated_bytes(value) if value else 0


def _account(load: Load, usage: _Usage, total_s: float) -> FlowAccount:
    mean = sum(usage.sizes) / len(usage.sizes) if usage.sizes else 0.0
    return FlowAccount(
        nodes=usage.nodes,
        queued=usage.queued,
        in_flight=load.in_flight,
        queued_bytes=int(mean * usage.queued),
        context_bytes=usage.context_bytes,
        cpu_s=usage.cpu_s,
        cpu_share=usage.cpu_s / total_s if total_s else 0.0,
        errors=usage.errors,
        dropped=load.dropped,
        limit=load.limit.limit,
        policy=load.limit.policy,
        full=load.full,
    )
