"""What *read table* costs beside ``pandas.read_csv`` that is told all about the file.

    python tests/bench/tables/reading.py [--quick]

Each reading has a process of its own, and the best one counts. Memory is the process's peak.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import numpy as np
import pandas as pd
import pyarrow as pa
from pyarrow import csv

from vgd_kernel.features.tables.nodes._formats.options import Options
from vgd_kernel.features.tables.nodes._formats.reader import read_table

BLOCK_ROWS = 1_000_000
ARGUMENTS = {"plain": {}, "german": {"sep": ";", "decimal": ",", "date_format": "%d.%m.%Y"}}


def write(path: Path, rows: int) -> None:
    rng, size = np.random.default_rng(0), min(rows, BLOCK_ROWS)
    days = pd.date_range("2024-01-01", periods=365)
    days = days.strftime(ARGUMENTS[path.stem].get("date_format", "%Y-%m-%d")).to_numpy(str)
    prices = pa.array(rng.uniform(0, 999, size).round(2)).cast(pa.string())
    table = pa.table(
        {
            "id": np.arange(size),
            "day": rng.choice(days, size),
            "region": rng.choice(["North", "South", "East", "West"], size),
            "units": rng.integers(0, 99, size),
            "price": pa.compute.replace_substring(
                prices, ".", ARGUMENTS[path.stem].get("decimal", ".")
            ),
        }
    )
    style = csv.WriteOptions(delimiter=ARGUMENTS[path.stem].get("sep", ","), quoting_style="none")
    csv.write_csv(pa.concat_tables([table] * (rows // size)), path, style)


def measure(reader: str, path: Path) -> dict[str, float]:
    wall_s, cpu_s = time.perf_counter(), time.process_time()
    if reader == "node":
        frame = read_table(str(path), Options()).frame
    else:
        frame = pd.read_csv(path, parse_dates=["day"], **ARGUMENTS[path.stem])
    wall_s, cpu_s = time.perf_counter() - wall_s, time.process_time() - cpu_s
    assert "".join(frame[name].dtype.kind for name in ("id", "day", "price")) == "iMf"
    peak = re.search(r"VmHWM:\s*(\d+)", Path("/proc/self/status").read_text("ascii"))
    return {"wall_s": wall_s, "cpu_s": cpu_s, "peak_mb": int(peak[1]) / 1024}


def main(*, is_quick: bool) -> None:
    with tempfile.TemporaryDirectory() as folder:
        for rows in (1_000_000,) if is_quick else (1_000_000, 10_000_000):
            for name in ARGUMENTS:
                write(path := Path(folder, f"{name}.csv"), rows)
                runs = {"node": [], "pandas": []}
                for reader in [*runs] * (3 if rows == BLOCK_ROWS else 2):
                    output = subprocess.check_output([sys.executable, __file__, reader, path])
                    runs[reader].append(json.loads(output))
                for key in runs["node"][0]:
                    node, bare = (min(run[key] for run in each) for each in runs.values())
                    print(
                        f"{rows:>10,} {name:7} {key:8} {node:8.2f} {bare:8.2f} {node / bare:5.2f}x"
                    )


if __name__ == "__main__":
    if len(sys.argv) == 3:
        print(json.dumps(measure(sys.argv[1], Path(sys.argv[2]))))
    else:
        main(is_quick="--quick" in sys.argv)
