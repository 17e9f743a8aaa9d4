"""Converts documents to rows of ``vgd_chunks``: hash, JSON metadata and vector."""

import hashlib
import json
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from vgd_kernel.features.documents.model import Document, searchable
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.values.well_formed import well_formed

MAX_DIMENSIONS = 8192
"""The limit of ``vec0``."""


class Chunk(NamedTuple):
    """The columns of a row, apart from its ID and collection."""

    embedding: bytes
    hash: bytes
    source: str
    metadata: str
    heading: str
    text: str


def text_hash(text: str) -> bytes:
    """Return the digest that identifies a text."""
    return hashlib.sha256(text.encode("utf-8", "replace")).digest()[:16]


def chunk_of(document: Document) -> Chunk:
    """Convert a document to a row; without a source, its hash serves as the source.

    Raises:
        FlowError: Its vector or its metadata cannot be stored.
    """
    metadata, hash = document["metadata"], text_hash(searchable(document))
    try:
        text = json.dumps(metadata, sort_keys=True, allow_nan=False, default=_plain)
    except (TypeError, ValueError, RecursionError) as error:
        raise FlowError(f"A document's metadata is not JSON serializable: {error}.") from None
    source = str(metadata.get("source") or f"text:{hash.hex()}")
    heading = str(metadata.get("heading") or "")
    vector = vector_of(document.get("vector")).tobytes()
    return Chunk(vector, hash, well_formed(source), text, well_formed(heading), document["text"])


def _plain(value: Any) -> Any:
    if isinstance(value, (np.generic, np.ndarray)):
        return value.tolist()
    return value.isoformat() if hasattr(value, "isoformat") else str(value)


def vector_of(value: Any) -> NDArray[np.float32]:
    """Return a list of numbers, an array or float32 bytes as a vector.

    Raises:
        FlowError: It is none, or has no direction.
    """
    try:
        is_packed = isinstance(value, (bytes, bytearray))
        with np.errstate(over="ignore", invalid="ignore"):
            vector = np.frombuffer(value, "f4") if is_packed else np.asarray(value, "f4")
            is_vector = vector.ndim == 1 and 0 < len(vector) <= MAX_DIMENSIONS
            if is_vector and 0 < vector @ vector < np.inf:
                return vector
    except TypeError, ValueError, OverflowError:
        pass
    raise FlowError(
        f"Invalid vector {str(value)[:60]!r}; expected a list of 1 to {MAX_DIMENSIONS:,} finite "
        "numbers that are not all zero."
    )
