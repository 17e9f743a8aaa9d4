"""Each patch fixes its fault while its scope is held, and is undone afterward."""

import builtins
import io
import socket
import ssl
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from vgd_kernel.system import patches


@pytest.fixture
def scope(monkeypatch):
    monkeypatch.setattr(patches, "process", patches.Scope())
    return patches.Scope()


def test_a_patch_is_applied_once_and_undone_by_the_last_user(scope):
    finder, before, original = object(), list(sys.meta_path), sys.meta_path
    scope.apply(patches.import_finder, finder)
    assert sys.meta_path == before
    with scope:
        with scope:
            scope.apply(patches.import_finder, finder)
            scope.apply(patches.import_finder, finder)
        during = list(sys.meta_path)
    assert (during, sys.meta_path) == ([finder, *before], before)
    assert sys.meta_path is original


def test_a_later_patch_of_other_code_stays_and_works(scope, monkeypatch, tmp_path):
    original = io.open
    monkeypatch.setattr(builtins, "open", builtins.open)  # restores it after the test
    with scope:
        scope.apply(patches.redirected_open, lambda name: name)
        ours = builtins.open
        builtins.open = later = lambda *arguments, **named: ours(*arguments, **named)
    assert (builtins.open, io.open) == (later, original)
    later(tmp_path / "t.txt", "w").close()


def test_an_audit_hook_gets_no_events_after_its_scope(scope):
    events = []
    with scope:
        scope.apply(patches.audit_hook, lambda event, _: events.append(event))
        sys.audit("vgd.during")
    sys.audit("vgd.after")
    assert [event for event in events if event.startswith("vgd.")] == ["vgd.during"]


def test_an_sqlite_connection_keeps_its_file_layer_when_another_closes(tmp_path):
    apsw = pytest.importorskip("apsw")
    flags = apsw.SQLITE_OPEN_READWRITE | apsw.SQLITE_OPEN_CREATE
    before = apsw.vfs_names()
    for _ in range(2):
        with closing(patches.connect_apsw(str(tmp_path / "a.db"), flags)) as connection:
            with closing(patches.connect_apsw(str(tmp_path / "b.db"), flags)) as other:
                other.close()
            with pytest.raises(apsw.CantOpenError):
                patches.connect_apsw(str(tmp_path / "missing/c.db"), flags)
            connection.execute("CREATE TABLE IF NOT EXISTS t (n); VACUUM")
        assert apsw.vfs_names() == before


def tls_pair():
    def wrap(end, protocol):
        context = ssl.SSLContext(protocol)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers("AECDH:@SECLEVEL=0")  # they need no certificate
        return context.wrap_socket(end, server_side=protocol == ssl.PROTOCOL_TLS_SERVER)

    protocols = ssl.PROTOCOL_TLS_SERVER, ssl.PROTOCOL_TLS_CLIENT
    with ThreadPoolExecutor(2) as threads:
        return list(threads.map(wrap, socket.socketpair(), protocols))


def test_a_broken_pipe_leaves_another_connection_open(scope):
    """Old versions of OpenSSL pass this without the patch."""
    (broken, gone), (healthy, peer) = tls_pair(), tls_pair()
    with scope, broken, healthy, peer:
        scope.apply(patches.tls_error_isolation)
        gone.close()
        with pytest.raises((BrokenPipeError, ssl.SSLEOFError)):
            broken.send(b"lost")
        healthy.setblocking(False)
        with pytest.raises(ssl.SSLWantReadError):
            healthy.recv(2)
        peer.send(b"ok")
        assert healthy.recv(2) == b"ok"


def test_only_the_named_threads_sleep_in_slices(scope, monkeypatch):
    slices = []

    def sleep(seconds):
        slices.append(seconds)
        raise KeyboardInterrupt

    monkeypatch.setattr(time, "sleep", sleep)
    with scope:
        scope.apply(patches.interruptible_sleep, "sliced")
        for prefix in ("sliced", "other"):
            with ThreadPoolExecutor(1, prefix) as thread:
                thread.submit(time.sleep, 77)
    assert {0.1, 77} <= set(slices)
    assert slices.count(77) == 1
    assert time.sleep is sleep
