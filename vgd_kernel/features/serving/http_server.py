"""`ModelService`: the HTTP server for models, with its own thread and event loop."""

import asyncio
import contextlib
import secrets
import socket
import threading
from collections.abc import Sequence
from concurrent.futures import Future
from functools import partial
from typing import Self

import uvicorn

from vgd_kernel.features.serving.api import make_app
from vgd_kernel.features.serving.batching import Capacity
from vgd_kernel.features.serving.dask_replicas import DaskReplicas
from vgd_kernel.features.serving.jobs import Jobs
from vgd_kernel.features.serving.predictor import Predictor
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.serving.replicas import StartReplica, ThreadReplica
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.heavy.cluster_tasks import ClusterTasks
from vgd_kernel.system.accounts import can_check_accounts
from vgd_kernel.system.first_hop import FirstHop
from vgd_kernel.toolkit.net.loopback import is_loopback

DRAIN_LIMIT_S = 10
"""Grace period for requests in progress when the service stops."""

MAX_CONNECTIONS = 2048


class ModelService:
    """Serves models until `stop`, or the end of a ``with`` block.

    Attributes:
        url: Its address.
        token: The token that callers send as ``Authorization: Bearer``; empty if none is needed.
    """

    def __init__(
        self,
        registry: Registry,
        names: Sequence[str],
        *,
        host: str = "127.0.0.1",
        port: int = 0,
        token: str = "",
        capacity: Capacity | None = None,
        cluster: ClusterTasks | None = None,
    ) -> None:
        """Load the active versions, and return once the service is listening.

        Args:
            host: The address to listen on. A non-loopback one gets a generated token by default,
                as does any on a system that cannot check accounts.
            port: 0 picks a free port.
            capacity: Replica and batch limits.
            cluster: The cluster for the replicas; None runs them in this process.

        Raises:
            VgdError: A model fails to load, or the port is unavailable.
        """
        knows_owner = is_loopback(host) and can_check_accounts()
        self.token = token or ("" if knows_owner else secrets.token_urlsafe(32))
        self._registry = registry
        self._names = tuple(dict.fromkeys(names))
        self._capacity = capacity or Capacity()
        self._cluster = cluster
        self._predictors: dict[str, Predictor] = {}
        self._socket = _listen(host, port)
        self.url = f"http://{f'[{host}]' if ':' in host else host}:{self._socket.getsockname()[1]}"
        self._started: Future[None] = Future()
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, name="vgd-serving", daemon=True)
        self._thread.start()
        try:
            self._started.result()
        except KeyboardInterrupt:
            self._stopping.set()
            raise

    def refresh(self) -> None:
        """Switch to the selected versions now, instead of within a second, and wait for it.

        Raises:
            VgdError: A version fails to load; the previous ones stay active.
        """
        if not self._thread.is_alive():
            return
        for predictor in self._predictors.values():
            asyncio.run_coroutine_threadsafe(predictor.refresh(), self._loop).result()

    def wait(self) -> None:
        """Block until the service has stopped."""
        self._thread.join()

    def stop(self) -> None:
        """Finish the requests in progress, and stop."""
        self._stopping.set()
        self.wait()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def __repr__(self) -> str:
        state = f"at {self.url}" if self._thread.is_alive() else "stopped"
        return f"<ModelService {', '.join(self._names)} {state}>"

    def _run(self) -> None:
        try:
            with self._socket:
                asyncio.run(self._serve())
        except BaseException as error:
            if self._started.done():
                raise
            self._started.set_exception(error)

    async def _serve(self) -> None:
        self._loop = asyncio.get_running_loop()
        async with contextlib.AsyncExitStack() as stack:
            start: StartReplica = partial(ThreadReplica.start, self._registry)
            if self._cluster is not None:
                self._cluster.open()
                stack.push_async_callback(self._cluster.release)
                start = DaskReplicas(self._cluster, self._registry).start
            for name in self._names:
                self._predictors[name] = Predictor(name, self._registry, start, self._capacity)
                stack.push_async_callback(self._predictors[name].close)
                await self._predictors[name].refresh()
            jobs = Jobs()
            stack.push_async_callback(jobs.close)
            app = make_app(self._predictors, self._registry, jobs, self.token)
            config = uvicorn.Config(
                app if self.token else FirstHop(app),
                lifespan="off", ws="none", log_config=None, access_log=False, proxy_headers=False,
                limit_concurrency=MAX_CONNECTIONS, timeout_graceful_shutdown=DRAIN_LIMIT_S,
            )  # fmt: skip
            self._started.set_result(None)  # the socket already accepts connections
            await _Server(config, self._stopping).serve([self._socket])


class _Server(uvicorn.Server):
    """A uvicorn server that another thread stops by setting an event."""

    def __init__(self, config: uvicorn.Config, stopping: threading.Event) -> None:
        super().__init__(config)
        self._stopping = stopping

    async def on_tick(self, counter: int) -> bool:
        return await super().on_tick(counter) or self._stopping.is_set()


def _listen(host: str, port: int) -> socket.socket:
    try:
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        listener = socket.create_server((host, port), family=family)
    except (OSError, OverflowError) as error:
        raise FlowError(
            f"Cannot listen on {host}:{port}: {error}. Use a local address and a free port; 0 "
            "picks one automatically."
        ) from None
    # asyncio sets this only for sockets that name their protocol; without it answers wait 40 ms
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return listener
