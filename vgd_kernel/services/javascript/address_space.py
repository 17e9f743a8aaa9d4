"""Checks that the process's address space limit is high enough for V8."""

from __future__ import annotations

from vgd_kernel.system.address_space import address_limit_bytes

V8_BYTES = 1_600_000_000_000
"""Address space that V8 reserves, at most; it uses little of it. Without it V8 ends the process."""


def address_space_problem() -> str:
    """Return why JavaScript cannot run here, as a sentence; empty when it can."""
    limit = address_limit_bytes()
    if limit >= V8_BYTES:
        return ""
    return (
        f"JavaScript cannot run: this process is limited to {limit / 1000000000.0:.0f} GB of "
        "address space (ulimit -v), and V8 reserves 1,600 GB, although it uses little of it. "
        "Limit memory with `ulimit -d`, systemd's MemoryMax or the container instead, or write "
        "functions in Python."
    )
