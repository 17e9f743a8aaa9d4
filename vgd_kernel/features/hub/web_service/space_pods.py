"""Runs spaces as pods: a single-pod StatefulSet for each, with a volume, Service and Secret.

Kubernetes restarts such a pod when it exits, and it outlives the service, so a hub upgrade stops no
flow. An idle space has no StatefulSet, but retains its volume.

By default, Zero to JupyterHub gives each user a ReadWriteOnce volume, which two pods can share only
on one node. So a space that mounts it and the user's server have the same labels, and each requires
a node with those labels. Whichever starts first matches itself, and may run anywhere.
"""

import asyncio
import base64
import copy
import hashlib
import json
import logging
import re
import secrets
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path

import httpx
from vgd_server.pod import PORT

from vgd_kernel.features.kubernetes.api import Json, KubernetesApi, KubernetesError, manifest
from vgd_kernel.features.kubernetes.operator.manifests import HTTP_PORT, OPTIONS, chart_options
from vgd_kernel.model.errors import PlatformError, ServerError
from vgd_kernel.services.server_discovery import ServerPlace

SPACE_LABEL = "visualgriddev.io/space"

USERNAME, SERVERNAME = "hub.jupyter.org/username", "hub.jupyter.org/servername"

START_LIMIT_S = 300.0
"""A node may have to fetch the image and attach the volume; KubeSpawner waits as long."""

_TOKEN = "VGD_SERVER_TOKEN"  # noqa: S105 - the name of a variable

_PATHS = ("VGD_HUB_LIMITS", "VGD_SPACE_POD", "VGD_SPACES_DIR", "VGD_STATE_DIR")
"""Paths in the service's pod. A space lacks these files, and would restart if they moved."""

logger = logging.getLogger("vgd_server.hub.space_pods")  # logging configurations name it


@dataclass(slots=True)
class SpacePod:
    """A running space, with the methods of a `HeadlessServer`."""

    place: ServerPlace
    name: str
    has_ended: bool = False
    user_claim: str = ""

    def close(self) -> None:
        """Delete the pod, but not its volume."""

        async def delete() -> None:
            async with KubernetesApi() as api:
                await api.delete("StatefulSet", self.name)

        try:
            asyncio.run(delete())
        except KubernetesError as error:
            logger.error("Could not stop the pod of %s: %s", self.name, error)
        self.has_ended = True


class SpacePods:
    """Starts spaces in the namespace of this pod."""

    def __init__(self, file: Path) -> None:
        """Read the spec of a space's StatefulSet, which the chart provides.

        Raises:
            PlatformError: It cannot be read.
        """
        try:
            self._spec = dict(json.loads(file.read_bytes()))
        except (OSError, ValueError, TypeError) as error:
            raise PlatformError(
                f"Cannot read {file}: {error}. Set VGD_SPACE_POD to the chart's space.json, or "
                "unset it."
            ) from None
        self._options = chart_options(self._spec["template"])

    async def mark_outdated(self, spaces: Mapping[str, object]) -> None:
        """Mark spaces for restart if their owners have gained or lost a volume."""
        if not self._options.get("userClaims") or not spaces:
            return
        try:
            async with KubernetesApi() as api:
                claims = await self._user_claims(api)
        except KubernetesError as error:
            logger.warning("Cannot list the volumes of users: %s", error)
            return
        for space, pod in spaces.items():
            if isinstance(pod, SpacePod) and pod.user_claim != claims.get(space, ""):
                pod.has_ended = True

    async def _user_claims(self, api: KubernetesApi) -> dict[str, str]:
        if not self._options.get("userClaims"):
            return {}
        return user_claims(await api.items("PersistentVolumeClaim", "component=singleuser-storage"))

    def start(self, space: str, service: Mapping[str, str], own: Mapping[str, str]) -> SpacePod:
        """Create or update a space's pod, and block until it responds.

        Args:
            service: Variables of the service; the pod gets those that are settings.
            own: Further variables of this space.

        Raises:
            ServerError: It does not start.
        """
        settings = {k: v for k, v in service.items() if k.startswith("VGD_") and k not in _PATHS}
        try:
            return asyncio.run(self._start(space, {**settings, **own, "VGD_SPACE_NAME": space}))
        except KubernetesError as error:
            raise ServerError(f"Cannot create a pod for the space {space!r}: {error}") from None

    async def _start(self, space: str, variables: Mapping[str, str]) -> SpacePod:
        name = f"space-{slug(space, 46)}"
        async with KubernetesApi() as api:
            before = ((await api.get("Secret", name)) or {}).get("data", {}).get(_TOKEN, "")
            token = base64.b64decode(before).decode() or secrets.token_urlsafe(32)
            webhooks = self._options.get("webhookUrl", "").replace("{service}", name)
            variables = {"VGD_HTTP_PUBLIC_URL": webhooks, **variables, _TOKEN: token}
            secret, service, pods = objects_of(name, space, self._spec, variables)
            if claim := (await self._user_claims(api)).get(space, ""):
                mount_user_claim(pods["spec"]["template"], space, claim)
            await api.apply(secret)
            address = (await api.apply(service))["spec"]["clusterIP"]
            await api.apply(pods)
            url = str(httpx.URL(scheme="http", host=address, port=PORT, path="/"))
            until_s = time.monotonic() + START_LIMIT_S
            while not (_is_ready(await api.get("StatefulSet", name)) and await _answers(url)):
                if time.monotonic() > until_s:
                    raise ServerError(
                        f"The pod of the space {space!r} is not ready after {START_LIMIT_S:g} s. "
                        f"For details, run: kubectl describe pod {name}-0"
                    )
                await asyncio.sleep(0.5)
        return SpacePod(ServerPlace(url, token), name, user_claim=claim)


def objects_of(
    name: str, space: str, spec: Json, variables: Mapping[str, str]
) -> tuple[Json, Json, Json]:
    """Return the Secret, the Service and the StatefulSet of a space."""
    spec, selector = copy.deepcopy(spec), {SPACE_LABEL: name}
    metadata = spec["template"]["metadata"]
    labels = metadata["labels"] = {**metadata["labels"], **selector}
    # the token among the variables keeps the others from being guessed
    digest = hashlib.sha256(json.dumps(variables, sort_keys=True).encode()).hexdigest()
    metadata.setdefault("annotations", {}).pop(OPTIONS, None)
    metadata["annotations"] |= {SPACE_LABEL: space, "visualgriddev.io/variables": digest}
    container = spec["template"]["spec"]["containers"][0]
    container["envFrom"] = [{"secretRef": {"name": name}}]
    for mount in container["volumeMounts"]:
        if "subPath" in mount:
            mount["subPath"] = mount["subPath"].replace("{username}", slug(space, 48))
    spec |= {
        "replicas": 1,
        "serviceName": name,
        "podManagementPolicy": "Parallel",
        "selector": {"matchLabels": selector},
    }
    data = {key: base64.b64encode(text.encode()).decode() for key, text in variables.items()}
    ports = [
        {"name": "api", "port": PORT, "targetPort": "api"},
        {"name": "http", "port": HTTP_PORT, "targetPort": "http"},
    ]
    return (
        manifest("Secret", name, labels, data=data),
        manifest("Service", name, labels, spec={"selector": selector, "ports": ports}),
        manifest("StatefulSet", name, labels, spec=spec),
    )


def user_claims(claims: Iterable[Json]) -> dict[str, str]:
    """Return the claim of each user's default server, the newest if there are several.

    KubeSpawner's annotation holds the exact username, whichever scheme has named the claim.
    """
    return {
        annotations[USERNAME]: each["name"]
        for each in sorted((c["metadata"] for c in claims), key=lambda m: m["creationTimestamp"])
        if USERNAME in (annotations := each.get("annotations", {}))
        and not annotations.get(SERVERNAME)
        and "deletionTimestamp" not in each
    }


def mount_user_claim(template: Json, user: str, claim: str) -> None:
    """Make a user's volume the folder of a space's pod, and keep the pod beside their server."""
    pod = template["spec"]
    container = pod["containers"][0]
    for mount in container["volumeMounts"]:
        if mount["mountPath"] == container["workingDir"]:
            mount["mountPath"] = "/mnt/previous-files"
    container["volumeMounts"].append({"name": "files", "mountPath": container["workingDir"]})
    pod["volumes"].append({"name": "files", "persistentVolumeClaim": {"claimName": claim}})
    is_label = re.fullmatch(r"[A-Za-z0-9]([\w.-]{0,61}[A-Za-z0-9])?", user, re.ASCII)
    labels = {USERNAME: user if is_label and "--" not in user else slug(user, 32), SERVERNAME: ""}
    template["metadata"]["labels"] = template["metadata"]["labels"] | labels
    affinity = pod.setdefault("affinity", {}).setdefault("podAffinity", {})
    affinity.setdefault("requiredDuringSchedulingIgnoredDuringExecution", []).append(
        {"labelSelector": {"matchLabels": labels}, "topologyKey": "kubernetes.io/hostname"}
    )
    pod.setdefault("tolerations", []).extend(
        {"key": key, "value": "user", "effect": "NoSchedule"}
        for key in ("hub.jupyter.org/dedicated", "hub.jupyter.org_dedicated")
    )


def slug(name: str, length: int) -> str:
    """Return a unique, valid Kubernetes name, using KubeSpawner's "safe" scheme.

    >>> slug("ada", 48), slug("Ada@plant.org", 48)[:16], slug("@1", 48)[:6]
    ('ada', 'ada-plant-org---', 'x-1---')
    """
    if re.fullmatch(r"[a-z](-?[a-z0-9])*", name) and len(name) <= length:
        return name
    suffix = "---" + hashlib.sha256(name.encode()).hexdigest()[:8]
    room = length - len(suffix)
    stem = "-".join(re.findall(r"[a-z0-9]+", name.lower()))[:room].rstrip("-")
    if stem[:1].isdigit():
        stem = f"x-{stem}"[:room]
    return (stem or "x") + suffix


def _is_ready(stateful_set: Json | None) -> bool:
    if stateful_set is None:
        return False
    status = stateful_set["status"]
    is_current = status.get("observedGeneration") == stateful_set["metadata"]["generation"]
    return bool(is_current and status.get("updatedReplicas") == status.get("readyReplicas") == 1)


async def _answers(url: str) -> bool:
    """Return whether the Service routes to the pod yet."""
    try:
        async with httpx.AsyncClient(trust_env=False) as http:
            return (await http.get(f"{url}api")).is_success
    except httpx.TransportError:
        return False
