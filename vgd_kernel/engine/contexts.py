"""All values of a run that survive messages: context stores and node states.

What happens to them when the flow changes is Node-RED's: `clean` drops what belongs to nodes and
flows that are gone, in every store; `forget_node` drops what a node that ends had in memory.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Iterator, Mapping, MutableMapping
from itertools import islice
from typing import TYPE_CHECKING, Any

from vgd_kernel.engine.committed import CommittedStore
from vgd_kernel.engine.context_store import NamedStore, ScopeStore, UnlistedValues
from vgd_kernel.engine.snapshot import HELD, fingerprint, make_snapshot
from vgd_kernel.model.context import DEFAULT_STORE, Scope
from vgd_kernel.model.context_backend import ContextBackend, ScopeId
from vgd_kernel.model.expand import Expanded
from vgd_kernel.model.holding import group_in, message_in
from vgd_kernel.model.message import UNDEFINED, clone_value
from vgd_kernel.model.people import LASTING
from vgd_kernel.model.replicated import REPLICATED, is_declared

if TYPE_CHECKING:
    from vgd_kernel.engine.custody import Custody

logger = logging.getLogger(__name__)

GLOBAL: ScopeId = "global"

MEMORY = "memory"
"""Name of the only store where none are configured; Node-RED's name of it."""

Warn = Callable[[str], None]


class Contexts:
    """The stores of a run.

    Attributes:
        states: Node id to its state.
        stores: The named stores, in the order of their configuration.
        default: Name of the one that is used where none is named.
        holders: Node id to what returns the pieces that it holds, and their mode.
        on_holder: Called when a node is added to `holders`.
        logs: Pieces of a checkpoint that nobody has taken yet, by node id or name of the log.
        log_modes: The mode of the node that each log comes from.
        custody: Of the run, if these belong to one.
    """

    def __init__(
        self,
        flow: Expanded,
        global_values: Mapping[str, Any],
        snapshot: Mapping[str, Any] | None,
        *,
        backends: Mapping[str, ContextBackend | None] | None = None,
        default: str = "",
        warn: Warn = logger.warning,
    ) -> None:
        """Start from given values.

        Args:
            flow: Tells which container stands in which.
            global_values: What shows through in the global context where nothing is set.
            snapshot: Result of `snapshot` to go on from.
            backends: Store names to what keeps them (None: memory alone); one store in memory
                when absent.
            default: Name of the default store; the first one when empty.
            warn: Tells what an author should know.
        """
        kept = clone_value(dict(snapshot or {}))
        backends = backends or {MEMORY: None}
        if is_declared(container.entry for container in flow.containers.values()):
            backends = {**backends, REPLICATED: backends.get(REPLICATED)}
        self.stores = {
            name: CommittedStore(backend, warn) if name == REPLICATED else NamedStore(name, backend)
            for name, backend in backends.items()
        }
        self.default = default or next(iter(self.stores))
        self._flow = flow
        entries = kept.get("entries", {})
        self.states: dict[str, dict[str, Any]] = {
            id: state
            for id, state in kept.get("states", {}).items()
            if id not in entries or entries[id] == self.fingerprint(id)
        }
        for id, state in kept.get("states", {}).items():
            if id not in self.states and id in flow.nodes:
                self._keep_lasting(id, state)
        self.holders: dict[str, tuple[Callable[[], Iterable[Any]], str]] = {}
        self.on_holder: Callable[[], None] = lambda: None
        self.logs: dict[str, list[Any]] = kept.get("logs", {})
        self.log_modes: dict[str, str] = kept.get("modes", {})
        self.custody: Custody | None = None
        known = set(self._known_scopes()) if kept else set()
        for name, scopes in kept.get("contexts", {}).items():
            store = self.stores.get(name, self.stores[self.default])
            store.values.update({id: values for id, values in scopes.items() if id in known})
        self._configured = backends != {MEMORY: None}
        is_unlisted = isinstance(global_values, UnlistedValues)
        self._seed = UnlistedValues(global_values) if is_unlisted else dict(global_values)
        self._warn = warn
        self._unknown: set[str] = set()
        self._scopes: dict[ScopeId, ScopeStore] = {}

    # what nodes use

    def state(self, id: str) -> MutableMapping[str, Any]:
        """Return the state of a node."""
        return self.states.setdefault(id, {})

    def hold(self, id: str, held: Callable[[], Iterable[Any]], mode: str = "") -> list[Any]:
        """Note what gives the pieces that a node holds; return those that were kept of it.

        A checkpoint's pieces also go to a node that was changed, if it has the same ``mode``.
        """
        self.holders[id] = held, mode
        self.on_holder()
        if id in self.logs and self.log_modes.get(id) == mode:
            self.states.get(id, {}).pop(HELD, None)
            return self.logs.pop(id)
        pieces = self.states[id].pop(HELD, None) if id in self.states else None
        return pieces if isinstance(pieces, list) else []

    def holds_messages(self) -> bool:
        """Tell whether any node holds a message; one piece of another kind may come first."""
        pieces = (piece for held, _ in self.holders.values() for piece in islice(held(), 2))
        return any(message_in(each) is not None or group_in(each) is not None for each in pieces)

    def take_orphans(self) -> list[tuple[str, list[Any]]]:
        """Return and forget the logs that no started node has taken."""
        logs, self.logs, self.log_modes = self.logs, {}, {}
        return list(logs.items())

    def all_states(self) -> dict[str, Mapping[str, Any]]:
        """Return the states of all nodes, with the pieces that they hold under `HELD`."""
        found: dict[str, Mapping[str, Any]] = dict(self.states)
        for id, (held, _) in self.holders.items():
            pieces = list(held())
            if pieces:
                found[id] = {**found.get(id, {}), HELD: pieces}
        return found

    def store(self, scope: Scope, id: str, container: str) -> ScopeStore:
        """Return the store that a node sees under a scope.

        Args:
            scope: The scope.
            id: Id of the node.
            container: Id of the tab or subflow instance that it stands in, may be empty.
        """
        if scope == "global":
            return self._scope(GLOBAL)
        if scope == "flow":
            return self._flow_scope(container)
        return self._scope(self.node_scope(id, container))

    def find(self, name: str) -> NamedStore:
        """Return a store by name; the default one, with a warning, when there is none."""
        found = self.stores.get(name)
        if found is None:
            found = self.stores[self.default]
            if name not in (DEFAULT_STORE, "_", *self._unknown):
                self._unknown.add(name)
                known = ", ".join(self.stores)
                self._warn(
                    f'Unknown context store "{name}". The default store "{self.default}" is used '
                    f"instead. Configure the store, or use one of: {known}."
                )
        return found

    def node_scope(self, id: str, container: str) -> ScopeId:
        """Return the id of a node's scope; in a subflow that of its definition counts."""
        around = self._flow.containers.get(container)
        inside = around is not None and around.parent is not None
        own = id.removeprefix(f"{container}-") if inside else id
        return f"{own}:{container}" if container else own

    def _flow_scope(self, id: str) -> ScopeStore:
        container = self._flow.containers.get(id)
        around = container.parent if container is not None else None
        parent = self._scope(GLOBAL) if around is None else self._flow_scope(around)
        return self._scope(id, parent)

    def _scope(self, scope: ScopeId, parent: ScopeStore | None = None) -> ScopeStore:
        found = self._scopes.get(scope)
        if found is None:
            seed = self._seed if scope == GLOBAL else None
            names = (self.default, *(name for name in self.stores if name != self.default))
            found = self._scopes[scope] = ScopeStore(
                scope, self.find, parent=parent, seed=seed, stores=names
            )
        return found

    # what changes of the flow do

    def suspend(self, ids: Iterable[str]) -> None:
        """Put what nodes hold into their states, where their next start finds it (`hold`)."""
        for id in ids:
            if id in self.holders and (pieces := list(self.holders.pop(id)[0]())):
                self.state(id)[HELD] = pieces

    def forget_node(self, id: str, container: str, *, keeps_context: bool = False) -> None:
        """Drop the state of a node that ends, and its context when that is in memory alone.

        To be called for every node that a deployment stops, whether it starts again or not. With
        configured stores its context stays, as in Node-RED. So do its `LASTING` values.
        """
        self._keep_lasting(id, self.states.pop(id, {}))
        held, mode = self.holders.pop(id, (None, ""))
        if held is not None and self.custody is not None and self.custody.is_on:
            self.logs[id], self.log_modes[id] = list(held()), mode
        if not self._configured and not keeps_context:
            scope = self.node_scope(id, container)
            self.stores[self.default].remove(scope)

    def _keep_lasting(self, id: str, state: Mapping[Any, Any]) -> None:
        if lasting := {key: value for key, value in state.items() if str(key).startswith(LASTING)}:
            self.states[id] = lasting

    def clean(self, flow: Expanded) -> None:
        """Go over to a changed flow: drop the contexts and states of all that it has no more.

        Nodes that are disabled are still there. To be called once, after nodes were stopped and
        before others start.
        """
        self._flow = flow
        if any(store.last_known for store in self.stores.values()):
            known = set(self._known_scopes())
            for store in self.stores.values():
                for scope in tuple(store.last_known):
                    if scope not in known:
                        store.remove(scope)
        for id in tuple(self.states):
            if id not in flow.nodes:
                del self.states[id]
        for scope in tuple(self._scopes):
            if scope != GLOBAL:
                del self._scopes[scope]

    def _known_scopes(self) -> Iterator[ScopeId]:
        yield GLOBAL
        yield from self._flow.containers
        for id, entry in self._flow.nodes.items():
            container = str(entry.get("z") or "")
            yield container
            yield self.node_scope(id, container)

    def fingerprint(self, id: str) -> str:
        """Return what tells whether a node was changed; empty when there is no such node."""
        entry = self._flow.nodes.get(id)
        return "" if entry is None else fingerprint(entry)

    # what people look at

    def read(self, scope: ScopeId, store: str = DEFAULT_STORE) -> dict[str, Any]:
        """Return the values of a scope by top-level key, as they are (not copies)."""
        seen = self._scope(scope).keys(store)
        found = {
            **(self._seed if scope == GLOBAL else {}),
            **self.find(store).record(scope),
        }
        return {key: found[key] for key in seen}

    def write(self, scope: ScopeId, path: str, value: Any, store: str = DEFAULT_STORE) -> None:
        """Set one value; missing parents are made.

        Raises:
            ExpressionError: The path is wrong.
        """
        self._scope(scope).set(path, value, store)

    def delete(self, scope: ScopeId, path: str, store: str = DEFAULT_STORE) -> None:
        """Delete one value.

        Raises:
            ExpressionError: The path is wrong.
        """
        self._scope(scope).set(path, UNDEFINED, store)

    def snapshot(self, *, held: bool = True) -> dict[str, Any]:
        """Return a copy of all values that are plain data; others are named in the log.

        Stores that a backend keeps are left out.

        Args:
            held: The messages that nodes hold, too.
        """
        store = self.stores[self.default]
        if store.borrower is not None:
            store.borrower.update(store)
        states = self.all_states() if held else self.states
        memory = {name: s.values for name, s in self.stores.items() if s.backend is None}
        entries = {id: self.fingerprint(id) for id, state in states.items() if state}
        return make_snapshot(states, entries, memory)

    async def flush(self) -> None:
        """Write what changed to the backends."""
        for store in self.stores.values():
            if store.backend is not None:
                for scope in tuple(store.mirrors):
                    store.synchronize(scope)
                await store.backend.flush()
