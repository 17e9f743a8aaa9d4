"""The `Flow` methods that deploy and promote a flow."""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast

from vgd_kernel.cli.options import read_labels
from vgd_kernel.engine.planning.differences import DeployKind
from vgd_kernel.features.deployments.consents import Confirm, Consent, read_consents
from vgd_kernel.features.deployments.device_values import ValuesByDevice
from vgd_kernel.features.deployments.notebook.portable import portable
from vgd_kernel.features.deployments.rollouts import DEFAULT_ROLLOUT
from vgd_kernel.features.deployments.rollouts.model import Rollout
from vgd_kernel.model.checks.validation import refuse
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.notebook.base_flow import BaseFlow
from vgd_kernel.notebook.drawn.notebook import notebook_elsewhere, this_notebook
from vgd_kernel.notebook.server import connect, known_server
from vgd_kernel.notebook.server_software import check_server
from vgd_kernel.toolkit.runtime.context_stores import REPLICATED, is_declared
from vgd_kernel.toolkit.units.times import Duration, to_seconds

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.notebook.deployment import Deployment


class FlowDeployments(BaseFlow):
    """Adds `Flow.deploy` and `Flow.promote`."""

    def state(self, store: str) -> str:
        """Add the ``replicated`` context store to the flow, and return its name.

        Values in this store are saved immediately. ``await global_.set(key, value, store)`` in
        Python, and the callback or the promise of ``global.set`` in JavaScript, wait until the
        deployment's server, or a majority of the servers, has written the value to disk.

        Raises:
            FlowError: A different store was requested. Configure other stores in ``vgd.toml``.
        """
        if store != REPLICATED:
            raise FlowError(
                f"Unknown store {store!r}. A flow can request only {REPLICATED!r}. Configure "
                "other stores under [context] in vgd.toml."
            )
        if not is_declared(self):
            own = self.entry(self._tab()).get("vgd") or {}
            self.update(self._tab(), {"vgd": {**own, "stores": [REPLICATED]}})
        return store

    def deploy(
        self,
        name: str | None = None,
        *,
        on: str | Mapping[str, str] | None = None,
        each: bool | None = None,
        resources: Mapping[str, float] | None = None,
        replicas: int | None = None,
        partition_key: str | None = None,
        bring_packages: bool | None = None,
        when_alone: str | None = None,
        environment: Mapping[str, Any] | None = None,
        strict: bool = False,
        kind: DeployKind = "nodes",
        rollout: Rollout = DEFAULT_ROLLOUT,
        space: str = "",
        sandbox: bool | None = None,
        grants: Mapping[str, Sequence[str]] | None = None,
        public: bool | None = None,
        device_environment: ValuesByDevice | None = None,
        device_secrets: ValuesByDevice | None = None,
        confirm: Confirm = (),
        wait_s: Duration = 30.0,
    ) -> Deployment:
        """Deploy the flow to the cluster, where it keeps running after this kernel stops.

        The deployment includes canvas changes. Relative paths and imports are resolved against the
        flow's folder, as in `run`.

        Args:
            name: The deployment name. Defaults to the flow's name. Deploying under an existing name
                creates a new revision.
            on: Labels that the worker must have (``{"site": "plant-1"}`` or ``"site=plant-1"``).
                Tabs, groups and nodes can override them
                (`vgd_kernel.toolkit.distribution.placement`). If this and the next five arguments
                are omitted, an existing deployment keeps its placement.
            each: Run one instance on every device that has the labels, including devices that join
                later. New revisions then default to the rollout ``waves``. Unchanged if omitted.
            resources: The worker resources to reserve (``{"GPU": 1}``).
            replicas: The number of replicas. Each one handles its own input.
            partition_key: A message property. Messages with the same value go to the same replica.
                It does not route HTTP requests; set it on a group of the nodes after *http in*.
            bring_packages: Allow workers to install the Python packages that the flow declares, and
                missing npm packages for community nodes.
            when_alone: The offline behavior: ``"run here, always"`` (the default if only one
                machine has the labels), ``"run wherever there is room"`` (the default with
                replicas) or ``"run once, wait for the lease"`` (a single instance; the default
                otherwise). The short forms are ``"here"``, ``"anywhere"`` and ``"once"``.
            environment: Environment variables for the flow's nodes. Unchanged if omitted.
            strict: Do not start the flow if it has any problem. The current revision then keeps
                running, and the status gives the reason.
            kind: What to restart in a running deployment: the modified ``nodes``, the ``flows``
                that are wired to them, or everything (``full``). A change of the environment,
                the modules or the sandbox restarts all nodes.
            rollout: The rollout strategy: ``at-once``; ``judged`` (in place, with automatic
                rollback); ``canary`` (a growing percentage of the messages); or ``ab`` (side by
                side until one performs better). You can also pass the fields of a
                `deployments.rollouts.model.RolloutPlan`: ``{"strategy": "canary", "key": "topic",
                "duration_s": 60}``. The rollout runs on the server; use `Deployment.follow` to
                watch it.
            space: On a JupyterHub, the ``@GROUP`` space to deploy to. Defaults to your own.
            sandbox: Run in a sandbox even if the server does not require one. Unchanged if omitted.
            grants: Additional sandbox permissions, which replace any earlier grants: ``{"read":
                ["sales.csv"], "write": [...], "hosts": [...], "nodes": [...]}``.
            public: Let anyone call the flow's *http in* nodes, where their port is open to the
                network and has no password. Without it, such a deploy is refused. Unchanged if
                omitted.
            device_environment: With ``each``, environment variables by device name: ``{"meter-1":
                {"LINE": 3}}``. Values that are not named are unchanged; None removes one. A device
                that lacks a variable of the others fails, unless ``environment`` has a default.
            device_secrets: The same, for values that are also hidden in logs and debug output.
            confirm: The harms that you accept, without which the deploy is refused: to
                ``"replace"`` the deployment of another file (passing ``name`` implies it), to
                install a ``"rejected"`` revision or model again, or a canary that takes
                ``"all-messages"`` or must ``"discard-context"`` changes.
            wait_s: How long to wait for the deployment to start; see `Deployment.wait`.

        Raises:
            FlowInvalidError: The flow has errors; nothing was deployed.
            ServerError: No server is available, or it rejected the request.
        """
        from vgd_kernel.features.deployments.notebook.deployment import Deployment

        wait_s = to_seconds(wait_s)  # an invalid value must fail before anything is deployed
        fields = {"labels": read_labels(on), "resources": resources, "replicas": replicas,
                 "partition_key": partition_key, "bring_packages": bring_packages,
                 "when_alone": when_alone, "each": each}  # fmt: skip
        placement = {key: value for key, value in fields.items() if value is not None}
        consents = [*read_consents(confirm), "dead-letter", *(["replace"] if name else [])]
        name = name or self.name
        self.hand_over(
            name,
            confirm=cast("list[Consent]", consents),
            placement=connect(space=space).amended(name, placement) if placement else None,
            environment=environment,
            strict=strict,
            kind=kind,
            rollout=rollout,
            space=space,
            sandbox=sandbox,
            grants=grants,
            public=public,
            device_environment=device_environment,
            device_secrets=device_secrets,
        )
        deployment = Deployment(name, space).wait(wait_s)
        deployment._print_urls()
        return deployment

    def hand_over(
        self,
        name: str | None = None,
        *,
        placement: Mapping[str, Any] | None = None,
        environment: Mapping[str, Any] | None = None,
        strict: bool = False,
        kind: DeployKind = "nodes",
        rollout: Rollout = DEFAULT_ROLLOUT,
        space: str = "",
        sandbox: bool | None = None,
        grants: Mapping[str, Sequence[str]] | None = None,
        public: bool | None = None,
        device_environment: ValuesByDevice | None = None,
        device_secrets: ValuesByDevice | None = None,
        confirm: Sequence[Consent] | None = None,
    ) -> str:
        """Deploy the flow without waiting for it to start, and return the deployment name.

        Args:
            name: The deployment name. See `deploy` for details on all arguments.
            placement: The worker requirements for the entire flow. Unchanged if None.
            environment: Environment variables.
            strict: Do not start the flow if it has any problem.
            kind: What to restart.
            rollout: The rollout strategy.
            space: The hub space to deploy to.
            sandbox: Whether it runs in a sandbox.
            grants: Additional sandbox permissions.
            public: Whether its webhooks may be open to the network without a password.
            device_environment: Variables by device name.
            device_secrets: Secrets by device name.
            confirm: All harms that are accepted. If None, those that only cause a warning.

        Raises:
            FlowInvalidError: The flow has errors; nothing was deployed.
            ServerError: No server is available, or it rejected the request.
        """
        from vgd_kernel.features.deployments.notebook.canvas import DeploymentView
        from vgd_kernel.features.deployments.notebook.revision_changes import restart_kind

        self.settle()
        refuse(self._check_without_data(), strict=strict)
        name = name or self.name
        entries = portable(self._with_snapshots(required=True), self.registry, strict=strict)
        check_server(connect(space=space), entries, self._backend)
        deployed = connect(space=space).deploy(
            name, entries, placement, environment, confirm=confirm,
            strict=strict, kind=kind, rollout=rollout,
            device_environment=device_environment, device_secrets=device_secrets,
            sandbox=sandbox, grants=grants, public=public, **({} if space else self._origin()),
        )  # fmt: skip
        notes = [deployed.get("folder_note"), *deployed.get("warnings", ())]
        notes.append((deployed.get("rollout") or {}).get("note"))
        if kind == "nodes" and deployed["revision"] > 1 and restart_kind(self) != kind:
            notes.append(
                "Unchanged nodes do not read their tables again, so results may be those of the "
                'earlier revision, or a join may wait. To read them now, deploy with kind="full".'
            )
        for note in filter(None, notes):
            logging.getLogger(__name__).warning('Deployment "%s": %s', name, note)
        if self._backend is not None and isinstance(self._backend.hosting, DeploymentView):
            self._backend.hosting.deployed(name, space)
            if deployed.get("warnings"):
                self._backend.notify("warn", " ".join(deployed["warnings"]))
        return name

    def _send_secrets_to_space(self, file: Path) -> None:
        from vgd_kernel.features.deployments.own_secrets import send_own_secrets

        if server := known_server():
            with contextlib.suppress(VgdError):
                send_own_secrets(server, file)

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
        on: str | Mapping[str, str] | None = None,
        each: bool | None = None,
        replicas: int | None = None,
        environment: Mapping[str, Any] | None = None,
        rollout: Rollout = DEFAULT_ROLLOUT,
        confirm: Confirm = (),
        space: str = "",
    ) -> Deployment:
        """Print the differences and promote the deployed flow; see `Deployment.promote`.

        This promotes the revision that was deployed and tested, without any later edits. ``name``
        is the deployment name and defaults to the flow's name. For ``space``, see `deploy`.

        Raises:
            ServerError: The flow is not deployed (status 404), or the stage is missing a variable
                or secret.
        """
        from vgd_kernel.features.deployments.notebook.deployment import Deployment

        return Deployment(name or self.name, space).promote(
            to, on=on, each=each, replicas=replicas, environment=environment, rollout=rollout,
            confirm=confirm,
        )  # fmt: skip
