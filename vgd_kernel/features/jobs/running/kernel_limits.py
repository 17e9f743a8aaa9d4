"""Applies a sandbox's time and memory limits to the kernel of a notebook."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import psutil  # type: ignore[import-untyped]  # it has no types

from vgd_kernel.model.security.confinement import Policy, SandboxError
from vgd_kernel.services.confinement.meter import Meter

POLL_S = 0.05


@contextmanager
def limited(pid: int, policy: Policy) -> Iterator[None]:
    """Kill a started kernel if it exceeds a limit during the block.

    Raises:
        SandboxError: It was killed.
    """
    process, done, errors = psutil.Process(pid), threading.Event(), list[SandboxError]()
    data_bytes = process.memory_info().data + (policy.memory_mib << 20)
    if not 0 <= process.rlimit(psutil.RLIMIT_DATA)[1] < data_bytes:
        process.rlimit(psutil.RLIMIT_DATA, (data_bytes, data_bytes))

    def watch(meter: Meter) -> None:
        while not errors and not done.wait(POLL_S):
            if error := meter.look(1, is_loading=False, has_sent=False):
                errors.append(error)
                with suppress(psutil.NoSuchProcess):
                    process.kill()

    threading.Thread(target=watch, args=[Meter(process, policy)], daemon=True).start()
    try:
        yield
    finally:
        done.set()
        if errors:
            raise errors[0]
