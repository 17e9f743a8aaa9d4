"""Moves running pods from an ``emptyDir`` to volumes, with their data.

The claims of a StatefulSet cannot change, so it is deleted without its pods and created again with
the update strategy ``OnDelete``, which also marks the migration as unfinished. Then, for each pod:

1. A transfer pod mounts the new volume. Nothing is disturbed until that works.
2. The old pod leaves the Service and is suspended, so that its files are consistent.
3. Its data directory is copied, and both pods are deleted. The StatefulSet starts the new one.

The next step follows from the objects alone, so the operator may be killed at any moment.
Commands run in the container ``worker``, as with ``kubectl exec``.
"""

import asyncio
import contextlib
import inspect
import json
import logging
from collections.abc import AsyncIterator, Sequence

import aiohttp

from vgd_kernel.features.deployments.planner import WORKER_LABEL
from vgd_kernel.features.kubernetes.api import Json, KubernetesApi, KubernetesError
from vgd_kernel.features.kubernetes.operator import home_transfer, manifests
from vgd_kernel.features.kubernetes.operator.sources import Objects
from vgd_kernel.features.kubernetes.operator.status import Condition
from vgd_kernel.system.tasks import cancel_and_wait

LEAVE_SERVICE_S = 5.0
"""Time for the proxies to drop a pod, and for the pod to answer its open requests."""

logger = logging.getLogger(__name__)


SILENCE_LIMIT_S = 120.0

_STDIN, _STDOUT, _STDERR, _STATUS = b"\0", b"\1", b"\2", b"\3"
"""The first byte of a frame."""

_Socket = aiohttp.ClientWebSocketResponse


def may_be_due(stored: Json | None, desired: Json) -> bool:
    """Return whether pods may lack the volumes of the desired StatefulSet."""
    if manifests.claim_in(desired) is None:
        return False
    if stored is None or manifests.claim_in(stored) is None:
        return True
    return bool(stored["spec"]["updateStrategy"]["type"] == "OnDelete")


def keeps_image(stored: Json | None, desired: Json) -> bool:
    """Return whether a migration is about to begin that does not change the pods' image."""
    if stored is None or manifests.claim_in(stored) or not manifests.claim_in(desired):
        return False
    return _image(stored) == _image(desired)


def _image(workers: Json) -> str:
    return str(workers["spec"]["template"]["spec"]["containers"][0]["image"])


def was_waiting(resource: Json) -> bool:
    """Return whether the last pass waited for a volume, and so has left a transfer pod."""
    conditions = resource.get("status", {}).get("conditions", ())
    return any(condition["reason"] == "WaitingForVolume" for condition in conditions)


async def delete_transfers(api: KubernetesApi, flow: str, keep: str = "") -> None:
    """Delete the transfer pods of a flow, except for one that is still usable."""
    for pod in await api.items("Pod", f"{manifests.TRANSFER_LABEL}={flow}"):
        if pod["metadata"]["name"] != keep or pod["status"]["phase"] in ("Succeeded", "Failed"):
            await api.delete("Pod", pod["metadata"]["name"])


async def advance(
    api: KubernetesApi, objects: Objects, resource: Json, desired: Json
) -> Condition | None:
    """Take the next step and describe it; return None when ``desired`` can be applied."""
    flow, name = resource["metadata"]["name"], desired["metadata"]["name"]
    pods = {
        ordinal: pod
        for pod in await api.items("Pod", f"{manifests.FLOW_LABEL}={flow}")
        if (ordinal := manifests.ordinal_of(flow, pod["metadata"]["name"])) is not None
    }
    old = sorted(ordinal for ordinal, pod in pods.items() if not _has_volume(pod))
    # the lowest first: the controller gets no further than a pod that lacks its claim
    pod = pods[old[0]] if old else None
    has_data = pod is not None and _is_alive(pod) and pod["status"]["phase"] == "Running"
    source = pod["metadata"]["name"] if pod and has_data else ""
    claim, transfer = manifests.transfer_objects(resource, desired, source)
    await delete_transfers(api, flow, keep=transfer["metadata"]["name"])
    if source and not await _is_mounted(api, claim, transfer):
        return Condition(
            False,
            "WaitingForVolume",
            f"{source} keeps running until its new volume is mounted. If this persists, check the "
            f"storage class: kubectl describe pvc/{claim['metadata']['name']} "
            f"pod/{transfer['metadata']['name']}. To run without volumes, set spec.storage.mode "
            "to never.",
        )
    progress = Condition(False, "MovingData", f"Pods left to move to a volume: {len(old)}.")
    stored = await api.get("StatefulSet", name)
    if stored is not None and manifests.claim_in(stored) is None:
        await api.delete("StatefulSet", name, propagationPolicy="Orphan")
        return progress
    if pod is None:
        return None
    replicas = max(desired["spec"]["replicas"], old[-1] + 1)
    changes = {"replicas": replicas, "updateStrategy": {"type": "OnDelete"}}
    await objects.apply({**desired, "spec": desired["spec"] | changes})
    if source:
        moved = range(min(old[0], desired["spec"]["replicas"]))
        if not all(ordinal in pods and _is_ready(pods[ordinal]) for ordinal in moved):
            await _delete_outdated(api, [p for n, p in pods.items() if n < old[0]], desired)
            return progress
        try:
            await _copy(api, flow, pod, transfer["metadata"]["name"])
        except KubernetesError as error:
            raise KubernetesError(
                f"Cannot copy the data of {source} to its volume: {error}. The copy is retried. To "
                "continue without that data, delete the pod.",
                422,
            ) from None
    if _is_alive(pod):
        await api.delete("Pod", pod["metadata"]["name"], gracePeriodSeconds=1)
    return progress


async def _delete_outdated(api: KubernetesApi, pods: list[Json], desired: Json) -> None:
    """Delete unready pods that have an outdated image, so that they restart with the new one."""
    image = _image(desired)
    for pod in pods:
        if not _is_ready(pod) and not pod["spec"]["containers"][0]["image"].endswith(image):
            await api.delete("Pod", pod["metadata"]["name"])


async def _is_mounted(api: KubernetesApi, claim: Json, transfer: Json) -> bool:
    for each in (claim, transfer):
        stored = await api.get(each["kind"], each["metadata"]["name"]) or await api.create(each)
    return _is_ready(stored)


async def _copy(api: KubernetesApi, flow: str, pod: Json, target: str) -> None:
    """Copy the data directory of a pod, which stays suspended unless that fails."""
    source, label = pod["metadata"]["name"], f"{WORKER_LABEL}={flow}"
    script = ("python", "-I", "-c", inspect.getsource(home_transfer))
    home = pod["spec"]["containers"][0]["workingDir"]
    await pipe(api, source, (*script, "measure", home), target, (*script, "check", home))
    await api.patch("Pod", source, {"metadata": {"labels": dict.fromkeys(manifests.PART_OF)}})
    try:
        await asyncio.sleep(LEAVE_SERVICE_S)
        await run(api, source, (*script, "pause", label))
        size_bytes = await pipe(
            api, source, (*script, "pack", home), target, (*script, "unpack", home)
        )
    except BaseException:
        with contextlib.suppress(KubernetesError):
            await run(api, source, (*script, "resume", label))
        await api.patch("Pod", source, {"metadata": {"labels": manifests.PART_OF}})
        await api.delete("Pod", target)  # its process may still wait for input
        raise
    logger.info("%s: copied %d bytes to its volume", source, size_bytes)


def _has_volume(pod: Json) -> bool:
    volumes = pod["spec"]["volumes"]
    return any(v["name"] == manifests.HOME and "persistentVolumeClaim" in v for v in volumes)


def _is_alive(pod: Json) -> bool:
    return "deletionTimestamp" not in pod["metadata"]


def _is_ready(pod: Json) -> bool:
    conditions = {each["type"]: each["status"] for each in pod["status"].get("conditions", ())}
    return _is_alive(pod) and conditions.get("Ready") == "True"


async def run(api: KubernetesApi, pod: str, command: Sequence[str]) -> None:
    """Run a command; raise `KubernetesError` unless it succeeds."""
    async with _started(api, pod, command) as socket, asyncio.timeout(SILENCE_LIMIT_S):
        await _finish(socket)


async def pipe(
    api: KubernetesApi, source: str, writer: Sequence[str], target: str, reader: Sequence[str]
) -> int:
    """Send the output of one command to another, and return its size in bytes.

    The reader must recognize the end of its input, because this protocol cannot close a stream.

    Raises:
        KubernetesError: One of the commands failed.
    """
    size_bytes = 0
    async with (
        _started(api, target, reader, has_input=True) as sink,
        _started(api, source, writer) as origin,
        asyncio.timeout(SILENCE_LIMIT_S) as limit,
    ):
        reading = asyncio.ensure_future(_finish(sink))
        try:
            async for chunk in _output(origin):
                limit.reschedule(asyncio.get_running_loop().time() + SILENCE_LIMIT_S)
                size_bytes += len(chunk)
                try:
                    await sink.send_bytes(_STDIN + chunk)
                except ConnectionError:
                    await reading  # it has failed, or needs no more
            await reading
        finally:
            await cancel_and_wait(reading)
    return size_bytes


@contextlib.asynccontextmanager
async def _started(
    api: KubernetesApi, pod: str, command: Sequence[str], *, has_input: bool = False
) -> AsyncIterator[_Socket]:
    access = await asyncio.to_thread(api.access)
    streams = ("stdout", "stderr", "stdin") if has_input else ("stdout", "stderr")
    query = [("container", "worker"), *((stream, "true") for stream in streams)]
    try:
        async with (
            aiohttp.ClientSession(headers=access.headers) as session,
            session.ws_connect(
                f"{access.url.rstrip('/')}/{api.path('Pod', pod, 'exec')}",
                params=[*query, *(("command", part) for part in command)],
                protocols=["v4.channel.k8s.io"],
                ssl=access.tls,
            ) as socket,
        ):
            yield socket
    except aiohttp.ClientResponseError as error:  # its text holds the whole command
        raise KubernetesError(f"exec in {pod} got status {error.status}", error.status) from None
    except (aiohttp.ClientError, OSError) as error:
        raise KubernetesError(f"exec in {pod} failed ({type(error).__name__})") from None


async def _output(socket: _Socket) -> AsyncIterator[bytes]:
    errors = b""
    async for frame in socket:
        if frame.type is not aiohttp.WSMsgType.BINARY:
            break
        stream, data = frame.data[:1], frame.data[1:]
        if stream == _STDOUT:
            yield data
        elif stream == _STDERR:
            errors = (errors + data)[-1000:]
        elif stream == _STATUS and data:
            status = json.loads(data)
            if status["status"] == "Success":
                return
            last_line = errors.decode(errors="replace").strip().rpartition("\n")[2]
            raise KubernetesError(last_line or status["message"][-300:])
    raise KubernetesError("the connection closed before the command ended")


async def _finish(socket: _Socket) -> None:
    async for _ in _output(socket):
        pass
