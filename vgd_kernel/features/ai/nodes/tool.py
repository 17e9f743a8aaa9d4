"""The tool node: turns its downstream nodes into a tool that an agent can call."""

import asyncio
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import PureWindowsPath
from typing import Any, Self

from pydantic import Field

from vgd_kernel.features.ai.chat_models import Usage
from vgd_kernel.features.ai.models.tool_usage import ToolFailedError
from vgd_kernel.features.ai.nodes._model_nodes import COLOR
from vgd_kernel.features.ai.nodes._signatures import Signature, declared, signature_of
from vgd_kernel.features.ai.nodes._turns import is_untrusted, sources_of
from vgd_kernel.model import Context, Message, Node, NodeSpec, clone_value, code_field, text_field
from vgd_kernel.model.document.wiring import returns
from vgd_kernel.model.errors import CallError, FlowError
from vgd_kernel.model.fields import checked
from vgd_kernel.model.form import hint
from vgd_kernel.model.function_node import AWAITED, FunctionNode
from vgd_kernel.system.json_schema import parse_schema
from vgd_kernel.toolkit.llm.outside_text import leads_to_outside_text
from vgd_kernel.toolkit.llm.schemas import Property, check_rows, rows_form
from vgd_kernel.toolkit.llm.streaming import piece_of
from vgd_kernel.toolkit.llm.tools import (
    TRUNCATED,
    Effect,
    ExtraResults,
    File,
    ToolResult,
    tool_name,
)
from vgd_kernel.toolkit.llm.tools import Tool as ModelTool
from vgd_kernel.toolkit.llm.usage_accounting import Account, accounts
from vgd_kernel.toolkit.python.environment import installation_of
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.confinement import Policy, policy_of


class Tool(Node):
    """Turns the downstream nodes into a tool that an *agent* can call.

    **Output**: one message for each call, with the checked arguments in `payload`. The answer is
    the `payload` that reaches a *link out* node in *return* mode, as for a *link call*. An error
    ends the call at once and is reported to the model, unless a *catch* node leads to such a
    return.

    The first message that returns is the result, so use *join* to collect several. Up to 8
    read-only calls run together; a function that uses the flow context must be `async` for that.

    **Name** and **description** tell the model when to call it.

    **Parameters**: if you list parameters, `payload` is an object with these properties. Otherwise
    they are inferred from the payload type of the connected node. For a Python function, or a
    *python* node with `def handle(city: str)`, the tool uses the function's name, docstring and
    parameters, and its return value is the result. A function whose only parameter is `msg`
    receives the message. For a function decorated with `@flow.node`, the tool's parameters are the
    first parameter (or its fields, for a `TypedDict`, dataclass or pydantic model) and any
    parameters that have neither a default nor a value.

    **Caller**: the message also has the `caller`, `session` and `filter` of the agent's message. To
    fill a function's parameter with one of them and hide it from the model, list its name under
    **Pass to tools** in the agent.

    **Effect**: a tool that *makes changes* requires approval once retrieved text has entered the
    conversation, because such text can contain injected instructions. Results with `msg.sources`,
    and those of a tool with a *load* or *retrieve* node, count as retrieved text; select **Returns
    untrusted text** for web pages, email and similar content.
    """

    spec = NodeSpec(
        type="tool",
        category="ai",
        roles=("tool",),
        color=COLOR,
        icon="tool",
        reaches="nothing",
        inputs=0,
        tags=("function calling", "agent", "llm"),
        form={
            "name": hint(description="The model calls the tool by this name."),
            "description": hint(),
            "parameters": hint(),
            **rows_form("parameters"),
            "effect": hint(
                labels={
                    "reads": "Read-only",
                    "changes": "Makes changes",
                    "asks": "Always requires approval",
                }
            ),
            "any_payload": hint(section="Advanced"),
            "json_schema": hint(section="Advanced"),
        },
    )

    description: str = text_field(
        title="Description", description="Tells the model when to call it."
    )
    parameters: list[Property] = Field(
        default=[],
        title="Parameters",
        description="Leave empty to use the parameters of the next node.",
    )
    effect: Effect = Field(default="changes", title="Effect")
    untrusted: bool = Field(default=False, title="Returns untrusted text")
    timeout_s: float = Field(default=60, gt=0, title="Timeout (seconds)")
    any_payload: bool = Field(
        default=False, title="Accept any payload if the parameters are unknown"
    )
    json_schema: str = code_field(title="Parameters as JSON Schema", language="json")

    @checked
    def _check_parameters(self) -> Self:
        check_rows(self.parameters)
        if self.json_schema.strip():
            parse_schema(self.json_schema)
        return self

    def listens_or_repeats(self) -> bool:
        return False

    def start(self, ctx: Context) -> None:
        """Offer the tool to the nodes that name this one."""
        ctx.share(WiredTool(ctx, self))


class WiredTool:
    """Implements `toolkit.llm.tools.Toolbox` and an offer's `FlowTool` for a tool node."""

    def __init__(self, ctx: Context, config: Tool) -> None:
        """Listen for returned messages and for errors."""
        self._ctx = platform(ctx)
        self._config = config
        self._open: dict[str, asyncio.Future[Message | str]] = {}  # a text says why it failed
        self._described: tuple[object, ModelTool, Signature] | None = None
        self._extra = ExtraResults(ctx)
        self._ctx.on_link_return(self._on_return)
        self._ctx.on_unanswered(self._fail)
        ctx.on_close(self._close)

    async def tools(self) -> Sequence[ModelTool]:
        """Return the one tool; it follows edits of the wires and of the nodes behind them.

        Raises:
            FlowError: Nothing is wired to it.
        """
        ctx, config = self._ctx, self._config
        receivers = [node for _, node in ctx.receivers(ctx.id)]
        if not receivers:
            self._refuse_if_blocked(ctx.label)
            raise FlowError(
                f'The tool "{ctx.label}" is not connected. Connect it to nodes that end '
                "in a link out node in return mode."
            )
        if self._described is None or self._described[0] != receivers:
            # the imports of code with its own packages must not run in this process either
            policy = Policy(confined=True) if installation_of(ctx) else policy_of(ctx)
            readable = [declared(node, policy) for node in receivers]
            signature = await asyncio.to_thread(signature_of, readable, config.parameters)
            signature = signature.overridden(config.json_schema, takes_payload=config.any_payload)
            name = tool_name(ctx.name) or tool_name(signature.name) or tool_name(ctx.id)
            description = config.description.strip() or signature.description
            run = partial(self._run, name, signature)
            tool = ModelTool(
                name, description, signature.schema, run, config.effect, config.untrusted
            )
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
        self._ctx.send({**properties, **self._message(tool.name, signature, arguments)})

    def _message(self, name: str, signature: Signature, arguments: dict[str, Any]) -> Message:
        msg = {**signature.to_message(clone_value(arguments)), "topic": name}
        (id, work), *others = self._ctx.receivers(self._ctx.id) or [("", None)]
        if work and not others and (isinstance(work, FunctionNode) or work.spec.type == "python"):
            after = [n for _, n in self._ctx.receivers(id) if n and n.spec.type != "debug"]
            # in a longer flow, None is a filter
            msg[AWAITED] = all(returns({**n.to_raw(), "type": n.spec.type}) for n in after)
        return msg

    async def _run(
        self,
        name: str,
        signature: Signature,
        arguments: dict[str, Any],
        properties: Mapping[str, Any],
    ) -> ToolResult:
        from vgd_kernel.features.ai.graphs.usage_meter import metering

        self._refuse_if_blocked(name)
        ctx, call, timeout_s = self._ctx, self._ctx.new_id(), self._config.timeout_s
        msg = {**properties, **self._message(name, signature, arguments)}
        answer = self._open[call] = asyncio.get_running_loop().create_future()
        late = (
            f"no response within {timeout_s:g} s. Make sure that the message reaches a link out "
            "node in return mode."
        )
        timer = ctx.after(timeout_s, self._end, call, late)
        requests: list[Usage] = []
        account = accounts[call] = Account(requests.append)
        try:
            with metering(ctx, call) as meter:
                ctx.send({**msg, "_msgid": call, "_linkSource": [{"id": call, "node": ctx.id}]})
                outcome = await answer
        except asyncio.CancelledError:
            ctx.cancel(call)  # stop any model that is still working on it
            raise
        finally:
            timer.cancel()
            del self._open[call]
        usage = sum(requests, Usage())
        if isinstance(outcome, str):
            ctx.cancel(call)
            raise ToolFailedError(f'The tool "{name}" failed: {outcome}', usage)
        is_outside = self._config.untrusted or is_untrusted(outcome)
        if not is_outside and outcome.get("untrusted") is not False:
            is_outside = leads_to_outside_text(ctx)
        images = outcome.get("images") or []
        images = images if isinstance(images, (list, tuple)) else [images]
        value = outcome.get("payload")
        is_cut = outcome.get("truncated") is True or account.is_truncated or meter.has_truncated
        parts = [value, TRUNCATED] if is_cut else []
        if isinstance(value, (bytes, bytearray)):
            filename = PureWindowsPath(str(outcome.get("filename") or "")).name  # either slash
            parts = [File(filename, str(outcome.get("mimeType") or ""), bytes(value))]
        # the message still has the count of a model in another process
        used = usage.to_json() if usage != Usage() else outcome.get("usage")
        return ToolResult(value, sources_of(outcome), is_outside, images, parts, used)

    def _refuse_if_blocked(self, name: str) -> None:
        if fault := self._ctx.obstacle(returns):
            raise CallError(f'The tool "{name}" is unavailable. {fault}')

    def _end(self, call: str, outcome: Message | str) -> None:
        answer = self._open.get(call)
        if answer is not None and not answer.done():
            answer.set_result(outcome)

    def _on_return(self, call: str, msg: Message) -> None:
        piece = piece_of(msg)
        if piece is not None and piece.kind != "end":
            return
        if call in self._open and not self._open[call].done():
            self._extra.answered(call)
            self._end(call, msg)
        else:
            self._extra.dropped(call, msg)

    def _fail(self, text: str, msg: Message) -> None:
        calls = msg.get("_linkSource")
        innermost = calls[-1:] if isinstance(calls, list) else ()
        for call in (msg.get("_msgid"), *(c.get("id") for c in innermost if isinstance(c, dict))):
            if isinstance(call, str):
                self._end(call, text)

    def _close(self) -> None:
        for call in self._open:
            self._end(call, "it was stopped.")
