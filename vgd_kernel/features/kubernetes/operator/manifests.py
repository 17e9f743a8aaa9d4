"""The objects that a resource owns. Pure.

The chart gives the template of a worker's pod; here it gets what belongs to one flow.
"""

from __future__ import annotations

import copy
import re
from collections.abc import Mapping

from vgd_kernel.features.kubernetes.api import FLOW, KINDS, Json, manifest
from vgd_kernel.features.kubernetes.operator.document import WORKER_LABEL, secret_variable
from vgd_kernel.features.kubernetes.operator.spec import FlowSpec

FLOW_LABEL = "visualgriddev.io/flow"

PART_OF = {"app.kubernetes.io/part-of": "visualgriddev"}
"""On all that the chart and the operator make; a flow may not refer to such a Secret."""

HTTP_PORT = 1880


def object_name(flow: str) -> str:
    """Return the name of a flow's StatefulSet, Service and Secret."""
    return f"flow-{flow}"


def pod_name(flow: str, ordinal: int) -> str:
    """Return the name of a pod, which is that of its worker and of its certificate."""
    return f"{object_name(flow)}-{ordinal}"


def ordinal_of(flow: str, worker: str) -> int | None:
    """Return which pod of a flow a worker is; None for all others.

    >>> ordinal_of("a", "flow-a-12"), ordinal_of("a", "flow-a-1-2")
    (12, None)
    """
    match = re.fullmatch(rf"{re.escape(object_name(flow))}-([0-9]+)", worker)
    return None if match is None else int(match[1])


def stateful_set(resource: Json, spec: FlowSpec, template: Json, pods: int, digest: str) -> Json:
    """Return the workers of a flow.

    Args:
        resource: Their owner.
        spec: Of the resource.
        template: Of a pod, as the chart gives it; the worker is its first container.
        pods: How many.
        digest: Of the secrets and the authority; pods are replaced when it changes.
    """
    name, template = resource["metadata"]["name"], copy.deepcopy(template)
    metadata, pod = template["metadata"], template["spec"]
    metadata.setdefault("labels", {})[FLOW_LABEL] = name
    metadata.setdefault("annotations", {})["visualgriddev.io/secrets"] = digest
    pod |= spec.placement.model_dump(by_alias=True, exclude_none=True, exclude={"when_alone"})
    pod["volumes"].append({"name": "identities", "secret": {"secretName": object_name(name)}})
    worker = pod["containers"][0]
    worker["image"] = spec.image or worker["image"]
    if spec.resources is not None:
        worker["resources"] = spec.resources
    worker["args"] += ["--label", f"{WORKER_LABEL}={name}"]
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
    return _owned("StatefulSet", resource, spec=fields)


def service(resource: Json) -> Json:
    """Return the Service in front of a flow's HTTP and WebSocket nodes."""
    selector = {FLOW_LABEL: resource["metadata"]["name"]}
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
    """Return what names a resource as an owner, or as the subject of an event."""
    metadata = resource["metadata"]
    version = KINDS[FLOW][0]
    return {"apiVersion": version, "kind": FLOW, "name": metadata["name"], "uid": metadata["uid"]}


__all__ = (
    "FLOW_LABEL", "PART_OF", "identities_secret", "object_name", "ordinal_of", "pod_name",
    "reference_to", "service", "stateful_set",
)  # fmt: skip
