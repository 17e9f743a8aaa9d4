"""Installs js-libp2p, and starts and supervises peers with it.

Only ``vgd libp2p install`` installs it, never a flow. A peer reports that it is missing, and starts
automatically once it is installed.
"""

import asyncio
import logging
import sqlite3
from collections.abc import Callable, Mapping
from contextlib import closing
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from vgd_kernel.features.community.installation import Installation
from vgd_kernel.features.libp2p.identity import Identity, take_identity
from vgd_kernel.features.libp2p.model import MAX_BYTES, Arrival, PeerOptions
from vgd_kernel.model.errors import PeerError, PlatformError, VgdError
from vgd_kernel.services.libp2p_peers import update_peer
from vgd_kernel.services.nodejs.locked import LockedPackages
from vgd_kernel.services.nodejs.process import Launch, NodeProcess
from vgd_kernel.system.process import Restarts
from vgd_kernel.system.rpc import PendingRequests
from vgd_kernel.system.tasks import wait_for_event

JS_LIBP2P = LockedPackages(
    Path(__file__).with_name("runtime"),
    prefix="libp2p",
    package="libp2p",
    title="js-libp2p",
    offline="copy the folder shown by `vgd libp2p status` from a machine with the same platform",
)


logger = logging.getLogger(__name__)

RETRY_S = 2.0
"""The retry delay while js-libp2p is not installed or the identity is in use."""

STEADY_S = 60.0
"""A process that ran this long is restarted without backoff."""

LEAVE_S = 2.0
"""The time allowed for closing connections gracefully."""

Prepare = Callable[[str], tuple[Launch, Identity]]
"""Returns the launch options and the identity for an identity name. Blocks."""


@dataclass(slots=True)
class _Route:
    """Implements `model.Route`."""

    peer: RunningPeer
    number: int
    what: Mapping[str, str]
    take: Callable[[Arrival], None]
    refuse: Callable[[str], None]

    def hold(self, is_held: bool) -> None:
        self.peer.notify("hold", self.number, is_held)

    def close(self) -> None:
        self.peer.routes.pop(self.number, None)
        self.peer.notify("unroute", self.number)


class RunningPeer:
    """Supervises one peer's Node.js process, and restores its routes after a restart.

    Implements `model.Peer`. Create and use it on the event loop.
    """

    def __init__(self, options: PeerOptions, prepare: Prepare) -> None:
        """Start the peer in the background."""
        self.problem = ""
        self.facts: Mapping[str, Any] = {}
        self.routes: dict[int, _Route] = {}
        self._options, self._prepare = options, prepare
        self._process: NodeProcess | None = None
        self._pending = PendingRequests()
        self._watchers: list[Callable[[], None]] = []
        self._settled = asyncio.Event()  # it has started or failed
        self._leaving = asyncio.Event()
        self._supervisor = asyncio.ensure_future(self._supervise())

    def watch(self, changed: Callable[[], None]) -> Callable[[], None]:
        self._watchers.append(changed)
        return lambda: self._watchers.remove(changed)

    def route(
        self, take: Callable[[Arrival], None], refuse: Callable[[str], None], **what: str
    ) -> _Route:
        route = _Route(self, self._pending.next_number(), what, take, refuse)
        self.routes[route.number] = route
        self.notify("route", route.number, what)
        return route

    def notify(self, *call: Any) -> None:
        if self._process is not None:
            self._process.notify(*call)

    async def ask(self, verb: str, *, timeout_s: float, **arguments: Any) -> Any:
        """Wait for the peer to start, and run a command; raise `PeerError` on failure."""
        await self._settled.wait()
        if not self.facts:
            raise PeerError(f"The peer is not running: {self.problem or 'it was stopped.'}")
        number = self._pending.next_number()
        with self._pending.expect(number) as answer:
            self.notify("ask", number, verb, arguments, timeout_s)
            return await answer

    async def close(self) -> None:
        """Leave the network, and stop the process."""
        self._leaving.set()
        if (process := self._process) is not None:
            process.notify("stop")
            await process.stop(LEAVE_S if self.facts else 0.0)
        await self._supervisor
        self._settled.set()

    async def _supervise(self) -> None:
        restarts = Restarts(STEADY_S)
        while not self._leaving.is_set():
            restarts.started()
            delay_s = RETRY_S
            try:
                launch, identity = await asyncio.to_thread(self._prepare, self._options.identity)
            except (VgdError, OSError, sqlite3.Error) as error:
                self._change({}, str(error))
            else:
                with closing(identity.hold):
                    await self._run(launch, identity)
                delay_s = restarts.failed()
            await wait_for_event(self._leaving, delay_s)

    async def _run(self, launch: Launch, identity: Identity) -> None:
        if self._leaving.is_set():
            return
        refusals: list[str] = []
        names = {"name": self._options.name, "flow": self._options.flow}
        handlers: dict[str, Callable[..., None]] = {
            "facts": lambda facts: self._change({**facts, **names}, ""),
            "failed": refusals.append,
            "answer": self._answer,
            "arrival": self._arrival,
            "refusal": self._refusal,
        }
        process = self._process = NodeProcess(launch, handlers, _log_output)
        secrets = {**identity.secrets, "key": self._options.key or identity.secrets["key"]}
        process.notify("start", {**asdict(self._options), **secrets, "mostBytes": MAX_BYTES})
        for route in self.routes.values():
            process.notify("route", route.number, route.what)
        try:
            ending = await asyncio.shield(process.ended)
        finally:
            process.kill()
            self._process = None
            update_peer(self, {})
        died = f"Node.js {ending.reason}. It is being restarted."
        problem = ""
        if not self._leaving.is_set():
            problem = refusals[0] if refusals else died
        self._pending.fail_all(lambda: PeerError(problem or "The peer was stopped."))
        self._change({}, problem)

    def _change(self, facts: Mapping[str, Any], problem: str) -> None:
        self.facts, self.problem = facts, problem
        update_peer(self, facts)
        self._settled.set()
        for changed in tuple(self._watchers):
            changed()

    def _answer(self, number: int, error: str | None, value: Any) -> None:
        self._pending.settle(number, value, PeerError(error) if error else None)

    def _arrival(self, route: int, peer: str, data: bytes, stream: str) -> None:
        if route in self.routes:
            self.routes[route].take(Arrival(peer, bytes(data), stream))

    def _refusal(self, route: int, text: str) -> None:
        if route in self.routes:
            self.routes[route].refuse(text)


def _log_output(line: str) -> None:
    logger.info("js-libp2p: %s", line)


@dataclass(frozen=True, slots=True)
class JsLibp2p:
    """Implements `model.Libp2p`; ``secrets`` is the folder of the user's secrets."""

    installation: Installation
    secrets: Path

    def open(self, options: PeerOptions) -> RunningPeer:
        return RunningPeer(options, self._prepare)

    @property
    def folder(self) -> Path:
        """Where js-libp2p is, or would be installed."""
        shared = JS_LIBP2P.shared
        return shared if JS_LIBP2P.are_in(shared) else self.installation.cache / JS_LIBP2P.name

    def install(self, target: Path | None = None) -> Path:
        """Install js-libp2p unless it is there, and return its folder; blocks.

        Raises:
            PlatformError: There is no Node.js, or npm failed.
        """
        folder = target or self.folder
        if not JS_LIBP2P.are_in(folder):
            JS_LIBP2P.install(folder, self.installation.nodejs(), self.installation.environment())
        return folder

    def _prepare(self, identity: str) -> tuple[Launch, Identity]:
        nodejs, folder = self.installation.nodejs(), self.folder
        if not JS_LIBP2P.are_in(folder):
            raise PlatformError(
                "js-libp2p is not installed. Run `vgd libp2p install` on the machine that runs "
                "this flow, and the peer starts automatically."
            )
        environment = self.installation.environment()
        launch = Launch(
            nodejs,
            Path(__file__).with_name("scripts") / "host.js",
            (str(folder),),
            # it parses untrusted input, so it gets none of the flow's variables
            environment={
                "NODE_COMPILE_CACHE": str(self.installation.cache / "compiled"),
                **{name: environment[name] for name in _VARIABLES if name in environment},
            },
            silence_s=_BUSY * self.installation.settings.node_silence_s,
        )
        return launch, take_identity(self.secrets, identity)


_VARIABLES = ("DEBUG", "NODE_EXTRA_CA_CERTS", "SYSTEMROOT")
_BUSY = 3
"""A multiplier for the silence timeout, because loading 150 packages blocks Node.js."""
