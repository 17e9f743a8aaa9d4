"""All parts of the benchmark, in the order of the results page."""

from __future__ import annotations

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
import jobs.series
import kube.command
import live_pages.command
import mesh.command
import micro.command
import nodered.parts
import operations.command
import rest.command
import retrieval.command
import sandbox.command
import series.command
import serving.command
import sql.command
import streams.command
import tables.command
import tables.everyday
import tables.loops
import tables.notebook
import tables.on_dask
import tables.second_day
import tables.tracing
import tables.watching
import tables.workbook
import targets.command
import vectors.command
import wires.command
import wires.durable
from figures import Measure

TARGETS = "Workers, devices and the mesh"
SECOND_DAY = "The second day and whole scripts"
WATCHING = "Watching pandas"
EVERYDAY = "Everyday jobs with tables"
LOOPS = "Loops"
ON_DASK = "Tables on Dask"
SERIES = "Many runs of a notebook"
OWN_RUNS = {
    "dask": ON_DASK,
    "everyday": EVERYDAY,
    "loops": LOOPS,
    "notebook_runs": SERIES,
    "second_day": SECOND_DAY,
    "targets": TARGETS,
    "watching": WATCHING,
}
"""The sections that can be measured without the others, by the key of their stored run."""

SECTIONS: dict[str, dict[str, Measure]] = {
    "Flows beside Node-RED": nodered.parts.PARTS,
    "Fixed costs": cost.command.PARTS,
    "Tables": (
        tables.notebook.PARTS | tables.command.PARTS | tables.tracing.PARTS | tables.workbook.PARTS
    ),
    EVERYDAY: tables.everyday.PARTS,
    LOOPS: tables.loops.PARTS,
    ON_DASK: tables.on_dask.PARTS,
    WATCHING: tables.watching.PARTS,
    SECOND_DAY: tables.second_day.PARTS,
    "Databases": sql.command.PARTS,
    "Language models": ai.command.PARTS | assistant.command.PARTS,
    "Search": vectors.command.PARTS | retrieval.command.PARTS,
    "Live pages": live_pages.command.PARTS,
    "The canvas": canvas.command.PARTS,
    "Community nodes": community.costs.PARTS | community.command.PARTS | companion.command.PARTS,
    "The engine": engine.command.PARTS | micro.command.PARTS | sandbox.command.PARTS,
    "Jobs and servers": jobs.command.PARTS | rest.command.PARTS | backup.command.PARTS,
    SERIES: jobs.series.PARTS,
    TARGETS: targets.command.PARTS,
    "Workers": cluster.command.PARTS | wires.command.PARTS | wires.durable.PARTS,
    "The mesh": mesh.command.PARTS,
    "Operations": operations.command.PARTS,
    "Kubernetes": kube.command.PARTS,
    "Served models, anomalies and forecasts": serving.command.PARTS
    | streams.command.PARTS
    | series.command.PARTS,
    "Protocols": conformance.command.PARTS,
}
PARTS = {name: part for parts in SECTIONS.values() for name, part in parts.items()}


def matching(name: str) -> list[str]:
    """Return the part with a name or, if there is none, all parts whose names start with it."""
    if name in PARTS:
        return [name]
    return [part for part in PARTS if part.startswith(name)]
