"""Transfers context values to and from Node.js; see ``contexts.js`` of the community feature.

Node.js *opens* a scope when it first uses it. From then on it owns every key of that scope except
the *home* keys, which it takes on demand. Python recalls a key before using it, so a value has one
owner at a time and is transferred only when both sides use it. The stores hold the last copy that
Node.js saved, which is what snapshots, backends and the next Node.js process get.
"""

import asyncio
import sys
from collections.abc import Callable, Container, Iterator, Mapping
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.state.context_store import CommittedStore, NamedStore
from vgd_kernel.engine.state.contexts import RUN, Contexts
from vgd_kernel.engine.state.snapshot import has_live_object, linked_keys
from vgd_kernel.model.message import UNDEFINED, clone_value
from vgd_kernel.toolkit.runtime.context_stores import ScopeId


@dataclass(slots=True)
class _Recalled:
    """A value as it came from Node.js, which keeps the live object unless Python changes it."""

    copy: Any
    is_fresh: bool = True

    def expire(self) -> None:
        self.is_fresh = False

    def matches(self, value: Any) -> bool:
        try:
            return value is self.copy or bool(value == self.copy)
        except ValueError, TypeError, RecursionError:  # tables, cycles
            return False


class Loans:
    """The context values lent to one Node.js process; implements `RemoteValueHolder`."""

    def __init__(
        self, contexts: Contexts, recall: Callable[..., None], remove: Callable[[str, str], None]
    ) -> None:
        """Lend until `close`; see `RunView.lend_contexts`."""
        self._contexts, self._recall, self._remove = contexts, recall, remove
        self._loop = asyncio.get_running_loop()
        self._home: dict[tuple[str, ScopeId], dict[Any, _Recalled | None]] = {}
        self._awaited: tuple[str, ScopeId, Any] | None = None
        for store in contexts.stores.values():
            store.borrower = self

    def close(self) -> None:
        """Take back ownership of all values, because the process has exited."""
        self._contexts.inexact.clear()
        for store in self._contexts.stores.values():
            store.borrower = None

    # Called by the stores

    def fetch(self, store: NamedStore, scope: ScopeId, key: Any, *, to_change: bool) -> None:
        """Recall a key from Node.js."""
        home = self._home.get((store.name, scope))
        if home is None:
            return
        known = home.get(key)
        if known is not None and not known.is_fresh:  # the live object may have changed
            if known.matches(_value(store, scope, key)):
                del home[key]
            else:
                home[key] = None
        if key not in home:
            self._awaited = store.name, scope, str(key)
            try:
                self._recall(*self._awaited)
            finally:
                self._awaited = None
            value = _value(store, scope, key)
            known = home[key] = None if to_change else _Recalled(clone_value(value))
            if known is not None and isinstance(value, (dict, list)):
                self._loop.call_soon_threadsafe(known.expire)
        elif to_change:
            home[key] = None

    def update(self, store: NamedStore, scope: ScopeId | None = None) -> None:
        """Bring the copies of a scope, or of all, up to date."""
        if scope is None and self._home:
            self._recall()
        elif (store.name, scope) in self._home:
            self._recall(store.name, scope)

    def removed(self, store: NamedStore, scope: ScopeId) -> None:
        if self._home.pop((store.name, scope), None) is not None:
            self._remove(store.name, scope)

    # Called by Node.js

    def handlers(self) -> Mapping[str, Callable[..., Any]]:
        """Return the handlers by the names that the script calls."""
        everywhere = self._contexts.store("global", "", "")
        return {
            "context.stores": lambda: (everywhere.stores, dict(everywhere.seed)),
            "context.open": self._open,
            "context.keys": self._keys,
            "context.take": self._take,
            "context.save": self.save,
            "context.inexact": self._warn_inexact,
            "context.large": self._warn_large,
            "context.overlap": self._warn_overlap,
            "context.share": self._share,
            "context.sharing": lambda: self._contexts.states.get(RUN, {}).get("sharing", []),
        }

    def _warn_inexact(self, name: str, scope: ScopeId, key: str) -> None:
        self._contexts.inexact.add((name, scope, key))
        if self._contexts.stores[name].on_set is not None:  # something saves the store
            self._contexts.warn(
                f"A restart restores only the data of {key!r} in the context of "
                f"{self._contexts.describe(scope)}. Getters, hidden properties, freezing, "
                "prototypes, links between dates or buffers, and properties added to them are "
                "lost. Set it in On Start if that matters."
            )

    def _warn_large(self, scope: ScopeId, key: str, objects: int) -> None:
        self._contexts.warn(
            f"{key!r} in the context of {self._contexts.describe(scope)} has over {objects:,} "
            "objects. Each copy of it for crash recovery delays the messages and timers of all "
            "tabs. If timing matters, keep this data in a database."
        )

    def _warn_overlap(self, *keys: tuple[str, ScopeId, str]) -> None:
        self._contexts.inexact.update((name, scope, key) for name, scope, key in keys)
        if any(self._contexts.stores[name].on_set is not None for name, _, _ in keys):
            names = " and ".join(sorted(repr(key) for _, _, key in keys))
            self._contexts.warn(
                f"The context values {names} share a date or the memory of a buffer. After a "
                "restart each has its own copy. Link them again in On Start if that matters."
            )

    def _share(self, *records: Any) -> None:
        """Store values that share objects together, so that they still do after a restore."""
        known = {key for *_, key, _ in self._contexts.states.get(RUN, {}).get("sharing", ())}
        self._contexts.states[RUN] = {"sharing": list(records)} if records else {}
        keys = {key for _, name, _, key, _ in records if self._contexts.stores[name].backend}
        if keys - known:
            self._contexts.warn(
                f"The context values {', '.join(sorted(keys))} share an object, but their store "
                "saves each by itself. Only a deployment or a state file restores that link."
            )

    def _open(self, name: str, scope: ScopeId) -> list[str] | None:
        if _is_shared(self._contexts.stores[name]):
            return None
        self._contexts.stores[name].values.setdefault(scope, {})  # so that it can be removed
        home = self._home[name, scope] = dict.fromkeys(self._keys(name, scope))
        return list(home)

    def _keys(self, name: str, scope: ScopeId) -> list[str]:
        return list(self._contexts.stores[name].record(scope))

    def _take(self, name: str, scope: ScopeId, key: str) -> list[Any] | None:
        """Give Node.js a value: ``[value]``, ``[]`` if unchanged, or None if it must retry."""
        if self._awaited == (name, scope, key):
            return None
        value = _value(self._contexts.stores[name], scope, key)
        known = self._home.get((name, scope), {}).pop(key, None)
        return [] if known is not None and known.matches(value) else [value]

    def save(self, name: str, scope: ScopeId, key: str, value: Any, is_new: bool = False) -> None:
        """Store the copy of a value that Node.js owns. A key that was added again moves last."""
        store, home = self._contexts.stores[name], self._home.get((name, scope))
        if _is_shared(store) or (home is not None and key not in home):
            if is_new:
                store.put(scope, key, UNDEFINED)
            store.put(scope, key, value)


def export_values(contexts: Contexts, owners: Container[str]) -> Iterator[Any]:
    """Fetch the exact values of some tabs from V8; delete and yield the keys that cannot leave."""
    for store in contexts.stores.values():
        for scope in [id for id in store.last_known if id.rpartition(":")[2] in owners]:
            for key, copy in tuple(store.record(scope).items()):
                if (value := store.exact(scope, key)) is not copy:
                    is_lost = has_live_object(value, set())
                    store.put(scope, key, UNDEFINED if is_lost else value)
                    if is_lost:
                        yield key


def altered_keys(contexts: Contexts, *, to_python: bool) -> set[tuple[str, ScopeId, Any]]:
    """Return the keys whose values are not the same on the other engine."""
    if to_python:
        contexts.update()
    values = {
        (name, scope, key): value
        for name, store in contexts.stores.items()
        for scope in tuple(store.last_known)
        for key, value in store.record(scope).items()
    }
    if not to_python:
        return linked_keys(values, sys.maxsize)
    sharing = contexts.states.get(RUN, {}).get("sharing", ())
    keys = contexts.inexact | {(name, scope, key) for _, name, scope, key, _ in sharing}
    return {key for key, each in values.items() if key in keys or has_live_object(each, set())}


def _value(store: NamedStore, scope: ScopeId, key: Any) -> Any:
    return store.record(scope).get(key, UNDEFINED)


def _is_shared(store: NamedStore) -> bool:
    """Return whether other processes use a store, so Node.js must save each value immediately."""
    is_watched = store.backend is not None and store.backend.refresh is not None
    return is_watched or isinstance(store, CommittedStore)
