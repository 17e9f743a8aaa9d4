"""Connections to a server's join port: direct, through an HTTP proxy, or to a reverse proxy."""

import asyncio
import base64
import contextlib
import ssl
import urllib.request
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Self
from urllib.parse import SplitResult, unquote, urlsplit

from vgd_kernel.features.deployments.uplink.websocket_tls import JOIN, Streams, upgrade
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.cluster.mesh_config import join_address
from vgd_kernel.system.tasks import awake_timeout, cancel_and_wait
from vgd_kernel.toolkit.net.loopback import is_loopback
from vgd_kernel.toolkit.net.tls import relax_x509_checks

DIRECT_LIMIT_S = 2.5
"""Time for a direct connection before the environment's proxy is tried."""

DIAL_LIMIT_S = 15.0
"""Time for a connection with all its handshakes."""

STAGGER_S = 1.0
"""The head start of each address over the next."""

_PORTS = {"http": 80, "https": 443}


@dataclass(frozen=True, slots=True)
class Proxy:
    """An HTTP proxy that supports CONNECT.

    Attributes:
        url: Its address, with the user and password if it needs them.
        is_fallback: It is used only when a direct connection fails.
        bypass: Hosts that it is not used for, as in ``NO_PROXY``.
    """

    url: str = field(repr=False)
    is_fallback: bool = False
    bypass: str = ""

    @classmethod
    def choose(cls, url: str, environment: Mapping[str, str]) -> Self | None:
        """Return the configured proxy, or else that of the environment as a fallback.

        Raises:
            PlatformError: The configured one is not an HTTP proxy.
        """
        variables = {name.lower(): value for name, value in environment.items() if value}
        chosen = url or variables.get("https_proxy") or variables.get("http_proxy", "")
        chosen = chosen if is_url(chosen) else f"http://{chosen}"
        if is_address(chosen):
            return cls(chosen) if url else cls(chosen, True, variables.get("no_proxy", ""))
        if url:
            raise PlatformError("The proxy is invalid. Use http://[USER:PASSWORD@]HOST:PORT.")
        return None

    def serves(self, host: str) -> bool:
        """Return whether it may be used for a host."""
        bypasses = urllib.request.proxy_bypass_environment  # type: ignore[attr-defined]  # no stub
        return not (self.is_fallback and (is_loopback(host) or bypasses(host, {"no": self.bypass})))


def is_url(address: str) -> bool:
    """Return whether an address is the URL of a reverse proxy rather than ``HOST:PORT``."""
    return "://" in address


def is_address(address: str) -> bool:
    """Return whether a string is ``HOST:PORT`` or an HTTP or HTTPS URL."""
    try:
        split(address)
    except ValueError:
        return False
    return True


def preferred(addresses: Sequence[str]) -> list[str]:
    """Return the addresses to dial: the URLs if there are any, otherwise all of them."""
    return list(filter(is_url, addresses)) or list(addresses)


def split(address: str) -> tuple[SplitResult, str, int]:
    """Return an address as a URL, with its host and port.

    Raises:
        ValueError: It is not an address.
    """
    if not is_url(address):
        host, _, port = address.rpartition(":")
        address = f"http://{join_address(host.strip('[]'), int(port))}"
    url = urlsplit(address)
    if url.scheme not in _PORTS or not url.hostname or url.port == 0 or url.fragment:
        raise ValueError("the address is neither HOST:PORT nor an HTTP or HTTPS URL")
    return url, url.hostname, url.port or _PORTS[url.scheme]


async def dial(
    address: str, service: str, context: ssl.SSLContext, proxy: Proxy | None = None
) -> Streams:
    """Connect to a service of a server, with end-to-end TLS.

    Raises:
        OSError: The connection failed; the message says where.
        ValueError: The address is invalid.
    """
    url, host, port = split(address)
    reader, writer = await _connect(host, port, proxy)
    try:
        if service == JOIN and not is_url(address):  # servers of every version take this
            await writer.start_tls(context)
            return reader, writer
        await _secure(writer, url)
        return await upgrade(writer, url.geturl().replace("http", "ws", 1), service, context)
    except BaseException:
        writer.transport.abort()
        raise


async def dial_any(
    addresses: Sequence[str], service: str, context: ssl.SSLContext, proxy: Proxy | None = None
) -> tuple[str, Streams]:
    """Return the first address that answers, and its connection; see `dial`."""
    attempts: dict[asyncio.Future[Streams], str] = {}
    waiting, error = list(addresses), None
    try:
        async with awake_timeout(DIAL_LIMIT_S):
            while waiting or attempts:
                if waiting:
                    address = waiting.pop(0)
                    attempt = asyncio.ensure_future(dial(address, service, context, proxy))
                    attempts[attempt] = address
                done, _ = await asyncio.wait(
                    attempts, timeout=STAGGER_S, return_when=asyncio.FIRST_COMPLETED
                )
                for ended in done:
                    address = attempts.pop(ended)
                    if ended.exception() is None:
                        return address, ended.result()
                    error = error or ended.exception()
    finally:
        await cancel_and_wait(*attempts, ignore_errors=True)
        for ended in attempts:
            if not ended.cancelled() and ended.exception() is None:
                ended.result()[1].transport.abort()
    raise error or ConnectionError("its address is unknown")


async def _secure(writer: asyncio.StreamWriter, url: SplitResult) -> None:
    if url.scheme == "https":
        context = relax_x509_checks(await asyncio.to_thread(ssl.create_default_context))
        try:
            await writer.start_tls(context, server_hostname=url.hostname)
        except ssl.SSLCertVerificationError as error:
            raise ConnectionError(
                f"the HTTPS certificate of {url.hostname} is not trusted ({error.verify_message}; "
                "for a private authority, set SSL_CERT_FILE)"
            ) from None


async def _connect(host: str, port: int, proxy: Proxy | None) -> Streams:
    if proxy is None or not proxy.serves(host):
        return await asyncio.open_connection(host, port)
    if proxy.is_fallback:
        with contextlib.suppress(OSError):
            async with asyncio.timeout(DIRECT_LIMIT_S):
                return await asyncio.open_connection(host, port)
    url, proxy_host, proxy_port = split(proxy.url)
    name = f"the proxy {join_address(proxy_host, proxy_port)}"
    try:
        reader, writer = await asyncio.open_connection(proxy_host, proxy_port)
    except OSError as error:
        raise ConnectionError(f"{name} is unreachable ({error})") from None
    try:
        await _secure(writer, url)
        status = await _ask_proxy((reader, writer), url, join_address(host, port))
        if not status.startswith("2"):
            raise ConnectionError(f"{name} refused the connection ({status or 'no response'})")
    except BaseException:
        writer.transport.abort()
        raise
    return reader, writer


async def _ask_proxy(streams: Streams, url: SplitResult, target: str) -> str:
    """Send CONNECT, and return the status with its reason."""
    reader, writer = streams
    lines = [f"CONNECT {target} HTTP/1.1", f"Host: {target}"]
    if url.username:
        credentials = unquote(f"{url.username}:{url.password or ''}").encode()
        lines.append(f"Proxy-Authorization: Basic {base64.b64encode(credentials).decode()}")
    writer.write("\r\n".join([*lines, "", ""]).encode())
    try:
        head = await reader.readuntil(b"\r\n\r\n")
    except EOFError, asyncio.LimitOverrunError:
        return ""
    return head.decode("latin-1").splitlines()[0].partition(" ")[2][:80]
