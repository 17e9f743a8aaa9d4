"""On a Python for which onnxruntime has no wheel, nothing advises installing an extra again."""

import subprocess
import sys

import pytest

from vgd_kernel import Flow
from vgd_kernel.features.documents.vectors.encoders import Encoder
from vgd_kernel.features.serving.loading import needing
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.starters import starters
from vgd_kernel.toolkit.python import libraries

ADVICE = r"onnxruntime has no wheel for Python 3\.15.* Python 3\.14\."


@pytest.fixture(autouse=True)
def as_on_python_315(monkeypatch):
    monkeypatch.setattr(libraries, "_WITHOUT_WHEEL", ("onnxruntime",))
    monkeypatch.setitem(sys.modules, "onnxruntime", None)


def test_a_node_that_needs_it_says_which_python_to_use():
    flow = Flow()
    flow.inject().rerank().debug()
    with pytest.raises(VgdError, match=ADVICE) as raised:
        flow.call("text")
    assert "pip install" not in str(raised.value)


@pytest.mark.integration
def test_embeddings_from_a_service_do_not_need_it():
    program = """
import sys
from vgd_kernel.toolkit.python import libraries
libraries._WITHOUT_WHEEL = ("onnxruntime",)
sys.modules["onnxruntime"] = None

from vgd_kernel.model.registry import installed
for name in ("embed", "retrieve", "vector store"):
    libraries.need_libraries(installed().get(name).spec, name)
"""
    subprocess.run([sys.executable, "-c", program], check=True)


def test_a_model_for_predictions_says_so():
    with pytest.raises(VgdError, match=ADVICE), needing("serving"):
        import onnxruntime  # noqa: F401


def test_an_encoder_does_not_call_its_files_corrupted(tmp_path):
    (tmp_path / "tokenizer.json").touch()
    (tmp_path / "model.onnx").touch()
    with pytest.raises(VgdError, match=f"^{ADVICE}$"):
        Encoder(str(tmp_path))


def test_a_starter_says_so_instead_of_an_install_command():
    (card,) = (each.card() for each in starters().values() if "onnxruntime" in each.modules)
    assert card["install"] == ""
    assert "no wheel" in card["needs"]


def test_there_is_no_advice_if_the_user_has_installed_it(monkeypatch):
    monkeypatch.setitem(sys.modules, "onnxruntime", sys)
    assert libraries.no_wheel_advice("onnxruntime") == ""
