"""Plans each self-healing remedy (restart, move, scale, roll back) as a `Step`. No I/O.

`choose` picks the step that a user requests.

A builder returns None where its remedy does not apply. A step is *safe* if it overrides no choice
of the flow's author. `losses` adds the data that it destroys.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import assert_never

from vgd_kernel.features.deployments.control.scaling import LIGHT_LOAD
from vgd_kernel.features.deployments.replicas import partition_of
from vgd_kernel.features.healing import steps
from vgd_kernel.features.healing.incidents import Remedy, Step
from vgd_kernel.features.healing.readings import (
    CircuitReading,
    FlowReading,
    Observation,
    ReplicaReading,
    WorkerReading,
)
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.distribution.placement import MAX_REPLICAS

PAUSE_S = 120
"""Sources resume automatically after this time, so a stopped server leaves none paused."""

MAX_QUEUED = 1_000_000
"""The hard limit of a run (`RunOptions.max_queued`); a higher one is never reached."""


def restart_node(copy: ReplicaReading, node: str, *, is_safe: bool = False) -> Step | None:
    """Stop a node and start it again, with its context, its state and the messages it holds."""
    if copy.nodes is None or node not in copy.nodes:
        return None
    phrase = f'node "{copy.nodes[node].label}"'
    return Step("restart_node", node, phrase, {"copy": copy.id}, is_safe)


def reset_node(copy: ReplicaReading, node: str) -> Step | None:
    """Restart a node without its context and state, as redeploying a changed node does."""
    restart = restart_node(copy, node)
    return restart and replace(restart, remedy="reset_node")


def restart_copy(copy: ReplicaReading, *, is_safe: bool = False) -> Step:
    """Restart a replica from its last saved state."""
    return Step("restart_copy", copy.id, f'replica "{copy.id}"', is_safe=is_safe)


def move_copy(copy: ReplicaReading, seen: Observation, *, only_at_ease: bool = True) -> Step | None:
    """Move a replica to the least busy other worker; safe while other replicas keep running."""
    loads = {
        worker.name: worker.load
        for worker in seen.workers.values()
        if worker.name != copy.worker and worker.load is not None
    }
    to = min(loads, key=loads.__getitem__, default=None)
    if copy.device:
        return None
    if not copy.worker or to is None or (only_at_ease and loads[to] + copy.busy_cores > LIGHT_LOAD):
        return None
    phrase = f'replica "{copy.id}" from {copy.worker} to {to}'
    change = (f"worker of {copy.id}", copy.worker, to)
    args = {"from": copy.worker, "to": to}
    return Step("move_copy", copy.id, phrase, args, copy.replicas > 1, change)


def scale(copy: ReplicaReading, seen: Observation) -> Step | None:
    """Add a replica. Each has its own sources and contexts, so it is safe only with several."""
    if copy.device or copy.replicas >= MAX_REPLICAS:
        return None
    partition, count = partition_of(copy.id), copy.replicas
    return Step(
        "scale",
        partition,
        f'partition "{partition}" from {count} to {count + 1} replicas',
        {"from": count, "to": count + 1},
        is_safe=1 < count < len(seen.workers),
        change=(f"copies of {partition}", str(count), str(count + 1)),
    )


def raise_limit(copy: ReplicaReading, tab_id: str = "") -> Step | None:
    """Double the queue limit of a tab, the fullest by default, until the replica restarts."""
    tab = next((tab for tab in copy.tabs if tab_id in ("", tab.id)), None)
    if tab is None or tab.limit >= MAX_QUEUED:
        return None
    limit = min(2 * tab.limit, MAX_QUEUED)
    return Step(
        "raise_limit",
        tab.id,
        f'the queue limit of tab "{tab.label}" from {tab.limit:,} to {limit:,}',
        {"copy": copy.id, "from": tab.limit, "to": limit, "policy": tab.policy},
        change=(f"limit of {tab.id}", str(tab.limit), str(limit)),
    )


def pause_source(copy: ReplicaReading, tab_id: str = "") -> Step | None:
    """Pause the sources of a tab, as backpressure does when its queue is full."""
    tab = next((t for t in copy.tabs if tab_id in ("", t.id) and t.policy == "wait"), None)
    if tab is None:
        return None
    phrase = f'the sources of tab "{tab.label}" for {PAUSE_S} s'
    return Step("pause_source", tab.id, phrase, {"copy": copy.id, "seconds": PAUSE_S})


def open_circuit(copy: ReplicaReading, circuit: CircuitReading) -> Step:
    """Fail calls to a target immediately, until a probe gets a response."""
    phrase = f"the circuit breaker for {circuit.target} until it responds again"
    args = {"copy": copy.id, "node": circuit.node}
    return Step("open_circuit", circuit.target, phrase, args)


def set_aside() -> Step:
    """Move the messages that a flow fails on to the dead-letter queue."""
    return Step("set_aside", "", "the failed messages to the dead-letter queue", is_safe=True)


def roll_back(flow: FlowReading, *, is_safe: bool = False) -> Step | None:
    """Deploy the last good revision again; never safe once the current revision is settled."""
    if flow.last_good is None:
        return None
    return Step(
        "roll_back",
        str(flow.last_good),
        f"from revision {flow.revision} to revision {flow.last_good}",
        {"from": flow.revision, "to": flow.last_good},
        is_safe and not flow.is_settled,
    )


def add_worker(worker: WorkerReading, seen: Observation) -> Step | None:
    """Add a worker to the built-in cluster, for the busiest replica of a shared worker."""
    hosted = seen.copies_on(worker.name)
    if not worker.is_own:
        return None
    copy = hosted[0][1].id if len(hosted) > 1 and not hosted[0][0].is_rolling else ""
    phrase = f'a worker for replica "{copy}"' if copy else "a worker"
    return Step("add_worker", worker.name, phrase, {"copy": copy}, seen.may_grow and bool(copy))


def restart_worker(worker: WorkerReading, *, delay_s: float = 0.0) -> Step | None:
    """Start a new worker, move all replicas there, and stop the old one."""
    if not worker.is_own:
        return None
    phrase = f"worker {worker.name} with a new one"
    return Step("restart_worker", worker.name, phrase, is_safe=True, delay_s=delay_s)


def applicable(*steps: Step | None) -> tuple[Step, ...]:
    return tuple(step for step in steps if step is not None)


_NEEDS = {
    "restart_node": "a running node",
    "reset_node": "a running node",
    "move_copy": "a running replica and another worker",
    "raise_limit": "a running tab whose limit is below 1,000,000",
    "pause_source": "a running tab whose queue policy is to wait",
    "open_circuit": "a connection that has been used",
    "roll_back": "an earlier healthy revision",
    "add_worker": "a replica on a worker of the server's built-in cluster",
    "restart_worker": "a replica on a worker of the server's built-in cluster",
}


def choose(seen: Observation, flow: FlowReading, remedy: Remedy, target: str) -> Step:
    """Return the step that a user requests; the target's id or name is optional if there is one.

    Raises:
        FlowError: The remedy does not apply, or the target is missing or unknown.
    """
    options = [
        (step, label)
        for copy in flow.copies
        for step, label in _options(seen, flow, copy, remedy)
        if step is not None
    ]
    if not options:
        raise FlowError(
            f'{remedy} does not apply to "{flow.name}" right now: it requires '
            f"{_NEEDS.get(remedy, 'a running replica')}. Choose another remedy."
        )
    matches = [step for step, label in options if target in ("", step.target, label)]
    if len({step.target for step in matches}) != 1:
        labels = list(dict.fromkeys(label or step.target for step, label in options))
        problem = (
            f"The target {target!r:.80} is unknown or ambiguous"
            if target
            else "No target was specified"
        )
        raise FlowError(f"{problem}. Specify exactly one of: {', '.join(labels[:12])}.")
    return matches[0]


def _options(
    seen: Observation, flow: FlowReading, copy: ReplicaReading, remedy: Remedy
) -> Iterator[tuple[Step | None, str]]:
    """Yield the steps of a remedy in one replica, each with the name of its target."""
    worker = seen.workers.get(copy.worker)
    match remedy:
        case "restart_node" | "reset_node":
            restart = steps.restart_node if remedy == "restart_node" else steps.reset_node
            for id, node in (copy.nodes or {}).items():
                yield restart(copy, id), node.label
        case "raise_limit" | "pause_source":
            make = steps.raise_limit if remedy == "raise_limit" else steps.pause_source
            yield from ((make(copy, tab.id), tab.label) for tab in copy.tabs)
        case "open_circuit":
            yield from ((steps.open_circuit(copy, circuit), "") for circuit in copy.circuits)
        case "restart_copy":
            yield steps.restart_copy(copy), ""
        case "move_copy":
            yield steps.move_copy(copy, seen, only_at_ease=False), ""
        case "scale":
            yield steps.scale(copy, seen), ""
        case "set_aside":
            yield steps.set_aside(), ""
        case "roll_back":
            yield steps.roll_back(flow), ""
        case "add_worker":
            yield steps.add_worker(worker, seen) if worker else None, ""
        case "restart_worker":
            yield steps.restart_worker(worker) if worker else None, ""
        case _:
            assert_never(remedy)
