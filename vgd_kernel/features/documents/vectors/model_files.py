"""Locates the files of a local model in a folder, or downloads them from Hugging Face."""

from __future__ import annotations

import platform
import re
from pathlib import Path
from typing import NamedTuple

from vgd_kernel.model.errors import FlowError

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
    """Return the files of a model; one that was downloaded before needs no network.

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
