"""Running a JupyterHub from one folder: making it, starting it, and keeping its people."""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("audit", "deployments", "jobs", "monitoring"),
    public=("notebook.sharing:shared_with_me", "notebook.sharing:shares", "notebook.usage:usage"),
)
