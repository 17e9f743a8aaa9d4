"""Enrolls a new machine with a join token, which is single-use or shared by a fleet.

The token contains a secret and the fingerprint of the certificate authority. The machine first
fetches and checks the authority's certificate. Only then does it send the secret, on a second
connection, so that an intermediary cannot learn it. Its private key never leaves it. A retry uses
the same key, so it does not count as another use of the token.

The same endpoint renews the certificate of a worker that was offline (`Authority.renew_absent`).
"""

import asyncio
import base64
import contextlib
import hashlib
import logging
import ssl
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from pathlib import Path
from random import SystemRandom
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ec import EllipticCurvePrivateKey
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from vgd_kernel.features.deployments.channel import Channel
from vgd_kernel.features.deployments.hardware import fingerprint_of
from vgd_kernel.features.deployments.uplink.dialer import Proxy, dial, is_address
from vgd_kernel.features.deployments.uplink.websocket_tls import (
    JOIN,
    UPLINK,
    OnStreams,
    Service,
    listening,
)
from vgd_kernel.model.errors import PeerError, PlatformError, VgdError
from vgd_kernel.services.cluster.mesh_config import MeshSettings, own_address
from vgd_kernel.services.security.authority import SECRET_BYTES, Authority, RevokedError
from vgd_kernel.services.security.certificates import key_to_pem, make_request, new_key, to_pem
from vgd_kernel.services.security.identity import ENDPOINTS_FILE, KEY, Identity, save_identity
from vgd_kernel.services.security.names import Peer
from vgd_kernel.system.files import write_private
from vgd_kernel.system.retry import backoff_s
from vgd_kernel.system.tasks import awake_timeout

LIMIT_S = 10.0
"""Time for a machine's first attempt; it doubles with each retry."""

MAX_ATTEMPT_S = 60.0
"""The maximum of that timeout, and how long a server waits for a request."""

JOIN_TIMEOUT_S = 180.0
"""How long a machine keeps trying to join."""

SCHEDULER = "scheduler"
"""The file in an identity folder that has the scheduler's address."""

JOINED_BY = "invitation.sha256"

logger = logging.getLogger(__name__)


class _TemporaryError(PeerError):
    """The server has not refused, so another attempt may succeed."""


class EnrollmentEndpoint:
    """The server's enrollment endpoint, which exchanges join tokens for certificates."""

    def __init__(
        self, authority: Authority, identity: Identity, scheduler: Callable[[], str]
    ) -> None:
        """``scheduler`` returns the address that new workers join; empty until it is known."""
        self._authority = authority
        self._identity = identity
        self._scheduler = scheduler
        self._signing = asyncio.Lock()  # or a fleet's requests would occupy all threads

    @contextlib.asynccontextmanager
    async def open(
        self, host: str, port: int, on_uplink: OnStreams | None = None
    ) -> AsyncIterator[int]:
        """Listen for the block and yield the port. Workers that dial in go to ``on_uplink``.

        Raises:
            OSError: The port is taken.
        """
        services: dict[str, Service] = {JOIN: (self._identity.open_context(), self._serve)}
        if on_uplink is not None:
            services[UPLINK] = self._identity.server_context("worker"), on_uplink
        async with listening(host, port, services) as bound:
            yield bound

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        channel = Channel(reader, writer)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(MAX_ATTEMPT_S):
                channel.write({"authority": to_pem(self._authority.certificate).decode()})
                request = await channel.read()
                if request is not None:
                    channel.write(await self._answer(request, writer))
        await channel.close()

    async def _answer(
        self, request: dict[str, Any], writer: asyncio.StreamWriter
    ) -> dict[str, Any]:
        scheduler = self._scheduler()
        if not scheduler:
            return {"error": "the cluster is starting; try again in a few seconds", "retry": True}
        try:
            async with self._signing:
                answer = await asyncio.to_thread(self._certify, request)
        except RevokedError as error:
            logger.warning("%s cannot return: %s", writer.get_extra_info("peername")[0], error)
            return {"is_revoked": True, "revoked": self._authority.revoked.decode()}
        except (VgdError, ValueError) as error:
            logger.warning("%s cannot join: %s", writer.get_extra_info("peername")[0], error)
            return {"error": str(error)}
        try:  # else the next leader would not count this use of the token
            await asyncio.to_thread(self._authority.wait_until_shared)
        except PlatformError as error:
            return {"error": str(error), "retry": True}
        return {
            "certificate": answer.decode(),
            "revoked": self._authority.revoked.decode(),
            "scheduler": scheduler,
        }

    def _certify(self, request: dict[str, Any]) -> bytes:
        csr = str(request.get("request", "")).encode()
        if "renew" in request:
            return self._authority.renew_absent(str(request["renew"]).encode(), csr)
        secret = base64.b64decode(str(request.get("secret", "")))
        return self._authority.redeem(secret, csr, str(request.get("name", "")))


async def join(
    invitation: str,
    folder: Path,
    *,
    mesh: MeshSettings | None = None,
    host: str = "",
    proxy: Proxy | None = None,
    name: str = "",
    retry_for_s: float = JOIN_TIMEOUT_S,
) -> Identity:
    """Enroll this machine, and write its identity and the scheduler's address to a folder.

    No request is made if the folder has an identity from the same authority that is valid or came
    from this token. So the same command line can restart a worker, even without a network.

    Args:
        invitation: ``TOKEN@HOST:PORT`` or ``TOKEN@URL``, as `vgd ca token` prints it.
        folder: The identity folder; an existing worker or client identity is replaced.
        mesh: If it enables mDNS, the token needs no address.
        host: The local address of the interface for mDNS; empty to guess it.
        proxy: The HTTP proxy for connections to the server.
        name: The name to request with a shared token; empty for a generated one.
        retry_for_s: How long to retry while the server is unreachable, starting or overloaded.

    Raises:
        PeerError: The server is unreachable, did not issue the token, or refuses.
        PlatformError: The folder holds the identity of a server, or cannot be written.
    """
    token, _, address = invitation.partition("@")
    uses_mdns = "@" not in invitation and mesh is not None and mesh.mdns
    try:
        data = base64.urlsafe_b64decode(token)
        secret, fingerprint = data[:SECRET_BYTES], data[SECRET_BYTES:]
        is_valid = len(fingerprint) == SHA256.digest_size and (uses_mdns or is_address(address))
    except ValueError:
        is_valid = False
    if not is_valid:
        raise PeerError(
            f"Invalid join token {invitation!r}. Use TOKEN@HOST:PORT, as printed by `vgd ca token`."
        )
    digest = hashlib.sha256(secret).hexdigest().encode()
    # named after the hardware, so that clones of a disk with an unfinished join share no key
    pending = folder / f"pending-{fingerprint_of(folder / digest.decode())}.pem"
    if (folder / KEY).exists() and not pending.exists():
        own = Identity(folder)
        if own.role == "server":
            raise PlatformError(
                f"{folder} already contains the identity of the {own.peer}. Set VGD_IDENTITY to "
                "another folder."
            )
        is_same = (folder / JOINED_BY).exists() and (folder / JOINED_BY).read_bytes() == digest
        if own.authority.fingerprint(SHA256()) == fingerprint and (is_same or not own.problem):
            own.record_endpoints([address])
            return own
    if mesh is not None and uses_mdns:
        address = await _discover_endpoint(fingerprint, host or own_address(mesh))

    async def attempt() -> None:
        root = await _fetch_authority(address, proxy, fingerprint)
        with _writing(folder):
            key = _pending_key(pending)
        request = {
            "secret": base64.b64encode(secret).decode(),
            "request": to_pem(make_request(key)).decode(),
            "name": name,
        }
        answer = await _send_secret(address, proxy, root, request)
        with _writing(folder):
            save_identity(
                folder,
                key=key_to_pem(key),
                certificate=answer["certificate"].encode(),
                authority=to_pem(root),
                revoked=answer["revoked"].encode(),
            )
            write_private(folder / SCHEDULER, answer["scheduler"].encode())
            write_private(folder / JOINED_BY, digest)
            write_private(folder / ENDPOINTS_FILE, address.encode())
            pending.unlink()

    await _keep_trying(attempt, address, retry_for_s, pending)
    return Identity(folder)


async def _keep_trying(
    attempt: Callable[[], Awaitable[None]], address: str, retry_for_s: float, pending: Path
) -> None:
    deadline_s, failures = time.monotonic() + retry_for_s, 0
    while True:
        try:
            async with awake_timeout(backoff_s(failures, LIMIT_S, MAX_ATTEMPT_S)):
                return await attempt()
        except _TemporaryError as error:
            problem = f"Cannot join a server at {address}: {str(error).rstrip('.')}."
        except OSError as error:
            problem = (
                f"Cannot join a server at {address}: {str(error) or 'timeout'}. Check that the "
                "server has VGD_LISTEN set and that the port is reachable from this machine."
            )
        except PeerError:
            _discard(pending)
            raise
        if (left_s := deadline_s - time.monotonic()) <= 0:
            raise PeerError(problem)
        logger.warning("%s Retrying for another %.0f s.", problem, left_s)
        pause_s = backoff_s(failures, 0.5, 15.0) * SystemRandom().uniform(0.5, 1)
        await asyncio.sleep(min(pause_s, left_s))
        failures += 1


def _pending_key(path: Path) -> EllipticCurvePrivateKey:
    """Return the key of an unfinished join, also after a restart, or else save a new one."""
    with contextlib.suppress(FileNotFoundError, ValueError):
        key = load_pem_private_key(path.read_bytes(), None)
        if isinstance(key, EllipticCurvePrivateKey):
            return key
    path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
    write_private(path, key_to_pem(fresh := new_key()))
    return fresh


def _discard(pending: Path) -> None:
    with contextlib.suppress(OSError):
        pending.unlink()
        pending.parent.rmdir()


@contextlib.contextmanager
def _writing(folder: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise PlatformError(
            f"Cannot write to {folder}: {error.strerror}. Free some space, or set VGD_IDENTITY to "
            "a writable folder, and join again."
        ) from None


async def _discover_endpoint(fingerprint: bytes, host: str) -> str:
    """Return the address of an authority's enrollment endpoint, discovered by mDNS."""
    addresses, cause = [], "No server for this token was found on this network"
    try:
        from vgd_kernel.features.deployments.mesh.mdns import find_join_ports

        addresses = await find_join_ports(fingerprint, host)
    except (ModuleNotFoundError, OSError) as error:
        cause = f"mDNS is unavailable ({error})"
    if not addresses:
        raise PeerError(f"{cause}. Use TOKEN@HOST:PORT, as printed by `vgd ca token`.")
    return addresses[0]


async def _fetch_authority(
    address: str, proxy: Proxy | None, fingerprint: bytes
) -> x509.Certificate:
    """Return the authority's certificate when it is the one that the token names."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE  # the certificate is checked against the token
    async with _connected(address, proxy, context) as (channel, _):
        hello = await channel.read()
    if hello is None:
        raise _TemporaryError("the server closed the connection")
    certificate = None
    with contextlib.suppress(ValueError, TypeError, KeyError):
        certificate = x509.load_pem_x509_certificate(hello["authority"].encode())
    if certificate is None or certificate.fingerprint(SHA256()) != fingerprint:
        raise PeerError(
            f"{address} is not the server that issued the token, so nothing was sent to it. "
            "Check the address: the connection may have been intercepted."
        )
    return certificate


async def _send_secret(
    address: str, proxy: Proxy | None, root: x509.Certificate, request: dict[str, str]
) -> dict[str, Any]:
    """Send the secret to a server that the authority has certified; return its response."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(cadata=to_pem(root).decode())
    return await ask_endpoint(address, proxy, context, request)


async def ask_endpoint(
    address: str, proxy: Proxy | None, context: ssl.SSLContext, request: dict[str, Any]
) -> dict[str, Any]:
    """Send a request to an enrollment endpoint, verified by ``context``; return the response.

    Raises:
        PeerError: The peer is not a server, or refuses.
        OSError: The connection or the TLS handshake failed.
    """
    async with _connected(address, proxy, context) as (channel, certificate):
        peer = Peer.from_tls(certificate)
        if peer is None or peer.role != "server":
            raise PeerError(f"{address} is the {peer}, not a server of this certificate authority")
        await channel.read()
        channel.write(request)
        answer = await channel.read()
    if answer is None:
        raise _TemporaryError("the server closed the connection; try again")
    if "error" in answer:
        raise (_TemporaryError if answer.get("retry") else PeerError)(str(answer["error"]))
    return answer


@contextlib.asynccontextmanager
async def _connected(
    address: str, proxy: Proxy | None, context: ssl.SSLContext
) -> AsyncIterator[tuple[Channel, dict[str, Any]]]:
    reader, writer = await dial(address, JOIN, context, proxy)
    channel = Channel(reader, writer)
    try:
        yield channel, writer.get_extra_info("ssl_object").getpeercert() or {}
    finally:
        await channel.drop()
