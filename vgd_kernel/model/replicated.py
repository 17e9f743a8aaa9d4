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
"""The timeout for waiting on a commit. A leader election takes 3 to 5 s."""


def is_declared(entries: Iterable[Mapping[str, Any]]) -> bool:
    """Return whether a tab of a flow enables the ``replicated`` context store.

    Other stores are saved every few seconds. This one is saved immediately, and ``set`` calls back
    (or can be awaited) once the server, or a majority of several, has the value on disk. Like every
    store, it belongs to one replica of a deployment and moves with it.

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
        self._commits = [commit for commit in commits if commit is not None]

    def __await__(self) -> Generator[Any, None, None]:
        for commit in self._commits:
            yield from commit.__await__()
