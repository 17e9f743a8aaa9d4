"""A server that is at work is not idle, though no kernel runs and nobody asks anything."""

from datetime import UTC, datetime
from types import SimpleNamespace

import pytest
from vgd_server.platform_manager import PlatformManager

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.settings import Settings


def test_a_hub_hears_of_the_work_by_the_last_activity(monkeypatch):
    times = {}
    web_app = SimpleNamespace(settings={"last_activity_times": times})
    manager = PlatformManager(SimpleNamespace(web_app=web_app), {}, Settings)
    manager.note_activity()
    assert times == {}
    monkeypatch.setattr(manager, "has_work", lambda: True)
    manager.note_activity()
    assert (datetime.now(UTC) - times["vgd"]).total_seconds() < 60


async def test_deployments_and_jobs_that_wait_keep_the_server_from_being_ended(
    call, echo, jp_serverapp, jp_root_dir
):
    is_active = jp_serverapp.extension_manager.any_activity
    assert not is_active()

    await call("PUT", "/deployments/{name}", name="plant", body={"flow": echo}, expect=201)
    assert is_active()
    await call("DELETE", "/deployments/{name}", name="plant", expect=204)
    assert not is_active()

    (jp_root_dir / "report.flow.json").write_text("[]")
    job = {"target": "report.flow.json", "trigger": {"kind": "cron", "cron": "0 6 * * *"}}
    made = await call("POST", "/jobs", body=job, expect=201)
    assert is_active()
    await call("PATCH", "/jobs/{id}", id=made["id"], body={"paused": True})
    assert not is_active()
    job["trigger"] = {"kind": "file", "path": "data/*.csv"}
    await call("POST", "/jobs", body=job, expect=201)
    assert is_active()


async def test_a_request_does_not_start_a_stopped_platform_again():
    manager = PlatformManager(SimpleNamespace(), {}, Settings)
    await manager.stop()
    with pytest.raises(PlatformError, match="is stopping"):
        await manager.get()
