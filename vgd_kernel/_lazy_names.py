"""Lets a package export names without importing them, so that its small modules load quickly."""

import importlib.util
import sys
from types import ModuleType
from typing import Any


def export_lazily(package: str, names: dict[str, str]) -> None:
    """Import each name when it is first used; ``names`` lists those of each module in a package."""
    modules = {name: module for module, words in names.items() for name in words.split()}
    namespace = vars(sys.modules[package])

    def look_up(name: str) -> Any:
        if name not in modules:
            if name.isidentifier() and importlib.util.find_spec(f"{package}.{name}"):
                return importlib.import_module(f"{package}.{name}")  # as after eager imports
            raise AttributeError(f"module {package!r} has no attribute {name!r}")
        namespace[name] = getattr(importlib.import_module(f"{package}.{modules[name]}"), name)
        return namespace[name]

    class Package(ModuleType):
        def __setattr__(self, name: str, value: object) -> None:
            # importing a module would replace the exported function of the same name
            if not (name in modules and isinstance(value, ModuleType)):
                super().__setattr__(name, value)

        def __reduce__(self) -> tuple[Any, ...]:
            return importlib.import_module, (package,)  # cloudpickle knows only plain modules

    sys.modules[package].__class__ = Package
    namespace.update(__getattr__=look_up, __dir__=lambda: sorted({*namespace, *modules}))
