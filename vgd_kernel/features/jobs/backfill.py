"""Plans, starts and cancels backfills, which run a job for each due time of a past range.

A backfill is nothing but its runs, which share a ``backfill`` id and are stored in one transaction.
So it survives a restart as any queued run does, and its progress is the states of its runs.
"""

import asyncio
import secrets
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from vgd_kernel.features.jobs.errors import RepeatedAppendError
from vgd_kernel.features.jobs.execution import Execution
from vgd_kernel.features.jobs.following import RunDays
from vgd_kernel.features.jobs.missed_days import missed_days
from vgd_kernel.features.jobs.model import (
    ENDED,
    MAX_BACKFILL_RUNS,
    FieldError,
    Job,
    JobRun,
    TimeTrigger,
    UnknownJobError,
)
from vgd_kernel.features.jobs.repeats import HOW_TO_CONFIRM
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.features.jobs.timetable import due_between, due_text, read_time
from vgd_kernel.features.jobs.validation import JobValidator
from vgd_kernel.services.store import Store


def plan(
    job: Job, start: str, end: str, now: float, runs: Iterable[JobRun], *, rerun: bool
) -> list[dict[str, str]]:
    """Return the due times of a range, oldest first, each with its ``action``.

    The action is ``run``, or why the time is skipped: ``succeeded``, or ``pending`` when a run for
    it is queued or running.

    Args:
        start: ISO date or time, in the job's zone unless it has an offset.
        end: Likewise, and included: a date means its whole day. Empty or in the future: now.
        now: Seconds since the epoch.
        rerun: Also run the times that have succeeded.

    Raises:
        FieldError: The job has no schedule, or the range is invalid, empty or too long.
    """
    if not isinstance(job.trigger, TimeTrigger):
        text = (
            f"Job {job.name} has no schedule, so it has no past due times. Backfill its upstream "
            "job, or run it for a single due time: vgd job run JOB --due TIME."
        )
        raise FieldError(("trigger", text))
    first = read_time(job, start, field="start")
    last = read_time(job, end, field="end", is_end=True) if end else now
    if first > now:
        raise FieldError(
            ("start", f"The start time {start} is in the future. Choose a time in the past.")
        )
    if first > last:
        raise FieldError(
            ("end", f"The end time {end} is before the start time {start}. Swap them.")
        )
    times = due_between(job, first, min(last, now), most=MAX_BACKFILL_RUNS + 1)
    if not times:
        text = f"Job {job.name} is not due between {start} and {end or 'now'}. Widen the range."
        raise FieldError(("start", text))
    if len(times) > MAX_BACKFILL_RUNS:
        text = (
            f"The range has more than {MAX_BACKFILL_RUNS} due times, the limit for one backfill. "
            f"End it at {due_text(job, times[-2])}, and backfill the rest separately."
        )
        raise FieldError(("end", text))
    skipped: dict[int, str] = {}
    for run in runs:
        if run.state not in ENDED:
            skipped[run.due_s] = "pending"
        elif run.state == "succeeded" and not rerun:
            skipped.setdefault(run.due_s, "succeeded")
    return [
        {"due_time": due_text(job, due), "action": skipped.get(int(due), "run")} for due in times
    ]


def status(runs: Sequence[JobRun]) -> dict[str, Any]:
    """Return the progress of one backfill as JSON, given its runs."""
    counts = Counter(run.state for run in runs)
    done = sum(count for state, count in counts.items() if state in ENDED)
    ended = next((state for state in ("cancelled", "failed") if counts[state]), "succeeded")
    return {
        "id": runs[0].backfill,
        "job": runs[0].job,
        "state": ended if done == len(runs) else "running",
        "first": min(runs, key=lambda run: run.due_s).due_time,
        "last": max(runs, key=lambda run: run.due_s).due_time,
        "total": len(runs),
        "done": done,
        "counts": dict(counts),
    }


class Backfills:
    """Starts, lists and cancels backfills. Use it only on the scheduler's event loop."""

    def __init__(
        self, store: Store, execution: Execution, checks: JobValidator, clock: Callable[[], float]
    ) -> None:
        self._store = store
        self._execution = execution
        self._checks = checks
        self._clock = clock
        self._starting = asyncio.Lock()  # or two requests would both queue the same times

    async def start(
        self,
        job: Job,
        start: str,
        end: str = "",
        *,
        rerun: bool = False,
        append_again: bool = False,
        dry_run: bool = False,
        cause: str = "backfill",
    ) -> dict[str, Any]:
        """Queue the runs of a range; see `plan` for the arguments and errors.

        Without ``append_again``, the action is ``appended`` for a time whose rows would be doubled.

        Returns:
            ``times`` as `plan` gives them, ``warnings``, and the `status` as ``backfill``, which
            is None for a dry run and when no time needs a run. ``missed`` has the following jobs
            that have not run and will not run for a day of the range, if there are any.

        Raises:
            RepeatedAppendError: ``rerun`` asks for such a time.
        """
        async with self._starting:
            now, id = self._clock(), secrets.token_hex(8)
            history = await asyncio.to_thread(self._store[RunTable].of, job.id)
            times = await asyncio.to_thread(plan, job, start, end, now, history, rerun=rerun)
            warnings = await asyncio.to_thread(self._checks.ignored_due_time, job)
            runs = [
                JobRun(
                    id=secrets.token_hex(8), job=job.id, scheduled=now, cause=cause, backfill=id,
                    due_time=each["due_time"], parameters=dict(job.parameters),
                    append_again=append_again,
                )
                for each in times
                if each["action"] == "run"
            ]  # fmt: skip
            repeats = [] if append_again else await asyncio.to_thread(self._repeats, job, runs)
            if repeats:
                others = f" and {len(repeats) - 1} more" if repeats[1:] else ""
                text = (
                    f"Job {job.name} has already appended for {repeats[0]}{others}, so the "
                    f"backfill would add those rows twice. {HOW_TO_CONFIRM}"
                )
                if rerun and not dry_run:
                    raise RepeatedAppendError(text)
                warnings.append(text)
                times = [
                    x | {"action": "appended"} if x["due_time"] in repeats else x for x in times
                ]
            runs = [run for run in runs if not dry_run and run.due_time not in repeats]
            days = await asyncio.to_thread(RunDays.of, self._store)
            due_times = [each["due_time"] for each in times]
            planned = [each["due_time"] for each in times if each["action"] == "run"]
            missed = await asyncio.to_thread(missed_days, days, job, due_times, planned)
            if runs:
                await asyncio.to_thread(self._store[RunTable].add_all, runs)
                self._execution.add(job, runs)
        answer = {"times": times, "warnings": warnings, "backfill": status(runs) if runs else None}
        return answer | ({"missed": missed} if missed else {})

    def _repeats(self, job: Job, runs: Sequence[JobRun]) -> list[str]:
        return [run.due_time for run in runs if self._execution.repeats.earlier(job, run)]

    async def of(self, job: Job) -> list[dict[str, Any]]:
        """Return the `status` of each backfill in a job's run history, newest first.

        ``missed`` has the following jobs that have not run for its days, if there are any.
        """
        return await asyncio.to_thread(self._statuses, job, (await self._runs(job)).values())

    def _statuses(self, job: Job, backfills: Iterable[Sequence[JobRun]]) -> list[dict[str, Any]]:
        days, statuses = RunDays.of(self._store), []
        for runs in backfills:
            missed = missed_days(days, job, [run.due_time for run in runs])
            statuses.append(status(runs) | ({"missed": missed} if missed else {}))
        return statuses

    async def cancel(self, job: Job, id: str, reason: str) -> dict[str, Any]:
        """Cancel the queued and running runs of a backfill, and return its `status`.

        Raises:
            UnknownJobError: The job has no such backfill.
        """
        runs = (await self._runs(job)).get(id)
        if runs is None:
            raise UnknownJobError(
                f"Job {job.name} has no backfill {id!r}. List its backfills to see their IDs."
            )
        await self._execution.cancel_all([run for run in runs if run.state not in ENDED], reason)
        return status((await self._runs(job)).get(id, runs))

    async def _runs(self, job: Job) -> dict[str, list[JobRun]]:
        backfills: dict[str, list[JobRun]] = {}
        for run in await asyncio.to_thread(self._store[RunTable].of_backfills, job.id):
            backfills.setdefault(run.backfill, []).append(run)
        return backfills
