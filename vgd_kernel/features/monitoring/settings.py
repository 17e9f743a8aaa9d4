"""Monitoring settings: metric retention, and export to a time series database."""

from typing import Literal

from pydantic import BaseModel, ConfigDict, Field, SecretStr, field_validator

from vgd_kernel.toolkit.units.times import Days


class SeriesSettings(BaseModel):
    """Metric retention, and export to a time series database."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    series_sample_days: Days = Field(default=1, ge=0.05, le=3650)
    """Days to retain every metric sample."""
    series_minute_days: Days = Field(default=30, ge=1, le=3650)
    """Days to retain the per-minute mean, minimum and maximum."""
    series_days: Days = Field(default=400, ge=1, le=36500)
    """Days to retain the 15-minute mean, minimum and maximum."""
    series_size_mib: int = Field(default=1024, ge=1)
    """Size limit of the time series file, checked hourly; above it, the oldest data is deleted."""
    influx_url: str = Field(default="", pattern=r"^(https?://[^\s@?#]+)?$")
    """URL of an InfluxDB or VictoriaMetrics that receives all metrics, such as
    ``http://db:8086``."""
    influx_version: Literal["1", "2", "3", "victoria"] = "1"
    """Its InfluxDB version, or ``victoria``."""
    influx_database: str = "vgd"
    """Its database (the bucket in version 2), which must already exist in versions 1 and 2."""
    influx_org: str = ""
    """The organization, in version 2."""
    influx_user: str = ""
    """The user name, if no token is used."""
    influx_password: SecretStr | None = None
    """That user's password; the variable is hidden from flows."""
    influx_token: SecretStr | None = None
    """Its API token; the variable is hidden from flows."""
    influx_outbox_mib: float = Field(default=256, gt=0)
    """Buffer size for compressed metrics while that database is unavailable; when it is full, the
    oldest are dropped."""

    @field_validator("influx_version", mode="before")
    @classmethod
    def _as_text(cls, version: object) -> str:
        return str(version)  # TOML has ``2`` as a number


TABLES = {"series": SeriesSettings}
