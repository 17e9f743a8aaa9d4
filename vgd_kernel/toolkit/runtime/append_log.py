"""Records a run's file appends and other side effects, so that a retry skips or reports them.

`run_appends` tells the scheduler what a run has appended to, and whether it is safe to repeat. The
module also stores the warnings of a job's run, such as that an effect was repeated.
"""

from __future__ import annotations

import contextlib
import json
import time
from collections import Counter
from collections.abc import Callable, Container, Iterable, Iterator
from dataclasses import asdict, field, replace
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.redaction import redact

if TYPE_CHECKING:
    from vgd_kernel.toolkit.runtime.dataset_recording import DatasetRecorder

WARNINGS = "warnings.txt"
"""The file, beside a job's log of appends, with a line for each warning of the run."""

MAX_ROW_WARNINGS = 3
"""The number of a node's warnings about failed rows that a job's run shows."""


@dataclass(frozen=True, slots=True)
class Write:
    """One change of a file by a node.

    Attributes:
        file: The absolute path or the URL.
        part: The sheet or table, if the file has several and only one has changed.
        rows: The hash of the appended rows; empty if the earlier rows of the part are gone.
        before: Describes the file before the change.
        after: Describes the file after the change.
        time_s: When it happened, in epoch time.
        is_nested: A flow inside a notebook made it.
        item: The key of the loop's item that made it, if any.
    """

    node: str
    file: str
    part: str
    rows: str
    before: str
    after: str
    time_s: float = field(default_factory=time.time)
    is_nested: bool = False
    item: str = ""


UNKNOWN = Write("", "", "", "", "", "", 0.0)
"""Stands for the writes of an attempt whose record is lost."""

_WITHDRAWN = "withdrawn"
"""In place of the hash of an entry that was made before a write, which then changed nothing."""

_APPEND = "append:"
"""Followed by a step's name, it is the ``file`` of the entries that `run_appends` returns."""


@dataclass(frozen=True, slots=True)
class Append:
    """A table or file to which a step has added rows, or was adding them when it was killed.

    Attributes:
        step: The name of the node or notebook, as in the run's datasets.
        is_guarded: A later attempt of the run does not add these rows again.
        is_doubled: The step has added rows that an earlier attempt may have added too.
    """

    step: str
    target: str
    is_guarded: bool
    is_doubled: bool


class AppendLog:
    """The service that holds the writes of all attempts of one run.

    Attributes:
        writes: All of them, oldest first.
        unmatched: The appends of earlier attempts that this attempt has not reached yet.
        parts: The file and part of each of them.
        latest: This attempt's last write for each node, file and part.
        is_incomplete: The record of an earlier attempt is lost.
        is_job: Every message belongs to the run, since no user can send others.
        is_strict: Rows that may repeat earlier ones fail the node, rather than cause a warning.
        is_nested: It is used by a flow inside a notebook.
    """

    def __init__(self, writes: list[Write], *, is_repeat: bool, file: Path | None = None) -> None:
        """Add to ``writes``, and in a job also to ``file``."""
        self.writes, self._file, self.is_job = writes, file, file is not None
        self.is_strict, self.is_nested = True, False
        self.parts = {(write.file, write.part) for write in writes}
        self.latest: dict[tuple[str, str, str], Write] = {}
        self.is_incomplete = UNKNOWN in writes
        self.unmatched: list[Write] = []
        self.noted: set[str] = set()  # the nodes that have called `warn_of_repeat`
        self.row_warnings: Counter[str] = Counter()  # the calls of `warn_of_failed_rows` by node
        self._notes: dict[tuple[str, str, str], Write] = {}
        self._note_users: Counter[tuple[str, str, str]] = Counter()
        if is_repeat:
            for write in writes:
                if write.rows:
                    self.unmatched.append(write)
                else:
                    self._forget(write)

    @classmethod
    def of_job(cls, file: Path, *, is_strict: bool, is_nested: bool = False) -> AppendLog:
        """Return the log of the last attempt in a file, in which a blank line begins each."""
        log, reached = cls(read_writes([file]), is_repeat=True, file=file), last_attempt(file)
        log.unmatched = [write for write in log.unmatched if write not in reached]
        log.latest = {(write.node, write.file, write.part): write for write in reached}
        log.is_strict, log.is_nested = is_strict, is_nested
        return log

    def add(self, write: Write) -> None:
        self.writes.append(write)
        self.parts.add((write.file, write.part))
        self.latest[write.node, write.file, write.part] = write
        if not write.rows:
            self._forget(write)
        if self._file is not None:
            store(self._file, [write])

    def reach(self, write: Write) -> None:
        """Record that an earlier attempt's write counts as one of this attempt."""
        if write in self.unmatched:
            self.unmatched.remove(write)
            if self._file is not None:
                store(self._file, [write])

    def reach_items(self, keys: Container[str]) -> None:
        """Do the same for all writes of the items of a loop that do not run again."""
        reached = [write for write in self.unmatched if write.item in keys]
        self.unmatched = [write for write in self.unmatched if write.item not in keys]
        if self._file is not None and reached:
            store(self._file, reached)

    def announce(self, write: Write) -> None:
        """Record a write before it begins, only for the later attempts of a job's run."""
        if self._file is not None:
            store(self._file, [write])

    def withdraw(self, write: Write) -> None:
        """Hide an entry that was made in advance from later attempts."""
        self.announce(replace(write, rows=_WITHDRAWN))

    def begin_append(
        self, step: str, target: str, *, is_guarded: bool, is_doubled: bool = False
    ) -> Callable[[], None]:
        """Record an `Append` before it begins; return what to call if it adds no rows."""
        guard, doubt = "guarded" if is_guarded else "unguarded", "doubled" if is_doubled else ""
        key = step, target, guard + doubt
        if key not in self._notes and self.is_job:  # a stream needs only one entry
            note = Write("", _APPEND + step, target, guard, guard, doubt, is_nested=self.is_nested)
            self.announce(self._notes.setdefault(key, note))
        self._note_users[key] += 1

        def withdraw() -> None:
            self._note_users[key] -= 1
            if not self._note_users[key] and key in self._notes:
                self.withdraw(self._notes.pop(key))

        return withdraw

    @contextlib.contextmanager
    def appending(self, step: str, target: str) -> Iterator[None]:
        """Record an append that no later attempt can skip, and that an exception rolls back."""
        is_doubled = self.is_incomplete or self.has_appended(step, target)
        withdraw = self.begin_append(step, target, is_guarded=False, is_doubled=is_doubled)
        try:
            yield
        except Exception:
            withdraw()
            raise

    def has_appended(self, step: str, target: str) -> bool:
        """Return whether an earlier attempt has made an append that this one repeats."""
        return any((each.file, each.part) == (_APPEND + step, target) for each in self.unmatched)

    def add_warning(self, text: str) -> None:
        """Add a warning to the record of a job's run."""
        if self._file is not None:
            add_warning(self._file.parent, text)

    def _forget(self, write: Write) -> None:
        self.unmatched = [
            each
            for each in self.unmatched
            if each.file != write.file or write.part not in ("", each.part)
        ]


def job_log(ctx: Context) -> AppendLog | None:
    """Return the log of the job's run that a node belongs to, if any."""
    with contextlib.suppress(PlatformError, KeyError):  # the run has no log
        if (log := ctx.service(AppendLog)).is_job:
            return log
    return None


def event_test(ctx: Context) -> Callable[[Message], bool]:
    """Return a test of whether a node's message is from a listener, and so new in each attempt."""
    own = platform(ctx)

    @cache
    def follows_listener() -> bool:
        sources = (node.config for node in own.upstream().values() if not node.senders)
        return any(source and source.listens_or_repeats() for source in sources)

    return lambda msg: follows_listener() and msg.get("_msgid") != own.run_id[:16]


def run_appends(file: Path) -> list[Append]:
    """Return the appends in a run's log, with those of the runs that it continues. It blocks."""
    notes: dict[tuple[str, str], list[Write]] = {}
    for write in read_writes([file]):
        if write.file.startswith(_APPEND):
            notes.setdefault((write.file.removeprefix(_APPEND), write.part), []).append(write)
    return [
        Append(*key, all(x.rows == "guarded" for x in each), any(x.after for x in each))
        for key, each in notes.items()
    ]


def add_warning(folder: Path, text: str) -> None:
    with (folder / WARNINGS).open("ab") as file:
        file.write(f"{text}\n".encode())


def joined_warnings(lines: str) -> str:
    """Join warning lines into one, keeping only the last occurrence of each."""
    return " ".join(reversed(dict.fromkeys(reversed(lines.splitlines()))))


def warn_of_repeat(ctx: Context, effect: str) -> None:
    """Record a node's lasting effect in a job; warn if an earlier attempt had one too."""
    if (log := job_log(ctx)) and ctx.id not in log.noted:
        log.noted.add(ctx.id)
        if log.is_incomplete or any(write.node == ctx.id for write in log.unmatched):
            log.add_warning(text := f"An earlier attempt may have {effect}.")
            ctx.log(text, level="warn")
        log.add(Write(ctx.id, f"node:{ctx.id}", "", "unknown", "", "", is_nested=log.is_nested))


class DatasetRecorders(Protocol):
    """The service with which a job's run records its datasets; see `dataset_recording`."""

    def recorder(self, ctx: Context) -> DatasetRecorder:
        """Return the recorder of a node."""


def recorder_of(ctx: Context) -> DatasetRecorder | None:
    """Return what records a node's datasets; None outside of a job's run."""
    try:
        return ctx.service(DatasetRecorders).recorder(ctx)  # type: ignore[type-abstract]  # by protocol
    except PlatformError, KeyError:
        return None


def warn_of_failed_rows(ctx: Context, msg: Message, text: str) -> None:
    """Log that rows of a table have failed. A job's run, which still succeeds, gets the warning."""
    ctx.log(text, level="warn", msg=msg)
    with contextlib.suppress(PlatformError, KeyError):  # the run has no log
        log = ctx.service(AppendLog)
        log.row_warnings[ctx.id] += 1
        if log.row_warnings[ctx.id] <= MAX_ROW_WARNINGS:
            log.add_warning(redact(text))
        elif log.row_warnings[ctx.id] == MAX_ROW_WARNINGS + 1:
            log.add_warning(f'The log has more warnings of "{ctx.name or ctx.id}".')


def store(file: Path, writes: Iterable[Write | None]) -> None:
    """Append writes to a file; a None item marks a new attempt, even after a truncated line."""
    with file.open("a", encoding="utf-8", newline="\n") as stream:
        stream.writelines(json.dumps(asdict(each)) + "\n" if each else "\n\n" for each in writes)


def read_writes(files: Iterable[Path]) -> list[Write]:
    """Return the writes in those of the files that exist, oldest first."""
    return _parse(b"\n".join(file.read_bytes() for file in files if file.is_file()))


def last_attempt(file: Path) -> list[Write]:
    """Return the writes that the last attempt in a file has made or reached."""
    return _parse(file.read_bytes().rpartition(b"\n\n")[2]) if file.is_file() else []


def _parse(lines: bytes) -> list[Write]:
    writes = []
    for line in dict.fromkeys(lines.splitlines()):  # each attempt lists those that it has reached
        with contextlib.suppress(ValueError):  # it is blank, or a killed process has cut it off
            writes.append(Write(**json.loads(line)))
    if withdrawn := {write for write in writes if write.rows == _WITHDRAWN}:
        writes = [write for write in writes if replace(write, rows=_WITHDRAWN) not in withdrawn]
    return sorted(writes, key=lambda write: write.time_s)
