"""Reads a file that was uploaded to a chat, and splits it as the *load* and *chunk* nodes would."""

from collections.abc import Callable

from vgd_kernel.features.ai.attachments import Attachment
from vgd_kernel.features.documents.model import Document, citation
from vgd_kernel.features.documents.nodes.chunk import Chunk, split_text
from vgd_kernel.features.documents.reading.reader import Reader


class UploadReader:
    """Implements `vgd_kernel.features.ai.attachments.AttachmentReader`."""

    def read(self, name: str, data: bytes, on_progress: Callable[[str], object]) -> Attachment:
        gaps: list[str] = []
        documents = Reader().read(
            data, name=name, encoding="", columns=(), on_gap=gaps.append, on_progress=on_progress
        )
        chunk = Chunk()
        passages: list[Document] = [
            {"text": text, "metadata": dict(document["metadata"])}
            for document in documents
            for text in split_text(document["text"], chunk.size, chunk.overlap)
        ]
        for passage in passages:
            passage["metadata"] |= {"source": f"attachment:{name}", "file": name}
            passage["citation"] = citation(passage["metadata"])
        return Attachment(name, passages, gaps)
