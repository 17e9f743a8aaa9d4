"""Names the rows in a step's warnings and errors by their lines in the source file.

A table's index counts the rows that were read, and most steps keep it. Python code may renumber it,
so the lines are used only if nothing but such steps lies between a step and its reader.

A reader also records the files and sheets of its table, so that its rows can be traced later.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from vgd_kernel.model import Context, Message, Node
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.values.row_numbers import Jumps, jumps_of, row_number

if TYPE_CHECKING:
    from vgd_kernel.features.tables.formats.options import FilePart, Reading

_jumps: ContextVar[Sequence[Jumps]] = ContextVar("jumps", default=())
_KEEP_INDEX = frozenset({
    "add column", "check table", "clean table", "dates and texts", "filter rows", "select columns",
    "sort rows", "unique rows",
})  # fmt: skip


def keeps_index(node: Node) -> bool:
    """Return whether each row that a node sends has the index that it arrived with."""
    splits_rows = node.spec.type == "dates and texts" and getattr(node, "action", "") == "rows"
    return node.spec.type in _KEEP_INDEX and not splits_rows


def input_jumps(ctx: Context, msg: Message) -> Jumps:
    """Return the mapping from rows to file lines for a node's input, if it has only one sender."""
    senders = platform(ctx).senders
    return jumps_of(senders[0][0], msg) if len(senders) == 1 else ()


@contextmanager
def numbered_by(*jumps: Jumps) -> Iterator[None]:
    """Make `row_name` use the lines of a node's first and second table within the block."""
    token = _jumps.set(jumps)
    try:
        yield
    finally:
        _jumps.reset(token)


def current_jumps() -> Sequence[Jumps]:
    """Return the arguments of the enclosing `numbered_by`, for work that is done later."""
    return _jumps.get()


def row_name(index: int, *, is_second: bool = False) -> str:
    """Return a name such as ``row 3`` for the row with an index."""
    first, second, *_ = *current_jumps(), (), ()  # a table without line numbers has no jumps
    if is_second:
        return f"row {row_number(index, second)} of the second table"
    return f"row {row_number(index, first)}"


FileStamps = frozenset[tuple[Path, int, int]]
"""The path, modification time and size of each file."""


class FileRead(NamedTuple):
    """Where the table of a *read table* node came from.

    Attributes:
        list_files: Returns the local files that its path refers to now.
        stamps: Their state when they were read.
        again: Reads them again; None unless that has no effect and needs no permission.
    """

    parts: Sequence[FilePart]
    list_files: Callable[[], Iterable[Path]]
    stamps: FileStamps
    again: Callable[[], Reading] | None

    def changed_files(self) -> set[Path]:
        """Return the files that have been modified, added or removed since."""
        return {path for path, _, _ in self.stamps ^ file_stamps(self.list_files)}


_MAX_READS = 4096
_reads: dict[tuple[str, str], FileRead] = {}


def file_stamps(list_files: Callable[[], Iterable[Path]]) -> FileStamps:
    """Return the present state of some files; blocks."""
    try:
        statuses = [(path, path.stat()) for path in list_files()]
    except OSError, ValueError, FlowError:  # they are gone, or the reader reports the name
        return frozenset()
    return frozenset((path, status.st_mtime_ns, status.st_size) for path, status in statuses)


def note_file_read(node: str, msg: Mapping[str, Any], read: FileRead) -> None:
    """Record where the table that a node sends came from."""
    _reads[node, str(msg.get("_msgid"))] = read
    if len(_reads) > _MAX_READS:
        for old in list(_reads)[: _MAX_READS // 4]:
            _reads.pop(old, None)


def read_of(node: str, msg: Mapping[str, Any]) -> FileRead | None:
    """Return where a table came from, if a node has read it recently."""
    return _reads.get((node, str(msg.get("_msgid"))))
