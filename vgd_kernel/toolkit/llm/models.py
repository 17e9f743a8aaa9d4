"""Access to embedding and chat models for nodes outside the features that provide them."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol

from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.runtime.platform_context import platform

DEFAULT_EMBEDDINGS = "Xenova/all-MiniLM-L6-v2"
"""all-MiniLM-L6-v2 as ONNX with int8 weights: 23 MB, 384 dimensions, English."""


@dataclass(frozen=True, slots=True)
class EmbeddingChoice:
    kind: Literal["local", "provider", "class"] = "local"
    model: str = DEFAULT_EMBEDDINGS
    pooling: Literal["mean", "first"] = "mean"
    question_prefix: str = ""
    passage_prefix: str = ""
    base_url: str = ""
    api_key: str = field(default="", repr=False)
    options: Mapping[str, Any] = field(default_factory=dict)
    input_price: float | None = None


class Embedder(Protocol):
    @property
    def model(self) -> str:
        """Its name. If ``@`` and a fingerprint follow, they alone identify the model."""

    def passages(self, texts: Sequence[str]) -> list[Any]:
        """Return a float32 array for each text."""

    def question(self, text: str) -> Any:
        """Return the float32 array of a question."""


class Embedders(Protocol):
    """The run service that loads embedding models."""

    def embedder(self, choice: EmbeddingChoice) -> Embedder:
        """Return a model, downloaded if need be."""


def chat_client(ctx: Context, node: str) -> Any:
    """Return the ``ModelClient`` that a *chat model* node shares, by the node's ID.

    Raises:
        FlowError: There is no such node, or it did not start.
    """
    client = ctx.shared(node)
    if client is None:
        label = platform(ctx).label_of(node)
        seen = f'The chat model "{label}" is not running' if node else "No model is selected"
        raise FlowError(f"{seen}. Select or fix the chat model in the form.")
    return client
