"""A server defers its platform only while the platform would have nothing to do."""

from contextlib import asynccontextmanager
from types import SimpleNamespace

import pytest
from vgd_server.forwarding import ElsewhereError
from vgd_server.platform_manager import PlatformManager
from waiting import until

from vgd_kernel.settings import Settings


@asynccontextmanager
async def begun(root, url="http://first/", **tables):
    server = SimpleNamespace(
        root_dir=root,
        connection_url=url,
        identity_provider=SimpleNamespace(token=""),
        web_app=SimpleNamespace(settings={"last_activity_times": {}}),
    )
    settings = Settings(store={"state_dir": root / "state"}, **tables)
    manager = PlatformManager(server, {}, lambda: settings)
    await manager.begin(may_defer=True)
    try:
        yield manager
    finally:
        await manager.stop()


@pytest.mark.exhaustive
async def test_a_platform_that_was_only_looked_at_is_deferred_again(tmp_path):
    for _ in range(2):
        async with begun(tmp_path) as manager:
            assert manager.is_deferred
            assert await manager.get() is await manager.get()
            assert not manager.is_deferred


@pytest.mark.exhaustive
async def test_a_setting_starts_the_platform(tmp_path):
    async with begun(tmp_path, telemetry={"metrics_interval_s": 1}) as manager:
        assert not manager.is_deferred


async def test_a_deferred_server_holds_the_state_until_another_takes_over(tmp_path, monkeypatch):
    monkeypatch.setattr("vgd_server.platform_manager.TRY_AGAIN_S", 0.01)
    async with begun(tmp_path) as first, begun(tmp_path, "http://second/") as second:
        with pytest.raises(ElsewhereError) as raised:
            await second.get()
        assert raised.value.place.url == "http://first/"
        await first.stop()
        await until(lambda: second.is_deferred)


async def test_a_stored_job_resumes_without_a_request(tmp_path, call, keeper, jp_root_dir):
    (jp_root_dir / "report.flow.json").write_text("[]")
    job = {"target": "report.flow.json", "trigger": {"kind": "cron", "cron": "0 6 * * *"}}
    await call("POST", "/jobs", body=job, expect=201)
    await keeper.stop()
    keeper.platform = None
    async with begun(tmp_path) as manager:
        assert manager.has_work()


@pytest.mark.integration
async def test_a_stored_deployment_resumes_without_a_request(tmp_path, call, keeper, echo):
    await call("PUT", "/deployments/{name}", name="plant", body={"flow": echo}, expect=201)
    await keeper.stop()
    keeper.platform = None
    async with begun(tmp_path) as manager:
        assert manager.has_work()
