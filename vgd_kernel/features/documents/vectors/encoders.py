"""Downloads and runs local sentence embedding and cross-encoder (reranking) models.

Texts go through the network one at a time. Without padding that is as fast as batches on a CPU and
needs a fraction of their memory; and with int8, whose scale is taken from the whole batch, it is
the only way to make the vector of a text independent of its neighbours.
"""

import contextlib
import hashlib
import json
import os
import platform
import re
import threading
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple
from weakref import WeakValueDictionary

import numpy as np
from numpy.typing import NDArray

from vgd_kernel.engine.lifecycle.gc_control import trim_memory
from vgd_kernel.features.documents.model import EmbeddingChoice
from vgd_kernel.features.documents.vectors.thread_limits import one_core
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.host import disable_onnx_reports
from vgd_kernel.toolkit.python.libraries import no_wheel_advice
from vgd_kernel.toolkit.values.well_formed import well_formed

MAX_TOKENS = 512
"""BERT's maximum sequence length; the rest of a text is ignored."""

MAX_CHARACTERS = MAX_TOKENS * 20
THREADS = min(4, os.cpu_count() or 1)


# BERT's forward pass in NumPy, for small models that are published without an ONNX file.
#
# The alternative is PyTorch, which is larger than all the rest of an edge worker. This takes about
# three times as long as ONNX with int8. See Devlin et al., 2019; the names are those of
# transformers.

Array = NDArray[Any]


_QUANTISED = "qint8_arm64" if platform.machine().lower() in ("arm64", "aarch64") else "quint8_avx2"
WEIGHTS = (
    "onnx/model_quantized.onnx",
    f"onnx/model_{_QUANTISED}.onnx",
    "model_quantized.onnx",
    "onnx/model.onnx",
    "model.onnx",
    "model.safetensors",
)
"""Candidate paths of the weights, fastest first."""


class ModelFiles(NamedTuple):
    """The folder of a model, with ``tokenizer.json``, and its weights."""

    folder: Path
    weights: Path


def model_files(model: str) -> ModelFiles:
    """Return a model's files, from a folder or Hugging Face; a cached one needs no network.

    Raises:
        FlowError: There is no such model, or it cannot be downloaded.
    """
    folder = Path(model).expanduser()
    if not folder.is_dir():
        if not re.fullmatch(r"\w[\w.-]*/\w[\w.-]*", model):
            raise FlowError(
                f'Invalid model "{model}"; expected a folder or a Hugging Face name such as '
                "Xenova/all-MiniLM-L6-v2."
            )
        return _cached(model) or _download(model)
    if files := _files_in(folder):
        return files
    raise FlowError(
        f"{folder} does not contain a model; expected tokenizer.json and one of "
        f"{', '.join(WEIGHTS)}."
    )


def _files_in(folder: Path) -> ModelFiles | None:
    weights = next((folder / name for name in WEIGHTS if (folder / name).is_file()), None)
    has_tokenizer = (folder / "tokenizer.json").is_file()
    return ModelFiles(folder, weights) if weights and has_tokenizer else None


def _cached(model: str) -> ModelFiles | None:
    from huggingface_hub import try_to_load_from_cache

    tokenizer = try_to_load_from_cache(model, "tokenizer.json")
    return _files_in(Path(tokenizer).parent) if isinstance(tokenizer, str) else None


def _download(model: str) -> ModelFiles:
    from huggingface_hub import hf_hub_download, list_repo_files

    try:
        names = list_repo_files(model)
        weights = next((name for name in WEIGHTS if name in names), None)
        if weights is None or "tokenizer.json" not in names:
            raise LookupError("it has no tokenizer.json, or neither ONNX nor safetensors weights")
        for name in ("config.json", "tokenizer.json"):
            if name in names:
                folder = Path(hf_hub_download(model, name)).parent
        return ModelFiles(folder, Path(hf_hub_download(model, weights)))
    except Exception as error:  # noqa: BLE001 - the hub's client raises those of its HTTP library too
        reason = " ".join(str(error).split())[:200] or type(error).__name__
        raise FlowError(
            f"Could not download the model {model} from Hugging Face ({reason}). Check the name. "
            "If you are offline, copy its files to this machine and enter their folder."
        ) from None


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
        if self._is_onnx and (advice := no_wheel_advice("onnxruntime")):
            raise FlowError(advice)
        try:
            self._tokenizer = Tokenizer.from_file(str(files.folder / "tokenizer.json"))
            self._network = _onnx(files.weights) if self._is_onnx else Bert(files)
        except Exception as error:  # noqa: BLE001 - both libraries raise plain exceptions
            raise FlowError(
                f"Could not load the model in {files.folder} ({str(error)[:200]}). If its files "
                "are corrupted, delete them and download them again."
            ) from None
        self._tokenizer.no_padding()
        self._tokenizer.enable_truncation(MAX_TOKENS)
        with files.weights.open("rb") as file:
            self.fingerprint = hashlib.file_digest(file, "sha256").hexdigest()
        trim_memory()  # loading leaves a second copy of the weights behind

    def __call__(self, *texts: str) -> Array:
        """Return the network's output for a text, or for a pair."""
        tokens = self._tokenizer.encode(*(well_formed(text[:MAX_CHARACTERS]) for text in texts))
        return self._network(np.array(tokens.ids, np.int64), np.array(tokens.type_ids, np.int64))

    def map(self, work: Callable[[str], Any], texts: Sequence[str]) -> list[Any]:
        """Process texts in parallel, each on one core."""
        with contextlib.nullcontext() if self._is_onnx else one_core():
            if len(texts) < 2:
                return [work(text) for text in texts]
            with ThreadPoolExecutor(THREADS, thread_name_prefix="vgd-encoder") as threads:
                results = list(threads.map(work, texts))
        trim_memory()
        return results


def _onnx(weights: Path) -> Callable[[Array, Array], Array]:
    disable_onnx_reports()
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
