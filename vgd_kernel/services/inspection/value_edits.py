"""Applies an edit of a value's JSON to the value itself.

JSON shows dates as strings, secrets masked, and only the first rows of a table. So whatever the
user has left unchanged, or has only moved, is taken from the original and not from the text.
"""

import json
from collections import defaultdict, deque
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.values.serialize import from_jsonable

Parts = dict[Any, Any]
"""The properties of an object by name, or the items of a list by index."""


def with_edits(original: Any, shown: Any, edited: Any, path: str = "msg") -> Any:
    """Return a value with the changes that turned the JSON ``shown`` into ``edited``.

    Raises:
        FlowError: A value without a JSON form, such as a table, was changed in part.
    """
    if _canonical(shown) == _canonical(edited):
        return original
    if isinstance(shown, list) and isinstance(edited, list) and isinstance(original, list | tuple):
        originals, before, after = (dict(enumerate(each)) for each in (original, shown, edited))
        is_aligned = len(shown) == len(edited)  # else an index may belong to another item now
        return list(_merge(originals, before, after, path, is_aligned=is_aligned).values())
    restored = from_jsonable(edited)
    if not (isinstance(shown, dict) and isinstance(restored, dict)):
        return restored
    if isinstance(original, dict):
        keys = {str(key): key for key in original}  # JSON has only string keys
        by_name = {name: original[key] for name, key in keys.items()}
        merged = _merge(by_name, shown, edited, path, is_aligned=True)
        return {keys.get(name, name): value for name, value in merged.items()}
    if shown.keys() == edited.keys():
        raise FlowError(
            f"{path} is a {type(original).__name__}, which cannot be edited as JSON. Leave it "
            "unchanged, or replace it with another value."
        )
    return restored


def _merge(original: Parts, shown: Parts, edited: Parts, path: str, *, is_aligned: bool) -> Parts:
    """Return each edited part: the original if it stayed or moved, and else with its changes."""
    before = {key: _canonical(value) for key, value in shown.items() if key in original}
    after = {key: _canonical(value) for key, value in edited.items()}
    stayed = {key for key, text in after.items() if is_aligned and before.get(key) == text}
    left: defaultdict[str, deque[Any]] = defaultdict(deque)
    for key, text in before.items():
        if key not in stayed:
            left[text].append(key)

    merged = {}
    for key, value in edited.items():
        if key in stayed:
            merged[key] = original[key]
        elif left[after[key]]:
            merged[key] = original[left[after[key]].popleft()]
        elif is_aligned and key in before:
            merged[key] = with_edits(original[key], shown[key], value, f"{path}.{key}")
        else:
            merged[key] = from_jsonable(value)
    return merged


def _canonical(data: Any) -> str:
    """Return JSON text that survives a browser, whose numbers are floats without a -0."""

    def number(text: str) -> float:
        return float(text) + 0.0

    numbered = json.loads(json.dumps(data), parse_int=number, parse_float=number)
    return json.dumps(numbered, sort_keys=True)
