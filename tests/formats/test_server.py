"""The state folder of a server: its store, secrets, revisions and audit log."""

import hashlib
import json
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from stored_formats import NOW, since
from waiting import until

from vgd_kernel import Flow
from vgd_kernel.cli.main import main
from vgd_kernel.features.audit.chain import first_break
from vgd_kernel.features.audit.log import AuditLog
from vgd_kernel.features.deployments.bundle_manager import BundleTable
from vgd_kernel.features.deployments.rollouts.outcomes import Outcome
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.deployments.store.outcomes import OutcomeTable
from vgd_kernel.features.deployments.store.replicas import CopyTable
from vgd_kernel.features.devices.service import Devices
from vgd_kernel.features.healing.incidents import Incident
from vgd_kernel.features.healing.service import Healing
from vgd_kernel.features.healing.store import HealingTables
from vgd_kernel.features.history.job_runs import JobHistories
from vgd_kernel.features.history.messages import MessageHistory
from vgd_kernel.features.jobs.approvals import ApprovalTable
from vgd_kernel.features.jobs.model import JobRun
from vgd_kernel.features.jobs.service import Schedule
from vgd_kernel.features.jobs.store.datasets import RunDatasets
from vgd_kernel.features.jobs.store.jobs import JobFileTable, JobMessageTable, JobTable
from vgd_kernel.features.jobs.store.runs import NoticeTable, RunTable
from vgd_kernel.features.monitoring.alerts import Alerts, AlertTable
from vgd_kernel.features.upgrades.service import Upgrades
from vgd_kernel.model import installed
from vgd_kernel.services.cluster.card import WorkerCard
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.store import Store
from vgd_kernel.settings import Settings
from vgd_kernel.toolkit.net.mqtt import MqttMessage
from vgd_kernel.toolkit.runtime.datasets import Dataset, DatasetAccess

pytestmark = [pytest.mark.asyncio, pytest.mark.exhaustive]


def by_id(entries):
    return {entry["id"]: entry for entry in entries}


def jobs_of(store):
    return {each.job.name: each.job for each in store[JobTable].all()}


async def start_plant(platform, site):
    await site.add_worker("press")
    deployments = platform[Deployments]
    await deployments.set_desired("plant", running=True)
    await until(lambda: deployments.describe("plant")["state"] == "running")
    return deployments


def totals(deployments):
    return [record.body["value"] for record in deployments.journal("plant").read("debug")]


@since(1)
async def test_a_deployment_has_its_revisions_and_counts_on_from_its_state(platform, site):
    deployments = platform[Deployments]
    status = deployments.describe("plant")
    assert (status["state"], status["revision"], status["owner"]) == ("stopped", 2, "ada")
    revisions = sorted(await deployments.revisions("plant"), key=lambda each: each.number)
    assert [by_id(each.flow)["count"]["name"] for each in revisions] == ["first", "Zähler"]
    assert platform.secrets.resolve_variables(revisions[1].environment) == {"SITE": "north"}
    assert [each.models for each in revisions] == [{}, {}]
    assert totals(deployments) == [3, 7]

    await start_plant(platform, site)
    await deployments.send("plant", "count", {"payload": 5})
    await until(lambda: len(totals(deployments)) == 3)
    assert totals(deployments) == [3, 7, 12]
    assert (await deployments.rollback("plant", 1))["revision"] == 3


@since(1)
async def test_the_last_worker_of_a_replica_is_remembered(stored):
    with closing(Store(stored.state)) as store:
        (replica,) = (each for each in store[CopyTable].all() if each.deployment == "plant")
    card = WorkerCard.from_text(replica.worker)
    assert card.name in ("local-1", "local-2")
    assert (card.host, card.embedded) == ("127.0.0.1", True)


@since(1)
async def test_each_revision_names_its_own_secret_and_holds_none(platform):
    for number in (1, 2):
        flow = (await platform[Deployments].revision("plant", number)).flow
        assert "made-up" not in json.dumps(flow)
        credentials = by_id(platform.secrets.inject(flow))["fetch"]["credentials"]
        assert credentials == {"user": "ada", "password": f"made-up-{number}"}
    platform.secrets.set("other", {"user": "bob"})
    assert platform.secrets.export()["other"] == {"user": "bob", "password": "made-up-3"}


@since(1)
async def test_a_job_records_its_datasets_from_its_next_run_on(platform):
    job, catalog = jobs_of(platform.store)["report"], platform[Schedule].datasets
    assert catalog.view().map()["datasets"] == []
    run = JobRun(id="new", job=job.id, scheduled=NOW, finished=NOW, state="succeeded", folder="r")
    write = DatasetAccess(Dataset("other", "", "totals"), "write", "step", NOW)
    platform.store[RunTable].end(run, job.keep, datasets=RunDatasets(run, platform.root, [write]))
    assert [each["writers"] for each in catalog.view().map()["datasets"]] == [[job.id]]


@since(1)
async def test_jobs_have_their_plans_runs_and_logs(stored, platform):
    schedule, jobs = platform[Schedule], jobs_of(platform.store)
    job = jobs["nightly"]
    assert (job.target, job.owner, job.paused) == ("nightly.ipynb", "ada", True)
    assert job.on_interrupt == "rerun"
    assert (job.trigger.cron, job.trigger.timezone) == ("30 2 * * *", "Europe/Berlin")
    (run,) = await schedule.runs(job.id)
    assert run.state == "succeeded"
    assert job.parameters == run.parameters == run.results == {"site": "north"}
    assert (stored.work / run.output).is_file()
    assert "done" in (await schedule.log(job.id, run.id))["text"]
    assert [run.state for run in await schedule.runs(jobs["report"].id)] == ["succeeded"]

    await schedule.change(job.id, {"parameters": {"site": "east"}})
    assert (await schedule.get(job.id)).parameters == {"site": "east"}
    platform.store[RunTable].add(JobRun(id="new", job=job.id, scheduled=NOW, state="failed"))
    assert {each.id for each in await schedule.runs(job.id)} == {run.id, "new"}


@since(1)
async def test_an_owner_who_lost_the_right_to_run_jobs_stays_without_it(platform):
    assert platform.standing.refusal("bob")
    assert not platform.standing.refusal("ada")
    platform.standing.note("bob", ["jobs:run"])
    assert not platform.standing.refusal("bob")


@since(1)
async def test_a_flow_file_has_its_revisions(stored, platform):
    # Format 1 does not record its folder, so nothing tells the server that it has moved.
    folder = stored.former_work if stored.format == 1 else stored.work
    path, revisions = str(folder / "plant.flow.json"), platform.revisions
    saved = {each.number: (each.message, each.author, each.created) for each in revisions.all(path)}
    assert saved == {1: ("first", "ada", NOW), 2: ("Zähler", "ada", NOW + 1)}
    assert revisions.entries(path, 2) == list(Flow.load("plant.flow.json"))
    first = revisions.entries(path, 1)
    assert by_id(first)["count"]["name"] == "first"
    assert revisions.commit(path, first, message="back", author="bob", now=NOW + 2).number == 3


@since(1)
async def test_the_audit_log_continues_its_chain(stored):
    log = AuditLog(stored.state)
    before = await log.entries()
    assert len(before) == {1: 11, 2: 13}.get(stored.format, 15)
    assert [(entry["who"], entry["what"], entry["result"]) for entry in before[:2]] == [
        ("ada", "PUT /vgd/api/secrets/other", 204),
        ("ada", "PUT /vgd/api/deployments/plant", 201),
    ]
    log.note("DELETE /vgd/api/secrets/other", 204, who="bob")
    *same, last = await log.entries()
    assert (same, last["who"], first_break([*same, last])) == (before, "bob", None)


@since(2)
async def test_a_dead_letter_can_be_sent_again(platform, site):
    letters = platform[Healing].quarantine
    (letter,) = await letters.messages("plant")
    assert (letter["node"], letter["reason"]) == ("count", "no number")
    assert letter["msg"] == {"payload": "seven"}
    deployments = await start_plant(platform, site)
    await letters.send("plant", letter["id"], {"payload": 7})
    await until(lambda: len(totals(deployments)) == 3)
    assert (totals(deployments)[-1], await letters.messages("plant")) == (14, [])


@since(2)
async def test_healing_rules_and_outcomes_of_revisions_stay(platform):
    rules = await platform[Healing].set_rule("*", "scale", "ask", by="bob")
    assert {(rule["flow"], rule["remedy"], rule["mode"]) for rule in rules} == {
        ("plant", "roll_back", "forbid"), ("*", "scale", "ask"),
    }  # fmt: skip
    rows = [row for row in platform.store[OutcomeTable].all() if row.deployment == "plant"]
    outcomes = [Outcome.model_validate_json(row.body) for row in rows]
    assert {(each.revision, each.owner, each.strategy) for each in outcomes} == {
        (1, "ada", "at-once"), (2, "ada", "at-once"),
    }  # fmt: skip


@since(2)
async def test_a_silence_stays(stored):
    with closing(Store(stored.state)) as store:
        alerts = Alerts(
            store[AlertTable], Settings().telemetry, stored.work, None, clock=lambda: NOW
        )
        await alerts.start()
        await alerts.silence({"flow": "other"}, 60, by="bob")
        silences = alerts.overview()["silences"]
        await alerts.close()
    assert [(each["matchers"], each["by"], each["comment"]) for each in silences] == [
        ({"flow": "plant"}, "ada", "maintenance"),
        ({"flow": "other"}, "bob", ""),
    ]


@since(2)
@pytest.mark.parametrize("kind", ["backups", "sealed"])
async def test_a_backup_is_restored_at_another_path(stored, tmp_path, kind):
    (archive,) = (stored.apart / kind).glob("work-*")
    work, state = tmp_path / "new/work", tmp_path / "new/state"
    arguments = ["restore", archive, work, "--state", state]
    if kind == "sealed":
        arguments += ["--passphrase-file", stored.apart / "passphrase"]
    assert main(list(map(str, arguments))) == 0
    assert (work / "plant.flow.json").read_bytes() == Path("plant.flow.json").read_bytes()
    assert SecretStore(state / "secrets", installed()).export()["other"] == {
        "password": "made-up-3"
    }
    with closing(Store(state)) as store:
        assert store[DeploymentTable].get("plant").revision == 2
        job = jobs_of(store)["nightly"]
        (run,) = store[RunTable].of(job.id)
        assert (work / run.output).is_file()
        store[JobTable].remove(job.id)
        assert set(jobs_of(store)) == {"report"}


@since(3)
async def test_a_run_has_the_messages_of_each_node(platform):
    job = jobs_of(platform.store)["report"]
    (run,) = await platform[Schedule].runs(job.id)
    _, history = await platform[JobHistories].open(job.id, run.id)
    assert [msg["payload"] for _, msg in history.inputs("double")] == [21]
    assert [msg["payload"] for _, msg in history.inputs("result")] == [42]


@since(3)
async def test_a_deployment_has_its_recorded_messages(platform):
    messages = platform[MessageHistory]
    histories = [
        await messages.open("plant", each["id"]) for each in await messages.entries("plant")
    ]
    assert sorted(msg["payload"] for each in histories for _, msg in each.inputs("out")) == [3, 7]


@since(3)
async def test_a_device_has_its_labels_and_its_upgrade(platform):
    devices = platform[Devices]
    device = devices.describe("press")
    assert (device["labels"], device["last_seen"]) == ({"site": "north", "line": "2"}, NOW)
    assert (await devices.set_labels("press", {"line": "3"}))["labels"]["line"] == "3"
    (upgrade,) = platform[Upgrades].all()
    assert (upgrade["id"], upgrade["state"]) == ("u1", "failed")
    assert "No space." in json.dumps(upgrade["devices"])


@since(3)
async def test_grants_and_approvals_stay(platform):
    choice = platform[Deployments].sandboxes.choice("guarded")
    assert (choice.enabled, list(choice.grants.hosts)) == (True, ["plant.example"])
    approvals = platform.store[ApprovalTable]
    (job,) = approvals.jobs()
    approval = approvals.get(job)
    assert (approval.text, approval.uses, approval.by) == ("print(1)", {"other": "password"}, "ada")


@since(1)
async def test_a_job_has_its_due_time_queued_run_seen_files_and_unsent_notice(stored):
    with closing(Store(stored.apart / "store")) as store:
        assert store[JobTable].get("j").due == NOW + 60
        ((queued, _),) = store[RunTable].unfinished()
        assert (queued.id, queued.state, queued.parameters) == ("queued", "queued", {"n": 2})
        assert store[JobFileTable].get("j", "in/*.csv") == {"in/a.csv": (17, 4)}
        ((number, notice),) = store[NoticeTable].all().items()
        assert (notice.to, notice.on) == ("mailto:ada@plant.example", "failure")
        assert (notice.name, notice.run.error) == ("import", "No file.")
        store[NoticeTable].remove(number)
        assert store[NoticeTable].all() == {}


@since(2)
async def test_an_incident_has_its_actions(stored):
    with closing(Store(stored.apart / "store")) as store:
        (incident,) = map(Incident.from_row, store[HealingTables].incidents())
        assert (incident.key.subject.flow, incident.sentence) == ("plant", "Count fails.")
        (action,) = incident.actions
        assert (action.step.remedy, action.state, action.outcome) == (
            "restart_node",
            "done",
            "helped",
        )
        incident.closed = NOW + 1
        store[HealingTables].put_incidents([incident.to_row()], most=10)
        assert [row["closed"] for row in store[HealingTables].incidents()] == [NOW + 1]


@since(3)
async def test_a_revision_has_its_device_values_and_files(stored):
    with closing(Store(stored.apart / "store")) as store:
        table = store[DeploymentTable]
        references = table.revision("fleet", 1).devices.of("press")
        assert table.secrets.resolve_variables(references)["LINE"] == "2"
        assert store[BundleTable].get(hashlib.sha256(b"limit").hexdigest()) == b"limit"


@since(1)
async def test_a_redelivered_mqtt_message_starts_no_second_run(stored):
    with closing(Store(stored.apart / "store")) as store:

        def take(payload):
            message = MqttMessage("plant/ü", payload, 1, number=7, again=True)
            return store[JobMessageTable].take(message, [JobRun(id="new", job="j", scheduled=NOW)])

        assert not take(b"\x00\xff")
        assert {run.id for run in store[RunTable].of("j")} == {"queued", "failed"}
        assert take(b"other")
        assert {run.id for run in store[RunTable].of("j")} == {"queued", "failed", "new"}


def stored_part(actual, expected):
    """Return JSON data without the fields that were added after ``expected`` was written."""
    if isinstance(actual, dict) and isinstance(expected, dict):
        return {key: stored_part(actual[key], expected[key]) for key in actual if key in expected}
    return actual


def assert_has_its_evidence(deployments, name, stored):
    """Compare a rollout with its stored JSON, because the counts differ in each fixture."""
    with closing(sqlite3.connect(stored.apart / "rollouts/state/vgd.sqlite")) as database:
        query = "SELECT body FROM outcome WHERE deployment = ? AND number = 2"
        ((body,),) = database.execute(query, (name,))
    course, written = deployments.rollouts.outcome(name).course, json.loads(body)["course"]
    written.get("behavior", {}).pop("has_older_worker", None)  # a cluster runs one release
    for part in {"trial", "behavior", "before", "after"} & written.keys():
        assert stored_part(course.model_dump(mode="json")[part], written[part]) == written[part]
    assert course.trial.new_messages >= 5


async def until_sent(deployments, name, *payloads):
    journal = deployments.journal(name)
    after = journal.cursor.seq

    def sent():
        return {tuple(each.body["msg"]["payload"]) for each in journal.read("debug", after=after)}

    await until(lambda: sent() >= set(payloads))


@since(2)
async def test_a_canary_goes_on_with_its_share(stored, rolling, site):
    rollout = rolling.describe("canary")["rollout"]
    assert (rollout["strategy"], rollout["phase"], rollout["share"]) == ("canary", "judging", 25)
    assert (rollout["base"], rollout["revision"]) == (1, 2)
    course = rolling.rollouts.outcome("canary").course
    assert (course.plan.shares, course.plan.duration_s) == ((25, 50), 3600)
    assert course.sources == ("tick",)
    assert_has_its_evidence(rolling, "canary", stored)

    await site.add_worker("press")
    await until_sent(rolling, "canary", (None, "old"), (None, "new"))
    await rolling.end_rollout("canary", keep=True, owner="bob")
    assert rolling.rollouts.outcome("canary").verdict == "accepted"


@since(3)
async def test_waves_go_on_with_the_devices_that_they_reached(stored, rolling, site):
    rollout = rolling.describe("waves")["rollout"]
    assert (rollout["strategy"], rollout["wave"], rollout["share"]) == ("waves", 1, 33)
    course = rolling.rollouts.outcome("waves").course
    assert (course.base, course.plan.shares, course.plan.on_failure) == (1, (30,), "stop")
    assert (course.waves.released, course.waves.soak_s, course.devices) == ({"a"}, 1800, 3)
    assert_has_its_evidence(rolling, "waves", stored)

    for name in "abc":
        await site.add_worker(name, role="meter")
    await until_sent(rolling, "waves", ("a", "new"), ("b", "old"), ("c", "old"))
    await rolling.end_rollout("waves", keep=True, owner="bob")
    await until_sent(rolling, "waves", ("b", "new"), ("c", "new"))
