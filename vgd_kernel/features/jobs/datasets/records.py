"""A job's record of its datasets, which outlives its runs. No I/O."""

import hashlib
import json
import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import reduce
from typing import Any, NamedTuple

from pydantic import BaseModel, ConfigDict

from vgd_kernel.features.jobs.model import JobRun, continues_failed_runs
from vgd_kernel.toolkit.runtime.datasets import DatasetAccess
from vgd_kernel.toolkit.runtime.path_templates import DATE

MAX_WRITES = 1000
"""Datasets that a job remembers from earlier runs. A time in a file's name adds one every run."""

MAX_DAYS = 400
"""Due dates that are remembered for a dataset that is filled day by day."""

MAX_DATED_FILES = 24 * MAX_DAYS
"""Files that are remembered for one path with a date, which may have one for each hour."""

FORGOTTEN = ""
"""The key of the `Origin` that stands for those that are no longer remembered."""

GONE = -2
"""The size in the stamp of a file that was gone when its run ended, such as a temporary one."""


class _Record(BaseModel):
    model_config = ConfigDict(frozen=True, defer_build=True)


class Day(NamedTuple):
    """The part of a dataset that the runs for one due date have written.

    Attributes:
        due_time: The latest due time of that date.
        read: When the latest run for that time began to read.
        changed: When a run for that date last changed the dataset; 0 if none has.
    """

    due_time: str
    read: float
    changed: float


class Origin(NamedTuple):
    """The run that has written the rows of one day or due time, with fields of `RecordedRun`."""

    due_time: str
    run: str
    time: float
    revision: str
    supplied: tuple[str, ...]
    parameters: str


class DatedFile(NamedTuple):
    """The version of a file that a load has read last, and the due time of that run."""

    due_time: str
    size: int
    mtime_ns: int


class RecordedRun(_Record):
    """The reads and sends of a run.

    Attributes:
        unknown: Why its datasets are not fully known.
        revision: That of its job's steps.
        supplied: The parameters that did not come from its job, with the one for the due time.
        parameters: The `parameters_digest` of the others.
        is_held: A caught error kept its watermark from advancing.
    """

    state: str
    due_time: str
    reads: tuple[DatasetAccess, ...]
    sends: tuple[DatasetAccess, ...]
    unknown: str
    revision: str = ""
    supplied: tuple[str, ...] = ()
    parameters: str = ""
    is_held: bool = False


class Write(_Record):
    """A job's latest write of a dataset.

    Attributes:
        access: The writes of all steps of the run, merged.
        changed: When the job last changed the dataset; 0 if it never has.
        changed_by: The ID of the run that did.
        days: By due date, if the job uses its due time.
        doubled: By due time, when a run appended rows that may have been there already.
        repaired: By due date, when the user confirmed that its doubled rows are gone.
        origins: By day, or by due time if a day has several, for a job that adds one at a time.
    """

    access: DatasetAccess
    run: str
    changed: float
    changed_by: str
    days: dict[str, Day]
    doubled: dict[str, float] = {}
    repaired: dict[str, float] = {}
    origins: dict[str, Origin] = {}

    def accepted(self, revision: str, parameters: Mapping[str, Any]) -> Write:
        """Return it as if a job with these steps and parameters had written all of its rows."""
        origins = {
            key: x._replace(revision=revision, parameters=parameters_digest(parameters, x.supplied))
            for key, x in self.origins.items()
        }
        return self.model_copy(update={"origins": origins})

    def cleared(self, now: float) -> Write:
        """Return it without doubled rows. What was computed from those is then outdated."""
        dates = self.repaired | {due_time[:10]: now for due_time in self.doubled}
        repaired = dict(sorted(dates.items())[-MAX_DAYS:])
        return self.model_copy(update={"doubled": {}, "repaired": repaired})


class JobDatasets(_Record):
    """The datasets of one job.

    Attributes:
        name: The job's name, for the time after its removal.
        root: The server's folder when the paths were recorded.
        writes: By the name of the dataset.
        runs: The runs that `writes` and `recent` refer to, by ID.
        recent: The IDs of the last successful run, and of the last run if that is another.
        dated_files: For each path that it adds rows from, the files by their paths.
    """

    name: str = ""
    root: str = ""
    writes: dict[str, Write] = {}
    runs: dict[str, RecordedRun] = {}
    recent: tuple[str, ...] = ()
    dated_files: dict[str, dict[str, DatedFile]] = {}


def parameters_digest(parameters: Mapping[str, Any], supplied: Collection[str]) -> str:
    own = {name: value for name, value in parameters.items() if name not in supplied}
    return hashlib.sha256(json.dumps(own, sort_keys=True, default=str).encode()).hexdigest()[:16]


def with_run(
    record: JobDatasets,
    run: JobRun,
    accesses: Sequence[DatasetAccess],
    doubled: Collection[str] = (),
    *,
    has_watermark: bool = False,
    is_held: bool = False,
    uses_due_time: bool = False,
    period: str = "",
) -> JobDatasets:
    """Return a job's record with the accesses of a run, whether or not that has succeeded.

    ``doubled`` names the datasets to which an earlier attempt may have appended the same rows.
    ``period`` is the run's day by default, or its due time if the job has several a day.
    """
    supplied = (*run.supplied, run.due_parameter)
    recorded = RecordedRun(
        state=run.state,
        due_time=run.due_time,
        reads=tuple(each for each in accesses if each.action == "read"),
        sends=tuple(each for each in accesses if each.action == "send"),
        unknown=next((f'step "{a.step}": {a.unknown}' for a in accesses if a.unknown), ""),
        revision=run.revision,
        supplied=supplied,
        parameters=parameters_digest(run.parameters, supplied),
        is_held=is_held,
    )
    by_dataset: dict[str, list[DatasetAccess]] = {}
    for access in sorted(accesses, key=lambda each: each.time):
        if access.action == "write":
            by_dataset.setdefault(str(access.dataset), []).append(access)
    writes = dict(record.writes)
    has_day = uses_due_time or run.due_parameter in run.parameters or bool(dated_reads(recorded))
    period = (period or run.due_time[:10]) if has_day and not has_watermark else ""
    for name, steps in by_dataset.items():
        is_repeat = name in doubled or name in run.appended_before
        if (last := writes.get(name)) and last.access.mode == "append" and last.access.is_changed:
            # a new run starts where a failed one did, unless it has a day or an input of its own
            before = record.runs[last.run]
            is_same_input = has_watermark or not (last.days or run.supplied)
            is_new = before.due_time != run.due_time or not continues_failed_runs(run)
            has_failed = before.state in ("failed", "cancelled")
            is_repeat |= (is_new if has_failed else before.is_held) and is_same_input
        writes[name] = _next_write(
            writes.get(name),
            steps,
            run,
            recorded,
            has_day=has_day,
            period=period,
            is_repeat=is_repeat,
        )
    newest = sorted(writes.items(), key=lambda item: item[1].access.time)
    writes = dict(newest[-MAX_WRITES - len(by_dataset) :])

    successes = [id for id in record.recent if record.runs[id].state == "succeeded"]
    recent = (run.id,) if run.state == "succeeded" else (*successes, run.id)
    needed = {*recent, *(write.run for write in writes.values())}
    runs = {id: each for id, each in (record.runs | {run.id: recorded}).items() if id in needed}
    update = {"writes": writes, "runs": runs, "recent": recent}
    if run.state == "succeeded":
        update["dated_files"] = _dated_files(record, recorded) if adds_rows(writes) else {}
    return record.model_copy(update=update)


def adds_rows(writes: Mapping[str, Write]) -> bool:
    """Return whether a job's datasets may hold the rows of several of its runs."""
    return any(write.access.mode != "replace" for write in writes.values())


def dated_reads(run: RecordedRun) -> list[DatasetAccess]:
    return [read for read in run.reads if DATE.search(read.dataset.name)]


def earlier_paths(record: JobDatasets) -> list[str]:
    """Return the paths without a date placeholder that only earlier runs of a job have read."""
    successes = (record.runs[id] for id in record.recent if record.runs[id].state == "succeeded")
    latest = {str(read.dataset) for run in successes for read in run.reads}
    return [name for name in record.dated_files if name not in latest and not DATE.search(name)]


def _dated_files(record: JobDatasets, run: RecordedRun) -> dict[str, dict[str, DatedFile]]:
    """Return the files of earlier due times with those of a successful run."""
    by_name = {
        name: {path: file for path, file in files.items() if file.due_time != run.due_time}
        for name, files in record.dated_files.items()
    }
    for read in (each for each in run.reads if each.dataset.kind == "file"):
        if not DATE.search(name := str(read.dataset)):  # code may have put the day into the path
            by_name.pop(name, None)
        files = by_name.setdefault(name, {})
        files |= {x.path: DatedFile(run.due_time, x.size, x.mtime_ns) for x in read.files}
    dates = {file.due_time[:10] for files in by_name.values() for file in files.values()}
    oldest = min(sorted(dates)[-MAX_DAYS:], default="")
    for name, files in by_name.items():
        newest = sorted(files.items(), key=lambda item: item[1])[-MAX_DATED_FILES:]
        by_name[name] = {path: file for path, file in newest if file.due_time >= oldest}
    return dict([(name, files) for name, files in by_name.items() if files][-MAX_DATED_FILES:])


def _next_write(
    earlier: Write | None,
    steps: Sequence[DatasetAccess],
    run: JobRun,
    recorded: RecordedRun,
    *,
    has_day: bool,
    period: str,
    is_repeat: bool,
) -> Write:
    access = reduce(DatasetAccess.followed_by, steps)
    changed = access.time if access.is_changed else 0.0
    days = dict(earlier.days) if earlier and access.mode != "replace" else {}
    if has_day:
        read = min((each.time for each in recorded.reads), default=access.time)
        day, before = Day(run.due_time, read, changed), days.get(run.due_time[:10])
        if before:
            day = max(day, before)._replace(changed=max(changed, before.changed))
        days = dict(sorted((days | {run.due_time[:10]: day}).items())[-MAX_DAYS:])
    access = replace(access, time=steps[-1].time)
    doubled = dict(earlier.doubled) if earlier and access.mode != "replace" else {}
    if is_repeat and changed and access.mode == "append":
        doubled = dict([*doubled.items(), (run.due_time, changed)][-MAX_DAYS:])
    origin = Origin(
        run.due_time, run.id, access.time, recorded.revision, recorded.supplied, recorded.parameters
    )
    origins = _origins(earlier.origins if earlier else {}, access, period, origin)
    write = Write(
        access=access,
        run=run.id,
        changed=changed,
        changed_by=run.id,
        days=days,
        doubled=doubled,
        origins=origins,
    )
    if earlier is None:
        return write
    # runs that overlap may end in another order than they wrote
    latest = max(write, earlier, key=lambda each: each.access.time)
    change = max(write, earlier, key=lambda each: each.changed)
    update = {"changed": change.changed, "changed_by": change.changed_by}
    repaired = {} if access.mode == "replace" else dict(earlier.repaired)
    if changed:
        repaired.pop(run.due_time[:10], None)
    parts = {"days": days, "doubled": doubled, "repaired": repaired, "origins": origins}
    return latest.model_copy(update={**update, **parts})


def _origins(
    earlier: dict[str, Origin], access: DatasetAccess, period: str, origin: Origin
) -> dict[str, Origin]:
    """Return the origins of a dataset's rows after a write; ``period`` is empty if it has none."""
    if access.mode == "append" and (not period or (period in earlier and not access.is_changed)):
        return earlier
    if access.mode == "replace" or not period:
        return {}
    # the same due time has another period after a change of the schedule
    others = {key: x for key, x in earlier.items() if x.due_time != origin.due_time}
    origins = sorted((others | {period: origin}).items())
    forgotten = {FORGOTTEN: origins[0][1]} if len(origins) > MAX_DAYS else {}
    return forgotten | dict(origins[-MAX_DAYS:])


def with_moved_paths(body: str, old: str, new: str) -> str:
    """Return the JSON of a record after a folder has moved, with its files and databases.

    >>> with_moved_paths('["/a/t.csv", "sqlite:///a/dw.db", "/b/a/t.csv", "/ab"]', "/a", "/c")
    '["/c/t.csv", "sqlite:///c/dw.db", "/b/a/t.csv", "/ab"]'
    """
    old, new = (json.dumps(path, ensure_ascii=False)[1:-1] for path in (old, new))
    return re.sub(rf'("|:///?){re.escape(old)}(?=[/"])', lambda match: match[1] + new, body)
