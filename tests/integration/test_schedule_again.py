"""Running a cell again updates its job, and a canvas knows the copies of its flow."""

import json
import os
import shutil
from pathlib import Path
from uuid import uuid4

import pytest
from notebook_driver import Notebook as Book
from waiting import wait_until

import vgd_kernel as vgd
from vgd_kernel.cli.main import main
from vgd_kernel.features.jobs import receipts
from vgd_kernel.features.jobs.notebook import generated_files, schedule_calls
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook import server
from vgd_kernel.notebook.drawn.notebook import Cell, Notebook
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.services.client import Client
from vgd_kernel.settings import read_settings

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]


@pytest.fixture(scope="module")
def client(tmp_path_factory):
    with Client.embedded(root := tmp_path_factory.mktemp("root")) as client:
        yield client, root


class Session:
    """Runs the cells of a notebook against a real server."""

    def __init__(self, monkeypatch, client, folder):
        self.patch, self.client, self.file = monkeypatch, client, folder / "a.ipynb"
        self.file.write_text("{}")
        self.cells = ["c", "d"]
        for module in (generated_files, schedule_calls):
            monkeypatch.setattr(module, "this_notebook", lambda: Notebook(folder, self.file))
        self.restart()

    def restart(self):
        self.patch.setattr(schedule_calls, "_executions", {})

    def run(self, source, cell="c", value="one", **options):
        origin = {"writesCells": {"sources": [[id, ""] for id in self.cells]}}
        running = Cell(cell, source, uuid4().hex, origin=origin, **options)
        self.patch.setattr(schedule_calls, "running_cell", lambda: running)
        names = {"vgd": vgd, "flow": built(value), "built": built}
        exec(source, names)
        return names["flow"]

    def jobs(self):
        return {job["id"]: job for job in self.client.jobs()}

    def ids(self):
        return {job["name"]: id for id, job in self.jobs().items()}

    def value_of(self, id):
        target = Path.cwd().parent / self.jobs()[id]["target"]
        return vgd.Flow.load(target).entry("out")["name"]


def built(value):
    flow = vgd.Flow("rides")
    flow.inject().debug(id="out", name=value)
    flow["tab"].configure(parameters={"city": ""})
    return flow


@pytest.fixture
def session(client, monkeypatch, tmp_path):
    client, root = client
    (folder := root / uuid4().hex).mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path))
    monkeypatch.setattr(server, "_connected", [client])
    yield Session(monkeypatch, client, folder)
    for job in client.jobs():
        client.remove_job(job["id"])


def test_an_edited_call_keeps_its_job_after_a_restart(session):
    session.run('flow.schedule("0 6 * * *", name="daily", retries=2)')
    (id,) = session.jobs()
    session.client.change_job(id, timeout_s=60, paused=True)
    session.restart()
    session.run('flow.schedule("0 7 * * *", name="morning")', value="two")
    (job,) = session.jobs().values()
    assert (job["id"], job["name"], job["trigger"]["cron"]) == (id, "morning", "0 7 * * *")
    assert (job["retries"]["times"], job["timeout_s"], job["paused"]) == (0, 60, True)
    assert session.value_of(id) == "two"
    assert [file.name for file in Path().glob("*.flow.json")] == ["rides.flow.json"]


def test_parameters_from_the_form_stay_unless_the_call_has_set_some(session):
    session.run('flow.schedule("0 6 * * *")')
    (id,) = session.jobs()
    session.client.change_job(id, parameters={"city": "Oslo"})
    session.run('flow.schedule("0 7 * * *")')
    assert session.jobs()[id]["parameters"] == {"city": "Oslo"}
    session.run('flow.schedule("0 7 * * *", parameters={"city": "Bergen"})')
    assert session.jobs()[id]["parameters"] == {"city": "Bergen"}
    session.run('flow.schedule("0 7 * * *")')
    assert session.jobs()[id]["parameters"] == {}


def test_a_deleted_job_is_created_again(session):
    source = 'flow.save("own.flow.json"); vgd.schedule("own.flow.json", 60)'
    session.run(source)
    session.client.remove_job(*session.jobs())
    session.run(source)
    (id,) = session.jobs()
    session.run(source)
    assert list(session.jobs()) == [id]


@pytest.mark.parametrize(
    "code",
    [
        lambda names: "\n".join(f'flow.schedule("0 6 * * *", name="{name}")' for name in names),
        lambda names: f'for n in {names}:\n    flow.schedule(60, name=f"{{n}}")',
    ],
)
def test_the_calls_of_one_cell_keep_their_own_jobs(session, code):
    session.run(code(["oslo", "rome"]))
    ids = session.ids()
    session.run(code(["bern", "rome", "oslo"]), value="two")
    assert session.ids().items() > ids.items()
    assert [session.value_of(id) for id in session.jobs()] == ["two"] * 3


@pytest.mark.parametrize(
    "call",
    [
        'vgd.Flow.load(f"{r}.flow.json").schedule(60)',
        'vgd.Flow.load(f"{r}/rides.flow.json").schedule(60)',
        'vgd.schedule(f"{r}.flow.json", 60)',
        "built(r).schedule(60, name=r)",
        "built(r).schedule(60, parameters=dict(city=r))",
    ],
)
def test_a_new_first_item_of_a_loop_does_not_take_the_only_job(session, call):
    for region in ("north", "south"):
        named = vgd.Flow(region)
        named.inject().debug(id="out", name=region)
        named.save(f"{region}.flow.json")
        Path(region).mkdir()
        built(region).save(f"{region}/rides.flow.json")
    session.run(f"for r in ['south']:\n    {call}")
    (south,) = session.jobs()
    for _ in range(2):
        session.run(f"for r in ['north', 'south']:\n    {call}")
        assert [session.value_of(id) for id in session.jobs()] == ["south", "north"]
        assert next(iter(session.jobs())) == south


def test_a_call_keeps_its_job_only_while_the_name_or_the_file_stays(session):
    for file in "abc":
        built(file).save(f"{file}.flow.json")
    session.run('vgd.schedule("a.flow.json", 60)')
    (id,) = session.jobs()
    session.run('vgd.schedule("a.flow.json", 60, name="daily")')
    session.run('vgd.schedule("b.flow.json", 60, name="daily")')
    assert session.ids() == {"daily": id}
    session.run('vgd.schedule("c.flow.json", 60)')
    assert [session.value_of(each) for each in session.jobs()] == ["b", "c"]


def test_a_renamed_flow_keeps_its_job(session):
    code = "renamed = vgd.Flow({!r})\nrenamed.inject().debug()\nrenamed.schedule(60)"
    session.run(code.format("draft"))
    (id,) = session.jobs()
    session.run(code.format("final"))
    assert list(session.jobs()) == [id]


def test_a_job_recorded_by_its_flow_s_name_is_matched_once_the_flow_has_a_file(session):
    session.run('flow.schedule(60, name="a")')
    (id,) = session.jobs()
    session.run('flow.save("own.flow.json"); flow.schedule(60, name="b")')
    assert session.ids() == {"b": id}


def test_jobs_of_one_name_are_told_apart_by_their_arguments(session, caplog):
    loop = 'for c in {}:\n    built(c + "{}").schedule({}, parameters=dict(city=c))'
    session.run(loop.format(["oslo", "rome"], 1, 60))
    session.run("flow.schedule(30)", cell="d")
    oslo, rome, other = session.jobs()
    session.run(loop.format(["rome", "oslo"], 2, 120))
    values = {id: session.value_of(id) for id in session.jobs()}
    assert values == {oslo: "oslo2", rome: "rome2", other: "one"}
    assert "duplicate" not in caplog.text


def test_a_copy_gets_its_own_job_but_a_renamed_notebook_or_moved_cell_does_not(session):
    source = 'flow.schedule("0 6 * * *", name="daily")'
    session.run(source)
    (id,) = session.jobs()
    copy = Path(shutil.copy(session.file, "copy.ipynb")).resolve()
    renamed = session.file.rename("renamed.ipynb").resolve()
    session.restart()
    session.file = copy
    session.run(source, value="copied")
    assert [session.value_of(each) for each in session.jobs()] == ["one", "copied"]
    session.restart()
    session.file, session.cells = renamed, ["pasted"]
    session.run(source, cell="pasted", value="renamed")
    assert [session.value_of(each) for each in session.jobs()] == ["renamed", "copied"]
    assert next(iter(session.jobs())) == id


@pytest.mark.parametrize("source", ["flow.schedule(60)", "flow.schedule(60, replace=False)"])
def test_a_new_notebook_at_the_path_of_a_renamed_one_has_no_jobs(session, source):
    session.run(source)
    (first,) = session.jobs()
    renamed = session.file.rename("renamed.ipynb").resolve()
    session.file.write_text("{}")
    session.restart()
    assert ask(built("new"), "copies.list") == []
    session.run(source, value="new")
    assert [session.value_of(id) for id in session.jobs()] == ["one", "new"]
    session.file = renamed
    assert [each["id"] for each in ask(built("two"), "copies.list")] == [first]
    ask(built("two"), "copies.update", kind="job", id=first)
    assert [session.value_of(id) for id in session.jobs()] == ["two", "new"]


def test_a_notebook_that_git_replaces_keeps_its_job(session):
    session.run("flow.schedule(60)")
    session.file.unlink()
    for file in (other := Path("other.ipynb"), session.file):
        file.write_text("{}")
    for file in receipts.receipts_folder("").glob("*-*/*.json"):  # the inode is used again
        file.write_text(json.dumps(receipts.read_receipt(file) | {"inode": other.stat().st_ino}))
        os.utime(file, (0, other.stat().st_mtime - 60))
    session.restart()
    session.run("flow.schedule(60)", value="two")
    assert [session.value_of(id) for id in session.jobs()] == ["two"]


@pytest.mark.parametrize("is_deleted", [False, True])
def test_a_notebook_that_the_server_moves_away_or_deletes_leaves_no_job(session, is_deleted):
    session.run("flow.schedule(60)")
    Path("away").mkdir()
    moved = session.file.rename("away/a.ipynb").resolve()
    receipts.follow_move(read_settings(Path.cwd()), session.file, None if is_deleted else moved)
    session.file.write_text("{}")
    session.run("flow.schedule(60)", value="new")
    session.file = moved
    session.run("flow.schedule(60)", value="two")
    assert [session.value_of(id) for id in session.jobs()] == ["two", "new"]


def test_renaming_the_second_notebook_at_a_path_does_not_take_the_first_one_s_job(session):
    session.run("flow.schedule(60)")
    path, first = session.file, session.file.rename("first.ipynb").resolve()
    path.write_text("{}")
    second = path.rename("second.ipynb").resolve()
    receipts.follow_move(read_settings(Path.cwd()), path, second)
    for file, jobs in ((first, 1), (second, 0)):
        session.file = file
        assert len(ask(built("one"), "copies.list")) == jobs


def test_an_untitled_flow_is_offered_a_name(session, capsys):
    code = 'flow = vgd.Flow("untitled")\nflow.inject(name="tick").debug()\nflow.schedule(60)'
    flow = session.run(code)
    assert 'pass name="tick"' in "".join(capsys.readouterr())
    ask(flow, "hosting.schedule", every_s=60, name=ask(flow, "hosting.job_name"))
    assert set(session.ids()) == {"untitled", "tick"}
    assert ask(flow, "hosting.job_name") == "tick-2"
    assert ask(built("one"), "hosting.job_name") == ""


def test_two_cells_can_share_a_job(session):
    for _ in range(2):
        session.run("flow.schedule(60)")
        session.run("flow.schedule(90, replace=True)", cell="d", value="two")
        assert [session.value_of(id) for id in session.jobs()] == ["two"]


def test_replace_resets_the_options_that_a_script_leaves_out(session, caplog):
    def run(arguments):
        session.restart()
        session.run(f"flow.schedule({arguments})", is_unattended=True)

    run("60, retries=2, replace=True")
    (id,) = session.jobs()
    run("120, replace=True")
    (job,) = session.jobs().values()
    assert (job["id"], job["trigger"]["every_s"], job["retries"]["times"]) == (id, 120, 0)
    assert "duplicate" not in caplog.text
    assert "lost these settings: retries." in caplog.text
    run("120, replace=False")
    assert len(session.jobs()) == 2
    with pytest.raises(FlowError, match='2 jobs are named "rides"'):
        run("120, replace=True")


@pytest.mark.parametrize(
    "call", ["flow.schedule(", 'flow.save("own.flow.json"); vgd.schedule("own.flow.json", ']
)
def test_a_script_updates_the_job_of_the_same_name_and_file(session, call):
    def run(arguments, value="one"):
        session.run(f"{call}{arguments})", value=value, is_unattended=True)

    run("60, parameters={'city': 'Oslo'}, retries=2")
    (id,) = session.jobs()
    run("120, parameters={'city': 'Oslo'}", "two")
    (job,) = session.jobs().values()
    assert (job["id"], job["trigger"]["every_s"], job["retries"]["times"]) == (id, 120, 2)
    assert session.value_of(id) == "two"
    for other in ("parameters={'city': 'Rome'}", ""):
        with pytest.raises(FlowError, match=r"other parameters.*name=.*replace=True"):
            run(f"60, {other}", "two" if "save" in call else "refused")
    assert (session.jobs(), session.value_of(id)) == ({id: job}, "two")
    run(f"60, parameters={{'city': 'Rome'}}, name={job['name']!r}")
    assert [each["parameters"] for each in session.jobs().values()] == [{"city": "Rome"}]
    run("60, parameters={'city': 'Bern'}, name='second'")
    assert len(session.jobs()) == 2


def test_a_cell_updates_a_job_that_was_added_elsewhere(session):
    built("one").save("own.flow.json")
    id = session.client.create_job(str(Path("own.flow.json").resolve()))["id"]
    session.run('vgd.schedule("own.flow.json", 60)')
    assert {key: job["when"] for key, job in session.jobs().items()} == {id: "every 1 min"}


def test_replace_warns_of_a_namesake_that_runs_another_file(session, caplog):
    other = "import vgd_kernel as vgd\nflow = vgd.Flow('other')\nflow.inject(once=True).debug()\n"
    session.run(f"{other}flow.schedule(60, name='rides')", is_unattended=True)
    session.run("flow.schedule(60, replace=True)", is_unattended=True)
    assert len(session.jobs()) == 2
    assert "was not replaced" in caplog.text


def ask(flow, question, **args):
    answer = engine_loop().wait(flow.canvas.questions.frame({"question": question, "args": args}))
    assert "error" not in answer, answer
    return answer["value"]


def test_a_job_whose_call_is_gone_is_found_and_can_be_paused_and_deleted(session):
    a, b = 'flow.schedule(60, name="a")', 'flow.schedule(90, name="b")'
    session.run(f"{a}\n{b}")
    ids = session.ids()
    assert schedule_calls.orphaned_jobs({"c": f"{a}\n{b}"}) == set()
    flow = session.run(b)
    assert schedule_calls.orphaned_jobs({"c": b}) == {ids["a"]}
    assert schedule_calls.orphaned_jobs({"c": "go()", "d": f"def go(): {b}"}) == {ids["a"]}
    for sources in ({"c": f"# {b}"}, {"d": ""}):
        assert schedule_calls.orphaned_jobs(sources) == set(ids.values())
    for action, is_paused in (("Pause", True), ("Pause", True), ("Resume", False)):
        ask(flow, "copies.act", kind="job", id=ids["a"], action=action)
        assert session.jobs()[ids["a"]]["paused"] is is_paused
    assert "Started" in ask(flow, "copies.act", kind="job", id=ids["a"], action="Run now")["text"]
    assert len(session.client.runs(ids["a"])) == 1
    ask(flow, "copies.act", kind="job", id=ids["a"], action="Remove")
    assert list(session.ids()) == ["b"]


def test_a_canvas_compares_and_updates_the_copies_of_its_flow(session):
    def current(flow):
        return {row["name"]: row["isCurrent"] for row in ask(flow, "copies.list")}

    flow = session.run('flow.schedule(60, name="a"); flow.schedule(90, name="b"); flow.hand_over()')
    assert current(flow) == {"a": True, "b": True, "rides": True}
    assert current(vgd.Flow("other")) == {}

    flow = built("one")  # as after a restart
    flow["out"].move(900, 900)
    flow.pin("inject", 3)
    assert all(current(flow).values())
    flow.update("out", {"name": "two"})
    assert current(flow) == {"a": False, "b": False, "rides": False}
    a, b = session.jobs()
    compared = ask(flow, "copies.compare", kind="job", id=a)
    assert json.dumps(compared["saved"], sort_keys=True).replace('"one"', '"two"') == json.dumps(
        compared["current"], sort_keys=True
    )

    ask(flow, "copies.update", kind="job", id=a)
    ask(flow, "copies.update", kind="deployment", id="rides")
    assert current(flow) == {"a": True, "b": False, "rides": True}
    assert (session.value_of(a), session.value_of(b)) == ("two", "one")
    session.client.remove("rides")


def test_updating_a_deployment_computes_its_table_again(session, tmp_path, caplog, capsys):
    source, result = tmp_path / "orders.csv", tmp_path / "large.csv"
    source.write_text("qty\n10\n20\n30\n")
    flow = vgd.Flow("orders")
    large = flow.read_table(str(source)).filter_rows(vgd.col("qty") > 10)
    large.write_table(str(result))
    deployment = flow.deploy()
    try:
        wait_until(lambda: result.exists() and result.read_text().split() == ["qty", "20", "30"])
        large.configure(vgd.col("qty") > 20)
        ask(flow, "copies.update", kind="deployment", id="orders")
        wait_until(lambda: result.read_text().split() == ["qty", "30"])
        assert 'kind="full"' not in caplog.text
        large.configure(vgd.col("qty") > 0)
        flow.deploy()
        assert 'kind="full"' in caplog.text
        flow.deploy(kind="full")
        wait_until(lambda: result.read_text().split() == ["qty", "10", "20", "30"])
        flow.save(file := tmp_path / "orders.flow.json")
        assert main(["deploy", str(file)]) == 0
        assert "--kind full" in capsys.readouterr().err
    finally:
        deployment.remove()


@pytest.mark.long("notebook/cells/test_program.py")
def test_a_deployment_s_debugger_finds_a_drawn_node(session, monkeypatch):
    book = Book(monkeypatch, 'from vgd_kernel import Flow\nflow = Flow("drawn")', "flow.inject()")
    book.run("c1")
    book.draw(lambda c: c.add("debug", "new", after="inject"))
    flow, id = book.flow, book.canvas().id("new")
    hosting = flow.canvas and flow._backend.hosting
    deployment = flow.deploy()
    try:
        wait_until(lambda: hosting.is_shown and hosting._socket, "the canvas to follow it")
        assert [each["node"] for each in ask(flow, "debug.set", node=id)["breakpoints"]] == [id]
        deployment.send("inject")
        wait_until(lambda: ask(flow, "debug.state")["held"], "a paused message")
        (held,) = ask(flow, "debug.state")["held"]
        assert held["node"] == id
    finally:
        hosting.close()
        session.client.remove("drawn")
