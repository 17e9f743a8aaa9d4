"""Serializes values as JSON between Python and a JavaScript engine.

Values that JSON cannot express are ``{"$vgd": kind, ...}``: ``b`` bytes (base64), ``d`` date (ms),
``n`` non-finite number or -0 (string), ``a`` array with holes or named keys,
 ``h`` handle of an object that stays in Python, ``o`` the first
and ``r`` each later occurrence of a shared object, ``u`` undefined, ``e`` an Error, ``i`` a BigInt,
``l`` and ``k`` other values of `toolkit.js.kinds`, ``q`` an HTTP request that the host owns, ``m``
the changes to a partially sent message, ``p`` the changes to its request, ``x`` a function of
another engine.
"""

import datetime
import itertools
import json
import math
from binascii import a2b_base64, b2a_base64
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, ClassVar, Literal
from weakref import WeakKeyDictionary, WeakSet, WeakValueDictionary

import msgspec

from vgd_kernel.model import UNDEFINED, Context, Message
from vgd_kernel.model.context import Scope
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.nodes.function._javascript.analysis import MessageUse
from vgd_kernel.nodes.function._javascript.replicas import Replicas
from vgd_kernel.system.clock import utc_datetime
from vgd_kernel.toolkit.js.kinds import (
    ArrayValue,
    BigInt,
    ErrorValue,
    FunctionValue,
    Lent,
    ObjectValue,
    SymbolValue,
)
from vgd_kernel.toolkit.js.values import number_text, to_milliseconds, whole
from vgd_kernel.toolkit.net.http import HttpRequest, HttpResponse
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.values.table_values import native_value

_MARK_BYTES = b'"$vgd"'
_PLAIN = frozenset({str, int, bool})

Cross = Callable[[Any], Any]

LEAVES = frozenset({str, int, bool, float, type(None)})
_TREES = LEAVES | {dict, list}


class _RequestPart(dict[str, Any]):
    """The changed properties of a partially sent request."""


class Bridge:
    """Packs and unpacks values for one engine, and holds the objects that cannot be serialized.

    All bridges share the open requests, because one node may receive a request and another answer
    it.

    Attributes:
        originals: The complete versions of partially sent messages, by number.
        replicas: The context values that the engine has.
        is_busy: Whether messages are waiting in the isolate.
        lent: Proxies for the engine's functions, classes and symbols.
        released: Numbers of the proxies that Python no longer references.
        lossy: Keys of context values that Python cannot represent exactly, such as a Map.
        sidecar: For an isolate, the bridge of the run's Node.js sidecar, if there is one.
        sidecar_keys: For an isolate, scope and key of the context values that live in the sidecar.
        met_sidecar: Whether a proxy from the sidecar has been packed.
        isolate: For a sidecar, the bridge of the run's isolate.
    """

    _responses: ClassVar[WeakValueDictionary[int, HttpResponse]] = WeakValueDictionary()
    _numbers: ClassVar[WeakKeyDictionary[HttpResponse, int]] = WeakKeyDictionary()
    _requests: ClassVar[WeakValueDictionary[int, HttpRequest]] = WeakValueDictionary()
    _counter: ClassVar[Iterator[int]] = itertools.count(-1, -1)

    def __init__(self) -> None:
        self.lent: WeakSet[Lent] = WeakSet()
        self.released: list[int] = []
        self.lossy: set[str] = set()
        self.sidecar: Bridge | None = None
        self.sidecar_keys: set[tuple[Scope, str]] = set()
        self.met_sidecar = False
        self.isolate: Bridge | None = None
        self._handles: dict[int, Any] = {}
        self.originals: dict[int, Message] = {}
        self.replicas = Replicas(self)
        self.is_busy = False
        self._next = 0

    def numbers(self, count: int) -> int:
        """Reserve ``count`` message numbers and return the first."""
        first, self._next = self._next, self._next + count
        return first

    def send_merged(self, triples: list[Any], send: Callable[[Message], None]) -> None:
        """Merge and send partial messages, given as a flat list of (number, changed, deleted)."""
        originals, each = self.originals, iter(triples)
        for number, changed, deleted in zip(each, each, each, strict=True):
            original = originals[number]
            if deleted or "req" in changed:
                merged(original, changed, deleted)
            else:
                original.update(changed)
            send(original)

    def pack(self, fields: dict[str, Any], msgs: Sequence[Any] = ()) -> bytes:
        """Return a request as JSON, with the messages under ``msgs``."""
        if are_trees(msgs) and (_all_plain(fields) or _simple(fields, {})):
            with suppress(OverflowError, UnicodeEncodeError, TypeError, ValueError):
                beside, text = msgspec.json.encode(fields), msgspec.json.encode(msgs)
                if not msgs and _MARK_BYTES not in beside:
                    return beside
                if _MARK_BYTES not in text and (b"null" not in text or _no_float(msgs)):
                    return beside[:-1] + (b',"msgs":' if fields else b'"msgs":') + text + b"}"
        counts: dict[int, int] = {}
        value = {**fields, "msgs": msgs} if msgs else fields
        packed = value if _simple(value, counts) else self._packed(value, counts, {})
        return _json(packed)

    def pack_value(self, value: Any) -> bytes:
        counts: dict[int, int] = {}
        return _json(value if _simple(value, counts) else self._packed(value, counts, {}))

    def pack_parts(
        self, use: MessageUse, msgs: Sequence[Message], originals: Mapping[int, Message]
    ) -> bytes | None:
        """Return the used properties of messages as JSON, or None if they must be sent in full.

        Args:
            use: How the code uses the messages.
            originals: The same messages by number, which identifies their changes later.
        """
        names, narrow = use.names, False
        parts = [{key: value for key, value in msg.items() if key in names} for msg in msgs]
        if use.request and all(type(part.get("req")) is HttpRequest for part in parts):
            narrow, used_keys = True, use.request
            for part in parts:
                part["req"] = {k: v for k, v in part["req"].items() if k in used_keys}
        elif "req" in msgs[0] and "req" not in names and "req" not in use.written:
            sources = list(map(_payload_source, parts, msgs))
            if narrow := all(sources):
                parts = [part | {"req": each} for part, each in zip(parts, sources, strict=True)]
        kinds = set(map(type, itertools.chain.from_iterable(map(dict.values, parts))))
        simple = kinds <= LEAVES
        if not simple and are_held_twice(parts, msgs, narrow=narrow):
            return None
        text = b""
        if simple or are_trees(parts):
            with suppress(OverflowError, UnicodeEncodeError, TypeError, ValueError):
                text = msgspec.json.encode(parts)
                if _MARK_BYTES in text or (b"null" in text and not _no_float(parts)):
                    text = b""
        if not text:
            counts: dict[int, int] = {}
            packed = parts if _simple(parts, counts) else self._packed(parts, counts, {})
            text = _json(packed)
        self.originals.update(originals)
        return (b'"narrow":%s' if narrow else b'"parts":%s') % text

    def _packed(self, value: Any, counts: Mapping[int, int], ids: dict[int, int]) -> Any:
        if value is None or isinstance(value, (bool, str)):
            return value
        if isinstance(value, int):
            return {"$vgd": "i", "v": str(value)} if type(value) is BigInt else value
        if isinstance(value, float):
            return value if math.isfinite(value) else {"$vgd": "n", "v": number_text(value)}
        if isinstance(value, (bytes, bytearray)):
            return {"$vgd": "b", "v": b2a_base64(value, newline=False).decode("ascii")}
        if (own := native_value(value)) is not value:
            return self._packed(own, counts, ids)
        if value is UNDEFINED:
            return None
        is_plain = type(value) in (dict, list)
        if not is_plain and (special := self._packed_special(value, counts, ids)):
            return special
        # Containers are packed here, since another call per level would lower the nesting limit.
        if id(value) in ids:
            return {"$vgd": "r", "i": ids[id(value)]}
        shared = counts.get(id(value), 0) > 1
        if shared:
            ids[id(value)] = len(ids)
        if isinstance(value, ObjectValue):
            pack = partial(self._packed, counts=counts, ids=ids)
            return packed_object(value, ids.get(id(value)), pack, self.lent)
        packed: Any
        if isinstance(value, (dict, ArrayValue)):
            properties = value.properties() if isinstance(value, ArrayValue) else value
            packed = {
                str(key): {"$vgd": "u"} if item is UNDEFINED else self._packed(item, counts, ids)
                for key, item in properties.items()
            }
            if isinstance(value, ArrayValue):
                return {"$vgd": "a", "i": ids.get(id(value)), "v": packed, "n": len(value)}
        else:
            packed = [
                {"$vgd": "u"} if item is UNDEFINED else self._packed(item, counts, ids)
                for item in value
            ]
        is_wrapped = shared or (isinstance(value, dict) and "$vgd" in value)
        return {"$vgd": "o", "i": ids.get(id(value)), "v": packed} if is_wrapped else packed

    def _packed_special(
        self, value: Any, counts: Mapping[int, int], ids: dict[int, int]
    ) -> dict[str, Any] | None:
        """Pack a date, an error, a request or a handle. Return None for any other container."""
        if isinstance(value, datetime.datetime):
            return {"$vgd": "d", "v": to_milliseconds(value)}
        if isinstance(value, ErrorValue):
            held = {key: self._packed(item, counts, ids) for key, item in value.items()}
            is_own = value.lent is not None and value.lent in self.lent
            return {"$vgd": "e", "v": held, "i": value.lent.number if value.lent and is_own else 0}
        if isinstance(value, HttpRequest):
            self._requests[id(value)] = value
            items = {key: self._packed(item, counts, ids) for key, item in value.items()}
            return {"$vgd": "q", "i": id(value), "v": items}
        lent = value.lent if isinstance(value, ObjectValue) else value
        if isinstance(lent, Lent) and lent not in self.lent:
            self.met_sidecar |= self.sidecar is not None and lent in self.sidecar.lent
            if lent is value or value.is_whole:
                return {"$vgd": "x" if callable(value) else "h", "v": self._keep(value)}
        elif isinstance(value, Lent):
            return {"$vgd": "l", "i": value.number}
        if not isinstance(value, (dict, list, tuple)):
            is_table = hasattr(type(value), "itertuples")
            return {"$vgd": "h", "v": self._keep(value)} | ({"t": 1} if is_table else {})
        return None

    def _keep(self, value: Any) -> int:
        """Return a handle for an object. HTTP responses are held only until they are sent."""
        if not isinstance(value, HttpResponse):
            self._handles[id(value)] = value
            return id(value)
        number = self._numbers.get(value)
        if number is None:
            number = self._numbers[value] = next(self._counter)
            self._responses[number] = value
        return number

    def _request(self, number: int, items: dict[str, Any]) -> HttpRequest:
        """Return the request with this handle, updated with the code's changes."""
        request = self._requests.get(number)
        if request is None:
            return HttpRequest(items)
        if request != items:
            request.clear()
            request.update(items)
        return request

    def unpack(self, text: bytes) -> Any:
        try:
            value = msgspec.json.decode(text)
        except msgspec.DecodeError:  # a lone surrogate
            value = json.loads(text)
        except RecursionError:
            raise ExpressionError(
                "A value is nested too deeply. Keep it below 200 levels."
            ) from None
        return self._revived(value, {}) if _MARK_BYTES in text else value

    def _revived(self, value: Any, known: dict[int, Any]) -> Any:
        if isinstance(value, list):
            for index, item in enumerate(value):
                value[index] = self._revived(item, known)
            return value
        if not isinstance(value, dict):
            return value
        match value.get("$vgd"):
            case "b" | "d" | "i" | "n":
                return _revived_scalar(value["$vgd"], value["v"])
            case "h":
                handle = value["v"]
                return self._handles.get(handle) if handle >= 0 else self._responses.get(handle)
            case "u":
                return UNDEFINED
            case "e":
                error = ErrorValue("")
                error.update(value["v"])
                error.lent = self.borrow(Lent, value["i"]) if value.get("i") else None
                return error
            case "a":
                array = known[value.get("i", -1)] = ArrayValue()
                array.fill(value["n"], self._revived(value["v"], known))
                return array
            case "q":
                return self._request(value["i"], self._revived(value["v"], known))
            case "p":
                return _RequestPart(self._revived(value["v"], known))
            case "m":
                return merged(
                    self.originals[value["i"]], self._revived(value["v"], known), value["x"]
                )
            case "l":
                kind = FunctionValue if value["k"] == "function" else SymbolValue
                return self.borrow(kind, value["i"], value["d"])
            case "k":
                revive = partial(self._revived, known=known)
                return revived_object(value, known, revive, partial(self.borrow, Lent))
            case "r":
                return known[value["i"]]
            case "o":
                number = value.get("i", -1)
                value = known[number] = value["v"]
                if isinstance(value, list):
                    return self._revived(value, known)
        for key, item in value.items():
            value[key] = self._revived(item, known)
        return value

    def borrow(self, kind: type[Lent], number: int, text: str = "") -> Lent:
        """Return a proxy for an object that stays in the engine."""
        lent = kind(number, self.released.append, text)
        self.lent.add(lent)
        return lent

    def mark_lossy(self, scope: Scope, key: str) -> None:
        """Record that only the engine has the exact version of a context value."""
        if self.isolate is None:
            self.lossy.add(key)
        elif scope != "node":
            self.isolate.lossy.add(key)
            self.isolate.sidecar_keys.add((scope, key))


def _revived_scalar(kind: str, value: Any) -> Any:
    """Return the bytes, date, BigInt or special number that a packed value stands for."""
    if kind == "b":
        return a2b_base64(value)
    if kind == "d":
        return utc_datetime((value or 0) / 1000)
    if kind == "i":
        return BigInt(value)
    number = float(value)
    return whole(number) if number else number  # an integer would lose the sign of -0


def _payload_source(part: Message, msg: Message) -> dict[str, Any]:
    """Return the request's query or body if it is the payload, so that the rest need not cross."""
    payload, request = part.get("payload"), msg.get("req")
    if type(payload) is not dict or type(request) is not HttpRequest:
        return {}
    if any(type(value) not in LEAVES and value is not payload for value in part.values()):
        return {}
    source = {key: value for key, value in request.items() if value is payload}
    return source if source and are_trees([payload]) else {}


def flat_part(use: MessageUse, msg: Message) -> bytes | None:
    """Return the used properties of a message as JSON, or None unless all are JSON scalars."""
    part = {}
    for key in use.names:
        if key in msg:
            part[key] = value = msg[key]
            if type(value) not in LEAVES:
                return None
    try:
        text = msgspec.json.encode(part)
    except OverflowError, UnicodeEncodeError:
        return None
    return None if b"null" in text or _MARK_BYTES in text else text


def merged(
    original: Message, changed: dict[str, Any], deleted: Sequence[str] | Literal[0]
) -> Message:
    """Apply the engine's changes to a partially sent message, and return the message."""
    if type(changed.get("req")) is _RequestPart:
        request = original["req"]
        for key, value in changed.pop("req").items():
            current = request.get(key)
            if isinstance(current, dict) and isinstance(value, dict):
                current.clear()
                current.update(value)
                changed |= {name: current for name, held in changed.items() if held is value}
            else:
                request[key] = value
    original.update(changed)
    for key in deleted or ():
        original.pop(key, None)
    return original


def _all_plain(fields: dict[str, Any]) -> bool:
    """Return whether all values are strings, integers or booleans, which is the usual case."""
    return _PLAIN.issuperset(map(type, fields.values()))


def _no_float(value: Any) -> bool:
    """Return whether a value contains no floats, and therefore no NaN or infinity."""
    if isinstance(value, (list, tuple)):
        return all(map(_no_float, value))
    if isinstance(value, dict):
        return all(map(_no_float, value.values()))
    return type(value) is not float


def _json(packed: Any) -> bytes:
    try:
        return msgspec.json.encode(packed)
    except OverflowError, UnicodeEncodeError, TypeError:  # big integers, lone surrogates
        return json.dumps(packed).encode()


def _simple(value: Any, counts: dict[int, int]) -> bool:
    """Return whether a value is plain JSON, and count the occurrences of each container."""
    kind = type(value)
    if kind is str or kind is int or kind is bool or value is None:
        return True
    if kind is float:
        return math.isfinite(value)
    if not isinstance(value, (dict, list)):
        return False
    seen = counts.get(id(value), 0)
    counts[id(value)] = seen + 1
    if seen:
        return False
    items = value.values() if isinstance(value, dict) else value
    simple = kind is list or (kind is dict and all(type(k) is str and k != "$vgd" for k in value))
    for item in (*items, *value.held) if isinstance(value, ObjectValue) else items:
        simple = _simple(item, counts) and simple
    return simple


_BRIDGES: WeakValueDictionary[str, Bridge] = WeakValueDictionary()


def bridge_of(ctx: Context) -> Bridge:
    """Return the bridge to the isolate that all functions of a run share."""
    run_id = platform(ctx).run_id
    return _BRIDGES.get(run_id) or _BRIDGES.setdefault(run_id, Bridge())


# Maps, Sets, class instances and other special objects.
#
# The format is ``{"$vgd": "k", "k": kind, "h": contents, "v": properties}``. ``n`` numbers a shared
# object. Instances also have the class name ``c``, its handle ``i``, and ``w`` if the handle refers
# to the instance itself.


def packed_object(
    value: ObjectValue, shared: int | None, pack: Cross, lent: Container[Lent]
) -> dict[str, Any]:
    """Return the serialized form of a special object.

    Args:
        shared: Its number, if it occurs more than once.
        lent: This engine's proxies. A class from another engine is omitted.
    """
    out: dict[str, Any] = {"$vgd": "k", "k": value.kind}
    if shared is not None:
        out["n"] = shared
    if value.lent is not None and value.lent in lent:
        out |= {"i": value.lent.number, "w": value.is_whole}
    if value.is_array:
        return out | {"h": [pack(item) for item in value.values()]}
    if value.kind == "map":
        out["h"] = [[pack(key), pack(item)] for key, item in value.held]
    else:
        out["h"] = [pack(item) for item in value.held]
    return out | {"v": {key: pack(item) for key, item in value.items()}}


def revived_object(
    packed: dict[str, Any], known: dict[int, Any], revive: Cross, borrow: Callable[[int], Lent]
) -> ObjectValue:
    """Rebuild a special object from its serialized form.

    Args:
        packed: The serialized form.
        known: Shared objects, by number.
        revive: Rebuilds its contents.
        borrow: Returns the proxy for a handle.
    """
    lent = borrow(packed["i"]) if "i" in packed else None
    whole = bool(packed.get("w"))
    value = ObjectValue(packed["k"], name=packed.get("c", ""), lent=lent, is_whole=whole)
    if "n" in packed:
        known[packed["n"]] = value
    held = revive(packed.get("h", []))
    if value.is_array:
        value.update((str(index), item) for index, item in enumerate(held))
    else:
        value.held = held
    value.update(revive(packed.get("v", {})))
    return value


# Aliasing checks: JSON would duplicate an object that is referenced twice.


def are_held_twice(
    parts: Sequence[Any], originals: Sequence[Mapping[str, Any]], *, narrow: bool = False
) -> bool:
    """Return whether the sent and unsent properties of messages share a container.

    A narrowed request is exempt, because its changes are merged into the original objects.
    """
    inside: set[int] = set()
    for part in parts:
        for key, value in part.items():
            if type(value) not in LEAVES and not (narrow and key == "req"):
                _collect_ids(value, inside)
    if not inside:
        return False
    outside: set[int] = set()
    for part, message in zip(parts, originals, strict=True):
        for key, value in message.items():
            if type(value) not in LEAVES and key not in part:
                _collect_ids(value, outside)
    return not inside.isdisjoint(outside)


def _collect_ids(value: Any, seen: set[int]) -> None:
    """Add the ids of a container and of those in it."""
    if isinstance(value, (dict, list, tuple)) and id(value) not in seen:
        seen.add(id(value))
        items = value.values() if isinstance(value, dict) else value
        if not LEAVES.issuperset(map(type, items)):
            for item in items:
                if type(item) not in LEAVES:
                    _collect_ids(item, seen)


def are_trees(msgs: Sequence[Any]) -> bool:
    """Return whether messages contain only JSON types and no shared containers.

    Checking the batch level by level keeps the work in C: 20 ns per value instead of 100 ns.
    """
    level: list[Any] = list(msgs)
    known = 0
    seen: set[int] = set()
    while level:
        known += len(level)
        seen.update(map(id, level))
        if len(seen) != known:  # a shared container
            return False
        values = list(
            itertools.chain.from_iterable(
                item.values() if type(item) is dict else item for item in level
            )
        )
        kinds = set(map(type, values))
        if not kinds <= _TREES:
            return False
        if kinds <= LEAVES:
            return True
        level = [value for value in values if type(value) is dict or type(value) is list]
    return True
