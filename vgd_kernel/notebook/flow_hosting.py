"""What a flow asks of the server: to be kept running, to be run by the clock."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from datetime import datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.app import secret_store
from vgd_kernel.engine.differences import DeployKind
from vgd_kernel.features.deployments.rollouts.model import Rollout
from vgd_kernel.model.errors import FlowError, Problem
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.graph import refuse
from vgd_kernel.model.registry import Registry
from vgd_kernel.model.replicated import REPLICATED, is_declared
from vgd_kernel.model.secretless import secrets_of
from vgd_kernel.notebook.drawn import Drawable
from vgd_kernel.notebook.drawn.notebook import notebook_elsewhere, this_notebook
from vgd_kernel.notebook.generated_files import GeneratedFiles, scheduled_file
from vgd_kernel.notebook.portable import portable
from vgd_kernel.services.finding import path_on_server
from vgd_kernel.system.files import write_whole

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.notebook.deployment import Deployment
    from vgd_kernel.features.hub.notebook.sharing import Shares
    from vgd_kernel.features.hub.sharing import Level
    from vgd_kernel.features.jobs.notebook.job import Job
    from vgd_kernel.notebook.desk import Desk
    from vgd_kernel.services.client import Client


class FlowHosting(Drawable):
    """The part of a `Flow` that lives on beside this process."""

    name: str
    path: Path | None
    registry: Registry
    _desk: Desk | None
    _generated: Path | None = None  # `path`, if it was chosen here and not by the user

    if TYPE_CHECKING:  # what a Flow has

        def check(self) -> tuple[Problem, ...]:
            """Return what is wrong."""

        def save(self, path: str | Path | None = None) -> Path:
            """Write the file."""

        def source_file(self) -> Path | None:
            """Return the absolute path of its file."""

        def _tab(self) -> str:
            """Return the id of the first tab, made when there is none."""

    def state(self, store: str) -> str:
        """Give the flow the context store ``replicated``, and return its name.

        A value that is set in it is saved at once. ``await global_.set(key, value, store)`` in
        Python, and the callback or the promise of ``global.set`` in JavaScript, wait until the
        server of the deployment has it on disk; with several servers, until a majority has.

        Raises:
            FlowError: It is another store; those are set in ``vgd.toml``.
        """
        if store != REPLICATED:
            raise FlowError(
                f"saw the store {store!r}; expected {REPLICATED!r}, the one that a flow can ask "
                "for. Others are set under [context] in vgd.toml."
            )
        if not is_declared(self):
            own = self.entry(self._tab()).get("vgd") or {}
            self.update(self._tab(), {"vgd": {**own, "stores": [REPLICATED]}})
        return store

    def deploy(
        self,
        name: str | None = None,
        *,
        on: Mapping[str, str] | None = None,
        resources: Mapping[str, float] | None = None,
        replicas: int | None = None,
        partition_key: str | None = None,
        bring_packages: bool | None = None,
        when_alone: str | None = None,
        environment: Mapping[str, str] | None = None,
        strict: bool = False,
        kind: DeployKind = "nodes",
        rollout: Rollout = "at-once",
        space: str = "",
    ) -> Deployment:
        """Deploy the flow as it is drawn, on the cluster, where it goes on when this kernel ends.

        Relative paths and imports start at the flow's folder, as they do in `run`.

        Args:
            name: Name of the deployment; the flow's when absent. The same name again is a new
                revision.
            on: Labels that the worker must have (``{"site": "plant-1"}``); tabs, groups and nodes
                may say otherwise for themselves (`vgd_kernel.model.placement`). When this and the
                next four are absent, a deployment stays where it was placed.
            resources: What it takes of the worker's resources (``{"GPU": 1}``).
            replicas: Number of copies, each on its own input.
            partition_key: Property of messages; those with one value go to one copy.
            bring_packages: Let a worker install the npm packages of community nodes that it lacks.
            when_alone: What it does when nobody can be reached: ``"run here, always"`` (the default
                if one machine alone has its labels), ``"run once, wait for the lease"`` (otherwise)
                or ``"run wherever there is room"`` (with replicas); ``"here"``, ``"once"`` and
                ``"anywhere"`` for short.
            environment: Environment values for the flow's nodes; as before when absent.
            strict: Start nothing when anything is wrong; a revision that runs goes on then, and
                the status says why.
            kind: What is restarted of a revision that runs: ``nodes`` that changed, the ``flows``
                that are wired to them, or all (``full``).
            rollout: How it takes the place of the revision that runs: ``at-once``; ``judged``, in
                place, and rolled back when it is worse; ``canary``, with a growing share of the
                messages; ``ab``, side by side until one is better. Or the fields of a
                `deployments.rollouts.model.RolloutPlan`: ``{"strategy": "canary", "key": "topic",
                "duration_s": 60}``. It goes on in the server; `Deployment.follow` shows it.
            space: In a JupyterHub, the ``@GROUP`` in whose space it runs; one's own when empty.

        Raises:
            FlowInvalidError: The flow has errors; nothing was deployed.
            ServerError: No server, or it refused.
        """
        from vgd_kernel.features.deployments.notebook.deployment import Deployment
        from vgd_kernel.notebook.server import connect

        asked = {"labels": on, "resources": resources, "replicas": replicas,
                 "partition_key": partition_key, "bring_packages": bring_packages,
                 "when_alone": when_alone}  # fmt: skip
        placement = {key: value for key, value in asked.items() if value is not None}
        name = name or self.name
        self.hand_over(
            name,
            placement=connect(space=space).amended(name, placement) if placement else None,
            environment=environment,
            strict=strict,
            kind=kind,
            rollout=rollout,
            space=space,
        )
        deployment = Deployment(name, space).wait()
        deployment._print_urls()
        return deployment

    def hand_over(
        self,
        name: str | None = None,
        *,
        placement: Mapping[str, Any] | None = None,
        environment: Mapping[str, str] | None = None,
        strict: bool = False,
        kind: DeployKind = "nodes",
        rollout: Rollout = "at-once",
        space: str = "",
    ) -> str:
        """Deploy the flow without waiting until it runs, and return the deployment's name.

        Args:
            name: See `deploy`, as for the others.
            placement: What the flow as a whole asks of its workers; as before when None.
            environment: Environment values.
            strict: Start nothing when anything is wrong.
            kind: What is restarted.
            rollout: How it takes over.
            space: Where it runs.

        Raises:
            FlowInvalidError: The flow has errors; nothing was deployed.
            ServerError: No server, or it refused.
        """
        from vgd_kernel.notebook.server import connect

        self.settle()
        refuse(self.check(), strict=strict)
        name = name or self.name
        entries = portable(self, self.registry, strict=strict)
        deployed = connect(space=space).deploy(
            name, entries, placement, environment, strict=strict, kind=kind, rollout=rollout,
            **({} if space else self._origin()),
        )  # fmt: skip
        if note := deployed.get("folder_note"):
            logging.getLogger(__name__).warning('Deployment "%s": %s', name, note)
        if self._desk is not None:
            self._desk.hosting.deployed(name, space)
        return name

    def _origin(self) -> dict[str, Path | None]:
        """Return the ``source`` and ``folder`` of a deployment, with the folder that a run has."""
        if (file := self.source_file()) is not None:
            return {"source": file}
        if (file := notebook_elsewhere()) is not None:
            return {"source": file, "folder": file.parent}
        notebook = this_notebook()
        return {"source": notebook.file if notebook else None, "folder": Path.cwd()}

    def promote(
        self,
        name: str | None = None,
        to: str = "production",
        *,
        on: Mapping[str, str] | None = None,
        replicas: int | None = None,
        environment: Mapping[str, str] | None = None,
        rollout: Rollout = "at-once",
        space: str = "",
    ) -> Deployment:
        """Print what differs, then give the deployed flow to a stage; see `Deployment.promote`.

        What is promoted is the revision that was deployed and tested, not edits made since then.
        ``name`` is that of the deployment; the flow's when absent. ``space`` is as in `deploy`.

        Raises:
            ServerError: It was not deployed (status 404), or the stage lacks a value or a secret.
        """
        from vgd_kernel.features.deployments.notebook.deployment import Deployment

        return Deployment(name or self.name, space).promote(
            to, on=on, replicas=replicas, environment=environment, rollout=rollout
        )

    def schedule(
        self,
        when: str | float | timedelta | datetime | Job | Mapping[str, Any],
        *,
        parameters: Mapping[str, Any] | None = None,
        name: str = "",
        timezone: str = "",
        space: str = "",
        **fields: Any,
    ) -> Job:
        """Save the flow as it is drawn, and run its file on a schedule, also without this kernel.

        A flow that was not loaded or saved gets ``NAME.flow.json``, or a free name such as
        ``NAME-2.flow.json`` if that file is another flow's or another job runs it. Scheduling it
        again under the same job name updates its file.

        Args:
            when: ``"0 6 * * *"``, seconds, a moment or a job before; see `vgd_kernel.schedule`.
            parameters: Values for the environment of its tabs; ``payload`` is what its inject nodes
                send.
            name: Name of the job; the flow's when absent.
            timezone: IANA name of the zone that a cron text is meant in; the local one when empty.
            space: In a JupyterHub, the ``@GROUP`` in whose space it runs; the file is copied there.
            fields: Further ones of a job: ``retries={"times": 3}``, ``timeout_s=600``, ….

        Raises:
            FlowInvalidError: The flow has errors; nothing was saved.
            ServerError: A wrong cron text or parameter (status 400), or no server.
        """
        from vgd_kernel.features.jobs.notebook.job import schedule
        from vgd_kernel.notebook.server import connect

        file, switching = self._save_for_job(name or self.name, is_named=bool(name), space=space)
        job = schedule(
            file,
            when,
            parameters=parameters,
            name=name or self.name,
            timezone=timezone,
            space=space,
            **fields,
        )
        for each in switching:
            if each["space"] == space:
                connect(space=space).change_job(each["id"], target=job.status()["target"])
        return job

    def share(self, to: str, may: Level = "look") -> Shares:
        """Save the flow, and share its file with a user or an ``@GROUP`` of the hub.

        Args:
            to: Who gets it, as far as their role allows.
            may: ``look``: open it; ``run``: also watch, start and stop the deployment that has the
                file's name; ``edit``: also save and deploy it, and so run code in your space.
        """
        from vgd_kernel.features.hub.notebook.sharing import Shares
        from vgd_kernel.notebook.server import connect

        self.settle()
        if self._has_own_file:
            file = self.save()
        else:
            files = self._generated_files()
            file, _ = files.choose(_jobs_by_file({"": connect()}))
            self._generated = self.save(file)
            files.note(file)
        path = path_on_server(file.resolve(), connect().url)
        return Shares([connect().share("flow", path, to, may)])

    def unshare(self, to: str = "") -> None:
        """Withdraw the share of its file from a user or group, or from all."""
        from vgd_kernel.notebook.server import connect

        file = self.path or self._generated_files().own() or Path(f"{self.name}.flow.json")
        connect().withdraw(["flow"], path_on_server(file.resolve(), connect().url), to)

    def save_for_jobs(self) -> Path:
        """Save the flow as it is drawn, and return the path of a file that other processes can run.

        That is another file beside it when the flow has node types of this notebook alone, or
        secrets that code wrote into it: these go to the secrets of the user, not into a file.
        A node that is not finished keeps no flow from being scheduled: the rest of it runs, and the
        log of each run names the node. A flow that was not loaded or saved gets a file that is its
        own, and no job's result changes.
        """
        return self._save_for_job()[0]

    @property
    def _has_own_file(self) -> bool:
        return self.path is not None and self.path != self._generated

    def _generated_files(self) -> GeneratedFiles:
        folder = (notebook_elsewhere() or Path()).parent
        return GeneratedFiles(folder, self.name, self.canonical())

    def _save_for_job(
        self, job: str = "", *, is_named: bool = False, space: str = ""
    ) -> tuple[Path, list[Mapping[str, Any]]]:
        """Return the saved file and the jobs that must switch to it; see `GeneratedFiles`."""
        from vgd_kernel.notebook.server import connect, known_server

        self.settle()
        entries = portable(self, self.registry)
        if self.path is not None and self._has_own_file:
            return self._write_for_jobs(self.path, entries), []
        servers = {space: connect(space=space)} if job else {}
        if "" not in servers and (own := known_server()) is not None:
            servers[""] = own
        files = self._generated_files()
        file, switching = files.choose(_jobs_by_file(servers), job, is_named=is_named)
        target = self._write_for_jobs(file, entries)
        self._generated = self.path
        files.note(file)
        return target, switching

    def _write_for_jobs(self, file: Path, entries: list[Entry]) -> Path:
        if not any(secrets_of(entry) for entry in entries):
            self.save(file)
        other = scheduled_file(file)
        entries = secret_store(self.registry).take_out(entries, other)
        if entries == self.canonical():
            return file
        write_whole(other, FlowDocument(entries).to_json().encode())
        return other


def _jobs_by_file(servers: Mapping[str, Client]) -> Callable[[Path], list[Mapping[str, Any]]]:
    """Return a function that lists the jobs that run a file, given the servers by their space."""
    jobs = [{**job, "space": space} for space, server in servers.items() for job in server.jobs()]

    def runs(job: Mapping[str, Any], file: Path) -> bool:
        target = Path(job["target"])
        if job["space"].startswith("@"):  # a group's space has a copy
            return target.name == file.name
        path = Path(path_on_server(file.resolve(), servers[job["space"]].url))
        # the path stays absolute if the server's root folder is unknown
        return path.parts[-len(target.parts) :] == target.parts if path.root else path == target

    return lambda file: [job for job in jobs if runs(job, file)]


__all__ = ("FlowHosting",)
