"""A lazy proxy, so that rarely used services are imported and created on first use."""

from collections.abc import Callable
from functools import cache, partial
from typing import Any

from vgd_kernel.engine.folder import outside


class LazyProxy:
    """A proxy that creates its object on the first attribute access."""

    def __init__(self, make: Callable[[], object]) -> None:
        """``make`` is called once, outside the folder of any run."""
        self._make = cache(partial(outside, make))

    def __getattr__(self, name: str) -> Any:
        return getattr(self._make(), name)
