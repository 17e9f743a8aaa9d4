"""The ``context.*`` questions, which list, read, set and delete a run's context values."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.engine.debugging.buffers import ValueCache
from vgd_kernel.engine.state.contexts import GLOBAL
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.model.values.preview import preview
from vgd_kernel.model.values.serialize import from_jsonable
from vgd_kernel.services.inspection.questions import Ask, ReadOnly

MAX_KEYS = 500
"""The maximum number of keys listed per scope."""


def context_questions(run: Callable[[], Run], values: ValueCache) -> Mapping[str, Ask]:
    """Return the questions about contexts; ``run`` raises `FlowError` if nothing is running."""

    def listed() -> dict[str, Any]:
        """Return the stores and, of each, the scopes with values: id and number of keys.

        A scope is ``global``, the id of a tab or subflow instance, or ``NODE:TAB``.
        """
        contexts = run().contexts
        stores = []
        for name, store in contexts.stores.items():
            sizes = {scope: len(entries) for scope, entries in store.last_known.items() if entries}
            sizes.setdefault(GLOBAL, len(contexts.read(GLOBAL, name)))
            stores.append({"name": name, "scopes": sizes})
        return {"stores": stores, "default": contexts.default}

    def read(scope: str, store: str) -> dict[str, Any]:
        """Return the values of a scope by key, large ones in part."""
        entries = dict(run().contexts.read(scope, store))
        shown = {str(key): preview(entries[key], most=100) for key in list(entries)[:MAX_KEYS]}
        return {"values": shown, "size": len(entries), "ref": values.keep(entries)}

    def write(scope: str, store: str, path: str, value: Any) -> dict[str, Any]:
        """Set one value, given as JSON, and return the scope."""
        run().contexts.write(scope, path, from_jsonable(value), store)
        return read(scope, store)

    def delete(scope: str, store: str, path: str) -> dict[str, Any]:
        """Delete one value and return the scope."""
        run().contexts.delete(scope, path, store)
        return read(scope, store)

    def clear(keys: list[str]) -> list[str]:
        """Delete these keys, or else all, from every scope and store; return the deleted ones."""
        deleted = set()
        for store in run().contexts.stores.values():
            for scope in tuple(store.last_known):
                for key in [key for key in store.keys(scope) if key in keys or not keys]:
                    store.claim(scope, key)
                    store.put(scope, key, UNDEFINED)
                    deleted.add(str(key))
        return sorted(deleted)

    return {
        "context.clear": clear,
        "context.list": ReadOnly(listed),
        "context.read": ReadOnly(read),
        "context.set": write,
        "context.delete": delete,
    }
