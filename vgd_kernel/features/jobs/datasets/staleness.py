"""The rules for whether a dataset is fresh, stale or unknown. No I/O.

A dataset is stale if

- an input was changed after the run that wrote it had read that input,
- an input is stale,
- its job's steps or parameters have changed since,
- its job's last run failed, or its job is overdue, or
- a job that its job follows has failed since.

An append or upsert of no rows changes nothing, and a run's own writes do not outdate it. If a job
fills a dataset day by day, the first rule holds for each due date, so that tonight's run does not
hide last week's correction. Nor does it hide a day that failed or was canceled, or whose file has
changed on disk, or that older steps have written. A deleted local file is stale too.

Among datasets that feed each other, the latest change always outdates one of them. That does not
travel around the cycle, though a cause from outside reaches all of its members once.

A dataset is unknown if it is not stale, and its run's datasets are not fully known, that run has
not ended, its rows may be doubled, it has rows of older steps that no run can replace, or an input
is unknown.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from pathlib import PurePath
from typing import Literal, Protocol

from vgd_kernel.features.jobs.datasets.graphs import components, reachable
from vgd_kernel.features.jobs.datasets.lineage import Lineage, Writer
from vgd_kernel.features.jobs.datasets.records import (
    FORGOTTEN,
    GONE,
    MAX_DAYS,
    DatedFile,
    Day,
    Origin,
    RecordedRun,
    parameters_digest,
)
from vgd_kernel.features.jobs.decisions import latest_due
from vgd_kernel.features.jobs.following import follows_failures
from vgd_kernel.features.jobs.model import (
    ENDED,
    Job,
    JobRun,
    NoTrigger,
    TimeTrigger,
    parents_of,
    utc_text,
)
from vgd_kernel.features.jobs.store.runs import RunTimes
from vgd_kernel.features.jobs.timetable import CronError, due_between, due_text, next_due, read_time
from vgd_kernel.toolkit.runtime.datasets import Dataset, DatasetAccess, FileStamp
from vgd_kernel.toolkit.runtime.path_overlap import has_wildcards
from vgd_kernel.toolkit.runtime.path_templates import DATE

MIN_GRACE_S, MAX_GRACE_S = 60.0, 3600.0
"""A run may be late by its schedule's period, within these limits. An alert waits an hour too."""

State = Literal["fresh", "stale", "unknown", "source"]
Kind = Literal[
    "failed", "overdue", "changed", "edited", "due_time", "missing", "stale_input",
    "unknown", "doubled", "older_rows", "unknown_input",
]  # fmt: skip
UNCERTAIN = ("unknown", "doubled", "older_rows", "unknown_input")
"""The kinds of reasons that do not make a dataset stale."""


@dataclass(frozen=True, slots=True)
class Reason:
    """Why a dataset is not fresh. It names nothing in its text, so that a view can hide names.

    Attributes:
        template: A sentence with the placeholders ``job``, ``input``, ``by`` and ``detail``.
        job: The ID of the job whose write is affected.
        input: The name of the input.
        by: The ID of the job that changed the input.
        due_time: The time that a refresh must run the job for.
        run: The ID of the run whose parameters a refresh uses.
    """

    kind: Kind
    template: str
    job: str = ""
    input: str = ""
    by: str = ""
    detail: str = ""
    due_time: str = ""
    run: str = ""


@dataclass(frozen=True, slots=True)
class JobStatus:
    """The state of a job's runs.

    Attributes:
        last_end: The newest run that succeeded or failed.
        missed: The latest due time that it is overdue for; empty if it is not overdue.
        is_busy: A run is queued or running.
        has_watermark: Each run continues where the last successful one has stopped.
        failed_days: If it loads day by day, the days' latest runs that failed or were canceled.
        earlier_paths: If it loads day by day, the paths that only its runs for earlier days read.
        revision: That of its present steps.
    """

    job: Job
    last_run: JobRun | None = None
    last_end: JobRun | None = None
    missed: str = ""
    is_busy: bool = False
    has_watermark: bool = False
    failed_days: Sequence[JobRun] = ()
    earlier_paths: Sequence[str] = ()
    revision: str = ""


class Files(Protocol):
    """The present state of local files."""

    def changes(self, read: DatasetAccess, due_time: str) -> Mapping[str, FileStamp | None]:
        """Return the files that differ from those of a read by path; None if one is gone."""

    def added(self, read: DatasetAccess, due_time: str) -> list[str]:
        """Return the files that have joined the pattern or folder of a read."""

    def skips(self, read: DatasetAccess, path: str) -> bool:
        """Return whether a read leaves out an existing file that its pattern or folder has."""

    def corrected(self, files: Mapping[str, DatedFile]) -> Iterator[tuple[str, DatedFile]]:
        """Yield the files that exist in another version."""

    def has_version(self, stamp: FileStamp) -> bool:
        """Return whether a file is as it was."""

    def exists(self, path: str) -> bool: ...


def missed_due_time(job: Job, success: RunTimes | None, now: float) -> str:
    """Return a job's latest due time if it should have succeeded again by now; else empty."""
    try:
        due = next_due(job, success.finished_s if success else job.created)
        if due is None or due > now:
            return ""
        period_s = (next_due(job, due) or due + MAX_GRACE_S) - due
        grace_s = min(max(period_s, MIN_GRACE_S), MAX_GRACE_S)
        grace_s += 2 * success.duration_s if success else 0
        if now <= due + grace_s and not job.paused:
            return ""
        return due_text(job, latest_due(job, due, now, most=1)[-1])
    except CronError:  # this machine lacks its time zone
        return ""


class Staleness:
    """The states of all datasets at one moment.

    Attributes:
        jobs: The existing jobs by ID, oldest first.
        reasons: Why each dataset is not fresh; empty if it is.
        inputs: The inputs of each dataset, with the jobs that have read them for it.
    """

    def __init__(self, lineage: Lineage, jobs: Mapping[str, JobStatus], files: Files) -> None:
        self.lineage = lineage
        self.jobs = jobs
        self._files = files
        self._corrected: dict[tuple[str, str], dict[str, str]] = {}
        self._added: set[tuple[str, Reason]] = set()
        self.reasons: dict[str, list[Reason]] = {name: [] for name in lineage.datasets}
        self.inputs: dict[str, dict[str, list[Writer]]] = {name: {} for name in lineage.datasets}
        self._unknown_sql = [
            (job, read) for job in jobs for read in lineage.reads_of(job) if read.unknown
        ]
        for job, read in self._unknown_sql:
            reason = Reason("unknown", _UNKNOWN, job, detail=f'step "{read.step}": {read.unknown}')
            if str(read.dataset) not in lineage.writers:
                self._add(str(read.dataset), reason)
        for name in lineage.datasets:
            self._check(name)
        for group in components(self.inputs):
            members = set(group)
            self._spread(group, "stale_input", lambda each: each.kind not in UNCERTAIN, members)
            self._spread(group, "unknown_input", lambda each: each.kind in UNCERTAIN, members)

    def state(self, name: str) -> State:
        if reasons := self.reasons[name]:
            return "unknown" if all(each.kind in UNCERTAIN for each in reasons) else "stale"
        names = (name, *self.lineage.parts.get(name, ()))
        writers = (writer for each in names for writer in self.lineage.writers.get(each, ()))
        return "fresh" if any(writer.job in self.jobs for writer in writers) else "source"

    def _add(self, name: str, reason: Reason) -> None:
        if (name, reason) not in self._added:
            self._added.add((name, reason))
            self.reasons[name].append(reason)

    def _check(self, name: str) -> None:
        """Find a dataset's inputs, and the reasons that do not depend on their states."""
        writers = self.lineage.writers.get(name, [])
        if not writers:
            self.inputs[name] = {part: [] for part in sorted(self.lineage.parts.get(name, ()))}
        current = self.lineage.current_writers(name)
        for writer in writers:
            is_current = any(each is writer for each in current)
            for reason in self._job_reasons(writer, current[0], is_current=is_current):
                self._add(name, reason)
        for writer in current:
            doubled = [
                due for due, time in writer.write.doubled.items() if time > _reset(current[0])
            ]
            if doubled:
                self._add(
                    name, _reason("doubled", _DOUBLED, writer, name, detail=dates_text(doubled))
                )
        for writer in (each for each in current if each.job in self.jobs):
            for reason in self._write_reasons(name, writer):
                self._add(name, reason)
            for read, source in self.lineage.inputs(name, writer):
                if source != str(read.dataset) and self._files.skips(read, source):
                    continue
                self.inputs[name].setdefault(source, []).append(writer)
                for reason in self._input_reasons(writer, read, source):
                    self._add(name, reason)
            for reason in self._parent_reasons(name, writer):
                self._add(name, reason)

    def _job_reasons(self, writer: Writer, first: Writer, *, is_current: bool) -> Iterator[Reason]:
        if (status := self.jobs.get(writer.job)) is None:
            return
        end, replaced = status.last_end, first.write.access.time
        gaps = _gaps(status, writer, first) if is_current else []
        if (last := status.last_run) and last.state == "cancelled" and last not in gaps:
            written = max(writer.run.due_time, end.due_time if end else "")
            is_new = (date := last.due_time[:10]) > written[:10] and date not in writer.write.days
            if is_current and is_new and not isinstance(status.job.trigger, NoTrigger):
                gaps.append(last)
        for state, outcome in (("failed", "failed"), ("cancelled", "was canceled")):
            text = f"The last run of job {{job}} for {{detail}} {outcome}."
            runs = [run for run in gaps if run.state == state]
            dates = dates_text([run.due_time for run in runs])
            for run in runs:  # a refresh needs each day, and a view shows equal texts once
                yield Reason("failed", text, writer.job, "", "", dates, run.due_time, run.id)
        # a failure no longer matters once another job has replaced the dataset
        if end and end.state == "failed" and (is_current or (end.finished or 0) > replaced):
            if end not in gaps:
                text = "The last run of job {job} failed."
                yield Reason("failed", text, writer.job, due_time=end.due_time, run=end.id)
        elif status.missed and is_current:
            text = "Job {job} is overdue: it has not succeeded for {detail}."
            text += " It is paused." if status.job.paused else ""
            yield Reason("overdue", text, writer.job, detail=status.missed, due_time=status.missed)

    def _write_reasons(self, name: str, writer: Writer) -> Iterator[Reason]:
        run, access = writer.run, writer.write.access
        if run.state == "cancelled" and writer.write.run in self.lineage.records[writer.job].recent:
            yield _reason("failed", "The run of job {job} that wrote it was canceled.", writer)
        elif run.state not in ENDED:
            yield _reason("unknown", "The run of job {job} that writes it has not ended.", writer)
        if run.unknown:
            yield _reason("unknown", _UNKNOWN, writer, detail=run.unknown)
        yield from self._edit_reasons(name, writer)
        for path in self.jobs[writer.job].earlier_paths:
            for due_time in (days := self._corrected_days(writer, path)):
                text = "A file that job {job} read has changed on disk: {detail}."
                detail = f"{PurePath(path).name}, for {dates_text(days)}"
                yield replace(_reason("due_time", text, writer, detail=detail), due_time=due_time)
        has_left_file = any(each.path == name and each.size != GONE for each in access.files)
        if has_left_file and not self._files.exists(name):
            yield _reason("missing", "The file that job {job} wrote was deleted or moved.", writer)

    def _edit_reasons(self, name: str, writer: Writer) -> Iterator[Reason]:
        job, write, record = writer.job, writer.write, self.lineage.records[writer.job]
        edit, older = self._edit(job, writer.run), self.older_rows(name, writer)
        successes = (x for id in record.recent if (x := record.runs[id]).state == "succeeded")
        has_run = not all(self._edit(job, each) for each in successes)
        text = "The {detail} of job {job} have changed since it wrote this."
        if edit and not has_run and (older or not self._origins(writer)):
            yield _reason("edited", text, writer, detail=edit)
        elif edit and write.access.mode == "replace":  # another run may not write it either
            text = "Job {job} has not written this since its {detail} were changed."
            yield _reason("unknown", text, writer, detail=edit)
        can_rerun = write.access.mode != "append" and not (edit and has_run)
        if older and (not can_rerun or FORGOTTEN in older):
            dates = dates_text([each.due_time for each in older.values()])
            yield _reason("older_rows", _OLDER_ROWS, writer, name, detail=dates)
        if can_rerun and (periods := older.keys() - {FORGOTTEN}):
            if not edit:
                text = "Job {job} was edited after it had written the rows for {detail}."
            detail = edit or dates_text([older[each].due_time for each in periods])
            first = min(periods)  # the later days run again too, so that their values win
            for each in (x for period, x in write.origins.items() if period >= first):
                yield Reason("edited", text, job, "", "", detail, each.due_time, each.run)

    def older_rows(self, name: str, writer: Writer) -> dict[str, Origin]:
        """Return the origins of the rows that a job would no longer write in the same way."""
        replaced = _reset(self.lineage.current_writers(name)[0])
        return {
            period: each
            for period, each in self._origins(writer).items()
            if each.time > replaced and self._edit(writer.job, each)
        }

    def _origins(self, writer: Writer) -> Mapping[str, Origin]:
        # a run that finds no new rows proposes no watermark, and so may have left an origin
        return {} if self.jobs[writer.job].has_watermark else writer.write.origins

    def _edit(self, job: str, run: RecordedRun | Origin) -> str:
        """Return the part of a job that has changed since a run began, if any."""
        status = self.jobs[job]
        if run.revision != status.revision:
            return run.revision and "steps"
        digest = parameters_digest(status.job.parameters, run.supplied)
        return "" if digest == run.parameters else "parameters"

    def _parent_reasons(self, name: str, writer: Writer) -> Iterator[Reason]:
        """Yield the failures of the jobs before a job, unless their datasets pass them on."""
        writers = self.lineage.writers
        known = {each.job for source in self.inputs[name] for each in writers.get(source, ())}

        def parents(id: str) -> set[str]:
            job = self.jobs[id].job
            ids = () if follows_failures(job) else parents_of(job.trigger)
            return (self.jobs.keys() & ids) - known

        for id in sorted(reachable(parents(writer.job), parents)):
            end = self.jobs[id].last_end
            if end and end.state == "failed" and (end.finished or 0) > writer.write.access.time:
                # a refresh runs both jobs, and a view shows equal texts once
                text = "Job {job} has failed since job {by}, which follows it, wrote this."
                yield Reason("failed", text, id, "", writer.job, "", end.due_time, end.id)
                text = "Job {by} has failed since job {job}, which follows it, wrote this."
                yield _reason("stale_input", text, writer, by=id)

    def _input_reasons(self, writer: Writer, read: DatasetAccess, source: str) -> Iterator[Reason]:
        others = self.lineage.writers.get(source, [])
        changes = [
            other
            for other in others
            if other.write.changed > read.time
            and other.write.changed_by != writer.write.run
            and _may_touch(other.write.access, read)
        ]
        if changes:
            last = max(changes, key=lambda each: each.write.changed)
            text = "Job {by} changed {input} at {detail}, after job {job} had read it."
            yield _reason("changed", text, writer, source, last.job, utc_text(last.write.changed))
        elif source == str(read.dataset) and self._has_changed_on_disk(writer, read):
            text = "{input} has changed on disk since job {job} read it."
            yield _reason("changed", text, writer, source)
        is_dated = source == str(read.dataset) and DATE.search(source)
        if is_dated and (days := self._corrected_days(writer, source)):
            text = "{input} has changed on disk for {detail} since job {job} read it."
            reason = _reason("due_time", text, writer, source, detail=dates_text(days))
            yield from (replace(reason, due_time=due_time) for due_time in days)
        for other in others:
            if other.job != writer.job and (days := self._outdated_days(writer, other)):
                text = "Job {job} has not run for {detail} since job {by} wrote {input} for then."
                reason = _reason("due_time", text, writer, source, other.job, dates_text(days))
                yield from (replace(reason, due_time=due_time) for due_time in days)
            yield from _repair_reasons(writer, read, source, other)
        if not others:  # SQL that was not understood may be what fills this table
            for job, statement in self._unknown_sql:
                is_later = job != writer.job and statement.time > read.time
                if is_later and _is_in_database(self.lineage.datasets[source], statement.dataset):
                    text = "Job {by} ran SQL that was not understood, and may have changed {input}."
                    yield _reason("unknown", text, writer, source, job)

    def _has_changed_on_disk(self, writer: Writer, read: DatasetAccess) -> bool:
        """Return whether files have changed in a way that no recorded write explains."""
        if not (changes := self._files.changes(read, writer.run.due_time)):
            return False
        explained = {
            stamp.path
            for source in self.lineage.sources(read)
            for other in self.lineage.writers.get(source, ())
            for stamp in other.write.access.files
            if stamp.path in changes and self._files.has_version(stamp)
        }
        # loads that add rows often have their files archived afterward
        counts_deletions = writer.write.access.mode == "replace"
        return any(
            path not in explained and (stamp is not None or counts_deletions)
            for path, stamp in changes.items()
        )

    def _corrected_days(self, writer: Writer, source: str) -> list[str]:
        """Return the due times of earlier runs whose files have changed since, oldest first."""
        if writer.write.access.mode == "replace" or self.jobs[writer.job].has_watermark:
            return []
        key = writer.job, source
        if key not in self._corrected:
            files = self.lineage.records[writer.job].dated_files.get(source, {})
            due_times = {path: file.due_time for path, file in self._files.corrected(files)}
            if has_wildcards(DATE.sub("", source)):
                due_times |= self._late_files(writer, source, files)
            self._corrected[key] = due_times
        # the files of the run that wrote last are checked like any other input
        latest = {stamp.path for read in writer.run.reads for stamp in read.files}
        return sorted({due for path, due in self._corrected[key].items() if path not in latest})

    def _late_files(
        self, writer: Writer, pattern: str, files: Mapping[str, DatedFile]
    ) -> dict[str, str]:
        """Return the files that have joined the pattern of an earlier day, with its due time."""
        by_day = defaultdict(list)
        for path, file in files.items():
            by_day[file.due_time].append(FileStamp(path, file.size, file.mtime_ns))
        by_day.pop(writer.run.due_time, None)
        unread = DatasetAccess(Dataset("file", "file", pattern), "read", "", 0, listing="glob")
        last = next((each for each in writer.run.reads if str(each.dataset) == pattern), unread)
        late: dict[str, str] = {}
        for due_time, stamps in sorted(by_day.items()):
            read = replace(last, time=max(x.mtime_ns for x in stamps) / 1e9, files=tuple(stamps))
            late |= {x: due_time for x in self._files.added(read, due_time) if x not in files}
        return late

    def _outdated_days(self, writer: Writer, upstream: Writer) -> list[str]:
        """Return the past due times for which an input was written after the job's run, if any."""
        days, job = writer.write.days, self.jobs[writer.job].job
        if not days or not upstream.write.days or writer.write.access.mode == "replace":
            return []
        oldest, newest = (min(days) if len(days) >= MAX_DAYS else ""), max(days)
        first_read = min(day.read for day in days.values())
        is_follower = upstream.job in parents_of(job.trigger)
        changes = upstream.write.days
        if is_follower:
            changes = _in_zone_of(days[newest], changes)
        due_times = []
        for date, change in changes.items():
            if day := days.get(date):
                # a change for a later hour belongs to the job's next run
                if change.changed > day.read and change.due_time <= day.due_time:
                    due_times.append(day.due_time)
            elif oldest < date < newest and change.changed > first_read:
                due_times += [change.due_time] if is_follower else due_on(job, date)
        return due_times

    def _spread(
        self, group: list[str], kind: Kind, counts: Callable[[Reason], bool], members: set[str]
    ) -> None:
        """Pass a state on to a dataset or a cycle, whose other inputs have their final states."""
        outputs = defaultdict(list)
        for name in group:
            for source in self.inputs[name]:
                if source in members:
                    outputs[source].append(name)
                elif any(map(counts, self.reasons[source])):
                    self._inherit(name, source, kind)
        reached = [
            name
            for name in group
            if any(
                counts(x) and (x.input == name or x.input not in members)
                for x in self.reasons[name]
            )
        ]
        for source in reached:  # it grows
            for name in outputs[source]:
                if name not in reached:
                    reached.append(name)
                    self._inherit(name, source, kind)

    def _inherit(self, name: str, source: str, kind: Kind) -> None:
        if kind == "unknown_input" and self.reasons[name]:  # it would add nothing
            return
        if source not in self.lineage.writers and self.lineage.parts.get(source):
            return  # the parts of a view or a pattern are inputs themselves
        text = "{input} is stale." if kind == "stale_input" else "The state of {input} is unknown."
        for writer in self.inputs[name][source]:
            self._add(name, _reason(kind, text, writer, source))
        if not self.inputs[name][source]:  # a view or a pattern
            self._add(name, Reason(kind, text, input=source))


_UNKNOWN = "The datasets of job {job} are not fully known ({detail})."
_DOUBLED = (
    "Job {job} may have added the rows for {detail} twice. Replace the dataset, or remove the "
    'duplicates and then clear this mark, on the map or with: vgd data clear-doubled "{input}"'
)
_OLDER_ROWS = (
    "Job {job} was edited after it had added the rows for {detail}, and a refresh cannot replace "
    "them. Replace the dataset, or correct or accept those rows and then clear this mark, on the "
    'map or with: vgd data clear-doubled "{input}"'
)


def _reason(
    kind: Kind, template: str, writer: Writer, input: str = "", by: str = "", detail: str = ""
) -> Reason:
    return Reason(
        kind, template, writer.job, input, by, detail, writer.run.due_time, writer.write.run
    )


def _repair_reasons(
    writer: Writer, read: DatasetAccess, source: str, upstream: Writer
) -> Iterator[Reason]:
    """Yield the removals of an input's doubled rows, except for days with a mark of their own."""
    write = writer.write
    marked = {*write.repaired, *(due_time[:10] for due_time in write.doubled)}
    text = "The doubled rows of {input} for {detail} were removed after job {job} had read them."
    for date, time in upstream.write.repaired.items():
        day = None if write.access.mode == "replace" else write.days.get(date)
        if date not in marked and time > (day.read if day else read.time):
            reason = _reason("changed", text, writer, source, upstream.job, date)
            yield replace(reason, kind="due_time", due_time=day.due_time) if day else reason


def dates_text(due_times: Sequence[str]) -> str:
    dates = sorted({due[:10] for due in due_times})
    return ", ".join(dates[:3]) + (f" and {len(dates) - 3} more" if len(dates) > 3 else "")


def _reset(first: Writer) -> float:
    """Return when a dataset was last replaced, given the first of its current writers; else 0."""
    return first.write.access.time if first.write.access.mode == "replace" else 0.0


def _gaps(status: JobStatus, writer: Writer, first: Writer) -> list[JobRun]:
    """Return the failed runs whose days a dataset lacks; ``first`` may have replaced it since."""
    if writer.write.access.mode == "replace" or status.has_watermark:
        return []
    replaced, gaps = _reset(first), []
    for run in status.failed_days:
        # a backfill's failed run may be kept for longer than the run that made up for it
        day = writer.write.days.get(run.due_time[:10])
        is_untouched = day and run.state == "cancelled" and not run.folder
        if not is_untouched and (run.finished or 0) > max(replaced, day.read if day else 0.0):
            gaps.append(run)
    return gaps


def _may_touch(write: DatasetAccess, read: DatasetAccess) -> bool:
    """Return whether a write concerns a read, unlike today's file and a pattern of last year."""
    if write.dataset == read.dataset or read.tables or not (write.files and read.files):
        return True
    return any(read.dataset.matches(Dataset("file", "file", each.path)) for each in write.files)


def _is_in_database(table: Dataset, database: Dataset) -> bool:
    if (table.kind, database.kind) != ("table", "other") or table.namespace != database.namespace:
        return False
    return not database.name or table.name.startswith(f"{database.name}.")


def _in_zone_of(other: Day, days: dict[str, Day]) -> dict[str, Day]:
    """Return a parent's days as its follower counts them, which may be in another time zone."""
    zone = datetime.fromisoformat(other.due_time).tzinfo
    if datetime.fromisoformat(days[max(days)].due_time).tzinfo == zone:
        return days
    times = (datetime.fromisoformat(day.due_time).astimezone(zone) for day in days.values())
    return {
        time.date().isoformat(): day._replace(due_time=time.isoformat())
        for time, day in zip(times, days.values(), strict=True)
    }


def due_on(job: Job, date: str) -> list[str]:
    """Return the first due time of a job's schedule on a date, if it has one."""
    if not isinstance(job.trigger, TimeTrigger):
        return []
    try:
        first, last = (read_time(job, date, field="", is_end=is_end) for is_end in (False, True))
        return [due_text(job, due) for due in due_between(job, first, last, most=1)]
    except CronError:
        return []
