"""Pauses the garbage collector during work that creates many objects and no garbage."""

import gc
import sys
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


@contextmanager
def importing() -> Iterator[None]:
    """Pause the collector for a large import, and then treat the new objects as old ones.

    Modules stay until the process ends, but would be scanned once for each generation.
    """
    modules_before = len(sys.modules)
    with without_collector():
        yield
        # Unfreezing puts all objects into the oldest generation, where they can still be collected.
        # It would also undo the freezing of a process that has chosen that.
        if len(sys.modules) > modules_before and not gc.get_freeze_count():
            gc.freeze()
            gc.unfreeze()
