"""The parts of the benchmark of fixed costs."""

from __future__ import annotations

from figures import Measure

from cost import project, scripts, servers

PARTS: dict[str, Measure] = {
    "cost-script": scripts.script_rows,
    "cost-start": servers.start_rows,
    "cost-project": project.project_rows,
    "cost-idle": servers.idle_rows,
    "cost-deploying": servers.deploying_rows,
    "cost-jupyter": servers.jupyter_rows,
}
