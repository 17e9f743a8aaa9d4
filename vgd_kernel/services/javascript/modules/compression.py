"""Compression for the module ``zlib`` of JavaScript functions: at once, and in pieces."""

from __future__ import annotations

import zlib
from collections.abc import Mapping
from typing import Any, Protocol

_CUT_OFF = {"error": {"message": "unexpected end of file", "code": "Z_BUF_ERROR", "errno": -5}}
_NO_BROTLI = {
    "error": {"message": "Decompression failed", "code": "ERR__ERROR_FORMAT", "errno": -1}
}
_FINISH = 4
"""``Z_FINISH``, the last of the numbers that say how much must come out."""


def _damaged(error: zlib.error) -> dict[str, Any]:
    said = str(error).partition(": ")[2] or str(error)
    return {"error": {"message": said, "code": "Z_DATA_ERROR", "errno": -3}}


def _without_time(packed: bytes) -> bytes:
    """Return what gzip gave with the head that Node.js writes: no time, made on Unix."""
    return packed[:4] + bytes(4) + packed[8:9] + b"\x03" + packed[10:]


def _brotli(name: str, data: bytes, how: Mapping[str, Any]) -> dict[str, Any]:
    """Compress by Brotli (RFC 7932), or undo it."""
    try:
        import brotli  # only who asks needs it
    except ModuleNotFoundError:
        message = "Brotli is not installed. Run: pip install brotli"
        return {"error": {"message": message, "code": "ERR_FEATURE_UNAVAILABLE_ON_PLATFORM"}}
    if name == "brotliCompress":
        mode, quality, window = (how["params"].get(key, usual) for key, usual in _BROTLI.items())
        return {"value": brotli.compress(data, mode=mode, quality=quality, lgwin=window)}
    reader = brotli.Decompressor()
    try:
        found = reader.process(data)
    except brotli.error:
        return _NO_BROTLI
    if not reader.is_finished():
        return _CUT_OFF
    return {"value": found}


_BROTLI = {"0": 0, "1": 11, "2": 22}
"""Node.js's numbers of mode, quality and window, with their usual values."""

_WINDOWS = {"gzip": 31, "gunzip": 31, "deflate": 15, "inflate": 15, "unzip": 47}
"""Size of the window as zlib wants it, which also says what stands around the data."""


def compression(name: str, data: bytes, how: Mapping[str, Any]) -> dict[str, Any]:
    """Do what a function of ``zlib`` does; return its ``value`` or the ``error``."""
    if name == "crc32":
        return {"value": zlib.crc32(data, how["start"])}
    if name.startswith("brotli"):
        return _brotli(name, data, how)
    window = _WINDOWS.get(name, -15)
    if name in ("gzip", "deflate", "deflateRaw"):
        worker = zlib.compressobj(how["level"], zlib.DEFLATED, window)
        found = worker.compress(data) + worker.flush()
        return {"value": _without_time(found) if name == "gzip" else found}
    reader = zlib.decompressobj(window)
    try:
        found = reader.decompress(data, how["most"])
    except zlib.error as error:
        return _damaged(error)
    if not reader.eof:
        return _CUT_OFF
    return {"value": found}


class _Worker(Protocol):
    """Takes one piece after the other."""

    def take(self, data: bytes, flush: int) -> dict[str, Any]:
        """Return what comes out, as ``value`` or ``error``."""


class _Packer:
    def __init__(self, name: str, how: Mapping[str, Any]) -> None:
        bits = how["bits"] or 15
        window = {"gzip": bits + 16, "deflate": bits}.get(name, -max(bits, 9))
        self._head = name == "gzip"
        self._worker = zlib.compressobj(
            how["level"], zlib.DEFLATED, window, how["memory"], how["strategy"]
        )

    def take(self, data: bytes, flush: int) -> dict[str, Any]:
        found = self._worker.compress(data) + (self._worker.flush(flush) if flush else b"")
        if self._head and found:
            self._head, found = False, _without_time(found)
        return {"value": found}


class _Unpacker:
    def __init__(self, name: str, how: Mapping[str, Any]) -> None:
        self._window = _WINDOWS.get(name, -15)
        self._worker = zlib.decompressobj(self._window)

    def take(self, data: bytes, flush: int) -> dict[str, Any]:
        found = b""
        try:
            while True:
                found += self._worker.decompress(data)
                data = self._worker.unused_data
                if self._window <= 15 or not data.startswith(b"\x1f\x8b"):
                    break
                self._worker = zlib.decompressobj(self._window)  # another file behind the first
        except zlib.error as error:
            return _damaged(error)
        return _CUT_OFF if flush == _FINISH and not self._worker.eof else {"value": found}


class _Whole:
    """Brotli, whose pieces are kept until the last one is there."""

    def __init__(self, name: str, how: Mapping[str, Any]) -> None:
        self._name, self._how, self._all = name, how, b""

    def take(self, data: bytes, flush: int) -> dict[str, Any]:
        self._all += data
        return _brotli(self._name, self._all, self._how) if flush == _FINISH else {"value": b""}


class Compressions:
    """What the streams of one isolate have begun, by their numbers."""

    def __init__(self) -> None:
        """Start with none."""
        self._open: dict[int, _Worker] = {}

    def take(
        self, number: int, name: str, data: bytes, flush: int | None, how: Mapping[str, Any]
    ) -> dict[str, Any]:
        """Return what a further piece of a stream gives.

        Args:
            number: Of the stream.
            name: What it does, as the function of ``zlib``.
            data: The piece.
            flush: How much must come out now, by zlib's numbers; None when the stream is over.
            how: Its options.
        """
        if flush is None:
            self._open.pop(number, None)
            return {"value": None}
        worker = self._open.get(number)
        if worker is None:
            packs = name in ("gzip", "deflate", "deflateRaw")
            kind = _Whole if name.startswith("brotli") else _Packer if packs else _Unpacker
            worker = self._open[number] = kind(name, how)
        return worker.take(data, flush)
