"""Finds a run's faults, its waiting nodes, and the failed nodes that block a message's path."""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import replace
from typing import Any

from vgd_kernel.engine.execution.run_components import RunComponents
from vgd_kernel.engine.reporting.readiness import is_source
from vgd_kernel.model.catalog.community import Guest
from vgd_kernel.model.document.wiring import reachable, wires_of
from vgd_kernel.model.errors import Problem
from vgd_kernel.toolkit.python.code_analysis import with_import_advice
from vgd_kernel.toolkit.telemetry.faults import Fault

IsEnd = Callable[[Mapping[str, Any]], bool]
"""Returns whether a node's entry is one of a message's destinations."""


def left_out(components: RunComponents) -> dict[str, tuple[Problem, ...]]:
    """Return the errors of each node that is not in the plan or whose start has raised, by id."""
    plan, reasons = components.plan, dict[str, tuple[Problem, ...]]()
    for problem in plan.problems:
        is_absent = problem.node not in plan.nodes and problem.node not in plan.flow.containers
        if problem.severity == "error" and is_absent:
            reasons[problem.node] = (*reasons.get(problem.node, ()), problem)
    return reasons | dict(components.shared_state.left_out)


def faults(components: RunComponents) -> tuple[Fault, ...]:
    """Return one fault for each node that does not work, or is still starting."""
    missing = left_out(components)
    by_node = {id: _left_out_fault(components, id, missing) for id, each in missing.items() if each}
    for id, problems in components.plan.findings.items():
        # It runs without the wrong field, as in Node-RED; for a source that may be its schedule.
        node = components.nodes.get(id)
        errors = [problem for problem in problems if problem.severity == "error"]
        if (
            errors
            and node is not None
            and is_source(node)
            and not isinstance(node.plan.config, Guest)
        ):
            by_node.setdefault(id, Fault.of_problem(errors[0], "not-started"))
    for fault in components.shared_state.readiness.faults(components.nodes):
        by_node.setdefault(fault.node, fault)
    return tuple(replace(each, cause=with_import_advice(each.cause)) for each in by_node.values())


def _left_out_fault(
    components: RunComponents, id: str, missing: Mapping[str, tuple[Problem, ...]]
) -> Fault:
    """Return why a node was left out, followed by the reason of its failed config node."""
    fault, entry = Fault.of_problem(missing[id][0]), components.plan.flow.nodes.get(id, {})
    texts = (value for key, value in entry.items() if isinstance(value, str) and key != "name")
    used = (value for value in texts if value != id)
    cause = fault.cause
    if config := next(filter(missing.get, used), None):
        cause = f"{cause.rstrip('.')}. {Fault.of_problem(missing[config][0])}"
    return replace(fault, node=id, name=str(entry.get("name") or fault.name), cause=cause)


def has_startup_code(components: RunComponents) -> bool:
    """Return whether a node has On Start code, which runs without a message."""
    plans = components.plan.nodes.values()
    return any(plan.entry.get("initialize") and plan.config for plan in plans)


def waiting(components: RunComponents) -> dict[str, str]:
    """Return a sentence for each node that still waits for an input, by ID."""
    state = components.shared_state
    return {
        id: f'Node "{components.nodes[id].display_name}" still waits for {text}.'
        for id, missing in (*state.missing_inputs.items(), *state.held_inputs.items())
        if id in components.nodes and (text := missing())
    }


def follows_untaken_branch(components: RunComponents, id: str) -> bool:
    """Return whether a node before this one is disabled, or kept a message from coming here."""
    sources: dict[str, list[tuple[str, int]]] = {}
    for source, entry in components.plan.flow.nodes.items():
        for port, target in wires_of(entry):
            sources.setdefault(target, []).append((source, port))

    def sent(source: str, port: int) -> int:
        return (
            sum(components.nodes[source].sent[port : port + 1]) if source in components.nodes else 0
        )

    upstream = [id]
    for target in upstream:
        for source, port in sources.get(target, ()):
            if source not in components.nodes:
                return True
            node = components.nodes[source]
            received = node.extra + sum(sent(*wire) for wire in sources.get(source, ()))
            if source != id and sent(source, port) < received:
                return True
            if source not in upstream:
                upstream.append(source)
    return False


def source_advice(components: RunComponents) -> str:
    """Return the first `Traits.source_advice` of a node without an input wire."""
    plan = components.plan
    configs = (node.config for id, node in plan.nodes.items() if not plan.senders.get(id))
    return next(filter(None, (config.source_advice for config in configs if config)), "")


def obstacle(
    components: RunComponents, start: str, is_end: IsEnd, *, is_certain: bool = True
) -> Fault | None:
    """Return the fault of a left-out node between node ``start`` and its destinations.

    With ``is_certain``, return it only if there is no other path to a destination.
    """
    if not components.shared_state.left_out and not components.plan.problems:
        return None
    missing, entries = left_out(components), components.plan.flow.nodes
    if not missing:
        return None
    if missing.get(start):
        return _left_out_fault(components, start, missing)
    if is_certain:
        # Complete nodes and wires to other workers are paths too. Catch nodes are not: a node that
        # was left out drops its messages without an error.
        listeners = [id for id, node in components.nodes.items() if node.type == "complete"]
        for id in _reached(entries, [start, *listeners], missing):
            config = components.nodes[id].plan.config if id in components.nodes else None
            if id not in missing and (is_end(entries[id]) or (config and config.spec.hidden)):
                return None
    for id in _reached(entries, [start], missing):
        if missing.get(id) and any(is_end(entries[end]) for end in _reached(entries, [id], ())):
            return _left_out_fault(components, id, missing)
    return None


def _reached(
    entries: Mapping[str, Mapping[str, Any]], starts: Iterable[str], stops: Collection[str]
) -> list[str]:
    """Return the IDs of the nodes reachable by wires, nearest first, not passing ``stops``."""

    def targets(id: str) -> list[str]:
        return [] if id in stops else [to for _, to in wires_of(entries[id]) if to in entries]

    return reachable((id for id in starts if id in entries), targets)
