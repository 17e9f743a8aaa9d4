"""BERT's forward pass in NumPy, for small models that are published without an ONNX file.

The alternative is PyTorch, which is larger than all the rest of an edge worker. This takes about
three times as long as ONNX with int8. See Devlin et al., 2019; the names are those of transformers.
"""

from __future__ import annotations

import json
from typing import Any

import numpy as np
from numpy.typing import NDArray

from vgd_kernel.features.documents.vectors.model_files import ModelFiles

Array = NDArray[Any]


class Bert:
    """A model of the type ``bert``, with or without a head that classifies."""

    def __init__(self, files: ModelFiles) -> None:
        """Map the weights into memory.

        Raises:
            ValueError: It is another type of model.
        """
        self._config = json.loads((files.folder / "config.json").read_text("utf-8"))
        kind = self._config.get("model_type"), self._config.get("hidden_act")
        if kind != ("bert", "gelu"):
            raise ValueError(
                f"only BERT models can run from safetensors. Export this {kind[0]} to ONNX"
            )
        data = np.asarray(np.memmap(files.weights, mode="r"))
        start = 8 + int.from_bytes(data[:8].tobytes(), "little")
        self._weights: dict[str, Array] = {}
        for name, entry in json.loads(data[8:start].tobytes()).items():
            if dtype := {"F32": "<f4", "F16": "<f2"}.get(entry.get("dtype")):
                begin, end = entry["data_offsets"]
                values = data[start + begin : start + end].view(dtype).reshape(entry["shape"])
                self._weights[name.removeprefix("bert.")] = np.require(values, "f4", "A")

    def __call__(self, ids: Array, types: Array) -> Array:
        """Return the state of each token of one text, or the logits where there is a head."""
        states = (
            self._weights["embeddings.word_embeddings.weight"][ids]
            + self._weights["embeddings.position_embeddings.weight"][: len(ids)]
            + self._weights["embeddings.token_type_embeddings.weight"][types]
        )
        states = self._norm("embeddings", states)
        for number in range(self._config["num_hidden_layers"]):
            layer = f"encoder.layer.{number}"
            attended = self._attend(f"{layer}.attention.self", states)
            states = self._add(f"{layer}.attention.output", attended, states)
            inner = _gelu(self._dense(f"{layer}.intermediate.dense", states))
            states = self._add(f"{layer}.output", inner, states)
        if "classifier.weight" not in self._weights:
            return states
        return self._dense("classifier", np.tanh(self._dense("pooler.dense", states[0])))

    def _attend(self, name: str, states: Array) -> Array:
        shape = len(states), self._config["num_attention_heads"], -1
        query, key, value = (
            self._dense(f"{name}.{part}", states).reshape(shape).swapaxes(0, 1)
            for part in ("query", "key", "value")
        )
        scores = query @ key.swapaxes(1, 2) * query.shape[2] ** -0.5
        shares = np.exp(scores - scores.max(2, keepdims=True))
        mixed: Array = shares @ value / shares.sum(2, keepdims=True)
        return mixed.swapaxes(0, 1).reshape(states.shape)

    def _add(self, name: str, change: Array, states: Array) -> Array:
        return self._norm(name, self._dense(f"{name}.dense", change) + states)

    def _dense(self, name: str, values: Array) -> Array:
        result: Array = values @ self._weights[f"{name}.weight"].T + self._weights[f"{name}.bias"]
        return result

    def _norm(self, name: str, values: Array) -> Array:
        spread = np.sqrt(values.var(1, keepdims=True) + self._config["layer_norm_eps"])
        scale, shift = (self._weights[f"{name}.LayerNorm.{part}"] for part in ("weight", "bias"))
        result: Array = (values - values.mean(1, keepdims=True)) / spread * scale + shift
        return result


def _gelu(x: Array) -> Array:
    """Return GELU by its approximation with tanh, which is off by less than 0.001."""
    result: Array = 0.5 * x * (1 + np.tanh(0.7978845608 * x * (1 + 0.044715 * x * x)))
    return result
