"""Checks for misspelled field names.

A flow file may have fields that a node type does not know, so an unknown field is not an error. In
several thousand Node-RED flows, only typos were this close to a known name.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from difflib import get_close_matches
from functools import cache

from vgd_kernel.model.errors import Problem
from vgd_kernel.model.node import DOCUMENT_FIELDS, Node

ALIKE = 0.8
"""The minimum similarity. `timout` matches `timeout`, but `output` not `outputs2`."""


def misspelled_fields(cls: type[Node], names: Iterable[str], node: str) -> Iterator[Problem]:
    """Yield a warning for each misspelled name among the fields of the node with this ID."""
    for name in names:
        if suggestion := _closest_field(cls, name):
            yield Problem(
                severity="warning",
                node=node,
                type=cls.spec.type,
                field=name,
                seen="This node type has no such field",
                expected=f'"{suggestion}"',
                action="Correct the name. Until then, the field is ignored.",
            )


@cache
def _closest_field(cls: type[Node], name: str) -> str:
    known = {field.alias or own for own, field in cls.model_fields.items()}
    if name in known or name in DOCUMENT_FIELDS:
        return ""
    return next(iter(get_close_matches(name, known, n=1, cutoff=ALIKE)), "")
