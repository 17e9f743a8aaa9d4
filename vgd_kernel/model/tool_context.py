"""The properties that go from an agent's message to its tools, past the model."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Any

from vgd_kernel.model.errors import CallError

ALWAYS_PASSED = ("caller", "session", "filter")

_PASSED = "_passed"
"""The key, in a tool call's message, of the calling agents' ``names`` and ``session``."""


def listed_names(msg: Mapping[str, Any], own: Iterable[str]) -> list[str]:
    """Return the names that an agent lists, after those of the agents whose tool it is."""
    return list(dict.fromkeys((*_passed(msg).get("names", ()), *own)))


def tool_context(msg: Mapping[str, Any], names: Collection[str]) -> dict[str, Any]:
    """Return the message properties that an agent passes to its tools, bypassing the model."""
    values = {name: msg[name] for name in (*ALWAYS_PASSED, *names) if msg.get(name) is not None}
    return {**values, _PASSED: {"names": list(names), "session": msg.get("session")}}


def own_session(msg: Mapping[str, Any]) -> Any:
    """Return ``msg.session``, or None if it is the conversation of the agent that makes this call.

    Calls are independent tasks: they must neither share a memory nor wait for each other.
    """
    session, passed = msg.get("session"), _passed(msg)
    return None if passed and session == passed.get("session") else session


def without_parameters(schema: Mapping[str, Any], names: Collection[str]) -> dict[str, Any]:
    """Return the schema of a tool's arguments without some of them."""
    if not names:
        return dict(schema)
    fields = schema.get("properties", {})
    return {
        **schema,
        "properties": {name: fields[name] for name in fields if name not in names},
        "required": [name for name in schema.get("required", ()) if name not in names],
    }


def parameters_among(schema: Mapping[str, Any], names: Iterable[str]) -> dict[str, bool]:
    """Return the names that are parameters in a schema, and whether each is required."""
    fields, required = schema.get("properties") or (), schema.get("required") or ()
    return {name: name in required for name in names if name in fields}


def with_supplied(
    arguments: Mapping[str, Any], supplied: Mapping[str, bool], properties: Mapping[str, Any]
) -> dict[str, Any]:
    """Return arguments in which the parameters of `parameters_among` come only from properties.

    Raises:
        CallError: A required one is not among the properties.
    """
    complete = {name: value for name, value in arguments.items() if name not in supplied}
    for name, is_required in supplied.items():
        if name in properties:
            complete[name] = properties[name]
        elif is_required:
            raise missing_property(name)
    return complete


def missing_property(name: str) -> CallError:
    """Return the error for a call that lacks a property."""
    return CallError(f"The tool requires msg.{name}. Set it before the agent node.")


def _passed(msg: Mapping[str, Any]) -> Mapping[str, Any]:
    passed = msg.get(_PASSED)
    return passed if isinstance(passed, Mapping) else {}
