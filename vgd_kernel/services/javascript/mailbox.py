"""Shared memory for requests from scripts in a `posted` isolate."""

from __future__ import annotations

import ctypes
from collections.abc import Callable
from time import perf_counter

CHUNK_UNITS = 8192
"""UTF-16 code units in a chunk. They become the arguments of one call, on V8's stack."""

_HEADER_BYTES = 64
_QUESTION, _ANSWER, _CLOCK = range(3)


class _Header(ctypes.Structure):
    _fields_ = tuple(
        (name, ctypes.c_double)
        for name in ("request", "start", "length", "time_ms", "is_cancelled")
    )


class Mailbox:
    """The shared memory through which scripts call Python in chunks; see ``posted.js``.

    Attributes:
        header: The request, the start of the chunk and the length of the whole text.
    """

    def __init__(self, address: int) -> None:
        """Use the memory of a ``SharedArrayBuffer``."""
        self.header = _Header.from_address(address)
        chunk = (ctypes.c_char * (2 * CHUNK_UNITS)).from_address(address + _HEADER_BYTES)
        self._chunk = memoryview(chunk).cast("B")  # checks the bounds
        self._text = bytearray()

    def serve(self, answer: Callable[[bytes], bytes]) -> None:
        """Handle the request that a script has written, while it waits."""
        header, start = self.header, 2 * int(self.header.start)
        if header.request == _CLOCK:
            header.time_ms = perf_counter() * 1000
            return
        if header.request == _QUESTION:
            self._text[start:] = self._chunk[: 2 * int(header.length) - start]
            if len(self._text) < 2 * header.length:
                return
            reply = answer(self._text.decode("utf-16-le", "replace").encode())
            self._text = bytearray(reply.decode(errors="replace"), "utf-16-le")
            header.length, start = len(self._text) // 2, 0
        part = self._text[start : start + len(self._chunk)]
        self._chunk[: len(part)] = part
        if start + len(part) == len(self._text):
            self._text.clear()
