"""Settings of the healing service."""

from typing import Literal

from pydantic import BaseModel, ConfigDict, Field


class HealingSettings(BaseModel):
    """Limits on automatic remedies for unhealthy deployments."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    healing: Literal["on", "dry-run", "off"] = "on"
    """``dry-run`` records what would be done without doing it; ``off`` disables detection."""
    heal_per_hour: int = Field(default=2, ge=1)
    """Maximum remedies per hour for one deployment or worker; further ones need approval."""
    heal_most_share: float = Field(default=0.2, gt=0, le=1)
    """Maximum share of deployments remedied within 10 minutes (at least three). When more fail at
    once, the cause is probably elsewhere, and remedies need approval."""


TABLES = {"healing": HealingSettings}
