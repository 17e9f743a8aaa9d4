"""What a person does at a canvas, wherever it stands: commands, questions, the state of the run."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any
from uuid import uuid4

from vgd_kernel.app import runtime_services, secret_store
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.features.deployments.notebook.hosting_questions import Hosting
from vgd_kernel.features.tables.inspection.previews import TablePreviews
from vgd_kernel.features.tables.inspection.upstream import LastMessages
from vgd_kernel.model import FlowDocument
from vgd_kernel.model.cases import cases_of
from vgd_kernel.model.errors import FlowInvalidError, VgdError
from vgd_kernel.model.flow import Change
from vgd_kernel.model.folders import FlowFolder
from vgd_kernel.model.parts import nodes_of, starts_of
from vgd_kernel.model.preview import preview
from vgd_kernel.notebook.drawn.questions import edit_questions
from vgd_kernel.notebook.flow_pins import output_of_run, pinned_bytes
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.notebook.packages import package_questions
from vgd_kernel.notebook.pinning import why_pins_are_ignored
from vgd_kernel.notebook.versioned import revision_questions
from vgd_kernel.services.inspection import Questions, choice_questions, editor_questions
from vgd_kernel.services.inspection.barrier import try_node
from vgd_kernel.services.pins import write_pin
from vgd_kernel.settings import process_environment

if TYPE_CHECKING:
    from vgd_kernel.notebook.flow import Flow
    from vgd_kernel.notebook.live_run import LiveRun

Post = Callable[[Mapping[str, Any]], None]
"""Sends a frame to the browser; from any thread."""

_PARTS = {"this": "only", "from": "from", "to": "up to"}

_PIN_TIMEOUT_S = 60.0


class Desk:
    """Serves the canvases of one flow.

    Attributes:
        questions: What the browser may ask; answered on the engine's thread.
        hosting: The deployment of the flow.
    """

    def __init__(self, flow: Flow, post: Post) -> None:
        """Serve a flow; a run that it has is shown."""
        self._flow = flow
        self._post = post
        self._edited = False
        self.hosting = Hosting(flow, post)
        secrets = secret_store(flow.registry)
        last = flow.inspection.last_messages = flow.inspection.last_messages or LastMessages()
        tables = TablePreviews(
            lambda: flow.registry, last, process_environment, secrets.give, self._services
        )
        self.questions = Questions(
            {"tests.run": self._run_tests, "pin.run": self._run_and_pin},
            editor_questions(flow.registry, secrets),
            choice_questions(flow.registry, secrets.give, self._services),
            tables.questions(),
            revision_questions(flow),
            self.hosting.own,
            edit_questions(flow),
            package_questions(),
            further=lambda: self.hosting if self.hosting.is_shown else flow.inspection.questions,
        )
        self._forget = flow.observe(self._changed)
        if flow.live is not None:
            self.started(flow.live)

    def close(self) -> None:
        """Let go of the flow."""
        self._forget()
        self.hosting.close()

    def started(self, run: LiveRun) -> None:
        """Show a run on the canvas."""
        self._edited = False
        message = why_pins_are_ignored(run.document)
        if run.part is not None:
            part, node = run.part
            label = self._flow.entry(node).get("name") or node
            message = f'Running {_PARTS[part]} "{label}"'
        self._state(running=True, message=message)
        run.stream(self._post, self.stopped)

    def stopped(self) -> None:
        """Show that nothing runs."""
        self._state(running=False)
        engine_loop().call(self._post_debugger)
        self.hosting.come_back()

    def _post_debugger(self) -> None:
        state = self._flow.inspection.breakpoints.state()
        self._post({"kind": "live", "nodes": {}, "events": [], "debugger": state})

    def command(self, command: dict[str, Any]) -> None:
        """Carry out a command of the browser; its errors are shown on the canvas.

        Args:
            command: ``command`` is run, stop, press, send, run-part or deploy; with ``node`` and
                ``msg`` for press, send and run-part, which also has ``part``.
        """
        actions: dict[str, Callable[[], object]] = {
            "run": self._flow.run,
            "stop": self._flow.stop,
            "deploy": self._flow.deploy,
            "press": lambda: self._send(command),
            "send": lambda: self._send(command),
            "run-part": lambda: self._run_part(command),
        }
        action = actions.get(str(command.get("command")))
        try:
            if not self.hosting.take(command) and action is not None:
                action()
        except FlowInvalidError as error:
            self._state(running=self._flow.live is not None, error=error)
        except VgdError as error:
            self._post({"kind": "notice", "level": "error", "message": str(error)})

    def ask(self, frame: dict[str, Any]) -> None:
        """Answer a question of the browser: by a frame, as soon as there is an answer."""

        async def answer() -> None:
            self._post(await self.questions.frame(frame))
            is_debugging = str(frame.get("question")).startswith("debug.")
            if is_debugging and self._flow.live is None and not self.hosting.is_shown:
                self._post_debugger()  # a run would tell of it itself

        asyncio.run_coroutine_threadsafe(answer(), engine_loop().loop)

    def _send(self, command: dict[str, Any]) -> None:
        run = self._flow.live or self._flow.run()
        run.send(str(command.get("node", "")), command.get("msg"))

    def _run_part(self, command: dict[str, Any]) -> None:
        """Run a part of the flow; while all of it runs, only let a message go that way."""
        node, part, msg = str(command["node"]), command["part"], command.get("msg")
        peeks = self._flow.inspection.peeks
        engine_loop().call(peeks.expect, node)
        live = self._flow.live
        if live is None or live.part is not None:
            self._flow.run_part(node, part, msg)
            return
        if part == "from":
            live.send(node, msg)
            return
        engine = live.engine
        given = dict(msg or {}) if isinstance(msg, dict) or msg is None else {"payload": msg}
        starts = starts_of(self._flow, nodes_of(self._flow, node, "to"))

        begin = {"_msgid": uuid4().hex[:16]}  # one beginning: notebooks wait for all that is of it

        def send() -> None:
            if part == "this":
                engine.inject(node, given)
            for start in starts if part == "to" else ():
                engine.inject(start, dict(begin))

        asyncio.run_coroutine_threadsafe(try_node(engine, node, send), engine_loop().loop)

    async def _run_and_pin(self, node: str) -> dict[str, Any]:
        """Run the flow up to a node, and return the node's output as a pin."""

        def make_pin() -> dict[str, Any]:
            outputs = output_of_run(self._flow, node, _PIN_TIMEOUT_S)
            return write_pin(outputs, used_bytes=pinned_bytes(self._flow, other_than=node))

        return await asyncio.to_thread(make_pin)

    def _services(self) -> Mapping[type, Any]:
        """Return the services that a run would have, with the flow's folder."""
        folder = RunFolder.of_file(self._flow.anchor_file())
        folder.on_warning = lambda text: None  # a run reports them
        return {**runtime_services(), FlowFolder: folder}

    async def _run_tests(self, names: Sequence[str] | None = None) -> list[dict[str, Any]]:
        """Play test cases that the flow carries, all of them or by name."""
        from vgd_kernel.testing import run_case

        document = FlowDocument(self._flow.entries())
        results = []
        for case in cases_of(document):
            if names is None or case.name in names:
                result = await run_case(
                    document, case, self._flow.registry, file=self._flow.anchor_file()
                )
                arrived = {node: preview(msgs) for node, msgs in result.arrived.items()}
                results.append({**result.to_json(), "arrived": arrived})
        return results

    def _changed(self, change: Change) -> None:
        moved = {*change.before, *change.after} <= {"x", "y", "w", "h"}
        if self._flow.live is not None and not self._edited and not moved:
            self._edited = True
            self._state(running=True)

    def _state(
        self, *, running: bool, message: str = "", error: FlowInvalidError | None = None
    ) -> None:
        problems = error.problems if error is not None else self._flow.check()
        self._post(
            {
                "kind": "state",
                "running": running,
                "where": "kernel",
                "problems": [problem.to_json() for problem in problems],
                "message": message or (str(error) if error is not None else ""),
                "edited": running and self._edited,
            }
        )


__all__ = ("Desk", "Post")
