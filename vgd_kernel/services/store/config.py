"""Settings for the location, retention and replication of the server's state."""

from pathlib import Path

from pydantic import BaseModel, ConfigDict, Field

from vgd_kernel.toolkit.units.times import Seconds


class StoreSettings(BaseModel):
    """The location, retention and replication of the server's state."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    state_dir: Path | None = None
    """Folder for all persistent state; defaults to a per-user folder for each server root."""
    journal_size: int = Field(default=2000, ge=10, le=1_000_000)
    """Messages and log lines retained per deployment; the oldest are dropped first."""
    server_name: str = ""
    """Name of this server among several; defaults to the host name and ``server_port``."""
    server_port: int = Field(default=8800, ge=1, le=65532)
    """With several servers: the first of four consecutive ports that this one opens on ``listen``
    (other servers, etcd clients, etcd peers, Dask). Unused with a single server."""
    takeover_s: Seconds = Field(default=2.5, ge=1, le=60)
    """With several servers: how long the leader can be unresponsive before another one takes
    over."""
    etcd_program: str = "etcd"
    """With several servers: the etcd executable (3.4 or newer) that each of them starts."""
