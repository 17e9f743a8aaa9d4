"""Persists the tables that wait in a node's `Matcher`, so that they survive restarts.

If only the node restarts, its successor gets the tables themselves, whatever their size. A new run
gets what was stored. The engine reports a table that cannot be stored, such as a deferred one.

A table whose sources start with each run is not stored, because the next run computes it again, and
would otherwise match the old one with its own tables.
"""

import asyncio
import contextlib
from collections.abc import Collection, Iterator, Sequence
from typing import Any
from weakref import WeakKeyDictionary

from vgd_kernel.features.tables.model import Packing
from vgd_kernel.features.tables.steps.matcher import InputTable, Matcher
from vgd_kernel.features.tables.steps.migrations import migrated_input
from vgd_kernel.model import Context, Message
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.message import SENDER
from vgd_kernel.toolkit.runtime.branches import leading_to
from vgd_kernel.toolkit.runtime.buffering import Backlog, derived_id
from vgd_kernel.toolkit.runtime.platform_context import UpstreamNode, platform


class _Record(dict[str, Any]):
    """The stored form of a table. Only within the run does it also have the table itself."""

    table: InputTable

    def __reduce__(self) -> tuple[Any, ...]:
        return dict, (dict(self),)


class WaitingTables:
    """Stores and restores the state of a `Matcher`, whose messages must not be modified."""

    def __init__(self, ctx: Context, matcher: Matcher, inputs: Collection[str]) -> None:
        """Give a new matcher the tables that were waiting at these inputs before a restart."""
        self._ctx, self._matcher = platform(ctx), matcher
        self._in_use: list[InputTable] = []
        self._stored = WeakKeyDictionary[InputTable, dict[str, Any]]()  # packing is slow
        wires = sorted((id, node.senders) for id, node in self._ctx.upstream().items())
        self._wiring = derived_id(wires)
        held = Backlog(lambda: [*self._in_use, *matcher.tables], self._to_record, self._head)
        for record in ctx.keep(held):
            try:
                self._restore(record, inputs)
            except (ValueError, ImportError, PlatformError) as error:
                ctx.log(f"A table that waited before the restart is lost: {error}", level="error")
                ctx.status("red", "ring", "a waiting table is lost")

    @contextlib.contextmanager
    def using(self, tables: Sequence[InputTable], arrival: InputTable) -> Iterator[None]:
        """Keep the partners of a new arrival stored while the block processes them.

        With at-least-once delivery, a restart delivers the arrival again, and it needs them then.
        """
        waiting = self._matcher.tables
        partners = [table for table in tables if table is not arrival and table not in waiting]
        deliveries = self._ctx.deliveries
        if deliveries and deliveries.is_on:
            self._in_use += partners
        try:
            yield
        except asyncio.CancelledError:
            if self._is_stopping(self._ctx.id):
                partners = []  # they belong in the last checkpoint
            raise
        finally:
            self.release(partners)

    def release(self, tables: Sequence[InputTable]) -> None:
        """Stop storing some tables before `using` ends, because their result was sent."""
        self._in_use = [table for table in self._in_use if table not in tables]

    def _head(self) -> Iterator[dict[str, Any]]:
        if twins := self._matcher.twins:
            yield {"twins": sorted(sorted(inputs) for inputs in twins), "wiring": self._wiring}

    def _to_record(self, table: InputTable) -> _Record:
        if table not in self._stored:
            self._stored[table] = {} if self._startup_sources(table) else self._content(table.msg)
        record = _Record(self._stored[table], input=table.input, since_s=table.since_s)
        record.table = table
        return record

    def _content(self, msg: Message) -> dict[str, Any]:
        deliveries = self._ctx.deliveries
        # a checkpoint packs tables itself, and needs the whole message for a dead letter
        has_checkpoints = deliveries and deliveries.is_on
        if hasattr(msg.get("payload"), "isetitem") and not has_checkpoints:
            with contextlib.suppress(ValueError, PlatformError):  # the engine then reports it
                return {"msg": {"_msgid": msg.get("_msgid")}, "packed": self._packing().pack(msg)}
        return {"msg": msg}

    def _restore(self, record: Any, inputs: Collection[str]) -> None:
        match record := migrated_input(record, self._ctx.time()):
            case _Record(table=table):
                if any(map(self._is_stopping, self._startup_sources(table))):
                    return  # they restart too, and send it again
            case {"msg": msg, "input": input, "since_s": since_s}:
                if "packed" in record:
                    msg = self._packing().unpack(record["packed"])
                table = InputTable(input, msg, since_s)
            # This matches only if the wiring is unchanged, because other wires may bring other IDs.
            case {"twins": twins, "wiring": self._wiring}:
                self._matcher.twins.update(map(frozenset, twins))
                return
            case _:
                return
        if table.input in inputs:
            self._matcher.tables.append(table)
        else:
            self._ctx.log(f'A waiting table was dropped: "{table.input}" is no longer an input.')

    def _startup_sources(self, table: InputTable) -> list[str]:
        """Return the sources of a table, if all of them start with the run."""
        upstream, sender = self._ctx.upstream(), table.msg.get(SENDER, "")
        if sender not in upstream:
            return []
        sources = [id for id in leading_to(upstream, sender) if not upstream[id].senders]
        return sources if all(_starts_with_run(upstream[id]) for id in sources) else []

    def _is_stopping(self, id: str) -> bool:
        deliveries = self._ctx.deliveries
        return deliveries is not None and deliveries.is_stopping(id)

    def _packing(self) -> Packing:
        return self._ctx.service(Packing)  # type: ignore[type-abstract]  # by protocol


def _starts_with_run(source: UpstreamNode) -> bool:
    config = source.config
    if config is None:
        return False
    injects_once = builtin_type(config) == "inject" and bool(getattr(config, "once", False))
    return source.has_begun_batch or injects_once or config.fires_on() == "start"


def without_sender(msg: Message) -> Message:
    """Return a shallow copy of a matched message, which a step may modify and send."""
    return {key: value for key, value in msg.items() if key != SENDER}
