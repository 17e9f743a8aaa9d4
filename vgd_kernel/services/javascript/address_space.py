"""Whether V8 may run under the limits of this process."""

from __future__ import annotations

V8_BYTES = 1_600_000_000_000
"""Address space that V8 reserves, at most; it uses little of it. Without it V8 ends the process."""


def lacking() -> str:
    """Return why JavaScript cannot run here, as a sentence; empty when it can."""
    try:
        import resource
    except ImportError:  # Windows has no such limits
        return ""
    limit, _ = resource.getrlimit(resource.RLIMIT_AS)
    if limit == resource.RLIM_INFINITY or limit >= V8_BYTES:
        return ""
    return (
        f"JavaScript cannot run: this process may use {limit / 1e9:.0f} GB of addresses "
        "(ulimit -v), and V8 reserves 1,600 GB, of which it uses little. Limit the memory by "
        "`ulimit -d`, or by systemd's MemoryMax or the container; or write functions in Python."
    )


__all__ = ("lacking",)
