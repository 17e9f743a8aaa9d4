"""Node-RED's allow and deny lists for npm packages and the modules of function nodes.

Source: Node-RED, ``checkModuleAllowed`` in ``registry/lib/util.js``. Version ranges are not
evaluated: one in the deny list denies every version, and one in the allow list allows none.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase

from vgd_kernel.model.errors import PlatformError

_EXACT = re.compile(r"\d+\.\d+\.\d+[\w.+-]*")
_PACKAGE = re.compile(r"(?:node:)?((?:@[^/]+/)?[^/@]*).*", re.DOTALL)


@dataclass(frozen=True, slots=True)
class ModuleRules:
    """The service that decides which modules function nodes may load."""

    allowed: Sequence[str] = ()
    denied: Sequence[str] = ()

    def refusal(self, module: str) -> str:
        """Return why a module must not be loaded; empty if it may.

        >>> [bool(ModuleRules(denied=["fs"]).refusal(m)) for m in ("node:fs/promises", "os")]
        [True, False]
        """
        allowed, denied = (
            [rule.removeprefix("node:") for rule in rules] for rules in (self.allowed, self.denied)
        )
        name, package = module.removeprefix("node:"), _PACKAGE.sub(r"\1", module, count=1)
        names = (name,) if name in allowed else (name, package)
        if all(passes(each, "", allowed, denied) for each in names):
            return ""
        return (
            f"The module {module!r} is not allowed by settings.js. Remove it from the node, or "
            "change externalModules.modules or functionExternalModules."
        )


def module_rules(service: Callable[[type[ModuleRules]], ModuleRules]) -> ModuleRules:
    """Return the rules of a run; ``service`` is ``ctx.service``."""
    try:
        return service(ModuleRules)
    except (PlatformError, KeyError):
        return ModuleRules()


def passes(name: str, version: str, allowed: Sequence[str], denied: Sequence[str]) -> bool:
    """Return whether two lists let a package through; the more specific rule wins."""

    def specificity(rule: str, *, when_unsure: bool) -> float:
        rest, _, versions = rule[1:].partition("@")
        pattern = rule[:1] + rest
        fits = version == versions if version and _EXACT.fullmatch(versions) else when_unsure
        if not fnmatchcase(name, pattern) or not (fits or versions in ("", "*")):
            return -1
        return pattern.index("*") if "*" in pattern else math.inf

    denial = max((specificity(rule, when_unsure=True) for rule in denied), default=-1)
    return denial < 0 or any(specificity(rule, when_unsure=False) > denial for rule in allowed)
