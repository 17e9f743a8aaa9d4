"""A workflow of notebooks as code for Apache Airflow and Argo Workflows."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.jobs.model import JobPlan
from vgd_kernel.notebook.drawn import Drawable
from vgd_kernel.notebook.drawn.notebook import notebook_elsewhere

if TYPE_CHECKING:
    from vgd_kernel.features.jobs.exporting import Workflow
    from vgd_kernel.features.jobs.notebook.job import Job

When = str | float | timedelta | datetime | Mapping[str, Any] | None


class FlowEngines(Drawable):
    """The part of a `Flow` that hands its notebooks to other engines."""

    name: str
    path: Path | None

    def to_airflow(
        self, when: When = None, *, like: Job | None = None, timezone: str = "", **fields: Any
    ) -> str:
        """Return the Python file of a DAG that runs the notebooks of this flow.

        A comment at its top names all that is left behind or works otherwise in Airflow.

        Args:
            when: As for `schedule`; the times of the inject nodes when absent, else on demand.
            like: A job whose schedule, parameters, retries and time limit it gets.
            timezone: IANA name of the zone that a cron text is meant in; the local one when empty.
            fields: Those of a job: ``name``, ``parameters``, ``retries={"times": 3}``,
                ``timeout_s=600``, ….

        Raises:
            FlowError: Airflow would not do the same: another node stands before a notebook, a
                parameter is computed, ….
        """
        from vgd_kernel.features.jobs.exporting import to_airflow

        workflow = self._workflow(when, like, timezone, fields)
        return to_airflow(workflow, datetime.now(UTC).date()).code

    def to_argo(
        self,
        when: When = None,
        *,
        like: Job | None = None,
        timezone: str = "",
        image: str = "",
        claim: str = "",
        **fields: Any,
    ) -> str:
        """Return the YAML file that runs the notebooks of this flow in Argo Workflows.

        Args:
            when: See `to_airflow`.
            like: See `to_airflow`.
            timezone: See `to_airflow`.
            image: The image that runs the notebooks; this version's server image when empty.
            claim: The volume claim that holds the notebooks; named like the workflow when empty.
            fields: See `to_airflow`.

        Raises:
            FlowError: Argo would not do the same.
        """
        from vgd_kernel.features.jobs.exporting import to_argo

        return to_argo(self._workflow(when, like, timezone, fields), image=image, claim=claim).code

    def _workflow(
        self, when: When, like: Job | None, timezone: str, fields: Mapping[str, Any]
    ) -> Workflow:
        from vgd_kernel.features.jobs.exporting import read_plan, read_workflow
        from vgd_kernel.features.jobs.notebook.job import trigger_of

        self.settle()
        job = {} if like is None else like.status()
        plan = {"name": self.name} | {k: job[k] for k in JobPlan.model_fields if k in job}
        if when is not None:
            plan["trigger"] = trigger_of(when, timezone)
        folder = self.path.parent if self.path else (notebook_elsewhere() or Path()).parent
        return read_workflow(self, folder, read_plan({**plan, **fields}))


__all__ = ("FlowEngines",)
