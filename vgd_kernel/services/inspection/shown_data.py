"""`ShownData`: the data that a canvas shows, which may be older than the flow."""

from vgd_kernel.engine import Run
from vgd_kernel.services.inspection.node_data import DataSource, NodeData


class ShownData:
    """A `DataSource` of a flow's retained data, or else that of the flow that it has replaced.

    Attributes:
        earlier: The data of the replaced flow, for the nodes that have not run since.
        computed: The data that was computed for the canvas alone, for nodes without any other.
    """

    def __init__(self, retained: DataSource) -> None:
        self._retained = retained
        self.earlier: dict[str, NodeData] = {}
        self.computed: dict[str, NodeData] = {}

    def node_data(self, node: str, /) -> NodeData | None:
        return self._retained.node_data(node) or self.earlier.get(node) or self.computed.get(node)

    def prepare(self, run: Run) -> None:
        """Drop the earlier data of the nodes that are about to run."""
        self.earlier = {id: data for id, data in self.earlier.items() if run.plan_of(id) is None}
