"""Stores a server's group membership, and chooses a new member's name, address and ports."""

import importlib.util
import ipaddress
import json
import re
import shutil
import socket
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Self

from vgd_kernel.features.servers.errors import GroupError
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.security.names import check_name
from vgd_kernel.services.store import StoreSettings
from vgd_kernel.services.store.store import MEMBERSHIP_FILE
from vgd_kernel.system.files import write_private

GATE, CLIENTS, MEMBERS, SCHEDULER = range(4)
"""The ports of a server, counted from its first one."""


@dataclass(frozen=True, slots=True)
class Address:
    """A server's IP address and first port."""

    host: str
    port: int

    def __str__(self) -> str:
        """Return ``host:port`` of its gate."""
        return self.of(GATE)

    def of(self, offset: int) -> str:
        """Return ``host:port`` of one of its ports."""
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{host}:{self.port + offset}"

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read ``host:port``; ValueError when it is none."""
        host, _, port = text.rpartition(":")
        if not host or not 0 < int(port) < 2**16:
            raise ValueError(f"{text!r} is not HOST:PORT")
        return cls(host.strip("[]"), int(port))


@dataclass(frozen=True, slots=True)
class Membership:
    """This server's identity in its group.

    Attributes:
        group: The group's random ID.
        address: The ``host:port`` that it listens on.
        others: The last known addresses of the other servers.
        ticket: The etcd revision at which it was admitted; 0 while it is creating the group.
    """

    group: str
    name: str
    address: str
    others: tuple[str, ...] = ()
    ticket: int = 0

    @classmethod
    def read(cls, state: Path) -> Self:
        """Read a state folder's membership; raise `PlatformError` if the file is corrupt."""
        try:
            data = json.loads((state / MEMBERSHIP_FILE).read_bytes())
            return cls(**{**data, "others": tuple(data["others"])})
        except (OSError, ValueError, TypeError, KeyError) as error:
            raise PlatformError(
                f"Cannot read {state / MEMBERSHIP_FILE}: {error}. Remove this server from the "
                "group on another server, move the state folder away, and join again."
            ) from None

    def write(self, state: Path) -> None:
        """Save the membership, which makes the state folder part of a group."""
        write_private(state / MEMBERSHIP_FILE, json.dumps(asdict(self), indent=1).encode())


def own_folder(state: Path) -> Path:
    """Return the folder with the keys, etcd's data and the membership file."""
    return state / MEMBERSHIP_FILE.parent


def require_extra() -> None:
    """Raise `GroupError` when the client of etcd is not installed."""
    if importlib.util.find_spec("etcd3gw") is None:
        raise GroupError(
            "Running several servers requires the etcd3gw package. Run: pip install "
            '"visualgriddev[mesh]"'
        )


def choose_place(settings: StoreSettings, listen: str) -> tuple[str, Address]:
    """Return a new member's name and address; raise `GroupError` if a prerequisite is missing."""
    require_extra()
    if shutil.which(settings.etcd_program) is None:
        raise GroupError(
            f"The program {settings.etcd_program!r} was not found. Install etcd 3.4 or newer "
            "(Debian: apt install etcd-server), or set VGD_ETCD_PROGRAM to its path."
        )
    address = Address(_own_ip(listen), settings.server_port)
    for port in range(address.port, address.port + SCHEDULER + 1):
        _require_free(address.host, port)
    hostname = re.sub(r"[^A-Za-z0-9._-]", "-", socket.gethostname()).strip("-._")[:50] or "server"
    return check_name(settings.server_name or f"{hostname}-{address.port}"), address


def _own_ip(listen: str) -> str:
    try:
        address = ipaddress.ip_address("127.0.0.1" if listen == "localhost" else listen)
    except ValueError:
        address = None
    if address is None or address.is_unspecified:
        raise GroupError(
            f"VGD_LISTEN is {listen!r}, but it must be the single IP address at which the other "
            "servers reach this machine, such as 10.0.0.2. Set it, and restart the server."
        )
    return str(address)


def _require_free(host: str, port: int) -> None:
    try:
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        socket.create_server((host, port), family=family).close()
    except OSError as error:
        raise GroupError(
            f"Cannot use port {port} of {host}: {error.strerror}. Four consecutive free ports on "
            "a local address are required. Correct VGD_SERVER_PORT or VGD_LISTEN."
        ) from None
