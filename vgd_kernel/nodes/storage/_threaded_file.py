"""Runs a node's file operations in a dedicated thread."""

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Protocol, TypeVar

from vgd_kernel.model import Context


class _Closable(Protocol):
    def close(self) -> None: ...


ResultT = TypeVar("ResultT")


class ThreadedFile[FileT: _Closable]:
    """Runs operations on one file in order, in a thread. It opens lazily, retrying on failure."""

    def __init__(self, ctx: Context, open_file: Callable[[], FileT]) -> None:
        self._open_file = open_file
        self._file: FileT | None = None
        self._thread = ThreadPoolExecutor(1, ctx.node_type)
        ctx.on_close(self._close)

    def do(self, work: Callable[[FileT], ResultT]) -> asyncio.Future[ResultT]:
        """Run ``work`` on the open file. It finishes even if the caller is canceled."""

        def run() -> ResultT:
            if self._file is None:
                self._file = self._open_file()
            return work(self._file)

        return asyncio.shield(asyncio.wrap_future(self._thread.submit(run)))

    async def _close(self) -> None:
        await asyncio.wrap_future(self._thread.submit(lambda: self._file and self._file.close()))
        self._thread.shutdown(wait=False)
