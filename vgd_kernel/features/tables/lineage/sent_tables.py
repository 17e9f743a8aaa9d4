"""Finds the retained messages from which a node's table was made, back to the sources."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from vgd_kernel.features.tables.nodes.check_table import CheckTable
from vgd_kernel.features.tables.nodes.join_tables import JoinTables
from vgd_kernel.features.tables.nodes.write_table import WriteTable
from vgd_kernel.features.tables.steps.step import TableStep, inputs_of
from vgd_kernel.model import Node
from vgd_kernel.model.catalog.labels import node_label
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection.node_data import (
    DataSource,
    NodeData,
    PortData,
    RetainedMessage,
)
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.values.deferred import is_deferred


@dataclass(eq=False)
class SentTable:
    """A table on an output of a node.

    Attributes:
        node: Its ID; empty for a message that came over no wire.
        message: As the next node received it; None if the node has failed.
        latest: The node's own copy of the message, which is another one if it has run again since.
        step: The step that made the table; None if the node passed it on or is not followed.
        inputs: The step's tables in order; empty at a source, and where a trace stops.
        stop: Why a trace stops here although the node had an input.
    """

    node: str
    port: int
    data: NodeData
    message: RetainedMessage | None
    latest: RetainedMessage | None
    step: TableStep | None = None
    inputs: list[SentTable] = field(default_factory=list)
    stop: str = ""

    @property
    def config(self) -> Node | None:
        return self.data.plan.config if self.data.plan else None

    @property
    def label(self) -> str:
        """The text on the node."""
        if self.data.plan is None:
            return self.node or "message"
        node_class = None if self.config is None else type(self.config)
        return redact(node_label(self.data.plan.entry, node_class))


class _Arrival(NamedTuple):
    wire: PortData
    message: RetainedMessage


def traceable_step(data: NodeData | None) -> TableStep | None:
    """Return a node's config if its own class declares a relation; a subclass may break it."""
    config = data.plan.config if data and data.plan else None
    if isinstance(config, TableStep) and "row_relation" in vars(type(config)):
        return config
    return None


def sent_table(source: DataSource, node: str, port: int, number: int | None) -> SentTable:
    """Return a node's table, with all tables before it. Call it on the run's loop.

    Raises:
        FlowError: The node or the message is unknown.
    """
    data = source.node_data(node)
    if data is None:
        raise FlowError(f'Node "{node}" has no data. Run the flow first.')
    output = _output(data, port)
    message = output.last if number is None else _numbered(output, number)
    if message is None and (output.count or number is not None):
        raise FlowError("The table is no longer retained. Run the flow again.")
    last = SentTable(node, port, data, message, message)
    if output.sender:
        last = _inside_subflow(source, last)
    known: dict[tuple[str, int], SentTable] = {}
    pending = [last]
    while pending:
        table = pending.pop()
        for arrival in _followed_arrivals(table):
            key = arrival.wire.sender, id(arrival.message.msg)
            if key not in known:
                known[key] = _received_table(source, arrival, table)
                pending.append(known[key])
            table.inputs.append(known[key])
    return last


def _output(data: NodeData, port: int) -> PortData:
    return next((each for each in data.outputs if each.port == port), PortData(0))


def _numbered(port: PortData, number: int) -> RetainedMessage | None:
    return next((each for each in port.messages if each.number == number), None)


def _received_table(source: DataSource, arrival: _Arrival, receiver: SentTable) -> SentTable:
    wire, message = arrival
    data = source.node_data(wire.sender) or NodeData()
    if receiver.data.plan is not None and receiver.data.plan.container == wire.sender:
        # The entrance of a subflow reports the outputs of the whole subflow instead of its own.
        return SentTable(wire.sender, wire.port, data, message, message)
    output = _output(data, wire.port)
    table = SentTable(wire.sender, wire.port, data, message, _numbered(output, message.number))
    return _inside_subflow(source, table) if output.sender else table


def _inside_subflow(source: DataSource, table: SentTable) -> SentTable:
    """Return an output of a subflow as that of the node inside it which has sent it."""
    outputs = [each for each in table.data.outputs if each.port == table.port]
    node = outputs[0].sender
    if node == table.node and len(outputs) == 1:  # its entrance is wired to its exit
        return table
    if len(outputs) == 1 and table.latest is not None:
        data = source.node_data(node) or NodeData()
        for output in data.outputs:
            if any(each.msg is table.latest.msg for each in output.messages):
                return SentTable(node, output.port, data, table.message, table.latest)
    return SentTable(table.node, table.port, table.data, table.message, latest=None)


def _followed_arrivals(table: SentTable) -> Sequence[_Arrival]:
    """Return the inputs that a trace follows, and set the table's ``step`` or ``stop``."""
    step = traceable_step(table.data)
    if step is None and not _passes_table_on(table):
        if table.node and table.data.plan is None:
            table.stop = "its data is no longer retained"
        elif _has_table_input(table.data):
            table.stop = "it does not say which input rows it has used"
        return []
    arrivals = _arrivals(table, step)
    if not arrivals:
        table.stop = "the input of this table is no longer known"
        return []
    if isinstance(step, CheckTable) and table.port:
        step = step.second_output()
    elif isinstance(step, JoinTables):
        step = step.allowing_unmatched()  # the rows that made it fail can be asked for
    table.step = step
    return arrivals


def _passes_table_on(table: SentTable) -> bool:
    if table.data.plan is None:
        return False
    if table.config is None:  # the entrance of a subflow
        return True
    return table.config.spec.passes_through or type(table.config) is WriteTable


def _has_table_input(data: NodeData) -> bool:
    payloads = (each.msg.get("payload") for wire in data.inputs for each in wire.messages)
    return any(
        is_deferred(payload) or isinstance(payload, list) or hasattr(payload, "columns")
        for payload in payloads
    )


def _arrivals(table: SentTable, step: TableStep | None) -> list[_Arrival]:
    """Return the message at each of a node's inputs, or nothing if one is unknown."""
    if table.message is not None and table.latest is None:
        return []
    received = [_Arrival(wire, each) for wire in table.data.inputs for each in wire.messages]
    order = table.data.sender_order
    declared = inputs_of(step)
    if declared.is_second:
        inputs: list[list[_Arrival]] = [[], []]
        for each in received:
            is_second = declared.is_second(each.wire.sender, each.message.msg)
            inputs[1 if is_second else 0].append(each)
    elif declared.takes_many and order:
        inputs = [[each for each in received if each.wire.sender == id] for id in order]
    else:
        inputs = [received]
    arrivals = [_used_arrival(table, candidates) for candidates in inputs]
    return [] if None in arrivals else [each for each in arrivals if each is not None]


def _used_arrival(table: SentTable, candidates: Sequence[_Arrival]) -> _Arrival | None:
    """Return the message at one input that went into a table, if only one can have."""
    result = table.latest
    if result is None:
        return max(candidates, key=lambda each: each.message.time_s, default=None)
    if len(candidates) == 1 and candidates[0].wire.count == 1:
        return candidates[0]
    result_id = result.msg.get("_msgid")
    matches = [each for each in candidates if each.message.msg.get("_msgid") == result_id]
    if len(matches) != 1 and len({id(each.wire) for each in candidates}) == 1:
        # If every message has had a result, they have the same numbers.
        is_in_step = candidates[0].wire.count == _output(table.data, table.port).count
        if is_in_step and not inputs_of(table.config).reuses_second:
            matches = [each for each in candidates if each.message.number == result.number]
    return matches[0] if len(matches) == 1 else None
