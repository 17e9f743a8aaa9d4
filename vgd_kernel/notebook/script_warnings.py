"""Prints a run's failures in a script, which has no canvas or cell output to show them."""

from __future__ import annotations

import atexit
import logging

from vgd_kernel.app import check_flow
from vgd_kernel.engine import Run
from vgd_kernel.engine.reporting.verdict import Failure
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import Registry
from vgd_kernel.model.telemetry.events import Event, LogRecord

logger = logging.getLogger(__name__)


def print_doubts(name: str, document: FlowDocument, registry: Registry) -> None:
    """Log the warnings of `Flow.check` about a pipeline's settings and wires, as a job does."""
    kinds = (registry.get(str(entry["type"])) for entry in document)
    if any(kind is not None and kind.spec.step for kind in kinds):
        for problem in check_flow(document, registry):
            if problem.severity == "warning" and problem.code == "config":
                logger.warning('Warning in flow "%s": %s', name or "flow", problem)


def is_step_warning(run: Run, record: LogRecord) -> bool:
    """Return whether a workflow step has logged a warning, such as that it was reused."""
    plan = run.plan_of(record.node) if record.level == "warn" else None
    return bool(plan and plan.config and plan.config.spec.step)


def print_failures(run: Run) -> None:
    """Log a warning for each skipped node now, and later for a node's first unhandled error.

    The warnings of workflow steps, such as a misspelled parameter, are logged too. Python prints
    them to standard error unless the program has configured logging.
    """

    def warn(failure: Failure) -> None:
        logger.warning('Warning in flow "%s": %s', run.options.name or "flow", failure.text)

    def observe(event: Event) -> None:
        if isinstance(event, LogRecord) and (
            run.unhandled.records.get(event.node) is event or is_step_warning(run, event)
        ):
            warn(Failure.of_error(event))

    def warn_if_busy() -> None:
        if run.is_batch and not run.is_idle:
            text = "The program ended before the run did. Call run.wait(None) to wait for it."
            logger.warning('Warning in flow "%s": %s', run.options.name or "flow", text)

    atexit.register(warn_if_busy)
    run.on_halt.append(lambda: atexit.unregister(warn_if_busy))
    for failure in run.verdict().failures:
        warn(failure)
    run.observe(observe)
