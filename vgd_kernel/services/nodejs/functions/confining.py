"""Builds the launcher command that sandboxes a function node's process."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterable
from contextlib import suppress
from functools import cache

from vgd_kernel.model.security.confinement import Policy
from vgd_kernel.services.confinement import landlock, seccomp
from vgd_kernel.services.confinement.layers import WITHOUT_FORK, Layers, refusal
from vgd_kernel.services.nodejs.functions import launcher
from vgd_kernel.system.host import CAN_FORK, HAS_KERNEL_SANDBOX

_LANDLOCK_KNOWS_PORTS = 4
_CREATE_RULESET, _GET_SECCOMP = 444, 21


def launcher_for(policy: Policy, readable: Iterable[str], *, is_isolate: bool) -> tuple[str, ...]:
    """Return the command prefix that sandboxes a process.

    Raises:
        SandboxError: This machine's sandbox level is below the policy's minimum.
    """
    ports = [] if is_isolate else _ports(policy)
    layers, version = _layers()
    holding = [name for name, why_not in layers.items() if not why_not]
    if ports != [] and 0 < version < _LANDLOCK_KNOWS_PORTS:
        layers = {**layers, "Landlock": "port rules require Linux 6.7"}
    if error := refusal(layers, policy):
        raise error
    rules = launcher.Rules(
        is_isolate=is_isolate,
        layers=holding,
        readable=list(readable),
        ports=ports,
        memory_mib=policy.memory_mib,
        scratch_mib=policy.scratch_mib,
    )
    return sys.executable, "-P", "-m", launcher.__name__, json.dumps(rules)


def _ports(policy: Policy) -> list[int] | None:
    """Return the ports that the policy names; None when a rule leaves its port open."""
    ports = [rule.rpartition("]")[2].partition(":")[2] for rule in policy.network]
    if not all(map(str.isdecimal, ports)):
        return None
    return sorted({int(port) for port in ports if int(port) < 2**16})


@cache
def _layers() -> tuple[Layers, int]:
    """Return the layers of this machine, and its version of Landlock."""
    if not HAS_KERNEL_SANDBOX:
        return {**WITHOUT_FORK, "limits": ""} if CAN_FORK else WITHOUT_FORK, 0
    version = 0
    with suppress(OSError):
        version = landlock.system_call(_CREATE_RULESET, 0, 0, 1)
    has_filter = seccomp.common_steps() and landlock.c_library().prctl(_GET_SECCOMP) >= 0
    return {
        "limits": "",
        "Landlock": "" if version else "this kernel does not support it",
        "seccomp": "" if has_filter else "this kernel or processor does not support it",
        "bubblewrap": "JavaScript does not run inside it",
    }, version
