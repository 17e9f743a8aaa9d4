"""Keeps the warnings of repeated pandas calls out of the user's cells."""

import threading
import warnings
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any, Literal

import numpy as np


class _OnThisThread:
    """Stands for a filter's pattern, and matches any warning of the thread that made it."""

    def __init__(self) -> None:
        self._thread = threading.get_ident()

    def match(self, text: str) -> bool:
        return threading.get_ident() == self._thread


@contextmanager
def silenced(action: Literal["ignore", "error"] = "ignore") -> Iterator[None]:
    """Ignore this thread's warnings, or raise them.

    ``catch_warnings`` would also hide those of a cell that is running meanwhile.
    """
    filters: Any = warnings.filters
    ignoring = (action, _OnThisThread(), Warning, None, 0)
    filters.insert(0, ignoring)
    try:
        with np.errstate(all="ignore"):
            yield
    finally:
        with suppress(ValueError):  # the user has reset the filters
            filters.remove(ignoring)
