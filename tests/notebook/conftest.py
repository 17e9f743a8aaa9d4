"""A notebook without Jupyter: `kernel` runs cells as functions, and starts again."""

import pytest
from drawing import Kernel
from patience import patient_limits  # noqa: F401 - a fixture


@pytest.fixture
def kernel(tmp_path, tmp_path_factory, monkeypatch):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path_factory.mktemp("state")))
    made = Kernel(monkeypatch, tmp_path)
    yield made
    made.restart()
