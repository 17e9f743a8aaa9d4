"""The model versions of deployments, on devices and on workers that share the registry."""

import contextlib
import json
import sqlite3

import pytest
import pytest_asyncio
from deployment_site import DeploymentSite
from servers import start_platform
from waiting import until

import vgd_kernel as vgd
from vgd_kernel.cli.main import main
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.deployments.consents import ConsentError
from vgd_kernel.features.deployments.rollouts import service as rollouts
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan
from vgd_kernel.features.deployments.rollouts.stages import prepare, promote
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.deployments.worker.data_directory import DataDirectory
from vgd_kernel.features.deployments.worker.worker import host_flows
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions
from vgd_kernel.features.serving import predictor, recorder, shipped_files
from vgd_kernel.features.serving.model import Predictions
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.serving.service import RegisteredModels
from vgd_kernel.model import installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = [pytest.mark.integration, pytest.mark.asyncio]

HOUR_S = 3600
"""A rollout of this length ends only when the test ends it."""

ON_EACH = Placement(labels={"kind": "unit"}, each=True)


class Site(DeploymentSite):
    """A server whose flow ``grading`` writes each prediction's version to its worker's file."""

    def __init__(self, folder):
        super().__init__(folder)
        self.models = vgd.ModelRegistry()
        self.added = 0

    async def start(self):
        self.platform = await start_platform(self.folder, self)
        self.service = self.platform[Deployments]
        self.service.ensure_cluster()

    async def stop(self):
        await self.platform.stop()

    async def join(self, name, *, is_shared=False):
        registry = Registry(self.folder / ("state" if is_shared else name) / "models")
        home = DataDirectory.open(self.folder / name / name, self.folder / name / "key")
        stack = contextlib.AsyncExitStack()
        stack.callback(home.close)
        options = WorkerOptions("", name=name, labels=ON_EACH.labels, host="127.0.0.1", home=home)
        services = {**runtime_services(), Predictions: RegisteredModels(registry)}
        hosting = host_flows(
            options, installed(), services, {"LOG": str(self.folder / f"{name}.log")},
            on_shutdown=list, on_scheduler=str,
        )  # fmt: skip
        self.workers[name] = stack, await stack.enter_async_context(hosting)
        await until(lambda: self.service.controller.machine.worker_named(name))

    def add(self):
        self.added += 1
        (self.folder / "grade.py").write_text(f"def predict(row):\n    return {self.added}\n")
        return self.models.add("grade.py", "grade").version

    async def deploy(self, strategy="at-once", *, placement=ON_EACH, version=0, **options):
        ask = {"id": "ask", "type": "predict", "model": "grade", "version": version}
        log = {"id": "log", "type": "file", "filename": "LOG", "filenameType": "env"}
        flow = [
            {"id": "tick", "type": "inject", "repeat": "0.02", "wires": [["ask"]]},
            {**ask, "wires": [["log"]]},
            {**log, "appendNewline": True, "overwriteFile": "false"},
        ]
        plan = RolloutPlan(strategy=strategy, duration_s=0 if strategy == "at-once" else HOUR_S)
        return await self.service.put("grading", flow, placement=placement, rollout=plan, **options)

    @property
    def status(self):
        return self.service.describe("grading")

    def predicted(self, name):
        log = self.folder / f"{name}.log"
        return [int(line) for line in log.read_text().split()] if log.exists() else []

    async def runs(self, **versions):
        """Wait for new predictions of each worker, which have exactly these versions."""
        for name, expected in versions.items():
            expected = expected if isinstance(expected, set) else {expected}
            # more than one poll of the registry, so a version that is about to change does not pass
            count = len(self.predicted(name)) + 15

            def has_them(name=name, expected=expected, count=count):
                predicted = self.predicted(name)
                return len(predicted) >= count and set(predicted[-10:]) == expected

            await until(has_them)

    async def end(self, *, keep):
        await self.service.end_rollout("grading", keep=keep)
        await until(lambda: not self.status["rollout"])

    def files(self, name):
        return len(list((self.folder / name / "models/files").glob("*")))

    async def lists(self, *places):
        await until(lambda: tuple(self.models.versions().get("runs_on", ())) == places)


@pytest_asyncio.fixture
async def site(tmp_path, monkeypatch):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(rollouts, "POLL_S", 0.05)
    monkeypatch.setattr(rollouts, "BASELINE_S", 0.1)
    monkeypatch.setattr(recorder, "POLL_EVERY_S", 0.03)
    monkeypatch.setattr(predictor, "POLL_EVERY_S", 0.03)
    monkeypatch.setattr(shipped_files, "SWEEP_EVERY_S", 0.03)
    site = Site(tmp_path)
    site.add()
    await site.start()
    yield site
    await site.stop()
    for name in tuple(site.workers):
        await site.end_worker(name)


async def test_a_rejected_model_reaches_no_further_device_and_is_deleted(site, capsys):
    for name in "ab":
        await site.join(name)
    await site.deploy()
    await site.runs(a=1, b=1)
    site.add()
    await site.deploy("waves")
    await site.runs(a=2, b=1)
    await site.lists("grading on b", "grading on a")
    await site.end_worker("b")
    await site.join("b")
    await site.join("c")
    await site.runs(b=1, c=1)
    await site.end(keep=False)
    await site.service.rollback("grading", 1)
    await site.stop()
    await site.start()
    await site.join("d")
    await site.runs(a=1, b=1, c=1, d=1)
    assert {version for name in "bcd" for version in site.predicted(name)} == {1}
    assert "A rollback holds version 1 of model grade" in site.status["reason"]
    await site.lists("grading on a, b, c and 1 more", "")
    await until(lambda: site.files("a") == 1)
    assert main(["model", "list", "--json"]) == 0
    good, bad = map(json.loads, capsys.readouterr().out.splitlines())
    assert good["deployments"] == [{"name": "grading", "workers": [*"abcd"], "offline": []}]
    assert (bad["rejected_by"], "deployments" in bad) == ("grading", False)
    await site.service.remove("grading")
    await until(lambda: not any(map(site.files, "abcd")))


async def test_use_and_start_renew_the_record_but_add_does_not(site):
    await site.join("a")
    await site.deploy()
    site.add()
    await site.join("b")
    await site.runs(a=1, b=1)
    await site.end_worker("b")
    site.models.use("grade", {1: 50, 2: 50})
    await site.runs(a={1, 2})
    await site.lists("grading on a, b (offline)", "grading on a")
    await site.join("b")
    await site.runs(b={1, 2})
    await site.stop()
    site.models.use("grade", None)  # without a server
    await site.start()
    await site.runs(a=2, b=2)
    site.add()
    await site.service.set_desired("grading", running=True)
    await site.runs(a=3, b=3)
    assert site.status["revision"] == 1


async def test_a_rollback_restores_a_traffic_split(site):
    site.add()
    site.models.use("grade", {1: 50, 2: 50})
    await site.join("a")
    await site.deploy()
    await site.deploy(version=site.add())
    await site.runs(a=3)
    await site.service.rollback("grading", 1)
    await site.runs(a={1, 2})
    assert "versions 1 (50%) and 2 (50%) of model grade" in site.status["held_models"]


@pytest.mark.parametrize("keep", [False, True])
async def test_shared_workers_follow_the_registry_except_in_a_rollout(site, keep):
    for name in "ab":
        await site.join(name, is_shared=True)
    await site.deploy()
    site.add()
    await site.runs(a=2, b=2)
    await site.lists("", "grading on a, b")
    await site.deploy("waves")
    site.add()
    await site.runs(a=2, b=1)
    await site.end(keep=keep)
    await site.runs(a=3 if keep else 1, b=3 if keep else 1)
    assert ("A rollback holds version 1" in site.status["verdict"]) != keep
    epochs = [copy.epoch for copy in site.service.controller.machine.items["grading"].wanted()]
    site.models.use("grade", 2, confirm="rejected")
    await site.runs(a=2, b=2)
    assert site.status["reason"] == ""
    assert epochs == [it.epoch for it in site.service.controller.machine.items["grading"].wanted()]


async def test_the_sides_of_a_canary_on_one_worker_use_their_own_versions(site):
    await site.join("a", is_shared=True)
    await site.deploy(placement=Placement())
    site.add()
    await site.runs(a=2)
    await site.deploy("ab", placement=Placement())
    await site.lists("grading on a", "grading on a")
    await site.runs(a={1, 2})
    await site.end(keep=False)
    await site.runs(a=1)


async def test_a_rollback_between_equal_records_holds_nothing(site):
    await site.join("a", is_shared=True)
    await site.deploy()
    await site.deploy()
    await site.service.rollback("grading", 1)
    site.add()
    await site.runs(a=2)
    assert "held_models" not in site.status


async def test_a_choice_during_a_rollout_applies_when_that_has_passed(site):
    for name in "ab":
        await site.join(name)
    await site.deploy()
    await site.runs(a=1, b=1)
    site.add()
    await site.deploy("waves")
    site.models.use("grade", site.add())
    await site.runs(a=2, b=1)
    await site.end(keep=True)
    await site.runs(a=3, b=3)


async def test_a_rejected_version_is_installed_again_only_with_consent(site):
    await site.deploy()
    site.add()
    assert "warnings" not in await site.deploy()
    await site.service.rollback("grading", 1)
    with pytest.raises(ConsentError, match="Version 2 of model grade was rolled back before"):
        await site.deploy(confirm=())
    with pytest.raises(ConsentError, match="has rolled back version 2 of model grade"):
        site.models.use("grade", 2)
    assert "rolled back before" in (await site.deploy(confirm=["rejected"]))["warnings"][0]
    assert "warnings" not in await site.deploy()
    await site.service.rollback("grading", 1)
    (warning,) = (await site.service.set_desired("grading", running=True))["warnings"]
    assert "so the deployment keeps version 1 of model grade" in warning


async def test_a_revision_without_a_record_gets_the_active_version(site):
    await site.deploy()
    await site.stop()
    with contextlib.closing(sqlite3.connect(site.platform.store.folder / "vgd.sqlite")) as store:
        store.executescript("UPDATE revision SET models = '{}'")  # as the migration leaves it
    await site.start()
    site.add()
    await site.join("a")
    await site.runs(a=2)
    await site.lists("", "grading on a")
    await site.deploy()
    site.add()
    await site.service.rollback("grading", 1)
    await site.runs(a=3)
    assert "held_models" not in site.status


async def test_a_model_that_is_added_after_the_deploy_arrives_with_a_start(site):
    site.models.use("grade", None)
    with contextlib.closing(sqlite3.connect(site.folder / "state/models/registry.sqlite")) as file:
        file.executescript("DELETE FROM versions")
    await site.join("a")
    await site.deploy()
    await until(lambda: site.status["state"] == "running")
    site.add()
    await site.service.set_desired("grading", running=True)
    await site.runs(a=2)


async def test_a_promotion_takes_the_versions_that_were_tested(site):
    await site.deploy()
    site.add()
    plan = await prepare(site.service, site.platform.secrets, "grading", "production")
    await promote(site.service, plan, plan=None, owner="ada", revision=None)
    await site.service.remove("grading")
    await site.join("a")
    await site.runs(a=1)


async def test_only_an_unused_version_is_removed_and_its_number_is_not_reused(site, capsys):
    await site.deploy()
    with pytest.raises(FlowError, match='recorded by the deployment "grading"'):
        site.models.remove("grade", 1)
    site.add()
    with pytest.raises(FlowError, match="is active"):
        site.models.remove("grade", 2)
    await site.deploy()
    await site.join("a")
    await site.lists("", "grading on a")
    with pytest.raises(FlowError, match="is running in grading on a"):
        site.models.remove("grade", 2)
    await site.service.rollback("grading", 1)
    await site.lists("grading on a", "")
    assert main(["model", "remove", "grade", "2"]) == 0
    assert capsys.readouterr().out == "Removed version 2 of grade.\n"
    assert site.files("state") == 1
    with pytest.raises(FlowError, match=r"Revision 2 cannot be restored.*because it was removed"):
        await site.service.rollback("grading", 2)
    assert site.add() == 3
    assert site.models.versions()["version"].tolist() == [1, 3]
