"""Deployments."""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("agents", "ai", "audit", "edge", "serving"),
    public=("notebook.deployment:Deployment", "notebook.deployment:deployments"),
)
