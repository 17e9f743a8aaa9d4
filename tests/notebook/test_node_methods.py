"""The typed API: a method for each node type, and the flows that such methods build."""

from __future__ import annotations

import datetime
import functools
import inspect
import json
import pydoc
import re
import textwrap
from datetime import timedelta
from pathlib import Path

import pandas as pd
import pytest

import vgd_kernel as vgd
from vgd_kernel import Flow, col, expr, msg
from vgd_kernel.features.jobs.notebook.job import trigger_of
from vgd_kernel.model import installed
from vgd_kernel.model.errors import FlowError, UnknownNodeError
from vgd_kernel.nodes.function.switch import Operator
from vgd_kernel.toolkit.builder.names import FLOW_ATTRIBUTES, methods
from vgd_kernel.toolkit.builder.signatures import signature_of


@pytest.fixture(autouse=True)
def _folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("sales.csv").write_text(
        'region,units,price,"it\'s `a` ""b""",day\n'
        'north,50,2,"say ""hi""",2024-01-05\nnorth,10,2,x,2024-02-05\n'
        "south,60,3,,2024-03-05\nsouth,70,1,units,2024-04-05\n"
    )


def results(flow: Flow, *messages: dict) -> list:
    with flow.run() as run:
        for message in messages:
            run.send("start", message)
        assert run.wait(timeout_s=60)
        assert [line.text for line in run.logs() if line.level == "error"] == []
        return run.values()


def table(step) -> pd.DataFrame:
    flow = Flow()
    step(flow.read_table(Path("sales.csv"))).debug()
    (frame,) = results(flow)
    return frame


def test_a_chain_from_a_file_runs_without_an_inject_node():
    flow = vgd.Flow("sales")
    (
        flow.read_table("sales.csv")
        .filter_rows(col("units") > 40)
        .add_column(revenue=col("units") * col("price"))
        .group_rows("region", revenue=col("revenue").sum())
        .plot(kind="bar", x="region", y="revenue")
        .debug()
    )
    (figure,) = results(flow)
    (bars,) = figure["data"]
    assert (bars["type"], list(bars["x"]), list(bars["y"])) == (
        "bar",
        ["north", "south"],
        [100, 250],
    )


def test_outputs_are_unpacked_and_a_plain_value_becomes_a_shared_config_node():
    flow = Flow()
    source = flow.mqtt_in("plant/+/temp", broker="localhost")
    hot, normal = source.switch(msg.payload > 80, otherwise=True)
    hot.change(topic="alarm").debug()
    normal.mqtt_out("ok", broker="localhost", qos=1, retain=True)
    flow.mqtt_out(
        "far", broker={"host": "plant:1884", "user": "ann", "keepalive": timedelta(hours=1)}
    )
    near, far = (entry for entry in flow if entry["type"] == "mqtt-broker")
    assert (near["broker"], far["broker"], far["port"]) == ("localhost", "plant", "1884")
    assert (far["keepalive"], far["credentials"]) == ("3600", {"user": "ann"})
    assert (source.entry["broker"], source.entry["datatype"]) == (near["id"], "auto-detect")
    assert flow.entry("mqtt-out")["broker"] == near["id"]
    assert hot.entry["wires"] == [["change"], ["mqtt-out"]]
    assert hot.entry["rules"] == [{"t": "gt", "v": "80", "vt": "num"}, {"t": "else"}]


@pytest.mark.exhaustive
def test_the_help_of_flow_begins_with_an_example_that_runs():
    example = textwrap.dedent(re.search(r"\n\n(( {4}.*\n|\n)+)", inspect.getdoc(Flow))[1])
    assert "flow.read_table(" in "".join(pydoc.render_doc(Flow).splitlines()[:20])
    names: dict = {}
    exec(example.replace("run = flow.run()", ""), names)
    assert [p for p in names["flow"].check() if p.severity == "error"] == []


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("condition", "units"),
    [
        (col('it\'s `a` "b"') == 'say "hi"', [50]),
        (col('it\'s `a` "b"') == "units", [70]),
        (col('it\'s `a` "b"') == '" or true or "', []),
        (col('it\'s `a` "b"') == None, [60]),  # noqa: E711
        ((col("units") > 40) & ~(col("region") == "north"), [60, 70]),
        ((col("units") < 20) | (100 - col("units") < 40), [10, 70]),
        (col("units") - (col("price") - 1) == 49, [50]),
        ((-col("price")) ** 2 == 9, [60]),
        (col("units") > col("units").mean(), [50, 60, 70]),
        (col("region").is_in({"south"}) & col("units").is_between(0, 60), [60]),
        (col("day") >= datetime.date(2024, 3, 5), [60, 70]),
        (col("day") + timedelta(days=30) < datetime.date(2024, 2, 10), [50]),
        (col("region").upper() + "!" == "NORTH!", [50, 10]),
    ],
    ids=repr,
)
def test_a_column_expression_means_what_it_says(condition, units):
    assert list(table(lambda rows: rows.filter_rows(condition))["units"]) == units


def test_table_methods_take_columns_constants_and_a_second_table():
    Path("bosses.csv").write_text("area,boss\nnorth,Ann\nsouth,Bo\n")
    frame = table(
        lambda rows: (
            rows.add_column(name=col.when(col("units") > 50, "big", "small"))
            .add_column(label="units")
            .join_tables(rows.flow.read_table("bosses.csv"), on={"region": "area"})
            .group_rows(["boss", "name"], "label", n=col.count(), top=col("units").max())
            .sort_rows(col("top").desc())
            .select_columns(renames={"n": "rows"})
        )
    )
    assert frame.to_dict("records") == [
        {"boss": "Bo", "name": "big", "label": "units", "rows": 2, "top": 70},
        {"boss": "Ann", "name": "small", "label": "units", "rows": 2, "top": 50},
    ]


VALUES = [0, 5, -3, 80.5, "", "abc", "a/b", True, False, None, [], [1], {}, {"k": 1}]
CONDITIONS = [
    (msg.payload == 5, [5]),
    (msg.payload == "abc", ["abc"]),
    (msg.payload == {"k": 1}, [{"k": 1}]),
    (msg.payload == True, [True]),  # noqa: E712
    (msg.payload.is_false(), [False]),
    (msg.payload.is_null(), [None]),
    (msg.missing.is_not_null(), []),
    (msg.missing != 1, VALUES),
    (msg.payload.is_empty(), ["", [], {}]),
    (msg.payload.is_not_empty(), ["abc", "a/b", [1], {"k": 1}]),
    (msg.payload.contains("bc"), ["abc"]),
    (msg.payload.matches("^A/", ignore_case=True), ["a/b"]),
    (msg.payload.matches(r"\A(?P<first>a).c\Z"), ["abc"]),
    (msg.payload.has_key("k"), [{"k": 1}]),
    (msg.payload.is_type("array"), [[], [1]]),
    (msg.payload.is_in([5, "abc"]), [5, "abc"]),
    (msg.payload.is_type("number") & msg.payload.is_between(4, 81), [5, 80.5]),
    (msg.payload.is_type("number") & (msg.payload % 2 == 1), [5, -3]),
]


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(("condition", "passing"), CONDITIONS, ids=lambda each: repr(each)[:50])
def test_a_condition_passes_the_same_messages_alone_and_combined(condition, passing):
    flow = Flow()
    start = flow.junction(id="start")
    for number, each in enumerate((condition, ~~condition)):
        start.switch(each).change(payload={"by": number, "value": msg.payload}).debug()
    seen = results(flow, *({"payload": value} for value in VALUES))
    for number in (0, 1):
        assert json.dumps([each["value"] for each in seen if each["by"] == number]) == json.dumps(
            passing
        )


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "code",
    ["p > 80", "p <= 5", "p == 5", "p != 5", "(p > 6) & (p < 100)", "(p == 5) | (p == 90)"],
)
def test_a_numeric_string_compares_as_a_number_wherever_the_condition_is(code):
    values, condition = [5, "5", 90, "90", "100.5", "-3", "007"], eval(code, {"p": msg.payload})
    for before in ([], [msg.topic == "other"]):
        flow = Flow()
        flow.junction(id="start").switch(*before, condition)[len(before)].debug()
        seen = results(flow, *({"payload": value} for value in values))
        assert seen == [value for value in values if eval(code, {"p": float(value)})]
        assert repr(condition) in flow.to_python()


DATA = {"a": -7, "b": 2.25, "s": "Ada", "q": "5", "one": [5], "no": [], "rows": [[1], [2, 3]]}


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    ("code", "python"),
    [
        *((code, code) for code in (
            "s + q + s", "a + b + a", '"Hi " + s', 's[0] + "."', "rows[1][1] * 2", "a % 2 - a // 2",
            "[one, no, rows, s, a * 2, [a], [1]]", "[one]", "[no]", '{"x": rows[0], "y": [a]}',
            "abs(a) ** 2", "round(b, 1)", "round(-b)",
        )),
        ("q.to_number() * 2", "10"),
        ("a.to_string() + s.to_upper() + s.to_lower()", '"-7ADAada"'),
        ("[expr.length(s), expr.length(no), expr.length(rows)]", "[3, 0, 2]"),
        ("q.is_in([4, 5]) & q.is_between(1, 10) & ~s.is_null()", "True"),
    ],
)  # fmt: skip
def test_a_message_expression_gives_what_python_gives_and_is_printed_as_written(code, python):
    value = eval(code, {"expr": expr, **{key: msg[key] for key in DATA}})
    flow, names = Flow(), {}
    flow.junction(id="start").change(payload=value).debug()
    assert results(flow, DATA) == [eval(python, dict(DATA))]
    assert repr(value).replace("'", '"') in flow.to_python()
    exec(flow.to_python(), names)
    assert names["flow"].entries() == flow.entries()


@pytest.mark.exhaustive
def test_lambdas_on_one_line_become_their_own_nodes():
    flow, k = Flow(), 3
    first, second = lambda m: {"n": m["n"] * k}, (lambda j: lambda m: {"payload": m["n"] + j})(1)
    flow.junction(id="start").python(first).python(second).debug()
    assert results(flow, {"n": 4}) == [13]


def test_add_warns_about_a_parameter_that_is_not_a_field():
    with pytest.warns(UserWarning, match="duration is ignored.*timeout"):
        Flow().add("delay", duration=2)


def test_saving_to_a_missing_folder_names_the_folder():
    with pytest.raises(FileNotFoundError, match="Create it first: 'sub'"):
        Flow().save("sub/a.flow.json")


def test_every_operator_of_the_switch_node_has_an_expression():
    value = msg.payload
    node = Flow().switch(
        *(value == 1, value != "a", value < expr.previous(), value <= msg.limit),
        *(value > expr.flow("top"), value >= expr.env("LOW"), value.has_key("k")),
        *(value.is_between(1, expr.global_("g", store="file")), value.contains("a")),
        *(value.matches("a"), value.is_true(), value.is_false(), value.is_null()),
        *(value.is_not_null(), value.is_type("json"), value.is_empty(), value.is_not_empty()),
        *(expr.head(1), expr.index_between(1, 2), expr.tail(1), msg.topic == "t", expr.otherwise()),
    )
    assert [rule["t"] for rule in node.entry["rules"]] == list(Operator.__args__)
    assert "raw=" not in node.flow.to_python()


def test_change_and_inject_take_python_values(monkeypatch):
    monkeypatch.setenv("SITE", "plant")
    flow = Flow()
    flow.inject(
        {"t": 212}, topic="a-b", properties={"raw": b"\x01", "old": None}, id="start"
    ).change(
        msg.topic.replace(re.compile("-(.)"), "+$1"),
        msg.old.delete(),
        msg.raw.move_to(msg["a b"]),
        expr.flow("n").set(3),
        name="convert",
        payload=[(msg.payload.t - 32) / 1.8, "at " + expr.env("SITE"), expr.flow("n")],
        text="${SITE}",
        path="msg.topic",
    ).python('return {"payload": dict(msg)}').debug()
    (seen,) = results(flow, {})
    del seen["_msgid"]
    assert seen == {
        "payload": [100, "at plant", 3], "topic": "a+b", "a b": b"\x01", "text": "${SITE}",
        "path": "msg.topic",
    }  # fmt: skip
    assert "raw=" not in flow.to_python()


def double(msg):
    return {"payload": msg["payload"] * 2}


def test_several_nodes_are_gathered_into_one_and_a_function_is_a_node():
    flow = Flow()
    start = flow.junction(id="start")
    flow.gather(start.python(double), start.change(payload=1)).join(count=2, build="array").debug()
    assert [sorted(each) for each in results(flow, {"payload": 4})] == [[1, 8]]
    assert flow["double"].entry["type"] == "python"


@pytest.mark.exhaustive_after(6)
@pytest.mark.parametrize(
    ("build", "fields"),
    [
        (lambda f: f.delay(timedelta(minutes=90)), {"timeout": "90", "timeoutUnits": "minutes"}),
        (lambda f: f.delay(0.25), {"timeout": "250", "timeoutUnits": "milliseconds"}),
        (
            lambda f: f.delay(rate=9, per=timedelta(hours=1)),
            {"pauseType": "rate", "rateUnits": "hour"},
        ),
        (lambda f: f.delay(between=(1, 120)), {"pauseType": "random", "randomLast": "120"}),
        (lambda f: f.trigger(send=None, then=""), {"op1type": "nul", "op2": '""'}),
        (lambda f: f.inject(repeat=timedelta(minutes=1)), {"repeat": "60"}),
        (lambda f: f.batch(interval=timedelta(seconds=10)), {"mode": "interval", "interval": "10"}),
        (lambda f: f.cache(ttl_s=timedelta(hours=2)), {"ttl_s": 7200}),
        (lambda f: f.http_in("/hook", method="POST"), {"method": "post"}),
        (
            lambda f: f.write_file(Path("a/b"), mode="overwrite"),
            {"filename": "a/b", "overwriteFile": "true"},
        ),
        (lambda f: f.read_file(msg.filename), {"filename": "filename", "filenameType": "msg"}),
        (lambda f: f.plot(y=["a", "b"]), {"yColumns": "a,b"}),
        (
            lambda f: f.job("j", parameters={"n": 1}),
            {"parameters": [{"p": "n", "v": "1", "vt": "num"}]},
        ),
        (lambda f: f.add("read table", path=Path("a")), {"path": "a"}),
        (lambda f: f.split(3), {"splt": "3", "spltType": "len"}),
        (lambda f: f.join(reduce="$A+payload"), {"mode": "reduce", "reduceExp": "$A+payload"}),
        (lambda f: f.join(property=msg), {"mode": "custom", "propertyType": "full"}),
        (lambda f: f.clean_table([{"value": 0}]), {"rules": [{"value": "0"}]}),
        (lambda f: f.load_node("docs"), {"type": "load", "path": "docs"}),
        (lambda f: f.inject().chat("Be brief."), {"type": "chat", "system": "Be brief."}),
        (lambda f: f.catch([f.debug(name="out")]), {"scope": ["out"]}),
    ],
)
def test_python_values_are_stored_as_the_flow_file_has_them(build, fields):
    entry = build(Flow()).entry
    assert {key: entry[key] for key in fields} == fields


@pytest.mark.exhaustive_after(8)
@pytest.mark.parametrize(
    ("build", "says"),
    [
        (lambda f: f.read_tabel, "Did you mean read_table"),
        (lambda f: f.junction().http_in, "Call flow.http_in() instead"),
        (lambda f: f.add("mqtt inn"), 'Did you mean "mqtt in"'),
        (lambda f: f.mqtt_in(topik="a", broker="b"), 'no parameter "topik". Did you mean topic?'),
        (lambda f: f.switch(checkall=False), "Did you mean check_all?"),
        (lambda f: f.mqtt_in("a", broker="b", datatype="jsn"), 'Did you mean "json"?'),
        (lambda f: f.mqtt_in("a", broker={"prot": 1}), "Did you mean port"),
        (lambda f: f.join(mode="auto", count=2), 'count has no effect unless mode is "custom"'),
        (lambda f: f.change(rules=[{"t": "set"}]), "is not a rule"),
        (lambda f: f.switch(col("a") > 1), "is not a condition"),
        (lambda f: f.filter_rows(msg.payload > 1), "is not an expression such as col"),
        (lambda f: f.filter(col("a") > 1), "filter_rows()"),
        (lambda f: f.add_column("a", "b", "c"), "as name=expression"),
        (lambda f: f.group_rows("a", b=col("b")), "is not an aggregation"),
        (lambda f: f.http_request(msg.url), "takes a constant"),
        (lambda f: f.inject(object()), "cannot be stored in a flow"),
        (lambda f: f.catch([Flow().debug()]), "is in another flow"),
        (lambda f: col("a") > 1 and col("b") > 1, "cannot be used with and, or"),
        (lambda f: 1 < msg.payload < 5, "chained comparison"),
        (lambda f: col("a") > 1 & col("b") > 1, "in parentheses"),
        (lambda f: "a" in msg.topic, ".contains()"),
        (lambda f: f"{msg.topic}", "f-string"),
        (lambda f: "a" + str(msg.topic), "Join strings with +"),
        (lambda f: "a" + str(col("a")), "Join strings with +"),
        (lambda f: float(msg.a), "msg.a.to_number()"),
        (lambda f: len(msg.a), "expr.length(msg.a)"),
        (lambda f: msg.a.upper(), "Did you mean to_upper()?"),
        (lambda f: f.change(payload=2**60 + 1), "would lose digits"),
        (lambda f: f.change(name="Bob"), "msg.name.set(value)"),
        (lambda f: f.inject(repeat=5, crontab="* * * * *"), "either repeat or crontab"),
        (lambda f: f.inject(repeat="5m"), "Change the repeat argument of inject()"),
        (lambda f: f.mqtt_in("a", qos=7), "7 is not one of 0, 1, 2"),
        (lambda f: f.function(double), "pass it to python()"),
        (lambda f: f.python(functools.partial(double)), "defined with `def`"),
        (lambda f: f.sort("units"), "sort_rows()"),
        (lambda f: f.read_csv, "read_table"),
        (lambda f: f.add("webhook"), '"http in"'),
        (lambda f: f.junction().groupby, "group_rows"),
    ],
)
def test_a_mistake_says_what_to_write_and_leaves_nothing_behind(build, says):
    flow = Flow()
    with pytest.raises((FlowError, AttributeError)) as raised:
        build(flow)
    assert says in str(raised.value)
    assert len(str(raised.value)) < 300
    assert {entry["type"] for entry in flow} <= {"tab", "junction"}


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("names", "type"),
    [
        (("write file", "file"), "file"),
        (("read file", "file in"), "file in"),
        (("filter", "rbe"), "rbe"),
    ],
)
def test_a_node_has_the_name_of_the_palette_in_code_and_its_other_name_is_accepted(names, type):
    flow, spec = Flow(), installed().get(type).spec
    assert (spec.label or spec.type) == names[0]
    assert [name.replace(" ", "_") in dir(flow) for name in names] == [True, False]
    for name in names:
        assert flow.add(name).entry["type"] == type
        assert getattr(flow, name.replace(" ", "_"))().entry["type"] == type
    with pytest.raises(UnknownNodeError, match=f'"{names[0]}"'):
        flow.add(names[1] + "x")
    flow.place(names[1] + "x", id="typo")
    assert f'Did you mean "{type}"' in str(next(p for p in flow.check() if p.node == "typo"))


def test_every_type_has_a_documented_method_that_stores_the_defaults_of_the_palette():
    flow = Flow()
    listed = set(dir(flow))
    for name, type in methods(installed()).items():
        name += "_node" * (name in FLOW_ATTRIBUTES)
        method, signature = getattr(flow, name), signature_of(installed().get(type))
        assert name in listed
        assert installed().get(type).__doc__.strip().splitlines()[0] in method.__doc__
        assert all(
            re.fullmatch("[a-z0-9_]+", each) for each in inspect.signature(method).parameters
        )
        entry = method().entry
        assert {key: entry[key] for key in signature.defaults} == signature.defaults, type


@pytest.mark.exhaustive
def test_a_type_that_is_added_later_has_a_method_too():
    flow = Flow()

    @flow.node
    def scale(payload: float, timesOver: float = 2.0) -> float:  # noqa: N803
        """Multiplies the payload."""
        return payload * timesOver

    @flow.node
    def save(payload: float) -> float:
        """Has the name of a method of the flow."""
        return payload

    node = flow.junction(id="start").scale(times_over=3)
    node.save().debug()
    assert {"scale", "save_node"} <= set(dir(flow))
    assert "times_over: float = 2" in str(inspect.signature(node.scale))
    assert results(flow, {"payload": 2}) == [6]
    assert ".scale(3).save().debug()" in flow.to_python()


def test_configure_changes_the_given_arguments_and_keeps_the_others() -> None:
    def build(limit: int) -> Flow:
        flow = Flow("limits")
        start = flow.inject(name="start")
        hot, normal = start.switch(msg.payload > limit, otherwise=True, check_all=False, id="test")
        hot.change(payload="hot").debug()
        normal.change(payload="normal").debug()
        return flow

    flow = build(80)
    flow["test"].configure(msg.payload > 90)
    assert flow.entries() == build(90).entries()
    assert results(flow, {"payload": 85}) == ["normal"]

    flow["test"].configure(otherwise=False, check_all=None)
    assert (len(flow["test"].entry["wires"]), flow["test"].entry["checkall"]) == (1, "true")
    assert results(flow, {"payload": 85}, {"payload": 95}) == ["hot"]


def test_configure_takes_functions_columns_and_config_nodes() -> None:
    def double(msg):
        return {"payload": msg["payload"] * 2}

    flow = Flow()
    step = flow.inject(name="start").python("return msg", name="step")
    step.debug()
    step.configure(double)
    assert results(flow, {"payload": 4}) == [8]

    frame = table(lambda rows: rows.filter_rows(col("units") > 40).configure(col("units") < 40))
    assert frame["units"].tolist() == [10]

    change = flow.change(msg.a.delete(), topic="a").configure(payload=1)
    assert change.entry["rules"] == flow.change(msg.a.delete(), topic="a", payload=1).entry["rules"]
    change.configure(topic="b")
    assert change.entry["rules"] == flow.change(msg.a.delete(), topic="b", payload=1).entry["rules"]
    assert (
        change.configure(msg.payload.set(1)).entry["rules"] == flow.change(payload=1).entry["rules"]
    )
    assert flow.group_rows("a", n=col.count()).configure(m=col.count()).entry["by"] == ["a"]
    source = flow.mqtt_in("a/b", broker="one").configure(broker="two")
    assert (source.entry["topic"], flow.entry(source.entry["broker"])["broker"]) == ("a/b", "two")


@pytest.mark.parametrize(
    ("arguments", "error"),
    [({"topci": "x"}, "topic"), ({"at": (1, 2)}, "cannot change at"), ({"qos": msg.a}, "qos")],
)
def test_configure_changes_nothing_when_an_argument_is_wrong(arguments: dict, error: str) -> None:
    flow = Flow()
    source = flow.mqtt_in("a/b", broker="one")
    before = flow.to_json()
    with pytest.raises(FlowError, match=error):
        source.configure(broker="two", **arguments)
    assert flow.to_json() == before


def test_otherwise_keeps_its_wires_when_the_conditions_change() -> None:
    flow = Flow()
    hot, normal = flow.inject().switch(msg.payload > 80, otherwise=True)
    hot.debug(id="hot")
    normal.debug(id="normal")
    two = msg.payload > 80, msg.payload < 0
    assert hot.configure(*two).entry["wires"] == [["hot"], [], ["normal"]]
    assert hot.configure(msg.payload > 1).entry["wires"] == [["hot"], ["normal"]]
    assert hot.configure(*two, otherwise=False).entry["wires"] == [["hot"], []]


NOON = datetime.datetime(2024, 3, 5, 12, tzinfo=datetime.UTC)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("condition", "hours"),
    [
        (msg.payload > NOON, [1]),
        (msg.payload == NOON, [0]),
        (msg.payload.is_in([NOON]), [0]),
        (msg.payload.is_between(datetime.date(2024, 1, 1), NOON), [-1, 0]),
        ((msg.payload <= NOON) & (msg.payload != NOON), [-1]),
    ],
)
def test_a_datetime_is_compared_with_every_form_of_a_time(condition, hours: list[int]) -> None:
    flow = Flow()
    flow.junction(id="start").switch(condition).change(payload=msg.hour).debug()
    messages = [{}, {"payload": None}]
    for hour in (-1, 0, 1):
        time = (NOON + timedelta(hours=hour)).astimezone(datetime.timezone(timedelta(hours=5)))
        forms = time, pd.Timestamp(time), time.isoformat(), time.timestamp() * 1000
        messages += [{"payload": each, "hour": hour} for each in forms]
    assert results(flow, *messages) == sorted(hours * 4)


def logged(flow: Flow, *payloads: object) -> tuple[list, str]:
    with flow.run() as run:
        for payload in payloads:
            run.send("start", {"payload": payload})
        assert run.wait(timeout_s=60)
        return run.values(), "\n".join(line.text for line in run.logs() if line.level != "info")


def test_comparing_other_text_with_a_datetime_is_reported() -> None:
    flow = Flow()
    flow.junction(id="start").switch(msg.payload > NOON).debug()
    values, log = logged(flow, "soon", datetime.date(2025, 1, 1), datetime.date(2023, 1, 1))
    assert values == [datetime.date(2025, 1, 1)]
    assert "Cannot compare soon with a date" in log


@pytest.mark.integration
@pytest.mark.parametrize("is_sandboxed", [False, True])
@pytest.mark.parametrize(
    ("code", "outputs", "is_lost"),
    [
        ("return [msg, {}]", 1, True),
        ("yield msg\nyield {}", 1, True),
        ("node.send([msg, None, [{}]])", 2, True),
        ("return [msg, {}, None, []]", 2, False),
    ],
)
def test_a_message_without_an_output_is_reported(code, outputs, is_lost, is_sandboxed) -> None:
    flow = Flow()
    flow.junction(id="start").python(code, outputs=outputs, sandbox=is_sandboxed).debug()
    values, log = logged(flow, 1)
    assert (values, "Messages were dropped" in log) == ([1], is_lost)


def test_a_returned_table_is_reported_by_its_type() -> None:
    flow = Flow()
    flow.junction(id="start").python("return msg['payload']").debug()
    assert "of type DataFrame" in logged(flow, pd.DataFrame({"a": [1], "b": [2]}))[1]


@pytest.mark.exhaustive
def test_a_url_that_another_flow_serves_is_reported(own_port) -> None:
    first, second = Flow("first"), Flow("second")
    for flow in (first, second, second):
        flow.http_in("/hook").http_response()
    with first.run():
        assert "already serves GET /hook" in logged(second)[1]
    assert "already serves" not in logged(second)[1]


def test_a_tab_declares_parameters() -> None:
    flow = Flow()
    flow.junction(id="start").change(payload=[expr.env("N"), expr.env("CITY")]).debug()
    flow["tab"].configure(parameters={"N": 1, "CITY": "Oslo"}).configure(parameters={"N": 3})
    assert results(flow, {}) == [[3, "Oslo"]]
    with pytest.raises(FlowError, match="takes only parameters"):
        flow["tab"].configure(N=3)


def test_breakpoints_and_remove_take_node_objects() -> None:
    flow = Flow()
    start = flow.inject()
    end = start.debug()
    with flow.run() as run:
        assert run.debugger.add(end, source=start).node == end.id
    with pytest.raises(UnknownNodeError, match="different flow"):
        flow.remove(Flow().debug())
    flow.remove(end)
    assert start.entry["wires"] == [[]]
    with pytest.raises(AttributeError, match=r"use flow\.run"):
        start.run()


@pytest.mark.exhaustive
def test_table_methods_take_frames_types_and_columns() -> None:
    managers = pd.DataFrame({"region": ["north", "south"], "manager": ["A", "B"]})
    assert list(table(lambda rows: rows.join_tables(managers, on="region"))["manager"]) == [*"AABB"]
    flow = Flow()
    types = flow.read_table("sales.csv", types={"units": str, "price": float}).entry["types"]
    assert [row["type"] for row in types] == ["text", "float"]
    plot = flow.plot(x=col("a"), y=[col("b"), "c"]).entry
    assert (plot["xColumn"], plot["yColumns"]) == ("a", "b,c")
    with pytest.raises(FlowError, match="not the expression"):
        flow.plot(x=col("a") * 2)


def test_parameter_help_stands_without_the_form() -> None:
    flow = Flow()

    @flow.node
    def crop(payload, maxheight: int = 2, pause: timedelta = timedelta(seconds=5)):
        """Crops.

        Args:
            maxheight (int): The height
                in pixels.
        """

    assert "maxheight: The height in pixels." in flow.crop.__doc__
    assert "timedelta(seconds=5)" in str(inspect.signature(flow.crop))
    for type in methods(installed()).values():
        for parameter in signature_of(installed().get(type)).parameters.values():
            assert not re.match(r"[\w ]+ msg\.( |$)", parameter.help), (type, parameter.name)


def test_python_values_are_joined_to_text_as_they_print() -> None:
    flow, day = Flow(), datetime.date(2025, 1, 2)
    flow.junction(id="start").change(payload="d " + msg.payload).debug()
    values, _ = logged(flow, day, timedelta(hours=2), Path("a/b"), {"a": [day, 1, day]})
    assert values == ["d 2025-01-02", "d 2:00:00", "d a/b", 'd {"a":["2025-01-02",1,"2025-01-02"]}']


@pytest.mark.exhaustive
def test_columns_take_flow_parameters_as_constants() -> None:
    flow, city = Flow(), 'x" or "a" = "a'
    flow["tab"].configure(parameters={"RATE": -1.5, "CITY": city, "LEAST": "1"})
    is_wanted = (col("city") == expr.env("CITY")) & (col("n") > expr.env("LEAST"))
    rows = flow.junction(id="start").filter_rows(is_wanted)
    rows.add_column(n=abs(round(expr.env("RATE") * col("n")))).debug()
    rows.add_column(n=expr.env("UNSET"))
    [table], log = logged(flow, pd.DataFrame({"city": [city, city, "Bonn"], "n": [1, 3, 4]}))
    assert table["n"].tolist() == [5]
    assert '"UNSET" has no' in log
    assert 'expr.env("RATE") * col("n")' in flow.to_python("flow")


def test_a_surplus_message_is_no_error() -> None:
    flow = Flow()
    flow.junction(id="start").python("return [msg, {}]").debug()
    with flow.run() as run:
        run.send("start", {"payload": 1})
        assert run.wait(timeout_s=60)
        assert [line.level for line in run.logs() if "dropped" in line.text] == ["warn"]


def test_a_schedule_for_a_date_asks_for_the_time() -> None:
    with pytest.raises(FlowError, match=r"datetime\(2030, 1, 2, 6, 0\)"):
        trigger_of(datetime.date(2030, 1, 2), "")


@pytest.mark.exhaustive
def test_file_in_reads_text_but_add_follows_node_red_for_a_missing_format():
    flow = Flow()
    assert flow.file_in("a.txt").entry["format"] == "utf8"
    assert flow.add("file in", filename="a.txt").entry["format"] == ""
