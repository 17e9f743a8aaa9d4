"""The protocols of the services that nodes get from ``ctx.service(PROTOCOL)``.

`vgd_kernel.services` implements them, and `vgd_kernel.app` adds them to a run. The environment
variables that describe a job's run are also defined here.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import field
from pathlib import Path
from typing import Any, Concatenate, Literal, Protocol, TypeVar, runtime_checkable

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import Node, Receive, RunIn
from vgd_kernel.toolkit.runtime.append_log import Write
from vgd_kernel.toolkit.security.guard import NO_GUARD, Guard

ThingT = TypeVar("ThingT")
ResultT = TypeVar("ResultT")

RESUMED_SINCE = "VGD_RUN_SINCE"
"""The environment variable of a resumed flow. Notebooks that ran since this epoch time (``inf`` for
none) need not run again."""


class StepMemory(dict[str, tuple[str, dict[str, Any]]]):
    """The last input of each workflow step: its message ID, and the results by node.

    A run that starts in the middle of a flow needs the upstream results of an earlier run. So a
    caller that starts successive runs of one flow passes the same memory to each.

    Attributes:
        copies: The executed copy of each notebook node's latest run, by node ID.
        continued_s: When the unfinished run began that the starting run continues, in epoch time.
        writes: What that run has written, or else the latest run; see `AppendLog`.
        nested_log: The file with the same for the flows that its notebooks run.
        oldest_s: The starting run reuses no notebook run from before this epoch time.
        items_of_loops: The finished items of each loop; see `KeptItems`.
        chosen_items: A loop's ID, and the numbers of the items that the starting run repeats.
        on_result: Called with a node's ID, and whether its result was reused.
    """

    def __init__(self) -> None:
        super().__init__()
        self.copies: dict[str, Path] = {}
        self.continued_s: float | None = None
        self.writes: list[Write] = []
        self.nested_log: Path | None = None
        self.oldest_s = 0.0
        self.items_of_loops: dict[str, dict[str, Any]] = {}
        self.chosen_items: tuple[str, Sequence[int]] = ("", ())
        self.on_result: Callable[[str, bool], None] = lambda node, was_reused: None


class StepDigests(Protocol):
    """The service that tells whether steps were changed."""

    def __call__(self, entries: Any, ids: Any, registry: Any, folder: Path, /) -> str:
        """Return a hash of the settings, wires, variables and local modules of some nodes."""


@dataclass(frozen=True, slots=True)
class StepRun:
    """A notebook run's position in a flow, which determines the earlier runs that it may reuse.

    Attributes:
        flow_run: The ID of the flow's run.
        lineage: Describes the work before it, which must be the same.
        is_memoized: Even a run whose files a later flow run may have overwritten is reused.
        may_repeat: A run may be reused although this flow run has already used it.
        ambiguous: For some offered values, by name, a warning to show if the notebook uses them.
        warn: Shows a warning at the step's node.
        nested_log: See `StepMemory`.
        continued_s: When the unfinished run began that the flow run continues, in epoch time.
        is_variable: Returns whether the flow has a variable with a name.
        item_count: The number of items of its loop, whose runs the cache keeps beyond its limit.
    """

    flow_run: str = ""
    lineage: Sequence[str] = ()
    is_memoized: bool = True
    may_repeat: bool = True
    ambiguous: Mapping[str, str] = field(default_factory=dict)
    warn: Callable[[str], None] = lambda text: None
    nested_log: Path | None = None
    is_variable: Callable[[str], bool] = lambda name: False
    continued_s: float = float("inf")
    item_count: int = 0


class ConfigNodes(dict[str, Node]):
    """The config nodes that a draft names, by id; a service for `Node.choices` alone."""


@dataclass(frozen=True, slots=True)
class NotebookResult:
    """The result of executing a notebook.

    Attributes:
        output: The executed copy.
        results: Values that the notebook recorded with ``vgd_kernel.result(name, value)``.
        duration_s: Wall-clock seconds that it took.
        cached: It was not executed now: these are the results of an earlier run.
        run_id: Identifies the execution, also when it is reused.
        warning: A few words for the node's status if its parameters may be wrong.
    """

    output: Path
    results: dict[str, Any] = field(default_factory=dict)
    duration_s: float = 0.0
    cached: bool = False
    run_id: str = ""
    warning: str = ""


@runtime_checkable
class NotebookRunner(Protocol):
    """Executes notebooks with parameters (papermill), each in a process of its own."""

    async def run(
        self,
        notebook: Path,
        parameters: Mapping[str, Any],
        *,
        offered: Mapping[str, Any] | None = None,
        output: Path | None = None,
        inputs: Sequence[str] = (),
        since: float | None = None,
        progress: Callable[[str], None] | None = None,
        guard: Guard = NO_GUARD,
        step: StepRun | None = None,
    ) -> NotebookResult:
        """Execute a notebook. Canceling the call stops the notebook's kernel.

        Args:
            notebook: The ``.ipynb`` to execute.
            parameters: Values for its cell tagged ``parameters``.
            offered: Optional values, which are passed only if it has such parameters.
            output: A path for a copy of the executed notebook, besides the run's own folder.
            inputs: Files or glob patterns that it reads, relative to its folder. An earlier run is
                reused only if they have not changed.
            since: Reuse a run with the same cells, parameters and inputs that started after this
                epoch time. None disables reuse.
            progress: Called with progress messages.
            guard: If it is active, the kernel gets only the files that it allows, and no network.
            step: Its place in a flow, if a node runs it.

        Raises:
            FlowError: The file is missing or not a notebook, or a cell raised an exception.
        """


class JobStarter(Protocol):
    """Runs jobs on the server."""

    async def run(
        self,
        job: str,
        parameters: Mapping[str, Any],
        *,
        offered: Mapping[str, Any] | None = None,
        progress: Callable[[str], None] | None = None,
    ) -> NotebookResult:
        """Run a job once and wait for it to finish. Canceling the call cancels the run.

        Args:
            job: Its ID or unique name.
            parameters: Values that override its parameters.
            offered: Optional values, which are passed only if it has such parameters.
            progress: Called with progress messages.

        Raises:
            FlowError: There is no such job, or its run did not succeed.
            ServerError: The server is unreachable or rejected the request.
        """


@runtime_checkable
class JavaScript(Protocol):
    """An isolated JavaScript engine (one isolate, shared by the function nodes of a flow)."""

    def evaluate(self, source: str, *, timeout_s: float = 10.0) -> Any:
        """Evaluate a script and return its value (JSON types).

        Raises:
            ExpressionError: A syntax error or an exception, with line.
            NodeTimeoutError: It took longer than ``timeout_s``.
        """

    def enter(self, text: bytes, *, timeout_s: float = 10.0, settle: bool = False) -> bytes:
        """Call ``__host.enter`` with a UTF-8 string, and return its result.

        Args:
            text: The argument.
            timeout_s: The timeout.
            settle: Run pending microtasks, and return the result of ``__host.settle`` instead.

        Raises:
            NodeTimeoutError: It timed out or exceeded its memory limit.
        """

    def answer(self, answer: Callable[[bytes], bytes]) -> None:
        """Set the handler for ``__host.ask(text)``, which scripts call synchronously.

        The handler takes and returns UTF-8 and must not raise. Scripts also get ``__host.clock()``,
        which returns milliseconds.
        """

    def provide(self, name: str) -> None:
        """Give scripts a part of Node.js's library in ``__parts``, unless they have it.

        Args:
            name: ``globals`` (``Buffer`` and most of ``util``), then ``inspect``, ``url``, or
                ``node:`` and one of `vgd_kernel.toolkit.js.sidecar.FALLBACK_MODULES`.
        """

    def close(self) -> None:
        """Free the isolate."""


@runtime_checkable
class JavaScriptFactory(Protocol):
    """The service that creates isolates. A node requests it once per flow."""

    def isolate(self, key: str) -> JavaScript:
        """Return the isolate for a key (the flow's ID), creating it if necessary."""

    def library(self, name: str) -> Callable[[bytes], bytes]:
        """Return a function that calls a bundled library; see `js.libraries`."""


@runtime_checkable
class HeavyWork(Protocol):
    """Runs a node's work off the event loop: in a thread, a process or on a Dask cluster."""

    def handler(
        self,
        ctx: Context,
        run_in: RunIn,
        work: Callable[[Any], Any],
        *,
        take: Callable[[Message], Any],
        send: Callable[[Message, Any], None],
    ) -> Receive:
        """Return the handler of a node whose work runs elsewhere. Call it in `start`.

        Messages are processed concurrently, and results and errors are sent in input order.

        Args:
            ctx: The node's context. A Dask task reserves its ``resources``.
            run_in: Where to run. Not ``loop``.
            work: Gets the result of ``take``. It must not use the context. For ``process`` and
                ``dask`` it is pickled, as are its argument and result.
            take: Extracts the argument of ``work`` from a message. Called on the event loop.
            send: Gets the message and the result. Called on the event loop.

        Raises:
            FlowError: The work cannot be pickled.
        """


class Workplace[Thing](Protocol):
    """A thread or process that holds one resource, such as an SQLite connection."""

    async def call(
        self, function: Callable[Concatenate[Thing, ...], ResultT], /, *arguments: Any
    ) -> ResultT:
        """Call ``function(resource, *arguments)`` there. Calls run one at a time.

        A call that is canceled before it starts is skipped. One in progress runs to completion.

        Raises:
            Exception: Whatever the function, or creating the resource, raises.
        """


@runtime_checkable
class Workplaces(Protocol):
    """Gives a node a dedicated thread or process for stateful work."""

    def open(
        self,
        ctx: Context,
        make: Callable[[], ThingT],
        *,
        run_in: Literal["thread", "process"] = "thread",
    ) -> Workplace[ThingT]:
        """Return a workplace that lasts until the node stops, and then closes its resource.

        Args:
            ctx: The node's context.
            make: Creates the resource there, on the first call.
            run_in: For ``process``, all arguments and results are pickled.
        """


@dataclass(frozen=True, slots=True)
class FlowLimits:
    """The platform settings that apply to all nodes of a run.

    Attributes:
        kept_messages: The messages that a node (join, sort, batch) may buffer. 0 means no limit.
        file_folder: The base folder of relative file names. Defaults to the flow's folder. Nodes
            get their paths from `vgd_kernel.toolkit.runtime.folders.file_locator`.
        code_files: Whether JavaScript function nodes may use ``fs`` and ``child_process``.
        module_folder: Function nodes find packages in the ``node_modules`` of this folder and its
            parents. Defaults to the working directory.
        code_folder: The working directory of function nodes with modules. Defaults to the
            process's.
        code_network: Whether JavaScript function nodes may open connections and ports.
    """

    kept_messages: int = 0
    file_folder: str = ""
    code_files: bool = True
    module_folder: str = ""
    code_folder: str = ""
    code_network: bool = True

    @property
    def restricts_code(self) -> bool:
        """Whether function nodes have restrictions, which Node-RED's runtime cannot enforce."""
        return not (self.code_files and self.code_network)

    def has_room(self, count: int) -> bool:
        """Return whether a node may buffer this many messages."""
        return not self.kept_messages or count <= self.kept_messages


def limits_of(service: Callable[[type[FlowLimits]], FlowLimits]) -> FlowLimits:
    """Return the limits of a run, or the defaults if it has none, given ``ctx.service``."""
    try:
        return service(FlowLimits)
    except PlatformError, KeyError:
        return FlowLimits()


DUE_TIME_VARIABLE = "VGD_DUE_TIME"
"""The environment variable with a job run's due time, in ISO 8601 in the job's zone."""

DUE_PARAMETER_VARIABLE = "VGD_DUE_PARAMETER"
"""The environment variable that names the parameter for the due time, if any."""
