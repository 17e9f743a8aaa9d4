"""Runs the micro-benchmarks by pytest-benchmark."""

from __future__ import annotations

import json
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from figures import Measure, Row

HERE = Path(__file__).parent
OFFICIAL = ("--benchmark-min-rounds=50", "--benchmark-min-time=0.001", "--benchmark-max-time=0.5")
QUICK = ("--benchmark-min-rounds=2", "--benchmark-min-time=0.0001", "--benchmark-max-time=0.01")


def micro_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Single operations.

    pytest-benchmark times a hop, clones, typed inputs, security checks and frequently used nodes.
    Each figure is the elapsed time for one operation or message.
    """
    with tempfile.TemporaryDirectory() as folder:
        raw = Path(folder, "raw.json")
        command = [sys.executable, "-m", "pytest", "-q", "--no-header", "-o"]
        command += ["python_files=bench_*.py", "--benchmark-sort=name"]
        command += ["--benchmark-columns=median,iqr,rounds", f"--benchmark-json={raw}"]
        command += [*(QUICK if quick else OFFICIAL), str(HERE)]
        subprocess.run(command, check=True, cwd=HERE.parents[2])
        benchmarks = json.loads(raw.read_text("utf-8"))["benchmarks"]
    for each in benchmarks:
        name = "-".join([each["group"], *(each["params"] or {}).values()])
        median_ns = each["stats"]["median"] * 1e9 / each["extra_info"].get("per", 1)
        yield Row(name, "ns", median_ns, each["stats"]["rounds"])


PARTS: dict[str, Measure] = {"micro": micro_rows}
