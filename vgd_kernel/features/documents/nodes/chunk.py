"""The chunk node: documents cut into passages that a model can take in."""

from __future__ import annotations

import asyncio
from typing import Any

from pydantic import Field

from vgd_kernel.features.documents.model import Document, documents_of
from vgd_kernel.features.documents.nodes._forms import CHUNK, COLOR
from vgd_kernel.features.documents.nodes._splitting import split_text
from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive


class Chunk(Node):
    """Cuts documents into passages: between paragraphs where it can, else sentences, else words.

    **Input**: `payload` is a text, a document (`{text, metadata}`), or a list of either.

    **Output**: `payload` is a list of documents, each with the metadata of the one it was cut from.
    No passage spans two pages or headings, so its citation is exact. The overlap is never more than
    half a passage.

    The default embedding model was trained on texts of up to about 1,000 characters.
    """

    spec = NodeSpec(
        type="chunk",
        category="documents",
        color=COLOR,
        icon="split",
        tags=("rag", "text splitter", "passages"),
        form=CHUNK,
    )

    size: int = Field(default=800, ge=20, title="Size", description="Most characters in a passage.")
    overlap: int = Field(
        default=100, ge=0, title="Overlap", description="Most characters that the next one repeats."
    )

    def start(self, ctx: Context) -> Receive:
        """Cut beside the loop, since a book takes a while."""

        async def work(msg: Message) -> Message:
            msg["payload"] = await asyncio.to_thread(self._cut, msg.get("payload"))
            return msg

        return ctx.parallel(work, at_once=1)

    def _cut(self, payload: Any) -> list[Document]:
        return [
            {"text": text, "metadata": dict(document["metadata"])}
            for document in documents_of(payload)
            for text in split_text(document["text"], self.size, self.overlap)
        ]
