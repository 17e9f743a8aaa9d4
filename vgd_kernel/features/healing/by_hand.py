"""Finds the step that a person means by a remedy and a target. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from typing import assert_never

from vgd_kernel.features.healing import steps
from vgd_kernel.features.healing.incidents import Remedy, Step
from vgd_kernel.features.healing.readings import CopyReading, FlowReading, Observation
from vgd_kernel.model.errors import FlowError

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
    meant = [step for step, label in options if target in ("", step.target, label)]
    if len({step.target for step in meant}) != 1:
        labels = list(dict.fromkeys(label or step.target for step, label in options))
        saw = (
            f"The target {target!r:.80} is unknown or ambiguous"
            if target
            else "No target was specified"
        )
        raise FlowError(f"{saw}. Specify exactly one of: {', '.join(labels[:12])}.")
    return meant[0]


def _options(
    seen: Observation, flow: FlowReading, copy: CopyReading, remedy: Remedy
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
