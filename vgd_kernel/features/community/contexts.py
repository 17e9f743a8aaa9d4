"""The contexts of a run for code in Node.js; the other end is ``scripts/contexts.js``."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from vgd_kernel.model.context import ContextStore


def context_handlers(find: Callable[[Any], ContextStore]) -> dict[str, Callable[..., Any]]:
    """Return the handlers that answer for contexts.

    Args:
        find: Returns the store of a scope, as the script names it.
    """
    return {
        "context.get": lambda scope, store, path: find(scope).get(path, store),
        "context.set": lambda scope, store, path, value: find(scope).set(path, value, store),
        "context.keys": lambda scope, store: find(scope).keys(store),
    }


__all__ = ("context_handlers",)
