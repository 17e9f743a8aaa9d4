"""The answer node: an answer from retrieved passages, with its sources."""

from __future__ import annotations

from vgd_kernel.features.ai.chat_models import Usage, model_client
from vgd_kernel.features.ai.nodes import _model_nodes as shared
from vgd_kernel.features.documents.model import documents_of
from vgd_kernel.features.documents.nodes import _citing
from vgd_kernel.features.documents.nodes._forms import COLOR
from vgd_kernel.features.documents.nodes._questions import retrieved_question
from vgd_kernel.model import (
    Context,
    Message,
    Node,
    NodeSpec,
    Receive,
    clone_value,
    config_field,
)


class Answer(Node):
    """Answers a question from the passages that were retrieved for it, and cites them.

    **Input**: passages in `payload` and the question in `msg.question`, as *retrieve* and *rerank*
    send them.

    **Output**: the answer in `payload`, with marks such as [1]. `msg.sources` lists the passages
    that it cites, each with its `number` and `citation`. If the model cited none, `msg.cited` is
    false and all that it read are listed. `msg.passages` always has all, and `msg.usage` says what
    the answer took.

    **Without a model** the answer quotes the two best passages. Without passages it says that the
    documents hold nothing, and no model is asked.

    The model gets the passages as quoted material, and has no tools that they could misuse.
    """

    spec = NodeSpec(
        type="answer",
        category="documents",
        color=COLOR,
        icon="chat",
        tags=("rag", "question", "citations", "sources", "llm", "qa"),
    )

    model: str = config_field(
        "chat model", title="Model", description="None: the best passages are quoted."
    )
    system: str = shared.system_field()
    stream: bool = shared.stream_field()
    in_order: bool = shared.in_order_field(default=False)

    def start(self, ctx: Context) -> Receive:
        """Return the handler, which answers as many questions at once as the model takes."""
        client = model_client(ctx, self.model) if self.model else None

        async def work(msg: Message) -> Message:
            with ctx.pieces(msg, send=self.stream) as pieces:
                question = retrieved_question(msg)
                passages = _citing.numbered(documents_of(msg.get("payload")))
                if client is None or not passages:
                    sources, usage = passages[: _citing.MOST_QUOTES], Usage()
                    text = _citing.quoted(sources) or _citing.NOTHING
                    pieces.add(text)
                else:
                    turns = _citing.prompt(question, passages, self.system)
                    on_text = pieces.add if pieces.is_heard else None
                    reply = await client.ask(ctx, turns, on_text=on_text)
                    text, usage = reply.text, reply.usage
                    sources = _citing.cited(text, passages)
                    shared.report(ctx, msg, usage)
                    if reply.is_truncated:
                        msg["truncated"] = True
                result = msg | {
                    "payload": text,
                    "sources": clone_value(sources or passages),
                    "cited": bool(sources),
                    "passages": passages,
                    "usage": usage.to_json(),
                    "untrusted": True,
                }
                pieces.add(result["sources"], "source")
                pieces.add(result["usage"], "usage")
                return pieces.end(result)

        if client is None:
            return ctx.parallel(work, at_once=1)
        return shared.handler(ctx, client, work, in_order=self.in_order)
