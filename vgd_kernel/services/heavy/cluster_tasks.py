"""Work of nodes as tasks of a Dask cluster.

The cluster is that of `VGD_TASKS`, where it is set. Else it is on a worker the one that the worker
belongs to, elsewhere the one of the client that is there (`distributed.get_client`), or of
`VGD_SCHEDULER`. Workers that take such tasks have VisualGridDev installed.

Where connections have roles (`vgd_kernel.services.security.dask_roles`), a worker's certificate
cannot send tasks. A worker whose flows may do so gets a second identity, one of a client
(`VGD_CLIENT_IDENTITY`): a choice of whoever runs it, since a client runs code on every worker.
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

if TYPE_CHECKING:
    from vgd_kernel.services.heavy.pickling import Packed

APART_BYTES = 1_000_000
"""Larger values go to a worker by themselves, not with the task through the scheduler."""

PATIENCE_S = 3.0
"""A task that has not ended by then may wait for a worker with its resources."""

CONNECT_LIMIT_S = 5.0
"""A cluster that does not answer for so long is an error of the message."""

REACH_LIMIT_S = 2.0
"""A worker that does not answer for so long is reached by the scheduler alone."""

_REACHING: WeakKeyDictionary[Any, bool] = WeakKeyDictionary()
"""Clients to whether they reach the workers of their cluster, and not the scheduler alone."""

_IDENTITY_FRESH_S = 1.0
_IDENTITIES: WeakKeyDictionary[Any, tuple[float, Any]] = WeakKeyDictionary()
"""By client: when its scheduler was last asked for its workers, and the answer."""

_WITHOUT_ARROW: WeakSet[Any] = WeakSet()
"""Clients of clusters in which a worker has no pyarrow: it said so when a table came."""


class NoClusterError(PlatformError):
    """No cluster is configured."""


class ClusterTasks:
    """Sends work to a cluster, for the loops of any thread."""

    def __init__(
        self, find: Callable[[], str], identity: Path, *, security: Any = None, own: bool = False
    ) -> None:
        """Prepare; a client is made for the first message.

        Args:
            find: Returns the address of the scheduler, empty when there is none.
            identity: Folder of the identity for clusters with TLS.
            security: A `distributed.Security` in its place.
            own: The cluster that ``find`` names comes before a client that is there.
        """
        self._find = find
        self._identity = identity
        self._security = security
        self._own = own
        self._lock = threading.Lock()
        self._users = 0
        # one thread connects, for all: a cluster that does not answer keeps nobody else waiting
        self._connector: ThreadPoolExecutor | None = None
        self._client: Any = None
        self._address = ""
        self._failure = ""
        self._failed_s = 0.0

    def of(self, find: Callable[[], str], security: Any) -> ClusterTasks:
        """Return the same for the cluster that a worker belongs to, unless one is named for all."""
        return (
            self if self._own else ClusterTasks(find, self._identity, security=security, own=True)
        )

    def open(self) -> None:
        """Take note of one more node that works here."""
        with self._lock:
            self._users += 1
            if self._connector is None:
                self._connector = ThreadPoolExecutor(1, thread_name_prefix="vgd-dask")

    async def release(self) -> None:
        """Take note that a node has stopped; after the last one our client is closed."""
        with self._lock:
            self._users -= 1
            if self._users:
                return
            connector, self._connector = self._connector, None
        assert connector is not None, "somebody has opened it"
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
        tell: Callable[[str], None],
        value: Any,
        *,
        labels: Mapping[str, str] | None = None,
        workers: Sequence[str] = (),
        hear: Callable[[Any], None] | None = None,
    ) -> Any:
        """Do a packed piece of work as a task; cancelled, the task is cancelled.

        Args:
            work: The packed function.
            resources: What the task takes of its worker.
            name: Begins the key of the task, so that Dask's dashboard shows whose it is.
            tell: Told on this loop when no worker has these resources, so that the task waits.
            value: What the function gets.
            labels: Of the worker that does it; None: any one.
            workers: Names of those that may do it, in place of ``labels``.
            hear: Gets on this loop what the task logs as events under its own key.

        Raises:
            PlatformError: There is no cluster, or none of its workers has the labels, or it lost
                the task.
            Exception: Whatever the work raises.
        """
        client = await self.client()
        loop = asyncio.get_running_loop()

        def here(call: Callable[[Any], None]) -> Callable[[Any], None]:
            def tell_here(told: Any) -> None:
                loop.call_soon_threadsafe(call, told)

            return tell_here

        key = f"{name}-{uuid.uuid4().hex}"
        where: dict[str, Any] = {"key": key, "resources": dict(resources)}
        if workers:
            where["workers"], labels = list(workers), None
        task = _task(client, work, value, where, here(tell), dict(labels or {}))
        if hear is not None:
            task = _heard(client, key, here(hear), task)
        return await asyncio.wrap_future(
            asyncio.run_coroutine_threadsafe(task, client.loop.asyncio_loop)
        )

    def _connected(self, asked_s: float) -> Any:
        """Return the client of the cluster, for a message that has asked at a time."""
        from vgd_kernel.services.cluster.dask_import import import_distributed

        distributed = import_distributed(scope=patches.runs)
        address = self._find()
        if not self._own:
            try:
                return distributed.get_client()
            except ValueError:
                if not address:
                    raise NoClusterError(
                        "This node is set to run on a Dask cluster, but none is available. Create "
                        "a distributed.Client(ADDRESS) in this process, set VGD_SCHEDULER, deploy "
                        "the flow, or run the node in a process."
                    ) from None
        if self._address != address or self._client.status not in ("running", "connecting"):
            if asked_s < self._failed_s:  # it has waited for an attempt already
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
    tell: Callable[[str], None],
    labels: Mapping[str, str],
) -> Any:
    """Run a task from the loop of its client."""
    from vgd_kernel.services.heavy.pickling import NoArrowError, Packed, pack_message

    if labels:
        where["workers"] = await _labelled(client, labels)
    elif "workers" not in where and (workers := await _avoiding_reserved(client)):
        where["workers"] = workers
    if client not in _WITHOUT_ARROW:
        try:
            return await _submitted(client, work, Packed(*pack_message(value)), where, tell)
        except NoArrowError:
            _WITHOUT_ARROW.add(client)
            where["key"] += "-again"
    packed = Packed(*pack_message(value, arrow=False))
    return await _submitted(client, work, packed, where, tell)


async def _submitted(
    client: Any,
    work: bytes,
    value: Packed,
    where: Mapping[str, Any],
    tell: Callable[[str], None],
) -> Any:
    """Return the result of a task, whatever it is."""
    from distributed.sizeof import sizeof

    from vgd_kernel.services.heavy.task import perform_task
    from vgd_kernel.services.tables.arrow import knows_arrow

    direct = await _reaches_workers(client)
    sent: Any = value
    if sizeof(value) > APART_BYTES:
        (sent,) = await client.scatter([value], hash=False, direct=direct)
    future = client.submit(perform_task, work, sent, arrow=knows_arrow(), pure=False, **where)
    looking = asyncio.ensure_future(_look_for_worker(client, where["resources"], tell))
    try:
        result: Packed = await client.gather(future, direct=direct)
        return result.open()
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
    """Tell whether values can go to workers and back without the scheduler.

    That may be the server's own process, which would hold and copy them. Behind a gateway, or in
    a network of their own, workers are not reached; then the scheduler hands everything on.
    """
    if client not in _REACHING:
        workers = (await client.scheduler.identity())["workers"]
        if not workers:
            return False  # one may come
        _REACHING[client] = False
        with contextlib.suppress(OSError, TimeoutError, ValueError):
            async with asyncio.timeout(REACH_LIMIT_S):
                await client.rpc(next(iter(workers))).identity()
            _REACHING[client] = True
    return _REACHING[client]


async def _heard(
    client: Any, key: str, hear: Callable[[Any], None], task: Coroutine[Any, Any, Any]
) -> Any:
    """Run a task and hand on what it logs."""
    client.subscribe_topic(key, lambda event: hear(event[1]))
    try:
        return await task
    finally:
        client.unsubscribe_topic(key)


async def _avoiding_reserved(client: Any) -> list[str]:
    """Return the workers for a task without labels; none, meaning any, unless some are reserved.

    Raises:
        PlatformError: All are reserved.
    """
    from vgd_kernel.services.cluster.card import unreserved

    asked_s, identity = _IDENTITIES.get(client, (0.0, None))
    if identity is None or time.monotonic() - asked_s > _IDENTITY_FRESH_S:
        identity = await client.scheduler.identity()
        _IDENTITIES[client] = time.monotonic(), identity
    addresses, workers = unreserved(identity), identity["workers"]
    if len(addresses) == len(workers):
        return []
    if not addresses:
        return await _labelled(client, {})
    return [workers[address]["name"] for address in addresses]  # a name outlives a restart


async def _labelled(client: Any, labels: Mapping[str, str]) -> list[str]:
    """Return the names of the workers with some labels; one that has just started is waited for.

    Raises:
        PlatformError: There is none.
    """
    from vgd_kernel.services.cluster.card import describe_labels, read_cards

    until_s = time.monotonic() + PATIENCE_S
    while True:
        cards = read_cards(await client.scheduler.identity())
        found = [card.name for card in cards if card.matches(labels)]
        if found:
            return found
        if time.monotonic() > until_s:
            wanted = describe_labels(labels)
            if not wanted:
                raise PlatformError(
                    "All workers are reserved for work that requires their labels. Require one of "
                    "those labels, or start another worker: vgd worker"
                )
            raise PlatformError(
                f"None of the {len(cards)} workers has {wanted}. Workers that only dial out run no "
                "Dask tasks or jobs. Start one that the server can reach: vgd worker "
                f"--label {wanted.replace(', ', ' --label ')}"
            )
        await asyncio.sleep(PATIENCE_S / 10)


async def _look_for_worker(
    client: Any, resources: Mapping[str, float], tell: Callable[[str], None]
) -> None:
    """Tell after a while when no worker can ever take a task; Dask lets it wait."""
    await asyncio.sleep(PATIENCE_S)
    workers = (await client.scheduler.identity())["workers"].values()
    offers = [worker.get("resources", {}) for worker in workers]
    if any(all(offer.get(k, 0) >= v for k, v in resources.items()) for offer in offers):
        return
    wanted = " ".join(f"{key}={amount:g}" for key, amount in resources.items())
    tell(
        f"its task is waiting: none of the {len(offers)} workers in the Dask cluster has "
        f"{wanted or 'a thread for it'}. It continues when one joins: vgd worker"
        + "".join(f" --resources {part}" for part in wanted.split())
    )
