"""Settings of the cluster service."""

from __future__ import annotations

from pathlib import Path

from pydantic import BaseModel, ConfigDict, Field

from vgd_kernel.model.times import Seconds

BUSY_LIMIT_S = 300.0
"""The default of ``busy_limit_s``."""


class ClusterSettings(BaseModel):
    """Which workers run deployments, and when one of them counts as lost."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    scheduler: str = ""
    """Address of an existing Dask scheduler (``tcp://host:port``); empty starts an own cluster."""
    tasks: str = ""
    """Dask cluster of nodes that run on ``dask``: the address of one that all share, or
    ``gateway+http://…``, where dask-gateway gives everybody one of their own. When empty, the
    cluster of the worker that they run on, else ``scheduler``."""
    listen: str = "127.0.0.1"
    """Address where workers of other machines reach the own cluster; needs ``vgd ca init``."""
    join_port: int = Field(default=8790, ge=0, le=65535)
    """Port where new machines join by a token; used while ``listen`` is not this machine alone."""
    scheduler_port: int = Field(default=0, ge=0, le=65535)
    """Port of the own cluster's Dask scheduler; when 0, a free one that stays the same."""
    identity: Path | None = None
    """Folder that says who this machine is (``vgd ca issue``); one of the user's when absent."""
    client_identity: Path | None = None
    """Folder of an identity of the role client, by which nodes that run on a worker may send tasks
    to a cluster with TLS (``vgd ca issue NAME --role client``)."""
    workers: int = Field(default=2, ge=0, le=64)
    """Worker processes of the own cluster."""
    most_workers: int = Field(default=0, ge=0, le=64)
    """Worker processes that the own cluster grows to while much waits or answers are late, and
    shrinks from when it is calm; 0 (or not more than ``workers``): their number is fixed."""
    silent_after_s: Seconds = Field(default=2.0, gt=0.5)
    """A worker whose pulse is not heard for this long is lost (a killed one is noticed at once)."""
    busy_limit_s: Seconds = Field(default=BUSY_LIMIT_S, ge=1, le=7 * 24 * 3600)
    """A worker that one call blocks for this long is stuck: it is ended, and that flow fails."""
    orphan_timeout_s: Seconds = Field(default=60.0, gt=0)
    """Workers of the own cluster end when no server has spoken to them for this long."""
    look_every_s: Seconds = Field(default=0.5, gt=0)
    """How often the Dask scheduler is asked which workers there are."""


__all__ = ("BUSY_LIMIT_S", "ClusterSettings")
