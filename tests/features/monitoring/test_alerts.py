"""Who is told what and when; snapshots are made by hand, five seconds apart."""

import pytest
import pytest_asyncio
from aiohttp import web
from aiohttp.test_utils import TestServer
from waiting import until

from vgd_kernel.features.jobs.delivery import NotificationSender
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.monitoring.alerts import Alerts, AlertTable
from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.store import Store
from vgd_kernel.services.telemetry.config import TelemetrySettings
from vgd_kernel.services.telemetry.snapshot import Sample, Snapshot

pytestmark = pytest.mark.asyncio


class Plant:
    """Alerts whose letters go to a flow."""

    def __init__(self, folder):
        self.folder, self.store = folder, Store(folder)
        self.time_s, self.letters, self.is_away, self.alerts = 1e9, [], False, None

    async def start(self, **settings):
        if self.alerts is not None:
            await self.alerts.close()
        settings = TelemetrySettings(**{"alert_to": "flow:pager/in", **settings})
        courier = NotificationSender(ScheduleSettings(), self.send, waits_s=(0, 3600))
        self.alerts = Alerts(
            self.store[AlertTable], settings, self.folder, courier, clock=lambda: self.time_s
        )
        await self.alerts.start()

    async def send(self, name, node, msg):
        if self.is_away:
            raise PeerError("the pager is stopped")
        self.letters.append(msg["payload"])

    async def run(self, seconds, down=(), more=()):
        """Let time pass; return the subjects of the letters that came meanwhile."""
        values = (("vgd_flow_up", 0), ("vgd_flow_wanted", 1))
        samples = [Sample(name, {"flow": flow}, value) for flow in down for name, value in values]
        before = len(self.letters)
        for _ in range(seconds // 5):
            self.time_s += 5
            await self.alerts.observe(Snapshot(self.time_s, [*samples, *more], 5))
        return [letter["subject"] for letter in self.letters[before:]]

    def states(self):
        return [(alert["name"], alert["state"]) for alert in self.alerts.overview()["alerts"]]


@pytest_asyncio.fixture
async def plant(tmp_path):
    plant = Plant(tmp_path)
    await plant.start()
    yield plant
    await plant.alerts.close()
    plant.store.close()


DOWN = "a should be running but is down"


@pytest.mark.exhaustive
async def test_a_storm_of_500_flows_is_one_message_and_so_is_its_end(plant):
    flows = [f"flow-{number}" for number in range(500)]
    for count in (100, 250, 400):
        await plant.run(5, flows[:count])
    assert await plant.run(100, flows) == ["Firing: VgdFlowDown (500)"]
    text = plant.letters[0]["text"]
    assert ("and 490 more" in text, text.count("What to do: `vgd ps`")) == (True, 1)
    assert await plant.run(320) == ["Resolved: VgdFlowDown (500)"]


@pytest.mark.exhaustive
async def test_what_ends_before_it_is_told_is_never_told_and_flapping_is_no_flood(plant):
    assert await plant.run(70, "a") + await plant.run(60) == []
    assert len(plant.alerts.overview()["resolved"]) == 1
    await plant.start(alert_wait_s=30)
    for _ in range(5):
        await plant.run(110, "a")
        await plant.run(40)
    assert 1 <= len(plant.letters) <= 3


@pytest.mark.exhaustive
async def test_an_alert_that_ends_while_its_rule_must_wait_is_still_reported(plant):
    assert await plant.run(100, "a") == [f"Firing: {DOWN}"]
    assert await plant.run(150, "ab") == []
    assert await plant.run(200, "a") == ["Resolved: b should be running but is down"]


async def test_reminders_end_when_somebody_acknowledges_and_the_recovery_is_told(plant):
    await plant.start(alert_wait_s=0, alert_repeat_s=100)
    assert await plant.run(180, "a") == [f"Firing: {DOWN}"] * 2
    await plant.alerts.acknowledge(plant.alerts.overview()["alerts"][0]["id"], by="ada")
    assert await plant.run(200, "a") == []
    assert await plant.run(10) == [f"Resolved: {DOWN}"]


async def test_a_silence_covers_its_alerts_outlives_a_restart_and_expires(plant):
    await plant.alerts.silence({"flow": "b"}, 150, by="ada")
    await plant.start(alert_wait_s=0)
    assert await plant.run(140, "ab") == [f"Firing: {DOWN}"]
    assert await plant.run(20, "ab") == ["Firing: b should be running but is down"]


async def test_a_restart_neither_repeats_nor_loses_a_letter(plant):
    await plant.start(alert_wait_s=0)
    plant.is_away = True
    await plant.run(80, "a")
    assert plant.alerts.overview()["problems"] == ["the pager is stopped"]
    plant.is_away = False
    await plant.start(alert_wait_s=0)
    await plant.run(20)  # the workers are not back yet
    await plant.run(150, "a")
    await plant.run(10)
    assert [letter["status"] for letter in plant.letters] == ["firing", "resolved"]


@pytest.mark.exhaustive
@pytest.mark.parametrize("jump_s", [-86_400, 86_400])
async def test_a_clock_that_jumps_neither_fires_nor_resolves(plant, jump_s):
    await plant.run(30, "a")
    plant.time_s += jump_s
    await plant.run(5, "a")
    assert plant.states() == [("VgdFlowDown", "pending")]
    await plant.run(30, "a")
    plant.time_s -= jump_s
    await plant.run(5, "a")
    assert plant.states() == [("VgdFlowDown", "firing")]


@pytest.mark.exhaustive
async def test_metrics_that_vanish_are_an_alert_of_their_own(plant):
    await plant.run(70, more=[Sample("vgd_flow_up", {"flow": "a"}, 1)])
    assert plant.states() == [("VgdFlowUnmeasured", "firing")]


@pytest.mark.exhaustive
async def test_own_rules_record_keep_firing_and_tell_when_they_break(plant):
    rules = plant.folder / "own.yaml"
    rules.write_text(
        "groups: [{name: g, rules: [{record: 'tank:level', expr: sum(level)},"
        " {alert: Full, expr: 'tank:level > 9', keep_firing_for: 20s}]}]"
    )
    await plant.start(alert_rules="own.yaml", builtin_alerts=False)
    await plant.run(5, more=[Sample("level", {"tank": tank}, 5) for tank in "ab"])
    await plant.run(15)
    assert plant.states() == [("Full", "firing")]
    rules.unlink()
    await plant.run(10)
    assert plant.states() == [("VgdAlertRulesBroken", "firing")]
    assert "own.yaml: No such file" in plant.alerts.overview()["alerts"][0]["description"]


async def test_a_note_reaches_a_webhook_and_a_chat_whose_addresses_stay_secret(plant):
    bodies = {}

    async def hook(request):
        bodies[request.path] = await request.json()
        return web.Response(status=500 if request.path == "/SECRET" else 200)

    app = web.Application()
    app.router.add_post("/{path}", hook)
    async with TestServer(app) as server:
        url = server.make_url
        receivers = f"{url('/hook')}, slack:{url('/chat')}, {url('/SECRET')}"
        await plant.start(alert_to=receivers, alert_wait_s=0)
        plant.alerts.note("DiskSoon", "<!channel> is full in 3 h.", flow="a")
        await plant.run(5)
        await until(lambda: len(bodies) == 3 and plant.alerts.overview()["problems"])
        await plant.alerts.close()
    assert bodies["/hook"]["alerts"][0]["labels"]["flow"] == "a"
    assert list(bodies["/chat"]) == ["text"]
    assert bodies["/chat"]["text"].startswith("Firing: &lt;!channel&gt; is full")
    assert "SECRET" not in str([plant.alerts.overview(), plant.store[AlertTable].read()])
    plant.alerts.resolve("DiskSoon", flow="a")
    assert plant.states() == []


@pytest.mark.exhaustive
async def test_the_error_rate_is_that_of_the_present_revision(plant):
    for revision, rounds in (("1", 60), ("2", 6)):
        for count in range(rounds):
            labels = {"flow": "a", "copy": "a", "revision": revision}
            names = ("vgd_flow_errors_total", "vgd_flow_inputs_total")
            await plant.run(5, more=[Sample(name, labels, 10 * count) for name in names])
    (alert,) = plant.alerts.overview()["alerts"]
    assert "an error rate of 100%" in alert["summary"]
