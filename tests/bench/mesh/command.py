"""The parts that are measured of the mesh."""

from __future__ import annotations

from figures import Measure

from mesh import cores, histories, takeover
from mesh.alone import alone_rows
from mesh.membership import five_rows, many_rows
from mesh.relaying import relay_rows
from mesh.simulation import simulated_rows

PARTS: dict[str, Measure] = {
    # several servers
    "mesh-histories": histories.rows,
    "mesh-takeover": takeover.rows,
    #
    # a device that is alone
    "mesh-alone": alone_rows,
    #
    # finding, watching, routing
    "mesh-members": five_rows,
    "mesh-many": many_rows,
    "mesh-simulated": simulated_rows,
    "mesh-relay": relay_rows,
    #
    # libp2p and processes
    "mesh-cores": cores.speed_rows,
    "mesh-32-cores": cores.plan_rows,
}
"""Part to what measures it; each name begins with ``mesh-``."""
