"""A `dataclasses.dataclass` that compiles each generated method when it is first used.

The standard decorator compiles up to six methods for a class, and a script imports over 200
classes, of which it creates some and compares hardly any. That was a quarter of its start. The
modules that every run loads therefore use this decorator. Its classes are ordinary dataclasses.
"""

import copy
import dataclasses
from annotationlib import Format, get_annotations
from typing import TYPE_CHECKING, Any

_METHODS = frozenset(
    {"__init__", "__repr__", "__eq__", "__hash__", "__setattr__", "__delattr__", "__getstate__"}
)
_OPTIONS = frozenset({"frozen", "slots", "eq"})
"""A class with other options, or with one of those methods, is left to the standard decorator."""


class _GeneratedMethod:
    """A placeholder that replaces itself with the method that the standard decorator generates."""

    def __init__(self, cls: Any, name: str, options: dict[str, bool]) -> None:
        self._cls, self._name, self._options = cls, name, options

    def __get__(self, instance: Any, owner: type | None = None) -> Any:
        method = vars(self._twin())[self._name]
        setattr(self._cls, self._name, method)
        return method.__get__(instance, owner)

    def _twin(self) -> type:
        """Return a standard dataclass with the same fields, and as few methods as possible."""
        cls, name = self._cls, self._name
        fields = dataclasses.fields(cls)
        namespace: dict[str, Any] = {field.name: copy.copy(field) for field in fields}
        namespace["__annotations__"] = {field.name: field.type for field in fields}
        namespace["__module__"] = cls.__module__
        namespace["__qualname__"] = cls.__qualname__  # errors for wrong arguments name it
        namespace["__doc__"] = cls.__doc__
        if hasattr(cls, "__post_init__"):
            namespace["__post_init__"] = cls.__post_init__
        options = self._options | {
            "init": name == "__init__",
            "repr": name == "__repr__",
            "eq": name in ("__eq__", "__hash__"),
        }
        return dataclasses.dataclass(type(cls.__name__, (), namespace), **options)


def _freeze(cls: Any) -> None:
    """Refuse changes as a frozen dataclass does. A twin's methods would refer to the twin."""

    def check(instance: Any, name: str, action: str) -> None:
        if type(instance) is cls or name in cls.__dataclass_fields__:
            raise dataclasses.FrozenInstanceError(f"cannot {action} field {name!r}")

    def set_attribute(instance: Any, name: str, value: Any) -> None:
        check(instance, name, "assign to")
        super(cls, instance).__setattr__(name, value)

    def delete_attribute(instance: Any, name: str) -> None:
        check(instance, name, "delete")
        super(cls, instance).__delattr__(name)

    cls.__setattr__, cls.__delattr__ = set_attribute, delete_attribute


def _dataclass(cls: Any = None, /, **options: bool) -> Any:
    if cls is None:
        return lambda cls: _dataclass(cls, **options)
    is_plain = cls.__bases__ == (object,) and _METHODS.isdisjoint(vars(cls))
    has_init_variables = "InitVar" in str(get_annotations(cls, format=Format.FORWARDREF))
    if not is_plain or has_init_variables or options.keys() - _OPTIONS:
        return dataclasses.dataclass(cls, **options)

    is_frozen, has_slots = options.get("frozen", False), options.get("slots", False)
    is_comparable = options.get("eq", True)
    cls.__doc__ = cls.__doc__ or cls.__name__  # the default is its signature, which needs __init__
    cls = dataclasses.dataclass(cls, init=False, repr=False, eq=False, slots=has_slots)
    # Subclasses and pydantic read these, so they must describe the finished class.
    parameters = cls.__dataclass_params__
    parameters.init = parameters.repr = True
    parameters.frozen, parameters.eq = is_frozen, is_comparable

    names = ["__init__", "__repr__"]
    if is_comparable:
        names.append("__eq__")
        cls.__hash__ = None
    if is_comparable and is_frozen:
        names.append("__hash__")
    if is_frozen and has_slots:
        names += ["__getstate__", "__setstate__"]
    for name in names:
        setattr(cls, name, _GeneratedMethod(cls, name, options))
    if is_frozen:
        _freeze(cls)
    return cls


if TYPE_CHECKING:  # type checkers know the standard decorator by its name
    from dataclasses import dataclass as dataclass
else:
    dataclass = _dataclass
