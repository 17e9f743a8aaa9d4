"""Model version records, and the traffic split between active versions. No I/O."""

import re
from collections.abc import Mapping
from typing import Annotated, Literal

import msgspec

from vgd_kernel.model.errors import FlowError

Kind = Literal["onnx", "sklearn", "python", "huggingface"]
Digest = Annotated[str, msgspec.Meta(pattern=r"\A[0-9a-f]{64}\Z")]


class Tensor(msgspec.Struct, frozen=True):
    """An input or output as the Open Inference Protocol describes it; -1 is any size."""

    name: str
    datatype: str
    shape: tuple[int, ...]


class Signature(msgspec.Struct, frozen=True):
    """A model's inputs and outputs.

    Attributes:
        inputs: Empty for a function, which declares none.
        outputs: The first one is the prediction.
        features: The column names, if the model has them.
    """

    inputs: tuple[Tensor, ...] = ()
    outputs: tuple[Tensor, ...] = ()
    features: tuple[str, ...] = ()


class Recipe(msgspec.Struct, frozen=True):
    """Instructions for loading a model file.

    Attributes:
        kind: The file's format.
        function: The function to call in a Python file.
        batched: That function takes a list of rows, not one.
        trusted: The types in a skops file that the user trusts.
    """

    kind: Kind
    function: str = ""
    batched: bool = False
    trusted: tuple[str, ...] = ()

    @property
    def is_code(self) -> bool:
        """Whether loading the model can run arbitrary code, so that the code policy applies."""
        return self.kind == "python" or bool(self.trusted)


class Version(msgspec.Struct, frozen=True):
    """An immutable version of a model.

    Attributes:
        version: Its number, starting at 1.
        recipe: How to load it.
        added_at: Seconds since 1970.
        source: Its origin, for display.
        metrics: Evaluation metrics from its author.
    """

    name: str
    version: int
    sha256: Digest
    size_bytes: int
    recipe: Recipe
    signature: Signature
    added_by: str = ""
    added_at: float = 0.0
    source: str = ""
    metrics: dict[str, float] = {}


Traffic = dict[int, float]
"""Maps versions to their shares of the requests, which add up to 1."""


def check_name(name: str) -> None:
    """Check that a model name is valid in a URL.

    Raises:
        FlowError: It is not.
    """
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9_.-]{0,63}", name):
        raise FlowError(
            f"Invalid model name {name[:80]!r}. Use up to 64 letters, digits, periods, hyphens "
            "and underscores, starting with a letter or digit, such as churn."
        )


def shares(weights: Mapping[int, float]) -> Traffic:
    """Normalize version weights to traffic shares, omitting versions with the weight 0.

    Raises:
        FlowError: A weight is negative or no number, or all are 0.
    """
    total = sum(weights.values())
    if not (0 < total < float("inf") and min(weights.values()) >= 0):
        raise FlowError(
            f"Invalid weights {dict(weights)}; expected non-negative numbers with at least one "
            "above 0, such as 1=90 2=10."
        )
    return {version: weight / total for version, weight in sorted(weights.items()) if weight}


class Split:
    """Distributes requests among versions by smooth weighted round robin, as nginx does."""

    def __init__(self, traffic: Traffic) -> None:
        self.traffic = traffic
        self._credit = dict.fromkeys(traffic, 0.0)

    def choose(self) -> int:
        """Return the version for the next request."""
        for version, share in self.traffic.items():
            self._credit[version] += share
        chosen = max(self._credit, key=self._credit.__getitem__)
        self._credit[chosen] -= 1
        return chosen
