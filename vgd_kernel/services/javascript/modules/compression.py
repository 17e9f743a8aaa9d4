"""One-shot and streaming compression for the ``zlib`` module of JavaScript functions."""

import zlib
from collections.abc import Mapping
from typing import Any, Protocol

_TRUNCATED = {"error": {"message": "unexpected end of file", "code": "Z_BUF_ERROR", "errno": -5}}
_NO_BROTLI = {
    "error": {"message": "Decompression failed", "code": "ERR__ERROR_FORMAT", "errno": -1}
}
_FINISH = 4
"""The flush mode ``Z_FINISH``."""


def _damaged(error: zlib.error) -> dict[str, Any]:
    message = str(error).partition(": ")[2] or str(error)
    return {"error": {"message": message, "code": "Z_DATA_ERROR", "errno": -3}}


def _without_time(packed: bytes) -> bytes:
    """Return gzip data with the header that Node.js writes: no timestamp, and Unix as the OS."""
    return packed[:4] + bytes(4) + packed[8:9] + b"\x03" + packed[10:]


def _brotli(name: str, data: bytes, how: Mapping[str, Any]) -> dict[str, Any]:
    try:
        import brotli  # optional, and rarely needed
    except ModuleNotFoundError:
        message = "Brotli is not installed. Run: pip install brotli"
        return {"error": {"message": message, "code": "ERR_FEATURE_UNAVAILABLE_ON_PLATFORM"}}
    if name == "brotliCompress":
        mode, quality, window = (how["params"].get(key, usual) for key, usual in _BROTLI.items())
        return {"value": brotli.compress(data, mode=mode, quality=quality, lgwin=window)}
    reader = brotli.Decompressor()
    try:
        output = reader.process(data)
    except brotli.error:
        return _NO_BROTLI
    if not reader.is_finished():
        return _TRUNCATED
    return {"value": output}


_BROTLI = {"0": 0, "1": 11, "2": 22}
"""Node.js's parameter numbers for mode, quality and window, with their defaults."""

_WINDOWS = {"gzip": 31, "gunzip": 31, "deflate": 15, "inflate": 15, "unzip": 47}
"""zlib's ``wbits``, which also selects the header and trailer format."""


def compression(name: str, data: bytes, how: Mapping[str, Any]) -> dict[str, Any]:
    """Run a ``zlib`` function and return its ``value`` or ``error``."""
    if name == "crc32":
        return {"value": zlib.crc32(data, how["start"])}
    if name.startswith("brotli"):
        return _brotli(name, data, how)
    window = _WINDOWS.get(name, -15)
    if name in ("gzip", "deflate", "deflateRaw"):
        worker = zlib.compressobj(how["level"], zlib.DEFLATED, window)
        output = worker.compress(data) + worker.flush()
        return {"value": _without_time(output) if name == "gzip" else output}
    reader = zlib.decompressobj(window)
    try:
        output = reader.decompress(data, how["most"])
    except zlib.error as error:
        return _damaged(error)
    if not reader.eof:
        return _TRUNCATED
    return {"value": output}


class _Stream(Protocol):
    """A streaming compressor or decompressor."""

    def take(self, data: bytes, flush: int) -> dict[str, Any]:
        """Process a chunk and return its ``value`` or ``error``."""


class _Packer:
    def __init__(self, name: str, how: Mapping[str, Any]) -> None:
        bits = how["bits"] or 15
        window = {"gzip": bits + 16, "deflate": bits}.get(name, -max(bits, 9))
        self._head = name == "gzip"
        self._worker = zlib.compressobj(
            how["level"], zlib.DEFLATED, window, how["memory"], how["strategy"]
        )

    def take(self, data: bytes, flush: int) -> dict[str, Any]:
        output = self._worker.compress(data) + (self._worker.flush(flush) if flush else b"")
        if self._head and output:
            self._head, output = False, _without_time(output)
        return {"value": output}


class _Unpacker:
    def __init__(self, name: str, how: Mapping[str, Any]) -> None:
        self._window = _WINDOWS.get(name, -15)
        self._worker = zlib.decompressobj(self._window)

    def take(self, data: bytes, flush: int) -> dict[str, Any]:
        output = b""
        try:
            while True:
                output += self._worker.decompress(data)
                data = self._worker.unused_data
                if self._window <= 15 or not data.startswith(b"\x1f\x8b"):
                    break
                self._worker = zlib.decompressobj(self._window)  # another file behind the first
        except zlib.error as error:
            return _damaged(error)
        return _TRUNCATED if flush == _FINISH and not self._worker.eof else {"value": output}


class _BrotliStream:
    """A Brotli stream, which buffers its chunks until the last one."""

    def __init__(self, name: str, how: Mapping[str, Any]) -> None:
        self._name, self._how, self._all = name, how, b""

    def take(self, data: bytes, flush: int) -> dict[str, Any]:
        self._all += data
        return _brotli(self._name, self._all, self._how) if flush == _FINISH else {"value": b""}


class Compressions:
    def __init__(self) -> None:
        self._open: dict[int, _Stream] = {}

    def take(
        self, number: int, name: str, data: bytes, flush: int | None, how: Mapping[str, Any]
    ) -> dict[str, Any]:
        """Process a stream's next chunk with the ``zlib`` function ``name``.

        ``flush`` is a zlib flush mode, or None to close the stream. ``how`` holds its options.
        """
        if flush is None:
            self._open.pop(number, None)
            return {"value": None}
        worker = self._open.get(number)
        if worker is None:
            if name.startswith("brotli"):
                worker = _BrotliStream(name, how)
            elif name in ("gzip", "deflate", "deflateRaw"):
                worker = _Packer(name, how)
            else:
                worker = _Unpacker(name, how)
            self._open[number] = worker
        return worker.take(data, flush)
