"""`FlowOutputs`: the results of a flow's nodes, and runs the steps whose results are missing.

A result comes from the flow's last run if that has one. Otherwise the steps that lead to the node
run in a short run of their own, next to any live run (`upstream_steps`). Its results are added to
the flow's retained data, where the canvas and later calls find them.

After an edit or a change of a file, a result is computed again in the same way. If that would
repeat a step that may have a side effect, it is an error. Only a stream's last value is returned
although it is out of date, with a warning.
"""

from __future__ import annotations

import inspect
import warnings
from collections.abc import Collection, Mapping
from dataclasses import field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.planning.compile import Plan, compile_flow
from vgd_kernel.model import FlowDocument
from vgd_kernel.model.catalog.labels import reported_name
from vgd_kernel.model.checks.validation import check
from vgd_kernel.model.document.pins import PinReader, pins_of
from vgd_kernel.model.document.staleness import definitions_of, outdated
from vgd_kernel.model.document.wiring import Wiring
from vgd_kernel.model.errors import FlowError, UnknownNodeError
from vgd_kernel.notebook import node_values
from vgd_kernel.notebook.drawn.notebook import notebook_shell
from vgd_kernel.notebook.live_run import IDLE_WAIT_S, LiveRun
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.notebook.node_values import Side
from vgd_kernel.notebook.pinning import report_pins, with_usable_pins
from vgd_kernel.notebook.run_errors import RUN_AGAIN
from vgd_kernel.notebook.run_parameters import DEFAULTS
from vgd_kernel.notebook.run_warnings import PrintedWarnings, log_problems
from vgd_kernel.services.file_versions import FileVersions
from vgd_kernel.services.inspection import Inspection
from vgd_kernel.services.inspection.node_data import NodeData
from vgd_kernel.services.result_cache import ResultStore, RunResults
from vgd_kernel.toolkit.builder.symbols import NodeId, id_or_name
from vgd_kernel.toolkit.runtime.notebook_variables import Variables
from vgd_kernel.toolkit.runtime.platform_context import StartsAtOnce
from vgd_kernel.toolkit.runtime.repetition import effect_of
from vgd_kernel.toolkit.runtime.reuse import Results
from vgd_kernel.toolkit.units.times import Duration, to_seconds

if TYPE_CHECKING:
    from vgd_kernel.notebook.base_flow import BaseFlow
    from vgd_kernel.notebook.upstream_steps import EarlierResult, UpstreamSteps

_EDITED = "it or a step before it has been edited"


@dataclass(frozen=True, slots=True)
class _Origin:
    """The inputs from which a run has computed its results.

    Attributes:
        document: The flow at that time.
        replayed: The origins of the earlier results that it has used, by node.
    """

    document: FlowDocument
    files: FileVersions
    replayed: Mapping[str, _Origin] = field(default_factory=dict)

    def changed_files(self, node: str, side: Side = "output") -> set[Path]:
        """Return the files behind a node's result that have changed since."""
        wiring = Wiring.of(self.document, links=True, disabled=False)
        last = [node] if side == "output" else wiring.senders(node)
        has_subflows = any(entry["type"] == "subflow" for entry in self.document)
        changed: set[Path] = set()
        for id in wiring.upstream(last, until=self.replayed):
            earlier = self.replayed.get(id)
            if earlier:
                changed |= earlier.changed_files(id)
            else:
                readers = node_values.with_inner_ids(self.document, [id]) if has_subflows else [id]
                changed.update(*map(self.files.changed, readers))
        return changed


class FlowOutputs:
    """Answers `Flow.output` and `Flow.input`."""

    def __init__(self, flow: BaseFlow) -> None:
        self._flow = flow
        self._cache = ResultStore()
        self._origins: dict[str, _Origin] = {}  # of each node's latest result
        self._deployed: FlowDocument | None = None  # the last run's, until `LiveRun.deploy`
        self._last_steps: LiveRun | None = None  # if it is newer than the flow's last run
        self._errors: dict[str, BaseException] = {}
        self._printed = PrintedWarnings()

    def printed_warnings(self) -> PrintedWarnings:
        """Return the warnings that a new run does not repeat. A notebook's cell shows its own."""
        return self._printed if notebook_shell() is None else PrintedWarnings()

    @property
    def ran(self) -> Collection[str]:
        """The IDs of the nodes that have been part of a run."""
        return self._origins.keys()

    def started(self, run: LiveRun) -> None:
        """Record a run that the user or the canvas has started."""
        self._record(run, FlowDocument.adopt(self._flow.by_id()))
        self._last_steps, self._errors = None, run._current.errors

    def _record(self, run: LiveRun, document: FlowDocument) -> None:
        ids = (entry["id"] for entry in run.document if not entry.get("d"))
        self._origins.update(dict.fromkeys(ids, _Origin(document, run._current.files)))
        self._deployed = run.document

    def output(
        self,
        node: str | NodeId,
        port: int = 0,
        *,
        number: int | None = None,
        message: bool = False,
        timeout_s: Duration = IDLE_WAIT_S,
    ) -> Any:
        node, port = id_or_name(node), port or getattr(node, "port", 0)
        document, data = self.data(node, "output", timeout_s)
        name = node_values.name_in_errors(document, node)
        return node_values.output_value(data, name, port, number, whole=message)

    def input(
        self,
        node: str | NodeId,
        *,
        sender: str | NodeId | None = None,
        number: int | None = None,
        message: bool = False,
        timeout_s: Duration = IDLE_WAIT_S,
    ) -> Any:
        node, sender = id_or_name(node), None if sender is None else id_or_name(sender)
        document, data = self.data(node, "input", timeout_s)
        name = node_values.name_in_errors(document, node)
        return node_values.input_value(document, data, name, sender, number, whole=message)

    def data(
        self, node: str, side: Side, timeout_s: Duration, *, follows_edits: bool = True
    ) -> tuple[FlowDocument, NodeData]:
        """Return a node's data, and the document in which to look up names.

        Args:
            follows_edits: False returns a result of the last run as it is.

        Raises:
            RunFailedError: A step that leads to the node has failed.
            FlowError: There is no current result, and the steps cannot run.
        """
        run = self._flow._run
        if run is not None and self._has_node(run, node, side):
            data = run._node_data(node, side, timeout_s)
            if follows_edits and node_values.has_value(data, side):
                if (newer := self._newer_data(run, node, side, timeout_s)) is not None:
                    return self._flow, newer
                return run.document, data
            # code that sends its own messages decides itself what runs
            is_driven_by_code = run._current.was_sent_to and run.part is None
            if node_values.has_value(data, side) or is_driven_by_code or not run.engine.is_batch:
                run._raise_if_blocked(node, side, data)
                return run.document, data
        elif run is not None and run.running and to_seconds(timeout_s):
            run._wait_for_results(timeout_s)  # the steps that lead to the node may be at work
        return self._flow, self._compute(node, side, timeout_s)

    def _has_node(self, run: LiveRun, node: str, side: Side) -> bool:
        try:
            id = node_values.running_id(run.document, node)
        except UnknownNodeError:
            return False
        retention = self._flow.inspection.retention
        if retention.policy == "none":
            return True
        return retention.is_of_last_run(id) and not run._lacks_result(node, side)

    def _newer_data(
        self, run: LiveRun, node: str, side: Side, timeout_s: Duration
    ) -> NodeData | None:
        """Return a node's data after the changes since a run, or None to use the run's data."""
        flow, retention = self._flow, self._flow.inspection.retention
        flow.take_edits()
        if run.document is not self._deployed:
            self._record(run, run.document)
        id = node_values.running_id(run.document, node)
        name = node_values.name_in_errors(run.document, node)
        outermost = node_values.outermost_id(run.document, id)
        origin = self._origins.get(outermost)
        if origin is None or outermost not in flow:
            return None
        cause = _EDITED
        if outermost not in outdated(definitions_of(origin.document), definitions_of(flow)):
            latest = engine_loop().call(retention.node_data, id)
            if latest is not None and node_values.has_value(latest, side):
                if not (files := origin.changed_files(outermost, side)):
                    return latest if retention.has_added(id) else None
                cause = _has_changed(files)
        flow.settle()
        try:
            if id != outermost or not to_seconds(timeout_s):
                raise FlowError(RUN_AGAIN)
            steps = self._steps_to_update(run, id, side)
        except FlowError as error:
            if run.engine.is_batch:
                raise _out_of_date(name, cause, error) from None
            _warn_of_edited_stream(name)
            return None
        return self._run(steps, id, side, timeout_s, like=run)

    def _steps_to_update(self, run: LiveRun, id: str, side: Side) -> UpstreamSteps:
        """Return the steps that update a run's result.

        Raises:
            FlowError: Only a new run may do that.
        """
        from vgd_kernel.notebook.upstream_steps import plan_upstream_steps, require_repeatable

        document = with_usable_pins(self._flow, pins=run._current.pins)
        plan = compile_flow(document, self._flow.registry, run.engine.options.environment)
        if document.entry(id).get("d") or (run.running and not run.engine.is_batch):
            raise FlowError(RUN_AGAIN)
        earlier = self._results_before(id, plan)
        for step, result in earlier.items():
            if self._origins[step].files.were_changed_by_run(step):
                earlier[step] = replace(result, has_lost_files=True)
        steps = plan_upstream_steps(document, plan, id, side, earlier)
        for step in sorted(steps.running):
            require_repeatable(step, document, plan)
            inputs = earlier[step].data.inputs if step in earlier else ()
            # No step repeats a message from `LiveRun.send`.
            was_sent_to = run._current.was_sent_to and not all(port.sender for port in inputs)
            if was_sent_to or step in plan.listeners():
                raise FlowError("Run the flow again, and send it its messages.")
        return steps

    def _results_before(self, id: str, plan: Plan) -> dict[str, EarlierResult]:
        """Like `earlier_results`, but those that lead to a node are stale after a file's change."""
        earlier = engine_loop().call(self.earlier_results)
        for step in Wiring.of(self._flow, links=True, disabled=True).upstream([id]):
            # A cached step always runs again, so its files need no look.
            is_cached = step in plan.nodes and effect_of(plan.nodes[step].config).is_cached
            if step in earlier and not is_cached and self._origins[step].changed_files(step):
                earlier[step] = replace(earlier[step], is_stale=True)
        return earlier

    def _compute(self, node: str, side: Side, timeout_s: Duration) -> NodeData:
        """Return the data of an earlier run if it is still valid, or else run the steps."""
        from vgd_kernel.notebook.upstream_steps import plan_upstream_steps

        flow = self._flow
        flow.settle()
        id = node_values.running_id(flow, node)
        name = node_values.name_in_errors(flow, node)
        own, cause = engine_loop().call(self.earlier_results).get(id), ""
        if own is not None and node_values.has_value(own.data, side):
            if own.is_stale:
                cause = _EDITED
            elif files := self._origins[id].changed_files(id, side):
                cause = _has_changed(files)
            else:
                return own.data
        is_node = id in flow and "wires" in flow.entry(id)
        if not is_node or not to_seconds(timeout_s):
            if cause:
                raise _out_of_date(name, cause, RUN_AGAIN)
            raise FlowError(f'Node "{name}" has no result yet. Call flow.run(wait=True) first.')
        if side == "output" and not flow.entry(id)["wires"]:
            raise FlowError(f'Node "{name}" has no output. Use input() for what it received.')
        document = with_usable_pins(flow, pins=True)
        plan = compile_flow(document, flow.registry, {})
        try:
            steps = plan_upstream_steps(document, plan, id, side, self._results_before(id, plan))
        except FlowError as error:
            if not cause:
                raise
            raise _out_of_date(name, cause, error) from None
        self._refuse_stream(steps, plan, name)
        return self._run(steps, id, side, timeout_s)

    def earlier_results(self) -> dict[str, EarlierResult]:
        """Return the data of the nodes that have run. Call it on the engine's thread."""
        from vgd_kernel.notebook.upstream_steps import EarlierResult

        flow = self._flow
        now = definitions_of(flow)
        ran_as = {id: origin.document for id, origin in self._origins.items()}
        before = {then: definitions_of(then) for then in set(ran_as.values())}
        stale = {then: outdated(definitions, now) for then, definitions in before.items()}
        results = {}
        for id, then in ran_as.items():
            data = flow.inspection.retention.node_data(id)
            if id not in flow or data is None or not node_values.has_run(data):
                continue
            results[id] = EarlierResult(
                data,
                is_stale=id in stale[then],
                is_edited=before[then].get(id) != now[id],
                error=self._errors.get(id),
            )
        return results

    def _refuse_stream(self, steps: UpstreamSteps, plan: Plan, name: str) -> None:
        if listeners := plan.listeners() & steps.running:
            source = plan.nodes[min(listeners)].entry
            label = reported_name(source, self._flow.registry.get(source["type"]))
            raise FlowError(
                f'Node "{name}" has no result yet, and "{label}" before it listens or repeats. '
                "Click Run on the canvas, or call flow.run()."
            )

    def _run(
        self,
        steps: UpstreamSteps,
        id: str,
        side: Side,
        timeout_s: Duration,
        *,
        like: LiveRun | None = None,
    ) -> NodeData:
        """Run the steps, with the parameters and context of the run ``like`` if there is one."""
        flow = self._flow
        # The results that the steps build on were computed with these.
        parameters = DEFAULTS if flow._run is None else flow._run._current.parameters
        pinned = {entry["id"] for entry in steps.checked if pins_of(entry) is not None}
        checked = parameters.applied(steps.checked)
        problems = list(flow._refuse_invalid(checked, strict=False, pinned=pinned))
        if problems or list(steps.checked) != list(flow):
            # The whole flow is checked, because a warning may depend on the steps that follow.
            problems = [each for each in check(flow, flow.registry) if each.node in steps.running]
        log_problems(flow.name, problems, self.printed_warnings(), codes=("config", "data-loss"))
        report_pins(steps.checked)
        inspection = Inspection()
        inspection.retention.complete.update(steps.to_retain)
        services: dict[type, Any] = {
            Variables: flow._variables,
            PinReader: PinReader(steps.read_messages),
            Results: self._reusable_results(),
        }
        if not (steps.to_retain or steps.replayed):
            # Only table steps run, so no listener or other source has to come before the readers.
            services[StartsAtOnce] = StartsAtOnce()
        run = LiveRun.start(
            steps.document,
            flow.registry,
            name=flow.name,
            state=self._contexts() if steps.replayed or like else None,
            inspection=inspection,
            part=("to", id),
            file=flow.anchor_file(),
            keep_data=True,
            services=services,
            mode="job",
            _printed=self.printed_warnings(),
            _environment=like.engine.options.environment if like else None,
            _parameters=parameters,
        )
        replayed = {each: self._origins[each] for each in steps.replayed if each not in pinned}
        origin = _Origin(FlowDocument.adopt(flow.by_id()), run._current.files, replayed)
        try:
            run._run_to_end(None if timeout_s == IDLE_WAIT_S else to_seconds(timeout_s))
        finally:
            self._keep_results(run, steps, origin)
        return engine_loop().call(node_values.data_of, inspection.retention, id, id)

    def _contexts(self) -> dict[str, Any] | None:
        """Return the context values of the latest run, which the replayed steps may have set."""
        run = self._last_steps or self._flow._run
        return None if run is None else run.snapshot() | {"states": {}, "entries": {}}

    def _reusable_results(self) -> RunResults:
        if (backend := self._flow._backend) is not None:
            return backend.freshness.results(reuses=True, is_part=True)
        return RunResults(self._cache, reuses=True, on_change=lambda: None)

    def _keep_results(self, run: LiveRun, steps: UpstreamSteps, origin: _Origin) -> None:
        """Add the results of the steps to the flow's, also if the run failed or was canceled."""
        flow = self._flow
        was_canceled = run.engine.verdict().state == "running"
        ids = node_values.with_inner_ids(run.document, steps.running)

        def keep() -> None:
            results = {}
            for id in ids:
                data = run.inspection.retention.node_data(id)
                if data is None or not node_values.has_run(data):
                    continue
                if not was_canceled or node_values.has_value(data, "output"):
                    results[id] = data
            flow.inspection.retention.add_results(results)
            self._origins.update(dict.fromkeys(steps.running & results.keys(), origin))

        engine_loop().post(keep)  # a canceled step may still block the engine's thread
        self._last_steps, self._errors = run, self._errors | run._current.errors
        if flow._backend is not None:
            flow._backend.show_steps(run, steps.running)


def _has_changed(files: Collection[Path]) -> str:
    return f"{min(files).name} has changed since it was read"


def _out_of_date(name: str, cause: str, obstacle: object) -> FlowError:
    return FlowError(f'The result of node "{name}" is out of date, because {cause}. {obstacle}')


def _warn_of_edited_stream(name: str) -> None:
    # Python shows a warning once for each line, so it must name the user's line and not ours.
    frame, level = inspect.currentframe(), 1
    while frame is not None and frame.f_globals.get("__name__", "").startswith("vgd_kernel."):
        frame, level = frame.f_back, level + 1
    warnings.warn(
        f'The result of node "{name}" may be out of date, because {_EDITED}. Run the flow again '
        "to update it.",
        stacklevel=level,
    )
