"""Closes the ports of a Dask scheduler or worker to the other accounts of its machine.

Anyone who connects to a plain Dask port can run code, and Dask's HTTP pages show logs and errors
even in a cluster with TLS. Both listen on loopback only, so the peer's account is checked before a
byte is read. Ports with TLS are left to their certificates.
"""

import logging
import socket
from collections.abc import Collection
from functools import wraps
from typing import Any

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system import posix
from vgd_kernel.system.accounts import can_check_accounts, peer_account
from vgd_kernel.system.host import HAS_PEER_ACCOUNTS

ACCOUNTS_KEY = "vgd-accounts"
"""The key under which a guarded scheduler's ``identity`` lists the accounts, for its workers."""

EVERYONE = "*"

logger = logging.getLogger(__name__)


class AccountGuard:
    """Admits connections from this process's account, from root, and from further ``accounts``.

    Raises:
        PlatformError: An account does not exist, or this system cannot check accounts.
    """

    def __init__(self, accounts: Collection[str] = ()) -> None:
        self._refused: set[int] = set()
        if EVERYONE in accounts or not (accounts or HAS_PEER_ACCOUNTS):
            self._accounts = {EVERYONE}
        elif HAS_PEER_ACCOUNTS:
            self._accounts = set(map(str, (0, posix.getuid(), *map(_user_id, accounts))))
        else:
            raise PlatformError(
                "VGD_CLUSTER_ACCOUNTS works only on Linux. Remove it, and run `vgd ca init` so "
                "that the cluster requires certificates."
            )

    def admits(self, connection: socket.socket) -> bool:
        """Return whether the peer's account is known and admitted; log each other one once."""
        if EVERYONE in self._accounts:
            return True
        user_id = peer_account(connection)
        if user_id is None:
            return False
        is_admitted = str(user_id) in self._accounts
        if not is_admitted and user_id not in self._refused:
            self._refused.add(user_id)
            logger.warning(
                "Refused a Dask connection with the account that has user ID %d. To let it run "
                "code as you, add it to VGD_CLUSTER_ACCOUNTS and restart the server.",
                user_id,
            )
        return is_admitted

    def require_support(self) -> None:
        """Raise `PlatformError` if even this process would be refused."""
        if EVERYONE not in self._accounts and not can_check_accounts():
            raise PlatformError(
                "This system does not report which account a connection comes from. Run `vgd ca "
                "init` so that the cluster requires certificates, or set "
                "VGD_CLUSTER_ACCOUNTS='*' if you trust every account on this machine."
            )

    def protect(self, server_class: Any) -> Any:
        """Return a subclass of Dask's scheduler or worker whose ports have this guard."""
        guard = self

        # The loop does not run between a port's opening and `_screen`, so no connection slips in.
        class Guarded(server_class):  # type: ignore[misc]  # distributed has no types
            async def listen(self, *arguments: Any, **options: Any) -> None:
                await super().listen(*arguments, **options)
                if not self.listeners[-1].encrypted:
                    guard._screen(self.listeners[-1].tcp_server)

            def start_http_server(self, *arguments: Any, **options: Any) -> None:
                super().start_http_server(*arguments, **options)
                guard._screen(self.http_server)

            @wraps(server_class.identity)  # Dask inspects the signature
            def identity(self, *arguments: Any, **options: Any) -> Any:
                identity = super().identity(*arguments, **options)
                return {**identity, ACCOUNTS_KEY: sorted(guard._accounts)}

        Guarded.__name__ = server_class.__name__  # Dask reports it as the server's type
        return Guarded

    def _screen(self, tornado_server: Any) -> None:
        serve = tornado_server.handle_stream

        def handle_stream(stream: Any, address: Any) -> Any:
            return serve(stream, address) if self.admits(stream.socket) else stream.close()

        tornado_server.handle_stream = handle_stream


def _user_id(account: str) -> int:
    try:
        return int(account if account.isdecimal() else posix.getpwnam(account).pw_uid)
    except KeyError:
        raise PlatformError(
            f'VGD_CLUSTER_ACCOUNTS names "{account}", which is not an account on this machine. '
            "Use a user name or a numeric user ID."
        ) from None
