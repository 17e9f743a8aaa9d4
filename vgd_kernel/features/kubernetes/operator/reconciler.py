"""The reconciliation loop of one resource: compare, apply the differences, update the status."""

import asyncio
import hashlib
import hmac
import logging
import math
import time
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

from vgd_kernel.features.deployments.control.catalog import check_placement
from vgd_kernel.features.deployments.partition_map import MAIN
from vgd_kernel.features.deployments.planner import WORKER_LABEL, missing_modules
from vgd_kernel.features.kubernetes.api import FLOW, Json, KubernetesApi, KubernetesError
from vgd_kernel.features.kubernetes.operator import identities, manifests, migration, scaling
from vgd_kernel.features.kubernetes.operator.document import Needs, deployment_request, needs_of
from vgd_kernel.features.kubernetes.operator.fetcher import Fetcher
from vgd_kernel.features.kubernetes.operator.platform import Platform
from vgd_kernel.features.kubernetes.operator.scaling import Autoscaler
from vgd_kernel.features.kubernetes.operator.sources import Objects, Sources
from vgd_kernel.features.kubernetes.operator.spec import FlowSpec, ResourceError, read_spec
from vgd_kernel.features.kubernetes.operator.status import (
    Condition,
    Observation,
    events_for,
    status_after_failure,
    status_of,
)
from vgd_kernel.model.errors import NodeConfigError, ServerError
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets.intake import outline
from vgd_kernel.services.security.certificates import key_to_pem, make_request, new_key, to_pem
from vgd_kernel.system.retry import backoff_s
from vgd_kernel.system.tasks import wait_for_event
from vgd_kernel.toolkit.distribution.placement import Placement

FINALIZER = "visualgriddev.io/deployment"

POLL_S = 1.0
"""The server polling interval. Kubernetes is queried only for objects that have changed."""

IDLE_POLL_S = 10.0
"""The polling interval for a resource that has no deployment."""

GATHER_S = 0.2
"""The minimum time between passes, because a hundred ready pods cause a hundred events."""

RESYNC_S = 60.0
"""The interval at which everything is reread, regardless of watch events."""

METRICS_S = 15.0
"""The minimum interval between status updates in which only the queue length changed."""

MAX_PAUSE_S = 8.0
"""The maximum backoff after a failed pass. kopf's 60 s would delay scaling too long."""

logger = logging.getLogger(__name__)


class Deployer:
    """Deploys one resource's flow, and caches the outcome to avoid repeated requests.

    A revision that someone else deployed is replaced. A rollback is respected until the resource's
    flow changes, because deploying the same flow again would fail the same way.
    """

    def __init__(self, name: str, platform: Platform) -> None:
        self._name = name
        self._platform = platform
        self._settled: tuple[tuple[object, ...], Condition] | None = None
        self._sent: tuple[Json, int] | None = None

    def is_ours(self, deployment: Json) -> bool:
        """Return whether the operator created a deployment for this resource."""
        return bool(deployment["labels"].get(WORKER_LABEL) == self._name)

    def retry(self) -> None:
        """Clear the cached outcome; call this when the server may have changed."""
        self._settled = None

    async def settle(self, request: Json, deployment: Json | None) -> Condition:
        """Deploy where that is needed, and return the condition ``Accepted``."""
        marks = deployment and [deployment[key] for key in ("created", "revision")]
        case = request, marks, bool(deployment and deployment["rollout"])
        if self._settled is None or self._settled[0] != case:
            try:
                self._settled = case, await self._settle(request, deployment)
            except ResourceError as error:
                self._settled = case, Condition(False, error.reason, str(error))
        return self._settled[1]

    async def _settle(self, request: Json, deployment: Json | None) -> Condition:
        if deployment is None:
            return await self._deploy(request)
        if not self.is_ours(deployment):
            raise ResourceError(
                "NameTaken",
                f'The server already has a deployment "{self._name}" that the operator does not '
                "manage. Rename the resource, or remove that deployment.",
            )
        newest = deployment["revision"]
        if await self._holds(newest, request):
            return _deployed(newest)
        history = await self._platform.get(f"deployments/{self._name}/history")
        changes = [each for each in history["revisions"] if each["restores"] is None]
        last = changes[-1]["revision"] if changes else newest
        if last != newest and await self._holds(last, request):
            verdict = changes[-1]["text"] or f"Revision {last} was rolled back."
            raise ResourceError("RolledBack", f"{verdict} Change the flow to try again.")
        if deployment["rollout"]:
            text = "The change will be deployed when the current rollout finishes."
            return Condition(False, "WaitingForRollout", text)
        return await self._deploy(request)

    async def _holds(self, number: int, request: Json) -> bool:
        if self._sent == (request, number):
            return True
        revision = await self._platform.get(f"deployments/{self._name}/revisions/{number}")
        return outline(revision["flow"], installed()) == outline(request["flow"], installed())

    async def _deploy(self, request: Json) -> Condition:
        revision = (await self._platform.deploy(self._name, request))["revision"]
        self._sent = request, revision
        return _deployed(revision)


def _deployed(revision: int) -> Condition:
    return Condition(True, "Deployed", f"The flow is revision {revision}.")


@dataclass(frozen=True, slots=True)
class OperatorContext:
    """Dependencies shared by all reconcilers; ``digest_key`` makes secret digests unguessable."""

    api: KubernetesApi
    platform: Platform
    fetcher: Fetcher
    pod_template: Json
    digest_key: bytes


class Reconciler:
    """Reconciles one resource. Its state is only a cache that saves requests."""

    def __init__(self, name: str, context: OperatorContext) -> None:
        self._name = name
        self._own_name = manifests.object_name(name)
        self._context = context
        self._platform = context.platform
        self._objects = Objects(context.api)
        self._sources = Sources(self._objects, context.fetcher)
        self._deployer = Deployer(name, context.platform)
        self._autoscaler = Autoscaler()
        self._woken = asyncio.Event()
        self._request: tuple[tuple[FlowSpec, str | None], Json] | None = None
        self._needs: tuple[object, Needs] = None, Needs()
        self._copied: Json | None = None
        self._certified: tuple[int, Json | None, str] = 0, None, ""
        self._written_s = -math.inf
        self._poll_s = POLL_S
        self._last_target = 0

    def notice(self, kind: str, metadata: Mapping[str, Any]) -> None:
        if self._objects.notice(kind, metadata):
            self._woken.set()

    async def run(self) -> None:
        failures, synced_s = 0, time.monotonic()
        while True:
            if failures or time.monotonic() - synced_s > RESYNC_S:
                self._objects.forget()
                self._certified, synced_s = (0, None, ""), time.monotonic()
            self._woken.clear()
            try:
                resource = await self._objects.get(FLOW, self._name)
                if resource is not None:
                    await self._pass(resource)
                elif not self._woken.is_set():
                    return
                failures = 0
            except Exception as error:  # noqa: BLE001 - boundary: one flow does not stop the others
                failures += 1
                self._deployer.retry()
                await self._report_failure(error)
            await asyncio.sleep(backoff_s(max(0, failures - 1), GATHER_S, MAX_PAUSE_S))
            await wait_for_event(self._woken, 0 if failures else self._poll_s - GATHER_S)

    async def _pass(self, resource: Json) -> None:
        finalizers = resource["metadata"].get("finalizers", [])
        if "deletionTimestamp" in resource["metadata"]:
            if FINALIZER in finalizers:
                await self._clean_up()
                await self._set_finalizers(resource, [f for f in finalizers if f != FINALIZER])
            return
        if FINALIZER not in finalizers:
            await self._set_finalizers(resource, [*finalizers, FINALIZER])
        try:
            seen = await self._reconcile(resource)
        except ResourceError as error:
            seen = Observation(Condition(False, error.reason, str(error)))
        self._poll_s = POLL_S if seen.deployment else IDLE_POLL_S
        await self._write(resource, status_of(resource, seen, _now()))

    async def _reconcile(self, resource: Json) -> Observation:
        spec = read_spec(resource)
        await self._require_own_names()
        deployment = await self._platform.deployment(self._name)
        request, secrets = None, []
        try:
            manifests.check_storage(spec, await self._objects.get("StatefulSet", self._own_name))
            secrets = [await self._sources.secret(use.secret_key_ref) for use in spec.secrets]
            request = await self._deployment_request(spec, resource["metadata"]["uid"])
            accepted = await self._deployer.settle(request, deployment)
        except ResourceError as error:
            accepted = Condition(False, error.reason, str(error))
        if accepted.holds:
            deployment = await self._platform.deployment(self._name)
        if deployment is None or not self._deployer.is_ours(deployment):
            return Observation(accepted)

        workers = scaling.own_workers(self._name, await self._platform.workers())
        stateful_set = await self._objects.get("StatefulSet", self._own_name)
        pods = len(workers) if stateful_set is None else stateful_set["spec"]["replicas"]
        target = self._target(spec, pods, deployment, workers)
        if request and accepted.holds and target > 1 and (refusal := self._uncopyable(request)):
            accepted, target = refusal, 1
        requested, target = target, scaling.after_outboxes(workers, target, pods)
        pods = scaling.pods_for(deployment, workers, target, pods)
        authority = await self._certify(resource, pods)
        await self._objects.apply(manifests.service(resource))
        await self._apply_budget(resource)
        needs, moving = await self._needs_of(deployment), None
        # The pods of a revision that keeps running must retain their secrets and image.
        if accepted.holds or stateful_set is None:
            digest, template = (
                self._digest(authority.encode(), *secrets),
                self._context.pod_template,
            )
            claim = manifests.claim_for(spec, needs, template, stateful_set)
            desired = manifests.stateful_set(
                resource, spec, template, pods, digest, needs=needs, claim=claim
            )
            # a pod that is replaced by one of the same image could not start this revision
            is_held = bool(missing_modules(deployment["reason"])) and migration.keeps_image(
                stateful_set, desired
            )
            if migration.may_be_due(stateful_set, desired) and not is_held:
                moving = await migration.advance(
                    self._context.api, self._objects, resource, desired
                )
            elif migration.was_waiting(resource):
                await migration.delete_transfers(self._context.api, self._name)
            if moving is None and not is_held:
                await self._objects.apply(desired)
            elif stateful_set and pods > stateful_set["spec"]["replicas"]:
                await self._scale(pods)
        elif pods != stateful_set["spec"]["replicas"]:
            await self._scale(pods)
        for step in scaling.steps_for(deployment, workers, target):
            logger.info("%s: %s %s", self._name, step.path, dict(step.body))
            await self._platform.post(step.path, step.body)
            self._woken.set()
        stateful_set = await self._objects.get("StatefulSet", self._own_name)
        absent = await self._absent_pod(workers, target)
        unused = await self._unused_claim(stateful_set, target)
        return Observation(
            accepted, deployment, stateful_set, len(workers), target, needs, moving, absent, unused,
            is_delivering=target > requested,
        )  # fmt: skip

    async def _absent_pod(self, workers: Mapping[int, scaling.Json], target: int) -> Json | None:
        ordinal = next((n for n in range(target) if n not in workers), None)
        # an older chart, which has no options, grants no access to pods
        if ordinal is None or not manifests.chart_options(self._context.pod_template):
            return None
        return await self._context.api.get("Pod", manifests.pod_name(self._name, ordinal))

    async def _unused_claim(self, stateful_set: Json | None, target: int) -> str:
        if not (
            manifests.claim_in(stateful_set) and manifests.chart_options(self._context.pod_template)
        ):
            return ""
        if target != self._last_target:  # claims are not watched
            self._last_target = target
            self._objects.forget()
        name = f"{manifests.HOME}-{manifests.pod_name(self._name, target)}"
        return name if await self._objects.get("PersistentVolumeClaim", name) else ""

    async def _scale(self, pods: int) -> None:
        await self._objects.patch("StatefulSet", self._own_name, {"spec": {"replicas": pods}})

    async def _needs_of(self, deployment: Json) -> Needs:
        key = deployment["created"], deployment["revision"]
        if self._needs[0] != key:
            revision = await self._platform.get(f"deployments/{self._name}/revisions/{key[1]}")
            self._needs = key, needs_of(revision["flow"])
        return self._needs[1]

    async def _apply_budget(self, resource: Json) -> None:
        is_wanted = manifests.chart_options(self._context.pod_template).get("disruptionBudget")
        if is_wanted is None:  # an older chart, which grants no access to budgets
            return
        stored = await self._objects.get("PodDisruptionBudget", self._own_name)
        if stored and not stored["metadata"].get("ownerReferences"):
            return  # the administrator's own
        if is_wanted:
            await self._objects.apply(manifests.disruption_budget(resource))
        elif stored:
            await self._objects.delete("PodDisruptionBudget", self._own_name)

    async def _require_own_names(self) -> None:
        for kind in ("StatefulSet", "Service", "Secret"):
            stored = await self._objects.get(kind, self._own_name)
            if stored and manifests.FLOW_LABEL not in stored["metadata"].get("labels", {}):
                raise ResourceError(
                    "NameTaken",
                    f'The {kind} "{self._own_name}" already exists and was not created by the '
                    "operator. Rename it or the resource.",
                )

    async def _deployment_request(self, spec: FlowSpec, uid: str) -> Json:
        text = None if spec.flow_from is None else await self._sources.flow_file(spec.flow_from)
        if self._request is None or self._request[0] != (spec, text):
            limit_bytes = self._context.fetcher.limit_bytes
            request = deployment_request(self._name, spec, text, limit_bytes=limit_bytes, salt=uid)
            self._request = (spec, text), request
        return self._request[1]

    def _target(
        self, spec: FlowSpec, pods: int, deployment: Json, workers: Mapping[int, scaling.Json]
    ) -> int:
        if spec.autoscaling is None or not spec.replicas:
            self._autoscaler = Autoscaler()
            return spec.replicas
        reading = scaling.reading_of(deployment, workers)
        return self._autoscaler.look(spec.autoscaling, pods, reading, time.monotonic())

    def _uncopyable(self, request: Json) -> Condition | None:
        if request is not self._copied:
            try:
                check_placement(request["flow"], Placement(), {MAIN: 2})
            except NodeConfigError as error:
                return Condition(False, "NotScalable", str(error))
            self._copied = request
        return None

    async def _certify(self, resource: Json, pods: int) -> str:
        """Ensure that each pod has a valid certificate; return the CA certificate."""
        secret = await self._objects.get("Secret", self._own_name)
        count, checked, root = self._certified
        if pods <= count and secret == checked and root:
            return root
        authority = await self._platform.get("worker-certificates")
        data = (secret or {}).get("data", {})
        names = [manifests.pod_name(self._name, ordinal) for ordinal in range(pods)]
        if keys := {pod: new_key() for pod in identities.due(names, data, authority, time.time())}:
            requests = {pod: to_pem(make_request(key)).decode() for pod, key in keys.items()}
            signed = await self._platform.post("worker-certificates", {"requests": requests})
            texts = {pod: key_to_pem(key).decode() for pod, key in keys.items()}
            data = identities.renewed(data, authority, texts, signed["certificates"])
            logger.info("%s: %d new certificates", self._name, len(keys))
        await self._objects.apply(manifests.identities_secret(resource, data))
        secret = await self._objects.get("Secret", self._own_name)
        self._certified = pods, secret, authority["authority"]
        return str(authority["authority"])

    def _digest(self, *values: bytes) -> str:
        parts = b"".join(hashlib.sha256(value).digest() for value in values)
        return hmac.new(self._context.digest_key, parts, "sha256").hexdigest()[:16]

    async def _clean_up(self) -> None:
        """Clean up on the server; Kubernetes garbage-collects the owned objects."""
        deployment = await self._platform.deployment(self._name)
        if deployment is not None and self._deployer.is_ours(deployment):
            await self._platform.remove(self._name)
        certified = (await self._platform.get("worker-certificates"))["workers"]
        if names := [n for n in certified if manifests.ordinal_of(self._name, n) is not None]:
            await self._platform.post("worker-certificates/revoke", {"workers": names})
        logger.info("%s: removed", self._name)

    async def _set_finalizers(self, resource: Json, finalizers: list[str]) -> None:
        version = resource["metadata"]["resourceVersion"]  # refused when others changed the list
        metadata = {"resourceVersion": version, "finalizers": finalizers}
        await self._objects.patch(FLOW, self._name, {"metadata": metadata})

    async def _write(self, resource: Json, status: Json) -> None:
        before = resource.get("status", {})
        is_early = time.monotonic() - self._written_s < METRICS_S
        if status == before or (is_early and {**status, "queued": 0} == {**before, "queued": 0}):
            return
        for event in events_for(resource, status, _now()):
            logger.info("%s: %s: %s", self._name, event["reason"], event["message"])
            try:
                await self._context.api.create(event)
            except KubernetesError as error:
                logger.warning("%s: could not record the event: %s", self._name, error)
        await self._objects.patch(FLOW, self._name, {"status": status}, "status")
        self._written_s = time.monotonic()

    async def _report_failure(self, error: Exception) -> None:
        if isinstance(error, KubernetesError):
            logger.warning("%s: %s", self._name, error)
            # Other errors are transient. Server-side apply returns 500 for a malformed field.
            if error.status not in (400, 403, 413, 422, 500):
                return
            ready = Condition(False, "RefusedByKubernetes", str(error))
        elif isinstance(error, ServerError):
            ready = Condition(None, "ServerUnavailable", str(error))
        else:
            logger.error("%s: reconciliation failed", self._name, exc_info=error)
            ready = Condition(None, "OperatorFailed", f"{error!r}; please report it with the log.")
        try:
            if resource := await self._objects.get(FLOW, self._name):
                await self._write(resource, status_after_failure(resource, ready, _now()))
        except KubernetesError as second:
            logger.warning("%s: %s", self._name, second)


def _now() -> str:
    return f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}"
