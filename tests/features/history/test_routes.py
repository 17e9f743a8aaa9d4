"""The history of real jobs and deployments, through the REST API."""

import asyncio
import contextlib
import json
import sqlite3
from functools import partial

import pytest
from history_flows import code, edited, effect, flow, node
from history_jobs import RUN
from waiting import until_value

from vgd_kernel.cli.main import main
from vgd_kernel.features.history.routes import VIEWS
from vgd_kernel.features.jobs.notebook.job import Job
from vgd_kernel.services.moves import Move

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]

MESSAGES = "/deployments/{name}/recordings"

DIVIDE = flow(
    node("go", "inject", "bill", payload="0", payloadType="num"), effect("bill", "divide"),
    code("divide", "return {'payload': 6 / msg['payload']}", "result"),
    node("result", "debug", wires=[], active=True),
)  # fmt: skip


@pytest.mark.defaults("history")
async def test_a_failed_run_is_opened_after_a_move_and_retried_once(jobs, jp_root_dir):
    await jobs.add("old/a.flow.json", DIVIDE)
    failed = await jobs.run()
    assert (failed["state"], failed["files"]) == ("failed", [])
    (jp_root_dir / "old").rename(jp_root_dir / "new")
    await jobs.keeper.platform.follow_move(Move(jp_root_dir / "old", jp_root_dir / "new"))

    history = await jobs.open(failed)
    assert (history["failed_node"], history["retry"]["is_possible"]) == ("divide", True)
    data = (await jobs.view(failed, "data", args='{"node": "divide"}'))["value"]
    assert data["inputs"][0]["sender"] == "bill"
    await jobs.view(failed, "data", 400, args="[]")
    await jobs.view(failed, "data", 400, question="run.cancel")
    pins = await jobs.view(failed, "pins")
    assert (pins["path"], list(pins["pins"])) == ("new/a.flow.json", ["bill"])
    assert "divide" in (await jobs.retry(failed, 409, node="bill"))["message"]

    fixed = edited(DIVIDE, "divide", code="return {'payload': 6 / (msg['payload'] or 2)}")
    (jp_root_dir / "new/a.flow.json").write_text(json.dumps(fixed))
    retried = await jobs.end(await jobs.retry(failed))
    assert (retried["state"], retried["results"]) == ("succeeded", {"result": 3})
    assert (retried["retry_of"], retried["due_time"]) == (failed["id"], failed["due_time"])
    assert (jp_root_dir / "new/bill.log").read_text() == "0\n"
    assert "already retried" in (await jobs.retry(failed, 409))["message"]
    rows = (await jobs.view(retried, "comparison", before=failed["id"]))["nodes"]
    changes = {row["node"]: row["changes"] for row in rows}
    assert (changes["bill"], changes["divide"]) == ([], ["failed → succeeded", "node edited"])

    await jobs.call("DELETE", "/jobs/{id}", id=jobs.id, expect=204)
    assert not list(jp_root_dir.rglob(".history"))


async def test_python_and_the_command_line_read_and_retry_a_sandboxed_run(
    jobs, jp_root_dir, shared, capsys
):
    entries = flow(
        {"id": "box", "type": "sandbox", "z": "tab"},
        code("many", "node.warn('odd')\nreturn [[{'payload': n} for n in range(30)]]"),
        node("go", "inject", "sum", "many", payload='[{"n": "1"}, {"n": "x"}]', payloadType="json"),
        code("sum", "return {'payload': sum(int(row['n']) for row in msg['payload'])}"),
    )
    await jobs.add("a.flow.json", entries)
    failed = await jobs.run()

    def use():
        past = Job(jobs.id).history()
        assert past.nodes()["state"].to_dict() == {
            "go": "succeeded",
            "many": "succeeded",
            "sum": "failed",
        }
        with pytest.warns(UserWarning, match="Only 20 of 30 messages"):
            past.output("many")
        assert past.bad_rows()["n"].to_dict() == {2: "x"}
        assert past.input() == past.output("go") == [{"n": "1"}, {"n": "x"}]
        assert "pin" in past.debug().entry("go")["vgd"]
        assert main(["history", "show", "a"]) == 0
        shown = capsys.readouterr().out
        assert 'Rows that caused the error of "sum"' in shown
        assert 'Warning from "many": odd' in shown
        assert main(["history", "show", "a", "--node", "sum", "--json"]) == 0
        assert json.loads(capsys.readouterr().out)["msg"]["payload"][1] == {"n": "x"}
        fixed = edited(entries, "sum", code="return {'payload': len(msg['payload'])}")
        (jp_root_dir / "a.flow.json").write_text(json.dumps(fixed))
        assert Job(jobs.id).retry()["state"] == "succeeded"
        assert Job(jobs.id).history().compare(past).loc["sum", "value_after"] == "2"
        assert main(["history", "compare", "a", failed["id"]]) == 0
        assert "failed → succeeded" in capsys.readouterr().out

    with shared:
        await asyncio.to_thread(use)


async def test_a_retry_warns_of_a_later_successful_run_before_it_starts(
    jobs, jp_root_dir, shared, capsys
):
    await jobs.add("a.flow.json", DIVIDE)
    failed = await jobs.run()
    (jp_root_dir / "a.flow.json").write_text(json.dumps(edited(DIVIDE, "divide", code="pass")))
    await jobs.run()
    assert "A later run has succeeded" in (await jobs.open(failed))["retry"]["note"]

    def retry():
        with pytest.raises(UserWarning, match="may overwrite"):  # warnings are errors here
            Job(jobs.id).retry()
        with pytest.raises(UserWarning, match="may overwrite"):
            Job(jobs.id).run(resume=failed["id"])
        assert len(Job(jobs.id).runs()) == 2, "the warning comes before the retry"
        assert main(["history", "retry", "a"]) == 0
        assert capsys.readouterr().err.count("may overwrite") == 1

    with shared:
        await asyncio.to_thread(retry)


async def test_a_resumed_run_does_not_append_its_rows_again(jobs, jp_root_dir):
    (jp_root_dir / "in.csv").write_text("n\n1\n")
    entries = flow(
        node("read", "read table", "save", path="in.csv"),
        node("save", "write table", "fail", path="all.csv", append=True), code("fail", "1 / 0"),
    )  # fmt: skip
    await jobs.add("a.flow.json", entries)
    body = {"resume": (await jobs.run())["id"]}
    (jp_root_dir / "a.flow.json").write_text(json.dumps(edited(entries, "fail", code="pass")))
    resumed = await jobs.call("POST", "/jobs/{id}/runs", id=jobs.id, body=body, expect=202)
    assert (await jobs.end(resumed))["state"] == "succeeded"
    assert (jp_root_dir / "all.csv").read_text() == "n\n1\n"


async def test_a_retry_of_failed_messages_does_not_empty_the_table_again(jobs, jp_root_dir):
    with contextlib.closing(sqlite3.connect(jp_root_dir / "a.db", isolation_level=None)) as db:
        db.executescript("CREATE TABLE t (n INT); CREATE UNIQUE INDEX one ON t (n)")
        setup = "DELETE FROM t; CREATE TEMP TABLE seen (n INT)"
        load = {"file": "a.db", "setup": setup, "query": "INSERT INTO t VALUES (?)"}
        entries = flow(
            node("go", "inject", "each", payload="[1, 1, 2]", payloadType="json"),
            node("each", "split", "load"), node("load", "sql", **load),
        )  # fmt: skip
        await jobs.add("a.flow.json", entries)
        failed = await jobs.run()
        db.execute("DROP INDEX one")
        retried = await jobs.end(await jobs.retry(failed))
        assert (retried["state"], "temporary tables" in retried["warning"]) == ("succeeded", True)
        assert db.execute("SELECT n FROM t ORDER BY n").fetchall() == [(1,), (1,), (2,)]


DUE = "2025-03-01T06:00"


@pytest.fixture
def appending(jobs, jp_root_dir):
    """A function that starts a run in which one node may fail; it returns the run and the rows."""
    (jp_root_dir / "in.csv").write_text("n\n1\n")
    check = "import os\nassert not os.path.exists('{}.broken')\nreturn msg".format
    entries = flow(
        node("read", "read table", "first", path="in.csv"), code("first", check("first"), "save"),
        node("save", "write table", "last", path="all.csv", append=True),
        code("last", check("last")),
    )  # fmt: skip
    trigger = {"kind": "cron", "cron": "0 6 1 3 *", "timezone": "UTC"}

    async def attempt(broken="", *, retry=None, backfill=None, **body):
        if not (jp_root_dir / "a.flow.json").exists():
            await jobs.add("a.flow.json", entries, trigger=trigger)
        for file in jp_root_dir.glob("*.broken"):
            file.unlink()
        (jp_root_dir / f"{broken}.broken").touch()
        post = partial(jobs.call, "POST", id=jobs.id, expect=202)
        if backfill is not None:
            await post("/jobs/{id}/backfills", body={"start": DUE, "end": DUE, **backfill})
            run = (await jobs.call("GET", "/jobs/{id}/runs", id=jobs.id))["runs"][0]
        else:
            run = await (jobs.retry(retry) if retry else post("/jobs/{id}/runs", body=body))
        run, file = await jobs.end(run), jp_root_dir / "all.csv"
        return run, file.read_text().split()[1:] if file.exists() else []

    return attempt


@pytest.mark.long
async def test_a_backfill_appends_again_only_for_a_due_time_that_succeeded(appending):
    await appending("last", due_time=DUE)
    await appending("first", due_time=DUE)
    run, rows = await appending(backfill={})
    assert (run["state"], rows) == ("succeeded", ["1"])
    assert (await appending(backfill={"rerun": True}))[1] == ["1", "1"]


@pytest.mark.long
async def test_a_run_for_a_failed_due_time_appends_once_or_warns(appending, jp_root_dir):
    await appending("last", due_time=DUE)
    run, rows = await appending("last", due_time=DUE)
    assert (run["warning"], rows) == ("", ["1"])
    (jp_root_dir / "in.csv").write_text("n\n22\n")
    run, rows = await appending(due_time=DUE)
    assert (run["state"], "all.csv" in run["warning"], rows) == ("succeeded", True, ["1", "22"])


@pytest.mark.long
async def test_a_resume_does_not_append_the_rows_of_a_retry_again(appending):
    failed, _ = await appending("first")
    assert (await appending("last", retry=failed))[1] == ["1"]
    run, rows = await appending(resume=failed["id"])
    assert (run["state"], rows) == ("succeeded", ["1"])


@pytest.mark.long
async def test_a_retry_does_not_append_rows_that_a_resume_refused(appending, jp_root_dir):
    failed, _ = await appending("last")
    (jp_root_dir / "in.csv").write_text("n\n22\n")
    resumed, _ = await appending(resume=failed["id"])
    run, rows = await appending(retry=resumed)
    assert ("appended different rows" in run["error"], rows) == (True, ["1"])


async def test_a_killed_run_names_its_node_and_only_the_newest_histories_stay(jobs):
    crash = edited(DIVIDE, "divide", code="import os\nos._exit(9)")
    await jobs.add("a.flow.json", edited(crash, "tab", vgd={"history": {"runs": 1}}))
    first, second = await jobs.run(), await jobs.run()
    history = await jobs.open(second)
    assert (history["state"], history["failed_node"]) == ("interrupted", "divide")
    assert "killed" in history["retry"]["note"]
    assert "expired" in (await jobs.open(first, expect=404))["message"]
    assert f"--resume {first['id']}" in (await jobs.retry(first, expect=409))["message"]


async def test_a_run_that_is_stopped_in_blocking_code_keeps_the_input(jobs, jp_root_dir):
    blocking = "open('began', 'w').close()\nimport time\ntime.sleep(3600)"
    (jp_root_dir / "a.csv").write_text("a\n1\n")
    entries = flow(node("read", "read table", "divide", path="a.csv"), code("divide", blocking))
    await jobs.add("a.flow.json", entries)
    run = await jobs.call("POST", "/jobs/{id}/runs", id=jobs.id, expect=202)
    await until_value(lambda: asyncio.to_thread((jp_root_dir / "began").exists), bool)
    await jobs.call("POST", RUN + "/cancel", id=jobs.id, run=run["id"])
    history = await jobs.open(run)
    assert history["nodes"]["divide"]["state"] == "interrupted"
    assert history["retry"]["is_possible"], history["retry"]


def notebook(source):
    cell = {"cell_type": "code", "id": "a", "metadata": {}, "source": source, "outputs": [],
            "execution_count": None}  # fmt: skip
    kernel = {"name": "python3", "display_name": "Python", "language": "python"}
    return {"cells": [cell], "metadata": {"kernelspec": kernel}, "nbformat": 4, "nbformat_minor": 5}


async def test_a_notebook_job_waits_for_its_flow_and_fails_with_it(jobs, jp_root_dir):
    entries = edited(DIVIDE, "go", once=True, onceDelay=1)
    source = f"import vgd_kernel as vgd\nvgd.Flow('late', {entries!r}).run()"
    await jobs.add("a.ipynb", notebook(source))
    run = await jobs.run()
    assert (jp_root_dir / "bill.log").read_text() == "0\n"
    assert run["state"] == "failed"
    assert 'The flow "late" failed: node "divide": ZeroDivisionError' in run["error"]
    assert (await jobs.open(run))["failed_node"] == "divide"


async def test_each_flow_of_a_scheduled_notebook_is_stored(jobs):
    source = (
        f"import vgd_kernel as vgd\nentries = {DIVIDE!r}\n"
        "for name, payload in (('good', 2), ('bad', 0)):\n"
        "    run = vgd.Flow(name, entries).run()\n"
        "    run.send('go', payload)\n    run.wait()"
    )
    await jobs.add("a.ipynb", notebook(source))
    run = await jobs.run()
    assert 'The flow "bad" failed: node "divide": ZeroDivisionError' in run["error"]
    entries = (await jobs.call("GET", RUN + "/history", id=jobs.id, run=run["id"]))["entries"]
    assert [(each["name"], each["state"]) for each in entries] == [
        ("good", "succeeded"), ("bad", "failed"),
    ]  # fmt: skip
    assert (await jobs.open(run, "1"))["nodes"]["divide"]["result"]["value"] == "3.0"
    assert "A notebook ran this flow" in (await jobs.open(run))["retry"]["note"]


async def test_a_deployment_keeps_failed_messages_and_samples_until_it_is_switched_off(call):
    entries = edited(DIVIDE, "bill", code="return {'payload': msg['payload'] - 1}")

    async def deploy(entries, expect):
        await call("PUT", "/deployments/{name}", name="d", body={"flow": entries}, expect=expect)
        status = partial(call, "GET", "/deployments/{name}", name="d")
        await until_value(status, lambda found: found["state"] == "running")

    async def listed():
        return (await call("GET", MESSAGES, name="d"))["entries"]

    await deploy(entries, 201)
    for payload in (1, *range(2, 40), 1):
        body = {"node": "go", "msg": {"payload": payload}}
        await call("POST", "/deployments/{name}/messages", name="d", body=body, expect=202)
    stored = await until_value(
        listed, lambda found: len(found) >= 12 and found[0]["state"] == "failed"
    )
    failed = [each["id"] for each in stored if each["state"] == "failed"]
    assert (len(failed), len(stored)) == (2, 12)
    history = await call("GET", MESSAGES + "/{entry}", name="d", entry=failed[0])
    assert (history["revision"], history["failed_node"]) == (1, "divide")
    assert [history["nodes"][id]["result"]["value"] for id in ("go", "bill")] == ["1", "0"]
    place = {"name": "d", "entry": failed[0], "view": "messages"}
    data = await call("GET", MESSAGES + "/{entry}/{view}", query={"node": "divide"}, **place)
    assert data["inputs"][0]["messages"][0]["msg"]["payload"] == 0

    await deploy(edited(entries, "tab", vgd={"history": False}), 200)
    await until_value(listed, lambda found: not found)


async def test_the_data_of_a_run_its_code_and_a_retry_each_take_a_permission(jobs, without):
    await jobs.add("a.flow.json", DIVIDE)
    run = await jobs.run()
    without("jobs:read")
    await jobs.call("GET", RUN + "/history", id=jobs.id, run=run["id"], expect=403)
    await jobs.open(run, expect=403)
    for view in VIEWS:
        await jobs.view(run, view, 403)
    without("jobs:run")
    await jobs.retry(run, 403)
    assert "node.folder" in json.dumps(await jobs.open(run))
    without("flows:read")
    assert "node.folder" not in json.dumps([await jobs.open(run), await jobs.view(run, "pins")])


async def test_the_history_of_a_deployment_has_no_secret_and_is_guarded_like_messages(
    call, without
):
    secret = "swordfish-of-a-deployment"
    entries = flow(
        node("go", "inject", "make"),
        code("make", "return {'payload': [{'key': env.get('KEY')}]}", "bad"),
        code("bad", "int(msg['payload'][0]['key'])"),
    )
    entries = edited(entries, "tab", env=[{"name": "KEY", "type": "cred", "value": secret}])
    await call("PUT", "/deployments/{name}", name="d", body={"flow": entries}, expect=201)
    get = partial(call, "GET", name="d")
    await until_value(partial(get, "/deployments/{name}"), lambda it: it["state"] == "running")
    await call("POST", "/deployments/{name}/messages", name="d", body={"node": "go"}, expect=202)
    listed = await until_value(partial(get, MESSAGES), lambda it: "ValueError" in str(it))
    id = listed["entries"][0]["id"]
    query = {"node": "bad", "args": '{"node": "bad"}', "before": id}
    requests = [
        partial(get, MESSAGES),
        partial(get, MESSAGES + "/{entry}", entry=id),
        *(partial(get, MESSAGES + "/{entry}/{view}", entry=id, view=v, query=query) for v in VIEWS),
    ]
    answers = json.dumps([await request() for request in requests])
    assert '"[secret]"' in answers
    assert "swordfish" not in answers
    without("deployments:read")
    for request in (*requests, partial(get, "/deployments/{name}/messages")):
        await request(expect=403)
