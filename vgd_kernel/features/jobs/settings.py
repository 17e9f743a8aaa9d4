"""Settings of the schedule service."""

from __future__ import annotations

from pydantic import BaseModel, ConfigDict, Field, SecretStr

from vgd_kernel.model.times import Seconds, WholeSeconds

KERNEL_START_S = 300
"""Seconds that a kernel may take when nobody says; the usual 60 s are short for a shared disk."""


class ScheduleSettings(BaseModel):
    """How jobs are run."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    jobs_at_once: int = Field(default=2, ge=1, le=64)
    """Runs of jobs that go on at the same time; further ones wait as ``queued``."""
    late_limit_s: Seconds = Field(default=60.0, gt=0)
    """A due time longer ago was missed (no server ran, the machine slept); then a job's
    ``catch_up`` says what becomes of it."""
    caught_up_runs: int = Field(default=100, ge=1, le=10_000)
    """Most missed due times that a job with ``catch_up = "all"`` makes up for."""
    waiting_runs: int = Field(default=100, ge=1, le=10_000)
    """Most runs of one job that wait; further ones are left out, and say so."""
    file_look_s: Seconds = Field(default=1.0, gt=0)
    """Wait between two looks at files that start jobs; a file counts when it has not changed for
    so long."""
    kernel_start_s: WholeSeconds = Field(default=KERNEL_START_S, ge=1)
    """Longest wait for the kernel of a job's notebook; it loads what its profile says first."""
    job_broker: SecretStr | None = None
    """MQTT broker whose messages start jobs: ``mqtt://USER:PASSWORD@HOST:1883``, ``mqtts://`` for
    TLS; without one they come by ``POST /vgd/api/events`` alone."""
    job_broker_relay: SecretStr | None = None
    """Where a hub's service connects this space to the job broker; set by the service."""
    mail_server: SecretStr | None = None
    """Who sends the mails of jobs: ``smtp://USER:PASSWORD@HOST:587``, or ``smtps://`` for a port
    that is encrypted from the start; no mails when absent."""
    mail_allow_plaintext: bool = False
    """Whether the password may be sent without TLS to a mail server on another machine."""
    mail_relay: SecretStr | None = None
    """Where a hub's service sends the email of this space; set by the service."""
    mail_sender: str = "visualgriddev@localhost"
    """Address that these mails come from."""
    public_url: str = ""
    """Address at which people reach this server, or its JupyterHub: ``https://hub.plant.example``.
    Notices name it, and links to reports begin with it. The server's own address when empty."""
    space_name: str = ""
    """Name of the space of a JupyterHub that this server is; set by the hub's service."""


TABLES = {"schedule": ScheduleSettings}

__all__ = (
    "TABLES",
    "ScheduleSettings",
)
