"""Metrics, logs, traces and alerts."""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("deployments", "edge", "jobs", "tables"))
