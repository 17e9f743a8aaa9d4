"""The rules by which *sql* and *write table* remove or mark the rows that their source has lost."""

import asyncio
import contextlib
from collections.abc import Iterator, Sequence
from datetime import datetime
from functools import cached_property
from typing import Any

from vgd_kernel.features.tables.flow_checks import increments_of
from vgd_kernel.features.tables.incremental.deleted_rows import RESET_PLACEHOLDER, IfDeleted
from vgd_kernel.features.tables.incremental.source_keys import key_source
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.refusal import RefusalError, Remedy
from vgd_kernel.features.tables.steps.frames import to_frame
from vgd_kernel.model import Context, Message
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.toolkit.runtime.append_log import AppendLog
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.redaction import redact


class Deletions:
    """Gets the source's keys for one running step that stores increments by key."""

    def __init__(self, ctx: Context, keys: Sequence[str], if_deleted: IfDeleted) -> None:
        self._ctx, self._keys, self._if_deleted = platform(ctx), keys, if_deleted
        self._warned: set[str] = set()
        self._reset_command = ""

    async def source_keys(self, msg: Message, table: Any) -> list[Any]:
        """Return the tables of `ReadKeys`; or none if this run reads only a part of the source.

        Args:
            table: The increment that the step is about to store.

        Raises:
            FieldError: The keys cannot be read completely, or are not those of the source.
        """
        if len(self._sources) > 1:
            raise self._refusal("the rows come from several steps with a watermark column")
        if msg.get("parts"):
            raise self._refusal("the table is only a part of a sequence")
        source = key_source(self._ctx, self._sources[0]) if self._sources else None
        try:
            # A retry may skip the source.
            objection = await source.objection() if source else "the source has not run this time"
            if source is None or objection:
                self._ctx.log(f"Deleted rows are left to the next run, because {objection}.")
                return []
            self._reset_command = source.reset_command
            keys = await source.read(self._keys)
        except FieldError:
            raise
        except FlowError as error:
            raise self._refusal(f"the keys could not be read completely: {error}") from None
        if self._ctx.upstream()[self._ctx.id].senders == tuple(self._sources):
            return keys
        await asyncio.to_thread(_refuse_changed_keys, table, keys[0])
        return keys[:1]  # the steps in between may leave out rows

    def _refusal(self, reason: str) -> RefusalError:
        verb = "marked" if self._if_deleted == "mark" else "removed"
        config = self._ctx.upstream()[self._ctx.id].config
        field = "if_deleted" if config and builtin_type(config) == "sql" else "ifDeleted"
        return RefusalError(
            f"Nothing was written. Deleted rows cannot be {verb}, because {reason.rstrip('.')}.",
            Remedy("Keep the deleted rows", 'if_deleted="keep"', {field: "keep"}),
            field=field,
        )

    @cached_property
    def _sources(self) -> list[str]:
        nodes = self._ctx.upstream()
        configs = {id: each.config for id, each in nodes.items()}
        senders = {id: each.senders for id, each in nodes.items()}
        return increments_of(self._ctx.id, configs, senders)

    def with_reset_command(self, warning: str) -> str:
        """Return a warning about the latest keys, with the command that resets their source."""
        return warning.replace(RESET_PLACEHOLDER, f"`{self._reset_command}`")

    def warn(self, text: str) -> None:
        """Log a warning once, and add it to the job's run."""
        if (text := redact(text)) not in self._warned:
            self._warned.add(text)
            self._ctx.log(text, level="warn")
            with contextlib.suppress(PlatformError, KeyError):  # the run has no log
                self._ctx.service(AppendLog).add_warning(f'"{self._ctx.label}": {text}')


def key_names(keys: Sequence[str], columns: Sequence[str]) -> list[str]:
    """Return a step's keys as its source spells them; databases ignore their case.

    Raises:
        FieldError: The source lacks one.
    """
    spellings = {name.lower(): name for name in columns} | {name: name for name in columns}
    names = [spellings.get(key) or spellings.get(key.lower(), "") for key in keys]
    if "" in names:
        raise FieldError(
            "Deleted rows cannot be found, because the source has no key column "
            f'"{keys[names.index("")]}". Give the keys the same names as in the source.',
            field="keys",
        )
    return names


def _refuse_changed_keys(table: Any, source_keys: Any) -> None:
    """Raise if the steps after the source have made up keys, whose rows would seem deleted."""
    incoming, stored = to_frame(table), to_frame(source_keys)
    if not len(incoming) or not len(stored):
        return
    names = key_names(list(stored.columns), list(map(str, incoming.columns)))
    known = set(_spelled_rows(stored))
    for key in _spelled_rows(incoming[names]):
        if key not in known:
            raise FieldError(
                f"The source does not have the incoming key {' / '.join(key):.100}, so nothing was "
                "written. To find deleted rows, the steps after the source must neither change "
                "keys nor add rows. If the row was deleted during this run, run it again.",
                field="keys",
            )


def _spelled_rows(frame: Any) -> Iterator[tuple[str, ...]]:
    """Yield each row as text, since a step may have converted 7 to 7.0 or a date to its text."""
    for row in frame.itertuples(index=False):
        yield tuple(map(_spelled, row))


def _spelled(cell: Any) -> str:
    if isinstance(cell, float) and cell.is_integer():
        return str(int(cell))
    if isinstance(cell, datetime) and cell.tzinfo:
        return str(cell.timestamp())
    return str(cell)
