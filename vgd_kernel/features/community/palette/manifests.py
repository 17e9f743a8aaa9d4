"""Reads a package's description and install scripts from its untrusted ``package.json``."""

import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.system.files import read_json_object

Json = dict[str, Any]

MAX_TEXT = 300
"""The number of characters shown from a description."""

MAX_SCRIPT = 10_000
"""The limit for install scripts, which is higher because users must approve them."""

_INSTALL_EVENTS = ("preinstall", "install", "postinstall")


def table(value: Any) -> Json:
    """Return a value if it is a dict, otherwise an empty dict."""
    return value if isinstance(value, dict) else {}


def has_nodes(manifest: Mapping[str, Any]) -> bool:
    """Return whether a package is made for Node-RED."""
    section = table(manifest.get("node-red"))
    return bool(section.get("nodes") or section.get("plugins"))


def describe(manifest: Mapping[str, Any]) -> Json:
    """Return ``name``, ``version``, ``description``, ``licence``, ``deprecated`` and ``needs``."""
    licence = manifest.get("license") or manifest.get("licenses") or ""
    licence = licence[0] if isinstance(licence, list) else licence
    return {
        "name": _text(manifest.get("name")),
        "version": _text(manifest.get("version")),
        "description": _text(manifest.get("description")),
        "licence": _text(table(licence).get("type", licence)),
        "deprecated": _text(manifest.get("deprecated")),
        "needs": list(_needs(manifest)),
    }


def install_scripts(package: Path) -> list[str]:
    """Return the scripts that npm would run for a package and all below it: ``name: command``."""
    manifest = read_json_object(package / "package.json")
    commands = _commands(manifest)
    if not commands and (package / "binding.gyp").is_file():
        commands = ["node-gyp rebuild"]  # npm's default
    scripts = [f"{_text(manifest.get('name'))}: {command}" for command in commands]
    for name in names_in(package / "node_modules"):
        scripts += install_scripts(package / "node_modules" / name)
    return list(dict.fromkeys(scripts))


def names_in(modules: Path) -> list[str]:
    files = [*modules.glob("[!@.]*/package.json"), *modules.glob("@*/*/package.json")]
    return sorted(file.parent.relative_to(modules).as_posix() for file in files)


def _commands(manifest: Mapping[str, Any]) -> list[str]:
    scripts = table(manifest.get("scripts"))
    return [_text(scripts[event], MAX_SCRIPT) for event in _INSTALL_EVENTS if scripts.get(event)]


def _needs(manifest: Mapping[str, Any]) -> Iterator[str]:
    if node := _text(table(manifest.get("engines")).get("node")):
        yield f"Node.js {node}"
    if node_red := _text(table(manifest.get("node-red")).get("version")):
        yield f"Node-RED {node_red}"
    for key in ("os", "cpu"):
        if isinstance(manifest.get(key), list) and manifest[key]:
            yield " or ".join(map(_text, manifest[key]))
    yield from (name for name in table(manifest.get("peerDependencies")) if name != "node-red")
    if count := len(table(manifest.get("dependencies"))):
        yield f"{count} other package{'s' if count > 1 else ''}"
    sources = map(_text, table(manifest.get("dependencies")).values())
    if any(re.match(r"(https?|git(hub|lab|\+\w+)?):|[\w-]+/", source) for source in sources):
        yield "downloads from outside the registry"
    if manifest.get("gypfile"):
        yield "a compiler"
    elif _commands(manifest):
        yield "an install script"


def _text(value: Any, longest: int = MAX_TEXT) -> str:
    text = " ".join(value.split()) if isinstance(value, str) else ""
    return text if len(text) <= longest else f"{text[:longest]}…"
