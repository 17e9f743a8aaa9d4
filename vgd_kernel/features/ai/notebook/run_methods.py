"""The threads of graphs, in a live run and in a deployment alike."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from vgd_kernel.notebook.base_run import BaseRun


class Threads(BaseRun):
    """Lists and steers the threads of *langgraph* nodes."""

    def threads(self, node: str = "", *, limit: int = 200) -> list[dict[str, Any]]:
        """Return the threads of *langgraph* nodes: those that are not done, then the newest.

        Each has its name as ``thread``, the ``node`` of its graph, a ``status`` (``running``,
        ``waiting``, ``failed``, ``done``), and an ``error`` with its ``failed_node``.

        Args:
            node: Only those of this graph, by id or name. The other methods need it only when
                several graphs have a thread of one name.
            limit: Most threads of each graph.
        """
        threads: list[dict[str, Any]] = self._inquire("graph.threads", node=node, limit=limit)
        return threads

    def history(self, thread: str, node: str = "", *, limit: int = 200) -> list[dict[str, Any]]:
        """Return the newest checkpoints of a thread, oldest first.

        Each has its id as ``checkpoint``, a ``step`` number, the nodes that come ``next``, and
        ``is_current``, which is false for those that `go_on` has left behind.
        """
        rows: list[dict[str, Any]] = self._inquire(
            "graph.history", thread=thread, node=node, limit=limit
        )
        return rows

    def thread_state(self, thread: str, checkpoint: str = "", node: str = "") -> Any:
        """Return the state of a thread as JSON data, at a checkpoint or at its newest one."""
        return self._inquire("graph.state", thread=thread, checkpoint=checkpoint, node=node)

    def retry(self, thread: str, node: str = "") -> None:
        """Run a failed thread again, from the step that failed."""
        self._inquire("graph.retry", thread=thread, node=node)

    def go_on(self, thread: str, checkpoint: str | Mapping[str, Any], node: str = "") -> None:
        """Run a thread on from a checkpoint of its `history`, given as that row or by its id."""
        id = checkpoint if isinstance(checkpoint, str) else checkpoint.get("checkpoint")
        self._inquire("graph.go_on", thread=thread, checkpoint=id, node=node)

    def forget(self, thread: str, node: str = "") -> None:
        """Delete a thread that is not running, with its checkpoints and questions."""
        self._inquire("graph.forget", thread=thread, node=node)


__all__ = ("Threads",)
