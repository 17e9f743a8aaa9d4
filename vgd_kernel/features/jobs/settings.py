"""Job scheduler settings: concurrency, catch-up, the MQTT broker and the mail server."""

from pydantic import BaseModel, ConfigDict, Field, SecretStr

from vgd_kernel.toolkit.units.times import Seconds, WholeSeconds

KERNEL_START_S = 300
"""Default startup timeout for kernels; the usual 60 s are short for a shared disk."""


class ScheduleSettings(BaseModel):
    """Settings for running jobs and sending their notifications."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    jobs_at_once: int = Field(default=2, ge=1, le=64)
    """Maximum concurrent job runs; additional runs wait as ``queued``."""
    late_limit_s: Seconds = Field(default=60.0, gt=0)
    """A due time older than this counts as missed (no server was running, or the machine slept),
    and the job's ``catch_up`` setting applies."""
    caught_up_runs: int = Field(default=100, ge=1, le=10_000)
    """Maximum missed due times that a job with ``catch_up = "all"`` catches up on."""
    waiting_runs: int = Field(default=100, ge=1, le=10_000)
    """Maximum queued runs per job; additional runs are recorded as skipped."""
    file_look_s: Seconds = Field(default=1.0, gt=0)
    """Polling interval for files that trigger jobs; a file counts once it is unchanged for this
    long."""
    kernel_start_s: WholeSeconds = Field(default=KERNEL_START_S, ge=1)
    """Startup timeout for the kernel of a job's notebook, including its profile's startup code."""
    job_broker: SecretStr | None = None
    """MQTT broker whose messages trigger jobs: ``mqtt://USER:PASSWORD@HOST:1883``, or ``mqtts://``
    for TLS. Without one, events arrive only through ``POST /vgd/api/events``."""
    job_broker_relay: SecretStr | None = None
    """URL at which a hub's service connects this space to the job broker; set by the service."""
    mail_server: SecretStr | None = None
    """SMTP server for email: ``smtp://USER:PASSWORD@HOST:587``, or ``smtps://`` for implicit TLS.
    No email is sent if unset."""
    mail_allow_plaintext: bool = False
    """Whether the password may be sent without TLS to a mail server on another machine."""
    mail_relay: SecretStr | None = None
    """URL at which a hub's service sends the email of this space; set by the service."""
    mail_sender: str = "visualgriddev@localhost"
    """Sender address of these emails."""
    public_url: str = ""
    """Public URL of this server or its JupyterHub, such as ``https://hub.plant.example``. Used in
    notifications and links to reports. Defaults to the server's own address."""
    space_name: str = ""
    """Name of the JupyterHub space that this server runs; set by the hub's service."""


TABLES = {"schedule": ScheduleSettings}
