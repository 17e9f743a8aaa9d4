"""Internal protocols of context stores: persistence, JavaScript mirrors and replication.

Every store is in memory first. Nodes read and write plain dicts, and a backend (files or a
database) writes the changes later, off the hot path. So synchronous nodes can use every store, and
a slow disk slows no node. A store without a backend exists only in memory.
"""

from collections.abc import Awaitable, Callable, Generator, Iterable, Mapping
from typing import Any, Protocol

from vgd_kernel.toolkit.values.paths import Path

ScopeId = str
"""Node-RED's name of a scope: ``global``, the ID of a flow, or ``NODE:FLOW``.

The flow is a tab or a subflow instance, and the node has its ID from the document or the subflow
definition, so that Node-RED and VGD can read each other's stores.
"""


class ContextBackend(Protocol):
    """Persists one named store. All calls are made on the event loop of its run.

    Attributes:
        values: The top-level values of each scope. Loaded when the run starts and shared with it
            from then on. The backend reads them when it writes.
        refresh: Updates a scope of `values` before use, if there are other writers. Otherwise None.
        exact: Set by the run. Returns a value with its JavaScript types, or UNDEFINED.
        synchronize: Set by the run. The backend calls it before it reads a scope of `values`,
            because JavaScript may hold newer versions.
    """

    values: dict[ScopeId, dict[Any, Any]]
    synchronize: Callable[[ScopeId], None]
    exact: Callable[[ScopeId, Any], Any]

    @property
    def refresh(self) -> Callable[[ScopeId], None] | None:
        """Updates a scope of `values` before use; None if there are no other writers."""

    def changed(self, scope: ScopeId, key: Any) -> None:
        """Record that the run set or deleted a top-level key of a scope."""

    def removed(self, scope: ScopeId) -> None:
        """Record that the run removed a scope from `values`."""

    async def flush(self) -> bool:
        """Write all pending changes, and return whether that succeeded."""


class Mirror(Protocol):
    """Keeps one scope of a store consistent with its copies in JavaScript engines."""

    def get(self, table: dict[Any, Any], path: Path) -> Any:
        """Return the current value at a path, or UNDEFINED."""

    def is_large(self, key: Any) -> bool:
        """Return whether a top-level value is a large container of which an engine has a copy."""

    def intercept(self, path: Path, value: Any) -> bool:
        """Prepare for a write; return True if it was done in an engine instead."""

    def synchronize(self, key: Any = None) -> None:
        """Fetch what engines have changed in one top-level value, or in all of them."""

    def exact(self, key: Any, copy: Any) -> Any:
        """Return an engine's version of a value if the store's copy has lost information."""

    def expose(self) -> None:
        """Synchronize, and expect that top-level values are replaced without notice."""

    def clear(self) -> None:
        """Discard all values."""


class MirroredStore(Protocol):
    """A named store, as its mirrors use it.

    Attributes:
        originals: By scope and key, the store's copy and the exact value of an engine that ended.
    """

    originals: dict[tuple[ScopeId, Any], tuple[Any, Any]]
    mirrors: dict[ScopeId, Mirror]

    @property
    def writes_through(self) -> bool:
        """Whether every change is saved immediately."""

    def table(self, scope: ScopeId, *, create: bool = False) -> dict[Any, Any]:
        """Return the top-level values as they are stored, without consulting the mirror."""

    def reload(self, scope: ScopeId, keys: Iterable[str] | None) -> None:
        """Fetch what other writers have changed under some keys, or under all."""

    def claim(self, scope: ScopeId, key: Any) -> None:
        """Take a key from other writers, in order to replace its value."""

    def changed(self, scope: ScopeId, key: Any) -> None:
        """Notify the backend that a value was changed."""

    def touched(self, scope: ScopeId, key: Any) -> None:
        """Notify the backend that a value may have been changed."""


class MirroredScope(Protocol):
    """The internal side of `vgd_kernel.model.context.ContextStore`."""

    def locate(self, store: str, parents: int) -> tuple[MirroredStore, ScopeId] | None:
        """Return where the values of this scope, or of one that encloses it, are stored."""


def is_large_in_engine(scope: Any, key: str, store_name: str) -> bool:
    """Return whether reading a whole value of a scope costs much more than reading a path."""
    if not hasattr(scope, "locate"):
        return False
    store, id = scope.locate(store_name, 0)
    return id in store.mirrors and store.mirrors[id].is_large(key) and key not in scope.seed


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

    def __await__(self) -> Generator[Any]:
        for commit in self._commits:
            yield from commit.__await__()
