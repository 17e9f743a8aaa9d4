"""``vgd run FILE``: run a flow in this process."""

import argparse
import asyncio
import json
import sys
import threading
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path
from typing import Any

from vgd_kernel.app import check_flow, job_history, start_run, types_for, under_policy
from vgd_kernel.cli import durations
from vgd_kernel.cli.files import flow_file, read_flow
from vgd_kernel.cli.options import add_number_format, number_format
from vgd_kernel.cli.parameters import add_parameters, flow_values
from vgd_kernel.cli.progress import Progress
from vgd_kernel.cli.shutdown import ensure_exit
from vgd_kernel.cli.terminal import say
from vgd_kernel.engine import Run, RunOptions
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.catalog.community import EndsWhenIdle
from vgd_kernel.model.checks.validation import refuse
from vgd_kernel.model.document.node_names import display_name
from vgd_kernel.model.document.tab_parameters import (
    hidden_variable_warnings,
    overrides_defaults,
    with_values,
)
from vgd_kernel.model.errors import FlowSyntaxError, MessageError, Problem, group_by_package
from vgd_kernel.settings import whole_environment
from vgd_kernel.system.signals import on_stop_request
from vgd_kernel.toolkit.runtime.watermarks import OverriddenParameters
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.telemetry.events import DebugMessage, Event, LogRecord
from vgd_kernel.toolkit.values.serialize import Numbers, to_jsonable, to_line
from vgd_kernel.toolkit.values.well_formed import well_formed

NAME = "run"
HELP = "run a flow file in this process and print the output of its debug nodes"
PERMISSION = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("file", metavar="FILE", help="flow file, or - for standard input")
    add_parameters(parser)
    parser.add_argument(
        "--inject",
        action="append",
        default=[],
        metavar="NODE=JSON",
        help=(
            "send a message to a node (ID or name). A JSON object is used as the message, and any "
            "other JSON value as its payload; without =JSON, the node's button is pressed. Can be "
            "repeated"
        ),
    )
    parser.add_argument(
        "--until-idle",
        action="store_true",
        help=(
            "stop when the flow is idle; waits for messages held by a timer (delay, trigger), but "
            "not for messages waiting for other messages (join). The exit code is 1 if no node "
            "ran, or one still waits for an input"
        ),
    )
    parser.add_argument(
        "--timeout", type=durations.seconds, metavar="S", help="stop after S seconds"
    )
    parser.add_argument(
        "--state", type=Path, metavar="PATH",
        help="file or folder in which to persist node state and context data between runs",
    )  # fmt: skip
    parser.add_argument(
        "--strict",
        action="store_true",
        help=(
            "do not start if there are any errors; by default, nodes with errors are skipped, the "
            "rest of the flow runs, and the exit code is 1"
        ),
    )
    parser.add_argument(
        "--node-timeout", type=durations.seconds, metavar="S",
        help=(
            "interrupt a node that does not return within S seconds (default: 30 in a flow that "
            "listens or repeats, and no limit in a batch)"
        ),
    )  # fmt: skip
    add_number_format(parser)


def run(arguments: argparse.Namespace) -> int:
    """Run the flow. Returns 1 if its verdict has a failure, otherwise 0.

    A message that cannot be written as JSON also returns 1. The rest of the flow runs in any case.
    """
    document, is_overridden = _with_parameters(read_flow(arguments.file), arguments)
    problems = check_flow(document, types_for(document, flow_file(arguments.file), may_run=True))
    refuse(problems, strict=arguments.strict)
    injections = [parse_injection(text, document) for text in arguments.inject]
    skipped = [each for each in problems if each.code in ("unknown-type", "missing-library")]
    # the run itself logs the warnings about its engines
    _print_problems(each for each in problems if each not in skipped and each.code != "engine")
    printer = Printer(as_json=arguments.json, numbers=number_format(arguments))
    printer.shows_notes = arguments.state is not None
    services: dict[type, Any] = {EndsWhenIdle: EndsWhenIdle()} if arguments.until_idle else {}
    if is_overridden:
        services[OverriddenParameters] = OverriddenParameters()
    asyncio.run(_run(document, injections, skipped, printer, arguments, services))
    return 1 if printer.failed else 0


def _with_parameters(
    document: FlowDocument, arguments: argparse.Namespace
) -> tuple[FlowDocument, bool]:
    """Return the flow with the command's values, and whether one differs from its default."""
    values = flow_values(document, arguments.parameter, arguments.file)
    remedy = "pass -p NAME=VALUE"
    for warning in hidden_variable_warnings(document, values, whole_environment(), remedy):
        say(f"vgd: warning: {warning}", error=True)
    if not values:
        return document, False
    configured = FlowDocument(with_values(document.entries(), values))
    return configured, overrides_defaults(document, values)


def _print_problems(problems: Iterable[Problem]) -> None:
    for problem in group_by_package(problems):
        say(f"vgd: {problem.severity}: {problem}", error=True)


def parse_injection(text: str, document: FlowDocument) -> tuple[str, dict[str, Any]]:
    """Return (node id, message) of ``NODE=JSON``.

    Raises:
        UnknownNodeError: No such node.
        FlowSyntaxError: The part behind ``=`` is not JSON.
    """
    node, equals, body = text.partition("=")
    id = str(document.find(node)["id"])
    if not equals:
        return id, {}
    try:
        value = json.loads(body)
    except json.JSONDecodeError as error:
        raise FlowSyntaxError(
            f"--inject {node}: {body!r} is not valid JSON ({error.msg} at column {error.colno}); "
            f"expected NODE=JSON. For example: --inject '{node}={{\"payload\": 1}}'."
        ) from None
    return id, value if isinstance(value, dict) else {"payload": value}


_REMEMBERED_WARNINGS = 100
_PROGRESS_S = 0.25


class Printer:
    """Prints the events of a run: debug messages to standard output, logs to standard error.

    Attributes:
        failed: The run has failed, or a message was taken by no node or could not be written
            without loss.
        shows_notes: Also print the info lines of the run itself, such as what it has restored.
    """

    def __init__(self, *, as_json: bool, numbers: Numbers = "null") -> None:
        self.failed = self.shows_notes = False
        self._as_json = as_json
        self._numbers = numbers
        self._repeats: dict[str, int] = {}

    def __call__(self, event: Event) -> None:
        if isinstance(event, DebugMessage):
            self._debug(event)
        elif isinstance(event, LogRecord) and event.level in ("warn", "error"):
            where = f' node "{event.name or event.node}"' if event.node else ""
            line = f"vgd: {event.level}:{where} {redact(event.text)}"
            if event.level == "error" or not self._is_repeated(line):
                say(line, error=True)
        elif isinstance(event, LogRecord) and self.shows_notes and not event.node:
            say(f"vgd: {event.level}: {redact(event.text)}", error=True)

    def _is_repeated(self, warning: str) -> bool:
        if warning in self._repeats:
            self._repeats[warning] += 1
            return True
        if len(self._repeats) >= _REMEMBERED_WARNINGS:
            self.summarize_warnings()
        self._repeats[warning] = 0
        return False

    def summarize_warnings(self) -> None:
        """Print one line for each warning that was repeated, with its count."""
        for warning, repeats in self._repeats.items():
            if repeats:
                say(f"{warning} ({repeats + 1:,} times in all)", error=True)
        self._repeats.clear()

    def fail(self, text: str) -> None:
        """Print an error, and mark the command as failed."""
        self.failed = True
        say(f"vgd: error: {redact(text)}", error=True)

    def conclude(self, run: Run, *, is_final: bool) -> None:
        """Record whether a run failed, and print the failures that are not printed yet."""
        failures = run.verdict(is_final=is_final).failures
        self.failed = self.failed or bool(failures)
        for failure in failures:
            if failure.kind not in ("error", "skipped"):
                self.fail(failure.text)
        if names := [f'"{each.name}"' for each in failures if each.kind == "skipped"]:
            self.fail(f"These nodes were skipped: {', '.join(names)}.")

    def _debug(self, event: DebugMessage) -> None:
        name = display_name(event.node, event.name, "debug")
        try:
            event.check_shown(whole=self._as_json)
        except MessageError as error:
            self.failed = True
            say(f'vgd: error: node "{name}" {error}', error=True)
        if self._as_json:
            msg = to_jsonable(event.msg, numbers=self._numbers)
            line = json.dumps({"node": event.node, "msg": msg}, ensure_ascii=False)
            print(well_formed(line), flush=True)
        else:
            line = f"[{name}] {event.property}: {to_line(event.value)}"
            say(well_formed(line))


async def _run(
    document: FlowDocument,
    injections: Iterable[tuple[str, dict[str, Any]]],
    skipped: Iterable[Problem],
    printer: Printer,
    arguments: argparse.Namespace,
    services: dict[type, Any],
) -> None:
    options = RunOptions(
        name=arguments.file,
        strict=arguments.strict,
        limits_batches=False,
        observer=printer,
        services=services,
        folder=RunFolder.of_file(flow_file(arguments.file)),
    )
    if arguments.node_timeout is not None:
        options = replace(options, node_time_limit_s=arguments.node_timeout, limits_batches=True)
    document = under_policy(document, "imported")
    history = job_history(document, installed())
    flow_run = await start_run(
        document, installed(), options, state=arguments.state, history=history
    )
    stopped = asyncio.Event()
    on_stop_request(stopped.set, at_once=flow_run.cancel_step)
    is_final = arguments.until_idle or flow_run.is_batch
    if history is not None:
        history.must_run = is_final
    try:
        _print_problems(skipped)  # only now is it known that the rest runs
        for node, msg in injections:
            if reasons := flow_run.reasons(node):
                printer.fail(
                    f"--inject: the node was skipped and cannot receive messages: {reasons[0]}"
                )
            else:
                flow_run.inject(node, msg)
        if not arguments.inject:
            flow_run.start_first_steps()
        await _wait(flow_run, stopped, arguments)
    finally:
        had_flow_error = "" in flow_run.unhandled.records
        await flow_run.stop()
        if not had_flow_error:  # a node's error while stopping fails it; abandoned work does not
            flow_run.unhandled.records.pop("", None)
        printer.conclude(flow_run, is_final=is_final)
        printer.summarize_warnings()
        ensure_exit(arguments, int(printer.failed))


async def _until_idle(flow_run: Run) -> None:
    await flow_run.wait_started()
    await flow_run.idle()


async def _explain_waiting(flow_run: Run, stopped: asyncio.Event) -> None:
    """Say why the command does not exit once a batch has nothing left to do."""
    await _until_idle(flow_run)
    was_canceled = stopped.is_set() or flow_run.verdict().state == "running"
    if not was_canceled:
        say("vgd: The flow is idle. Press Ctrl+C to stop, or use --until-idle to exit.", error=True)
    await stopped.wait()


async def _show_progress(flow_run: Run) -> None:
    """Show a bar in a terminal while a step, such as a loop, reports how far it is."""
    while sys.stderr and sys.stderr.isatty():
        with Progress(flow_run.options.name, unit="items") as show:
            while step := flow_run.shared_state.progress():
                show(step.done, of=step.total, text=step.text, unit=step.unit)
                await asyncio.sleep(_PROGRESS_S)
        await asyncio.sleep(_PROGRESS_S)


async def _wait(flow_run: Run, stopped: asyncio.Event, arguments: argparse.Namespace) -> None:
    """Wait for a signal, for the time limit, or (when asked to) until the run is idle."""
    ends: list[asyncio.Task[Any]] = [asyncio.create_task(stopped.wait())]
    if arguments.until_idle:
        ends.append(asyncio.create_task(_until_idle(flow_run)))
    elif arguments.timeout is None and flow_run.is_batch:
        ends.append(asyncio.create_task(_explain_waiting(flow_run, stopped)))
    # a step that blocks the loop also delays the loop's own timeout
    timer = threading.Timer(arguments.timeout or 0, flow_run.cancel_step)
    if arguments.timeout is not None:
        timer.start()
    progress = asyncio.create_task(_show_progress(flow_run))
    try:
        await asyncio.wait(ends, timeout=arguments.timeout, return_when=asyncio.FIRST_COMPLETED)
    finally:
        timer.cancel()
        progress.cancel()
        for end in ends:
            end.cancel()
