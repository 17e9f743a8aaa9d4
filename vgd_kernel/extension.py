"""How features add methods to core classes, without the core naming any feature.

A feature subclasses the core class in a module with an agreed name, and `extended` joins these
subclasses. Type checkers cannot follow that, so ``assembled.pyi`` spells the result out.
"""

from __future__ import annotations

import importlib
import inspect
from functools import cache
from pathlib import Path
from types import ModuleType

ORDER = "monitoring tables sql documents ai agents serving community libp2p mesh edge deployments jobs healing servers nodered backup audit hub kubernetes".split()


@cache
def feature_modules(name: str) -> tuple[ModuleType, ...]:
    """Temp."""
    root = Path(__file__).parent / "features"
    return tuple(
        importlib.import_module(f"vgd_kernel.features.{f}.{name}")
        for f in ORDER
        if (root / f / (name.replace(".", "/") + ".py")).exists()
    )


@cache
def extended(base: type, module_name: str) -> type:
    """Return a class that inherits from every subclass of ``base`` that features define.

    A feature comes before those that it requires in the method resolution order, so it may
    override their methods, or inherit from their subclasses.

    Args:
        base: The core class.
        module_name: The module of a feature that has its subclasses, such as ``"client"``.
    """
    subclasses = [
        value
        for module in feature_modules(module_name)
        for value in vars(module).values()
        if inspect.isclass(value) and value.__module__ == module.__name__ and base in value.__mro__
    ]
    name = "Extended" + base.__name__.removeprefix("Base")
    return type(name, (*reversed(subclasses), base), {"__module__": __name__})


__all__ = ("extended",)
