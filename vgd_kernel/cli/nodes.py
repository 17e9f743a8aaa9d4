"""``vgd nodes``: list the installed node types, or show one."""

import argparse
import json
import sys

from vgd_kernel.app import types_for
from vgd_kernel.model import UNDEFINED, FlowDocument
from vgd_kernel.model.catalog.palette import describe
from vgd_kernel.model.registry import Registry
from vgd_kernel.toolkit.builder.names import resolve_type

NAME = "nodes"
HELP = "list the installed node types, or show details for one"
PERMISSION = ""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "type", nargs="?", metavar="TYPE", help="show the help and fields of this type"
    )


def run(arguments: argparse.Namespace) -> int:
    """Print the palette, or one type's help."""
    registry = types_for(FlowDocument(), None)
    if arguments.type:
        return _show(registry, arguments.type, as_json=arguments.json)
    for name, cls in registry.shown.items():
        facts = describe(cls, name)
        if arguments.json:
            print(json.dumps(facts, ensure_ascii=False))
        else:
            first = facts["help"].splitlines()[0] if facts["help"] else ""
            print(f"{facts['category']:<10} {facts['type']:<12} {first}")
    for wrong in registry.broken.values():
        print(f"vgd: warning: {wrong}", file=sys.stderr)
    return 0


def _show(registry: Registry, type_name: str, *, as_json: bool) -> int:
    type_name = resolve_type(registry, type_name)
    cls = registry.get(type_name)
    assert cls is not None, "the name was resolved"
    facts = describe(cls, type_name)
    if as_json:
        print(json.dumps(facts, ensure_ascii=False))
        return 0
    print(f"{facts['type']} ({facts['category']})\n\n{facts['help']}\n\nFields")
    for name, schema in facts["schema"].get("properties", {}).items():
        default = schema.get("default", UNDEFINED)
        shown = "" if default is UNDEFINED else f" (default {default!r})"
        print(f"  {name:<16} {schema.get('title', '')}{shown}")
    return 0
