"""Launches one attempt of a job's run, with its timeout, approved revision and folder.

It also tracks the progress of runs, reads their logs, and deletes the folders of expired runs.
"""

import asyncio
import contextlib
import errno
import json
import logging
import shutil
import tempfile
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.approvals import Approvals
from vgd_kernel.features.jobs.model import (
    EventTrigger,
    FileTrigger,
    Job,
    JobRun,
    Progress,
    TimeTrigger,
)
from vgd_kernel.features.jobs.running import JobRunner
from vgd_kernel.features.jobs.running.flow_parameters import STARTING, read_flow
from vgd_kernel.features.jobs.running.folder import (
    FILLS_VARIABLE,
    LOG,
    NEW_RUN_VARIABLE,
    RECORD_PANDAS_VARIABLE,
    REPEAT_VARIABLE,
    RETRY_VARIABLE,
    RUNS,
    SERIES,
    files_of,
    new_folder,
    warning_of,
)
from vgd_kernel.features.jobs.running.notebook_parameters import read_notebook
from vgd_kernel.features.jobs.running.parameters import NOT_FOR_TIMES, TargetError, due_value
from vgd_kernel.features.jobs.running.results import notebook_results, read_results
from vgd_kernel.features.jobs.running.targets import kind_of, read_parameters
from vgd_kernel.features.jobs.running.written import WRITTEN
from vgd_kernel.features.jobs.timetable import due_text
from vgd_kernel.features.jobs.validation import JobValidator
from vgd_kernel.model.document.tab_parameters import secret_parameters
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.parameters import Parameter
from vgd_kernel.model.services import DUE_PARAMETER_VARIABLE, DUE_TIME_VARIABLE
from vgd_kernel.toolkit.runtime.datasets import DatasetAccess
from vgd_kernel.toolkit.security.recognition import is_secret_name
from vgd_kernel.toolkit.values.serialize import to_unredacted

MAX_LOG_BYTES = 1024 * 1024
"""Limit on the part of a log in one response."""

logger = logging.getLogger(__name__)


class RunLauncher:
    """Passes runs to the `JobRunner`, and tracks their progress, logs and files.

    Attributes:
        variables: Returns extra variables for the run of a flow, given its job's id; blocks.
        progress: The last reported progress of each active run, by run id.
    """

    def __init__(self, runner: JobRunner, checks: JobValidator, approvals: Approvals) -> None:
        self._runner = runner
        self._checks = checks
        self.variables: Callable[[str], Mapping[str, str]] = lambda id: {}
        self._approvals = approvals
        self.progress: dict[str, Progress] = {}

    def expect(self, jobs: Iterable[Job]) -> None:
        """Prestart processes for runs of these jobs, which will begin within seconds."""
        here = (job for job in jobs if not (job.placement and job.placement.names_a_worker))
        self._runner.expect([self._checks.root / job.target for job in here])

    async def close(self) -> None:
        await self._runner.close()

    def new_folder(self, job: Job) -> str:
        """Return a fresh folder for a run, as a path below the server's folder."""
        return new_folder(self._checks.root / job.target).relative_to(self._checks.root).as_posix()

    def values(self, job: Job, arguments: Mapping[str, Any]) -> dict[str, Any]:
        """Convert values to the types of the parameters that a run will have."""
        with contextlib.ExitStack() as stack:
            source = None
            with contextlib.suppress(TargetError):  # the run reports it
                source = stack.enter_context(self._approved_copy(job))
            return self._checks.values(job, arguments, source)

    def form_parameters(self, job: Job) -> dict[str, Parameter]:
        """Return the parameters that the job's author has declared or set, except credentials.

        Raises:
            TargetError: The target cannot be read.
        """
        with self._approved_copy(job) as source:
            path = source or self._checks.path(job.target)
            declared = read_parameters(path) or {}
            omitted = {name for name, each in STARTING.items() if declared.get(name) is each}
            if kind_of(path) == "flow":
                omitted |= secret_parameters(read_flow(path).entries())
        for name in job.parameters:
            declared.setdefault(name, Parameter(name, None, ""))
        return {name: each for name, each in declared.items() if name not in omitted}

    def overrides(self, job: Job, run: JobRun) -> dict[str, Any]:
        """Return the parameters in which a run differs from its job, except the trigger's."""
        names = {*run.parameters, *job.parameters} - {run.due_parameter}
        if isinstance(job.trigger, EventTrigger):
            names.discard(job.trigger.parameter)
        defaults: dict[str, Any] = {}
        if names & (run.parameters.keys() ^ job.parameters.keys()):
            with contextlib.suppress(VgdError):  # the run reports it
                defaults = {name: each.default for name, each in self.form_parameters(job).items()}
        usual, actual = defaults | job.parameters, defaults | run.parameters
        return {name: actual.get(name) for name in names if actual.get(name) != usual.get(name)}

    def event_value(self, job: Job, value: Any) -> Any:
        """Return a trigger's value, or a reference if it has a secret or a secret's name."""
        name = getattr(job.trigger, "parameter", "")
        if is_secret_name(name) or (name and to_unredacted(value)[1]):
            with contextlib.suppress(VgdError):  # the run reports an unusable target or value
                return self.values(job, {name: value})[name]
        return value

    @contextlib.contextmanager
    def _approved_copy(self, job: Job) -> Iterator[Path | None]:
        """Provide a file with the approved revision, if the job's target differs from that."""
        text = self._approvals.text_to_run(job)
        if text is None:
            yield None
            return
        with tempfile.TemporaryDirectory(prefix="vgd-approved-") as folder:
            copy = Path(folder, Path(job.target).name)
            copy.write_text(text, "utf-8", newline="\n")
            yield copy

    def with_due_time(self, job: Job, run: JobRun) -> JobRun:
        """Return a run with its due time among its parameters, unless it has a value there.

        A run that follows another one gets it in the parameter of the same name, if it has one.

        Raises:
            VgdError: The target cannot be read, or the parameter cannot hold a time.
        """
        due_time = run.due_time or due_text(job, run.scheduled)
        own = job.trigger.parameter if isinstance(job.trigger, TimeTrigger) else ""
        name, parameters = own or run.due_parameter, dict(run.parameters)
        if name and name not in parameters:
            with self._approved_copy(job) as source:
                known = read_parameters(source or self._checks.path(job.target))
            declared = (known or {}).get(name)
            if own or (declared and declared.kind not in NOT_FOR_TIMES):
                parameters[name] = due_value(declared, due_time)
        return run.model_copy(
            update={"due_time": due_time, "due_parameter": name, "parameters": parameters}
        )

    async def call(
        self, job: Job, run: JobRun, resumes: str, fills: Sequence[str] = ()
    ) -> dict[str, Any]:
        """Run a job's target, and return the run's ``output``, ``files`` and ``results``.

        Cancellation stops all of its processes. ``resumes`` is the id of the run that a flow
        resumes, or empty. ``fills`` are the ids of the failed runs for the same due time.

        Raises:
            VgdError: It cannot run, failed, or timed out.
        """
        async with self._approvals.running(job):
            with contextlib.ExitStack() as stack:
                source = await asyncio.to_thread(stack.enter_context, self._approved_copy(job))
                return await self._call(job, run, resumes, fills, source)

    async def _call(
        self, job: Job, run: JobRun, resumes: str, fills: Sequence[str], source: Path | None
    ) -> dict[str, Any]:
        target = await asyncio.to_thread(self._checks.path, job.target)
        is_flow, items = kind_of(target) == "flow", run.repeated_items
        variables = await asyncio.to_thread(self.variables, job.id) if is_flow else {}
        options = {"kernel": job.kernel, "traceparent": run.traceparent, "source": source}
        arguments: dict[str, Any] = {name: value for name, value in options.items() if value}
        if source is not None:
            await asyncio.to_thread(_log_approved, self._checks.root / run.folder, job)
        if isinstance(job.trigger, FileTrigger):
            await asyncio.to_thread(_watch_writes, self._checks.root / run.folder)
        try:
            async with asyncio.timeout(job.timeout_s) as limit:
                outcome = await self._runner.run(
                    target,
                    await asyncio.to_thread(self._checks.run_values, run.parameters),
                    run=run.id,
                    folder=self._checks.root / run.folder,
                    progress=lambda progress: self.progress.__setitem__(run.id, progress),
                    placement=job.placement,
                    resume=resumes if resumes and is_flow else None,
                    variables={
                        **variables,
                        **({RETRY_VARIABLE: run.retry_of} if run.retry_of else {}),
                        **({REPEAT_VARIABLE: json.dumps(items)} if items else {}),
                        **({FILLS_VARIABLE: " ".join(fills)} if fills else {}),
                        **({NEW_RUN_VARIABLE: "1"} if fills and not run.backfill else {}),
                        **({RECORD_PANDAS_VARIABLE: "1"} if job.record_pandas else {}),
                        **({SERIES: run.backfill} if run.backfill else {}),
                        DUE_TIME_VARIABLE: run.due_time,
                        DUE_PARAMETER_VARIABLE: run.due_parameter,
                    },
                    **arguments,
                )
        except TimeoutError:
            if not limit.expired():
                raise
            raise TargetError(
                f"The run timed out after {job.timeout_s:g} s and was stopped. Make it faster, or "
                "increase timeout_s.",
                original_type="Timeout",
            ) from None
        finally:
            self.progress.pop(run.id, None)
        await asyncio.to_thread(self._checks.store_results, job, run.id, outcome.unmasked)
        return {
            "output": "" if outcome.output is None else self._relative(outcome.output),
            "files": tuple(self._relative(file) for file in outcome.files),
            "results": outcome.results,
            "unmasked": outcome.unmasked,
            "warning": warning_of(self._checks.root / run.folder),
        }

    def leftovers(self, job: Job, run: JobRun) -> dict[str, Any]:
        """Return the ``output``, ``files`` and ``results`` of an unsuccessful run."""
        if not run.folder:  # it has not begun
            return {}
        folder = self._checks.root / run.folder
        copy = folder / Path(job.target).name
        results = read_results(folder)
        if copy.is_file():
            with contextlib.suppress(TargetError):  # the run stopped while saving it
                results = notebook_results(read_notebook(copy))
        return {
            "output": self._relative(copy) if copy.is_file() else "",
            "files": tuple(self._relative(file) for file in files_of(folder) if file != copy),
            "results": results,
            "warning": warning_of(folder),
        }

    def with_outside_files(self, run: JobRun, accesses: Iterable[DatasetAccess]) -> JobRun:
        """Return a run with the files that it wrote outside its folder, and has not deleted."""
        writes = (x for x in accesses if x.action == "write" and x.dataset.kind == "file")
        paths = sorted({Path(file.path) for each in writes for file in each.files})
        folder = self.root / run.folder
        names = [self._relative(x) for x in paths if x.is_file() and not x.is_relative_to(folder)]
        return run.model_copy(update={"outside_files": tuple(names)})

    def log(self, run: JobRun, after: int) -> tuple[str, int]:
        """Return a run's log from the byte offset ``after``, and the next offset."""
        try:
            with (self._checks.root / run.folder / LOG).open("rb") as file:
                file.seek(after)
                part = file.read(MAX_LOG_BYTES)
        except OSError:  # it has not begun, or its folder is gone
            return "", after
        lines = part[: part.rfind(b"\n") + 1] or part  # a character may be cut in the last line
        return lines.decode(errors="replace"), after + len(lines)

    def remove(self, dropped: Iterable[JobRun]) -> None:
        remove_copies(self._checks.root, dropped)

    @property
    def root(self) -> Path:
        """The server's folder, resolved."""
        return self._checks.root

    def _relative(self, path: Path) -> str:
        below = path.is_relative_to(self._checks.root)
        return (path.relative_to(self._checks.root) if below else path).as_posix()


def _log_approved(folder: Path, job: Job) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    with (folder / LOG).open("a", encoding="utf-8", newline="\n") as log:
        log.write(f"--- Running the approved revision: {job.target} has unapproved changes.\n")


def _watch_writes(folder: Path) -> None:
    """Make a run record the files that it writes."""
    folder.mkdir(parents=True, exist_ok=True)
    (folder / WRITTEN).touch()


def reason_of(job: Job, error: BaseException) -> str:
    if isinstance(error, VgdError):
        return str(error)
    if isinstance(error, OSError) and error.errno == errno.ENOSPC:
        return (
            "No space is left on the disk to save the executed copy. Free some space and run the "
            "job again."
        )
    logger.error("Job %s failed", job.name, exc_info=error)
    return f"{type(error).__name__}: {error}"


def remove_copies(root: Path, dropped: Iterable[JobRun]) -> None:
    """Delete the folders of expired runs, but nothing outside the resolved ``root``."""
    for run in dropped:
        path = root / run.folder
        if path == root or path.parent.name != RUNS or path.is_symlink():
            continue
        if not path.resolve().is_relative_to(root):
            continue
        try:
            if path.is_dir():
                shutil.rmtree(path)
        except OSError as error:
            logger.warning("Could not delete %s of an expired run: %s", path, error)
