"""Inspection queries for a graph's threads, their checkpoints and their states."""

import datetime
from typing import Any

from vgd_kernel.features.ai.graphs.threads import ThreadRunner, config_of
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.values.serialize import to_jsonable

MAX_LISTED = 200
"""The default limit of threads or checkpoints in one response."""


class ThreadHistory:
    """Returns the thread history of one node as JSON data."""

    def __init__(self, threads: ThreadRunner) -> None:
        self._records = threads.records
        self._loader = threads.loader

    def has(self, thread: str) -> bool:
        return self._records.get(str(thread)) is not None

    def threads(self, limit: int = MAX_LISTED) -> list[dict[str, Any]]:
        """Return threads: those that are not done first, then the newest."""
        newest = self._records.all()[::-1]
        newest.sort(key=lambda thread: thread.status == "done")
        return [
            {
                "thread": thread.id,
                "status": thread.status,
                "error": thread.record.get("error", ""),
                "failed_node": thread.record.get("node", ""),
                "updated_s": thread.record["updated_s"],
            }
            for thread in newest[:limit]
        ]

    async def checkpoints(self, thread: str, limit: int = MAX_LISTED) -> list[dict[str, Any]]:
        """Return the newest checkpoints of a thread, oldest first.

        Each has its ``checkpoint`` id, ``step`` number, ``time_s``, the nodes that come ``next``,
        ``asks`` where one of them waits for a person, and ``is_current``: it leads to the newest.
        """
        chosen = self._records.find(thread)
        program = await self._loader.program(chosen)
        rows: list[dict[str, Any]] = []
        current = None
        async for state in program.graph.aget_state_history(config_of(chosen), limit=limit):
            id = state.config["configurable"]["checkpoint_id"]
            is_current = not rows or id == current
            if is_current:
                parent = state.parent_config
                current = parent and parent["configurable"]["checkpoint_id"]
            rows.append(
                {
                    "checkpoint": id,
                    "step": (state.metadata or {}).get("step", 0),
                    "time_s": datetime.datetime.fromisoformat(state.created_at or "").timestamp(),
                    "next": [program.node_of(task.name) for task in state.tasks],
                    "asks": any(task.interrupts for task in state.tasks),
                    "is_current": is_current,
                }
            )
        return [row for row in reversed(rows) if row["next"] != ["__start__"]]

    async def state(self, thread: str, checkpoint: str = "") -> Any:
        """Return the state of a thread at a checkpoint, or at its newest one.

        Raises:
            FlowError: There is no such thread or checkpoint.
        """
        chosen = self._records.find(thread)
        program = await self._loader.program(chosen)
        state = await program.graph.aget_state(config_of(chosen, checkpoint))
        if state.created_at is None:
            raise FlowError(
                f"Checkpoint {checkpoint!r:.80} was not found in the history of thread {thread!r}."
            )
        return to_jsonable(program.shown(state.values))
