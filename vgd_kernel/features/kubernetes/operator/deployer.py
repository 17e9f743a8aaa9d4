"""Deploys a resource's flow as the newest revision of its deployment.

A revision that someone else deployed is replaced. A rollback is respected until the resource's flow
changes, because deploying the same flow again would fail the same way.
"""

from __future__ import annotations

from vgd_kernel.features.deployments.planner import WORKER_LABEL
from vgd_kernel.features.kubernetes.api import Json
from vgd_kernel.features.kubernetes.operator.platform import Platform
from vgd_kernel.features.kubernetes.operator.spec import ResourceError
from vgd_kernel.features.kubernetes.operator.status import Condition
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets.intake import outline


class Deployer:
    """Deploys one resource's flow, and caches the outcome to avoid repeated requests."""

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
