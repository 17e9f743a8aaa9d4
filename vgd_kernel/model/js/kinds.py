"""Values of JavaScript that JSON has no form for, as they stand in messages between function nodes.

A function node may send a Map, a BigInt or a function. Other nodes see of them what they see in
Node-RED: a Map is an object without properties, a typed array one with its indices as keys.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NoReturn
from weakref import finalize

from vgd_kernel.model.errors import ThrownError
from vgd_kernel.model.message import UNDEFINED, clone_value


class BigInt(int):
    """A whole number of any size; JSON refuses it."""

    __slots__ = ()

    def __deepcopy__(self, memo: dict[int, Any]) -> BigInt:
        """Return it, for it does not change."""
        return self


class Lent:
    """Something that stays in its isolate: a class, a promise, a function, a symbol.

    Attributes:
        number: What the isolate knows it by.
        text: What ``String(value)`` gives.
    """

    __slots__ = ("__weakref__", "number", "text")

    def __init__(self, number: int, let_go: Callable[[int], object], text: str = "") -> None:
        """Hold a number; it is let go of when nothing holds this object any more."""
        self.number = number
        self.text = text
        finalize(self, let_go, number).atexit = False

    def __str__(self) -> str:
        """Return the text."""
        return self.text

    def __deepcopy__(self, memo: dict[int, Any]) -> Lent:
        """Return it: Node-RED shares what cannot be copied."""
        return self


class SymbolValue(Lent):
    """A symbol."""

    __slots__ = ()


class FunctionValue(Lent):
    """A function."""

    __slots__ = ()

    def __call__(self, *_given: Any) -> NoReturn:
        """Refuse: it runs in function nodes alone.

        Raises:
            ThrownError: Always.
        """
        raise ThrownError(
            "A JavaScript function in a message can only be called from a function node. Call it "
            "there and send its return value",
            kind="TypeError",
        )


class ObjectValue(dict[str, Any]):
    """An object that is more than its properties, which stand in the dict.

    Attributes:
        kind: ``map``, ``set``, ``regexp``, ``instance`` (of a class) or a typed array's name.
        held: Of a map its pairs, of a set its items, of a regular expression source and flags.
        name: Of the class of an instance.
        lent: The class of an instance, or the object itself where it cannot be copied.
        is_whole: Whether it is the object itself.
    """

    def __init__(
        self, kind: str, *, name: str = "", lent: Lent | None = None, is_whole: bool = False
    ) -> None:
        """Start without content."""
        super().__init__()
        self.kind = kind
        self.held: list[Any] = []
        self.name = name
        self.lent = lent
        self.is_whole = is_whole

    @classmethod
    def array(cls, kind: str, items: list[Any]) -> ObjectValue:
        """Return a typed array."""
        made = cls(kind)
        made.update((str(index), item) for index, item in enumerate(items))
        return made

    @property
    def is_array(self) -> bool:
        """Tell whether it is a typed array."""
        return self.kind.endswith("Array")

    def __deepcopy__(self, memo: dict[int, Any]) -> ObjectValue:
        """Return a copy that shares what stays in the isolate."""
        made = ObjectValue(self.kind, name=self.name, lent=self.lent, is_whole=self.is_whole)
        memo[id(self)] = made
        made.held = clone_value(self.held, memo)
        made.update((key, clone_value(item, memo)) for key, item in self.items())
        return made

    def inherited(self, name: str) -> Any:
        """Return the size of a Map or Set, or the length of a typed array; otherwise UNDEFINED."""
        if name == "size" and self.kind in ("map", "set"):
            return len(self.held)
        return len(self) if name == "length" and self.is_array else UNDEFINED

    def text(self) -> str | None:
        """Return what ``String(value)`` gives; None when it is that of any object."""
        if self.kind == "regexp":
            return f"/{self.held[0]}/{self.held[1]}"
        return {"map": "[object Map]", "set": "[object Set]"}.get(self.kind)
