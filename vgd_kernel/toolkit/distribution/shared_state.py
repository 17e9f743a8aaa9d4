"""Static analysis of the state that a node may share with nodes on other tabs.

It is conservative, because a missed dependency would break a flow that is split across processes,
while a false one only costs a core. So the word ``global`` in a comment counts, and a type that is
not built in or does not declare `NodeSpec.shares` stays in the main process.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from vgd_kernel.model.document.wiring import is_structural
from vgd_kernel.model.registry import canonical_type, has_role, installed

Entry = Mapping[str, Any]

_STATELESS_MODULES = frozenset({
    "base64", "bisect", "cmath", "collections", "copy", "csv", "dataclasses", "datetime",
    "fractions", "functools", "hashlib", "heapq", "hmac", "itertools", "json", "math", "numpy",
    "operator", "pandas", "re", "statistics", "string", "struct", "textwrap", "time", "typing",
    "uuid", "zlib", "zoneinfo",
})  # fmt: skip
"""Python modules that are not used to pass values between nodes."""

_UNREAD = frozenset({"id", "type", "z", "g", "name", "label", "info", "nodes", "credentials"})
_CODE = ("func", "initialize", "finalize", "code")
_GLOBAL = re.compile(r"\bglobal(?:_|Context|This)?\b")
_COMPUTED = re.compile(
    r"\b(?:eval|exec|Function|getattr|globals|locals|vars|__import__|evaluateNodeProperty"
    r"|prepareJSONataExpression)\s*\(|\b(?:context|this)\s*\["
)
_IMPORT = re.compile(r"\bfrom[ \t]+([\w.]+)[ \t]+import\b|\bimport[ \t]+([\w., \t]+)")
_VARIABLE = re.compile(r"\$(?:\{[^}]+\}|\([^)]+\))\Z")
_DECIDING = frozenset({*_CODE, "template", "pt", "tot", "fromt", "vt", "v2t"})
"""Fields that select the source of a value, besides those whose names end in ``type``."""


def texts_in(entry: Entry) -> Iterator[tuple[str, str]]:
    """Yield the field and value of each string in an entry that can affect its behavior."""
    waiting = [(key, value) for key, value in entry.items() if key not in _UNREAD]
    while waiting:
        key, value = waiting.pop()
        if isinstance(value, str):
            yield key, value
        elif isinstance(value, Mapping):
            waiting += value.items()
        elif isinstance(value, list):
            waiting += ((key, item) for item in value)


def is_variable(text: str) -> bool:
    """Return whether a text is replaced by an environment value when its node starts."""
    return _VARIABLE.match(text) is not None


def _shares(kind: str) -> str:
    """Return `NodeSpec.shares` for a canonical type name."""
    if is_structural(kind):
        return "nothing"
    cls = installed().get(installed().builtin_name(kind))
    return cls.spec.shares if cls and cls.spec.type == kind else "anything"


def is_copied(entry: Entry) -> bool:
    """Return whether a config node holds only settings, so that each process can have a copy."""
    return _shares(canonical_type(entry)) == "settings"


def main_process_reason(entry: Entry, *, in_subflow: bool) -> str:
    """Return why an entry must run in the main process, or an empty string if it need not.

    The reason continues a sentence that starts with the node's name.

    >>> main_process_reason({"type": "function", "func": "global.set('a', 1)"}, in_subflow=False)
    'uses the global context'
    """
    kind = canonical_type(entry)
    shares = _shares(kind)
    if shares == "sockets":
        return "shares ports and connections with all TCP and UDP nodes"
    if shares == "anything":
        return f'has the type "{kind}", which may share any state'
    if uses_global(entry, in_subflow=in_subflow):
        return "uses the global context"
    for key, text in texts_in(entry):
        if is_variable(text) and (key in _DECIDING or str(key).lower().endswith("type")):
            return f"reads its field {key} from the environment, so its dependencies are unknown"
        if (key in _CODE and _COMPUTED.search(text)) or "$eval" in text:
            return "computes names at run time, so its dependencies are unknown"
    has_code = kind == "python" or has_role(entry, "python code")
    is_python = has_code or entry.get("language") == "python"
    if is_python:
        for module in imported_modules(entry):
            if module not in _STATELESS_MODULES:
                return f"imports {module}, where other nodes may store values"
    return ""


def uses_global(entry: Entry, *, in_subflow: bool) -> bool:
    """Return whether an entry names the global context."""
    upward = "$parent.$parent" if in_subflow else "$parent"  # above a tab is the global context
    for key, text in texts_in(entry):
        is_path = key in ("url", "path", "topic", "filename") and "{{" not in text
        if (_GLOBAL.search(text) and not is_path) or (upward in text and text[:2] != "${"):
            return True
    return False


def imported_modules(entry: Entry) -> Iterator[str]:
    """Yield the top-level modules that a node's code imports."""
    for key in _CODE:
        for source, names in _IMPORT.findall(str(entry.get(key) or "")):
            for name in [source] if source else names.split(","):
                yield from (word.partition(".")[0] or "." for word in name.split()[:1])


def calls_by_name(entry: Entry) -> bool:
    """Return whether a node chooses the link in node that it calls while it runs."""
    if entry["type"] == "link call":
        return entry.get("linkType") == "dynamic"
    return any("linkcall" in str(entry.get(key) or "") for key in _CODE)
