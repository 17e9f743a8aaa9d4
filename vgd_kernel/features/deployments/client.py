"""The `Client` methods for workers, deployments, their sandboxes and devices, and rollouts.

They include promotion to a stage, and access to a deployment's messages and logs.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.consents import Consent
from vgd_kernel.features.deployments.device_values import ValuesByDevice
from vgd_kernel.features.deployments.rollouts import DEFAULT_ROLLOUT
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.services.base_client import POLL_S, BaseClient, Json, environment_strings, url_path
from vgd_kernel.toolkit.telemetry.faults import SOURCES_S, shown
from vgd_kernel.toolkit.units.times import Duration, to_seconds

if TYPE_CHECKING:  # listing deployments needs neither the node API nor the engine
    from vgd_kernel.engine.planning.differences import DeployKind
    from vgd_kernel.features.deployments.rollouts.model import Rollout

FOLLOW_EVERY_S = 0.5
"""A rollout is judged every second."""


class DeploymentCalls(BaseClient):
    """Adds these calls to `vgd_kernel.services.client.Client`."""

    def workers(self) -> list[Json]:
        """Return the workers. The first call starts the built-in cluster."""
        return list(self.cluster()["workers"])

    def cluster(self) -> Json:
        """Return the workers, the scheduler's address, and any problem with discovery."""
        return self._call("GET", "workers")

    def drain(self, worker: str, *, on: bool = True) -> Json:
        """Move a worker's deployments elsewhere and stop placing new ones there, or undo that."""
        return self._call("POST", url_path("workers", worker, "drain"), json={"on": on})

    # -- deployments ---------------------------------------------------------------------------

    def deploy(
        self,
        name: str,
        entries: list[Entry],
        placement: Mapping[str, Any] | None = None,
        environment: Mapping[str, Any] | None = None,
        *,
        strict: bool = False,
        kind: DeployKind = "nodes",
        rollout: Rollout = DEFAULT_ROLLOUT,
        source: str | Path | None = None,
        folder: str | Path | None = None,
        sandbox: bool | None = None,
        grants: Mapping[str, Sequence[str]] | None = None,
        public: bool | None = None,
        device_environment: ValuesByDevice | None = None,
        device_secrets: ValuesByDevice | None = None,
        confirm: Sequence[Consent] | None = None,
    ) -> Json:
        """Deploy a flow as a new revision of a deployment, and start it.

        Args:
            name: The deployment name.
            entries: The flow's entries.
            placement: The worker requirements: ``labels``, ``resources``, ``replicas``,
                ``partition_key``; see `vgd_kernel.toolkit.distribution.placement`. Unchanged if
                None.
            environment: Environment variables for the nodes. Unchanged if None.
            strict: Do not start the flow if it has any problem. The current revision keeps running.
            kind: What to restart in a running deployment.
            rollout: The rollout strategy; see `deployments.rollouts.model`.
            source: Its flow file or notebook: absolute, or relative to the server's root folder.
            folder: The base folder for relative paths. Defaults to the source's folder. If both are
                None, they are unchanged.
            sandbox: Whether to run in a sandbox. Unchanged if None.
            grants: Access beyond the policy, replacing earlier grants: lists of paths to ``read``
                and ``write``, of ``hosts``, and of types of ``nodes``.
            public: Its webhooks may be open to the network without a password. Unchanged if None.
            device_environment: Variables by device name; see `set_device_values`.
            device_secrets: Secrets by device name.
            confirm: The harms that are accepted; see `deployments.consents`. `IMPLIED` if None.
        """
        from vgd_kernel.features.deployments.own_secrets import with_own_secrets  # reads settings
        from vgd_kernel.model.registry import installed
        from vgd_kernel.toolkit.python.environment import ENVIRONMENT_TYPE

        entries = with_own_secrets(self, entries)
        body: Json = {"flow": installed().pinned(entries), "strict": strict, "kind": kind}
        if rollout is not DEFAULT_ROLLOUT:
            body["rollout"] = rollout
        body |= _confirming(confirm)
        body |= _by_device(device_environment=device_environment, device_secrets=device_secrets)
        if placement is not None:
            body["placement"] = dict(placement)
        if environment is not None:
            body["environment"] = environment_strings(environment)
        if sandbox is not None:
            body["sandbox"] = sandbox
        if grants is not None:
            body["grants"] = dict(grants)
        if public is not None:
            body["public"] = public
        paths = {key: str(path) for key, path in (("source", source), ("folder", folder)) if path}
        types = (entry.get("type") for entry in entries if isinstance(entry, Mapping))
        wait_s = 300.0 if ENVIRONMENT_TYPE in types else 0.0  # the server locks its packages
        path = url_path("deployments", name)
        return _logged(self._call("PUT", path, json=body | paths, wait_s=wait_s))

    def reach(
        self,
        name: str,
        entries: list[Entry],
        *,
        source: str | Path | None = None,
        folder: str | Path | None = None,
        sandbox: bool | None = None,
        grants: Mapping[str, Sequence[str]] | None = None,
    ) -> Json:
        """Return what a flow would access, and what would be blocked, if deployed this way."""
        from vgd_kernel.model.registry import installed

        body: Json = {"flow": installed().pinned(entries), "sandbox": sandbox, "grants": grants}
        body |= {key: str(path) for key, path in (("source", source), ("folder", folder)) if path}
        return self._call("POST", url_path("deployments", name, "reach"), json=body)

    def sandbox(self, name: str, *, job: bool = False) -> Json:
        """Return the sandbox access of a deployment or, with ``job``, of the job with this ID."""
        return self._call("GET", url_path("jobs" if job else "deployments", name, "sandbox"))

    def grant(
        self,
        name: str,
        *,
        read: Sequence[str] = (),
        write: Sequence[str] = (),
        hosts: Sequence[str] = (),
        nodes: Sequence[str] = (),
        revoke: bool = False,
        job: bool = False,
    ) -> Json:
        """Give a sandboxed deployment more access, restart it, and return its access.

        Args:
            name: The deployment name.
            read: Files and folders to read: absolute, or relative to ``~`` or the flow's folder.
            write: Files and folders to read and write.
            hosts: ``host``, ``host:port`` or ``*.example.org``.
            nodes: Types that run without limits on their paths and hosts.
            revoke: Revoke these grants instead.
            job: Treat ``name`` as a job ID. The access applies to its future runs.

        Raises:
            FlowError: The access to revoke was never granted.
        """
        grants = self.sandbox(name, job=job)["grants"]
        for kind, values in (("read", read), ("write", write), ("hosts", hosts), ("nodes", nodes)):
            rules = [str(values)] if isinstance(values, str | Path) else list(map(str, values))
            if revoke and (missing := [rule for rule in rules if rule not in grants[kind]]):
                granted = ", ".join(grants[kind]) or "none"
                raise FlowError(
                    f'"{missing[0]}" was not granted. Current {kind} grants: {granted}.'
                )
            grants[kind] = [rule for rule in grants[kind] if rule not in rules]
            grants[kind] += [] if revoke else rules
        path = url_path("jobs" if job else "deployments", name, "sandbox")
        return self._call("PATCH", path, json={"grants": grants})

    def amended(self, name: str, placement: Json) -> Json | None:
        """Build the placement for `deploy`. ``when_alone`` and ``bring_packages`` move nothing.

        A flow stays on each device of its group until ``each`` is False.
        """
        if not placement:
            return None
        before: Json = next(
            (it["placement"] for it in self.deployments() if it["name"] == name), {}
        )
        if placement.keys() <= {"when_alone", "each", "bring_packages"}:
            return before | placement
        if before.get("each"):
            return {"labels": before["labels"], "each": True} | placement
        return placement

    def group_devices(self, name: str) -> list[Json]:
        """Return the devices of a deployment that runs on each, including offline ones."""
        return list(self._call("GET", url_path("deployments", name, "devices"))["devices"])

    def set_device_values(
        self,
        name: str,
        environment: ValuesByDevice | None = None,
        secrets: ValuesByDevice | None = None,
    ) -> Json:
        """Change variables and secrets, by device name, in a new revision that applies at once.

        Values that are not named are unchanged. None removes a value, or all of a device.
        During a rollout, both of its revisions are changed instead.
        """
        body = _by_device(environment=environment, secrets=secrets)
        return self._call("PATCH", url_path("deployments", name, "devices"), json=body)

    def forget_group_device(self, name: str, device: str) -> Json:
        """Remove an offline device that is permanently gone from a deployment."""
        path = url_path("deployments", name, "devices", "forget")
        return self._call("POST", path, json={"device": device})

    def deployments(self) -> list[Json]:
        """Return all deployments."""
        return list(self._call("GET", "deployments")["deployments"])

    def deployment(self, name: str) -> Json:
        """Return one deployment."""
        return self._call("GET", url_path("deployments", name))

    def status(self, name: str) -> Json:
        """Return one deployment with counters and status of each node under ``nodes``."""
        return self._call("GET", url_path("deployments", name, "status"))

    def settle(
        self, name: str, *, timeout_s: Duration = 30.0, note: Callable[[str], object] = str
    ) -> Json:
        """Wait until a deployment is running, failed or stopped, or the timeout expires.

        Unless the timeout is 0, this also waits for sources that are still starting. They have
        their own timeout. So does the build of a Python environment; ``note`` gets its progress.
        """
        from vgd_kernel.toolkit.python.environment import build_progress

        timeout_s = to_seconds(timeout_s)
        deadline = time.monotonic() + timeout_s
        after, is_extended = 0, timeout_s <= 0
        while True:
            deployment = self.deployment(name)
            runs = deployment["state"] == "running"
            if runs and not is_extended:
                deadline, is_extended = max(deadline, time.monotonic() + SOURCES_S), True
            building = build_progress(shown(deployment).get("reason", ""))
            if timeout_s > 0 and building:
                deadline = max(deadline, time.monotonic() + SOURCES_S)
                note(building)
            left_s = deadline - time.monotonic()
            # during a build, the state is still that of the previous revision
            if (
                not (building or shown(deployment)["state"] in ("starting", "waiting"))
                or left_s <= 0
            ):
                return deployment
            # every state change is logged, but a source becoming ready is not
            after = self.logs(name, after=after, wait_s=min(0.1 if runs else 1.0, left_s))["next"]

    def start(self, name: str) -> Json:
        """Request that a deployment start."""
        return self._call("POST", url_path("deployments", name, "start"))

    def clear_context(self, name: str, *keys: str) -> Json:
        """Restart a deployment without some context keys, or without any."""
        path = url_path("deployments", name, "clear-context")
        return self._call("POST", path, json={"keys": list(keys)})

    def stop(self, name: str) -> Json:
        """Request that a deployment stop."""
        return self._call("POST", url_path("deployments", name, "stop"))

    def scale(self, name: str, replicas: int, partition: str = "main") -> Json:
        """Set the number of replicas of a partition. The remaining replicas keep running.

        The result's ``warnings`` count the messages that stay in the outboxes of removed replicas.
        """
        body = {"replicas": replicas, "partition": partition}
        return self._call("POST", url_path("deployments", name, "scale"), json=body)

    def rollback(
        self, name: str, revision: int, *, confirm: Sequence[Consent] | None = None
    ) -> Json:
        """Roll back to an earlier revision by deploying it as a new one; see `deploy`."""
        body = {"revision": revision} | _confirming(confirm)
        return self._call("POST", url_path("deployments", name, "rollback"), json=body)

    def revisions(self, name: str) -> list[Json]:
        """Return the revisions of a deployment, oldest first, without their flows."""
        return list(self._call("GET", url_path("deployments", name, "revisions"))["revisions"])

    def revision(self, name: str, number: int) -> Json:
        """Return one revision with its flow."""
        return self._call("GET", url_path("deployments", name, "revisions", str(number)))

    def remove(self, name: str) -> None:
        """Stop and delete a deployment."""
        self._call("DELETE", url_path("deployments", name))

    def send(
        self, name: str, node: str, msg: Mapping[str, Any] | None = None, *, device: str = ""
    ) -> str:
        """Send a message to a deployed node (by ID or name), and return the node's ID.

        In a group, it goes to one ``device``, or to all that are connected.
        """
        body: Json = {"node": node, "msg": dict(msg or {})}
        body |= {"device": device} if device else {}
        return str(self._call("POST", url_path("deployments", name, "messages"), json=body)["node"])

    def ask(self, name: str, node: str, question: str, args: Mapping[str, Any]) -> Any:
        """Query a node (by ID or name) in a running deployment, and return its response."""
        body = {"node": node, "question": question, "args": dict(args)}
        return self._call("POST", url_path("deployments", name, "questions"), json=body)["value"]

    def messages(
        self,
        name: str,
        node: str | None = None,
        *,
        after: int = 0,
        wait_s: Duration = 0.0,
        exact: bool = False,
        numbers: str = "null",
    ) -> Json:
        """Return the debug messages after a sequence number, oldest first: ``{messages, next}``.

        Args:
            name: The deployment.
            node: The ID or name of a debug node to filter by.
            after: Only messages with a higher ``seq``; ``next`` is the value for the next call.
            wait_s: How long to wait for the first message if there is none yet.
            exact: Include the data to restore exact Python types; see
                `vgd_kernel.services.typed_json`.
            numbers: The form of NaN and infinities: ``null``, or ``marked`` for objects such as
                ``{"$vgd": "number", "text": "NaN"}``.
        """
        wait_s = to_seconds(wait_s)
        query = {"after": after, "node": node or "", **({"exact": "true"} if exact else {})}
        if numbers != "null":
            query["numbers"] = numbers
        return self._poll(url_path("deployments", name, "messages"), "messages", query, wait_s)

    def logs(self, name: str, *, after: int = 0, wait_s: Duration = 0.0) -> Json:
        """Return ``{logs, next}``: the lines of the log; arguments as in `messages`."""
        wait_s = to_seconds(wait_s)
        return self._poll(url_path("deployments", name, "logs"), "logs", {"after": after}, wait_s)

    def _poll(self, path: str, key: str, query: Mapping[str, Any], wait_s: float) -> Json:
        deadline = time.monotonic() + wait_s
        while True:
            part_s = min(POLL_S, max(0.0, deadline - time.monotonic()))
            page = self._call("GET", path, params={**query, "wait_s": part_s}, wait_s=part_s)
            if page[key] or part_s == 0.0:
                return page

    # -- rollouts, history and stages ------------------------------------------------------------

    def end_rollout(self, name: str, *, keep: bool) -> Json:
        """Finish a rollout and keep the new revision, or abort it; return the deployment."""
        return self._call(
            "POST", url_path("deployments", name, "rollout", "finish" if keep else "abort")
        )

    def follow_rollout(
        self, name: str, show: Callable[[Json], None], *, timeout_s: Duration | None = None
    ) -> Json:
        """Show a rollout until it ends, needs confirmation or times out; return the deployment.

        A rollout needs confirmation if it was inconclusive or its deployment is stopped.
        """
        timeout_s = to_seconds(timeout_s)
        began_s = time.monotonic()
        while True:
            deployment = self._call("GET", url_path("deployments", name))
            rollout = deployment["rollout"]
            if rollout is None:
                return deployment
            show(rollout)
            is_late = timeout_s is not None and time.monotonic() - began_s >= timeout_s
            if is_late or rollout["phase"] == "waiting" or deployment["desired"] == "stopped":
                return deployment
            time.sleep(FOLLOW_EVERY_S)

    def history(self, name: str = "", *, days: float = 30.0) -> Json:
        """Return ``{revisions, figures}`` of a deployment, or of all (then with ``flows``)."""
        return self._call(
            "GET",
            url_path("deployments", name, "history") if name else "history",
            params={"days": days},
        )

    def promotion(
        self,
        name: str,
        to: str,
        placement: Mapping[str, Any] | None = None,
        environment: Mapping[str, Any] | None = None,
    ) -> Json:
        """Return what `promote` would change, and anything that blocks it."""
        body = {"to": to, "placement": placement, "environment": environment_strings(environment)}
        return self._call("POST", url_path("deployments", name, "promotion", "preview"), json=body)

    def promote(
        self,
        name: str,
        to: str,
        placement: Mapping[str, Any] | None = None,
        environment: Mapping[str, Any] | None = None,
        *,
        rollout: Rollout = DEFAULT_ROLLOUT,
        revision: int | None = None,
        confirm: Sequence[Consent] | None = None,
    ) -> Json:
        """Promote a deployment's latest revision to a stage, and return the stage's deployment.

        Args:
            name: The deployment.
            to: The stage.
            placement: The stage's new placement. Unchanged if None.
            environment: Environment variables to set for the stage. Others are unchanged.
            rollout: The rollout strategy.
            revision: Fail unless this is the latest revision.
            confirm: The harms that are accepted; see `deploy`.
        """
        body: Json = {
            "to": to,
            "placement": placement,
            "environment": environment_strings(environment),
        }
        body |= {"revision": revision} | _confirming(confirm)
        if rollout is not DEFAULT_ROLLOUT:
            body["rollout"] = rollout
        return _logged(self._call("POST", url_path("deployments", name, "promotion"), json=body))


def _logged(deployment: Json) -> Json:
    """Return a deployment with a new revision, after logging its rollout for a job's run."""
    from vgd_kernel.features.deployments.rollouts.job_log import log_rollout  # reads settings

    log_rollout(deployment)
    return deployment


def _confirming(confirm: Sequence[Consent] | None) -> Json:
    return {} if confirm is None else {"confirm": list(confirm)}


def _by_device(**fields: ValuesByDevice | None) -> Json:
    """Return the fields that were given, with their values as strings; the server checks them."""
    return {
        field: {
            device: environment_strings(own) if isinstance(own, Mapping) else own
            for device, own in values.items()
        }
        for field, values in fields.items()
        if values
    }
