"""Chooses the runtime of a Hugging Face model, and stores its files as one archive.

A version holds the files themselves, so that it is unaffected by changes on the hub, and a worker
needs no network access for it. Text models that the `vectors` encoders can run always use them, so
that a result does not depend on whether transformers is installed.
"""

import io
import json
import zipfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from vgd_kernel.features.documents.vectors.encoders import WEIGHTS
from vgd_kernel.features.serving import pipeline_model
from vgd_kernel.features.serving.errors import brief
from vgd_kernel.features.serving.huggingface_model import architecture_of, is_encoder
from vgd_kernel.model.errors import FlowError


@dataclass(frozen=True, slots=True)
class _Repository:
    """A model's folder, or its repository on the hub."""

    location: str
    names: frozenset[str]
    is_remote: bool = False
    task: str = ""

    def read(self, name: str) -> bytes:
        if not self.is_remote:
            return Path(self.location, name).read_bytes()
        from huggingface_hub import hf_hub_download

        with _downloading(self.location):
            return Path(hf_hub_download(self.location, name)).read_bytes()

    def config(self) -> dict[str, Any]:
        if "config.json" not in self.names:
            raise FlowError(f"{self.location} has no config.json, so it is no transformers model.")
        try:
            return dict(json.loads(self.read("config.json")))
        except (TypeError, ValueError) as error:
            raise FlowError(f"Invalid config.json in {self.location}: {brief(error)}.") from None


def archive_of(model: str, task: str = "", options: Mapping[str, Any] | None = None) -> bytes:
    """Return a reproducible archive of a model's files, given its name or folder.

    Raises:
        VgdError: The model is unavailable or cannot run here. Its weights are not downloaded then.
    """
    needs_pipeline = bool(task or options)
    repository = _find(model, needs_pipeline=needs_pipeline)
    if not needs_pipeline and (weights := _encoder_weights(repository)):
        files = {name: repository.read(name) for name in ("config.json", "tokenizer.json")}
        return _archive(files | {f"model{Path(weights).suffix}": repository.read(weights)})
    config = repository.config()
    names = sorted(filter(pipeline_model.is_model_file, repository.names))
    if not any(name.endswith(".safetensors") for name in names):
        raise FlowError(
            f"{model} has no model.safetensors. Weights in a pickle, such as pytorch_model.bin, "
            "can run code and are never loaded. If you trust the model, load it with "
            "transformers, call save_pretrained(FOLDER) and add that folder."
        )
    manifest = pipeline_model.manifest(config, task or repository.task, options or {})
    files = {name: repository.read(name) for name in names}
    return _archive(files | {pipeline_model.MANIFEST: manifest})


def _find(model: str, *, needs_pipeline: bool) -> _Repository:
    if (folder := Path(model).expanduser()).is_dir():
        return _in_folder(folder)
    from huggingface_hub import model_info, try_to_load_from_cache

    config = try_to_load_from_cache(model, "config.json")
    if isinstance(config, str) and not needs_pipeline:
        cached = _in_folder(Path(config).parent)
        if _encoder_weights(cached):  # it is complete, and needs no network
            return cached
    with _downloading(model):
        info = model_info(model)
    names = frozenset(file.rfilename for file in info.siblings or ())
    return _Repository(model, names, is_remote=True, task=info.pipeline_tag or "")


def _in_folder(folder: Path) -> _Repository:
    names = (*WEIGHTS, *(file.name for file in folder.iterdir()))
    return _Repository(str(folder), frozenset(name for name in names if (folder / name).is_file()))


def _encoder_weights(repository: _Repository) -> str:
    """Return the weights with which the `vectors` encoders can run a model; empty if they can't."""
    weights = next((name for name in WEIGHTS if name in repository.names), "")
    if not weights or "tokenizer.json" not in repository.names:
        return ""
    config = repository.config()
    is_bert = (config.get("model_type"), config.get("hidden_act")) == ("bert", "gelu")
    is_runnable = weights.endswith(".onnx") or is_bert
    return weights if is_runnable and is_encoder(architecture_of(config)) else ""


@contextmanager
def _downloading(model: str) -> Iterator[None]:
    try:
        yield
    except Exception as error:  # noqa: BLE001 - the hub's client raises those of its HTTP library too
        raise FlowError(
            f"Could not download the model {model} from Hugging Face ({brief(error)}). Check the "
            "name. If you are offline, copy its files to this machine and add their folder."
        ) from None


def _archive(files: Mapping[str, bytes]) -> bytes:
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for name, content in files.items():
            archive.writestr(zipfile.ZipInfo(name), content)
    return buffer.getvalue()
