"""Settings of metrics, logs, traces and alerts."""

import re
from pathlib import Path
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, SecretStr, field_validator

from vgd_kernel.toolkit.units.times import Seconds

_RECEIVER = re.compile(
    r"(slack:|notify:)?https?://[\w.:@%\[\]-]+([/?]\S*)?|(?!https?:)[a-z0-9]+://\S+"
    r"|mailto:\S+@\S+|flow:[^/]+/.+"
)


class TelemetrySettings(BaseModel):
    """Export settings for metrics, logs, traces and alerts."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    metrics_interval_s: Seconds = Field(default=5.0, ge=0.1, le=300)
    """Interval between metric snapshots; alerts and remedies are evaluated on each."""
    metrics_port: int | None = Field(default=None, ge=0, le=65_535)
    """Port on which ``vgd worker`` and ``vgd serve`` serve only ``/metrics``; disabled if unset.
    The server always has the metrics of all its workers."""
    metrics_host: str = "127.0.0.1"
    """Address of that port; ``0.0.0.0`` for a Prometheus on another machine."""
    metrics_token: SecretStr | None = None
    """Bearer token that this port requires; if unset, it is open to anyone who can reach it."""
    log_format: Literal["text", "json"] = "text"
    """With ``json``, a server, a worker and ``vgd serve`` write one JSON object per line to
    standard output; a server adds the log lines of its deployments."""
    trace_share: float = Field(default=0.0, ge=0, le=1)
    """Trace sampling rate (0 to 1) for messages from sources; above 0, every message whose caller
    traces it is also traced. A *trace* node samples by a condition instead."""
    trace_flows: tuple[str, ...] = ()
    """Comma-separated flows that the sampling rate applies to; all if empty."""
    trace_endpoint: str = Field(default="", pattern=r"^$|^https?://[^/]")
    """OTLP/HTTP endpoint for spans, such as ``http://localhost:4318``; requires the ``telemetry``
    extra. ``OTEL_EXPORTER_OTLP_HEADERS`` adds headers."""
    alert_to: tuple[SecretStr, ...] = ()
    """Comma-separated alert receivers, in addition to the log: ``mailto:ADDRESS``, a URL that
    receives JSON, ``slack:`` followed by a webhook URL that accepts ``{"text": …}`` (Slack,
    Mattermost, Google Chat), an Apprise URL (``discord://…``), or ``flow:DEPLOYMENT/NODE``."""
    alert_rules: tuple[Path, ...] = ()
    """Comma-separated Prometheus rule files, relative to the server's folder; reloaded when they
    change. A rule overrides a built-in one with the same name."""
    builtin_alerts: bool = True
    """Whether the built-in rules are evaluated."""
    alert_wait_s: Seconds = Field(default=30.0, ge=0, le=3600)
    """Alerts are grouped into one notification for this long; later notifications for the same rule
    wait ten times as long."""
    alert_repeat_s: Seconds = Field(default=14_400.0, gt=0)
    """Reminder interval for unacknowledged alerts."""

    @field_validator("trace_flows", "alert_to", "alert_rules", mode="before")
    @classmethod
    def _split(cls, value: Any) -> Any:
        if isinstance(value, str):
            return [part.strip() for part in value.split(",") if part.strip()]
        return value

    @field_validator("alert_to")
    @classmethod
    def _check_receivers(cls, receivers: tuple[SecretStr, ...]) -> tuple[SecretStr, ...]:
        if not all(_RECEIVER.fullmatch(each.get_secret_value()) for each in receivers):
            raise ValueError(
                "mailto:ADDRESS, https://…, slack:https://…, an Apprise URL or flow:DEPLOYMENT/NODE"
            )
        return receivers
