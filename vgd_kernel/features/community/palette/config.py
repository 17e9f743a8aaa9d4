"""Settings of the palette manager."""

from __future__ import annotations

from typing import Any

from pydantic import BaseModel, ConfigDict, field_validator


class PaletteSettings(BaseModel):
    """Which packages of community nodes people may install."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    palette_allow: tuple[str, ...] = ("*",)
    """Packages that may be installed: names with ``*`` for any text, each with or without a
    version (``node-red-node-*``, ``node-red-dashboard@3.6.*``); in a variable separated by commas.
    An empty list, or ``none``, allows no package."""
    palette_scripts: bool = True
    """Whether people may have the install scripts of packages run; they are always asked first."""

    @field_validator("palette_allow", mode="before")
    @classmethod
    def _split(cls, value: Any) -> Any:
        patterns = value.replace(",", " ").split() if isinstance(value, str) else value
        return () if patterns == ["none"] else patterns


__all__ = ("PaletteSettings",)
