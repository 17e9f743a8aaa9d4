"""Settings of the store."""

from __future__ import annotations

from pathlib import Path

from pydantic import BaseModel, ConfigDict, Field

from vgd_kernel.model.times import Seconds


class StoreSettings(BaseModel):
    """Where and how much is kept."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    state_dir: Path | None = None
    """Folder of everything that is kept; a folder of the user per server root when absent."""
    journal_size: int = Field(default=2000, ge=10, le=1_000_000)
    """Messages and log lines that are kept per deployment; the oldest go first."""
    server_name: str = ""
    """Name of this server among several; the host name and ``server_port`` when empty."""
    server_port: int = Field(default=8800, ge=1, le=65532)
    """With several servers: the first of four ports in a row that this one opens on ``listen``
    (other servers, etcd's clients, etcd's members, Dask). Unused while there is one server."""
    takeover_s: Seconds = Field(default=2.5, ge=1, le=60)
    """With several servers: how long the leader may be silent before another one takes over."""
    etcd_program: str = "etcd"
    """With several servers: the etcd (3.4 or newer) that is started beside each of them."""


__all__ = ("StoreSettings",)
