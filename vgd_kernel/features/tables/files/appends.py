"""Makes *write table* append its rows only once, however many attempts a run takes."""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import threading
import time
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.features.tables.formats.options import TableError
from vgd_kernel.model import Context, Message, Node, Receive
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.files import file_stamp
from vgd_kernel.toolkit.runtime.append_log import AppendLog, Write
from vgd_kernel.toolkit.runtime.items import item_of
from vgd_kernel.toolkit.runtime.platform_context import platform

if TYPE_CHECKING:
    import pandas as pd

    from vgd_kernel.features.tables.formats.writing import Style

SaveOnce = Callable[["pd.DataFrame", Callable[[], list[str]]], list[str] | None]

_POLL_S = 0.05
_TAIL_BYTES = 65536
_LOCK = threading.Lock()
"""Held from the check of a file until its change is recorded."""

_START_OVER = "and start a new run (Run all on the canvas)."
_MAY_REPEAT = "An earlier attempt may have appended the same data to {}. Check it for duplicates."


class OtherRowsError(TableError):
    """An earlier attempt has appended rows that this attempt has not produced, so far."""


class Appends:
    """Compares the writes of one node with those of the run's earlier attempts."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = platform(ctx)
        self._files: set[tuple[str, bool]] = set()
        self._log: AppendLog | None
        try:
            self._log = ctx.service(AppendLog)
        except PlatformError, KeyError:
            self._log = None

    def once(self, msg: Message, name: str, style: Style) -> SaveOnce:
        """Return a blocking function that saves a table and returns the warnings.

        It returns None instead if an earlier attempt has appended the same rows.
        """
        log, item = self._log, item_of(self._ctx)
        node = f"{self._ctx.id}/{item.key}" if item else self._ctx.id
        if log is None:
            return lambda frame, save: save()
        listens = style.appends and self._follows_listener()
        is_event = listens and msg.get("_msgid") != self._ctx.run_id[:16]
        is_repeat = bool(log.unmatched) and bool(log.is_job or item or self._is_started_by_run(msg))
        is_strict = log.is_strict and not listens

        def save_once(frame: pd.DataFrame, save: Callable[[], list[str]]) -> list[str] | None:
            target = _Target(name, style, log)
            is_first = (target.file, is_event) not in self._files
            if is_event and not is_first:  # a stream may be endless
                return save()
            # a flow that appends only the rows that the file lacks has none in a later attempt
            if frame.empty if style.appends else not target.writes():
                return save()
            rows = _digest(frame) if style.appends else ""
            with _LOCK:
                target.settle()
                with contextlib.suppress(*() if is_strict else (TableError,)):
                    if is_repeat and not is_event and rows and target.has_rows(node, rows):
                        return None
                may_repeat = rows and is_first and target.may_have_rows(is_strict=is_strict)
                change = target.file, target.part, rows, target.state(), ""
                write = Write(node, *change, is_nested=log.is_nested, item=item.key if item else "")
                with self._announced(write, target, log, is_doubled=bool(may_repeat)):
                    warnings = save()
                    log.add(replace(write, after=target.state(), time_s=time.time()))
                self._files.add((target.file, is_event))
            if may_repeat:
                log.add_warning(text := _MAY_REPEAT.format(target.name))
                return [*warnings, text]
            return warnings

        return save_once

    @contextlib.contextmanager
    def _announced(
        self, write: Write, target: _Target, log: AppendLog, *, is_doubled: bool
    ) -> Iterator[None]:
        """Log an append while it is under way, in case the process is killed."""
        if not write.rows:
            yield
            return
        begin = partial(log.begin_append, self._ctx.label, target.name, is_doubled=is_doubled)
        withdraw = begin(is_guarded=True)
        end: Callable[[], None] = partial(log.withdraw, write)
        if target.is_atomic:
            log.announce(write)
        else:  # no later attempt could tell how far it got
            end = begin(is_guarded=False)
        try:
            yield
        except Exception:
            withdraw()
            end()
            raise
        end()

    def deferring_rejection(self, receive: Callable[[Message], Awaitable[None]]) -> Receive:
        """Return a handler that rejects new rows only when the earlier ones can no longer arrive.

        Of several tables, the one that failed in the earlier attempt may now come first.
        """
        if self._log is None or not self._log.unmatched:
            return receive
        active = 0

        async def attempt(msg: Message) -> None:
            nonlocal active
            active += 1
            try:
                await receive(msg)
            finally:
                active -= 1

        async def receive_patiently(msg: Message) -> None:
            try:
                return await attempt(msg)
            except OtherRowsError:
                others, is_working = self._ctx.upstream().keys() - {self._ctx.id}, True
            while is_working or active:
                is_working = self._ctx.is_working(others)
                await asyncio.sleep(_POLL_S)
            return await attempt(msg)

        return receive_patiently

    def _sources(self) -> list[Node]:
        nodes = self._ctx.upstream().values()
        return [node.config for node in nodes if node.config is not None and not node.senders]

    def _follows_listener(self) -> bool:
        """Return whether the rows come from events, which are new in each attempt."""
        return any(source.listens_or_repeats() for source in self._sources())

    def _is_started_by_run(self, msg: Message) -> bool:
        """Return whether a message comes from the canvas's *Run*, and not from a later click."""
        return msg.get("_msgid") == self._ctx.run_id[:16] or any(
            source.spec.step or source.fires_on() == "start" for source in self._sources()
        )


class _Target:
    """A file, or one of its sheets or tables, and what the run has written to it."""

    def __init__(self, name: str, style: Style, log: AppendLog) -> None:
        self._path = None if "://" in name else Path(name).expanduser().resolve()
        self._format, self._log = style.of(name).format, log
        # a URL may contain a password
        self.file = str(self._path or hashlib.sha256(name.encode()).hexdigest())
        self.name = self._path.name if self._path else name.partition("?")[0].rpartition("/")[2]
        is_sheet = self._format == "excel" and (style.sheet or style.appends)
        self.part = style.of(name).sheet if is_sheet or self._format == "sqlite" else ""
        # its state shows whether a write has happened
        self.is_atomic = bool(self._path) and self._format != "sqlite" and not style.partition_by

    def settle(self) -> None:
        """Find out whether an append has happened during which an earlier attempt was killed."""
        log = self._log
        for write in [x for x in self.writes() if self.is_atomic and x.rows and not x.after]:
            log.withdraw(write)
            log.writes.remove(write)
            log.unmatched = [each for each in log.unmatched if each != write]
            if (now := self.state()) != write.before:
                log.add(finished := replace(write, after=now, time_s=time.time()))
                log.unmatched.append(finished)

    def writes(self) -> list[Write]:
        return [write for write in self._log.writes if write.file == self.file]

    def state(self, size: int | None = None) -> str:
        """Describe the file, or its first ``size`` bytes; empty if it is missing or remote."""
        if self._path is None or not self._path.exists():
            return ""
        if self._path.is_dir():  # of partitions, to which files are added
            names = sorted(map(str, self._path.glob("*=*/**/*.*")))
            return f"{len(names)} {hashlib.sha256(repr(names).encode()).hexdigest()}"
        if self._format == "sqlite":  # it changes in the middle
            return f"0 {file_stamp(self._path)}"
        size = self._path.stat().st_size if size is None else size
        with self._path.open("rb") as file:
            file.seek(max(0, size - _TAIL_BYTES))
            return f"{size} {hashlib.sha256(file.read(min(size, _TAIL_BYTES))).hexdigest()}"

    def may_have_rows(self, *, is_strict: bool) -> bool:
        """Return whether an earlier attempt may have appended rows that were not compared."""
        has_others = not is_strict and any(each.file == self.file for each in self._log.unmatched)
        exists = self._path is None or self._path.exists()
        return exists and (has_others or self._log.is_incomplete)

    def has_rows(self, node: str, rows: str) -> bool:
        """Return whether an earlier attempt has appended these rows, and count them as reached.

        Raises:
            TableError: The node has appended other rows, or the file has changed since.
        """
        log, key = self._log, (self.file, self.part)
        earlier = [write for write in log.unmatched if (write.file, write.part) == key]
        if not earlier:
            return False
        now, name = self.state(), self.name
        if self._path is not None and now in ("", earlier[0].before):  # deleted or written anew
            log.add(Write(node, *key, "", now, now))
            return False
        same = [write for write in earlier if write.rows == rows]
        own = [write for write in same or earlier if write.node == node]
        if not same and not own:
            return False
        if not self._is_intact(now, (own or same)[0]):
            raise TableError(
                f"An earlier attempt of this run appended rows to {name}, which has changed since. "
                f"Remove those rows if they are still there, {_START_OVER}"
            )
        if not same:
            raise OtherRowsError(
                f"An earlier attempt of this run appended different rows to {name}, so nothing was "
                f"appended. Remove those rows {_START_OVER}"
            )
        log.reach((own or same)[0])
        return True

    def _is_intact(self, now: str, write: Write) -> bool:
        """Return whether the file has only grown since a write, or only this run has changed it."""
        if now == self.writes()[-1].after:
            return True
        is_text = self._format in ("csv", "jsonl")
        return is_text and self.state(int(write.after.split()[0])) == write.after


def _digest(frame: pd.DataFrame) -> str:
    from vgd_kernel.features.tables.row_hashes import row_hashes  # only a job needs it

    return hashlib.sha256(repr(list(frame)).encode() + row_hashes(frame).tobytes()).hexdigest()
