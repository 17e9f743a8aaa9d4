"""Jobs, deployments, runs and revisions follow a folder that moves."""

import json
import logging
import os
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.jobs.model import Job, JobRun
from vgd_kernel.features.jobs.store.jobs import JobTable
from vgd_kernel.features.jobs.store.runs import RunTable
from vgd_kernel.services.revisions import RevisionStore
from vgd_kernel.services.states.origin import FILE, name_of_state
from vgd_kernel.services.states.relocation import StateError, list_states, settle, take
from vgd_kernel.services.store import Store
from vgd_kernel.toolkit.distribution.placement import Placement

RUN = "runs/report-20261224-093855-e476"


class Home:
    """A home with the state of a server's folder in it, as `vgd serve` leaves it."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.states = path / "state" / "visualgriddev" / "servers"
        self.revisions = self.states.parent / "revisions.sqlite"

    def state_of(self, folder: Path) -> Path:
        return self.states / name_of_state(folder)

    def start(self, folder: Path) -> Store:
        """Do what a server does at its start."""
        settle(self.state_of(folder), folder, self.revisions)
        return Store(self.state_of(folder))

    def names(self, folder: Path) -> list[str]:
        """Return the jobs and deployments that a server of a folder has."""
        store = self.start(folder)
        try:
            jobs = [each.job.name for each in store[JobTable].all()]
            return [*jobs, *(each.name for each in store[DeploymentTable].all())]
        finally:
            store.close()


@pytest.fixture
def home(tmp_path, caplog):
    caplog.set_level(logging.INFO)
    home = Home(tmp_path / "home")
    work = home.path / "work"
    (work / RUN).mkdir(parents=True)
    for name in ("report.ipynb", "count.flow.json"):
        (work / name).write_text("{}")
    record = {"run": "r1", "target": str(work / "report.ipynb")}
    (work / RUN / "run.json").write_text(json.dumps(record))
    store = home.start(work)
    job = Job(target="report.ipynb", name="morning", id="j1", owner="ada", created=1.0)
    store[JobTable].put(job, due=None)
    run = JobRun(
        id="r1", job="j1", scheduled=1.0, folder=RUN, output=str(work / RUN / "report.ipynb")
    )
    store[RunTable].add(run)
    store[DeploymentTable].put(
        "plant", flow=[], placement=Placement(), environment={}, owner="ada", now=1.0
    )
    store.close()
    revisions = RevisionStore(home.revisions)
    revisions.commit(str(work / "count.flow.json"), [], message="first", author="ada", now=1.0)
    revisions.close()
    return home


def forget(home):
    """Make the state one of a version that remembered no folder."""
    for file in home.states.glob(f"*/{FILE}"):
        file.unlink()


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("version", ["this one", "one of before"])
def test_a_renamed_folder_has_its_jobs_runs_and_revisions(home, version, caplog):
    if version == "one of before":
        forget(home)
    plant = (home.path / "work").rename(home.path / "plant")
    assert home.names(plant) == ["morning", "plant"]
    assert "has moved here from" in caplog.text
    store = home.start(plant)
    (run,) = store[RunTable].of("j1")
    store.close()
    assert run.output == str(plant / RUN / "report.ipynb")
    revisions = RevisionStore(home.revisions)
    assert [each.message for each in revisions.all(str(plant / "count.flow.json"))] == ["first"]
    revisions.close()


@pytest.mark.exhaustive
@pytest.mark.parametrize("version", ["this one", "one of before"])
def test_a_home_that_was_copied_elsewhere_brings_everything(home, tmp_path, version):
    if version == "one of before":
        forget(home)
    copy = Home(shutil.copytree(home.path, tmp_path / "backup" / "home"))
    assert copy.names(copy.path / "work") == ["morning", "plant"]
    assert home.names(home.path / "work") == ["morning", "plant"]


@pytest.mark.exhaustive
@pytest.mark.parametrize("version", ["this one", "one of before"])
def test_a_copied_folder_begins_anew_and_says_so(home, version, caplog):
    if version == "one of before":
        forget(home)
    copy = Path(shutil.copytree(home.path / "work", home.path / "copy"))
    assert home.names(copy) == []
    assert f"it is a copy of {home.path / 'work'}, which keeps its 1 job" in caplog.text
    assert home.names(home.path / "work") == ["morning", "plant"]
    with pytest.raises(StateError, match="which still exists"):
        take(name_of_state(home.path / "work"), home.state_of(copy), copy, home.revisions)


def test_a_new_folder_in_the_place_of_a_renamed_one_takes_nothing_from_it(home):
    plant = (home.path / "work").rename(home.path / "plant")
    (home.path / "work").mkdir()
    assert home.names(plant) == ["morning", "plant"]
    assert home.names(home.path / "work") == []


def test_one_of_two_servers_that_start_at_once_gets_the_state(home):
    plant = (home.path / "work").rename(home.path / "plant")
    copy = Path(shutil.copytree(plant, home.path / "copy"))
    with ThreadPoolExecutor() as pool:
        starts = [
            pool.submit(settle, home.state_of(folder), folder, home.revisions)
            for folder in [plant, copy] * 4
        ]
    assert [start.exception() for start in starts] == [None] * 8
    assert sorted(map(home.names, [plant, copy])) == [[], ["morning", "plant"]]


@pytest.mark.exhaustive
def test_what_fits_but_not_for_certain_is_offered_and_can_be_taken(home, caplog):
    name = name_of_state(home.path / "work")
    shutil.rmtree(home.path / "work")
    other = home.path / "other"
    other.mkdir()
    (other / "report.ipynb").write_text("{}")
    assert home.names(other) == []
    assert f"`vgd state take {name}`" in caplog.text
    take(name, home.state_of(other), other, home.revisions)
    assert home.names(other) == ["morning", "plant"]
    assert [each.path for each in list_states(home.state_of(other), other, home.revisions)] == [
        home.state_of(other)
    ]


def test_state_that_a_server_uses_is_not_taken(home, caplog):
    work = home.path / "work"
    running = home.start(work)
    plant = work.rename(home.path / "plant")
    assert home.names(plant) == []
    assert f"in use by a server (process {os.getpid()})" in caplog.text
    running.close()
    assert home.names(plant) == ["morning", "plant"]


@pytest.mark.exhaustive
def test_state_whose_place_was_taken_is_set_aside_and_can_be_had_again(home):
    work, other = home.path / "work", home.path / "other"
    other.mkdir()
    store = home.start(other)
    store[DeploymentTable].put(
        "mill", flow=[], placement=Placement(), environment={}, owner="ada", now=1.0
    )
    store.close()
    shutil.rmtree(work)
    take(name_of_state(work), home.state_of(other), other, home.revisions)
    assert home.names(other) == ["morning", "plant"]
    around = list_states(home.state_of(other), other, home.revisions)
    (aside,) = (each for each in around if each.origin.set_aside)
    take(aside.path.name, home.state_of(other), other, home.revisions)
    assert home.names(other) == ["mill"]


@pytest.mark.exhaustive
def test_revisions_follow_where_the_state_folder_is_named(home, tmp_path):
    """`VGD_STATE_DIR` names one for whichever folder."""
    work, state = home.path / "work", tmp_path / "named"
    settle(state, work, home.revisions)
    plant = work.rename(home.path / "plant")
    settle(state, plant, home.revisions)
    revisions = RevisionStore(home.revisions)
    assert revisions.all(str(plant / "count.flow.json"))
    revisions.close()
