"""Builds the error that a caller gets for a failed step, with the traceback of the user's code."""

import traceback
from collections.abc import Mapping, Sequence
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.engine.reporting.errors import CODE
from vgd_kernel.engine.reporting.verdict import Failure
from vgd_kernel.model.errors import FlowError, RunFailedError, group_by_package, user_frames
from vgd_kernel.toolkit.security.redaction import redact_code

MAX_FRAMES = 20
"""The innermost frames that are shown, so that an endless recursion does not fill the screen."""

RUN_AGAIN = "Call flow.run(wait=True) to run the whole flow again."


def failure_lines(run: Run, failures: Sequence[Failure]) -> list[str]:
    """Return a line for each failure, but one for all the nodes that lack the same package."""
    failed = {failure.node for failure in failures}
    lacking = [each for each in run.problems if each.package_advice and each.node in failed]
    groups = group_by_package(lacking)
    grouped_nodes = {each.node for each in lacking} - {each.node for each in groups}
    lines = [each.finding for each in groups if not each.node]
    return lines + [failure.text for failure in failures if failure.node not in grouped_nodes]


def run_failed(
    run: Run, failures: Sequence[Failure], errors: Mapping[str, BaseException]
) -> RunFailedError:
    """Return the error for a run's failures. ``errors`` has the exceptions by node ID."""
    reasons = "\n".join(failure_lines(run, failures))
    error = RunFailedError(f'The flow "{run.options.name or "flow"}" failed: {reasons}')
    error.nodes = tuple(failure.node for failure in failures if failure.node)
    for node in error.nodes:
        if (plan := run.plan_of(node)) is not None:
            with_traceback_of(error, errors.get(node), plan.entry)
    return error


def with_traceback_of[ErrorT: FlowError](
    error: ErrorT, cause: BaseException | None, entry: Mapping[str, Any]
) -> ErrorT:
    """Add the frames of a step's own code to an error as a note, and return the error.

    The step's exception is not chained as the cause, because Python would print it with all the
    library's frames and without masking its secrets.
    """
    if error.step_error is None:
        error.step_error = cause
    frames = _frames_of(cause)[-MAX_FRAMES:]
    if not frames:
        return error
    code = str(entry.get("code") or "").splitlines()
    lines = ["Traceback of the step (most recent call last):"]
    for frame in frames:
        name = frame.name
        if frame.filename.startswith(CODE) and name == "handle":  # as a node's code calls it
            name = entry.get("name") or name
        lines.append(f'  File "{frame.filename}", line {frame.lineno}, in {name}')
        source = frame.line
        if frame.filename.startswith(CODE) and 0 < (frame.lineno or 0) <= len(code):
            source = code[(frame.lineno or 0) - 1].strip()  # a node's code has no file
        if source:
            lines.append(f"    {source}")
    error.add_note(redact_code("\n".join(lines)))
    return error


def _frames_of(error: BaseException | None) -> list[traceback.FrameSummary]:
    """Return the user's frames of an exception, or else of the one that it wraps."""
    while error is not None:
        if frames := user_frames(error):
            return frames
        error = error.__cause__
    return []
