"""Running a JupyterHub from one folder: making it, starting it, and keeping its people."""

from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("audit", "deployments", "jobs", "monitoring"))
