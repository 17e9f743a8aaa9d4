"""Limits of the product are for what hangs; in tests, a busy machine must not reach them.

A test of a limit sets it itself. A ``conftest.py`` imports the fixture for its folder.
"""

from __future__ import annotations

import pytest

from vgd_kernel.engine import closing
from vgd_kernel.nodes.network import _mqtt_broker
from vgd_kernel.notebook.base_run import BaseRun
from vgd_kernel.notebook.live_run import LiveRun
from vgd_kernel.notebook.messages import Messages
from vgd_kernel.services.network import mqtt_client

END_S = 20.0
"""For what stops or closes in good order."""

ANSWER_S = 120.0
"""For a message; the first of its kind may wait for a library's import."""


@pytest.fixture(autouse=True)
def patient_limits(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(closing, "STOP_LIMIT_S", END_S)
    monkeypatch.setattr(_mqtt_broker, "CLOSE_MESSAGE_LIMIT_S", END_S)
    monkeypatch.setattr(mqtt_client, "CLOSE_LIMIT_S", END_S)
    for method in (LiveRun.call, LiveRun.acall, LiveRun.map, LiveRun.amap, BaseRun.questions):
        monkeypatch.setitem(method.__kwdefaults__, "timeout_s", ANSWER_S)
    for method in (LiveRun.wait, Messages.follow):
        monkeypatch.setattr(method, "__defaults__", (ANSWER_S,))
