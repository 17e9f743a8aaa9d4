"""The transformers extra, which is not in the lock file, at its lowest versions."""

import sysconfig
import tomllib
import venv

import pytest
from environments import ROOT, call

pytestmark = [
    pytest.mark.timeout(3000),
    pytest.mark.long("features/serving/test_huggingface_files.py"),
    pytest.mark.needs("espeak-ng"),
]


def test_real_text_image_and_speech_models_are_served(tmp_path):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    _, *requirements = project["optional-dependencies"]["transformers"]
    # An environment on top of ours, so that no other test finds PyTorch.
    venv.create(tmp_path / "env", symlinks=True, with_pip=True)
    (packages,) = tmp_path.glob("env/lib/*/site-packages")
    ours = sysconfig.get_path("purelib")
    (packages / "ours.pth").write_text(f"import site; site.addsitedir({ours!r})")
    python = tmp_path / "env/bin/python"
    pins = [each.replace(">=", "==") for each in requirements]
    call(python, "-m", "pip", "install", "-q", *pins, cwd=tmp_path)
    options = ("-q", "-o", "filterwarnings=ignore", f"--basetemp={tmp_path}/tests")
    # tests/notebook/kernels.py would hide a dependency of transformers
    options += ("-o", "pythonpath=tests/tools tests/bench")
    call(python, "-m", "pytest", *options, "tests/features/serving/real_pipelines.py", cwd=ROOT)
