"""Keeps *write table* from replacing what it has just written, which would lose those rows."""

from collections.abc import Awaitable, Callable, Hashable, Sequence
from pathlib import PurePath
from typing import Any

from vgd_kernel.features.tables.formats.options import TableError
from vgd_kernel.model import Context, Message
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.runtime.items import item_of
from vgd_kernel.toolkit.runtime.platform_context import platform

Write = Callable[[Message], Awaitable[Message | None]]

Target = tuple[str, ...]
"""A file or folder, followed by the name of a sheet or the keys of a partition."""


class Replacements:
    """The files that one step has replaced in the current batch."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        self._batch: Hashable = None
        self._replaced: set[Target] = set()

    def guarding(self, write: Write, targets_of: Callable[[Message], list[Target]]) -> Write:
        """Return a write that fails if this batch, or another item, has replaced its target."""

        async def write_once(msg: Message) -> Message | None:
            try:
                targets = targets_of(msg)
            except FlowError:  # the write reports it
                targets = []
            self._claim(msg, targets)
            result = await write(msg)
            self._replaced.update(targets)  # only now, because a failed write may be tried again
            return result

        return write_once

    def _claim(self, msg: Message, targets: Sequence[Target]) -> None:
        batch, item = platform(self._ctx).batch_of(msg), item_of(self._ctx)
        if batch is None or batch != self._batch:
            self._batch, self._replaced = batch, set()
        for target in targets:
            name = ", ".join(filter(None, (PurePath(target[0]).name, *target[1:])))
            if target in self._replaced:
                self._ctx.status("red", "ring", f"would replace {name} twice")
                raise TableError(
                    f"This step has already written {name} in this run, and would now replace "
                    'those rows. Gather the tables first, with "append tables" or with "for each" '
                    'and "collect", or set append=True.'
                )
            if item and (owner := item.replaced.setdefault(target, item.label)) != item.label:
                raise TableError(
                    f"The item {owner} has already written {name}. Give each item its own file or "
                    "partition, or write the table after collect()."
                )


def partition_targets(name: str, table: Any, columns: Sequence[str]) -> list[Target]:
    """Return the partitions that a DataFrame has rows for; none if it lacks the columns."""
    if not hasattr(table, "itertuples") or not set(columns) <= set(table.columns):
        return []
    keys = table[list(dict.fromkeys(columns))].astype(str).drop_duplicates()
    return [(name, *map("{}={}".format, keys, row)) for row in keys.itertuples(index=False)]
