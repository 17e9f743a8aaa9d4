"""A sandboxed worker that holds one object for a service."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from typing import Any

from vgd_kernel.model.security.confinement import Policy
from vgd_kernel.services.confinement.supervisor import Supervisor
from vgd_kernel.services.confinement.zygotes import Zygote


class Place(Supervisor):
    """A sandboxed worker that holds one object for a service and calls functions on it.

    Implements `vgd_kernel.model.security.confinement.ConfinedPlace`.
    """

    def __init__(
        self, zygote: Zygote, policy: Policy, make: Callable[..., Any], arguments: Sequence[Any]
    ) -> None:
        """``make(*arguments)`` creates the object in each new worker."""
        super().__init__(zygote, policy)
        self._make = {"call": "make", "function": _name(make), "arguments": list(arguments)}
        self._turn = asyncio.Lock()

    def _opening(self) -> dict[str, Any]:
        return self._make

    async def call(self, function: Callable[..., Any], /, *arguments: Any) -> Any:
        """See `ConfinedPlace`; a call that is cancelled before its turn is not made."""
        async with self._turn:
            request = self._request("call", function=_name(function), arguments=list(arguments))
            return await request.result()


def _name(function: Callable[..., Any]) -> str:
    if "<" in function.__qualname__:
        raise TypeError(
            f"{function.__qualname__} has no importable name, so a worker cannot load it"
        )
    return f"{function.__module__}:{function.__qualname__}"
