"""Scheduling a flow that has no file changes no other job and destroys no other file."""

import sys
from pathlib import Path

import pytest

from vgd_kernel import Flow
from vgd_kernel.features.jobs.notebook import base_job, flow_methods
from vgd_kernel.features.jobs.notebook import job as job_module
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook import base_flow
from vgd_kernel.notebook.drawn.notebook import Notebook
from vgd_kernel.services.software import software


class Jobs:
    """The job list of a server."""

    url = "http://server.invalid/"

    def __init__(self):
        self.all = []

    def software(self):
        return software()

    def jobs(self):
        return self.all

    def job(self, id):
        return self.all[int(id)]

    def create_job(self, target, name, **_):
        self.all.append({"id": str(len(self.all)), "name": name, "target": str(target)})
        return self.all[-1]

    def change_job(self, id, **fields):
        self.job(id).update(fields)
        return self.job(id)

    def results(self):
        return [(job["name"], value_in(job["target"])) for job in self.all]


@pytest.fixture
def server(tmp_path, monkeypatch):
    jobs = Jobs()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.setattr(flow_methods, "known_server", lambda: jobs)
    for module in (flow_methods, base_job, job_module):
        monkeypatch.setattr(module, "connect", lambda **_: jobs)
    return jobs


@pytest.fixture
def built(monkeypatch):
    """Return a function that builds the flow "tab" as a script does."""

    def build(value, script="p.py"):
        Path(script).touch()
        monkeypatch.setattr(sys.modules["__main__"], "__file__", script, raising=False)
        flow = Flow("tab")
        flow.add("debug", id="out", name=value)
        return flow

    return build


def value_in(file):
    return Flow.load(file).entry("out")["name"]


def files():
    return {file.name: value_in(file) for file in Path().glob("*.flow.json")}


@pytest.mark.parametrize(
    ("script", "names"), [("p2.py", ("a", "b")), ("p.py", ("a", "b")), ("p2.py", ("", ""))]
)
def test_each_job_keeps_its_own_file_up_to_date(server, built, script, names):
    for run in "12":
        built(f"first {run}").schedule(60, name=names[0])
        built(f"second {run}", script).schedule(60, name=names[1])
        assert files() == {"tab.flow.json": f"first {run}", "tab-2.flow.json": f"second {run}"}
    assert [value for _, value in server.results()] == ["first 2", "second 2"]


def test_an_unrelated_file_stays_and_a_loaded_one_is_updated(server, built):
    built("unrelated").save()
    built("new").schedule(60)
    assert files() == {"tab.flow.json": "unrelated", "tab-2.flow.json": "new"}
    flow = Flow.load("tab.flow.json")
    flow.update("out", {"name": "changed"})
    flow.schedule(60, name="other")
    assert files() == {"tab.flow.json": "changed", "tab-2.flow.json": "new"}


def test_opening_the_job_form_changes_no_job_and_piles_up_no_files(server, built):
    built("scheduled").schedule(60)
    assert built("scheduled").save_for_jobs() == Path("tab.flow.json")
    for value in ("drawn", "drawn again"):
        built(value).save_for_jobs()
    assert files() == {"tab.flow.json": "scheduled", "tab-2.flow.json": "drawn again"}


def test_jobs_that_share_a_file_of_an_earlier_release_are_separated(server, built):
    file = built("old").save().resolve()
    for name in "ab":
        server.create_job(file, name)
    built("new").schedule(60, name="a")
    assert server.results() == [("a", "new"), ("b", "old")]
    built("newer", "p2.py").schedule(60, name="b")
    assert files() == {"tab.flow.json": "newer", "tab-2.flow.json": "new"}


def test_an_export_does_not_replace_the_running_notebook(server, built, tmp_path, monkeypatch):
    running = Notebook(tmp_path, tmp_path / "tab.ipynb")
    monkeypatch.setattr(base_flow, "this_notebook", lambda: running)
    with pytest.raises(FlowError, match="the running notebook"):
        built("new").to_notebook()


def test_a_refused_job_leaves_no_new_file(server, built):
    built("kept").schedule(60, name="a")
    for name in "ab":
        with pytest.raises(FlowError, match="of type object"):
            built("kept").schedule(60, name=name, timeout_s=object())
    with pytest.raises(FlowError, match="of type object"):
        built("other", "p2.py").schedule(60, name="c", timeout_s=object())
    assert files() == {"tab.flow.json": "kept"}
