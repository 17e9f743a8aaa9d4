"""Which devices an upgrade takes next, and what it reports."""

from types import SimpleNamespace

import pytest

from vgd_kernel.features.deployments.rollouts.waves import Waves
from vgd_kernel.features.jobs.model import Job
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.features.upgrades.progress import DeviceProgress, Upgrade
from vgd_kernel.features.upgrades.release import Release
from vgd_kernel.features.upgrades.service import Driver
from vgd_kernel.services.cluster.card import WorkerCard


def cards(names, **fields):
    fields = {"version": "1", "capabilities": ("upgrade",)} | fields
    return {name: WorkerCard(name, "host", 1, 2, "token", **fields) for name in names}


def begin(online, offline="", **waves):
    upgrade = Upgrade(
        id="0", owner="mia", created=0, timeout_s=60, soak_s=10, waves=Waves(**waves),
        release=Release(version="2", file="", sha256=""),
        devices={name: DeviceProgress() for name in (*online, *offline)},
    )  # fmt: skip
    upgrade.step(online, 0)
    return upgrade


def finish_wave(upgrade, online, state="upgraded"):
    names = upgrade.named("installing")
    for name in names:
        upgrade.devices[name].become(state, "It crashed." * (state == "rolled-back"))
    upgrade.step(online, 1)
    return "".join(names)


def test_waves_grow_and_wait_for_a_slow_download():
    upgrade = begin(online := cards("abcde") | cards("z", embedded=True))
    for _ in range(100):
        upgrade.step(online, 60)
    assert [finish_wave(upgrade, online) for _ in range(3)] == ["a", "bc", "de"]
    assert upgrade.state == "completed"


def test_a_rollback_stops_later_waves_unless_failures_are_allowed():
    upgrade = begin(online := cards("abc"))
    finish_wave(upgrade, online, "rolled-back")
    assert (upgrade.state, upgrade.named("canceled")) == ("failed", ["b", "c"])
    assert upgrade.to_json()["reason"] == "device a failed: It crashed"

    upgrade = begin(online, max_failures=1)
    for state in ("rolled-back", "upgraded", "upgraded"):
        finish_wave(upgrade, online, state)
    assert (upgrade.state, upgrade.named("upgraded")) == ("partial", ["b", "c"])


def test_devices_that_were_not_reached_make_it_partial():
    online = cards("a") | cards("c", version="2") | cards("o", capabilities=())
    upgrade = begin(online := online | cards("p", capabilities=("no-upgrade:pod",)), offline="x")
    finish_wave(upgrade, online)
    assert upgrade.state == "partial"
    assert upgrade.to_json()["counts"] == {"upgraded": 1, "current": 1, "skipped": 2, "offline": 1}
    assert upgrade.to_json()["reason"] == (
        "offline devices were left out: x. Run the upgrade again when they are online"
    )
    assert "Version 1 cannot be upgraded remotely" in upgrade.devices["o"].reason
    assert "Upgrade its image" in upgrade.devices["p"].reason


def test_an_offline_device_is_upgraded_when_it_returns_unless_its_version_has_changed():
    upgrade = begin(online := cards("a"), offline="xyz")
    for device in upgrade.devices.values():
        device.version, device.is_awaited = "1", True
    finish_wave(upgrade, online)
    assert upgrade.to_json()["reason"].endswith("They are upgraded when they return")
    upgrade = Upgrade.model_validate_json(upgrade.model_dump_json())
    upgrade.release_devices(["z"])

    upgrade.continue_for(online := online | cards("y", version="3"))
    assert (upgrade.state, upgrade.awaited()) == ("partial", ["x"])
    upgrade.continue_for(online := online | cards("xz"))
    upgrade.step(online, 1)
    assert finish_wave(upgrade, online) == "x"
    assert (upgrade.state, upgrade.named("upgraded")) == ("partial", ["a", "x"])
    assert not upgrade.is_open


def test_the_first_device_to_return_proves_the_version_if_all_were_offline():
    for result, second in (("upgraded", "y"), ("rolled-back", "")):
        upgrade = begin({}, offline="xy")
        for device in upgrade.devices.values():
            device.version, device.is_awaited = "1", True
        upgrade.continue_for(cards("x"))
        upgrade.step(cards("x"), 1)
        upgrade.step(online := cards("xy"), 1)
        assert finish_wave(upgrade, online, result) == "x"
        assert finish_wave(upgrade, online) == second
        assert upgrade.state == ("completed" if second else "failed")


def test_a_failed_upgrade_awaits_no_device():
    upgrade = begin(online := cards("a"), offline="x")
    upgrade.devices["x"].is_awaited = True
    finish_wave(upgrade, online, "rolled-back")
    assert not upgrade.is_open


def test_a_restarted_server_waits_for_the_devices_to_reconnect():
    upgrade = Upgrade.model_validate_json(begin(online := cards("abcde")).model_dump_json())
    finish_wave(upgrade, {})
    assert upgrade.state == "running"
    upgrade.step(online, 1)
    assert upgrade.named("installing") == ["b", "c"]


def test_a_device_that_never_returns_is_lost_and_still_awaited():
    upgrade = begin(cards("ab"))
    finish_wave(upgrade, cards("b"), "verifying")
    upgrade.step(cards("b"), 1000)
    assert (upgrade.state, upgrade.named("lost"), upgrade.is_open) == ("failed", ["a"], True)


def test_a_canceled_upgrade_ends_when_the_device_on_trial_is_back():
    upgrade = begin(online := cards("ab"))
    upgrade.is_canceled = True
    finish_wave(upgrade, online, "verifying")
    assert (upgrade.state, upgrade.named("canceled")) == ("running", ["b"])
    upgrade.devices["a"].become("rolled-back")
    upgrade.step(online, 1)
    assert upgrade.state == "canceled"


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("site", "limit_s", "reason"),
    [
        ("north", 60, "waiting up to 60 s for these jobs to finish: load"),
        ("north", 0, "restarting, which interrupts load"),
        ("south", 60, "restarting"),
    ],
)
async def test_a_device_restarts_when_its_jobs_have_had_their_time(site, limit_s, reason):
    placement = {"labels": {"site": site}}
    job = Job(id="1", name="load", target="load.ipynb", created=0, placement=placement)
    online, steps = cards("a", labels={"site": "north"}), []

    async def running():
        return [(job, None)]

    async def jobs_on(card):
        return await Schedule.names_on(SimpleNamespace(running=running), card)

    async def request(_, step, **fields):
        steps.append(step)
        return {"phase": "installed"} if step == "status" else []

    async def nothing(*_):
        pass

    leading = SimpleNamespace(held=nothing, write=nothing)
    server = SimpleNamespace(controller=SimpleNamespace(leading=leading, jobs_on=jobs_on))
    upgrade, table = begin(online), SimpleNamespace(put=None)
    driver = Driver(upgrade, server, table, None, lambda: True, limit_s)
    await driver._take_turn(SimpleNamespace(card=online["a"], request=request))
    assert upgrade.devices["a"].reason == reason
    assert ("activate" in steps) == reason.startswith("restarting")
