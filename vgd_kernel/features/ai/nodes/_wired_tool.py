"""Calls of a tool that is a part of a flow: a message out, and one back as for a link call."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.ai.nodes._declarations import declared
from vgd_kernel.features.ai.nodes._signatures import Signature, signature_of
from vgd_kernel.features.ai.nodes._turns import is_untrusted, sources_of
from vgd_kernel.model import Context, Message, clone_value
from vgd_kernel.model.confinement import policy_of
from vgd_kernel.model.errors import CallError, FlowError
from vgd_kernel.model.pieces import piece_of
from vgd_kernel.model.platform_context import platform
from vgd_kernel.model.tools import Tool, ToolResult, tool_name
from vgd_kernel.model.wiring import returns

if TYPE_CHECKING:
    from vgd_kernel.features.ai.nodes.tool import Tool as ToolNode


class WiredTool:
    """Implements `vgd_kernel.model.tools.Toolbox` and an offer's `Entrance` for a tool node."""

    def __init__(self, ctx: Context, config: ToolNode) -> None:
        """Listen for what comes back, and for errors on the way."""
        self._ctx = platform(ctx)
        self._config = config
        self._open: dict[str, asyncio.Future[Message | str]] = {}  # a text says why it failed
        self._described: tuple[object, Tool, Signature] | None = None
        self._ctx.on_link_return(self._come_back)
        self._ctx.on_unanswered(self._fail)
        ctx.on_close(self._close)

    async def tools(self) -> Sequence[Tool]:
        """Return the one tool; it follows edits of the wires and of the nodes behind them.

        Raises:
            FlowError: Nothing is wired to it.
        """
        ctx, config = self._ctx, self._config
        receivers = [node for _, node in ctx.receivers(ctx.id)]
        if not receivers:
            self._refuse_if_blocked(ctx.name or ctx.id)
            raise FlowError(
                f'the tool "{ctx.name or ctx.id}" is wired to nothing; expected nodes that do its '
                "work and end in a link out node in return mode."
            )
        if self._described is None or self._described[0] != receivers:
            readable = [declared(node, policy_of(ctx)) for node in receivers]
            signature = await asyncio.to_thread(signature_of, readable, config.parameters)
            signature = signature.overridden(config.json_schema, takes_payload=config.any_payload)
            name = tool_name(ctx.name) or tool_name(signature.name) or tool_name(ctx.id)
            description = config.description.strip() or signature.description
            run = partial(self._run, name, signature)
            tool = Tool(name, description, signature.schema, run, config.effect, config.untrusted)
            self._described = receivers, tool, signature
        return [self._described[1]]

    @property
    def timeout_s(self) -> float:
        """How long the flow may work on a call."""
        return self._config.timeout_s

    def send(self, arguments: dict[str, Any], properties: Mapping[str, Any]) -> None:
        """Send a call of the tool that `tools` has returned; the answer returns to the caller."""
        assert self._described is not None, "the caller has the tool"
        _, tool, signature = self._described
        self._refuse_if_blocked(tool.name)
        msg = signature.to_message(clone_value(arguments))
        self._ctx.send({**properties, **msg, "topic": tool.name})

    async def _run(
        self,
        name: str,
        signature: Signature,
        arguments: dict[str, Any],
        properties: Mapping[str, Any],
    ) -> ToolResult:
        self._refuse_if_blocked(name)
        ctx, call, timeout_s = self._ctx, self._ctx.new_id(), self._config.timeout_s
        msg = {**properties, **signature.to_message(clone_value(arguments)), "topic": name}
        answer = self._open[call] = asyncio.get_running_loop().create_future()
        late = f"no answer within {timeout_s:g} s; expected one by a link out node in return mode."
        timer = ctx.after(timeout_s, self._end, call, late)
        try:
            ctx.send({**msg, "_msgid": call, "_linkSource": [{"id": call, "node": ctx.id}]})
            outcome = await answer
        except asyncio.CancelledError:
            ctx.cancel(call)  # a model that still works on it works for nobody
            raise
        finally:
            timer.cancel()
            del self._open[call]
        if isinstance(outcome, str):
            ctx.cancel(call)
            raise CallError(f'the tool "{name}" failed: {outcome}')
        is_outside = self._config.untrusted or is_untrusted(outcome)
        return ToolResult(outcome.get("payload"), sources_of(outcome), is_outside)

    def _refuse_if_blocked(self, name: str) -> None:
        if fault := self._ctx.obstacle(returns):
            raise CallError(f'the tool "{name}" cannot answer. {fault}')

    def _end(self, call: str, outcome: Message | str) -> None:
        answer = self._open.get(call)
        if answer is not None and not answer.done():
            answer.set_result(outcome)

    def _come_back(self, call: str, msg: Message) -> None:
        piece = piece_of(msg)
        if piece is None or piece.kind == "end":
            self._end(call, msg)

    def _fail(self, text: str, msg: Message) -> None:
        calls = msg.get("_linkSource")
        innermost = calls[-1:] if isinstance(calls, list) else ()
        for call in (msg.get("_msgid"), *(c.get("id") for c in innermost if isinstance(c, dict))):
            if isinstance(call, str):
                self._end(call, text)

    def _close(self) -> None:
        for call in self._open:
            self._end(call, "it was stopped.")


__all__ = ("WiredTool",)
