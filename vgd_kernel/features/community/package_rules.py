"""Which packages ``settings.js`` lets people install and load; no I/O."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Self

from vgd_kernel.model.security.module_rules import passes


@dataclass(frozen=True, slots=True)
class PackageRules:
    """Node-RED's ``externalModules.palette``.

    Attributes:
        may_install: ``allowInstall``, which also covers removal.
        may_update: ``allowUpdate``.
        allowed: ``allowList``.
        denied: ``denyList``.
        updatable: ``allowUpdateList``.
        frozen: ``denyUpdateList``.
    """

    may_install: bool = True
    may_update: bool = True
    allowed: tuple[str, ...] = ("*",)
    denied: tuple[str, ...] = ()
    updatable: tuple[str, ...] = ("*",)
    frozen: tuple[str, ...] = ()

    @classmethod
    def of(cls, settings: Mapping[str, Any]) -> Self:
        """Return the rules in the values of a ``settings.js``."""
        palette = (settings.get("externalModules") or {}).get("palette") or {}
        theme = (settings.get("editorTheme") or {}).get("palette") or {}
        return cls(
            palette.get("allowInstall") is not False and theme.get("editable") is not False,
            palette.get("allowUpdate") is not False,
            tuple(palette.get("allowList") or ()),
            tuple(palette.get("denyList") or ()),
            tuple(palette.get("allowUpdateList") or ()),
            tuple(palette.get("denyUpdateList") or ()),
        )

    def loads(self, name: str, version: str) -> bool:
        """Tell whether a package may be used; the more specific rule wins.

        >>> rules = PackageRules(allowed=("node-red-node-*",), denied=("*",))
        >>> rules.loads("node-red-node-ping", "1.0.0"), rules.loads("other", "1.0.0")
        (True, False)
        """
        return passes(name, version, self.allowed, self.denied)

    def updates(self, name: str, version: str) -> bool:
        """Tell whether an installed package may be changed to a version."""
        return self.may_update and passes(name, version, self.updatable, self.frozen)
