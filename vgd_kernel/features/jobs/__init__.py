"""Notebooks that run by the clock, and the running of notebooks itself."""

from vgd_kernel.feature import Feature

FEATURE = Feature(
    requires=("deployments", "tables"),
    public=(
        "notebook.job:Job",
        "notebook.job:jobs",
        "notebook.job:schedule",
        "notebook.result:output",
        "notebook.result:result",
    ),
)
