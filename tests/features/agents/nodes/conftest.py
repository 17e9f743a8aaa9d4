"""Flows of these tests have their own state folder and HTTP port."""

from __future__ import annotations

import pytest
from ports import free_port

from vgd_kernel.equipment import runtime_services


@pytest.fixture(autouse=True)
def flows_port(tmp_path, monkeypatch):
    port = free_port()
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setenv("VGD_HTTP_PORT", str(port))
    runtime_services.cache_clear()
    yield port
    runtime_services.cache_clear()
