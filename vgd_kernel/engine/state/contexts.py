"""`Contexts`: the container of a run's context stores, node states and held messages.

They follow Node-RED when the flow changes: `clean` removes the data of deleted nodes and flows from
every store, and `forget_node` removes a stopped node's in-memory data.
"""

import logging
from collections.abc import Callable, Iterable, Iterator, Mapping, MutableMapping
from itertools import islice
from typing import Any

from vgd_kernel.engine.state.acknowledgements import Custody
from vgd_kernel.engine.state.context_store import (
    CommittedStore,
    NamedStore,
    ScopeStore,
    UnlistedValues,
)
from vgd_kernel.engine.state.snapshot import HELD, fingerprint, make_snapshot
from vgd_kernel.model.context import DEFAULT_STORE, Scope
from vgd_kernel.model.document.expand import Expanded
from vgd_kernel.model.message import UNDEFINED, Message
from vgd_kernel.toolkit.js.kinds import exact_copy
from vgd_kernel.toolkit.llm.questions import DURABLE_PREFIX, QUESTION_KEY
from vgd_kernel.toolkit.runtime.buffering import PACKED, group_in, message_in
from vgd_kernel.toolkit.runtime.context_stores import (
    REPLICATED,
    ContextBackend,
    ScopeId,
    is_declared,
)

logger = logging.getLogger(__name__)

GLOBAL: ScopeId = "global"

RUN = ""
"""The ID under which `Contexts.states` has the state that belongs to no node."""

MEMORY = "memory"
"""Node-RED's name for the only store when none are configured."""

Warn = Callable[[str], None]


def node_scope(flow: Expanded, id: str, container: str) -> ScopeId:
    """Return the ID of a node's scope; in a subflow it uses the ID from the definition."""
    around = flow.containers.get(container)
    inside = around is not None and around.parent is not None
    own = id.removeprefix(f"{container}-") if inside else id
    return f"{own}:{container}" if container else own


def questions_in(state: Mapping[Any, Any]) -> list[Any]:
    """Return the records of the questions in a node's state."""
    return [record for key, record in state.items() if str(key).startswith(QUESTION_KEY)]


def messages_in(pieces: Iterable[Any]) -> list[Message]:
    """Return the messages and incomplete groups among a node's held items."""
    held = ((piece, msg) for piece in pieces if (msg := message_in(piece) or group_in(piece)))
    return [
        {**msg, PACKED: piece["packed"]} if msg is not piece and "packed" in piece else msg
        for piece, msg in held
    ]


class Contexts:
    """The context stores and node states of a run.

    Attributes:
        flow: The running flow, whose entries the saved states are matched with.
        stores: The named stores, in configuration order.
        holders: For each node ID, a function that returns the items that the node holds, and its
            mode.
        on_holder: Called when a node is added to `holders`.
        logs: Checkpointed items that no node has claimed yet, by node ID or log name.
        log_modes: The mode of the node that wrote each log.
        custody: The run's `Custody`, if these contexts belong to a run.
        inexact: The keys whose values in Node.js are more than the data that Python has of them.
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
        """Restore the contexts.

        Args:
            flow: Defines how containers are nested.
            global_values: Fallback values for the global context.
            snapshot: A result of `snapshot` to resume from.
            backends: The backend of each store (None for memory); defaults to one memory store.
            default: The name of the default store; the first one if empty.
            warn: Logs a warning for the flow's author.
        """
        saved = exact_copy(dict(snapshot or {}))
        backends = backends or {MEMORY: None}
        if is_declared(container.entry for container in flow.containers.values()):
            backends = {**backends, REPLICATED: backends.get(REPLICATED)}
        self.stores = {
            name: CommittedStore(backend, warn) if name == REPLICATED else NamedStore(name, backend)
            for name, backend in backends.items()
        }
        self.default = default or next(iter(self.stores))
        self.flow = flow
        self._fingerprints: dict[str, tuple[object, str]] = {}
        entries = saved.get("entries", {})
        self.states: dict[str, dict[str, Any]] = {
            id: state
            for id, state in saved.get("states", {}).items()
            if id not in entries or entries[id] == self.fingerprint(id)
        }
        self._discarded: list[tuple[str, Message]] = []
        for id, state in saved.get("states", {}).items():
            if id not in flow.nodes and id != RUN:
                self.states.pop(id, None)
                self._discard(id, state.get(HELD, ()), state)
            elif id not in self.states:
                self._keep_durable(id, state)
                self._discard(id, state.get(HELD, ()))
        self.holders: dict[str, tuple[Callable[[], Iterable[Any]], str]] = {}
        self.on_holder: Callable[[], None] = lambda: None
        self.logs: dict[str, list[Any]] = saved.get("logs", {})
        self.log_modes: dict[str, str] = saved.get("modes", {})
        self.custody: Custody | None = None
        self.inexact: set[tuple[str, ScopeId, str]] = set()
        known = set(self._known_scopes()) if saved else set()
        for name, scopes in saved.get("contexts", {}).items():
            store = self.stores.get(name, self.stores[self.default])
            store.values.update({id: values for id, values in scopes.items() if id in known})
        self._configured = backends != {MEMORY: None}
        is_unlisted = isinstance(global_values, UnlistedValues)
        self._seed = UnlistedValues(global_values) if is_unlisted else dict(global_values)
        self.warn = warn
        self._unknown: set[str] = set()
        self._scopes: dict[ScopeId, ScopeStore] = {}

    # Used by nodes

    def state(self, id: str) -> MutableMapping[str, Any]:
        return self.states.setdefault(id, {})

    def hold(self, id: str, held: Callable[[], Iterable[Any]], mode: str = "") -> list[Any]:
        """Register the function that lists a node's held items; return the items saved for it.

        A modified node also gets the items of a checkpoint, if its ``mode`` is unchanged.
        """
        self.holders[id] = held, mode
        self.on_holder()
        if id in self.logs and self.log_modes.get(id) == mode:
            self.states.get(id, {}).pop(HELD, None)
            return self.logs.pop(id)
        pieces = self.states[id].pop(HELD, None) if id in self.states else None
        return pieces if isinstance(pieces, list) else []

    def holds_messages(self) -> bool:
        """Return whether any node holds a message; one item of another kind may come first."""
        pieces = (piece for held, _ in self.holders.values() for piece in islice(held(), 2))
        return any(message_in(each) is not None or group_in(each) is not None for each in pieces)

    def nodes_with_messages(self) -> set[str]:
        """Return the nodes that hold a message, or get one again from the last checkpoint."""
        held = {id: state.get(HELD, ()) for id, state in self.all_states().items()} | self.logs
        holders = {
            id for id, pieces in held.items() if any(message_in(p) or group_in(p) for p in pieces)
        }
        return holders | (self.custody.restored_receivers() if self.custody else set())

    def take_orphans(self) -> list[tuple[str, list[Any]]]:
        """Remove and return the logs that no started node has claimed."""
        logs, self.logs, self.log_modes = self.logs, {}, {}
        return list(logs.items())

    def all_states(self) -> dict[str, Mapping[str, Any]]:
        """Return the states of all nodes, with their held items under `HELD`."""
        states: dict[str, Mapping[str, Any]] = dict(self.states)
        for id, (held, _) in self.holders.items():
            pieces = list(held())
            if pieces:
                states[id] = {**states.get(id, {}), HELD: pieces}
        return states

    def store(self, scope: Scope, id: str, container: str) -> ScopeStore:
        """Return a node's store for a scope; ``container`` is its tab or instance, or empty."""
        if scope == "global":
            return self._scope(GLOBAL)
        if scope == "flow":
            return self._flow_scope(container)
        return self._scope(self.node_scope(id, container))

    def find(self, name: str) -> NamedStore:
        """Return a store by name; the default one, with a warning, when there is none."""
        store = self.stores.get(name)
        if store is None:
            store = self.stores[self.default]
            if name not in (DEFAULT_STORE, "_", *self._unknown):
                self._unknown.add(name)
                known = ", ".join(self.stores)
                self.warn(
                    f'Unknown context store "{name}". The default store "{self.default}" is used '
                    f"instead. Configure the store, or use one of: {known}."
                )
        return store

    def node_scope(self, id: str, container: str) -> ScopeId:
        return node_scope(self.flow, id, container)

    def _flow_scope(self, id: str) -> ScopeStore:
        container = self.flow.containers.get(id)
        around = container.parent if container is not None else None
        parent = self._scope(GLOBAL) if around is None else self._flow_scope(around)
        return self._scope(id, parent)

    def _scope(self, scope: ScopeId, parent: ScopeStore | None = None) -> ScopeStore:
        store = self._scopes.get(scope)
        if store is None:
            seed = self._seed if scope == GLOBAL else None
            names = (self.default, *(name for name in self.stores if name != self.default))
            store = self._scopes[scope] = ScopeStore(
                scope, self.find, parent=parent, seed=seed, stores=names
            )
        return store

    # Used by deployments

    def suspend(self, ids: Iterable[str]) -> None:
        """Move the held items of nodes into their states, where `hold` finds them at restart."""
        for id in ids:
            if id in self.holders and (pieces := list(self.holders.pop(id)[0]())):
                self.state(id)[HELD] = pieces

    def forget_node(self, id: str, container: str, *, keeps_context: bool = False) -> None:
        """Drop a stopped node's state, and its context if that is only in memory.

        Call this for every node that a deployment stops, even if it restarts. With configured
        stores the context is preserved, as in Node-RED. `DURABLE_PREFIX` values always are.
        """
        self._keep_durable(id, self.states.pop(id, {}))
        held, mode = self.holders.pop(id, (None, ""))
        if held is not None and self.custody is not None and self.custody.is_on:
            self.logs[id], self.log_modes[id] = list(held()), mode
        elif held is not None and self.custody is not None and self.custody.is_available:
            self._discard(id, held())
        if not self._configured and not keeps_context:
            scope = self.node_scope(id, container)
            self.stores[self.default].remove(scope)

    def reset_node(self, id: str, container: str) -> None:
        """After `forget_node`, also drop a node's held items and its context in every store."""
        self.logs.pop(id, None)
        self._discarded = [each for each in self._discarded if each[0] != id]
        for store in self.stores.values():
            store.remove(self.node_scope(id, container))

    def _discard(
        self, id: str, held: Iterable[Any], state: Mapping[Any, Any] | None = None
    ) -> None:
        asked = (record["msg"] for record in questions_in(state or {}))
        self._discarded += [(id, msg) for msg in (*asked, *messages_in(held))]

    def take_discarded(self) -> list[tuple[str, Message]]:
        """Remove and return the messages that waited in dropped states, each with its node."""
        discarded, self._discarded = self._discarded, []
        return discarded

    def _keep_durable(self, id: str, state: Mapping[Any, Any]) -> None:
        if lasting := {
            key: value for key, value in state.items() if str(key).startswith(DURABLE_PREFIX)
        }:
            self.states[id] = lasting

    def clean(self, flow: Expanded) -> None:
        """Switch to a changed flow, and drop the contexts and states of everything deleted.

        Disabled nodes still exist. Call this once, after nodes have stopped and before others
        start.
        """
        self.flow = flow
        if any(store.last_known for store in self.stores.values()):
            known = set(self._known_scopes())
            for store in self.stores.values():
                for scope in tuple(store.last_known):
                    if scope not in known:
                        store.remove(scope)
        for id in tuple(self.states):
            if id not in flow.nodes and id != RUN:
                self._discard(id, (), self.states.pop(id))
        for scope in tuple(self._scopes):
            if scope != GLOBAL:
                del self._scopes[scope]

    def _known_scopes(self) -> Iterator[ScopeId]:
        yield GLOBAL
        yield from self.flow.containers
        for id, entry in self.flow.nodes.items():
            container = str(entry.get("z") or "")
            yield container
            yield self.node_scope(id, container)

    def describe(self, id: str) -> str:
        """Return the name of a scope's or state's owner, for messages."""
        own, _, around = id.rpartition(":")
        nodes, tab = self.flow.nodes, self.flow.containers.get(id)
        entry = tab.entry if tab else nodes.get(f"{around}-{own}") or nodes.get(own or id, {})
        name = entry.get("name") or entry.get("label")
        return f'"{name}"' if name else str(entry.get("id", id))

    def describe_keys(self, keys: Iterable[tuple[str, ScopeId, Any]]) -> str:
        """Return the names of some keys and of their scopes' owners, for messages."""
        return ", ".join(sorted(f"{key!r} ({self.describe(scope)})" for _, scope, key in keys))

    def fingerprint(self, id: str) -> str:
        """Return a digest of a node's settings; empty if there is no such node."""
        if (entry := self.flow.nodes.get(id)) is None:
            return ""
        if self._fingerprints.get(id, (None,))[0] is not entry:  # every checkpoint asks
            self._fingerprints[id] = entry, fingerprint(entry)
        return self._fingerprints[id][1]

    # Used for inspection and persistence

    def read(self, scope: ScopeId, store: str = DEFAULT_STORE) -> dict[str, Any]:
        """Return the values of a scope by top-level key, as they are (not copies)."""
        seen = self._scope(scope).keys(store)
        values = {
            **(self._seed if scope == GLOBAL else {}),
            **self.find(store).record(scope),
        }
        return {key: values[key] for key in seen}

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

    def update(self) -> None:
        """Fetch what has changed in Node-RED's runtime."""
        store = self.stores[self.default]
        if store.borrower is not None:
            store.borrower.update(store)

    def snapshot(self, *, held: bool = True) -> dict[str, Any]:
        """Return a copy of all serializable values, and log the others.

        Stores with a backend are skipped. ``held`` includes the messages that nodes hold.
        """
        self.update()
        states = self.all_states() if held else self.states
        memory = {
            name: {id: {key: s.exact(id, key) for key in tuple(s.record(id))} for id in s.values}
            for name, s in self.stores.items()
            if s.backend is None
        }
        entries = {id: self.fingerprint(id) for id, state in states.items() if state}
        return make_snapshot(states, entries, memory)

    async def flush(self) -> None:
        for store in self.stores.values():
            if store.backend is not None:
                for scope in tuple(store.mirrors):
                    store.synchronize(scope)
                await store.backend.flush()
