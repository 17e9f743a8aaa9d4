"""The rerank node: sorts passages by their relevance to the question, with a cross-encoder."""

from pydantic import Field

from vgd_kernel.features.documents.model import (
    DEFAULT_RERANKER,
    Document,
    Reranker,
    Vectors,
    documents_of,
    searchable,
)
from vgd_kernel.features.documents.nodes._library import (
    check_model,
    model_location,
    model_reach,
    workplace,
)
from vgd_kernel.features.documents.nodes._questions import retrieved_question
from vgd_kernel.features.documents.nodes._specs import COLOR, MODEL_MODULES
from vgd_kernel.model import (
    Context,
    Message,
    Node,
    NodeSpec,
    Receive,
    clone_value,
    text_field,
)
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.form import hint
from vgd_kernel.model.node import FindService
from vgd_kernel.toolkit.runtime.folders import folder_of
from vgd_kernel.toolkit.security.guard import Reach

MAX_PASSAGES = 1000
BATCH = 8
"""Passages per batch; cancellation is possible between batches."""


class Rerank(Node):
    """Reranks passages by their relevance to the question, and keeps the best ones.

    Reranking is more accurate than vector search but much slower, at tens of milliseconds per
    passage. Have *retrieve* return about 20 passages, and keep the top few here.

    **Input**: passages in `payload` and the question in `msg.question`, as *retrieve* sends them.
    For a follow-up question, `msg.search_query` is used.

    **Output**: the best passages in `payload` and `msg.sources`, each with a `score` from 0 to 1.

    **Model**: the Hugging Face name of a cross-encoder, which is downloaded once, or a local
    folder.
    """

    spec = NodeSpec(
        type="rerank",
        category="documents",
        color=COLOR,
        icon="sort",
        reaches="files, network",
        guarded=True,
        modules=MODEL_MODULES,
        extra="vectors",
        tags=("rag", "cross-encoder", "relevance", "rank"),
        form={"model": hint(), "count": hint(half=True), "min_score": hint(half=True)},
    )

    model: str = text_field(DEFAULT_RERANKER, title="Model")
    count: int = Field(default=4, ge=1, le=MAX_PASSAGES, title="Passages")
    min_score: float = Field(default=0, ge=0, le=1, title="Minimum score")

    def reach(self) -> Reach:
        """Return the folder of its model."""
        return model_reach(self.model.strip() or DEFAULT_RERANKER)

    def start(self, ctx: Context) -> Receive:
        """Return the handler; the first message loads the model."""
        service: FindService = ctx.service
        vectors: Vectors = service(Vectors)
        check_model(service, self.model.strip() or DEFAULT_RERANKER, DEFAULT_RERANKER)
        model = model_location(folder_of(ctx.service), self.model.strip() or DEFAULT_RERANKER)
        place = workplace(ctx, lambda: vectors.reranker(model))

        async def work(msg: Message) -> Message:
            question, passages = retrieved_question(msg), documents_of(msg.get("payload"))
            question = str(msg.get("search_query") or question)
            if len(passages) > MAX_PASSAGES:
                raise FlowError(f"Got {len(passages):,} passages; the limit is {MAX_PASSAGES:,}.")
            try:
                for start in range(0, len(passages), BATCH):
                    ctx.status("blue", "dot", f"{start} of {len(passages)}")
                    await place.call(_score, question, passages[start : start + BATCH])
            finally:
                ctx.status()
            passages.sort(key=lambda passage: -passage["score"])
            best = [each for each in passages if each["score"] >= self.min_score][: self.count]
            return msg | {"payload": best, "sources": clone_value(best)}

        return ctx.parallel(work, at_once=1)


def _score(model: Reranker, question: str, passages: list[Document]) -> None:
    scores = model.scores(question, list(map(searchable, passages)))
    for passage, score in zip(passages, scores, strict=True):
        passage["score"] = score
