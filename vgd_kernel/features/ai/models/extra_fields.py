"""Preserves the reasoning and signature fields that servers add to OpenAI's format."""

from collections.abc import Iterable, Mapping
from typing import Any

DELTAS, EXTRAS = "extra_deltas", "extra_fields"
"""Keys of LangChain's ``additional_kwargs``: the fields as they were streamed, and joined."""

_STANDARD = ("role", "content", "tool_calls", "function_call", "index", "token_id", "annotations")
_STREAMED = ("reasoning_content", "reasoning", "refusal", "text", "summary", "thinking")


def extras_of(delta: Mapping[str, Any]) -> dict[str, Any]:
    """Return the nonstandard fields of a streamed delta, which LangChain ignores."""
    extras = _without(delta, _STANDARD)
    if calls := delta.get("tool_calls"):
        extras["tool_calls"] = [_without(call, ("type", "function")) for call in calls]
    return extras


def join_extras(deltas: Iterable[Mapping[str, Any]]) -> dict[str, Any]:
    """Return the fields of a whole turn; ``tool_calls`` has those of each call, in order."""
    fields: dict[str, Any] = {}
    calls: list[dict[str, Any]] = []
    for delta in deltas:
        _merge(fields, _without(delta, ("tool_calls",)))
        for part in delta.get("tool_calls", ()):
            call = next((call for call in reversed(calls) if _continues(call, part)), None)
            if call is None:
                calls.append(call := {})
            _merge(call, part)
    calls = [_without(call, ("id", "index")) for call in calls]
    return {**fields, "tool_calls": calls} if any(calls) else fields


def restore_extras(message: dict[str, Any], additional_kwargs: Mapping[str, Any]) -> None:
    """Add a turn's fields to its message in a request."""
    extras = additional_kwargs.get(EXTRAS, {})
    message.update(_without(extras, ("tool_calls", "refusal")))
    calls = message.get("tool_calls", ())
    for call, fields in zip(calls, extras.get("tool_calls", ()), strict=False):
        call.update(fields)


def _without(fields: Mapping[str, Any], names: tuple[str, ...]) -> dict[str, Any]:
    return {key: value for key, value in fields.items() if key not in names and value is not None}


def _continues(item: Mapping[str, Any], part: Mapping[str, Any]) -> bool:
    return item.get("index") == part.get("index") and all(
        item[key] == part[key] for key in ("id", "type") if item.get(key) and part.get(key)
    )


def _merge(whole: dict[str, Any], part: Mapping[str, Any]) -> None:
    """Add a delta. LangChain's merge would also concatenate repeated labels, such as a format."""
    for name, value in part.items():
        before = whole.get(name)
        if isinstance(before, str) and isinstance(value, str):
            if name in _STREAMED or value != before:
                whole[name] += value
        elif isinstance(before, dict) and isinstance(value, dict):
            _merge(before, value)
        elif isinstance(before, list) and isinstance(value, list):
            for item in value:
                is_fragment = isinstance(item, dict) and "index" in item and "data" not in item
                if is_fragment and before and _continues(before[-1], item):
                    _merge(before[-1], item)
                else:
                    before.append(item)
        elif value is not None:
            whole[name] = value
