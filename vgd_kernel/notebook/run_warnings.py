"""Prints the warnings of a run for a caller that has no canvas to show them."""

import atexit
import logging
from collections import deque
from collections.abc import Collection, Iterable

from vgd_kernel.app import check_flow
from vgd_kernel.engine import Run
from vgd_kernel.engine.reporting.verdict import Failure
from vgd_kernel.model import FlowDocument, Registry
from vgd_kernel.model.errors import Problem, ProblemCode
from vgd_kernel.notebook.run_errors import failure_lines
from vgd_kernel.toolkit.telemetry.events import Event, LogRecord

logger = logging.getLogger("vgd_kernel.notebook.live_run")  # programs filter by this name

MAX_WARNINGS = 20
"""The number of different warnings that are printed for one node."""

MAX_REMEMBERED = 1000
"""The number of a flow's latest warnings that its later runs do not print again."""


class PrintedWarnings:
    """The warnings that the runs of one flow have printed in a script."""

    def __init__(self) -> None:
        self._hashes: deque[int] = deque(maxlen=MAX_REMEMBERED)  # a text may be large

    def print_once(self, flow_name: str, text: str) -> None:
        """Log a warning, which goes to standard error unless the program configures logging."""
        if hash(text) not in self._hashes:
            self._hashes.append(hash(text))
            _print(flow_name, text)


def _print(flow_name: str, text: str) -> None:
    logger.warning('Warning in flow "%s": %s', flow_name or "flow", text)


class WarningPrinter:
    """Prints each warning of a run once, up to `MAX_WARNINGS` for each node.

    It collects them on the engine's thread. A caller that waits for the run flushes them on its
    own, so that they appear below its cell.
    """

    def __init__(self, run: Run, printed: PrintedWarnings) -> None:
        self._printed = printed
        self._flow_name = run.options.name
        self._folder = run.options.folder
        self._seen: dict[str, set[str]] = {}
        self._pending: deque[str] = deque()

    def observe(self, event: Event) -> None:
        if not isinstance(event, LogRecord) or event.level != "warn":
            return
        if self._folder is not None and self._folder.has_printed(event.text):
            return
        seen = self._seen.setdefault(event.node, set())
        if event.text in seen or len(seen) > MAX_WARNINGS:
            return
        seen.add(event.text)
        if len(seen) > MAX_WARNINGS:
            name = event.name or event.node
            self._pending.append(f'node "{name}" has more warnings; see run.logs().')
        else:
            self._pending.append(Failure.of_error(event).text)

    def flush(self) -> None:
        while self._pending:
            self._printed.print_once(self._flow_name, self._pending.popleft())


def log_check_warnings(
    name: str, document: FlowDocument, registry: Registry, printed: PrintedWarnings
) -> None:
    """Log the warnings of `Flow.check` about a pipeline's settings and wires, as a job does."""
    kinds = (registry.get(str(entry["type"])) for entry in document)
    if any(kind is not None and kind.spec.step for kind in kinds):
        log_problems(name, check_flow(document, registry), printed, codes=["config"])


def log_problems(
    name: str,
    problems: Iterable[Problem],
    printed: PrintedWarnings,
    *,
    codes: Collection[ProblemCode],
) -> None:
    """Log the warnings with these codes among a flow's problems."""
    for problem in problems:
        if problem.severity == "warning" and problem.code in codes:
            printed.print_once(name, str(problem))


def is_step_warning(run: Run, record: LogRecord) -> bool:
    """Return whether a workflow step has logged a warning, such as that it was reused."""
    plan = run.plan_of(record.node) if record.level == "warn" else None
    return bool(plan and plan.config and plan.config.spec.step)


def print_for_script(run: Run, earlier: Iterable[Event], printed: PrintedWarnings) -> None:
    """Print a live run's skipped nodes, its warnings and each node's first unhandled error.

    A script has no canvas or cell output to show them. ``earlier`` has the run's events so far.
    """
    printer = WarningPrinter(run, printed)

    def observe(event: Event) -> None:
        if not isinstance(event, LogRecord):
            return
        if run.unhandled.records.get(event.node) is event:
            _print(run.options.name, Failure.of_error(event).text)
        printer.observe(event)
        printer.flush()

    def warn_if_busy() -> None:
        if run.is_batch and not run.is_idle:
            text = "The program ended before the run did. Use flow.run(wait=True) to wait for it."
            _print(run.options.name, text)

    atexit.register(warn_if_busy)
    run.on_halt.append(lambda: atexit.unregister(warn_if_busy))
    for line in failure_lines(run, run.verdict().failures):
        _print(run.options.name, line)
    for event in tuple(earlier):
        printer.observe(event)
    printer.flush()
    run.observe(observe)
