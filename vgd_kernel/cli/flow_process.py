"""The process that runs the flow of a job: ``python -m vgd_kernel.cli.flow_process``.

When all nodes have started, every inject node that does not send by itself at the start is
pressed. The run ends when nothing goes on any more, or after ``run_for_s`` seconds. Its results are
what `vgd_kernel.result` and notebook nodes recorded, and the last value of each debug node with a
name; an error that no catch node took makes it fail. A node that cannot start is left out: the run
fails of it when something was wired to it, after all the others have done their work.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.app import check_flow, start_run, under_policy
from vgd_kernel.cli.ending import end_soon, run_and_leave
from vgd_kernel.cli.run import Printer
from vgd_kernel.cli.terminal import say
from vgd_kernel.engine import Run, RunOptions, start
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.events import DebugMessage, Event, LogRecord, StatusChanged
from vgd_kernel.model.serialise import to_jsonable
from vgd_kernel.model.wiring import wires_of
from vgd_kernel.services.schedule.running.flow_parameters import read_flow, with_values
from vgd_kernel.services.schedule.running.parameters import TargetError
from vgd_kernel.services.schedule.running.reports import Reports, serve
from vgd_kernel.services.schedule.running.results import add_result, read_results
from vgd_kernel.settings import read_settings

FIRST = (
    {"id": "tab", "type": "tab"},
    {"id": "in", "type": "inject", "z": "tab", "wires": [["out"]]},
    {"id": "out", "type": "debug", "z": "tab", "wires": []},
)
"""The flow that `get_ready` runs."""

PROGRESS_S = 0.25
"""Progress is told at most so often: a node may change its status with every message."""


def execute(task: Mapping[str, Any], reports: Reports) -> dict[str, Any]:
    """Run a flow to its end and return its results.

    Args:
        task: ``target`` (the flow), ``folder`` (of the run) and ``parameters``.
        reports: Gets the progress: the nodes that had a message, and what the last one says.

    Raises:
        FlowInvalidError: No node could be started.
        TargetError: A node failed, and nothing in the flow took its error.
    """
    file, folder, values = Path(task["target"]), Path(task["folder"]), dict(task["parameters"])
    document = FlowDocument(with_values(read_flow(file).entries(), values))
    for problem in check_flow(document, installed()):
        if problem.severity == "error":
            say(f"vgd: error: {problem}", error=True)
    watcher = _Watcher(folder)
    run_and_leave(_run(document, file.name, values, watcher, reports))
    if watcher.failures:
        more = f" (and {len(watcher.failures) - 1} more)" if watcher.failures[1:] else ""
        raise TargetError(f"{file.name}: {watcher.failures[0]}{more}")
    return read_results(folder)


class _Watcher:
    """Writes what happens to the log, and keeps what counts at the end."""

    def __init__(self, folder: Path) -> None:
        self.errors: list[tuple[str, str]] = []
        self.apart: frozenset[str] = frozenset()
        self.text = ""
        self.names: dict[str, str] = {}
        self._folder = folder
        self._print = Printer(as_json=False)

    def __call__(self, event: Event) -> None:
        self._print(event)
        match event:
            case DebugMessage(name=name, value=value) if name:
                add_result(self._folder, name, to_jsonable(value))
            case LogRecord(level="error", node=node, text=text):
                self.errors.append((node, text))
            case StatusChanged(node=node, text=text) if text:
                self.text = f"{self.names.get(node, node)}: {text}"

    @property
    def failures(self) -> list[str]:
        """What the run failed of, for people."""
        return [
            f'node "{self.names.get(node, node)}": {text}'
            for node, text in self.errors
            if node not in self.apart
        ]


async def _run(
    document: FlowDocument,
    name: str,
    values: Mapping[str, Any],
    watcher: _Watcher,
    reports: Reports,
) -> None:
    watcher.names = {entry["id"]: str(entry.get("name") or entry["type"]) for entry in document}
    folder = RunFolder(Path.cwd(), checks_inputs=True)  # the process is in the flow's folder
    options = RunOptions(name=name, observer=watcher, folder=folder)
    run = await start_run(under_policy(document, "jobs"), installed(), options)
    watcher.apart = _standing_apart(document, run)
    telling = asyncio.ensure_future(_tell(run, watcher, reports))
    try:
        _press(run, document, values.get("payload"))
        seconds = float(values.get("run_for_s") or 0)
        await (asyncio.sleep(seconds) if seconds else run.idle())
    finally:
        telling.cancel()
        await run.stop()


def _standing_apart(document: FlowDocument, run: Run) -> frozenset[str]:
    """Return the nodes that were left out and are wired to none that runs: unfinished work."""
    wrong = {problem.node for problem in run.problems if problem.severity == "error"}
    running = run.counters().keys() - wrong
    missed = set[str]()
    for entry in document:
        for _, target in wires_of(entry):
            if (entry["id"] in running) != (target in running):
                missed |= {str(entry["id"]), target}
    return frozenset(str(entry["id"]) for entry in document) - running - missed


def _press(run: Run, document: FlowDocument, payload: Any) -> None:
    """Press all inject nodes at once: their messages have one id, so that steps know them.

    A payload also goes to the other nodes with a button that nothing else would start.
    """
    properties = {} if payload is None else {"payload": payload}
    wired = {target for entry in document for _, target in wires_of(entry)}
    for entry in document:
        plan = run.plan_of(entry["id"])
        if plan is None or plan.config is None:
            continue
        if plan.type == "inject":
            is_pressed = not entry.get("once")
        else:
            waits = plan.id not in wired and plan.config.fires_on() == "input"
            is_pressed = bool(properties) and waits and plan.config.spec.button == "press"
        if is_pressed:
            run.inject(plan.id, {"_msgid": run.id[:16], **properties})


async def _tell(run: Run, watcher: _Watcher, reports: Reports) -> None:
    told: tuple[int, int, str] | None = None
    while True:
        counters = run.counters().values()
        now = (sum(node.received > 0 for node in counters), len(counters), watcher.text)
        if now != told:
            told = now
            reports.progress(*now)
        await asyncio.sleep(PROGRESS_S)


async def get_ready() -> None:
    """Run a flow of no consequence: what that loads and compiles need not be done for the task.

    It has no services: those know the variables of the run, which come with the task.
    """
    read_settings(Path.cwd())
    run = await start(FlowDocument(FIRST), installed(), RunOptions())
    run.send("in", {})
    await run.idle()
    await run.stop()


__all__ = ("execute", "get_ready")

if __name__ == "__main__":
    asyncio.run(get_ready())
    code = 1
    try:
        serve(execute)
        code = 0
    finally:
        end_soon(code)
