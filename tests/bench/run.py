"""Measures engine, wires, cluster and jobs, runtime beside Node-RED, canvas in a browser.

    python tests/bench/run.py [--only engine,burst,…] [--repetitions 5] [--quick] [--output DIR]

Everything by default, about 30 minutes. A part is named whole or by its beginning (``engine``);
``overview`` stands for the parts that README.md shows.
The rows go to a file per kind in ``tests/bench/results`` (``cluster.json``), the tables into
RESULTS.md; rows of parts that are not measured stay as they are. ``--quick`` only shows that it
works: its figures go nowhere unless ``--output`` says where.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
from itertools import chain
from pathlib import Path

# the helpers that the tests use too
sys.path.extend(str(Path(__file__).parents[1] / folder) for folder in ("tools", "e2e"))

import ai.command
import assistant.command
import backup.command
import canvas.command
import cluster.command
import community.command
import community.costs
import companion.command
import conformance.command
import cost.command
import engine.command
import jobs.command
import kube.command
import live_pages.command
import mesh.command
import micro.command
import nodered.parts
import operations.command
import overview
import rest.command
import retrieval.command
import sandbox.command
import series.command
import serving.command
import sql.command
import streams.command
import tables.command
import vectors.command
import wires.command
import wires.durable
from goals import measure_parts, put_table
from nodered.command import Wanted, compare

HERE = Path(__file__).parent
ROWS = {
    "engine.json": engine.command.PARTS,
    "wires.json": wires.command.PARTS,
    "rest.json": rest.command.PARTS,
}
"""File of figures to the parts that it holds."""
GOALS = {
    "protocols and conformance": conformance.command,
    "the cluster": cluster.command,
    "the crossing": wires.durable,
    "the mesh": mesh.command,
    "jobs": jobs.command,
    "operations": operations.command,
    "kubernetes": kube.command,
    "sql": sql.command,
    "ai": ai.command,
    "the assistant": assistant.command,
    "community": community.command,
    "flows with packages": community.costs,
    "the companion": companion.command,
    "the sandbox": sandbox.command,
    "serving": serving.command,
    "streams": streams.command,
    "real series": series.command,
    "backup": backup.command,
    "tables": tables.command,
    "fixed cost": cost.command,
    "live pages": live_pages.command,
}
"""What rows with goals are about, to what names its parts."""
PARTS = (
    *chain(*ROWS.values()),
    *nodered.parts.PARTS,
    micro.command.PART,
    *canvas.command.PARTS,
    *vectors.command.PARTS,
    *retrieval.command.PARTS,
    *chain.from_iterable(kind.PARTS for kind in GOALS.values()),
)


def main() -> int:
    """Return 1 when something could not be measured, or a binding goal was missed."""
    parser = argparse.ArgumentParser(description="Measure.")
    parser.add_argument("--only", default="", help=f"parts, by commas: {', '.join(PARTS)}")
    parser.add_argument("--repetitions", type=int, default=0, help="5; 1 with --quick")
    parser.add_argument("--quick", action="store_true", help="show that it works")
    parser.add_argument("--output", type=Path, help="folder for the figures")
    chosen = parser.parse_args()
    names = overview.PARTS if chosen.only == "overview" else chosen.only.split(",")
    beginnings = tuple(filter(None, names))
    unknown = [begin for begin in beginnings if not any(part.startswith(begin) for part in PARTS)]
    if unknown:
        parser.error(
            f"unknown part in --only {','.join(unknown)}; expected some of {', '.join(PARTS)}"
        )
    parts = {part for part in PARTS if part.startswith(beginnings or "")}
    repetitions = chosen.repetitions or (1 if chosen.quick else 5)
    official = not (chosen.output or chosen.quick)
    folder = HERE / "results" if official else chosen.output or Path(tempfile.mkdtemp())
    for name, table in ROWS.items():
        if parts & set(table):
            engine.command.measure_rows(
                table, parts, repetitions=repetitions, quick=chosen.quick, output=folder / name
            )
    readme = HERE / "RESULTS.md" if official else None
    failed = 0
    if parts & set(nodered.parts.PARTS):
        output = folder / "nodered.json"
        failed = compare(Wanted(parts, repetitions, chosen.quick, output, readme))
    if micro.command.PART in parts:
        failed += micro.command.measure_micro(quick=chosen.quick, output=folder / "micro.json")
    if parts & set(canvas.command.PARTS):
        failed += canvas.command.measure_canvas(
            parts, quick=chosen.quick, output=folder / "canvas.json", readme=readme
        )
    if parts & set(vectors.command.PARTS):
        vectors.command.measure_vectors(
            parts, quick=chosen.quick, output=folder / "vectors.json", readme=readme
        )
    if parts & set(retrieval.command.PARTS):
        failed += retrieval.command.measure_retrieval(
            parts, quick=chosen.quick, output=folder / "retrieval.json", readme=readme
        )
    for title, kind in GOALS.items():
        if parts & set(kind.PARTS):
            missed = measure_parts(
                kind.PARTS,
                parts,
                title=title,
                about=kind.ABOUT,
                repetitions=repetitions,
                quick=chosen.quick,
                output=folder / f"{title.split()[-1]}.json",
                readme=readme,
            )
            for row in (
                missed if kind in (wires.durable, community.costs) and not chosen.quick else ()
            ):
                print(f"missed: {row.name}")
                failed += 1
    if readme is not None:
        put_table(HERE / "README.md", "overview", overview.table(folder))
        for name, chart in overview.charts(folder).items():
            (folder / name).write_text(chart, "utf-8")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
