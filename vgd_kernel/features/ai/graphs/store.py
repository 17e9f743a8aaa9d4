"""Persists LangGraph's store, the memory that threads share, in the node's state."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterable
from datetime import UTC, datetime

from langgraph.checkpoint.serde.base import SerializerProtocol
from langgraph.store.base import Item, Op, PutOp, Result
from langgraph.store.memory import InMemoryStore

from vgd_kernel.model.context import Context
from vgd_kernel.model.people import LASTING

_ITEM = f"{LASTING}item:"


class StateStore(InMemoryStore):
    """A thread-safe LangGraph store; `stage` is called on the run's event loop."""

    def __init__(self, ctx: Context, serializer: SerializerProtocol) -> None:
        """Load the items that the state has."""
        super().__init__()
        self._ctx = ctx
        self._serializer = serializer
        self._lock = threading.Lock()
        self._unsaved: dict[str, list[object] | None] = {}
        for name, record in ctx.state.items():
            if name.startswith(_ITEM):
                *namespace, key = json.loads(name.removeprefix(_ITEM))
                kind, data, time = record
                self._data[tuple(namespace)][key] = Item(
                    value=serializer.loads_typed((kind, bytes(data))),
                    key=key,
                    namespace=tuple(namespace),
                    created_at=time,
                    updated_at=time,
                )

    def batch(self, ops: Iterable[Op]) -> list[Result]:
        """Carry out operations; a value that cannot be stored fails them all."""
        ops, now = list(ops), datetime.now(UTC).isoformat()
        changes: dict[str, list[object] | None] = {
            _ITEM + json.dumps([*op.namespace, op.key]): (
                None if op.value is None else [*self._serializer.dumps_typed(op.value), now]
            )
            for op in ops
            if isinstance(op, PutOp)
        }
        with self._lock:
            results = super().batch(ops)
            self._unsaved |= changes
        return results

    async def abatch(self, ops: Iterable[Op]) -> list[Result]:
        return self.batch(ops)

    def stage(self) -> list[str]:
        """Move the changes to the state, and return the keys to persist."""
        with self._lock:
            changes, self._unsaved = self._unsaved, {}
        for name, record in changes.items():
            if record is None:
                self._ctx.state.pop(name, None)
            else:
                self._ctx.state[name] = record
        return list(changes)
