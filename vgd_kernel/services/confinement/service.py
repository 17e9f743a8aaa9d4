"""The `Sandboxes` service, which runs node code in workers forked from a zygote."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any
from weakref import WeakValueDictionary

from vgd_kernel.model import Context, Receive
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.confinement.confined_node import (
    ConfinedEnvironmentNode,
    ConfinedNode,
    ContextLock,
    TrustedEnvironmentNode,
)
from vgd_kernel.services.confinement.layers import WITHOUT_FORK, Layers, refusal
from vgd_kernel.services.confinement.supervisor import Supervisor
from vgd_kernel.services.confinement.view import View
from vgd_kernel.services.confinement.zygotes import Zygote, zygote_of
from vgd_kernel.system.host import CAN_FORK
from vgd_kernel.toolkit.python.environment import installation_of
from vgd_kernel.toolkit.python.table_functions import TableCall
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.confinement import Level, NodeCode, Policy

TABLES = ("numpy", "numpy.random", "pandas", "pyarrow")
"""Imported by a second zygote, whose workers run the code that names one of them."""


class ServiceWorker(Supervisor):
    """A sandboxed worker that holds one object for a service and calls functions on it.

    Implements `vgd_kernel.toolkit.security.confinement.ConfinedPlace`.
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


class ForkedSandboxes:
    """Implements `vgd_kernel.toolkit.security.confinement.Sandboxes`."""

    def __init__(
        self,
        variables: Mapping[str, str] | None = None,
        *,
        bubblewrap: bool = True,
        least_level: Level = "process",
    ) -> None:
        """``least_level`` is the machine's minimum, which applies whatever a policy asks for."""
        self._least_level = least_level
        self._variables = variables or {}
        self._bubblewrap = bubblewrap
        self.current_variables: Callable[[], Mapping[str, str]] = lambda: self._variables
        self._turns: WeakValueDictionary[str, ContextLock] = WeakValueDictionary()

    def handler(self, ctx: Context, policy: Policy, code: NodeCode) -> Receive:
        has_tables = any(name in code.source or name in code.on_start for name in TABLES)
        return self._node(ctx, policy, code, has_tables=has_tables)

    def table_call(
        self, ctx: Context, policy: Policy, code: NodeCode, arguments: Mapping[str, Any]
    ) -> TableCall:
        return partial(self._node(ctx, policy, code, has_tables=True).call_with_table, arguments)

    def _node(
        self, ctx: Context, policy: Policy, code: NodeCode, *, has_tables: bool
    ) -> ConfinedNode:
        policy = policy.at_least(self._least_level)
        visible = policy.visible(self._variables)
        hidden = {name: value for name, value in self._variables.items() if name not in visible}
        turns = self._turns.setdefault(platform(ctx).run_id, ContextLock())
        if (own := installation_of(ctx)) is None:
            zygote = self._zygote(policy, View(TABLES if has_tables else ()))
            return ConfinedNode(zygote, policy, ctx, code, turns=turns, hidden=hidden)
        if policy.confined:
            view = View(readable=tuple(filter(None, (own.packages, own.modules))))
            zygote = self._zygote(policy, view)
            return ConfinedEnvironmentNode(zygote, policy, ctx, code, turns=turns, hidden=hidden)
        if not CAN_FORK:
            raise FlowError(
                "A flow's own Python environment requires Linux or macOS, so use WSL, or remove "
                "it from the flow and install its packages with pip."
            )
        zygote = zygote_of(View(bubblewrap=False, is_trusted=True), self.current_variables())
        node = TrustedEnvironmentNode(zygote, policy, ctx, code, turns=turns, hidden={})
        node.variables = self.current_variables()
        return node

    def open(
        self,
        policy: Policy,
        make: Callable[..., Any],
        /,
        *arguments: Any,
        modules: Sequence[str] = (),
        readable: Sequence[Any] = (),
        writable: Sequence[Any] = (),
    ) -> ServiceWorker:
        policy = policy.at_least(self._least_level)
        view = View(tuple(modules), _absolute(readable), _absolute(writable))
        return ServiceWorker(
            self._zygote(policy, view), replace(policy, confined=True), make, arguments
        )

    async def layers(self) -> Layers:
        """Start a worker and return the isolation layers that are active in it.

        Raises:
            SandboxError: No worker starts.
        """
        if not CAN_FORK:
            return WITHOUT_FORK
        place = self.open(Policy(), dict)
        try:
            await place.call(len)
        finally:
            await place.close()
        return place.layers

    def _zygote(self, policy: Policy, view: View) -> Zygote:
        if not CAN_FORK and (error := refusal(WITHOUT_FORK, policy)):
            raise error
        return zygote_of(replace(view, bubblewrap=self._bubblewrap), self._variables)


def _absolute(paths: Sequence[Any]) -> tuple[str, ...]:
    return tuple(str(Path(path).absolute()) for path in paths)
