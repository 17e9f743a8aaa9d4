"""Deployments."""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("agents", "edge", "mesh", "monitoring", "serving"))
