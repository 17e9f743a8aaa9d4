"""Compares the standard library and the dependencies of a process with an earlier snapshot.

This module is imported into fresh interpreters and kernels, before `vgd_kernel` is.
"""

from __future__ import annotations

import gc
import importlib
import logging
import os
import signal
import sys
import warnings
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any

PRELOADED = ("ast", "asyncio", "sqlite3", "ssl", "subprocess", "apsw", "typing_extensions")
"""They may be patched; `typing_extensions` itself patches `typing` when it is imported."""
DEPENDENCIES = {"apsw", "ipykernel"}
STREAMS = ("stdin", "stdout", "stderr")


def snapshot() -> dict[str, Any]:
    """Return the functions and methods of the loaded modules, and the process's settings."""
    for name in PRELOADED:
        importlib.import_module(name)
    state: dict[str, Any] = {}
    for name, module in tuple(sys.modules.items()):
        if name.partition(".")[0] in sys.stdlib_module_names | DEPENDENCIES and module:
            for key, value in tuple(vars(module).items()):
                if callable(value):
                    state[f"{name}.{key}"] = value
                for member, method in vars(value).items() if isinstance(value, type) else ():
                    if callable(method):
                        state[f"{name}.{key}.{member}"] = method
    grammar = sys.modules.get("rfc3987_syntax", sys)
    return state | {
        "finders": [f for f in sys.meta_path if "vgd_kernel" in repr(f) and "Moved" not in repr(f)],
        "paths": (list(sys.path), list(sys.path_hooks), Path.cwd()),
        "environment": dict(os.environ),
        "streams": [getattr(sys, name) for name in STREAMS],
        "signals": [signal.getsignal(number) for number in signal.valid_signals()],
        "collector": (gc.isenabled(), gc.get_threshold(), gc.get_freeze_count()),
        "limits": (sys.getswitchinterval(), sys.getrecursionlimit()),
        "logging": (logging.root.level, list(logging.root.handlers)),
        "warnings": list(warnings.filters),
        "sqlite": sys.modules["apsw"].vfs_names(),
        "grammar": type(grammar) is ModuleType,
        "flow modules": "helpers" in sys.modules,
    }


def changes(before: dict[str, Any]) -> list[str]:
    """Return the names of the entries that differ from a snapshot."""
    now = snapshot()
    return sorted(name for name, value in before.items() if now.get(name) != value)


def standard_library_patches(before: dict[str, Any]) -> list[str]:
    """Return the functions, classes and methods of the standard library that were replaced.

    A module that was loaded after the snapshot is searched for functions of VisualGridDev.
    """
    patched = []
    for name, value in snapshot().items():
        package, dot, _ = name.partition(".")
        if not dot or package not in sys.stdlib_module_names:
            continue
        if name in before:
            is_patched = value != before[name]
        else:
            is_patched = type(value) is FunctionType and "vgd_kernel" in value.__code__.co_filename
        if is_patched:
            patched.append(name)
    return patched
