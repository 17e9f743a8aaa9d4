"""Codecs that pass any Python object between the unsandboxed nodes of a flow's environment.

The platform may lack the object's class or have another version of it, so it never unpickles one.
Common types that a wire would refuse or simplify are rebuilt on both sides instead.
"""

import pickle
from collections import Counter, OrderedDict, defaultdict
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from importlib.util import find_spec
from pathlib import PosixPath
from typing import Any
from uuid import UUID
from zoneinfo import ZoneInfo

from vgd_kernel.model.errors import MessageError
from vgd_kernel.services import lossless
from vgd_kernel.services.confinement.frames import Codec
from vgd_kernel.services.message_serialization import Packer, Unpacker

_OBJECT, _SCALAR, _MAPPING, _DEFAULTS, _TABLE = range(60, 65)

_MAPPINGS = (Counter, OrderedDict)
_SCALARS = (Decimal, UUID, PosixPath, timedelta, complex)
_LIBRARY_SCALARS = {
    "numpy": ("datetime64", "timedelta64"),
    "pandas": ("Period", "Interval", "Timedelta", "NAType", "NaTType"),
}
_ABSENT = {name for name in _LIBRARY_SCALARS if find_spec(name) is None}
"""Libraries that the platform lacks; evaluated before a worker activates an environment."""


@dataclass(frozen=True, slots=True, repr=False)
class PackedObject:
    """A pickled object from the flow's environment; other nodes see its string form."""

    data: bytes
    text: str

    def __repr__(self) -> str:
        return self.text


@dataclass(frozen=True, slots=True)
class _PackedFactory:
    """The factory of a ``defaultdict``, which is an ordinary mapping for other nodes."""

    packed: PackedObject

    def __call__(self) -> Any:
        raise KeyError("default values exist only in the flow's Python environment")


def _library(value: Any) -> str:
    return type(value).__module__.partition(".")[0]


def _is_scalar(value: Any) -> bool:
    """Return whether a value is a scalar that `lossless` preserves better than a parcel does."""
    kind = type(value)
    if kind is datetime:
        return type(value.tzinfo) is ZoneInfo
    if (_library(value), kind.__name__) == ("pandas", "Timestamp"):
        return value.tzinfo is None or type(value.tzinfo) in (ZoneInfo, timezone)
    return kind in _SCALARS or kind.__name__ in _LIBRARY_SCALARS.get(_library(value), ())


def _pickled(value: Any) -> PackedObject:
    import cloudpickle  # type: ignore[import-untyped]  # it has no types

    return PackedObject(cloudpickle.dumps(value), str(value))


class _Forwarder(Packer):
    def _extend(self, value: Any) -> Any:
        import msgpack

        kind = type(value)
        if kind is PackedObject:
            return msgpack.ExtType(_OBJECT, self._nested([value.data, value.text]))
        if kind in _MAPPINGS:
            return msgpack.ExtType(_MAPPING, self._nested([_MAPPINGS.index(kind), dict(value)]))
        if kind is defaultdict:
            factory = value.default_factory
            packed = factory.packed if type(factory) is _PackedFactory else _pickled(factory)
            return msgpack.ExtType(_DEFAULTS, self._nested([packed, dict(value)]))
        if _is_scalar(value):
            with suppress(MessageError):
                return msgpack.ExtType(_SCALAR, self._nested(lossless.write(value)))
        return super()._extend(value)

    def _table(self, value: Any) -> Any:
        import msgpack

        parts = [super()._table(value), value.attrs, getattr(value.index, "freqstr", None)]
        return msgpack.ExtType(_TABLE, self._nested(parts))


class _Pickler(_Forwarder):
    def _extend(self, value: Any) -> Any:
        is_number = _library(value) == "numpy" and not hasattr(value, "__len__")
        if _library(value) not in _ABSENT or (is_number and not _is_scalar(value)):
            with suppress(TypeError):
                return super()._extend(value)
        return super()._extend(_pickled(value))


class _Holder(Unpacker):
    def _restore(self, code: int, data: memoryview) -> Any:
        if code == _OBJECT:
            return PackedObject(*self._decode(data))
        if code == _SCALAR:
            return lossless.read(self._decode(data))
        if code == _MAPPING:
            position, items = self._decode(data)
            return _MAPPINGS[position](items)
        if code == _DEFAULTS:
            factory, items = self._decode(data)
            is_packed = type(factory) is PackedObject
            return defaultdict(_PackedFactory(factory) if is_packed else factory, items)
        if code == _TABLE:
            table, attributes, frequency = self._decode(data)
            table.attrs = attributes
            if frequency and getattr(table.index, "freq", "") is None:
                with suppress(ValueError):  # this version of pandas has another name for it
                    table.index.freq = frequency
            return table
        return super()._restore(code, data)


class _Unpickler(_Holder):
    def _restore(self, code: int, data: memoryview) -> Any:
        value = super()._restore(code, data)
        return pickle.loads(value.data) if code == _OBJECT else value  # noqa: S301 - the flow's own


class ColumnCodec(Codec):
    """Sends tables as columns, because this machine's Arrow may not fit the flow's NumPy."""

    uses_arrow = False


class OuterCodec(ColumnCodec):
    """The platform's codec, which forwards pickles without loading them."""

    packer, unpacker, place = _Forwarder, _Holder, "the flow's Python environment"


class InnerCodec(OuterCodec):
    """The worker's codec, which pickles and unpickles arbitrary objects."""

    packer, unpacker = _Pickler, _Unpickler
