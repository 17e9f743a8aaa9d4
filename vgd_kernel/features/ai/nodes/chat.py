"""The chat node: asks a language model."""

from __future__ import annotations

from vgd_kernel.features.ai.chat_models import model_client
from vgd_kernel.features.ai.nodes import _model_nodes as shared
from vgd_kernel.features.ai.nodes._exchange import Exchange
from vgd_kernel.features.ai.nodes._model_nodes import CHAT_FORM, COLOR
from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive
from vgd_kernel.toolkit.llm.sessions import Sessions, session_of


class Chat(Node):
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
        form=CHAT_FORM,
    )

    model: str = shared.model_field()
    system: str = shared.system_field()
    stream: bool = shared.stream_field()
    memory: int = shared.memory_field()
    in_order: bool = shared.in_order_field(default=False)

    @property
    def passes_once(self) -> bool:
        return not self.stream

    def start(self, ctx: Context) -> Receive:
        client, sessions = model_client(ctx, self.model), Sessions(ctx, self.memory)

        async def work(msg: Message) -> Message | None:
            async with sessions.turn(session_of(msg)):
                exchange = await Exchange.begin(msg, self.system, sessions)
                if exchange is None:
                    return None
                with ctx.pieces(msg, send=self.stream) as pieces:
                    reply = await exchange.ask(ctx, client, pieces)
                    return await exchange.end(ctx, msg, reply, sessions, pieces)

        return shared.handler(ctx, client, work, in_order=self.in_order)
