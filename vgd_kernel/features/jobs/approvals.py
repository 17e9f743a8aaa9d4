"""Job approvals, which stop users who may only edit files from changing what a job runs.

Where some users may edit but not schedule, each job has an approved revision: a copy of its
notebook or flow, and the digests of the other code that it uses. A run uses the copy when the file
differs, and is refused when other code does. A save by a user who may schedule is an approval,
unless it would approve another user's earlier change.

In a user's own folder a job follows its file, until a guest saves that file.
"""

import asyncio
import contextlib
import difflib
import hashlib
import json
import os
import time
from collections.abc import AsyncIterator
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.errors import ApprovalConflictError
from vgd_kernel.features.jobs.model import Job
from vgd_kernel.features.jobs.running.cache import canvas_changes, local_code
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.services.moves import Move
from vgd_kernel.services.moves.notebook_nodes import retarget
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.store import Store
from vgd_kernel.system.paths import relative_path
from vgd_kernel.system.sqlite import Database

_APPROVE = "A user with the jobs:change permission can review and approve it: vgd job approve"


@dataclass(frozen=True, slots=True)
class Approval:
    """The code that a job may run.

    Attributes:
        text: Content of its notebook or flow; empty if the file could not be read.
        uses: Digests of the other code files that it uses, by path below the server's root.
        by: Who approved it; empty if it was taken as it was.
        at: When, in seconds since the epoch.
    """

    text: str
    uses: dict[str, str]
    by: str
    at: float


class ApprovalTable:
    """Reads and writes approvals; every method is one transaction."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def get(self, job: str) -> Approval | None:
        """Return the approval of a job; None if the job follows its file."""
        rows = self._database.read("SELECT body FROM job_approval WHERE job = ?", (job,))
        return Approval(**json.loads(rows[0][0])) if rows else None

    def jobs(self) -> list[str]:
        return [job for (job,) in self._database.read("SELECT job FROM job_approval")]

    def put(self, job: str, approval: Approval | None) -> None:
        with self._database.transaction() as connection:
            connection.execute("DELETE FROM job_approval WHERE job = ?", (job,))
            if approval is not None:
                connection.execute(
                    "INSERT INTO job_approval SELECT id, ? FROM scheduled_job WHERE id = ?",
                    (json.dumps(asdict(approval)), job),
                )


class Approvals:
    """The approved revisions of a server's jobs. Methods that are not ``async`` block."""

    def __init__(
        self, store: Store, root: Path, *, has_editors: bool, secrets: SecretStore | None = None
    ) -> None:
        """Set up approvals for the server's resolved ``root`` folder.

        ``has_editors`` means that the folder is shared with users who may not schedule. ``secrets``
        stores the literal secrets of approved flows.
        """
        self._secrets = secrets
        self._table, self._jobs, self._root = store[ApprovalTable], store[JobTable], root
        self._running: list[str] = []
        self._edits = 0
        self._has_editors = has_editors
        self._saving = asyncio.Lock()
        self._compared: dict[str, tuple[list[Path], object, list[str]]] = {}

    def adopt(self) -> None:
        """Approve the current files of jobs that have no approval, as after an upgrade."""
        if self._has_editors:
            approved = set(self._table.jobs())
            for row in self._jobs.all():
                if row.job.id not in approved:
                    self.approve(row.job, "")

    def approve(self, job: Job, by: str, reviewed: str = "") -> None:
        """Let a job run its files as they are now.

        Args:
            reviewed: The ``digest`` of `review`; empty: whatever is there.

        Raises:
            ApprovalConflictError: The files have changed since that review.
        """
        current = self._current(job, by) if self._has_editors or reviewed else None
        if current and reviewed and reviewed != self._digest(job, current):
            raise ApprovalConflictError(
                f"The files of job {job.name} have changed since you reviewed them. Review them "
                "again."
            )
        if self._has_editors or self._table.get(job.id):
            self._put(job, current if self._has_editors else None)

    def review(self, job: Job) -> dict[str, Any]:
        """Return what an approval would change, as JSON."""
        approval, current = self._table.get(job.id), self._current(job, "")
        target = self._root / job.target
        texts = ((approval or current).text, current.text)
        old, new = (listing(target, text).splitlines() for text in texts)
        return {
            "files": self._differences(job, approval, current) if approval else [],
            "diff": "\n".join(difflib.unified_diff(old, new, "approved", job.target, lineterm="")),
            "digest": self._digest(job, current),
            "approved_by": approval.by if approval else "",
            "approved_at": approval.at if approval else None,
        }

    def unapproved(self) -> dict[str, list[str]]:
        """Return the changed files by job id. Panels poll it, so it reads only what was touched."""
        changes = {}
        for id in self._table.jobs():
            files, marks, changed = self._compared.get(id, ([], None, []))
            if _file_stamps(files) != marks:
                row, approval = self._jobs.get(id), self._table.get(id)
                if row is None or approval is None:
                    continue
                files = [self._root / path for path in (row.job.target, *approval.uses)]
                files += {file.parent for file in files}  # a new file may hide a module
                marks = _file_stamps(files)
                changed = self._changed(row.job, approval)
                self._compared[id] = files, marks, changed
            if changed:
                changes[id] = changed
        return changes

    def text_to_run(self, job: Job) -> str | None:
        """Return the approved content of a job's target if the file differs from it, else None.

        Raises:
            TargetError: Other code that it uses has changed, or no content was approved.
        """
        approval = self._table.get(job.id)
        if approval is None:
            return None
        target = self._root / job.target
        changed = _differing(approval.uses, self._uses(job, approval.text))
        is_same = listing(target, self._text(job)) == listing(target, approval.text)
        if changed or (not approval.text and target.exists()):
            raise TargetError(
                f"The job did not run: {', '.join(changed) or job.target} changed after its code "
                f"was approved. {_APPROVE} {job.id}"
            )
        return None if is_same or not target.exists() else approval.text

    @contextlib.asynccontextmanager
    async def running(self, job: Job) -> AsyncIterator[None]:
        """Wrap a run. Code files that the run writes are approved, unless an editor saved."""
        self._running.append(job.id)
        try:
            async with self._saving:
                edits = self._edits
                await asyncio.to_thread(self.text_to_run, job)
            try:
                yield
            finally:
                async with self._saving:
                    if edits == self._edits:
                        await asyncio.to_thread(self._accept_uses, job)
        finally:
            self._running.remove(job.id)

    def _accept_uses(self, job: Job) -> None:
        approval, row = self._table.get(job.id), self._jobs.get(job.id)
        if approval is not None and row is not None:
            self._put(row.job, replace(approval, uses=self._uses(row.job, approval.text)))

    @contextlib.asynccontextmanager
    async def saving(self, path: str, by: str, *, may_schedule: bool) -> AsyncIterator[None]:
        """Wrap the saving of a file below the server's root.

        Raises:
            ApprovalConflictError: The person may not schedule, and a run uses the file now.
        """
        if not path.endswith(CODE_SUFFIXES) or (may_schedule and not self._has_editors):
            yield
            return
        async with self._saving:
            jobs = await asyncio.to_thread(self._jobs_affected_by_save, path, may_schedule)
            if not may_schedule:
                self._edits += 1
                await asyncio.to_thread(self._pin, jobs)
                if running := [job.name for job in jobs if job.id in self._running]:
                    raise ApprovalConflictError(
                        f"{path} was not saved: job {running[0]} is running it. Save it again "
                        "when the run has finished."
                    )
            yield
            if may_schedule:
                for job in jobs:
                    await asyncio.to_thread(self.approve, job, by)

    def follow_move(self, move: Move) -> None:
        """Update the paths in approvals, after those of the jobs."""
        for id in self._table.jobs():
            row, approval = self._jobs.get(id), self._table.get(id)
            if row is not None and approval is not None:
                uses = {move.apply_below(self._root, p): mark for p, mark in approval.uses.items()}
                text = self._retargeted(row.job, approval.text, move)
                self._put(row.job, replace(approval, text=text, uses=uses))

    def _retargeted(self, job: Job, text: str, move: Move) -> str:
        target = self._root / job.target
        with contextlib.suppress(FlowSyntaxError):  # a notebook
            entries = FlowDocument.from_json(text).entries()
            folders = move.reversed().apply(target).parent, target.parent
            moved = retarget(entries, move, folders=folders, root=self._root)
            if moved != entries:
                return FlowDocument(moved).to_json()
        return text

    def _jobs_affected_by_save(self, path: str, may_schedule: bool) -> list[Job]:
        """Return the jobs that a save affects; for a user who may schedule, only unchanged ones."""
        file, jobs = Path(os.path.realpath(self._root / path.strip("/"))), []
        for job in (row.job for row in self._jobs.all()):
            target, approval = self._root / job.target, self._table.get(job.id)
            approval = approval or self._current(job, "")
            is_used = file in (self._root / used for used in approval.uses)
            if may_schedule:
                is_near = file.is_relative_to(target.parent)  # it may be a module that is new
                if (is_used or is_near) and not self._changed(job, approval):
                    jobs.append(job)
            elif is_used or file == target:
                jobs.append(job)
        return jobs

    def _pin(self, jobs: list[Job]) -> None:
        for job in jobs:
            if self._table.get(job.id) is None:
                self._put(job, self._current(job, ""))

    def _put(self, job: Job, approval: Approval | None) -> None:
        before = self._table.get(job.id)
        codes = [each and (each.text, each.uses) for each in (before, approval)]
        if codes[0] != codes[1]:
            self._table.put(job.id, approval)
        self._compared.pop(job.id, None)

    def _current(self, job: Job, by: str) -> Approval:
        text = self._text(job)
        return Approval(text, self._uses(job, text), by, time.time())

    def _text(self, job: Job) -> str:
        """Return the content of a job's target, without any literal secrets."""
        text = text_of(target := self._root / job.target)
        if self._secrets is None:
            return text
        return self._secrets.extract_from_file(text.encode(), target, f"job:{job.id}").decode()

    def _uses(self, job: Job, text: str) -> dict[str, str]:
        files = used_files(self._root / job.target, text, self._root)
        return {relative_path(f, self._root): file_digest(f) for f in files}

    def _changed(self, job: Job, approval: Approval) -> list[str]:
        return self._differences(job, approval, self._current(job, ""))

    def _differences(self, job: Job, approval: Approval, current: Approval) -> list[str]:
        return _differing(self._digests(job, approval), self._digests(job, current))

    def _digests(self, job: Job, approval: Approval) -> dict[str, str]:
        own = digest(listing(self._root / job.target, approval.text))
        return {**approval.uses, job.target: own}

    def _digest(self, job: Job, approval: Approval) -> str:
        return digest(repr(sorted(self._digests(job, approval).items())))


def _differing(old: dict[str, str], new: dict[str, str]) -> list[str]:
    return sorted({path for path, _ in old.items() ^ new.items()})


def _file_stamps(files: list[Path]) -> list[tuple[int, int] | None]:
    marks: list[tuple[int, int] | None] = []
    for file in files:
        try:
            status = file.stat()
            marks.append((status.st_ctime_ns, status.st_size))
        except OSError:
            marks.append(None)
    return marks


# The code of a job: its notebook or flow, and the local files that it uses.
#
# Outputs, formatting and data files do not count.

CODE_SUFFIXES = (".json", ".ipynb", ".py", ".R", ".sh")


def text_of(file: Path) -> str:
    """Return the content of a file; an empty string if it cannot be read."""
    try:
        return file.read_text("utf-8")
    except OSError, ValueError:
        return ""


def listing(file: Path, text: str) -> str:
    """Return only the code in a file's content, in lines that can be diffed."""
    try:
        if file.suffix == ".json":
            entries = FlowDocument.from_json(text).canonical()
            return json.dumps([*map(_without_credentials, entries)], indent=1, ensure_ascii=False)
        if file.suffix == ".ipynb":
            return "\n".join(_notebook_lines(file, json.loads(text)))
    except FlowSyntaxError, ValueError, LookupError, TypeError, AttributeError:
        pass  # it does not run, either
    return text


def _without_credentials(entry: dict[str, Any]) -> dict[str, Any]:
    return (
        {**entry, "credentials": sorted(entry["credentials"])} if "credentials" in entry else entry
    )


def _notebook_lines(file: Path, notebook: dict[str, Any]) -> list[str]:
    notebook.setdefault("metadata", {})
    lines = [f"# kernel: {notebook['metadata'].get('kernelspec', {}).get('name', '')}"]
    for cell in notebook["cells"]:
        tags = cell.get("metadata", {}).get("tags", ())
        lines += [" ".join(("# %%", cell["cell_type"], *tags)), "".join(cell["source"])]
    if changes := canvas_changes(file, notebook):
        lines += ["# %% canvas", json.dumps(changes, indent=1, ensure_ascii=False)]
    return lines


def digest(text: str) -> str:
    """Return the SHA-256 of a text."""
    return hashlib.sha256(text.encode(errors="backslashreplace")).hexdigest()


def file_digest(file: Path) -> str:
    try:
        return digest(listing(file, file.read_bytes().decode(errors="backslashreplace")))
    except OSError:
        return ""


def used_files(target: Path, text: str, root: Path) -> set[Path]:
    """Return the modules, scripts, flows and notebooks that a target's ``text`` seems to use."""
    files, pending = {target}, [(target, text)]
    while pending:
        file, content = pending.pop()
        if not file.parent.is_dir():
            continue
        named = {file.parent / name for name in local_code(file, [listing(file, content)])}
        steps: set[Path] = set()
        if file.suffix == ".json":
            for step in _steps(content):
                steps |= {Path(os.path.normpath(folder / step)) for folder in (file.parent, root)}
        for other in (named | steps) - files:
            files.add(other)
            # `local_code` follows modules itself, but a step may be a Jupytext script
            if other in steps or other.suffix in (".json", ".ipynb"):
                pending.append((other, text_of(other)))
    return {file for file in files - {target} if os.path.isfile(file)}  # noqa: PTH113


def _steps(text: str) -> list[str]:
    try:
        entries = FlowDocument.from_json(text)
    except FlowSyntaxError:
        return []
    return [str(entry.get("notebook")) for entry in entries if entry["type"] == "notebook"]
