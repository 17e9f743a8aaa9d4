"""Writes the tables of the chart's README, and its values.schema.json.

    python tests/tools/chart_values.py

They are made from the comments in values.yaml and from the custom resource definition.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

CHART = Path(__file__).parents[2] / "server_ext/deploy/chart"

_TYPES = {bool: "boolean", int: "integer", str: "string", list: "array", dict: "object"}

_LIMITS: dict[str, dict[str, Any]] = {
    "storage": {"pattern": r"^([0-9.]+([KMGTPE]i|[kMGTPE]|[eE][0-9]+)?)?$"},
    "access": {"enum": ["", "paths", "nodeTypes"]},
    "webhooks": {"enum": ["", "namespace", "anywhere"]},
    "podAnnotations": {"additionalProperties": {"type": "string"}},
    "shutdownDelaySeconds": {"minimum": 0},
    "webhookUrl": {"pattern": r"^(https?://([^{}]|\{service\})+)?$"},
}
"""By key. Kubernetes would report these mistakes only when a flow or space is created, or never."""


def described_values() -> Iterator[tuple[list[str], Any, str]]:
    """Yield path, default and description of each value; `ValueError` for one without the last."""
    text = (CHART / "values.yaml").read_text("utf-8")
    lines = text.splitlines()

    def walk(node: yaml.Node, values: dict[str, Any], path: list[str]) -> Iterator[Any]:
        for key, below in node.value:
            comment = lines[key.start_mark.line - 1].strip()
            place, default = [*path, key.value], values[key.value]
            if comment.startswith("# -- "):
                yield place, default, comment.removeprefix("# -- ")
            elif isinstance(default, dict) and default:
                yield from walk(below, default, place)
            else:
                raise ValueError(f"{'.'.join(place)} has no comment that begins with '# -- '")

    yield from walk(yaml.compose(text), yaml.safe_load(text), [])


def schema() -> dict[str, Any]:
    """Return the schema by which Helm refuses a misspelt value."""

    def table() -> dict[str, Any]:
        return {"type": "object", "additionalProperties": False, "properties": {}}

    root = table()
    root["properties"]["global"] = {"type": "object"}  # Helm adds it to a chart inside another
    for path, default, _ in described_values():
        holder = root
        for key in path[:-1]:
            holder = holder["properties"].setdefault(key, table())
        holder["properties"][path[-1]] = {"type": _TYPES[type(default)]} | _LIMITS.get(path[-1], {})
    return {"$schema": "http://json-schema.org/draft-07/schema#", **root}


def spec_schema() -> dict[str, Any]:
    """Return the definition's schema of ``spec``."""
    definition = yaml.safe_load((CHART / "definition.yaml").read_text("utf-8"))
    return definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]


def fields(schema: dict[str, Any], prefix: str = "") -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield path and schema of every field below one."""
    for name, field in schema.get("properties", {}).items():
        yield prefix + name, field
        yield from fields(field, f"{prefix}{name}.")
        yield from fields(field.get("items", {}), f"{prefix}{name}[].")


def readme() -> str:
    """Return the README with its tables as they should be."""
    tables = {
        "value": [
            (".".join(path), _shown(value), text) for path, value, text in described_values()
        ],
        "field": [
            (path, _shown(field["default"]) if "default" in field else "", field["description"])
            for path, field in fields(spec_schema())
        ],
    }
    text = (CHART / "README.md").read_text("utf-8")
    for title, rows in tables.items():
        lines = [f"| {title} | default | meaning |", "| --- | --- | --- |"]
        lines += [f"| `{name}` | {default} | {meaning} |" for name, default, meaning in rows]
        before, mark, rest = text.partition(f"<!-- {title}s: generated -->\n")
        text = (
            before
            + mark
            + "\n"
            + "\n".join(lines)
            + "\n\n"
            + re.split("(?=<!-- /)", rest, maxsplit=1)[1]
        )
    return text


def _shown(value: Any) -> str:
    text = json.dumps(value)
    return f"`{text}`" if len(text) <= 80 else "see `values.yaml`"


def generated() -> dict[Path, str]:
    """Return what the generated files should hold."""
    return {
        CHART / "README.md": readme(),
        CHART / "values.schema.json": json.dumps(schema(), indent=2) + "\n",
    }


if __name__ == "__main__":
    for file, content in generated().items():
        file.write_text(content, "utf-8")
