"""VisualGridDev: visual flows that live in Jupyter.

Importing this package is cheap and needs no Jupyter; the names below are loaded when they are
first asked for.
"""

from __future__ import annotations

import importlib
import sys
from typing import TYPE_CHECKING, Any

from vgd_kernel._moved_modules import MovedModules

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.notebook.deployment import Deployment, deployments
    from vgd_kernel.features.documents.notebook import VectorStore
    from vgd_kernel.features.hub.notebook.sharing import shared_with_me, shares
    from vgd_kernel.features.hub.notebook.usage import usage
    from vgd_kernel.features.jobs.notebook.job import Job, jobs, schedule
    from vgd_kernel.features.mesh.notebook import mesh
    from vgd_kernel.features.serving.notebook import ModelRegistry
    from vgd_kernel.notebook.flow import Flow
    from vgd_kernel.notebook.live_run import LiveRun
    from vgd_kernel.notebook.node_types import node
    from vgd_kernel.notebook.result import output, result
    from vgd_kernel.notebook.server import connect

    __version__: str

sys.meta_path.append(MovedModules())

_HOMES = {
    "Deployment": "deployment",
    "Flow": "flow",
    "Job": "job",
    "LiveRun": "live_run",
    "ModelRegistry": "model_registry",
    "VectorStore": "vector_store",
    "connect": "server",
    "deployments": "deployment",
    "jobs": "job",
    "mesh": "mesh_view",
    "node": "node_types",
    "output": "result",
    "result": "result",
    "schedule": "job",
    "shared_with_me": "sharing",
    "shares": "sharing",
    "usage": "usage",
}


def __getattr__(name: str) -> Any:
    """Load a public name from its module of `vgd_kernel.notebook`."""
    if name == "__version__":
        return importlib.import_module("importlib.metadata").version("visualgriddev")
    home = _HOMES.get(name)
    if home is None:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(importlib.import_module(f"vgd_kernel.notebook.{home}"), name)


def load_ipython_extension(shell: Any) -> None:
    """Load the magics ``%vgd`` and ``%%flow`` (``%load_ext vgd_kernel``)."""
    from vgd_kernel.notebook import document, magics

    magics.register(shell)
    document.register(shell)


def _jupyter_labextension_paths() -> list[dict[str, str]]:
    """Tell JupyterLab where the built extension lies."""
    return [{"src": "labextension", "dest": "@visualgriddev/labextension"}]


__all__ = (
    "Deployment",
    "Flow",
    "Job",
    "LiveRun",
    "ModelRegistry",
    "VectorStore",
    "connect",
    "deployments",
    "jobs",
    "mesh",
    "node",
    "output",
    "result",
    "schedule",
    "shared_with_me",
    "shares",
    "usage",
)
