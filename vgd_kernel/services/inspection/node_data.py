"""The inputs and outputs of a node, and the handlers of the data panel's ``data.*`` requests.

A `DataSource` returns the `NodeData` of a node: a live run is one source (`retention`), a stored
run is another. `DataQuestions` answers from any of them and keeps no state that a client depends
on, so it can be created for each request. Every question takes the ``node``; all but the first
also take the ``ref`` of a message, which ``data.node`` lists.

| question | answer |
| --- | --- |
| ``data.node`` | inputs, outputs, errors and the displayed chart, with a preview of each message |
| ``data.table`` | the size, columns and lines in the file of a payload that is a table |
| ``data.rows`` | a window of its rows and columns, sorted and searched |
| ``data.cells`` | such a window with its long cells whole, to be copied |
| ``data.column`` | the statistics of one column, with its ``top`` most frequent values |
| ``data.sum`` | the sum of some ``columns`` in a range of the sorted and searched rows |
| ``data.get``, ``data.text``, ``data.bundle`` | a part of a message, as ``value.*`` returns it |
| ``data.display`` | the MIME bundle that the node displayed last |

Secrets are redacted in all answers.
"""

import asyncio
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Protocol

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.debugging.buffers import Path, part_at
from vgd_kernel.engine.planning.compile import NodePlan
from vgd_kernel.model.document.expand import Container
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.model.message import READ_FROM, Message
from vgd_kernel.services.inspection import value_requests
from vgd_kernel.services.inspection.questions import Ask, ReadOnly
from vgd_kernel.services.inspection.table_view import (
    TOP_VALUES,
    DeferredView,
    RoleOf,
    TableView,
    is_table,
    unknown_role,
)
from vgd_kernel.toolkit.runtime.repetition import effect_of, writes_or_runs_code
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.values.deferred import Deferred, computed
from vgd_kernel.toolkit.values.preview import picture_type, preview
from vgd_kernel.toolkit.values.row_numbers import Jumps, jumps_of
from vgd_kernel.toolkit.values.serialize import MARK, to_jsonable


@dataclass(frozen=True, slots=True)
class RetainedMessage:
    """A copy of a message as it was sent, which must not be modified.

    Attributes:
        msg: The copy.
        number: Its position among the messages of its port, from 1.
        time_s: When it was sent, in seconds since the epoch.
        omitted: A sentence that says what the copy lacks; empty if it is whole.
        is_shared: It holds an object that could not be copied, and may have changed since.
        jumps: The lines of its table, if they were stored with it.
    """

    msg: Message
    number: int = 1
    time_s: float = 0.0
    omitted: str = ""
    is_shared: bool = False
    jumps: Jumps = ()


@dataclass(frozen=True, slots=True)
class PortData:
    """The messages of one output, or those that arrived over one wire.

    Attributes:
        count: How many there were in all.
        messages: Those that were retained, oldest first.
        port: The number of the output, from 0; for an input, that of the sender's output.
        sender: For an input, the id of the node that sent them; empty if they came over no wire.
            For an output of a subflow instance, the id of the node inside it.
    """

    count: int
    messages: Sequence[RetainedMessage] = ()
    port: int = 0
    sender: str = ""

    @property
    def last(self) -> RetainedMessage | None:
        """The last message of the port; None if there was none, or it was not retained."""
        is_retained = self.messages and self.messages[-1].number >= self.count
        return self.messages[-1] if is_retained else None

    @property
    def is_whole(self) -> bool:
        """Whether every message is here, complete and unchanged; otherwise it is a sample."""
        is_altered = any(each.omitted or each.is_shared for each in self.messages)
        return len(self.messages) == self.count and not is_altered


@dataclass(frozen=True, slots=True)
class NodeError:
    """An error of a node, with the message that it failed on if there was one.

    Attributes:
        exception: A copy without the traceback. Only a live node's last error has one.
    """

    text: str
    time_s: float = 0.0
    message: RetainedMessage | None = None
    exception: VgdError | None = None


@dataclass(frozen=True, slots=True)
class NodeData:
    """The inputs, outputs and errors of one node in a run.

    Attributes:
        inputs: One item for each wire over which something arrived.
        outputs: One item for each output.
        errors: The last errors, oldest first.
        error_count: How many errors there were in all.
        display: The MIME bundle that it displayed last, such as a chart.
        note: A sentence that the panel shows above the data.
        plan: The node as it ran; None in a stored run.
        sender_order: The senders in the order of the node's inputs, if there are several.
    """

    inputs: Sequence[PortData] = ()
    outputs: Sequence[PortData] = ()
    errors: Sequence[NodeError] = ()
    error_count: int = 0
    display: Mapping[str, Any] | None = None
    note: str = ""
    plan: NodePlan | None = None
    sender_order: Sequence[str] = ()


class DataSource(Protocol):
    def node_data(self, node: str, /) -> NodeData | None:
        """Return the data of a node, or None if it did not run.

        A node inside a subflow has the id ``INSTANCE-INNER``. See `with_subflow_outputs`.
        """


def with_subflow_outputs(
    source: DataSource, containers: Mapping[str, Container], node: str
) -> NodeData | None:
    """Return the data of a node; for a subflow instance, with the outputs that a user sees.

    In the engine, an instance only forwards to the nodes inside it, and those send its output.

    Args:
        source: Knows the nodes as the engine runs them.
        containers: Those of ``expand(entries)``.
        node: An id.
    """
    data = source.node_data(node)
    if data is None or node not in containers:
        return data
    outputs = []
    for port, ends in enumerate(containers[node].outputs):
        senders = []
        for id, inner_port in ends:
            inner = data if id == node else with_subflow_outputs(source, containers, id)
            if not inner:
                continue
            senders += [
                replace(each, port=port, sender=each.sender or id)
                for each in inner.outputs
                if each.port == inner_port and each.count
            ]
        outputs += senders or [PortData(0, port=port)]
    return replace(data, outputs=outputs)


@dataclass(frozen=True, slots=True)
class ComputedTable:
    """A table that was computed from retained data on demand, such as a step's dropped rows.

    Attributes:
        is_cut: It may lack rows, so its figures are not those of the whole table.
    """

    view: TableView
    jumps: Jumps = ()
    is_cut: bool = False


class DataQuestions:
    """Answers the ``data.*`` questions from a source.

    Attributes:
        computed: Further tables that the questions about tables can address, by their ``ref``.
        roles_of: Returns the roles of the columns that a node sends.
    """

    def __init__(self, source: DataSource) -> None:
        """Take the source; it is called on the loop, and tables are processed in a thread."""
        self._source = source
        self.computed: dict[str, ComputedTable] = {}
        self.roles_of: Callable[[str], RoleOf] = lambda node: unknown_role

    def questions(self) -> Mapping[str, Ask]:
        return {
            "data.node": ReadOnly(self.summary),
            "data.table": ReadOnly(self._table),
            "data.rows": ReadOnly(self._rows),
            "data.cells": ReadOnly(self._cells),
            "data.column": ReadOnly(self._column),
            "data.sum": ReadOnly(self._sum),
            "data.get": ReadOnly(self._get),
            "data.text": ReadOnly(self._text),
            "data.bundle": ReadOnly(self._bundle),
            "data.display": ReadOnly(self._display),
        }

    def summary(self, node: str) -> dict[str, Any] | None:
        """Return what a node received and sent, or None if it did not run."""
        data = self._source.node_data(node)
        if data is None:
            return None
        return {
            "inputs": [_port_json("in", port) for port in data.inputs],
            "outputs": [_port_json("out", port) for port in data.outputs],
            "errors": [
                {
                    "text": redact(error.text),
                    "time": error.time_s,
                    "message": error.message and _message_json("error", error.message),
                }
                for error in data.errors
            ],
            "error_count": max(data.error_count, len(data.errors)),
            "has_display": data.display is not None,
            "note": data.note,
            **({"reads_outside": True} if _reads_outside(data) else {}),
        }

    def find(self, node: str, ref: str) -> RetainedMessage:
        """Return a message that `summary` has listed.

        Raises:
            FlowError: It is no longer retained.
        """
        for place, message in _messages(self._source.node_data(node) or NodeData()):
            if _ref(place, message) == ref:
                return message
        raise FlowError("This message is no longer retained. Select a newer one.")

    def view(self, node: str, ref: str) -> TableView:
        """Return the view of a message's table, or of a computed one."""
        if ref in self.computed:
            return self.computed[ref].view
        payload = self.find(node, ref).msg.get("payload")
        if not is_table(payload):
            raise FlowError("The payload of this message is not a table.")
        return DeferredView(payload) if isinstance(payload, Deferred) else TableView(payload)

    async def _table(self, node: str, ref: str) -> dict[str, Any]:
        sender = ""
        if ref in self.computed:
            jumps, is_cut = self.computed[ref].jumps, self.computed[ref].is_cut
        else:
            message, (sender, _) = self.find(node, ref), port_of(ref)
            jumps = message.jumps or jumps_of(sender or node, message.msg)
            is_cut = bool(message.omitted)
        shape = await asyncio.to_thread(
            self.view(node, ref).describe, self.roles_of(sender or node)
        )
        shape |= {"is_cut": True} if is_cut else {}
        return shape | ({"jumps": [list(jump) for jump in jumps]} if jumps else {})

    async def _rows(
        self,
        node: str,
        ref: str,
        *,
        start: int = 0,
        count: int = 100,
        first_column: int = 0,
        column_count: int = 50,
        sort: int | None = None,
        descending: bool = False,
        search: str = "",
    ) -> dict[str, Any]:
        return await asyncio.to_thread(
            self.view(node, ref).rows,
            range(start, start + count),
            range(first_column, first_column + column_count),
            sort=sort,
            descending=descending,
            search=search,
        )

    async def _cells(
        self,
        node: str,
        ref: str,
        *,
        start: int,
        count: int,
        first_column: int,
        column_count: int,
        sort: int | None = None,
        descending: bool = False,
        search: str = "",
    ) -> dict[str, Any]:
        return await asyncio.to_thread(
            self.view(node, ref).whole_cells,
            range(start, start + count),
            range(first_column, first_column + column_count),
            sort=sort,
            descending=descending,
            search=search,
        )

    async def _column(
        self, node: str, ref: str, column: int, *, top: int = TOP_VALUES, sample: bool = False
    ) -> dict[str, Any]:
        """With ``sample``, read only the ``sample_rows`` that ``data.table`` may have reported."""
        view = self.view(node, ref)
        if sample:
            view = await asyncio.to_thread(view.sample)
        return await asyncio.to_thread(view.statistics, column, top)

    async def _sum(
        self,
        node: str,
        ref: str,
        *,
        start: int,
        count: int,
        columns: Sequence[int],
        sort: int | None = None,
        descending: bool = False,
        search: str = "",
    ) -> dict[str, Any]:
        return await asyncio.to_thread(
            self.view(node, ref).sum,
            range(start, start + count),
            sorted(set(columns)),
            sort=sort,
            descending=descending,
            search=search,
        )

    def _part(self, node: str, ref: str, path: Path) -> Any:
        return part_at(_visible(self.find(node, ref).msg), path)

    def _get(self, node: str, ref: str, path: Path = (), start: int = 0, count: int = 100) -> Any:
        return value_requests.page(self._part(node, ref, path), start, count, exact=True)

    async def _text(self, node: str, ref: str, path: Path = ()) -> str:
        msg = _visible(self.find(node, ref).msg)
        if not path or path[0] == "payload":
            msg = await asyncio.to_thread(computed, msg)
        return await asyncio.to_thread(value_requests.whole_text, part_at(msg, path))

    def _bundle(self, node: str, ref: str, path: Path = ()) -> dict[str, Any]:
        return value_requests.bundle(self._part(node, ref, path))

    def _display(self, node: str) -> Any:
        return to_jsonable((self._source.node_data(node) or NodeData()).display)


def _reads_outside(data: NodeData) -> bool:
    """Return whether a node reads from a source whose changes go unnoticed, such as a database."""
    if (config := data.plan.config if data.plan else None) is None:
        return False
    effect = effect_of(config)
    return not (effect.is_cached or effect.kind == "computes" or writes_or_runs_code(config))


def _messages(data: NodeData) -> Iterator[tuple[str, RetainedMessage]]:
    for side, ports in (("in", data.inputs), ("out", data.outputs)):
        for port in ports:
            yield from ((_place(side, port), message) for message in port.messages)
    yield from (("error", error.message) for error in data.errors if error.message)


def _place(side: str, port: PortData) -> str:
    return f"{side}/{port.sender}/{port.port}"


def _ref(place: str, message: RetainedMessage) -> str:
    """Return a message's reference; the timestamp distinguishes it from those of other runs."""
    return f"{place}/{message.number}/{message.time_s!r}"


def port_of(ref: str) -> tuple[str, int]:
    """Return the ``sender`` and ``port`` of the `PortData` with a message, given its reference."""
    if ref.startswith("error/"):
        return "", 0
    sender, port, _, _ = ref.partition("/")[2].rsplit("/", 3)
    return sender, int(port)


def _visible(msg: Message) -> Message:
    return {key: value for key, value in msg.items() if key != READ_FROM}


def _port_json(side: str, port: PortData) -> dict[str, Any]:
    return {
        "port": port.port,
        "sender": port.sender,
        "count": port.count,
        "messages": [_message_json(_place(side, port), each) for each in port.messages],
    }


def _message_json(place: str, message: RetainedMessage) -> dict[str, Any]:
    msg = _visible(message.msg)
    payload = msg.get("payload")
    if is_table(payload):
        kind = "table"
    elif _is_image(payload):
        kind = "image"
    else:
        kind = "message"
    shown: Any = {MARK: "object", "size": len(msg)}
    if kind != "table" or isinstance(payload, list):
        shown = preview(msg, most=16, text=120, exact=True)
    return {
        "ref": _ref(place, message),
        "number": message.number,
        "time": message.time_s,
        "kind": kind,
        "preview": shown,
        "omitted": message.omitted,
        "is_shared": message.is_shared,
        "is_page": is_page(msg) and not message.omitted,
        "warnings": _warnings(msg) if kind != "message" else [],
    }


def _warnings(msg: Message) -> list[str]:
    """Return the last warnings that came with a table or chart, whose view hides the message."""
    warnings = msg.get("warnings")
    last = warnings[-20:] if isinstance(warnings, list) else []
    return [redact(text)[:1000] for text in last if isinstance(text, str)]


def is_page(msg: Message) -> bool:
    """Return whether the payload is the content of an HTML file, as *report* sends it."""
    payload, name = msg.get("payload"), msg.get("filename")
    is_html = isinstance(payload, str) and payload[:14].lower() == "<!doctype html"
    return is_html and isinstance(name, str) and name.endswith(".html")


def _is_image(value: Any) -> bool:
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bool(picture_type(bytes(value[:16])))
    return value_requests.is_figure(value) or hasattr(value, "_repr_png_")
