"""Many runs of one notebook: a backfill and a loop, beside papermill in a loop."""

from __future__ import annotations

import argparse
import itertools
import json
import os
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from datetime import date, timedelta
from pathlib import Path

from figures import Measure, Row, beside
from wording import line

BACKFILL_RUNS, LOOP_RUNS = 12, 50
PEER_RUNS = 12
FIRST_DAY = date(2024, 1, 1)

CELLS = (
    'day = ""',
    "import pandas as pd\nimport plotly.express as px",
    'sales = pd.read_csv("sales.csv").query("day <= @day")',
    'totals = sales.groupby("region", as_index=False)["amount"].sum()\ntotals',
    'px.bar(totals, x="region", y="amount").show()',
    'totals.to_csv(f"totals/{day[:10]}.csv", index=False)',
)

PROLOGUE = """
import json, sys, psutil
days = json.loads(sys.argv[1])

def note_cpu():
    family = [psutil.Process(), *psutil.Process().children(recursive=True)]
    print("cpu", sum(sum(process.cpu_times()[:4]) for process in family))
"""
PAPERMILL = """
import papermill
for day in days:
    papermill.execute_notebook("day.ipynb", f"{day}.ipynb", {"day": day}, progress_bar=False)
    note_cpu()
"""
LOOP = """
from vgd_kernel import Flow
Flow("days").for_each(day=days).notebook("day.ipynb").collect().output()
note_cpu()
"""
BACKFILL = """
import vgd_kernel as vgd
job = vgd.schedule("day.ipynb", "0 0 * * *", into="day", timezone="UTC")
job.backfill(days[0], days[-1])
note_cpu()
"""


def series_rows(repetitions: int, *, quick: bool) -> Iterator[Row]:
    """A backfill and a loop of notebooks.

    A small notebook reads a CSV file with pandas, groups it, shows a table and a Plotly chart, and
    writes the totals of one day. The figures are the CPU time of all processes, including the cold
    first runs, the warm parent and its forks. The backfill also counts the script that schedules
    it and a new `vgd serve`, from its start. The peer is a script that calls `execute_notebook` in
    a loop. It runs 12 notebooks, and each further one counts as the mean of its last 11.
    All must write the same totals.

    ploomber-engine is not measured here. It is faster than both, because its runs share one
    interpreter, so each run sees what the earlier ones have left behind.
    """
    yield from scaled_rows(0.2 if quick else 1, repetitions)


def scaled_rows(scale: float, repetitions: int) -> Iterator[Row]:
    backfill, loop = (max(2, round(scale * runs)) for runs in (BACKFILL_RUNS, LOOP_RUNS))
    peers = [cpu_times_s(PAPERMILL, min(PEER_RUNS, loop)) for _ in range(repetitions)]
    for name, code, runs, goal in (
        (f"A backfill of {backfill}", BACKFILL, backfill, 0.4),
        (f"For each over {loop}", LOOP, loop, 0.3),
    ):
        ours = [cpu_times_s(code, runs)[-1] for _ in range(repetitions)]
        theirs = [_extended(times_s, runs) for times_s in peers]
        yield (row := beside(f"{name}: CPU time", "s", ours, "papermill", theirs))
        ratio = Row(f"{name}: CPU time over papermill's", "", row.value / row.peer_value, len(ours))
        yield ratio.with_goal("at most", goal)


def _extended(times_s: list[float], runs: int) -> float:
    """Return the peer's total after some runs, from its totals after the first ones."""
    further_s = statistics.mean(b - a for a, b in itertools.pairwise(times_s))
    return times_s[min(runs, len(times_s)) - 1] + max(0, runs - len(times_s)) * further_s


def cpu_times_s(code: str, runs: int) -> list[float]:
    """Run a script in a new folder, check its totals, and return the CPU times that it notes."""
    import psutil
    from servers import TOKEN, always_up

    days = [str(FIRST_DAY + timedelta(number)) for number in range(runs)]
    with tempfile.TemporaryDirectory(prefix="vgd-bench-") as name:
        folder, server_s = Path(name), 0.0
        _write_files(folder, days)
        variables = os.environ | {"VGD_STATE_DIR": str(folder / ".state")}
        if code == BACKFILL:
            with always_up(folder, variables) as server:
                client = {"VGD_SERVER_URL": server.api, "VGD_SERVER_TOKEN": TOKEN}
                times_s = _run(code, days, folder, variables | client)
                root = psutil.Process(server.process.pid)
                family = [root, *root.children(recursive=True)]
                server_s = sum(sum(process.cpu_times()[:4]) for process in family)
        else:
            times_s = _run(code, days, folder, variables)
        for count, day in enumerate(days, 1):
            totals = (folder / f"totals/{day}.csv").read_text("utf-8").split()
            assert totals == ["region,amount", f"North,{count}", f"South,{2 * count}"], day
    return [time_s + server_s for time_s in times_s]


def _run(code: str, days: list[str], folder: Path, variables: dict[str, str]) -> list[float]:
    command = [sys.executable, "-P", "-c", PROLOGUE + code, json.dumps(days)]
    done = subprocess.run(command, cwd=folder, env=variables, capture_output=True, check=False)
    assert done.returncode == 0, done.stderr.decode()
    return [float(text[4:]) for text in done.stdout.splitlines() if text.startswith(b"cpu ")]


def _write_files(folder: Path, days: list[str]) -> None:
    rows = "".join(f"{day},North,1\n{day},South,2\n" for day in days)
    (folder / "sales.csv").write_text(f"day,region,amount\n{rows}", "utf-8")
    (folder / "totals").mkdir()
    cells = [
        {"cell_type": "code", "source": source, "outputs": [], "execution_count": None,
         "id": str(number), "metadata": {"tags": [] if number else ["parameters"]}}
        for number, source in enumerate(CELLS)
    ]  # fmt: skip
    kernel = {"name": "python3", "display_name": "python3", "language": "python"}
    notebook = {"cells": cells, "metadata": {"kernelspec": kernel}, "nbformat": 4,
                "nbformat_minor": 5}  # fmt: skip
    (folder / "day.ipynb").write_text(json.dumps(notebook), "utf-8")


def main() -> None:
    sys.path.append(str(Path(__file__).parents[2] / "tools"))
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scale", type=float, default=1, help="the multiple of the usual size")
    parser.add_argument("--repetitions", type=int, default=1)
    options = parser.parse_args()
    for row in scaled_rows(options.scale, options.repetitions):
        print(line(row), flush=True)


PARTS: dict[str, Measure] = {"jobs-series": series_rows}

if __name__ == "__main__":
    main()
