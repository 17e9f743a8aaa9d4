"""Plans which jobs run, in which order and for which due times, to update stale datasets. No I/O.

A refresh of all datasets also runs the jobs that follow its jobs or compute from their results. A
refresh of some runs only what they need. Its runs trigger no followers, so the plan is complete.
"""

from collections.abc import Callable, Collection, Mapping
from datetime import date, datetime
from pathlib import Path
from typing import Any, Literal

from pydantic import BaseModel, Field

from vgd_kernel.features.jobs.datasets.graphs import components, reachable
from vgd_kernel.features.jobs.datasets.records import Day, JobDatasets
from vgd_kernel.features.jobs.datasets.staleness import (
    UNCERTAIN,
    Reason,
    Staleness,
    dates_text,
    due_on,
)
from vgd_kernel.features.jobs.datasets.views import View
from vgd_kernel.features.jobs.following import RunDays, counting_zone, day_of, follows_failures
from vgd_kernel.features.jobs.model import FileTrigger, Job, JobsTrigger, parents_of
from vgd_kernel.toolkit.runtime.path_overlap import paths_overlap


class Step(BaseModel):
    """One run of a refresh; ``openapi.yaml`` describes the fields.

    Attributes:
        repeats: The ID of the stale run, whose supplied parameters it uses.
    """

    job: str
    name: str
    due_time: str
    reason: str
    datasets: list[str]
    after: list[str]
    effects: list[str]
    parameters: dict[str, Any] = Field(default_factory=dict)
    repeats: str = ""
    run: str = ""
    state: Literal["planned", "running", "succeeded", "failed", "cancelled", "skipped"] = "planned"
    error: str = ""


class Refresh(BaseModel):
    """A plan and its progress. ``cause`` is that of its runs."""

    id: str = ""
    state: Literal["planned", "running", "succeeded", "failed"] = "planned"
    cause: str = ""
    steps: list[Step] = Field(default_factory=list)
    left_out: list[dict[str, str]] = Field(default_factory=list)
    unknown: list[str] = Field(default_factory=list)

    def describe(self) -> dict[str, object]:
        return self.model_dump(exclude={"cause": True, "steps": {"__all__": {"repeats"}}})


type Loaded = Callable[[Step, Job], Collection[str]]
"""Returns the datasets to which a step would append rows that they have already."""


def plan_refresh(view: View, days: RunDays, loaded: Loaded, names: Collection[str] = ()) -> Refresh:
    """Plan a refresh of the datasets with these full names; by default, of all."""
    states, jobs = view.states, view.states.jobs
    causes = _causes(states, names)
    upstream = _upstream_jobs(states)
    affected = reachable(causes, _reversed(upstream).__getitem__)
    # in a cycle, the jobs with a cause of their own come first
    order = [
        job
        for group in components(upstream)
        for job in sorted(group, key=lambda each: _is_only_affected(causes.get(each, {})))
        if job in affected
    ]
    needed = reachable(causes, lambda job: upstream[job] & affected) if names else affected
    needed |= _refilling_jobs(states, needed)
    steps: dict[str, list[Step]] = {}
    left_out: dict[str, str] = {}
    for job in order:
        after = [each for each in steps if each in upstream[job]]
        waits_for = [each for each in left_out if each in upstream[job] and each not in steps]
        if job not in needed:
            if after:
                left_out[job] = "The chosen datasets do not need it."
        elif obstacle := _obstacle(view, job, steps, waits_for, has_cause=job in causes):
            left_out[job] = obstacle
        elif job in causes or after:
            before = [step for each in after for step in steps[each]]
            effects = _effects(view, job) + _waits(days, jobs[job].job, before)
            own = _steps(view, job, causes.get(job, {}), before, effects)
            own, remark = _without_repeats(view, own, loaded, steps)
            steps |= {job: own} if own else {}
            left_out |= {job: remark} if remark else {}
    rows = [{"job": id, "name": jobs[id].job.name, "reason": why} for id, why in left_out.items()]
    chosen = view.labels.keys() & (names or view.labels)
    unknown = sorted(view.labels[name] for name in chosen if states.state(name) == "unknown")
    runs = [step for each in steps.values() for step in each]
    return Refresh(steps=runs, left_out=rows, unknown=unknown)


def _causes(states: Staleness, names: Collection[str]) -> dict[str, dict[str, list[Reason]]]:
    """Return the stale datasets of each job with their reasons, among some and their inputs."""
    causes: dict[str, dict[str, list[Reason]]] = {}
    for name in sorted(reachable(names, states.inputs.__getitem__) or states.reasons):
        for reason in states.reasons[name]:
            if reason.job and reason.kind not in UNCERTAIN:
                causes.setdefault(reason.job, {}).setdefault(name, []).append(reason)
    return causes


def _is_only_affected(causes: Mapping[str, list[Reason]]) -> bool:
    return all(each.kind == "stale_input" for reasons in causes.values() for each in reasons)


def _upstream_jobs(states: Staleness) -> dict[str, set[str]]:
    """Return the jobs that each job must run after."""
    lineage, jobs = states.lineage, states.jobs
    upstream = {
        id: set(() if follows_failures(status.job) else parents_of(status.job.trigger))
        for id, status in jobs.items()
    }
    for name, inputs in states.inputs.items():
        for source, readers in inputs.items():
            for reader in readers:
                upstream[reader.job] |= {each.job for each in lineage.current_writers(source)}
        for first, later in _refills(states, name):
            upstream[later].add(first)
    for id, record in lineage.records.items():
        # what a job sends is a result too
        for run in (record.runs[each] for each in record.recent if id in jobs):
            sources = {name for read in run.reads if run.sends for name in lineage.sources(read)}
            upstream[id] |= {w.job for name in sources for w in lineage.current_writers(name)}
    return {id: (others & jobs.keys()) - {id} for id, others in upstream.items()}


def _refills(states: Staleness, name: str) -> list[tuple[str, str]]:
    """Return the job that replaces a dataset, paired with each that adds to it afterward."""
    writers = states.lineage.current_writers(name)
    if not writers or writers[0].write.access.mode != "replace":
        return []
    return [(writers[0].job, each.job) for each in writers[1:] if each.job in states.jobs]


def _refilling_jobs(states: Staleness, jobs: Collection[str]) -> set[str]:
    pairs = (pair for name in states.lineage.writers for pair in _refills(states, name))
    return {later for first, later in pairs if first in jobs}


def _obstacle(
    view: View, id: str, steps: Collection[str], waits_for: list[str], *, has_cause: bool
) -> str:
    """Return why a job is left out; empty if it can run."""
    jobs, records = view.states.jobs, view.states.lineage.records
    job = jobs[id].job
    if jobs[id].is_busy:
        return "It is already queued or running."
    if waits_for:
        return f"It depends on job {jobs[waits_for[0]].job.name}, which is left out."
    if job.paused and not has_cause:
        return "It is paused."
    for parent in () if has_cause else parents_of(job.trigger):
        end = jobs[parent].last_end
        if parent not in steps and (end is None or end.state == "failed"):
            return f"It waits for job {jobs[parent].job.name}."
    if isinstance(job.trigger, FileTrigger) and not job.paused:
        watched = Path(view.root, job.trigger.path).as_posix()
        written = (name for each in steps if each in records for name in records[each].writes)
        if any(paths_overlap(watched, name) for name in written):
            effects = "".join(f" It {effect}." for effect in _effects(view, id))
            return f"Its file trigger starts it when the refresh writes its input.{effects}"
    return ""


def _steps(
    view: View, id: str, causes: Mapping[str, list[Reason]], after: list[Step], effects: list[str]
) -> list[Step]:
    """Return the runs of a job, oldest first: one for each stale day, or else only one."""
    status, record = view.states.jobs[id], view.states.lineage.records.get(id) or JobDatasets()
    reasons = [reason for each in causes.values() for reason in each]
    # a failed or missed run comes first, then the newest stale run
    own = next((r for kind in ("failed", "overdue") for r in reasons if r.kind == kind), None)
    main = own or max(reasons, key=_due_s, default=None)
    due_times = _stale_days(view, id, reasons, after)
    if not due_times:
        due_time = main.due_time if main else status.last_end.due_time if status.last_end else ""
        # the trigger would have run it for its parent's time
        parents = [each.due_time for each in after if each.job in parents_of(status.job.trigger)]
        due_times = {max([due_time, *parents], key=_seconds): main}
    for name, each in causes.items():  # a job may write a file for each day
        write = record.writes.get(name)
        if (
            write
            and write.days
            and write.access.mode == "replace"
            and write.run not in record.recent
        ):
            for reason in each:
                due_times.setdefault(reason.due_time, reason)

    names = list(dict.fromkeys(each.name for each in after))
    return [
        Step(
            job=id,
            name=status.job.name,
            due_time=due,
            reason=view.text(reason) if reason else f"It runs after {', '.join(names)}.",
            datasets=[view.labels[name] for name in causes],
            after=list(dict.fromkeys(each.job for each in after)),
            effects=effects,
            repeats=reason.run if reason else "",
        )
        for due in sorted(due_times, key=_seconds)
        for reason in [due_times[due] or main]
    ]


def _without_repeats(
    view: View, steps: list[Step], loaded: Loaded, planned: Collection[str]
) -> tuple[list[Step], str]:
    """Return a job's steps without the days that it has appended, and a remark about those."""
    states, id = view.states, steps[0].job

    def keeps_rows(name: str) -> bool:
        writers = states.lineage.current_writers(name)
        is_replaced = any(first in planned for first, _ in _refills(states, name))
        is_missing = any(each.kind == "missing" for each in states.reasons.get(name, ()))
        return any(each.job == id for each in writers) and not (is_replaced or is_missing)

    kept: list[Step] = []
    skipped, labels = list[str](), set[str]()
    for step in steps:
        if datasets := list(filter(keeps_rows, loaded(step, states.jobs[id].job))):
            labels.update(view.labels[name] for name in datasets)
            skipped.append(step.due_time)
        else:
            kept.append(step)
    names = ", ".join(sorted(labels))
    remark = (
        f"It has already appended to {names} for {dates_text(skipped)}, which a refresh does not "
        "repeat. To reload a day, delete its rows, run the job for it with append_again=True "
        "(--append-again in a terminal), and clear the mark for doubled rows."
    )
    return kept, remark if skipped else ""


def _stale_days(
    view: View, id: str, reasons: list[Reason], after: list[Step]
) -> dict[str, Reason | None]:
    """Return the due times for which a job must run if it adds its rows day by day."""
    status, records = view.states.jobs[id], view.states.lineage.records

    def days_of(job: str) -> dict[str, Day]:
        writes = records[job].writes.values() if job in records else ()
        return {d: day for w in writes if w.access.mode != "replace" for d, day in w.days.items()}

    days = days_of(id)
    if status.has_watermark or not (days or status.failed_days or status.earlier_paths):
        return {}
    due_times: dict[str, Reason | None] = {}
    for reason in reasons:
        is_own_file = reason.kind == "changed" and not reason.by
        if reason.kind in ("failed", "overdue", "edited", "due_time") or is_own_file:
            due_times.setdefault(reason.due_time, reason)
    for step in sorted(after, key=lambda each: -_seconds(each.due_time)):
        day = step.due_time[:10]  # it fills the days that its inputs do
        if any(due_time[:10] == day for due_time in due_times):
            continue
        if step.job in parents_of(status.job.trigger):
            due_times[step.due_time] = None
        elif day in days:
            due_times[days[day].due_time] = None
        elif day and day < max(days, default="") and days_of(step.job):
            due_times |= dict.fromkeys(due_on(status.job, day))
    return due_times


def _effects(view: View, id: str) -> list[str]:
    """Return what a run of a job would repeat, as far as its recent runs show."""
    record = view.states.lineage.records.get(id) or JobDatasets()
    runs, writes = [record.runs[each] for each in record.recent], record.writes.items()
    effects = [f"appends to {view.labels[n]}" for n, w in writes if w.access.mode == "append"]
    effects += [f"sends to {send.dataset}" for run in runs for send in run.sends]
    is_known = any(run.state == "succeeded" for run in runs) and not any(r.unknown for r in runs)
    if not is_known:
        effects.append("may append or send, because its steps are not fully known")
    return list(dict.fromkeys(effects))


def _waits(days: RunDays, job: Job, steps: list[Step]) -> list[str]:
    """Return the parents that a job's trigger would still wait for after the steps before it."""
    if not isinstance(job.trigger, JobsTrigger):
        return []
    zone = counting_zone(job)
    parents = (step for step in steps if step.job in parents_of(job.trigger))  # the newest last
    # a step without a due time runs for the present
    planned = {
        step.job: day_of(_seconds(step.due_time), zone) if step.due_time else date.max
        for step in parents
    }
    waits = days.waits(job)
    for day in set(planned.values()) - {date.max}:
        waits += days.waits_on(job, day, zone)
    newest = {
        wait.parent.id: f"waits for {wait.parent.name}, which {wait.reason} for {wait.day}"
        for wait in sorted(waits, key=lambda each: each.day)
        if wait.day > planned.get(wait.parent.id, date.min)
    }
    return list(newest.values())


def _due_s(reason: Reason) -> float:
    return _seconds(reason.due_time)


def _seconds(due_time: str) -> float:
    return datetime.fromisoformat(due_time).timestamp() if due_time else 0.0


def _reversed(edges: Mapping[str, set[str]]) -> dict[str, set[str]]:
    return {node: {each for each in edges if node in edges[each]} for node in edges}
