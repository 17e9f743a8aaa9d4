"""The context store ``replicated``: who sets a value can wait until it is committed.

Other stores are saved every few seconds. This one is saved at once, and ``set`` calls back (or its
result can be awaited) when the server has the value on its disk; with several servers, when a
majority has. Like every store it belongs to one copy of a deployment, and moves with it.

A flow asks for the store on one of its tabs: ``"vgd": {"stores": ["replicated"]}``.
"""

from __future__ import annotations

from collections.abc import Awaitable, Generator, Iterable, Mapping
from typing import Any

REPLICATED = "replicated"

COMMIT_LIMIT_S = 30.0
"""A commit that takes longer is an error for who waits; a change of the leader takes 3 to 5 s."""


def is_declared(entries: Iterable[Mapping[str, Any]]) -> bool:
    """Tell whether a flow asks for the store.

    >>> is_declared([{"id": "t", "type": "tab", "vgd": {"stores": ["replicated"]}}])
    True
    """
    return any(
        isinstance(own := entry.get("vgd"), Mapping)
        and isinstance(stores := own.get("stores"), list)
        and REPLICATED in stores
        for entry in entries
        if entry.get("type") == "tab"
    )


class AllCommitted:
    """Waits for several commits; unlike a coroutine, it need not be awaited."""

    def __init__(self, commits: Iterable[Awaitable[None] | None]) -> None:
        """Take what `ContextStore.commit` returned."""
        self._commits = [commit for commit in commits if commit is not None]

    def __await__(self) -> Generator[Any, None, None]:
        """Wait for one after the other."""
        for commit in self._commits:
            yield from commit.__await__()
