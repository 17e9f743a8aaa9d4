"""Warms up the zygote by running sample jobs."""

from __future__ import annotations

import marshal
import socket
import sys
from typing import Any

from vgd_kernel.nodes.function._python_code import compile_code
from vgd_kernel.services.confinement.frames import JOB, MESSAGE
from vgd_kernel.services.confinement.inside.jobs import FORMATTERS, Jobs
from vgd_kernel.services.confinement.inside.link import Link
from vgd_kernel.services.confinement.inside.lockdown import Lockdown

ROUNDS = 20
"""CPython 3.11 specialises a function from its eighth call on."""

_CODE = marshal.dumps(compile_code("return msg")), "", ""
_NODE = {"id": "node", "name": "node", "code": _CODE, "state": None, "waits": False}
_JOBS: tuple[tuple[int, dict[str, Any]], ...] = (
    (JOB, {"call": "make", "function": "builtins:list", "arguments": []}),
    (JOB, {"call": "call", "function": "builtins:len", "arguments": []}),
    (JOB, {"call": "load", **_NODE}),
    (MESSAGE, {"_msgid": "1", "topic": "", "payload": 1}),
)


def rehearse(lockdown: Lockdown, folder: str) -> None:
    """Run a worker's startup and sample jobs in the zygote, without dropping privileges.

    Workers then share first-use costs: imports, compiled patterns, type caches and CPython's
    specialized bytecode.
    """
    streams = sys.stdout, sys.stderr
    ours, theirs = socket.socketpair()
    with ours, theirs:
        link = Link(theirs.fileno(), theirs.fileno())
        for _ in range(ROUNDS):
            lockdown.rehearse(folder)
            jobs = Jobs(link)
            for kind, value in _JOBS:
                ours.sendall(link.codec.write(kind, 0, value))
                jobs.read()
                ours.recv(1 << 16)
    sys.stdout, sys.stderr = streams
    del sys.modules[FORMATTERS]
