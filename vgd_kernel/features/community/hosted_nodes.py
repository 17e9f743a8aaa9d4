"""Tracks the nodes and pending messages in Node.js, and finds the cause of its crashes."""

import asyncio
import dataclasses
import re
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from vgd_kernel.features.community.flat_flow import CORE_CONFIGS, CORE_PACKAGE
from vgd_kernel.features.community.packages import Package
from vgd_kernel.features.community.sidecar_handlers import NodeJsError
from vgd_kernel.model.catalog.community import Guest, RunView
from vgd_kernel.model.flow import Entry, strings_in
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import Node, config_references
from vgd_kernel.model.registry import entry_name
from vgd_kernel.services.nodejs.process import Ending
from vgd_kernel.toolkit.runtime.platform_context import PlatformContext
from vgd_kernel.toolkit.telemetry.events import StatusFill

MAX_EXITS = 3
"""A message fails after this many processes have died with it and no cause was found."""

MAX_HANGS = 2
"""A node is disabled after hanging on this many messages, as each hang blocks all others."""

_READ_PYTHON_VALUES = frozenset({
    "change", "csv", "file", "http request", "http response", "json", "split", "switch",
    "template", "xml", "yaml",
})  # fmt: skip
"""Python's versions of these handle the messages that have a table or another Python object."""


@dataclass(slots=True, eq=False)
class HostedNode:
    """A community node or a core node that Node.js runs.

    Attributes:
        node: None for a subflow instance.
        start: A counter that increases whenever any hosted node starts.
        is_ready: Node.js has started it.
        failure: The reason that it is not running. Empty if it is running or still starting.
        is_banned: It is not deployed to Node.js again until it is restarted.
        hangs: The number of messages on which it has hung.
    """

    node: Node | None
    ctx: PlatformContext
    start: int
    is_ready: bool = False
    failure: str = ""
    is_banned: bool = False
    hangs: int = 0

    @property
    def package(self) -> str:
        """Name of its npm package."""
        return self.node.origin.name if isinstance(self.node, Guest) else CORE_PACKAGE

    @property
    def is_config(self) -> bool:
        return self.node is not None and self.node.spec.config

    @property
    def is_function(self) -> bool:
        return self.node is not None and self.node.spec.type == "function"

    def mark(self) -> dict[str, Any]:
        """Return the metadata that Node.js gets with the node's entry."""
        node = self.node
        uses = [] if node is None else [field for field, _, _ in config_references(type(node))]
        mark = {"package": self.package, "start": self.start, "uses": uses}
        mark["makesParts"] = node is not None and bool(node.makes_parts())
        if isinstance(node, Guest):
            return mark | {"set": node.origin.set}
        kind = self.ctx.node_type if node is None else node.spec.type
        returns = kind == "link out" and getattr(node, "mode", "") == "return"
        return mark | {"type": kind, "readsPython": kind in _READ_PYTHON_VALUES, "returns": returns}


@dataclass(slots=True)
class Delivery:
    """A message that Node.js has not acknowledged.

    Attributes:
        is_sent: The current process has received it.
        ends: The number of processes that had it and exited for an unknown reason.
    """

    hosted: HostedNode
    msg: Message
    acknowledged: asyncio.Future[None]
    is_sent: bool = False
    ends: int = 0

    def give_up(self, reason: str) -> None:
        """Fail the message with an error of its node."""
        if not self.acknowledged.done():
            self.acknowledged.set_exception(NodeJsError(reason))


_FUNCTION = re.compile(r"Function node(?: \w+)?:(.+?)(?: \[|:\d+:\d+)")


@dataclass(frozen=True, slots=True)
class Culprit:
    """An ``input`` (by delivery number), a ``node`` (by ID) or a ``package``."""

    kind: str
    name: str
    node: str = dataclasses.field(default="", compare=False)
    """The node that was processing an input."""


class CrashAnalyzer:
    """Identifies the code that crashed or hung Node.js, so that the next process can skip it.

    ``scripts/blame.js`` writes a *mark* that names the code it called last, and a hung process
    prints its stack. A process can also be killed from outside, so an exit counts against a suspect
    only the second time. A hang counts immediately. Each mark costs a write, so messages on wires
    inside Node.js are marked only for a while after a failure.
    """

    def __init__(self) -> None:
        self._suspected: Counter[Culprit] = Counter()
        self.has_failed = False

    def judge(
        self, ending: Ending, mark: str, packages: Iterable[Package]
    ) -> tuple[Culprit | None, bool]:
        """Return the suspect, if any, and whether to skip it from now on."""
        kind, _, name = mark.partition("\n")[0].partition(" ")
        is_marked, self.has_failed = self.has_failed, True
        if kind == "input":
            number, _, node = name.partition(" ")
            suspect = Culprit(kind, number, node)
        elif kind in ("node", "package"):
            suspect = Culprit(kind, name)
        elif is_marked and ending.is_hung and (match := _FUNCTION.search("\n".join(ending.output))):
            suspect = Culprit("node", match[1])
        elif name := package_in("\n".join(ending.output) if ending.is_hung else "", packages):
            suspect = Culprit("package", name)
        else:
            return None, False
        self._suspected[suspect] += 1
        is_guilty = ending.is_hung or self._suspected[suspect] > 1
        if is_guilty:
            del self._suspected[suspect]
        return suspect, is_guilty


def package_in(stack: str, packages: Iterable[Package]) -> str:
    """Return the name of the first package in a stack trace, or an empty string."""
    text = stack.replace("\\", "/")
    places = [(text.find(f"{p.folder.as_posix()}/{p.script}"), p.name) for p in packages]
    return min((place for place in places if place[0] >= 0), default=(0, ""))[1]


class HostedNodes:
    """The hosted nodes of one run. Reports their failures as node statuses and errors.

    Attributes:
        deliveries: The unacknowledged messages by number, oldest first.
    """

    def __init__(self, view: RunView) -> None:
        self._view = view
        self._noticed: list[HostedNode] = []
        self.by_id: dict[str, HostedNode] = {}
        self.deliveries: dict[int, Delivery] = {}

    def admitted(self) -> dict[str, HostedNode]:
        """Return those that are not banned, by id."""
        return {id: hosted for id, hosted in self.by_id.items() if not hosted.is_banned}

    def of(self, node: str = "", package: str = "") -> list[HostedNode]:
        """Return the node with an ID, or else all nodes of a package."""
        if node in self.by_id:
            return [self.by_id[node]]
        return [hosted for hosted in self.by_id.values() if hosted.package == package]

    def notice(self, fill: StatusFill = "", text: str = "") -> None:
        """Show on all nodes why they are waiting for Node.js. Without arguments, clear it."""
        nodes = [hosted for hosted in self.by_id.values() if not hosted.failure]
        nodes = [hosted for hosted in nodes if isinstance(hosted.node, Guest)] or nodes
        for hosted in nodes:
            if text or hosted in self._noticed:
                hosted.ctx.status(fill, "ring" if text else "", text)
        self._noticed = nodes if text else []

    def show(self, hosted: HostedNode, reason: str) -> None:
        """Show an error on a node, and for a config node also on the nodes that use it."""
        hosted.ctx.error(reason)
        hosted.ctx.status("red", "ring", reason)
        if hosted.is_config:
            entries, name = self._view.entries(), hosted.ctx.name or hosted.ctx.node_type
            for id, user in self.by_id.items():
                if user is not hosted and hosted.ctx.id in strings_in(entries.get(id)):
                    user.ctx.status("red", "ring", f"{name}: {reason}")

    def ban(self, nodes: Iterable[HostedNode], reason: str) -> None:
        """Disable nodes until they are restarted."""
        for hosted in nodes:
            if not hosted.is_banned:
                hosted.is_banned = True
                self.fail(hosted, reason)

    def fail(self, hosted: HostedNode, reason: str) -> None:
        if hosted.failure != reason:
            hosted.failure = reason
            self._view.report_loaded(hosted.ctx.id, reason)
            self.show(hosted, reason)
        for delivery in self.deliveries.values():
            if delivery.hosted is hosted:
                delivery.give_up(reason)

    def started(self, failures: Mapping[str, str], unmet: Mapping[str, str]) -> None:
        """Record that Node.js has started all nodes that it could.

        Args:
            unmet: The unmet Node.js or Node-RED version requirements, by package name.
        """
        entries = self._view.entries()
        for id, hosted in self.admitted().items():
            if not hosted.is_ready or hosted.failure or id in failures:
                hosted.is_ready = True
                self._started(hosted, entries[id], failures.get(id, ""))
                if id not in failures and (need := unmet.get(hosted.package)):
                    hosted.ctx.log(f"{need}; it may not work.", level="warn")
        for id in failures.keys() - self.by_id.keys():
            name = entry_name(entries[id]) if id in entries else id
            self._view.log("error", f'The config node "{name}" in Node.js: {failures[id]}')

    def _started(self, hosted: HostedNode, entry: Entry, failure: str) -> None:
        present = entry.get("credentials") or {}
        guest = hosted.node if isinstance(hosted.node, Guest) else None
        absent = (
            [name for name in guest.credential_fields if not present.get(name)] if guest else []
        )
        advice = f"It is missing the credentials {', '.join(absent)}. Enter them in its form."
        unreachable = self._unreachable_config(guest, entry) if guest else ""
        if failure:
            advice = unreachable or (advice if absent else "")
            self.fail(hosted, f"{failure.rstrip('.')}. {advice}".strip())
            return
        if hosted.failure:
            hosted.failure = ""
            hosted.ctx.status()
        self._view.report_loaded(hosted.ctx.id)
        if unreachable or (guest and set(absent).intersection(guest.needed_credentials)):
            self.show(hosted, unreachable or advice)

    def _unreachable_config(self, guest: Guest, entry: Entry) -> str:
        """Return an error if a node uses a config node that Node.js does not have."""
        for field, kind, _ in config_references(type(guest)):
            id = entry.get(field)
            is_pythons = isinstance(id, str) and id not in self.by_id and kind not in CORE_CONFIGS
            if is_pythons and id in self._view.entries():
                return (
                    f'Community nodes cannot use a "{kind}" config node; the supported built-in '
                    f"config nodes are {', '.join(sorted(CORE_CONFIGS))}. Use a built-in node "
                    "instead."
                )
        return ""

    def blame(self, ending: Ending, suspect: Culprit | None, *, is_guilty: bool) -> None:
        """Fail the message, or disable the nodes, that crashed a process."""
        reason = f"Node.js {ending.reason}"
        guilty = suspect if is_guilty else None
        nodes = self.of(**{guilty.kind: guilty.name}) if guilty and guilty.kind != "input" else []
        for number, delivery in self.deliveries.items():
            delivery.ends += delivery.is_sent and suspect is None
            is_cause = guilty is not None and guilty == Culprit("input", str(number))
            if is_cause or delivery.ends >= MAX_EXITS:
                hosted = self.by_id.get(guilty.node if guilty and is_cause else "", delivery.hosted)
                hosted.ctx.status("red", "ring", reason)
                who = "this node" if hosted is delivery.hosted else f'"{hosted.ctx.label}"'
                delivery.give_up(
                    f"{reason} while {who} was processing the message, so the message failed."
                )
                hosted.hangs += is_cause and ending.is_hung
                nodes += [hosted] if hosted.hangs >= MAX_HANGS else []
        advice = (
            " If it just needs more time, increase VGD_NODE_SILENCE_S." if ending.is_hung else ""
        )
        self.ban(
            nodes,
            f"{reason} in the code of this node or its package. The node is disabled until it is "
            f"changed or the flow is restarted.{advice}",
        )
