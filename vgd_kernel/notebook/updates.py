"""Plans the canvas's partial runs: updates after an edit, and continuing an unfinished run.

An update has no side effects. Only nodes that cache their results run (`Effect.is_cached`), so the
unchanged ones do no work. Any other node is disabled, or replaced by a stand-in that relays its
retained output.
"""

from __future__ import annotations

import atexit
import shutil
import time
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from pathlib import Path
from tempfile import mkdtemp
from typing import TYPE_CHECKING, Any

from vgd_kernel.engine import Run
from vgd_kernel.model.document.partial_runs import nodes_of, partial_flow
from vgd_kernel.model.document.pins import fires_on, pins_of
from vgd_kernel.model.document.wiring import STRUCTURAL_TYPES, Wiring, reachable
from vgd_kernel.model.errors import NodeConfigError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.message import Message
from vgd_kernel.model.registry import Registry, has_type
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.services.inspection.node_data import DataSource
from vgd_kernel.toolkit.runtime.append_log import store
from vgd_kernel.toolkit.runtime.repetition import effect_of

if TYPE_CHECKING:
    from vgd_kernel.notebook.flow import Flow
    from vgd_kernel.notebook.live_run import LiveRun


_ALWAYS_ENABLED = (*STRUCTURAL_TYPES, "global-config", "sandbox")
"""An update disables all other config nodes, since they may open connections."""

_BY_CELL: dict[tuple[str, str], Continuation] = {}
"""The latest one that has run, by cell and flow name, since a fix in the code makes a new flow."""


class Continuation:
    """Tracks the last full run of a flow, so that the next run can continue it if unfinished."""

    def __init__(self, flow: Flow) -> None:
        self._flow = flow
        self._last: LiveRun | None = None
        self._began_s = 0.0
        self._key = flow._cell.id if flow._cell else "", flow.name

    def started(self, run: LiveRun) -> None:
        if run.part is not None or run is self._last:
            return
        memory = self._flow.inspection.steps
        self._last, self._began_s = run, memory.continued_s or time.time()
        if memory.nested_log and memory.continued_s:
            store(memory.nested_log, [None])
        elif any(_is_step(run.engine, entry["id"]) for entry in run.document):
            memory.nested_log = Path(mkdtemp(prefix="vgd-"), "appends.jsonl")
            atexit.register(shutil.rmtree, memory.nested_log.parent, ignore_errors=True)
        if self._key[0]:
            _BY_CELL[self._key] = self

    def run(self, *, is_full: bool) -> None:
        """Run the flow. Unless ``is_full``, steps reuse their results from an unfinished run."""
        if (live := self._flow.live) is not None and live.engine.is_in_handler:
            live.stop()  # its step may block the engine's thread for a long time
        latest = _BY_CELL.get(self._key, self)
        if self._last or latest._flow._cell == self._flow._cell:  # it is another flow of the name
            latest = self
        memory, earlier = self._flow.inspection.steps, latest._flow.inspection.steps
        last = latest._last
        memory.writes, memory.nested_log = earlier.writes, earlier.nested_log
        memory.items_of_loops = {} if is_full else earlier.items_of_loops
        is_unfinished = last is not None and engine_loop().call(_is_unfinished, last.engine)
        pressed = engine_loop().call(_pressed, last) if last and (is_unfinished or is_full) else []
        memory.continued_s = latest._began_s if is_unfinished and not is_full else None
        memory.oldest_s = time.time() if is_full else 0.0
        try:
            run = self._flow._start(self._flow, reuses=not is_full, mode="canvas")
        finally:
            memory.continued_s, memory.oldest_s = None, 0.0
        run._start_first_steps()
        if len(pressed) == 1 and run.engine.plan_of(pressed[0]):
            run._post(pressed[0], {"_msgid": run.engine.id[:16]})  # of several, the user chooses


def _is_step(run: Run, id: str) -> bool:
    plan = run.plan_of(id)
    return plan is not None and plan.config is not None and plan.config.spec.step


def _is_unfinished(run: Run) -> bool:
    """Return whether a run has failed, or has a step that is still working or was stopped."""
    steps = [status for id, status in run.statuses().items() if _is_step(run, id)]
    has_failed = run.unhandled.has_occurred or bool(run.verdict().failures)
    return has_failed or any(status.fill == "blue" for status in steps)


def _pressed(live: LiveRun) -> list[str]:
    """Return the inject nodes that the user has clicked to start steps."""
    run, pressed = live.engine, []
    for id, counters in run.counters().items():
        plan = run.plan_of(id)
        if plan and plan.config and plan.builtin_type == "inject" and id in live.document:
            is_clicked = counters.received and plan.config.fires_on() == "input"
            if is_clicked and any(_is_step(run, n) for n in nodes_of(live.document, id, "from")):
                pressed.append(id)
    return pressed


@dataclass(frozen=True, slots=True)
class Update:
    """A run of steps that cache their results.

    Attributes:
        document: The flow to run.
        first: The ID of a changed step that follows no other.
        relayed: The messages to send, by the ID of their stand-in. They must not be modified.
    """

    document: FlowDocument
    first: str
    relayed: Mapping[str, list[Message]]


def plan_update(
    flow: FlowDocument,
    registry: Registry,
    stale: Collection[str],
    data: DataSource,
    displayed: DataSource,
) -> Update | None:
    """Return the run that updates stale steps, or None if none of them has its input.

    Args:
        data: The outputs that may be relayed.
        displayed: All that the canvas shows, including the data of a replaced flow.
    """
    entries = {entry["id"]: entry for entry in flow if "wires" in entry and not entry.get("d")}
    wiring = Wiring.of(flow, links=False, disabled=False)
    steps = {id for id, entry in entries.items() if may_update(entry, registry)}

    def next_steps(id: str) -> set[str]:
        return steps.intersection(wiring.receivers(id))

    outputs = {
        id: [] if id in stale else _retained_output(data, id)
        for id in entries.keys() - steps
        if next_steps(id)
    }
    lacking = (id for id, messages in outputs.items() if not messages)
    blocked = reachable(lacking, next_steps)
    sources = (id for id in steps if fires_on(entries[id], flow, registry) == "start")
    supplied = reachable([*outputs, *sources], next_steps)
    runnable = steps.intersection(supplied).difference(blocked)
    changed = [id for id in entries if id in runnable and id in stale]
    if not changed:
        return None
    first = next((id for id in changed if set(wiring.senders(id)).isdisjoint(changed)), changed[0])
    # the other steps of the last run take part, so that they keep their status and charts
    shown = [id for id in runnable if id in stale or displayed.node_data(id) is not None]
    running = set(wiring.upstream(shown, until=outputs))
    relayed = {id: outputs[id] for id in running - steps}
    running.update(entry["id"] for entry in flow if has_type(entry, *_ALWAYS_ENABLED))
    document = partial_flow(flow, running, stand_ins=dict.fromkeys(relayed, "input"))
    return Update(document, first, relayed)


def may_update(entry: Mapping[str, Any], registry: Registry) -> bool:
    """Return whether a node may run without being asked."""
    node_type = registry.get(entry["type"])
    if node_type is None or pins_of(entry) is not None:
        return False
    try:
        return entry["type"] == "junction" or effect_of(node_type.load(entry)).is_cached
    except NodeConfigError:
        return False


def _retained_output(data: DataSource, node: str) -> list[Message]:
    """Return all messages of a node with one output; none if any is missing or the node failed."""
    retained = data.node_data(node)
    if retained is None or retained.error_count or len(retained.outputs) != 1:
        return []
    [port] = retained.outputs
    return [each.msg for each in port.messages] if port.is_whole else []
