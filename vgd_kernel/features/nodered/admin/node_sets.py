"""Groups node types into Node-RED's modules and sets, and renders each set's editor HTML.

Node-RED's core types form the module ``node-red``, with a set for each of its source files.
Community types are grouped by ``origin.set``. Any other type is a separate set in the module of the
package that defines it.
"""

import html
import inspect
import json
from dataclasses import dataclass
from importlib.metadata import entry_points
from typing import Any

from vgd_kernel.model.catalog.community import Guest
from vgd_kernel.model.catalog.type_names import BUILTIN_PACKAGE, builtin_type
from vgd_kernel.model.node import Node
from vgd_kernel.model.registry import GROUP, Registry

CORE = "node-red"

_CORE_SETS = {
    "junction": ("junction",),
    "inject": ("inject",),
    "debug": ("debug",),
    "complete": ("complete",),
    "catch": ("catch",),
    "status": ("status",),
    "link": ("link in", "link out", "link call"),
    "comment": ("comment",),
    "global-config": ("global-config",),
    "unknown": ("unknown",),
    "function": ("function",),
    "switch": ("switch",),
    "change": ("change",),
    "range": ("range",),
    "template": ("template",),
    "delay": ("delay",),
    "trigger": ("trigger",),
    "exec": ("exec",),
    "rbe": ("rbe",),
    "tls": ("tls-config",),
    "httpproxy": ("http proxy",),
    "mqtt": ("mqtt in", "mqtt out", "mqtt-broker"),
    "httpin": ("http in", "http response"),
    "httprequest": ("http request",),
    "websocket": ("websocket in", "websocket out", "websocket-listener", "websocket-client"),
    "tcpin": ("tcp in", "tcp out", "tcp request"),
    "udp": ("udp in", "udp out"),
    "CSV": ("csv",),
    "HTML": ("html",),
    "JSON": ("json",),
    "XML": ("xml",),
    "YAML": ("yaml",),
    "split": ("split", "join"),
    "sort": ("sort",),
    "batch": ("batch",),
    "file": ("file", "file in"),
    "watch": ("watch",),
}
"""The types in each core set of Node-RED 5, in its order."""


@dataclass(frozen=True, slots=True)
class NodeSet:
    """A set of node types in the package ``module``; ``local`` is true outside the core."""

    module: str
    version: str
    name: str
    types: tuple[str, ...]
    local: bool = False

    @property
    def id(self) -> str:
        return f"{self.module}/{self.name}"

    def to_json(self) -> dict[str, Any]:
        return {
            "id": self.id,
            "name": self.name,
            "types": list(self.types),
            "enabled": True,
            "local": self.local,
            "user": False,
            "module": self.module,
            "version": self.version,
        }


def node_sets(registry: Registry, core_version: str) -> list[NodeSet]:
    """Return Node-RED's core sets, then one for each Python type, then the community sets."""
    core = {type_name for types in _CORE_SETS.values() for type_name in types}
    sets = [NodeSet(CORE, core_version, name, types) for name, types in _CORE_SETS.items()]
    packages = _packages()
    guests: dict[tuple[str, str, str], list[str]] = {}
    for type_name, cls in registry.shown.items():
        if issubclass(cls, Guest):
            guests.setdefault((cls.origin.name, cls.origin.version, cls.origin.set), []).append(
                type_name
            )
        elif type_name not in core:
            module, number = _package_of(cls, packages)
            sets.append(NodeSet(module, number, type_name, (type_name,), local=True))
    return sets + [NodeSet(*key, tuple(types), local=True) for key, types in guests.items()]


def _packages() -> dict[str, tuple[str, str]]:
    """Return the distribution name and version of each package that defines nodes."""
    packages = {}
    for point in entry_points(group=GROUP):
        if point.dist is not None:
            packages[point.value] = (point.dist.name, point.dist.version)
    return packages


def _package_of(cls: type[Node], packages: dict[str, tuple[str, str]]) -> tuple[str, str]:
    module = BUILTIN_PACKAGE if builtin_type(cls) else cls.__module__
    for package, named in packages.items():
        if module == package or module.startswith(f"{package}."):
            return named
    return cls.__module__.partition(".")[0], "0.0.0"


def set_page(node_set: NodeSet, registry: Registry) -> str:
    """Return a set as the page that Node-RED's editor loads: its types and their help."""
    parts = [f"<!-- --- [red-module:{node_set.id}] --- -->"]
    for type_name in node_set.types:
        cls = registry.get(type_name)
        if cls is not None:
            parts += [_registration(type_name, cls), _help(type_name, cls)]
    return "\n".join(parts) + "\n"


def _registration(type_name: str, cls: type[Node]) -> str:
    spec = cls.spec
    defaults = {
        field.alias or name: {"value": _plain(field.get_default(call_default_factory=True))}
        for name, field in cls.model_fields.items()
    }
    shown = {
        "category": "config" if spec.config else spec.category,
        "color": spec.color,
        "defaults": defaults,
        "inputs": spec.inputs,
        "outputs": spec.count_outputs({}),
        "icon": f"{spec.icon}.svg",
        "paletteLabel": spec.label or spec.type,
    }
    text = json.dumps(shown).replace("</", "<\\/")
    return (
        '<script type="text/javascript">\n'
        f"    RED.nodes.registerType({json.dumps(type_name)}, {text});\n"
        "</script>"
    )


def _plain(value: Any) -> Any:
    return json.loads(json.dumps(value, default=lambda item: item.model_dump(mode="json")))


def _help(type_name: str, cls: type[Node]) -> str:
    name = html.escape(type_name, quote=True)
    text = inspect.cleandoc(cls.__doc__ or "").replace("</script", "<\\/script")
    return f'<script type="text/markdown" data-help-name="{name}">\n{text}\n</script>'
