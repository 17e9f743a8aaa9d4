"""Hugging Face models that are refused before their weights are read; see also real_pipelines."""

import json
import sys
from pathlib import Path

import pytest

from vgd_kernel.model.errors import FlowError, PlatformError


@pytest.fixture
def folder(models, monkeypatch):
    monkeypatch.setitem(sys.modules, "transformers", None)
    (folder := Path("vit")).mkdir()
    (folder / "config.json").write_text(json.dumps({"architectures": ["ViTModel"]}))
    return folder


def test_a_pipeline_model_names_its_extra(models, folder):
    (folder / "model.safetensors").touch()
    with pytest.raises(PlatformError, match=r"visualgriddev\[transformers\]"):
        models.add(folder, "m")


@pytest.mark.integration
def test_without_the_extra_no_weights_are_downloaded(models, folder, tmp_path, monkeypatch):
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_CACHE", str(tmp_path / "hub"))
    with pytest.raises(PlatformError, match=r"visualgriddev\[transformers\]"):
        models.add("openai/whisper-tiny", "m")
    assert [file.name for file in tmp_path.glob("hub/*/snapshots/*/*")] == ["config.json"]


def test_pickled_weights_are_refused(models, folder):
    (folder / "pytorch_model.bin").touch()
    with pytest.raises(FlowError, match=r"has no model\.safetensors"):
        models.add(folder, "m")


@pytest.mark.parametrize("model", ["sum.onnx", len])
def test_other_models_take_no_task(models, model):
    with pytest.raises(FlowError, match="only to a Hugging Face model"):
        models.add(model, "m", task="fill-mask")
