"""Applies an edit of a value's JSON to the value itself.

JSON shows dates as strings, secrets masked, and only the first rows of a table. So whatever the
user has left unchanged is taken from the original, and not from the text.
"""

import json
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection.value_requests import whole_text
from vgd_kernel.toolkit.values.serialize import from_jsonable


def with_edits(original: dict[str, Any], edited: Any) -> Any:
    """Return a message with the changes that were made to its `whole_text`.

    Raises:
        FlowError: A value without a JSON form, such as a table, was changed in part.
    """
    return _merge(original, json.loads(whole_text(original)), edited, "msg")


def _merge(original: Any, shown: Any, edited: Any, path: str) -> Any:
    if _canonical(shown) == _canonical(edited):
        return original
    if isinstance(shown, list) and isinstance(edited, list) and isinstance(original, list | tuple):
        return _merge_items(original, shown, edited, path)
    restored = from_jsonable(edited)
    if not (isinstance(shown, dict) and isinstance(restored, dict)):
        return restored
    if isinstance(original, dict):
        return _merge_properties(original, shown, edited, path)
    if shown.keys() == edited.keys():
        raise FlowError(
            f"{path} is a {type(original).__name__}, which cannot be edited as JSON. Leave it "
            "unchanged, or replace it with another value."
        )
    return restored


def _merge_properties(
    original: dict[Any, Any], shown: dict[str, Any], edited: dict[str, Any], path: str
) -> dict[Any, Any]:
    keys = {str(key): key for key in original if str(key) in shown}  # JSON has only string keys
    merged = {}
    for name, value in edited.items():
        if name in keys:
            merged[keys[name]] = _merge(original[keys[name]], shown[name], value, f"{path}.{name}")
        else:
            merged[name] = from_jsonable(value)
    return merged


def _merge_items(original: Any, shown: list[Any], edited: list[Any], path: str) -> list[Any]:
    if len(edited) == len(shown):
        return [
            _merge(original[index], shown[index], item, f"{path}[{index}]")
            for index, item in enumerate(edited)
        ]
    # Items were added or removed, so the others are found by their content.
    known = {_canonical(item): value for item, value in zip(shown, original, strict=True)}
    return [known.get(_canonical(item), from_jsonable(item)) for item in edited]


def _canonical(data: Any) -> str:
    """Return JSON text that survives a browser, whose only number type is a float."""
    return json.dumps(json.loads(json.dumps(data), parse_int=float), sort_keys=True)
