"""Settings of Python environments."""

from typing import Any

from pydantic import BaseModel, ConfigDict, Field, field_validator

from vgd_kernel.toolkit.units.times import Days


class EnvironmentSettings(BaseModel):
    """Settings for the Python packages that flows can install, and their source."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    bring_packages: bool = False
    """Install the Python packages that flows declare without asking for consent each time."""
    package_allow: tuple[str, ...] = ("*",)
    """Python packages that flows can use on this machine, including dependencies, with ``*`` as a
    wildcard and an optional version (``acme-*``, ``numpy==2.*``); comma-separated in a variable.
    An empty list, or ``none``, allows no packages."""
    package_index: str = ""
    """URL of the Python package index, or the absolute path of a folder of wheels. By default, the
    server uses uv's configuration, and a worker gets packages from its server."""
    package_keep_days: Days = Field(default=14, ge=1)
    """Days after which an unused Python environment is deleted."""

    @field_validator("package_allow", mode="before")
    @classmethod
    def _split(cls, value: Any) -> Any:
        patterns = value.replace(",", " ").split() if isinstance(value, str) else value
        return () if patterns == ["none"] else patterns


TABLES = {"environments": EnvironmentSettings}
