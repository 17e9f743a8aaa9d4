"""Pauses the garbage collector during work that creates many objects and no garbage."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def without_collector() -> Iterator[None]:
    """Pause the collector, which would repeatedly scan a growing flow or import for nothing."""
    if was_enabled := gc.isenabled():  # else another thread may enable it just before we disable it
        gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()
