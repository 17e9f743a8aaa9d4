"""Which state folders there are, what is in them, and whether they fit a folder."""

from __future__ import annotations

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


class Standing(IntEnum):
    """How a state folder stands to a folder; from `NAMESAKE` on it is certain to be its own."""

    USED = 0
    """It belongs to another folder, which is there."""
    FREE = 1
    """Its folder is gone, or nobody knows it; little or nothing says that it is this one."""
    NAMESAKE = 2
    """Its folder is gone; this one has the same name and most of its files."""
    SAME = 3
    """Its folder is gone; this one is the same object with most of its files, or has runs of its
    jobs in it."""
    OWN = 4
    """It says that it belongs to this folder."""


@dataclass(frozen=True, slots=True)
class KeptState:
    """A state folder in which something is kept.

    Attributes:
        path: Where it lies.
        origin: The folder that it belongs to.
        jobs: How many jobs it has.
        deployments: How many deployments.
        targets: What its jobs run, as paths below its folder.
        runs: Folders of its jobs' last runs, likewise; their names occur once in the world.
    """

    path: Path
    origin: Origin
    jobs: int
    deployments: int
    targets: frozenset[str]
    runs: tuple[str, ...]

    def __str__(self) -> str:
        """Say what is in it."""
        jobs = f"{self.jobs} job{'s' * (self.jobs != 1)}"
        return f"{jobs} and {self.deployments} deployment{'s' * (self.deployments != 1)}"

    def standing(self, folder: Path) -> Standing:
        """Tell whether it belongs to a folder, whose path is resolved."""
        if self.origin.set_aside:
            return Standing.FREE
        if self.origin.path == str(folder):
            return Standing.OWN
        if self.is_used():
            return Standing.USED
        if not self.origin.path:  # it may be somewhere
            return Standing.FREE
        marks = {*self.targets, *self.origin.names}
        present = sum((folder / mark).exists() for mark in marks)
        if any((folder / run).exists() for run in self.runs):
            return Standing.SAME
        if 2 * present <= len(marks):  # a number alone may be that of a folder that is gone
            return Standing.FREE
        if self.origin.is_object(folder):
            return Standing.SAME
        is_namesake = Path(self.origin.path).name == folder.name
        return Standing.NAMESAKE if is_namesake else Standing.FREE

    def resembles(self, folder: Path) -> bool:
        """Tell whether a folder has something of what the state is about."""
        return any((folder / mark).exists() for mark in (*self.targets, *self.runs))

    def is_used(self) -> bool:
        """Tell whether the folder that it belongs to is there and has no other state.

        One that was made anew in the place of the folder has none of its files. One that was
        copied together with its home has the original of this state.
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
        """Yield states that lie to a folder as this one does to its copy."""
        parts = self.path.parts
        for above in folder.parents:
            for length in range(3, len(parts)):  # visualgriddev/servers/NAME and more
                other = above.joinpath(*parts[-length:])
                if (other / DATABASE).exists() and not other.samefile(self.path):
                    yield other


def survey(states: Path, folder: Path, files: tuple[str, ...] = ()) -> list[KeptState]:
    """Return the state folders in which something is kept, in order of name.

    Args:
        states: Folder that they lie in.
        folder: One that asks: records of runs in it tell where those ran.
        files: Paths of files that are known to the user's platform, which may lie in a folder
            that a state remembers by its hash alone.
    """
    paths = sorted(each.parent for each in states.glob(f"*/{DATABASE}"))
    read = (_read(path, folder, files) for path in paths)
    return [state for state in read if state is not None]


def read_state(path: Path) -> KeptState | None:
    """Return what is kept in a state folder; None: nothing, or no server can read it."""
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
    return KeptState(path, read_origin(path), len(jobs), deployments, targets, folders)


def _read(path: Path, folder: Path, files: tuple[str, ...]) -> KeptState | None:
    state = read_state(path)
    if state is None or state.origin.path or state.origin.set_aside:
        return state
    records = (read_record(folder / run).get("target", "") for run in state.runs)
    before = folder_among(path, (*map(str, records), *files))
    return replace(state, origin=Origin(before))
