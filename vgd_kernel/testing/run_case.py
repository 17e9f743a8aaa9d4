"""Runs a flow's test cases on the real engine in virtual time, and reports their results.

It also provides the stubs that replace nodes during a test.
"""

import asyncio
import html
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from pydantic import Field

from vgd_kernel.app import start_run
from vgd_kernel.engine import Run, RunOptions
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.model import Context, Node, NodeSpec, Receive
from vgd_kernel.model.document.cases import Expected, FlowCase, cases_of, compare, find_node
from vgd_kernel.model.errors import FlowInvalidError, UnknownNodeError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.message import Message, clone
from vgd_kernel.model.registry import Registry, installed
from vgd_kernel.testing.clock import EPOCH_S, VirtualClock
from vgd_kernel.testing.stepping import advance, settle
from vgd_kernel.toolkit.telemetry.events import Event, LogRecord
from vgd_kernel.toolkit.values.serialize import from_jsonable

TOLERATED = frozenset(
    {
        "bad-test", "missing-config", "missing-link", "missing-tab", "missing-target", "placement",
        "type-mismatch", "unknown-type",
    }
)  # fmt: skip
"""The problems that a case tolerates, such as a missing package or a dangling wire."""

MAX_VIRTUAL_S = 86_400.0
"""The virtual time after which a case without ``within_s`` stops despite pending timers."""

CASE_TIMEOUT_S = 30.0
"""The default timeout per case, in real seconds."""


@dataclass(frozen=True, slots=True)
class CaseResult:
    """The result of one test case.

    Attributes:
        name: Name of the case.
        failures: One line per mismatch. Empty if the case passed.
        arrived: The messages that reached each node with expectations, by node ID.
        virtual_s: The elapsed virtual time in seconds.
        took_s: The elapsed real time in seconds.
    """

    name: str
    failures: tuple[str, ...] = ()
    arrived: Mapping[str, list[Message]] = field(default_factory=dict, repr=False)
    virtual_s: float = 0.0
    took_s: float = 0.0

    @property
    def passed(self) -> bool:
        """Whether the case passed."""
        return not self.failures

    def to_json(self) -> dict[str, Any]:
        """Return the result as a JSON object, without the messages."""
        return {
            "name": self.name,
            "passed": self.passed,
            "failures": list(self.failures),
            "virtual_s": self.virtual_s,
            "took_s": round(self.took_s, 6),
        }

    def __str__(self) -> str:
        """Return a line for the case, and one for each failure."""
        mark = "✓" if self.passed else "✗"
        return "\n    ".join((f"{mark} {self.name}", *self.failures))


class CaseResults(tuple[CaseResult, ...]):
    """The results of several test cases, displayed as a list. Truthy if all passed."""

    __slots__ = ()

    def __new__(cls, results: Iterable[CaseResult] = ()) -> CaseResults:
        return super().__new__(cls, results)

    @property
    def passed(self) -> bool:
        """Whether every case passed."""
        return all(result.passed for result in self)

    @property
    def failed(self) -> tuple[CaseResult, ...]:
        """The cases that did not pass."""
        return tuple(result for result in self if not result.passed)

    @property
    def summary(self) -> str:
        """A one-line summary of the counts."""
        return f"{len(self) - len(self.failed)} passed, {len(self.failed)} failed"

    def __bool__(self) -> bool:
        """Return whether every case passed, so that ``assert flow.test()`` reads as it should."""
        return self.passed

    def __repr__(self) -> str:
        """Return all lines and the counts."""
        return "\n".join((*map(str, self), self.summary))

    def _repr_html_(self) -> str:
        """Return a table for a notebook."""
        rows = "".join(
            f"<tr><td>{'✓' if result.passed else '✗'}</td><td>{html.escape(result.name)}</td>"
            f"<td><pre>{html.escape(chr(10).join(result.failures))}</pre></td></tr>"
            for result in self
        )
        return f"<table>{rows}</table><p>{self.summary}</p>"


async def run_cases(
    document: FlowDocument,
    registry: Registry | None = None,
    *,
    only: str = "",
    timeout_s: float = CASE_TIMEOUT_S,
    file: Path | None = None,
) -> CaseResults:
    """Run a flow's test cases, each in a separate run.

    Args:
        document: The flow, with its cases.
        registry: The node types. Defaults to the installed ones.
        only: Run only the cases whose name contains this string.
        timeout_s: The timeout per case, in real seconds.
        file: The flow's file, for resolving relative paths. Defaults to the working directory.

    Raises:
        NodeConfigError: A test case is malformed.
    """
    selected = [case for case in cases_of(document) if only in case.name]
    return CaseResults(
        [
            await run_case(document, case, registry, timeout_s=timeout_s, file=file)
            for case in selected
        ]
    )


async def run_case(
    document: FlowDocument,
    case: FlowCase,
    registry: Registry | None = None,
    *,
    timeout_s: float = CASE_TIMEOUT_S,
    file: Path | None = None,
) -> CaseResult:
    """Run one test case. Failures are reported in the result.

    Args:
        document: The flow.
        case: The inputs and the expected outputs.
        registry: The node types. Defaults to the installed ones.
        timeout_s: The timeout in real seconds.
        file: The flow's file, for resolving relative paths. Defaults to the working directory.
    """
    file = file or getattr(document, "anchor_file", lambda: None)()  # a `Flow` knows its file
    types = (registry or installed()).copy()
    types.add(Stub, replace=True)
    runner = _CaseRunner(case, VirtualClock(EPOCH_S if case.epoch_s is None else case.epoch_s))
    started_s = time.perf_counter()
    try:
        async with asyncio.timeout(timeout_s):
            failures = await runner.play(
                document, types, RunFolder.of_file(file, shares_modules=True)
            )
    except TimeoutError:
        failures = [
            f"still running after {timeout_s:g} s; stub the nodes that wait for external input"
        ]
    except (FlowInvalidError, UnknownNodeError) as error:
        failures = [f"not run: {line}" for line in str(error).splitlines()]
    return CaseResult(
        case.name,
        tuple(failures),
        runner.arrived,
        virtual_s=runner.clock.now(),
        took_s=time.perf_counter() - started_s,
    )


class _CaseRunner:
    """The state of one running case."""

    def __init__(self, case: FlowCase, clock: VirtualClock) -> None:
        self.case = case
        self.clock = clock
        self.arrived: dict[str, list[Message]] = {}
        self.errors: list[str] = []

    async def play(
        self, document: FlowDocument, registry: Registry, folder: RunFolder
    ) -> list[str]:
        """Run the case and return its failures."""
        case = self.case
        inputs = [find_node(document, inputs.node) for inputs in case.given]
        expected = [find_node(document, expected.node) for expected in case.expect]
        stubs = {find_node(document, node): answers for node, answers in case.stub.items()}
        options = RunOptions(
            name=case.name, clock=self.clock, seed=0, observer=self._observe, folder=folder
        )
        run = await start_run(with_stubs(document, stubs), registry, options)
        try:
            _refuse_unfinished(run, document, {*inputs, *expected})
            for node in inputs:  # else a case that expects no message would pass for that reason
                fault = run.obstacle(node, lambda entry: entry["id"] in expected)
                if fault is not None and fault.node not in expected:
                    return [f"not run: {fault}"]
            for node in dict.fromkeys(expected):
                self.arrived[node] = []
                run.tap(node, partial(self._take, node))
            for node, step in zip(inputs, case.given, strict=True):
                await advance(run, self.clock, step.after_s)
                run.inject(node, from_jsonable(step.msg))
            if case.within_s is None:
                await self._until_idle(run)
            else:
                await advance(run, self.clock, case.within_s)
        finally:
            await run.stop()
        return [*self._differences(zip(expected, case.expect, strict=True)), *self._errors()]

    def _take(self, node: str, msg: Message) -> None:
        self.arrived[node].append(clone(msg))

    def _observe(self, event: Event) -> None:
        if isinstance(event, LogRecord) and event.level == "error":
            where = f'node "{event.name or event.node}": ' if event.node else ""
            self.errors.append(f"{where}{event.text}")

    async def _until_idle(self, run: Run) -> None:
        until_s = self.clock.now() + MAX_VIRTUAL_S
        await settle(run, self.clock)
        while not await run.idle(0):
            if not self.clock.ring_next(until_s):
                return
            await settle(run, self.clock)

    def _differences(self, pairs: Iterable[tuple[str, Expected]]) -> list[str]:
        return [
            f'node "{expected.node}": {line}'
            for node, expected in pairs
            for line in compare(expected, self.arrived[node], self.case.ignored)
        ]

    def _errors(self) -> list[str]:
        """Return the differences between the actual and the expected errors."""
        left = list(self.errors)
        failures = []
        for text in self.case.errors:
            match = next((error for error in left if text in error), None)
            if match is None:
                failures.append(f"the expected error {text!r} was not raised")
            else:
                left.remove(match)
        return [*failures, *(f"uncaught error: {error}" for error in left)]


def _refuse_unfinished(run: Run, document: FlowDocument, named: set[str]) -> None:
    """Reject a case whose tabs have invalid nodes, which would keep messages from arriving.

    Raises:
        FlowInvalidError: Lists the errors on those tabs.
    """
    tabs = {document.entry(id).get("z") for id in named if id in document}
    unfinished = tuple(
        problem
        for problem in run.problems
        if problem.severity == "error"
        and problem.code not in TOLERATED
        and problem.node in document
        and document.entry(problem.node).get("z") in tabs
    )
    if unfinished:
        raise FlowInvalidError(unfinished)


_INHERITED = ("id", "z", "g", "name", "wires")
"""The entry keys that a stub inherits."""


class Stub(Node):
    """Responds to the n-th message with its n-th answer, and then repeats the last answer.

    **Output**: the input message with the answer's properties. Without answers, it is unchanged.
    """

    spec = NodeSpec(
        type="vgd-test-stub", category="test", color="#DDDDDD", icon="debug", reaches="nothing"
    )

    answers: list[Message] = Field(default_factory=list)

    def start(self, ctx: Context) -> Receive:
        send = ctx.send
        answers: list[Message] = [from_jsonable(answer) for answer in self.answers]
        count = 0

        def receive(msg: Message) -> None:
            nonlocal count
            if answers:
                msg.update(clone(answers[min(count, len(answers) - 1)]))
                count += 1
            send(msg)

        return receive


def with_stubs(document: FlowDocument, stubs: Mapping[str, Iterable[Message]]) -> FlowDocument:
    """Return a copy of a flow with nodes replaced by stubs, given their responses by ID."""
    entries: list[dict[str, Any]] = document.entries()
    for index, entry in enumerate(entries):
        if entry["id"] in stubs:
            fields = {key: entry[key] for key in _INHERITED if key in entry}
            answers = [dict(answer) for answer in stubs[entry["id"]]]
            entries[index] = {**fields, "type": Stub.spec.type, "answers": answers}
    return FlowDocument(entries)
