"""The account at the other end of a local connection, and the guard that relies on it."""

import os
import socket

import pytest

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.cluster import account_guard
from vgd_kernel.services.cluster.account_guard import AccountGuard
from vgd_kernel.system import accounts
from vgd_kernel.system.host import HAS_PEER_ACCOUNTS

pytestmark = pytest.mark.skipif(not HAS_PEER_ACCOUNTS, reason="only Linux reports the account")


def unavailable(*_):
    raise PermissionError


@pytest.mark.parametrize("missing", ["_ask_netlink", "_search_proc"])
def test_a_peer_has_an_account_until_it_closes_its_socket(missing, monkeypatch):
    monkeypatch.setattr(accounts, missing, unavailable)
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        socket.create_connection(listener.getsockname()) as client,
        listener.accept()[0] as connection,
    ):
        assert accounts.peer_account(connection) == os.getuid()
        client.close()
        assert accounts.peer_account(connection) is None
        assert not AccountGuard().admits(connection)


def test_a_kernel_that_reports_no_accounts_is_refused_unless_everyone_is_admitted(monkeypatch):
    monkeypatch.setattr(accounts, "_ask_netlink", unavailable)
    monkeypatch.setattr(accounts, "_search_proc", unavailable)
    monkeypatch.setattr(
        account_guard, "can_check_accounts", accounts.can_check_accounts.__wrapped__
    )
    with pytest.raises(PlatformError, match="vgd ca init"):
        AccountGuard().require_support()
    AccountGuard(["*"]).require_support()


def test_a_setting_that_cannot_take_effect_is_refused(monkeypatch):
    with pytest.raises(PlatformError, match='"no-such-user", which is not an account'):
        AccountGuard(["no-such-user"])
    monkeypatch.setattr(account_guard, "HAS_PEER_ACCOUNTS", False)
    with pytest.raises(PlatformError, match="only on Linux"):
        AccountGuard(["root"])
