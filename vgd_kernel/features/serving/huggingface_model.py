"""Serves Hugging Face text embedding and classification models, with the `vectors` encoders."""

import io
import json
import tempfile
import zipfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np

from vgd_kernel.features.documents.vectors.encoders import Encoder
from vgd_kernel.features.serving.errors import brief
from vgd_kernel.features.serving.rows import Outputs, Rows, text_of
from vgd_kernel.features.serving.versions import Signature, Tensor
from vgd_kernel.model.errors import FlowError

_MEMBERS = ("config.json", "tokenizer.json", "model.onnx", "model.safetensors")


def architecture_of(config: Mapping[str, Any]) -> str:
    return str((config.get("architectures") or ["Model"])[0])


def is_encoder(architecture: str) -> bool:
    """Return whether a model embeds or classifies whole inputs."""
    is_headless = architecture.endswith("Model") and "LMHead" not in architecture
    return is_headless or architecture.endswith("ForSequenceClassification")


class HubModel:
    """A text model. A row is a string, or an object with ``text`` and ``text_pair``."""

    def __init__(self, content: bytes) -> None:
        """Load the archive.

        Raises:
            FlowError: It is damaged.
        """
        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
            try:
                with zipfile.ZipFile(io.BytesIO(content)) as archive:
                    archive.extractall(folder, set(archive.namelist()) & set(_MEMBERS))
                config = json.loads(Path(folder, "config.json").read_bytes())
            except (zipfile.BadZipFile, OSError, ValueError) as error:
                raise FlowError(f"Could not read the model's files: {brief(error)}.") from None
            is_classifier = architecture_of(config).endswith("ForSequenceClassification")
            self._encoder = Encoder(folder)
        size = self._encoder("a").shape[-1]
        self._problem_type = config.get("problem_type")
        labels = config.get("id2label", {})
        self._labels = [labels.get(str(at), str(at)) for at in range(size)] if is_classifier else []
        outputs: tuple[Tensor, ...] = (Tensor("embedding", "FP32", (-1, size)),)
        if is_classifier and size == 1:
            outputs = (Tensor("score", "FP32", (-1,)),)
        elif is_classifier:
            outputs = Tensor("label", "BYTES", (-1,)), Tensor("probabilities", "FP32", (-1, size))
        self.classes = tuple(self._labels) if size > 1 else ()
        self.signature = Signature((Tensor("text", "BYTES", (-1,)),), outputs)

    def __call__(self, rows: Rows) -> Outputs:
        """Return unit vectors (the mean of the tokens), scores, or labels."""
        results = [self._encoder(*_texts(row)) for row in rows]
        if not self._labels:
            means = (each.mean(0) if each.ndim == 2 else each for each in results)
            return {"embedding": [(mean / np.linalg.norm(mean)).tolist() for mean in means]}
        logits = np.array(results)
        scores = self._scores(logits)
        if len(self._labels) == 1:
            return {"score": scores[:, 0].tolist()}
        return {
            "label": [self._labels[at] for at in logits.argmax(1)],
            "probabilities": scores.tolist(),
        }

    def _scores(self, logits: Any) -> Any:
        """Apply the function that the text classification pipeline of transformers chooses."""
        if self._problem_type == "regression":
            return logits
        if self._problem_type == "multi_label_classification" or len(self._labels) == 1:
            return 0.5 + 0.5 * np.tanh(logits / 2)  # the sigmoid, in a form that cannot overflow
        odds = np.exp(logits - logits.max(1, keepdims=True))
        return odds / odds.sum(1, keepdims=True)


def _texts(row: Any) -> list[str]:
    if isinstance(row, dict) and "text" in row and "text_pair" in row:
        return [text_of(row["text"]), text_of(row["text_pair"])]
    return [text_of(row)]
