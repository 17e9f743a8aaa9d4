"""Embeds an ONNX model's external weights in its file, so that one hash covers the model.

PyTorch and MLflow write weights beside the graph by default ("external data"). The package
``onnx`` could join them, but is as large as the runtime; this needs four fields of ``onnx.proto``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import cache
from pathlib import PurePosixPath

from vgd_kernel.model.errors import FlowError

_GRAPH, _INITIALIZER, _RAW_DATA, _EXTERNAL_DATA, _DATA_LOCATION = 7, 5, 9, 13, 14


def sibling_path(name: str) -> PurePosixPath:
    """Return the path of a file that a model names.

    Raises:
        FlowError: It leads out of the model's folder.
    """
    path = PurePosixPath(name.replace("\\", "/"))
    if path.is_absolute() or ".." in path.parts or ":" in name:
        raise FlowError(f"The model refers to {name!r}, which is not a file in the model's folder.")
    return path


def with_weights(content: bytes, read: Callable[[str], bytes]) -> bytes:
    """Return a model with its weights embedded; ``read`` returns a sibling file by name.

    Unparsable content is returned unchanged, so that the runtime reports the error.
    """
    read_once = cache(read)

    def tensor(data: bytes) -> bytes:
        fields = list(_fields(data))
        pairs = ({n: v for n, v, _ in _fields(f)} for n, f, _ in fields if n == _EXTERNAL_DATA)
        place = {pair[1].decode(): pair[2].decode() for pair in pairs}
        if not place:
            return data
        file, offset = read_once(str(sibling_path(place["location"]))), int(place.get("offset", 0))
        weights = file[offset : offset + int(place.get("length", len(file)))]
        rest = (encoded for n, _, encoded in fields if n not in (_EXTERNAL_DATA, _DATA_LOCATION))
        return b"".join(rest) + _field(_RAW_DATA, weights)

    try:
        if b"location" not in content:
            return content
        return _changed(content, _GRAPH, lambda graph: _changed(graph, _INITIALIZER, tensor))
    except (LookupError, ValueError):
        return content


def _changed(message: bytes, number: int, change: Callable[[bytes], bytes]) -> bytes:
    return b"".join(
        _field(n, change(value)) if n == number else encoded
        for n, value, encoded in _fields(message)
    )


def _fields(message: bytes) -> Iterator[tuple[int, bytes, bytes]]:
    """Return number, value and whole encoding of each field of a Protocol Buffers message."""
    end = 0
    while end < len(message):
        begin = end
        tag, start = _read_varint(message, begin)
        if tag & 7 == 0:
            end = _read_varint(message, start)[1]
        elif tag & 7 == 2:
            size, start = _read_varint(message, start)
            end = start + size
        else:
            end = start + {1: 8, 5: 4}[tag & 7]
        yield tag >> 3, message[start:end], message[begin:end]


def _read_varint(message: bytes, at: int) -> tuple[int, int]:
    number = 0
    for index in range(10):
        number |= (message[at + index] & 127) << 7 * index
        if message[at + index] < 128:
            return number, at + index + 1
    raise ValueError("a varint cannot be longer than ten bytes")


def _varint(number: int) -> bytes:
    rest, low = divmod(number, 128)
    return bytes([low | 128]) + _varint(rest) if rest else bytes([low])


def _field(number: int, value: bytes) -> bytes:
    return _varint(number << 3 | 2) + _varint(len(value)) + value
