"""One TLS socket's failure does not reach another. Old versions of OpenSSL pass this anyway."""

import socket
import ssl
from concurrent.futures import ThreadPoolExecutor

import pytest

from vgd_kernel.system.tls_errors import isolate_tls_errors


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


def test_a_broken_pipe_leaves_another_connection_open():
    isolate_tls_errors()
    (broken, gone), (healthy, peer) = tls_pair(), tls_pair()
    with broken, healthy, peer:
        gone.close()
        with pytest.raises((BrokenPipeError, ssl.SSLEOFError)):
            broken.send(b"lost")
        healthy.setblocking(False)
        with pytest.raises(ssl.SSLWantReadError):
            healthy.recv(2)
        peer.send(b"ok")
        assert healthy.recv(2) == b"ok"
