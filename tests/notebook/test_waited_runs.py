"""``flow.run(wait=True)`` runs a flow as a job would, and steps in a batch have no time limit."""

import _thread
import threading
import traceback
from pathlib import Path

import pytest
from waiting import wait_until

from vgd_kernel import Flow
from vgd_kernel.model.errors import CallError, FlowError, RunFailedError
from vgd_kernel.notebook.canvas_backend import CanvasBackend
from vgd_kernel.toolkit.security.redaction import conceal

pytestmark = pytest.mark.exhaustive

ENDLESS = """
import pathlib, time

def handle(msg):
    pathlib.Path("began").touch()
    try:
        while True:
            time.sleep(0.01)
    finally:
        pathlib.Path("ended").touch()
"""

MANY_ROWS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 100001) "
MANY_ROWS += "SELECT i FROM n"


@pytest.fixture
def flow(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    flow = Flow("load")
    yield flow
    flow.stop()


def test_it_clicks_each_inject_node_once_and_stops_at_the_end(flow):
    flow.gather(flow.inject(1), flow.inject(2, once=True)).debug()
    run = flow.run(wait=True)
    assert sorted(run.values()) == [1, 2]
    assert (run.running, run.verdict().state) == (False, "finished")


def test_it_ignores_pins(flow, monkeypatch):
    monkeypatch.setattr("vgd_kernel.notebook.pinning.is_unattended", lambda: False)
    step = flow.inject(1).change(payload=2)
    flow.pin(step, 3)
    assert flow.run(wait=True).output(step) == 2


def test_it_prints_each_warning_once(flow, caplog):
    flow.inject([1, 2]).split().python("node.warn('careful')", name="step")
    flow.run(wait=True)
    assert caplog.messages == ['Warning in flow "load": node "step": careful']


def test_it_warns_of_a_step_that_nothing_starts(flow, caplog):
    flow.inject(1).debug()
    flow.write_table("out.csv")
    flow.run(wait=True)
    assert 'node "out.csv" (write table), field "wires": This node is unreachable' in caplog.text


def test_an_exported_script_fails_with_its_flow(flow):
    flow.inject(1).python("raise ValueError('bad')")
    with pytest.raises(RunFailedError, match="ValueError: bad"):
        exec(flow.to_python(), {"__name__": "__main__"})


def test_a_failed_check_raises_and_nothing_is_written(flow, caplog):
    Path("t.csv").write_text("id\n1\n1\n")
    check = flow.read_table("t.csv").check_table([{"test": "unique", "columns": ["id"]}])
    check.write_table("out.csv")
    with pytest.raises(RunFailedError, match='The flow "load" failed') as raised:
        flow.run(wait=True)
    assert raised.value.nodes == (check.id,)
    assert not Path("out.csv").exists()
    assert caplog.messages == []


def test_a_caught_error_is_no_failure(flow):
    flow.inject().python("raise ValueError('bad')")
    flow.catch().change(payload="handled").debug()
    assert flow.run(wait=True).values() == ["handled"]


def test_a_flow_in_which_nothing_runs_fails(flow):
    flow.change(payload=1).debug()
    with pytest.raises(RunFailedError, match="No node ran"):
        flow.run(wait=True)


def test_auto_waits_for_a_batch(flow):
    flow.inject(payload=1).python(lambda msg: 1 / 0)
    with pytest.raises(RunFailedError, match="ZeroDivisionError"):
        flow.run(wait="auto")


def test_auto_accepts_an_empty_flow_and_leaves_a_stream_running(flow):
    with flow.run(wait="auto") as run:
        assert run.running
    flow.inject(repeat=3600).debug()
    with flow.run(wait="auto") as run:
        assert run.running


def parse(text):
    import json

    return json.loads(text)


def fetch(msg):
    return {"payload": parse("{")}


@pytest.mark.parametrize("run_in", ["loop", "thread"])
@pytest.mark.parametrize("start", [lambda flow: flow.run(wait=True), Flow.call])
def test_a_cell_shows_the_failed_step_and_only_the_users_frames(flow, start, run_in):
    flow.inject().python(fetch, run_in=run_in).debug()
    with pytest.raises((RunFailedError, CallError)) as raised:
        start(flow)
    shown = "\n".join(raised.value._render_traceback_())
    assert 'node "fetch": JSONDecodeError' in shown
    assert shown.index('return {"payload": parse("{")}') < shown.index("return json.loads(text)")
    assert ", in fetch\n" in shown
    assert "start(flow)" in shown
    assert "vgd_kernel" not in shown
    assert "decoder.py" not in shown
    assert isinstance(raised.value.step_error, ValueError)


def test_the_traceback_of_a_script_shows_no_secret(flow):
    secret = "-".join(["plain", "words", "of", "a", "password"])
    conceal(secret)
    flow.inject().python("raise ValueError('-'.join(['plain', 'words', 'of', 'a', 'password']))")
    with pytest.raises(RunFailedError) as raised:
        flow.run(wait=True)
    assert secret not in "".join(traceback.format_exception(raised.value))


def test_any_flow_error_is_short_in_a_cell(flow):
    with pytest.raises(FlowError) as raised:
        flow.output("nothing")
    message, place = raised.value._render_traceback_()
    assert message.startswith('UnknownNodeError: Node "nothing" was not found')
    assert place.endswith('flow.output("nothing")')


@pytest.mark.parametrize(
    ("repeat", "start", "has_time_limit"),
    [
        (None, "code", True),
        (None, "wait", False),
        (None, "run", False),
        (None, "press", False),
        (60, "run", True),
        (60, "wait", False),
    ],
)
def test_the_watchdog_is_lifted_for_batches(flow, repeat, start, has_time_limit):
    source = flow.inject().set(repeat=str(repeat or ""))
    source.debug()
    if start in ("code", "wait"):
        flow.run(wait=start == "wait")
    else:
        CanvasBackend(flow, lambda frame: None).command({"command": start, "node": source.id})
    assert flow._run.engine.has_time_limit == has_time_limit


@pytest.mark.parametrize("engine", ["sqlite", "duckdb"])
def test_the_default_row_limit_of_sql_is_lifted_with_the_watchdog(flow, engine):
    query = MANY_ROWS if engine == "sqlite" else "SELECT * FROM range(100001)"
    step = flow.inject(once=True).sql(query, engine=engine, output="dataframe")
    assert len(flow.run(wait=True).output(step)) == 100_001
    with pytest.raises(FlowError, match="more than 100,000 rows"):
        flow.run().output(step)
    step.configure(max_rows=99_999)
    with pytest.raises(RunFailedError, match="more than 99,999 rows"):
        flow.run(wait=True)


@pytest.mark.parametrize("run_in", ["loop", "thread"])
def test_the_canvas_stops_a_step_that_never_returns(flow, run_in):
    source = flow.inject()
    source.python(ENDLESS, run_in=run_in).debug()
    flow.catch().debug()
    flow.serve(backend := CanvasBackend(flow, lambda frame: None))
    backend.command({"command": "press", "node": source.id})
    wait_until(Path("began").exists)
    run = flow.live
    backend.command({"command": "update"})
    backend.command({"command": "stop"})
    wait_until(Path("ended").exists)
    assert (run.verdict().state, run.values()) == ("stopped", [])


@pytest.mark.parametrize("run_in", ["loop", "thread"])
def test_an_interrupt_cancels_the_step_and_stops_the_run(flow, run_in):
    def interrupt():
        wait_until(Path("began").exists)
        _thread.interrupt_main()

    flow.inject().python(ENDLESS, run_in=run_in)
    threading.Thread(target=interrupt).start()
    with pytest.raises(KeyboardInterrupt):
        flow.run(wait=True)
    wait_until(Path("ended").exists)
    assert flow.live is None
