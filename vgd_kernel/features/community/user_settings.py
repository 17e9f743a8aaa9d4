"""Node-RED runtime settings and package rules from a user's ``settings.js``; no I/O."""

import re
from collections.abc import Mapping
from dataclasses import field
from pathlib import Path
from typing import Any, Self

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.flow import strings_in
from vgd_kernel.toolkit.security.module_rules import passes

_CODE_FIELDS = ("func", "initialize", "finalize")
_USES_GLOBAL = re.compile(r"\bglobal(Context)?\b")
_COMMENT_LINES = re.compile(r"^[ \t]*//.*", re.MULTILINE)
_LITERAL_ACCESS = re.compile(r"""\bglobal\s*\.\s*(set\s*\(|get\s*\(\s*(["'`])[^"'`$]+\2\s*[,)])""")
_OTHER_ACCESS = re.compile(r"\bglobal\s*[.\[,;)]|=\s*global\b")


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
        """Return whether a package may be used; the more specific rule wins.

        >>> rules = PackageRules(allowed=("node-red-node-*",), denied=("*",))
        >>> rules.loads("node-red-node-ping", "1.0.0"), rules.loads("other", "1.0.0")
        (True, False)
        """
        return passes(name, version, self.allowed, self.denied)

    def updates(self, name: str, version: str) -> bool:
        """Return whether an installed package may be changed to a version."""
        return self.may_update and passes(name, version, self.updatable, self.frozen)


@dataclass(frozen=True, slots=True)
class UserSettings:
    """The parts of ``settings.js`` that only Node.js can apply.

    Attributes:
        file: Its path; None without one.
        overrides: Node-RED settings that take precedence over the file's.
        live_globals: Keys of ``functionGlobalContext`` whose values are not JSON.
        by_type: Node type to the setting that only Node-RED's own node applies.
        has_unlisted_globals: ``global.keys()`` must omit JSON values of ``functionGlobalContext``.
        nodes_dirs: ``nodesDir``, as absolute paths.
        packages: Which packages may be installed and loaded.
    """

    file: Path | None = None
    overrides: Mapping[str, Any] = field(default_factory=dict)
    live_globals: tuple[str, ...] = ()
    by_type: Mapping[str, str] = field(default_factory=dict)
    has_unlisted_globals: bool = field(default=False, kw_only=True)
    nodes_dirs: tuple[Path, ...] = ()
    packages: PackageRules = field(default_factory=PackageRules)

    @property
    def needs_node_red(self) -> bool:
        """Whether these settings may force a core node to run in Node-RED; see `reason`."""
        return bool(self.live_globals or self.by_type or self.has_unlisted_globals)

    def reason(self, entry: Mapping[str, Any]) -> str:
        """Return why a core node must run in Node-RED's runtime; empty if it need not.

        >>> settings = UserSettings(live_globals=("os",))
        >>> settings.reason({"type": "function", "func": "return global.get('os').uptime()"})
        'It uses "os" from functionGlobalContext in settings.js.'
        >>> settings.reason({"type": "function", "func": "return global.get('cost')"})
        ''
        """
        kind = str(entry.get("type"))
        if kind in self.by_type:
            return f"Its {kind} nodes use {self.by_type[kind]} from settings.js."
        if self.has_unlisted_globals and any("global.keys" in text for text in strings_in(entry)):
            return "It lists the global context, and settings.js sets exportGlobalContextKeys."
        if not self.live_globals or kind not in _READERS:
            return ""
        text = "\n".join(strings_in({k: v for k, v in entry.items() if k not in ("info", "name")}))
        if not _USES_GLOBAL.search(text):
            return ""
        for key in self.live_globals:
            if re.search(rf"(?<![\w$]){re.escape(key)}(?![\w$])", text):
                return f'It uses "{key}" from functionGlobalContext in settings.js.'
        code = _COMMENT_LINES.sub("", "\n".join(str(entry.get(name, "")) for name in _CODE_FIELDS))
        if _OTHER_ACCESS.search(_LITERAL_ACCESS.sub("", code)):
            return "It reads computed keys, which may be in functionGlobalContext in settings.js."
        return ""


_READERS = frozenset({"function", "change", "switch", "inject", "template", "trigger", "debug"})
