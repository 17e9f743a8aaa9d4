"""Enforces roles on Dask connections, so that a worker's certificate cannot act as a client.

In Dask, any valid certificate can run code on every machine. This module checks the ``op`` of each
message against the peer's role. It replaces Dask's TLS backend, the only place that sees a message
before it is unpacked. Any message may contain pickles, so the scheduler accepts none from a worker.

Workers exchange results as pickles, so they still trust each other, as in any Dask cluster.
"""

import logging
import ssl
import struct
import time
from collections.abc import Iterator
from typing import Any, NoReturn

from distributed.comm import registry
from distributed.comm.core import CommClosedError, FatalCommClosedError
from distributed.comm.tcp import (
    TLS,
    TLSBackend,
    TLSConnector,
    TLSListener,
    convert_stream_closed_error,
    read_bytes_rw,
)
from distributed.comm.utils import from_frames
from distributed.core import error_message
from distributed.protocol.utils import unpack_frames
from distributed.security import Security
from tornado.iostream import StreamClosedError

from vgd_kernel.services.security.handshake_errors import HandshakeLog
from vgd_kernel.services.security.identity import Identity
from vgd_kernel.services.security.names import ROLES, Role
from vgd_kernel.services.security.tls_contexts import RoleContext, peer_of

logger = logging.getLogger(__name__)

WORKER_TO_SCHEDULER = frozenset(
    {
        "register-worker", "heartbeat_worker", "unregister", "who_has", "close",
        "semaphore_register", "semaphore_acquire", "semaphore_release",
        "semaphore_refresh_leases", "semaphore_value", "semaphore_close",
        "shuffle_barrier", "shuffle_get", "shuffle_get_or_create", "shuffle_restrict_task",
        # on the stream of a registered worker
        "task-finished", "task-erred", "release-worker-data", "add-keys", "long-running",
        "reschedule", "keep-alive", "log-event", "worker-status-change",
        "request-refresh-who-has", "steal-response", "close-stream",
    }
)  # fmt: skip
"""The operations that `distributed.Worker` sends, except those that affect other workers."""

WORKER_TO_WORKER = frozenset({"get_data", "shuffle_receive", "close"})
"""Results of tasks; nothing that runs code."""

_TO_SCHEDULER_ALONE = frozenset({"register-worker", "register-client"})
_PICKLED = b"__Pickled__"


def may_ask(sender: Role, receiver: Role, op: str) -> bool:
    """Return whether one role may send an operation to another."""
    if sender != "worker":
        return op != "register-worker"
    return op in (WORKER_TO_SCHEDULER if receiver == "server" else WORKER_TO_WORKER)


class RoleComm(TLS):
    """A Dask connection that checks each message against the roles of both sides.

    It behaves like a plain TLS connection unless its context comes from an `Identity`.
    """

    stream: Any

    def __init__(self, stream: Any, *arguments: Any, **options: Any) -> None:
        super().__init__(stream, *arguments, **options)
        context = stream.socket.context
        self._guarded = isinstance(context, RoleContext)
        if self._guarded:
            self._own: Role = context.owner
            self._peer = peer_of(stream.socket)

    async def read(self, deserializers: Any = None) -> Any:
        """Return the next message.

        Raises:
            CommClosedError: The connection is closed, or the peer sent a forbidden operation.
        """
        if not self._guarded:
            return await super().read(deserializers)
        if self._peer.role == "worker" and not self.deserialize:
            frames = await self._read_frames()
            if _PICKLED in bytes(frames[0]):
                await self._refuse("send pickled messages")
            message = await from_frames(frames, deserialize=False, deserializers=deserializers)
        else:
            message = await super().read(deserializers)
        for op in _ops(message):
            if not may_ask(self._peer.role, self._own, op):
                await self._refuse(op)
        return message

    async def write(self, msg: Any, *arguments: Any, **options: Any) -> Any:
        """Send a message.

        Raises:
            CommClosedError: The connection is closed, or the peer is impersonating the scheduler.
        """
        if self._guarded and self._peer.role != "server":
            for op in _TO_SCHEDULER_ALONE.intersection(_ops(msg)):
                self.abort()
                raise FatalCommClosedError(
                    f"{self.peer_address} is the {self._peer}, but {op} requires a scheduler"
                )
        return await super().write(msg, *arguments, **options)

    async def _read_frames(self) -> list[Any]:
        """Read as `TCP.read` does, without unpacking."""
        stream = self.stream
        if stream is None:
            raise CommClosedError
        try:
            (size,) = struct.unpack("Q", await stream.read_bytes(8))
            frames, sizes = unpack_frames(await read_bytes_rw(stream, size), partial=True)
            return [*frames, *[await read_bytes_rw(stream, size) for size in sizes]]
        except (StreamClosedError, ssl.SSLError) as error:
            self.stream, self._closed = None, True
            convert_stream_closed_error(self, error)
            raise
        except BaseException:  # a partial read leaves the stream unusable
            self.abort()
            raise

    async def _refuse(self, op: str) -> NoReturn:
        """Send an error in the form that the peer's Dask expects, and close."""
        role = "worker" if op == "register-worker" else "client"
        text = (
            f"the {self._peer} is not allowed to {op}: this requires the role {role}. Create an "
            f"identity with `vgd ca issue NAME --role {role}`."
        )
        logger.warning("%s (%s)", text, self.peer_address)
        answer: Any = error_message(PermissionError(text), status="uncaught-error")
        if op == "register-client":
            answer = [{"op": "stream-start", "error": text}]
        elif op == "register-worker":
            answer = {"status": "error", "message": text, "time": time.time()}
        await self.write(answer)
        await self.close()
        raise CommClosedError(text)


class _RoleConnector(TLSConnector):
    comm_class = RoleComm


class _RoleListener(TLSListener):
    comm_class = RoleComm


class _RoleBackend(TLSBackend):
    _connector_class = _RoleConnector
    _listener_class = _RoleListener


class _RoleSecurity(Security):
    """Hands out the live contexts of an identity, so that renewal and revocation reach Dask."""

    def __init__(self, identity: Identity) -> None:
        super().__init__(require_encryption=True)
        self._identity = identity

    def get_connection_args(self, role: str) -> dict[str, Any]:
        context = self._identity.client_context("server", "worker")
        return {"ssl_context": context, "require_encryption": True, "extra_conn_args": {}}

    def get_listen_args(self, role: str) -> dict[str, Any]:
        return {"ssl_context": self._identity.server_context(*ROLES), "require_encryption": True}


_HANDSHAKE_LOG = HandshakeLog()


def dask_security(identity: Identity) -> Any:
    """Return a `distributed.Security` for schedulers, workers and clients of this process."""
    registry.backends["tls"] = _RoleBackend()
    logging.getLogger("tornado.general").addFilter(_HANDSHAKE_LOG)
    return _RoleSecurity(identity)


def has_roles(security: Any) -> bool:
    """Return whether a worker's connections have roles, so its tasks cannot be clients."""
    return isinstance(security, _RoleSecurity)


def _ops(message: Any) -> Iterator[str]:
    parts = message if isinstance(message, (list, tuple)) else (message,)
    return (part["op"] for part in parts if isinstance(part, dict) and "op" in part)
