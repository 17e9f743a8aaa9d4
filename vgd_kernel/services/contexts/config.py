"""Settings of the context stores."""

import json
import re
from pathlib import Path
from typing import Any, Literal

from pydantic import AliasChoices, BaseModel, ConfigDict, Field, field_validator, model_validator

from vgd_kernel.toolkit.runtime.context_stores import REPLICATED
from vgd_kernel.toolkit.units.times import Seconds

_NAME = re.compile(r"[A-Za-z0-9_]+\Z")


class ContextStoreSettings(BaseModel):
    """One named context store; the keys are those of Node-RED's ``contextStorage``."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    module: Literal["memory", "localfilesystem", "sqlite"]
    """Storage backend for its values."""
    dir: Path | None = None
    """Folder for its data; defaults to the state folder."""
    base: str = Field(default="context", min_length=1)
    """Folder (``localfilesystem``) or file name (``sqlite``) inside ``dir``."""
    cache: bool = True
    """``localfilesystem``: if false, every access checks whether the file was changed
    externally."""
    flush_interval_s: Seconds = Field(
        default=30.0, ge=0, validation_alias=AliasChoices("flush_interval_s", "flushInterval")
    )
    """Seconds between a change and its write, which is the most that a killed process loses."""

    @model_validator(mode="before")
    @classmethod
    def _flatten(cls, data: Any) -> Any:
        """Also accept Node-RED's format, which has the options under ``config``."""
        if isinstance(data, str):
            return {"module": data}
        if isinstance(data, dict) and isinstance(data.get("config"), dict):
            return {**{k: v for k, v in data.items() if k != "config"}, **data["config"]}
        return data


class ContextSettings(BaseModel):
    """The stores for node, flow and global context values."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    context_stores: dict[str, ContextStoreSettings] = Field(default_factory=dict)
    """Named stores; in a variable, JSON or ``file=localfilesystem,fast=memory``."""
    default_store: str = ""
    """Store to use when none is specified; defaults to ``default`` or the first store."""
    state_interval_s: Seconds = Field(default=5.0, ge=0.05)
    """How often changes to a deployment's state are saved, which is the most that a killed worker
    loses."""

    @model_validator(mode="before")
    @classmethod
    def _read(cls, data: Any) -> Any:
        """Read the text of a variable, and the alias ``default = "name"`` of Node-RED."""
        if not isinstance(data, dict):
            return data
        stores = _stores(data.get("context_stores", {}))
        alias = stores.get("default") if isinstance(stores, dict) else None
        if isinstance(alias, str) and alias in stores:
            rest = {name: store for name, store in stores.items() if name != "default"}
            return {"default_store": stores["default"], **data, "context_stores": rest}
        return {**data, "context_stores": stores}

    @field_validator("context_stores")
    @classmethod
    def _check_names(
        cls, stores: dict[str, ContextStoreSettings]
    ) -> dict[str, ContextStoreSettings]:
        for name in stores:
            if not _NAME.match(name) or name == "_":
                raise ValueError(
                    f'the store name "{name}" is invalid; use only letters, digits and underscores'
                )
        return stores

    def kept_stores(self, *, replicated: bool = False) -> dict[str, bool]:
        """Map a deployment's store names, default first, to whether each is persistent.

        A deployment moves between workers, so the server persists every store that is not set to
        ``memory``. ``replicated`` adds that store (`vgd_kernel.toolkit.runtime.context_stores`).
        """
        names = dict.fromkeys((self.default_store or "default", *self.context_stores))
        stores = {
            name: self.context_stores[name].module != "memory"
            for name in names
            if name in self.context_stores
        }
        if replicated or REPLICATED in stores:
            return {**(stores or {"memory": True}), REPLICATED: True}
        return stores

    @model_validator(mode="after")
    def _check_default(self) -> ContextSettings:
        known = tuple(self.context_stores) or ("memory",)
        if self.default_store and self.default_store not in known:
            names = ", ".join(known)
            raise ValueError(f'the default store "{self.default_store}" is not one of: {names}')
        return self


def _stores(value: Any) -> Any:
    if not isinstance(value, str):
        return value
    if value.lstrip().startswith("{"):
        return json.loads(value)
    pairs = (part.partition("=") for part in value.split(","))
    return {name.strip(): module.strip() for name, _, module in pairs}
