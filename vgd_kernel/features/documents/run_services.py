"""Registers the run services for reading documents and for vector stores."""

from vgd_kernel.features.ai.attachments import AttachmentReader
from vgd_kernel.features.documents.model import DocumentReader, Vectors
from vgd_kernel.features.documents.vectors.service import SharedVectors
from vgd_kernel.services.lazy_proxy import LazyProxy
from vgd_kernel.settings import (
    Settings,
)
from vgd_kernel.toolkit.llm.models import Embedders


def services(settings: Settings) -> dict[type, object]:
    vectors = SharedVectors()
    return {
        AttachmentReader: LazyProxy(_attachment_reader),
        DocumentReader: LazyProxy(_document_reader),
        Embedders: vectors,
        Vectors: vectors,
    }


def _attachment_reader() -> AttachmentReader:
    from vgd_kernel.features.documents.attachments import UploadReader

    return UploadReader()


def _document_reader() -> DocumentReader:
    from vgd_kernel.features.documents.reading.reader import Reader

    return Reader()
