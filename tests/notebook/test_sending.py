"""A message sent from outside reaches a node that has a button, as it would over a wire."""

import asyncio
import json

import pytest

from vgd_kernel import Flow
from vgd_kernel.app import start_run
from vgd_kernel.cli.main import main
from vgd_kernel.engine import RunOptions
from vgd_kernel.toolkit.telemetry.events import DebugMessage

ROWS = [{"k": "a", "v": 1}]


@pytest.fixture
def flow(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "a.csv").write_text("k,v\na,1\n")
    made = Flow("reading")
    made.add("read table", name="read") >> made.add("debug", name="out")
    return made


def test_send_and_call_reach_read_table(flow):
    with flow.run() as run:
        run.send("read", {"filename": "a.csv", "topic": "sales"})
        assert run.wait(60)
        (msg,) = run.messages("out")
    assert (msg["payload"].to_dict("records"), msg["topic"]) == (ROWS, "sales")
    assert flow.call({"filename": "a.csv"})["payload"].to_dict("records") == ROWS


def test_the_button_still_reads_the_chosen_file(flow):
    flow["read"].set(path="a.csv", atStart=False)
    with flow.run() as run:
        run.send("read")
        assert run.wait(60)
        assert run.frame("out").to_dict("records") == ROWS


def test_the_command_line_reaches_read_table(flow, capsys):
    sent = 'read={"filename": "a.csv"}'
    assert main(["run", str(flow.save()), "--inject", sent, "--until-idle", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["msg"]["payload"]["data"] == [["a", 1]]


def test_the_payload_of_a_job_reaches_read_table(flow):
    events = []

    async def job():
        run = await start_run(flow, flow.registry, RunOptions(observer=events.append))
        run.start_batch("first", "k,v\na,1\n")
        await run.idle(60)
        await run.stop()

    asyncio.run(job())
    (shown,) = [event for event in events if isinstance(event, DebugMessage)]
    assert shown.value.to_dict("records") == ROWS
