"""What a ``predict`` node asks of the platform: trained models by name."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Literal, Protocol

from vgd_kernel.model.context import Context

Where = Literal["auto", "sandbox", "service"]
"""``auto``: in the flow's process, unless the model is code and the policy confines code."""


@dataclass(frozen=True, slots=True)
class Prediction:
    """What a model answered.

    Attributes:
        model: Its name.
        model_type: ``onnx``, ``sklearn``, ``python`` or ``huggingface``.
        version: The version that answered.
        prediction: Its first output: one value for one row, a list for several.
        outputs: Its further outputs by name, such as ``probabilities``, in the same form.
    """

    model: str
    model_type: str
    version: int
    prediction: Any
    outputs: dict[str, Any]


class Predicting(Protocol):
    """A model that a node uses."""

    async def predict(self, data: Any, version: int = 0) -> Prediction:
        """Answer one row or several; version 0 is the one in use.

        Raises:
            VgdError: There is no such model, the data does not fit it, or it failed.
        """


class Predictions(Protocol):
    """The registry of models, and services of models elsewhere."""

    def names(self) -> list[str]:
        """Return the names of the registered models; reads the disk."""

    def open(
        self, ctx: Context, model: str, where: Where, shipped: Mapping[str, Any]
    ) -> Predicting:
        """Return a model that lasts until the node stops; its first use loads it.

        Args:
            ctx: The node's context.
            model: Its name.
            where: Not ``service``.
            shipped: The versions that the server has sent with a deployment; else empty.
        """

    def connect(self, ctx: Context, model: str, url: str, token: str) -> Predicting:
        """Return a model of the service at an address."""

    async def receive(self, request: Mapping[str, Any]) -> int:
        """Take a piece of a model's file from a server; return how many bytes of it are here."""
