"""Internal protocols of context stores: persistence, JavaScript mirrors and replication.

Every store is in memory first. Nodes read and write plain dicts, and a backend (files or a
database) writes the changes later, off the hot path. So synchronous nodes can use every store, and
a slow disk slows no node. A store without a backend exists only in memory.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Protocol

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
        synchronize: Set by the run. The backend calls it before it reads a scope of `values`,
            because JavaScript may hold newer versions.
    """

    values: dict[ScopeId, dict[Any, Any]]
    synchronize: Callable[[ScopeId], None]

    @property
    def refresh(self) -> Callable[[ScopeId], None] | None:
        """See the attributes."""

    def changed(self, scope: ScopeId, key: Any) -> None:
        """Record that the run set or deleted a top-level key of a scope."""

    def removed(self, scope: ScopeId) -> None:
        """Record that the run removed a scope from `values`."""

    async def flush(self) -> bool:
        """Write all pending changes, and return whether that succeeded."""
