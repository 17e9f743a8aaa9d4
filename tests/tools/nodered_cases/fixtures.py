"""Fixtures for conformance cases: free ports, an MQTT broker, a certificate and an HTTP proxy."""

import asyncio
import contextlib
import json
import re
import shutil
import tempfile
from collections.abc import AsyncIterator, Iterable, Mapping
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from ports import closed_port, free_port

from nodered_cases.actions import end_connections
from vgd_kernel.system.process import DEVNULL, Process, start

FIXTURES = frozenset({"mqtt", "cert", "proxy"})
"""The fixtures that a case can request."""

_PORT = re.compile(r"@(HTTP|PORT_[A-Z]|MQTT_PORT|PROXY_PORT)@")
_READ_BYTES = 65536


def free_ports(text: str) -> dict[str, str]:
    """Return a free port for each placeholder of a case, and for the HTTP server.

    ``@CLOSED_PORT@`` is a port that refuses connections.
    """
    ports = {name: str(free_port()) for name in {"HTTP", *_PORT.findall(text)}}
    return ports | ({"CLOSED_PORT": str(closed_port())} if "@CLOSED_PORT@" in text else {})


@contextlib.asynccontextmanager
async def prepared(
    case: Mapping[str, Any], **ports: str
) -> AsyncIterator[tuple[dict[str, Any], Fixtures]]:
    """Start a case's fixtures and fill in its placeholders; ``ports`` replace free ones."""
    with tempfile.TemporaryDirectory(prefix="vgd-case-") as folder:
        text = json.dumps(case)
        variables = {"DIR": folder, **free_ports(text), **ports}
        for name, value in variables.items():
            text = text.replace(f"@{name}@", value)
        async with Fixtures(case.get("fixtures", ()), variables, Path(folder)) as fixtures:
            yield json.loads(text), fixtures


class Fixtures:
    """The fixtures of one case; use as ``async with``."""

    def __init__(self, names: Iterable[str], ports: dict[str, str], folder: Path) -> None:
        self._names = tuple(names)
        self.ports = ports
        self.folder = folder
        self._stack = contextlib.AsyncExitStack()
        self._writers: list[asyncio.StreamWriter] = []
        self.proxied: bool | None = False if "proxy" in self._names else None

    async def __aenter__(self) -> Fixtures:
        """Start the fixtures; if one fails, stop those that already started."""
        async with contextlib.AsyncExitStack() as stack:
            for name in self._names:
                if name == "mqtt":
                    port = int(self.ports["MQTT_PORT"])
                    await stack.enter_async_context(Broker(port, self.folder))
                elif name == "cert":
                    await make_certificate(self.folder)
                elif name == "proxy":
                    server = await asyncio.start_server(
                        self._serve_proxy, "127.0.0.1", int(self.ports["PROXY_PORT"])
                    )
                    stack.push_async_callback(end_connections, self._writers)
                    stack.callback(server.close)
            self._stack = stack.pop_all()
        return self

    async def __aexit__(self, *error: object) -> None:
        await self._stack.aclose()

    def record(self) -> dict[str, Any]:
        """Return the fixtures' part of a record."""
        return {"vars": self.ports} | ({} if self.proxied is None else {"proxied": self.proxied})

    async def _serve_proxy(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        self.proxied = True
        self._writers.append(writer)
        try:
            head = await reader.readuntil(b"\r\n\r\n")
            method, target, rest = head.split(b" ", 2)
            if method == b"CONNECT":
                host, _, port = target.decode().rpartition(":")
                onward = await asyncio.open_connection(host, int(port))
                self._writers.append(onward[1])
                writer.write(b"HTTP/1.1 200 OK\r\n\r\n")
            else:
                url = urlsplit(target.decode())
                onward = await asyncio.open_connection(url.hostname, url.port or 80)
                self._writers.append(onward[1])
                path = (url.path or "/") + (f"?{url.query}" if url.query else "")
                onward[1].write(b"%b %b %b" % (method, path.encode(), rest))
            async with asyncio.TaskGroup() as both:
                both.create_task(_pipe(reader, onward[1]))
                both.create_task(_pipe(onward[0], writer))
        except OSError, asyncio.IncompleteReadError, ExceptionGroup:
            writer.close()


async def _pipe(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    while data := await reader.read(_READ_BYTES):
        writer.write(data)
        await writer.drain()
    writer.close()


class Broker:
    """A private Mosquitto broker; use as ``async with``."""

    def __init__(self, port: int, folder: Path, *, extra: str = "") -> None:
        """``folder`` holds the configuration file, and ``extra`` adds lines to it."""
        self._port = port
        self._config = folder / "mosquitto.conf"
        self._text = (
            f"listener {port} 127.0.0.1\nallow_anonymous true\npersistence false\n"
            f"log_type none\nuser root\n{extra}"
        )
        self._process: Process | None = None

    async def __aenter__(self) -> Broker:
        """Start the broker and wait until it accepts connections.

        Raises:
            FileNotFoundError: mosquitto is not installed.
        """
        program = shutil.which("mosquitto") or shutil.which(
            "mosquitto", path="/usr/sbin:/usr/local/sbin"
        )
        if program is None:
            raise FileNotFoundError(
                "mosquitto was not found, but the MQTT cases require it. Install the mosquitto "
                "package."
            )
        self._config.write_text(self._text, encoding="utf-8", newline="\n")
        command = (program, "-c", self._config)
        self._process = await start(
            command, stdout=DEVNULL, stderr=DEVNULL, start_new_session=False
        )
        async with asyncio.timeout(60):
            while not await _accepts(self._port):
                await asyncio.sleep(0.02)
        return self

    async def __aexit__(self, *error: object) -> None:
        if self._process is not None:
            await self._process.stop()


async def _accepts(port: int) -> bool:
    try:
        _, writer = await asyncio.open_connection("127.0.0.1", port)
    except OSError:
        return False
    writer.transport.abort()
    return True


async def make_certificate(folder: Path) -> None:
    """Write a self-signed ``cert.pem`` and its ``key.pem`` for localhost."""
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization

    from vgd_kernel.services.security.certificates import key_to_pem, new_key

    key, now = new_key(), datetime.now(UTC)
    name = x509.Name.from_rfc4514_string("CN=localhost")
    hosts = [x509.DNSName("localhost"), x509.IPAddress(ip_address("127.0.0.1"))]
    certificate = (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - timedelta(days=1))
        .not_valid_after(now + timedelta(days=30))
        .add_extension(x509.SubjectAlternativeName(hosts), critical=False)
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .sign(key, hashes.SHA256())
    )
    (folder / "key.pem").write_bytes(key_to_pem(key))
    (folder / "cert.pem").write_bytes(certificate.public_bytes(serialization.Encoding.PEM))
