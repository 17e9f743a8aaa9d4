"""A run whose tabs are spread over processes, with the interface of an ordinary run.

A deployment has two steps. First, each process *parks* its departing tabs: it stops them and sends
their values to the main process. Then each receives its new entries, with the values of arriving
tabs. A tab therefore never runs twice, and a moved tab loses only the messages on its wires.
"""

import asyncio
import logging
from collections.abc import Collection, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any, Literal, cast

from vgd_kernel.engine import Run, RunOptions, start
from vgd_kernel.engine.lifecycle.deployment import Deployed
from vgd_kernel.engine.planning.compile import NodePlan, Plan, compile_flow
from vgd_kernel.engine.planning.differences import DeployKind, References, differences
from vgd_kernel.engine.planning.islands import Guarantees, choose_engines
from vgd_kernel.engine.state.contexts import GLOBAL
from vgd_kernel.engine.state.snapshot import HELD
from vgd_kernel.features.nodered.processes.child import Child
from vgd_kernel.features.nodered.processes.planner import MAIN, ProcessPlan, plan_processes
from vgd_kernel.features.nodered.processes.values import Value, owners_of, park, put, take
from vgd_kernel.model.checks.validation import refuse
from vgd_kernel.model.errors import FlowError, FlowInvalidError, Problem
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.message import Message
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.contexts.local_files import LocalFiles
from vgd_kernel.system.host import CAN_PASS_SOCKETS, usable_cores
from vgd_kernel.toolkit.net.http import HttpServer
from vgd_kernel.toolkit.runtime.context_stores import ContextBackend
from vgd_kernel.toolkit.telemetry.events import Event, StatusChanged

logger = logging.getLogger(__name__)

LOGGED_REASONS = 20
"""Further reasons appear only in the diagnostics."""


@dataclass(slots=True)
class Processes:
    """Implements `runtime.runtime.ProcessPool`.

    Attributes:
        count: The maximum number of child processes.
        setup: Plain data from which each child configures its run.
    """

    count: int
    command: Sequence[str]
    setup: Mapping[str, Any]
    _run: SpreadRun | None = None

    async def start(self, document: FlowDocument, registry: Registry, options: RunOptions) -> Run:
        """Start a flow; see `vgd_kernel.engine.start`."""
        self._run, run = None, SpreadRun(self, registry, options)
        await run.begin(document)
        self._run = run
        self.set_debug_wanted(run.wants_debug)  # an editor may have come meanwhile
        return cast("Run", run)

    async def context(self, query: Any) -> dict[str, Any] | None:
        child = self._run.child_of(query.id) if self._run and query.scope != GLOBAL else None
        return None if child is None else await child.query("context", asdict(query))

    async def readings(self) -> dict[int, dict[str, Any]]:
        children = dict(self._run.children) if self._run else {}
        answers = await asyncio.gather(*(child.query("reading") for child in children.values()))
        return {number: each for number, each in zip(children, answers, strict=True) if each}

    def numbers(self) -> list[int]:
        return list(self._run.children) if self._run else []

    def number_of(self, id: str) -> int:
        return self._run.home(id) if self._run else MAIN

    async def inspect(self, number: int, question: str, args: Mapping[str, Any]) -> Any:
        child = self._run.children.get(number) if self._run else None
        frame = {"question": question, "args": args}
        answer = None if child is None else await child.query("inspect", number, frame)
        if answer is None:
            raise FlowError(f"Process {number} is busy or restarting. Try again.")
        if "error" in answer:
            raise FlowError(answer["error"]["message"])
        return answer["value"]

    def set_debug_wanted(self, is_wanted: bool) -> None:
        if self._run:
            for child in self._run.children.values():
                child.link.notify("debug", is_wanted)

    def describe(self) -> dict[str, Any]:
        """Return the child processes with their tabs, and why tabs stay together."""
        return {"further": [], "reasons": []} if self._run is None else self._run.describe()


class SpreadRun:
    """A proxy for the main process's run that adds the nodes of the child processes."""

    def __init__(self, processes: Processes, registry: Registry, options: RunOptions) -> None:
        self.children: dict[int, Child] = {}
        self._processes, self._registry, self._options = processes, registry, options
        self._main: Run
        self._plan: ProcessPlan
        self._whole: Plan
        self._owners: dict[str, str] = {}
        self._logged: set[str] = set()

    def __getattr__(self, name: str) -> Any:
        """Delegate to the main process's run."""
        return getattr(object.__getattribute__(self, "_main"), name)

    async def begin(self, document: FlowDocument) -> None:
        """Start all processes; in strict mode, raise `FlowInvalidError` on any error."""
        whole = self._compile(document)
        self._adopt(
            whole,
            plan_processes(document.by_id(), self._processes.count, islands=self._islands(whole)),
        )
        share = FlowDocument.adopt(self._plan.share(MAIN))
        self._main = await start(share, self._registry, self._options)
        try:
            await self._start_children()
            if self._options.strict:
                refuse(self.problems, strict=True)
        except FlowInvalidError, asyncio.CancelledError:
            await self.stop()
            raise

    async def deploy(self, document: FlowDocument, kind: DeployKind = "full") -> Deployed:
        """Deploy another document, and return the result in the main process.

        Raises:
            FlowInvalidError: Strict, and there is an error; nothing was changed.
        """
        whole, before, count = self._compile(document), self._plan, self._processes.count
        plan = await asyncio.to_thread(
            plan_processes,
            document.by_id(),
            count,
            before,
            may_rearrange=kind == "full",
            islands=self._islands(whole),
        )
        # a tab that is disabled or deleted "moves" to the main process, which keeps its contexts
        moving = {id for id, number in before.homes.items() if plan.homes.get(id, MAIN) != number}
        staying = (needed for tab, needed in before.needs.items() if tab not in moving)
        moving -= set[str]().union(*staying)  # a config node does not stop before its users
        await self._park(moving)
        self._forget_restarted(moving, plan, kind)
        for number in self.children.keys() - set(plan.numbers):
            await self.children[number].stop()
            del self.children[number]
        self._adopt(whole, plan)
        arriving = {id for id, number in plan.homes.items() if before.homes.get(id) != number}
        await asyncio.gather(
            *(
                child.deploy([*plan.share(number).values()], kind, self._values(number, arriving))
                for number, child in self.children.items()
            ),
            self._start_children(),
        )
        deployed = await self._main.deploy(FlowDocument.adopt(plan.share(MAIN)), kind)
        for child in self.children.values():
            if child.pid:
                child.routes.settle()
        return deployed

    async def stop(self) -> None:
        """Stop the children, then the main run, which persists all state."""
        await asyncio.gather(*(child.stop() for child in self.children.values()))
        self.children = {}
        await self._main.stop()
        for state in self._main.contexts.states.values():
            state.pop(HELD, None)  # as with one process, only a state file keeps held messages

    @property
    def main(self) -> Run:
        return self._main

    @property
    def problems(self) -> tuple[Problem, ...]:
        far = (problem for child in self.children.values() for problem in child.problems)
        return tuple(dict.fromkeys((*self._whole.problems, *self._main.problems, *far)))

    def plan_of(self, node_id: str) -> NodePlan | None:
        """Return what was planned for a node, None when it does not run."""
        return self._whole.nodes.get(node_id)

    def send(self, node_id: str, msg: Message) -> None:
        """Send a message of plain data to a node."""
        if (child := self.child_of(node_id)) is not None:
            child.link.notify("inject", node_id, msg)
        elif self._main.plan_of(node_id) is not None:  # else it is on its way here
            self._main.send(node_id, msg)

    def child_of(self, id: str) -> Child | None:
        """Return the child that has a node or scope, or None for the main process."""
        return self.children.get(self.home(id))

    def describe(self) -> dict[str, Any]:
        """See `Processes.describe`."""
        further = [
            {"number": n, "pid": child.pid, "restarts": child.restarts, "tabs": self._plan.tabs(n)}
            for n, child in sorted(self.children.items())
        ]
        return {"further": further, "reasons": list(self._plan.reasons)}

    # the `Parent` protocol

    @property
    def wants_debug(self) -> bool:
        return bool(getattr(self._options.observer, "wants_debug", True))

    def opening(self, number: int) -> tuple[Mapping[str, Any], list[Entry], list[Value]]:
        contexts, server = self._main.contexts, self._options.services[HttpServer]
        setup = {
            **self._processes.setup,
            "stores": {
                name: isinstance(s.backend, LocalFiles) for name, s in contexts.stores.items()
            },
            "default": contexts.default,
            "port": server.port,
            "root": server.root,
            "scheme": server.scheme,
        }
        share = [*self._plan.share(number).values()]
        return setup, share, self._values(number, self._plan.homes)

    def take_values(self, number: int, values: list[Value]) -> None:
        """Store a process's context changes, but only for its own tabs."""
        put(self._main.contexts, (value for value in values if self.home(value[1]) == number))
        if any(value[1] == GLOBAL for value in values):
            self._log_once(
                logging.ERROR,
                f"A node on {self._plan.labels(number)} set a global value in a way that cannot "
                "be detected from its code, so other processes cannot see it. Add the word global "
                "to a comment in that code to keep its tab in the main process.",
            )

    def observe(self, event: Event) -> None:
        if self._options.observer is not None:
            self._options.observer(event)

    # the steps of a deployment

    def _compile(self, document: FlowDocument) -> Plan:
        whole = compile_flow(document, self._registry, self._options.environment)
        if self._options.strict:
            refuse(whole.problems, strict=True)
        return whole

    def _islands(self, whole: Plan) -> Collection[str]:
        return choose_engines(whole, Guarantees(), self._options.services).reasons

    def _adopt(self, whole: Plan, plan: ProcessPlan) -> None:
        self._whole, self._plan, self._owners = whole, plan, owners_of(whole.flow)
        lines = [f"Process {number} runs {plan.labels(number)}" for number in plan.numbers]
        lines += plan.reasons[:LOGGED_REASONS]
        if more := len(plan.reasons[LOGGED_REASONS:]):
            lines.append(f"See GET /diagnostics for {more} more reasons why tabs stay together")
        self._logged &= set(lines)
        for line in lines:
            self._log_once(logging.INFO, line)

    def _log_once(self, level: int, line: str) -> None:
        if line not in self._logged:
            self._logged.add(line)
            logger.log(level, "%s", line)

    def home(self, id: str) -> int:
        """Return the number of the process that has a node or scope."""
        return self._plan.homes.get(self._owners.get(id, ""), MAIN)

    def _values(self, number: int, owners: Collection[str]) -> list[Value]:
        scopes = {
            id for id, owner in self._owners.items() if owner in owners and self.home(id) == number
        }
        return take(self._main.contexts, scopes)

    async def _start_children(self) -> None:
        server = self._options.services[HttpServer]
        new = [number for number in self._plan.numbers if number not in self.children]
        for number in new:
            self.children[number] = Child(number, self._processes.command, self, server)
        for number in new:
            await self.children[number].started.wait()

    async def _park(self, moving: set[str]) -> None:
        plan = self._plan
        losing = {plan.homes[id] for id in moving}
        shares = {number: [*plan.share(number, moving).values()] for number in losing - {MAIN}}
        await asyncio.gather(*(self.children[n].park(share) for n, share in shares.items()))
        if MAIN in losing:
            for id in await park(self._main, plan.share(MAIN, moving)):
                self.observe(StatusChanged(id, "", "", "", 0.0))

    def _forget_restarted(
        self, moving: Collection[str], plan: ProcessPlan, kind: DeployKind
    ) -> None:
        """Clear the state of moving nodes that a single-process deployment would restart."""
        if not moving:
            return
        old = self._plan.entries
        changes = differences(old, plan.entries, References(old), kind)
        restarted, nodes = changes.nodes | changes.containers, self._whole.nodes
        for id, node in nodes.items():
            if self._owners[id] in moving:
                around = [id, node.container]
                while around[-1] in nodes:
                    around.append(nodes[around[-1]].container)
                if changes.everything or not restarted.isdisjoint(around):
                    self._main.contexts.forget_node(id, node.container)


def child_count(setting: int | Literal["auto"], stores: Mapping[str, ContextBackend | None]) -> int:
    """Return the number of child processes to use, and log the reason if it is zero."""
    count = usable_cores() if setting == "auto" else setting
    watched = [name for name, store in stores.items() if store and store.refresh is not None]
    if count == 1:
        why = "this process can use only one core" if setting == "auto" else ""
    elif not CAN_PASS_SOCKETS:
        why = "Windows cannot pass a socket to a new process"
    elif watched:
        why = f'the context store "{watched[0]}" is reread on every access'
    else:
        return count
    if why:
        logger.warning("All tabs run in one process: %s", why)
    return 0
