"""A further process that hangs."""

import asyncio
import sys
from types import SimpleNamespace

import pytest

from vgd_kernel.features.nodered.processes import child
from vgd_kernel.features.nodered.processes.child import Child


@pytest.mark.starts("sh")
@pytest.mark.skipif(sys.platform == "win32", reason="Windows runs all tabs in one process")
@pytest.mark.asyncio
async def test_a_process_that_answers_no_heartbeat_is_killed_and_started_again(monkeypatch):
    async def obeyed(self, *call):
        return None

    monkeypatch.setattr(Child, "_send_command", obeyed)
    monkeypatch.setattr(child, "BEAT_S", 0.001)
    events = asyncio.Queue()
    parent = SimpleNamespace(wants_debug=False, opening=lambda _: (), observe=events.put_nowait)
    mute = Child(1, ["sh", "-c", "exec sleep 600"], parent, SimpleNamespace())
    try:
        record = await asyncio.wait_for(events.get(), 60)
    finally:
        await mute.stop()
    assert record.text.startswith("Process 1 did not respond for 0.03 s and was killed; its flows")
