"""Quick tests on the raw bytes of Arrow's large strings, which spare clean columns a slow pass.

A test may answer yes for a column without such a cell, but never no for one that has it.
"""

from collections.abc import Iterator
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc


def raw_chunks(texts: Any) -> Iterator[tuple[Any, Any, Any]]:
    """Yield each chunk that has content, with its bytes and the offsets of its cells in them."""
    for chunk in texts.chunks:
        _, offsets, data = chunk.buffers()
        if chunk.null_count < len(chunk) and data:
            starts = np.frombuffer(offsets, np.int64, len(chunk) + 1, chunk.offset * 8)
            yield chunk, np.frombuffer(data, np.uint8), starts


def holds(texts: Any, sought: bytes) -> bool:
    """Return whether a byte sequence may occur in a column."""
    return any(sought in letters.tobytes() for _, letters, _ in raw_chunks(texts))


def may_match(texts: Any, pattern: str) -> bool:
    """Return whether a cell may contain a pattern without anchors, in one search for each chunk."""
    for chunk, _, starts in raw_chunks(texts):
        buffers = [None, pa.py_buffer(starts[[0, -1]]), chunk.buffers()[2]]
        whole = pa.Array.from_buffers(pa.large_string(), 1, buffers)
        if pc.match_substring_regex(whole, pattern)[0].as_py():
            return True
    return False


def may_start_with(texts: Any, letter: bytes) -> bool:
    """Return whether a cell may start with a byte."""
    return any(
        ord(letter) in letters.take(starts[:-1], mode="clip")
        for _, letters, starts in raw_chunks(texts)
    )


def may_be_padded(texts: Any) -> bool:
    """Return whether a cell may start or end with white space, also outside ASCII."""
    for _, letters, starts in raw_chunks(texts):
        for positions in (starts[:-1], starts[1:] - 1):
            edges = letters.take(positions, mode="clip")
            if edges.min() <= ord(" ") or edges.max() > 127:
                return True
    return False
