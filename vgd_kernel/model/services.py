"""Protocols of the world that a node may ask for by ``ctx.service(PROTOCOL)``.

The implementations live in `vgd_kernel.services`; `vgd_kernel.app` joins them to a run.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Concatenate, Generic, Literal, Protocol, TypeVar, runtime_checkable

from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.guard import NO_GUARD, Guard
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import Node, Receive
from vgd_kernel.model.run_in import RunIn

ThingT = TypeVar("ThingT")
ThingT_co = TypeVar("ThingT_co", covariant=True)
ResultT = TypeVar("ResultT")

RESUMED_SINCE = "VGD_RUN_SINCE"
"""Environment value of a flow that goes on from an earlier run: what notebooks did since then
(seconds of the epoch; ``inf``: nothing) need not be done again."""


class StepMemory(dict[str, tuple[str, dict[str, Any]]]):
    """What each step of a flow worked on last: id of the message, and results by node.

    Who runs a flow again from the middle on means the results of before that point, though another
    run had them. So who starts run after run of one flow hands the same memory to each.
    """


class ConfigNodes(dict[str, Node]):
    """The config nodes that a draft names, by id; a service for `Node.choices` alone."""


@dataclass(frozen=True, slots=True)
class NotebookResult:
    """What came of one execution of a notebook.

    Attributes:
        output: The executed copy.
        results: Values that the notebook recorded with ``vgd_kernel.result(name, value)``.
        duration_s: Wall-clock seconds that it took.
        cached: It was not executed now: these are the results of an earlier run.
    """

    output: Path
    results: dict[str, Any] = field(default_factory=dict)
    duration_s: float = 0.0
    cached: bool = False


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
    ) -> NotebookResult:
        """Execute a notebook; cancelling the call ends the notebook's kernel.

        Args:
            notebook: The ``.ipynb`` to execute.
            parameters: Values for its cell tagged ``parameters``.
            offered: Values of which it gets those that are its parameters.
            output: Where a copy of the executed notebook goes besides the run's own folder.
            inputs: Files that it reads, relative to its folder, ``*`` stands for several: an
                earlier run counts only if they have not changed.
            since: An earlier run with the same cells, parameters and inputs stands for this one
                when it was begun since then, seconds of the epoch; None: none does.
            progress: Gets what it is doing, for people.
            guard: If it is active, the kernel gets only the files that it allows, and no network.

        Raises:
            FlowError: No such file, not a notebook, or a cell raised (names the cell and error).
        """


@runtime_checkable
class JobStarter(Protocol):
    """Has the server run its jobs."""

    async def run(
        self,
        job: str,
        parameters: Mapping[str, Any],
        *,
        offered: Mapping[str, Any] | None = None,
        progress: Callable[[str], None] | None = None,
    ) -> NotebookResult:
        """Run a job once and wait for its end; cancelling the call cancels the run.

        Args:
            job: Its id, or its name when only one has it.
            parameters: Values for its parameters, in place of those that it has.
            offered: Values of which it gets those that are its parameters.
            progress: Gets what it is doing, for people.

        Raises:
            FlowError: No such job, or its run did not succeed.
            ServerError: There is no server, or it refused.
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
        """Hand a text (UTF-8) to the function ``__host.enter`` and return the text it gives.

        Args:
            text: What it gets.
            timeout_s: Longest time.
            settle: Promises may be at work: what counts is the text of ``__host.settle``, called
                after microtasks have run.

        Raises:
            NodeTimeoutError: It took longer, or needed too much memory.
        """

    def answer(self, answer: Callable[[bytes], bytes]) -> None:
        """Answer what scripts ask in the middle of a call.

        They ask by ``__host.ask(text)``, which gives the answer; and ``__host.clock()`` gives
        milliseconds.

        Args:
            answer: Gives a text (UTF-8) for a text; must not raise.
        """

    def provide(self, name: str) -> None:
        """Give scripts a part of Node.js's library in ``__parts``, unless they have it.

        Args:
            name: ``globals`` (``Buffer`` and most of ``util``), then ``inspect``, ``url``, or
                ``node:`` and one of `vgd_kernel.model.javascript_companion.FALLBACK_MODULES`.
        """

    def close(self) -> None:
        """Free the isolate."""


@runtime_checkable
class JavaScriptFactory(Protocol):
    """Makes isolates; a service that a node asks for once per flow."""

    def isolate(self, key: str) -> JavaScript:
        """Return the isolate of a key (the flow's id), made when it is not there yet."""

    def library(self, name: str) -> Callable[[bytes], bytes]:
        """Return what calls a bundled library; see `vgd_kernel.model.js.libraries`."""


@runtime_checkable
class HeavyWork(Protocol):
    """Lets nodes work beside the loop: in a thread, in a process, on a Dask cluster."""

    def handler(
        self,
        ctx: Context,
        run_in: RunIn,
        work: Callable[[Any], Any],
        *,
        take: Callable[[Message], Any],
        send: Callable[[Message, Any], None],
    ) -> Receive:
        """Return the handler of a node whose work is done elsewhere; to be called in `start`.

        Messages are worked on side by side; results and errors come in the messages' order.

        Args:
            ctx: The node's context; with ``dask`` a task takes its ``resources``.
            run_in: Where; not ``loop``.
            work: Gets what was taken of a message. It may not use the context; for ``process`` and
                ``dask`` it is pickled, with what it gets and gives.
            take: Returns what the work gets; called on the loop.
            send: Gets the message and the result; called on the loop.

        Raises:
            FlowError: The work cannot be pickled.
        """


class Workplace(Protocol, Generic[ThingT_co]):
    """A thread or process that keeps one thing: an SQLite connection, an ONNX session."""

    async def call(
        self, function: Callable[Concatenate[ThingT_co, ...], ResultT], /, *arguments: Any
    ) -> ResultT:
        """Return ``function(thing, *arguments)``, called there; calls take turns.

        A call that is cancelled before its turn is not made; one under way goes on to its end.

        Raises:
            Exception: What making the thing or the function raises.
        """


@runtime_checkable
class Workplaces(Protocol):
    """Gives nodes a thread or a process of their own, for work with a state."""

    def open(
        self,
        ctx: Context,
        make: Callable[[], ThingT],
        *,
        run_in: Literal["thread", "process"] = "thread",
    ) -> Workplace[ThingT]:
        """Return a place that lasts until the node stops; the thing's ``close`` is called then.

        Args:
            ctx: The node's context.
            make: Makes the thing, there, for the first call.
            run_in: For ``process``, all that goes there and back is pickled.
        """


@dataclass(frozen=True, slots=True)
class FlowLimits:
    """What all nodes of a run share of the platform's settings.

    Attributes:
        kept_messages: Most messages that a node keeps back (join, sort, batch, …); 0: any number.
        file_folder: Folder that file names without a leading ``/`` start from; empty: the
            flow's folder. Nodes get their paths from `vgd_kernel.model.folders.file_locator`.
        code_files: Whether function nodes in JavaScript may use the modules ``fs`` and
            ``child_process``.
        module_folder: Folder whose ``node_modules`` function nodes find packages in, as in those
            of the folders above; empty: where the process runs.
        code_folder: Working directory of function nodes that use modules; empty: the process's.
    """

    kept_messages: int = 0
    file_folder: str = ""
    code_files: bool = True
    module_folder: str = ""
    code_folder: str = ""

    def has_room(self, kept: int) -> bool:
        """Tell whether a node may keep so many messages."""
        return not self.kept_messages or kept <= self.kept_messages


def limits_of(service: Callable[[type[FlowLimits]], FlowLimits]) -> FlowLimits:
    """Return the limits of a run, the defaults where it was started without.

    Args:
        service: ``ctx.service``.
    """
    try:
        return service(FlowLimits)
    except (PlatformError, KeyError):
        return FlowLimits()
