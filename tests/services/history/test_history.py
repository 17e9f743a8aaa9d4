"""A run is stored node by node, and can be debugged, compared and retried."""

import gzip
import itertools

import pytest
from history_flows import code, edited, effect, flow, node, sales
from waiting import until

from vgd_kernel.app import start_run
from vgd_kernel.engine import RunOptions
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.history.rows import node_row
from vgd_kernel.features.history.views import compare, debug_pins
from vgd_kernel.features.jobs.run_history import writer as writer_module
from vgd_kernel.features.jobs.run_history.graph import storable
from vgd_kernel.features.jobs.run_history.retry import Retry, RetryError
from vgd_kernel.features.jobs.run_history.stored import StoredRun
from vgd_kernel.features.jobs.run_history.values import HistoryError
from vgd_kernel.features.jobs.run_history.writer import HistoryWriter
from vgd_kernel.features.tables.plan.planner import LazyPlanner
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.features.tables.steps.planning import Planner
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.document.history_limits import HistoryLimits, history_limits
from vgd_kernel.model.document.pins import pins_of
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.flow import Flow
from vgd_kernel.services.inspection.retention import Retention
from vgd_kernel.services.pins import read_pin
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.toolkit.security.redaction import conceal

pytestmark = [pytest.mark.asyncio, pytest.mark.integration]

TO_FLOAT = "msg['payload']['price'] = msg['payload']['price'].astype(float)\nreturn msg"
AS_TEXT = [{"column": "price", "type": "text"}]
FAIL = "raise ValueError('no')"
PASS = "return msg"


class Runs:
    """Runs flows as the process of a job does."""

    def __init__(self, folder):
        self.folder = folder
        self._numbers = itertools.count(1)

    async def __call__(self, entries, *, retry_of=None, stop_when=None):
        document = FlowDocument(entries)
        self.last = self.folder / f"run-{next(self._numbers)}"
        self.last.mkdir()
        history = HistoryWriter(self.last, document, installed())
        retry = retry_of and self.plan(retry_of, entries)
        if retry:
            history.retried, document = retry_of, retry.silenced(document)
            history.facts["is_partial"] = retry.plan.is_partial
        options = RunOptions(
            folder=RunFolder(self.folder), observer=lambda _: None, max_queued=20_000,
            snapshot=retry and retry.snapshot(),
        )  # fmt: skip
        run = await start_run(document, installed(), options, history=history)
        starts = retry.start(run) if retry else [entry["id"] for entry in entries]
        for id in starts:
            if document.entry(id)["type"] == "inject":
                run.inject(id, {"_msgid": "press"})
        await run.wait_started()
        if stop_when:
            await until(lambda: stop_when in run.at_work())
        else:
            await run.idle()
        await run.stop()
        place = self.last / ".history" / "1"
        return StoredRun.open(place) if place.exists() else None

    def plan(self, stored, entries):
        secrets = SecretStore(self.folder / "secrets", installed())
        return Retry(stored, FlowDocument(entries), installed(), self.folder, secrets)

    def effects(self, id):
        file = self.folder / f"{id}.log"
        return file.read_text().split() if file.exists() else []


@pytest.fixture
def run(tmp_path):
    return Runs(tmp_path)


def states(stored):
    return {id: each["state"] for id, each in stored.nodes.items()}


def last_input(stored, id):
    return stored.node_data(id).inputs[-1].messages[-1]


def table_flow(**options):
    return flow(
        node("read", "read table", "archive", "convert", path="sales.csv", types=AS_TEXT),
        effect("archive"), code("convert", TO_FLOAT, "save"), effect("save"), **options,
    )  # fmt: skip


async def test_messages_are_stored_as_they_were_before_a_node_changed_them(run):
    stored = await run(
        flow(
            node("go", "inject", "make"),
            code("make", "return {'payload': {'n': [1]}}", "grow"),
            code("grow", "msg['payload']['n'].append(2)\nreturn msg", "spoil"),
            code("spoil", f"msg['payload'].clear()\n{FAIL}", "never"),
            code("never", PASS),
        )
    )
    assert states(stored) == {
        "go": "succeeded", "make": "succeeded", "grow": "succeeded", "spoil": "failed",
        "never": "not run",
    }  # fmt: skip
    assert last_input(stored, "grow").msg["payload"] == {"n": [1]}
    assert stored.node_data("make").outputs[0].last.msg["payload"] == {"n": [1]}
    (error,) = stored.node_data("spoil").errors
    assert error.message.msg["payload"] == {"n": [1, 2]}
    assert stored.summary()["error"].startswith("ValueError: no")
    assert stored.nodes["grow"]["duration_s"] > 0
    assert [each.node for each in stored.recording()] == ["go", "make", "grow", "spoil"]


async def test_an_input_that_changed_in_the_queue_is_retried_as_it_arrived(run):
    collect = "state.setdefault('rows', []).append(1)\nreturn {'payload': state['rows']}"
    entries = flow(
        node("first", "inject", "collect"), node("second", "inject", "collect"),
        code("collect", collect, "bad"), code("bad", FAIL, "save"), effect("save"),
    )  # fmt: skip
    stored = await run(entries)
    (output,) = stored.node_data("collect").outputs
    assert [each.msg["payload"] for each in output.messages] == [[1], [1, 1]]
    count = "return {'payload': len(msg['payload'])}"
    await run(edited(entries, "bad", code=count), retry_of=stored)
    assert run.effects("save") == ["2", "2"]


async def test_a_list_in_a_table_cell_is_stored_as_it_arrived(run):
    make = "import pandas\nreturn {'payload': pandas.DataFrame({'tags': [['a']]})}"
    stored = await run(
        flow(
            node("go", "inject", "make"), code("make", make, "bad"),
            code("bad", f"msg['payload'].tags[0].append('b')\n{FAIL}"),
        )
    )  # fmt: skip
    assert last_input(stored, "bad").msg["payload"].tags[0] == ["a"]


async def test_the_data_panel_and_the_history_observe_one_run_independently(tmp_path):
    document = FlowDocument(
        flow(node("split", "split", "check"), code("check", "assert msg['payload']\nreturn msg"))
    )
    retention = Retention()
    options = RunOptions(prepare=retention.prepare, observer=lambda _: None)
    history = HistoryWriter(tmp_path, document, installed())
    run = await start_run(document, installed(), options, history=history)
    retention.attach()
    run.send("split", {"payload": [0, 1]})
    await run.idle()
    assert retention.node_data("check").error_count == 1
    retention.detach()
    run.send("split", {"payload": [*range(3000)]})
    await run.idle()
    assert not any(port.observers for each in run._nodes.values() for port in each.ports)
    await run.stop()
    check = StoredRun.open(tmp_path / ".history" / "1").nodes["check"]
    assert (check["received"], check["sent"], check["uncaught"]) == (3002, [3000], 2)
    assert len(check["outputs"][0]["messages"]) == 20


async def test_a_dead_letter_counts_as_one_error(tmp_path):
    document = FlowDocument(flow(code("a", PASS)))
    history = HistoryWriter(tmp_path, document, installed())
    options = RunOptions(observer=lambda _: None)
    run = await start_run(document, installed(), options, history=history)
    run.custody.give_up("a", {"_msgid": "m"}, "it was changed")
    await run.stop()
    stored = StoredRun.open(tmp_path / ".history" / "1").nodes["a"]
    assert (stored["uncaught"], len(stored["errors"])) == (1, 1)


@pytest.mark.exhaustive
@pytest.mark.parametrize("max_mb", [100, 1])
async def test_the_offending_row_is_in_the_input_however_far_down(run, tmp_path, max_mb):
    (tmp_path / "sales.csv").write_text(sales(60_000, bad_row=50_000))
    after_first_write = (
        "import asyncio, json\nfile = node.folder / 'run-1/.history/1/index.json'\n"
        "while not json.loads(file.read_text())['nodes'].get('convert', {}).get('handled'):\n"
        "    await asyncio.sleep(0.02)\n"
    )
    entries = table_flow(history={"max_mb": max_mb})
    entries = edited(entries, "convert", code=after_first_write + TO_FLOAT)
    stored = await run(entries)
    rows = stored.nodes["convert"]["errors"][0]["bad_rows"]
    assert (rows["numbers"], rows["column"]) == ([50_001], "price")
    assert rows["cells"] == [["thing 50000", "broken"]]
    message = last_input(stored, "convert")
    assert message.msg["payload"].loc[49_999, "price"] == "broken"
    assert bool(message.omitted) == (max_mb == 1)
    pins = debug_pins(stored, FlowDocument(entries), installed())
    ((pinned,),) = read_pin(pins["pins"]["read"])
    assert pinned["payload"].loc[49_999, "price"] == "broken"
    assert pins["is_sample"] == (max_mb == 1)
    if max_mb == 1:
        with pytest.raises(RetryError, match="not kept whole"):
            run.plan(stored, entries)


@pytest.mark.parametrize(
    ("text", "fields", "number", "cells"),
    [
        (
            sales(900, bad_row=700),
            {"types": [{"column": "price", "type": "number"}]},
            701,
            ["thing 700", "broken"],
        ),
        (sales(30) + "a,1,extra\n" + "b,2\n" * 30, {}, 32, ["a", "1", "extra"]),
        ("item,price\na,1\nb,one\nc,two\n", {}, 3, ["b", "one"]),
    ],
    ids=["cell", "long row", "step"],
)
async def test_the_errors_of_table_nodes_carry_their_rows(
    run, tmp_path, text, fields, number, cells
):
    (tmp_path / "sales.csv").write_text(text)
    stored = await run(
        flow(
            node("read", "read table", "total", path="sales.csv", **fields),
            node("total", "add column", mode="expression", expression="price * 2"),
        )
    )
    (failed,) = stored.broken()
    error = stored.nodes[failed]["errors"][0]
    assert (error["bad_rows"]["numbers"][0], error["bad_rows"]["cells"][0]) == (number, cells)
    assert f"row {number}" in error["text"].lower()
    if failed == "total":
        ends = [stored.node_data("read").outputs[0], stored.node_data("total").inputs[0]]
        assert [port.last.jumps for port in ends] == [[[0, 2]]] * 2


async def test_a_retry_uses_the_stored_input_and_repeats_no_side_effect(run, tmp_path):
    (tmp_path / "sales.csv").write_text(sales(5, bad_row=3))
    stored = await run(table_flow())
    (tmp_path / "sales.csv").write_text(sales(9))  # the next day's
    retried = await run(edited(table_flow(), "convert", code=PASS), retry_of=stored)
    assert (run.effects("archive"), run.effects("save")) == (["5"], ["5"])
    assert states(retried) == {
        "read": "reused", "archive": "reused", "convert": "succeeded", "save": "succeeded",
    }  # fmt: skip
    assert len(retried.node_data("read").outputs[0].last.msg["payload"]) == 5


async def test_a_retry_starts_at_a_fix_further_up(run, tmp_path):
    (tmp_path / "sales.csv").write_text(sales(5, bad_row=3))
    stored = await run(table_flow())
    inserted = edited(table_flow(), "read", wires=[["archive", "drop"]])
    inserted.append(node("drop", "filter rows", "convert", mode="expression",
                         expression='price != "broken"'))  # fmt: skip
    await run(inserted, retry_of=stored)
    assert run.effects("save") == ["4"]

    (tmp_path / "sales.csv").write_text(sales(6))
    with pytest.raises(RetryError, match=r'sales.csv has changed.*would run "archive" again'):
        run.plan(stored, table_flow())
    await run([entry for entry in table_flow() if entry["id"] != "archive"], retry_of=stored)
    assert (run.effects("archive"), run.effects("save")) == (["5"], ["4", "6"])


def two_branches(side_source="read"):
    entries = flow(
        node("read", "read table", "convert", path="sales.csv", types=AS_TEXT),
        node("other", "read table", path="sales.csv", types=AS_TEXT),
        node("side", "filter rows", "both", mode="expression", expression='item != ""'),
        code("convert", TO_FLOAT, "both"),
        node("both", "join tables", "save", right="side", how="append"), effect("save"),
    )  # fmt: skip
    next(entry for entry in entries if entry["id"] == side_source)["wires"][0].append("side")
    return entries


@pytest.mark.parametrize("side_source", ["read", "other"])
async def test_a_corrected_file_reaches_every_branch_of_a_retry(run, tmp_path, side_source):
    (tmp_path / "sales.csv").write_text(sales(5, bad_row=3))
    entries = two_branches(side_source)
    stored = await run(entries)
    (tmp_path / "sales.csv").write_text(sales(7))
    await run(entries, retry_of=stored)
    assert run.effects("save") == ["14"]
    note = run.plan(stored, edited(entries, "convert", code=PASS)).plan.note
    assert "not read again: sales.csv" in note


async def test_a_retry_names_a_reader_whose_file_it_cannot_compare(run, tmp_path):
    (tmp_path / "sales.csv").write_text(sales(5))
    entries = flow(
        node("go", "inject", "name"), code("name", "return {'filename': 'sales.csv'}", "read"),
        node("read", "read table", "fail"), code("fail", FAIL),
    )  # fmt: skip
    [warning] = run.plan(await run(entries), entries).plan.warnings
    assert warning.startswith('The file of "read" was not read again.')


async def test_a_file_that_the_run_wrote_before_reading_it_has_not_changed(run, tmp_path):
    (tmp_path / "sales.csv").write_text(sales(5))
    entries = flow(
        node("source", "read table", "stage", path="sales.csv"),
        node("stage", "write table", "read", path="stage.csv"),
        node("read", "read table", "fail", path="stage.csv"), code("fail", FAIL),
    )  # fmt: skip
    stored = await run(entries)
    assert "not read again" not in run.plan(stored, entries).plan.note
    (tmp_path / "stage.csv").write_text(sales(7))
    assert "not read again: stage.csv" in run.plan(stored, entries).plan.note


async def test_a_retry_does_not_mix_two_versions_of_a_file(run, tmp_path):
    (tmp_path / "sales.csv").write_text(sales(5))
    entries = flow(
        node("first", "read table", "fail", path="sales.csv"), code("fail", FAIL, "again"),
        node("again", "read table", path="sales.csv"),
    )  # fmt: skip
    stored = await run(entries)
    (tmp_path / "sales.csv").write_text(sales(7))
    assert run.plan(stored, entries).plan.starts == ["first"]


async def test_a_rejected_retry_advises_resuming_the_run(run):
    entries = flow(node("go", "inject", "bill"), effect("bill", "fail"), code("fail", FAIL))
    stored = await run(entries)
    with pytest.raises(RetryError, match=r"side effects\. Resume the run instead: .* --resume"):
        run.plan(stored, edited(entries, "go", payload="1", payloadType="num"))


async def test_a_retry_runs_edited_and_added_nodes_of_other_branches(run, tmp_path):
    (tmp_path / "sales.csv").write_text(sales(5, bad_row=3))
    stored = await run(two_branches())
    entries = edited(two_branches(), "convert", code=PASS)
    entries = edited(entries, "side", expression='item == "thing 1"')
    await run([*edited(entries, "other", wires=[["new"]]), effect("new")], retry_of=stored)
    assert (run.effects("save"), run.effects("new")) == (["6"], ["5"])


@pytest.mark.parametrize("scope", ["tab", "group"])
async def test_a_retry_starts_at_a_node_whose_variable_was_changed(run, scope):
    def with_rate(rate, source):
        entries = flow(
            {"id": "group", "type": "group", "z": "tab", "nodes": ["go"]},
            node("go", "inject", "bad", payload="RATE", payloadType="env", g="group"),
            code("bad", source, "save"), effect("save"),
        )  # fmt: skip
        return edited(entries, scope, env=[{"name": "RATE", "type": "num", "value": rate}])

    await run(with_rate("2", PASS), retry_of=await run(with_rate("1", FAIL)))
    assert run.effects("save") == ["2"]


def stream(*nodes):
    return flow(
        node("go", "inject", "make"),
        code("make", "return {'payload': [{'n': n} for n in (1, 2, 3, 4)]}", "split"),
        node("split", "split", "check"),
        code("check", "assert msg['payload']['n'] != 3\nreturn msg", *(n["id"] for n in nodes)),
        *nodes, effect("total"), effect("rows"),
    )  # fmt: skip


async def test_retries_of_a_stream_keep_running_totals_and_collected_rows(run):
    add = "state['n'] = state.get('n', 0) + msg['payload']['n']\nreturn {'payload': state['n']}"
    entries = stream(
        code("add", add, "total"), node("table", "dataframe", "rows", mode="collect", count=4)
    )
    failed_again = await run(entries, retry_of=await run(entries))
    await run(edited(entries, "check", code=PASS), retry_of=failed_again)
    assert (run.effects("total"), run.effects("rows")) == (["1", "3", "7", "10"], ["4"])


async def test_a_retry_is_refused_when_it_needs_a_state_that_cannot_be_stored(run):
    entries = stream(code("add", "state['it'] = object()"))
    with pytest.raises(RetryError, match='state of "add" was not kept'):
        run.plan(await run(entries), entries)


async def test_a_retry_is_refused_when_it_would_ignore_a_fix_or_repeat_an_effect(run):
    entries = flow(
        node("go", "inject", "bill", payload="1"), effect("bill", "bad"), code("bad", FAIL)
    )
    stored = await run(entries)
    with pytest.raises(RetryError, match='would run "bill" again'):
        run.plan(stored, edited(entries, "go", payload="2"))
    with pytest.raises(RetryError, match="removed"):
        run.plan(stored, entries[:-1])


async def test_a_retry_of_a_stream_delivers_only_the_failed_messages_and_completes_a_join(run):
    entries = flow(
        node("go", "inject", "make"),
        code("make", "flow.set('factor', 10)\nreturn {'payload': [1, 2, 3, 4]}", "split"),
        node("split", "split", "odd"),
        code("odd", "assert msg['payload'] % 2\nreturn msg", "each"),
        effect("each", "join"), node("join", "join", "sum", mode="auto"),
        code("sum", "return {'payload': sum(msg['payload']) * flow.get('factor')}", "end"),
        effect("end"),
    )  # fmt: skip
    stored = await run(entries)
    again = await run(edited(entries, "odd", code="assert msg['payload'] < 4\nreturn msg"),
                      retry_of=stored)  # fmt: skip
    assert (run.effects("each"), run.effects("end")) == (["1", "3", "2"], [])
    await run(edited(entries, "odd", code=PASS), retry_of=again)
    assert (run.effects("each"), run.effects("end")) == (["1", "3", "2", "4"], ["100"])


async def test_a_retry_gives_a_later_node_the_table_of_the_finished_branch(run, tmp_path):
    (tmp_path / "sales.csv").write_text(sales(3))
    entries = flow(
        node("left", "read table", "bad", path="sales.csv"), code("bad", FAIL, "both"),
        node("right", "read table", "fetch", path="sales.csv"), effect("fetch", "both"),
        node("both", "join tables", "save", right="fetch"), effect("save"),
    )  # fmt: skip
    stored = await run(entries)
    await run(edited(entries, "bad", code=PASS), retry_of=stored)
    assert (run.effects("fetch"), run.effects("save")) == (["3"], ["3"])


async def test_a_node_that_was_left_out_or_interrupted_gets_its_input_in_a_retry(run):
    entries = flow(
        node("go", "inject", "bill", payload="7"), effect("bill", "slow"),
        code("slow", "import asyncio\nawait asyncio.sleep(3600)", "save"), effect("save"),
    )  # fmt: skip
    stopped = await run(entries, stop_when="slow")
    assert (stopped.index["state"], stopped.broken()) == ("interrupted", ["slow"])
    left_out = await run(edited(entries, "slow", code="def ("))
    for stored in (stopped, left_out):
        await run(edited(entries, "slow", code=PASS), retry_of=stored)
    assert (run.effects("bill"), run.effects("save")) == (["7", "7"], ["7", "7"])


async def test_a_long_stream_is_sampled_and_keeps_its_failed_message(run, monkeypatch):
    monkeypatch.setattr(writer_module, "BUDGET", 5000)
    entries = flow(
        node("go", "inject", "make"), code("make", "return {'payload': [*range(50_000)]}", "split"),
        node("split", "split", "check"),
        code("check", "assert msg['payload'] != 49_000\nreturn msg"),
    )  # fmt: skip
    stored = await run(entries)
    assert stored.broken() == ["check"], "more messages than the queue holds were streamed"
    (wire,) = stored.node_data("check").inputs
    assert wire.messages[-1].msg["payload"] == 49_000
    assert (stored.nodes["check"]["received"], stored.nodes["check"]["sent"]) == (50_000, [49_999])
    assert len(stored.nodes["check"]["input"]["messages"]) == 20


async def test_a_large_report_is_shown_from_the_files_of_its_run(run):
    make = (
        "text = '<!doctype html>' + 'x' * 2_000_000\n"
        "return {'payload': text, 'filename': 'elsewhere/a.html'}"
    )
    stored = await run(flow(node("go", "inject", "make"), code("make", make)))

    def shown():
        return stored.node_data("make").outputs[0].messages[-1]

    (run.last / "a.html").write_text("<!doctype html>another page")
    assert shown().omitted
    (run.last / "a.html").write_text(page := "<!doctype html>" + "x" * 2_000_000)
    assert (shown().omitted, shown().msg["payload"] == page) == ("", True)


async def test_no_secret_is_stored_and_a_message_that_had_one_is_not_retried(run):
    conceal("swordfish-of-history")
    make = (
        "import pandas\ns = 'swordfish-of-' + 'history'\nnode.status({'text': s})\n"
        "table = pandas.DataFrame({'k': [s], 'n': [1]}, index=[s])\n"
        "return {'payload': table, 'b': s.encode(), 'd': {s: [s]}, 's': pandas.DataFrame("
        "{'b': [s.encode()]}).rename_axis(s)}"
    )
    entries = flow(
        node("go", "inject", "make", topic="swordfish-of-history"), code("make", make, "bad"),
        code("bad", "raise ValueError(repr(msg['payload'].k[0]))"),
    )  # fmt: skip
    stored = await run(entries)
    for file in (run.last / ".history" / "1").iterdir():
        content = gzip.decompress(file.read_bytes()) if file.suffix == ".gz" else file.read_bytes()
        assert b"swordfish-of-history" not in content
        assert ",".join(map(str, b"swordfish")).encode() not in content
    msg = last_input(stored, "bad").msg
    assert (msg["payload"].to_dict("list"), msg["b"]) == ({"k": ["[secret]"], "n": [1]}, "[secret]")
    with pytest.raises(RetryError, match="contains a secret"):
        run.plan(stored, entries)


async def test_a_flow_saves_its_history_setting_and_refuses_an_invalid_one():
    own = Flow("own", flow(node("go", "inject")))
    own.set_history(runs=3)
    assert history_limits(own) == HistoryLimits(runs=3)
    with pytest.raises(FlowError, match="max_mb"):
        own.set_history(max_mb=0)
    own.update("tab", {"vgd": {"history": {"keep": 3}}})
    assert "vgd.history" in [problem.field for problem in own.check()]


@pytest.mark.parametrize("setting", [False, {"enabled": False}, {"runs": "many"}])
async def test_nothing_is_stored_when_the_history_is_off_or_its_setting_invalid(run, setting):
    assert await run(flow(node("go", "inject", "a"), code("a", PASS), history=setting)) is None
    assert not list(run.last.iterdir())


async def test_runs_are_compared_by_rows_columns_and_values(run, tmp_path):
    entries = flow(node("read", "read table", path="sales.csv"))
    stored = []
    for text in ("a,b\n1,2\n", "a,b\n1,2\n", "a,b\n1,3\n", "a,c\nx,1\ny,2\n"):
        (tmp_path / "sales.csv").write_text(text)
        stored.append(await run(entries))
    same, values, shape = (compare(stored[0], other, installed())[0] for other in stored[1:])
    assert (same["is_same"], values["changes"]) == (True, ["different values"])
    assert values["summary"] == "1 row added, 1 removed"
    assert shape["changes"] == [
        "+1 row", 'new column "c"', 'column "b" is missing', 'column "a": int64 → str',
    ]  # fmt: skip


async def test_a_comparison_shows_the_rows_of_a_group_by_its_keys(run, tmp_path):
    total = {"function": "sum", "column": "b", "name": "total"}
    entries = flow(
        node("read", "read table", "filter", path="sales.csv"),
        node("filter", "filter rows", "group", mode="expression", expression="b > 0"),
        node("group", "group rows", by=["a"], summaries=[total]),
    )
    stored = []
    for text in ("a,b\nx,1\ny,2\nz,0\n", "a,b\nx,1\ny,5\nz,0\n", "a,b\ny,2\nx,1\nz,0\n"):
        (tmp_path / "sales.csv").write_text(text)
        stored.append(await run(entries))

    *_, group = compare(stored[0], stored[1], installed())
    reordered, _, same_group = compare(stored[0], stored[2], installed())

    assert group["summary"] == '1 row changed in "total"'
    assert group["rows"] == [{"sign": "~", "cells": {"a": "'y'", "total": "2 → 5"}}]
    assert reordered["summary"] == "no rows added, removed or changed"
    assert same_group["is_same"]
    assert node_row(stored[0].nodes["filter"])["status"] == "2 of 3 rows"


async def test_a_comparison_says_when_it_has_only_samples(run, tmp_path):
    entries = flow(node("read", "read table", path="sales.csv"))
    stored = []
    for count in (2000, 2001):  # more than the history stores whole
        (tmp_path / "sales.csv").write_text("note\n" + f"{'x' * 600}\n" * count)
        stored.append(await run(entries))

    (read,) = compare(*stored, installed())

    assert (read["changes"], read["rows"]) == (["+1 row"], [])
    assert "only a sample" in read["note"]


async def test_debugging_pins_the_source_and_leaves_the_steps_live(run, tmp_path):
    (tmp_path / "sales.csv").write_text(sales(3))
    entries = flow(
        node("go", "inject", "read"), node("read", "read table", "sort", path="sales.csv"),
        node("sort", "sort rows", "bad"), code("bad", FAIL),
    )  # fmt: skip
    answer = debug_pins(await run(entries), FlowDocument(entries), installed())
    assert (answer["node"], list(answer["pins"])) == ("bad", ["read"])
    ((msg,),) = read_pin(pins_of({"vgd": {"pin": answer["pins"]["read"]}}))
    assert msg["payload"]["price"].tolist() == [1, 2, 3]


async def test_a_damaged_value_or_a_link_is_refused(run, tmp_path):
    await run(flow(node("go", "inject", "a"), code("a", PASS)))
    folder = run.last / ".history" / "1"
    for file in folder.glob("*.gz"):
        file.write_bytes(gzip.compress(b"\x80\x04K\x01."))
    with pytest.raises(HistoryError, match="damaged"):
        StoredRun.open(folder).node_data("a")
    (folder / "index.json").rename(tmp_path / "other.json")
    (folder / "index.json").symlink_to(tmp_path / "other.json")
    with pytest.raises(HistoryError, match="cannot be read"):
        StoredRun.open(folder)


@pytest.mark.integration
@pytest.mark.parametrize("formula", ["missing * 2", "item * 2"])
async def test_a_query_is_stored_as_first_rows_and_retried_from_its_files(
    run, monkeypatch, formula
):
    monkeypatch.setitem(runtime_services(), Planner, LazyPlanner(TableSettings(table_lazy_rows=9)))
    (run.folder / "sales.csv").write_text(sales(500))
    entries = flow(
        node("read", "read table", "keep", path="sales.csv"),
        node("keep", "filter rows", "add", rules=[{"column": "price", "test": ">", "value": 2}]),
        node("add", "add column", "join", mode="expression", column="m", expression=formula),
        node("other", "read table", "join", path="sales.csv"),
        node("join", "join tables", "send", right="other"),
        effect("send"),
    )
    failed = await run(entries)
    assert failed.broken() == ["add"]
    assert list(last_input(failed, "add").msg["payload"]["price"]) == [*range(3, 103)]
    fixed = edited(entries, "add", expression="price * 2")
    retried = await run(fixed, retry_of=failed)
    assert {each["state"] for each in retried.nodes.values()} == {"succeeded"}
    if formula == "missing * 2":  # which fails before the query starts
        assert failed.nodes["keep"]["state"] == "not run"
        assert failed.node_data("keep").inputs
    assert run.effects("send") == ["498"]
    (run.folder / "sales.csv").write_text(sales(501))
    with pytest.raises(RetryError, match="files have changed"):
        run.plan(failed, fixed)


@pytest.mark.parametrize("token", ["${secret:shop-token}", "${SHOP_TOKEN}", "$(SHOP_TOKEN)"])
async def test_a_reference_to_a_secret_is_not_redacted(token):
    entry = node("read", "read api", credentials={"token": token})
    installed().get("read api").load(entry)
    assert storable([entry], installed()) == [entry]


async def test_a_step_whose_reference_was_redacted_is_unchanged(run):
    url = "slack://${secret:redacted-hook}/alerts"
    entries = flow(
        node("go", "inject", "call"), code("call", f"return {{'url': len({url!r})}}", "bad"),
        code("bad", FAIL),
    )  # fmt: skip
    SecretStore(run.folder / "secrets", installed()).set("redacted-hook", {"value": "a1b2"})
    stored = await run(edited(entries, "call", code="return {'url': len('[secret]')}"))
    assert run.plan(stored, entries).plan.starts == ["bad"]
    with pytest.raises(RetryError, match='"call" was changed'):
        run.plan(stored, edited(entries, "call", code="return {'url': len('slack://other')}"))


async def test_moving_a_value_to_the_secret_store_is_no_change_but_another_value_is(run):
    entries = flow(
        node("go", "inject", "call"),
        code("call", "return {'payload': '/a?appid=north7'}", "bad"),
        code("bad", FAIL),
    )
    stored = await run(entries)
    moved = edited(entries, "call", code="return {'payload': '/a?appid=${secret:moved-1}'}")
    store = SecretStore(run.folder / "secrets", installed())
    store.set("moved-1", {"value": "north7"})
    assert run.plan(stored, moved).plan.starts == ["bad"]
    store.set("moved-1", {"value": "south7"})
    with pytest.raises(RetryError, match='"call" was changed'):
        run.plan(stored, moved)


@pytest.mark.parametrize(
    "earlier",
    [
        code("tax", "import tax_rules\nreturn msg", "fail"),
        node("tax", "pipe", "fail", code="import tax_rules\ndef handle(df):\n    return df"),
    ],
    ids=["python", "pipe"],
)
async def test_a_retry_does_not_replay_the_result_of_an_edited_module(run, tmp_path, earlier):
    (tmp_path / "sales.csv").write_text(sales(5))
    (tmp_path / "tax_rules.py").write_text("from tax_rates import RATE")
    (tmp_path / "tax_rates.py").write_text("RATE = 1")
    entries = flow(node("read", "read table", "tax", path="sales.csv"), earlier, code("fail", FAIL))
    stored = await run(entries)
    (tmp_path / "tax_rates.py").write_text("RATE = 1")  # saved, but not changed
    retried = await run(entries, retry_of=stored)
    assert states(retried)["tax"] == "reused"

    (tmp_path / "tax_rates.py").write_text("RATE = 2")
    for each in (stored, retried):
        with pytest.raises(RetryError, match=r'tax_rates\.py has changed.*run "tax" again'):
            run.plan(each, entries)

    del stored.nodes["tax"]["modules"]  # as earlier versions stored it
    assert run.plan(stored, entries).plan.starts == ["fail"]


async def test_a_failed_node_can_be_fixed_in_a_module_that_an_earlier_one_imports(run, tmp_path):
    (tmp_path / "shared_steps.py").write_text("RATE = 0")
    entries = flow(
        node("go", "inject", "first"),
        code("first", "import shared_steps\nreturn msg", "divide"),
        code("divide", "import shared_steps\nreturn {'payload': 1 / shared_steps.RATE}"),
    )
    stored = await run(entries)
    (tmp_path / "shared_steps.py").write_text("RATE = 2")
    plan = run.plan(stored, entries).plan
    assert plan.starts == ["divide"]
    [warning] = plan.warnings
    assert warning.startswith('"first" does not run again, although shared_steps.py has changed.')
