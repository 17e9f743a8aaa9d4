"""Finds the account at the other end of a TCP connection within a Linux machine.

TCP carries no credentials, but the kernel knows who created the peer's socket. One that its process
has closed has no inode and may be listed as root's, although the data that it sent can still be
read. Such a socket has no account here.
"""

import socket
import struct
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from vgd_kernel.system import posix
from vgd_kernel.system.host import HAS_PEER_ACCOUNTS

# From sock_diag(7). Both structures begin with a netlink header.
_AF_NETLINK, _NETLINK_SOCK_DIAG = 16, 4
_SOCK_DIAG_BY_FAMILY, _NLM_F_REQUEST = 20, 1
_REQUEST = struct.Struct("=IHH8x BB6x HH16s16s4xq")
_RESPONSE = struct.Struct("=16x xB2x 48x 12xII")
_NO_COOKIE = -1
_TCP_LISTEN = 10


class _Address(NamedTuple):
    host: bytes
    port: int


def peer_account(connection: socket.socket) -> int | None:
    """Return the peer's user ID; None if it is remote, has closed, or the kernel does not say."""
    with suppress(OSError):
        return _account_at(connection.getpeername(), connection.getsockname())
    return None


def is_own_account(peer: Sequence[Any], own: Sequence[Any]) -> bool:
    """Return whether this account or root has opened a connection, given its two addresses."""
    return HAS_PEER_ACCOUNTS and _account_at(peer, own) in (0, posix.getuid())


@cache
def can_check_accounts() -> bool:
    """Return whether this system reports accounts, as Linux does outside some containers."""
    if not HAS_PEER_ACCOUNTS:
        return False
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        socket.create_connection(listener.getsockname()) as connection,
        listener.accept()[0],
    ):
        return is_own_account(connection.getsockname(), listener.getsockname())


def _account_at(*ends: Sequence[Any]) -> int | None:
    # a listener for both protocols sees an IPv4 peer under a mapped address
    addresses = [(host.removeprefix("::ffff:"), port) for host, port, *_ in ends]
    family = socket.AF_INET6 if ":" in addresses[0][0] else socket.AF_INET
    with suppress(OSError):
        peer, own = (_Address(socket.inet_pton(family, host), port) for host, port in addresses)
        try:
            return _ask_netlink(family, peer, own)
        except OSError:  # some containers and small kernels lack it
            return _search_proc(family, peer, own)
    return None


def _ask_netlink(family: int, local: _Address, remote: _Address) -> int | None:
    request = _REQUEST.pack(
        _REQUEST.size, _SOCK_DIAG_BY_FAMILY, _NLM_F_REQUEST,
        family, socket.IPPROTO_TCP,
        socket.htons(local.port), socket.htons(remote.port), local.host, remote.host, _NO_COOKIE,
    )  # fmt: skip
    with socket.socket(_AF_NETLINK, socket.SOCK_DGRAM, _NETLINK_SOCK_DIAG) as netlink:
        netlink.setblocking(False)  # the kernel has answered when `send` returns
        netlink.send(request)
        response = netlink.recv(4096)
    if struct.unpack_from("=4xH", response) != (_SOCK_DIAG_BY_FAMILY,):
        raise OSError("sock_diag did not find the socket")
    state, user_id, inode = _RESPONSE.unpack_from(response)
    # Without such a connection, the kernel answers with a listener on the same port.
    return int(user_id) if inode and state != _TCP_LISTEN else None


def _search_proc(family: int, local: _Address, remote: _Address) -> int | None:
    """Scan the table of all sockets, which is much slower; see proc_net(5)."""
    table = Path("/proc/net/tcp6" if family == socket.AF_INET6 else "/proc/net/tcp")
    addresses = [_proc_notation(local), _proc_notation(remote)]
    for fields in map(str.split, table.read_text("ascii").splitlines()):
        if fields[1:3] == addresses:
            user_id, inode = int(fields[7]), int(fields[9])
            return user_id if inode else None
    return None


def _proc_notation(address: _Address) -> str:
    words = "".join(f"{word:08X}" for (word,) in struct.iter_unpack("=I", address.host))
    return f"{words}:{address.port:04X}"
