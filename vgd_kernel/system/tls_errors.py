"""Keeps the failure of one TLS socket from breaking the other TLS connections of its thread.

Recent versions of OpenSSL, such as conda's, record a broken pipe or a reset in the thread's error
queue. Some versions of Python leave it there, and then raise it on every connection that waits for
data (python/cpython#148594). A scheduler would lose all its workers when one disconnects.
"""

from __future__ import annotations

import contextlib
import functools
import ssl
from collections.abc import Callable
from typing import Any


@functools.cache
def isolate_tls_errors() -> None:
    """Make all TLS sockets of this process clear OpenSSL's error queue when they fail."""
    for name in ("do_handshake", "read", "send", "write", "unwrap"):
        setattr(ssl.SSLSocket, name, _clearing(getattr(ssl.SSLSocket, name)))


def _clearing(method: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(method)
    def call(*arguments: Any, **options: Any) -> Any:
        try:
            return method(*arguments, **options)
        except OSError as error:
            if not isinstance(error, ssl.SSLError):
                # Python has no function for this, but rejecting a cipher list clears the queue.
                with contextlib.suppress(ssl.SSLError):
                    ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).set_ciphers("no-such-cipher")
            raise

    return call
