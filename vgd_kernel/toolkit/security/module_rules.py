"""Node-RED's allow and deny lists for npm packages and the modules of function nodes.

Source: Node-RED, ``checkModuleAllowed`` in ``registry/lib/util.js``. A rule whose version range
cannot be evaluated denies in the deny list, and allows nothing in the allow list.
"""

import math
import re
from collections.abc import Callable, Sequence
from fnmatch import fnmatchcase

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.errors import PlatformError

_EXACT = re.compile(r"\d+\.\d+\.\d+[\w.+-]*")
_RELEASE = re.compile(r"(\d+)\.(\d+)\.(\d+)")
_COMPARATOR = re.compile(r"([<>]=?|[=~^]?)v?(\d+(?:\.\d+){0,2})(?:\.[xX*]){0,2}")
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
    except PlatformError, KeyError:
        return ModuleRules()


def passes(name: str, version: str, allowed: Sequence[str], denied: Sequence[str]) -> bool:
    """Return whether two lists let a package through; the more specific rule wins."""

    def specificity(rule: str, *, when_unsure: bool) -> float:
        rest, _, versions = rule[1:].partition("@")
        pattern = rule[:1] + rest
        verdict = _is_in_range(version, versions)
        fits = when_unsure if verdict is None else verdict
        if not fnmatchcase(name, pattern) or not (fits or versions in ("", "*")):
            return -1
        return pattern.index("*") if "*" in pattern else math.inf

    denial = max((specificity(rule, when_unsure=True) for rule in denied), default=-1)
    return denial < 0 or any(specificity(rule, when_unsure=False) > denial for rule in allowed)


def _is_in_range(version: str, versions: str) -> bool | None:
    """Return whether a version is in an npm range; None for a prerelease or unknown syntax."""
    if version and _EXACT.fullmatch(versions):
        return version == versions
    if (release := _RELEASE.fullmatch(version)) is None:
        return None
    numbers, verdicts = tuple(map(int, release.groups())), []
    for choice in versions.split("||"):
        spelled = re.sub(r"(\S+) +- +(\S+)", r">=\1 <=\2", choice)
        words = re.sub(r"(?<=[<>=~^]) +", "", spelled).split()
        matches = [match for word in words if (match := _COMPARATOR.fullmatch(word))]
        if not words or len(matches) < len(words):
            return None
        verdicts.append(all(_compares(numbers, match[1], match[2]) for match in matches))
    return any(verdicts)


def _compares(numbers: tuple[int, ...], operator: str, text: str) -> bool:
    """Apply one comparator; the parts that it omits, as in ``<=1.2``, can have any value."""
    bound = tuple(map(int, text.split(".")))
    own = numbers[: len(bound)]
    if operator in ("~", "^"):
        first_nonzero = next((place for place, part in enumerate(bound, 1) if part), len(bound))
        fixed = 2 if operator == "~" else first_nonzero
        return own >= bound and own[:fixed] == bound[:fixed]
    if own == bound:
        sign = "="
    elif own < bound:
        sign = "<"
    else:
        sign = ">"
    return sign in (operator or "=")
