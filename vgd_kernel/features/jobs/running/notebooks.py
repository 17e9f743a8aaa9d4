"""Runs the notebooks of notebook nodes, with a concurrency limit and a cache."""

import asyncio
import os
import secrets
import shutil
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any
from weakref import WeakKeyDictionary

from vgd_kernel.engine.execution.sandbox_guard import PolicyGuard
from vgd_kernel.engine.reporting.tracer import current_trace
from vgd_kernel.features.jobs.kernel_launcher import rules_for
from vgd_kernel.features.jobs.model import Progress
from vgd_kernel.features.jobs.running import JobRunner
from vgd_kernel.features.jobs.running.cache import (
    CachedRun,
    NotebookCache,
    Use,
    key_of,
    reuse_warning,
    with_files,
)
from vgd_kernel.features.jobs.running.folder import (
    LOG,
    NOTEBOOK_VARIABLE,
    RUNS,
    SECRETS_VARIABLE,
    SERIES,
    new_folder,
    repeat_warning,
    step_folder,
)
from vgd_kernel.features.jobs.running.notebook_parameters import (
    executed_name,
    notebook_parameters,
    read_notebook,
    refuse_overwritten,
    untagged,
    untagged_warning,
)
from vgd_kernel.features.jobs.running.parameters import (
    NOT_FOR_TIMES,
    NotebookError,
    TargetError,
    due_value,
    failure_of,
    type_warnings,
)
from vgd_kernel.features.jobs.running.results import add_result, masked_names
from vgd_kernel.features.jobs.running.targets import undeclared
from vgd_kernel.model.parameters import in_types
from vgd_kernel.model.services import (
    DUE_PARAMETER_VARIABLE,
    DUE_TIME_VARIABLE,
    NotebookResult,
    StepRun,
)
from vgd_kernel.services.run_record import APPENDS_VARIABLE, DATASETS_VARIABLE, FOLDER_VARIABLE
from vgd_kernel.system.paths import relative_path
from vgd_kernel.toolkit.runtime.append_log import WARNINGS, add_warning
from vgd_kernel.toolkit.runtime.dataset_recording import DatasetLog
from vgd_kernel.toolkit.runtime.datasets import DATASETS
from vgd_kernel.toolkit.security.guard import NO_GUARD, Guard
from vgd_kernel.toolkit.security.redaction import redact


class Notebooks:
    """The `NotebookRunner` of the platform, for the loops of any thread."""

    def __init__(self, runner: JobRunner, at_once: int, environment: Mapping[str, str]) -> None:
        """Run ``at_once`` notebooks at a time on each event loop; 0 means one per core.

        If ``environment`` shows that this process runs a job, the notebooks belong to that run.
        """
        self._runner, self._environment = runner, environment
        self._at_once = at_once or os.cpu_count() or 1
        self._job = Path(environment[FOLDER_VARIABLE]) if FOLDER_VARIABLE in environment else None
        self._due_time = environment.get(DUE_TIME_VARIABLE, "")
        self._due_parameter = environment.get(DUE_PARAMETER_VARIABLE, "")
        self._slots: WeakKeyDictionary[asyncio.AbstractEventLoop, asyncio.Semaphore]
        self._slots = WeakKeyDictionary()
        self._repeated: dict[Path, str] = {}  # the flow run that was last warned of each
        self._written: dict[Path, tuple[NotebookCache, Use, list[str]]] = {}  # by a job's steps

    async def run(
        self,
        notebook: Path,
        parameters: Mapping[str, Any],
        *,
        offered: Mapping[str, Any] | None = None,
        output: Path | None = None,
        inputs: Sequence[str] = (),
        since: float | None = None,
        progress: Callable[[str], None] | None = None,
        guard: Guard = NO_GUARD,
        step: StepRun | None = None,
    ) -> NotebookResult:
        notebook = await asyncio.to_thread(notebook.absolute)
        report = progress or _ignore
        runs = Path(guard.output_folder or notebook.parent)
        if guard.is_active:
            await asyncio.to_thread(_check, guard, notebook, inputs, output, runs)
        values, warnings, unset, ignored = await asyncio.to_thread(
            self._values, notebook, parameters, offered or {}
        )
        cache = NotebookCache(runs)
        step = step or StepRun()
        step = replace(step, warn=partial(self._warn, step.warn))
        used = values.keys() - parameters.keys()
        warnings += (text for name, text in step.ambiguous.items() if name in used)
        warnings += (
            f"{notebook.name} uses its default for {name}, not the flow's variable of that name. "
            f"To pass the variable, set the parameter to ${{{name}}}."
            for name in filter(step.is_variable, unset)
        )
        warning = "check parameters in Messages" if warnings else ""
        if ignored:
            warning = "inputs ignored: no parameters tag"
            warnings.append(untagged_warning(notebook, ignored))
        if warnings:
            step.warn(" ".join(warnings))
        key = await asyncio.to_thread(
            key_of, notebook, values, inputs, self._due_time, step.lineage
        )
        use = await asyncio.to_thread(
            cache.use,
            notebook,
            key,
            step.flow_run,
            step.continued_s,
            self._job is not None,
            step.item_count,
        )
        before = await asyncio.to_thread(_reusable, cache, use, key, step, since, guard)
        if before is not None and (names := masked_names(before.results)):
            step.warn(f"{notebook.name} runs again: its result {names[0]!r} contains a secret.")
            await asyncio.to_thread(cache.forget, key)
            before = None
        if (result := before) is not None:
            step.warn(reuse_warning(notebook.name, result.begun, is_memoized=step.is_memoized))
            await asyncio.to_thread(self._record_again, result.output.parent / DATASETS)
        else:
            if use.follows_attempt and self._repeated.get(notebook) != step.flow_run:
                self._repeated[notebook] = step.flow_run
                step.warn(repeat_warning(notebook.name))
            result = await self._execute(notebook, values, report, guard, runs, step)
            result = await asyncio.to_thread(with_files, result, notebook, inputs, guard)
            if self._job is not None and (names := await asyncio.to_thread(result.written_files)):
                self._written[notebook] = cache, use, names
            await self._warn_of_shared_files(step)
        await asyncio.to_thread(cache.keep, key, result)
        if output is not None:
            await asyncio.to_thread(_copy, result.output, output)
        if self._job is not None:
            for name, value in result.results.items():
                add_result(self._job, name, value)
        return NotebookResult(
            output or result.output,
            result.results,
            result.duration_s,
            before is not None,
            result.id,
            warning,
        )

    def _record_again(self, record: Path) -> None:
        """Add the datasets of a reused step to the job's run, with the times of their accesses."""
        with suppress(OSError):  # it had none
            log = DatasetLog.listed_in(self._environment.get(DATASETS_VARIABLE) or "[]")
            log.store(record.read_bytes())

    async def _warn_of_shared_files(self, step: StepRun) -> None:
        """Warn of the files of this job's steps that a concurrent run may have overwritten."""
        for notebook, (cache, use, names) in list(self._written.items()):
            latest_run, _ = await asyncio.to_thread(cache.latest, notebook)
            is_shared = use.overlaps or latest_run not in ("", step.flow_run)
            if is_shared and self._written.pop(notebook, None) is not None:
                step.warn(
                    f"Another run used {notebook.name} at the same time, and may have overwritten "
                    f"{', '.join(names[:3])}. Use vgd.output(NAME) to give each run its own file."
                )

    def _warn(self, show: Callable[[str], None], text: str) -> None:
        show(text)
        if self._job is not None:
            add_warning(self._job, redact(text))

    def _values(
        self, notebook: Path, explicit: Mapping[str, Any], offered: Mapping[str, Any]
    ) -> tuple[dict[str, Any], list[str], list[str], list[str]]:
        """Return a notebook's parameters, warnings, and the unset and the ignored names.

        A value is explicit, else offered, else the due time. Unset parameters keep their defaults.
        An offered value is ignored if the notebook sets that name in a cell without the tag.

        Raises:
            TargetError: It cannot be read.
            ParameterError: A value is of another type, or an explicit one would be overwritten.
        """
        known = notebook_parameters(data := read_notebook(notebook))
        if known is None:
            return {**offered, **explicit}, [], [], []
        values = {name: value for name, value in offered.items() if name in known} | dict(explicit)
        due = known.get(self._due_parameter)
        if due is not None and due.kind not in NOT_FOR_TIMES:
            values.setdefault(due.name, due_value(due, self._due_time))
        typed = in_types(known, values, of=f"the notebook {notebook.name}", more=True)
        refuse_overwritten(notebook, explicit.keys() - known.keys())
        warnings = [
            *undeclared(notebook, explicit),
            *type_warnings(known, values, self._due_parameter),
        ]
        constants = [] if known else untagged(data)
        ignored = [name for name in constants if name in offered and name not in explicit]
        return typed, warnings, [name for name in known if name not in values], ignored

    async def _execute(
        self,
        notebook: Path,
        values: Mapping[str, Any],
        report: Callable[[str], None],
        guard: Guard,
        runs: Path,
        step: StepRun,
    ) -> CachedRun:
        slots = self._slots.setdefault(asyncio.get_running_loop(), asyncio.Semaphore(self._at_once))
        if slots.locked():
            report("queued")
        async with slots:
            report("starting")
            begun, trace = time.time(), current_trace()
            traced: dict[str, Any] = (
                {"traceparent": trace.headers()["traceparent"]} if trace else {}
            )
            if isinstance(guard, PolicyGuard) and guard.is_active:
                rules = await asyncio.to_thread(rules_for, guard, self._environment)
                rules["variables"][NOTEBOOK_VARIABLE] = str(notebook)  # for its canvas changes
                rules["variables"][SECRETS_VARIABLE] = "null"  # it cannot have any
                rules["variables"][DATASETS_VARIABLE] = "[]"  # it sends them to its client
                traced["sandbox"] = rules
            series = {SERIES: step.flow_run} if step.item_count > 1 else {}
            own = runs / notebook.name
            folder = step_folder(self._job, notebook) if self._job else new_folder(own)
            try:
                outcome = await self._runner.run(
                    notebook,
                    values,
                    run=secrets.token_hex(8),
                    folder=folder,
                    progress=lambda progress: report(_shown(progress)),
                    variables={APPENDS_VARIABLE: str(step.nested_log or ""), **series},
                    **traced,
                )
            except TargetError as error:
                raise await asyncio.to_thread(_with_copy, error, notebook, folder) from None
            finally:
                log = folder / LOG  # those who may only view a job cannot open its steps' files
                if self._job and log.is_file() and not log.is_symlink():
                    sys.stderr.write(f"=== {notebook.name}\n{log.read_text('utf-8', 'replace')}")
                file = (step.nested_log or folder / WARNINGS).with_name(WARNINGS)
                if file.is_file():
                    step.warn(" ".join(file.read_text("utf-8").splitlines()))
                    file.unlink()
            assert outcome.output is not None, "a notebook leaves its executed copy"
            return CachedRun(
                outcome.output, outcome.results | outcome.unmasked, begun, time.time() - begun
            )


def _reusable(
    cache: NotebookCache, use: Use, key: str, step: StepRun, since: float | None, guard: Guard
) -> CachedRun | None:
    """Return a cached run that can be reused; otherwise remove the cache entry."""
    is_valid = (step.is_memoized or not use.is_superseded) and (
        step.may_repeat or not use.is_repeated
    )
    run = cache.find(key, since) if since is not None and is_valid else None
    paths = [run.output, *map(Path, run.files)] if run else []  # a sandboxed notebook can set them
    if run is None or not all(map(guard.allows_path, paths)) or run.changed_file():
        cache.forget(key)
        return None
    return run


def _with_copy(error: TargetError, notebook: Path, folder: Path) -> TargetError:
    """Return the error of a run with the path of its executed copy, if it has left one."""
    copy = folder / executed_name(notebook)
    if not copy.is_file():
        return error
    path = relative_path(copy, notebook.parent)
    text = str(error).replace(f"executed copy {copy.name}", f"executed copy {path}")
    return NotebookError(text, output=copy, **failure_of(error))


def _check(
    guard: Guard, notebook: Path, inputs: Sequence[str], output: Path | None, runs: Path
) -> None:
    """Ask the guard about the files that the platform opens for a notebook."""
    for path in (notebook, *(notebook.parent / name for name in inputs)):
        guard.check_path(path)
    for path in filter(None, (runs / RUNS, output)):
        guard.check_path(path, write=True)


def _ignore(text: str) -> None:
    """Discard a progress message."""


def _shown(progress: Progress) -> str:
    """Return ``cell 3 of 12: FIRST LINE`` for the process's ``cell 3: FIRST LINE``."""
    cell, colon, line = progress.text.partition(":")
    return f"{cell} of {progress.of}{colon}{line}"


def _copy(source: Path, target: Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, target)
