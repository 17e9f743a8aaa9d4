"""Protocols for running Node-RED's community nodes (*guests*) in Node.js.

A guest has no Python class, so `GuestTypes` generates one from the files of its npm package. A
`Host` runs the guests of a run and the core nodes around them (`engine.planning.islands`). The
engine notifies it when nodes start or stop, and of which wires are observed.
"""

from collections.abc import Callable, Collection, Coroutine, Iterable, Mapping
from enum import IntEnum
from pathlib import Path
from typing import Any, ClassVar, Literal, Protocol

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import Node, Receive
from vgd_kernel.toolkit.runtime.folders import FlowFolder
from vgd_kernel.toolkit.runtime.platform_context import PlatformContext
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials
from vgd_kernel.toolkit.telemetry.events import LogLevel


@dataclass(frozen=True, slots=True)
class PackageOrigin:
    """The npm package and files that define a community node type.

    Attributes:
        set: The key of the type's file under ``node-red.nodes`` in ``package.json``.
        html: The file with its form.
        icon: The icon's name in the form: ``timer.svg``, ``font-awesome/fa-clock-o``.
        icon_url: The icon as a data URL, or empty if the package does not contain it.
        credential_labels: The name and label of each credential that the form labels.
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
    """A run service that is present if the settings need Node-RED's runtime for some core nodes.

    Attributes:
        reason: Returns a sentence that says why a node's tab must run there, or an empty string.
    """

    reason: Callable[[Entry], str]


@dataclass(frozen=True, slots=True)
class NodeRedRuntime:
    """A run service that sends functions to Node-RED if their result may differ in Python.

    Attributes:
        obstacle: Returns a sentence that says why its runtime cannot be used, or an empty string.
    """

    obstacle: Callable[[], str]


class EndsWhenIdle:
    """Marks a run that ends when idle, such as a job; its host must detect unreported work."""


@dataclass(frozen=True, slots=True)
class PreloadedPackages:
    """A run service that lists packages to load even if no node uses them, as Node-RED does.

    Attributes:
        names: Returns their present names.
    """

    names: Callable[[], Collection[str]]


class Interest(IntEnum):
    """The detail in which a host reports a port. Each level includes the previous ones."""

    NOTHING = -1
    """A Python node would ignore the messages, so they need not be sent."""
    COUNTS = 0
    SAMPLES = 1
    COPIES = 2
    STEPS = 3
    """The run itself delivers its messages."""


@dataclass(frozen=True, slots=True)
class WatchState:
    """The events that a host must report.

    Attributes:
        ports: The levels of each hosted node: first for input without a wire, then for its outputs.
        heard: The nodes whose completions have a listener.
        is_stepping: Hooks or traces need every message to pass through the run.
        is_durable: Contexts must be saved before a message counts as handled.
        is_status_heard: The run has a status node.
        is_shown: A canvas or a notebook shows the run, so reports should be prompt.
        has_stable_ids: The host numbers parts; see `engine.delivery.part_ids`.
        matches_ids: The first message of each output keeps the ID of its input.
    """

    ports: Mapping[str, list[Interest]]
    heard: list[str]
    is_stepping: bool
    is_durable: bool
    is_status_heard: bool
    is_shown: bool
    has_stable_ids: bool
    matches_ids: bool


class LentContexts(Protocol):
    """The context stores of a run while they are lent to one host process."""

    def handlers(self) -> Mapping[str, Callable[..., Any]]:
        """Return the handlers for the process's requests, by name."""

    def save(self, name: str, scope: str, key: str, value: Any) -> None:
        """Save a value from the process in the named store."""

    def close(self) -> None:
        """Record that the process has exited."""


class RunView(Protocol):
    """The interface through which a host accesses its run."""

    def entries(self) -> Mapping[str, Entry]:
        """Return the running nodes, with subflows and variables expanded, and current wires.

        Config nodes have no ``wires``. Hosted core nodes have the defaults of omitted fields.
        """

    def document(self) -> Iterable[Mapping[str, Any]]:
        """Return the entries as the author wrote them."""

    def is_redeployed(self) -> bool:
        """Return whether the run has had a deploy since it started."""

    def start_of(self, id: str) -> int:
        """Return a number that changes whenever a node restarts."""

    def folder(self) -> FlowFolder:
        """Return the folder of the run."""

    def identity(self) -> object:
        """Return the object that identifies the run in an `HttpRoute`."""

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
        """Lend the context stores to a process.

        Args:
            recall: Blocks until the process has saved all values, or those of a given store and
                scope. Given a key too, it blocks until the process has handed that key back.
            remove: Notifies the process that a scope of a store was removed.
        """

    def release_locks(self, restarted: Iterable[str]) -> None:
        """Release the locks in contexts that the ended timers and calls of some nodes held."""

    def watching(self) -> WatchState:
        """Return what the host must report now."""

    def count(self, id: str, port: int, count: int, last: Message | None = None) -> None:
        """Count messages that the host has delivered itself; port -1 is an input without a wire."""

    def deliver(self, sender: str, id: str, msg: Message) -> None:
        """Queue a message for a node; the host counts it."""

    def handle(self, id: str, msg: Message) -> None:
        """Let Python's version of a hosted core node handle a message."""

    def env(self, container: str, group: str, name: str) -> Any:
        """Return an environment variable as seen in a container or one of its groups."""

    def report_loading(self, id: str, text: str) -> None:
        """Report that a guest is not started in its host yet, and what it waits for."""

    def report_loaded(self, id: str, failure: str = "") -> None:
        """Report that the host has started a guest, or why the guest does not run."""

    def log(self, level: LogLevel, text: str) -> None:
        """Write a line that belongs to no node."""

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        """Keep the run busy while a coroutine runs; it is cancelled at stop."""


class Host(Protocol):
    """Runs the community nodes of one run."""

    def admit(self, node: Node | None, ctx: PlatformContext) -> Receive | None:
        """Start a node in the host, as `Node.start` does. None is a subflow instance."""

    def changed(self) -> None:
        """Called when the run has started or has switched to another document."""

    def watching_changed(self) -> None:
        """Called when `RunView.watching` may have changed."""

    def refresh(self, holder: str, msgs: Iterable[Message]) -> None:
        """Update the copies that a Python node holds; see `PlatformContext.refresh`."""

    def failed_functions(self) -> Mapping[str, str]:
        """Return why function nodes did not start, by ID."""

    async def wait_started(self) -> None:
        """Wait until the admitted nodes have started or failed."""

    async def is_idle(self) -> bool:
        """Update the counts, and return whether no hosted node is handling a message."""

    async def ask_admin(self, method: str, path: str, body: str = "", type: str = "") -> Any:
        """Answer a request of a node's original form with the admin routes of packages."""

    async def close(self) -> None:
        """Stop the host within a bounded time."""


class Guest(NodeWithCredentials):
    """Base class of the generated classes of community nodes.

    Attributes:
        origin: Its package.
        needed_credentials: The credentials that its form requires.
    """

    origin: ClassVar[PackageOrigin]
    needed_credentials: ClassVar[tuple[str, ...]] = ()
    defers_done: ClassVar[bool] = True

    @classmethod
    def follows_node_red(cls) -> bool:
        return True

    def makes_parts(self) -> Literal["stream"]:
        """A community node may send any number of messages for one input."""
        return "stream"

    def is_source(self) -> bool:
        """Always true: a dashboard button has an input, but also sends on its own."""
        return True

    def listens_or_repeats(self) -> bool:
        """Return true except for a config node, because nothing says when the node will send."""
        return not self.spec.config


class GuestTypes(Protocol):
    """Community node types, whose packages can be installed and removed at run time."""

    @property
    def classes(self) -> Mapping[str, type[Node]]:
        """The current classes, by type name."""

    @property
    def broken(self) -> Mapping[str, str]:
        """The load error of each package whose types are unknown."""

    def versions(self) -> Mapping[str, str]:
        """Return the version of each package."""

    def in_folder(self, folder: Path, *, may_run: bool = False) -> GuestTypes:
        """Return these types together with those of a flow's folder; see `Registry.in_folder`."""

    def can_run(self) -> bool:
        """Return whether their runtime is installed or can be installed."""

    def host(self, view: RunView) -> Host:
        """Return the host that runs these types in a run."""

    def install(self, name: str, version: str) -> None:
        """Install a package; blocks.

        Raises:
            VgdError: That fails, or is not allowed.
        """
