"""The kernel side of a canvas: runs its commands, answers its requests and posts run state."""

from __future__ import annotations

import asyncio
import threading
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import asdict
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any
from uuid import uuid4

from vgd_kernel.app import secret_store
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.equipment import runtime_services
from vgd_kernel.model import FlowDocument
from vgd_kernel.model.catalog.labels import reported_name
from vgd_kernel.model.document.cases import cases_of
from vgd_kernel.model.document.partial_runs import nodes_of, starts_of
from vgd_kernel.model.errors import FlowError, FlowInvalidError, Problem, VgdError
from vgd_kernel.model.flow import Change
from vgd_kernel.notebook.change_detection import Copies, Modifications
from vgd_kernel.notebook.data_problems import DataProblems
from vgd_kernel.notebook.drawn.flow_edits import edit_questions
from vgd_kernel.notebook.drawn.notebook import notebook_elsewhere, notebook_shell
from vgd_kernel.notebook.freshness import Freshness
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.notebook.node_values import cell_code, free_name
from vgd_kernel.notebook.pinning import pinned_bytes, why_pins_are_ignored
from vgd_kernel.notebook.previous_results import PreviousResults
from vgd_kernel.notebook.updates import Continuation, plan_update
from vgd_kernel.notebook.variables import after_each_cell, notebook_tables
from vgd_kernel.services.inspection import Ask, Questions, choice_questions, editor_questions
from vgd_kernel.services.inspection.files import FlowFiles
from vgd_kernel.services.inspection.node_trial import try_node
from vgd_kernel.services.inspection.snapshots import private_message
from vgd_kernel.services.pins import write_pin
from vgd_kernel.services.secrets.intake import marked, place_of
from vgd_kernel.toolkit.runtime.folders import FlowFolder
from vgd_kernel.toolkit.runtime.notebook_variables import Variables
from vgd_kernel.toolkit.values.preview import preview

if TYPE_CHECKING:
    from vgd_kernel.notebook.flow import Flow
    from vgd_kernel.notebook.live_run import LiveRun
    from vgd_kernel.notebook.step_tables import StepTables

Post = Callable[[Mapping[str, Any]], None]
"""Sends a frame to the browser; from any thread."""

_PARTS = {"this": "only", "from": "started from", "to": "up to"}

_PIN_TIMEOUT_S = 60.0


_STOPPED: Mapping[str, Any] = {
    "kind": "state",
    "running": False,
    "where": "kernel",
    "problems": [],
    "message": "",
}


class RemoteRun(Questions, ABC):
    """A run in another process, which the canvas shows while the flow is not running here.

    Attributes:
        space: The JupyterHub space in which it runs. Empty for the user's own space.
    """

    space = ""

    @property
    @abstractmethod
    def is_shown(self) -> bool:
        """Whether the canvas shows it, so that questions about the run go to it."""

    @abstractmethod
    def take(self, command: Mapping[str, Any]) -> bool:
        """Run a canvas command if it is meant for this run, and return whether it was."""

    @abstractmethod
    def show_again(self) -> None:
        """Show the remote run again after a run in the kernel."""

    @abstractmethod
    def close(self) -> None:
        """Stop following it."""


class CanvasBackend:
    """Serves the canvases of one flow.

    A feature extends it with ``attach(backend)`` in its ``notebook/canvas.py``.

    Attributes:
        post: Sends a frame to the browser.
        secrets: The store for the secrets of the flow's nodes.
        questions: The handlers for browser requests. They run on the engine's thread.
        freshness: Tracks stale nodes, and the results that the next run may reuse.
        data_problems: The problems that the flow's files reveal, such as unknown columns.
        previous: The tables that steps had produced before they were edited.
        hosting: The deployment of the flow, if a feature provides one.
        copies: The flow's jobs and deployments.
    """

    def __init__(self, flow: Flow, post: Post) -> None:
        self.flow = flow
        self.post = post
        self._edited = Modifications(flow)
        self._problems: Sequence[Problem] = ()
        self._last_state: Mapping[str, Any] = _STOPPED
        self._state_lock = threading.Lock()  # a repeated state must not overtake a newer one
        self.data_problems = DataProblems(flow, self._repeat_state)
        self._own_run: LiveRun | None = None
        self._update_run: LiveRun | None = None
        self._tables: list[dict[str, Any]] = []
        self.freshness = Freshness(flow, post)
        self.previous = PreviousResults(flow.inspection.shown, lambda: self.freshness.state()[0])
        self._continuation = Continuation(flow)
        flow.inspection.steps.on_result = self.freshness.note
        self.hosting: RemoteRun | None = None
        self.copies = Copies(flow, post)
        self.secrets = secret_store(flow.registry)
        self.questions = Questions(
            {
                "tests.run": self._run_tests,
                "pin.run": self._run_and_pin,
                "editor.reach": self._reach,
                "variables.snapshots": self._snapshots,
                "data.cell": self._cell,
                "data.compute": lambda node: self._step_tables.compute(node),
            },
            FlowFiles(self.services).questions(),
            editor_questions(flow.registry, self.secrets, self._own_place),
            choice_questions(flow.registry, self.secrets.inject, self.services),
            _revision_questions(flow),
            self.copies.questions(),
            edit_questions(flow),
            further=lambda: self._shown_remote() or flow.inspection.questions,
        )
        self.questions.add_features("notebook.canvas", self)
        if flow._proposal_id:
            post({"kind": "proposal", "id": flow._proposal_id})
        self._unobserve = flow.observe(self._changed)
        engine_loop().loop.call_soon_threadsafe(flow.inspection.retention.attach)
        if flow.live is not None:
            self.started(flow.live)
        elif flow._run is not None:
            self.freshness.started(flow._run.document, is_part=flow._run.part is not None)
            engine_loop().post(self._post_ended_run, flow._run)
        self._post_tables()
        after_each_cell(self._post_tables)

    @cached_property
    def _step_tables(self) -> StepTables:
        from vgd_kernel.notebook.step_tables import StepTables  # only flows with tables need it

        return StepTables(self)

    def close(self) -> None:
        self._unobserve()
        self.data_problems.close()
        engine_loop().loop.call_soon_threadsafe(self.flow.inspection.retention.detach)
        if self.hosting is not None:
            self.hosting.close()

    def notify(self, level: str, message: str) -> None:
        self.post({"kind": "notice", "level": level, "message": message})

    def _post_ended_run(self, run: LiveRun) -> None:
        """Show the statuses and charts of a run that ended before the canvas opened."""
        if run._current.last_frame is not None:
            self.post(run._current.last_frame)
        elif charts := [each.to_json() for each in self.flow.inspection.retention.displays()]:
            self.post({"kind": "live", "nodes": {}, "events": charts})

    def _post_tables(self) -> None:
        if (tables := notebook_tables()) != self._tables:
            self._tables = tables
            self.post({"kind": "tables", "tables": tables})

    async def _snapshots(self, nodes: Sequence[str]) -> dict[str, str]:
        take = self.flow._variables.with_snapshots
        document = await asyncio.to_thread(take, required=True, only=nodes)
        return {id: document.entry(id).get("snapshot", "") for id in nodes if id in document}

    def _shown_remote(self) -> RemoteRun | None:
        return self.hosting if self.hosting is not None and self.hosting.is_shown else None

    def started(self, run: LiveRun) -> None:
        self._edited.reset()
        self._continuation.started(run)
        self.freshness.started(run.document, is_part=run.part is not None)
        message = why_pins_are_ignored(run.document)
        if run.part is not None:
            part, node = run.part
            entry = self.flow.entry(node)
            label = reported_name(entry, self.flow.registry.get(entry["type"]))
            message = f'{_PARTS[part]} "{label}"'
        self._state(running=True, message=message)
        run.stream(self.post, self.stopped)

    def show_steps(self, run: LiveRun, ids: Collection[str]) -> None:
        """Show the statuses and charts of the nodes that ran to give `Flow.output` its result."""
        ran = [entry if entry["id"] in ids else {**entry, "d": True} for entry in self.flow]
        self.freshness.started(FlowDocument(ran), is_part=True)
        if (frame := run._current.last_frame) is not None:
            nodes = {id: state for id, state in frame["nodes"].items() if id in ids}
            events = [event for event in frame["events"] if event.get("node") in ids]
            self.post({"kind": "live", "nodes": nodes, "events": events})

    def stopped(self) -> None:
        """Show that nothing runs."""
        self._state(running=False)
        self._post_verdict()
        if self.data_problems.problems:
            self.data_problems.refresh()  # the user may have corrected the file instead of the flow
        engine_loop().post(self._post_debugger)
        if self.hosting is not None:
            self.hosting.show_again()

    def _post_verdict(self) -> None:
        if (run := self.flow._run) is not None and run._current.last_frame is not None:
            # it ran to its end, so the toolbar keeps showing whether it finished or failed
            verdict = run._current.last_frame["verdict"]
            self.post({"kind": "live", "nodes": {}, "events": [], "verdict": verdict})

    def _post_debugger(self) -> None:
        state = self.flow.inspection.breakpoints.state()
        self.post({"kind": "live", "nodes": {}, "events": [], "debugger": state})

    def command(self, command: dict[str, Any]) -> None:
        """Run a command from the browser, and show its errors on the canvas.

        Args:
            command: ``command`` is run, stop, press, send, run-part, update or deploy; with
                ``node`` and ``msg`` for press, send and run-part, which also has ``part``. A run
                reuses the results of unchanged nodes, unless ``full`` is true.
        """
        actions: dict[str, Callable[[], object]] = {
            "run": lambda: self._continuation.run(is_full=bool(command.get("full"))),
            "stop": self.flow.stop,
            "press": lambda: self._send(command),
            "send": lambda: self._send(command),
            "run-part": lambda: self._run_part(command),
            "update": self._update,
        }
        action = actions.get(str(command.get("command")))
        self.previous.keep_stale()  # a run that was going on during the edit has newer results
        try:
            is_taken = self.hosting is not None and self.hosting.take(command)
            if not is_taken and action is not None:
                action()
                if command["command"] != "update":
                    self._own_run = self.flow.live
        except FlowInvalidError as error:
            self._state(running=self.flow.live is not None, error=error)
        except VgdError as error:
            self.notify("error", str(error))

    def ask(self, frame: dict[str, Any]) -> None:
        """Handle a browser request in the background, and post the response as a frame."""

        async def answer() -> None:
            self.post(await self.questions.frame(frame))
            is_debugging = str(frame.get("question")).startswith("debug.")
            if is_debugging and self.flow.live is None and self._shown_remote() is None:
                self._post_debugger()  # a run would post this itself

        asyncio.run_coroutine_threadsafe(answer(), engine_loop().loop)

    def _send(self, command: dict[str, Any]) -> None:
        run = self.flow.live
        if run is None or run is self._update_run:
            run = self.flow._start(self.flow, mode="canvas")
        engine_loop().post(self.flow.inspection.retention.renew)
        run._post(str(command.get("node", "")), command.get("msg"))

    def _update(self) -> None:
        """Rerun the changed steps that have no side effects, unless the current run is in use."""
        flow, live = self.flow, self.flow.live
        if live is not None:
            is_driven_by_code = live._current.was_sent_to and live is not self._own_run
            is_busy = not live.engine.is_idle  # then a step may be blocking the engine's thread
            if is_driven_by_code or is_busy or live.verdict().state in ("running", "listening"):
                return
        self.freshness.edited()  # a draft that the page sent is in the flow by now
        stale, retention = self.freshness.state()[0], flow.inspection.retention
        if not stale:
            return
        shown = flow.inspection.shown
        update = engine_loop().call(plan_update, flow, flow.registry, stale, retention, shown)
        if not update:
            return
        try:
            run = flow._start(update.document, part=("from", update.first), reuses=True)
        except FlowInvalidError:  # the user is still at work, and the nodes stay stale
            return
        self._own_run = self._update_run = run
        for id, messages in update.relayed.items():
            self.freshness.note(id, was_reused=True)
            for msg in messages:
                run.send(id, private_message(msg))

    def _run_part(self, command: dict[str, Any]) -> None:
        """Run part of the flow. If all of it is running, only send a message through that part."""
        node, part, msg = str(command["node"]), command["part"], command.get("msg")
        engine_loop().post(self.flow.inspection.retention.renew)
        live = self.flow.live
        upstream = nodes_of(self.flow, node, "to")
        is_new = live is not None and part == "to" and node not in live.document
        if live and is_new and not live.part and not (live.engine.is_batch and live.engine.is_idle):
            raise FlowError("This step was added after the flow started. Restart or stop the flow.")
        is_updated = live is not None and part == "to" and self._has_run(live, upstream)
        if live is None or is_new or (live.part and not is_updated):
            self.flow._run_part(node, part, msg, mode="canvas")
            return
        if part == "from":
            if (last := self.flow.inspection.steps.get(node)) and isinstance(msg, dict):
                msg = {"_msgid": last[0], **msg}  # later steps join it with the other branches
            live._post(node, msg)
            return
        engine = live.engine
        message = dict(msg or {}) if isinstance(msg, dict) or msg is None else {"payload": msg}
        steps = upstream.intersection(engine_loop().call(engine.first_steps))
        starts = sorted(steps.union(starts_of(self.flow, upstream)))

        # one ID, so that notebook nodes wait for all its messages
        begin = {"_msgid": uuid4().hex[:16]}

        def send() -> None:
            if part == "this":
                engine.inject(node, message)
            elif part == "to":
                for start in starts:
                    engine.inject(start, dict(begin))

        asyncio.run_coroutine_threadsafe(try_node(engine, node, send), engine_loop().loop)

    def _has_run(self, run: LiveRun, nodes: Iterable[str]) -> bool:
        """Return whether a run, finished or not, is an update with these nodes as they are now."""
        return run is self._update_run and all(
            id in run.document and run.document.entry(id) == self.flow.entry(id) for id in nodes
        )

    async def _run_and_pin(self, node: str) -> dict[str, Any]:
        """Run the flow up to a node, and return the node's output as a pin."""

        def make_pin() -> dict[str, Any]:
            outputs = self.flow._output_of_run(node, _PIN_TIMEOUT_S)
            return write_pin(outputs, used_bytes=pinned_bytes(self.flow, other_than=node))

        return await asyncio.to_thread(make_pin)

    def _cell(self, node: str, ref: str) -> str:
        """Return the code of a cell that puts a retained value into a new variable."""
        inspection, names = self.flow.inspection, getattr(notebook_shell(), "user_ns", {})
        if inspection.shown.item_data(node) is not None:
            raise FlowError("This is the data of one item. Use the result of collect in a cell.")
        message = inspection.data.find(node, ref)
        data = inspection.shown.node_data(node)
        assert data is not None, "the message was found in it"
        holders = (name for name, value in tuple(names.items()) if value is self.flow)
        holder = next((name for name in holders if not name.startswith("_")), "")
        if not holder:
            holder = free_name("flow", names)
            names[holder] = self.flow
        return cell_code(self.flow, holder, data, node, message, names, self.flow.registry)

    def services(self) -> Mapping[type, Any]:
        """Return the services that a run would have, with the flow's folder."""
        folder = RunFolder.of_file(self.flow.anchor_file())
        folder.on_warning = lambda text: None  # a run reports them
        return {**runtime_services(), FlowFolder: folder, Variables: self.flow._variables}

    def _own_place(self, place: str) -> str:
        users = [place_of(entry) for entry in self.flow.entries() if marked(entry)].count(place)
        return self.secrets.claim_id(place, self.flow._secret_owners(), users=users)

    async def _reach(self, flow: list[Any], sandbox: bool | None = None) -> dict[str, Any]:
        """Return the paths and hosts that a flow being imported would access."""
        from vgd_kernel.notebook.access_preview import preview_reach

        return await asyncio.to_thread(
            preview_reach, flow, self.folder, place="imported", name=self.flow.name, sandbox=sandbox
        )

    @property
    def folder(self) -> Path:
        """The folder at which the flow's relative paths start."""
        file = self.flow.source_file() or notebook_elsewhere()
        return file.parent if file else Path.cwd()

    async def _run_tests(self, names: Sequence[str] | None = None) -> list[dict[str, Any]]:
        """Run the flow's test cases, all of them or by name."""
        from vgd_kernel.testing import run_case

        document = FlowDocument(self.flow._with_snapshots().entries())
        results = []
        for case in cases_of(document):
            if names is None or case.name in names:
                result = await run_case(
                    document, case, self.flow.registry, file=self.flow.anchor_file()
                )
                arrived = {node: preview(msgs) for node, msgs in result.arrived.items()}
                results.append({**result.to_json(), "arrived": arrived})
        return results

    def _changed(self, change: Change) -> None:
        self.freshness.edited()
        self.data_problems.edited()
        if self.freshness.ran is not None:
            self.previous.keep_stale()
        if self.flow.live is not None and self._edited.note(change):
            # An edit is several changes, and the flow may be inconsistent between them.
            self._state(running=True, check=False)

    def _state(
        self,
        *,
        running: bool,
        message: str = "",
        error: FlowInvalidError | None = None,
        check: bool = True,
    ) -> None:
        if check and error is None:
            self._problems = self.flow._check_without_data()
        problems = self._problems if error is None else error.problems
        with self._state_lock:
            self._last_state = {
                "kind": "state",
                "running": running,
                "where": "kernel",
                "problems": [problem.to_json() for problem in problems],
                "message": message or (str(error) if error is not None else ""),
                "edited": running and bool(self._edited),
            }
            self._post_last_state()

    def _repeat_state(self) -> None:
        """Show new `data_problems`, unless the canvas shows the state of a remote run."""
        with self._state_lock:
            if self._shown_remote() is None:
                self._post_last_state()
                if not self._last_state["running"]:
                    self._post_verdict()

    def _post_last_state(self) -> None:
        data_problems = [problem.to_json() for problem in self.data_problems.problems]
        self.post({**self._last_state, "problems": self._last_state["problems"] + data_problems})


def _revision_questions(flow: Flow) -> dict[str, Ask]:
    async def listed() -> dict[str, Any]:
        return {"revisions": [asdict(each) for each in await asyncio.to_thread(flow.revisions)]}

    async def entries(number: int) -> dict[str, Any]:
        return {"flow": (await asyncio.to_thread(flow.at_revision, number)).canonical()}

    async def commit(message: str) -> dict[str, Any]:
        return asdict(await asyncio.to_thread(flow.commit, message))

    return {
        "revisions.list": listed,
        "revisions.entries": entries,
        "revisions.commit": commit,
    }
