"""The flow host, which starts, updates and stops the runs of one worker process."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import threading
import time
from collections import defaultdict, deque
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.engine.execution.sandbox_guard import SandboxSite
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.engine.planning.differences import DeployKind
from vgd_kernel.features.deployments.activity import Activity
from vgd_kernel.features.deployments.folders import folder_for_files, folder_on_worker
from vgd_kernel.features.deployments.lease import LEASE_CHECK_S
from vgd_kernel.features.deployments.origin import Origin
from vgd_kernel.features.deployments.replicas import deployment_of
from vgd_kernel.features.deployments.wires import Exchange
from vgd_kernel.features.deployments.worker.data_directory import DataDirectory, digest
from vgd_kernel.features.deployments.worker.hosted_http import WorkerHttp
from vgd_kernel.features.deployments.worker.hosted_replica import HostedFlow
from vgd_kernel.features.deployments.worker.order import Order
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.model.document.expand import SUBFLOW_PREFIX
from vgd_kernel.model.document.wiring import STRUCTURAL_TYPES
from vgd_kernel.model.errors import FlowError, PlatformError, VgdError
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.message import Message
from vgd_kernel.model.registry import Registry, has_type
from vgd_kernel.services.confinement.entries import asked_by
from vgd_kernel.system.tasks import TaskSet, awake_timeout
from vgd_kernel.toolkit.net.http import HttpServer
from vgd_kernel.toolkit.python.environment import PythonEnvironments
from vgd_kernel.toolkit.runtime.service_lookup import find_service
from vgd_kernel.toolkit.security.confinement import TRUSTED, Policy
from vgd_kernel.toolkit.security.recognition import is_named_secret
from vgd_kernel.toolkit.security.redaction import conceal

if TYPE_CHECKING:
    from vgd_kernel.features.environments.prepared import Prepared

STOP_LIMIT_S = 5.0
"""A run that takes longer to stop is abandoned; Node-RED waits 15 s for a node to close."""

DRAIN_LIMIT_S = 2.0
"""A worker that shuts down waits this long for the messages that its flows are processing."""

UNKNOWN_KEY_S = 3.0
"""A key that is still unknown after this long is not a worker that connected ahead of its wiring.
"""

UNKNOWN_KEY_EVERY_S = 60.0
"""The rate limit for logging unknown senders, because anyone can connect at any rate."""

SERVER_FIRST_S = 6.0
"""How long a flow whose saved state is behind a server's waits for that server after a reboot."""

MAX_ENDED = 500

logger = logging.getLogger(__name__)


class FlowHost:
    """Runs flows for servers. It does not depend on Dask, and keeps running without a server.

    Attributes:
        exchange: Sends and receives messages of other workers; None without wires.
        http: The HTTP routes of its flows; None if its services have no HTTP server.
        activity: Records the flow that each thread is executing.
        check_lease: Calls `hold`; it is called before a flow continues after a long call.
        ended: The counters that ended since a server last asked; see `HostedFlow.on_end`.
        is_plain_dask: Whether Dask started this process, in a directory unrelated to any flow.
    """

    def __init__(
        self,
        registry: Registry,
        services: Mapping[type, Any],
        environment: Mapping[str, str],
        open_exchange: Callable[[Callable[[bytes], str | None]], Exchange] | None = None,
        home: DataDirectory | None = None,
    ) -> None:
        """Create an empty host.

        Args:
            registry: This worker's node types.
            environment: The worker's environment, which every flow sees.
            open_exchange: Opens the exchange, given the function that authorizes a sender's key.
            home: Saves the flows that can run offline; see `resume`.
        """
        self._registry = registry
        self._services = services
        self.http = WorkerHttp(services[HttpServer]) if HttpServer in services else None
        self._environment = environment
        self._home = home
        self.check_lease: Callable[[], None] = lambda: None
        self.ended: deque[object] = deque(maxlen=MAX_ENDED)
        self.is_plain_dask = False
        self._is_holding = False
        self._check_due_s = 0.0
        self._thread = threading.get_ident()
        self.activity = Activity("" if home is None else digest(str(home.folder)))
        self._saving = TaskSet("flow host")
        self._delayed = TaskSet("belated flows")
        self._has_server = asyncio.Event()
        self._flows: dict[str, HostedFlow] = {}
        self._types: set[str] = set()
        self._barred: set[str] = set()
        self._unknown_timer: asyncio.TimerHandle | None = None
        self.exchange = None if open_exchange is None else open_exchange(self._sender)
        self._locks: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)

    def service(self, protocol: type) -> Any:
        return find_service(self._services, protocol)

    def hosted(self) -> list[dict[str, Any]]:
        """Return the name, epoch, revision and problems of each running flow."""
        flows = self._flows.values()
        return [{**flow.to_json(), "when_alone": flow.order.when_alone} for flow in flows]

    def overview(self) -> list[dict[str, Any]]:
        """Return the running flows, for ``vgd worker status``."""
        return [flow.overview() for flow in self._flows.values()]

    async def resume(self) -> None:
        """Start the flows saved in the data directory, under the epochs that the server knows."""
        if self._home is None:
            return
        orders = await asyncio.to_thread(self._home.orders)
        await self._import_types(entry for order in orders for entry in order.flow)
        if orders and self.http is not None:
            self.http.expect_server()
        # A flow that may have crashed the last process must not keep a server from stopping it.
        crashed = self.activity.at_last_exit
        late = [o for o in orders if self._home.flow(o.name).is_behind or o.name in crashed]
        for order in late:
            self._delayed.spawn(self._resume_late(order))
        await asyncio.gather(*(self._resume(order) for order in orders if order not in late))

    async def meet_server(self) -> None:
        """Cancel the delayed resumes, because a server has connected; `hosted` is then final."""
        self._has_server.set()
        await self._delayed.wait(STOP_LIMIT_S)

    async def _resume_late(self, order: Order) -> None:
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(self._has_server.wait(), SERVER_FIRST_S)
            return
        assert self._home is not None
        is_behind = self._home.flow(order.name).is_behind
        await self._resume(order)
        if is_behind and (flow := self._flows.get(order.name)) is not None:
            flow.warn(
                "The disk was full before the reboot and no server was reachable, so the flow "
                "started from an older state, which now replaces the server's. Free some disk "
                "space."
            )

    async def _resume(self, order: Order) -> None:
        # There is no user to report to, so a node that cannot start must not stop the others.
        order = replace(order, resumptions=order.resumptions + 1, strict=False)
        try:
            await self.start(replace(order, wiring=self._with_own_address(order.wiring)))
        except VgdError as error:
            assert self._home is not None
            self._home.flow(order.name).damage = f"{order.name} cannot be restarted: {error}"
            logger.error("Cannot restart %s: %s", order.name, error)

    def move(self, host: str) -> None:
        """Receive messages from other workers on another address of this machine."""
        assert self.exchange is not None
        self.exchange.move(host)
        for name, flow in self._flows.items():
            self.wire(name, self._with_own_address(flow.order.wiring))

    def _with_own_address(self, wiring: Mapping[str, Any]) -> Mapping[str, Any]:
        """Return a wiring in which the peers on this worker have its current address."""
        if self.exchange is None:
            return wiring
        address, key = self.exchange.address, self.exchange.public_key.decode()

        def led(peers: list[Any]) -> list[Any]:
            return [[address, *peer[1:]] if peer and peer[1] == key else peer for peer in peers]

        return {**wiring, "out": [{**out, "peers": led(out["peers"])} for out in wiring["out"]]}

    def get(self, name: str) -> HostedFlow:
        """Return the flow of a deployment.

        Raises:
            FlowError: It does not run here.
        """
        flow = self._flows.get(name)
        if flow is None:
            raise FlowError(
                f'Deployment "{name}" is not running on this worker, which runs '
                f"{sorted(self._flows)}. Check the server for its current placement."
            )
        return flow

    async def start(self, order: Order, *, kind: DeployKind = "nodes") -> HostedFlow:
        """Run a flow, replacing an older epoch of the same replica.

        An existing run is updated in place where possible (`HostedFlow.take`), and ``kind`` says
        which of its nodes restart.

        Raises:
            FlowError: The flow cannot be started, or a newer epoch of it runs here.
        """
        for secret in order.secrets:
            conceal(secret)
        for name, value in order.environment.items():
            if name in order.concealed or is_named_secret(name, value):
                conceal(value)
        async with self._locks[order.name]:
            await self._import_types(order.flow)
            running = self._flows.get(order.name)
            if running is not None and running.order.epoch == order.epoch:
                return running
            if running is not None and running.order.epoch > order.epoch:
                raise FlowError(
                    f'"{order.name}" is running here with epoch {running.order.epoch}, so epoch '
                    f"{order.epoch} is stale. Another server may be managing the same deployment."
                )
            origin = Origin.from_json(order.origin)
            if self._services.get(Policy, TRUSTED).confined and Path(origin.folder).anchor:
                origin = Origin(deployed_s=origin.deployed_s)  # it may not leave the root folder
            folder = folder_on_worker(origin, Path.cwd(), is_local=order.is_local)
            prepared, own_services = await self._environment_of(order)
            if prepared and prepared.bundle.has_data and not order.is_local:
                folder = folder_for_files(Path.cwd(), order.name)
            folder.deployed_s = origin.deployed_s
            folder.label, folder.mark = order.name, self._mark
            if running is not None and await self._update_in_place(running, order, kind, folder):
                await self._save(running)
                if self.is_plain_dask:
                    running.note_directory(folder.path)
                return running
            await self._stop(order.name)
            if running is not None:  # its state is newer than what the server has
                order = replace(order, state=await running.state.persister.everything())
            if prepared and prepared.bundle.has_data and not order.is_local:
                await asyncio.to_thread(prepared.place, folder.path)
            policy, site = self._sandbox_of(order)
            options = RunOptions(
                name=order.name,
                services={**self._services, **own_services, Policy: policy, SandboxSite: site},
                environment={**policy.visible(self._environment), **order.environment},
                folder=folder,
            )
            flow = self._flows[order.name] = await self._launch(order, options)
            flow.on_end = self.ended.append
            await self._save(flow)
            if self.is_plain_dask:
                flow.note_directory(folder.path)
            if prepared and order.is_local:
                for name in await asyncio.to_thread(prepared.changed_in, folder.path):
                    flow.warn(
                        f"{name} has changed since this revision was deployed. The server's own "
                        "workers use the current file."
                    )
            logger.info("started %s, epoch %d", order.name, order.epoch)
            return flow

    async def _environment_of(self, order: Order) -> tuple[Prepared | None, dict[type, Any]]:
        """Return the built Python environment of an order, if it has one, and its service."""
        if not (digest := order.origin.get("bundle")):
            return None, {}
        from vgd_kernel.features.environments.bundles import needs_packages
        from vgd_kernel.features.environments.prepared import FixedEnvironment, Prepared

        cache = self._services[Cache]
        prepared = await asyncio.to_thread(Prepared, cache, digest, needs_packages(order.flow))
        prepared.require_built()
        return prepared, {PythonEnvironments: FixedEnvironment(cache, digest)}

    def _sandbox_of(self, order: Order) -> tuple[Policy, SandboxSite]:
        """Return the policy of an order; a remote worker keeps its own limits too."""
        policy = self._services.get(Policy, TRUSTED)
        if "policy" in order.sandbox:
            ordered = Policy.from_json(order.sandbox["policy"])
            policy = ordered if order.is_local else policy.stricter(ordered)
        site = self._services.get(SandboxSite, SandboxSite())
        homes = (str(Path(home).expanduser().absolute()) for home in order.sandbox.get("homes", ()))
        site = replace(site, homes=(*site.homes, *homes), name=deployment_of(order.name))
        return asked_by(order.flow, policy), site

    async def _launch(self, order: Order, options: RunOptions) -> HostedFlow:
        if self.http is not None:
            services = {**options.services, HttpServer: self.http.open(order.name)}
            options = replace(options, services=services)
        saved = None if self._home is None else self._home.flow(order.name)
        if saved is None or order.resumptions:  # a resumed flow is already on disk
            return await HostedFlow.launch(order, self._registry, options, self.exchange, saved)
        await (saved.remove() if order.when_alone == "once" else saved.begin(order.state))
        try:
            flow = await HostedFlow.launch(order, self._registry, options, self.exchange, saved)
        except VgdError:
            await saved.remove()
            raise
        for text in saved.problems():
            flow.warn(text)
        return flow

    async def _save(self, flow: HostedFlow) -> None:
        """Save a flow to disk if it can run offline; otherwise remove it from disk."""
        if self._home is None:
            return
        saved = self._home.flow(flow.order.name)
        saved.warn = flow.warn
        if flow.order.when_alone == "once":
            await saved.remove()
            return
        if not saved.is_saving:
            await saved.begin({})
            await saved.write(await flow.state.persister.everything(), whole=True)
        await saved.save(flow.order)

    async def _import_types(self, flow: Iterable[Entry]) -> None:
        """Import node types in a thread: it takes up to a second, and other flows run here."""
        types = {entry["type"] for entry in flow} - self._types - STRUCTURAL_TYPES
        types = {type for type in types if not type.startswith(SUBFLOW_PREFIX)}
        self._types |= types

        def import_all() -> None:
            for type in types:
                with contextlib.suppress(PlatformError):  # starting the flow reports it
                    self._registry.get(type)

        if types:
            await asyncio.to_thread(import_all)

    async def _update_in_place(
        self, running: HostedFlow, order: Order, kind: DeployKind, folder: RunFolder
    ) -> bool:
        """Update a run in place; return False if it has to restart."""
        present = running.run.options.folder
        assert present is not None, "every run of a host has a folder"
        if not running.can_take(order) or not present.can_continue_as(folder):
            return False
        if running.order.origin.get("bundle") != order.origin.get("bundle"):
            return False
        # The stable side of a canary keeps its modules. It is ordered again under its own revision,
        # and after an abort under a new one that restores it.
        is_restored = bool(folder.deployed_s) and folder.deployed_s == present.deployed_s
        is_new = order.revision != running.order.revision and not is_restored
        if is_new and present.modules is not None and present.modules.has_changed():
            return False
        before_s, present.deployed_s = present.deployed_s, folder.deployed_s
        try:
            await running.take(order, kind)
        except Exception:  # the engine's boundary: log the error and restart the run
            logger.exception("%s cannot be updated in place and is being restarted", order.name)
            return False
        if running.refused:
            present.deployed_s = before_s
        logger.info("%s is now at revision %d", order.name, running.order.revision)
        return True

    async def stop(self, name: str, *, epoch: int | None = None) -> bool:
        """Stop a flow; False when it does not run here, or runs with another epoch."""
        async with self._locks[name]:
            running = self._flows.get(name)
            if running is None or epoch not in (None, running.order.epoch):
                return False
            if self._home is not None:
                await self._home.flow(name).remove()
            await self._stop(name)
            return True

    async def _stop(self, name: str) -> None:
        flow = self._flows.pop(name, None)
        if flow is None:
            return
        try:
            async with awake_timeout(STOP_LIMIT_S):
                await flow.stop()
        except TimeoutError:
            logger.warning("%s did not stop within %g s", name, STOP_LIMIT_S)
        if self.http is not None:
            self.http.forget(name)
        logger.info("stopped %s, epoch %d", name, flow.order.epoch)

    async def end_sessions(self, order: Order) -> None:
        """Stop a removed replica, and end the sessions of the MQTT broker nodes in an order.

        Raises:
            FlowError: A broker cannot be reached.
        """
        await self.stop(order.name, epoch=order.epoch)
        policy, site = self._sandbox_of(order)
        origin = Origin.from_json(order.origin)
        options = RunOptions(
            name=order.name,
            services={**self._services, Policy: policy, SandboxSite: site},
            environment={**policy.visible(self._environment), **order.environment},
            folder=folder_on_worker(origin, Path.cwd(), is_local=order.is_local),
            strict=False,
        )
        run = await start(FlowDocument(order.flow), self._registry, options)
        plans = [run.plan_of(entry["id"]) for entry in order.flow if has_type(entry, "mqtt-broker")]
        brokers: list[Any] = [plan.config for plan in plans if plan and plan.config]
        try:
            async with asyncio.timeout(STOP_LIMIT_S):
                await asyncio.gather(*(broker.connection.end_session() for broker in brokers))
        except TimeoutError:
            raise FlowError(
                f'An MQTT broker of "{order.name}" cannot be reached, so it keeps the session.'
            ) from None
        finally:
            await run.stop()

    async def block_workers(self, keys: Iterable[str]) -> None:
        """Block the workers with these keys, and drop their connections."""
        self._barred.update(keys)
        if self.exchange is not None:
            await self.exchange.readmit()

    def _sender(self, key: bytes) -> str | None:
        """Return the name of a worker that may send messages here."""
        name = self._name_of(key.decode())
        if name is None and self._unknown_timer is None:
            loop = asyncio.get_running_loop()
            self._unknown_timer = loop.call_later(UNKNOWN_KEY_S, self._warn_unknown, key.decode())
        return name

    def _name_of(self, key: str) -> str | None:
        if key in self._barred:
            return None
        flows = (flow.wires for flow in self._flows.values() if flow.wires is not None)
        return next((wires.senders[key] for wires in flows if key in wires.senders), None)

    def _warn_unknown(self, key: str) -> None:
        """Warn in the deployments' logs that an unknown sender tried to connect."""
        self._unknown_timer = None
        if self._name_of(key) is not None:
            return
        loop = asyncio.get_running_loop()
        self._unknown_timer = loop.call_later(UNKNOWN_KEY_EVERY_S, self._reset_unknown)
        for flow in self._flows.values():
            if flow.wires is not None and flow.wires.senders:
                flow.warn(
                    f"Rejected messages from a sender with the unknown key {key}. Only workers "
                    "that run this deployment can send to it. See this worker's log for the "
                    "address."
                )

    def _reset_unknown(self) -> None:
        self._unknown_timer = None

    def wire(self, name: str, wiring: Mapping[str, Any]) -> None:
        flow = self.get(name)
        before = flow.order.wiring
        flow.wire(wiring)
        if self._home is not None and flow.order.wiring != before:
            self._saving.spawn(self._save_wiring(name))

    async def _save_wiring(self, name: str) -> None:
        async with self._locks[name]:
            if name in self._flows:
                await self._save(self._flows[name])

    def send(self, name: str, node: str, msg: Message) -> str:
        """Send a message to a node (ID or name) of a flow; return the node's ID."""
        return self.get(name).send(node, msg)

    def hold(self, free: Collection[str], *, on: bool) -> None:
        """Pause or resume all single-instance flows, except those in ``free``."""
        self._check_due_s = time.monotonic() + 2 * LEASE_CHECK_S
        was_on, self._is_holding = self._is_holding, on
        if on or was_on:
            for name, flow in self._flows.items():
                flow.hold(on=on and name not in free and flow.order.when_alone == "once")

    def _mark(self, replica: str) -> None:
        self.activity.mark(replica)
        # Queued messages come before timers, so the periodic check would be too late for them.
        is_due = replica and time.monotonic() > self._check_due_s
        if is_due and threading.get_ident() == self._thread:
            self.check_lease()

    def counts(self) -> dict[str, dict[str, int]]:
        """Return how many messages each flow has handled, and how many wait."""
        return {name: flow.counts() for name, flow in self._flows.items()}

    def faults(self) -> dict[str, dict[str, Any]]:
        """Return the epoch of each flow, and its nodes that do not work."""
        return {
            name: {"epoch": flow.order.epoch, "faults": flow.faults()}
            for name, flow in self._flows.items()
        }

    def leave(self, key: object) -> None:
        """Unsubscribe a server that has disconnected; the flows keep running."""
        for flow in self._flows.values():
            flow.leave(key)
        if self.http is not None:
            self.http.leave(key)

    async def stop_leased(self) -> None:
        """Stop the flows that may only run under a lease."""
        for name, flow in tuple(self._flows.items()):
            if flow.order.when_alone == "once":
                await self.stop(name)

    async def stop_all(self, *, drain: bool = False) -> None:
        """Stop every flow, leaving its saved files in place.

        Args:
            drain: Stop each flow at a moment when it has no message in progress, if one comes
                within `DRAIN_LIMIT_S`. Sources such as *inject* would not send it again.
        """

        async def stop(name: str) -> None:
            async with self._locks[name]:
                if drain and (flow := self._flows.get(name)):
                    await flow.run.settled(DRAIN_LIMIT_S)
                await self._stop(name)

        await self._delayed.close()
        await self._saving.wait(STOP_LIMIT_S)
        await asyncio.gather(*map(stop, tuple(self._flows)))

    async def close(self) -> None:
        if self._unknown_timer is not None:
            self._unknown_timer.cancel()
        await self.stop_all()
        if self.http is not None:
            self.http.close()
        if self.exchange is not None:
            await self.exchange.close()
        self.activity.close()
