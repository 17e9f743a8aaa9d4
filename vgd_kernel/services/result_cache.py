"""Caches the results of pure nodes between runs; see `vgd_kernel.toolkit.runtime.reuse`.

A result is stored with private copies of all that it was computed from, and it is used again only
if these are identical to what the node has now. Nothing depends on knowing what was edited, so a
missed edit, a changed variable or a node that modifies its input cannot cause a wrong result.
The copies of tables share the memory that only table nodes have seen (`sealed_memory`).
"""

import hashlib
import os
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import nullcontext
from pathlib import Path
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.scheduling.sizes import estimated_bytes
from vgd_kernel.model.node import Node
from vgd_kernel.system.live_files import is_database, write_ahead_log
from vgd_kernel.toolkit.values.deep_copies import (
    is_identical,
    private_copy,
    sealed_copy,
    sealed_result,
)

MAX_BYTES = 2**30
"""The limit for all results of a flow and their inputs. The quickest to compute are dropped."""

MAX_MESSAGES = 16
"""Only the first messages of a node in a run are looked up, so a stream costs nothing."""

_RECENT_NS = 3 * 10**9
"""A file this new could change again without a new timestamp: FAT counts in steps of 2 s."""

_WRITING = threading.Lock()
"""Held from a write to its stamp, so that the stamp is not that of another node's file."""


@dataclass(frozen=True, slots=True)
class _Stamp:
    """A file's state, with a content digest if its timestamps are too recent to trust."""

    path: Path
    status: tuple[int, ...]
    digest: bytes

    @classmethod
    def of(cls, path: Path) -> _Stamp:
        status = _status(path)
        is_recent = time.time_ns() - max(status[:2]) < _RECENT_NS
        is_virtual = not status[2]  # as in /proc
        return cls(path, status, _digest(path) if is_recent or is_virtual else b"")

    def describes(self, path: Path) -> bool:
        is_same = self.path == path and self.status == _status(path)
        return is_same and (not self.digest or self.digest == _digest(path))


def _status(path: Path) -> tuple[int, ...]:
    stat = path.stat()
    return stat.st_mtime_ns, stat.st_ctime_ns, stat.st_size, stat.st_ino, stat.st_dev


def _digest(path: Path) -> bytes:
    if is_database(path):  # it must not be opened, so it counts as changed
        return os.urandom(16)
    with path.open("rb") as file:
        return hashlib.file_digest(file, "blake2b").digest()


def _with_journals(paths: Iterable[Path]) -> Iterator[Path]:
    """Yield absolute paths; SQLite commits to its write-ahead log without touching the database."""
    for path in paths:
        yield path.absolute()
        if journal := write_ahead_log(path):
            yield journal


@dataclass(frozen=True, slots=True)
class _Result:
    config: tuple[type, str]
    inputs: Any
    files: list[_Stamp]
    value: Any
    size_bytes: int
    duration_s: float


class ResultStore:
    """The results of one flow, by node and by the number of the message in its run."""

    def __init__(self, max_bytes: int = MAX_BYTES) -> None:
        self.max_bytes = max_bytes
        self._results: dict[tuple[str, int], _Result] = {}
        self._size_bytes = 0
        self._lock = threading.Lock()

    def get(self, slot: tuple[str, int]) -> _Result | None:
        return self._results.get(slot)

    def put(self, slot: tuple[str, int], result: _Result | None) -> None:
        with self._lock:
            results = self._results
            self._drop(slot)
            if result is not None:
                results[slot] = result
                self._size_bytes += result.size_bytes
            while self._size_bytes > self.max_bytes:
                self._drop(min(results, key=lambda key: results[key].duration_s))

    def _drop(self, slot: tuple[str, int]) -> None:
        if (result := self._results.pop(slot, None)) is not None:
            self._size_bytes -= result.size_bytes

    def moved(self, ids: Mapping[str, str]) -> ResultStore:
        """Move the results to a new store, in which their nodes have other IDs."""
        store = ResultStore(self.max_bytes)
        with self._lock:
            results, self._results = self._results, {}
            self._size_bytes = 0
        for (node, number), result in results.items():
            if node in ids:
                store.put((ids[node], number), result)
        return store

    def keep_only(self, is_kept: Callable[[str], bool]) -> None:
        """Drop the results of all other nodes."""
        with self._lock:
            for slot in [slot for slot in self._results if not is_kept(slot[0])]:
                self._drop(slot)


class RunResults:
    """Implements `vgd_kernel.toolkit.runtime.reuse.Results` for one run. Safe from any thread."""

    def __init__(self, store: ResultStore, *, reuses: bool, on_change: Callable[[], None]) -> None:
        """Serve a run.

        Args:
            store: Has the results of earlier runs, and takes those of this one.
            reuses: False for a full run, which only stores.
            on_change: Called when `reused` has changed.
        """
        self._store = store
        self._reuses = reuses
        self._on_change = on_change
        self._calls: Counter[str] = Counter()
        self._was_reused: dict[str, bool] = {}

    @property
    def reused(self) -> list[str]:
        """The ids of the nodes whose latest result was not computed in this run."""
        return sorted(id for id, was_reused in dict(self._was_reused).items() if was_reused)

    def compute(
        self,
        node: str,
        config: Node,
        work: Callable[[], Any],
        *,
        inputs: Any = None,
        reads: Callable[[], Iterable[Path]] = tuple,
        writes: Path | None = None,
        is_pure: Callable[[Any], bool] = lambda value: True,
        shares_tables: bool = False,
    ) -> Any:
        """Return a copy of the cached result if it is still valid, or else compute it."""
        self._calls[node] += 1
        slot = node, self._calls[node]
        if slot[1] > MAX_MESSAGES:
            self.note(node, was_reused=False)
            return work()
        key = type(config), config.model_dump_json(exclude={"name"})
        written = [writes] if writes else []
        with _WRITING if writes else nullcontext():
            old = self._store.get(slot) if self._reuses else None
            if old and old.config == key and _is_current(old, inputs, lambda: [*reads(), *written]):
                self.note(node, was_reused=True)
                return sealed_copy(old.value) if shares_tables else private_copy(old.value)
            self.note(node, was_reused=False)
            self._store.put(slot, old := None)
            stamps, started_s = _stamps(reads), time.perf_counter()
            value = work()
            duration_s, outputs = time.perf_counter() - started_s, _stamps(lambda: written)
        size_bytes = estimated_bytes(inputs) + estimated_bytes(value)
        if stamps is None or outputs is None or size_bytes > self._store.max_bytes:
            return value
        try:
            if is_pure(value):
                if shares_tables:
                    value = sealed_result(value, inputs)
                copies = sealed_copy(inputs), [*stamps, *outputs], sealed_copy(value)
                self._store.put(slot, _Result(key, *copies, size_bytes, duration_s))
        except Exception:  # noqa: BLE001 - any value may refuse to be copied; it is not kept then
            self._store.put(slot, None)
        return value

    def note(self, node: str, *, was_reused: bool) -> None:
        if self._was_reused.get(node, False) != was_reused:
            self._was_reused[node] = was_reused
            self._on_change()


def _stamps(files: Callable[[], Iterable[Path]]) -> list[_Stamp] | None:
    try:
        return [_Stamp.of(path) for path in _with_journals(files())]
    except Exception:  # noqa: BLE001 - the work itself reports what is wrong with its files
        return None


def _is_current(result: _Result, inputs: Any, files: Callable[[], Iterable[Path]]) -> bool:
    try:
        pairs = zip(result.files, _with_journals(files()), strict=True)
        return all(stamp.describes(path) for stamp, path in pairs) and is_identical(
            result.inputs, inputs
        )
    except Exception:  # noqa: BLE001 - in any doubt, the work is done
        return False
