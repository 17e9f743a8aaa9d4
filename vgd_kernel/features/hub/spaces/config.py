"""`SpaceSettings`: the storage locations and system accounts of a hub's spaces."""

from pathlib import Path

from pydantic import BaseModel, ConfigDict, Field

from vgd_kernel.toolkit.units.times import Seconds


class SpaceSettings(BaseModel):
    """The storage locations and accounts of JupyterHub spaces."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    spaces_dir: Path | None = None
    """Folder for spaces whose owner has no account on the service's machine; defaults to one in the
    service user's state folder."""
    spaces_files: str = ""
    """Folder with the notebooks and flows of such a space, as shown by its owner's Jupyter server,
    such as ``/srv/homes/{name}``; defaults to a folder in the space."""
    spaces_account: str = ""
    """Account that runs such spaces when the service runs as root. Without one, they are not
    started, because code running as root could access every user's data."""
    space_pod: Path | None = None
    """Pod template file for spaces; set by the Helm chart. Each space then runs as a pod in the
    service's namespace instead of as a process."""
    space_rests_after_s: Seconds = Field(default=900.0, gt=0)
    """Idle timeout in seconds, after which a space with no jobs or deployments is stopped."""
    hub_limits: Path | None = None
    """File with the hub's limits (``vgd limit --hub``); set by the service for each space."""
