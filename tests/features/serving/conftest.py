import pytest
from serving.graphs import network

from vgd_kernel import ModelRegistry
from vgd_kernel.features.serving.registry import Registry


@pytest.fixture
def models(tmp_path, monkeypatch):
    """The registry as people have it, in a folder of the test, with `sum`: a + 10 b by ONNX."""
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.chdir(tmp_path)
    (tmp_path / "sum.onnx").write_bytes(network([[1], [10]]))
    (tmp_path / "double.onnx").write_bytes(network([[2], [20]]))
    models = ModelRegistry()
    models.add("sum.onnx", "sum", features=["a", "b"], metrics={"r2": 0.5})
    return models


@pytest.fixture
def registry(models, tmp_path):
    return Registry(tmp_path / "state" / "models")
