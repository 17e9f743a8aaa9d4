"""The parts that are measured of the cluster."""

from __future__ import annotations

from faults.command import fault_rows
from figures import Measure

from cluster.deploying import deploying_rows
from cluster.edge import edge_rows
from cluster.planning import planning_rows
from cluster.recovering import recovering_rows

PARTS: dict[str, Measure] = {
    "cluster-planning": planning_rows,
    "cluster-edge": edge_rows,
    "cluster-deploying": deploying_rows,
    "cluster-recovering": recovering_rows,
    "faults": fault_rows,
}
"""Part to what measures it."""
