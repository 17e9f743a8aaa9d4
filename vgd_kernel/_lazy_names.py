"""Lets a package export names without importing them, so that its small modules load quickly."""

from __future__ import annotations

import importlib
import sys
from typing import Any


def export_lazily(package: str, **modules: str) -> None:
    """Import each name from its module, given relative to the package, when it is first used."""
    namespace = vars(sys.modules[package])

    def look_up(name: str) -> Any:
        if name not in modules:
            raise AttributeError(f"module {package!r} has no attribute {name!r}")
        namespace[name] = getattr(importlib.import_module(f"{package}.{modules[name]}"), name)
        return namespace[name]

    namespace.update(__getattr__=look_up, __dir__=lambda: sorted({*namespace, *modules}))
