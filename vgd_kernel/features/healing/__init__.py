"""Keeps deployments healthy: monitor, analyse, plan, execute, and remember what helped."""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("deployments", "monitoring"))
