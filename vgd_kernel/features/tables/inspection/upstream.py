"""Computes a node's preview input from upstream previews and the messages of earlier runs."""

import re
import time
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, Any

from vgd_kernel.engine import Run
from vgd_kernel.engine.planning.batch_parameters import with_parameters
from vgd_kernel.engine.planning.compile import NodePlan, Plan
from vgd_kernel.features.tables.charts.group_key import group_key
from vgd_kernel.features.tables.files.file_node import TableFileNode, name_to_read
from vgd_kernel.features.tables.inspection.function_previews import sandboxed_call
from vgd_kernel.features.tables.nodes.for_each import ForEach
from vgd_kernel.features.tables.nodes.pipe import Pipe
from vgd_kernel.features.tables.nodes.plot import Plot
from vgd_kernel.features.tables.nodes.read_api import ReadApi
from vgd_kernel.features.tables.nodes.read_table import ReadTable
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.preview import (
    PREVIEW_ROWS,
    ROW_PROMPT,
    Arrival,
    NeedsRunError,
    Preview,
    Previews,
)
from vgd_kernel.features.tables.steps.file_rows import keeps_index, numbered_by
from vgd_kernel.features.tables.steps.step import inputs_of, plain_table
from vgd_kernel.model.catalog.labels import node_label
from vgd_kernel.model.document.pins import pins_of
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import SENDER, Message
from vgd_kernel.model.node import Node
from vgd_kernel.nodes.common.notebook_variable import NotebookVariable
from vgd_kernel.services.pins import read_pin
from vgd_kernel.services.variables import Snapshots
from vgd_kernel.toolkit.net.http import HttpAnswer, HttpCall
from vgd_kernel.toolkit.python.libraries import need_libraries
from vgd_kernel.toolkit.runtime.items import Item
from vgd_kernel.toolkit.runtime.notebook_variables import Variables
from vgd_kernel.toolkit.runtime.path_templates import expand_path
from vgd_kernel.toolkit.runtime.platform_context import Batch
from vgd_kernel.toolkit.security.confinement import Policy, Sandboxes
from vgd_kernel.toolkit.security.confinement_rules import check_allowed
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.values.deferred import is_deferred
from vgd_kernel.toolkit.values.row_numbers import jumps_in

if TYPE_CHECKING:
    from vgd_kernel.features.tables.loops.items import Items

MAX_STEPS = 200
"""Longest chain of steps that is previewed; Python's stack has room for some 300."""

_ADDRESS = re.compile(r"(?!file:)[a-z][a-z0-9+]*://\S+", re.IGNORECASE)


class UnapprovedAddressError(FlowError):
    """A preview would read a remote URL that the user has not approved.

    Attributes:
        address: The URL.
    """

    def __init__(self, address: str) -> None:
        super().__init__(f"The preview needs to read {address}")
        self.address = address


def is_table(value: Any) -> bool:
    """Return whether a value is a DataFrame, without importing pandas."""
    return hasattr(value, "itertuples")


def senders_of(nodes: Mapping[str, NodePlan], id: str) -> Iterator[tuple[NodePlan, int]]:
    """Yield each node and port wired to a node, through junctions, links and subflows."""
    targets, passed = [id], {id}
    for target in targets:
        for node in nodes.values():
            for port, wires in enumerate(node.wires):
                if target not in wires:
                    continue
                if node.config is not None and not node.config.spec.passes_through:
                    yield node, port
                elif node.id not in passed:
                    passed.add(node.id)
                    targets.append(node.id)


class LastMessages:
    """The last messages that previewable nodes received from other nodes, across runs.

    Attributes:
        count: The number of messages recorded so far.
        submissions: The values of the last submission of each form, by the form's ID.
        sent_by: Returns the last message on a node's output, if the flow has retained it.
    """

    def __init__(
        self, sent_by: Callable[[str, int], Message | None] = lambda node, port: None
    ) -> None:
        self.sent_by = sent_by
        self.count = 0
        self.submissions: dict[str, Mapping[str, Any]] = {}
        self._by_node: dict[str, dict[object, tuple[Message, bool]]] = {}

    def prepare(self, run: Run) -> None:
        """Record a run's messages until it stops."""
        self.tap(run)

    def tap(self, run: Run) -> list[Callable[[], None]]:
        """Tap nodes whose senders may lack a preview; return functions that remove the taps."""
        removers = []
        nodes = {id: plan for id in run.counters() if (plan := run.plan_of(id)) is not None}
        for id, node in nodes.items():
            if _previews_result(node.config) or _is_in_table_mode(node):
                senders = [sender.config for sender, _ in senders_of(nodes, id)]
                if not senders or not all(map(_always_has_preview, senders)):
                    take = partial(self._take, id, max(1, len(senders)))
                    removers.append(run.tap(id, take, takes_deferred=True))
            if node.builtin_type == "form":
                take = partial(self._take_submission, id)
                receivers = nodes.keys() & chain(*node.wires)
                removers += [run.tap(each, take, takes_deferred=True) for each in receivers]
        return removers

    def of(self, node: str) -> list[tuple[Message, bool]]:
        """Return a node's messages, each with whether it was truncated. Thread-safe."""
        return list(self._by_node.get(node, {}).values())

    def _take_submission(self, form: str, msg: Message) -> None:
        if "download_folder" in msg and isinstance(values := msg.get("params"), dict):
            self.submissions[form] = dict(values)
            self.count += 1

    def _take(self, node: str, wires: int, msg: Message) -> None:
        """Record the last message of each wire, identifying wires by sender, topic and columns."""
        payload: Any = msg.get("payload")
        if is_deferred(payload):
            return  # its sender has a preview
        is_cut, columns = False, ()
        if is_table(payload):
            is_cut, columns = len(payload) > PREVIEW_ROWS, tuple(payload.columns)
            payload = payload.head(PREVIEW_ROWS).copy(deep=is_cut)  # a view would hold all rows
        elif isinstance(payload, list):
            is_cut, payload = len(payload) > PREVIEW_ROWS, payload[:PREVIEW_ROWS]
        key = (msg.get(SENDER), str(msg.get("topic", "")), columns)
        others = [item for item in self._by_node.get(node, {}).items() if item[0] != key]
        newest = (key, ({**msg, "payload": payload}, is_cut))
        self._by_node[node] = dict([*others, newest][-wires:])
        self.count += 1


@dataclass
class Upstream:
    """One traversal of the nodes upstream of a previewed node.

    Attributes:
        policy: The permissions of its nodes.
        last: The messages that they received in runs.
        addresses: The URLs that the user has approved.
        is_cut: Some step's table was truncated.
        needs_run: An input comes from a node without a preview and has not been recorded.
        locate: Resolves a file name, as in a run.
        variables: Returns the notebook's variables.
        sandboxes: Returns the service in which the user's functions are previewed.
        send: Sends an HTTP request.
        readings: The settings and the preview of each reader that was passed.
        items: The items of each loop that was passed, by the ID of its start.
    """

    plan: Plan
    policy: Policy
    last: LastMessages
    addresses: Sequence[str]
    is_cut: bool = False
    needs_run: bool = False
    locate: Callable[[str], str] = str
    variables: Callable[[], Variables] = Snapshots
    sandboxes: Callable[[], Sandboxes] | None = None
    send: Callable[[HttpCall], Awaitable[HttpAnswer]] | None = None
    readings: list[tuple[ReadTable, Preview]] = field(default_factory=list)
    items: dict[str, Items] = field(default_factory=dict)
    _results: dict[str, tuple[Mapping[str, Any], Sequence[Any]]] = field(default_factory=dict)
    _lines: dict[str, Sequence[int]] = field(default_factory=dict)

    def arrivals(self, id: str, visited: tuple[str, ...] = ()) -> list[Arrival]:
        """Return a node's input messages; ``visited`` is the traversal's path so far.

        Raises:
            FlowError: An upstream step fails; the message names it.
        """
        if len(visited) > MAX_STEPS:
            raise FlowError(f"Cannot preview a node with more than {MAX_STEPS} upstream steps.")
        arrivals, unknown = [], []
        for sender, port in senders_of(self.plan.nodes, id):
            origin = sender.id, label_of(sender)
            if (pin := pins_of(sender.entry)) is not None:
                pins = read_pin(pin)
                pinned = pins[port][-1:] if port < len(pins) else []
                arrivals += [Arrival(*origin, msg) for msg in pinned]
            elif isinstance(sender.config, NotebookVariable):
                arrivals.append(Arrival(*origin, {"payload": self._value_of(sender.config)}))
            elif not _previews_result(sender.config):
                unknown.append(origin)
            elif sender.id != id and sender.id not in visited:
                try:
                    msg, ports = self._result(sender, (*visited, id))
                except NeedsRunError:
                    unknown.append(origin)
                    continue
                if port < len(ports) and ports[port] is not None:
                    msg = {**msg, "payload": ports[port]}
                    arrivals.append(Arrival(*origin, msg, self._lines[sender.id]))
        return [*arrivals, *self._last_seen(id, unknown, arrivals)]

    def table_of(self, node: NodePlan | None, port: int = 0) -> Any:
        """Return the table that a node would send, or else has sent.

        Raises:
            FlowError: It is not known.
        """
        if node is None:
            raise FlowError("This node cannot run.")
        payload = None
        if _previews_result(node.config):
            with suppress(FlowError):
                payload = self._result(node, ())[1][port]
        if payload is None:
            payload = (self.last.sent_by(node.id, port) or {}).get("payload")
        if payload is None or not is_table(payload):
            raise FlowError(f"The table of “{node.label}” is not known. Run the flow.")
        return plain_table(payload.head(PREVIEW_ROWS))

    def trial_steps(self, node: NodePlan) -> list[NodePlan]:
        """Return the row steps directly before a row step that have not run, and then the node."""
        steps = [node]
        while _is_in_table_mode(first := steps[0]):
            senders = [sender for sender, _ in senders_of(self.plan.nodes, first.id)]
            if len(senders) != 1 or self._retained_inputs(first.id) or self.last.of(first.id):
                break
            [sender] = senders
            is_paid = _is_in_table_mode(sender) and pins_of(sender.entry) is None
            if not is_paid or sender in steps or sender.entry.get("z") != node.entry.get("z"):
                break
            steps.insert(0, sender)
        return steps

    def form_arrivals(self, node: NodePlan) -> list[Arrival]:
        """Return a node's input, with empty columns where its trial would fill them first."""
        steps = self.trial_steps(node)
        arrivals = self.arrivals(steps[0].id)
        for step in steps[:-1]:
            try:
                table = self.preview(step, arrivals).table
            except FlowError as error:
                raise FlowError(f"The upstream step “{step.label}” failed: {error}") from None
            msg = {**arrivals[0].msg, "payload": table}
            msg.pop(ROW_PROMPT, None)  # that step has used it
            arrivals = [Arrival(step.id, label_of(step), msg)]
        return arrivals

    def preview(self, node: NodePlan, arrivals: Sequence[Arrival]) -> Preview:
        """Return a node's preview for its input messages; in a loop, with the first item's values.

        Raises:
            FlowError: The node fails, or the policy forbids it.
        """
        if not node.loop:
            return self._preview(node, arrivals)
        if node.loop not in self.items:  # a step without a preview is between them
            if not isinstance((start := self.plan.nodes[node.loop]).config, ForEach):
                raise FlowError(f"The upstream step “{start.label}” is invalid.")
            self._result(start, ())
        if not (items := self.items[node.loop]).values:
            raise FlowError("The loop has no items, so there is nothing to preview.")
        item = Item(items.labels[0], items.values[0], items.variables(0), "", 1, (), {})
        values = items.parameters(0)
        texts = [name for name, value in values.items() if isinstance(value, str | list | dict)]
        batch = Batch({}, item, None, lambda *_: None, values, texts)
        plan = with_parameters(self.plan, [node.id], batch)
        plan = replace(plan, environment=plan.environment.with_parameters(values))
        return replace(self, plan=plan)._preview(plan.nodes[node.id], arrivals, item)

    def _preview(
        self, node: NodePlan, arrivals: Sequence[Arrival], item: Item | None = None
    ) -> Preview:
        config, file = node.config, ""
        assert config is not None, "only nodes with a preview are asked"
        need_libraries(config.spec, node.id)
        check_allowed(config, self.policy)
        for name, hint in config.spec.form.items():
            text = str(node.entry.get(name, "")).strip() if hint.get("widget") == "file" else ""
            is_read = not hint.get("writes")
            if text and isinstance(config, TableFileNode):
                text = file = self._expanded(node, text, is_read=is_read)
                config = config.model_copy(update={name: text})
            if is_read and _ADDRESS.search(text) and text not in self.addresses:
                raise UnapprovedAddressError(text)
            if is_read and text:
                config = config.model_copy(update={name: self._located(text)})
            elif is_read and hint.get("widget") == "file":
                arrivals = [self._with_located_file(arrival) for arrival in arrivals]
        assert isinstance(config, Previews), "only nodes with a preview are asked"
        lines = arrivals[0].lines if len(arrivals) == 1 else ()
        jumps = [jumps_in(lines)]
        if (is_second := inputs_of(config).is_second) and len(arrivals) == 2:
            in_order = sorted(arrivals, key=lambda each: is_second(each.node, each.msg))
            jumps = [jumps_in(each.lines) for each in in_order]
        with numbered_by(*jumps):
            if isinstance(config, Pipe) and self.sandboxes:
                call = sandboxed_call(config, node, self.plan, self.policy, self.sandboxes)
                # a package's subclass may override it with the released signature
                preview = config.preview(arrivals, call, *([item] if item else []))
            elif isinstance(config, ForEach):
                msg = dict(arrivals[0].msg) if arrivals else {}
                self.items[node.id] = config.list_items(msg, file, config.path)
                preview = config.preview(arrivals, self.items[node.id])
            elif isinstance(config, ReadApi) and config.url:
                if (address := redact(config.url)) not in self.addresses:
                    raise UnapprovedAddressError(address)
                env = partial(self.plan.environment.get, node.entry)
                preview = config.preview(arrivals, self.send, env)
            elif isinstance(config, ReadTable) and type(config).preview is ReadTable.preview:
                # a package's subclass may override it with the released signature
                preview = config.preview(arrivals, self.plan.configs_after(node.id))
            elif isinstance(config, Plot) and type(config).preview is Plot.preview:
                preview = config.preview(arrivals, group_key(node.id, self.plan.sender_configs))
            else:
                preview = config.preview(arrivals)
        if keeps_index(config):
            preview = replace(preview, lines=lines)
        self._lines[node.id] = preview.lines
        table = preview.table
        return (
            preview if table is None else replace(preview, table=functions()["as_objects"](table))
        )

    def _value_of(self, node: NotebookVariable) -> Any:
        value = self.variables().read(node.variable, node.snapshot)
        if is_table(value) and len(value) > PREVIEW_ROWS:
            self.is_cut = True
            return value.head(PREVIEW_ROWS).copy()
        return value

    def _expanded(self, node: NodePlan, template: str, *, is_read: bool) -> str:
        lookup = partial(self.plan.environment.get, node.entry)
        if is_read:
            return name_to_read(template, lookup, time.time(), self._located)
        return expand_path(template, lookup, time.time())

    def _located(self, text: str) -> str:
        name = text.strip().strip('"')
        return name if "://" in name or name.startswith("~") else self.locate(name)

    def _with_located_file(self, arrival: Arrival) -> Arrival:
        name = arrival.msg.get("filename")
        if not isinstance(name, str):
            return arrival
        return replace(arrival, msg={**arrival.msg, "filename": self._located(name)})

    def _last_seen(
        self, id: str, senders: Sequence[tuple[str, str]], previewed: Sequence[Arrival]
    ) -> list[Arrival]:
        """Return what the senders without a preview sent in a run."""
        if not senders:
            return []
        known = [_columns(arrival.msg) for arrival in previewed]
        seen = self._retained_inputs(id) or self.last.of(id)
        seen = sorted(seen, key=lambda item: _columns(item[0]) not in known)[-len(senders) :]
        is_started_only = all(self.plan.nodes[sender].type == "inject" for sender, _ in senders)
        config = self.plan.nodes[id].config
        if isinstance(config, ReadApi):
            return []  # its preview takes nothing from a message
        reads_file = config is not None and any(
            hint.get("widget") == "file" and not hint.get("writes")
            for hint in config.spec.form.values()
        )
        self.needs_run |= len(seen) < len(senders) and not (is_started_only and reads_file)
        self.is_cut |= any(is_cut for _, is_cut in seen)
        if len(senders) == 1:
            return [Arrival(*senders[0], msg) for msg, _ in seen]
        labels = dict(senders)
        ids = [msg[SENDER] if msg.get(SENDER) in labels else "" for msg, _ in seen]
        return [
            Arrival(id, labels.get(id, ""), msg) for id, (msg, _) in zip(ids, seen, strict=True)
        ]

    def _retained_inputs(self, id: str) -> list[tuple[Message, bool]]:
        """Return the input of a step that is paid or in a loop, so that no tap has recorded it."""
        if not (_is_in_table_mode(self.plan.nodes[id]) or self.plan.nodes[id].loop):
            return []
        sent = (self.last.sent_by(node.id, port) for node, port in senders_of(self.plan.nodes, id))
        return [(msg, False) for msg in sent if msg is not None]

    def _result(
        self, node: NodePlan, visited: tuple[str, ...]
    ) -> tuple[Mapping[str, Any], Sequence[Any]]:
        """Return the message that a step would send, and its payload on each port."""
        if node.id not in self._results:
            arrivals = self.arrivals(node.id, visited)
            try:
                preview = self.preview(node, arrivals)
            except UnapprovedAddressError, NeedsRunError:
                raise
            except FlowError as error:
                if isinstance(node.config, Pipe):  # the sandbox may be the cause of any error
                    raise NeedsRunError(str(error)) from None
                raise FlowError(f"The upstream step “{node.label}” failed: {error}") from None
            self.is_cut |= preview.is_cut
            if isinstance(node.config, ReadTable):
                self.readings.append((node.config, preview))
            ports = preview.ports or [preview.figure if preview.table is None else preview.table]
            msg = arrivals[0].msg if arrivals else {}
            if (items := self.items.get(node.id)) and items.values:
                msg = items.message(0)
            self._results[node.id] = msg, ports
        return self._results[node.id]


def _is_in_table_mode(node: NodePlan) -> bool:
    return node.config is not None and node.config.spec.is_in_table_mode(node.entry)


def _previews_result(node: Node | None) -> bool:
    return node is not None and hasattr(node, "preview") and not node.spec.table_mode


def _always_has_preview(node: Node | None) -> bool:
    return _previews_result(node) and not isinstance(node, Pipe | ReadApi)


def label_of(node: NodePlan) -> str:
    return node_label(node.entry, None if node.config is None else type(node.config))


def _columns(msg: Mapping[str, Any]) -> tuple[Any, ...]:
    payload: Any = msg.get("payload")
    return tuple(payload.columns) if is_table(payload) else ()
