"""Transfers context values and node states between processes.

The main process holds a copy of all of them in its own run, where the children's tabs are disabled.
Its stores, ``--state`` file and snapshots therefore work as with one process, and a tab that moves,
or whose process died, starts from that copy.

`park` stops the nodes of a disabled tab without losing their values.
"""

import logging
from collections.abc import Collection, Container, Iterable, Iterator, Mapping
from functools import partial
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.engine.state.change_tracker import STATES, Key
from vgd_kernel.engine.state.contexts import Contexts
from vgd_kernel.engine.state.snapshot import HELD
from vgd_kernel.model.document.expand import Expanded
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.services.contexts.encoding import decode, encode, encode_context, encode_typed
from vgd_kernel.toolkit.values.serialize import to_jsonable

logger = logging.getLogger(__name__)

Value = list[Any]
"""Store (or `STATES`), scope (or node), key, and the encoded value; None when it is deleted."""


def owners_of(flow: Expanded) -> dict[str, str]:
    """Map each node and context scope to its tab; a config node on no tab owns itself."""
    owners = {}
    for id, container in flow.containers.items():
        while container.parent in flow.containers:
            container = flow.containers[str(container.parent)]
        owners[id] = container.id
    for id, entry in flow.nodes.items():
        z = str(entry.get("z") or "")
        owners[id] = owners.get(z, id)
        if z:  # inside a subflow a node's scope has the id of its definition
            owners[f"{id}:{z}"] = owners[f"{id.removeprefix(f'{z}-')}:{z}"] = owners[id]
    return owners


def _tables(contexts: Contexts) -> dict[str, Mapping[str, Mapping[Any, Any]]]:
    stores = {name: store.values for name, store in contexts.stores.items()}
    return {**stores, STATES: contexts.all_states()}


def _keys(tables: Mapping[str, Mapping[str, Mapping[Any, Any]]]) -> Iterator[Key]:
    for store, scopes in tables.items():
        for scope, values in scopes.items():
            yield from ((store, scope, key) for key in values)


def _encode(contexts: Contexts, key: Key, value: Any) -> bytes:
    if key[0] != STATES:
        return encode_context(contexts.stores[key[0]].exact(*key[1:]))
    try:
        return encode_typed(value)
    except ValueError:
        return encode(value)


def _warn_not_saved(key: Key, error: ValueError) -> None:
    logger.warning("Could not save %r of %s outside its process: %s", key[2], key[1], error)


def take(contexts: Contexts, scopes: Container[str]) -> list[Value]:
    """Return the encoded context values and node states of the given scopes and nodes."""
    tables, values = _tables(contexts), []
    for key in _keys(tables):
        if key[1] in scopes:
            try:
                values.append([*key, _encode(contexts, key, tables[key[0]][key[1]][key[2]])])
            except ValueError as error:
                _warn_not_saved(key, error)
    return values


def put(contexts: Contexts, values: Iterable[Value]) -> None:
    """Set and delete values, and notify the stores' persistence hooks."""
    for name, scope, key, data in values:
        store = None if name == STATES else contexts.stores[name]
        table = (contexts.states if store is None else store.values).setdefault(scope, {})
        if data is None:
            table.pop(key, None)
        else:
            table[key] = decode(data)
        if store is not None and store.on_set is not None:
            store.on_set(scope, key)


async def park(run: Run, entries: dict[str, Entry]) -> tuple[str, ...]:
    """Stop the nodes that the entries disable, preserving their values; return their IDs."""
    contexts = run.contexts
    scopes = contexts.stores[contexts.default].values
    before, states = dict(scopes), dict(contexts.states)
    held = {id: state[HELD] for id, state in contexts.all_states().items() if HELD in state}
    stopped = (await run.deploy(FlowDocument.adopt(entries), "nodes", strict=False)).stopped
    for id in stopped:
        if run.plan_of(id) is None and (id in states or id in held):
            contexts.states[id] = {**states.get(id, {}), **({HELD: held[id]} if id in held else {})}
    on_set = contexts.stores[contexts.default].on_set
    for scope in before.keys() - scopes.keys():
        scopes[scope] = before[scope]
        if on_set is not None:
            for key in before[scope]:
                on_set(scope, key)
    return stopped


class Changes:
    """Tracks the changes to a child's contexts."""

    def __init__(self, contexts: Contexts, lasting: Collection[str]) -> None:
        """Watch all stores; the main process writes the ``lasting`` ones as JSON."""
        self._contexts = contexts
        self._lasting = lasting
        self._digests: dict[Key, int] = {}
        self._marked: dict[Key, None] = {}
        self._refused: set[Key] = set()
        for name, store in contexts.stores.items():
            store.on_set = store.on_got = partial(self._mark, name)

    def _mark(self, store: str, scope: str, key: Any) -> None:
        self._marked[store, scope, key] = None

    def put(self, values: list[Value]) -> None:
        """Set values that the main process already has."""
        put(self._contexts, values)
        self._digests.update({(name, scope, key): hash(data) for name, scope, key, data in values})

    def poll(self, *, whole: bool = False) -> list[Value]:
        """Return the changes since the last call; ``whole`` also checks keys that no node used."""
        tables, keys = _tables(self._contexts), self._marked
        self._marked = {}
        keys |= dict.fromkeys(_keys(tables if whole else {STATES: tables[STATES]}))
        keys |= dict.fromkeys(key for key in self._digests if whole or key[0] == STATES)
        changed: list[Value] = []
        for key in keys:
            values = tables[key[0]].get(key[1], {})
            data = self._encoded(key, values[key[2]]) if key[2] in values else None
            if data is None:
                if self._digests.pop(key, None) is not None:
                    changed.append([*key, None])
            elif self._digests.get(key) != hash(data):
                self._digests[key] = hash(data)
                changed.append([*key, data])
        return changed

    def _encoded(self, key: Key, value: Any) -> bytes | None:
        try:
            return _encode(self._contexts, key, value)
        except ValueError as error:
            if key[0] in self._lasting:  # retain the JSON form, as a file store would
                return encode(to_jsonable(value))
            if key not in self._refused:
                self._refused.add(key)
                _warn_not_saved(key, error)
            return None
