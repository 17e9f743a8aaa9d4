"""Keeps the module paths of earlier versions importable.

Programs, configuration files and stored pickles name such paths. ``moved_modules.txt`` maps them to
today's; it is read only when an import below `vgd_kernel` would otherwise fail.
"""

from __future__ import annotations

import importlib
import importlib.util
import sys
from collections.abc import Sequence
from functools import cache
from importlib.machinery import ModuleSpec
from types import CodeType, ModuleType
from typing import Any

_ROOT = "vgd_kernel."


@cache
def moved() -> dict[str, tuple[str, ...]]:
    """Return each old module with the modules that define its names now."""
    from importlib.resources import files

    lines = files("vgd_kernel").joinpath("moved_modules.txt").read_text("utf-8").splitlines()
    rows = (line.split() for line in lines if line and not line.startswith("#"))
    return {_ROOT + old: tuple(_ROOT + name for name in new) for old, *new in rows}


class MovedModules:
    """Finds and loads an old path; the last entry of ``sys.meta_path``."""

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Return the specification of an old path, None for any other name."""
        if not name.startswith(_ROOT) or name not in moved():
            return None
        is_package = any(old.startswith(f"{name}.") for old in moved())
        return ModuleSpec(name, self, is_package=is_package)  # type: ignore[arg-type]

    def create_module(self, spec: ModuleSpec) -> None:
        """Leave the creation of the module to Python."""

    def exec_module(self, module: ModuleType) -> None:
        """Make the old path the new module itself, or a view of the modules that have its names.

        A package is always a view. With the new package's ``__path__``, Python would load the
        modules in it a second time, under their old names.
        """
        homes = moved()[module.__name__]
        if len(homes) == 1 and not hasattr(module, "__path__"):
            sys.modules[module.__name__] = importlib.import_module(homes[0])
            return

        def look_up(name: str) -> Any:
            if not name.startswith("__") and f"{module.__name__}.{name}" not in moved():
                for home in map(importlib.import_module, homes):
                    if hasattr(home, name):
                        return getattr(home, name)
            raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

        vars(module)["__getattr__"] = look_up

    def get_code(self, name: str) -> CodeType | None:
        """Return the code that ``python -m`` runs for an old path."""
        home = moved()[name][0]
        spec: Any = importlib.util.find_spec(home)
        code: CodeType | None = spec.loader.get_code(home)
        return code


__all__ = ("MovedModules", "moved")
