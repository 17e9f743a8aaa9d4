"""Settings of worker upgrades."""

from pydantic import BaseModel, ConfigDict


class UpgradeSettings(BaseModel):
    """Controls whether a server can upgrade this machine's workers."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    allow_upgrades: bool = True
    """Let the server's administrator upgrade this worker. Set it on the device."""


TABLES = {"upgrades": UpgradeSettings}
