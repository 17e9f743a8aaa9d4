"""What an agent's calls carry and return, when they run, and structured answers."""

from __future__ import annotations

import json

import pytest
from model_flows import ModelFlow
from model_server import Call, Say
from patience import PATIENCE_S

from vgd_kernel.features.ai.models import failures
from vgd_kernel.features.ai.nodes.agent import AgentLoopError, check_progress
from vgd_kernel.model.errors import NodeConfigError

pytestmark = pytest.mark.exhaustive

ADA = {"caller": "ada", "session": "ada-1", "filter": {"owner": "ada"}, "tenant": "north"}


def who(msg):
    names = ("caller", "session", "filter", "tenant", "url")
    return {**msg, "payload": {name: msg[name] for name in names if name in msg}}


def orders(year: int, caller: str, session: str, tenant: str):
    return f"{year} {caller} {session} {tenant}"


def outcomes(answer):
    return [call.get("result", call.get("error")) for call in answer["tools"]]


def test_a_flow_gets_a_copy_of_what_is_passed_on_and_the_model_sees_none_of_it(server):
    def spoil(msg):
        msg["filter"].clear()
        return msg

    flow = ModelFlow(server.url, "agent", pass_on=["tenant"])
    flow.add_tool(spoil, name="spoil")
    flow.add_tool(who, name="who")
    server.script(Call("spoil"), Call("who"))
    with flow.run():
        assert outcomes(flow.ask("Go", url="not listed", **ADA))[1] == ADA
    assert not any(word in json.dumps(server.requests[:2]) for word in ("ada", "north"))


@pytest.mark.parametrize("kind", ["plain", "node", "rows", "thread"])
def test_parameters_of_a_function_come_from_the_message_alone(server, kind):
    flow = ModelFlow(server.url, "agent", pass_on=(names := ["caller", "session", "tenant"]))
    rows = [{"name": "year", "type": "number"}, *({"name": name} for name in names)]
    rows *= kind == "rows"
    flow.add_tool(flow.node(orders) if kind == "node" else orders, parameters=rows)
    if kind == "thread":
        flow.update("orders", {"run_in": "thread"})
    call = Call("orders", year=2020)
    server.script([call, Call("orders", year=1, caller="bob")], "Done", call)
    with flow.run():
        own, forged = outcomes(flow.ask("Go", **ADA))
        assert "requires msg.caller" in outcomes(flow.ask("Go", tenant="north"))[0]
    assert own == "2020 ada ada-1 north"
    assert "'caller' was unexpected" in forged
    assert [*server.requests[0]["tools"][0]["function"]["parameters"]["properties"]] == ["year"]


def test_a_parameter_that_merely_shares_a_name_stays_the_models(server):
    def book(session: str, caller: str):
        return f"{session} {caller}"

    flow = ModelFlow(server.url, "agent")
    flow.add_tool(book)
    server.script(Call("book", session="keynote", caller="555"))
    with flow.run() as run:
        assert outcomes(flow.ask("Go", **ADA)) == ["keynote 555"]
        assert any('model chooses the parameter "session"' in log.text for log in run.logs())


def test_a_nested_agent_passes_everything_on_and_remembers_no_task(server):
    flow = ModelFlow(server.url, "agent", pass_on=["tenant"])
    flow.add_tool(who, id="who tool", name="who")
    inner = flow.add("agent", model="model", tools=["who tool"])
    flow.add("tool", id="helper") >> inner >> flow.add("link out", mode="return")
    flow.update("node", {"tools": ["helper"]})
    server.script([Call("helper", task="a"), Call("helper", task="b")], Call("who"), "A", "B")
    with flow.run():
        assert outcomes(flow.ask("Go", **ADA)) == ["A", "B"]
    assert json.loads(server.requests[2]["messages"][-1]["content"]) == ADA
    assert server.requests[3]["messages"] == [{"role": "user", "content": "b"}]


def test_approved_calls_keep_their_users_across_a_restart_or_are_not_made(server, tmp_path):
    flow = ModelFlow(server.url, "agent", pass_on=["tenant"])
    flow.add_tool(who, name="who", effect="asks")
    bob = {"caller": "bob", "session": "bob-1"}
    server.script(*[Call("who")] * 3)
    with flow.run(state=tmp_path) as run:
        for user in (ADA, bob, {"caller": "eve", "tenant": object()}):
            flow.follow(user["caller"], **user)
        questions = run.questions(count=3, timeout_s=PATIENCE_S)
    with flow.run(state=tmp_path) as run:
        for question in questions:
            run.answer(question, "yes")
        answers = {answer["caller"]: answer for answer in flow.settled()}
    assert (outcomes(answers["ada"]), outcomes(answers["bob"])) == ([ADA], [bob])
    assert "msg.tenant, which could not be stored" in answers["eve"]["error"]["message"]


def test_reads_run_together_and_never_overtake_a_change(server):
    code = """
import asyncio
pair, done = asyncio.Barrier(2), []
async def handle(name: str):
    before = "".join(sorted(done))
    if name != "w":
        await pair.wait()
    done.append(name)
    return f"{name}:{before}"
"""
    flow = ModelFlow(server.url, "agent")
    work = flow.add("python", code=code)
    work >> flow.add("link out", mode="return")
    for effect in ("reads", "changes"):
        flow.add("tool", id=effect, name=effect, effect=effect) >> work
    flow.update("node", {"tools": ["reads", "changes"]})
    server.script([Call("changes" if name == "w" else "reads", name=name) for name in "abwcd"])
    with flow.run():
        assert outcomes(flow.ask("Go")) == ["a:", "b:", "w:ab", "c:abw", "d:abw"]


@pytest.mark.parametrize(
    ("names", "is_loop"),
    [("asbscsds", False), ("aabaacaa", False), ("aaa", True), ("ababab", True), ("abaaa", True)],
)
def test_only_repetition_without_anything_new_is_a_loop(names, is_loop):
    records = [{"id": at, "name": name, "args": {}, "result": 1} for at, name in enumerate(names)]
    for end in range(1, len(records) + (not is_loop)):
        check_progress(records[:end])
    if is_loop:
        with pytest.raises(AgentLoopError):
            check_progress(records)


@pytest.mark.parametrize(
    ("provider", "kind"), [("compatible", "image_url"), ("anthropic", "image")]
)
def test_images_reach_the_model_also_after_an_approval(server, tmp_path, provider, kind):
    def draw(msg):
        from PIL import Image

        charts = [b"\x89PNG1", Image.new("RGB", (2, 2)), "data:image/gif;base64,R0lGOA=="]
        return {**msg, "payload": {"charts": charts}, "images": [b"\xff\xd8\xff2"]}

    model = {"provider": provider, "credentials": {"key": "sesame-1"}}
    flow = ModelFlow(server.url, "agent", model=model)
    flow.add_tool(draw, name="draw")
    flow.add_tool("junction", name="pay", effect="asks")
    server.script([Call("draw"), Call("pay")], "Seen", "Yes")
    with flow.run(state=tmp_path) as run:
        flow.follow("Go", session="s")
        (question,) = run.questions(count=1, timeout_s=PATIENCE_S)
    with flow.run(state=tmp_path) as run:
        run.answer(question, "yes")
        call = flow.settled()[0]["tools"][0]
        flow.ask("Sure?", session="s")
    assert call["result"] == {"charts": call["images"][:3]}
    assert [json.dumps(each).count(f'"type": "{kind}"') for each in server.requests] == [0, 4, 0]


def test_an_answer_is_an_object_of_the_schema_or_an_error(server):
    flow = ModelFlow(server.url, "agent", properties=[{"name": "total", "type": "number"}])
    flow.add_tool(who, name="who")
    server.script('{"total": 1}', Call("who"), "It is 2.", '{"total": 2}', *['{"total": "x"}'] * 3)
    with flow.run():
        direct, converted, wrong = (flow.ask("Go", caller="ada") for _ in range(3))
    assert (direct["payload"], direct["usage"]["requests"]) == ({"total": 1}, 1)
    assert (converted["payload"], converted["usage"]["requests"]) == ({"total": 2}, 3)
    assert 'tool: {"caller": "ada"}' in server.requests[3]["messages"][-1]["content"]
    assert wrong["error"]["code"] == "no-json"


@pytest.mark.parametrize(
    "fields", [{"pass_on": ["payload"]}, {"pass_on": ["user.id"]}, {"json_schema": "{"}], ids=str
)
def test_a_field_that_cannot_work_is_refused(server, fields):
    with pytest.raises(NodeConfigError):
        ModelFlow(server.url, "agent", **fields)


def test_an_empty_turn_gives_the_text_beside_the_calls_or_is_retried_and_fails(server, monkeypatch):
    monkeypatch.setattr(failures, "FIRST_DELAY_S", 0)
    flow = ModelFlow(server.url, "agent", model={"retries": 1})
    flow.add_tool(who, name="who")
    server.script([Say("It is 40."), Call("who")], "", "", " ", "Late", Call("who"), "", "\n")
    with flow.run() as run:
        assert list(run.pieces({"payload": "Go"}, input="node")) == ["It ", "is ", "40."]
        assert flow.settled()[0]["payload"] == "It is 40."
        assert "may not answer the question" in str(run.logs())
        assert flow.ask("Go")["payload"] == "Late"
        assert flow.ask("Go")["error"]["code"] == "empty"
        server.script([Say("Let me check."), Call("who")], "", "It is 41.")
        assert flow.ask("Go")["payload"] == "It is 41."
    assert len(server.requests) == 11
