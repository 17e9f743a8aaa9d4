"""Methods of live runs and deployments for the threads of *langgraph* nodes."""

from collections.abc import Mapping
from typing import Any

from vgd_kernel.notebook.base_run import BaseRun


class Threads(BaseRun):
    """Methods for listing and controlling the threads of *langgraph* nodes."""

    def threads(self, node: str = "", *, limit: int = 200) -> list[dict[str, Any]]:
        """Return the threads of *langgraph* nodes: unfinished ones first, then the newest.

        Each has its name as ``thread``, the ``node`` of its graph, a ``status`` (``running``,
        ``waiting``, ``failed``, ``done``), and an ``error`` with its ``failed_node``.

        Args:
            node: The ID or name of a graph to filter by. The other methods require it only if
                several graphs have a thread with the same name.
            limit: The maximum number of threads per graph.
        """
        threads: list[dict[str, Any]] = self._inquire("graph.threads", node=node, limit=limit)
        return threads

    def history(self, thread: str, node: str = "", *, limit: int = 200) -> list[dict[str, Any]]:
        """Return the newest checkpoints of a thread, oldest first.

        Each has its ID as ``checkpoint``, a ``step`` number, the nodes that come ``next``, and
        ``is_current``, which is false for checkpoints on a branch that `go_on` abandoned.
        """
        rows: list[dict[str, Any]] = self._inquire(
            "graph.history", thread=thread, node=node, limit=limit
        )
        return rows

    def thread_state(self, thread: str, checkpoint: str = "", node: str = "") -> Any:
        """Return a thread's state as JSON data, at the given checkpoint or the latest one."""
        return self._inquire("graph.state", thread=thread, checkpoint=checkpoint, node=node)

    def retry(self, thread: str, node: str = "") -> None:
        """Retry a failed thread from the step that failed."""
        self._inquire("graph.retry", thread=thread, node=node)

    def go_on(self, thread: str, checkpoint: str | Mapping[str, Any], node: str = "") -> None:
        """Resume a thread from a checkpoint, given as a row of `history` or as an ID."""
        id = checkpoint if isinstance(checkpoint, str) else checkpoint.get("checkpoint")
        self._inquire("graph.go_on", thread=thread, checkpoint=id, node=node)

    def forget(self, thread: str, node: str = "") -> None:
        """Delete a thread that is not running, with its checkpoints and questions."""
        self._inquire("graph.forget", thread=thread, node=node)
