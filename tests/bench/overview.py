"""The comparisons that lead the page, taken from the results of the other parts."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from charts import bar_chart
from facts import origin

PARTS = (
    *("burst", "lap", "functions", "contexts", "fanout", "splitjoin", "http", "mqtt", "tabs"),
    *("start", "mesh-cores", "tpch", "tables", "cost-script", "cost-start", "sql"),
    *("cost-project", "vectors-store", "vectors-peers"),
)
"""The parts that the comparisons come from."""

BESIDE_NODE_RED = {
    "burst-change-10": "10 *change* nodes, in bursts",
    "lap-change-10": "the same, one message at a time",
    "burst-change-jsonata-10": "10 JSONata expressions, in bursts",
    "burst-function-10": "10 JavaScript functions, in bursts",
    "burst-function-10-python": "the same in Python",
    "lap-modules-1": "a function that imports a module, one message at a time",
    "context-jsonata-3000": "a JSONata lookup in a function's context value, CPU time",
    "fanout-1000": "one message to 10 receivers",
    "splitjoin-100000": "*split* and *join* of 100,000 items",
    "http-50": "an HTTP endpoint, 50 connections",
    "mqtt-q1": "MQTT in and out, QoS 1",
    "tabs-1000-function-deploy": "deploying a file of 1,000 tabs",
    "start": "start to the first message",
}

_TPCH = "TPC-H at scale 1, CPU time of an average query"
PAIRS = (
    ("memory of a server", "Node-RED", "mesh", "resident memory, ", "1 process", "Node-RED"),
    *(
        (_TPCH, peer, "tables", "TPC-H, geometric mean: ", "flow", peer)
        for peer in ("polars", "DuckDB")
    ),
    (
        "a formula on 6 million floats",
        "polars",
        "tables",
        "a formula on floats: ",
        "flow",
        "polars",
    ),
    ("streaming a CSV file", "pandas", "tables", "CSV of polars, streamed: ", "flow", "pandas"),
    ("loading it", "pandas", "tables", "CSV of polars, loaded: ", "flow", "pandas"),
    *(
        (task, peer, "cost", f"{task}: ", "VGD", peer)
        for task, peer in (
            ("a script on 1,000 rows", "pandas"),
            ("a script on 2,000,000 rows", "pandas"),
            ("vgd serve, to its first answer", "Node-RED"),
            ("a Node-RED project, start and 200 messages", "Node-RED"),
            ("that project's memory", "Node-RED"),
        )
    ),
    ("100,000 rows from SQLite", "apsw", "sql", "SQLite: 100,000 rows, ", "node", "library"),
    (
        "writing 100,000 rows to PostgreSQL",
        "pandas",
        "sql",
        "PostgreSQL: write 100,000 rows, ",
        "Write to table",
        "pandas to_sql",
    ),
    (
        "one row from PostgreSQL",
        "psycopg",
        "sql",
        "PostgreSQL: one row by key, ",
        "node",
        "library",
    ),
)
"""Task, peer, file, the start of two rows' names, and the ends of ours and the peer's."""


@dataclass(frozen=True, slots=True)
class Comparison:
    """One task on VGD and on a peer; ``row`` has the commit."""

    task: str
    peer: str
    ours: float
    theirs: float
    unit: str
    row: dict[str, Any]

    @property
    def gain(self) -> float:
        """How many times better VGD does; below 1 for a loss."""
        return self.ours / self.theirs if self.unit.endswith("/s") else self.theirs / self.ours

    @property
    def verdict(self) -> str:
        """How VGD does, in words."""
        gain = self.gain
        better, worse = ("smaller", "larger") if self.unit == "MiB" else ("faster", "slower")
        return f"{gain:.2g}x {better}" if gain >= 1 else f"**{1 / gain:.2g}x {worse}**"


def _comparisons(folder: Path) -> Iterator[Comparison]:
    def report(name: str) -> Any:
        return json.loads((folder / f"{name}.json").read_text("utf-8"))

    def rows(name: str) -> dict[str, Any]:
        return {row["name"]: row for row in report(name)["rows"]}

    for name, task in BESIDE_NODE_RED.items():
        row = rows("nodered")[name]
        yield Comparison(task, "Node-RED", row["vgd"], row["node_red"], row["unit"], row)
    for task, peer, file, start, *ends in PAIRS:
        ours, theirs = (rows(file)[start + end] for end in ends)
        yield Comparison(task, peer, ours["value"], theirs["value"], ours["unit"], ours)
    engines = report("vectors")["searches"]["100,000 x 384"]
    for peer in ("chroma", "faiss"):
        ours, theirs = (engines[name]["all"]["p50_ms"] for name in ("VGD", peer))
        yield Comparison("search in 100,000 vectors", peer, ours, theirs, "ms", engines["VGD"])


def charts(folder: Path) -> dict[str, str]:
    """Return the charts of the results in a folder, by file name."""
    rows: dict[str, list[tuple[str, float, str]]] = {"flows.svg": [], "data.svg": []}
    for each in _comparisons(folder):
        is_flow = each.peer == "Node-RED"
        label = each.task.replace("*", "") + ("" if is_flow else f" ({each.peer})")
        rows["flows.svg" if is_flow else "data.svg"].append(
            (label, each.gain, each.verdict.strip("*"))
        )
    return {name: bar_chart(bars) for name, bars in rows.items()}


def table(folder: Path) -> str:
    """Return the comparisons of the results in a folder as Markdown."""
    comparisons = list(_comparisons(folder))
    cpu = comparisons[0].row["cpu"]
    lines = [
        f"On {cpu}. Each pair was measured in one run. Losses are in bold.",
        "",
        "| task | peer | peer's result | VGD's result | VGD is | commit |",
        "| --- | --- | --- | --- | --- | --- |",
    ]
    for each in comparisons:
        values = (
            f"{float(f'{value:.3g}'):,.10g} {each.unit}" for value in (each.theirs, each.ours)
        )
        cells = each.task, each.peer, *values, each.verdict, origin([each.row], cpu)
        lines.append(f"| {' | '.join(cells)} |")
    return "\n".join(lines)
