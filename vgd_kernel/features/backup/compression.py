"""Multithreaded gzip compression, overlapped with file I/O because zlib releases the GIL.

Each block is a separate gzip member with its own checksum, so several cores can compress.
Concatenated members form one gzip file (RFC 1952, section 2.2).
"""

import gzip
import os
import zlib
from collections import deque
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import IO

LEVEL = 1
"""Three times as fast as gzip's usual 6, for a fifth more bytes."""

BLOCK_BYTES = 1024 * 1024

THREADS = min(4, os.cpu_count() or 1)
"""More threads would starve running flows."""


class Compressor:
    """A gzip sink for `tarfile`; `finish` flushes it, and `close` stops the threads."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        self._threads = ThreadPoolExecutor(THREADS, thread_name_prefix="gzip")
        self._members: deque[Future[bytes]] = deque()
        self._block = bytearray()
        self._position = 0

    def write(self, data: bytes) -> None:
        self._block += data
        self._position += len(data)
        if len(self._block) >= BLOCK_BYTES:
            self._submit_block(keep=2 * THREADS)

    def tell(self) -> int:
        return self._position

    def finish(self) -> None:
        self._submit_block(keep=0)

    def close(self) -> None:
        self._threads.shutdown(cancel_futures=True)

    def _submit_block(self, *, keep: int) -> None:
        self._members.append(self._threads.submit(gzip.compress, self._block, LEVEL, mtime=0))
        self._block = bytearray()
        while len(self._members) > keep:
            self._file.write(self._members.popleft().result())


class Decompressor:
    """A read-ahead gzip source for `tarfile` that only seeks forward.

    Reading raises `EOFError` if the file is truncated, and `zlib.error` if it is corrupt.
    """

    def __init__(self, file: IO[bytes]) -> None:
        self._thread = ThreadPoolExecutor(1, thread_name_prefix="gunzip")
        self._blocks = _inflated(file)
        self._ahead = deque(self._thread.submit(next, self._blocks, b"") for _ in range(4))
        self._block = memoryview(b"")
        self._position = 0

    def read(self, size: int) -> bytes:
        """Return ``size`` bytes, or fewer at the end of the file."""
        chunks = []
        while size > 0 and (self._block or self._take_block()):
            chunk, self._block = self._block[:size], self._block[size:]
            chunks.append(chunk)
            size -= len(chunk)
            self._position += len(chunk)
        return b"".join(chunks)

    def tell(self) -> int:
        return self._position

    def seek(self, position: int) -> None:
        if position < self._position:
            raise ValueError("its members overlap")
        while self.read(min(BLOCK_BYTES, position - self._position)):
            pass

    def close(self) -> None:
        self._thread.shutdown(cancel_futures=True)

    def _take_block(self) -> bool:
        self._ahead.append(self._thread.submit(next, self._blocks, b""))
        self._block = memoryview(self._ahead[0].result())  # an error repeats on every read
        self._ahead.popleft()
        return bool(self._block)


def _inflated(file: IO[bytes]) -> Iterator[bytes]:
    data = file.read(BLOCK_BYTES)
    while data:
        member = zlib.decompressobj(zlib.MAX_WBITS | 16)  # with gzip's header and checksum
        while not member.eof:
            block = member.decompress(data, 2 * BLOCK_BYTES)
            data = member.unconsumed_tail
            if block:
                yield block
            elif not member.eof and not data and not (data := file.read(BLOCK_BYTES)):
                raise EOFError
        data = member.unused_data or file.read(BLOCK_BYTES)
