"""Nodes that another runtime plays: Node-RED's community nodes, in Node.js.

Such a *guest* has no class in any Python package; a `GuestTypes` makes one of what the package's
own files say. A `Host` runs the guests of a run, and the core nodes around them (`engine.islands`).
The engine tells it when nodes have started or stopped, and which wires somebody watches.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Coroutine, Iterable, Mapping
from dataclasses import dataclass
from enum import IntEnum
from pathlib import Path
from typing import Any, ClassVar, Literal, Protocol

from vgd_kernel.model.credentials import NodeWithCredentials
from vgd_kernel.model.events import LogLevel
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.folders import FlowFolder
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import Node, Receive
from vgd_kernel.model.platform_context import PlatformContext


@dataclass(frozen=True, slots=True)
class Origin:
    """Where a guest's type comes from.

    Attributes:
        name: Of the npm package.
        version: Of the package.
        folder: Where the package lies.
        set: Key of the type's file under ``node-red.nodes`` of ``package.json``.
        html: File of its form.
        icon: As the form names it: ``timer.svg``, ``font-awesome/fa-clock-o``.
        icon_url: The icon as a data URL, where the package has it; else empty.
        credential_labels: The name of each credential that its form labels, with that label.
    """

    name: str
    version: str
    folder: str
    set: str
    html: str
    icon: str
    icon_url: str
    credential_labels: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True, slots=True)
class NodeRedDemand:
    """A service of runs whose settings need Node-RED's runtime for some core nodes.

    Attributes:
        reason: Returns a sentence that says why the tab of a node must run there; else nothing.
    """

    reason: Callable[[Entry], str]


class EndsWhenIdle:
    """A service of runs such as jobs, whose host must also notice work that no node reports."""


@dataclass(frozen=True, slots=True)
class StandingPackages:
    """A service of runs that load packages even if no node uses them, as Node-RED does.

    Attributes:
        names: Returns their present names.
    """

    names: Callable[[], Collection[str]]


class Interest(IntEnum):
    """What the run wants of a port in a host: each level includes those before it."""

    COUNTS = 0
    SAMPLES = 1
    COPIES = 2
    STEPS = 3
    """The run itself delivers its messages."""


@dataclass(frozen=True, slots=True)
class Watching:
    """What a host must report.

    Attributes:
        ports: For each hosted node, its input without a wire and then its outputs.
        heard: The nodes whose completions somebody hears.
        is_stepping: Hooks, traces or checkpoints need every message to pass through the run.
        is_durable: Contexts must be saved before a message counts as handled.
        is_status_heard: The run has a status node.
        is_shown: A canvas or a notebook shows the run, so reports should not wait long.
    """

    ports: Mapping[str, list[Interest]]
    heard: list[str]
    is_stepping: bool
    is_durable: bool
    is_status_heard: bool
    is_shown: bool


class LentContexts(Protocol):
    """The contexts of a run, as one process of a host has them."""

    def handlers(self) -> Mapping[str, Callable[..., Any]]:
        """Return what answers the process, by name."""

    def save(self, name: str, scope: str, key: str, value: Any) -> None:
        """Take a value of the process for the store with a name."""

    def close(self) -> None:
        """Take note that the process is gone."""


class RunView(Protocol):
    """What a host sees of its run."""

    def entries(self) -> Mapping[str, Entry]:
        """Return the nodes that run: subflows expanded, environment values put in, live wires.

        Config nodes have no ``wires``. Hosted core nodes have the defaults of omitted fields.
        """

    def document(self) -> Iterable[Mapping[str, Any]]:
        """Return the entries as the author wrote them."""

    def folder(self) -> FlowFolder:
        """Return the folder of the run."""

    def services(self) -> Mapping[type, Any]:
        """Return the services of the run."""

    def process_environment(self) -> Mapping[str, str]:
        """Return the variables that the run's processes get."""

    def standing_packages(self) -> Collection[str]:
        """Return the packages to load even if no node uses them."""

    def containers(self) -> Mapping[str, tuple[str, str | None]]:
        """Return the name and the parent of each tab and subflow instance."""

    def context(self, id: str) -> PlatformContext | None:
        """Return the context of a node; None when the run has no such node."""

    def lend_contexts(
        self, recall: Callable[..., None], remove: Callable[[str, str], None]
    ) -> LentContexts:
        """Lend the contexts to a process.

        Args:
            recall: Returns when the process has saved all values; given a store and a scope, those
                of that scope; given also a key, when it has handed that over.
            remove: Tells the process that a scope of a store is gone.
        """

    def watching(self) -> Watching:
        """Return what the host must report now."""

    def count(self, id: str, port: int, count: int, last: Message | None = None) -> None:
        """Count messages that the host has delivered itself; port -1 is an input without a wire."""

    def resume_parts(self, id: str, msg: Message, counts: dict[int, int]) -> None:
        """Number what a node sends next for an input by the counts of one delivery."""

    def deliver(self, sender: str, id: str, msg: Message) -> None:
        """Queue a message for a node; the host counts it."""

    def handle(self, id: str, msg: Message) -> None:
        """Let Python's version of a hosted core node handle a message."""

    def env(self, container: str, group: str, name: str) -> Any:
        """Return the environment value that nodes see in a container or a group of it."""

    def report_loading(self, id: str, text: str) -> None:
        """Report that a guest is not started in its host yet, and what it waits for."""

    def report_loaded(self, id: str, failure: str = "") -> None:
        """Report that the host has started a guest, or why the guest does not run."""

    def log(self, level: LogLevel, text: str) -> None:
        """Write a line that belongs to no node."""

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        """Keep the run busy while a coroutine runs; it is cancelled at stop."""


class Host(Protocol):
    """Plays the guests of one run."""

    def admit(self, node: Node | None, ctx: PlatformContext) -> Receive | None:
        """Take a node that starts, as `Node.start` does; None is a subflow instance."""

    def changed(self) -> None:
        """Take note that the run has started, or has taken another document."""

    def watching_changed(self) -> None:
        """Take note that `RunView.watching` may have changed."""

    async def wait_started(self) -> None:
        """Wait until it has started the nodes that it has taken, or has failed to."""

    async def is_idle(self) -> bool:
        """Tell whether none of its nodes works on a message; brings the counts up to date."""

    async def ask_admin(self, method: str, path: str, body: str = "", type: str = "") -> Any:
        """Answer a request of a node's original form with the admin routes of packages."""

    async def close(self) -> None:
        """End, in bounded time: the run stops."""


class Guest(NodeWithCredentials):
    """Base of the classes that are made for guests.

    Attributes:
        origin: Its package.
        needed_credentials: Those that its form does not let a person leave out.
    """

    origin: ClassVar[Origin]
    needed_credentials: ClassVar[tuple[str, ...]] = ()
    defers_done: ClassVar[bool] = True

    def makes_parts(self) -> Literal["stream"]:
        """Say that it may send any number of messages for one input."""
        return "stream"

    def is_source(self) -> bool:
        """Say yes: a button of a dashboard has an input, and sends when nothing has come."""
        return True


class GuestTypes(Protocol):
    """Node types of packages that may come and go while the process runs."""

    @property
    def classes(self) -> Mapping[str, type[Node]]:
        """Type name to class, as of now."""

    @property
    def broken(self) -> Mapping[str, str]:
        """Package to why its types are not known."""

    def versions(self) -> Mapping[str, str]:
        """Return the version of each package."""

    def in_folder(self, folder: Path, *, may_run: bool = False) -> GuestTypes:
        """Return these types together with those of a flow's folder; see `Registry.in_folder`."""

    def can_run(self) -> bool:
        """Tell whether their runtime is there, or can be had."""

    def host(self, view: RunView) -> Host:
        """Return what runs these types in a run."""

    def bring(self, name: str, version: str) -> None:
        """Install a package; blocks.

        Raises:
            VgdError: That fails, or is not allowed.
        """
