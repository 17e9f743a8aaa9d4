"""Rollouts of a flow under load, on workers in this process."""

import re

import pytest
import pytest_asyncio
from deployment_site import DeploymentSite
from operations.numbered import account, handled, numbered_flow
from waiting import until

from vgd_kernel.engine.state.acknowledgements import PENDING
from vgd_kernel.engine.state.change_tracker import LOGS
from vgd_kernel.features.deployments import probe
from vgd_kernel.features.deployments.errors import DeploymentStateError
from vgd_kernel.features.deployments.rollouts import behavior
from vgd_kernel.features.deployments.rollouts import service as rollouts
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan
from vgd_kernel.features.deployments.store.replicas import CopyTable
from vgd_kernel.features.deployments.store.state import StateTable
from vgd_kernel.features.monitoring.collector import ClusterSamples
from vgd_kernel.services.telemetry.snapshot import Sample
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = [pytest.mark.integration, pytest.mark.asyncio]

HOUR_S = 3600
"""A rollout of this length ends only by evidence or by a person."""


class Site(DeploymentSite):
    """Runs a flow of numbered messages."""

    def flow(self, version, **fields):
        return numbered_flow(self.folder, version, rate=2000, **fields)

    async def deploy(self, flow, strategy="at-once", **plan):
        plan = RolloutPlan(strategy=strategy, **plan)
        return await self.service.put("plant", flow, rollout=plan, owner="ada")

    async def has_handled(self, version, count):
        ledger, ending = self.folder / "ledger", f" {version}\n".encode()
        before = ledger.stat().st_size if ledger.exists() else 0
        await until(lambda: ledger.exists() and ledger.read_bytes().count(ending, before) >= count)

    @property
    def plant(self):
        return self.service.describe("plant")

    async def ended(self):
        """Wait until the rollout is over and its result runs; return the history."""

        def is_over():
            plant = self.plant
            runs = (plant["state"], plant["running"]) == ("running", plant["revision"])
            return plant["rollout"] is None and runs

        await until(is_over)
        return self.service.rollouts.history("plant")

    async def account(self):
        await until(lambda: (now := account(self.folder)) is not None and not now.lost)
        return account(self.folder)


@pytest_asyncio.fixture
async def site(tmp_path, monkeypatch):
    monkeypatch.setattr(rollouts, "POLL_S", 0.03)
    monkeypatch.setattr(rollouts, "BASELINE_S", 0.1)
    site = Site(tmp_path)
    await site.add_worker("one", site="edge")
    await site.add_worker("two", site="hall")
    await site.start()
    await until(lambda: site.service.ensure_cluster() or len(site.service.controller.links) == 2)
    yield site
    await site.stop()
    for name in tuple(site.workers):
        await site.end_worker(name)


def verdicts(history):
    return [(each["verdict"], each["restores"]) for each in history["revisions"]]


async def test_a_worse_revision_in_place_is_rolled_back_and_counts_as_a_failed_change(site):
    await site.deploy(site.flow("old"))
    await site.has_handled("old", 300)
    await site.deploy(site.flow("bad", failing=0.3), "judged", duration_s=HOUR_S)
    history = await site.ended()
    assert verdicts(history) == [("not judged", None), ("rolled back", None), ("not judged", 1)]
    assert re.search(
        r"vs. 0 % in the old revision. The last error was in node .+ Revision 1 is running again",
        site.plant["verdict"],
    )
    figures = history["figures"]
    assert (figures["deployments"], figures["change_failure_rate"]) == (2, 0.5)
    assert figures["incidents"] == 1
    assert figures["mttr_s"] > 0
    assert figures["availability"] < 1, "it was up, but failed messages"
    await site.has_handled("old", 1)


@pytest.mark.parametrize("is_cut", [False, True])
async def test_a_good_canary_takes_over_without_losing_doubling_or_reordering(site, is_cut):
    old, new = site.flow("old"), site.flow("new")
    for flow in (old, new) if is_cut else ():
        flow[1]["vgd"] = {"placement": {"labels": {"site": "edge"}}}
        flow[2]["vgd"] = {"placement": {"labels": {"site": "hall"}}}
    await site.deploy(old)
    await site.has_handled("old", 50)
    rollout = (await site.deploy(new, "canary", duration_s=0.6, key="topic"))["rollout"]
    assert (rollout["phase"], rollout["share"], rollout["note"]) == ("starting", 0, "")
    assert verdicts(await site.ended())[1:] == [("passed", None)]
    assert not any("canary" in part["name"] for part in site.plant["partitions"])
    await site.has_handled("new", 50)
    result = await site.account()
    assert (result.doubled, result.late) == (0, 0)
    assert handled(site.folder)[-1][2] == "new"


@pytest.mark.long
async def test_a_key_changes_sides_only_after_a_slow_worker_has_handled_its_messages(site):
    old, new = (numbered_flow(site.folder, name, rate=400, keys=200) for name in ("old", "new"))
    for flow in (old, new):
        flow[1]["vgd"] = {"placement": {"labels": {"site": "edge"}}}
        flow[2]["vgd"] = {"placement": {"labels": {"site": "hall"}}}
    slow = "def handle(msg):\n    import time; time.sleep(0.005 * (msg['payload'] < 1500))"
    old[2]["code"] = old[2]["code"].replace("def handle(msg):", slow)
    await site.deploy(old)
    await site.has_handled("old", 50)
    await site.deploy(new, "canary", duration_s=0.6, key="topic")
    await site.has_handled("new", 50)
    assert (await site.account()).late == 0


async def test_a_bad_canary_is_taken_back_and_its_messages_are_handled_once(site):
    await site.deploy(site.flow("old"))
    await site.has_handled("old", 100)
    await site.deploy(site.flow("bad", failing=0.5), "canary", duration_s=HOUR_S, key="topic")
    assert verdicts(await site.ended())[1:] == [("rolled back", None), ("not judged", 1)]
    result = await site.account()
    assert (result.doubled, result.late) == (0, 0)
    assert 0 < result.by_version["bad"] < result.sent / 5


async def test_the_messages_of_a_canary_whose_worker_ends_go_back_to_the_old_revision(site):
    await site.deploy(site.flow("old"))
    await site.has_handled("old", 1)
    await site.deploy(site.flow("new"), "canary", duration_s=HOUR_S, shares=(50,), key="topic")
    await site.has_handled("new", 50)
    stable, canary = (part["worker"] for part in site.plant["partitions"])
    assert stable != canary
    await site.end_worker(canary)
    history = await site.ended()
    assert "the canary's worker was lost" in history["revisions"][1]["text"]
    assert history["figures"]["availability"] == 1
    assert (await site.account()).late == 0


async def test_a_rollout_outlives_its_server_and_a_jump_of_the_clock_and_refuses_another(site):
    """1. it runs; 2. the clock jumps a year; 3. the server starts again; 4. a person aborts."""
    await site.deploy(site.flow("old"))
    await site.has_handled("old", 1)
    await site.deploy(site.flow("new"), "canary", duration_s=HOUR_S, key="topic")
    await site.has_handled("new", 5)
    site.offset_s = 365 * 86_400
    for change in (site.deploy(site.flow("third")), site.service.scale("plant", "main", 2)):
        with pytest.raises(DeploymentStateError, match="vgd rollout abort plant"):
            await change
    canary = site.store[CopyTable].all()[1]
    await site.stop()
    await site.start()
    progress = site.plant["rollout"]["progress"]
    await until(lambda: site.plant["rollout"]["progress"] > progress)
    await site.has_handled("new", 5)
    assert (site.plant["rollout"]["phase"], site.plant["rollout"]["share"]) == ("judging", 10)
    assert site.store[CopyTable].all()[1] == canary, "it was found running, not started again"
    await site.service.end_rollout("plant", keep=False, owner="bob")
    history = await site.ended()
    assert verdicts(history)[1:] == [("aborted", None), ("not judged", 1)]
    assert history["figures"]["failed"] == 0
    assert [copy.id for copy in site.store[CopyTable].all()] == ["plant"]
    result = await site.account()
    assert (result.doubled, result.late) == (0, 0)


@pytest.mark.parametrize("survives", [True, False])
async def test_time_without_a_server_is_an_outage_unless_the_flow_ran_on(site, survives):
    await site.deploy([{"id": "t", "type": "tab"}, {"id": "d", "type": "debug", "z": "t"}])
    await site.ended()
    await site.stop()
    for name in () if survives else tuple(site.workers):
        await site.end_worker(name)
        await site.add_worker(name)
    site.offset_s += 2 * 86_400
    await site.start()
    figures = (await site.ended())["figures"]
    assert (round(figures["availability"], 2), figures["incidents"]) == (survives, not survives)


async def test_an_ab_test_keeps_the_revision_with_the_better_business_figure(site):
    fitness = {"name": "basket", "measure": "value", "expression": "worth"}
    await site.deploy(site.flow("a", worth="random.gauss(10, 1)", fitness=fitness))
    await site.has_handled("a", 1)
    await site.deploy(site.flow("b", worth="random.gauss(12, 1)", fitness=fitness), "ab")
    outcome = (await site.ended())["revisions"][1]
    assert outcome["verdict"] == "passed"
    assert [(c["name"], c["verdict"]) for c in outcome["checks"][:2]] == [
        ("errors", "passed"), ("basket", "better")
    ]  # fmt: skip


async def test_a_flow_that_breaks_its_limit_is_unhealthy_and_a_rollback_names_the_last_good(
    site, monkeypatch
):
    monkeypatch.setattr(rollouts, "HEALTH_EVERY_S", 0.0)
    fitness = {"measure": "errors", "limit": 5}
    await site.deploy(site.flow("old", fitness=fitness))
    await until(lambda: site.plant["health"]["state"] == "healthy")
    await site.deploy(site.flow("bad", failing=0.5, fitness=fitness))
    await until(lambda: site.plant["health"]["state"] == "unhealthy")
    assert "vs. a limit of 5 %" in site.plant["health"]["text"]
    assert Sample("vgd_flow_healthy", {"flow": "plant"}, 0) in await ClusterSamples(site.service)()
    assert site.service.rollouts.last_good("plant") == 1
    await site.service.rollback("plant", 1, reason="it is unhealthy")
    await site.stop()
    await site.start()
    history = site.service.rollouts.history("plant")
    assert history["revisions"][1]["text"] == "Revision 2 was rolled back: it is unhealthy."
    assert site.service.rollouts.last_good("plant") is None


async def test_a_canary_finishes_what_a_delay_holds_before_it_ends(site):
    def delayed(version):
        flow = site.flow(version)
        flow[1]["wires"] = [["wait"]]
        pause = {"pauseType": "delay", "timeout": "0.3", "timeoutUnits": "seconds"}
        return [*flow, {"id": "wait", "type": "delay", "z": "tab", **pause, "wires": [["work"]]}]

    await site.deploy(delayed("old"))
    await until(lambda: site.plant["state"] == "running")
    await site.deploy(delayed("new"), "canary", duration_s=HOUR_S, key="topic")
    await site.has_handled("new", 1)
    await site.service.end_rollout("plant", keep=False)
    await site.ended()
    assert (await site.account()).doubled == 0


async def test_a_canary_does_not_inherit_the_stored_messages_of_the_old_revision(site):
    gate = site.folder / "gate"

    def gated(version):
        tab, _, work, end = site.flow(version)
        code = (
            "import asyncio, os\nasync def handle(msg):\n"
            f"    while not os.path.exists({str(gate)!r}):\n"
            "        await asyncio.sleep(0.01)\n    return msg"
        )
        source = {"id": "in", "type": "inject", "z": "tab", "props": [], "wires": [["wait"]]}
        wait = {"id": "wait", "type": "python", "z": "tab", "code": code, "wires": [["work"]]}
        source["vgd"] = {"placement": {"labels": {"site": "edge"}}}
        wait["vgd"] = {"placement": {"labels": {"site": "hall"}}}
        return [tab, source, wait, work, end]

    await site.deploy(gated("old"))
    await until(lambda: site.plant["state"] == "running")
    await site.service.send("plant", "in", {"topic": "a", "payload": 1})
    states = site.store[StateTable]
    await until(lambda: any(key[1] == PENDING for key in states.read("plant/site=hall", LOGS)))
    await site.deploy(gated("new"), "canary", duration_s=HOUR_S, key="topic")
    await until(lambda: site.plant["rollout"]["phase"] == "judging")
    gate.touch()
    await until(lambda: handled(site.folder))
    await site.service.end_rollout("plant", keep=False)
    await site.ended()
    assert handled(site.folder) == [["a", "1", "old"]]


async def test_a_canary_has_the_contexts_and_copies_of_the_old_revision_and_rests_with_it(site):
    def reading(version):
        code = "flow.set('n', msg.get('n') or flow.get('n'))\n"
        code += f"return {{'payload': [{version}, flow.get('n')]}}"
        return [
            {"id": "tab", "type": "tab"},
            {"id": "in", "type": "inject", "z": "tab", "props": [], "wires": [["read"]]},
            {"id": "read", "type": "python", "z": "tab", "code": code, "wires": [["out"]]},
            {"id": "out", "type": "debug", "z": "tab", "active": True, "wires": []},
        ]

    def shown():
        return [record.body["value"] for record in site.service.journal("plant").read("debug")]

    async def restart():
        await site.service.set_desired("plant", running=False)
        await site.service.set_desired("plant", running=True)
        await until(lambda: site.plant["state"] == "running")

    await site.service.put("plant", reading(1), placement=Placement(replicas=2))
    await until(lambda: site.plant["state"] == "running")
    for _ in range(2):
        await site.service.send("plant", "read", {"n": 7})
    await until(lambda: len(shown()) == 2)
    await restart()  # which keeps the contexts now, not at the next interval
    await site.deploy(reading(2), "canary", duration_s=HOUR_S, shares=(99,), key="topic")
    await until(lambda: site.plant["rollout"]["share"] == 99)
    await restart()
    assert len(site.plant["partitions"]) == 4
    while not any(version == 2 for version, _ in shown()):
        count = len(shown())
        await site.service.send("plant", "in", {"topic": "a"})
        await until(lambda count=count: len(shown()) > count)
    assert shown()[-1] == [2, 7]


async def test_a_revision_with_a_node_that_does_not_start_gets_no_message(site):
    await site.deploy(site.flow("old"))
    await site.has_handled("old", 1)
    broken = site.flow("new")
    broken[2]["code"] = "import no_such_module\ndef handle(msg):\n    return msg"
    await site.deploy(broken, "canary")
    outcome = (await site.ended())["revisions"][1]
    assert outcome["verdict"] == "rolled back"
    assert 'is not running: node "python (work)"' in outcome["text"]
    assert "no_such_module" in outcome["text"]
    assert (await site.account()).doubled == 0


@pytest.fixture
def impatient(monkeypatch):
    """A difference in the given aspect need not last; in the others a stall must not count."""
    return lambda aspect: monkeypatch.setitem(behavior.LASTS_S, aspect, 0.0)


def in_two_places(flow):
    flow[1]["vgd"] = {"placement": {"labels": {"site": "edge"}}}
    flow[-1]["vgd"] = {"placement": {"labels": {"site": "hall"}}}
    return flow


def through(flow, **node):
    """Put a node behind the source, on its worker."""
    flow[1]["wires"] = [["extra"]]
    extra = {"id": "extra", "z": "tab", "wires": [["work"]], "vgd": flow[1].get("vgd", {}), **node}
    return [*flow, extra]


async def held(site):
    await until(lambda: site.plant["rollout"]["is_held"])
    assert site.plant["rollout"]["share"] == 0
    return site.plant["rollout"]["text"]


@pytest.mark.long
async def test_a_canary_that_drops_half_across_workers_is_held_until_a_person_accepts(
    site, impatient
):
    impatient("outputs")
    await site.deploy(in_two_places(site.flow("old")))
    await site.has_handled("old", 50)
    code = "return msg if msg['payload'] % 2 else None"
    new = through(in_two_places(site.flow("new")), type="python", code=code)
    await site.deploy(new, "canary", duration_s=HOUR_S)
    shares = re.search(r'reach the junction node "end": (\S+) % vs\. (\S+) %', await held(site))
    # Both lack the messages in transit, however many; test_behavior.py checks exact shares.
    assert 0 < float(shares[1]) < float(shares[2])
    assert {int(number) % 2 for _, number, by in handled(site.folder) if by == "new"} == {1}
    await site.service.end_rollout("plant", keep=True, owner="ada")
    assert verdicts(await site.ended())[1:] == [("accepted", None)]


@pytest.mark.long
async def test_time_in_a_delay_node_before_a_crossing_is_measured_only_in_a_rollout(
    site, impatient, monkeypatch
):
    impatient("latency")
    monkeypatch.setattr(probe, "LEASE_S", 3.0)
    probes, read = set(), probe.Probe.read
    monkeypatch.setattr(probe.Probe, "read", lambda *args: probes.add(args[0]) or read(*args))
    await site.deploy(in_two_places(site.flow("old")))
    await site.has_handled("old", 50)

    assert not probes
    pause = {"pauseType": "delay", "timeout": "1", "timeoutUnits": "seconds"}
    new = through(in_two_places(site.flow("new")), type="delay", **pause)
    await site.deploy(new, "canary", duration_s=HOUR_S, key="topic", accept=["outputs"])
    assert re.search(r"leave a worker \(.+\): [\d,]{3,} ms vs\. [\d,]+ ms", await held(site))
    assert probes
    await until(lambda: not any(each._taps for each in probes))


def watcher(folder):
    return [{"id": "w", "type": "watch", "name": "inbox", "files": str(folder), "wires": [[]]}]


async def test_a_source_that_cannot_start_degrades_the_deployment_until_it_works(site):
    def is_(state):
        return lambda: site.plant["condition"]["state"] == state

    await site.service.put("plant", watcher(site.folder / "inbox"), placement=Placement(replicas=2))
    await until(
        lambda: all(p["condition"]["state"] == "degraded" for p in site.plant["partitions"])
    )
    reason = f'Node "inbox" (watch) could not start: {site.folder / "inbox"} does not exist.'
    assert (site.plant["state"], site.plant["reason"]) == ("running", reason)
    assert site.service.rollouts.history("plant")["figures"]["availability"] == 0

    await site.stop()
    await site.start()
    await until(is_("degraded"))
    assert site.plant["condition"]["reason"] == reason

    (site.folder / "inbox").mkdir()
    await until(is_("running"))
    assert site.plant["reason"] == ""
    figures = site.service.rollouts.history("plant")["figures"]
    assert 0 < figures["availability"] < 1
    assert figures["incidents"] == 1


async def test_a_judged_revision_whose_source_cannot_start_is_rolled_back(site):
    await site.deploy(watcher(site.folder))
    await site.ended()
    await site.deploy(watcher(site.folder / "inbox"), "judged", duration_s=HOUR_S)
    revision = (await site.ended())["revisions"][1]
    assert revision["verdict"] == "rolled back"
    assert "inbox does not exist" in revision["text"]
