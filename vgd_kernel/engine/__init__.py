"""Runs flows in one process: compile, schedule, route, stop.

    run = await start(document, installed())
    run.send("n1", {"payload": 1})
    await run.idle()
    await run.deploy(changed_document, "nodes")
    await run.stop()

`run` assembles the subpackages. Each imports only those before it in this list: `planning`,
`scheduling`, `delivery`, `reporting`, `state`, `execution`, `debugging`, `lifecycle`,
`measurement`. The ``folder`` modules give each run its own working directory and Python modules.
"""

from typing import TYPE_CHECKING

from vgd_kernel._lazy_names import export_lazily

if TYPE_CHECKING:
    from vgd_kernel.engine.lifecycle.deployment import Deployed
    from vgd_kernel.engine.measurement.counters import NodeCounters
    from vgd_kernel.engine.measurement.metrics import NodeMetrics, PortMetrics
    from vgd_kernel.engine.planning.differences import DeployKind
    from vgd_kernel.engine.run import Run, RunOptions, start
    from vgd_kernel.engine.scheduling.clock import Clock

export_lazily(
    __name__,
    {
        "lifecycle.deployment": "Deployed",
        "measurement.counters": "NodeCounters",
        "measurement.metrics": "NodeMetrics PortMetrics",
        "planning.differences": "DeployKind",
        "run": "Run RunOptions start",
        "scheduling.clock": "Clock",
    },
)

__all__ = (
    "Clock",
    "DeployKind",
    "Deployed",
    "NodeCounters",
    "NodeMetrics",
    "PortMetrics",
    "Run",
    "RunOptions",
    "start",
)
