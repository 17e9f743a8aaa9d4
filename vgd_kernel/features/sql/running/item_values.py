"""Fills the placeholders of a statement in a loop with the values of its item."""

from collections.abc import Mapping, Sequence
from typing import Any


def with_item_values(payload: Any, keys: Sequence[str | int], values: Mapping[str, Any]) -> Any:
    """Return the values for some placeholders: the payload's, and the item's for the others.

    A statement that names only an item's values runs once, even if a group's rows have them too.
    """
    own = {key: values[key] for key in keys if isinstance(key, str) and key in values}
    if isinstance(payload, Mapping):
        return {**own, **payload} if own else payload
    is_frame = hasattr(payload, "assign")
    if own and len(own) == len(keys) and not (is_frame and len(payload) == 1):
        return own
    if not is_frame:
        return payload
    return payload.assign(**{key: value for key, value in own.items() if key not in payload})
