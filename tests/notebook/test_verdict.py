"""How a run starts and ends: first steps, states, and the verdict that all callers share."""

import asyncio
import json
import re
import subprocess
import sys

import pytest

from vgd_kernel import Flow
from vgd_kernel.cli.main import main
from vgd_kernel.features.jobs.cli import flow_process
from vgd_kernel.features.jobs.run_history.stored import StoredRun
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.model import Node, NodeSpec, installed
from vgd_kernel.model.errors import CallError
from vgd_kernel.notebook import job_flows
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.services.run_record import FOLDER_VARIABLE
from vgd_kernel.toolkit.runtime.append_log import WARNINGS
from vgd_kernel.toolkit.runtime.platform_context import platform

pytestmark = pytest.mark.integration


class Step(Node):
    """Passes on the ID of its message, or waits for an input that never comes."""

    spec = NodeSpec(type="step", category="function", color="#DDDDDD", icon="cog")
    waits_for: str = ""

    def can_be_first_step(self):
        return True

    def start(self, ctx):
        platform(ctx).watch_inputs(lambda: self.waits_for)
        return lambda msg: ctx.send({**msg, "payload": msg["_msgid"]})


def flow_of(*entries):
    registry = installed().copy()
    registry.add(Step)
    nodes = [{"z": "tab", "wires": [[]], **entry} for entry in entries]
    return Flow("test", [{"id": "tab", "type": "tab"}, *nodes], registry=registry)


@pytest.fixture
def steps():
    return flow_of(
        {"id": "a", "type": "step", "wires": [["c"]]},
        {"id": "b", "type": "step"},
        {"id": "c", "type": "step"},
    )


def received(run):
    return {id: node.received for id, node in run.counters().items()}


def test_the_first_wait_starts_the_first_steps_once_with_one_id(steps):
    assert not steps.check()
    with steps.run() as run:
        assert received(run) == {"a": 0, "b": 0, "c": 0}
        assert run.output("a") == run.output("b")
        run.wait()
        assert received(run) == {"a": 1, "b": 1, "c": 1}


def test_a_program_that_sends_to_a_first_step_starts_no_other(steps):
    with steps.run() as run:
        run.send("a")
        run.wait()
        assert received(run) == {"a": 1, "b": 0, "c": 1}


def test_running_up_to_a_node_starts_the_first_steps_before_it(steps):
    with steps.run_part("c", "to") as run:
        run.wait()
        assert (received(run)["a"], received(run)["c"]) == (1, 1)


def node(id, type, *targets, **fields):
    return {"id": id, "type": type, "wires": [list(targets)], **fields}


def code(id, source, *targets):
    return node(id, "python", *targets, code=source)


GO = node("go", "inject", "a", "b", once=True, onceDelay=0.01)
PASSES, FAILS = code("a", "return msg"), code("a", "1 / 0")
JOIN = node("join", "join", mode="custom", count="2")
BRANCH = code("a", "return msg", "join")
TABLE = code("a", "return {'payload': [{'x': 1}]}", "append")
CLOSING = node("a", "function", func="return msg", finalize="throw new Error('not flushed')")
OUTCOMES = {
    "everything ran": ([GO, PASSES], ""),
    "an error": ([GO, FAILS], "ZeroDivisionError"),
    "a caught error": ([GO, FAILS, node("catch", "catch")], ""),
    "a skipped node": ([GO, PASSES, node("x", "no such type")], "skipped"),
    "a disabled node": ([GO, PASSES, node("x", "no such type", d=True)], ""),
    "an invalid field": ([GO, node("a", "filter rows", rules=[{"test": "="}])], "skipped"),
    "a missing input": ([GO, BRANCH, code("c", "return msg", "join"), JOIN], "still waits"),
    "a branch not taken": ([GO, BRANCH, code("b", "return None", "join"), JOIN], ""),
    "a missing table": (
        [GO, TABLE, code("c", "return msg", "append"), node("append", "append tables")],
        'Node "append tables (append)" still waits for another table',
    ),
    "an error while stopping": ([GO, CLOSING], "not flushed"),
    "nothing ran": ([PASSES], "No node ran"),
}


class Reports:
    def progress(self, *_):
        pass


@pytest.mark.parametrize("outcome", OUTCOMES)
def test_a_notebook_the_command_a_job_and_its_history_agree(outcome, tmp_path, capsys):
    entries, reason = OUTCOMES[outcome]
    flow, file = flow_of(*entries), tmp_path / "a.flow.json"
    file.write_text(json.dumps(flow.entries()))
    with flow.run() as run:
        run.wait()
        state = "ready" if outcome == "nothing ran" else "failed" if reason else "finished"
        if outcome == "an error while stopping":
            run.stop()
        assert run.verdict().state == state
        assert f'"test" {state}' in repr(run)

    assert main(["run", str(file), "--until-idle"]) == bool(reason)
    assert reason in capsys.readouterr().err

    task = {"folder": str(tmp_path), "parameters": {}, "target": str(file)}
    if reason:
        with pytest.raises(TargetError, match=re.escape(reason)):
            flow_process.execute(task, Reports())
    else:
        flow_process.execute(task, Reports())
    index = json.loads(next(tmp_path.glob(".history/1/index*")).read_text())
    assert index["state"] == ("failed" if reason else "succeeded")


def test_a_batch_is_ready_then_runs_then_finishes_and_stays_usable():
    with flow_of(code("a", "await msg['payload'].wait()\nreturn {'payload': 1}")).run() as run:
        assert str(run.verdict()) == "Ready"
        for _ in range(2):
            gate = asyncio.Event()
            run.send("a", gate)
            assert str(run.verdict()) == "Running"
            engine_loop().call(gate.set)
            assert run.output("a") == 1
            assert re.fullmatch(r"Finished in \d+\.\d s", str(run.verdict()))
            assert run.running


def test_a_flow_with_a_source_that_repeats_is_listening():
    with flow_of(node("go", "inject", repeat="3600")).run() as run:
        run.wait()
        assert str(run.verdict()) == "Listening"


def test_a_step_that_still_waits_fails_the_run():
    with flow_of(node("a", "step", waits_for='"b"')).run() as run:
        run.wait()
        assert run.verdict().reason == 'Node "step (a)" still waits for "b".'


def test_an_error_is_handled_by_a_caller_or_by_reading_the_logs_but_not_by_send(caplog):
    with flow_of(code("a", "1 / 0", "out"), node("out", "debug")).run() as run:
        with pytest.raises(CallError):
            run.call(1, input="a")
        assert not run.verdict().failures
        assert not caplog.text
        run.logs()
        run.send("a")
        run.wait()
        assert run.verdict().state == "failed"
        assert 'Warning in flow "test": node "python (a)": ZeroDivisionError' in caplog.text
        run.logs()
        assert run.verdict().state == "finished"


@pytest.mark.parametrize("handling", ["call", "logs", "logs after stop", "none"])
def test_the_history_of_a_notebooks_flow_follows_its_verdict(handling, tmp_path, monkeypatch):
    monkeypatch.setenv(FOLDER_VARIABLE, str(tmp_path))
    monkeypatch.setattr(job_flows, "_runs", [])
    with flow_of(code("a", "1 / 0", "out"), node("out", "debug")).run() as run:
        if handling == "call":
            with pytest.raises(CallError):
                run.call(1, input="a")
        else:
            run.send("a")
            run.wait()
        if handling == "logs":
            run.logs()
    if handling == "logs after stop":
        run.logs()
    stored = StoredRun.open(tmp_path / ".history/1")
    summary, has_failed = stored.summary(), handling == "none"
    assert bool(run.verdict().failures) == has_failed
    assert summary["state"] == ("failed" if has_failed else "succeeded")
    assert summary["failed_node"] == ("a" if has_failed else "")
    assert "ZeroDivisionError" in stored.nodes["a"]["errors"][0]["text"]


@pytest.mark.parametrize(
    ("use", "warning"),
    [
        ("nothing", 'builds the flow "daily" but never runs it. Add flow.run(wait=True)'),
        ("output", 'runs only a part of the flow "daily", not "out.csv".'),
        ("run", ""),
        ("save", ""),
        ("listen", ""),
    ],
)
def test_a_scheduled_notebook_is_warned_of_a_batch_that_never_ran(
    use, warning, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv(FOLDER_VARIABLE, str(tmp_path))
    flow = Flow("daily")
    job_flows.note_built(flow)  # as in a cell
    rows = flow.inject([{"a": 1}]).sort_rows("a")
    rows.write_table("out.csv")
    uses = {
        "nothing": lambda: None,
        "output": rows.output,
        "run": lambda: flow.run(wait=True),
        "save": flow.save,
        "listen": lambda: flow.http_in("/a").http_response(),
    }
    uses[use]()
    job_flows.finish_flows()
    file = tmp_path / WARNINGS
    assert warning in file.read_text() if warning else not file.exists()


def test_a_job_waits_for_a_batch_whatever_its_fields_are_named(tmp_path, monkeypatch):
    monkeypatch.setenv(FOLDER_VARIABLE, str(tmp_path))
    monkeypatch.setattr(job_flows, "_runs", [])
    monkeypatch.setattr(job_flows, "GRACE_S", 0)
    flow = Flow("daily")
    flow.junction(id="start").delay(0.2).debug()
    flow.add("endpoint", address="https://example.com", repeat=True)  # it retries calls
    with flow.run() as run:
        run.send("start")
        job_flows.finish_flows()
        assert run.verdict().state == "finished"


def test_a_script_is_warned_of_skipped_nodes(caplog):
    with flow_of(PASSES, node("x", "no such type")).run():
        assert 'Node "no such type (x)" was skipped' in caplog.text


@pytest.mark.starts("python")
def test_a_script_that_ends_before_its_batch_is_warned():
    script = "import vgd_kernel as v; f = v.Flow(); f.junction(id='a').delay(60); f.run().send('a')"
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, check=True)
    assert b"The program ended before the run did" in done.stderr


def test_a_wire_from_an_output_that_does_not_exist_is_reported():
    flow = flow_of(node("sort", "sort rows") | {"wires": [[], ["out"]]}, node("out", "debug"))
    assert [each.field for each in flow.check() if "no such output" in each.seen] == ["wires.1"]


def test_a_stopped_run_no_longer_listens():
    flow = Flow("clock")
    flow.inject(1, repeat=3600).debug()
    with flow.run() as run:
        run.wait()
        assert run.verdict().state == "listening"
    assert str(run.verdict()) == "Stopped"
