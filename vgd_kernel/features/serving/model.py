"""Protocols through which the ``predict`` node uses trained models."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol

from vgd_kernel.model.context import Context

Where = Literal["auto", "sandbox", "service"]
"""``auto``: in the flow's process, unless the model is code and the policy confines code."""

OnError = Literal["stop", "continue"]
"""Whether the rows after a rejected row are predicted."""


@dataclass(frozen=True, slots=True)
class Prediction:
    """A model's result.

    Attributes:
        model_type: ``onnx``, ``sklearn``, ``python`` or ``huggingface``.
        version: The version that computed it.
        prediction: The first output: one value for one row, a list for several.
        outputs: Further outputs by name, such as ``probabilities``, in the same form.
    """

    model: str
    model_type: str
    version: int
    prediction: Any
    outputs: dict[str, Any]


@dataclass(frozen=True, slots=True)
class RowPredictions(Prediction):
    """A model's result for rows that succeed or fail separately; every output is a list.

    Attributes:
        classes: A classifier's labels. The last of the ``outputs`` has their probabilities.
        errors: The reason for each rejected row, by its position from 0. Its outputs are None.
    """

    classes: tuple[str, ...] = ()
    errors: dict[int, str] = field(default_factory=dict)


class Predicting(Protocol):
    """A model that a node uses."""

    async def predict(self, data: Any, version: int = 0) -> Prediction:
        """Predict one row or several; version 0 selects the active one.

        Raises:
            VgdError: There is no such model, the data does not fit it, or it failed.
        """

    async def predict_rows(
        self, rows: list[Any], version: int, on_error: OnError
    ) -> RowPredictions:
        """Predict each item as one row, and report the rows that the model rejects.

        Without rows, the result still has the version and the classes.

        Raises:
            VgdError: There is no such model, or it cannot run.
        """


class Predictions(Protocol):
    """Gives nodes access to the model registry and to remote model services."""

    def names(self) -> list[str]:
        """Return the names of the registered models; reads the disk."""

    def open(
        self, ctx: Context, model: str, where: Where, shipped: Mapping[str, Any]
    ) -> Predicting:
        """Return a local model that lasts until the node stops; its first use loads it.

        Args:
            where: ``auto`` or ``sandbox``.
            shipped: The versions that the server sent with a deployment, if any.
        """

    def shipment(self, model: str, version: int) -> dict[str, Any]:
        """Return the ``shipped`` that names the versions in use, if any; reads the disk."""

    async def for_workers(self, model: Predicting, options: Any) -> tuple[Any, Any]:
        """Return the `Version` that a model from `open` would use now, and its `PartFunction`.

        Raises:
            VgdError: There is no such model, or it cannot be loaded.
        """

    def connect(self, ctx: Context, model: str, url: str, token: str) -> Predicting:
        """Return a model of the service at an address."""

    def identity(self) -> str:
        """Return the ID of this machine's registry; reads the disk."""

    def claims(self, owner: str) -> set[tuple[str, str]]:
        """Return the shipped files that a worker needs, as (replica, hash); reads the disk."""

    def claim(self, owner: str, claims: set[tuple[str, str]]) -> None:
        """Replace a worker's claims, and delete the files that only it needed; blocks."""

    async def receive(self, request: Mapping[str, Any]) -> int:
        """Store a chunk of a model file from the server; return the bytes received so far."""
