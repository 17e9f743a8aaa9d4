"""A renamed flow finds the jobs that run it under its former name, and takes them over."""

import json
import sqlite3
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace
from uuid import uuid4

import comm
import IPython
import pytest
from notebook_driver import Notebook
from page_driver import Lab, View
from test_schedule_again import ask, client  # noqa: F401
from waiting import wait_until

import vgd_kernel as vgd
from vgd_kernel.features.jobs import receipts
from vgd_kernel.features.jobs.notebook import schedule_calls
from vgd_kernel.notebook import server
from vgd_kernel.notebook.cells import page, rerun, session
from vgd_kernel.notebook.drawn import store

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]


def cell(name, limit=10, *, variable="flow", source="orders.csv", target="large.csv"):
    return (
        f'from vgd_kernel import Flow, col\n{variable} = Flow("{name}")\n'
        f'{variable}.read_table("{source}").filter_rows(col("units") > {limit})'
        f'.write_table("{target}")\n'
    )


class Book(Notebook):
    """A notebook in JupyterLab, with a real server."""

    write = Lab.write

    def __init__(self, monkeypatch, client):  # noqa: F811
        self.client, self.file = client, Path("a.ipynb").resolve()
        self.file.write_text("{}")
        super().__init__(monkeypatch)
        self.sources = self.cells

    def _execute(self, shell, cells, *, is_kernel):
        self.patch.setattr(IPython, "get_ipython", lambda: shell)
        self.patch.setattr(shell, "kernel", object(), raising=False)
        for id, source in cells.items():
            writes = {"page": "p", "sources": [*self.cells.items()], "layouts": {}}
            origin = {"session": "s", "page": "p", "path": str(self.file), "writesCells": writes}
            origin["notebook"] = {"metadata": {}, "cells": []}
            request = {
                "header": {"msg_type": "execute_request", "msg_id": uuid4().hex},
                "content": {"code": source},
                "metadata": {"cellId": id, "vgd": origin},
            }
            self.patch.setattr(shell, "parent_header", request, raising=False)
            shell.run_cell(source).raise_error()

    def restart(self):
        """Start a new kernel, in which no cell has run."""
        self._clear(self.shell)
        rerun._flows.clear()
        session._sessions.clear()
        schedule_calls._executions.clear()

    def __getitem__(self, variable):
        return self.shell.user_ns[variable]

    def click_schedule(self, variable="flow", **fields):
        """Add a job as the Jobs panel does."""
        target = ask(self[variable], "hosting.file")
        return self.client.create_job(target, **fields)["id"]

    def rows(self, variable="flow"):
        """Return the former name and the state of each job on a canvas."""
        rows = ask(self[variable], "copies.list")
        return {row["id"]: (row["formerName"], row["isCurrent"]) for row in rows}

    def view(self):
        self.flow.take_edits()
        return View(self, self.flow)

    def targets(self):
        return {job["id"]: Path(job["target"]).name for job in self.client.jobs()}

    def rows_written_by(self, id):
        assert vgd.Job(id, "").run()["state"] == "succeeded"
        return Path("large.csv").read_text().split()[1:]


@pytest.fixture
def book(client, monkeypatch, tmp_path):  # noqa: F811
    client, root = client
    (folder := root / uuid4().hex).mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path))
    monkeypatch.setattr(server, "_connected", [client])
    create = comm.create_comm

    def create_comm(**options):
        is_page = options.get("comm_id") in (page.COMM_ID, store.COMM_ID)
        return SimpleNamespace(send=lambda data: None) if is_page else create(**options)

    monkeypatch.setattr(comm, "create_comm", create_comm)
    Path("orders.csv").write_text("units\n5\n15\n25\n")
    yield (book := Book(monkeypatch, client))
    book.restart()
    for job in client.jobs()[::-1]:
        client.remove_job(job["id"])


def forget_origins():
    """Make the receipts look like those of earlier releases."""
    for file in receipts.receipts_folder(receipts.FLOWS).glob("*.json"):
        receipt = json.loads(file.read_text())
        del receipt["origin"]
        file.write_text(json.dumps(receipt))


def test_the_same_job_runs_the_renamed_flow_after_it_is_taken_over(book):
    book.run("c", cell("draft"))
    options = {"trigger": {"kind": "cron", "cron": "0 6 29 2 *"}, "notify": [{"to": "log"}]}
    id = book.click_schedule(**options)
    assert book.rows_written_by(id) == ["15", "25"]
    before = book.client.job(id)
    book.restart()
    book.run("c", cell("orders", 20))
    assert book.rows() == {id: ("draft", False)}
    ask(book.flow, "copies.update", kind="job", id=id)
    assert book.rows() == {id: ("", True)}
    assert book.targets() == {id: "orders.flow.json"}
    assert book.client.job(id) | {"target": before["target"]} == before
    assert book.rows_written_by(id) == ["25"]
    assert len(book.client.runs(id)) == 2


@pytest.mark.parametrize(
    "prepare",
    [
        forget_origins,
        lambda: Path("untitled.flow.json").unlink(),
        lambda: Path("untitled.flow.json").write_text(Path("untitled.flow.json").read_text() + " "),
    ],
)
def test_all_jobs_are_found_whatever_has_happened_to_their_file(book, prepare):
    book.run("c", cell("untitled"))
    first, second = book.click_schedule(), book.click_schedule(name="weekly")
    prepare()
    book.run("c", cell("orders", 20))
    for id in (first, second):
        assert book.rows()[id] == ("untitled", False)
        ask(book.flow, "copies.update", kind="job", id=id)
    assert [job["name"] for job in book.client.jobs()] == ["orders", "weekly"]
    assert set(book.targets().values()) == {"orders.flow.json"}


@pytest.mark.parametrize(
    "code",
    [
        lambda name: cell(name) + "flow.save()",
        lambda name: f"name = {name!r}\n" + cell("?").replace('"?"', "name"),
    ],
)
def test_a_saved_flow_and_a_computed_name_keep_their_job(book, code):
    book.run("c", code("draft"))
    id = book.click_schedule()
    book.run("c", code("orders"))
    assert book.rows() == {id: ("draft", False)}
    ask(book.flow, "copies.update", kind="job", id=id)
    assert book.targets() == {id: "orders.flow.json"}


@pytest.mark.parametrize("has_origins", [True, False])
def test_another_flow_of_the_notebook_is_offered_nothing(book, has_origins):
    book.run("c", cell("a"))
    book.run("d", cell("b", variable="other", target="b.csv"))
    id = book.click_schedule()
    if not has_origins:
        forget_origins()
    book.restart()
    book.run("d")
    assert book.rows("other") == {}
    book.run("c", cell("renamed"))
    assert (book.rows(), book.rows("other")) == ({id: ("a", False)}, {})


def test_the_job_of_a_deleted_flow_goes_to_no_other_flow(book):
    other = cell("b", variable="other")
    book.run("c", cell("a") + other)
    book.click_schedule()
    book.run("c", other)
    assert book.rows("other") == {}
    book.run("d", cell("new", 0, source="returns.csv"))
    del book.cells["c"]
    book.run("d")
    assert book.rows() == {}


def test_a_flow_that_has_also_moved_to_another_cell_finds_its_job(book):
    book.run("c", cell("a"))
    id = book.click_schedule()
    del book.cells["c"]
    book.run("d", cell("b", 20))
    assert book.rows() == {id: ("a", False)}


def test_two_renamed_flows_of_one_cell_find_their_own_jobs(book):
    book.run("c", cell("a") + cell("b", 20, variable="other"))
    first, second = book.click_schedule(), book.click_schedule("other")
    book.run("c", cell("x") + cell("y", 20, variable="other"))
    assert (book.rows(), book.rows("other")) == ({first: ("a", False)}, {second: ("b", False)})


def test_the_flows_of_a_loop_are_not_taken_for_each_other(book):
    book.run("c", "from vgd_kernel import Flow\nfor name in 'ab':\n    flow = Flow(name)\n"
             "    flow.inject().debug()\n    flow.schedule(None)")  # fmt: skip
    rerun._flows.clear()  # the first flow has no variable, and is collected sooner or later
    assert list(book.rows().values()) == [("", True)]


def test_the_jobs_of_other_notebooks_and_files_are_not_offered(book):
    book.run("c", cell("a"))
    book.click_schedule()
    book.client.create_job(book.flow.save("by-hand.flow.json").resolve())
    book.restart()
    book.file = Path("copy.ipynb").resolve()
    book.file.write_text("{}")
    book.run("c", cell("b"))
    assert book.rows() == {}


@pytest.mark.parametrize(
    "rest",
    [
        "flow.schedule(None)",
        "flow.schedule(3600)\nflow.schedule(7200)",
        "flow.save()\nflow.schedule(None)",
        "flow.schedule(None)\n" + cell("b", variable="other") + "other.schedule(None)",
    ],
)
def test_the_calls_of_a_cell_keep_their_jobs_under_a_new_name(book, rest):
    book.run("c", cell("draft") + rest)
    before = book.targets()
    book.restart()
    book.run("c", cell("orders", 20) + rest)
    assert book.targets() == {id: file.replace("draft", "orders") for id, file in before.items()}
    assert set(book.rows().values()) == {("", True)}


@pytest.mark.parametrize(
    "rest", ["", 'flow.http_request("http://ada:Tr0ub4dor-horse@example.invalid/", disabled=True)']
)
def test_a_job_follows_a_renamed_tab_and_its_undo(book, rest):
    book.run("c", cell("untitled") + rest)
    id, view = book.click_schedule(), book.view()
    view.set("tab", step="1", label="orders")
    assert book.targets()[id].startswith("orders.")
    assert (book.rows(), book.client.job(id)["name"]) == ({id: ("", True)}, "orders")
    view.finish(view.plan(view.change("tab", label="untitled"), step="1", replay=True))
    assert book.targets()[id].startswith("untitled.")
    assert book.rows() == {id: ("", True)}


def test_a_renamed_tab_gives_its_job_no_other_edit(book):
    book.run("c", cell("untitled"))
    id = book.click_schedule()
    book.run("c", cell("untitled", 20))
    book.view().set("tab", label="orders")
    assert (book.rows(), book.targets()) == ({id: ("", False)}, {id: "orders.flow.json"})
    assert book.rows_written_by(id) == ["15", "25"]


def test_a_deployed_flow_keeps_its_name(book):
    book.run("c", cell("untitled"))
    book.flow.hand_over()
    try:
        book.view().set("tab", label="orders")
    finally:
        book.client.remove("untitled")
    assert 'Flow("untitled")' in book.cells["c"]
    assert 'label="orders"' in book.cells["c"]


LOAD = """from vgd_kernel import Flow
flow = Flow("{}")
flow["tab"].configure(parameters={{"file": "unset"}})
start = flow.inject()
rows = start.sql("SELECT * FROM orders", url="sqlite:///shop.db", output="dataframe", since="id")
rows.write_table("${{file}}.csv", append=True)
count = 'flow.set("runs", (flow.get("runs") or 0) + 1); return {{"payload": flow.get("runs")}}'
start.python(count).debug(name="runs")
"""


def test_a_job_keeps_its_parameters_watermark_context_and_followers(book):
    def insert(id):
        with closing(sqlite3.connect("shop.db")) as database, database:
            database.execute("CREATE TABLE IF NOT EXISTS orders (id INTEGER)")
            database.execute("INSERT INTO orders VALUES (?)", (id,))

    stores = '[context]\ndefault_store = "file"\n[context.context_stores.file]\nmodule = "sqlite"'
    Path("vgd.toml").write_text(stores)
    insert(1)
    book.run("c", LOAD.format("draft"))
    job = book.flow.schedule(None, parameters={"file": "new"}, replace=False)
    other = vgd.Flow("after")
    other.inject().debug()
    follower = other.schedule(job)
    assert job.run()["results"] == {"runs": 1}
    insert(2)
    book.run("c", LOAD.format("orders"))
    ask(book.flow, "copies.update", kind="job", id=job.id)
    assert job.run()["results"] == {"runs": 2}
    assert Path("new.csv").read_text().split() == ["id", "1", "2"]
    wait_until(lambda: len(follower.runs()) == 2)
