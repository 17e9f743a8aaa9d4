"""What lies in a user's folder, and what runs there keep: flows, contexts, threads and models."""

import asyncio
import datetime
import hashlib
import json
import os
import shutil
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from drawing import Kernel, end_kernel
from model_server import ModelServer
from patience import PATIENCE_S
from stored_formats import NOW, WRITTEN_IN, since

from vgd_kernel import Flow, ModelRegistry, VectorStore
from vgd_kernel.features.ai.nodes._chat_store import ChatStore
from vgd_kernel.features.environments.bundles import Bundle, requirements_of
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.local import LocalEnvironments
from vgd_kernel.features.jobs.running.cache import CachedRun, NotebookCache, key_of
from vgd_kernel.features.nodered.admin import library, runtime_settings
from vgd_kernel.features.nodered.admin.access import Access, UnauthorizedError
from vgd_kernel.features.nodered.admin.request import AdminRequest, User
from vgd_kernel.features.nodered.runtime.credential_store import Vault
from vgd_kernel.features.nodered.runtime.files import RuntimeFiles
from vgd_kernel.features.nodered.settings import ServeSettings
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.model.document.pins import pins_of
from vgd_kernel.services.contexts.encoding import decode
from vgd_kernel.services.pins import read_pin
from vgd_kernel.settings import read_settings

pytestmark = pytest.mark.exhaustive

FIXTURES = Path(__file__).with_name("fixtures")


def evaluate(code):
    """Return the payload that Python code sets, in a run of its own."""
    flow = Flow("contexts")
    flow.add("python", id="code", code=f"{code}\nreturn msg") >> flow.add("debug", id="out")
    with flow.run() as run:
        run.send("code", {"payload": None})
        assert run.wait(PATIENCE_S)
        return run.values("out")[0]


@since(1)
def test_a_flow_file_is_saved_unchanged_and_can_be_edited(stored):
    before = Path("plant.flow.json").read_bytes()
    flow = Flow.load("plant.flow.json")
    assert (flow.entry("count")["name"], flow.entry("count")["wires"]) == ("Zähler", [["out"]])
    assert flow.save().read_bytes() == before
    flow.update("count", {"name": "Summe"})
    assert flow.save().read_bytes() == before.replace("Zähler".encode(), b"Summe")


@since(1)
def test_a_run_counts_on_from_its_state_file(stored):
    for total in (6, 7):
        with Flow.load("plant.flow.json").run(state=stored.work / "plant.state") as run:
            run.send("count", {"payload": 1})
            assert run.wait(PATIENCE_S)
            assert run.values("out") == [total]


@since(1)
def test_context_stores_have_their_values(stored):
    Path("contexts.toml").rename("vgd.toml")
    shift = {"name": "Früh", "counts": [1, 2.5, None]}
    shifts = 'msg["payload"] = [flow.get("shift", store=store) for store in ("files", "rows")]'
    assert evaluate(shifts) == [shift, shift]
    assert evaluate('msg["payload"] = [flow.get(key, store="rows") for key in ("raw", "at")]') == [
        b"\x00\xff",
        datetime.datetime(2026, 1, 2, tzinfo=datetime.UTC),
    ]
    evaluate('for store in ("files", "rows"): flow.set("shift.name", "Spät", store)')
    assert evaluate(shifts) == [shift | {"name": "Spät"}] * 2


@since(3)
@pytest.mark.integration
def test_javascript_contexts_open_and_then_keep_their_types(stored):
    """Format 3 has a Map as an object and a Set as an array."""
    code = """const {kwh, raw, at} = flow.get("meter"), seen = flow.get("seen");
    flow.set("seen", new Map([["pump", 2]]));
    const old = seen instanceof Map ? seen.get("pump") : seen;
    const tags = flow.get("tags") instanceof Set ? {set: [...flow.get("tags")]} : flow.get("tags");
    return {payload: [kwh, raw.toString("hex"), at.getTime(), tags, old]};"""
    flow = Flow.load("scripts.flow.json")
    flow.update("code", {"func": code})
    tags, first_seen = (["a"], {"pump": 1}) if stored.format == 3 else ({"set": ["a"]}, 1)
    for seen in (first_seen, 2):
        with flow.run(state=stored.work / "scripts.state") as run:
            run.send("code", {})
            assert run.wait(PATIENCE_S)
            assert run.values("out") == [[1.5, "00ff", 86400000, tags, seen]]


def test_a_context_value_with_an_object_at_two_places_opens():
    pump, plant = {"n": 1}, decode((FIXTURES / "shared-context-value.msgpack").read_bytes())
    assert (plant["list"], plant["byId"].kind, plant["byId"].held) == ([pump], "map", [["p", pump]])
    assert plant["list"][0] is plant["byId"].held[0][1]


@pytest.mark.integration
def test_context_keys_that_were_saved_with_a_common_object_still_share_it(tmp_path):
    flow = Flow()
    code = "flow.get('current').n++; return {payload: flow.get('all')[0]}"
    flow.add("function", id="code", func=code) >> flow.add("debug", id="out")
    with flow.run(state=shutil.copy(FIXTURES / "shared-context-keys.state", tmp_path)) as run:
        run.send("code", {})
        assert run.wait(PATIENCE_S)
        assert run.values("out") == [{"n": 2}]


@since(1)
def test_a_served_flows_file_has_its_credentials(stored):
    files = RuntimeFiles(stored.apart / "served")
    assert files.read(files.flows) == list(Flow.load("plant.flow.json"))
    vault = Vault(files, None)
    credentials, _ = vault.load()
    assert credentials == {"fetch": {"user": "ada", "password": "made-up-4"}}
    vault.save(more := credentials | {"other": {"user": "bob"}})
    assert Vault(files, None).load()[0] == more


@since(2)
def test_a_vector_store_finds_by_words_and_by_vectors(stored):
    with VectorStore("vectors.db") as store:
        store.add([{"text": "The fan is quiet.", "vector": [1, 1], "metadata": {"source": "fan"}}])
        (hit,) = store.search("E417", mode="words")
        assert (hit["text"], hit["metadata"]["source"]) == ("Error E417: no paper.", "printer")
        hits = store.search([1, 0], mode="vectors")
        assert [hit["metadata"]["source"] for hit in hits] == ["pump", "fan", "printer"]


@since(2)
def test_a_thread_that_waits_for_a_person_resumes(stored):
    with Flow.load("review.flow.json").run(state=stored.work / "review.state") as run:
        (question,) = run.questions(count=1, timeout_s=PATIENCE_S)
        assert (question["text"], question["thread"]) == ("Is 2 good?", "t")
        run.answer(question, "yes")
        assert run.wait(PATIENCE_S)
        (msg,) = run.messages("out")
    assert (msg["payload"], msg["answer"], msg["table"]["x"].tolist()) == (2, "yes", [1, 2])


@since(2)
def test_models_have_their_versions_files_and_shares(stored):
    versions = ModelRegistry().versions("scale")[["version", "share", "metrics.r2"]]
    assert versions.to_numpy().tolist() == [[1, 0.75, 0.5], [2, 0.25, 0.75]]
    registry = Registry(stored.state / "models")
    assert registry.read(registry.version("scale", 1)) == b"def predict(row):\n    return row * 2\n"
    Path("scale.py").write_text("def predict(row):\n    return row\n")
    assert ModelRegistry().add("scale.py", "scale").version == 3
    ModelRegistry().remove("scale", 3)
    assert ModelRegistry().add("scale.py", "scale").version == 4


@pytest.fixture
def open_notebook(stored, monkeypatch):
    """A function that runs a notebook's cell in a new kernel, and returns that and the flow."""

    def open_notebook(name, **options):
        kernel = Kernel(monkeypatch, stored.work, name, **options)

        def build():
            exec(kernel.document["cells"][0]["source"], names := {})
            return names["flow"]

        flow = kernel.cell(build, "cell")
        flow.settle()
        return kernel, flow

    yield open_notebook
    end_kernel()


@since(3)
@pytest.mark.parametrize("place", ["metadata", "output"])
def test_a_notebook_has_its_canvas_changes(open_notebook, place):
    kernel, flow = open_notebook(f"{place}.ipynb")
    assert (flow.entry("in")["topic"], flow.entry("note")["name"]) == ("drawn", "Prüfen")
    with flow.drawing():
        flow.update("note", {"name": "Fertig"})
    flow.take_edits()
    kernel.save()
    _, flow = open_notebook(f"{place}.ipynb")
    assert (flow.entry("in")["topic"], flow.entry("note")["name"]) == ("drawn", "Fertig")


def reattach_draft(stored, name):
    """Undo what unpacking did to a draft's notebook: it has another inode, time and path."""

    def owner(device, inode):
        return hashlib.sha256(f"{device} {inode}".encode()).hexdigest()[:12]

    device, inode, time_ns = json.loads((stored.apart / "notebook-inodes.json").read_bytes())[name]
    os.utime(notebook := stored.work / name, ns=(time_ns, time_ns))
    (draft,) = (stored.state / "canvas-drafts").glob(f"{owner(device, inode)}.*.json")
    fields, status = json.loads(draft.read_bytes()), notebook.stat()
    assert fields["path"] == str(WRITTEN_IN / "work" / name)
    draft.write_text(json.dumps(fields | {"path": str(notebook)}))
    draft.rename(draft.with_name(owner(status.st_dev, status.st_ino) + "".join(draft.suffixes)))


@since(3)
@pytest.mark.parametrize(
    ("name", "has_extension"), [("unsaved.ipynb", True), ("plain.ipynb", False)]
)
def test_a_draft_has_the_canvas_changes_that_its_notebook_lacks(
    stored, open_notebook, name, has_extension
):
    assert b'"note"' not in Path(name).read_bytes()
    reattach_draft(stored, name)
    _, flow = open_notebook(name, has_extension=has_extension)
    assert (flow.entry("in")["topic"], flow.entry("note")["name"]) == ("drawn", "Prüfen")
    with flow.drawing():
        flow.update("note", {"name": "Fertig"})
    flow.take_edits()
    _, flow = open_notebook(name, has_extension=has_extension)
    assert (flow.entry("in")["topic"], flow.entry("note")["name"]) == ("drawn", "Fertig")


@since(3)
def test_an_environment_has_its_lock_and_its_files(stored):
    cache = Cache.of(read_settings(stored.work))
    lock = LocalEnvironments(cache).stored(requirements_of(list(Flow.load("packaged.flow.json"))))
    assert [(package.name, package.version) for package in lock.packages] == [("gauge", "1.2")]
    digest = (stored.apart / "bundle-digest").read_text()
    bundle = Bundle.load(cache, digest)
    assert bundle.lock == lock
    assert cache.blob(bundle.files["limits.csv"]).read_bytes() == b"limit\n7\n"
    assert bundle.save(cache) == digest


@since(3)
def test_a_node_has_its_pinned_messages(stored):
    flow = Flow.load("pinned.flow.json")
    assert read_pin(pins_of(flow.entry("count"))) == [[{"payload": 9, "raw": b"\x00\xff"}]]


@since(3)
def test_a_chat_has_its_turns(stored):
    with closing(ChatStore(stored.work / "chats.db", "chat")) as chats:
        (turn,) = chats.turns("ada", "c1")
        assert (turn.text, turn.answer, turn.rating) == ("Why E417?", "No paper.", 1)
        assert chats.passages("t1") == [{"text": "Error E417: no paper."}]
        chats.add(replace(turn, id="t2", time=turn.time + 1), "ada", "")
        assert [each.id for each in chats.turns("ada", "c1")] == ["t1", "t2"]


@since(2)
def test_a_thread_of_a_written_graph_resumes_with_its_objects(stored):
    with Flow.load("written.flow.json").run(state=stored.work / "written.state") as run:
        (question,) = run.questions(count=1, timeout_s=PATIENCE_S)
        assert (question["text"], question["thread"]) == ("Pay?", "t")
        run.answer(question, "yes")
        assert run.wait(PATIENCE_S)
        assert run.values("out")[0]["result"] == ["yes", True, 300]


@pytest.fixture
def model(monkeypatch):
    monkeypatch.setattr("platform.platform", lambda: "Linux")  # or the client runs `uname`
    with ModelServer() as server:
        yield server


@pytest.fixture
def agents(stored, model):
    flow = Flow.load("agents.flow.json")
    flow.update("model", {"url": model.url})
    flow.update("call", {"address": f"{model.url}/chat/completions"})
    with flow.run(state=stored.work / "agents.state") as run:
        yield run


@since(2)
def test_a_chat_remembers_its_session(agents, model):
    agents.send("chat", {"payload": "Who am I?", "session": "s"})
    assert agents.wait(PATIENCE_S)
    (request,) = model.requests
    assert [(turn["role"], turn["content"]) for turn in request["messages"]] == [
        ("user", "I am Ada"), ("assistant", "Hello, Ada."), ("user", "Who am I?"),
    ]  # fmt: skip


@since(2)
def test_an_agent_calls_its_tool_once_that_is_approved(agents, model):
    (question,) = agents.questions(count=1, timeout_s=PATIENCE_S)
    assert (question["node"], model.requests) == ("agent", [])
    agents.answer(question, "yes")
    assert agents.wait(PATIENCE_S)
    (msg,) = agents.messages("out")
    assert (msg["topic"], msg["payload"]) == ("bill", "paid 5 to 555")
    assert model.requests[0]["messages"][0]["content"] == "Pay 5"


@since(2)
def test_the_dead_letter_of_a_call_can_be_sent_again(agents, model):
    (letter,) = agents.dead_letters()
    assert (letter["node"], letter["code"], letter["call"]["status"]) == ("call", "ESTATUS", 400)
    assert agents.send_again() == 1
    assert agents.wait(PATIENCE_S)
    assert model.requests == [{"model": "test", "messages": [{"role": "user", "content": "Grüße"}]}]
    assert ([msg["raw"] for msg in agents.messages("out")], agents.dead_letters()) == (
        [b"\x00\xff"],
        [],
    )


@since(1)
def test_a_notebook_with_the_same_inputs_has_its_cached_run(stored):
    (entry,) = Path("runs/cache").glob("*.json")
    fields = json.loads(entry.read_bytes())  # it names the executed copy by its absolute path
    output = stored.work / Path(fields["output"]).relative_to(WRITTEN_IN / "work")
    entry.write_text(json.dumps(fields | {"output": str(output)}))

    def find():
        key = key_of(stored.work / "nightly.ipynb", {"site": "north"}, ["readings.csv"])
        return NotebookCache(stored.work).find(key, since=NOW)

    assert find() == CachedRun(output, {"site": "north"}, NOW, 2.5)
    Path("readings.csv").write_text("n\n2\n")
    assert find() is None


@since(1)
@pytest.mark.asyncio
async def test_the_library_has_its_flows_and_functions(stored):
    api = SimpleNamespace(files=RuntimeFiles(stored.apart / "served"))

    async def read(kind, name=""):
        place = {"library": "local", "type": kind, "0": name}
        *_, body = await library.read(api, AdminRequest("GET", "", place, {}, {}))
        return body

    assert json.loads(await read("flows")) == ["plant"]
    assert json.loads(await read("flows", "plant/counter")) == list(Flow.load("plant.flow.json"))
    assert json.loads(await read("functions")) == [
        {"name": "Zähler", "outputs": "2", "fn": "count.js"}
    ]
    assert await read("functions", "count.js") == b"// count\nreturn msg;"


@since(1)
@pytest.mark.asyncio
async def test_a_login_lasts_with_its_scope_until_it_expires_or_is_revoked(stored):
    tokens = json.loads((stored.apart / "tokens.json").read_bytes())
    settings = ServeSettings(admin_users=[{"username": name, "password": "-"} for name in tokens])

    def start(after_s):
        files = RuntimeFiles(stored.apart / "served")
        return Access(settings, files, lambda: NOW + after_s)

    assert start(3599).user(tokens["ada"], "flows.write") == User("ada", ("*",))
    with pytest.raises(UnauthorizedError, match="expired"):
        start(3601).user(tokens["ada"], "")

    await start(0).revoke(tokens["ada"])
    assert start(0).user(tokens["bob"], "flows.read") == User("bob", ("read",))
    with pytest.raises(UnauthorizedError, match="invalid"):
        start(0).user(tokens["ada"], "")


@since(1)
@pytest.mark.asyncio
async def test_each_user_has_their_editor_preferences(stored):
    api = SimpleNamespace(files=RuntimeFiles(stored.apart / "served"), writing=asyncio.Lock())
    ada, headers = User("ada", ("*",)), {"content-type": "application/json"}

    async def read(user):
        request = AdminRequest("GET", "", {}, {}, {}, user=user)
        *_, body = await runtime_settings.get_user_settings(api, request)
        return json.loads(body)

    assert await read(ada) == {"editor": {"view": {"grid": 20}, "tab": "Zähler"}}
    change = AdminRequest("POST", "", {}, {}, headers, b'{"editor": {"view": {"grid": 5}}}', ada)
    await runtime_settings.update_user_settings(api, change)
    assert await read(ada) == {"editor": {"view": {"grid": 5}, "tab": "Zähler"}}
    assert await read(None) == {"editor": {"view": {"grid": 10}}}
