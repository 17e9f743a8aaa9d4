"""The agent node: a language model that calls tools until it can answer."""

from __future__ import annotations

from collections.abc import Mapping
from typing import ClassVar, Literal

from pydantic import Field

from vgd_kernel.features.ai.chat_models import model_client
from vgd_kernel.features.ai.nodes import _model_nodes as shared
from vgd_kernel.features.ai.nodes._agent_loop import AgentLoop
from vgd_kernel.features.ai.nodes._model_forms import AGENT, COLOR
from vgd_kernel.features.ai.nodes._question_routes import serve_questions, url_field
from vgd_kernel.model import Context, NodeSpec, Receive
from vgd_kernel.model.credentials import NodeWithCredentials


class Agent(NodeWithCredentials):
    """Lets a language model call *tool* nodes until it can answer.

    **Input** and **output** are those of a *chat* node, sessions included. The answer also has
    `tools`, the calls with their `name`, `args` and `result` or `error`, and the `sources` that
    tools returned. When a tool fails, or the arguments are wrong, the model is told and goes on.
    In Python, `flow.add("agent", model=model, tools=[my_function])` draws the nodes of a tool.

    **Approval**: retrieved text can hold instructions. Once some has entered the conversation
    (`msg.sources` or `msg.untrusted`, in the question or from a tool), each call of a tool that
    *changes something* waits for a person's yes, for the rest of the session. It is answered like
    the question of an *ask a person* node: in the chat, on the canvas, by `run.answer`, or by HTTP
    at a path, with the **token** if one is set. It outlives restarts as such a question does.

    The agent gives up, with the `msg.error.code` `circling`, after its **most steps**, or when
    the same call has had the same outcome three times.

    When it starts, it checks that the model sees tools at all. For a server that is reached by URL
    this takes two answers of one token.
    """

    spec = NodeSpec(
        type="agent",
        category="ai",
        color=COLOR,
        icon="robot",
        gives={"payload": ("string",)},
        modules=("langchain",),
        extra="ai",
        tags=("llm", "tools", "react", "function calling"),
        form=AGENT,
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {"token": "password"}

    model: str = shared.model_field()
    system: str = shared.system_field()
    tools: list[str] = Field(default=[], title="Tools")
    most_steps: int = Field(
        default=10, ge=1, le=200, title="Most steps", description="Model answers per question."
    )
    stream: bool = shared.stream_field()
    memory: int = shared.memory_field()
    in_order: bool = shared.in_order_field(default=False)
    url: str = url_field()

    def start(self, ctx: Context) -> Receive:
        """Check the model and the tools, and take up the approvals that were open."""
        client = model_client(ctx, self.model)
        loop = AgentLoop(ctx, client, self)
        serve_questions(ctx, self.url, self._credentials["token"], lambda q: q.node == ctx.id)
        ctx.spawn(loop.check())
        return shared.handler(ctx, client, loop.work, in_order=self.in_order)
