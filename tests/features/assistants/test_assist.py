"""``flow.assist`` with a scripted model: the mechanics, and what the model is sent."""

from __future__ import annotations

import json

import pandas as pd
import pytest
from model_server import Call, ModelServer, Refuse, Say
from patience import PATIENCE_S

from vgd_kernel import Flow
from vgd_kernel.features.ai.chat_models import ModelError
from vgd_kernel.features.assistants import conversation
from vgd_kernel.features.assistants.notebook.assistant import draft_of
from vgd_kernel.model.errors import FlowError
from vgd_kernel.settings import drop_secret_variables

pytestmark = pytest.mark.integration

DOUBLE = {"id": "f", "type": "python", "after": "in", "code": "msg['payload'] *= 2\nreturn msg"}


@pytest.fixture
def server(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(conversation, "_without_tools", set())
    with ModelServer(key="marker-of-setting") as server:
        monkeypatch.setenv("VGD_ASSISTANT_KEY", server.key)
        drop_secret_variables()  # as the server does before it starts kernels
        monkeypatch.setenv("VGD_ASSISTANT_URL", server.url)
        monkeypatch.setenv("VGD_ASSISTANT_MODEL", "test")
        yield server


@pytest.fixture
def flow():
    flow = Flow()
    flow.add("inject", id="in") >> flow.add("debug", id="out")
    yield flow
    flow.stop()


def edit(*nodes, **more):
    return Call("edit_open_flow", nodes=list(nodes), **more)


def sent(server, flow, request="Explain.", **options):
    server.requests.clear()
    server.script(Call("read_open_flow"), "It works.")
    proposal = flow.assist(request, **options)
    assert (proposal.answer, proposal.changes) == ("It works.", ())
    return json.dumps(server.requests)


def test_a_proposal_is_repaired_and_changes_nothing_until_it_is_accepted(server, flow):
    run, before = flow.run(), flow.entries()
    server.script(Call("describe_node_type", type="python"), edit(DOUBLE | {"code": "return ("}))
    server.script("Done.", edit(DOUBLE), "It doubles.")
    proposal = flow.assist("Double it.")
    assert "error in f.code" in json.dumps(server.requests[3]["messages"][-1])
    assert (proposal.answer, proposal.problems, flow.entries()) == ("It doubles.", (), before)
    assert "*= 2" in repr(proposal)
    proposal.accept()
    assert run.call(4)["payload"] == 4
    assert flow.run().call(4)["payload"] == 8
    assert flow.entry("in")["x"] < flow.entry("f")["x"] < flow.entry("out")["x"]
    proposal.undo()
    assert flow.entries() == before
    with pytest.raises(FlowError, match="is rejected"):
        proposal.accept()


def test_a_model_without_tools_writes_its_edit_and_repairs_it(server, flow):
    server.sees_tools = False
    wrong, right = (
        json.dumps({"nodes": [node]})
        for node in (DOUBLE | {"factor": 2}, DOUBLE | {"wires": ["out"]})
    )
    server.script(wrong, f"Here:\n```json\n{right}\n```")
    flow.assist("Double it.").accept()
    assert "has no field factor" in json.dumps(server.requests[1]["messages"][-1])
    assert flow.call(4)["payload"] == 8


def test_an_added_node_gets_the_mode_that_its_fields_imply(server, flow):
    server.script(edit({"id": "f", "type": "filter rows", "expression": "a > 1"}), "Done.")
    flow.assist("Filter it.", repairs=0).accept()
    assert flow.entry("f")["mode"] == "expression"


def test_failures_are_reported_whatever_the_model_claims(server, flow):
    server.script(edit(DOUBLE | {"code": "return ("}), "All good.")
    assert [p.field for p in flow.assist("Double it.", repairs=0).problems] == ["code"]
    for steps, reason in [
        ([edit({"id": "x", "type": "doubler"}), "All good."], "Unknown node type"),
        ([Say("It", finish="length")], "token"),
        ([Refuse(401)], "key"),
    ]:
        server.script(*steps)
        with pytest.raises(ModelError, match=reason):
            flow.assist("Double it.", repairs=0)


def test_later_edits_are_kept_and_a_conflict_applies_nothing(server, flow):
    server.script(edit(DOUBLE, {"id": "out", "name": "doubled"}), "Done.")
    proposal = flow.assist("Double it.")
    flow.update("in", {"name": "mine"})
    flow.update("out", {"name": "mine too"})
    with pytest.raises(FlowError, match=r"\(out\)\.name changed"):
        proposal.accept()
    assert "f" not in flow
    flow.update("out", {"name": ""})
    proposal.accept()
    assert [flow.entry(id)["name"] for id in ("in", "out")] == ["mine", "doubled"]


def test_checking_a_proposal_runs_none_of_it(server, flow, tmp_path):
    mark = f"open({str(tmp_path / 'ran')!r}, 'w').close()"
    module = f"{mark}\ndef handle(msg: {mark} = {mark}):\n    return msg"
    nodes = [
        {"id": "in", "once": True},
        DOUBLE | {"code": module},
        {"id": "tool", "type": "tool", "wires": [["f"]]},
        {"id": "graph", "type": "langgraph", "code": module},
        {"id": "setup", "type": "function", "language": "python", "initialize": mark},
        {"id": "shell", "type": "exec", "command": "touch ran", "after": "in"},
    ]
    flow.run()
    server.script(edit(*nodes), Call("read_open_flow"), "Done.")
    assert len(flow.assist("Go.", repairs=0).changes) >= len(nodes)
    assert flow.live.wait(PATIENCE_S)
    assert not (tmp_path / "ran").exists()


def test_values_in_runs_pins_files_and_errors_are_sent_only_with_consent(server, flow, tmp_path):
    (tmp_path / "staff.csv").write_text("surname,password\nLovelace,swordfish\n")
    flow["in"] >> flow.add("python", id="f", code="int(msg['payload']['town'])")
    flow.pin(flow.add("python", id="pinned"), pd.DataFrame({"illness": ["measles"], "n": [1]}))
    flow.run(pins=True).send("in", {"payload": {"town": "Bergen", "apiKey": "k-12345"}})
    assert flow.live.wait(PATIENCE_S)
    private, shared = (sent(server, flow, "Use staff.csv.", samples=each) for each in (False, True))
    for name in ("surname (text)", "illness", "town: str", "f failed: ValueError"):
        assert name in private
    for value in ("Lovelace", "measles", "Bergen", "invalid literal"):
        assert (value in private, value in shared) == (False, True), value
    assert "swordfish" not in shared
    assert "k-12345" not in shared


def test_the_columns_of_table_nodes_are_known_without_a_run(server, tmp_path):
    (tmp_path / "t.csv").write_text("a,b\n1,x\n")
    flow = Flow()
    flow.add("read table", path="t.csv") >> flow.add("select columns", id="s", columns=["b"])
    assert "s sends a table with the columns b (text)" in sent(server, flow)


def test_secrets_are_never_sent_and_survive_an_edit(server, flow, monkeypatch):
    monkeypatch.setenv("SHOP_TOKEN", "marker-of-variable")
    code = "password = 'marker-1'\nAWS_SECRET_ACCESS_KEY = 'marker-2'\nreturn msg"
    flow.add("python", id="f", code=code)
    flow.add("http request", id="get", url=server.url.replace("//", "//ada:marker-3@"))
    flow.update("get", {"credentials": {"password": "marker-4"}})
    flow.update("tab", {"env": [{"name": "A", "type": "cred", "value": "marker-5"}]})
    flow.run().send("in", "marker-4 marker-of-variable")
    assert flow.live.wait(PATIENCE_S)
    assert "marker" not in sent(server, flow, "Is marker-1 right?", samples=True)
    shown = code.replace("marker-1", "[secret]").replace("marker-2", "[secret]")
    server.script(
        edit({"id": "f", "code": f"import os\n{shown}"}, {"id": "get", "name": "a"}), "Ok"
    )
    flow.assist("Import os.").accept()
    assert flow.entry("f")["code"] == f"import os\n{code}"
    assert flow.entry("get")["credentials"] == {"password": "marker-4"}


def test_the_model_of_a_flow_is_used_with_its_key_and_within_its_sandbox(flow):
    with pytest.raises(FlowError, match="has no model"):
        flow.assist("Explain.")
    with ModelServer(key="marker-of-key") as server:
        flow.add("chat model", url=server.url, model="test", credentials={"key": server.key})
        flow.add("sandbox", id="box", network=server.url.split("/")[2])
        assert "marker" not in sent(server, flow)
        flow.update("box", {"network": ""})
        with pytest.raises(FlowError, match="sandbox"):
            flow.assist("Explain.")


@pytest.mark.parametrize(
    ("node", "reason"),
    [
        ({"type": "debug"}, 'needs an "id"'),
        ({"id": "x"}, 'give it a "type"'),
        ({"id": "in", "wires": "out"}, "list of ids"),
        ({"id": "in", "vgd": {}}, "only the user"),
        ({"id": "box", "network": "*"}, "Only the user"),
        ({"id": "box", "type": "debug"}, "Only the user"),
        ({"id": "x", "type": "debug", "after": "nowhere"}, "nowhere"),
    ],
)
def test_a_malformed_edit_is_refused_as_a_whole(flow, node, reason):
    flow.add("sandbox", id="box")
    draft = draft_of(flow, flow.entries())
    with pytest.raises(FlowError, match=reason):
        draft.edit_open_flow([DOUBLE, node])
    assert draft.document.entries() == flow.entries()


@pytest.mark.parametrize(
    "code",
    [
        'get(url, auth=("ada", "marker"))', "smtp.login(user, 'marker')",
        'os.environ.get("DB_PASSWORD", "marker")', 'os.getenv("API_KEY") or "marker"',
        'process.env.TOKEN || "marker"', 'passphrase = """a\nmarker"""',
        'get("/blob?sv=1&sig=marker")', 'run("curl -u ada:marker")', 'run("db --password marker")',
        'run(["db", "--token", "marker"])', 'run("PGPASSWORD=marker psql")',
        "ALTER USER ada PASSWORD 'marker'",
    ],
)  # fmt: skip
def test_a_password_is_hidden_however_code_passes_it(flow, code):
    harmless = '\nrows[["token", "amount"]].get("city", "Bergen")'
    flow.add("template", id="f", template=code + harmless)
    shown = draft_of(flow, flow.entries()).privacy.entry(flow.entry("f"))["template"]
    assert "marker" not in shown
    assert shown.endswith(harmless)


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("password = '{0}'\ntoken = '{1}'", "token = '{1}'\npassword = '{0}'"),
        ("f(password='{0}', token='{1}')", "g(token='{1}', password='{0}')"),
        ("a(token='{0}')\nb(token='{1}')", "b(token='{1}', n=1)\na(token='{0}', n=1)"),
        ("password = '{0}'\ntoken = '{1}'", "api_key = '{1}'\npassword = '{0}'"),
    ],
)
def test_secrets_keep_their_meaning_when_code_is_reordered(flow, before, after):
    flow.add("python", id="f", code=before.format("marker-1", "marker-2"))
    draft = draft_of(flow, flow.entries())
    draft.edit_open_flow([{"id": "f", "code": after.format("[secret]", "[secret]")}])
    assert draft.document.entry("f")["code"] == after.format("marker-1", "marker-2")


def test_a_node_stays_in_its_sandbox_and_a_key_with_its_server(flow):
    flow.add("sandbox", id="box", scope="nodes")
    flow.add("python", id="f", sandbox="box")
    flow.add("chat model", id="m", url="http://a.invalid/v1", credentials={"key": "marker"})
    draft = draft_of(flow, flow.entries())
    for fields, remove in (({"sandbox": ""}, []), ({"type": "exec"}, []), (DOUBLE, ["f"])):
        with pytest.raises(FlowError, match="out of its sandbox"):
            draft.edit_open_flow([{"id": "f", **fields}], remove)
    with pytest.raises(FlowError, match="only the user can change url"):
        draft.edit_open_flow([{"id": "m", "url": "http://b.invalid/v1"}])
    draft.edit_open_flow([{"id": "m", "url": "http://a.invalid/v2"}, DOUBLE])
    assert draft.document.entry("m")["url"] == "http://a.invalid/v2"


@pytest.mark.parametrize(
    ("type", "field", "value"),
    [
        ("a2a agent", "token_url", "http://{}.invalid/token"),
        ("endpoint", "address", "http://{}.invalid"),
        ("read table", "endpoint", "http://{}.invalid"),
        ("mcp server", "command", "bridge http://a.invalid/mcp --to {}.invalid"),
    ],
)
def test_no_field_points_credentials_at_another_server(flow, type, field, value):
    flow.add(type, id="n", **{field: value.format("a")})
    flow.update("n", {"credentials": {"secret": "marker"}})
    draft = draft_of(flow, flow.entries())
    with pytest.raises(FlowError, match=f"only the user can change {field}"):
        draft.edit_open_flow([{"id": "n", field: value.format("b")}])
    draft.edit_open_flow([{"id": "n", "name": "Shop"}])
    assert draft.document.entry("n")[field] == value.format("a")


def test_a_node_that_a_later_edit_adds_again_stays_in_its_sandbox(flow):
    flow.add("sandbox", id="box", scope="nodes")
    flow.add("python", id="f", sandbox="box")
    draft = draft_of(flow, flow.entries())
    draft.edit_open_flow(remove=["f"])
    with pytest.raises(FlowError, match="out of its sandbox"):
        draft.edit_open_flow([{"id": "f", "type": "python"}])
