"""Fields that a node type does not have, with almost the name of one that it has.

A flow file may say more of a node than its type knows, so such a field is no error by itself. In
some thousand flows of Node-RED's users only a typing error was that close to a known name.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from difflib import get_close_matches
from functools import cache

from vgd_kernel.model.errors import Problem
from vgd_kernel.model.node import DOCUMENT_FIELDS, Node

ALIKE = 0.8
"""How much of two names has to be the same: `timout` and `timeout`, not `output` and `outputs2`."""


def misspelt(cls: type[Node], names: Iterable[str], node: str) -> Iterator[Problem]:
    """Yield a warning for each misspelt field.

    Args:
        cls: The type.
        names: The fields that a node of it has.
        node: Id of the node.
    """
    for name in names:
        if meant := _meant(cls, name):
            yield Problem(
                severity="warning",
                node=node,
                type=cls.spec.type,
                field=name,
                seen="This node type has no such field",
                expected=f'"{meant}"',
                action="Correct the name. Until then, the field is ignored.",
            )


@cache
def _meant(cls: type[Node], name: str) -> str:
    known = {field.alias or own for own, field in cls.model_fields.items()}
    if name in known or name in DOCUMENT_FIELDS:
        return ""
    return next(iter(get_close_matches(name, known, n=1, cutoff=ALIKE)), "")
