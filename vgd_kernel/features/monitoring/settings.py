"""Settings of the time series."""

from __future__ import annotations

from typing import Literal

from pydantic import BaseModel, ConfigDict, Field, SecretStr, field_validator

from vgd_kernel.model.times import Days


class SeriesSettings(BaseModel):
    """How long metrics are kept, and which time series database gets them too."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    series_sample_days: Days = Field(default=1, ge=0.05, le=3650)
    """Days for which every sample of the metrics is kept."""
    series_minute_days: Days = Field(default=30, ge=1, le=3650)
    """Days for which mean, least and greatest value of each minute are kept."""
    series_days: Days = Field(default=400, ge=1, le=36500)
    """Days for which those of each quarter of an hour are kept."""
    series_size_mib: int = Field(default=1024, ge=1)
    """Size of the file of time series; above it the oldest go early, checked once an hour."""
    influx_url: str = Field(default="", pattern=r"^(https?://[^\s@?#]+)?$")
    """Address of an InfluxDB or VictoriaMetrics that gets all metrics, as ``http://db:8086``."""
    influx_version: Literal["1", "2", "3", "victoria"] = "1"
    """Which version of InfluxDB that is, or ``victoria``."""
    influx_database: str = "vgd"
    """Its database, in version 2 the bucket; versions 1 and 2 need it to be there."""
    influx_org: str = ""
    """The organisation, in version 2."""
    influx_user: str = ""
    """The user, where there is no token."""
    influx_password: SecretStr | None = None
    """That user's password; flows do not see the variable."""
    influx_token: SecretStr | None = None
    """The token of its API; flows do not see the variable."""
    influx_outbox_mib: float = Field(default=256, gt=0)
    """Room for compressed metrics while that database is away; then the oldest are dropped."""

    @field_validator("influx_version", mode="before")
    @classmethod
    def _as_text(cls, version: object) -> str:
        return str(version)  # TOML has ``2`` as a number


TABLES = {"series": SeriesSettings}

__all__ = (
    "TABLES",
    "SeriesSettings",
)
