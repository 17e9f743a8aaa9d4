"""A small notebook as a job and by bare papermill: what the job costs on top."""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from figures import Row, beside

from vgd_kernel.features.jobs.run_services import FLOW_COMMAND
from vgd_kernel.features.jobs.running.runner import Runner

CELLS = ("n = 1", "total = sum(range(n))", "print(total)")
BARE = "import papermill, sys; papermill.execute_notebook(*sys.argv[1:], parameters={'n': 9})"


def notebook_rows(repetitions: int, *, quick: bool) -> Iterator[Row]:
    """A notebook as a job.

    A notebook of three small cells runs in turns as a job and with papermill alone. Each run is
    timed from the start of its process to the end.
    """
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        folder = Path(name)
        notebook = _write(folder / "small.ipynb")
        times = [
            (_bare(notebook, folder / "bare.ipynb"), _job(notebook, folder / f"run-{number}"))
            for number in range(2 if quick else 3 * repetitions)
        ]
    bare, job = zip(*times, strict=True)
    yield beside("elapsed time", "s", job, "papermill", bare)


def _write(path: Path) -> Path:
    cells = [
        {"cell_type": "code", "source": source, "outputs": [], "execution_count": None,
         "metadata": {"tags": ["parameters"]} if source == CELLS[0] else {}}
        for source in CELLS
    ]  # fmt: skip
    kernel = {"name": "python3", "display_name": "python3", "language": "python"}
    notebook = {"cells": cells, "metadata": {"kernelspec": kernel}, "nbformat": 4,
                "nbformat_minor": 4}  # fmt: skip
    path.write_text(json.dumps(notebook), encoding="utf-8")
    return path


def _bare(notebook: Path, output: Path) -> float:
    began = time.monotonic()
    command = [sys.executable, "-c", BARE, str(notebook), str(output)]
    subprocess.run(command, check=True, capture_output=True)
    return time.monotonic() - began


def _job(notebook: Path, folder: Path) -> float:
    runner = Runner(FLOW_COMMAND, os.environ)
    began = time.monotonic()
    running = runner.run(notebook, {"n": 9}, run="r", folder=folder, progress=lambda _: None)
    asyncio.run(running)
    return time.monotonic() - began
