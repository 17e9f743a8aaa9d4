"""Topics of MQTT and the filters that they match."""

from __future__ import annotations

import re
from collections.abc import Callable

_SUBSCRIBABLE = re.compile(r"(#\Z|(\+|[^+#]*)(/(\+|[^+#]*))*(/(\+|#|[^+#]*))?\Z)")
_SHARED = re.compile(r"\$share/[^#+/]+/(.*)\Z", re.DOTALL)


def can_subscribe(topic: str) -> bool:
    """Tell whether a topic filter is well formed."""
    return bool(_SUBSCRIBABLE.match(topic))


def matcher(topic: str) -> Callable[[str], bool]:
    """Return a function that tests whether a topic matches a filter.

    >>> matcher("a/+/c")("a/b/c"), matcher("a/#")("a"), matcher("$share/g/a/+")("a/b")
    (True, True, True)
    """
    if topic == "#":
        return lambda name: True
    shared = _SHARED.match(topic)
    text = re.escape(shared[1] if shared else topic).replace(r"\+", "[^/]+").replace(r"\#", "#")
    if text.endswith("/#"):
        text = text[:-2] + "(/.*)?"
    pattern = re.compile(text, re.DOTALL)
    return lambda name: pattern.fullmatch(name) is not None
