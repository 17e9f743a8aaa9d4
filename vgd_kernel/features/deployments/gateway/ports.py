"""The gateway's ports: ``http_port`` if it is available, otherwise a stable fallback port.

A server never takes the port of another. If a different server or program has the default port when
it is first needed, this server never uses that port. If only a run has it, the server takes it when
the run ends. The spaces of a hub start on fallback ports.
"""

import asyncio
import contextlib
import hashlib
import json
import logging
from dataclasses import asdict, dataclass, field
from pathlib import Path

from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.network.asgi import Routes
from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.services.network.http_server import Listener, bind, tls_of
from vgd_kernel.services.network.port_holders import Holder, PortHolders
from vgd_kernel.system.files import write_private
from vgd_kernel.system.http import origin_of

OWN_PORTS = range(28_000, 30_000)
"""Below the ports that systems assign to outgoing connections, and below Kubernetes' node ports."""

_MAX_TRIES = 50

logger = logging.getLogger(__name__)


@dataclass(slots=True)
class GatewayState:
    """The gateway's persistent state, in ``gateway.json`` in the state folder.

    Attributes:
        uses_default_port: Whether the default port is this server's; None until it is needed.
        own_port: Its port when it cannot have ``http_port``; 0 until it is needed.
        is_inherited: Its deployments served HTTP before there was a gateway.
        claims: Keys of the routes, oldest first.
    """

    uses_default_port: bool | None = None
    own_port: int = 0
    is_inherited: bool = False
    claims: list[str] = field(default_factory=list)


class Ports:
    """Opens and closes the listeners of a gateway.

    Attributes:
        state: Call `save` after changing it.
        is_new: There was no stored state.
        failure: Why ``http_port`` is wanted but could not be opened; otherwise empty.
        holder: The process that has that port instead, if it belongs to this user.
    """

    def __init__(
        self,
        settings: NetworkSettings,
        folder: Path,
        root: Path,
        holders: PortHolders,
        *,
        is_space: bool,
    ) -> None:
        """Create the object without opening a port.

        Args:
            settings: The preferred address and port.
            holders: The registry of the processes that hold ports.
            is_space: Other spaces of a hub share the machine.
        """
        self.settings = settings
        self.state = GatewayState()
        self.is_new = True
        self.failure = ""
        self.holder: Holder | None = None
        self._file = folder / "gateway.json"
        self._root = root
        self._holders = holders
        self._is_space = is_space
        self._saved = asdict(self.state)
        self._main: Listener | None = None
        self._own: Listener | None = None

    @property
    def origin(self) -> str:
        """The URL of `port`."""
        return origin_of(self.settings.http_host, self.port, self.settings.scheme)

    @property
    def is_configured(self) -> bool:
        """Whether ``http_port`` was set explicitly."""
        return "http_port" in self.settings.model_fields_set

    @property
    def wants_main(self) -> bool:
        """Whether this server has, or may take, ``http_port``."""
        if self.is_configured:
            return True
        if self.state.uses_default_port is None:
            return self.state.is_inherited or not self._is_space
        return self.state.uses_default_port

    @property
    def port(self) -> int:
        """The port that the gateway listens on; 0 if there is none."""
        listener = self._main or self._own
        return listener.port if listener is not None else 0

    @property
    def has_main(self) -> bool:
        """Whether the gateway listens on ``http_port``."""
        return self._main is not None

    async def find_front(self) -> Holder | None:
        """Return the ``vgd serve`` that should forward requests, unless the port differs."""
        holder = await asyncio.to_thread(self._holders.front_of, self._root)
        if holder and self.is_configured and self.settings.http_port not in (0, holder.port):
            return None
        return holder

    async def load(self) -> None:
        with contextlib.suppress(FileNotFoundError):
            try:
                stored = json.loads(await asyncio.to_thread(self._file.read_bytes))
                self.state = GatewayState(**{key: stored[key] for key in self._saved})
            except (ValueError, TypeError, KeyError) as error:
                logger.warning("%s is corrupt (%r), so URLs may change.", self._file, error)
            else:
                self.is_new, self._saved = False, asdict(self.state)

    async def save(self) -> None:
        """Write the state if it has changed."""
        if (state := asdict(self.state)) != self._saved:
            self._saved = state
            try:
                await asyncio.to_thread(write_private, self._file, json.dumps(state).encode())
            except OSError as error:
                logger.warning("Cannot write %s, so URLs may change: %s", self._file, error)

    def update(self, routes: Routes, *, is_needed: bool, front: int, is_ceded: bool) -> None:
        """Open or close listeners.

        Args:
            routes: What they serve.
            is_needed: A deployment has routes. Otherwise ``http_port`` is left to runs.
            front: The port of the ``vgd serve`` that forwards requests here; 0 without one.
            is_ceded: ``http_port`` is left to a worker that listens on other addresses.
        """
        self.failure, self.holder = "", None
        if not is_needed or is_ceded or (front and self.settings.http_port in (0, front)):
            self._close(self._main)
            self._main = None
        elif self._main is None and self.wants_main:
            self._open_main(routes)
        is_handed_over = self.holder is not None and self.holder.role == "standby"
        is_homeless = is_needed and not front and self._main is None
        if self._own is None and is_homeless and not (is_handed_over and self.wants_main):
            self._open_own(routes, may_move=True)
        elif self._own is None and self.state.own_port:  # its URLs were given out
            self._open_own(routes, may_move=False)

    def close(self) -> None:
        self._close(self._main)
        self._close(self._own)
        self._main = self._own = None

    def _open_main(self, routes: Routes) -> None:
        try:
            self._main = self._listen(self.settings.http_port, routes)
        except FlowError as error:
            self.failure, self.holder = error.seen, self._holders.of(self.settings.http_port)
        if not self.is_configured and self.state.uses_default_port is None:
            is_run = self.holder is not None and self.holder.role == "run"
            self.state.uses_default_port = self._main is not None or is_run

    def _open_own(self, routes: Routes, *, may_move: bool) -> None:
        ports = [self.state.own_port] if self.state.own_port else []
        holder = self._holders.of(self.state.own_port)
        if may_move and not (holder is not None and holder.role == "standby"):
            first = int.from_bytes(hashlib.sha256(bytes(self._file)).digest()[:4])
            ports += (OWN_PORTS[(first + step) % len(OWN_PORTS)] for step in range(_MAX_TRIES))
        for port in ports:
            try:
                self._own = self._listen(port, routes)
            except FlowError as error:
                failure = error.seen
                continue
            if self.state.own_port not in (0, port):
                logger.warning("Port %d is in use; deployments moved to %d.", ports[0], port)
            self.state.own_port = port
            return
        if may_move:
            self.failure = self.failure or failure

    def _listen(self, port: int, routes: Routes) -> Listener:
        host, tls = self.settings.http_host, tls_of(self.settings)
        listener = Listener(bind(host, port), routes, tls)
        self._holders.record(Holder("server", host, listener.port))
        logger.info("Serving deployments over HTTP on %s port %d", host, listener.port)
        return listener

    def _close(self, listener: Listener | None) -> None:
        if listener is not None:
            self._holders.release(listener.port)
            listener.close()
