"""Plans the run that gives one node its result, without repeating a side effect.

The plan goes upstream from the node. A step that has already run is replaced by a stand-in that
sends its retained output, and the search ends there. Table steps are the exception: they run again
and find their results in the cache, which also notices a file that has changed.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from vgd_kernel.engine.planning.compile import Plan
from vgd_kernel.model import FlowDocument, Message
from vgd_kernel.model.catalog.labels import reported_name
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.document.expand import SUBFLOW_PREFIX
from vgd_kernel.model.document.partial_runs import called_nodes, dead_end, is_on_a_tab, partial_flow
from vgd_kernel.model.document.pins import Pin, pins_of
from vgd_kernel.model.document.wiring import Wiring
from vgd_kernel.model.errors import FlowError, RunFailedError
from vgd_kernel.model.node import Node
from vgd_kernel.model.registry import entry_name
from vgd_kernel.notebook.node_values import Side, with_inner_ids
from vgd_kernel.notebook.run_errors import RUN_AGAIN, with_traceback_of
from vgd_kernel.services.inspection.node_data import NodeData
from vgd_kernel.services.inspection.snapshots import private_message
from vgd_kernel.services.pins import read_pin
from vgd_kernel.toolkit.runtime.repetition import effect_of, writes_or_runs_code


@dataclass(frozen=True, slots=True)
class EarlierResult:
    """What a node did when it last ran.

    Attributes:
        is_stale: It, or something that it depends on, has changed since.
        is_edited: Its own settings or input wires have been edited since.
        error: The first exception that it raised and that nothing caught.
        has_lost_files: Its run has overwritten or moved the files that it read.
    """

    data: NodeData
    is_stale: bool
    is_edited: bool
    error: BaseException | None
    has_lost_files: bool = False


@dataclass(frozen=True, slots=True)
class UpstreamSteps:
    """A run up to one node.

    Attributes:
        document: The flow to run.
        checked: The same flow with pins instead of stand-ins, for validation.
        running: The IDs of the nodes that do their work.
        to_retain: Those that would be replayed later, so that all their messages must be retained.
        replayed: The messages of each stand-in, by ID and output.
    """

    document: FlowDocument
    checked: FlowDocument
    running: frozenset[str]
    to_retain: frozenset[str]
    replayed: Mapping[str, list[list[Message]]]

    def read_messages(self, pin: Pin) -> list[list[Message]]:
        """Return the messages of a stand-in; see `PinReader`."""
        assert isinstance(pin, Mapping), "a stand-in names its node"
        return self.replayed[pin["node"]]


def plan_upstream_steps(
    document: FlowDocument, plan: Plan, node: str, side: Side, earlier: Mapping[str, EarlierResult]
) -> UpstreamSteps:
    """Return the run that gives a node its output, or with ``side="input"`` only its input.

    Raises:
        RunFailedError: One of the steps has failed before, and may have had an effect.
        FlowError: A step with a side effect would have to run again.
    """
    for loop in plan.loops.values():
        if node in (*loop.body, *([loop.start] if side == "output" else loop.ends)):
            raise FlowError(
                f'Step "{entry_name(document.entry(node))}" has a result for each item of '
                "its loop. Call collect().output() on it to get them as one table."
            )
    wiring = Wiring.of(document, links=True, disabled=True)
    running: set[str] = set()
    replayed: dict[str, list[list[Message]]] = {}
    pending = [node] if side == "output" else list(wiring.senders(node))
    while pending:
        id = pending.pop()
        entry = document.entry(id)
        if id in running or id in replayed or entry.get("d"):
            continue
        result = earlier.get(id)
        messages = None if id in plan.loops else _messages_to_replay(entry, plan, result)
        if id in plan.nodes and plan.nodes[id].loop:  # only its loop shows whether it has run
            messages, result = None, None
            if plan.nodes[id].loop in earlier:
                require_repeatable(id, document, plan)
        if messages is None:
            if result is not None and result.is_stale and not result.is_edited:
                require_repeatable(id, document, plan)
            running.add(id)
            pending += wiring.senders(id)
        else:
            replayed[id] = messages
    enabled = running | called_nodes(document, wiring, running)
    enabled.update(entry["id"] for entry in document if not is_on_a_tab(entry, document))
    if side == "input":
        document = FlowDocument(dead_end(node, x) if x["id"] == node else x for x in document)
        enabled.add(node)
    pinned = {id for id in replayed if pins_of(document.entry(id)) is not None}
    return UpstreamSteps(
        partial_flow(document, enabled, stand_ins=dict.fromkeys(replayed, "stored"), last=node),
        checked=partial_flow(document, enabled.difference(replayed) | pinned),
        running=frozenset(running),
        to_retain=frozenset(id for id in running if not effect_of(_config(plan, id)).is_cached),
        replayed=replayed,
    )


def require_repeatable(id: str, document: FlowDocument, plan: Plan) -> None:
    """Raise a `FlowError` unless a step is *pipe*, or a built-in one that reads or computes."""
    is_instance = document.entry(id)["type"].startswith(SUBFLOW_PREFIX)
    for each in sorted(with_inner_ids(document, [id])) if is_instance else [id]:
        config = _config(plan, each)
        if config is None or plan.nodes[each].entry["type"].startswith(SUBFLOW_PREFIX):
            continue  # it does not run, or only passes messages on
        type = builtin_type(config)
        is_harmless = effect_of(config).is_cached or not writes_or_runs_code(config)
        if "only computes" not in config.spec.roles and not (type and is_harmless):
            name = reported_name(plan.nodes[each].entry, config.__class__)
            raise FlowError(
                f'Step "{name}" would have to run again, which could repeat a write or a request. '
                f"{RUN_AGAIN}"
            )


def _config(plan: Plan, id: str) -> Node | None:
    return plan.nodes[id].config if id in plan.nodes else None


def _messages_to_replay(
    entry: Mapping[str, Any], plan: Plan, earlier: EarlierResult | None
) -> list[list[Message]] | None:
    """Return the messages that stand in for a node, by output, or None if it has to run."""
    if (pin := pins_of(entry)) is not None:
        return read_pin(pin)
    config_of = partial(_config, plan)
    config = config_of(entry["id"])
    effect = effect_of(config, config_of)
    if earlier is None or earlier.is_edited or (effect.is_cached and not earlier.has_lost_files):
        return None
    name = reported_name(entry, type(config) if config else None)
    if earlier.is_stale:
        return None
    data = earlier.data
    is_whole = bool(data.outputs) and all(port.is_whole for port in data.outputs)
    if is_whole and not data.errors:
        return _by_output(data)
    if effect.is_repeatable:
        return None
    if data.errors:
        text = f'Step "{name}" failed: {data.errors[0].text}\n{RUN_AGAIN}'
        if entry.get("code"):
            text += " If you have changed its function, run the cell that adds the step again."
        raise with_traceback_of(RunFailedError(text), earlier.error, entry)
    raise FlowError(
        f'Step "{name}" has already run, but its output was too large to retain. {RUN_AGAIN}'
    )


def _by_output(data: NodeData) -> list[list[Message]]:
    count = max(port.port for port in data.outputs) + 1
    messages: list[list[Message]] = [[] for _ in range(count)]
    for port in data.outputs:
        messages[port.port] += [private_message(each.msg) for each in port.messages]
    return messages
