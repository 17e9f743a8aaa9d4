"""Pins in runs: what they hold, when they fire, and which runs they reach."""

import json
import random
import subprocess
import sys
from decimal import Decimal

import httpx
import nbformat
import numpy as np
import pandas as pd
import pytest
from kernels import kernel_manager
from nbclient import NotebookClient

from vgd_kernel import Flow, compare
from vgd_kernel.model.document.pins import pins_of
from vgd_kernel.model.errors import FlowError, MessageError
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.services.pins import read_pin

CALL = 'from vgd_kernel import Flow; print(Flow.load("rate.flow.json").call({})["payload"])'


@pytest.fixture
def flow(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    made = Flow("pins")
    yield made
    made.stop()


@pytest.fixture
def rate(flow):
    """A saved flow that answers "fresh", or "stale" with its pin."""
    fetch = flow.add("python", name="fetch", code="msg['payload'] = 'fresh'\nreturn msg")
    flow.add("inject", name="go") >> fetch >> flow.add("debug", name="out")
    flow.pin("fetch", "stale")
    flow.save("rate.flow.json")
    return flow


def values(flow, *presses, **options):
    with flow.run(**{"pins": True, **options}) as run:
        for node in presses:
            run.send(node)
        assert run.wait(60)
        return run.values("out")


def old_table(rows):
    table = {"type": "DataFrame", "columns": ["city", "n"], "data": [["Oslo", 5]], "rows": rows}
    return {"vgd": {"pin": [[{"payload": table}]]}}


def test_a_pinned_table_is_whole_after_a_save_and_fires_at_the_start_and_on_a_press(flow, tmp_path):
    (tmp_path / "t.csv").write_text("day,n\n" + "".join(f"2026-01-02,{n}\n" for n in range(400)))
    flow.add("read table", name="src", path="t.csv") >> flow.add("debug", name="out")
    (table,) = values(flow)
    flow.pin("src")
    (tmp_path / "t.csv").unlink()
    loaded = Flow.load(flow.save())
    at_start, pressed = values(loaded, "src")
    pd.testing.assert_frame_equal(at_start, table)
    pd.testing.assert_frame_equal(pressed, table)
    assert len(table) == 400
    with loaded.run_part("out", "to") as run:
        assert run.wait(60)
        assert len(run.values("out")) == 1


@pytest.mark.exhaustive
def test_pinning_reads_files_from_the_folder_of_the_flow(flow, tmp_path):
    (tmp_path / "sub").mkdir()
    (tmp_path / "sub" / "t.csv").write_text("n\n1\n")
    (tmp_path / "t.csv").write_text("n\n2\n")
    flow.add("read table", name="src", path="t.csv")
    loaded = Flow.load(flow.save("sub/pins.flow.json"))
    loaded.pin("src")
    ((msg,),) = read_pin(pins_of(loaded.entry("src")))
    assert msg["payload"]["n"].tolist() == [1]


@pytest.mark.exhaustive
def test_a_pinned_reader_that_would_wait_does_not_fire_at_the_start(flow):
    out = flow.add("debug", name="out")
    flow.add("read table", name="no file") >> out
    flow.add("read table", name="off", path="t.csv", atStart=False) >> out
    flow.add("inject", name="go") >> flow.add("read table", name="wired", path="t.csv") >> out
    for name in ("no file", "off", "wired"):
        flow.pin(name, name)
    assert values(flow, "go") == ["wired"]


@pytest.mark.exhaustive
def test_a_pinned_inject_node_fires_on_its_timer(flow):
    flow.add("inject", name="tick", repeat="0.02") >> flow.add("debug", name="out")
    flow.pin("tick", Decimal("1.50"))
    with flow.run(pins=True) as run:
        ticks = run.messages("out").follow()
        assert [next(ticks)["payload"] for _ in range(3)] == [Decimal("1.50")] * 3


@pytest.mark.exhaustive
def test_a_request_fires_a_pinned_http_in_node_and_is_answered(flow, own_port):
    flow.add("http in", name="hook", url="/hook", method="get") >> flow.add("http response")
    flow.pin("hook", {"payload": "pinned"})
    flow.run(pins=True)
    port = engine_loop().wait(flow.inspection.questions.answer("run.http", {}))["port"]
    assert httpx.get(f"http://127.0.0.1:{port}/hook", trust_env=False, timeout=60).text == "pinned"


def test_the_canvas_pins_every_message_of_every_output_wired_or_not(flow):
    code = "n = msg['payload']\nreturn [[{'payload': n}, {'payload': n + 1}], {'res': {n}}, None]"
    flow.add("python", name="work", code=code, outputs=3) >> flow.add("debug", name="out")
    run = flow.run(pins=True)

    def pin():
        return engine_loop().wait(flow.inspection.questions.answer("peek.pin", {"node": "work"}))

    assert pin() is None
    run.send("work", 1)
    run.send("work", 10)
    assert run.wait(60)
    assert read_pin(pin()) == [[{"payload": 10}, {"payload": 11}], [{"res": {10}}]]


@pytest.mark.exhaustive
def test_a_sequence_is_pinned_whole_where_it_begins_and_by_one_message_after_that(flow):
    start = flow.add("inject", payload=json.dumps(list(range(50))), payloadType="json")
    each = flow.add("python", name="each", code="return msg", run_in="thread")
    (
        start
        >> flow.add("split", name="split")
        >> each
        >> flow.add("join")
        >> flow.add("debug", name="out")
    )
    flow.pin("each")
    assert pins_of(flow.entry("each"))["messages"] == 1
    flow.unpin("each")
    flow.pin("split")
    (joined,) = values(flow, start.id)
    assert joined == list(range(50))


@pytest.mark.exhaustive
def test_a_table_in_the_list_format_is_a_table(flow):
    flow.add("read table", name="src", path="t.csv") >> flow.add("debug", name="out")
    flow.update("src", old_table(rows=1))
    (table,) = values(flow)
    assert table.to_dict("records") == [{"city": "Oslo", "n": 5}]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("fields", "text"),
    [
        (old_table(rows=400), "only 1 of the table's 400 rows"),
        ({"vgd": {"pin": {"format": 2, "zlib": "AAAA"}}}, "cannot be read"),
        ({"vgd": {"pin": {"format": 3}}}, "format 3"),
    ],
)
def test_a_truncated_or_unreadable_pin_fails_instead_of_being_sent(flow, fields, text):
    flow.add("read table", name="src", path="t.csv") >> flow.add("debug", name="out")
    flow.update("src", fields)
    with flow.run(pins=True) as run:
        assert run.wait(60)
        assert run.values("out") == []
        (error,) = [line.text for line in run.logs() if line.level == "error"]
    assert text in error


@pytest.mark.exhaustive
def test_what_cannot_be_pinned_is_refused_and_changes_nothing(rate):
    before = rate.entries()
    noise = random.Random(1).randbytes
    with pytest.raises(MessageError, match="limit is 50 MB"):
        rate.pin("fetch", np.zeros(10_000_000))
    with pytest.raises(MessageError, match=r"msg\.payload is a builtins\.object"):
        rate.pin("fetch", object())
    with pytest.raises(FlowError, match="0 outputs"):
        rate.pin("out", 1)
    assert rate.entries() == before
    rate.pin("fetch", noise(2_000_000))
    with pytest.raises(MessageError, match=r"other pins use 2\.7 MB.*limited to 5 MB"):
        rate.pin("go", noise(2_000_000))


def test_a_node_that_fails_is_not_pinned_and_the_error_says_why(flow):
    flow.add("read table", name="src", path="missing.csv")
    with pytest.raises(FlowError, match=r"produced no output.*missing\.csv"):
        flow.pin("src")


def test_a_run_names_the_pins_that_it_uses_and_can_do_without(rate, caplog):
    assert values(rate, "go", pins=False) == ["fresh"]
    assert not caplog.text
    assert values(rate, "go") == ["stale"]
    assert 'Node "fetch" is pinned' in caplog.text
    rate.unpin()
    assert "vgd" not in rate.entry("fetch")


def test_a_job_ignores_pins_in_every_kind_of_run(rate, monkeypatch, tmp_path):
    monkeypatch.setenv("VGD_RUN_FOLDER", str(tmp_path))
    assert rate.call({})["payload"] == "fresh"
    run = rate.run_part("out", "to")
    assert run.wait(60)
    assert run.values("out") == ["fresh"]
    run.deploy(rate)
    assert run.call({})["payload"] == "fresh"


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("run_in", "call"),
    [
        ("thread", "inner.call({})"),
        ("loop", "await asyncio.to_thread(inner.call, {})"),
        pytest.param("process", "inner.call({})", marks=pytest.mark.integration),
    ],
)
def test_a_flow_that_a_node_calls_ignores_pins(rate, run_in, call):
    outer = Flow("outer")
    code = "import asyncio, vgd_kernel\ninner = vgd_kernel.Flow.load('rate.flow.json')\n"
    step = outer.add("python", name="call", code=f"{code}return {call}", run_in=run_in)
    step >> outer.add("debug", name="out")
    assert values(outer, "call") == ["fresh"]
    assert rate.call({})["payload"] == "stale"


@pytest.mark.integration
def test_a_flow_that_a_sandboxed_node_calls_ignores_pins(rate):
    outer = Flow("outer")
    code = "import vgd_kernel\nreturn vgd_kernel.Flow.load('rate.flow.json').call({})"
    step = outer.add("python", name="call", code=code, sandbox=outer.sandbox(read=["."]))
    step >> outer.add("debug", name="out")
    assert values(outer, "call") == ["fresh"]


@pytest.mark.exhaustive
def test_a_comparison_uses_pins_and_runs_nothing_before_them(flow, tmp_path):
    rebuilt = flow.sql("CREATE TABLE orders (amount)", file="shop.db")
    orders = rebuilt.read_api("https://shop.example", token="${secret:absent}", name="orders")
    total = orders.sort_rows("amount")
    flow.pin("orders", [{"amount": 2}])
    compare([{"amount": 2}], total).assert_equal()
    assert not (tmp_path / "shop.db").exists()


@pytest.mark.exhaustive
def test_a_flow_with_an_offer_ignores_pins(rate, own_port, caplog):
    rate.add("offer", name="rates")
    assert rate.call({})["payload"] == "fresh"
    assert "offer node" in caplog.text


def test_exported_code_has_no_pins(rate):
    assert "stale" not in rate.to_python() + rate.to_notebook().read_text()


@pytest.mark.integration
def test_a_notebook_that_runs_in_batch_ignores_pins(rate):
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(CALL)])
    client = NotebookClient(notebook, km=kernel_manager("python3"), startup_timeout=120)
    client.execute(cleanup_kc=True)
    assert [output["text"] for output in notebook.cells[0].outputs] == ["fresh\n"]


@pytest.mark.integration
def test_a_script_that_a_flow_starts_ignores_pins(rate, tmp_path):
    (tmp_path / "call.py").write_text(CALL)
    outer = Flow("outer")
    script = outer.add("exec", name="script", command=f'"{sys.executable}" call.py')
    script >> outer.add("debug", name="out")
    command = ["run", str(outer.save()), "--inject", "script", "--until-idle", "--json"]
    printed = subprocess.check_output([sys.executable, "-m", "vgd_kernel.cli.main", *command])
    assert json.loads(printed)["msg"]["payload"] == "fresh\n"


def test_a_script_has_to_say_whether_a_run_uses_pins(rate, monkeypatch):
    monkeypatch.setattr("vgd_kernel.notebook.pinning.is_unattended", lambda: False)
    with pytest.raises(FlowError, match=r'"fetch" is pinned.*pins=False.*pins=True'):
        rate.run()
    assert rate.live is None
    assert rate.run(wait=True).values("out") == values(rate, "go", pins=False) == ["fresh"]
    assert values(rate, "go", pins=True) == ["stale"]
    monkeypatch.setattr("vgd_kernel.notebook.pinning.notebook_shell", object)
    assert values(rate, "go", pins=None) == ["stale"]
