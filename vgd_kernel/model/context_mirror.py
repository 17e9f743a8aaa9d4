"""How a context store and the JavaScript engines that hold copies of its values find each other."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Protocol

from vgd_kernel.model.context_backend import ScopeId
from vgd_kernel.model.path_parser import Path


class Mirror(Protocol):
    """Keeps one scope of a store consistent with its copies in JavaScript engines."""

    def get(self, table: dict[Any, Any], path: Path) -> Any:
        """Return the current value at a path, or UNDEFINED."""

    def is_large(self, key: Any) -> bool:
        """Tell whether a top-level value is a large container of which an engine has a copy."""

    def intercept(self, path: Path, value: Any) -> bool:
        """Prepare for a write; return True if it was done in an engine instead."""

    def synchronize(self, key: Any = None) -> None:
        """Fetch what engines have changed in one top-level value, or in all of them."""

    def expose(self) -> None:
        """Synchronize, and expect that top-level values are replaced without notice."""

    def clear(self) -> None:
        """Discard all values."""


class MirroredStore(Protocol):
    """A named store, as its mirrors use it."""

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
    """Tell whether reading a whole value of a scope costs much more than reading a path."""
    if not hasattr(scope, "locate"):
        return False
    store, id = scope.locate(store_name, 0)
    return id in store.mirrors and store.mirrors[id].is_large(key) and key not in scope.seed
