"""Lists state folders, summarizes their contents and rates how well they match a folder."""

import json
import sqlite3
from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import IntEnum
from pathlib import Path

from vgd_kernel.services.run_record import read_record
from vgd_kernel.services.states.origin import Origin, folder_among, read_origin
from vgd_kernel.system.sqlite import opened

DATABASE = "vgd.sqlite"


class StateMatch(IntEnum):
    """How well a state folder matches a folder; `NAMESAKE` and above count as certain."""

    USED = 0
    """It belongs to another folder that still exists."""
    FREE = 1
    """Its folder is gone or unknown, and little suggests that it is this one."""
    NAMESAKE = 2
    """Its folder is gone; this one has the same name and most of its files."""
    SAME = 3
    """Its folder is gone; this one has its inode and most of its files, or runs of its jobs."""
    OWN = 4
    """It records this folder as its origin."""


@dataclass(frozen=True, slots=True)
class StateSummary:
    """A summary of a state folder that has jobs or deployments.

    Attributes:
        origin: The folder that it belongs to.
        targets: The files that its jobs run, relative to its folder.
        runs: The relative folders of its latest job runs, whose names are globally unique.
    """

    path: Path
    origin: Origin
    jobs: int
    deployments: int
    targets: frozenset[str]
    runs: tuple[str, ...]

    def __str__(self) -> str:
        jobs = "job" if self.jobs == 1 else "jobs"
        deployments = "deployment" if self.deployments == 1 else "deployments"
        return f"{self.jobs} {jobs} and {self.deployments} {deployments}"

    def match_folder(self, folder: Path) -> StateMatch:
        """Rate how well it matches a folder, given as a resolved path."""
        if self.origin.set_aside:
            return StateMatch.FREE
        if self.origin.path == str(folder):
            return StateMatch.OWN
        if self.is_used():
            return StateMatch.USED
        if not self.origin.path:  # its folder may still exist
            return StateMatch.FREE
        marks = {*self.targets, *self.origin.names}
        present = sum((folder / mark).exists() for mark in marks)
        if any((folder / run).exists() for run in self.runs):
            return StateMatch.SAME
        if 2 * present <= len(marks):  # an inode alone may have been reused
            return StateMatch.FREE
        if self.origin.is_object(folder):
            return StateMatch.SAME
        is_namesake = Path(self.origin.path).name == folder.name
        return StateMatch.NAMESAKE if is_namesake else StateMatch.FREE

    def resembles(self, folder: Path) -> bool:
        return any((folder / mark).exists() for mark in (*self.targets, *self.runs))

    def is_used(self) -> bool:
        """Return whether its folder still exists and has no other state.

        A folder that was recreated at the same path has none of its files. If the home directory
        was copied too, the folder already has the original of this state.
        """
        before = Path(self.origin.path)
        if not self.origin.path or self.origin.set_aside or not before.is_dir():
            return False
        marks = (*self.targets, *self.origin.names)
        is_another = bool(self.origin.inode) and not self.origin.is_object(before)
        if is_another and marks and not any((before / mark).exists() for mark in marks):
            return False
        return not any(self._others(before))

    def _others(self, folder: Path) -> Iterator[Path]:
        """Yield states at the same relative path under the folder's ancestors."""
        parts = self.path.parts
        for above in folder.parents:
            for length in range(3, len(parts)):  # visualgriddev/servers/NAME and more
                other = above.joinpath(*parts[-length:])
                if (other / DATABASE).exists() and not other.samefile(self.path):
                    yield other


def survey(states: Path, folder: Path, files: tuple[str, ...] = ()) -> list[StateSummary]:
    """Return the non-empty state folders in ``states``, sorted by name.

    For states without a recorded origin, run records in ``folder`` and the known paths in ``files``
    are used to recover it from the hash.
    """
    paths = sorted(each.parent for each in states.glob(f"*/{DATABASE}"))
    read = (_read(path, folder, files) for path in paths)
    return [state for state in read if state is not None]


def read_state(path: Path) -> StateSummary | None:
    """Summarize a state folder; None if it is empty or unreadable."""
    try:
        with opened(path / DATABASE, access="rw") as connection:
            jobs = connection.execute("SELECT body FROM scheduled_job").fetchall()
            (deployments,) = connection.execute("SELECT count(*) FROM deployment").fetchone()
            runs = connection.execute(
                "SELECT json_extract(body, '$.folder') FROM scheduled_run "
                "ORDER BY scheduled DESC LIMIT 20"
            ).fetchall()
    except sqlite3.Error:
        return None
    if not jobs and not deployments:
        return None
    targets = frozenset(str(json.loads(body)["target"]) for (body,) in jobs)
    folders = tuple(run for (run,) in runs if run)
    return StateSummary(path, read_origin(path), len(jobs), deployments, targets, folders)


def _read(path: Path, folder: Path, files: tuple[str, ...]) -> StateSummary | None:
    state = read_state(path)
    if state is None or state.origin.path or state.origin.set_aside:
        return state
    records = (read_record(folder / run).get("target", "") for run in state.runs)
    before = folder_among(path, (*map(str, records), *files))
    return replace(state, origin=Origin(before))
