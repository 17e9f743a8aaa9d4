"""A file of a node that is opened and used beside the loop."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Generic, Protocol, TypeVar

from vgd_kernel.model import Context


class _Closable(Protocol):
    def close(self) -> None: ...


FileT = TypeVar("FileT", bound=_Closable)
ResultT = TypeVar("ResultT")


class Opened(Generic[FileT]):
    """Work on one file, in order, in a thread; opened on first use, and again after a failure."""

    def __init__(self, ctx: Context, open_file: Callable[[], FileT]) -> None:
        """Take what opens the file; it is closed when the node stops."""
        self._open_file = open_file
        self._file: FileT | None = None
        self._thread = ThreadPoolExecutor(1, ctx.node_type)
        ctx.on_close(self._close)

    def do(self, work: Callable[[FileT], ResultT]) -> asyncio.Future[ResultT]:
        """Return what work makes of the open file; it is done even if nobody waits any more."""

        def run() -> ResultT:
            if self._file is None:
                self._file = self._open_file()
            return work(self._file)

        return asyncio.shield(asyncio.wrap_future(self._thread.submit(run)))

    async def _close(self) -> None:
        await asyncio.wrap_future(self._thread.submit(lambda: self._file and self._file.close()))
        self._thread.shutdown(wait=False)
