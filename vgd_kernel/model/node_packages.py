"""Packages of node types: a type's module is imported when the type is first asked for.

A node type is one file named after it (``http in``: ``http_in.py``), so its class is found
without importing the others. A type in a file of another name is found as well, by importing all.
What is wrong with one package hinders no other: it is left out, and `NodePackages.broken` says why.
"""

from __future__ import annotations

import importlib
import inspect
import pkgutil
import re
from collections.abc import Iterable, Iterator, Mapping
from functools import cache, cached_property
from importlib.util import find_spec
from types import ModuleType
from typing import Any

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.node import Node


class NodePackages:
    """The node types of some packages. A type's module is imported on first use.

    A type's file is named after it (``http in``: ``http_in.py``), so its class is found without
    importing the others. A type in another file is found by importing all modules. A module that
    fails to import is skipped and does not affect the others.

    Attributes:
        broken: The error of each module that has been requested and failed.
    """

    _REMEDY = "Fix or uninstall the package, or install its dependencies."

    def __init__(self, packages: Iterable[str]) -> None:
        """``packages`` are the package names, in palette order. Nothing is imported yet."""
        self.broken: dict[str, str] = {}
        self._packages = tuple(packages)
        self._by_file: dict[str, type[Node] | None] = {}

    def get(self, type: str) -> type[Node] | None:
        """Return the class of a type, None when no package defines it."""
        return self.in_own_file(type) or self.classes.get(type)

    def in_own_file(self, type: str) -> type[Node] | None:
        """Return the class of a type if its file is named after it; nothing else is imported."""
        try:
            return self._by_file[type]
        except KeyError:
            cls = self._by_file[type] = self._by_type(self._named_after(type)).get(type)
            return cls

    def has_failed(self, type: str) -> bool:
        """Tell whether a module that defines a node and is named after a type failed to import."""
        return bool(self.broken and self.failure(type))

    def failure(self, type: str) -> str:
        """Return why the module that is named after a type failed to import; empty if none did."""
        names = (name for name in self._named_after(type) if name in self.broken)
        return next((self.broken[name] for name in names if _defines_node(name)), "")

    def _named_after(self, type: str) -> Iterator[str]:
        file = re.sub(r"\W", "_", type)
        yield from (name for name in self._modules if name.rpartition(".")[2] == file)

    @cached_property
    def classes(self) -> Mapping[str, type[Node]]:
        """The classes by type name, ordered by package and then by module name."""
        return self._by_type(self._modules)

    @cached_property
    def _modules(self) -> tuple[str, ...]:
        names: list[str] = []
        for package in self._packages:
            names += (package, *sorted(self._below(package)))
        return tuple(name for name in names if not name.endswith(".__main__"))

    def _below(self, package: str) -> Iterator[str]:
        """Yield the modules of a package, unless it sets ``HAS_NODES = False``."""
        module = self._import(package)
        path = getattr(module, "__path__", ()) if getattr(module, "HAS_NODES", True) else ()
        for each in pkgutil.iter_modules(path, f"{package}."):
            yield each.name
            if each.ispkg:
                yield from self._below(each.name)

    def _by_type(self, modules: Iterable[str]) -> dict[str, type[Node]]:
        classes: dict[str, type[Node]] = {}
        for name in modules:
            module = self._import(name)
            for cls in node_classes(module) if module is not None else ():
                if classes.setdefault(cls.spec.type, cls) is not cls:
                    self.broken[name] = str(defined_twice(classes[cls.spec.type], cls))
        return classes

    def _import(self, name: str) -> ModuleType | None:
        try:
            return importlib.import_module(name)
        except (Exception, SystemExit) as error:  # noqa: BLE001 - the boundary of a package
            self.broken[name] = (
                f'Could not import the node types of "{name}": {type(error).__name__}: {error}. '
                + self._REMEDY
            )
            return None


@cache
def _defines_node(module: str) -> bool:
    """Tell from its source whether a module defines a node type; it may be a mere helper."""
    try:
        loader: Any = getattr(find_spec(module), "loader", None)
        return re.search(r"\b(?:function_node|NodeSpec)\b", loader.get_source(module)) is not None
    except (AttributeError, ImportError, TypeError):  # it has no source
        return True


def node_classes(module: ModuleType) -> Iterator[type[Node]]:
    """Yield the node classes that a module defines."""
    for _, cls in inspect.getmembers(module, inspect.isclass):
        if issubclass(cls, Node) and cls.__module__ == module.__name__ and "spec" in vars(cls):
            yield cls


def defined_twice(known: type[Node], other: type[Node]) -> PlatformError:
    """Return the error for two classes with the same type name."""
    return PlatformError(
        f'Node type "{known.spec.type}" is defined by both {known.__module__} and '
        f"{other.__module__}. Rename or uninstall one of them."
    )
