"""Sends pickled parts over a pipe: their count, their sizes, then their contents."""

from __future__ import annotations

import struct
from typing import IO

from vgd_kernel.services.heavy.pickling import Parts


def write(stream: IO[bytes], parts: Parts) -> None:
    """Send parts.

    Raises:
        OSError: The reader has closed the pipe.
    """
    stream.write(struct.pack(f"<{len(parts) + 1}Q", len(parts), *map(len, parts)))
    for part in parts:
        stream.write(part)
    stream.flush()


def read(stream: IO[bytes]) -> Parts:
    """Wait for parts; their buffers may be written to.

    Raises:
        EOFError: The other end has closed.
    """
    (count,) = struct.unpack("<Q", _exactly(stream, 8))
    sizes = struct.unpack(f"<{count}Q", _exactly(stream, 8 * count))
    return [_exactly(stream, size) for size in sizes]


def _exactly(stream: IO[bytes], size: int) -> bytearray:
    data = bytearray(size)
    view, filled = memoryview(data), 0
    while filled < size:
        read = stream.readinto(view[filled:])  # type: ignore[attr-defined]  # a buffered reader
        if not read:
            raise EOFError
        filled += read
    return data
