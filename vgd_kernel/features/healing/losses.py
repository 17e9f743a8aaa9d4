"""Determines which data each remedy destroys when it is applied or undone. No I/O.

A step with any loss is only proposed, whatever the rules allow (`guards.objection`). Unknown data
counts as a loss.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from vgd_kernel.features.deployments.replicas import partition_of
from vgd_kernel.features.healing.incidents import Remedy, Step
from vgd_kernel.features.healing.inventory import Holding
from vgd_kernel.features.healing.readings import Observation

Inventory = Mapping[str, Holding]


@dataclass(frozen=True, slots=True)
class Facts:
    """The inputs for computing the losses of a step.

    Attributes:
        inventories: Of the replicas that the step touches, by id; None when one did not answer.
        changed: For a rollback, the ids of the nodes and tabs that it replaces; None for all.
    """

    inventories: Mapping[str, Inventory | None] = field(default_factory=dict)
    changed: Collection[str] | None = ()


Losses = Callable[[Step, Inventory, Facts], Iterable[str]]
"""Yields what a step destroys in one replica."""

Scope = Callable[[Step, str, Observation], Iterable[str]]
"""Yields the ids of the replicas that a step for a deployment touches."""


def _no_replica(step: Step, flow: str, seen: Observation) -> Iterable[str]:
    return ()


def _named_replica(step: Step, flow: str, seen: Observation) -> Iterable[str]:
    return filter(None, [step.args.get("copy", step.target)])


def _all_replicas(step: Step, flow: str, seen: Observation) -> Iterable[str]:
    return [copy.id for copy in seen.flows[flow].copies] if flow in seen.flows else ()


def _partition(step: Step, flow: str, seen: Observation) -> Iterable[str]:
    return (id for id in _all_replicas(step, flow, seen) if partition_of(id) == step.target)


def _on_worker(step: Step, flow: str, seen: Observation) -> Iterable[str]:
    return (copy.id for _, copy in seen.copies_on(step.target))


def _nothing(step: Step, inventory: Inventory, facts: Facts) -> Iterable[str]:
    return ()


def _node_restart(step: Step, inventory: Inventory, facts: Facts) -> Iterable[str]:
    own = inventory.get(step.target, Holding([]))
    return [*own.memory, *own.messages]


def _node_reset(step: Step, inventory: Inventory, facts: Facts) -> Iterable[str]:
    own = inventory.get(step.target, Holding([]))
    stored = [*own.context, *own.state] or ["whatever the node has stored by then"]
    return [*stored, *own.memory, *own.messages]


def _replica_restart(step: Step, inventory: Inventory, facts: Facts) -> Iterator[str]:
    for each in inventory.values():
        yield from (*each.memory, *each.messages, *each.run)


def _deployment(step: Step, inventory: Inventory, facts: Facts) -> Iterator[str]:
    for each in inventory.values():
        if facts.changed is None or not set(each.within).isdisjoint(facts.changed):
            yield from (*each.context, *each.state, *each.memory, *each.messages, *each.run)


def _scaling_up(step: Step, inventory: Inventory, facts: Facts) -> Iterator[str]:
    for each in inventory.values():
        for text in (*each.context, *each.state, *each.memory):
            yield f"{text} for the messages that go to the new replica"


def _scaling_down(step: Step, inventory: Inventory, facts: Facts) -> Iterator[str]:
    lost = _deployment(step, inventory, Facts(changed=None))
    return (f"{text} in the removed replica" for text in lost)


def _lower_limit(step: Step, inventory: Inventory, facts: Facts) -> Iterable[str]:
    drops = step.args.get("policy", "wait") != "wait"
    return ["any queued messages above the old limit"] if drops else ()


def _pause(step: Step, inventory: Inventory, facts: Facts) -> Iterable[str]:
    return ["the messages of sources that cannot wait, such as timers, UDP and MQTT with QoS 0"]


def _refusal(step: Step, inventory: Inventory, facts: Facts) -> Iterable[str]:
    return ["calls made between the service's recovery and the next probe"]


class Risk(NamedTuple):
    """The replicas that a remedy affects, and the losses of applying and of undoing it."""

    scope: Scope
    apply: Losses
    undo: Losses


RISKS: Mapping[Remedy, Risk] = {
    "restart_node": Risk(_named_replica, _node_restart, _nothing),
    "reset_node": Risk(_named_replica, _node_reset, _nothing),
    "restart_copy": Risk(_named_replica, _replica_restart, _nothing),
    "move_copy": Risk(_named_replica, _replica_restart, _replica_restart),
    "scale": Risk(_partition, _scaling_up, _scaling_down),
    "raise_limit": Risk(_no_replica, _nothing, _lower_limit),
    "pause_source": Risk(_no_replica, _pause, _nothing),
    "open_circuit": Risk(_no_replica, _refusal, _nothing),
    "set_aside": Risk(_no_replica, _nothing, _nothing),
    "roll_back": Risk(_all_replicas, _deployment, _deployment),
    "add_worker": Risk(_named_replica, _replica_restart, _replica_restart),
    "restart_worker": Risk(_on_worker, _replica_restart, _nothing),
}


def losses_of(step: Step, facts: Facts, *, is_undo: bool = False) -> tuple[str, ...]:
    """Return what applying or undoing a step destroys."""
    risk = RISKS[step.remedy]
    find = risk.undo if is_undo else risk.apply
    lost: list[str] = []
    for id, inventory in (facts.inventories or {"": {}}).items():
        if inventory is not None:
            lost += find(step, inventory, facts)
        elif find is not _nothing:
            lost.append(
                f'any context and state of "{id}", whose worker is outdated or not responding'
            )
    return tuple(dict.fromkeys(lost))


def assessed(step: Step, facts: Facts) -> Step:
    return replace(step, losses=losses_of(step, facts))
