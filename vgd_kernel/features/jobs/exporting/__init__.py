"""Workflows of notebooks as code for other engines: Apache Airflow and Argo Workflows.

`reading` makes a `Workflow` of a flow, `airflow` and `argo` write it down. The code needs papermill
and nothing of this package. What would change the work of a notebook is refused; all else that is
left behind is named in a *note*, which also stands at the top of the code.
"""

from __future__ import annotations

from vgd_kernel.features.jobs.exporting.airflow import to_airflow
from vgd_kernel.features.jobs.exporting.argo import to_argo
from vgd_kernel.features.jobs.exporting.plans import read_plan
from vgd_kernel.features.jobs.exporting.reading import read_workflow
from vgd_kernel.features.jobs.exporting.workflow import Export, ExportError, Workflow

__all__ = (
    "Export", "ExportError", "Workflow", "read_plan", "read_workflow", "to_airflow", "to_argo",
)  # fmt: skip
