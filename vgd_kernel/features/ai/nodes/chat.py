"""The chat node: asks a language model."""

from collections.abc import Mapping
from typing import Any

from vgd_kernel.features.ai.chat_models import model_client
from vgd_kernel.features.ai.nodes import _model_nodes as shared
from vgd_kernel.features.ai.nodes._exchange import Exchange
from vgd_kernel.features.ai.nodes._model_nodes import COLOR, IN_ORDER_FORM
from vgd_kernel.features.ai.rows.chat_rows import ChatRows
from vgd_kernel.features.ai.rows.node import (
    INPUT_FORM,
    OPTIONS_FORM,
    PER_MESSAGE,
    PER_ROW,
    RowNode,
    answer_column_field,
)
from vgd_kernel.features.ai.rows.step import RowStep
from vgd_kernel.model import Context, Message, NodeSpec, Receive
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.llm.sessions import Sessions, session_of


class Chat(RowNode):
    """Asks a language model and sends its answer.

    **Input**: the question in `payload`; tables and objects are sent as JSON. Optional:

    - `images`: up to 20, as bytes or URLs. `payload` may be the bytes of an image, too.
    - `system`: more instructions, as a *prompt* node sets them.
    - `session`: an ID. The model then sees the earlier questions and answers with this ID, as many
      as fit its context. `reset: true` clears them.
    - `history`: earlier turns (`role` and `content`), if the node's session lacks them.

    **Output**: the answer in `payload`; tokens, cost and seconds in `usage`; `truncated: true` if
    the model reached its token limit. When it is **streamed**, each message has `msg.piece`, and
    the last one, of the kind `end`, has the whole answer. The model's reasoning, including
    `<think>` text, is in `reasoning`.

    **For each row of a table**: choose an input column, or write a prompt such as
    `Summarize: {{text}}`. The table gains the columns `answer` and `answer_error`. Rows share no
    memory, and answers are cached on disk.

    The node remembers its last 1,000 sessions. They survive edits, and restarts where the flow's
    state is stored: in a deployment, also on another worker, and with `flow.run(state="FILE")`.

    **Errors** have `msg.error.code`: `key`, `model`, `unreachable`, `timeout`, `rate-limit`,
    `quota`, `server`, `cut`, `empty`, `context`, `filtered`, `refused` or `budget`. After *http
    in*, wire a *catch* node to the *http response*: otherwise a request that fails before the first
    token stays open.
    """

    spec = NodeSpec(
        type="chat",
        category="ai",
        color=COLOR,
        icon="chat",
        reaches="nothing",
        table_mode="per_row",
        gives={"payload": ("string",)},
        modules=("langchain",),
        extra="ai",
        tags=(
            "llm",
            "gpt",
            "claude",
            "ask",
            "completion",
            "vision",
            "anthropic",
            "gemini",
            "ollama",
            "azure",
            "mistral",
            "chat model",
            "llm prompter",
        ),
        best_for=("openai", "llm", "chatgpt"),
        form={
            "model": hint("", ""),
            **INPUT_FORM,
            "system": hint(),
            "answer_column": hint(when=PER_ROW),
            "stream": hint(when=PER_MESSAGE),
            **OPTIONS_FORM,
            "memory": hint(section="Advanced", when=PER_MESSAGE),
            **IN_ORDER_FORM,
        },
    )

    model: str = shared.model_field()
    system: str = shared.system_field()
    stream: bool = shared.stream_field()
    memory: int = shared.memory_field()
    in_order: bool = shared.in_order_field(default=False)
    answer_column: str = answer_column_field("answer")

    def answer_columns(self) -> Mapping[str, Mapping[str, Any]]:
        return {self.answer_column: {"type": "string"}}

    @property
    def passes_once(self) -> bool:
        return not self.stream

    def start(self, ctx: Context) -> Receive:
        client, sessions = model_client(ctx, self.model), Sessions(ctx, self.memory)
        rows = RowStep(ctx, self, ChatRows(ctx, client, [self.system]))

        async def work(msg: Message) -> Message | None:
            if self.asks_per_row(msg):
                return await rows.answer(msg)
            async with sessions.turn(session_of(msg)):
                exchange = await Exchange.begin(msg, self.system, sessions)
                if exchange is None:
                    return None
                with ctx.pieces(msg, send=self.stream) as pieces:
                    reply = await exchange.ask(ctx, client, pieces)
                    return await exchange.end(ctx, msg, reply, sessions, pieces)

        return shared.handler(ctx, client, work, in_order=self.in_order)
