"""The embed node: computes embedding vectors for text."""

from collections.abc import Mapping
from typing import Any

from vgd_kernel.features.ai.nodes._model_nodes import refuse_timestamp
from vgd_kernel.features.ai.rows.node import (
    INPUT_FORM,
    OPTIONS_FORM,
    PER_ROW,
    RowNode,
    answer_column_field,
)
from vgd_kernel.features.ai.rows.step import RowStep
from vgd_kernel.features.documents.model import documents_of
from vgd_kernel.features.documents.nodes._embedding_rows import EmbeddingRows
from vgd_kernel.features.documents.nodes._library import Library
from vgd_kernel.features.documents.nodes._specs import (
    COLOR,
    EMBEDDING_MODULES,
    embeddings_field,
    skip_file,
)
from vgd_kernel.model import Context, Message, NodeSpec, Receive
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.form import hint


class Embed(RowNode):
    """Computes text embeddings: vectors that are close together for text with a similar meaning.

    **Input**: `payload` is a string, a document (`{text, metadata}`), or a list of either.

    **Output**: a string is passed on unchanged, with its vector (a list of numbers) in
    `msg.vector`. Anything else becomes a list of documents, each with its `vector`. `msg.embedding`
    names the `model` and says how many vectors were `computed`; the others were found in a vector
    store of the flow. A file from *load* that cannot be embedded causes an error, and is passed on
    without documents, so that *vector store* can name it.

    **For each row of a table**: choose an input column. The table gains the columns `vector` and
    `vector_error`. Vectors are cached on disk. A hosted model's tokens are estimated from the
    length of the text, and count toward the budgets of the flow's chat models.

    The default model is downloaded once (23 MB) and reads the first 512 tokens of its input, so put
    *chunk* before this node. *vector store* and *retrieve* compute embeddings themselves if you
    omit it.
    """

    spec = NodeSpec(
        type="embed",
        category="documents",
        color=COLOR,
        icon="vector",
        positional=("column",),
        reaches="nothing",
        table_mode="per_row",
        modules=EMBEDDING_MODULES,
        extra="vectors",
        tags=("rag", "embeddings", "vector", "onnx", "minilm", "similarity", "openai"),
        form={
            "embeddings": hint(),
            **INPUT_FORM,
            "answer_column": hint(when=PER_ROW),
            **OPTIONS_FORM,
        },
    )

    embeddings: str = embeddings_field()
    answer_column: str = answer_column_field("vector")

    def answer_columns(self) -> Mapping[str, Mapping[str, Any]]:
        return {self.answer_column: {"type": "array"}}

    def start(self, ctx: Context) -> Receive:
        """Return the handler; the first message loads the model."""
        library = Library(ctx, embeddings=self.embeddings)
        rows = RowStep(ctx, self, EmbeddingRows(ctx, library))

        async def work(msg: Message) -> Message:
            refuse_timestamp(ctx, msg)
            if self.asks_per_row(msg):
                return await rows.answer(msg)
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
