"""Settings of the healing service."""

from __future__ import annotations

from typing import Literal

from pydantic import BaseModel, ConfigDict, Field


class HealingSettings(BaseModel):
    """How much the platform may do by itself when a deployment is unwell."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    healing: Literal["on", "dry-run", "off"] = "on"
    """``dry-run`` records what would be done and does nothing; ``off`` does not look."""
    heal_per_hour: int = Field(default=2, ge=1)
    """Remedies for one deployment or worker within an hour; after these a person is asked."""
    heal_most_share: float = Field(default=0.2, gt=0, le=1)
    """Share of the deployments that may be treated within 10 minutes (three always may); when
    more fail at once, the cause lies elsewhere and a person is asked."""


TABLES = {"healing": HealingSettings}

__all__ = (
    "TABLES",
    "HealingSettings",
)
