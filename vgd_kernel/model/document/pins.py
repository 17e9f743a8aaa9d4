r"""Pinned outputs: finds, checks and removes pins, and replaces pinned nodes during development.

A pin is a node's saved output, which a stand-in sends instead of running the node. It is stored
under the ``vgd`` key of its node. `vgd_kernel.services.pins` writes and reads it:

    "vgd": {"pin": {"format": 2, "messages": 1, "json": "[[{\"payload\":7}]]"}}

The messages are in one string (``json``, or ``zlib`` when compressed), because a browser would
round large integers and reorder keys. Format 1 is a list of messages per output, in the JSON made
for display. It cannot be converted, because it may hold only the first rows of a table:

    "vgd": {"pin": [[{"payload": 7}]]}

Only `with_pins` makes pins take effect, and `vgd_kernel.notebook.pinning` decides for which runs.
"""

import json
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.checks.view import View, make_problem
from vgd_kernel.model.context import Context
from vgd_kernel.model.document.expand import SUBFLOW_PREFIX
from vgd_kernel.model.document.step_settings import stored_step_settings
from vgd_kernel.model.errors import FlowError, NodeConfigError, Problem
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.message import Message, clone
from vgd_kernel.model.node import FiresOn, Node, NodeSpec, OutputsFrom, Receive
from vgd_kernel.model.registry import Registry
from vgd_kernel.toolkit.net.http import HttpRequest, HttpResponse
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.telemetry.tracing import TRACE_KEY

Pin = Mapping[str, Any] | list[list[Message]]
"""A pin as it is stored, in either format."""

FORMAT = 2

MAX_STORED_BYTES = 5_000_000
"""The limit for all pins of a flow. A browser sends the flow in one WebSocket message, which
Jupyter limits to 10 MiB."""

_START_DELAY_S = 0.1
"""The same delay as for inject and read table, so that the caller can subscribe first."""

_KEPT = ("id", "z", "g", "d", "name", "x", "y", "wires")
"""The keys of an entry that its stand-in inherits."""


@dataclass(frozen=True, slots=True)
class PinReader:
    """The service that decodes pins; only runs that may use pins have it."""

    read: Callable[[Pin], list[list[Message]]]


class Pinned(Node):
    """Sends the pinned messages whenever the node that it replaces would fire.

    **Output**: the pinned messages of each output, with the ``_msgid`` of the incoming message.
    """

    spec = NodeSpec(
        type="vgd-pinned",
        category="common",
        color="#DDDDDD",
        icon="pin",
        reaches="nothing",
        outputs=OutputsFrom("outputs"),
    )

    pin: str = "[]"  # JSON text, so that no variable or subflow id is substituted in it
    outputs: int = 1
    at_start: bool = False
    is_step: bool = False
    is_dependent: bool = False

    def is_source(self) -> bool:
        """Return whether it may fire at the start."""
        return self.at_start

    def can_be_first_step(self) -> bool:
        return self.is_step

    def ignores_message(self) -> bool:
        """Return whether the node that it replaces does, so that it fires as often."""
        return self.is_dependent

    def start(self, ctx: Context) -> Receive:
        """Decode the pin and return the handler."""
        pinned: list[list[Message]] = []
        failure = ""
        try:
            pinned = ctx.service(PinReader).read(json.loads(self.pin))
        except FlowError as error:
            failure = str(error)
            ctx.status("red", "ring", "unusable pin")
            ctx.log(failure, level="warn")
        else:
            ctx.status("blue", "ring", "pinned")
            ctx.log("This node sends its pinned output instead of running.")

        def receive(msg: Message) -> None:
            if failure:
                ctx.error(failure, msg)
                return
            send_stored(ctx, pinned, msg)

        def begin() -> None:
            if not platform(ctx).senders:
                receive({"_msgid": ctx.new_id()})

        if self.at_start:
            platform(ctx).after_start(_START_DELAY_S, begin)
        return receive


def send_stored(ctx: Context, outputs: list[list[Message]], cause: Message) -> None:
    """Send copies of the stored messages of each output, as the result of a message."""
    inherited = {key: value for key, value in cause.items() if is_per_call(key, value)}
    for send, messages in zip(ctx.outputs, outputs, strict=False):
        for message in messages:
            send(clone({**message, **inherited}))


def place_of(entry: Mapping[str, Any]) -> Entry:
    """Return the part of an entry that its stand-in inherits."""
    return {key: entry[key] for key in _KEPT if key in entry}


def is_per_call(key: str, value: Any) -> bool:
    """Return whether a property ties a message to one request or call.

    It is not pinned, but taken from the message that fires the node, so the caller gets an answer.
    """
    is_open_request = isinstance(value, HttpRequest | HttpResponse)
    return is_open_request or key in ("_msgid", "_linkSource", TRACE_KEY)


def pins_of(entry: Mapping[str, Any]) -> Pin | None:
    own = entry.get("vgd")
    pin = own.get("pin") if isinstance(own, Mapping) else None
    if isinstance(pin, Mapping) and "format" in pin:
        return pin
    if not isinstance(pin, list) or not any(pin):
        return None
    ports = [port if isinstance(port, list) else [] for port in pin]
    return [[dict(msg) for msg in port if isinstance(msg, Mapping)] for port in ports]


def without_pin(entry: Mapping[str, Any]) -> Entry:
    if pins_of(entry) is None:
        return dict(entry)
    own = {key: value for key, value in entry["vgd"].items() if key != "pin"}
    rest = {key: value for key, value in entry.items() if key != "vgd"}
    return {**rest, "vgd": own} if own else rest


def without_pins(document: FlowDocument) -> FlowDocument:
    """Return a copy of a flow without pins, or the flow itself if it has none."""
    if all(pins_of(entry) is None for entry in document):
        return document
    return FlowDocument(map(without_pin, document.entries()))


def with_pins(document: FlowDocument, registry: Registry | None = None) -> FlowDocument:
    """Return a copy of a flow with stand-ins for its pinned nodes, or the flow if it has none.

    A node that waits for events, such as a timer or a request, keeps running under another id as
    the trigger of its stand-in.

    Args:
        registry: The node types, which know when their nodes fire. Without it, only on input.
    """
    if all(pins_of(entry) is None for entry in document):
        return document
    entries: list[Entry] = []
    for entry in document.entries():
        pin = pins_of(entry)
        if pin is None or "wires" not in entry:
            entries.append(entry)
            continue
        fires = fires_on(entry, document, registry) if registry is not None else "input"
        outputs = len(entry["wires"]) if isinstance(entry["wires"], list) else 0
        wait = stored_step_settings(entry).get("wait")
        entries.append(
            place_of(entry)
            | {"type": Pinned.spec.type, "pin": json.dumps(pin), "outputs": max(1, outputs)}
            | {"at_start": fires == "start"}
            | (_triggering(entry, registry) if registry else {})
            | ({"vgd": {"wait": wait}} if isinstance(wait, bool) else {})
        )
        if fires == "events":
            entries.append(_trigger(entry))
    return FlowDocument(entries)


def _triggering(entry: Entry, registry: Registry) -> dict[str, bool]:
    """Return the fields that make a stand-in start and wait like the node that it replaces."""
    node_type = registry.get(entry["type"])
    if node_type is None:
        return {}
    try:
        config = node_type.load(entry)
    except NodeConfigError:
        return {}
    fields = {"is_step": config.can_be_first_step(), "is_dependent": config.ignores_message()}
    return {name: True for name, is_set in fields.items() if is_set}


def _trigger(entry: Entry) -> Entry:
    trigger: Entry = without_pin(entry) | {"id": f"{entry['id']}:trigger", "wires": [[entry["id"]]]}
    if "secrets" in trigger.get("vgd", ()):  # they are stored under the id of the node
        trigger["vgd"] = {"secretsOf": entry["id"], **trigger["vgd"]}
    return trigger


def fires_on(entry: Mapping[str, Any], document: FlowDocument, registry: Registry) -> FiresOn:
    """Return when a pinned node fires, besides on a message or a press; see `Node.fires_on`."""
    if entry["type"].startswith(SUBFLOW_PREFIX):
        subflow = entry["type"].removeprefix(SUBFLOW_PREFIX)
        return "start" if subflow in document and not document.entry(subflow).get("in") else "input"
    node_type = registry.get(entry["type"])
    try:
        return "input" if node_type is None else node_type.load(entry).fires_on()
    except NodeConfigError:
        return "input"


def sends_at_start(document: FlowDocument, registry: Registry) -> bool:
    """Return whether some node of a flow fires when it starts."""
    return any(fires_on(x, document, registry) == "start" for x in document if "wires" in x)


def is_display_table(value: Any) -> bool:
    """Return whether a value is a table in the JSON form for display (`to_jsonable`)."""
    return (
        isinstance(value, dict)
        and value.keys() == {"type", "columns", "data", "rows"}
        and value["type"] == "DataFrame"
        and isinstance(value["data"], list)
        and isinstance(value["rows"], int | float)
    )


def truncation_of(pin: Pin) -> str:
    """Return what a pin in the list format is known to lack, or an empty string."""
    pending: list[Any] = [pin] if isinstance(pin, list) else []
    while pending:
        value = pending.pop()
        if is_display_table(value):
            if (rows := len(value["data"])) < value["rows"]:
                return (
                    f"The pinned output contains only {rows:,} of the table's "
                    f"{value['rows']:,.0f} rows"
                )
        elif isinstance(value, list | dict):
            pending += value.values() if isinstance(value, dict) else value
    return ""


def check_pins(view: View) -> Iterator[Problem]:
    for entry in view.running():
        pin = pins_of(entry)
        if pin is None:
            continue
        if truncation := truncation_of(pin):
            seen, expected = truncation, "all rows"
            action = "The node will fail when it runs. Unpin the output and pin it again."
        else:
            seen, expected = "This node's output is pinned", ""
            action = "Unpin it when you are done. Jobs and deployments ignore pinned data."
        yield make_problem(entry, "vgd.pin", seen, expected, action, code="pinned")
