"""Compatibility checks for workers of release 0.2.0, which get the due time only as a string."""

from __future__ import annotations

from datetime import datetime
from pathlib import Path

from vgd_kernel.features.jobs.running.cache import dates_files, reads_due_time
from vgd_kernel.features.jobs.running.flow_parameters import read_flow
from vgd_kernel.features.jobs.running.folder import LOG
from vgd_kernel.features.jobs.running.node_types import text_for_worker
from vgd_kernel.features.jobs.running.orders import Order
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.running.targets import kind_of, read_parameters
from vgd_kernel.model.run_variables import DUE_PARAMETER_VARIABLE, DUE_TIME_VARIABLE

_ERROR = "vgd: error: "


def refuse_unsupported(order: Order) -> None:
    """Raise `TargetError` if a 0.2.0 worker would use the wrong time, type or code."""
    target, name = Path(order.target), order.environment.get(DUE_PARAMETER_VARIABLE, "")
    problem = ""
    if kind_of(target) == "notebook":
        parameter = (read_parameters(target) or {}).get(name)
        if parameter is not None and parameter.time_type:
            problem = f"cannot pass the due time as a {parameter.time_type}"
    else:
        steps = [entry for entry in read_flow(target) if entry["type"] == "notebook"]
        reused = (
            target.parent / str(step.get("notebook", ""))
            for step in steps
            if step.get("reuse") == "always"
        )
        if (name and steps) or any(path.is_file() and reads_due_time(path) for path in reused):
            problem = "does not pass the due time on to notebook nodes"
        if order.text != target.read_bytes() and text_for_worker(target) == order.text:
            problem = "runs built-in node types in place of a package's types of the same name"
    if order.runs_text:
        problem = "would run the changed file instead of the approved revision"
    if _is_for_another_day(order) and dates_files(target):
        problem = "uses today's date in file names instead of the due date"
    if problem:
        raise TargetError(
            f"The worker for {target.name} runs an older release, which {problem}. Upgrade the "
            "worker, or run the job on another one."
        )


def _is_for_another_day(order: Order) -> bool:
    if not (due_time := order.environment.get(DUE_TIME_VARIABLE)):
        return False
    due = datetime.fromisoformat(due_time)
    return due.date() != datetime.now(due.tzinfo).date()


def check_finished(order: Order) -> None:
    """Log what a 0.2.0 worker lacks, and fail a flow in which it left a node out."""
    log, target = Path(order.folder) / LOG, Path(order.target)
    with log.open("a+", encoding="utf-8", errors="replace", newline="\n") as file:
        file.write(
            "--- the worker runs an older release: it has no output limits and kills a stopped "
            "run without a grace period\n"
        )
        file.seek(0)
        error = next((line for line in file if line.startswith(f'{_ERROR}node "')), "")
    if error and kind_of(target) == "flow":
        raise TargetError(f"{target.name}: {error.removeprefix(_ERROR).strip()}")
