"""Settings for discovery and failure detection in the mesh, and helpers for its addresses."""

import socket
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, field_validator

from vgd_kernel.toolkit.net.loopback import is_loopback

DEFAULT_PORT = 8791
"""The default port of a member; gossip uses the next port."""

Pace = Literal["lan", "large", "wan"]


class MeshSettings(BaseModel):
    """Discovery and failure detection between machines."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    mesh: Literal["auto", "on", "off"] = "auto"
    """Whether a process with an identity joins the mesh. ``auto``: when other machines can reach
    it, or ``bootstrap`` is set."""
    bootstrap: tuple[str, ...] = ()
    """Comma-separated members to contact first, as ``host`` or ``host:port``; any one is enough.
    Required where multicast does not work, such as between networks and in most clouds."""
    mdns: bool = True
    """Whether members are announced and discovered by mDNS on the interface that they listen on."""
    mesh_name: str = Field(default="", max_length=63)
    """Only members with the same mesh name connect. A worker without an address joins the first
    cluster of its certificate authority that it finds, so name them if there are several."""
    mesh_port: int | None = Field(default=None, ge=0, le=65534)
    """TCP port for other members; gossip uses the next one, UDP and TCP. Defaults to 8791, or any
    free port if that is taken; 0 picks any."""
    mesh_pace: Pace = "lan"
    """How quickly a silent member is declared dead: ``lan`` within 2 s, ``large`` (hundreds of
    members) within about 15 s, ``wan`` (slow or lossy links) within about a minute."""

    @field_validator("bootstrap", mode="before")
    @classmethod
    def _split(cls, value: Any) -> Any:
        return value.replace(",", " ").split() if isinstance(value, str) else value

    @field_validator("bootstrap")
    @classmethod
    def _complete(cls, addresses: tuple[str, ...]) -> tuple[str, ...]:
        return tuple(join_address(*split_address(address)) for address in addresses)


def split_address(address: str) -> tuple[str, int]:
    """Return host and port of ``host``, ``host:port`` or ``[v6]:port``.

    Raises:
        ValueError: It is none of them.
    """
    host, port = address, str(DEFAULT_PORT)
    if address.count(":") == 1 or "]:" in address:
        host, _, port = address.rpartition(":")
    host = host.strip("[]")
    if not host or "/" in host or not port.isdecimal() or not 0 < int(port) < 65536:
        raise ValueError("addresses as host or host:port, such as 10.0.0.5:8791")
    return host, int(port)


def join_address(host: str, port: int) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def own_address(settings: MeshSettings) -> str:
    """Return the address at which other members are most likely to reach this machine.

    That is the one that routes to a bootstrap address, or else that of the first network interface.
    """
    import psutil  # type: ignore[import-untyped]  # it has no types

    for address in settings.bootstrap:
        try:
            host, port = split_address(address)
            family, kind, _, _, target = socket.getaddrinfo(host, port, type=socket.SOCK_DGRAM)[0]
            with socket.socket(family, kind) as probe:
                probe.connect(target)  # a datagram socket: nothing is sent
                return str(probe.getsockname()[0])
        except OSError:
            continue
    states = psutil.net_if_stats()
    for interface, entries in psutil.net_if_addrs().items():
        is_up = interface in states and states[interface].isup
        for entry in entries:
            if is_up and entry.family == socket.AF_INET and not is_loopback(entry.address):
                return str(entry.address)
    return "127.0.0.1"
