"""The parts that are measured of vectors, their file and their table.

The other engines are no dependencies of the project: they are installed into an environment of
their own in the folder for temporary files. Their indexes stay there too, since they take minutes
to build; delete ``vgd-bench-vectors`` to measure the builds again.
"""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Collection, Iterator
from pathlib import Path

from facts import commit, machine, origin, stamp
from goals import put_table

PARTS = ("vectors-store", "vectors-edge", "vectors-peers")
ROWS, QUICK_ROWS = 100_000, 11_000
DIMENSIONS = (384, 768)
GOAL_MS, GOAL_RECALL, GOAL_MB = 1.0, 0.99, 250
CACHE = Path(tempfile.gettempdir(), "vgd-bench-vectors")
PEERS = {"faiss": "faiss-cpu", "usearch": "usearch", "chroma": "chromadb", "lancedb": "lancedb"}


def measure_vectors(
    parts: Collection[str], *, quick: bool, output: Path, readme: Path | None
) -> None:
    """Measure some parts, print the table, write the file and the README's."""
    from vectors import edge, own

    report = json.loads(output.read_text("utf-8")) if output.is_file() else {"searches": {}}
    rows = QUICK_ROWS if quick else ROWS
    for dimension in DIMENSIONS[: 1 if quick else None]:
        engines = report["searches"].setdefault(f"{rows:,} x {dimension}", {})
        if "vectors-store" in parts:
            print(f"VGD, {dimension} dimensions", flush=True)
            engines["VGD"] = own.measure(rows, dimension) | stamp()
        if "vectors-peers" in parts:
            engines.update(_peers(rows, dimension))
    if "vectors-edge" in parts:
        report["edge_mb"] = asyncio.run(edge.idle_mb(10 if quick else 300))
        report["edge_stamp"] = stamp()
    report |= {"machine": machine(), "commit": commit()}
    output.parent.mkdir(parents=True, exist_ok=True)
    output.write_text(json.dumps(report, indent=2) + "\n", encoding="utf-8")
    print(f"\n{table(report)}\n\nwritten to {output}")
    if readme is not None:
        put_table(readme, "vectors", table(report))


def _peers(rows: int, dimension: int) -> Iterator[tuple[str, dict]]:
    """Yield the figures of the engines that install and run here."""
    python, uv = CACHE / "environment/bin/python", (sys.executable, "-m", "uv", "--quiet")
    if not python.exists():
        subprocess.run([*uv, "venv", "--python", sys.executable, python.parents[1]], check=True)
    script = Path(__file__).with_name("peers.py")
    for name, package in PEERS.items():
        print(f"{name}, {dimension} dimensions", flush=True)
        try:
            subprocess.run([*uv, "pip", "install", "--python", python, package], check=True)
            printed = subprocess.check_output(
                [python, script, name, str(rows), str(dimension), CACHE],
                env={**os.environ, "OMP_NUM_THREADS": "1"},
            )
        except subprocess.CalledProcessError:
            print(f"{name} is left out: it does not install or run here")
        else:
            yield name, json.loads(printed.splitlines()[-1]) | stamp()


def table(report: dict) -> str:
    """Return the figures as Markdown."""
    cpu, cores = report["machine"]["cpu"], report["machine"]["cores"]
    lines = [
        f"On {cpu}, {cores} cores: p50 in ms, with recall@10 in parentheses.",
        "",
        "| vectors | engine | search | filter 10 % | filter 1 % | build, CPU s | disk, MB "
        "| commit |",
        "| --- | --- | --- | --- | --- | --- | --- | --- |",
    ]
    for size, engines in report["searches"].items():
        for name in sorted(engines):
            figures = engines[name]
            searches = [
                "{p50_ms:g} ({recall:.3f})".format(**figures[share]) if share in figures else "none"
                for share in ("all", "10 %", "1 %")
            ]
            engine = f"{name} {figures.get('version', '')}".strip()
            cells = size, engine, *searches, figures["build_s"], figures["disk_mb"]
            lines.append(f"| {' | '.join(map(str, cells))} | {origin([figures], cpu)} |")
    lines += ["", "| goal | measured | commit |", "| --- | --- | --- |"]
    for size in (f"{ROWS:,} x {dimension}" for dimension in DIMENSIONS):
        result = "not measured |"
        if own := report["searches"].get(size, {}).get("VGD"):
            time_ms, recall = own["all"]["p50_ms"], own["all"]["recall"]
            verdict = "reached" if time_ms < GOAL_MS and recall >= GOAL_RECALL else "missed"
            result = f"{time_ms:g} ms, {verdict} | {origin([own], cpu)}"
        lines.append(f"| {size} in < {GOAL_MS:g} ms at recall >= {GOAL_RECALL} | {result} |")
    result = "not measured |"
    if size_mb := report.get("edge_mb"):
        verdict = "reached" if size_mb < GOAL_MB else "missed"
        result = f"{size_mb} MB, {verdict} | {origin([report['edge_stamp']], cpu)}"
    lines.append(f"| an idle edge worker with an embedding model < {GOAL_MB} MB | {result} |")
    return "\n".join(lines)
