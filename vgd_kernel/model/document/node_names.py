"""Display names of nodes in logs, errors and diffs, as in the browser's ``nodeNames.ts``."""

import re

_GENERATED = re.compile(r"[0-9a-f]{8}|[0-9a-f]{5}\.[0-9a-f]{3}")
"""Matches part of every generated ID: ``3f2a9c1e0b7d4a55``, or the older ``c4a2d1.9e3b``."""


def is_generated_id(id: str) -> bool:
    """Return whether an editor generated an ID, so that it means nothing to a reader."""
    return _GENERATED.search(id) is not None


def display_name(id: str, name: str, label: str) -> str:
    """Return the name of a node; without one its id if the author chose that, else its label.

    >>> display_name("3f2a9c1e0b7d4a55", "", "read table"), display_name("sales", "", "read table")
    ('read table', 'sales')
    """
    return name or (label if label and is_generated_id(id) else id)


def name_and_type(name: str, type: str) -> str:
    """Return ``"sales" (read table)``; the type is left out when the name says it."""
    return f'"{name}"' if name.partition(" (")[0] == type else f'"{name}" ({type})'
