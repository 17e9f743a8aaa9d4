"""A serializable request to read or delete context values in the process that owns them."""

import contextlib
from dataclasses import dataclass
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.model.context import ContextStore
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.toolkit.js.debug_encoding import encode


@dataclass(frozen=True, slots=True)
class ContextQuery:
    """A request to read or delete context values.

    Attributes:
        scope: ``global``, ``flow`` or ``node``.
        id: The flow or node ID.
        key: The path of one value; empty for all values.
        stores: The store names; only the first is used for a single value.
    """

    scope: str
    id: str
    key: str
    stores: list[str]
    keys_only: bool = False
    deletes: bool = False

    def answer(self, run: Run) -> dict[str, Any]:
        """Run the query, and return the response body."""
        context, store = self._context(run), self.stores[0]
        if context is None:
            return {}
        if not self.key:
            return {name: _all(context, name, keys_only=self.keys_only) for name in self.stores}
        value = UNDEFINED
        with contextlib.suppress(ExpressionError):  # the key is not a valid path
            if self.deletes:
                context.set(self.key, UNDEFINED, store)
            else:
                value = context.get(self.key, store)
        if self.keys_only:
            return {store: _keys_of(value)}
        return {**encode(value), **({} if store == run.contexts.default else {"store": store})}

    def _context(self, run: Run) -> ContextStore | None:
        if self.scope == "global":
            return run.contexts.store("global", "", "")
        if self.scope == "flow":
            return run.contexts.store("flow", "", self.id)
        plan = run.plan_of(self.id)
        return None if plan is None else run.contexts.store("node", self.id, plan.container)


def _all(context: ContextStore, store: str, *, keys_only: bool) -> dict[str, Any]:
    keys = context.keys(store)
    if keys_only:
        return {"keys": [{"key": key} for key in keys]}
    return {key: encode(context.get(key, store)) for key in keys}


def _keys_of(value: Any) -> dict[str, Any]:
    if isinstance(value, (list, tuple)):
        return {"format": f"array[{len(value)}]"}
    if isinstance(value, dict):
        return {"keys": [_key(key, item) for key, item in value.items()], "format": "object"}
    return {"keys": []}


def _key(key: str, value: Any) -> dict[str, Any]:
    if isinstance(value, (list, tuple)):
        return {"key": key, "format": f"array[{len(value)}]", "length": len(value)}
    if isinstance(value, dict) or value is None:
        return {"key": key, "format": "object"}
    return {"key": key}
