"""Builds the Kubernetes objects that a resource owns, from the chart's pod template. No I/O."""

import copy
import hashlib
import json
import re
from collections.abc import Mapping

from vgd_kernel.features.deployments.planner import REPLICA_LABEL, WORKER_LABEL
from vgd_kernel.features.kubernetes.api import FLOW, KINDS, Json, manifest
from vgd_kernel.features.kubernetes.operator.document import Needs, secret_variable
from vgd_kernel.features.kubernetes.operator.spec import FlowSpec, ResourceError

FLOW_LABEL = "visualgriddev.io/flow"

PART_OF = {"app.kubernetes.io/part-of": "visualgriddev"}
"""The label on everything that the chart and operator create. Flows may not use such Secrets."""

TRANSFER_LABEL = "visualgriddev.io/transfer"

HTTP_PORT = 1880

HOME = "home"
"""The volume with a worker's data directory."""

OPTIONS = "visualgriddev.io/options"
"""An annotation of the chart's template, with what is not part of a pod. Older charts lack it."""

_STORAGE = "visualgriddev.io/storage"
"""The size of a claim as it was written; the API server normalizes the quantity itself."""

_PIN = f"--label={REPLICA_LABEL}=$(POD_INDEX)"


def object_name(flow: str) -> str:
    """Return the name of a flow's StatefulSet, Service and Secret."""
    return f"flow-{flow}"


def pod_name(flow: str, ordinal: int) -> str:
    """Return the name of a pod, which is that of its worker and of its certificate."""
    return f"{object_name(flow)}-{ordinal}"


def ordinal_of(flow: str, worker: str) -> int | None:
    """Return a worker's pod ordinal, or None if it is not one of the flow's pods.

    >>> ordinal_of("a", "flow-a-12"), ordinal_of("a", "flow-a-1-2")
    (12, None)
    """
    match = re.fullmatch(rf"{re.escape(object_name(flow))}-([0-9]+)", worker)
    return None if match is None else int(match[1])


def chart_options(template: Json) -> Json:
    """Return ``claim`` and ``disruptionBudget``, as far as the chart provides them."""
    return dict(json.loads(template["metadata"].get("annotations", {}).get(OPTIONS, "{}")))


def claim_in(workers: Json | None) -> Json | None:
    """Return the claim template of a StatefulSet, if it has one."""
    claims = workers["spec"].get("volumeClaimTemplates") if workers else None
    return claims[0] if claims else None


def check_storage(spec: FlowSpec, workers: Json | None) -> None:
    """Raise `ResourceError` if ``spec.storage`` asks for a change of existing volumes."""
    if workers is None or (claim := claim_in(workers)) is None:
        return
    size, storage = claim["metadata"].get("annotations", {}).get(_STORAGE), spec.storage
    is_same_class = storage.storage_class in ("", claim["spec"].get("storageClassName"))
    if storage.mode == "never" or storage.size not in ("", size) or not is_same_class:
        raise ResourceError(
            "StorageImmutable",
            "spec.storage differs from the volumes that the pods already have. Undo the change, or "
            f"restart the flow with: kubectl delete statefulset {workers['metadata']['name']}. "
            "Existing claims stay as they are; resize them with kubectl edit pvc. For another "
            "storage class, also delete the claims, which deletes their data.",
        )


def claim_for(spec: FlowSpec, needs: Needs, template: Json, workers: Json | None) -> Json | None:
    """Return the claim template of a flow's pods. Pods that have volumes keep them."""
    if stored := claim_in(workers):
        return stored
    claim, storage = chart_options(template).get("claim"), spec.storage
    if not claim or not {"auto": needs.stores_data, "always": True, "never": False}[storage.mode]:
        return None
    requests = claim["spec"]["resources"]["requests"]
    requests["storage"] = storage.size or requests["storage"]
    claim["metadata"]["annotations"] = {_STORAGE: requests["storage"]}
    if storage.storage_class:
        claim["spec"]["storageClassName"] = storage.storage_class
    return dict(claim)


def stateful_set(
    resource: Json,
    spec: FlowSpec,
    template: Json,
    pods: int,
    digest: str,
    *,
    needs: Needs | None = None,
    claim: Json | None = None,
) -> Json:
    """Return the StatefulSet of a flow's workers.

    Args:
        resource: The owning resource.
        template: The chart's pod template; the worker is its first container.
        digest: A hash of the secrets and the authority; pods are replaced when it changes.
        claim: The template of each pod's volume; None for an ``emptyDir``.
    """
    needs = needs or Needs()
    name, template = resource["metadata"]["name"], copy.deepcopy(template)
    metadata, pod = template["metadata"], template["spec"]
    metadata.setdefault("labels", {}).update({FLOW_LABEL: name, **PART_OF})
    metadata.setdefault("annotations", {})["visualgriddev.io/secrets"] = digest
    has_options = metadata["annotations"].pop(OPTIONS, None) is not None
    pod |= spec.placement.model_dump(by_alias=True, exclude_none=True, exclude={"when_alone"})
    pod["volumes"].append({"name": "identities", "secret": {"secretName": object_name(name)}})
    worker = pod["containers"][0]
    worker["image"] = spec.image or worker["image"]
    if spec.resources is not None:
        worker["resources"] = spec.resources
    worker["args"] += ["--label", f"{WORKER_LABEL}={name}"]
    # A replica must find its files again, and a pod that loses its replica refuses connections.
    if has_options and (claim or needs.serves_http):
        worker["args"].append(_PIN)
    if has_options and not needs.fills_every_pod:  # an empty pod would block every rolling update
        worker["readinessProbe"]["httpGet"] = worker["livenessProbe"]["httpGet"]
    references = {secret_variable(use): use.secret_key_ref for use in spec.secrets}
    worker["env"] += [
        {"name": variable, "valueFrom": {"secretKeyRef": reference.model_dump()}}
        for variable, reference in references.items()
    ]
    fields = {
        "replicas": pods,
        "serviceName": object_name(name),
        "podManagementPolicy": "Parallel",
        "selector": {"matchLabels": {FLOW_LABEL: name}},
        "template": template,
    }
    if claim:
        pod["volumes"] = [volume for volume in pod["volumes"] if volume["name"] != HOME]
        fields |= {"volumeClaimTemplates": [claim], "updateStrategy": {"type": "RollingUpdate"}}
    return _owned("StatefulSet", resource, spec=fields)


def transfer_objects(resource: Json, workers: Json, pod: str) -> tuple[Json, Json]:
    """Return the claim that a StatefulSet gives a pod, and an idle pod that mounts it."""
    flow, template = resource["metadata"]["name"], workers["spec"]["template"]["spec"]
    claim, worker = f"{HOME}-{pod}", template["containers"][0]
    shared = ("name", "image", "imagePullPolicy", "securityContext", "resources")
    container = {key: worker[key] for key in shared} | {
        "args": ["sleep", "86400"],
        "volumeMounts": [mount for mount in worker["volumeMounts"] if mount["name"] == HOME],
    }
    spec = template | {
        "containers": [container],
        "volumes": [{"name": HOME, "persistentVolumeClaim": {"claimName": claim}}],
        # it must be able to run beside the pod that it replaces
        "affinity": {k: v for k, v in template.get("affinity", {}).items() if k == "nodeAffinity"},
        "topologySpreadConstraints": [],
    }
    container["resources"] = {
        kind: {key: amount for key, amount in amounts.items() if key in ("cpu", "memory")}
        for kind, amounts in worker["resources"].items()
        if kind != "claims"
    }
    digest = hashlib.sha256(json.dumps(spec, sort_keys=True).encode()).hexdigest()[:6]
    transfer = _owned("Pod", resource, spec=spec)
    transfer["metadata"] |= {"name": f"{pod}-transfer-{digest}", "labels": {TRANSFER_LABEL: flow}}
    volume = workers["spec"]["volumeClaimTemplates"][0]["spec"]
    return manifest("PersistentVolumeClaim", claim, {FLOW_LABEL: flow}, spec=volume), transfer


def disruption_budget(resource: Json) -> Json:
    """Return the budget that lets a node drain evict one pod of a flow at a time."""
    spec = {
        "selector": {"matchLabels": {FLOW_LABEL: resource["metadata"]["name"]}},
        "maxUnavailable": 1,
        "unhealthyPodEvictionPolicy": "AlwaysAllow",
    }
    return _owned("PodDisruptionBudget", resource, spec=spec)


def service(resource: Json) -> Json:
    """Return the Service in front of a flow's HTTP and WebSocket nodes."""
    # a pod leaves the Service, but not its StatefulSet, when it loses the second label
    selector = {FLOW_LABEL: resource["metadata"]["name"], **PART_OF}
    ports = [{"name": "http", "port": HTTP_PORT, "targetPort": "http"}]
    return _owned("Service", resource, spec={"selector": selector, "ports": ports})


def identities_secret(resource: Json, data: Mapping[str, str]) -> Json:
    """Return the Secret with the keys and certificates of a flow's pods, which are in base64."""
    return _owned("Secret", resource, data=dict(data))


def _owned(kind: str, resource: Json, **fields: Json) -> Json:
    name = resource["metadata"]["name"]
    owned = manifest(kind, object_name(name), {**PART_OF, FLOW_LABEL: name}, **fields)
    owned["metadata"]["ownerReferences"] = [{**reference_to(resource), "controller": True}]
    return owned


def reference_to(resource: Json) -> Json:
    """Return an object reference to a resource, for owners and events."""
    metadata = resource["metadata"]
    version = KINDS[FLOW][0]
    return {"apiVersion": version, "kind": FLOW, "name": metadata["name"], "uid": metadata["uid"]}
