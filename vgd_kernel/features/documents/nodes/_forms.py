"""Forms of the nodes for documents, and what their specs have in common."""

from __future__ import annotations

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
    description = "None: all-MiniLM-L6-v2, which runs in this process."
    return config_field("embedding model", title="Embeddings", description=description)


LOAD: Form = {
    "path": hint(),
    "patterns": hint(),
    "encoding": hint(section="Formats"),
    "columns": hint(section="Formats"),
    "metadata": hint(widget="pairs"),
}
CHUNK: Form = {"size": hint(half=True), "overlap": hint(half=True)}
EMBEDDING_MODEL: Form = {
    "kind": hint(
        labels={
            "local": "In this process",
            "provider": "LangChain provider",
            "class": "LangChain class",
        }
    ),
    "model": hint(),
    "url": hint(when={"kind": ("provider", "class")}),
    "options": hint(when={"kind": ("provider", "class")}),
    "pooling": hint(
        labels={"mean": "Mean of all tokens", "first": "First token (CLS)"},
        when={"kind": ("local",)},
        section="As the model's card says",
    ),
    "question_prefix": hint(section="As the model's card says", half=True),
    "passage_prefix": hint(section="As the model's card says", half=True),
}
VECTOR_STORE: Form = {"file": hint(), "collection": hint(widget="offered")}
RETRIEVE: Form = {
    **VECTOR_STORE,
    "embeddings": hint(),
    "mode": hint(labels={"hybrid": "Meaning and words", "vectors": "Meaning", "words": "Words"}),
    "count": hint(half=True),
    "max_distance": hint(half=True),
}
RERANK: Form = {"model": hint(), "count": hint(half=True), "min_score": hint(half=True)}
