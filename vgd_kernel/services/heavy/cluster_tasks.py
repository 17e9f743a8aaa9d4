"""Runs node code as tasks on a Dask cluster.

The cluster is `VGD_TASKS` if set. Otherwise a worker uses its own cluster, and other processes use
the current client (`distributed.get_client`), `VGD_SCHEDULER`, or else their server's cluster. Dask
workers need VisualGridDev installed.

If connections have roles (`vgd_kernel.services.security.dask_roles`), a worker's certificate cannot
submit tasks. Its operator can give it a client identity too (`VGD_CLIENT_IDENTITY`), which lets its
flows run code on every worker.
"""

from __future__ import annotations

import asyncio
import contextlib
import threading
import time
import uuid
from collections.abc import Callable, Coroutine, Mapping, Sequence
from concurrent.futures import CancelledError, ThreadPoolExecutor
from pathlib import Path
from typing import TYPE_CHECKING, Any
from weakref import WeakKeyDictionary, WeakSet

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.heavy import gateway
from vgd_kernel.system import patches
from vgd_kernel.toolkit.runtime.folders import NO_FOLDER, FlowFolder

if TYPE_CHECKING:
    from vgd_kernel.services.heavy.pickling import Packed

SCATTER_BYTES = 1_000_000
"""Larger values are scattered to a worker instead of being embedded in the task."""

WORKER_WAIT_S = 3.0
"""Time to wait for a worker with the required labels or resources before reporting it."""

CONNECT_LIMIT_S = 5.0
"""Connection timeout, after which the message fails."""

REACH_LIMIT_S = 2.0
"""Timeout for probing a direct connection to a worker."""

_REACHING: WeakKeyDictionary[Any, bool] = WeakKeyDictionary()
"""Whether each client can connect directly to its cluster's workers."""

_IDENTITY_FRESH_S = 1.0
_IDENTITIES: WeakKeyDictionary[Any, tuple[float, Any]] = WeakKeyDictionary()
"""By client: when its scheduler was last asked for its workers, and the answer."""

_WITHOUT_ARROW: WeakSet[Any] = WeakSet()
"""Clients whose cluster has a worker that reported missing pyarrow."""


class NoClusterError(PlatformError):
    """No cluster is configured."""


def scheduler_of(describe: Callable[[], Mapping[str, object]], limit_s: float = 60.0) -> str:
    """Wait for the scheduler address of a server, whose cluster starts on demand.

    Raises:
        PlatformError: The wait timed out.
    """
    until_s = time.monotonic() + limit_s
    while not (cluster := describe())["scheduler"]:
        if time.monotonic() > until_s:
            raise PlatformError(
                f"The server has no Dask cluster ({cluster['problem'] or 'it failed to start'}). "
                "See its log, or set VGD_SCHEDULER."
            )
        time.sleep(0.2)
    return str(cluster["scheduler"])


class ClusterTasks:
    """Submits tasks to a Dask cluster; usable from any thread's event loop."""

    def __init__(
        self,
        find: Callable[[], str],
        identity: Path,
        *,
        security: Any = None,
        own: bool = False,
        ask_server: Callable[[], str] = str,
    ) -> None:
        """Configure the connection, which opens on the first message.

        Args:
            find: Returns the scheduler's address, or an empty string.
            identity: The identity folder for clusters with TLS.
            security: A `distributed.Security` to use instead of ``identity``.
            own: Prefer the cluster from ``find`` to an existing client.
            ask_server: Like ``find``, as the last resort. It may start the cluster, and block.
        """
        self._find = find
        self._identity = identity
        self._security = security
        self._own = own
        self._ask_server = ask_server
        self._lock = threading.Lock()
        self._users = 0
        # one dedicated thread connects, so an unresponsive cluster blocks no other work
        self._connector: ThreadPoolExecutor | None = None
        self._client: Any = None
        self._address = ""
        self._failure = ""
        self._failed_s = 0.0

    def of(self, find: Callable[[], str], security: Any) -> ClusterTasks:
        """Return an instance for a worker's own cluster, unless one is configured globally."""
        return (
            self if self._own else ClusterTasks(find, self._identity, security=security, own=True)
        )

    def open(self) -> None:
        """Register a node as a user of the connection."""
        with self._lock:
            self._users += 1
            if self._connector is None:
                self._connector = ThreadPoolExecutor(1, thread_name_prefix="vgd-dask")

    async def release(self) -> None:
        """Unregister a node, and close the client after the last one."""
        with self._lock:
            self._users -= 1
            if self._users:
                return
            connector, self._connector = self._connector, None
        assert connector is not None, "it is open"
        closing = connector.submit(self._disconnect)
        connector.shutdown(wait=False)
        await asyncio.wrap_future(closing)

    async def client(self) -> Any:
        """Return the `distributed.Client`; between `open` and `release`.

        Raises:
            PlatformError: There is no cluster.
        """
        assert self._connector is not None, "a node works only between `open` and `release`"
        return await asyncio.wrap_future(self._connector.submit(self._connected, time.monotonic()))

    async def perform(
        self,
        work: bytes,
        resources: Mapping[str, float],
        name: str,
        on_warning: Callable[[str], None],
        value: Any,
        *,
        labels: Mapping[str, str] | None = None,
        workers: Sequence[str] = (),
        hear: Callable[[Any], None] | None = None,
        folder: FlowFolder = NO_FOLDER,
    ) -> Any:
        """Run a pickled function as a task. Canceling the call cancels the task.

        Args:
            work: The pickled function.
            resources: The worker resources that the task needs.
            name: The prefix of the task's key, shown in Dask's dashboard.
            on_warning: Called on this loop with a warning if no worker has the resources.
            labels: Labels that the worker must have.
            workers: Names of the allowed workers, instead of ``labels``.
            hear: Called on this loop with each event that the task logs under its key.
            folder: Has the modules for the classes in the value and the result.

        Raises:
            PlatformError: There is no cluster or matching worker, or the task was lost.
            Exception: Whatever the function raises.
        """
        client = await self.client()
        loop = asyncio.get_running_loop()

        def here(call: Callable[[Any], None]) -> Callable[[Any], None]:
            def call_on_loop(event: Any) -> None:
                loop.call_soon_threadsafe(call, event)

            return call_on_loop

        key = f"{name}-{uuid.uuid4().hex}"
        where: dict[str, Any] = {"key": key, "resources": dict(resources)}
        if workers:
            where["workers"], labels = list(workers), None
        task = _task(client, work, value, where, here(on_warning), dict(labels or {}), folder)
        if hear is not None:
            task = _with_events(client, key, here(hear), task)
        return await asyncio.wrap_future(
            asyncio.run_coroutine_threadsafe(task, client.loop.asyncio_loop)
        )

    def _connected(self, requested_s: float) -> Any:
        """Return a connected client for a request that was made at the given time."""
        from vgd_kernel.services.cluster.dask_import import import_distributed

        distributed = import_distributed(scope=patches.runs)
        address = self._find()
        if not self._own:
            try:
                return distributed.get_client()
            except ValueError:
                is_connected = self._client is not None and self._client.status == "running"
                address = address or (self._address if is_connected else self._ask_server())
                if not address:
                    raise NoClusterError(
                        "This node is set to run on a Dask cluster, but none is available. Start "
                        "`vgd serve` or JupyterLab, create a distributed.Client(ADDRESS) in this "
                        "process, set VGD_SCHEDULER, or run the node on this machine."
                    ) from None
        if self._address != address or self._client.status not in ("running", "connecting"):
            if requested_s < self._failed_s:  # it has waited for an attempt already
                raise PlatformError(self._failure)
            self._disconnect()
            self._client, self._address = self._connect(distributed, address), address
        return self._client

    def _disconnect(self) -> None:
        client, self._client = self._client, None
        address, self._address = self._address, ""
        if client is not None and address.startswith(gateway.MARK):
            gateway.leave(client)
        elif client is not None:
            client.close()

    def _connect(self, distributed: Any, address: str) -> Any:
        if address.startswith(gateway.MARK):
            try:
                return gateway.connect(address)
            except PlatformError as error:
                self._failed_s, self._failure = time.monotonic(), str(error)
                raise
        security = self._security or self._client_security(address)
        try:
            return distributed.Client(
                address, security=security, set_as_default=False, timeout=CONNECT_LIMIT_S
            )
        except (OSError, ValueError, ImportError) as error:  # the last: it was refused
            self._failed_s = time.monotonic()
            self._failure = (
                f"The Dask cluster at {address} is not accepting tasks: {error}. Resend the "
                "message when the scheduler is available."
            )
            raise PlatformError(self._failure) from None

    def _client_security(self, address: str) -> Any:
        if not address.startswith("tls://"):
            return None
        from vgd_kernel.services.cluster.addresses import choose_identity
        from vgd_kernel.services.security.dask_roles import dask_security
        from vgd_kernel.services.security.identity import Identity

        identity = Identity(self._identity) if self._identity.exists() else None
        identity = choose_identity(address, identity)
        assert identity is not None, "TLS needs one"
        if identity.role == "worker":
            raise PlatformError(
                f"The {identity.peer} is not allowed to send tasks to {address}: its certificate "
                "is only for hosting flows. Run `vgd ca issue NAME --role client` on the server's "
                "machine, and set VGD_CLIENT_IDENTITY to that folder on this one; flows here can "
                "then run code on every worker. Alternatively, run the node in a process."
            )
        return dask_security(identity)


async def _task(
    client: Any,
    work: bytes,
    value: Any,
    where: dict[str, Any],
    on_warning: Callable[[str], None],
    labels: Mapping[str, str],
    folder: FlowFolder,
) -> Any:
    """Run a task from the loop of its client."""
    from vgd_kernel.services.heavy.pickling import NoArrowError, Packed, pack_message

    if labels:
        where["workers"] = await _labelled(client, labels)
    elif "workers" not in where and (workers := await _avoiding_reserved(client)):
        where["workers"] = workers
    if client not in _WITHOUT_ARROW:
        try:
            packed = Packed(*pack_message(value, folder=folder))
            return (await _submitted(client, work, packed, where, on_warning)).open(folder)
        except NoArrowError:
            _WITHOUT_ARROW.add(client)
            where["key"] += "-again"
    packed = Packed(*pack_message(value, arrow=False, folder=folder))
    return (await _submitted(client, work, packed, where, on_warning)).open(folder)


async def _submitted(
    client: Any,
    work: bytes,
    value: Packed,
    where: Mapping[str, Any],
    on_warning: Callable[[str], None],
) -> Packed:
    """Submit a task and return its result."""
    from distributed.sizeof import sizeof

    from vgd_kernel.services.cluster.handshake import RELEASE
    from vgd_kernel.services.heavy.task import perform_task
    from vgd_kernel.services.tables.arrow import knows_arrow

    direct = await _reaches_workers(client)
    sent: Any = value
    if sizeof(value) > SCATTER_BYTES:
        (sent,) = await client.scatter([value], hash=False, direct=direct)
    future = client.submit(
        perform_task, work, sent, arrow=knows_arrow(), release=RELEASE, pure=False, **where
    )
    looking = asyncio.ensure_future(_look_for_worker(client, where["resources"], on_warning))
    try:
        result: Packed = await client.gather(future, direct=direct)
        return result
    except (CancelledError, asyncio.CancelledError) as error:
        task = asyncio.current_task()
        if task is not None and task.cancelling():
            await future.cancel()
            raise
        raise PlatformError(
            f"The Dask cluster lost the task {where['key']}: {error}. The scheduler may have "
            "stopped. You can resend the message."
        ) from None
    finally:
        looking.cancel()


async def _reaches_workers(client: Any) -> bool:
    """Return whether values can be transferred directly to and from workers.

    That spares the scheduler, which may be the server's process, from copying them. Workers behind
    a gateway or in a private network are reachable only through the scheduler.
    """
    if client not in _REACHING:
        workers = (await client.scheduler.identity())["workers"]
        if not workers:
            return False  # not cached, since a worker may join
        _REACHING[client] = False
        with contextlib.suppress(OSError, TimeoutError, ValueError):
            async with asyncio.timeout(REACH_LIMIT_S):
                await client.rpc(next(iter(workers))).identity()
            _REACHING[client] = True
    return _REACHING[client]


async def _with_events(
    client: Any, key: str, hear: Callable[[Any], None], task: Coroutine[Any, Any, Any]
) -> Any:
    """Await a task while forwarding the events that it logs."""
    client.subscribe_topic(key, lambda event: hear(event[1]))
    try:
        return await task
    finally:
        client.unsubscribe_topic(key)


async def _avoiding_reserved(client: Any) -> list[str]:
    """Return the workers for a task without labels; none, meaning any, if all accept it.

    Raises:
        PlatformError: All are reserved or outdated.
    """
    from vgd_kernel.services.cluster.card import unreserved

    requested_s, identity = _IDENTITIES.get(client, (0.0, None))
    if identity is None or time.monotonic() - requested_s > _IDENTITY_FRESH_S:
        identity = await client.scheduler.identity()
        _IDENTITIES[client] = time.monotonic(), identity
    addresses, workers = unreserved(identity), identity["workers"]
    if len(addresses) == len(workers):
        return []
    if not addresses:
        return await _labelled(client, {})
    return [workers[address]["name"] for address in addresses]  # a name outlives a restart


async def _labelled(client: Any, labels: Mapping[str, str]) -> list[str]:
    """Return the names of the workers with these labels, waiting briefly for one to join.

    Raises:
        PlatformError: No worker matches.
    """
    from vgd_kernel.services.cluster.card import describe_labels, read_cards
    from vgd_kernel.services.cluster.handshake import why_outdated

    until_s = time.monotonic() + WORKER_WAIT_S
    while True:
        cards = read_cards(await client.scheduler.identity())
        matches = [card for card in cards if card.matches(labels)]
        if names := [card.name for card in matches if not card.is_outdated]:
            return names
        if time.monotonic() > until_s:
            if matches:
                raise PlatformError(why_outdated(matches[0].name, matches[0].version))
            required = describe_labels(labels)
            if not required:
                raise PlatformError(
                    "All workers are reserved for work that requires their labels. Require one of "
                    "those labels, or start another worker: vgd worker"
                )
            raise PlatformError(
                f"None of the {len(cards)} workers has {required}. Workers that only dial out run "
                "no Dask tasks or jobs. Start one that the server can reach: vgd worker "
                f"--label {required.replace(', ', ' --label ')}"
            )
        await asyncio.sleep(WORKER_WAIT_S / 10)


async def _look_for_worker(
    client: Any, resources: Mapping[str, float], on_warning: Callable[[str], None]
) -> None:
    """Warn after a delay if no worker has a task's resources; Dask would wait silently."""
    await asyncio.sleep(WORKER_WAIT_S)
    workers = (await client.scheduler.identity())["workers"].values()
    offers = [worker.get("resources", {}) for worker in workers]
    if any(all(offer.get(k, 0) >= v for k, v in resources.items()) for offer in offers):
        return
    required = " ".join(f"{key}={amount:g}" for key, amount in resources.items())
    on_warning(
        f"its task is waiting: none of the {len(offers)} workers in the Dask cluster has "
        f"{required or 'a thread for it'}. It continues when one joins: vgd worker"
        + "".join(f" --resources {part}" for part in required.split())
    )
