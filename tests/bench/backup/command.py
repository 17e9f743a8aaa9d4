"""``vgd backup`` and ``vgd restore`` of a hub, beside ``tar`` with the same compression."""

from __future__ import annotations

import contextlib
import json
import os
import random
import resource
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import time
from base64 import b64encode
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

from figures import Measure, Row, beside, middle_of

from vgd_kernel.features.hub.spaces.hub_note import HubNote, write_note
from vgd_kernel.features.jobs.model import Job, JobRun
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.services.states.origin import describe, write_origin
from vgd_kernel.services.store import Store

VGD = (sys.executable, "-m", "vgd_kernel.cli.main")
SPACES, JOBS, RUNS = 15, 10, 200


def _make_space(place: Path, rng: random.Random) -> None:
    files, state = place / "files", place / "state"
    runs = [
        JobRun(id=f"r{n}", job=f"j{n % JOBS}", scheduled=n, folder=f"runs/r{n}")
        for n in range(RUNS)
    ]
    for run in runs:
        (files / run.folder).mkdir(parents=True)
        picture = b64encode(rng.randbytes(15_000)).decode()
        table = [f"<td>{rng.random():.4f}</td>" for _ in range(1000)]
        (files / run.folder / "report.ipynb").write_text(json.dumps([picture, table]))
        (files / run.folder / "log.txt").write_text("cell done\n" * 20)
    (files / "data.parquet").write_bytes(rng.randbytes(2_000_000))
    with contextlib.closing(Store(state)) as store:
        for n in range(JOBS):
            store[JobTable].put(Job(id=f"j{n}", target="report.ipynb", created=n), due=None)
        store[RunTable].add_all(runs)
    write_origin(state, describe(files))
    with contextlib.closing(sqlite3.connect(state / "series.sqlite")) as series, series:
        series.execute("CREATE TABLE block (data BLOB)")
        blocks = [(rng.randbytes(500) + bytes(500),) for _ in range(2000)]
        series.executemany("INSERT INTO block VALUES (?)", blocks)


def _timed(folder: Path, *command: object) -> tuple[float, float]:
    """Return the seconds that a command takes, and those of the processor."""
    before, began_s = resource.getrusage(resource.RUSAGE_CHILDREN), time.perf_counter()
    variables = {**os.environ, "XDG_STATE_HOME": str(folder / "account")}
    subprocess.run(
        list(map(str, command)), cwd=folder, env=variables, check=True, capture_output=True
    )
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.perf_counter() - began_s, sum(after[:2]) - sum(before[:2])


def _rows_of(spaces: int, laps: int, *, with_tar: bool) -> Iterator[Row]:
    times = defaultdict(list)
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        hub = folder / "hub"
        _make_space(hub / "spaces/user-0", random.Random(1))
        for number in range(1, spaces):  # gzip's window is too short to profit from copies
            shutil.copytree(
                hub / "spaces/user-0", hub / f"spaces/user-{number}", copy_function=os.link
            )
        write_note(HubNote(hub, hub / "spaces"))
        sizes = [file.stat().st_size for file in hub.rglob("*") if file.is_file()]
        for _ in range(laps):
            times["backup"].append(_timed(folder, *VGD, "backup", hub, "--to", "safe", "--keep=1"))
            (archive,) = (folder / "safe").glob("*.gz")
            times["restore"].append(_timed(folder, *VGD, "restore", archive, "new"))
            assert len(list((folder / "new").rglob("report.ipynb"))) == spaces * RUNS
            if with_tar:
                times["tar -c"].append(_timed(folder, "tar", "-I", "gzip -1", "-cf", "peer", "new"))
            shutil.rmtree(folder / "new")
            if with_tar:
                times["tar -x"].append(_timed(folder, "tar", "-xzf", "peer"))
                shutil.rmtree(folder / "new")
    size = f"{len(sizes):,} files, {sum(sizes) / 1e6:,.0f} MB"
    for command, peer in (("backup", "tar -c"), ("restore", "tar -x")):
        for index, clock in enumerate(("elapsed time", "CPU time")):
            title = f"{command} of {size}, {clock}"
            ours = [pair[index] for pair in times[command]]
            if with_tar:
                yield beside(title, "s", ours, "tar", [pair[index] for pair in times[peer]])
            else:
                yield middle_of(title, "s", ours)


def usual_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Backing up a hub.

    The hub has 15 spaces. Each has 10 jobs, 200 runs with a notebook of 40 kB and a log, 2 MB of
    time series and 2 MB of data that does not compress. `vgd backup` and `vgd restore` are timed as
    whole commands, and `tar` uses the same compression.
    """
    return _rows_of(2 if quick else SPACES, min(repetitions, 3), with_tar=True)


def large_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Backing up a large hub.

    `vgd backup` and `vgd restore` are timed as whole commands, on 150 spaces like those of
    `backup-usual`.
    """
    return _rows_of(4 if quick else 10 * SPACES, 1, with_tar=False)


PARTS: dict[str, Measure] = {"backup-usual": usual_rows, "backup-large": large_rows}
"""Part to what measures it."""
