"""Models that run in this process: sentence embeddings and cross-encoders.

Texts go through the network one at a time. Without padding that is as fast as batches on a CPU and
needs a fraction of their memory; and with int8, whose scale is taken from the whole batch, it is
the only way to make the vector of a text independent of its neighbours.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
import threading
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any
from weakref import WeakValueDictionary

import numpy as np

from vgd_kernel.engine.collector import give_back
from vgd_kernel.features.documents.model import EmbeddingChoice
from vgd_kernel.features.documents.vectors.bert import Array, Bert
from vgd_kernel.features.documents.vectors.cores import one_core
from vgd_kernel.features.documents.vectors.model_files import model_files
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.well_formed import well_formed

MOST_TOKENS = 512
"""BERT's maximum sequence length; the rest of a text is ignored."""

MOST_CHARACTERS = MOST_TOKENS * 20
THREADS = min(4, os.cpu_count() or 1)


class Encoder:
    """A tokenizer and its network; any thread may call it.

    Attributes:
        fingerprint: Of the weights: the same for a model by name and for its copy in a folder.
    """

    def __init__(self, model: str) -> None:
        """Load a model by its name or folder.

        Raises:
            FlowError: It cannot be had, or its files are damaged.
        """
        from tokenizers import Tokenizer

        files = model_files(model)
        self._is_onnx = files.weights.suffix == ".onnx"
        try:
            self._tokenizer = Tokenizer.from_file(str(files.folder / "tokenizer.json"))
            self._network = _onnx(files.weights) if self._is_onnx else Bert(files)
        except Exception as error:  # noqa: BLE001 - both libraries raise plain exceptions
            raise FlowError(
                f"Could not load the model in {files.folder} ({str(error)[:200]}). If its files "
                "are corrupted, delete them and download them again."
            ) from None
        self._tokenizer.no_padding()
        self._tokenizer.enable_truncation(MOST_TOKENS)
        with files.weights.open("rb") as file:
            self.fingerprint = hashlib.file_digest(file, "sha256").hexdigest()
        give_back()  # loading leaves a second copy of the weights behind

    def __call__(self, *texts: str) -> Array:
        """Return the network's output for a text, or for a pair."""
        tokens = self._tokenizer.encode(*(well_formed(text[:MOST_CHARACTERS]) for text in texts))
        return self._network(np.array(tokens.ids, np.int64), np.array(tokens.type_ids, np.int64))

    def map(self, work: Callable[[str], Any], texts: Sequence[str]) -> list[Any]:
        """Process texts in parallel, each on one core."""
        with contextlib.nullcontext() if self._is_onnx else one_core():
            if len(texts) < 2:
                return [work(text) for text in texts]
            with ThreadPoolExecutor(THREADS, thread_name_prefix="vgd-encoder") as threads:
                results = list(threads.map(work, texts))
        give_back()
        return results


def _onnx(weights: Path) -> Callable[[Array, Array], Array]:
    import onnxruntime

    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    options.enable_cpu_mem_arena = False  # an arena never gives back what the longest text took
    session = onnxruntime.InferenceSession(weights, options, providers=["CPUExecutionProvider"])
    names = [each.name for each in session.get_inputs()]

    def run(ids: Array, types: Array) -> Array:
        inputs = {"input_ids": ids, "attention_mask": np.ones_like(ids), "token_type_ids": types}
        output: Array = session.run(None, {name: inputs[name][None] for name in names})[0][0]
        return output

    return run


_loaded: WeakValueDictionary[str, Encoder] = WeakValueDictionary()
_loading = threading.Lock()


def _encoder(model: str) -> Encoder:
    """Return a model, which is loaded once and stays in memory while it is referenced."""
    with _loading:
        encoder = _loaded[model] = _loaded.get(model) or Encoder(model)
        return encoder


class LocalEmbedder:
    """Implements `vgd_kernel.features.documents.model.Embedder`."""

    def __init__(self, choice: EmbeddingChoice) -> None:
        """Load the model; see `Encoder`."""
        self._choice = choice
        self._encoder = _encoder(choice.model)
        recipe = f"{self._encoder.fingerprint} {choice.pooling} {choice.passage_prefix}"
        self.model = f"{choice.model}@{hashlib.sha256(recipe.encode()).hexdigest()[:12]}"

    def passages(self, texts: Sequence[str]) -> list[Any]:
        """Return a unit vector for each text."""
        return self._encoder.map(self._embed, [self._choice.passage_prefix + t for t in texts])

    def question(self, text: str) -> Any:
        """Return the unit vector of a question."""
        return self._encoder.map(self._embed, [self._choice.question_prefix + text])[0]

    def _embed(self, text: str) -> Array:
        vector = self._encoder(text)
        if vector.size == 1:
            raise FlowError(
                f"{self._choice.model} returns a score instead of a vector. Choose an embedding "
                "model, or use this one in a rerank node."
            )
        if vector.ndim == 2:
            vector = vector.mean(0) if self._choice.pooling == "mean" else vector[0]
        return np.asarray(vector / np.linalg.norm(vector), np.float32)


class CrossEncoder:
    """Implements `vgd_kernel.features.documents.model.Reranker`."""

    def __init__(self, model: str) -> None:
        """Load the model; see `Encoder`."""
        self._model = model
        self._encoder = _encoder(model)

    def scores(self, question: str, texts: Sequence[str]) -> list[float]:
        """Return how well each text answers the question, from 0 to 1."""
        logits = self._encoder.map(lambda text: self._encoder(question, text), texts)
        if any(each.size != 1 for each in logits):
            raise FlowError(
                f"{self._model} does not return a single score for a text pair. Use a "
                "cross-encoder such as cross-encoder/ms-marco-MiniLM-L6-v2."
            )
        return [float(0.5 + 0.5 * np.tanh(each.item() / 2)) for each in logits]
