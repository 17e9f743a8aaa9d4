"""The record of what a run has appended to files, so that its next attempt does not repeat it."""

from __future__ import annotations

import contextlib
import json
import time
from collections.abc import Iterable
from dataclasses import asdict, dataclass, field
from pathlib import Path


@dataclass(frozen=True, slots=True)
class Write:
    """One change of a file by a node.

    Attributes:
        node: The node's ID.
        file: The absolute path or the URL.
        part: The sheet or table, if the file has several and only one has changed.
        rows: The hash of the appended rows; empty if the earlier rows of the part are gone.
        before: Describes the file before the change.
        after: Describes the file after the change.
        time_s: When it happened, in epoch time.
    """

    node: str
    file: str
    part: str
    rows: str
    before: str
    after: str
    time_s: float = field(default_factory=time.time)


class AppendLog:
    """The service that holds the writes of all attempts of one run.

    Attributes:
        writes: All of them, oldest first.
        unmatched: The appends of earlier attempts that this attempt has not reached yet.
        is_job: Every message belongs to the run, since no user can send others.
    """

    def __init__(self, writes: list[Write], *, is_repeat: bool, file: Path | None = None) -> None:
        """Add to ``writes``, and in a job also to ``file``."""
        self.writes, self._file, self.is_job = writes, file, file is not None
        self.unmatched: list[Write] = []
        for write in writes if is_repeat else ():
            if write.rows:
                self.unmatched.append(write)
            else:
                self._forget(write)

    def add(self, write: Write) -> None:
        """Record a write of this attempt."""
        self.writes.append(write)
        if not write.rows:
            self._forget(write)
        if self._file is not None:
            with self._file.open("a", encoding="utf-8", newline="\n") as file:
                file.write(json.dumps(asdict(write)) + "\n")

    def _forget(self, write: Write) -> None:
        self.unmatched = [
            each
            for each in self.unmatched
            if each.file != write.file or write.part not in ("", each.part)
        ]


def read_writes(files: Iterable[Path]) -> list[Write]:
    """Return the writes in those of the files that exist, oldest first."""
    writes = []
    for file in files:
        for line in file.read_bytes().splitlines() if file.is_file() else ():
            with contextlib.suppress(ValueError):  # a killed process has cut it off
                writes.append(Write(**json.loads(line)))
    return sorted(writes, key=lambda write: write.time_s)
