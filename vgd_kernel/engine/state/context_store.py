"""In-memory context stores for the node, flow and global values kept between messages.

A `NamedStore` holds all scopes of one store. A `ScopeStore` is a node's view of one scope across
all named stores. Values are passed by reference, as in Node-RED. Source: Node-RED,
``runtime/lib/nodes/context``.
"""

import asyncio
from collections.abc import Awaitable, Callable, Generator, Iterable, Mapping, Sequence
from functools import lru_cache, partial
from types import MappingProxyType
from typing import Any, Protocol

from vgd_kernel.model.context import DEFAULT_STORE
from vgd_kernel.model.errors import ExpressionError, FlowError, PlatformError, VgdError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.toolkit.runtime.context_stores import (
    COMMIT_LIMIT_S,
    REPLICATED,
    ContextBackend,
    Mirror,
    ScopeId,
)
from vgd_kernel.toolkit.values import paths
from vgd_kernel.toolkit.values.typed_inputs import split_store

_PARENT = "$parent."
_NOTHING: Mapping[str, Any] = MappingProxyType({})

_parsed = lru_cache(maxsize=4096)(paths.parse)
"""Cached, because user code passes the same path strings repeatedly."""


class RemoteValueHolder(Protocol):
    """Holds values of a store in another process; see `vgd_kernel.engine.state.context_loans`."""

    def fetch(self, store: NamedStore, scope: ScopeId, key: Any, *, to_change: bool) -> None:
        """Return a top-level key to the store, which is about to use it."""

    def update(self, store: NamedStore, scope: ScopeId | None = None) -> None:
        """Bring the store's copies of a scope up to date; without one, those of all stores."""

    def removed(self, store: NamedStore, scope: ScopeId) -> None:
        """Record that a scope was removed."""


class NamedStore:
    """The values of all scopes in one store.

    Attributes:
        backend: Persists the values beyond the run; None for a memory store.
        mirrors: The mirrors of the scopes that JavaScript function nodes use.
        originals: See `MirroredStore`.
        on_set: Called with the scope and top-level key after a value is set or deleted.
        on_got: Called with the scope and top-level key when a list or dict is read, because the
            reader may modify it in place.
        borrower: Consulted before `values` are used.
    """

    __slots__ = (
        "_refresh",
        "_values",
        "backend",
        "borrower",
        "mirrors",
        "name",
        "on_got",
        "on_set",
        "originals",
    )

    def __init__(self, name: str, backend: ContextBackend | None = None) -> None:
        self.name = name
        self.backend = backend
        self.borrower: RemoteValueHolder | None = None
        self._values: dict[ScopeId, dict[Any, Any]] = {} if backend is None else backend.values
        self.mirrors: dict[ScopeId, Mirror] = {}
        self.originals: dict[tuple[ScopeId, Any], tuple[Any, Any]] = {}
        self.on_set: Callable[[ScopeId, Any], None] | None = None
        self.on_got: Callable[[ScopeId, Any], None] | None = None
        self._refresh: Callable[[ScopeId], None] | None = None
        if backend is not None:
            self.on_set = backend.changed
            self._refresh = backend.refresh and partial(self._reread, backend.refresh)
            backend.synchronize, backend.exact = self.synchronize, self.exact

    @property
    def values(self) -> dict[ScopeId, dict[Any, Any]]:
        """The current values by scope; a scope exists from its first `set`."""
        for mirror in tuple(self.mirrors.values()):
            mirror.expose()
        return self._values

    @property
    def last_known(self) -> Mapping[ScopeId, Mapping[Any, Any]]:
        """Like `values`, at no cost: the keys are current, but large values may be older."""
        return self._values

    def synchronize(self, scope: ScopeId) -> None:
        """Fetch what function nodes have changed in a scope."""
        if scope in self.mirrors:
            self.mirrors[scope].synchronize()

    def _reread(self, refresh: Callable[[ScopeId], None], scope: ScopeId) -> None:
        before = self._values.get(scope)
        refresh(scope)
        if scope in self.mirrors and self._values.get(scope) is not before:
            self.mirrors[scope].expose()

    def get(self, scope: ScopeId, path: str) -> Any:
        """Return the value itself (not a copy), or UNDEFINED."""
        if self.borrower is not None:
            self.borrower.fetch(self, scope, _parsed(path)[0], to_change=False)
        if self._refresh is not None:
            self._refresh(scope)
        values = self._values.get(scope)
        if values is None:
            return UNDEFINED
        keys = _parsed(path)
        if scope in self.mirrors:
            value = self.mirrors[scope].get(values, keys)
        else:
            value = values.get(keys[0], UNDEFINED) if len(keys) == 1 else paths.get(values, keys)
        if self.on_got is not None and isinstance(value, (dict, list)):
            self.on_got(scope, keys[0])
        return value

    def set(self, scope: ScopeId, path: str, value: Any) -> None:
        """Set the value; UNDEFINED deletes it. Missing parents are made."""
        keys = _parsed(path)
        if self.borrower is not None:
            self.borrower.fetch(self, scope, keys[0], to_change=True)
        if self._refresh is not None:
            self._refresh(scope)
        values = self._values.get(scope)
        if values is None:
            values = self._values[scope] = {}
        if scope in self.mirrors and self.mirrors[scope].intercept(keys, value):
            pass
        elif value is UNDEFINED:
            paths.delete(values, keys)
        elif len(keys) == 1 and type(keys[0]) is str:
            values[keys[0]] = value
        else:
            paths.set(values, keys, value)
        if self.on_set is not None:
            self.on_set(scope, keys[0])

    def record(self, scope: ScopeId) -> Mapping[str, Any]:
        """Return the top-level values, without asking the borrower."""
        if self._refresh is not None:
            self._refresh(scope)
        self.synchronize(scope)
        return self._values.get(scope, _NOTHING)

    def exact(self, scope: ScopeId, key: Any) -> Any:
        """Return a top-level value for saving, with the types that it has in JavaScript."""
        value = self.record(scope).get(key, UNDEFINED)
        copy, original = self.originals.get((scope, key), (UNDEFINED, UNDEFINED))
        if copy is value:
            value = original
        else:
            self.originals.pop((scope, key), None)
        return self.mirrors[scope].exact(key, value) if scope in self.mirrors else value

    def put(self, scope: ScopeId, key: str, value: Any) -> None:
        """Set a top-level value for the borrower; UNDEFINED deletes it."""
        if scope in self.mirrors:
            self.mirrors[scope].intercept((key,), value)
        values = self._values.setdefault(scope, {})
        if value is UNDEFINED:
            values.pop(key, None)
        else:
            values[key] = value
        self.changed(scope, key)

    def commit(self, scope: ScopeId, path: str) -> Awaitable[None] | None:
        """Return an awaitable for a value's commit; None if the store does not commit."""
        return None

    def keys(self, scope: ScopeId) -> list[str]:
        if self.borrower is not None:
            self.borrower.update(self, scope)
        if self._refresh is not None:
            self._refresh(scope)
        return list(self._values.get(scope, ()))

    def read(self, scope: ScopeId) -> Mapping[str, Any]:
        """Return the top-level values, which must not be modified."""
        if self.borrower is not None:
            self._recall(scope, None)
        values = self.record(scope)
        if self.on_got is not None:
            for key, value in values.items():
                if isinstance(value, (dict, list)):
                    self.on_got(scope, key)
        return values

    def remove(self, scope: ScopeId) -> None:
        if self.borrower is not None:
            self.borrower.removed(self, scope)
        if scope in self.mirrors:
            self.mirrors[scope].clear()
        gone = self._values.pop(scope, {})
        if self.backend is not None:
            self.backend.removed(scope)
        elif self.on_set is not None:
            for key in gone:
                self.on_set(scope, key)

    # `vgd_kernel.toolkit.runtime.context_stores.MirroredStore`

    @property
    def writes_through(self) -> bool:
        """Whether every change is saved immediately."""
        return self._refresh is not None

    def table(self, scope: ScopeId, *, create: bool = False) -> dict[Any, Any]:
        """Return the top-level values as they are stored, without consulting the mirror."""
        return self._values.setdefault(scope, {}) if create else self._values.get(scope, {})

    def reload(self, scope: ScopeId, keys: Iterable[str] | None) -> None:
        """Fetch what other writers have changed under some keys, or under all."""
        if self.borrower is not None:
            self._recall(scope, keys)
        if self._refresh is not None:
            self._refresh(scope)

    def _recall(self, scope: ScopeId, keys: Iterable[str] | None) -> None:
        for key in self.keys(scope) if keys is None else keys:
            if self.borrower is not None:  # any recall may find that its process has exited
                self.borrower.fetch(self, scope, key, to_change=False)

    def claim(self, scope: ScopeId, key: Any) -> None:
        """Recall a key from the borrower before its value is replaced."""
        if self.borrower is not None:
            self.borrower.fetch(self, scope, key, to_change=True)

    def changed(self, scope: ScopeId, key: Any) -> None:
        """Notify whatever saves the store that a value was changed."""
        if self.on_set is not None:
            self.on_set(scope, key)

    def touched(self, scope: ScopeId, key: Any) -> None:
        """Notify whatever saves the store that a value may have been changed."""
        if self.on_got is not None:
            self.on_got(scope, key)


class UnlistedValues(dict[str, Any]):
    """A seed whose keys are not listed, as with Node-RED's ``exportGlobalContextKeys: false``."""


class ScopeStore:
    """A node's view of one scope across all named stores."""

    __slots__ = ("__weakref__", "_default", "_find", "_parent", "_scope", "_seed", "stores")

    def __init__(
        self,
        scope: ScopeId,
        find: Callable[[str], NamedStore],
        *,
        parent: ScopeStore | None = None,
        seed: Mapping[str, Any] | None = None,
        stores: Sequence[str] = (DEFAULT_STORE,),
    ) -> None:
        """Bind a scope.

        Args:
            find: Returns the store with a name, or the default store for an unknown name.
            parent: The enclosing scope, reached with ``$parent.``.
            seed: Read-only fallback values for keys that no store has.
            stores: The names of the configured stores, the default first.
        """
        self._scope = scope
        self._find = find
        self._default = find(DEFAULT_STORE)
        self._parent = parent
        self._seed = seed
        self.stores = stores

    @property
    def seed(self) -> Mapping[str, Any]:
        """Fallback values for keys that no store has."""
        return self._seed or {}

    def locate(self, store: str, parents: int) -> tuple[NamedStore, ScopeId] | None:
        """Return where the values of this scope, or of one that encloses it, are stored."""
        if parents:
            return None if self._parent is None else self._parent.locate(store, parents - 1)
        return self._find(store), self._scope

    def _place(self, path: str, store: str) -> tuple[ScopeStore | None, str, str]:
        """Resolve a path's prefixes to a scope (None if there is none), a path and a store."""
        path, store = _path_and_store(path, store)
        if path.startswith(_PARENT) or path == "$parent":
            rest = path[len(_PARENT) :]
            return self._parent if rest else None, rest, store
        return self, path, store

    def get(self, path: str, store: str = DEFAULT_STORE) -> Any:
        """Return the value itself (not a copy), or UNDEFINED.

        Raises:
            ExpressionError: The path is invalid.
        """
        if type(path) is not str or not path:
            raise _bad_key(path)
        if path[0] in "#$":
            place, path, store = self._place(path, store)
            if place is not self:
                return UNDEFINED if place is None else place.get(path, store)
        used = self._default if store == DEFAULT_STORE else self._find(store)
        value = used.get(self._scope, path)
        if value is UNDEFINED and self._seed is not None:
            return paths.get(self._seed, _parsed(path))
        return value

    def set(self, path: str, value: Any, store: str = DEFAULT_STORE) -> None:
        """Set the value, creating missing parents; UNDEFINED deletes it.

        Raises:
            ExpressionError: The path is invalid.
        """
        if type(path) is not str or not path:
            raise _bad_key(path)
        if path[0] in "#$":
            place, path, store = self._place(path, store)
            if place is not self:
                if place is not None:
                    place.set(path, value, store)
                return
        used = self._default if store == DEFAULT_STORE else self._find(store)
        used.set(self._scope, path, value)

    def commit(self, path: str, store: str = DEFAULT_STORE) -> Awaitable[None] | None:
        """See `vgd_kernel.model.context.ContextStore`."""
        place, path, store = self._place(path, store)
        if place is not self:
            return None if place is None else place.commit(path, store)
        return self._find(store).commit(self._scope, path)

    def keys(self, store: str = DEFAULT_STORE) -> list[str]:
        """Return the top-level keys, those of the seed first."""
        names = self._find(store).keys(self._scope)
        if self._seed is None or isinstance(self._seed, UnlistedValues):
            return names
        return list(dict.fromkeys((*self._seed, *(key for key in names if key not in _METHODS))))

    def values(self, store: str = DEFAULT_STORE) -> Mapping[str, Any]:
        """Return the top-level values without the seed; they must not be modified."""
        return self._find(store).read(self._scope)


_METHODS = frozenset({"get", "set", "keys"})
"""Global context keys that Node-RED does not list, because they used to be its methods."""


def _path_and_store(path: str, store: str) -> tuple[str, str]:
    """Split a key into its path and its ``#:(store)::`` prefix; an explicit ``store`` wins."""
    named, path = split_store(path)
    if not path:
        raise _bad_key(path)
    return path, named if store == DEFAULT_STORE else store


def _bad_key(key: Any) -> ExpressionError:
    return ExpressionError(
        f"Invalid context key {key!r}: expected a non-empty property path such as count or "
        "last.value."
    )


ValueKey = tuple[ScopeId, Any]
"""Scope and top-level key."""

Save = Callable[[Iterable[ValueKey]], Awaitable[dict[ValueKey, str]]]
"""Returns once the values are committed, with the reason for each that cannot be saved."""


class _SaveBatch:
    """The values of one save, and its outcome."""

    def __init__(self) -> None:
        self.places: dict[ValueKey, None] = {}
        self.refusals: dict[ValueKey, str] = {}
        self.failure = ""
        self.ended = asyncio.Event()

    async def wait(self, place: ValueKey) -> None:
        await self.ended.wait()
        if self.failure:
            raise PlatformError(f"{place[1]!r} was not committed: {self.failure}")
        if place in self.refusals:
            raise FlowError(f"{place[1]!r} cannot be committed: {self.refusals[place]}")


class _Commit:
    """An awaitable that may be ignored without a warning."""

    def __init__(self, wait: Callable[[], Awaitable[None]]) -> None:
        self._wait = wait

    def __await__(self) -> Generator[Any]:
        return self._wait().__await__()


class CommittedStore(NamedStore):
    """The ``replicated`` store (`toolkit.runtime.context_stores`), which saves on every set.

    One save runs at a time. Values set in the meantime are batched into the next save, so commits
    add latency without limiting throughput.

    Attributes:
        save: Replaced by the run's `Persister`. By default the backend saves, if there is one.
    """

    __slots__ = ("_has_warned", "_next", "_saving", "_warn", "save")

    def __init__(self, backend: ContextBackend | None, warn: Callable[[str], None]) -> None:
        super().__init__(REPLICATED, backend)
        self.save: Save = self._save_by_backend
        self._warn = warn
        self._has_warned = False
        self._next = _SaveBatch()
        self._saving: asyncio.Task[None] | None = None

    def set(self, scope: ScopeId, path: str, value: Any) -> None:
        """Set the value and schedule a save."""
        super().set(scope, path, value)
        self.commit(scope, path)

    def commit(self, scope: ScopeId, path: str) -> Awaitable[None]:
        """Return an awaitable that completes when this or a newer value is committed."""
        return self._schedule_save((scope, paths.parse(path)[0]))

    @property
    def writes_through(self) -> bool:
        return True

    def changed(self, scope: ScopeId, key: Any) -> None:
        """Schedule a save of a value that was modified without `set`."""
        super().changed(scope, key)
        self._schedule_save((scope, key))

    def _schedule_save(self, place: ValueKey) -> Awaitable[None]:
        self._next.places[place] = None
        if self._saving is None or self._saving.done():
            self._saving = asyncio.get_running_loop().create_task(self._save_all())
        return _Commit(partial(self._next.wait, place))

    def close(self) -> None:
        """Cancel the pending save, because the run has stopped."""
        if self._saving is not None:
            self._saving.cancel()

    async def _save_all(self) -> None:
        while self._next.places:
            current, self._next = self._next, _SaveBatch()
            current.failure = "the run has stopped"
            try:
                async with asyncio.timeout(COMMIT_LIMIT_S):
                    current.refusals = await self.save(current.places)
                current.failure = ""
            except TimeoutError:
                current.failure = (
                    f"no server confirmed it within {COMMIT_LIMIT_S:g} s. The value is set and "
                    "will be saved when a server with a quorum is available."
                )
                self._warn(f"Context store {REPLICATED}: {current.failure}")
            except VgdError as error:
                current.failure = str(error)
            finally:
                current.ended.set()

    async def _save_by_backend(self, places: Iterable[ValueKey]) -> dict[ValueKey, str]:
        if self.backend is not None:
            if not await self.backend.flush():
                raise PlatformError("The state file cannot be written. See the log for the cause.")
        elif not self._has_warned:
            self._has_warned = True
            self._warn(
                f'The context store "{REPLICATED}" is in memory only because this run has no '
                "persistent state. Deploy the flow, or run it with a state file."
            )
        return {}
