"""Kubernetes: the operator for ``VisualGridDevflow`` resources, and a small API client.

The operator turns a resource into a deployment on the server, a StatefulSet of workers, and their
certificates. kopf only watches. Each pass compares everything again and the operator has no state
of its own, so it may be killed at any moment.

- `api`: the client, for one namespace. `pod_exec` runs commands in pods.
- `operator.watching` wakes `operator.reconciler`, which has one loop for each resource.
- Pure decisions: `operator.manifests`, `operator.scaling`, `operator.steering`,
  `operator.identities`, `operator.needs`, `operator.status`.
- `operator.migration` moves running pods to volumes.
- `operator.sources` fetches the flow and its secrets, and `operator.deploying` deploys it.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("deployments",), exports=("api", "operator.manifests"))
