"""The notebook's handle on published tools: URL, tokens, call log and LangChain tools."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.first_hop import owner_link
from vgd_kernel.system.http import origin_of
from vgd_kernel.toolkit.net.offer_address import address_of_entry
from vgd_kernel.toolkit.python.libraries import import_failure

if TYPE_CHECKING:
    from langchain_core.tools import BaseTool

    from vgd_kernel.notebook.base_flow import BaseFlow


class Offer:
    """Published tools, from `Flow.offer` or `Deployment.offer`. The flow starts on demand.

    Attributes:
        id: The ID of the offer node.
        name: The last segment of the URL.
    """

    def __init__(
        self, id: str, name: str, ask: Callable[..., Any], base: Callable[[], str]
    ) -> None:
        """Take a function that queries the node and one that returns the base URL."""
        self.id = id
        self.name = name
        self._ask = partial(ask, id)
        self._base = base

    @property
    def url(self) -> str:
        """The URL for A2A clients, with the subpaths ``/mcp``, ``/openapi.json`` and ``/tools``.

        Reading it runs the flow here. For a deployed flow, use ``deployment.offer().url``.
        """
        return f"{self._base()}/{self.name}"

    def token(self, caller: str, *, days: float = 30) -> str:
        """Return a named caller's token for the flow's port. A new key revokes all tokens.

        Raises:
            FlowError: The offer has no key.
        """
        return str(self._ask("token", caller=caller, days=days))

    def calls(self) -> list[dict[str, Any]]:
        """Return the last 200 calls and rejections: caller, tool, outcome, duration and trace."""
        return list(self._ask("calls"))

    def langchain_tools(self) -> list[BaseTool]:
        """Return the tools for LangChain and LangGraph. Errors are reported to the model.

        Raises:
            FlowError: LangChain is not installed.
        """
        try:
            from langchain_core.tools import StructuredTool, ToolException
        except ImportError as error:
            raise FlowError(import_failure(error, "ai")) from None

        def call(tool: str, /, **arguments: Any) -> Any:
            try:
                return self._ask("call", tool=tool, arguments=arguments)
            except FlowError as error:
                raise ToolException(str(error)) from None

        def tool_of(name: str, description: str, schema: dict[str, Any]) -> BaseTool:
            def run(**arguments: Any) -> Any:
                return call(name, **arguments)

            async def run_beside(**arguments: Any) -> Any:
                return await asyncio.to_thread(partial(call, name, **arguments))

            return StructuredTool(
                name=name,
                description=description,
                args_schema=schema,
                func=run,
                coroutine=run_beside,
                handle_tool_error=True,
            )

        return [tool_of(**each) for each in self._ask("tools")]

    def __repr__(self) -> str:
        """Return the path without starting the flow."""
        return f"<Offer /offers/{self.name}>"


def offer_of_flow(flow: BaseFlow, id: str) -> Offer:
    def base() -> str:
        where = flow._current_run()._inquire("run.http", node=id)
        origin = origin_of(where["host"], where["port"])
        return owner_link("/".join(filter(None, (origin, where["root"].strip("/"), "offers"))))

    def ask(node: str, question: str, /, **args: Any) -> Any:
        return flow._current_run().ask(node, question, **args)

    return Offer(id, address_of_entry(flow.entry(id)), ask, base)
