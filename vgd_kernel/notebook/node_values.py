"""Implements ``run.output`` and ``run.input``, and generates cell code that calls them.

They return exactly what was sent, or raise an error. Read a `Retention` on the engine's thread.
"""

import json
import keyword
import re
import warnings
from collections.abc import Collection, Container, Sequence
from typing import Any, Literal

from vgd_kernel.model import FlowDocument, Message
from vgd_kernel.model.document.expand import SUBFLOW_PREFIX
from vgd_kernel.model.errors import FlowError, UnknownNodeError
from vgd_kernel.model.registry import Registry, entry_name
from vgd_kernel.services.inspection.node_data import NodeData, PortData, RetainedMessage
from vgd_kernel.services.inspection.retention import MAX_MESSAGES, Retention
from vgd_kernel.services.inspection.snapshots import private_message
from vgd_kernel.toolkit.builder.variable_names import data_name
from vgd_kernel.toolkit.values.deferred import computed

Side = Literal["input", "output"]

_KEEP_ALL = "Run the flow again with flow.run(keep_data=True)."


def resolve_name(document: FlowDocument, node: Any) -> Any:
    """Prefer the node with this name to an unnamed one with it as automatic ID; else ``node``."""
    entry = document.entry(node) if isinstance(node, str) and node in document else None
    if entry is None or entry.get("name") or node != entry["type"].replace(" ", "-"):
        return node
    named = [each["id"] for each in document if each.get("name") == node]
    return named[0] if len(named) == 1 else node


def running_id(document: FlowDocument, node: str) -> str:
    """Return the id in a run of a node that is named by id, by name, or as ``INSTANCE/NODE``.

    Raises:
        UnknownNodeError: There is no such node, or its subflow is used several times.
    """
    node, paths = resolve_name(document, node), _paths(document)
    if node in paths:
        return str(node)
    matches = [
        id
        for id, steps in paths.items()
        for names in (_spellings(document, steps), _spellings(document, steps[-1:]))
        if node in names
    ]
    if len(set(matches)) == 1:
        return matches[0]
    if matches:
        choices = ", ".join(f'"{path_of(document, id)}"' for id in dict.fromkeys(matches))
        raise UnknownNodeError(f'"{node}" matches several nodes. Use one of {choices}.')
    return str(document.find(node)["id"])


def outermost_id(document: FlowDocument, id: str) -> str:
    """Return the ID of the subflow instance on a tab that contains a node of a run, or ``id``."""
    return _paths(document).get(id, (id,))[0]


def with_inner_ids(document: FlowDocument, ids: Collection[str]) -> set[str]:
    """Return some IDs, and those in a run of the nodes inside the subflow instances among them."""
    return {*ids, *(id for id, path in _paths(document).items() if path[0] in ids)}


def name_in_errors(document: FlowDocument, node: str) -> str:
    """Return a node's label if ``node`` is its ID, or else ``node`` unchanged."""
    node = resolve_name(document, node)
    return entry_name(document.entry(node)) if node in document else node


def path_of(document: FlowDocument, id: str) -> str:
    """Return how code names a node of a run: by names where they are unique, otherwise by ids.

    A node that was drawn is named by the ID that its code gives it, which outlives a restart.
    """
    fresh_ids = {live: fresh for fresh, live in document._aliases.items()}
    names = [entry.get("name") for entry in document]
    steps = _paths(document).get(id, (id,))
    own = (document.entry(step).get("name") if step in document else None for step in steps)
    return "/".join(
        name if name and names.count(name) == 1 else fresh_ids.get(step, step)
        for step, name in zip(steps, own, strict=True)
    )


def _paths(document: FlowDocument) -> dict[str, tuple[str, ...]]:
    """Map each node's ID in a run to the IDs of its enclosing subflow instances and its own."""
    inside: dict[str, list[str]] = {e["id"]: [] for e in document if e["type"] == "subflow"}
    ahead: list[tuple[str, ...]] = []
    for entry in document:
        if entry.get("z") in inside:
            inside[entry["z"]].append(entry["id"])
        elif "wires" in entry or "x" in entry:
            ahead.append((entry["id"],))
    for steps in ahead:
        subflow = document.entry(steps[-1])["type"].removeprefix(SUBFLOW_PREFIX)
        ahead += [(*steps, id) for id in inside.get(subflow, ()) if id not in steps]
    return {"-".join(steps): steps for steps in ahead}


def _spellings(document: FlowDocument, steps: Sequence[str]) -> list[str]:
    first = [steps[0], *filter(None, [document.entry(steps[0]).get("name")])]
    first += [fresh for fresh, live in document._aliases.items() if live == steps[0]]
    if len(steps) == 1:
        return first
    return [f"{name}/{rest}" for name in first for rest in _spellings(document, steps[1:])]


def data_of(retention: Retention, id: str, name: str) -> NodeData:
    """Return the data of a node in the last run.

    Raises:
        FlowError: There is none.
    """
    if retention.policy == "none":
        raise FlowError(f"The run was started with keep_data=False. {_KEEP_ALL}")
    data = retention.last_run_data(id)
    if data is None:
        raise FlowError(f'Node "{name}" was not part of this run.')
    return data


def has_value(data: NodeData, side: Side) -> bool:
    """Return whether a node has received a message, or has sent one."""
    return any(port.count for port in (data.inputs if side == "input" else data.outputs))


def has_run(data: NodeData) -> bool:
    return has_value(data, "input") or has_value(data, "output") or bool(data.errors)


def output_value(data: NodeData, name: str, port: int, number: int | None, *, whole: bool) -> Any:
    """Return a copy of the payload that a node sent, or of the ``whole`` message."""
    retained = output_of(data, name, port, number)
    if number is None and data.errors and data.errors[-1].time_s > retained.time_s:
        text = f'Node "{name}" failed after it sent this value: {data.errors[-1].text}'
        warnings.warn(text, stacklevel=3)
    return _value_of(retained, whole=whole)


def input_value(
    document: FlowDocument,
    data: NodeData,
    name: str,
    sender: str | None,
    number: int | None,
    *,
    whole: bool,
) -> Any:
    """Return a copy of the payload that a node received, or of the ``whole`` message."""
    origin = sender and running_id(document, sender)
    paths = _paths(document)
    if origin in paths and document.entry(paths[origin][-1])["type"].startswith(SUBFLOW_PREFIX):
        # the messages of an instance come from the nodes inside it
        inner = (each.sender for each in data.inputs if each.sender.startswith(f"{origin}-"))
        origin = next(inner, origin)
    return _value_of(input_of(data, name, origin, number), whole=whole)


def _value_of(retained: RetainedMessage, *, whole: bool) -> Any:
    if retained.is_shared:
        text = "This value holds an object that was not copied, so later nodes may have changed it."
        warnings.warn(text, stacklevel=4)
    msg = own_copy(retained)
    return msg if whole else msg.get("payload")


def output_of(data: NodeData, name: str, port: int, number: int | None) -> RetainedMessage:
    """Return a message that a node sent; the last one if ``number`` is None.

    Raises:
        FlowError: There is none, or it was not retained whole.
    """
    if not data.outputs:
        raise FlowError(f'Node "{name}" has no output. Use run.input() for what it received.')
    ports = [each for each in data.outputs if each.port == port]
    if not ports:
        last = max(each.port for each in data.outputs)
        raise FlowError(f'Node "{name}" has no output {port}. Its last output is port={last}.')
    if not any(each.count for each in ports):
        used = [f"port={each.port}" for each in data.outputs if each.count]
        why = f"It sent messages on {', '.join(used)}." if used else _why_nothing(data)
        raise FlowError(f'Node "{name}" has sent nothing on output {port}. {why}')
    return _choose(ports, f'that node "{name}" sent', number)


def input_of(data: NodeData, name: str, sender: str | None, number: int | None) -> RetainedMessage:
    """Return a message that a node received, from any node if ``sender`` is None.

    Raises:
        FlowError: There is none, or it was not retained whole.
    """
    ports = [each for each in data.inputs if sender in (None, each.sender)]
    if not ports:
        origin = "" if sender is None else " from that sender"
        raise FlowError(f'Node "{name}" has received nothing{origin}.')
    return _choose(ports, f'that node "{name}" received', number)


def _why_nothing(data: NodeData) -> str:
    if data.errors:
        return f"It failed: {data.errors[-1].text}"
    if data.inputs:
        return "It has received messages, and may still be working."
    return "It has received nothing. Start the flow with run.send() on its inject node."


def _choose(ports: Sequence[PortData], which: str, number: int | None) -> RetainedMessage:
    if number is None:
        for port in ports:
            if port.count and port.last is None:
                raise FlowError(
                    f"The last of the {port.count:,} messages {which} was not retained, to keep "
                    f"the flow fast and its memory bounded. {_KEEP_ALL}"
                )
    matches = [each for port in ports for each in port.messages if number in (None, each.number)]
    if not matches:
        count = max(port.count for port in ports)
        if number is not None and not 0 < number <= count:
            raise FlowError(f"The messages {which} are numbered from 1 to {count:,}.")
        raise FlowError(
            f"Message {number} {which} was not retained. An output keeps at most {MAX_MESSAGES}."
        )
    message = max(reversed(matches), key=lambda each: each.time_s)
    if message.omitted:
        raise FlowError(
            f"The message {which} is incomplete. {message.omitted} {_KEEP_ALL} For data above "
            "1 GB, call run.messages() on the next node before you start the flow."
        )
    return message


def own_copy(message: RetainedMessage) -> Message:
    """Return a message that the caller may change."""
    return private_message(computed(message.msg))


def cell_code(
    document: FlowDocument,
    holder: str,
    data: NodeData,
    id: str,
    message: RetainedMessage,
    names: Container[str],
    registry: Registry,
) -> str:
    """Return the code of a cell that assigns a message to a variable that is not in ``names``.

    ``holder`` is the variable that holds the flow.

    Raises:
        FlowError: The message is neither an input nor an output.
    """
    for side, ports in (("output", data.outputs), ("input", data.inputs)):
        for port in ports:
            if not any(each.msg is message.msg for each in port.messages):
                continue
            arguments = [_node_argument(document, holder, id)]
            if side == "output" and port.port:
                arguments.append(f"port={port.port}")
            if side == "input" and len(ports) > 1:
                arguments.append(f"sender={_node_argument(document, holder, port.sender)}")
            if message.number != port.count:
                arguments.append(f"number={message.number}")
            if "payload" not in message.msg:
                arguments.append("message=True")
            entry = document.entry(_paths(document).get(id, (id,))[-1])
            label = f"{data_name(entry['id'], document.by_id(), registry) or entry['type']} {side}"
            variable = free_name(label, names)
            return f"{variable} = {holder}.{side}({', '.join(arguments)})\n{variable}"
    raise FlowError("Only inputs and outputs can be put into a variable.")


def _node_argument(document: FlowDocument, holder: str, id: str) -> str:
    """Return the code that names a node, both now and after the cells have run again."""
    path = id and path_of(document, id)
    literal = json.dumps(path, ensure_ascii=False)
    if path in document._aliases and path in document:
        # Another node has this ID until then. Only ``flow["…"]`` prefers the ID from the code.
        return f"{holder}[{literal}]"
    return literal


def free_name(label: str, names: Container[str]) -> str:
    """Return a variable name for a label that is not among ``names``."""
    base = re.sub(r"\W+", "_", label.lower()).strip("_")
    if not base.isidentifier() or keyword.iskeyword(base):
        base = f"node_{re.sub(r'[^a-z0-9_]', '', base)}"
    name, number = base, 1
    while name in names:
        number += 1
        name = f"{base}_{number}"
    return name
