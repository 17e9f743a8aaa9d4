"""Runs the items of a loop for one message, and reports their progress."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from vgd_kernel.engine.loops import Body, Outcome, RunningLoop, Task
from vgd_kernel.features.tables.loops.item_data import FIRST_ITEMS, MAX_BYTES, ItemRecorder
from vgd_kernel.features.tables.loops.items import Items
from vgd_kernel.features.tables.loops.places import PLACES, Place
from vgd_kernel.features.tables.loops.repeats import Repeats
from vgd_kernel.features.tables.loops.results import result_table
from vgd_kernel.features.tables.loops.writes import check_writes
from vgd_kernel.features.tables.steps.table import counted
from vgd_kernel.model import Context, Message
from vgd_kernel.model.catalog.traits import declares
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import READ_FROM, RUN_IDS, SHARED_KEYS, clone
from vgd_kernel.toolkit.runtime.items import (
    EARLIER_RUN,
    Item,
    ItemRecord,
    ItemState,
    ItemStates,
    item_keys,
)
from vgd_kernel.toolkit.runtime.step_progress import StepProgress
from vgd_kernel.toolkit.security.redaction import redact

if TYPE_CHECKING:
    import pandas as pd

    from vgd_kernel.features.tables.nodes.for_each import ForEach

DRAWN_ITEMS = 200
"""The items whose states a status lists; it only counts the others."""

_STATUS_S = 0.2
_NAMED_FAILURES = 3
_NOT_INHERITED = {"payload", "parts", "run", "sql", "warnings", "filename", READ_FROM, *SHARED_KEYS}
"""The properties that describe the loop's own input, and so would be wrong for an item."""

_S3_FIELDS = ("endpoint", "region", "ownKeys", "credentials")


class Round:
    """One pass over the items of a loop.

    Attributes:
        records: One for each item, in their order.
        keys: The `Item.key` of each.
        tables: For each *collect* node, the tables of the finished items by their positions.
        warnings: Those that the results have carried, each with its item.
        closing: The tasks that close the places, which outlast a canceled round.
    """

    def __init__(
        self, node: ForEach, ctx: Context, loop: RunningLoop, items: Items, progress: StepProgress
    ) -> None:
        self.items = items
        self.records = [ItemRecord(*each) for each in zip(items.labels, items.values, strict=True)]
        self.keys = item_keys(map(items.variables, range(len(self.records))))
        self.tables: dict[str, dict[int, list[pd.DataFrame]]] = {id: {} for id in loop.shape.ends}
        self.warnings: list[str] = []
        self.closing: list[asyncio.Task[None]] = []
        self._node, self._ctx, self._loop, self._progress = node, ctx, loop, progress
        self._counts = Counter[ItemState](waiting=len(self.records))
        self._cause: BaseException | None = None
        self._replaced: dict[tuple[str, ...], str] = {}
        self._shared_writers: set[str] = set()
        self._repeats = Repeats.of(self, ctx, loop)
        self._reused_count = 0
        self._started_count = self._data_bytes = 0

    async def run(self, msg: Message) -> None:
        """Run the items that are waiting. One that fails does not stop the others.

        Raises:
            FlowError: The loop was refused before its first item, or a place cannot be used.
        """
        node, loop = self._node, self._loop
        steps = {id: loop.configs[id] for id in loop.shape.body if id in loop.configs}
        self._shared_writers = check_writes(
            steps, self.items, loop.variable, self._ctx.time(), at_once=node.at_once
        )
        body = await asyncio.to_thread(self._with_versions, self._with_bucket(await loop.body()))
        inherited = {
            key: value
            for key, value in msg.items()
            if key not in _NOT_INHERITED and (key == RUN_IDS or not key.startswith("_"))
        }
        await self._take_earlier_results(body, inherited)
        lane_count = min(node.at_once, self._counts["waiting"])
        places = [PLACES[node.run_in](loop, body, number + 1) for number in range(lane_count)]
        waiting = (at for at, record in enumerate(self.records) if record.state == "waiting")
        loop.keep(self.records)
        self._show()
        ticks = self._ctx.every(_STATUS_S, self._show)
        try:
            async with asyncio.TaskGroup() as lanes:
                for place in places:
                    lanes.create_task(self._work(place, waiting, inherited))
        except* FlowError as errors:
            raise errors.exceptions[0] from None
        finally:
            ticks.cancel()
            self.closing = [asyncio.create_task(place.close()) for place in places]
            for record in self.records:
                if record.state in ("waiting", "running"):
                    self._set_state(record, "canceled")
            self._show()
            self._progress.total = 0
        await asyncio.shield(asyncio.gather(*self.closing))

    async def _take_earlier_results(self, body: Body, inherited: Message) -> None:
        if (repeats := self._repeats) is None:
            if self._node.reuse:
                text = "All items run, because only a batch in a job or a notebook can reuse them."
                self._ctx.log(text, level="warn")
            return
        standing = await asyncio.to_thread(repeats.find, body, inherited, reuses=self._node.reuse)
        await asyncio.to_thread(repeats.keep_all, repeats.restore(standing))
        self._reused_count = sum(
            x.state == "done" and x.worker == EARLIER_RUN for x in self.records
        )
        if self._reused_count or self._node.reuse:
            total, waiting = counted(len(self.records), "item"), self._counts["waiting"]
            self._ctx.log(f"Reused {self._reused_count:,} of {total}; {waiting:,} to run.")
        if repeats.chosen and (others := self._counts["waiting"] - len(repeats.chosen)) > 0:
            self._ctx.log(
                f"The run includes {counted(others, 'item')} that you did not choose. Such an item "
                "had not finished, or its values, steps or files have changed.",
                level="warn",
            )

    def _with_bucket(self, body: Body) -> Body:
        """Give a *read table* without settings of its own the access to the loop's bucket."""
        if not self.items.are_files or "://" not in self._node.path:
            return body
        own = self._loop.flow.nodes[self._ctx.id]
        access = {key: own[key] for key in _S3_FIELDS if key in own}

        def reads_item(entry: Any) -> bool:
            is_reader = entry["type"] == "read table" and entry.get("path", "") in ("", "${file}")
            return is_reader and not any(map(entry.get, _S3_FIELDS))

        return replace(body, entries=[x | access if reads_item(x) else x for x in body.entries])

    def _with_versions(self, body: Body) -> Body:
        """Name the models by content, so that no worker or earlier result has used another one."""
        entries = list(body.entries)
        for at, entry in enumerate(entries):
            kind = self._loop.run.registry.get(entry["type"])
            if kind and declares(kind, "version_fields"):
                entries[at] = {**entry, **kind.version_fields(entry, self._ctx.service)}
        return replace(body, entries=entries)

    async def _work(self, place: Place, waiting: Iterator[int], inherited: Message) -> None:
        for at in waiting:
            self._set_state(self.records[at], "running")
            outcome = await place.run(self._task(at, inherited))
            self.finish(at, outcome, place.worker)
            if self._repeats is not None:
                await asyncio.to_thread(self._repeats.keep, at, outcome)

    def _task(self, at: int, inherited: Message) -> Task:
        items, outer = self.items, self._loop.batch
        parameters, label = items.parameters(at), items.labels[at]
        item = Item(
            label,
            items.values[at],
            items.variables(at),
            self._loop.run.id,
            len(self.records),
            self._shared_writers,
            self._replaced if self._node.run_in == "thread" else {},
            self.keys[at],
            is_chosen=self._repeats is not None and at in self._repeats.chosen,
        )
        texts = [name for name, value in parameters.items() if isinstance(value, str | list | dict)]
        if outer is not None:
            parameters, texts = {**outer.parameters, **parameters}, [*outer.free_text, *texts]
        msg = {**clone(inherited), **items.message(at), "_msgid": self._ctx.new_id()}
        return Task(item, msg, parameters, texts, self._next_recorder())

    def _next_recorder(self) -> partial[ItemRecorder] | None:
        """Return the observer of an item that starts, unless its data could not be shown."""
        self._started_count += 1
        if not self._loop.run.shared_state.retains_items or self._data_bytes >= MAX_BYTES:
            return None
        has_room = self._started_count <= FIRST_ITEMS and self._data_bytes < MAX_BYTES // 2
        return partial(ItemRecorder, keeps_success=has_room or self._started_count == 1)

    def finish(self, at: int, outcome: Outcome, worker: str) -> None:
        """Record an item's outcome, and keep its results."""
        record, error = self.records[at], outcome.error
        # Another process cannot know what the other items have replaced.
        for target in outcome.replaced:
            if (owner := self._replaced.setdefault(target, record.label)) != record.label:
                error = error or f"It has replaced {target[0]}, which the item {owner} wrote."
        try:
            tables = {end: [*map(result_table, msgs)] for end, msgs in outcome.results.items()}
        except FlowError as failure:
            tables, error = {}, f"Its result cannot be collected. {failure}"
        record.worker, record.duration_s = worker, outcome.duration_s
        record.step, record.notebooks = outcome.step, outcome.notebooks
        if outcome.data and (worker != EARLIER_RUN or self._data_bytes < MAX_BYTES // 2):
            record.data = outcome.data
            self._data_bytes += outcome.data.size_bytes
        self._set_state(record, "failed" if error else "done")
        if error:
            record.error, self._cause = redact(error), self._cause or outcome.exception
            self._ctx.log(f"The item {record.label} failed: {record.error}", level="warn")
            return
        for end, frames in tables.items():
            self.tables[end][at] = frames
            record.rows = (record.rows or 0) + sum(map(len, frames))
        for warnings in (x.get("warnings") for msgs in outcome.results.values() for x in msgs):
            if isinstance(warnings, list):
                self.warnings += (f"{record.label}: {text}" for text in warnings)

    def failure(self) -> FlowError | None:
        """Return the error that names the first failed items, if there are any."""
        failed = [record for record in self.records if record.state == "failed"]
        if not failed:
            return None
        named = [f"{record.label}: {record.error}" for record in failed[:_NAMED_FAILURES]]
        if len(failed) > len(named):
            named.append(f"The log and run.items() have the other {len(failed) - len(named):,}.")
        count = f"{len(failed):,} of {counted(len(self.records), 'item')} failed."
        error = FlowError("\n".join([count, *named]))
        error.__cause__ = self._cause
        return error

    @property
    def failed_count(self) -> int:
        return self._counts["failed"]

    def _set_state(self, record: ItemRecord, state: ItemState) -> None:
        self._counts[record.state] -= 1
        self._counts[state] += 1
        record.state = state

    def _show(self) -> None:
        counts, total = +self._counts, len(self.records)
        others = [f"{counts[x]:,} {x}" for x in ("failed", "canceled") if x in counts]
        self._progress.done, self._progress.total = counts["done"] + counts["failed"], total
        self._progress.text = ", ".join(others)
        text = counted(total, "item")
        text = text if counts["done"] == total else f"{counts['done']:,} of {text}"
        text += f", {self._reused_count:,} reused" if self._reused_count else ""
        states = [record.state for record in self.records[:DRAWN_ITEMS]]
        details = {"items": ItemStates(total=total, counts=dict(counts), states=states)}
        if counts["waiting"] or counts["running"]:
            self._ctx.status("blue", "ring", ", ".join([text, *others]), details=details)
        else:
            fill: Any = "red" if counts["failed"] else "grey" if others else "green"
            self._ctx.status(fill, "dot", ", ".join([text, *others]), details=details)
