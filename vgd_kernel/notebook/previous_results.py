"""Keeps the tables that steps had produced before an edit, for the data panel's *Changes*."""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, replace

from vgd_kernel.engine.scheduling.sizes import estimated_bytes
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.services.inspection.node_data import DataSource, NodeData, RetainedMessage
from vgd_kernel.services.inspection.table_view import is_table

MAX_BYTES = 256 * 2**20
"""The limit for one flow: a quarter of what the data panel retains of its current results."""


def table_result(data: NodeData | None) -> RetainedMessage | None:
    """Return the last message of a node's first output, if it holds a table."""
    message = data.outputs[0].last if data and data.outputs else None
    return message if message and is_table(message.msg.get("payload")) else None


@dataclass(frozen=True, slots=True)
class PreviousResult:
    """A node's result before an edit.

    Attributes:
        message: The message with its table; None if it was too large to keep.
        edited: The IDs of all nodes that the edit has affected.
    """

    message: RetainedMessage | None
    edited: Collection[str]


class PreviousResults:
    """Each node's table from before the last edit that affected it. Use it on the engine's thread.

    The tables are those that the data panel has retained, so keeping one copies nothing.
    """

    def __init__(self, shown: DataSource, stale_nodes: Callable[[], Iterable[str]]) -> None:
        self._shown = shown
        self._stale_nodes = stale_nodes
        self._results: dict[str, PreviousResult] = {}  # oldest first
        self._is_due = False

    def get(self, node: str) -> PreviousResult | None:
        return self._results.get(node)

    def clear(self) -> None:
        self._results.clear()

    def keep_stale(self) -> None:
        """Keep the results of the stale nodes, before the next run replaces them. Thread-safe."""
        if not self._is_due:  # an edit consists of many changes
            self._is_due = True
            engine_loop().post(self._keep_stale)

    def _keep_stale(self) -> None:
        self._is_due = False
        self.keep({node: self._shown.node_data(node) for node in self._stale_nodes()})

    def take_over(
        self, earlier: PreviousResults, ids: Mapping[str, str], edited: Iterable[str]
    ) -> None:
        """Continue from the flow that a rerun of its cell has replaced.

        Args:
            ids: The new ID of each of its nodes.
            edited: The new IDs of the nodes that the new code computes differently.
        """
        for old, result in earlier._results.items():
            if old in ids:
                renamed = {ids[each] for each in result.edited if each in ids}
                self._results[ids[old]] = replace(result, edited=renamed)
        earlier._results = {}
        old_ids = {new: old for old, new in ids.items()}
        self.keep({new: earlier._shown.node_data(old_ids.get(new, "")) for new in edited})

    def keep(self, data_by_node: Mapping[str, NodeData | None]) -> None:
        """Keep the results of all nodes that one edit has affected."""
        edited = set(data_by_node)
        for node, data in data_by_node.items():
            if (message := table_result(data)) is not None:
                self._results.pop(node, None)
                self._results[node] = PreviousResult(None if message.omitted else message, edited)
        free_bytes = MAX_BYTES
        for node, result in reversed(list(self._results.items())):
            size_bytes = estimated_bytes(result.message.msg) if result.message else 0
            if size_bytes > free_bytes:
                self._results[node] = replace(result, message=None)
            else:
                free_bytes -= size_bytes
