"""Keeps the palette of the built-in node types on disk.

Describing them imports the nodes of every feature, which takes a kernel more than a second before
its first canvas. Like bytecode, the file is in ``__pycache__`` and is replaced when a source file
changes. For a read-only installation it is in the user's state folder.
"""

import contextlib
import hashlib
import json
import os
import sys
from collections.abc import Iterator
from functools import cache
from importlib import metadata
from pathlib import Path
from typing import Any

import pydantic_core

from vgd_kernel.model.catalog.palette import describe, palette
from vgd_kernel.model.registry import Registry, builtin_packages
from vgd_kernel.system.files import write_atomic
from vgd_kernel.system.host import started_at_s, state_home, whole_environment

_PACKAGE = Path(__file__).parents[1]


def cached_palette(registry: Registry) -> list[dict[str, Any]]:
    """Return the same as `palette`, without importing the built-in types if they are cached."""
    builtin = builtin_palette() if registry.has_plain_builtins() else None
    if builtin is None:
        return palette(registry)
    others = {name: registry.get(name) for name in registry.foreign_types}
    return builtin + [describe(c, name) for name, c in others.items() if c and not c.spec.hidden]


def builtin_palette() -> list[dict[str, Any]] | None:
    """Read the cache, or fill it. Return None if the types of this process cannot be cached."""
    fingerprint = code_fingerprint()
    if fingerprint is None:
        return None
    files = _cache_files()
    for file in files:
        with contextlib.suppress(OSError, ValueError):
            stored_for, _, text = file.read_text("utf-8").partition("\n")
            if stored_for == fingerprint:
                return list(json.loads(text))

    registry = Registry(builtin=builtin_packages())
    types = palette(registry)
    if registry.broken:  # each process must meet the error itself, to report it
        return None
    for file in files:
        with contextlib.suppress(OSError):
            file.parent.mkdir(parents=True, exist_ok=True)
            write_atomic(file, f"{fingerprint}\n{json.dumps(types)}".encode(), sync=False)
            break
    return types


def _cache_files() -> list[Path]:
    installation = hashlib.sha256(os.fsencode(f"{sys.prefix} {_PACKAGE}")).hexdigest()[:16]
    name = f"palette-{installation}.cache"
    state = state_home(whole_environment()) / "visualgriddev"
    return [_PACKAGE / "__pycache__" / name, state / name]


@cache
def code_fingerprint() -> str | None:
    """Identify the installed code; None if this process may have imported an earlier version."""
    # Installing any package modifies this folder. A native package is never in an archive.
    libraries = Path(pydantic_core.__file__).parents[1]
    try:
        stamps = [(path, os.stat(path)) for path in (str(libraries), *_sources())]  # noqa: PTH116
    except OSError:
        return None
    if max(status.st_mtime for _, status in stamps) > started_at_s():
        return None
    files = sorted((path, status.st_mtime_ns, status.st_size) for path, status in stamps)
    version = metadata.version("visualgriddev")  # a container image may give all files one time
    return hashlib.sha256(ascii((version, files)).encode()).hexdigest()


def _sources() -> Iterator[str]:
    for folder, subfolders, files in os.walk(_PACKAGE, followlinks=True):
        subfolders[:] = set(subfolders) - {"__pycache__", "node_modules"}
        yield from (f"{folder}{os.sep}{file}" for file in files if file.endswith(".py"))
