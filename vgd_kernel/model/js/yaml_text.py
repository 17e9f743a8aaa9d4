"""Parses YAML with js-yaml 4, Node-RED's library, so that results and errors match.

It reads YAML 1.2 (``yes`` and ``on`` are strings, ``0o17`` is a number) with merge keys, dates and
binary. PyYAML reads 1.1 and is slower.
"""

import datetime
from collections.abc import Callable
from typing import Any

from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.js.kinds import ObjectValue
from vgd_kernel.model.js.libraries import library
from vgd_kernel.model.message import UNDEFINED

_EPOCH = datetime.datetime.fromtimestamp(0, datetime.UTC)


def yaml_reader(ctx: Context) -> Callable[[str], Any]:
    """Return a function that parses one YAML document, or returns UNDEFINED if there is none.

    The function raises `ExpressionError` with the position of a syntax error.
    """
    load = library(ctx, "yaml")
    return lambda text: _untagged(load(text), [])


def _untagged(value: Any, containers: list[Any]) -> Any:
    """Return the value of a scalar or of ``[kind, content]``; aliases count the containers."""
    if not isinstance(value, list):
        return value
    kind, content = value
    match kind:
        case "tree":
            return content
        case "alias":
            return containers[content]
        case "list":
            items: list[Any] = []
            containers.append(items)
            items += [_untagged(item, containers) for item in content]
            return items
        case "map":
            pairs: dict[str, Any] = {}
            containers.append(pairs)
            pairs.update((key, _untagged(item, containers)) for key, item in content)
            return pairs
        case "number":
            return float(content)
        case "date":
            return _date(content)
        case "bytes":
            return ObjectValue.array("Uint8Array", content)
    return UNDEFINED


def _date(moment_ms: int) -> datetime.datetime:
    try:
        return _EPOCH + datetime.timedelta(milliseconds=moment_ms)
    except OverflowError:
        raise ExpressionError("A date is after the year 9999. Put it in quotes") from None
