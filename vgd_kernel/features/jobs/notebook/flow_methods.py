"""`Flow` methods for scheduling, importing a notebook, and exporting to Airflow and Argo."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from datetime import UTC, datetime, timedelta, tzinfo
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self, cast

from vgd_kernel.features.deployments.notebook.portable import portable
from vgd_kernel.features.jobs.model import JobPlan
from vgd_kernel.features.jobs.names import is_untitled, proposed_name, with_parent_names
from vgd_kernel.features.jobs.notebook.generated_files import (
    GeneratedFiles,
    flow_folder,
    jobs_by_file,
    scheduled_file,
)
from vgd_kernel.features.jobs.notebook.renamed_flows import former_files, origin_of
from vgd_kernel.features.jobs.running.notebook_parameters import read_notebook
from vgd_kernel.model.errors import FlowError, ServerError
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.notebook.base_flow import BaseFlow
from vgd_kernel.notebook.drawn.notebook import notebook_elsewhere, this_notebook
from vgd_kernel.notebook.server import connect, known_server
from vgd_kernel.notebook.server_software import check_server
from vgd_kernel.system.files import write_atomic
from vgd_kernel.system.paths import relative_path
from vgd_kernel.toolkit.convert.from_notebook import flow_of
from vgd_kernel.toolkit.security.secret_stripping import secrets_of

if TYPE_CHECKING:
    from vgd_kernel.features.jobs.exporting import Workflow
    from vgd_kernel.features.jobs.notebook.job import Job


When = str | float | timedelta | datetime | Mapping[str, Any] | None


class FlowJobs(BaseFlow):
    """Adds `Flow.schedule`, `Flow.from_notebook`, `Flow.to_airflow` and `Flow.to_argo`."""

    def schedule(
        self,
        when: When | Job | Sequence[Job | str],
        *,
        parameters: Mapping[str, Any] | None = None,
        name: str = "",
        timezone: str | tzinfo = "",
        on: str | Mapping[str, str] | None = None,
        space: str = "",
        bring_packages: bool = False,
        replace: bool | None = None,
        **fields: Any,
    ) -> Job:
        """Save the flow and schedule it as a job that runs independently of this kernel.

        A flow that has no file yet is saved as ``NAME.flow.json``, or under an unused name such as
        ``NAME-2.flow.json`` if another flow or job uses that file. Canvas changes are included.

        Args:
            when: A cron expression (``"0 6 * * *"``), an interval in seconds, a datetime, an
                upstream job or a list of them; see `vgd_kernel.schedule`.
            parameters: Values for the flow's parameters, which you declare with
                ``flow["tab"].configure(parameters=...)``. ``payload`` sets what inject nodes send.
            name: The job name. Defaults to the flow's name.
            timezone: The IANA time zone for a cron expression. Defaults to the local time zone.
            on: Labels that the worker must have (``{"site": "plant-1"}`` or ``"site=plant-1"``).
            space: On a JupyterHub, the ``@GROUP`` space to run in. The file is copied there.
            bring_packages: Allow runs to install the Python packages that the flow declares.
            replace: By default, the job of the same name and file is updated. True also resets
                the options that you leave out, and False adds a job; see `vgd_kernel.schedule`.
            fields: Other job settings, such as ``retries={"times": 3}`` or ``timeout_s=600``.

        Raises:
            FlowInvalidError: The flow has errors; nothing was saved.
            ServerError: The cron expression or a parameter is invalid (status 400), or no server is
                available.
        """
        from vgd_kernel.cli.terminal import say
        from vgd_kernel.features.jobs.client import job_target
        from vgd_kernel.features.jobs.notebook.deferred_schedules import defer_schedule
        from vgd_kernel.features.jobs.notebook.job import placed, plan_of, scheduled
        from vgd_kernel.features.jobs.notebook.submission import Submission

        if bring_packages:
            fields["placement"] = {**dict(fields.get("placement") or {}), "bring_packages": True}
        into, files = fields.pop("into", ""), fields.pop("files", ())
        plan = plan_of(when, parameters, name or self.name, timezone, into, placed(fields, on))
        options = {"space": space, "files": files, "replace": replace is False}
        if deferred := defer_schedule(self, plan | {"name": name}, **options):
            return cast("Job", deferred)
        self.settle()
        self._with_snapshots(required=True)  # refuse before a server is started
        server = connect(space=space)
        own_file = (
            [relative_path(self.path, Path.cwd())] if self.path and self._has_own_file else []
        )
        targets = [*own_file, self.name]
        for former in former_files(self):
            if former.is_certain:  # the call keeps its job, also among several calls
                targets += [former.name, relative_path(former.path, Path.cwd())]
        submission = Submission(server, space, targets, plan, replace=replace)
        ids, own_files = None, list(self._generated_files(()).all_own())
        submission.check([*own_files, *map(scheduled_file, own_files)], is_named=bool(name))
        if submission.previous or submission.is_interactive:
            ids = [submission.previous, *submission.unclaimed(own_files)]
        existing, paths = set(Path().iterdir()), (self.path, self._generated)
        file, switching = self._save_for_job(
            plan["name"], is_named=bool(name), space=space, ids=ids
        )
        moved = [each["id"] for each in switching if each["space"] == space]
        try:
            target = job_target(
                server, file, space, [files] if isinstance(files, str | Path) else files
            )
            job = scheduled(submission.send(target, is_named=bool(name), switching=moved), space)
        except (FlowError, ServerError) as error:
            is_refused = not isinstance(error, ServerError) or error.status == 400
            if is_refused and not self._has_own_file:
                for created in {file, self.path or file} - existing:
                    if created.parent == Path():  # only that folder was listed
                        created.unlink(missing_ok=True)
                self.path, self._generated = paths
            raise
        if self._backend is not None:
            self._backend.copies.changed()
        for id in moved:
            server.change_job(id, target=job.status()["target"])
        if (
            submission.is_interactive
            and not (name or submission.previous)
            and is_untitled(self.name)
        ):
            say(f'The job is called "{self.name}". To name it, pass name="{job_name_for(self)}".')
        return job

    def save_for_jobs(self) -> Path:
        """Save the flow, and return the path of a file that other processes can run.

        If the flow uses node types defined only in this notebook, or contains secrets set in code,
        a separate file is written next to it, and the secrets go to your secret store instead.
        Incomplete nodes do not prevent scheduling: the rest of the flow runs, and each run's log
        lists those nodes. A flow that has no file yet gets its own, so other jobs are not affected.
        """
        return self._save_for_job()[0]

    def _save_own_file(self) -> Path:
        """Save the flow; one without a file gets a name that no other flow or job uses."""
        self.settle()
        if self._has_own_file:
            return self.save()
        files = self._generated_files()
        file, _ = files.choose(jobs_by_file({"": connect()}))
        self._generated = self.save(file)
        files.note(file, origin_of(self))
        return file

    def _generated_files(self, entries: Sequence[Entry] | None = None) -> GeneratedFiles:
        entries = self._with_snapshots().canonical() if entries is None else entries
        return GeneratedFiles(flow_folder(), self.name, entries)

    def _save_for_job(
        self,
        job: str = "",
        *,
        is_named: bool = False,
        space: str = "",
        ids: Collection[str] | None = None,
    ) -> tuple[Path, list[Mapping[str, Any]]]:
        """Return the saved file and the jobs that must switch to it; see `GeneratedFiles`."""
        self.settle()
        entries = portable(self._with_snapshots(required=True), self.registry)
        if server := connect(space=space) if job else known_server():
            check_server(server, entries, self._backend)
        if self.path is not None and self._has_own_file:
            target, origin = self._write_for_jobs(self.path, entries), origin_of(self)
            if origin and not self._loaded and self.path == Path(f"{self.name}.flow.json"):
                self._generated_files().note(self.path, origin)  # a new name gives a new file
            return target, []
        servers = {space: connect(space=space)} if job else {}
        if "" not in servers and (own := known_server()) is not None:
            servers[""] = own
        files = self._generated_files()
        file, switching = files.choose(jobs_by_file(servers), job, is_named=is_named, ids=ids)
        target = self._write_for_jobs(file, entries)
        self._generated = self.path
        files.note(file, origin_of(self))
        return target, switching

    def _write_for_jobs(self, file: Path, entries: list[Entry]) -> Path:
        if not any(secrets_of(entry) for entry in entries):
            self.save(file)
            if entries == self._with_snapshots().canonical():
                return file
        other = scheduled_file(file)
        entries = self._extract_secrets(entries, other)
        write_atomic(other, FlowDocument(entries).to_json().encode())
        return other

    def to_airflow(
        self,
        when: When = None,
        *,
        like: Job | None = None,
        timezone: str | tzinfo = "",
        **fields: Any,
    ) -> str:
        """Return the source of an Airflow DAG that runs this flow's notebooks.

        A comment at the top lists everything that is not exported or behaves differently in
        Airflow.

        Args:
            when: See `schedule`. Defaults to the inject nodes' schedule, or to manual runs.
            like: A job to copy the schedule, parameters, retries and timeout from.
            timezone: The IANA time zone for a cron expression. Defaults to the local time zone.
            fields: Job settings, such as ``name``, ``parameters``, ``retries={"times": 3}`` or
                ``timeout_s=600``.

        Raises:
            FlowError: The flow has no Airflow equivalent, for example because another node precedes
                a notebook or a parameter is computed.
        """
        from vgd_kernel.features.jobs.exporting import to_airflow

        workflow = self._workflow(when, like, timezone, fields)
        return to_airflow(workflow, datetime.now(UTC).date()).code

    def to_argo(
        self,
        when: When = None,
        *,
        like: Job | None = None,
        timezone: str | tzinfo = "",
        image: str = "",
        claim: str = "",
        **fields: Any,
    ) -> str:
        """Return the YAML file that runs the notebooks of this flow in Argo Workflows.

        Args:
            when: See `to_airflow`.
            like: See `to_airflow`.
            timezone: See `to_airflow`.
            image: The image that runs the notebooks. Defaults to this version's server image.
            claim: The persistent volume claim with the notebooks. Defaults to the workflow name.
            fields: See `to_airflow`.

        Raises:
            FlowError: The flow has no Argo equivalent.
        """
        from vgd_kernel.features.jobs.exporting import to_argo

        return to_argo(self._workflow(when, like, timezone, fields), image=image, claim=claim).code

    @classmethod
    def from_notebook(cls, path: str | Path) -> Self:
        """Convert a notebook to a flow. Tagged cells become nodes, wired by their variables.

        Raises:
            FlowError: The notebook does not exist, or a cell is not valid Python.
        """
        file = Path(path)
        flow = cls()
        flow.name = file.stem
        flow.replace(flow_of(read_notebook(file), file.stem))
        return flow

    def _workflow(
        self, when: When, like: Job | None, timezone: str | tzinfo, fields: Mapping[str, Any]
    ) -> Workflow:
        from vgd_kernel.features.jobs.exporting import read_plan, read_workflow
        from vgd_kernel.features.jobs.notebook.job import trigger_of

        self.settle()
        job = {} if like is None else with_parent_names(like.status(), like._server().jobs)
        plan: dict[str, Any] = {"name": self.name}
        plan |= {k: job[k] for k in JobPlan.model_fields if k in job}
        if when is not None:
            plan["trigger"] = trigger_of(when, timezone)
        plan |= fields
        if into := plan.pop("into", ""):
            if plan.get("trigger", {"kind": "none"})["kind"] == "none":
                raise FlowError("into= needs a schedule. Pass one, such as '0 6 * * *'.")
            plan["trigger"] = {**plan["trigger"], "parameter": into}
        folder = self.path.parent if self.path else (notebook_elsewhere() or Path()).parent
        return read_workflow(self, folder, read_plan(plan))


def job_name_for(flow: BaseFlow) -> str:
    """Return the name to propose for an untitled flow's job; empty for any other flow."""
    if not is_untitled(flow.name):
        return ""
    notebook, server = this_notebook(), known_server()
    taken = [job["name"] for job in server.jobs()] if server else []
    return proposed_name(flow.entries(), taken, notebook.name if notebook else "")
