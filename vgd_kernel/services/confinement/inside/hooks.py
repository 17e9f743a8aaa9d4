"""Socket patches and an audit hook that adapt Python to the sandbox.

This is not a security boundary; the kernel is. It turns a bare ``EPERM`` or a killed worker into an
error that names the rule, and asks the platform to open connections to allowed hosts.
"""

import errno
import os
import socket
import sys
from typing import Any

from vgd_kernel.services.confinement.inside.link import Link
from vgd_kernel.toolkit.security.confinement import SandboxError, Violation, how_to_grant

_STARTS = frozenset(
    {"os.exec", "os.fork", "os.forkpty", "os.posix_spawn", "os.system", "subprocess.Popen"}
)
_SIGNALS = frozenset({"os.kill", "os.killpg"})
_PORTS = frozenset({"socket.bind", "socket.sendto", "socket.gethostbyname", "socket.gethostbyaddr"})
_EVENTS = _STARTS | _SIGNALS | _PORTS
_INTERNET = (socket.AF_INET, socket.AF_INET6)
_ONLY_TCP = (
    "The sandbox refused this: sandboxed code can open only TCP connections to allowed hosts. "
    f"{how_to_grant('host', 'HOST')}"
)


class RefusedError(PermissionError):
    """An operation that the sandbox denies. Libraries see an ordinary `PermissionError`.

    Attributes:
        kind: The kind of violation.
    """

    def __init__(self, text: str, kind: Violation) -> None:
        super().__init__(errno.EPERM, text)
        self.kind = kind


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event not in _EVENTS:
        return
    if event in _STARTS:
        raise RefusedError(
            f"The sandbox refused this: sandboxed code cannot start processes ({event}). Use an "
            f"exec node instead. {how_to_grant('node', 'exec')}",
            "processes",
        )
    if event in _PORTS:
        raise RefusedError(f"{_ONLY_TCP} ({event})", "network")
    if arguments[0] != os.getpid():
        raise RefusedError(
            f"The sandbox refused this: sandboxed code cannot signal other processes ({event})",
            "processes",
        )


def patch_sockets(link: Link) -> None:
    """Patch the ``socket`` module to connect through the platform."""
    sockets: Any = socket.socket
    make, set_option, pair = sockets.__init__, sockets.setsockopt, socket.socketpair

    def create(
        self: socket.socket, family: int = -1, type: int = -1, proto: int = -1, fileno: Any = None
    ) -> None:
        if fileno is None:
            if family not in (-1, *_INTERNET) or type not in (-1, socket.SOCK_STREAM):
                raise RefusedError(_ONLY_TCP, "network")
            stand_in, other = pair()  # until `connect` puts the connection in its place
            other.close()
            family, type, proto = max(family, socket.AF_INET), socket.SOCK_STREAM, 0
            fileno = stand_in.detach()
        make(self, family, type, proto, fileno)

    def connect(self: socket.socket, address: tuple[Any, ...]) -> None:
        try:
            descriptor = link.ask("connect", host=str(address[0]), port=int(address[1]))
        except SandboxError as error:
            raise RefusedError(str(error), error.kind) from None
        os.dup2(descriptor, self.fileno(), inheritable=False)
        os.close(descriptor)
        self.settimeout(self.gettimeout())

    def connect_ex(self: socket.socket, address: tuple[Any, ...]) -> int:
        try:
            connect(self, address)
        except OSError as error:
            return error.errno or errno.EIO
        return 0

    def setsockopt(self: socket.socket, *option: Any) -> None:
        try:
            set_option(self, *option)
        except OSError as error:
            if error.errno != errno.EOPNOTSUPP:  # an option of TCP for the stand-in
                raise

    sockets.__init__, sockets.setsockopt = create, setsockopt
    sockets.connect, sockets.connect_ex = connect, connect_ex
    vars(socket)["getaddrinfo"] = _unresolved


def install_audit_hook() -> None:
    """Install the audit hook that explains denied operations; it also prevents forking."""
    sys.addaudithook(_audit)


def _unresolved(host: str | bytes | None, port: Any, *_: Any, **__: Any) -> list[Any]:
    """Return the name itself as its address: the platform looks it up when it connects."""
    name = host.decode() if isinstance(host, bytes) else host or "localhost"
    return [(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP, "", (name, int(port or 0)))]
