"""Settings of the palette manager."""

from typing import Any

from pydantic import BaseModel, ConfigDict, field_validator


class PaletteSettings(BaseModel):
    """The community node packages that users can install."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    palette_allow: tuple[str, ...] = ("*",)
    """Packages that can be installed, with ``*`` as a wildcard and an optional version
    (``node-red-node-*``, ``node-red-dashboard@3.6.*``); comma-separated in a variable. An empty
    list, or ``none``, allows no packages."""
    palette_scripts: bool = True
    """Whether users can run the install scripts of packages; they are always prompted first."""

    @field_validator("palette_allow", mode="before")
    @classmethod
    def _split(cls, value: Any) -> Any:
        patterns = value.replace(",", " ").split() if isinstance(value, str) else value
        return () if patterns == ["none"] else patterns


TABLES = {"palette": PaletteSettings}
