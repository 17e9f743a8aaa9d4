"""The canvas of a flow: what the browser asks and commands, and what it is told."""

import datetime
import json
import queue
import threading
from contextlib import closing

import pandas as pd
import pytest

from vgd_kernel import Flow
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.canvas_backend import CanvasBackend
from vgd_kernel.services.inspection.value_edits import with_edits
from vgd_kernel.services.inspection.value_requests import whole_text


class Browser:
    """The frames that the canvas sends; `ask` waits for an answer."""

    def __init__(self, flow: Flow) -> None:
        self.canvas = flow.canvas
        self.frames: list[dict] = []
        self.came = threading.Condition()
        self.canvas.widget.send = self._take

    def _take(self, content, buffers=()):
        with self.came:
            self.frames.append(content)
            self.came.notify_all()

    def find(self, wanted, timeout_s=60.0):
        def found():
            return next((frame for frame in self.frames if wanted(frame)), None)

        with self.came:
            assert self.came.wait_for(lambda: found() is not None, timeout_s), self.frames
            return found()

    def ask(self, question, **args):
        id = f"{question}-{len(self.frames)}"
        ask = {"kind": "ask", "id": id, "question": question, "args": args}
        self.canvas.widget._handle_custom_msg(ask, [])
        answer = self.find(lambda frame: frame["kind"] == "answer" and frame["id"] == id)
        assert "error" not in answer, answer
        return answer["value"]

    def command(self, command, **fields):
        frame = {"kind": "command", "command": command, **fields}
        self.canvas.widget._handle_custom_msg(frame, [])


@pytest.fixture
def flow():
    made = Flow("first")
    made.add("inject", name="start") >> made.add("debug", name="out")
    yield made
    made.stop()


@pytest.fixture
def browser(flow):
    return Browser(flow)


def test_a_question_is_answered_by_the_live_run(flow, browser):
    flow.run().send("start", 4)
    flow.live.wait()
    assert browser.ask("run.metrics")["out"]["received"] == 1


@pytest.mark.exhaustive
@pytest.mark.parametrize("has_stopped", [False, True])
def test_a_chart_that_was_drawn_before_the_canvas_opened_is_shown(flow, has_stopped):
    flow["start"].plot("bar", x="city", y="n", id="chart")
    run = flow.run()
    run.send("start", [{"city": "Oslo", "n": 5}])
    assert run.wait(60)
    if has_stopped:
        run.stop()
    frames = queue.Queue()
    with closing(CanvasBackend(flow, frames.put)):
        while (frame := frames.get(timeout=60))["kind"] != "live":
            pass
    (event,) = (each for each in frame["events"] if each["kind"] != "debug")
    assert (event["kind"], event["node"]) == ("display", "chart")
    assert "Oslo" in str(event["bundle"])


def test_a_question_about_a_flow_that_does_not_run_is_refused(browser):
    ask = {"kind": "ask", "id": "1", "question": "run.metrics", "args": {}}
    browser.canvas.widget._handle_custom_msg(ask, [])
    answer = browser.find(lambda frame: frame["kind"] == "answer")
    assert "is not running" in answer["error"]["message"]


def test_values_of_contexts_are_listed_changed_and_deleted(flow, browser):
    store = "memory"
    flow.add("python", name="keep", code="flow['n'] = {'deep': list(range(500))}; return msg")
    run = flow.run()
    run.send("keep", 1)
    run.wait()
    tab = next(entry["id"] for entry in flow if entry["type"] == "tab")
    listed = browser.ask("context.list")
    assert listed["stores"][0]["scopes"][tab] == 1
    shown = browser.ask("context.read", scope=tab, store=store)
    assert shown["values"]["n"]["deep"]["size"] == 500
    changed = browser.ask("context.set", scope=tab, store=store, path="n.deep", value=[1])
    assert changed["values"] == {"n": {"deep": [1]}}
    assert browser.ask("context.delete", scope=tab, store=store, path="n")["values"] == {}


def test_a_breakpoint_is_set_before_the_run_and_holds_its_first_message(flow, browser):
    browser.ask("debug.set", node="out", condition="msg['payload'] > 3")
    flow.run().send("start", 2)
    flow.live.send("start", 5)
    hit = browser.find(lambda f: f["kind"] == "live" and f.get("debugger", {}).get("held"))
    (held,) = hit["debugger"]["held"]
    assert held["msg"]["payload"] == 5
    assert browser.ask("value.get", ref=held["ref"], path=["msg"])["start"]["payload"] == 5

    # edit what is held, which another condition does not let go, and let it go
    browser.ask("debug.edit", held=held["id"], msg={"payload": 50})
    assert browser.ask("debug.set", node="out", condition="msg.payload > 99")["waiting"] == 1
    assert browser.ask("debug.step")["held"] == []
    browser.ask("debug.resume")
    flow.live.wait()
    assert flow.live.values("out") == [2, 50]


class Own:
    """An object that prints with its address."""


def edit_held(flow, browser, payload, change):
    """Pause a message, change its JSON as the editor does, and return the payload that arrives."""
    browser.ask("debug.set", node="out")
    flow.run().send("start", {"payload": payload})
    hit = browser.find(lambda f: f["kind"] == "live" and f.get("debugger", {}).get("held"))
    (held,) = hit["debugger"]["held"]
    draft = json.loads(browser.ask("value.text", ref=held["ref"], path=["msg"]))
    change(draft["payload"])
    browser.ask("debug.edit", held=held["id"], msg=draft)
    browser.ask("debug.clear")
    flow.live.wait()
    (arrived,) = flow.live.values("out")
    return arrived


def test_editing_a_held_message_keeps_what_json_cannot_show(flow, browser):
    table = pd.DataFrame({"n": range(500)})
    day = datetime.date(2026, 3, 1)
    payload = {"table": table, "days": [day, day], 7: day, "on": True, "gone": 0, "own": Own()}

    def change(draft):
        draft["on"] = 1
        draft["days"].insert(0, "never")
        del draft["gone"]

    arrived = edit_held(flow, browser, payload, change)
    assert arrived.pop("table").equals(table)
    assert isinstance(arrived.pop("own"), Own)
    assert arrived == {"days": ["never", day, day], 7: day, "on": 1}
    assert arrived["on"] is not True


def test_a_held_table_cannot_be_edited_as_its_first_rows():
    message = {"payload": pd.DataFrame({"n": range(500)})}
    draft = json.loads(whole_text(message))
    draft["payload"]["data"][0] = [-1]
    with pytest.raises(FlowError, match=r"msg\.payload is a DataFrame, which cannot be edited"):
        with_edits(message, json.loads(whole_text(message)), draft)


def test_values_that_an_edit_only_moves_are_kept():
    table = pd.DataFrame({"n": [-0.0] * 500})
    first, second = (
        datetime.datetime(2026, 3, 1, microsecond=n, tzinfo=datetime.UTC) for n in (1, 2)
    )
    day = datetime.date(2026, 3, 1)
    message = {"table": table, "times": [first, second], "pair": [day, 1]}
    shown = json.loads(whole_text(message))
    assert shown["times"][0] == shown["times"][1]
    edited = {
        "renamed": shown["table"] | {"data": [[0]] * 200},  # a browser writes -0 as 0
        "times": ["new", *shown["times"]],
        "pair": shown["pair"][::-1],
    }
    result = with_edits(message, shown, edited)
    assert result.pop("renamed") is table
    assert result == {"times": ["new", first, second], "pair": [1, day]}


@pytest.mark.exhaustive
def test_what_is_held_can_be_dropped_and_a_breakpoint_removed(flow, browser):
    run = flow.run()
    browser.ask("debug.set", node="out", source="start", port=0, pause_all=False)
    run.send("start", 1)
    hit = browser.find(lambda f: f["kind"] == "live" and f.get("debugger", {}).get("held"))
    state = browser.ask("debug.drop", held=hit["debugger"]["held"][0]["id"])
    assert (state["held"], len(state["breakpoints"])) == ([], 1)
    assert browser.ask("debug.unset", node="out", source="start", port=0)["breakpoints"] == []
    run.send("start", 2)
    run.wait()
    assert run.values("out") == [2]


@pytest.mark.exhaustive
def test_a_breakpoint_of_python_code_is_shown_and_can_be_removed(flow, browser):
    run = flow.run()
    run.debugger.add("out")
    (point,) = browser.ask("debug.state")["breakpoints"]
    assert (point["node"], point["set"]) == ("out", True)
    browser.ask("debug.unset", node="out")
    assert run.debugger.breakpoints == ()


def test_a_flow_that_ran_before_it_was_shown_has_its_data_and_code_for_a_cell(flow):
    with flow.run() as run:
        run.send("start", [{"a": 1}])
        run.wait()
        run.send("start", 2)
        run.wait()
    browser, node = Browser(flow), flow["out"].id
    first, last = browser.ask("data.node", node=node)["inputs"][0]["messages"]
    assert browser.ask("data.rows", node=node, ref=first["ref"])["cells"] == [["1"]]
    for message, value in ((first, [{"a": 1}]), (last, 2)):
        names = {"flow": flow}
        exec(browser.ask("data.cell", node=node, ref=message["ref"]), names)
        assert names["out_input"] == value


def test_the_chart_of_a_node_is_part_of_its_data(flow, browser):
    chart = flow.add("plot", name="chart")
    flow.run().send("chart", [{"x": 1, "y": 20}, {"x": 2, "y": 30}])
    browser.find(lambda frame: any(e["kind"] == "display" for e in frame.get("events", ())))
    flow.stop()
    assert browser.ask("data.node", node=chart.id)["has_display"]
    figure = browser.ask("data.display", node=chart.id)["application/vnd.plotly.v1+json"]
    assert figure["data"][0]["y"] == [1, 2]  # no axis is chosen, so the first column is drawn


@pytest.mark.exhaustive
def test_a_half_applied_edit_is_not_reported_as_a_problem(flow, browser):
    flow.run()
    gone = flow["out"].id
    ports = {e["id"]: [[] for _ in e["wires"]] for e in flow if "wires" in e}
    kept = [e for e in flow.entries() if e["id"] != gone]
    flow.replace([e | {"wires": ports[e["id"]]} if "wires" in e else e for e in kept])
    state = browser.find(lambda frame: frame.get("kind") == "state" and frame["edited"])
    assert "not in the flow" not in str(state["problems"])


@pytest.mark.exhaustive
def test_an_edit_is_told_to_be_not_in_the_run_until_it_is_started_again(flow, browser):
    def last():
        return [frame["edited"] for frame in browser.frames if frame["kind"] == "state"][-1]

    flow.run()
    before = flow.entries()
    flow["out"].remove()
    assert last()
    flow.replace(before)  # as undo does
    assert not last()
    flow["out"].set(x=500)
    assert last() is False
    flow["out"].set(name="end")
    assert last() is True
    flow.run()
    assert last() is False


def test_a_part_of_the_flow_runs_by_itself(flow, browser):
    work = flow.add("python", name="work", code="msg['payload'] += 1; return msg")
    work >> flow["out"]
    browser.command("run-part", node="work", part="this", msg={"payload": 1})
    assert flow.live.part == ("this", "work")
    flow.live.wait()
    (port,) = flow.live.inspection.retention.node_data(work.id).outputs
    assert [each.msg["payload"] for each in port.messages] == [2]
    assert "out" not in flow.live.counters()
    browser.command("run-part", node="work", part="from", msg={"payload": 5})
    flow.live.wait()
    assert flow.live.values("out") == [6]


@pytest.mark.exhaustive
def test_one_node_of_a_running_flow_can_be_tried_without_its_messages_going_on(flow, browser):
    flow.add("python", name="work", code="return msg") >> flow["out"]
    run = flow.run()
    browser.command("run-part", node="work", part="this", msg={"payload": 1})
    run.wait()
    assert flow.live is run
    assert run.values("out") == []
    data = browser.ask("data.node", node="work")
    assert [len(data[side][0]["messages"]) for side in ("inputs", "outputs")] == [1, 1]


def test_what_leads_to_a_node_runs_from_its_buttons_on(flow, browser):
    flow["start"].set(payload="7", payloadType="num", props=[{"p": "payload"}])
    browser.command("run-part", node="out", part="to")
    flow.live.wait()
    assert flow.live.values("out") == [7]


@pytest.mark.exhaustive
def test_a_recording_is_gone_through_from_the_canvas_also_after_the_run(flow, browser):
    browser.ask("record.start")
    flow.run().send("start", 3)
    flow.live.wait()
    flow.stop()
    state = browser.ask("record.state")
    assert (state["running"], state["steps"]) == (False, 2)
    assert [step["node"] for step in browser.ask("record.steps")] == ["start", "out"]
    moment = browser.ask("record.at", step=2)
    assert moment["received"] == {"start": 1, "out": 1}
    assert (moment["delivery"]["source"], moment["delivery"]["msg"]["payload"]) == ("start", 3)
    text = browser.ask("record.text")
    browser.ask("record.load", text='{"version": 1, "started": 0, "lost": 0, "deliveries": []}')
    assert browser.ask("record.state")["steps"] == 0
    assert browser.ask("record.load", text=text)["steps"] == 2
    case = browser.ask("record.case", name="a number is shown")
    assert case["expect"] == [{"node": "out", "messages": [{"payload": 3, "topic": ""}]}]


@pytest.mark.exhaustive
def test_test_cases_of_the_flow_are_played_with_their_differences(flow, browser):
    tests = [
        {
            "name": name,
            "given": [{"node": "start", "msg": {"payload": 1}}],
            "expect": [{"node": "out", "messages": [{"payload": payload}]}],
        }
        for name, payload in (("good", 1), ("bad", 2))
    ]
    flow.update(
        next(entry["id"] for entry in flow if entry["type"] == "tab"), {"vgd": {"tests": tests}}
    )
    good, bad = browser.ask("tests.run")
    assert (good["passed"], bad["passed"]) == (True, False)
    assert bad["arrived"]["out"][0]["payload"] == 1
    assert len(browser.ask("tests.run", names=["bad"])) == 1


LOAD = """import pandas as pd
with open({log!r}, "a") as file:
    file.write("x")
return {{"payload": pd.DataFrame({{"n": [2, 3, 1]}})}}"""


def run_command(flow, browser, name, **fields):
    browser.command(name, **fields)
    assert flow.live.wait(60)


@pytest.mark.integration
def test_changed_steps_run_again_on_cached_input_and_nothing_else_does(tmp_path):
    flow, log, out = Flow("updates"), tmp_path / "log", tmp_path / "out.csv"
    (tmp_path / "in.csv").write_text("n,word\n1,one\n2,two\n3,three\n")
    flow.add("inject", id="start") >> flow.add("python", id="load", code=LOAD.format(log=str(log)))
    joined = (
        flow["load"]
        .sort_rows("n", id="sort")
        .join_tables(flow.read_table(str(tmp_path / "in.csv")), on="n", id="join")
    )
    joined.write_table(str(out), id="write").sort_rows("word", id="last")
    browser = Browser(flow)
    run_command(flow, browser, "run")
    run_command(flow, browser, "press", node="start")
    written = out.read_text()

    for limit, words in ((2, ["one", "two"]), (1, ["one"])):
        flow["sort"].set(limit=limit)
        run_command(flow, browser, "update")
        assert flow.output("join")["word"].tolist() == words
        assert (log.read_text(), out.read_text()) == ("x", written)
        assert flow.canvas.freshness.state()[0] == ["last", "write"]

    update = flow.live
    flow["load"].set(code=LOAD.format(log=str(log)) + " # changed")
    run_command(flow, browser, "update")
    assert flow.live is update  # the input of the steps is stale itself

    run_command(flow, browser, "press", node="start")
    assert (log.read_text(), out.read_text().split()) == ("xx", ["n,word", "1,one"])
    flow.stop()


@pytest.mark.integration
def test_running_up_to_a_step_after_an_update_keeps_the_later_results(tmp_path):
    flow = Flow("kept")
    (tmp_path / "in.csv").write_text("n\n1\n2\n3\n")
    flow.read_table(str(tmp_path / "in.csv")).sort_rows("n", id="sort").unique_rows(id="last")
    browser = Browser(flow)
    run_command(flow, browser, "run")
    flow["sort"].set(limit=2)
    run_command(flow, browser, "update")
    update = flow.live
    run_command(flow, browser, "run-part", node="sort", part="to")
    assert flow.live is update
    assert flow.output("last")["n"].tolist() == [1, 2]
    flow["sort"].set(limit=1)
    run_command(flow, browser, "run-part", node="sort", part="to")
    assert flow.output("sort")["n"].tolist() == [1]
    flow.stop()


@pytest.mark.integration
def test_a_run_that_code_sends_messages_to_is_not_replaced():
    flow = Flow("driven")
    flow.add("inject", id="start").sort_rows("n", id="sort")
    browser = Browser(flow)
    with flow.run() as run:
        run.send("start", [{"n": 2}, {"n": 1}])
        run.wait(60)
        flow["sort"].set(limit=1)
        browser.command("update")
        assert flow.live is run
