"""Helpers that generated pandas code calls where plain pandas would alter the data.

An exported script contains the source of those that it uses, so it treats new data as the flow
does. Of this project, they may therefore import only each other.
"""

from collections.abc import Callable, Iterable
from functools import cache, lru_cache
from importlib import import_module
from types import ModuleType
from typing import Any

_MODULES = (
    "arithmetic",
    "arrow_columns",
    "checks",
    "common_types",
    "decimals",
    "gaps",
    "joins",
    "noise",
    "notation",
    "ordering",
    "refusals",
    "strings",
    "summaries",
    "times",
    "unreadable",
    "windows",
)
_FORMULA_MODULES = (
    "casts",
    "cells",
    "date_formats",
    "date_functions",
    "lists",
    "recoding",
    "renaming",
    "text_functions",
    "text_patterns",
)
"""Only some formula functions need these, so they are imported on first use."""


class _Helpers(dict[str, Callable[..., Any]]):
    """The helpers by name."""

    def load(self, modules: Iterable[str]) -> None:
        for module in _modules(modules):
            self.update({name: getattr(module, name) for name in module.__all__})

    def __missing__(self, name: str) -> Callable[..., Any]:
        self.load(_FORMULA_MODULES)
        if name not in self:
            raise KeyError(name)
        return self[name]


@cache
def functions() -> dict[str, Callable[..., Any]]:
    """Return the helpers by name. The first call imports pandas."""
    helpers = _Helpers()
    helpers.load(_MODULES)
    return helpers


@lru_cache(maxsize=512)
def definitions(code: str) -> tuple[str, ...]:
    """Return the imports and function definitions that a script with this code needs."""
    from vgd_kernel.features.tables.steps import helper_source  # too slow for the query process

    return tuple(helper_source.definitions([code], *_modules()))


def names() -> set[str]:
    """Return every name that the helpers may define in a script."""
    return {name for module in _modules() for name in vars(module)}


def _modules(names: Iterable[str] = (*_MODULES, *_FORMULA_MODULES)) -> list[ModuleType]:
    return [import_module(f"{__name__}.{name}") for name in names]
