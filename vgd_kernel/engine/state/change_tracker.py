"""Detects changes to a run's node states, contexts and held messages, and persists them.

Nodes modify their state in place, so each scan encodes the states and compares digests. In context
stores, a scan covers only the keys that were set, or read as containers, since the previous scan
(all keys with ``whole``). The hot path pays one dictionary write per set.

In a run with `Custody`, held and pending messages are stored one row each (`HeldLog`).
"""

import logging
from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from itertools import islice
from typing import Any, Protocol, cast

from vgd_kernel.engine.state.acknowledgements import DEAD_LETTERS, PENDING, RECEIPTS
from vgd_kernel.engine.state.contexts import GLOBAL, Contexts
from vgd_kernel.engine.state.snapshot import HELD, linked_keys
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.toolkit.net.http import HttpResponse
from vgd_kernel.toolkit.runtime.buffering import Backlog, placeholder

logger = logging.getLogger(__name__)

Key = tuple[str, str, str]
"""The store, scope and top-level key of a value. The pseudo-stores below also appear as stores."""

STATES = ":state"
"""A pseudo-store: the scope is a node, and the value is part of its state."""

ENTRIES = ":entry"
"""A pseudo-store: the scope is a node, and the value is the fingerprint of its entry."""

LOGS = ":log"
"""A pseudo-store: the scope is a node or one of the run's logs, and the value is one item."""

MODES = ":mode"
"""A pseudo-store: the scope is a node, and the value is the mode in which its log was written."""

RANKS = ":rank"
"""A pseudo-store: the value is the rank of a context key in its scope (`KeyOrder`)."""

MAX_BYTES = 8 * 1024 * 1024
"""Larger values are not saved, because every change would rewrite them in full."""

_LINK_PARTS = 1000
"""Only so many parts of a value are searched for links, which keeps saving fast."""


class OversizeError(ValueError):
    """A value exceeds `MAX_BYTES`; an encoder may raise this before it finishes."""


_UNSAVED = -1
"""The digest of an unsaved value; Python's hashes are never -1."""


class Persister(Protocol):
    """Persists the node states and memory contexts of one run.

    Attributes:
        snapshot: The saved data in the format of `Run.snapshot`; None if there was none.
    """

    snapshot: Mapping[str, Any] | None

    def begin(self, contexts: Contexts) -> None:
        """Start persisting these contexts; called before the nodes start."""

    async def flush_state(self, node: str, names: Iterable[str]) -> None:
        """Save some values of a node's state now."""

    async def unsaved(self) -> list[Key]:
        """Return the values that would not outlive the run."""

    async def end(self) -> None:
        """Save the last changes; called when the run has stopped."""


def _warn(text: str) -> None:
    logger.warning("%s", text)


class KeyOrder:
    """Records the insertion order of context keys, because rows are stored in no order.

    Keys sort by rank and then by name. Rank 0 has no row, so a new key costs at most one more.

    Attributes:
        ranks: The values of the `RANKS` rows.
    """

    def __init__(self, rows: Mapping[Key, bytes], decode: Callable[[bytes], Any]) -> None:
        self.ranks: dict[Key, int] = {}
        self._names: dict[tuple[str, str], list[Any]] = {}
        for key, data in rows.items():
            if key[0] == RANKS:
                with suppress(ValueError, TypeError):
                    self.ranks[key] = int(decode(data))
        for key in self.sort(key for key in rows if key[0][0] != ":"):
            self._names.setdefault(key[:2], []).append(key[2])

    def sort(self, keys: Iterable[Key]) -> list[Key]:
        """Return stored keys in the order of their scopes, without the `RANKS` rows."""
        return sorted(
            (key for key in keys if key[0] != RANKS),
            key=lambda key: (self.ranks.get(rank_key(*key), 0), key),
        )

    def update(self, store: str, scope: str, keys: Iterable[Any]) -> list[Key]:
        """Take the current keys of a scope, and return the rows that have changed."""
        before, names = self._names.pop((store, scope), []), list(keys)
        if names:
            self._names[store, scope] = names
        changed, last = [], (0, "")
        if before and names[: len(before)] == before:  # keys were only added
            names = names[len(before) - 1 :]
        else:
            gone = (rank_key(store, scope, name) for name in set(before).difference(names))
            changed = [key for key in gone if self.ranks.pop(key, 0)]
        for name in map(str, names):
            key = rank_key(store, scope, name)
            rank = self.ranks.get(key, 0)
            if (rank, name) < last:
                rank = self.ranks[key] = last[0] + (name < last[1])
                changed.append(key)
            last = rank, name
        return changed


def rank_key(store: str, scope: str, name: str) -> Key:
    """Return the key of a rank. No flow has its scope."""
    return RANKS, f":{store}:{scope}", name


class ChangeTracker:
    """Finds the values that changed since the previous scan."""

    def __init__(
        self,
        contexts: Contexts,
        encode: Callable[[Any], bytes],
        known: Mapping[Key, bytes],
        *,
        volatile: Iterable[str] = (),
        on_warning: Callable[[str], object] = _warn,
        encode_piece: Callable[[Any], bytes] | None = None,
        encode_typed: Callable[[Any], bytes] | None = None,
        order: KeyOrder | None = None,
    ) -> None:
        """Track the node states and the stores without a backend.

        Args:
            encode: Serializes a value, or raises ValueError.
            known: The values already saved; those that no longer exist are reported as deleted.
            volatile: The names of stores that are not saved.
            on_warning: Logs a warning, once for each value that cannot be saved.
            encode_piece: A fallback for held messages that ``encode`` rejects, such as tables.
            encode_typed: Keeps JavaScript's types; only node states fall back to ``encode``.
            order: The order of the keys in ``known``; without it, no order is saved.
        """
        self._order = order
        self._warn = on_warning
        self._encode_piece = encode_piece
        self._pending: dict[tuple[int, ...], tuple[Any, bytes | str]] = {}  # or the error
        self._contexts = contexts
        self._encode_plain, self._encode_typed = encode, encode_typed or encode
        self._inexact: set[str] = set()  # what has been reported
        self._linked: set[Key] = set()
        self._node = ""  # whose messages are being encoded
        self._digests = {key: hash(data) for key, data in known.items() if key[0] != LOGS}
        stored: dict[str, list[str]] = {}
        for kind, name, key in known:
            if kind == LOGS:
                stored.setdefault(name, []).append(key)
        self._logs = {name: HeldLog(keys) for name, keys in stored.items()}
        self._marked: dict[Key, None] = dict.fromkeys(k for k in known if k[0][0] != ":")
        self._refusals: dict[Key, str] = {}
        self._stores = tuple(
            store
            for name, store in contexts.stores.items()
            if store.backend is None and name not in volatile
        )
        for store in self._stores:
            store.on_set = store.on_got = self._marker(store.name)

    def _marker(self, store: str) -> Callable[[str, Any], None]:
        def mark(scope: str, key: Any) -> None:
            self._marked[store, scope, key] = None

        return mark

    def changes(self, *, whole: bool = False) -> Iterator[tuple[Key, bytes | None]]:
        """Yield the changed values, with None for deleted ones. The run may advance in between.

        ``whole`` scans every value, however it was modified.
        """
        marked, self._marked = self._marked, {}
        if whole:
            marked |= dict.fromkeys(self._keys())
        self._report_links(key for key in marked if whole or key not in self._digests)
        for key in marked:
            store = self._contexts.stores.get(key[0])
            if key[0] != RANKS:
                yield from self._changed(key, store.exact(*key[1:]) if store else UNDEFINED)
        if self._order is not None:
            yield from self._rank_changes(self._order, marked, whole=whole)
        custody = self._contexts.custody
        has_logs = custody is not None and custody.is_on
        states: Mapping[str, Mapping[str, Any]] = (
            self._contexts.states if has_logs else self._contexts.all_states()
        )
        for id in tuple(states):
            state = states.get(id)
            if not state:
                continue
            for name in tuple(state):
                yield from self._changed((STATES, id, name), state.get(name, UNDEFINED))
            yield from self._changed((ENTRIES, id, ""), self._contexts.fingerprint(id))
        for key in tuple(self._digests):
            if (key[0] == STATES and key[2] not in states.get(key[1], ())) or (
                key[0] == ENTRIES and not states.get(key[1])
            ):
                yield from self._changed(key, UNDEFINED)
        if custody is not None:
            yield from self._log(DEAD_LETTERS, Backlog(lambda: custody.dead_letters))
        if has_logs:
            yield from self._held_changes()
        else:  # a node has brought its log from another part, and its state has the items now
            for id in [name for name in self._logs if name in self._contexts.holders]:
                yield from self._log(id, tuple)

    def _report_links(self, keys: Iterable[Key]) -> None:
        tables = {store.name: store.last_known for store in self._stores}
        values = {key: tables.get(key[0], {}).get(key[1], {}).get(key[2]) for key in keys}
        if not (linked := linked_keys(values, _LINK_PARTS)) <= self._linked:
            self._linked |= linked
            self._warn(
                f"The context values {self._contexts.describe_keys(linked)} share an object. After "
                "a restart each has its own copy. Link them again at startup if that matters."
            )

    def _rank_changes(
        self, order: KeyOrder, marked: Collection[Key], *, whole: bool
    ) -> Iterator[tuple[Key, bytes | None]]:
        keys = [key for key in marked if key[0] == RANKS]  # their write has failed
        for name, scope in {key[:2] for key in marked if key[0] != RANKS}:
            store = self._contexts.stores.get(name)
            keys += order.update(name, scope, store.table(scope) if store else ())
        for key in (*keys, *(order.ranks if whole else ())):
            yield from self._changed(key, order.ranks.get(key, UNDEFINED))

    def _held_changes(self) -> Iterator[tuple[Key, bytes | None]]:
        holders = self._contexts.holders
        for id in dict.fromkeys((*holders, *(name for name in self._logs if name[0] != ":"))):
            held, mode = holders.get(id, (tuple, ""))
            yield from self._log(id, held)
            yield from self._changed((MODES, id, ""), mode if id in self._logs else UNDEFINED)

    @property
    def has_pending(self) -> bool:
        return PENDING in self._logs

    def in_flight(self) -> tuple[dict[Key, bytes | None], bool]:
        """Return the rows that make `changes` a checkpoint, and whether they cover all work."""
        custody = self._contexts.custody
        assert custody is not None, "only a run with custody has checkpoints"
        pieces, is_complete = custody.pending()
        known, self._pending, copies = self._pending, {}, custody.copies()
        # tables are large: while barriers see them, their sources can wait instead
        is_owed = custody.owes_messages
        encode = self._encode_any if is_owed or custody.hides_messages else self._encode
        encoded = []
        for piece in pieces:
            key, self._node = (id(piece["msg"]), piece["crashes"], is_owed), piece["node"]
            try:
                data = known[key][1] if key in known else encode(piece)
            except ValueError as error:
                data = str(error)
            if key[0] in copies:
                self._pending[key] = piece["msg"], data
            if isinstance(data, bytes):
                encoded.append(data)
                continue
            is_complete = False
            if is_owed:
                encoded.append(self._encode(placeholder(piece, data) | {"node": piece["node"]}))
        if is_complete:
            custody.has_stored_work = bool(pieces)
        batch = dict(self._log(PENDING, lambda: encoded, bytes))
        if is_complete:
            batch.update(self._log(RECEIPTS, custody.receipts))
        elif RECEIPTS not in self._logs:  # the next run must know that it has custody
            batch.update(self._log(RECEIPTS, lambda: [{"positions": {}, "ids": []}]))
        return batch, is_complete

    def _log(
        self,
        name: str,
        held: Callable[[], Iterable[Any]],
        encode: Callable[[Any], bytes | None] | None = None,
    ) -> list[tuple[Key, bytes | None]]:
        log, self._node = self._logs.pop(name, None) or HeldLog(), name
        changes = log.changes(held, encode or partial(self._encoded_piece, name))
        if log:
            self._logs[name] = log
        return [((LOGS, name, key), data) for key, data in changes.items()]

    def _encode(self, value: Any) -> bytes:
        try:
            return self._encode_typed(value)
        except ValueError as error:
            data = self._encode_plain(value)
            where = f"A message that waits at {self._contexts.describe(self._node)}"
            if (
                text := f"{where} will be plain data after a restart: {error}"
            ) not in self._inexact:
                self._inexact.add(text)
                self._warn(text)
            return data

    def _encode_any(self, piece: Any) -> bytes:
        try:
            return self._encode(piece)
        except ValueError as error:
            if (
                self._encode_piece is None
                or isinstance(error, OversizeError)
                or not isinstance(piece, dict)
            ):
                raise
            return self._encode_piece(_without_responses(piece))

    def _encoded_piece(self, node: str, piece: Any) -> bytes | None:
        try:
            return self._encode_any(piece)
        except ValueError as error:
            self._report((STATES, node, HELD), f"for some messages, {error}")
            return self._encode(placeholder(piece, str(error))) if isinstance(piece, dict) else None

    def changes_of(self, node: str, names: Iterable[str]) -> Iterator[tuple[Key, bytes | None]]:
        """Yield the changes to the named values of one node's state."""
        state = self._contexts.states.get(node, {})
        for name in names:
            yield from self._changed((STATES, node, name), state.get(name, UNDEFINED))
        if state:
            yield from self._changed((ENTRIES, node, ""), self._contexts.fingerprint(node))

    def values_of(self, keys: Iterable[Key]) -> tuple[dict[Key, bytes | None], dict[Key, str]]:
        """Return encoded store values, changed or not, and the reasons for those that failed."""
        batch: dict[Key, bytes | None] = {}
        refusals = {}
        for key in keys:
            self._digests[key] = _UNSAVED
            value = self._contexts.stores[key[0]].exact(*key[1:])
            batch.update(self._changed(key, value))
            if value is not UNDEFINED and batch[key] is None:
                refusals[key] = self._refusals[key]
        return batch, refusals

    def _keys(self) -> Iterator[Key]:
        for store in self._stores:
            for scope, values in store.last_known.items():
                for key in values:
                    yield (store.name, scope, key)

    def _changed(self, key: Key, value: Any) -> Iterator[tuple[Key, bytes | None]]:
        data = None if value is UNDEFINED else self._encoded(key, value)
        if data is None:
            if self._digests.pop(key, None) is not None:
                yield key, None
            return
        digest = hash(data)
        if self._digests.get(key) != digest:
            self._digests[key] = digest
            yield key, data

    def _encoded(self, key: Key, value: Any) -> bytes | None:
        why, self._node = f"its key {key[2]!r} is not a string", key[1]
        if isinstance(key[2], str):
            try:
                data = (self._encode if key[0][0] == ":" else self._encode_typed)(value)
            except OversizeError as error:
                why = str(error)
            except ValueError as error:
                why = str(error)
                if key[2] == HELD:
                    return self._encoded_pieces(key, value)
            else:
                if len(data) <= MAX_BYTES:
                    return data
                why = f"it is {len(data)} bytes; the limit is {MAX_BYTES}"
        self._report(key, why)
        return None

    def _encoded_pieces(self, key: Key, pieces: list[Any]) -> bytes | None:
        """Encode a node's held items, skipping those that cannot be encoded."""
        encodable = []
        for piece in map(_without_responses, pieces):
            try:
                self._encode(piece)
            except ValueError as error:
                self._report(key, f"for some messages, {error}")
            else:
                encodable.append(piece)
        return self._encoded(key, encodable) if encodable else None

    def _report(self, key: Key, why: str) -> None:
        if key not in self._refusals:
            self._refusals[key] = why
            kind, owner = (
                "state" if key[0] == STATES else "context",
                self._contexts.describe(key[1]),
            )
            where = "the global context" if owner == GLOBAL else f"the {kind} of {owner}"
            what = "the buffered data" if key[2] == HELD else repr(key[2])
            self._warn(f"Could not save {what} in {where}: {why}")

    def unsaved(self) -> list[Key]:
        """Return the values that the last scan could not save, and the volatile ones."""
        refused = [key for key in self._refusals if key not in self._digests or key[2] == HELD]
        return refused + [
            (name, scope, key)
            for name, store in self._contexts.stores.items()
            if store.backend is None and store not in self._stores
            for scope, values in store.last_known.items()
            for key in values
        ]

    def undo(self, keys: Iterable[Key]) -> None:
        """Mark values whose write failed, so that the next scan yields them again."""
        failed: dict[str, list[str]] = {}
        for key in keys:
            if key[0] == LOGS:
                failed.setdefault(key[1], []).append(key[2])
                continue
            self._digests[key] = _UNSAVED
            if key[0][0] != ":" or key[0] == RANKS:
                self._marked[key] = None
        for name, names in failed.items():
            self._logs.setdefault(name, HeldLog()).invalidate(names)

    def everything(self) -> dict[Key, bytes]:
        """Return all current values, and treat them as saved."""
        self._digests.clear()
        return {key: data for key, data in self.changes(whole=True) if data is not None}


def _without_responses(value: Any, depth: int = 3) -> Any:
    """Return an item without the ``res`` of its messages, which cannot outlive the process."""
    if depth and type(value) is list:
        return [_without_responses(item, depth - 1) for item in value]
    if depth and type(value) is dict:
        return {
            key: _without_responses(item, depth - 1)
            for key, item in value.items()
            if not isinstance(item, HttpResponse)
        }
    return value


def to_snapshot(values: Mapping[Key, Any]) -> dict[str, Any]:
    """Convert decoded saved values to the format of `Run.snapshot`."""
    snapshot: dict[str, Any] = {"version": 2, "states": {}, "entries": {}, "contexts": {}}
    logs: dict[str, dict[str, Any]] = {}
    for (store, scope, key), value in values.items():
        if store == LOGS:
            logs.setdefault(scope, {})[key] = value
        elif store == MODES:
            snapshot.setdefault("modes", {})[scope] = value
        elif store == STATES:
            snapshot["states"].setdefault(scope, {})[key] = value
        elif store == ENTRIES:
            snapshot["entries"][scope] = value
        else:
            snapshot["contexts"].setdefault(store, {}).setdefault(scope, {})[key] = value
    if logs:
        snapshot["logs"] = {name: pieces_of(log) for name, log in logs.items()}
    return snapshot


Encode = Callable[[Any], bytes | None]
"""Returns the bytes of an item, or None if it cannot be stored."""

Changes = dict[str, bytes | None]

_HEAD = "-"
"""Key of a `Backlog`'s head; it sorts before the numbers."""


def pieces_of(values: Mapping[str, Any]) -> list[Any]:
    """Return the items of a stored log, in order."""
    return [*values.get(_HEAD, ()), *(values[key] for key in sorted(values) if key != _HEAD)]


class HeldLog:
    """Diffs one node's held items against storage, which has one row per item.

    A write therefore costs only as much as the change.
    """

    def __init__(self, stored: Iterable[str] = ()) -> None:
        """``stored`` has the keys of existing rows, which will be replaced."""
        self._stale = set(stored)
        self._rows: deque[tuple[Any, int]] = deque()  # an item or a digest, and its number
        self._head: bytes | None = None

    def __bool__(self) -> bool:
        """Return whether anything is stored."""
        return bool(self._rows or self._stale or self._head)

    def invalidate(self, keys: Iterable[str]) -> None:
        """Write everything again next time, because the write of these keys failed."""
        self._stale.update(keys, (_key(number) for _, number in self._rows), (_HEAD,))
        self._rows, self._head = deque(), None

    def changes(self, held: Callable[[], Iterable[Any]], encode: Encode) -> Changes:
        """Return the values to write, with None for those to delete."""
        changes: Changes = dict.fromkeys(self._stale)
        self._stale = set()
        if isinstance(held, Backlog):
            head = list(held.head())
            if (data := encode(head) if head else None) != self._head:
                changes[_HEAD] = self._head = data
            self._follow(held, encode, changes)
        else:
            encoded = [data for data in map(encode, held()) if data is not None]
            self._match(((hash(data), data) for data in encoded), _digest, bytes, changes)
        return changes

    def _follow(self, backlog: Backlog, encode: Encode, changes: Changes) -> None:
        def write(item: Any) -> bytes | None:
            return encode(backlog.to_piece(item))

        items, rows = cast("Any", backlog.items()), self._rows
        first = next(iter(items), rows)
        gone = next((index for index, row in enumerate(rows) if row[0] is first), len(rows))
        added = len(items) - len(rows) + gone
        newest = list(islice(reversed(items), max(0, added) + 1))
        if added < 0 or (gone < len(rows) and newest[-1] is not rows[-1][0]):
            self._match(((item, item) for item in items), id, write, changes)
            return
        number = rows[-1][1] if gone < len(rows) else 0
        for _ in range(gone):
            changes[_key(rows.popleft()[1])] = None
        for item in reversed(newest[:added]):
            number += 1
            rows.append((item, number))
            changes[_key(number)] = write(item)

    def _match(
        self,
        pairs: Iterable[tuple[Any, Any]],
        identify: Callable[[Any], int],
        write: Callable[[Any], bytes | None],
        changes: Changes,
    ) -> None:
        """Renumber all items; a known one keeps its number if the order allows that."""
        known = {identify(mark): number for mark, number in self._rows}
        rows: deque[tuple[Any, int]] = deque()
        last = 0
        for mark, item in pairs:
            number = known.get(identify(mark), 0)
            if number <= last:
                number = last + 1
                changes[_key(number)] = write(item)
            rows.append((mark, last := number))
        for number in {row[1] for row in self._rows} - {row[1] for row in rows}:
            changes[_key(number)] = None
        self._rows = rows


def _digest(mark: Any) -> int:
    return mark if isinstance(mark, int) else id(mark)  # an item, if the node had a `Backlog`


def _key(number: int) -> str:
    return f"{number:012x}"
