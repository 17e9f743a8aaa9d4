"""`LiveRun`: the notebook API for a flow that runs in this process."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import itertools
import json
import logging
import time
import warnings
from collections.abc import Callable, Iterable, Mapping, Sized
from concurrent import futures
from dataclasses import field, replace
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import TYPE_CHECKING, Any, Self
from uuid import uuid4
from weakref import WeakValueDictionary

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.app import job_history, start_run
from vgd_kernel.cli.progress import Progress
from vgd_kernel.engine import Deployed, DeployKind, NodeCounters, Run, RunOptions
from vgd_kernel.engine.debugging.buffers import BoundedBuffer
from vgd_kernel.engine.delivery.lineage import Ancestor
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.engine.measurement.live_frames import FRAMES_PER_SECOND, LiveFrames
from vgd_kernel.engine.measurement.metrics import NodeMetrics
from vgd_kernel.engine.reporting.verdict import Failure, Verdict
from vgd_kernel.engine.scheduling.watchdog import is_unlimited_step_running
from vgd_kernel.feature_methods import with_feature_methods
from vgd_kernel.model import FlowDocument, Message, Registry, clone
from vgd_kernel.model.document.partial_runs import Part, nodes_of, starts_of
from vgd_kernel.model.document.pins import Pinned, fires_on, pins_of, with_pins
from vgd_kernel.model.document.wiring import in_flow_order
from vgd_kernel.model.errors import (
    FlowError,
    MessageError,
    RunFailedError,
    UnknownNodeError,
    group_by_package,
)
from vgd_kernel.model.message import as_given
from vgd_kernel.model.registry import entry_name
from vgd_kernel.notebook import job_flows, node_values
from vgd_kernel.notebook.base_run import BaseRun
from vgd_kernel.notebook.calls import STOPPED, AnswerPieces, Calls, OnError
from vgd_kernel.notebook.cards import as_of, card, label_of
from vgd_kernel.notebook.drawn.notebook import notebook_shell
from vgd_kernel.notebook.live_debugger import LiveDebugger
from vgd_kernel.notebook.loop import CALL_TIMEOUT_S, engine_loop
from vgd_kernel.notebook.messages import Listener, Messages, payload_frame
from vgd_kernel.notebook.node_values import Side
from vgd_kernel.notebook.pinning import report_pins, with_usable_pins
from vgd_kernel.notebook.run_errors import run_failed, with_traceback_of
from vgd_kernel.notebook.run_options import Mode, with_limits, with_services
from vgd_kernel.notebook.run_parameters import DEFAULTS, RunParameters
from vgd_kernel.notebook.run_warnings import (
    PrintedWarnings,
    WarningPrinter,
    is_step_warning,
    log_check_warnings,
    print_for_script,
)
from vgd_kernel.services.file_versions import FileVersions
from vgd_kernel.services.inspection import Inspection
from vgd_kernel.services.inspection.node_data import NodeData
from vgd_kernel.system.paths import relative_path
from vgd_kernel.toolkit.builder.symbols import NodeId, id_or_name
from vgd_kernel.toolkit.python.environment import declarations
from vgd_kernel.toolkit.runtime.append_log import joined_warnings
from vgd_kernel.toolkit.runtime.items import Chosen, chosen_items
from vgd_kernel.toolkit.runtime.read_files import ReadFiles
from vgd_kernel.toolkit.runtime.watermarks import OverriddenParameters
from vgd_kernel.toolkit.telemetry.events import REPORT_MIME, DebugMessage, Event, LogRecord
from vgd_kernel.toolkit.telemetry.faults import Fault, failures, summarize
from vgd_kernel.toolkit.units.times import Duration, to_seconds

if TYPE_CHECKING:
    import pandas as pd

    from vgd_kernel.assembled import ExtendedRun
    from vgd_kernel.notebook.outputs import FlowOutputs
    from vgd_kernel.toolkit.llm.questions import Question
else:
    ExtendedRun = BaseRun

_TIMED_FOR_MEDIAN = 20

IDLE_WAIT_S, _FIRST_VALUE_WAIT_S = 10.0, 120.0
"""How long `LiveRun.output` waits by default for an idle flow, and then for a first value."""

_CANCEL_WAIT_S = 3.0
"""How long `LiveRun.stop` waits for a canceled step that blocks the engine's thread."""

_OUTPUT_REFRESH_S = 0.5
"""How often a run that a cell shows checks whether its verdict has changed."""

MAX_ROWS = 12
"""The number of nodes in a run's summary table. The busiest nodes are shown."""

MAX_EVENTS = 10_000
"""The number of events retained for `LiveRun.messages` and `LiveRun.logs`. Fewer are retained if
messages are large; see `vgd_kernel.engine.debugging.buffers`."""

_BY_STATE_FILE: WeakValueDictionary[Path, LiveRun] = WeakValueDictionary()

PostFrame = Callable[[dict[str, Any]], None]
State = str | Path | Mapping[str, Any] | None
"""A file or folder that persists node state and context, or a snapshot to resume from."""

logger = logging.getLogger(__name__)


@dataclass(eq=False)
class _CurrentRun:
    """The run that a `LiveRun` refers to, with all that the notebook keeps about it."""

    document: FlowDocument
    engine: Run
    events: BoundedBuffer[Event]
    inspection: Inspection
    calls: Calls
    files: FileVersions
    part: tuple[Part, str] | None = None
    registry: Registry = field(default_factory=Registry)
    pins: bool = True
    parameters: RunParameters = DEFAULTS
    restart: Callable[[LiveRun, Chosen], LiveRun] | None = None  # for `LiveRun.repeat_items`
    running: bool = True
    was_sent_to: bool = False
    errors: dict[str, BaseException] = field(default_factory=dict)  # each node's first uncaught one
    printed: PrintedWarnings = field(default_factory=PrintedWarnings)
    flow_outputs: FlowOutputs | None = None  # set while a variable follows the canvas

    # `LiveRun.messages`
    tapped: dict[str | None, BoundedBuffer[Message]] = field(default_factory=dict)
    warned_of_limit: set[str | None] = field(default_factory=set)
    listeners: list[tuple[str | None, Listener]] = field(default_factory=list)

    # The canvas
    pump: asyncio.Task[None] | None = None
    on_stop: Callable[[], None] | None = None
    keeps_last_frame: bool = False
    last_frame: dict[str, Any] | None = None  # for a canvas that opens after the end

    # The card below a cell
    output_task: asyncio.Task[None] | None = None
    output_verdict: Verdict | None = None


@with_feature_methods(BaseRun, "notebook.run_methods")
class LiveRun(ExtendedRun):
    """A running flow. Use it as a sync or async context manager, or call `stop` when done."""

    def __init__(
        self, document: FlowDocument, run: Run, kept: BoundedBuffer[Event], inspection: Inspection
    ) -> None:
        """Wrap a run that was started on the engine's loop; see `LiveRun.start`."""
        calls = Calls(document, run)
        calls.on_call = self._note_call
        files = run.options.services.get(ReadFiles) or FileVersions()
        self._current = _CurrentRun(document, run, kept, inspection, calls, files)
        run.observe(self._observe)

    @classmethod
    def start(
        cls,
        document: FlowDocument,
        registry: Registry,
        *,
        name: str = "",
        strict: bool = False,
        state: State = None,
        inspection: Inspection | None = None,
        part: tuple[Part, str] | None = None,
        file: Path | None = None,
        pins: bool = True,
        keep_data: bool | None = None,
        services: Mapping[type, Any] | None = None,
        mode: Mode = "live",
        _printed: PrintedWarnings | None = None,
        _environment: Mapping[str, str] | None = None,
        _parameters: RunParameters = DEFAULTS,
    ) -> LiveRun:
        """Start a copy of a document on the engine's thread; see `Flow.run`.

        Relative paths are resolved against the folder of ``file``, or the working directory by
        default.

        Raises:
            FlowInvalidError: A node's config is invalid or, with ``strict``, any part of the flow
                cannot run.
        """
        # Nodes report while they start, so events are collected before this object exists.
        events: BoundedBuffer[Event] = BoundedBuffer(MAX_EVENTS)

        def keep(event: Event) -> None:
            events.append(event, event.msg if isinstance(event, DebugMessage) else None)

        inspector = inspection or Inspection()
        errors: dict[str, BaseException] = {}

        def keep_error(
            id: str, author: str, error: str | BaseException, msg: Message | None, is_caught: bool
        ) -> None:
            if isinstance(error, BaseException) and not is_caught:
                errors.setdefault(author, error)

        def prepare(run: Run) -> None:
            inspector.prepare(run)
            run.observe_errors(keep_error)
            if run.is_batch:
                run.options.services[ReadFiles].wait_idle = run.idle

        if keep_data is None:
            inspector.retention.policy = "first"
        else:
            inspector.retention.policy = "all" if keep_data else "none"
        snapshot = state if isinstance(state, Mapping) else None
        path = None
        if state is not None and not isinstance(state, Mapping):
            path = Path(state).resolve()
        options = RunOptions(
            name=name,
            strict=strict,
            observer=keep,
            prepare=prepare,
            environment=_environment or {},
            snapshot=snapshot,
            services=services or {},
            folder=RunFolder.of_file(file, shares_modules=True),
        )
        options = with_services(options, inspector.steps, part)
        # Cells and the canvas may edit the flow while it runs.
        frozen = FlowDocument(document.entries())
        frozen._label_types = registry
        # Only one run may use a state file. The earlier one is usually from the same cell.
        if path is not None and (earlier_run := _BY_STATE_FILE.get(path)):
            earlier_run.stop()
        # The stand-in for pinned nodes is added to a copy, so that only this run has it.
        types = registry.copy()
        types.add(Pinned, replace=True)
        history = job_history(frozen, types)
        if history is not None and file is not None:
            history.facts["file"] = relative_path(file, history.run_folder)
        options = with_limits(options, mode, is_in_job=history is not None)
        if _parameters.overrides_defaults(frozen):
            marker: dict[type, Any] = {OverriddenParameters: OverriddenParameters()}
            options = replace(options, services={**options.services, **marker})
        runnable = _runnable(_parameters.applied(frozen), types, pins=pins)
        starting = start_run(runnable, types, options, state=path, history=history)
        run = cls(
            frozen,
            engine_loop().wait(starting, timeout_s=_start_limit_s(runnable)),
            events,
            inspector,
        )
        if path is not None:
            _BY_STATE_FILE[path] = run
        current = run._current
        current.part = part
        current.registry = types
        current.pins = pins
        current.errors = errors
        current.printed = _printed or current.printed
        current.parameters = _parameters
        if mode != "canvas":  # it has no cell to print below
            for warning in _parameters.warnings(frozen):
                current.printed.print_once(name, warning)
        if mode == "job":  # the caller gets its failures and warnings from `_run_to_end`
            if history is not None:
                history.must_run = part is None
        elif history is not None and part is None:
            job_flows.register(run, history)
        # A script has no canvas or card on which its warnings would appear.
        if notebook_shell() is None and mode != "job":
            engine_loop().call(print_for_script, run.engine, events, current.printed)
            log_check_warnings(name, frozen, types, current.printed)
        try:
            engine_loop().wait(run.engine.wait_listening())
        except BaseException:  # after an interrupt, the caller has no run to stop
            run.stop()
            raise
        return run

    def _note_call(self) -> None:
        self._current.was_sent_to = True

    def _start_first_steps(self) -> None:
        """Start the steps to which no wire leads, once, unless the caller has sent a message."""
        if self.running and not self._current.was_sent_to:
            engine_loop().post(self.engine.start_first_steps)

    def _run_to_end(self, timeout_s: float | None = None) -> None:
        """Start what a job starts, print the warnings, and stop when the flow is idle.

        Raises:
            RunFailedError: A step has failed, or the run did not finish.
        """
        run, printer = self.engine, WarningPrinter(self.engine, self._current.printed)

        async def finish() -> list[Failure]:
            # The printer has missed what the nodes reported while they started.
            for event in tuple(self._current.events):
                printer.observe(event)
            run.observe(printer.observe)
            run.start_batch()
            await run.wait_started()
            await run.idle()
            return [_unanswered(run, each) for each in run.shared_state.open_questions()]

        deadline_s = None if timeout_s is None else time.monotonic() + timeout_s
        try:
            with Progress(run.options.name or "flow", unit="messages") as show:

                def report_progress() -> None:
                    printer.flush()
                    self._show_progress(show)
                    if deadline_s is not None and time.monotonic() > deadline_s:
                        raise RunFailedError(
                            f"The steps did not finish within {timeout_s:g} s and were canceled. "
                            "Omit timeout_s to wait for as long as they need."
                        )

                unanswered = engine_loop().watch(finish(), report_progress)
        finally:
            self._current.keeps_last_frame = True
            self.stop()
            printer.flush()
        if failed := run.verdict(is_final=True).failures or unanswered:
            raise run_failed(run, failed, self._current.errors)

    def _follow(self, successor: LiveRun) -> None:
        """Refer from now on to a later run, which the canvas has started."""
        successor._current.flow_outputs = self._current.flow_outputs
        self._current = successor._current

    @property
    def document(self) -> FlowDocument:
        """The flow as it was when the run started."""
        return self._current.document

    @property
    def inspection(self) -> Inspection:
        """The run's state as shown on a canvas. Use it only on the engine's thread."""
        return self._current.inspection

    @property
    def part(self) -> tuple[Part, str] | None:
        """The part of the flow that runs and its starting node, or None for the entire flow."""
        return self._current.part

    @property
    def engine(self) -> Run:
        """The underlying engine run. Use it only on the engine's thread."""
        return self._current.engine

    @property
    def running(self) -> bool:
        """Whether the flow is still running."""
        return self._current.running

    def verdict(self) -> Verdict:
        """Return whether the flow is ready, running, listening, finished, failed or stopped."""
        return engine_loop().call(self._verdict) if self.running else self._verdict()

    def _verdict(self) -> Verdict:
        verdict = self.engine.verdict()
        has_ended = verdict.state in ("finished", "failed")
        return verdict if self.running or has_ended else replace(verdict, state="stopped")

    def send(self, node: str | NodeId, msg: Message | Any = None) -> None:
        """Send a message to a node. As with a queue, the flow gets your objects, not copies.

        Args:
            node: The node ID, or its name if that is unique.
            msg: A dict is sent as the message, and any other value as the payload. None clicks the
                node's button. An inject node sends these properties instead of its own. Any other
                node receives the message as if it arrived over a wire.

        Raises:
            UnknownNodeError: The node does not exist or was skipped.
            MessageError: The flow was stopped.
        """
        engine_loop().call(self.engine.inject, *self._addressed(node, msg))

    def _post(self, node: str, msg: Message | Any = None) -> None:
        """Like `send`, but without a time limit return at once, so that Stop still works."""
        deliver = engine_loop().call if self.engine.has_time_limit else engine_loop().post
        deliver(self.engine.inject, *self._addressed(node, msg))

    def _addressed(self, node: str | NodeId, msg: Message | Any) -> tuple[str, Message]:
        """Return the ID of a node that can take a message, and the message."""
        if not self.running:
            raise MessageError(STOPPED)
        self._current.was_sent_to = True
        id = self.document.find(node_values.resolve_name(self.document, node))["id"]
        if msg is not None and not isinstance(msg, dict):
            msg = {"payload": msg}
        if reasons := self.engine.reasons(id):
            raise UnknownNodeError(str(Fault.of_problem(reasons[0])))
        self.engine.require_node(id)
        return id, dict(msg or {})

    def call(
        self,
        msg: Message | Any = None,
        *,
        input: str | NodeId | None = None,
        output: str | NodeId | None = None,
        timeout_s: Duration = 30.0,
    ) -> Message:
        """Send a message and return the response. Calls can run concurrently.

        The response is the message that a *link out* node in return mode returns, or the message
        with the call's ``_msgid`` that reaches the output node.

        Args:
            msg: A dict is sent as the message, and any other value as the payload.
            input: The ID or name of the receiving node. Defaults to the only link in node, or else
                the only inject node.
            output: The node whose input is the response. Not needed if a link out node returns the
                response. Defaults to the only debug node.
            timeout_s: The timeout in seconds.

        Raises:
            CallError: The call timed out, a node raised an uncaught error, or the message left by
                an unwired output.
            UnknownNodeError: The input or output node is ambiguous.
        """
        timeout_s = to_seconds(timeout_s)
        work = self._current.calls.call(msg, input=input, output=output, timeout_s=timeout_s)
        # The margin lets the call time out first, with its own error.
        return engine_loop().wait(work, timeout_s=timeout_s + 5)

    async def acall(
        self,
        msg: Message | Any = None,
        *,
        input: str | NodeId | None = None,
        output: str | NodeId | None = None,
        timeout_s: Duration = 30.0,
    ) -> Message:
        """The async version of `call`."""
        timeout_s = to_seconds(timeout_s)
        work = self._current.calls.call(msg, input=input, output=output, timeout_s=timeout_s)
        return await engine_loop().join(work)

    def pieces(
        self,
        msg: Message | Any = None,
        *,
        input: str | NodeId | None = None,
        output: str | NodeId | None = None,
        timeout_s: Duration = 600.0,
    ) -> AnswerPieces:
        """Like `call`, but stream the response text in chunks as it is generated.

        Iterate with ``for text in run.pieces("Why?")`` or ``async for``. Leaving the loop cancels
        the request. If no node streams, the payload is the only chunk.
        """
        timeout_s = to_seconds(timeout_s)
        where: dict[str, Any] = {"input": input, "output": output, "timeout_s": timeout_s}
        return AnswerPieces(
            lambda follower: self._current.calls.call(msg, follower=follower, **where)
        )

    def map(
        self,
        items: Iterable[Any],
        *,
        input: str | NodeId | None = None,
        output: str | NodeId | None = None,
        timeout_s: Duration = 30.0,
        concurrency: int = 16,
        errors: OnError = "raise",
    ) -> list[Any]:
        """Call the flow with each item and return the responses in order, with a progress bar.

        Args:
            items: A dict is sent as a message and returns a message. Any other value is sent as a
                payload and returns a payload.
            input: See `call`.
            output: See `call`.
            timeout_s: The timeout per item, in seconds. Waiting behind other items does not count.
            concurrency: The maximum number of concurrent calls.
            errors: ``raise`` stops at the first error. ``return`` returns errors as results.

        Raises:
            CallError: An item failed; see `call`.
        """
        timeout_s = to_seconds(timeout_s)
        done: list[None] = []
        work = self._current.calls.map(
            items, input=input, output=output, timeout_s=timeout_s, concurrency=concurrency,
            errors=errors, answered=lambda: done.append(None),
        )  # fmt: skip
        with Progress("map", unit="items") as show:
            total = len(items) if isinstance(items, Sized) else None
            return engine_loop().watch(work, lambda: show(len(done), of=total))

    async def amap(
        self,
        items: Iterable[Any],
        *,
        input: str | NodeId | None = None,
        output: str | NodeId | None = None,
        timeout_s: Duration = 30.0,
        concurrency: int = 16,
        errors: OnError = "raise",
    ) -> list[Any]:
        """The async version of `map`."""
        timeout_s = to_seconds(timeout_s)
        work = self._current.calls.map(
            items, input=input, output=output, timeout_s=timeout_s, concurrency=concurrency,
            errors=errors,
        )  # fmt: skip
        return await engine_loop().join(work)

    def ask(self, node: str | NodeId, question: str, /, **args: Any) -> Any:
        """Query a node and return its response. The node's help lists the available queries.

        Args:
            node: The node ID, or its name if that is unique.
            question: The query name.
            args: The query's arguments.

        Raises:
            FlowError: The flow is not running, or the node does not support the query.
        """
        request = {"node": self.document.find(node)["id"], "name": question, "args": args}
        answer = self.inspection.questions.answer("node.do", request)
        return engine_loop().watch(answer, lambda: None)

    def _inquire(self, question: str, **args: Any) -> Any:
        return engine_loop().wait(self.inspection.questions.answer(question, args))

    def cancel(self, msgid: str) -> bool:
        """Cancel the processing of a message, such as a request to a model.

        Returns:
            Whether any node was processing the message.
        """
        request = self.inspection.questions.answer("run.cancel", {"msgid": msgid})
        return bool(engine_loop().wait(request))

    def press_starts(self, node: str) -> None:
        """Trigger the inject nodes, first steps and pinned nodes that lead to a node (by ID)."""
        # one ID, so that notebook nodes wait for all its messages
        begin = {"_msgid": uuid4().hex[:16]}
        upstream = nodes_of(self.document, node, "to")
        steps = upstream.intersection(self.engine.first_steps())
        for id in sorted(steps.union(starts_of(self.document, upstream))):
            entry = self.document.entry(id)
            if (
                pins_of(entry) is None
                or fires_on(entry, self.document, self._current.registry) != "start"
            ):
                self._post(id, begin)

    def wait(self, timeout_s: Duration | None = 10.0) -> bool:
        """Wait until the flow is idle. Returns False if the timeout expires first.

        If nothing was sent to the flow, this first starts the notebooks to which no wire leads.
        A long wait shows a progress bar with the number of messages that nodes have received.

        This waits for messages that are held by a timer (delay, trigger, rate limit), but not for
        incomplete join groups or messages paused at breakpoints.

        Args:
            timeout_s: The timeout in seconds. None waits indefinitely.
        """
        timeout_s = to_seconds(timeout_s)
        self._start_first_steps()
        with Progress(self.engine.options.name or "flow", unit="messages") as show:
            idle = self.engine.idle(timeout_s)
            is_idle = engine_loop().watch(idle, lambda: self._show_progress(show))
        if is_idle:
            self._current.files.record()  # the caller may change a file next
        return is_idle

    def _show_progress(self, show: Progress) -> None:
        """Show the progress of a step that reports it, or else the number of messages."""
        if step := self.engine.shared_state.progress():
            show(step.done, of=step.total, text=step.text, unit=step.unit)
        else:
            show(self._received())

    def _received(self) -> int:
        # not on the engine's thread, which a step may be blocking
        return self.engine.received_count

    def messages(self, node: str | NodeId | None = None) -> Messages:
        """Return the last 10,000 messages (up to 1 GiB) that reached a node, oldest first.

        Debug nodes share that limit with the log. You get a warning if messages were dropped.

        ``async for msg in run.messages("out")`` also yields new messages until the flow stops.
        ``run.messages("out").follow()`` is the synchronous equivalent.

        Args:
            node: The node ID or name. Defaults to all debug nodes. Messages are always recorded for
                debug nodes, and for other nodes only after the first call for that node.

        Raises:
            UnknownNodeError: The node does not exist.
        """
        entry = self.document.find(node_values.resolve_name(self.document, node)) if node else None
        id = entry["id"] if entry else None
        if entry and entry["type"] != "debug" and self.running:
            engine_loop().call(self._tap, id)
        if (
            self._current.tapped.get(id, self._current.events).has_evicted
            and id not in self._current.warned_of_limit
        ):
            self._current.warned_of_limit.add(id)
            logging.getLogger(__name__).warning(
                "Earlier messages of %s may be missing: a run keeps its last 10,000 debug messages "
                "and log lines, up to 1 GiB. To keep all, write them to a file.",
                f'node "{entry_name(entry)}"' if entry else "the debug nodes",
            )
        return Messages(self._so_far(id), partial(self._subscribe, id))

    def _so_far(self, id: str | None) -> list[Message]:
        if id in self._current.tapped:
            return list(self._current.tapped[id])
        # The buffer is copied first, because the engine's thread may append to it.
        debugs = [event for event in tuple(self._current.events) if isinstance(event, DebugMessage)]
        return [event.msg for event in debugs if id in (None, event.node)]

    def _tap(self, id: str) -> None:
        if id not in self._current.tapped:
            buffer = self._current.tapped[id] = BoundedBuffer(MAX_EVENTS)

            def take(msg: Message) -> None:
                # The node owns the message, and may change it right after this tap.
                copy = as_given(clone(msg))
                buffer.append(copy, copy)
                self._notify(id, copy)

            self.engine.tap(id, take)

    def _notify(self, id: str, msg: Message) -> None:
        for node, listener in tuple(self._current.listeners):
            if node in (id, None):
                listener(msg)

    def _observe(self, event: Event) -> None:
        if (
            self._current.listeners
            and isinstance(event, DebugMessage)
            and event.node not in self._current.tapped
        ):
            self._notify(event.node, event.msg)

    def _subscribe(
        self, id: str | None, listener: Listener
    ) -> tuple[list[Message], Callable[[], None]]:
        """Register a listener. Return the messages so far and a function that unsubscribes."""
        own = (id, listener)

        # Both steps happen on the engine's thread, so no message is missed or seen twice.
        def begin() -> list[Message]:
            self._current.listeners.append(own)
            if not self.running:
                listener(None)
            return self._so_far(id)

        return engine_loop().call(begin), lambda: self._current.listeners.remove(own)

    def output(
        self,
        node: str | NodeId,
        port: int = 0,
        *,
        number: int | None = None,
        message: bool = False,
        timeout_s: Duration = IDLE_WAIT_S,
    ) -> Any:
        """Return the last value that a node sent, as it was before later nodes changed it.

        This requires no setup or canvas. It also works after the run has stopped, until code runs
        the flow again. After *Run* on the canvas, it returns the new value. The value is a copy.
        Unlike `Flow.output`, it does not follow later edits.

        Args:
            node: The node ID, name or label. Use ``"INSTANCE/NODE"`` for a node in a subflow with
                several instances.
            port: The output index, starting at 0. You can also pass ``node[1]`` as the node.
            number: The number of an earlier message to return instead, starting at 1.
            message: Return the whole message instead of its payload.
            timeout_s: How long to wait first for the flow to become idle. With the default, a
                busy flow gets two more minutes if the node has no value yet. A value from a flow
                that is still working comes with a warning; 0 neither waits nor warns.

        Raises:
            UnknownNodeError: The node does not exist.
            FlowError: The node sent nothing, or the value was not fully retained; see ``keep_data``
                of `Flow.run`.
        """
        port = port or getattr(node, "port", 0)
        node = id_or_name(node)
        document, data = self._data(node, "output", timeout_s)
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
        """Return the last value that a node received; see `output`.

        Args:
            node: The node ID or name.
            sender: The ID or name of a sender to filter by. An empty string selects `send`.
            number: The number of an earlier message from that sender to return, starting at 1.
            message: Return the whole message instead of its payload.
            timeout_s: How long to wait first for the flow to become idle.

        Raises:
            UnknownNodeError: The node does not exist.
            FlowError: The node received nothing, or the value was not fully retained.
        """
        node = id_or_name(node)
        sender = None if sender is None else id_or_name(sender)
        document, data = self._data(node, "input", timeout_s)
        name = node_values.name_in_errors(document, node)
        return node_values.input_value(document, data, name, sender, number, whole=message)

    def _data(self, node: str, side: Side, timeout_s: Duration) -> tuple[FlowDocument, NodeData]:
        """Return a node's data, and the document in which to look up names."""
        if self._current.flow_outputs is not None and self._lacks_result(node, side):
            return self._current.flow_outputs.data(node, side, timeout_s, follows_edits=False)
        data = self._node_data(node, side, timeout_s)
        self._raise_if_blocked(node, side, data)
        return self.document, data

    def _lacks_result(self, node: str, side: Side) -> bool:
        """Return whether the canvas shows a result of the node that this run has not produced."""
        retention = self.inspection.retention
        if retention.run_id != self.engine.id:
            return True
        try:
            id = node_values.running_id(self.document, node)
        except UnknownNodeError:  # it may have been added since
            return True
        if not retention.has_added(id):
            return False
        own = engine_loop().call(retention.last_run_data, id)
        return own is None or not node_values.has_value(own, side)

    def _raise_if_blocked(self, node: str, side: Side, data: NodeData) -> None:
        """Raise the error of the step that kept a node from getting or sending a value."""
        if node_values.has_value(data, side):
            return
        id = node_values.running_id(self.document, node)
        if side == "output" and data.errors and (plan := self.engine.plan_of(id)):
            name = node_values.name_in_errors(self.document, node)
            error = RunFailedError(
                f'Node "{name}" has sent nothing. It failed: {data.errors[-1].text}'
            )
            error.nodes = (id,)
            raise with_traceback_of(error, self._current.errors.get(id), plan.entry)
        upstream = nodes_of(self.document, id, "to") - {id}
        failed = [each for each in self.verdict().failures if each.node in upstream]
        if failed and not data.inputs:
            raise run_failed(self.engine, failed, self._current.errors)

    def _wait_for_results(self, timeout_s: Duration) -> bool:
        """Wait as `output` does: by default, for as long as a batch without a time limit needs."""
        is_unlimited = timeout_s == IDLE_WAIT_S and not self.engine.has_time_limit
        return self.wait(None if is_unlimited else timeout_s)

    def _node_data(self, node: str, side: Side, timeout_s: Duration) -> NodeData:
        id = node_values.running_id(self.document, node)
        name = node_values.name_in_errors(self.document, node)
        retention = self.inspection.retention

        def read() -> NodeData:
            if retention.run_id != self.engine.id:
                raise FlowError(
                    "The flow has run again since, and only its last run has data. Use "
                    f'flow.{side}("{node}").'
                )
            retention.renew()
            return node_values.data_of(retention, id, name)

        def has_value(data: NodeData) -> bool:
            return node_values.has_value(data, side)

        self._start_first_steps()
        # Ordinarily the flow is stopped or becomes idle, and the value is final.
        if not (self.running and to_seconds(timeout_s)) or self._wait_for_results(timeout_s):
            return engine_loop().call(read)
        deadline_s = time.monotonic()
        if timeout_s == IDLE_WAIT_S:
            deadline_s += _FIRST_VALUE_WAIT_S
        advice = "Pass a larger timeout_s, or call run.wait(None) first."
        # The flow is still busy. An existing value is returned soon; a first one gets more time.
        had_value = has_value(engine_loop().call(read))
        with Progress(self.engine.options.name or "flow", unit="messages") as show:
            while not engine_loop().watch(
                self.engine.settled(0.5), lambda: self._show_progress(show)
            ):
                data = engine_loop().call(read)
                is_late = time.monotonic() > deadline_s
                if had_value or (is_late and has_value(data)):
                    text = f'The flow is still working, so node "{name}" may get a newer value.'
                    warnings.warn(f"{text} {advice}", stacklevel=4)
                    return data
                if data.errors and not has_value(data):
                    break
                if is_late:
                    raise FlowError(
                        f'The flow is still working, and node "{name}" has no value yet. {advice}'
                    )
        return engine_loop().call(read)

    def values(self, node: str | NodeId | None = None) -> list[Any]:
        """Return the payloads of `messages`."""
        return [msg.get("payload") for msg in self.messages(node)]

    def frame(self, node: str | NodeId | None = None) -> pd.DataFrame:
        """Return the payloads as a DataFrame: one row per dict or value, tables concatenated."""
        return payload_frame(self.values(node))

    def items(
        self, node: str | NodeId | None = None, *, timeout_s: Duration = IDLE_WAIT_S
    ) -> pd.DataFrame:
        """Return a row for each item of a loop: its values, state, worker, time, rows and error.

        Args:
            node: The *for each* node, if several have run.
            timeout_s: How long to wait first for the flow to become idle; 0 does not wait.

        Raises:
            FlowError: No loop has run, or it is not clear which one is meant.
        """
        import pandas as pd

        if self.running and to_seconds(timeout_s):
            self._wait_for_results(timeout_s)
        records = self.engine.shared_state.items[self._loop_id(node)]
        return pd.DataFrame([record.row() for record in records])

    def repeat_items(
        self, numbers: int | Iterable[int], node: str | NodeId | None = None
    ) -> LiveRun:
        """Run chosen items of a loop again, and the steps outside it. Other items do not run.

        Returns this object, which refers to the new run from then on. It waits if `Flow.run` did.

        Args:
            numbers: Those of their rows in `items`, from 0.
            node: The *for each* node, if several have run.

        Raises:
            FlowError: There is no such item, or this is not the last run of the entire flow.
            RunFailedError: It has waited, and a step has failed.
        """
        loop = self._loop_id(node)
        chosen = chosen_items(loop, numbers, len(self.engine.shared_state.items[loop]))
        if self._current.restart is None or not self.engine.is_batch:
            raise FlowError("Only a batch that has run as a whole can repeat items. Run the flow.")
        return self._current.restart(self, chosen)

    def _loop_id(self, node: str | NodeId | None) -> str:
        loops = dict(self.engine.shared_state.items)
        ids = list(loops) if node is None else [self.document.find(id_or_name(node))["id"]]
        if len(ids) != 1 or ids[0] not in loops:
            names = ", ".join(f'"{id}"' for id in loops)
            raise FlowError(f"Name one of these loops: {names}." if loops else "No loop has run.")
        return str(ids[0])

    def events(self) -> tuple[Event, ...]:
        """Return the last 10,000 events: debug messages, log entries and status changes.

        The errors so far then count as handled, and no longer fail a job.
        """
        self.engine.unhandled.acknowledge()
        return tuple(self._current.events)

    def logs(self) -> list[LogRecord]:
        """Return the log lines among the last 10,000 events, oldest first; see `events`."""
        return [event for event in self.events() if isinstance(event, LogRecord)]

    def counters(self) -> Mapping[str, NodeCounters]:
        """Return each node's counters, keyed by node ID."""
        return engine_loop().call(self.engine.counters)

    def metrics(self) -> pd.DataFrame:
        """Return one row per node: counts, rate, p50 and p99 latency, bytes and share of time."""
        import pandas as pd

        by_node = engine_loop().call(self.engine.metrics)
        rows = {id: metrics.to_json() for id, metrics in by_node.items()}
        return pd.DataFrame.from_dict(rows, orient="index").drop(columns="ports", errors="ignore")

    def accounting(self) -> pd.DataFrame:
        """Return one row per tab: memory, time, and queued and dropped messages."""
        import pandas as pd

        by_tab = engine_loop().call(self.engine.accounting)
        rows = {id: account.to_json() for id, account in by_tab.items()}
        return pd.DataFrame.from_dict(rows, orient="index")

    def lineage(self, msgid: str) -> tuple[Ancestor, ...]:
        """Return the messages and nodes that a message ID derives from; see `Run.lineage`."""
        return engine_loop().call(self.engine.lineage, msgid)

    def snapshot(self) -> dict[str, Any]:
        """Return node state and context as plain data. Resume with ``flow.run(state=…)``."""
        return engine_loop().call(self.engine.snapshot)

    @property
    def debugger(self) -> LiveDebugger:
        """Breakpoints and stepping."""
        return LiveDebugger(self.engine.debugger)

    def deploy(self, flow: FlowDocument, kind: DeployKind = "nodes") -> Deployed:
        """Update the run with a modified flow; see `Run.deploy`.

        Raises:
            FlowInvalidError: With ``strict``, part of the flow cannot run. Nothing was changed.
        """
        frozen = FlowDocument(flow.entries())
        configured = self._current.parameters.applied(frozen)
        runnable = _runnable(configured, self._current.registry, pins=self._current.pins)
        deployed = engine_loop().wait(
            self.engine.deploy(runnable, kind), timeout_s=_start_limit_s(runnable)
        )
        frozen._aliases, frozen._label_types = flow._aliases, self._current.registry
        self._current.document = self._current.calls.document = frozen
        engine_loop().wait(self.engine.wait_listening())
        return deployed

    def stop(self) -> None:
        """Stop the flow. Does nothing if it is already stopped."""
        if self.running:
            self._current.running = False
            if self.engine.has_time_limit:
                engine_loop().wait(self._stop())
            else:
                self._cancel_and_stop()
            self._end()
            if self._current.on_stop is not None:
                self._current.on_stop()

    def _cancel_and_stop(self) -> None:
        """Stop a run whose step may block the engine's thread for as long as it likes."""
        self.engine.cancel_step()
        stopping = engine_loop().begin(self._stop())
        while not futures.wait([stopping], _CANCEL_WAIT_S).done:
            if self.engine.is_in_handler or is_unlimited_step_running():
                logger.warning(
                    "A step is in a call that cannot be interrupted, such as time.sleep(). The "
                    'flow "%s" stops when that call returns, and other flows wait until then.',
                    self.engine.options.name or "flow",
                )
                return
        stopping.result()

    async def astop(self) -> None:
        """The async version of `stop`."""
        if self.running:
            self._current.running = False
            self.engine.cancel_step()
            await engine_loop().join(self._stop())
            self._end()
            if self._current.on_stop is not None:
                await asyncio.to_thread(self._current.on_stop)

    def _end(self) -> None:
        self._current.files.record()
        for _, listener in tuple(self._current.listeners):
            listener(None)

    async def _stop(self) -> None:
        if self._current.pump is not None:
            await asyncio.sleep(0)  # if it was only just created, it must post its first frame
        self._current.calls.stop()
        self._current.files.close()
        if self._current.keeps_last_frame and self.inspection.run is self.engine:
            frames = self.inspection.frames()
            self._current.last_frame = self._whole_frame(frames)
            self._current.last_frame["verdict"] = self.engine.verdict().to_json()
            frames.close()
        self.inspection.end(self.engine)
        await self.engine.stop()
        if self._current.output_task is not None:
            self._current.output_task.cancel()
            self._update_output()
        if self._current.pump is not None:
            self._current.pump.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await self._current.pump

    def stream(self, post: PostFrame, on_stop: Callable[[], None] | None = None) -> None:
        """Post live frames to a canvas until the flow stops.

        Args:
            post: Sends a frame; called on the engine's thread.
            on_stop: Called on another thread after the last frame, however the run was stopped.
        """
        self._current.on_stop = on_stop
        engine_loop().post(self._start_pump, post)

    def _start_pump(self, post: PostFrame) -> None:
        if self._current.pump is not None:
            self._current.pump.cancel()
        self._current.pump = asyncio.get_running_loop().create_task(self._post_frames(post))

    def _whole_frame(self, frames: LiveFrames) -> dict[str, Any]:
        """Return the state of all nodes, with the events and charts from before a canvas opened."""
        frames.replay(self._current.events)
        frame = frames.next_frame(whole=True)
        assert frame is not None, "a whole frame is never omitted"
        frame["events"] += [each.to_json() for each in self.inspection.retention.displays()]
        return frame

    async def _post_frames(self, post: PostFrame) -> None:
        frames = self.inspection.frames()
        try:
            frame: dict[str, Any] | None = self._whole_frame(frames)
            shown: Verdict | None = None
            for number in itertools.count():
                # a verdict looks at every node, so a busy or quiet run gets one a second
                is_due = shown is None or (shown.state == "running") == self.engine.is_idle
                if is_due or number % FRAMES_PER_SECOND == 0 or (frame and self.engine.is_idle):
                    before, shown = shown, self.engine.verdict()
                    if before is None or shown.to_json() != before.to_json():
                        frame = frame or {"kind": "live", "nodes": {}, "events": []}
                        frame["verdict"] = shown.to_json()
                if frame is not None:
                    post(frame)
                await asyncio.sleep(1 / FRAMES_PER_SECOND)
                frame = frames.next_frame()
        finally:
            last = frames.next_frame()
            frames.close()
            if last is not None:
                post(last)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Stop the flow."""
        self.stop()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Stop the flow."""
        await self.astop()

    def _state(self) -> str:
        if self.running and not self.engine.is_idle:  # a node may be blocking the engine's thread
            return "running"
        return str(self.verdict()).lower()

    def _step_warnings(self) -> str:
        events = (event for event in tuple(self._current.events) if isinstance(event, LogRecord))
        return joined_warnings("\n".join(e.text for e in events if is_step_warning(self.engine, e)))

    def __repr__(self) -> str:
        return self._summary(self._state())

    def _summary(self, state: str) -> str:
        counted = self.engine.counters().values()
        received = sum(node.received for node in counted)
        errors = sum(node.errors for node in counted)
        name = json.dumps(self.engine.options.name or "flow")
        left_out = sum(problem.severity == "error" for problem in self.engine.problems)
        more = f"; {left_out} skipped, see flow.check()" if left_out else ""
        if warned := self._step_warnings():
            more += f". {warned}"
        messages = "1 message" if received == 1 else f"{received} messages"
        failures = "1 error" if errors == 1 else f"{errors} errors"
        return f"<LiveRun {name} {state}: {messages}, {failures}{more}>"

    def _ipython_display_(self) -> None:
        """Show the card, and update it whenever the verdict changes."""
        from IPython.display import display

        display(engine_loop().call(self._output), raw=True, display_id=self.engine.id)
        if notebook_shell() is not None:
            engine_loop().call(self._start_output_task)

    def _start_output_task(self) -> None:
        if self._current.output_task is None:
            # Without this cell's context, updates belong to the cell that runs at the time.
            # Papermill and nbconvert ignore the messages of cells that have ended.
            self._current.output_task = asyncio.create_task(
                self._follow_verdict(), context=contextvars.Context()
            )

    async def _follow_verdict(self) -> None:
        while self.running:
            await asyncio.sleep(_OUTPUT_REFRESH_S)
            self._update_output()

    def _update_output(self) -> None:
        from IPython.display import update_display

        shown, verdict = self._current.output_verdict, self._verdict()
        if shown is not None and shown.reason == verdict.reason:
            # every update modifies the notebook, so a listening flow gets none for its messages
            is_serving = (shown.state, verdict.state) == ("listening", "running")
            if is_serving or shown.state == verdict.state:
                return
        update_display(self._output(), raw=True, display_id=self.engine.id)

    def _output(self) -> dict[str, str]:
        """Return the MIME bundle of a cell's output. Call it on the engine's thread."""
        verdict = self._current.output_verdict = self._verdict()
        # Without the duration, running a notebook again leaves its saved output unchanged.
        summary = self._summary(verdict.state + as_of(verdict.state))
        return {"text/plain": f"{summary}\n{verdict.reason}".strip(), "text/html": self._card()}

    def _repr_html_(self) -> str:
        return engine_loop().call(self._card)

    def _card(self) -> str:
        by_node, verdict = self.engine.metrics(), self._verdict()
        busy = sorted(by_node.items(), key=lambda item: item[1].received, reverse=True)
        ranks = {id: rank for rank, id in enumerate(in_flow_order(self.document))}
        shown = sorted(busy[:MAX_ROWS], key=lambda item: ranks.get(item[0], len(ranks)))
        rows = (
            (label_of(self.document, id), node.received, node.errors, _median(node))
            for id, node in shown
            if node.received
        )
        faults = failures(self.engine.faults()) if self.running else []
        state: str = verdict.state
        if faults and state != "failed":
            state = "degraded"
        failed = [
            e
            for e in tuple(self._current.events)
            if isinstance(e, LogRecord) and e.level == "error"
        ]
        # The card has room for one cause, so the most specific one is taken.
        about = f"{label_of(self.document, failed[-1].node)}: {failed[-1].text}" if failed else ""
        problems = group_by_package(self.engine.problems)
        about = about or "\n".join(str(p) for p in problems if p.severity == "error")
        about = about or summarize(faults) or verdict.reason
        columns = ("node", "received", "errors", "p50")
        name = self.engine.options.name or "flow"
        return card(
            name,
            state=state,
            has_error=bool(about) and state not in ("degraded", "stopped"),
            about=f"{about} {self._step_warnings()}".strip(),
            files=self._reports(),
            columns=columns,
            rows=rows,
        )

    def _reports(self) -> list[str]:
        """Return the paths of the run's reports, relative to the working directory."""
        retention = self.inspection.retention
        if retention.run_id != self.engine.id:
            return []
        links = (each.bundle.get(REPORT_MIME) for each in retention.displays())
        return [relative_path(link["path"], Path.cwd()) for link in links if link]


def _median(node: NodeMetrics) -> str:
    """Return the median latency, or nothing while too few messages were timed."""
    return f"{node.p50_us:,.0f} µs" if node.timed >= _TIMED_FOR_MEDIAN else ""


def _unanswered(run: Run, question: Question) -> Failure:
    plan = run.plan_of(question.node)
    name = entry_name(plan.entry) if plan else question.node
    text = (
        f'Node "{name}" is waiting for an answer to {question.text!r:.200}. Use flow.run() '
        "without wait, and answer with run.answer()."
    )
    return Failure("waiting", question.node, text)


def _start_limit_s(document: FlowDocument) -> float | None:
    return None if declarations(document) else CALL_TIMEOUT_S  # installs can be slow


def _runnable(document: FlowDocument, registry: Registry, *, pins: bool) -> FlowDocument:
    """Return a flow with stand-ins for its pinned nodes, if this run may use pins."""
    usable = with_usable_pins(document, pins=pins)
    report_pins(usable)
    return with_pins(usable, registry)
