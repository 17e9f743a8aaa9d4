"""Settings of spaces."""

from __future__ import annotations

from pathlib import Path

from pydantic import BaseModel, ConfigDict, Field

from vgd_kernel.model.times import Seconds


class SpaceSettings(BaseModel):
    """Where the spaces of a JupyterHub's users are, and whose their processes are."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    spaces_dir: Path | None = None
    """Folder of the spaces whose owner has no account on the service's machine; one in the state
    folder of the service's user when absent."""
    spaces_files: str = ""
    """Where such a space has its notebooks and flows, ``/srv/homes/{name}`` say: the folder that
    the owner's Jupyter server shows; one in the space when empty."""
    spaces_account: str = ""
    """Account that runs such a space when the service is root. Without one they are refused: what a
    person may run as root, they may do to everybody."""
    space_pod: Path | None = None
    """File with the template of a space's pod; the Helm chart sets it. Each space is then a pod in
    the service's namespace, not a process."""
    space_rests_after_s: Seconds = Field(default=900.0, gt=0)
    """Seconds without a request after which a space without jobs and deployments is stopped."""
    hub_limits: Path | None = None
    """File with the limits of the hub (``vgd limit --hub``); the service names it to each space."""


__all__ = ("SpaceSettings",)
