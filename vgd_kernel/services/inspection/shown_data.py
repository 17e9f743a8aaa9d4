"""`ShownData`: the data that a canvas shows, which may be older than the flow."""

from collections import ChainMap
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from vgd_kernel.engine import Run
from vgd_kernel.services.inspection.node_data import NodeData
from vgd_kernel.services.inspection.retention import Retention
from vgd_kernel.toolkit.runtime.items import ItemRecord
from vgd_kernel.toolkit.security.redaction import redact

_NO_ITEM_DATA = {
    "waiting": "It has not started.",
    "running": "It is running.",
    "canceled": "It was canceled.",
}
_NOT_RETAINED = "Its tables were not retained. Repeat the item to see them."


class ShownData:
    """A `DataSource` of a flow's retained data, or else that of the flow that it has replaced.

    The nodes of a loop have the data of its chosen item.

    Attributes:
        earlier: The data of the replaced flow, for the nodes that have not run since.
        computed: The data that was computed for the canvas alone, for nodes without any other.
        items: The records of the loops that have run, by the IDs of their starts.
        on_choice: The functions to call when another item is chosen.
    """

    def __init__(self, retained: Retention) -> None:
        self._retained = retained
        self.earlier: dict[str, NodeData] = {}
        self.computed: dict[str, NodeData] = {}
        self.items: Mapping[str, Sequence[ItemRecord]] = {}
        self.on_choice: list[Callable[[], None]] = []
        self._chosen: dict[str, int] = {}

    def node_data(self, node: str, /) -> NodeData | None:
        data = self.item_data(node) or self._retained.node_data(node)
        return data or self.earlier.get(node) or self.computed.get(node)

    def item_data(self, node: str, at: int | None = None) -> NodeData | None:
        """Return the data of a loop's node for an item, by default the chosen one."""
        outer = self._retained.node_data(node) if self.items else None
        if outer is None or outer.plan is None:
            return None
        if not (records := self.items.get(loop := outer.plan.loop or node)):
            return None
        at = self.chosen_item(loop) if at is None else at
        record = records[at]
        data: NodeData | None = record.data.nodes.get(node) if record.data else None
        note = f"Item {at + 1:,} of {len(records):,}: {redact(record.label)}"
        if data is None:
            note += f". {_NO_ITEM_DATA.get(record.state, _NOT_RETAINED)}"
            return replace(outer, note=note)
        if node == loop:  # its input and its errors are those of the whole loop
            return replace(outer, outputs=data.outputs, note=note)
        return replace(data, note=note)

    def chosen_item(self, loop: str) -> int:
        at = self._chosen.get(loop, 0)
        return at if at < len(self.items[loop]) else 0

    def choose_item(self, loop: str, at: int) -> None:
        self._chosen[loop] = at
        for callback in self.on_choice:
            callback()

    def prepare(self, run: Run) -> None:
        """Drop the earlier data of the nodes that are about to run."""
        self.earlier = {id: data for id, data in self.earlier.items() if run.plan_of(id) is None}
        others = {id: records for id, records in self.items.items() if run.plan_of(id) is None}
        self.items = ChainMap(run.shared_state.items, others)
        run.shared_state.retains_items = self._retained.is_recording
