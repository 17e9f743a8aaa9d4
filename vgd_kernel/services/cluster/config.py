"""Settings of the Dask cluster that runs deployments: its workers and their timeouts."""

from pathlib import Path
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, SecretStr, field_validator

from vgd_kernel.toolkit.units.times import Seconds

BUSY_LIMIT_S = 300.0
"""The default of ``busy_limit_s``."""


PORTS_PER_WORKER = 4
"""For commands, heartbeats, wires and Dask, in this order."""


class ClusterSettings(BaseModel):
    """The workers that run deployments, and the timeouts after which they count as lost."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    scheduler: str = ""
    """Address of an existing Dask scheduler (``tcp://host:port``); if empty, a built-in cluster is
    started."""
    job_wait_s: Seconds = Field(default=60.0, ge=0)
    """How long a server that is stopped, and the upgrade of a worker, wait for running jobs."""
    tasks: str = ""
    """Dask cluster for nodes that run on ``dask``: the address of a shared one, or
    ``gateway+http://…`` for a Dask Gateway that gives each user their own. Defaults to the cluster
    of the node's worker, otherwise ``scheduler``."""
    listen: str = "127.0.0.1"
    """Address at which workers on other machines reach the built-in cluster; requires ``vgd ca
    init``."""
    join_port: int = Field(default=8790, ge=0, le=65535)
    """Port on which new machines join with a token, and the only one that devices dial; used if
    ``listen`` is not a loopback address or ``join_address`` is set, and the server holds the
    certificate authority."""
    join_address: str = Field(
        default="", pattern=r"^(https?://[^\s@#/][^\s@#]*|[^\s@/]+:\d{1,5})?$"
    )
    """Public address of the join port, which tokens carry: the URL of a reverse proxy, or the
    ``host:port`` of a port forwarding."""
    dial_out: Literal["auto", "on", "off"] = "auto"
    """Whether a worker uses only the connection that it dials to the join port. ``auto``: when it
    and the server cannot reach each other directly. Such a worker appears offline while a long call
    holds Python's interpreter lock, and a very large state value delays its heartbeats."""
    metered: bool = False
    """Whether a worker minimizes its traffic: it dials out, and reports less often. Self-healing
    then ignores its node metrics, and it stays out of the mesh unless ``mesh`` is ``on``."""
    worker_proxy: SecretStr = SecretStr("")
    """HTTP proxy through which a worker dials out, as ``http://[user:password@]host:port``. Without
    it, ``HTTPS_PROXY`` is used when a direct connection fails."""
    worker_port: int = Field(default=0, ge=0, le=65000)
    """First of the four consecutive ports that a worker listens on; 0 picks free ports. Each
    built-in worker takes the next four."""
    scheduler_port: int = Field(default=0, ge=0, le=65535)
    """Port of the built-in Dask scheduler; 0 picks a free port and reuses it."""
    cluster_accounts: tuple[str, ...] = ()
    """Accounts on this Linux machine, besides yours and root, that can run code on the built-in
    cluster and read Dask's HTTP pages: user names or IDs, comma-separated in a variable, or ``*``
    for all, which a kernel that reports no accounts needs unless the cluster has certificates. A
    ``vgd worker`` with a certificate reads this setting itself, for its own pages."""
    identity: Path | None = None
    """Folder with this machine's identity (``vgd ca issue``); defaults to a per-user folder."""
    client_identity: Path | None = None
    """Folder with a client identity, which lets nodes on a worker send tasks to a cluster with TLS
    (``vgd ca issue NAME --role client``)."""
    workers: int = Field(default=2, ge=0, le=64)
    """Number of worker processes in the built-in cluster. After a failover, parts without ``near``
    or ``apart`` are spread again, and so restarted, once the workers have been back for 30 s."""
    most_workers: int = Field(default=0, ge=0, le=64)
    """Maximum workers that the built-in cluster scales up to when queues grow or responses are
    slow; it scales down when idle. 0, or at most ``workers``, disables autoscaling."""
    silent_after_s: Seconds = Field(default=2.0, gt=0.5)
    """Heartbeat timeout after which a worker is considered lost (a killed worker is detected
    immediately)."""
    busy_limit_s: Seconds = Field(default=BUSY_LIMIT_S, ge=1, le=7 * 24 * 3600)
    """A worker that a single call blocks for this long is terminated, and that flow fails."""
    orphan_timeout_s: Seconds = Field(default=60.0, gt=0)
    """Workers in the built-in cluster exit after this long without contact with a server."""
    look_every_s: Seconds = Field(default=0.5, gt=0)
    """How often the Dask scheduler is polled for its workers."""

    @field_validator("cluster_accounts", mode="before")
    @classmethod
    def _split(cls, value: Any) -> Any:
        if isinstance(value, str):
            return value.replace(",", " ").split()
        return list(map(str, value)) if isinstance(value, list) else value
