"""Finds and opens the recorded history of a job's run, and retries a run from its failed nodes."""

import asyncio
import contextlib
import os
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.decisions import overwrite_warning
from vgd_kernel.features.jobs.histories import histories_of
from vgd_kernel.features.jobs.model import ENDED, Job, JobRun
from vgd_kernel.features.jobs.run_history.items import stored_items
from vgd_kernel.features.jobs.run_history.retry import Retry, RetryError
from vgd_kernel.features.jobs.run_history.stored import INDEX, StoredRun
from vgd_kernel.features.jobs.run_history.values import HistoryError
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.toolkit.runtime.items import chosen_items

Json = dict[str, Any]

CACHED_S = 120.0
"""How long the last opened run stays in memory; a data grid requests it repeatedly."""

LATEST = "latest"
"""Stands for the last flow of a run that failed, or else for its pandas steps or its last flow."""


class JobHistories:
    def __init__(self, schedule: Schedule, root: Path, secrets: SecretStore) -> None:
        self._schedule, self._root, self._secrets = schedule, root, secrets
        self._cached: dict[tuple[Path, int], StoredRun] = {}
        self._expiry: asyncio.TimerHandle | None = None
        self._retrying = asyncio.Lock()

    async def entries(self, job: str, run_id: str) -> Json:
        """Return the ``entries`` of a run, oldest first, and the ``reason`` if it has none."""
        run = await self._schedule.run(job, run_id)
        entries = await asyncio.to_thread(self._summaries, run)
        return {"entries": entries, "reason": "" if entries else await self._why_no_history(run)}

    def _summaries(self, run: JobRun) -> list[Json]:
        entries = []
        for id, folder in histories_of(self._root, run.folder).items():
            with contextlib.suppress(HistoryError, LookupError, TypeError):  # it is damaged
                entries.append({"id": id, **_with_state(StoredRun.open(folder), run).summary()})
        return entries

    async def _why_no_history(self, run: JobRun) -> str:
        if run.state not in ENDED or not run.folder:
            return "This run has not started a flow."
        is_notebook = (await self._schedule.get(run.job)).target.endswith(".ipynb")
        first = "The notebook ran no flow" if is_notebook else "The flow did not start"
        return f"This run has no node history. {first}, or the history is disabled or has expired."

    async def _folder(self, run: JobRun, entry: str) -> tuple[str, Path]:
        folders = await asyncio.to_thread(histories_of, self._root, run.folder)
        if entry == LATEST and folders:
            entry = await asyncio.to_thread(_latest, folders)
        if entry not in folders:
            known = f"This run has no flow {entry[:60]!r}. It has: {', '.join(folders)}."
            raise HistoryError(known if folders else await self._why_no_history(run))
        return entry, folders[entry]

    async def open(self, job: str, run_id: str, entry: str = LATEST) -> tuple[str, StoredRun]:
        """Return the id and the content of one stored flow of a run.

        Raises:
            VgdError: There is no such job, run or flow, or its history is damaged.
        """
        run = await self._schedule.run(job, run_id)
        entry, folder = await self._folder(run, entry)
        stored = await asyncio.to_thread(self._read, folder, run)
        if self._expiry is not None:
            self._expiry.cancel()
        self._expiry = asyncio.get_running_loop().call_later(CACHED_S, self._cached.clear)
        return entry, stored

    def _read(self, folder: Path, run: JobRun) -> StoredRun:
        try:
            key = folder, (folder / INDEX).stat().st_mtime_ns
        except OSError:
            raise HistoryError("The flow was stopped before its history was written.") from None
        stored = self._cached.get(key) or StoredRun.open(folder)
        self._cached.clear()
        if run.state in ENDED:
            self._cached[key] = stored
        return _with_state(stored, run)

    async def source(
        self, job_id: str, run_id: str, entry: str, stored: StoredRun
    ) -> tuple[str, FlowDocument]:
        """Return the path and the content of the flow as it is now.

        A flow that a notebook builds has no file: its path is empty, and it is returned as it ran.
        """
        job, run = await self._schedule.get(job_id), await self._schedule.run(job_id, run_id)
        file = self._root / job.target
        if not stored.index.get("is_job"):
            folder = (await self._folder(run, entry))[1].parent.parent
            file = folder / str(stored.index.get("file", ""))
        return await asyncio.to_thread(read_source, self._root, file, stored)

    async def plan_retry(self, job_id: str, run_id: str, entry: str, node: str = "") -> Retry:
        """Return how a run would be continued with the flow that the job runs now.

        Raises:
            RetryError: It cannot be continued.
        """
        job, run = await self._schedule.get(job_id), await self._schedule.run(job_id, run_id)
        entry, stored = await self.open(job_id, run_id, entry)
        if not stored.index.get("is_job"):
            ran = "these steps" if stored.is_pandas else "this flow"
            raise RetryError(
                f"A notebook ran {ran}, and cells cannot be resumed. Run the job again."
            )
        if run.state not in ("failed", "cancelled"):
            state = "has succeeded" if run.state in ENDED else "has not ended"
            raise RetryError(f"Only a failed or canceled run can be retried; this one {state}.")
        runs = await self._schedule.runs(job_id)
        for other in runs:
            if other.retry_of == run_id and await self._is_effective_retry(other):
                state = other.state if other.state in ENDED else f"is {other.state}"
                raise RetryError(
                    f"This run was already retried, and the retry {other.id} {state}. Retrying it "
                    "twice would repeat work. Open that run instead."
                )
        if entry != (await self._folder(run, LATEST))[0]:
            raise RetryError("This is an earlier attempt of the run. Open its last attempt.")
        if node and stored.find(node) not in stored.broken():
            names = ", ".join(f'"{stored.nodes[id]["name"]}"' for id in stored.broken()) or "none"
            raise RetryError(
                f"A retry starts at a node that failed. In this run, that is: {names}."
            )
        retry = await asyncio.to_thread(self._plan, job, stored)
        if warning := overwrite_warning(run, runs):
            retry.plan.note += f" {warning}"
        return retry

    async def items(self, job_id: str, run_id: str) -> dict[str, list[Json]]:
        """Return the finished items of a run's loops, by the ID of each *for each* node."""
        run = await self._schedule.run(job_id, run_id)
        return await asyncio.to_thread(stored_items, self._root / run.folder) if run.folder else {}

    async def repeat_items(
        self, job_id: str, run_id: str, numbers: list[int], node: str, *, cause: str
    ) -> Json:
        """Queue a run that resumes another one, and runs chosen items of a loop again.

        Raises:
            FlowError: The run has not ended, or has no such items.
        """
        if (await self._schedule.run(job_id, run_id)).state not in ENDED:
            raise RetryError("The run has not ended. Wait for it, or cancel it.")
        if not (loops := await self.items(job_id, run_id)):
            raise RetryError("The run has no items of a loop, or its history has expired.")
        ids = [(await self.open(job_id, run_id))[1].find(node)] if node else list(loops)
        if len(ids) != 1 or ids[0] not in loops:
            raise RetryError(f"Name one of these loops: {', '.join(loops)}.")
        chosen = chosen_items(ids[0], numbers, loops[ids[0]][-1]["number"] + 1)
        items = {chosen.loop: list(chosen.numbers)}
        queued = await self._schedule.run_now(job_id, cause=cause, resumes=run_id, items=items)
        return queued.model_dump(mode="json")

    async def _is_effective_retry(self, retry: JobRun) -> bool:
        """Return whether a retry has delivered messages or will; a refused one has not."""
        if retry.state not in ("failed", "cancelled"):
            return True
        entries = await asyncio.to_thread(self._summaries, retry)
        return bool(entries)

    def _plan(self, job: Job, stored: StoredRun) -> Retry:
        target = self._root / job.target
        try:
            approved = self._schedule.approvals.text_to_run(job)
            document = FlowDocument.from_json(approved or target.read_text("utf-8"))
        except (VgdError, OSError, ValueError) as error:
            raise RetryError(f"The job's flow cannot run now. {error}") from None
        retry = Retry(stored, document, installed(), target.parent, self._secrets)
        retry.silenced(document)
        if approved is not None:
            retry.plan.note += (
                f" It runs the approved revision: the changes to {job.target} are not approved yet."
            )
        return retry

    async def retry(self, job_id: str, run_id: str, node: str, *, cause: str) -> Json:
        """Queue the retry of a run, and return it with the ``note`` on what it does.

        Raises:
            RetryError: The run cannot be continued.
        """
        async with self._retrying:
            try:
                retry = await self.plan_retry(job_id, run_id, LATEST, node)
            except HistoryError as error:
                advice = f"Resume the run instead: vgd job run JOB --resume {run_id}."
                raise RetryError(f"{error} {advice}") from None
            job, run = await self._schedule.get(job_id), await self._schedule.run(job_id, run_id)
            _, folder = await self._folder(run, LATEST)
            queued = await self._schedule.retry(job, run, folder, cause=cause)
        return {**queued.model_dump(mode="json"), "note": retry.plan.note}


def read_source(root: Path, file: Path, stored: StoredRun) -> tuple[str, FlowDocument]:
    """Return the path and the content of a flow file below a folder, or else the stored flow."""
    file = Path(os.path.normpath(file))
    with contextlib.suppress(FlowError, OSError, ValueError):
        if file.suffix == ".json" and file.resolve().is_relative_to(root):
            return file.relative_to(root).as_posix(), FlowDocument.from_json(
                file.read_text("utf-8")
            )
    return "", FlowDocument(stored.index["flow"])


def _latest(folders: dict[str, Path]) -> str:
    """Return the id of the last attempt of a job's own flow, or else that of `LATEST`."""
    if len(folders) == 1:
        return next(iter(folders))
    ranks: dict[str, tuple[bool, ...]] = dict.fromkeys(folders, ())
    for id, folder in folders.items():
        with contextlib.suppress(HistoryError, LookupError):
            stored = StoredRun.open(folder)
            is_job, has_failed = stored.index.get("is_job"), stored.index["state"] != "succeeded"
            is_preferred = has_failed or stored.is_pandas
            ranks[id] = (True,) if is_job else (False, is_preferred, bool(stored.broken()))
    return max(reversed(ranks), key=ranks.__getitem__)


def _with_state(stored: StoredRun, run: JobRun) -> StoredRun:
    """Mark a flow that is still being recorded as running, not interrupted or succeeded.

    An error that a caller has received counts as handled only if the job has not failed.
    """
    if run.state == "failed" and stored.index["state"] == "succeeded" and stored.broken():
        stored.index["state"] = "failed"
    if run.state == "running" and not stored.index.get("is_final"):
        for each in (stored.index, *stored.nodes.values()):
            if each["state"] == "interrupted" or each is stored.index:
                each["state"] = "running"
    return stored
