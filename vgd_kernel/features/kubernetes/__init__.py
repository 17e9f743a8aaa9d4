"""Kubernetes: the operator for ``VisualGridDevflow`` resources, and a small API client.

- `api`: the client, for one namespace.
- `operator`: turns each resource into a deployment, a StatefulSet of workers, and certificates.
"""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("deployments",), exports=("api", "operator.manifests"))
