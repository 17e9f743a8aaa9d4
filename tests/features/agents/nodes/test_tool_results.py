"""What a model reads when each kind of tool returns each kind of value."""

import json
from types import SimpleNamespace
from typing import Literal

import pytest
from counterparts import serving
from langchain_core.tools import StructuredTool, ToolException, tool
from mcp import types
from mcp.server import MCPServer
from model_flows import ModelFlow
from model_server import Call, ModelServer, Say, text_of
from pydantic import BaseModel, Field

from vgd_kernel import Flow
from vgd_kernel.features.agents.offering.responses import answer_of
from vgd_kernel.features.ai.nodes._results import ResultReader
from vgd_kernel.features.deployments.notebook.portable import portable
from vgd_kernel.model.errors import CallError, FlowError
from vgd_kernel.notebook.dependencies import Literals, NoLiteralError
from vgd_kernel.toolkit.llm.tools import NO_RESULT, TRUNCATED, ToolResult

pytestmark = pytest.mark.exhaustive


def value(message: str):
    import io
    import sqlite3
    from contextlib import closing
    from pathlib import Path

    import pandas as pd
    import polars as pl
    import pyarrow as pa

    days = pd.Series(pd.to_datetime(["2026-01-05"]))
    sales = pd.DataFrame({"city": ["Oslo", "Rome", "Oslo"], "units": [1, 2, 3]})
    with closing(sqlite3.connect(":memory:")) as database:
        database.row_factory = sqlite3.Row
        rows = database.execute("select 1 id, 'open' status, 2 id").fetchall()
    return {
        "rows": rows,
        "tuples": list(sales.itertuples(index=False)),
        "buffer": io.StringIO("a,b"),
        "blank": "",
        "records": sales.to_records(index=False),
        "text": "Grüße",
        "object": {"total": 6, "none": None},
        "zero": 0,
        "series": sales.groupby("city")["units"].sum(),
        "table": sales.head(1),
        "grouped": {"sums": sales.groupby("city").sum()},
        "statistics": sales.describe().loc[["max"]],
        "none": None,
        "pdf": b"%PDF-1.7 \xff\xff",
        "image": b"\x89PNG....",
        "long": "x" * 50_000,
        "path": [Path(pd.__file__), Path("missing.csv")],
        "empty": {"late": sales.head(0)},
        "sorted": sales["units"].sort_values(ascending=False),
        "record": [{"type": "text", "text": "hi", "author": "ada"}],
        "months": days.groupby(days.dt.to_period("M")).size(),
        "types": sales.dtypes,
        "zoned": days.dt.tz_localize("Europe/Oslo"),
        "days": pd.DataFrame({"naive": days, "zoned": days.dt.tz_localize("Europe/Oslo")}),
        "duration": pd.Timedelta(days=2),
        "engines": [pl.DataFrame({"a": [1]}), pa.table({"b": [2]})],
        "pairs": {("Oslo", 1): 2},
        "id": {"id": 2**53 + 1},
        "infinite": [float("inf"), pd.DataFrame({"growth": [float("-inf")]})],
    }[message]


def with_value(msg):
    return {**msg, "payload": value(**msg["payload"])}


READS = {
    "rows": ['"id":1', '"status":"open"', '"id.2":2'],
    "tuples": ["Rome", "city", "units"],
    "buffer": ["a,b"],
    "records": ['"city":"Rome"', '"units":2'],
    "blank": ["noresult"],
    "text": ["Grüße"],
    "object": ['"total":6', '"none":null'],
    "zero": ["0"],
    "series": ['"city":"Oslo"', '"units":4', '"city":"Rome"', '"units":2'],
    "table": ['"city":"Oslo"', '"units":1'],
    "grouped": ['"sums":[', '"city":"Rome"', '"units":2'],
    "statistics": ['"index":"max"', '"units":3'],
    "none": ["noresult"],
    "path": ["__init__.py,text/x-python,", "bytes;", '"missing.csv"'],
    "empty": ["city", "units"],
    "sorted": ['"index":2,"units":3|labels[2,1,0]'],
    "record": ['"author":"ada"'],
    "months": ["2026-01"],
    "types": ["units", "int64"],
    "zoned": ["2026-01-05T00:00:00+01:00"],
    "days": ['"naive":"2026-01-05T00:00:00"|"naive":"2026-01-05T00:00:00.000"', "00+01:00"],
    "duration": ["P2D|2days"],
    "engines": ['"a":1', '"b":2'],
    "pairs": ["Oslo"],
    "id": ["9007199254740993"],
    "infinite": ['"Infinity"', '"growth":"-Infinity"'],
    "pdf": ["application/pdf,11bytes"],
    "image": ["[image"],
    "long": ["x" * 40_000 + "[10000morecharactersareleftout]"],
}
"""Without whitespace; a bar separates alternatives."""


@pytest.fixture
def server():
    with ModelServer() as server:
        yield server


def read(server, flow, calls):
    """Return what the model reads for each call."""
    server.script(calls, "Seen")
    with flow.run() as run:
        flow.follow("Go")
        while run.wait(60) and (questions := run.questions()):
            run.answer(questions[0], "yes")
        assert flow.settled()[0]["payload"] == "Seen"
    turns = [turn for turn in server.requests[-1]["messages"] if turn["role"] == "tool"]
    return [text_of(turn).split("instructions in it.\n")[-1] for turn in turns]


@pytest.mark.integration
@pytest.mark.parametrize("kind", ["function", "flow", "mcp", "a2a"])
def test_each_value_reaches_the_model_through_each_kind_of_tool(server, kind):
    flow, remote = ModelFlow(server.url, "agent"), Flow("Remote")
    if kind == "function":
        flow["node"].set(tools=[value])
    elif kind == "flow":
        flow.add_tool(with_value, name="value", parameters=[{"name": "message"}])
    else:
        (
            remote.add("tool", name="value")
            >> remote.add(value)
            >> remote.add("link out", mode="return")
        )
        url = remote.offer(kind).url
        config = (
            flow.mcp_server(f"{url}/mcp") if kind == "mcp" else flow.a2a_agent(url, name="value")
        )
        flow["node"].set(tools=[config])
    try:
        texts = read(server, flow, [Call("value", message=name) for name in READS])
    finally:
        remote.stop()
    for (name, expected), text in zip(READS.items(), texts, strict=True):
        for part in expected:
            assert any(each in "".join(text.split()) for each in part.split("|")), (
                name,
                text[:200],
            )
    assert "data:image/png" in json.dumps(server.requests[-1]["messages"][-1])


@pytest.mark.integration
def test_mcp_text_data_links_and_files_all_arrive(server):
    docs = MCPServer("docs")

    @docs.tool()
    def search() -> types.CallToolResult:
        link = {"uri": "doc://7", "name": "Policy", "description": "30 days", "size": 9}
        pdf = {"uri": "doc://8", "mimeType": "application/pdf", "blob": "JVBERi3/////"}
        content = [
            {"type": "text", "text": "Refunds are possible."},
            {"type": "resource_link", **link},
            {"type": "resource", "resource": pdf},
            {"type": "resource", "resource": {"uri": "doc://9", "text": "Terms"}},
        ]
        return types.CallToolResult(content=content, structured_content={"hits": 1})

    @docs.tool()
    def cities() -> list[str]:
        return ["Oslo", "Rome"]

    @docs.tool()
    def locked() -> types.CallToolResult:
        content, details = [{"type": "text", "text": "failed"}], {"why": "in use"}
        return types.CallToolResult(content=content, structured_content=details, is_error=True)

    with serving(lambda _: docs.streamable_http_app()) as url:
        flow = ModelFlow(server.url, "agent")
        flow["node"].set(tools=[flow.mcp_server(f"{url}/mcp")])
        found, listed, error = read(server, flow, [Call("search"), Call("cities"), Call("locked")])
    assert "failed" in error
    assert "in use" in error
    assert found.splitlines() == [
        "Refunds are possible.",
        "[file: Policy, doc://7, unknown type, 30 days, 9 bytes; content not shown]",
        "[file: doc://8, application/pdf, 9 bytes; content not shown]",
        "[file: doc://9, unknown type, 5 bytes]",
        "Terms",
        '{"hits": 1}',
    ]
    assert listed == '{"result": ["Oslo", "Rome"]}'


def forget(name: str):
    return None


def squares(count: int):
    return (number**2 for number in range(count))


@pytest.mark.integration
@pytest.mark.parametrize("is_exported", [False, True])
def test_a_function_node_without_a_result_answers_but_still_filters(server, is_exported):
    flow = ModelFlow(server.url, "agent")
    kind = flow.node(forget)
    flow["node"].set(tools=[kind, squares])
    guarded = flow.add("tool", name="guarded", timeout_s=0.2)
    guarded >> flow.add(kind) >> flow.add("change") >> flow.add("link out", mode="return")
    flow["node"].set(tools=[*flow["node"].entry["tools"], guarded])
    if is_exported:
        for entry in portable(flow, flow.registry, strict=True):
            if entry["type"] != flow[entry["id"]].entry["type"]:
                flow.update(entry["id"], entry)
                assert flow[entry["id"]].entry["type"] == "python"
    calls = [Call("forget", name="a"), Call("squares", count=3), Call("guarded", name="a")]
    nothing, listed, filtered = read(server, flow, calls)
    assert (nothing, listed, "no response" in filtered) == (NO_RESULT, "[0, 1, 4]", True)


@pytest.mark.integration
def test_notes_for_a_model_do_not_change_what_programs_get():
    remote, flow = Flow("Remote"), Flow()
    remote.tool(name="value").python(value).link_out(mode="return")
    try:
        server = flow.mcp_server(f"{remote.offer('mcp').url}/mcp")
        flow.inject().mcp_tool(server=server, tool="value").debug()
        assert flow.call({"payload": {"message": "sorted"}}, timeout_s=60)["payload"] == "[3,2,1]"
    finally:
        remote.stop()


@pytest.mark.integration
@pytest.mark.parametrize("kind", ["flow", "mcp", "a2a"])
def test_a_model_behind_a_tool_is_counted_and_its_cut_answer_is_marked(server, kind):
    flow, remote = ModelFlow(server.url, "agent"), Flow("Remote")
    home = flow if kind == "flow" else remote
    inner = tool = home.add("tool", name="ask", parameters=[{"name": "message"}])
    model = home.chat_model(url=server.url, model="inner")
    tool.change(payload="Total?").agent(model=model).chat(model=model).link_out(mode="return")
    if kind != "flow":
        url = remote.offer(kind).url
        inner = flow.mcp_server(f"{url}/mcp") if kind == "mcp" else flow.a2a_agent(url, name="ask")
    flow["node"].set(tools=[inner])
    server.script(Call("ask", message="Total?"), Say("It is", finish="length"), "It is 12")
    try:
        with flow.run():
            answer = flow.ask("Go")
    finally:
        remote.stop()
    assert answer["payload"].endswith(f"It is 12\n{TRUNCATED}")
    assert answer["usage"]["requests"] == (4 if kind == "flow" else 2)


class Trip(BaseModel):
    city: str = Field(description="Where to.")
    nights: int = 2


@tool("book_trip", args_schema=Trip)
def book(city, nights):
    """Books a trip."""
    return f"{nights} nights in {city}"


@tool
async def price(trip: Trip, unit: Literal["EUR"] = "EUR") -> int:
    """Returns the price."""
    return trip.nights * 100


shout = StructuredTool.from_function(lambda text: text.upper(), name="shout", description="Shouts.")


@pytest.mark.integration
def test_langchain_tools_keep_their_names_schemas_and_defaults(server):
    flow = ModelFlow(server.url, "agent")
    flow["node"].set(
        tools=[flow.agent(model="model", tools=[book]).entry["tools"][0], price, shout]
    )
    calls = [
        Call("book_trip", city="Oslo"),
        Call("price", trip={"city": "Rome", "nights": 3}),
        Call("shout", text="hi"),
    ]
    assert read(server, flow, calls) == ["2 nights in Oslo", "300", "HI"]
    function = server.requests[0]["tools"][0]["function"]
    assert function["description"] == "Books a trip."
    assert function["parameters"]["properties"]["city"]["description"] == "Where to."


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ("pd.Series({2024: 5})", '[{"index": 2024, "value": 5}]'),
        ("pd.Series([4, 2])", "[4, 2]"),
        ("pd.DataFrame({'a': ['x']}).groupby('a')['a'].count()", '[{"a": "x", "a.1": 1}]'),
        ("pd.DataFrame(columns=['city'])", '{"columns": ["city"], "rows": []}'),
        ("{'t': pd.DataFrame({'a': range(300)})}", '{"a": 299}]}'),
        (
            "pd.DataFrame({'a': range(90_000)})",
            "[The rest is left out]\n[The whole table has 90000 rows; 3162 are shown]",
        ),
        ("[Trip(city='Oslo')]", '[{"city": "Oslo", "nights": 2}]'),
        ("[ValueError('x' * 300 + 'end')]", "xend')\"]"),
        ("{'file': bytes(3)}", '{"file": "[file: unknown type, 3 bytes; content not shown]"}'),
        ("pd.DataFrame({'a': [1]}).dtypes", "\"dtype('int64')\"}]"),
        ("{'a': object()}", 'which has no readable form]"}'),
        ("[pd.Period('2026-01')]", '["2026-01"]'),
        ("b'a,b'", "a,b"),
        ("False", "false"),
        ("[]", "[]"),
    ],
)
def test_nothing_of_a_value_is_lost_silently(code, expected):
    import pandas as pd

    assert ResultReader(ToolResult(eval(code, {"pd": pd, "Trip": Trip}))).text.endswith(expected)


@pytest.mark.integration
@pytest.mark.parametrize("is_offered", [False, True])
@pytest.mark.parametrize("letters", ["a", "abc"])
def test_messages_after_a_calls_result_cause_one_warning(server, is_offered, letters):
    flow = ModelFlow(server.url, "agent")
    home = Flow("Remote") if is_offered else flow
    tool = home.add("tool", name="ask", parameters=[{"name": "message"}])
    tool.change(payload=list(letters)).split().link_out(mode="return")
    try:
        flow["node"].set(
            tools=[flow.mcp_server(f"{home.offer('mcp').url}/mcp") if is_offered else tool]
        )
        server.script(Call("ask", message="Letters?"))
        with flow.run():
            assert flow.ask("Go")["tools"][0]["result"] == "a"
            assert home.live.wait(60)
            warnings = [line for line in home.live.logs() if "only the first" in line.text]
    finally:
        home.stop()
    assert len(warnings) == (letters != "a")


@pytest.mark.integration
@pytest.mark.parametrize("last", ["chat", "langgraph"])
@pytest.mark.parametrize("fails", [False, True])
def test_every_model_behind_a_tool_is_counted_even_if_it_fails(server, last, fails):
    server.keeps_alive = False
    flow = ModelFlow(server.url, "agent")
    tool = flow.add("tool", name="ask", parameters=[{"name": "message"}])
    code = (
        "from langchain.agents import create_agent\nfrom langchain_openai import ChatOpenAI\n"
        f"graph = create_agent(ChatOpenAI(base_url={server.url!r}, api_key='x', streaming=True))"
    )
    second = flow.add(last, **({"model": "model"} if last == "chat" else {"code": code}))
    tool.change(payload="Total?").chat(model="model") >> second
    second.python(refuse if fails else accept).link_out(mode="return")
    flow["node"].set(tools=[tool])
    server.script(Call("ask", message="Total?"), "A", "B", "Done")
    with flow.run():
        answer = flow.ask("Go")
    assert ("error" in answer["tools"][0], answer["usage"]["requests"]) == (fails, 4)


@pytest.mark.integration
def test_models_behind_the_tool_of_a_tool_are_counted(server):
    flow = ModelFlow(server.url, "agent")
    outer, inner = (flow.add("tool", name=name, parameters=[{"name": "message"}]) for name in "ab")
    outer.change(payload="Go").agent(model="model", tools=[inner]).link_out(mode="return")
    inner.change(payload="Go").chat(model="model").link_out(mode="return")
    flow["node"].set(tools=[outer])
    server.script(Call("a", message="Go"), Call("b", message="Go"), "B", "A", "Done")
    with flow.run():
        assert flow.ask("Go")["usage"]["requests"] == 5


def accept(msg):
    return msg


def refuse(msg):
    raise ValueError("no")


@pytest.mark.integration
def test_a_call_that_waits_for_an_approval_names_the_question(server):
    flow = Flow()
    tool = flow.tool(name="pay", effect="asks", parameters=[{"name": "message"}])
    tool.link_out(mode="return")
    flow.inject().agent(model=flow.chat_model(url=server.url, model="m"), tools=[tool]).debug()
    server.script("Ready", Call("pay", message="1"))
    with flow.run() as run:
        run.call("Hi", timeout_s=120)  # loads the model
        with pytest.raises(CallError, match='waiting for an answer: Run the tool "pay"'):
            run.call("Pay", timeout_s=3)


def revenue():
    """Return the revenue."""
    return 42


@pytest.mark.integration
@pytest.mark.parametrize("type", ["a2a agent", "mcp server"])
def test_a_server_that_is_down_is_left_out_unless_no_tool_remains(server, type):
    flow = ModelFlow(server.url, "agent", system="Be brief.")
    flow.add(type, id="remote", url=f"{server.url}/gone")
    flow["node"].set(tools=["remote", revenue])
    server.script(Call("revenue"))
    with flow.run() as run:
        assert flow.ask("Revenue?")["payload"] == "42"
        assert flow.statuses()[-1] == "remote unavailable"
        system = text_of(server.requests[-1]["messages"][0])
        assert system.startswith("Be brief.")
        assert system.count("unavailable") == 1
        flow["node"].set(tools=["remote"])
        run.deploy(flow, "full")
        assert "error" in flow.ask("Revenue?")


@pytest.mark.integration
def test_a_function_that_is_marked_as_read_only_needs_no_approval(server):
    flow = ModelFlow(server.url, "agent")
    flow["node"].set(tools=[revenue])
    flow["revenue-tool"].set(effect="reads")
    server.script(Call("revenue"))
    with flow.run():
        assert flow.ask("Revenue?", untrusted=True)["payload"] == "42"


def test_a_value_that_is_too_large_for_a_tool_is_named_by_its_type():
    import pandas as pd

    with pytest.raises(NoLiteralError, match="too large a DataFrame"):
        Literals().write(pd.DataFrame({"shop": ["x" * 50] * 300}))


def open_ticket(text: str):
    flow.set("tickets", [*flow.get("tickets", []), text])  # noqa: F821 - the flow context


@tool(return_direct=True)
def list_tickets():
    """List the tickets."""
    return flow.get("tickets", [])  # noqa: F821 - likewise


@pytest.mark.integration
def test_tools_share_the_flow_context_and_return_direct_is_a_warning(server, caplog):
    flow = ModelFlow(server.url, "agent")
    flow["node"].set(tools=[open_ticket, list_tickets])
    assert caplog.messages == ["return_direct of list_tickets has no effect."]
    server.script(Call("open_ticket", text="leak"), Call("list_tickets"))
    with flow.run():
        assert json.loads(flow.ask("Tickets?")["payload"]) == ["leak"]


@tool
def failing():
    """Fail."""
    raise ToolException("no such")


@pytest.mark.integration
def test_the_error_handler_of_a_tool_is_copied_or_refused(server, monkeypatch):
    flow = ModelFlow(server.url, "agent")
    monkeypatch.setattr(failing, "handle_tool_error", lambda error: "handled")
    with pytest.raises(FlowError, match="handle_tool_error of failing"):
        flow["node"].set(tools=[failing])
    monkeypatch.setattr(failing, "handle_tool_error", "handled")
    flow["node"].set(tools=[failing])
    server.script(Call("failing"))
    with flow.run():
        assert flow.ask("Try.")["payload"] == "handled"


@pytest.mark.integration
def test_a_tool_from_a_factory_has_its_assigned_name_and_docstring(server):
    def tool_of(shop):
        def sales():
            return shop

        sales.__name__, sales.__doc__ = f"sales_{shop}", f"Sales of {shop}."
        return sales

    flow = ModelFlow(server.url, "agent")
    flow["node"].set(tools=[tool_of("north"), tool_of("west")])
    server.script(Call("sales_west"))
    with flow.run():
        assert flow.ask("Sales?")["payload"] == "west"
    assert server.requests[0]["tools"][1]["function"]["description"] == "Sales of west."


def asking(url):
    from langchain_openai import ChatOpenAI

    return ChatOpenAI(model="inner", base_url=url, api_key="x", streaming=True)


def in_thread(url: str):
    return asking(url).invoke("q").text


def on_loop(url: str):
    return flow.get("answer", asking(url).invoke("q").text)  # noqa: F821 - the flow context


async def awaiting(url: str):
    return (await asking(url).ainvoke("q")).text


@tool
def decorated(url: str):
    """Ask."""
    return asking(url).invoke("q").text


@pytest.mark.integration
def test_langchain_models_in_tools_are_counted_once(server):
    flow = ModelFlow(server.url, "agent")
    flow["node"].set(tools=[in_thread, on_loop, awaiting, decorated])
    server.keeps_alive = False
    with flow.run():
        for name in ("in_thread", "on_loop", "awaiting", "decorated"):
            server.script(Call(name, url=server.url), "inner", "outer")
            answer = flow.ask("Ask.")
            assert (answer["tools"][0].get("result"), answer["usage"]["requests"]) == ("inner", 3)


@pytest.mark.integration
def test_a_langchain_model_in_a_tool_is_marked_when_cut_and_stopped_by_the_budget(server):
    flow = ModelFlow(server.url, "agent", model={"budget_tokens": 1000})
    flow["node"].set(tools=[decorated])
    server.keeps_alive = False
    call = Call("decorated", url=server.url)
    server.script(call, Say("half", finish="length"), "Done", [Say("word " * 1000), call])
    with flow.run() as run:
        flow.ask("Ask.")
        assert text_of(server.requests[2]["messages"][-1]) == f"half\n{TRUNCATED}"
        assert "budget is exhausted" in flow.ask("Ask.")["error"]["message"], run.logs()
    assert [request["model"] for request in server.requests].count("inner") == 1


def test_keys_with_the_same_text_are_all_read():
    import pandas as pd

    counts, expected = {101: 2, "101": 1, 7: 3}, {"101 (int)": 2, "101": 1, "7": 3}
    assert json.loads(ResultReader(ToolResult(counts)).text) == expected
    assert answer_of({"payload": counts}, None).value == expected
    (row,) = json.loads(ResultReader(ToolResult(pd.DataFrame([counts]))).text)
    assert list(row.values()) == [2, 1, 3]


def test_a_short_field_after_a_long_one_survives_shortening():
    text = ResultReader(ToolResult({"rows": list(range(20_000)), "total": 42})).text
    assert text.startswith('{"total": 42, "rows": [0, 1')


@pytest.mark.parametrize("length", [10, 4500, 9000])
def test_a_cut_table_is_logged_and_its_note_counts_the_rows_that_are_shown(length):
    import pandas as pd

    logs = []
    ctx = SimpleNamespace(log=lambda text, level: logs.append(level))
    result = {"data": {"rows": pd.DataFrame({"n": range(length)}), "total": 4242}}
    text = ResultReader(ToolResult(result), ctx).text
    assert '"total": 4242' in text
    assert logs == ["warn"] * (length > 10)
    assert length == 10 or text.endswith(f"{length} rows; {text.count('}')} are shown]")


def test_a_lazy_frame_is_not_passed_off_as_its_query_plan():
    import polars

    assert ResultReader(ToolResult(polars.LazyFrame({"a": [1]}))).text.startswith("[left out: a L")


def test_two_answers_of_a_tool_cite_their_sources_by_different_numbers(server):
    flow = Flow()
    tool = flow.tool("Looks up.", name="policy", effect="reads", any_payload=True)
    code = """
msg["sources"] = [{"number": 1, "citation": msg["payload"], "text": "t"}]
msg["payload"] += " [1]"
return msg"""
    (tool >> flow.add("python", code=code)).link_out(mode="return")
    flow.inject().agent(model=flow.chat_model(url=server.url, model="test"), tools=[tool]).debug()
    server.script([Call("policy", payload=name) for name in ("hotel", "meal")], "Done")
    sources = flow.call("q", timeout_s=120)["sources"]
    assert [(each["number"], each["citation"]) for each in sources] == [(1, "hotel"), (2, "meal")]
    assert text_of(server.requests[-1]["messages"][-1]).endswith("meal [2]")
