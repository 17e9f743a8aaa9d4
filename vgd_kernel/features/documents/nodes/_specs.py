"""Spec constants, form fields and status text that the document nodes share."""

from __future__ import annotations

from collections.abc import Sized
from typing import Any

from vgd_kernel.features.documents.model import DEFAULT_COLLECTION
from vgd_kernel.model import config_field, text_field
from vgd_kernel.model.form import Form, hint

COLOR = "#9FD3D6"
MODEL_MODULES = ("onnxruntime", "tokenizers", "huggingface_hub")
STORE_MODULES = ("apsw", "sqlite_vec")
DEFAULT_FILE = "vectors.db"


def file_field() -> Any:
    """Declare the file of a vector store."""
    return text_field(DEFAULT_FILE, title="File", description="SQLite file of the vector store.")


def collection_field() -> Any:
    """Declare a collection in a vector store."""
    return text_field(DEFAULT_COLLECTION, title="Collection")


def embeddings_field() -> Any:
    """Declare the model that makes vectors."""
    description = "Default: all-MiniLM-L6-v2, which runs in this process."
    return config_field("embedding model", title="Embeddings", description=description)


VECTOR_STORE: Form = {"file": hint(), "collection": hint(widget="collection")}


def unread_status(skipped: Sized, gaps: Sized) -> str:
    """Return the end of a status, which counts the files that were not read in full."""
    counts = {"skipped": len(skipped), "incomplete": len(gaps)}
    return "".join(f", {count:,} {name}" for name, count in counts.items() if count)
