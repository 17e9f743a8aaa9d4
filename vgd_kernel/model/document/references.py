"""Tells the fields in which an entry names other entries from those that hold text."""

from __future__ import annotations

import re
from functools import lru_cache

from vgd_kernel.model.node import Node

REFERENCES = frozenset({"id", "z", "g", "wires", "links", "scope", "nodes", "tools"})

RANDOM_ID = re.compile(r"[0-9a-f]{16}|[0-9a-f]{6,8}\.[0-9a-f]{3,6}")
"""Such an ID is no ordinary word, so it is a reference wherever it is."""


@lru_cache(maxsize=1024)
def reference_keys_of(cls: type[Node] | None) -> frozenset[str]:
    """Return the fields in which a node type names other entries."""
    from vgd_kernel.model.builder.signatures import signature_of

    parameters = signature_of(cls).parameters.values() if cls else ()
    kinds = ("config:", "sender", "nodes")
    return REFERENCES | {each.keys[0] for each in parameters if each.refers_to.startswith(kinds)}
