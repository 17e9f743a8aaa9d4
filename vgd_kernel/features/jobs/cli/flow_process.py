"""The process that runs the flow of a job: ``python -m vgd_kernel.features.jobs.cli.flow_process``.

When all nodes have started, every inject node that does not inject on start is triggered. The run
ends when the flow is idle, or after ``run_for_s`` seconds. Its results are what `vgd_kernel.result`
and notebook nodes recorded, and the last value of each named debug node. Its verdict decides
whether it fails, after the rest of the flow has finished.

A stopped run delivers no more messages. Code that awaits is canceled, other code gets a
`KeyboardInterrupt`, and both have `STOP_GRACE_S` for their ``finally`` blocks.
"""

import asyncio
import json
import shutil
import signal
import sys
import threading
from collections import Counter
from collections.abc import Mapping
from contextlib import redirect_stdout
from dataclasses import replace
from pathlib import Path
from typing import Any

from vgd_kernel.app import check_flow, secret_store, start_run, types_for, under_policy
from vgd_kernel.cli.run import Printer
from vgd_kernel.cli.shutdown import exit_soon, leave_tasks
from vgd_kernel.cli.terminal import say
from vgd_kernel.engine import Run, RunOptions, start
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.engine.reporting.verdict import Verdict
from vgd_kernel.features.jobs.run_history.graph import Graph
from vgd_kernel.features.jobs.run_history.items import JobItems
from vgd_kernel.features.jobs.run_history.retry import Retry
from vgd_kernel.features.jobs.run_history.stored import StoredRun
from vgd_kernel.features.jobs.run_history.writer import HistoryWriter
from vgd_kernel.features.jobs.running.child import ParentChannel, serve
from vgd_kernel.features.jobs.running.flow_parameters import read_flow, with_job_values
from vgd_kernel.features.jobs.running.folder import (
    APPENDS,
    NEW_RUN_VARIABLE,
    REPEAT_VARIABLE,
    RETRIED,
    TYPED_FIELDS_VARIABLE,
    WITH_TABLES,
)
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.running.results import add_result, read_results, unmasked
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.catalog.community import EndsWhenIdle
from vgd_kernel.model.catalog.traits import declares
from vgd_kernel.model.document.tab_parameters import hidden_variable_warnings
from vgd_kernel.model.errors import error_type, group_by_package
from vgd_kernel.model.services import RESUMED_SINCE
from vgd_kernel.services.heavy.pool import make_sleep_interruptible
from vgd_kernel.services.interrupts import STOP_GRACE_S, interrupt_all
from vgd_kernel.services.run_record import HISTORY
from vgd_kernel.settings import read_settings, whole_environment
from vgd_kernel.system.signals import INTERRUPT, signal_main_thread
from vgd_kernel.toolkit.llm.tools import shortened
from vgd_kernel.toolkit.python.environment import PythonEnvironments
from vgd_kernel.toolkit.python.libraries import preload
from vgd_kernel.toolkit.runtime.append_log import AppendLog, add_warning
from vgd_kernel.toolkit.runtime.items import Chosen, KeptItems
from vgd_kernel.toolkit.runtime.watermarks import WATERMARKS_VARIABLE, WatermarkLog
from vgd_kernel.toolkit.security.confinement import Policy
from vgd_kernel.toolkit.security.redaction import redact, typed_fields
from vgd_kernel.toolkit.telemetry.events import DebugMessage, Event, LogRecord, StatusChanged
from vgd_kernel.toolkit.values.serialize import to_jsonable
from vgd_kernel.toolkit.values.table_values import with_row_labels

_LABELED_CHARS = 2_000

_STEP_WARNINGS = 3
"""The number of warnings of a table step that a run's status shows."""

_FAILURE_TYPES = {
    "error": "Error",
    "skipped": "Invalid node",
    "not-started": "Node did not start",
    "waiting": "Missing input",
    "empty": "No node ran",
}
"""The error types of the failures that are not exceptions."""

WARM_UP_FLOW = (
    {"id": "tab", "type": "tab"},
    {"id": "in", "type": "inject", "z": "tab", "wires": [["out"]]},
    {"id": "out", "type": "debug", "z": "tab", "wires": []},
)

PROGRESS_S = 0.25
"""Minimum time between progress reports: a node may change its status with every message."""

BLOCKED_S = 0.3
"""An event loop that does not take a stop request within this time is blocked by a node."""

MAX_RESULT_BYTES = 10_000_000
"""Debug values are recorded as they come up to this size; after that only the last ones are."""


def execute(task: Mapping[str, Any], reports: ParentChannel) -> dict[str, Any]:
    """Run a flow to its end and return its results.

    Args:
        task: ``target`` (the flow), ``folder`` (of the run) and ``parameters``.
        reports: Gets the progress: the nodes that had a message, and what the last one says.

    Raises:
        FlowInvalidError: No node could be started.
        TargetError: The run's verdict has a failure.
    """
    file, folder, values = Path(task["target"]), Path(task["folder"]), dict(task["parameters"])
    original = read_flow(Path(task.get("source", file)))
    document = FlowDocument(with_job_values(original.entries(), values))
    remedy = "set the parameter in the job"
    for warning in hidden_variable_warnings(original, values, whole_environment(), remedy):
        say(f"vgd: warning: {warning}", error=True)
    history = HistoryWriter(folder, original, installed())
    history.facts["is_job"] = True  # its nodes may run further flows
    retry = _plan_retry(folder, original, history) if task.get("is_retry") else None
    problems = check_flow(document, types_for(document, None, "jobs", may_run=True))
    for problem in group_by_package(problems):
        if problem.severity == "error" or problem.code in ("config", "data-loss", "missing-target"):
            say(f"vgd: {problem.severity}: {problem}", error=True)
        if problem.code == "data-loss":
            add_warning(folder, str(problem))
    watcher = _Watcher(folder)
    directory = RunFolder(Path.cwd(), checks_inputs=True)  # the process is in the flow's folder
    services: dict[type, Any] = {Policy: read_settings(Path.cwd()).sandbox.policy("jobs")}
    ends_when_idle = retry is not None or not float(values.get("run_for_s") or 0)
    if ends_when_idle:
        services[EndsWhenIdle] = EndsWhenIdle()
    is_new = NEW_RUN_VARIABLE in whole_environment()
    services[AppendLog] = AppendLog.of_job(folder / APPENDS, is_strict=not is_new)
    is_continued = retry is not None or RESUMED_SINCE in whole_environment()
    items = json.loads(whole_environment().get(REPEAT_VARIABLE) or "{}")
    chosen = Chosen(*items.popitem()) if items else Chosen()
    services[KeptItems] = JobItems(folder, is_continued=is_continued, chosen=chosen)
    if watermarks := whole_environment().get(WATERMARKS_VARIABLE):
        services[WatermarkLog] = WatermarkLog(Path(watermarks))
    typed_fields.update(json.loads(whole_environment().get(TYPED_FIELDS_VARIABLE) or "{}"))
    if "bundle" in task:
        from vgd_kernel.features.jobs.running.environments import fixed_environment

        services[PythonEnvironments] = fixed_environment(Path(task["bundle"]))
    options = RunOptions(
        name=file.name,
        observer=watcher,
        folder=directory,
        services=services,
        limits_batches=False,
        prepare=lambda run: run.observe_errors(watcher.note_error),
    )
    if ends_when_idle:  # the job's own timeout ends a step that hangs
        options = replace(options, node_time_limit_s=None)
    if retry is not None:
        document, options = retry.silenced(document), replace(options, snapshot=retry.snapshot())
    runner = asyncio.Runner()
    stop = _Stop(runner.get_loop())
    signal.signal(INTERRUPT, stop.interrupt)
    try:
        reports.on_stop = stop.request
        verdict = runner.run(
            _run(document, options, values, watcher, reports, stop, history, retry)
        )
    except KeyboardInterrupt:
        stop.clean_up(runner)
        raise
    finally:
        leave_tasks(runner)
        watcher.record_last_values()
    if verdict.failures:
        first = verdict.failures[0]
        raise TargetError(
            f"{file.name}: {verdict.reason}",
            step=watcher.names.get(first.node, first.name),
            original_type=watcher.error_types.get(first.node) or _FAILURE_TYPES[first.kind],
        )
    return read_results(folder) | unmasked


def _plan_retry(folder: Path, document: FlowDocument, history: HistoryWriter) -> Retry:
    """Plan how to continue the run whose history the server has put into this run's folder."""
    history.retried = StoredRun.open(folder / HISTORY / RETRIED)
    retry = Retry(history.retried, document, installed(), Path.cwd(), secret_store(installed()))
    history.facts |= {"note": retry.plan.note, "is_partial": retry.plan.is_partial}
    say(f"--- {retry.plan.note}", error=True)
    for text in retry.plan.warnings:
        add_warning(folder, text)
    for copy in retry.replaced_copies(folder):
        shutil.rmtree(copy, ignore_errors=True)
    return retry


class _Watcher:
    """Logs a flow's events, and collects its debug values."""

    def __init__(self, folder: Path) -> None:
        self.text = ""
        self.names: dict[str, str] = {}
        self.error_types: dict[str, str] = {}
        self.steps: set[str] = set()
        self.table_steps: set[str] = set()
        self.load_steps: set[str] = set()
        self._warnings: Counter[str] = Counter()
        self._folder = folder
        self._recorded_bytes = 0
        self._last_values: dict[str, Any] = {}
        self._print = Printer(as_json=False)

    def __call__(self, event: Event) -> None:
        self._print(event)
        match event:
            case DebugMessage(name=name, value=value) if name:
                if (labeled := with_row_labels(value)) is not value:  # the result omits them
                    text = json.dumps(to_jsonable(labeled), ensure_ascii=False)
                    say(f"{name}, with row labels: {shortened(text, _LABELED_CHARS)}")
                if self._recorded_bytes < MAX_RESULT_BYTES:
                    self._recorded_bytes += add_result(self._folder, name, to_jsonable(value))
                else:
                    self._last_values[name] = to_jsonable(value)
            case LogRecord(level="warn", node=node, text=text) if node in self.steps:
                add_warning(self._folder, redact(text))
            case LogRecord(level="warn", node=node, text=text) if node in self.table_steps:
                self._warnings[node] += 1
                if self._warnings[node] > _STEP_WARNINGS:
                    self.table_steps.remove(node)
                    text = f'The log has more warnings of "{self.names.get(node, node)}".'
                add_warning(self._folder, redact(text))
            case LogRecord(level="info", node=node, text=text) if node in self.load_steps:
                say(f'vgd: info: node "{self.names[node]}" {redact(text)}', error=True)
            case StatusChanged(node=node, text=text) if text:
                self.text = f"{self.names.get(node, node)}: {text}"

    def note_error(
        self, failed: str, author: str, error: str | BaseException, msg: object, is_caught: bool
    ) -> None:
        """Record the type of each node's first uncaught error, which the verdict reports."""
        if not is_caught:
            self.error_types.setdefault(author, "" if isinstance(error, str) else error_type(error))

    def record_last_values(self) -> None:
        """Record the debug values and the warnings that were held back."""
        self._print.summarize_warnings()
        for name, value in self._last_values.items():
            add_result(self._folder, name, value)


class _Stop:
    """Stops the flow on request, also while a node blocks the event loop.

    Attributes:
        run: The run, once it has started.
        is_interrupted: Set when the stop has begun; `clean_up` ends the run then.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.run: Run | None = None
        self._loop = loop
        self._is_cleaning_up = False
        self.is_interrupted = threading.Event()

    def request(self) -> bool:
        """Make the loop raise `KeyboardInterrupt`; see `ParentChannel.on_stop`."""
        self._loop.call_soon_threadsafe(self._leave_loop)
        if not self.is_interrupted.wait(BLOCKED_S):
            signal_main_thread(INTERRUPT)
        return True

    def interrupt(self, *_: object) -> None:
        """Raise once: between two callbacks of the loop, or else in the node that blocks it."""
        if not self.is_interrupted.is_set():
            self.is_interrupted.set()
            if self.run is not None:
                self.run.halt()
            raise KeyboardInterrupt

    def _leave_loop(self) -> None:
        self.interrupt()
        if not self._is_cleaning_up:  # the node has caught the interrupt
            raise KeyboardInterrupt

    def clean_up(self, runner: asyncio.Runner) -> None:
        """Interrupt the rest of the flow's code, wait for it, and close the nodes."""
        self._is_cleaning_up = True
        runner.run(self._clean_up())

    async def _clean_up(self) -> None:
        if self.run is not None:
            interrupted = interrupt_all()
            await asyncio.sleep(0)  # so that work is interrupted before its task is cancelled
            await asyncio.gather(*interrupted, self.run.cancel_tasks(STOP_GRACE_S))
            await self.run.stop()


async def _run(
    document: FlowDocument,
    options: RunOptions,
    values: Mapping[str, Any],
    watcher: _Watcher,
    reports: ParentChannel,
    stop: _Stop,
    history: HistoryWriter,
    retry: Retry | None,
) -> Verdict:
    graph = Graph(document.entries(), installed())
    watcher.names = {id: graph.name(id) for id in graph.nodes}
    watcher.steps = set(filter(graph.is_step, graph.nodes))
    kinds = {id: kind for id in graph.nodes if (kind := graph.kind(id))}
    watcher.table_steps = {id for id, kind in kinds.items() if kind.spec.handles_tables}
    for id, kind in kinds.items():
        if declares(kind, "reports_load") and (config := graph.config(id)) and config.reports_load:
            watcher.load_steps.add(id)
    confined = under_policy(document, "jobs")
    run = stop.run = await start_run(confined, installed(), options, history=history)
    reporter = asyncio.ensure_future(_report_progress(run, watcher, reports))
    try:
        starts = None if retry is None else retry.start(run)
        # a step joins new messages with stored ones only if they have the same ID
        earlier = history.retried.index if history.retried else {}
        msgid = history.facts["start_id"] = earlier.get("start_id") or run.id[:16]
        run.start_batch(msgid, values.get("payload"), only=starts)
        seconds = float(values.get("run_for_s") or 0) if retry is None else 0
        is_final = retry is None and (not seconds or run.is_batch)  # a retry may reuse everything
        history.must_run = is_final
        if seconds:
            await asyncio.sleep(seconds)
        else:
            await run.wait_started()
            await run.idle()
        questions = run.shared_state.open_questions() if is_final else []
    finally:
        reporter.cancel()
        if not stop.is_interrupted.is_set():
            await run.stop()
    verdict = run.verdict(is_final=is_final)
    if questions and not verdict.failures:
        raise TargetError(
            f'Node "{graph.name(questions[0].node)}" is still waiting for an answer to '
            f"{questions[0].text!r:.200}. A job cannot wait for a person; deploy the flow instead."
        )
    return verdict


async def _report_progress(run: Run, watcher: _Watcher, reports: ParentChannel) -> None:
    reported: tuple[int, int, str] | None = None
    while True:
        counters = run.counters().values()
        now = (sum(node.received > 0 for node in counters), len(counters), watcher.text)
        if now != reported:
            reported = now
            reports.progress(*now)
        await asyncio.sleep(PROGRESS_S)


async def warm_up() -> None:
    """Run a trivial flow, so that imports and compilation happen before the task arrives.

    It has no services, because those depend on the variables that come with the task.
    """
    read_settings(Path.cwd())
    run = await start(FlowDocument(WARM_UP_FLOW), installed(), RunOptions())
    run.send("in", {})
    await run.idle()
    await run.stop()


def preload_tables() -> None:
    """Import the table libraries. They read none of the variables that come with the task."""
    from vgd_kernel.features.tables import preloading

    with redirect_stdout(sys.stderr):  # the parent reads standard output as JSON
        for name in preloading.modules():
            if not preload(name):
                return


if __name__ == "__main__":
    if WITH_TABLES in sys.argv:
        sys.argv.remove(WITH_TABLES)  # the flow's code may parse the arguments
        preload_tables()
    asyncio.run(warm_up())
    make_sleep_interruptible()
    code = 1
    try:
        serve(execute)
        code = 0
    finally:
        exit_soon(code)
