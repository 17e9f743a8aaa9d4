"""Gives a public class the methods that features add to it, without importing them yet.

A feature writes its methods in a subclass of the public class's base, which lets type checkers
follow ``self``. The public class does not inherit from that subclass, so these methods cannot use
``super()``; they call ``BaseFlow.save(self)`` instead.
"""

import importlib
from collections.abc import Callable
from typing import Any, TypeVar

from vgd_kernel.feature import part_names, subclasses_in
from vgd_kernel.feature_method_index import METHODS

ClassT = TypeVar("ClassT", bound=type)

PARTS: dict[str, type] = {}
"""The base class that each part extends; ``make fix`` writes the index and the stubs from it."""


def with_feature_methods(base: type, part: str) -> Callable[[ClassT], ClassT]:
    """Return a class decorator that adds the methods in one part of all features.

    A feature's method overrides those of ``base`` and of the features that it requires, but not one
    that the decorated class defines.
    """
    PARTS[part] = base

    def add_methods(cls: ClassT) -> ClassT:
        own = set(vars(cls))
        for module in part_names(part):
            # a new feature works before `make fix` has put it in the index
            names = METHODS[module].split() if module in METHODS else methods_in(module, base)
            for name in names:
                if name not in own:
                    setattr(cls, name, _LazyMethod(cls, name, module, base))
        return cls

    return add_methods


def methods_in(module: str, base: type) -> dict[str, Any]:
    """Import a module, and return the attributes that its subclasses of ``base`` define."""
    return {
        name: value
        for subclass in subclasses_in(importlib.import_module(module), base)
        for name, value in vars(subclass).items()
        if not name.startswith(("__", "_abc_"))
    }


class _LazyMethod:
    """A class attribute that replaces itself with a feature's attribute when it is first read."""

    def __init__(self, cls: type, name: str, module: str, base: type) -> None:
        self._cls = cls
        self._name = name
        self._module = module
        self._base = base

    def _load(self) -> Any:
        attribute = methods_in(self._module, self._base)[self._name]
        if vars(self._cls).get(self._name) is self:  # unless a user has patched the class since
            setattr(self._cls, self._name, attribute)
        return attribute

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        attribute = self._load()
        if hasattr(attribute, "__get__"):
            return attribute.__get__(instance, owner)
        return attribute

    @property
    def __func__(self) -> Any:
        """The function, as for a class method, for tools that read the class's dictionary."""
        attribute = self._load()
        return getattr(attribute, "__func__", attribute)
