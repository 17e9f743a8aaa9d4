"""Services that few flows ask for: they are made, and their modules loaded, on first use."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache, partial
from typing import Any

from vgd_kernel.engine.folder import outside


class Late:
    """Stands for an object that is made when something is first asked of it."""

    def __init__(self, make: Callable[[], object]) -> None:
        """Take what makes the object; it is called once, outside the folder of any run."""
        self._make = cache(partial(outside, make))

    def __getattr__(self, name: str) -> Any:
        """Return what the object has."""
        return getattr(self._make(), name)
