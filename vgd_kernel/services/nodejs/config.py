"""Settings of Node.js and of the packages that it runs."""

from pathlib import Path

from pydantic import BaseModel, ConfigDict, Field

from vgd_kernel.toolkit.units.times import Seconds


class NodeJsSettings(BaseModel):
    """The Node.js executable for community nodes, and the location of their packages."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    node: str = ""
    """The ``node`` executable, 26 or newer; defaults to the one from the ``nodejs`` extra, or on
    PATH."""
    palette_dir: Path | None = None
    """Folder whose ``node_modules`` contains community nodes; defaults to ``palette`` next to the
    user's secrets, which in a hub is in the space's folder."""
    node_red_dir: Path | None = None
    """Folder whose ``node_modules`` holds Node-RED's runtime, for machines that cannot reach npm;
    by default it is installed with the first community node."""
    node_silence_s: Seconds = Field(default=10.0, gt=0)
    """Heartbeat timeout in seconds, after which Node.js is restarted."""
