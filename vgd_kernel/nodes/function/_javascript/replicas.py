"""A JavaScript engine's replicas of context values, and their update protocol; see `mirror`."""

from __future__ import annotations

import asyncio
import json
import logging
import re
from collections.abc import Collection, Sequence
from contextlib import suppress
from time import thread_time
from typing import TYPE_CHECKING, Any, cast

import msgspec

from vgd_kernel.model import UNDEFINED, Context
from vgd_kernel.model.errors import ExpressionError, NodeMemoryError, VgdError
from vgd_kernel.model.message import clone_value
from vgd_kernel.model.services import JavaScript
from vgd_kernel.nodes.function._javascript.mirror import ScopeMirror
from vgd_kernel.nodes.function._javascript.references import fingerprint, is_mutable
from vgd_kernel.toolkit.js.kinds import ArrayValue, ObjectValue
from vgd_kernel.toolkit.runtime.context_stores import MirroredScope

if TYPE_CHECKING:
    from vgd_kernel.nodes.function._javascript.analysis import Needs
    from vgd_kernel.nodes.function._javascript.bridge import Bridge

logger = logging.getLogger(__name__)

LARGE = 200
"""JSON length above which sending a value costs more than a call to fetch it."""

MAX_PATCHES = 10_000
"""An engine that has missed more changes of a value gets the whole value again."""

FETCH_S = 1.0
"""Minimum interval between background fetches."""

FETCH_SHARE = 200
"""The interval is at least this many times the duration of the last background fetch."""

REQUEST_S = 60.0
"""Time limit for converting one value."""

_LONG_INTEGER = re.compile(r"[:,\[]-?\d{16}")
_ENGINE_OBJECT = re.compile(r'"\$vgd": ?"[klqx]"')
"""Marks of values that only an engine may send back."""


class Replica:
    """One scope of one store in one engine.

    Attributes:
        number: What the engine calls it.
        stale: Keys whose current value the engine lacks.
        patches: By key, changes that the engine has not received.
        large: Keys of values that are longer than `LARGE`.
        lossy: Keys of values that lose something on their way to Python, such as a Map.
        linked: Keys of values that code can change through another key.
    """

    def __init__(self, engine: Replicas, number: int, mirror: ScopeMirror) -> None:
        self.engine, self.number, self.mirror = engine, number, mirror
        self.stale: dict[Any, None] = dict.fromkeys(mirror.store.table(mirror.scope))
        self.patches: dict[Any, list[str]] = {}
        self.large: set[Any] = set()
        self.lossy: set[Any] = set()
        self.linked: set[Any] = set()
        self._collections: set[Any] = set()  # values that are a Map or a Set
        self._python_only: set[Any] = set()  # values that lose something on their way to it
        self._is_ordered = True  # the engine adds keys in the order in which it gets them
        mirror.replicas.append(self)

    def refresh(self, keys: Collection[str] | None) -> None:
        """Queue the engine's missing updates for some keys, or for all if ``keys`` is None."""
        mirror = self.mirror
        mirror.store.reload(mirror.scope, keys)
        if mirror.is_exposed:
            mirror.find_replaced()
        if mirror.references:
            for key in _among(mirror.references, keys):
                mirror.compare(key, self)
        if self.stale:
            for key in _among(self.stale, keys):
                self._send(key)
                mirror.drop_unheld(key, self)
        if self.patches:
            for key in _among(self.patches, keys):
                self._send_patches(key)

    def refresh_order(self) -> None:
        """Queue the order of the keys, if the engine's may differ."""
        if not self._is_ordered:
            self._is_ordered, mirror = True, self.mirror
            self.engine.queue(
                self.number, "", "order", [*map(str, mirror.store.table(mirror.scope))]
            )

    def refresh_linked(self) -> None:
        """Queue Python's changes of linked values, which a report would otherwise overwrite."""
        if keys := self.linked.intersection((*self.patches, *self.mirror.references)):
            self.refresh(keys)

    def size(self, key: Any, path: Sequence[str]) -> Any:
        """Return the size of the Map or Set at a path; UNDEFINED if none is known to be there."""
        if key not in self.lossy or key in self.stale:
            return UNDEFINED
        if not path:
            return len(self.mirror.shared[key]) if key in self._collections else UNDEFINED
        text = self.read(key, (*path, "size")) if self.engine.isolates else None
        return UNDEFINED if text is None else self.engine.value_of(text)

    def _send(self, key: Any) -> None:
        mirror, engine = self.mirror, self.engine
        self._is_ordered = False
        mirror.fetch(key, to_share=True)
        value = mirror.store.table(mirror.scope).get(key, UNDEFINED)
        self.patches.pop(key, None)
        self._collections.discard(key)
        if value is UNDEFINED:
            del self.stale[key]
            engine.queue(self.number, str(key), "delete")
            return
        bridge = engine.bridge
        met_before, bridge.met_sidecar = bridge.met_sidecar, False
        text = engine.text_of(self._exact(key, value))
        if not bridge.met_sidecar:  # otherwise it stays stale, so that each reader notices
            del self.stale[key]
        bridge.met_sidecar |= met_before
        is_faithful = not is_mutable(value) or engine.is_faithful(value, text)
        _mark(self._python_only, key, not is_faithful)
        _mark(self.large, key, len(text) > LARGE)
        is_patchable = is_faithful or _has_string_keys(value)
        engine.queue(self.number, str(key), "set", text, is_faithful, is_patchable)
        if key not in mirror.shared:
            mirror.shared[key] = value
            mirror.watch(key, (), value)

    def _exact(self, key: Any, value: Any) -> Any:
        """Return a value with its Maps and functions, if the run's isolate has them."""
        for other in self.mirror.replicas:
            is_isolate = other.engine.bridge is self.engine.bridge.isolate
            if is_isolate and key in other.lossy and key not in self.lossy:
                return other.exact(key)
        return value

    def patch(self, key: Any, patches: list[list[Any]]) -> None:
        """Queue changes for the engine's next call."""
        if key in self.stale:
            return
        waiting = self.patches.setdefault(key, [])
        waiting.append(text := self.engine.text_of(patches))
        if len(waiting) > MAX_PATCHES or not _has_string_keys(patches):
            self.stale[key] = None
        elif not self.engine.is_faithful(patches, text):
            self._python_only.add(key)

    def _send_patches(self, key: Any) -> None:
        if patches := self.patches.pop(key, None):
            self.engine.queue(self.number, str(key), "patch", patches, key not in self._python_only)

    def _request(self, kind: str, key: Any, *arguments: Any) -> Any:
        self._send_patches(key)
        return self.engine.request([kind, self.number, key, *arguments])

    def read(self, key: Any, path: Sequence[Any]) -> str | None:
        """Return the text of a part; None if the path leads through more than plain containers."""
        prefetched = self.engine.prefetched
        if (known := prefetched.get((self.number, key, *path))) and key not in self.patches:
            return known
        return cast("str | None", self._request("read", key, path))

    def write(self, key: Any, path: Sequence[Any], value: Any, expected: str = "") -> bool:
        """Set a part, unless it differs from ``expected``; return whether it was set."""
        text = None if value is UNDEFINED else self.engine.text_of(value)
        if text and not expected and not self.engine.is_faithful(value, text):
            return False
        return bool(self._request("write", key, path, text, expected))

    def fetch(self, key: Any, *, to_share: bool) -> tuple[str | None, bool]:
        """Return the text of a value (None if unchanged), and whether its `set` was reported."""
        text, is_announced, loss = self._request("fetch", key, to_share)
        if text is not None:
            self._describe(key, text, loss)
        return text, is_announced

    def _describe(self, key: Any, text: str, loss: bool | str) -> None:
        _mark(self.large, key, len(text) > LARGE)
        _mark(self.lossy, key, bool(loss))
        _mark(self._collections, key, loss == "collection")
        if loss:
            self.engine.mark_lossy(self, key)

    def take(self, key: str, kind: str, *arguments: Any) -> None:
        """Apply a change that the engine reports."""
        mirror = self.mirror
        if kind == "ahead" and arguments[0] and key in self.stale:
            self._replace(key, "{}", False, in_place=False)  # until it is fetched
        if kind == "lost":
            self.stale[key] = None
        elif kind == "linked":
            self.linked.add(key)
            self.engine.linking.add(self)
            self.engine.contend(key)
        elif kind in ("scalar", "delete"):
            self._collections.discard(key)
            self.lossy.discard(key)
            if kind == "delete":
                self.linked.discard(key)
            mirror.replace(self, key, arguments[0] if arguments else UNDEFINED)
            if self.patches:
                self.patches.pop(key, None)
        elif kind == "set" or (kind == "changed" and key not in self.stale):
            self._replace(key, *arguments, in_place=kind == "changed")
        elif key in self.stale or key not in mirror.shared:
            pass  # a callback has changed an object that is no longer in the store
        elif kind == "ahead" and self.engine.isolates:
            self.engine.fetch_later()
            mirror.lead(self, key, is_set=arguments[0], is_new=arguments[1])
        elif kind == "patch":
            self._apply(key, *arguments)

    def _replace(self, key: str, text: str, loss: bool | str, *, in_place: bool) -> None:
        value = self.engine.value_of(text)
        if key in self._python_only and key in self.mirror.shared:
            original = self.mirror.shared[key]
            if not _ENGINE_OBJECT.search(sent := self.engine.text_of(original)):
                value = _restored(value, self.engine.value_of(sent), original)
        self.patches.pop(key, None)
        self._describe(key, text, loss)
        self.mirror.replace(self, key, value, in_place=in_place)

    def _apply(self, key: str, texts: list[str], is_lossy: bool) -> None:
        if is_lossy:
            self.lossy.add(key)
            self.engine.mark_lossy(self, key)
            for other in self.mirror.replicas:
                if other is not self:
                    other.stale[key] = None
        try:
            self.mirror.apply(self, key, list(map(self.engine.value_of, texts)))
        except (LookupError, TypeError, ValueError) as error:
            logger.error("A change of the context value %r could not be stored: %s", key, error)
            self.mirror.invalidate(key)

    def has_live_values(self) -> bool:
        """Return whether closing it would reduce a Map, an instance or a function to plain data."""
        self.mirror.synchronize()
        return any(map(self.is_live, self.lossy))

    def is_live(self, key: Any) -> bool:
        """Return whether only this engine has the exact version of a value."""
        return key in self.lossy and key in self.mirror.shared and key not in self.stale

    def exact(self, key: Any) -> Any:
        """Fetch a value with its JavaScript types; on failure, return an unstorable placeholder."""
        with suppress(VgdError):
            self.refresh((key,))
            if self.engine.isolates and (text := self._request("exact", key)):
                return self.engine.value_of(text)
        return ObjectValue("instance", name="Map, Set, timer, sparse array or other non-JSON value")

    def close(self) -> None:
        """Fetch what only the engine has, and leave the mirror."""
        mirror = self.mirror
        for key in [key for key, leader in mirror.ahead.items() if leader is self]:
            mirror.synchronize(key)
            mirror.ahead.pop(key, None)
        for key in filter(self.is_live, tuple(self.lossy)):
            mirror.store.originals[mirror.scope, key] = mirror.shared[key], self.exact(key)
        mirror.replicas.remove(self)
        self.engine.linking.discard(self)
        if not mirror.replicas:
            del mirror.store.mirrors[mirror.scope]


class Replicas:
    """All replicas of one engine.

    Attributes:
        isolates: Open handles of the engine, if it is the run's isolate.
        contended: Keys that translated functions leave to the isolate, so that they stop crossing.
        linking: The replicas that have linked values.
        outbox: Numbered updates that the engine has not confirmed.
        prefetched: Scalars that came with the last call because they are read often, by replica,
            key and path.
        is_asking: The engine is waiting for an answer, and cannot be called.
    """

    def __init__(self, bridge: Bridge) -> None:
        self.bridge = bridge
        self.isolates: dict[JavaScript, None] = {}
        self.contended: set[str] = set()
        self.linking: set[Replica] = set()
        self.outbox: list[list[Any]] = []
        self.prefetched: dict[tuple[Any, ...], str] = {}
        self.is_asking = False
        self._replicas: dict[int, Replica] = {}
        self._private: set[int] = set()
        self._serial = 0
        self._timer: asyncio.TimerHandle | None = None
        self._pause_s = FETCH_S

    def open(
        self, scope: MirroredScope, name: str, parents: int, *, is_own: bool
    ) -> Replica | None:
        """Return the replica of a scope, or of one that encloses it, in a named store."""
        if (location := scope.locate(name, parents)) is None:
            return None
        store, id = location
        if id not in store.mirrors:
            store.mirrors[id] = ScopeMirror(store, id)
        mirror = cast("ScopeMirror", store.mirrors[id])
        for replica in mirror.replicas:
            if replica.engine is self:
                return replica
        self._serial += 1
        replica = self._replicas[self._serial] = Replica(self, self._serial, mirror)
        if is_own:
            self._private.add(replica.number)
        return replica

    def release(self, replica: Replica) -> None:
        """Close a replica if it belongs to a single node, and Python can hold its values."""
        if replica.number in self._private and not replica.has_live_values():
            self._private.remove(replica.number)
            self._replicas.pop(replica.number).close()
            self.queue(replica.number, "", "close")

    def has_live_values(self) -> bool:
        """Return whether the engine has to outlast its nodes; see `Replica.has_live_values`."""
        return any(replica.has_live_values() for replica in self._replicas.values())

    def close(self) -> None:
        """Close all replicas, because the engine ends or has ended."""
        while self._replicas:
            self._replicas.popitem()[1].close()
        self._private.clear()
        self.outbox.clear()
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def queue(self, *update: Any) -> None:
        """Add an update for the engine's next call."""
        self._serial += 1
        self.prefetched.clear()
        self.outbox.append([self._serial, *update])

    def updates(self) -> str:
        """Return the outbox as JSON. The engine skips updates that it has already applied."""
        return _json(self.outbox).decode()

    def take(self, changes: list[list[Any]]) -> None:
        """Apply the changes that the engine reports."""
        for number, *change in changes:
            if number in self._replicas:
                self._replicas[number].take(*change)

    def request(self, request: list[Any]) -> Any:
        """Return the isolate's answer to a request about a value.

        Raises:
            ExpressionError: A getter in the value threw, or the value is nested too deeply.
            NodeTimeoutError: Converting the value exceeded a limit.
        """
        if self.is_asking:
            return None
        if request[0] != "read":
            self.prefetched.clear()
        isolate = next(iter(self.isolates))
        text = b"?" + _json([request, self.outbox])
        try:
            answer = isolate.enter(text, timeout_s=REQUEST_S)
        except NodeMemoryError:  # the next call may use more
            answer = isolate.enter(b"!" + text[1:], timeout_s=REQUEST_S)
        self.outbox.clear()
        value, error = self.bridge.unpack(answer)
        if error:
            raise ExpressionError(f"The context value {request[2]!r} cannot be read: {error}")
        return value

    def text_of(self, value: Any) -> str:
        return self.bridge.pack_value(value).decode()

    def value_of(self, text: str) -> Any:
        return self.bridge.unpack(text.encode())

    def is_faithful(self, value: Any, text: str) -> bool:
        """Return whether a value would come back from JavaScript as it is."""
        if _ENGINE_OBJECT.search(text):
            return False
        try:
            return not _LONG_INTEGER.search(text) and bool(self.value_of(text) == value)
        except RecursionError, LookupError, ValueError, TypeError:
            return False

    def mark_lossy(self, replica: Replica, key: str) -> None:
        """Record that only this engine has the exact version of a value."""
        shared = "global" if replica.mirror.scope == "global" else "flow"
        scope: Any = "node" if replica.number in self._private else shared
        self.bridge.mark_lossy(scope, key)

    def contend(self, key: str) -> None:
        """Note that a large value keeps passing between Python and this engine."""
        (self.bridge.isolate or self.bridge).replicas.contended.add(key)

    def fetch_later(self) -> None:
        """Schedule a fetch, so that in-place changes reach persistent stores."""
        if self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(self._pause_s, self._fetch_all)

    def _fetch_all(self) -> None:
        self._timer, began_s = None, thread_time()
        for replica in tuple(self._replicas.values()):
            replica.mirror.synchronize()
        self._pause_s = max(FETCH_S, FETCH_SHARE * (thread_time() - began_s))


class NodeContexts:
    """The replicas that one function node uses.

    Attributes:
        places: For the engine: by scope, by ``$parent.`` level and by store, the number of a
            replica and whether the engine may be ahead there.
    """

    def __init__(self, engine: Replicas, needs: Needs, ctx: Context) -> None:
        self._engine, self._lists_keys = engine, needs.lists_keys
        self._uses: list[tuple[Replica, Collection[str] | None]] = []
        self.places: dict[str, list[list[Any]]] = {}
        for name, parents, keys in needs.places():
            scope, level = cast("MirroredScope", ctx.context(name)), []
            for store in needs.stores:
                if replica := engine.open(scope, store, parents, is_own=name == "node"):
                    self._uses.append((replica, keys))
                    may_lead = bool(engine.isolates) and not replica.mirror.store.writes_through
                    level.append([replica.number, may_lead])
            self.places.setdefault(name, []).append(level)
        self._seed = {key: value for key, value in needs.seed(ctx).items() if is_mutable(value)}
        self._seed_fingerprint = fingerprint(self._seed)

    def refresh(self, node: str) -> None:
        """Queue the engine's missing updates for the values that the code may use."""
        for replica, keys in self._uses:
            replica.refresh(keys)
            if self._lists_keys:
                replica.refresh_order()
        if self._uses:
            for replica in self._engine.linking:
                replica.refresh_linked()
        if self._seed and (current := fingerprint(self._seed)) != self._seed_fingerprint:
            self._seed_fingerprint = current
            self._engine.queue(0, node, "seed", self._engine.text_of(self._seed))

    def close(self) -> None:
        while self._uses:
            self._engine.release(self._uses.pop()[0])


def _json(value: Any) -> bytes:
    try:
        return msgspec.json.encode(value)
    except UnicodeEncodeError:  # a lone surrogate in a key
        return json.dumps(value).encode()


def _among(candidates: Collection[Any], keys: Collection[str] | None) -> list[Any]:
    return list(candidates) if keys is None else [key for key in keys if key in candidates]


def _mark(keys: set[Any], key: Any, is_member: bool) -> None:
    (keys.add if is_member else keys.discard)(key)


def _has_string_keys(value: Any) -> bool:
    """Return whether JavaScript's paths fit a value: only lists, and dicts with string keys."""
    waiting, seen = [value], set()
    while waiting:
        item = waiting.pop()
        if isinstance(item, (tuple, ObjectValue, ArrayValue)):
            return False
        if isinstance(item, (dict, list)) and id(item) not in seen:
            seen.add(id(item))
            if isinstance(item, dict) and not {str}.issuperset(map(type, item)):
                return False
            waiting.extend(item.values() if isinstance(item, dict) else item)
    return True


def _restored(new: Any, old: Any, original: Any, depth: int = 8) -> Any:
    """Return a changed value with Python's own types in the parts that are unchanged.

    Args:
        new: The value as JavaScript has it now.
        old: The value as JavaScript received it.
        original: The value as Python had it.
        depth: How many levels are searched.
    """
    if fingerprint(new) == fingerprint(old):
        return clone_value(original)
    if type(new) is type(original) is int and abs(original) < 2**64 and float(new) == float(old):
        return original
    if depth and type(new) is type(old) is type(original) is list:
        for index, versions in enumerate(zip(new, old, original, strict=False)):
            new[index] = _restored(*versions, depth - 1)
    if depth and type(new) is type(old) is type(original) is dict:
        for key in new.keys() & original.keys():
            new[key] = _restored(new[key], old[key], original[key], depth - 1)
    return new
