"""Selects the engines of other platforms. As a plugin (``-p fallbacks``), for a whole test run."""

import pytest


def use_posted_v8(monkeypatch):
    monkeypatch.setattr("vgd_kernel.services.javascript.mini_racer.native", lambda: None)


def pytest_configure():
    use_posted_v8(pytest.MonkeyPatch())
