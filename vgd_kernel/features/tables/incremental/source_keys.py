"""Lets a step that stores an increment ask its source for all keys, to find the deleted rows.

The keys are read when the increment is stored, and never travel in a message. So a message that is
replayed later, as in a retry from a node, cannot remove rows by outdated keys. For such a retry, a
source that takes nothing from its messages offers its keys from its start.
"""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Any

from vgd_kernel.toolkit.runtime.platform_context import PlatformContext

ReadKeys = Callable[[Sequence[str]], Awaitable[list[Any]]]
"""Returns a table with some columns of all rows, or raises `FlowError` if it may lack any.

If earlier runs should have loaded everything before the watermark, a table of those rows follows.
"""


@dataclass(frozen=True, slots=True)
class KeySource:
    """How to repeat a source's latest read, for all its keys.

    Attributes:
        objection: Returns why they may not be those of the whole copy, as a clause; or "".
            It raises `FlowError` if that holds for later runs too.
        reset_command: Makes the source load all records again; empty before its first read.
    """

    read: ReadKeys
    objection: Callable[[], Awaitable[str]]
    reset_command: str


_SOURCES: dict[tuple[str, str], KeySource] = {}
"""By the IDs of the run and the node."""


def offer_keys(ctx: PlatformContext, source: KeySource) -> None:
    """Make a node's keys available to the other nodes of its run, until it stops."""
    key = ctx.run_id, ctx.id
    if key not in _SOURCES:

        def withdraw() -> None:
            _SOURCES.pop(key, None)

        ctx.on_close(withdraw)
    _SOURCES[key] = source


def key_source(ctx: PlatformContext, node: str) -> KeySource | None:
    return _SOURCES.get((ctx.run_id, node))
