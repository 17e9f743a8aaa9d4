"""Python representations of JavaScript values that have no JSON form, for use in messages.

A function node may send a Map, a BigInt, an Error or a function. Other nodes see them as in
Node-RED: a Map is an object without properties, and a typed array has its indices as keys.
"""

import json
from collections.abc import Callable, Iterable, Sequence
from typing import Any, ClassVar, NoReturn
from weakref import finalize

from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.message import UNDEFINED, clone_value

_TAGGED = ("ArrayBuffer", "DataView", "Promise", "SharedArrayBuffer", "WeakMap", "WeakSet")


class BigInt(int):
    """An integer of any size, which ``JSON.stringify`` rejects."""

    __slots__ = ()

    def __deepcopy__(self, memo: dict[int, Any]) -> BigInt:
        return self


class Lent:
    """A handle to a value that stays in its isolate: a class, promise, function or symbol.

    Attributes:
        number: Its ID in the isolate.
        text: The result of ``String(value)``.
    """

    __slots__ = ("__weakref__", "number", "text")

    def __init__(self, number: int, let_go: Callable[[int], object], text: str = "") -> None:
        """``let_go`` is called with the number when this object is garbage collected."""
        self.number = number
        self.text = text
        finalize(self, let_go, number).atexit = False

    def __str__(self) -> str:
        return self.text

    def __deepcopy__(self, memo: dict[int, Any]) -> Lent:
        """Return the same object, because Node-RED shares what cannot be copied."""
        return self


class SymbolValue(Lent):
    """A symbol."""

    __slots__ = ()


class FunctionValue(Lent):
    """A function."""

    __slots__ = ()

    def __call__(self, *_given: Any) -> NoReturn:
        """Raise a `ThrownError`, because only function nodes can call it."""
        raise ThrownError(
            "A JavaScript function in a message can only be called from a function node. Call it "
            "there and send its return value",
            kind="TypeError",
        )


class ObjectValue(dict[str, Any]):
    """An object with internal state besides its properties, which are the dict's items.

    Attributes:
        kind: ``map``, ``set``, ``regexp``, ``date`` (that Python lacks), ``instance`` (of a
            class) or a typed array's name.
        held: The pairs of a map, the items of a set, the source and flags of a regexp, or the
            time, text and JSON of a date.
        name: The class name of an instance.
        lent: The class of an instance, or the object itself if it cannot be copied.
        is_whole: Whether ``lent`` is the object itself.
        own_text: The result of an instance's ``toString``, until a property is set here.
        own_json: Likewise its JSON text, if it has a ``toJSON`` method.
        getters: The names of the getters of an instance's class.
        is_clone: It must not become the original object again.
    """

    is_clone = False
    subclass: Lent | None = None
    own_text: str | None = None
    own_json: str | None = None
    getters: Sequence[str] = ()

    def __init__(
        self, kind: str, *, name: str = "", lent: Lent | None = None, is_whole: bool = False
    ) -> None:
        super().__init__()
        self.kind = kind
        self.held: list[Any] = []
        self.name = name
        self.lent = lent
        self.is_whole = is_whole

    @classmethod
    def array(cls, kind: str, items: list[Any]) -> ObjectValue:
        """Return a typed array."""
        result = cls(kind)
        result.update((str(index), item) for index, item in enumerate(items))
        return result

    @property
    def is_array(self) -> bool:
        return self.kind.endswith("Array")

    def __repr__(self) -> str:
        if self.kind in ("map", "set"):
            return f"{self.kind.title()}({self.for_display()!r})"
        return str(self.text()) if self.kind in ("date", "regexp") else super().__repr__()

    def __setitem__(self, key: str, value: Any) -> None:
        self.own_text = self.own_json = None
        super().__setitem__(key, value)

    def __deepcopy__(self, memo: dict[int, Any]) -> ObjectValue:
        """Return a copy that shares what stays in the isolate."""
        result = ObjectValue(self.kind, name=self.name, lent=self.lent, is_whole=self.is_whole)
        memo[id(self)] = result
        result.own_text, result.own_json, result.is_clone = self.own_text, self.own_json, True
        result.subclass, result.getters = self.subclass, self.getters
        result.held = clone_value(self.held, memo)
        result.update((key, clone_value(item, memo)) for key, item in self.items())
        return result

    def inherited(self, name: str) -> Any:
        """Return the size of a Map or Set, or the length of a typed array; otherwise UNDEFINED.

        Raises:
            ThrownError: It is a getter, which cannot run on a copy.
        """
        if name in self.getters:
            raise ThrownError(
                f'"{name}" is a getter of {self.name or "an object"}, which this node cannot call. '
                "In the function node, copy its value to a property of the message",
                kind="TypeError",
            )
        if name == "size" and self.kind in ("map", "set"):
            return len(self.held)
        return len(self) if name == "length" and self.is_array else UNDEFINED

    def text(self) -> str | None:
        """Return ``String(value)``, or None if that is ``[object Object]``."""
        if self.kind == "regexp":
            return f"/{self.held[0]}/{self.held[1]}"
        if self.kind == "date":
            return str(self.held[1])
        if self.is_whole and self.name in _TAGGED:
            return f"[object {self.name}]"
        return {"map": "[object Map]", "set": "[object Set]"}.get(self.kind, self.own_text)

    def for_json(self) -> Any:
        """Return the result of ``toJSON``, or the object itself if it has no such method."""
        if self.kind == "date":
            return self.held[2]
        return self if self.own_json is None else json.loads(self.own_json)

    def for_display(self) -> Any:
        """Like `for_json`, but with the contents of a Map, a Set or a regular expression."""
        if self.kind == "map" and all(isinstance(key, str) for key, _ in self.held):
            return dict(self.held)
        if self.kind in ("map", "set"):
            return self.held
        is_invalid_date = self.kind == "date" and self.held[2] is None
        return self.text() if self.kind == "regexp" or is_invalid_date else self.for_json()


_EXACT = 0
"""A key in a copy's memo that is no object's ID."""


def exact_copy(value: Any) -> Any:
    """Return a deep copy that, unlike a message's clone, keeps holes and named keys of arrays."""
    return clone_value(value, {_EXACT: True})


class ArrayValue(list[Any]):
    """An array with holes, whose items are UNDEFINED, or with named keys, as ``match`` returns.

    Attributes:
        named: The properties other than items.
    """

    subclass: Lent | None = None

    def __init__(self, items: Iterable[Any] = ()) -> None:
        super().__init__(items)
        self.named: dict[str, Any] = {}
        self._holes: set[int] = set()

    def fill(self, length: int, properties: dict[str, Any]) -> None:
        """Take the content from JavaScript's length and own properties."""
        self.named = dict(properties)
        self._holes = {index for index in range(length) if str(index) not in properties}
        self[:] = [self.named.pop(str(index), UNDEFINED) for index in range(length)]

    def properties(self) -> dict[str, Any]:
        """Return its own properties in JavaScript."""
        items = enumerate(self)
        own = {
            str(at): item for at, item in items if item is not UNDEFINED or at not in self._holes
        }
        return own | self.named

    def __deepcopy__(self, memo: dict[int, Any]) -> ArrayValue:
        """Copy the items and a match's position, as Node-RED does; see `exact_copy`."""
        result = memo[id(self)] = ArrayValue()
        result.subclass = self.subclass
        if _EXACT in memo:
            result.fill(len(self), {k: clone_value(v, memo) for k, v in self.properties().items()})
            return result
        result.extend(clone_value(item, memo) for item in self)
        result.named = {key: self.named[key] for key in ("index", "input") if key in self.named}
        return result


class ErrorValue(dict[str, Any]):
    """A JavaScript Error in a message: a dict with ``name``, ``message`` and maybe ``code``.

    It is read, cloned and sent like any other object. Only the debug node and recorded test cases
    treat it differently. It may have more properties, such as ``errno``. A cause that is not
    enumerable is under ``[cause]``.

    Attributes:
        lent: The error itself, which a function gets back unless its properties were changed.
        stack: Its stack trace, if it came from Node.js.
    """

    lent: Lent | None = None
    stack: str | None = None
    subclass: Lent | None = None
    _HIDDEN: ClassVar[frozenset[str]] = frozenset({"name", "message", "[cause]"})

    def __init__(
        self, message: str, /, *, code: str = "", name: str = "Error", **more: Any
    ) -> None:
        super().__init__(name=name, message=message, **({"code": code} if code else {}), **more)

    def text(self) -> str:
        """Return ``String(error)``."""
        return ": ".join(filter(None, (self["name"], self["message"])))

    def summary(self) -> dict[str, Any]:
        """Return the properties to display: name, message and code."""
        return {key: self[key] for key in ("name", "message", "code") if key in self}

    def listed(self) -> dict[str, Any]:
        """Return the enumerable properties, which JavaScript writes as JSON."""
        return {key: value for key, value in self.items() if key not in self._HIDDEN}

    def __deepcopy__(self, memo: dict[int, Any]) -> ErrorValue:
        """Return a copy that shares its properties, as Node-RED shares errors."""
        copied = ErrorValue("")
        copied.update(self)
        copied.lent, copied.stack, copied.subclass = self.lent, self.stack, self.subclass
        return copied


def subclass_of(value: Any) -> Lent | None:
    """Return the class of a value that extends a built-in type; its text is the class name."""
    return value.subclass if isinstance(value, (ArrayValue, ErrorValue, ObjectValue)) else None


def overwrite(copy: Any, current: Any) -> Any:
    """Update a dict or list copy in place and return it; for other types, return ``current``."""
    if type(copy) is not type(current) or not isinstance(copy, (dict, list)):
        return current
    copy.clear()
    (copy.update if isinstance(copy, dict) else copy.extend)(current)
    getattr(copy, "__dict__", {}).update(getattr(current, "__dict__", {}))
    return copy
