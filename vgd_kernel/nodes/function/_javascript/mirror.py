"""Keeps one scope of a context store consistent with its replicas in JavaScript engines.

An engine keeps the values that it has received, and only changes are sent (``prelude/4_*.js``):

- The run's isolate survives its time and memory limits, so it may hold the newest version of a
  large value: it reports only that it used the value. Python then reads and writes single paths
  there, and fetches the whole value when something needs it.
- An engine that can be lost, such as Node.js, sends patches after each call, so the store always
  has its changes. The isolate does the same for values that it shares with such an engine.
- What Python sets goes to the engines before their next call. What it may have changed in place
  is compared first, for as long as some code holds it (`references`).

When JavaScript changes a part that Python code holds, that code keeps the old version.
"""

from __future__ import annotations

import logging
import math
from functools import reduce
from time import monotonic
from typing import TYPE_CHECKING, Any

from vgd_kernel.model import UNDEFINED
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.message import clone_value
from vgd_kernel.nodes.function._javascript.references import (
    Keys,
    Reference,
    References,
    fingerprint,
    is_mutable,
)
from vgd_kernel.toolkit.runtime.context_stores import MirroredStore, ScopeId
from vgd_kernel.toolkit.values import paths

if TYPE_CHECKING:
    from vgd_kernel.nodes.function._javascript.replicas import Replica

logger = logging.getLogger(__name__)

CONTENDED_S = 60.0
"""A large value that passes from an engine to Python twice within this time is *contended*."""


class ScopeMirror:
    """Implements `vgd_kernel.toolkit.runtime.context_stores.Mirror`.

    Attributes:
        replicas: One for each engine that uses the scope.
        shared: The store's top-level values that engines have copies of.
        ahead: Keys whose current value only an engine has.
        references: By key, the parts of shared values that Python code has received.
        is_exposed: Top-level values may have been replaced without notice.
    """

    def __init__(self, store: MirroredStore, scope: ScopeId) -> None:
        self.store, self.scope = store, scope
        self.replicas: list[Replica] = []
        self.shared: dict[Any, Any] = {}
        self.ahead: dict[Any, Replica] = {}
        self.references: dict[Any, References] = {}
        self.is_exposed = False
        self._handover_s: dict[Any, float] = {}

    # what the store calls

    def get(self, table: dict[Any, Any], path: paths.Path) -> Any:
        key = path[0]
        if key not in self.shared:
            return table.get(key, UNDEFINED) if len(path) == 1 else paths.get(table, path)
        keys = _keys(path)
        if key in self.ahead:
            if keys and (answer := self._read(key, keys)):
                return answer[0]
            self.fetch(key)
        value = table.get(key, UNDEFINED) if len(path) == 1 else paths.get(table, path)
        if value is UNDEFINED and keys[-1:] == ("size",):
            sizes = (replica.size(key, keys[:-1]) for replica in self.replicas)
            return next((size for size in sizes if size is not UNDEFINED), UNDEFINED)
        if is_mutable(value):
            if not keys and () in self._references(key).by_path:
                return value
            if not keys and any(key in replica.large for replica in self.replicas):
                self._note_handover(key)
            self.watch(key, keys, value if keys else table[key])
        return value

    def is_large(self, key: Any) -> bool:
        """Return whether a top-level value is a large container that an engine has a copy of."""
        if key in self.ahead:
            return True
        is_container = type(self.shared.get(key)) in (dict, list)
        return is_container and any(key in replica.large for replica in self.replicas)

    def intercept(self, path: paths.Path, value: Any) -> bool:
        """Prepare for a write; return True if it was done in an engine instead."""
        key = path[0]
        if len(path) == 1 or key not in self.shared:
            self.invalidate(key)
            return False
        keys = _keys(path)
        is_simple = bool(keys) and not (value is UNDEFINED and keys[-1].isdigit())
        if is_simple and self._release(key, keys):
            if key in self.ahead:
                if self.ahead[key].write(key, path[1:], value):
                    self._write_held(key, path[1:], value)
                    self.watch(key, keys, value)
                    return True
            elif _is_patchable(self.shared.get(key), path[1:]):
                self._broadcast(key, path[1:], value)
                self.watch(key, keys, value)
                return False
        self.fetch(key)
        if keys and any(key in r.lossy for r in self.replicas) and self._release(key, keys):
            self.references.pop(key, None)
            for replica in self.replicas:  # a new copy would lack its Maps, classes and methods
                replica.patch(key, [["assign", list(path[1:]), value]])
        else:
            self.invalidate(key)
        return False

    def synchronize(self, key: Any = None) -> None:
        """Fetch what engines have changed in one top-level value, or in all of them."""
        for each in tuple(self.ahead) if key is None else (key,):
            try:
                self.fetch(each)
            except VgdError as error:
                logger.error("Using an earlier version of the context value %r: %s", each, error)

    def exact(self, key: Any, copy: Any) -> Any:
        """Return an engine's version of a value if the store's ``copy`` is lossy."""
        return next((each.exact(key) for each in self.replicas if each.is_live(key)), copy)

    def expose(self) -> None:
        """Synchronize, and expect that top-level values are replaced without notice."""
        self.synchronize()
        self.is_exposed = True

    def clear(self) -> None:
        for key in tuple(self.shared):
            self.invalidate(key)
        for replica in self.replicas:
            while replica.lossy:
                replica.engine.queue(replica.number, replica.lossy.pop(), "delete")

    # from Python to the engines

    def invalidate(self, key: Any) -> None:
        """Note that no engine has the current value of a key."""
        if key in self.shared:
            del self.shared[key]
            self.ahead.pop(key, None)
            self.references.pop(key, None)
        for replica in self.replicas:
            replica.stale[key] = None

    def find_replaced(self) -> None:
        """Invalidate the values that were replaced, added or removed without notice."""
        self.is_exposed = False
        table, shared = self.store.table(self.scope), self.shared
        for key in (*table, *(shared.keys() - table.keys())):
            if table.get(key, UNDEFINED) is not shared.get(key, UNDEFINED):
                self.invalidate(key)

    def watch(self, key: Any, keys: Keys, value: Any) -> None:
        """Watch a part that Python code has received for in-place changes."""
        if not is_mutable(value):
            return
        references = self._references(key)
        if not references.around(keys):
            references.add(keys, reference := Reference(value))
            if key in self.ahead:
                reference.text = self.ahead[key].engine.text_of(value)

    def compare(self, key: Any, replica: Replica) -> None:
        """Pass on what Python changed in place, before an engine uses the value."""
        self._publish(key, list(self.references[key].by_path))
        self.drop_unheld(key, replica)

    def drop_unheld(self, key: Any, replica: Replica) -> None:
        """Stop watching the unchanged parts that no code holds."""
        if (references := self.references.get(key)) is None:
            return
        for keys in sorted(references.by_path, key=len, reverse=True):
            if not self._is_held(key, keys):
                references.remove(keys)
            elif key in replica.large and not (reference := references.by_path[keys]).text:
                reference.text = replica.engine.text_of(reference.value)
        if not references.by_path:
            del self.references[key]

    def _note_handover(self, key: Any) -> None:
        before_s, self._handover_s[key] = self._handover_s.get(key, -math.inf), monotonic()
        if self._handover_s[key] - before_s < CONTENDED_S:
            for replica in self.replicas:
                replica.engine.contend(key)

    def _references(self, key: Any) -> References:
        if key not in self.references:
            self.references[key] = References()
        return self.references[key]

    def _is_stored(self, key: Any, keys: Keys) -> bool:
        return paths.get(self.shared, (key, *keys)) is self.references[key].by_path[keys].value

    def _is_held(self, key: Any, keys: Keys) -> bool:
        owners = int(self._is_stored(key, keys)) if keys else 2  # the table and `shared`
        return self.references[key].by_path[keys].is_held(owners)

    def _publish(self, key: Any, candidates: list[Keys]) -> None:
        """Send the parts that have changed to the engines."""
        references = self.references[key]
        for keys in sorted(candidates, key=len):
            reference = references.by_path[keys]
            if not reference.take_change():
                continue
            if leader := self.ahead.get(key):
                if not leader.write(key, keys, reference.value, expected=reference.text):
                    references.remove(keys)
                elif keys:
                    reference.text = leader.engine.text_of(reference.value)
                else:
                    self.invalidate(key)
                    return
            elif keys and self._is_stored(key, keys):
                self._broadcast(key, keys, reference.value)
                reference.text = ""
            else:
                self.invalidate(key)
                return

    def _broadcast(self, key: Any, keys: paths.Path, value: Any) -> None:
        patch = ["delete", list(keys)] if value is UNDEFINED else ["set", list(keys), value]
        for replica in self.replicas:
            replica.patch(key, [patch])

    def _release(self, key: Any, keys: Keys) -> bool:
        """Forget the references that a write replaces; False if the value is now stale."""
        if (references := self.references.get(key)) is None:
            return True
        self._publish(key, references.around(keys[:-1]))
        if key not in self.references:
            return False
        for outer in references.around(keys[:-1]):
            if not (self._is_held(key, outer) and self._is_current(key, outer)):
                references.remove(outer)
        for inner in (*references.below(keys), *({keys} & references.by_path.keys())):
            references.remove(inner)
        return True

    def _is_current(self, key: Any, keys: Keys) -> bool:
        if (leader := self.ahead.get(key)) is None:
            return True
        text, reference = leader.read(key, keys), self.references[key].by_path[keys]
        return text is not None and leader.engine.value_of(text) == reference.value

    def _write_held(self, key: Any, path: paths.Path, value: Any) -> None:
        """Repeat a write to the leading engine in the parts that Python code holds."""
        references = self.references.get(key)
        if not references:
            return
        for outer in references.around(tuple(map(str, path[:-1]))):
            reference = self.references[key].by_path[outer]
            paths.set(reference.value, path[len(outer) :], value)
            reference.take_change()
            reference.text = self.ahead[key].engine.text_of(reference.value)

    # from the engines to Python

    def _read(self, key: Any, keys: Keys) -> tuple[Any, ...]:
        """Read a path from the engine that is ahead. Return () if that requires a fetch."""
        overlapping: list[Keys] = []
        if references := self.references.get(key):
            self._publish(key, references.around(keys) + references.below(keys))
            if key not in self.ahead:
                return ()
            overlapping = references.around(keys) + references.below(keys)
        leader = self.ahead[key]
        if (text := leader.read(key, keys)) is None:
            return ()
        value = leader.engine.value_of(text)
        if not is_mutable(value):
            return (value,)
        references = self._references(key)
        for other in overlapping:  # a part that code holds must remain one object
            reference = references.by_path[other]
            if other == keys and reference.text == text:
                return (reference.value,)
            if not self._is_held(key, other):
                references.remove(other)
            elif len(other) > len(keys):
                if not _graft(value, other[len(keys) :], reference):
                    references.remove(other)
            elif (part := paths.get(reference.value, keys[len(other) :])) == value:
                references.add(keys, Reference(part, text))
                return (part,)
            else:
                references.remove(other)
        references.add(keys, Reference(value, text))
        return (value,)

    def fetch(self, key: Any, *, to_share: bool = False) -> None:
        """Bring the store's value up to date.

        Args:
            to_share: Another engine needs it, so the one that is ahead sends patches from now on.
        """
        if key in self.ahead and key in self.references:
            self._publish(key, list(self.references[key].by_path))
        if (leader := self.ahead.get(key)) is None or leader.engine.is_asking:
            return
        text, is_announced = leader.fetch(key, to_share=to_share)
        del self.ahead[key]
        if text is not None:
            self.store.table(self.scope)[key] = self.shared[key] = leader.engine.value_of(text)
        self._regraft(key)
        if text is not None and not is_announced:
            self.store.changed(self.scope, key)

    def _regraft(self, key: Any) -> None:
        """Reinsert the unchanged parts that Python code holds into a value's new version."""
        if (references := self.references.get(key)) is None:
            return
        for keys in sorted(references.by_path, key=len):
            reference = references.by_path[keys]
            if not (self._is_stored(key, keys) or _graft(self.shared, (key, *keys), reference)):
                references.remove(keys)
        self.store.table(self.scope)[key] = self.shared[key]

    def replace(self, source: Replica, key: Any, value: Any, *, in_place: bool = False) -> None:
        """Store a value that an engine has set or changed; UNDEFINED deletes it."""
        self.store.claim(self.scope, key)
        references = self.references.get(key) if in_place else None
        self.invalidate(key)
        del source.stale[key]
        table = self.store.table(self.scope, create=True)
        if value is UNDEFINED:
            table.pop(key, None)
        else:
            table[key] = self.shared[key] = value
            if references is not None:
                self.references[key] = references
                self._regraft(key)
        self.store.changed(self.scope, key)

    def lead(self, source: Replica, key: Any, *, is_set: bool, is_new: bool) -> None:
        """Mark an engine as ahead for a key: it has used or set the value without sending it."""
        self.ahead[key] = source
        for replica in self.replicas:
            if replica is not source:
                replica.stale[key] = None
        if is_new:
            self.references.pop(key, None)
        if is_set:
            if (references := self.references.get(key)) and () in references.by_path:
                references.remove(())
            self.store.changed(self.scope, key)
        else:
            self.store.touched(self.scope, key)

    def apply(self, source: Replica, key: Any, patches: list[list[Any]]) -> None:
        """Apply an engine's patches, and pass them on to the other engines."""
        for replica in self.replicas:
            if replica is not source:
                replica.patch(key, patches)
        for kind, path, *arguments in patches:
            keys = tuple(map(str, path))
            if key in self.references:
                stored = paths.get(self.shared, (key, *keys))
                if kind == "set" and fingerprint(stored) == fingerprint(arguments[0]):
                    continue
                self._detach(key, keys)
            if kind == "splice":
                start, count, items = arguments
                paths.get(self.shared, (key, *keys))[start : start + count] = items
            elif kind == "delete":
                paths.delete(self.shared, (key, *keys))
            else:
                parent = reduce(paths.read, keys[:-1], self.shared[key])
                parent[int(keys[-1]) if isinstance(parent, list) else keys[-1]] = arguments[0]
        self.store.changed(self.scope, key)

    def _detach(self, key: Any, keys: Keys) -> None:
        """Copy a part before it changes, so that code holding it keeps the old version."""
        references = self.references[key]
        for path in references.around(keys) + references.below(keys):
            if self._is_stored(key, path):
                paths.set(self.shared, (key, *path), clone_value(references.by_path[path].value))
            references.remove(path)
        self.store.table(self.scope)[key] = self.shared[key]


def _keys(path: paths.Path) -> Keys:
    """Return the keys below the top level; none if they depend on other values."""
    if len(path) == 1 or paths.Reference in map(type, path):
        return ()
    return tuple(map(str, path[1:]))


def _is_patchable(value: Any, keys: paths.Path) -> bool:
    """Return whether a path leads only through objects and existing list items."""
    for index, key in enumerate(keys):
        if type(value) is list and type(key) is int and 0 <= key < len(value):
            value = value[key]
        elif type(value) is not dict:
            return False
        elif str(key) in value:
            value = value[str(key)]
        else:
            return all(type(rest) is str for rest in keys[index + 1 :])
    return True


def _graft(root: Any, keys: Keys, reference: Reference) -> bool:
    """Replace an equal copy with the part that code holds. Return False if there is none."""
    is_equal = fingerprint(paths.get(root, keys)) == reference.fingerprint
    return is_equal and paths.set(root, keys, reference.value)
