"""The parameters of a flow: the environment variables of its tabs, and two built-in ones.

Each variable that a tab declares (as in Node-RED, with a type and a default) is a parameter. Nodes
read it as ``${NAME}`` or ``env.get("NAME")``. Every flow also has:

- ``payload``: what the inject nodes send in place of their own payload;
- ``run_for_s``: the duration of the run in seconds; 0 runs until idle.
"""

import json
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.running.parameters import Parameter, TargetError
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import Entry, FlowDocument

STARTING = {
    "payload": Parameter(
        "payload", None, "", "payload that inject nodes send; leave empty to use their own"
    ),
    "run_for_s": Parameter("run_for_s", 0.0, "float", "seconds; 0 runs until idle"),
}
"""Parameters that every flow has."""

_KINDS = {"str": "str", "num": "float", "bool": "bool"}


def read_flow(path: Path) -> FlowDocument:
    """Return the flow of a file.

    Raises:
        TargetError: No such file, or not flow JSON.
    """
    try:
        return FlowDocument.from_json(path.read_text(encoding="utf-8"))
    except (OSError, UnicodeDecodeError) as error:
        raise TargetError(
            f"Cannot read the flow {path}: {error}. Check that the path points to a .flow.json "
            "file."
        ) from None
    except FlowSyntaxError as error:
        raise TargetError(f"{path}: {error}") from None


def flow_parameters(entries: Iterable[Entry]) -> dict[str, Parameter]:
    parameters = {
        str(pair["name"]): _parameter(pair)
        for entry in entries
        if entry["type"] == "tab"
        for pair in _pairs(entry)
    }
    return parameters | STARTING


def secret_parameters(entries: Iterable[Entry]) -> set[str]:
    """Return the names of the parameters that a flow declares as credentials."""
    tabs = (entry for entry in entries if entry["type"] == "tab")
    return {str(pair["name"]) for tab in tabs for pair in _pairs(tab) if pair.get("type") == "cred"}


def with_values(entries: Iterable[Entry], values: Mapping[str, Any]) -> list[Entry]:
    """Return the entries of a flow whose tabs have given values in their environment."""
    overrides = {name: value for name, value in values.items() if name not in STARTING}
    return [
        {**entry, "env": [_with_value(pair, overrides) for pair in _pairs(entry)]}
        if overrides and entry["type"] == "tab" and _pairs(entry)
        else entry
        for entry in entries
    ]


def _pairs(entry: Entry) -> list[Mapping[str, Any]]:
    env = entry.get("env")
    pairs = env if isinstance(env, list) else ()
    return [pair for pair in pairs if isinstance(pair, dict) and pair.get("name")]


def _parameter(pair: Mapping[str, Any]) -> Parameter:
    name, kind, value = str(pair["name"]), str(pair.get("type", "str")), pair.get("value")
    if kind not in (*_KINDS, "json"):  # an expression, a secret: anything may stand in its place
        return Parameter(name, None, "")
    if kind == "str":
        return Parameter(name, "" if value is None else str(value), "str")
    try:
        default = json.loads(str(value).lower() if kind == "bool" else str(value))
    except ValueError:
        default = None
    if isinstance(default, int) and kind == "num":
        return Parameter(name, default, "float")
    return Parameter(name, default, _KINDS.get(kind, ""))


def _with_value(pair: Mapping[str, Any], values: Mapping[str, Any]) -> Mapping[str, Any]:
    name = pair["name"]
    if name not in values:
        return pair
    value = values[name]
    if isinstance(value, str):
        return {"name": name, "type": "str", "value": value}
    return {"name": name, "type": "json", "value": json.dumps(value)}
