"""The near end of a run's process."""

from __future__ import annotations

import asyncio
import contextlib
import json
from collections.abc import Coroutine, Mapping, Sequence
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.model import Progress
from vgd_kernel.features.jobs.running import Tell
from vgd_kernel.features.jobs.running.folder import LOG, last_line
from vgd_kernel.features.jobs.running.going import Going
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.running.processes import Processes
from vgd_kernel.features.jobs.running.run_log import RunLog
from vgd_kernel.services.interrupts import STOP_GRACE_S
from vgd_kernel.services.run_record import FOLDER_VARIABLE
from vgd_kernel.system.process import Process, end_tree

EXIT_S = 2.0
"""Time after the grace period in which a process ends itself; then it is killed from outside."""


async def carry_out(
    processes: Processes,
    command: Sequence[str],
    task: Mapping[str, Any],
    *,
    folder: Path,
    environment: Mapping[str, str],
    progress: Tell,
    going: Going,
) -> dict[str, Any]:
    """Have a process do a task and return the results; cancelled, it is stopped first.

    Args:
        processes: Has the process.
        command: Starts the process, which calls `reports.serve`.
        task: What it gets, as JSON; its ``target`` lies in the folder that the process works in.
        folder: Of the run; its log lies there.
        environment: Variables of this run alone.
        progress: Called on the loop.
        going: Learns which process it is, and may end it.

    Raises:
        TargetError: What the run failed of, or that its process broke off.
    """
    target = Path(task["target"])
    process, output = await processes.take(command)
    log = RunLog(output, folder / LOG)
    assert process.stdin is not None
    assert process.stdout is not None
    answer: dict[str, Any] | None = None
    going.pid = process.pid
    try:
        own = {**environment, FOLDER_VARIABLE: str(folder)}
        process.stdin.write(json.dumps({**task, "environment": own}).encode() + b"\n")
        async for line in process.stdout:
            told = json.loads(line)
            if "done" in told:
                progress(Progress(**told))
            else:
                answer = told
                going.answered()
        await process.wait()
    finally:
        await despite_cancellation(_stop(process, log))
    if answer is None and going.reason:
        raise TargetError(going.reason)
    if answer is None:
        said = await asyncio.to_thread(last_line, folder)
        raise TargetError(
            f"the run of {target.name} broke off: its process ended with code "
            f"{process.returncode}, and its last output was {said or 'nothing'!r}; expected it to "
            f"finish. -9 usually means that the machine ran out of memory; see {LOG} of the run."
        )
    if "error" in answer:
        raise TargetError(str(answer["error"]))
    results: dict[str, Any] = answer["results"]
    return results


async def _stop(process: Process, log: RunLog) -> None:
    """Ask a process to stop, kill it if it has not after the grace period, and finish its log."""
    assert process.stdin is not None
    process.stdin.close()
    try:
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(process.wait(), STOP_GRACE_S + EXIT_S)
    finally:
        if process.returncode is None:
            end_tree(process.pid)  # on the loop: who cancels must be able to count on it
        await asyncio.to_thread(log.finish)
        await process.stop()


async def despite_cancellation(cleanup: Coroutine[Any, Any, None]) -> None:
    """Finish a cleanup even when cancelled again, as by a shutdown after a timeout."""
    task, cancelled = asyncio.ensure_future(cleanup), None
    while not task.done():
        try:
            await asyncio.wait({task})
        except asyncio.CancelledError as error:
            cancelled = error
    task.result()
    if cancelled is not None:
        raise cancelled


__all__ = ("EXIT_S", "carry_out", "despite_cancellation")
