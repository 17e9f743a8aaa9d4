"""Settings of metrics, logs, traces and alerts."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, SecretStr, field_validator

from vgd_kernel.model.times import Seconds

_RECEIVER = re.compile(r"(slack:)?https?://[\w.:@%\[\]-]+([/?]\S*)?|mailto:\S+@\S+|flow:[^/]+/.+")


class TelemetrySettings(BaseModel):
    """How metrics, logs, traces and alerts leave the platform."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    metrics_interval_s: Seconds = Field(default=5.0, ge=0.1, le=300)
    """Time between two snapshots of all metrics; alerts and remedies are decided on each."""
    metrics_port: int | None = Field(default=None, ge=0, le=65_535)
    """Port on which ``vgd worker`` and ``vgd serve`` answer ``/metrics`` and nothing else; none
    when absent. The server has the metrics of all its workers in any case."""
    metrics_host: str = "127.0.0.1"
    """Address of that port; ``0.0.0.0`` for a Prometheus on another machine."""
    metrics_token: SecretStr | None = None
    """Bearer token that this port asks for; it is open to all who reach it when absent."""
    log_format: Literal["text", "json"] = "text"
    """With ``json`` a server, a worker and ``vgd serve`` write one JSON object per line to the
    standard output; a server adds the log lines of its deployments."""
    trace_share: float = Field(default=0.0, ge=0, le=1)
    """Share (0 to 1) of the messages from sources that are traced; above 0, also every message
    whose caller traces it. A *trace* node samples by a condition instead."""
    trace_flows: tuple[str, ...] = ()
    """Names of the flows that this share is for, separated by commas; all when empty."""
    trace_endpoint: str = Field(default="", pattern=r"^$|^https?://[^/]")
    """OTLP/HTTP address that spans are sent to, as in ``http://localhost:4318``; needs the extra
    ``telemetry``. ``OTEL_EXPORTER_OTLP_HEADERS`` adds headers."""
    alert_to: tuple[SecretStr, ...] = ()
    """Who is told of alerts besides the log, separated by commas: ``mailto:ADDRESS``, a web address
    that gets JSON, ``slack:`` and the address of a hook that takes ``{"text": …}`` (Slack,
    Mattermost, Google Chat), or ``flow:DEPLOYMENT/NODE``."""
    alert_rules: tuple[Path, ...] = ()
    """Files of Prometheus rules, relative to the server's folder and separated by commas; read
    again when they change. A rule takes the place of a built-in one of the same name."""
    builtin_alerts: bool = True
    """Whether the rules that come with the package are evaluated."""
    alert_wait_s: Seconds = Field(default=30.0, ge=0, le=3600)
    """News of alerts is gathered for so long into one message; further news of the same rule waits
    ten times as long."""
    alert_repeat_s: Seconds = Field(default=14_400.0, gt=0)
    """People are reminded after so long of an alert that nobody has acknowledged."""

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
            raise ValueError("mailto:ADDRESS, https://…, slack:https://… or flow:DEPLOYMENT/NODE")
        return receivers


__all__ = ("TelemetrySettings",)
