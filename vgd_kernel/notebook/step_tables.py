"""Computes the table of the step that is selected on the canvas, without a run of the flow.

Only built-in steps that cache their results take part (`Effect.is_cached`), so nothing is written
or sent, and none of the user's code runs. Any other step before them must be pinned, or have a
result from a run. They run beside the flow, in a document from which all other nodes are removed.

The tables are only displayed. They fill in for nodes that no run has reached, and are dropped when
an edit outdates them or a run starts. `Flow.output` and the flow's runs never read them.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from vgd_kernel.engine.planning.compile import compile_flow
from vgd_kernel.engine.scheduling.sizes import estimated_bytes
from vgd_kernel.model import Context, Node, NodeSpec, Receive
from vgd_kernel.model.document.partial_runs import SINK
from vgd_kernel.model.document.pins import PinReader, without_pins
from vgd_kernel.model.document.staleness import Definitions, definitions_of, outdated
from vgd_kernel.model.errors import FlowError, FlowInvalidError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import entry_name, has_type
from vgd_kernel.notebook.live_run import LiveRun
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.notebook.node_values import has_run
from vgd_kernel.notebook.pinning import why_pins_are_ignored
from vgd_kernel.notebook.previous_results import table_result
from vgd_kernel.notebook.run_parameters import DEFAULTS
from vgd_kernel.notebook.updates import may_update
from vgd_kernel.notebook.upstream_steps import UpstreamSteps, plan_upstream_steps
from vgd_kernel.services.inspection import MAX_BYTES
from vgd_kernel.toolkit.runtime.notebook_variables import VARIABLE_TYPE
from vgd_kernel.toolkit.runtime.reuse import Results

if TYPE_CHECKING:
    from vgd_kernel.notebook.canvas_backend import CanvasBackend

_WAIT_S = 10.0
"""How long a request waits for a table. The page gives up on a request after 30 s."""

_EDIT_S = 0.05
"""The time within which the changes of one edit arrive."""

_SURROUNDINGS = ("tab", "group", "global-config", "sandbox")
"""The entries that give steps their parameters and limit their files."""

_NO_STATUS = {"received": 0, "sent": [], "errors": 0, "status": None}

Answer = Mapping[str, str]
"""A ``state``: ``shown``, ``computing`` (ask again), or ``needs-run`` with a ``reason``."""

_SHOWN: Answer = {"state": "shown"}
_COMPUTING: Answer = {"state": "computing"}


class _End(Node):
    """Ends the steps without loading a large file's table, which the grid then reads in pages."""

    spec = NodeSpec(
        type="vgd-end", category="common", color="#DDDDDD", icon="pin", reaches="nothing", outputs=0
    )

    def takes_deferred(self, sender: str) -> bool:
        return True

    def start(self, ctx: Context) -> Receive:
        return lambda msg: None


@dataclass(frozen=True, slots=True)
class _Computation:
    """The work for one selected node.

    Attributes:
        is_outdated: Is set when an edit or a run has made its result useless.
    """

    node: str
    task: asyncio.Task[Answer]
    is_outdated: asyncio.Event


class StepTables:
    """Answers ``data.compute`` for the canvases of one flow. Use it on the engine's thread."""

    def __init__(self, backend: CanvasBackend) -> None:
        self._backend = backend
        self._flow = backend.flow
        self._shown = backend.flow.inspection.shown
        self._definitions: Definitions = {}
        self._has_changed_files: dict[str, Callable[[], bool]] = {}
        self._latest: _Computation | None = None
        self._flow.inspection.on_prepare(lambda run: self.clear())
        self._is_check_due = False
        backend.freshness.on_edit = self._edited

    async def compute(self, node: str) -> Answer:
        """Give a node its table if it has none. One node is computed at a time."""
        self._drop_outdated()
        if self._latest is None or self._latest.task.done():
            is_outdated = asyncio.Event()
            task = asyncio.create_task(self._compute(node, is_outdated))
            self._latest = _Computation(node, task, is_outdated)
        latest = self._latest
        await asyncio.wait([latest.task], timeout=_WAIT_S)
        return latest.task.result() if latest.task.done() and latest.node == node else _COMPUTING

    def clear(self) -> None:
        """Drop all tables, because a run may change the files and the results behind them."""
        self._drop(list(self._shown.computed))
        if self._latest is not None:
            self._latest.is_outdated.set()

    def _edited(self) -> None:
        if not self._is_check_due:  # an edit consists of many changes, on another thread
            self._is_check_due = True
            loop = engine_loop().loop
            loop.call_soon_threadsafe(loop.call_later, _EDIT_S, self._drop_outdated)

    def _drop_outdated(self) -> None:
        self._is_check_due = False
        before, self._definitions = self._definitions, definitions_of(self._backend.freshness.flow)
        ids = outdated(before, self._definitions) | (before.keys() - self._definitions.keys())
        if self._latest is not None and self._latest.node in ids:
            self._latest.is_outdated.set()
        if edited := {id: data for id, data in self._shown.computed.items() if id in ids}:
            self._backend.previous.keep(edited)
            self._drop(edited)

    def _drop(self, ids: Collection[str]) -> None:
        for id in ids:
            del self._shown.computed[id], self._has_changed_files[id]
        self._post_statuses(dict.fromkeys(ids, _NO_STATUS))

    def _post_statuses(self, statuses: Mapping[str, Any]) -> None:
        if statuses:
            self._backend.post({"kind": "live", "nodes": statuses, "events": []})

    def _needs_table(self, node: str) -> bool:
        data = self._shown.node_data(node)
        if data is None:
            return True
        # the user may have corrected the file that a step has failed on
        return node in self._shown.computed and bool(data.errors or self._has_changed_files[node]())

    async def _compute(self, node: str, is_outdated: asyncio.Event) -> Answer:
        if not self._needs_table(node):
            return _SHOWN
        try:
            steps = self._plan(node)
            run = await asyncio.to_thread(self._start, steps, node)
        except FlowInvalidError as error:
            return _needs_run(str(error.problems[0] if error.problems else error))
        except FlowError as error:
            return _needs_run(str(error))
        await _finish(run, unless=is_outdated)
        self._drop_outdated()
        if is_outdated.is_set():
            return _COMPUTING
        self._keep(run, steps)
        return _SHOWN if node in self._shown.computed else _needs_run(run.engine.verdict().reason)

    def _plan(self, node: str) -> UpstreamSteps:
        """Return the steps up to a node.

        Raises:
            FlowError: One of them may write, send or run code.
        """
        flow, registry = FlowDocument.adopt(self._flow.by_id()), self._flow.registry
        if node not in flow or flow.entry(node).get("d"):
            raise FlowError("This step is disabled.")
        document = without_pins(flow) if why_pins_are_ignored(flow) else flow
        plan = compile_flow(document, registry, {})
        if node in plan.loops or (node in plan.nodes and plan.nodes[node].loop):
            raise FlowError("A loop runs only when you ask for it.")
        earlier = self._flow._outputs.earlier_results()
        steps = plan_upstream_steps(document, plan, node, "output", earlier)
        errors = {each.node: each for each in plan.problems if each.severity == "error"}
        for entry in document:
            if entry["id"] not in steps.running:
                continue
            if problem := errors.get(entry["id"]):
                raise FlowError(str(problem))
            # copying a variable may call the user's code
            if not may_update(entry, registry) or has_type(entry, VARIABLE_TYPE):
                raise FlowError(f"“{entry_name(entry)}” runs only when you ask for it.")
        return steps

    def _start(self, steps: UpstreamSteps, node: str) -> LiveRun:
        flow, registry = self._flow, self._flow.registry.copy()
        registry.add(_End, replace=True)
        return LiveRun.start(
            _alone(steps),
            registry,
            name=flow.name,
            part=("to", node),
            file=flow.anchor_file(),
            keep_data=True,
            services={
                PinReader: PinReader(steps.read_messages),
                Results: self._backend.freshness.cache(),
            },
            mode="canvas",
            _parameters=DEFAULTS if flow._run is None else flow._run._current.parameters,
        )

    def _keep(self, run: LiveRun, steps: UpstreamSteps) -> None:
        """Show the results of the steps that have none from a run."""
        computed, files = self._shown.computed, run._current.files
        statuses = (run._current.last_frame or {}).get("nodes", {})
        new = {}
        for id in steps.running.union(steps.replayed):
            data = run.inspection.retention.node_data(id)
            is_free = id in computed or self._shown.node_data(id) is None
            if is_free and data is not None and has_run(data):
                new[id] = data
        self._make_room(other_than=new)
        computed.update(new)
        for id in new:
            self._has_changed_files[id] = lambda: any(map(files.changed, steps.running))
        self._post_statuses({id: statuses[id] for id in new if id in statuses})

    def _make_room(self, *, other_than: Collection[str]) -> None:
        """Drop the tables of other branches if they exceed the data panel's memory limit."""
        others = {id: data for id, data in self._shown.computed.items() if id not in other_than}
        tables = filter(None, map(table_result, others.values()))
        if sum(estimated_bytes(each.msg) for each in tables) > MAX_BYTES:
            self._drop(others)


def _needs_run(reason: str) -> Answer:
    return {"state": "needs-run", "reason": reason}


def _alone(steps: UpstreamSteps) -> FlowDocument:
    """Return the steps without the rest of the flow, which could connect or fetch secrets."""
    ids = {SINK, *steps.running, *steps.replayed}
    entries = [x for x in steps.document.entries() if x["id"] in ids or has_type(x, *_SURROUNDINGS)]
    for entry in entries:
        if entry["id"] == SINK:
            entry.update(type=_End.spec.type, wires=[])
        elif "wires" in entry:
            entry["wires"] = [[to for to in port if to in ids] for port in entry["wires"]]
    return FlowDocument(entries)


async def _finish(run: LiveRun, *, unless: asyncio.Event) -> None:
    """Let a run work until it is idle or an event is set, and stop it."""

    async def work() -> None:
        run.engine.start_batch()
        await run.engine.wait_started()
        await run.engine.idle()

    waits = [asyncio.create_task(work()), asyncio.create_task(unless.wait())]
    try:
        await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for wait in waits:
            wait.cancel()
        run._current.keeps_last_frame = True
        await run.astop()
