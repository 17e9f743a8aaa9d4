"""A notebook without Jupyter: `kernel` runs cells as functions, and starts again."""

import pytest
from drawing import Kernel


@pytest.fixture
def kernel(tmp_path, tmp_path_factory, monkeypatch):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path_factory.mktemp("state")))
    made = Kernel(monkeypatch, tmp_path)
    yield made
    made.restart()
