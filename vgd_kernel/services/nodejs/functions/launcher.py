"""Sandboxes its own process, then executes Node.js or hosts an isolate.

    python -m vgd_kernel.services.nodejs.functions.launcher RULES PROGRAM ARGUMENT…

``RULES`` is a `Rules` as JSON. The rules of the kernel are those of confined Python, but that
Node.js may be executed and may open TCP connections itself, to the ports that the policy names.
"""

import json
import os
import sys
from contextlib import suppress
from typing import TypedDict

from vgd_kernel.services.confinement import landlock, seccomp
from vgd_kernel.services.confinement.view import LOADERS, View
from vgd_kernel.system import posix

_SPARE_MIB = 1024
"""Room above the limit of memory for stacks and compiled code, which are reserved and not used."""


class Rules(TypedDict):
    """The restrictions of the process.

    Attributes:
        is_isolate: It holds an isolate; the program is not started.
        layers: Those of ``Landlock`` and ``seccomp`` that this machine has.
        readable: Paths besides the system's libraries; it may write in its working directory.
        ports: Where it may connect to; None for all.
        memory_mib: Limit of its heap.
        scratch_mib: Limit of a file.
    """

    is_isolate: bool
    layers: list[str]
    readable: list[str]
    ports: list[int] | None
    memory_mib: int
    scratch_mib: int


def confine(rules: Rules, program: str) -> None:
    """Give up the rights of this process, which must have no other thread."""
    limits = {
        posix.RLIMIT_DATA: (2 * rules["memory_mib"] + _SPARE_MIB) * 2**20,
        posix.RLIMIT_FSIZE: rules["scratch_mib"] * 2**20,
        posix.RLIMIT_NOFILE: 1024,
        posix.RLIMIT_CORE: 0,
    }
    for kind, limit in limits.items():
        with suppress(ValueError):  # it is lower already
            posix.setrlimit(kind, (limit, limit))
    executes = not rules["is_isolate"]
    if "Landlock" in rules["layers"]:
        landlock.restrict(
            View(readable=tuple(rules["readable"])).all_readable(),
            (".", os.devnull),
            executable=(program, *LOADERS) if executes else (),
            ports=rules["ports"],
        )
    if "seccomp" in rules["layers"]:
        landlock.set_option(38, 1)  # PR_SET_NO_NEW_PRIVS, without which the filter needs root
        seccomp.restrict(executes=executes, connects=rules["ports"] != [])


def main() -> None:
    """Apply the rules and run the program; never returns."""
    rules: Rules = json.loads(sys.argv[1])
    command = sys.argv[2:]
    confine(rules, command[0])
    if not rules["is_isolate"]:
        os.execv(command[0], command)  # noqa: S606 - Node.js, as the settings name it
    from vgd_kernel.services.nodejs.functions.isolate_host import IsolateHost

    calls, answers = map(int, command[-2:])
    IsolateHost(calls, answers, rules["memory_mib"]).serve()


if __name__ == "__main__":
    main()
