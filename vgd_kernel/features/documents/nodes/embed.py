"""The embed node: computes embedding vectors for text."""

from __future__ import annotations

from vgd_kernel.features.documents.model import documents_of
from vgd_kernel.features.documents.nodes._library import Library
from vgd_kernel.features.documents.nodes._specs import (
    COLOR,
    MODEL_MODULES,
    embeddings_field,
    skip_file,
)
from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive
from vgd_kernel.model.errors import VgdError


class Embed(Node):
    """Computes text embeddings: vectors that are close together for text with a similar meaning.

    **Input**: `payload` is a string, a document (`{text, metadata}`), or a list of either.

    **Output**: a string is passed on unchanged, with its vector (a list of numbers) in
    `msg.vector`. Anything else becomes a list of documents, each with its `vector`. `msg.embedding`
    names the `model` and says how many vectors were `computed`; the others were found in a vector
    store of the flow. A file from *load* that cannot be embedded causes an error, and is passed on
    without documents, so that *vector store* can name it.

    The default model is downloaded once (23 MB) and reads the first 512 tokens of its input, so put
    *chunk* before this node. *vector store* and *retrieve* compute embeddings themselves if you
    omit it.
    """

    spec = NodeSpec(
        type="embed",
        category="documents",
        color=COLOR,
        icon="vector",
        reaches="nothing",
        modules=MODEL_MODULES,
        extra="vectors",
        tags=("rag", "embeddings", "vector", "onnx", "minilm", "similarity", "openai"),
    )

    embeddings: str = embeddings_field()

    def start(self, ctx: Context) -> Receive:
        """Return the handler; the first message loads the model."""
        library = Library(ctx, embeddings=self.embeddings)

        async def work(msg: Message) -> Message:
            documents = documents_of(msg.get("payload"))
            try:
                computed = await library.embed(documents, as_lists=True)
                model = await library.model()
            except VgdError as error:
                ctx.status("red", "ring", "failed")
                skip_file(ctx, msg, error)
                return msg
            if isinstance(msg["payload"], str):
                msg["vector"] = documents[0]["vector"]
            else:
                msg["payload"] = documents
            msg["embedding"] = {"model": model, "computed": computed}
            ctx.status("green", "dot", f"{computed:,} of {len(documents):,} computed")
            return msg

        return ctx.parallel(work, at_once=1)
