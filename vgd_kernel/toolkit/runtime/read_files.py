"""Lets a node name the files that it reads, so that `Flow.output` can follow a later change."""

from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Protocol

from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import PlatformError

ListFiles = Callable[[], Iterable[Path]]
"""Returns the files that a path, folder or pattern refers to now."""


class ReadFiles(Protocol):
    """The service that tracks the files of a run that `Flow` has started."""

    async def add(self, node: str, name: str, list_files: ListFiles) -> None:
        """Note that a node is about to read the files of a name."""


async def note_read(ctx: Context, name: str, list_files: ListFiles) -> None:
    """Note that a node is about to read local files, if its run keeps track of them."""
    try:
        files = ctx.service(ReadFiles)  # type: ignore[type-abstract]  # by protocol
    except PlatformError, KeyError:
        return
    await files.add(ctx.id, name, list_files)
