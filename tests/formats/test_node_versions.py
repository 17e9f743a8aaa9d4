"""Our own nodes store their version, and older ones are migrated wherever they enter."""

import json
from pathlib import Path

import jupyter_ydoc  # noqa: F401 - its entry points must load `ydoc`
import pytest
from stored_formats import since

from vgd_kernel import Flow, col
from vgd_kernel.engine.state.snapshot import fingerprint
from vgd_kernel.model import FlowDocument, installed, migrations
from vgd_kernel.model.catalog.palette import describe
from vgd_kernel.model.document.staleness import settings_of
from vgd_kernel.model.errors import NodeConfigError
from vgd_kernel.model.migrations import VERSION, version_of
from vgd_kernel.model.migrations.steps import MIGRATIONS, Migration
from vgd_kernel.model.revisions.difference import differences
from vgd_kernel.notebook.drawn.edits import Edit, merged
from vgd_kernel.notebook.drawn.identity import fingerprint as mark_of
from vgd_kernel.notebook.drawn.record import Sheet
from vgd_kernel.notebook.ydoc import YFlow
from vgd_kernel.notebook.ysync import read_entries, roots, write_entry
from vgd_kernel.services.inspection.editor_requests import export_questions

OLD = {"id": "top", "type": "add column", "mode": "expression", "expression": "date(at)"}
CODE = {"id": "code", "type": "python", "code": "return msg", "wires": [[]]}


@pytest.fixture
def later(monkeypatch):
    """A later migration of *python*, which names each node after those that send to it."""

    def rewrite(entry, flow):
        senders = (id for id, each in flow.items() if [entry["id"]] in each.get("wires", ()))
        return {"name": entry.get("name", "") + "+".join(senders)}

    monkeypatch.setitem(migrations._STEPS, "python", [Migration(2, "python", rewrite=rewrite)])


def test_each_migration_has_its_own_number_and_adds_fields_of_its_type():
    assert len({step[:2] for step in MIGRATIONS}) == len(MIGRATIONS)
    for step in MIGRATIONS:
        cls = installed().get(step.type)
        assert cls.has_version(), step.type
        assert step.adds.keys() <= cls().to_raw().keys(), step.type


def test_new_nodes_have_a_version_unless_their_type_is_node_reds():
    flow = Flow()
    flow.inject().filter_rows(col("n") > 1).python("return msg").debug()
    flow.add("sql")
    flow.place("report", id="placed")
    versions = {entry["type"]: entry[VERSION] for entry in flow if VERSION in entry}
    assert versions == {x: version_of(x) for x in ("filter rows", "python", "sql", "report")}
    assert describe(installed().get("sql"))["defaults"][VERSION] == version_of("sql")
    for type in ("inject", "exec", "influxdb"):
        assert VERSION not in describe(installed().get(type))["defaults"]
    assert VERSION not in flow.to_python()


def test_a_migration_sees_the_flow_and_runs_once(later):
    start = {"id": "in", "type": "inject", "wires": [["code"]]}
    entries = FlowDocument([start, CODE]).entries()
    assert entries == [start, CODE | {"name": "in", VERSION: 2}]
    assert FlowDocument(entries).entries() == entries

    flow = Flow()
    flow.inject().python("return msg", id="code")
    assert Flow.from_json(flow.to_json()).entry("code")["name"] == ""


def test_a_pasted_node_is_migrated():
    (entry,) = export_questions(installed())["editor.migrate"]([OLD])
    assert (entry["expression"], entry["more"]) == ("datetime(at)", [])


def test_a_version_is_no_change():
    stamped = CODE | {VERSION: 1}
    assert not differences([CODE], [stamped])
    assert settings_of(CODE) == settings_of(stamped)


def test_digests_survive_added_fields():
    stored = {"id": "query", "type": "sql", "query": "SELECT 2"}
    (entry,) = FlowDocument([stored])
    assert entry["since"] == ""
    assert (fingerprint(entry), mark_of(entry)) == (fingerprint(stored), mark_of(stored))
    assert fingerprint(entry | {"since": "id"}) != fingerprint(stored)


@pytest.mark.parametrize("version", [99, "new"])
def test_a_node_of_a_newer_release_is_kept_and_refused(version):
    newer = OLD | {VERSION: version}
    assert FlowDocument([newer]).entries() == [newer]
    with pytest.raises(NodeConfigError, match=r"newer release.*Upgrade VisualGridDev"):
        installed().get("add column").parse(newer)


@pytest.mark.parametrize("indent", [None, 4])
def test_an_open_file_changes_only_when_it_is_edited(indent):
    room, text = YFlow(), json.dumps([OLD], indent=indent) + "\n"
    room.set(text)
    (entry,) = read_entries(room.ydoc)
    assert (entry[VERSION], room.get()) == (version_of("add column"), text)
    write_entry(roots(room.ydoc)[0], entry | {"name": "edited"})
    assert json.loads(room.get()) == [entry | {"name": "edited"}]


def test_stored_canvas_edits_do_not_conflict_with_todays_code():
    flow = Flow()
    flow.sql("SELECT 2", id="query").python("return msg", id="code")
    deleted = {key: value for key, value in flow.entry("code").items() if key != VERSION}
    edits = {
        "query": Edit({}, {"since": "id"}),
        "code": Edit(deleted, None),
        "top": Edit(None, OLD),
    }
    marks = [list(mark_of(entry)) for entry in flow]
    stored = [{"id": id, "code": edit.code, "canvas": edit.canvas} for id, edit in edits.items()]
    sheet = Sheet.from_json({"flow": "flow", "code": marks, "edits": stored})
    result = merged(flow.by_id(), sheet.edits)
    entries = {entry["id"]: entry for entry in result.entries}
    assert not result.conflicts
    assert ("code" in entries, entries["query"]["since"]) == (False, "id")
    assert entries["top"]["expression"] == "datetime(at)"
    assert Sheet.from_json(sheet.to_json()) == sheet


@since(7)
def test_the_flows_of_all_defaults_load_as_current_nodes(stored):
    files = sorted(Path("defaults").glob("*/case.flow.json"))
    assert len(files) > 30
    for file in files:
        before = file.read_bytes()
        flow = Flow.load(file)
        for entry in (each for each in flow if each["type"] != "tab"):
            flow.registry.get(entry["type"]).parse(entry)
            assert entry.get(VERSION, 1) == version_of(entry["type"])
        # exec is Node-RED's type, so it is never migrated and lacks this field
        assert "omit=" not in flow.to_python().replace('omit=["quote"]', ""), file
        assert file.read_bytes() == before


@since(7)
def test_only_a_stored_staging_table_is_still_replaced_with_an_increment(stored):
    flow = Flow.load("defaults/increments/case.flow.json")
    consents = [
        flow.entry(id)["replace_with_increment"] for id in ("replace", "replace-chosen", "staging")
    ]
    assert consents == [False, True, True]


@since(7)
def test_stored_formulas_keep_their_results(stored):
    release = json.loads(Path("defaults/formulas/release.json").read_bytes())["tables"]["result"]
    with Flow.load("defaults/formulas/case.flow.json").run(wait=True) as run:
        result = run.output("result").to_json(orient="records", date_format="iso")
    assert json.loads(result) == release


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("DATE (at) > date(trim(`date(x)`))", "datetime(at) > datetime(trim(`date(x)`))"),
        ("(date(date(at)))", "(datetime(datetime(at)))"),
        ("at > date '2024-01-31 10:00'", "at > timestamp '2024-01-31 10:00'"),
        ('dt.date(at) in (date("2024-01-31"), date(y, 1, 1))', None),
        ("date(", None),
    ],
)
def test_a_stored_date_keeps_its_time(old, new):
    (entry,) = FlowDocument([OLD | {"more": [{"column": "x", "expression": old}]}])
    assert entry["more"][0]["expression"] == (new or old)


@since(7)
@pytest.mark.parametrize("is_pasted", [False, True])
def test_stored_tables_keep_their_order_through_a_move(stored, is_pasted):
    folder = Path("defaults/append-order")
    flow = Flow.load(folder / "case.flow.json")
    if is_pasted:
        entries = json.loads((folder / "case.flow.json").read_bytes())
        flow.replace(export_questions(installed())["editor.migrate"](entries))
    flow["new"].set(y=900)
    release = json.loads((folder / "release.json").read_bytes())["tables"]["default"]
    assert flow.run(wait=True).output("default").to_dict("records") == release


def test_a_drawn_sender_does_not_overtake_those_of_the_code():
    drawn = [{"id": id, "type": "read table", "y": 900, "wires": [["all"]]} for id in "ab"]
    drawn.append({"id": "all", "type": "append tables", "wires": [[]]})
    stored = [{"id": each["id"], "code": None, "canvas": each} for each in drawn]
    sheet = Sheet.from_json({"flow": "flow", "code": [], "edits": stored})
    assert "order" not in sheet.edits["all"].canvas


def test_visitors_and_callers_of_older_nodes_no_longer_approve_tools():
    chat = {"id": "chat", "type": "chat in", "visitors_answer": True, "vgdVersion": 1}
    offer = {"id": "offer", "type": "offer", "questions": "caller"}
    chat, offer = FlowDocument([chat, offer]).entries()
    assert (chat["visitors_answer"], chat["public"], offer["questions"]) == (False, False, "owner")
    chosen = [chat | {"visitors_answer": True}, offer | {"questions": "caller"}]
    assert FlowDocument(chosen).entries() == chosen
