"""Where the value of a notebook's parameter comes from: a constant, the workflow, or a result."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from vgd_kernel.features.jobs.exporting.order import Node
from vgd_kernel.features.jobs.exporting.workflow import ExportError
from vgd_kernel.model import FlowDocument
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.expand import environment_pairs
from vgd_kernel.model.js.values import to_text
from vgd_kernel.model.typed import constant_input, parse_json

CONSTANT_TYPES = ("str", "num", "bool", "json")

_VARIABLE = re.compile(r"\$(?:\{(\S+)\}|\((\S+)\))")
"""A field that is just this is replaced by the variable when a flow starts."""


@dataclass(frozen=True, slots=True)
class Variable:
    """A value of a tab's environment, which is a parameter of the workflow."""

    name: str
    default: Any


def variable_in(text: Any) -> str:
    """Return the name of the variable that a field refers to, or an empty string.

    >>> variable_in("${site}"), variable_in("at ${site}")
    ('site', '')
    """
    match = _VARIABLE.fullmatch(text) if isinstance(text, str) else None
    return (match[1] or match[2]) if match else ""


def constant(value: Any, kind: str, where: str) -> Any:
    """Return the value of a typed input that is the same in every run.

    Raises:
        ExportError: It is computed, or has no JSON form.
    """
    if kind not in CONSTANT_TYPES:
        raise ExportError(
            f"{where} has the type {kind!r}, which cannot be exported. Use a string, number, "
            "boolean, JSON, tab environment variable or result, or compute the value in a "
            "notebook."
        )
    try:
        plain = parse_json(to_text(value)) if kind == "json" else constant_input(value, kind)
        return json.loads(json.dumps(plain, allow_nan=False))
    except (ExpressionError, ValueError):
        raise ExportError(f"{where} is {value!r}, which is not a valid {kind!r} value.") from None


def read_variable(
    name: str, node: Node, document: FlowDocument, values: Mapping[str, Any], where: str
) -> Variable:
    """Return the variable that a node sees under a name; ``values`` override the tab's.

    ``where`` names the field, for errors.

    Raises:
        ExportError: It is a secret, or not declared on the node's tab.
    """
    holders, seen = [], set()
    group = node.get("g")
    while isinstance(group, str) and group in document and group not in seen:
        seen.add(group)
        holders.append(document.entry(group))
        group = holders[-1].get("g")
    if node.get("z") in document:
        holders.append(document.entry(node["z"]))
    for holder in holders:
        pair = {each.get("name"): each for each in environment_pairs(dict(holder))}.get(name)
        if pair is None:
            continue
        if pair.get("type") == "cred":
            raise ExportError(
                f"{where} is the secret {name!r}, and secrets cannot be exported. Have the "
                "notebook read it from the other engine's secrets."
            )
        if holder["type"] != "tab":
            break
        if name in values:
            return Variable(name, values[name])
        kind = str(pair.get("type", "str"))
        return Variable(name, constant(pair.get("value"), kind, f"the tab variable {name!r}"))
    raise ExportError(
        f"{where} refers to the environment variable {name!r}, but only variables of the node's "
        "tab become parameters. Declare it on the tab, not in a group."
    )
