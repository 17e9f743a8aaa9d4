"""A notebook without Jupyter: `kernel` runs cells as functions, and starts again."""

from functools import cache

import pytest
from drawing import Kernel

from vgd_kernel.equipment import runtime_services


@pytest.fixture
def kernel(tmp_path, tmp_path_factory, monkeypatch):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path_factory.mktemp("state")))
    made = Kernel(monkeypatch, tmp_path)
    yield made
    made.restart()


@pytest.fixture
def own_port(monkeypatch):
    """Serve HTTP on a free port; the cached services of this process may have the default one."""
    monkeypatch.setenv("VGD_HTTP_PORT", "0")
    monkeypatch.setattr("vgd_kernel.app.runtime_services", cache(runtime_services.__wrapped__))
