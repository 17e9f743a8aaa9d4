"""Exports notebook workflows as code for Apache Airflow and Argo Workflows.

`reader` turns a flow into a `Workflow`, and `airflow` and `argo` write it. The code needs only
papermill. Anything that would change a notebook's work is refused. Anything else that is not
exported is listed in a *note*, which also appears at the top of the code.
"""

from vgd_kernel.features.jobs.exporting.airflow import to_airflow
from vgd_kernel.features.jobs.exporting.argo import to_argo
from vgd_kernel.features.jobs.exporting.plans import read_plan
from vgd_kernel.features.jobs.exporting.reader import read_workflow
from vgd_kernel.features.jobs.exporting.workflow import Export, ExportError, Workflow

__all__ = (
    "Export", "ExportError", "Workflow", "read_plan", "read_workflow", "to_airflow", "to_argo",
)  # fmt: skip
