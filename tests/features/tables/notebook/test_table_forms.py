"""What the form of a table node is told while a person edits it."""

from __future__ import annotations

import json

import pandas as pd
import pytest

from vgd_kernel import Flow
from vgd_kernel.features.tables.inspection import upstream
from vgd_kernel.notebook.canvas_backend import CanvasBackend
from vgd_kernel.notebook.loop import engine_loop

SALES = "shop;price;day\nNorth;1,5;13.01.2025\nSouth;2,5;14.01.2025\nNorth;10,0;15.01.2025\n"
DEAR = [{"column": "price", "test": ">", "value": "2"}]


class Editing(Flow):
    """``sales`` reads a file, and ``node`` filters it."""

    def __init__(self):
        super().__init__()
        self.add("read table", id="sales", name="sales", path="sales.csv")
        self["sales"] >> self.add("filter rows", id="node")
        self.backend = CanvasBackend(self, lambda frame: None)

    def ask(self, question, **args):
        answer = engine_loop().wait(self.backend.questions.answer(question, args), timeout_s=None)
        return json.loads(json.dumps(answer, allow_nan=False))

    def form(self, node="node", *, visit="", addresses=(), **draft):
        entry = {**self.entry(node), **draft}
        args = {"flow": self.entries(), "entry": entry, "visit": visit, "addresses": addresses}
        return self.ask("table.preview", **args)


@pytest.fixture
def flow(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "sales.csv").write_text(SALES)
    editing = Editing()
    yield editing
    editing.stop()
    editing.backend.close()


def test_a_source_suggests_the_cleanups_that_its_table_needs(flow, tmp_path):
    assert flow.form("sales")["suggestions"] == []
    (tmp_path / "sales.csv").write_text("shop,n\nNorth,1\nNORTH,2\nSouth,3\nSouth,3\n")
    steps = flow.form("sales")["suggestions"]
    assert [step["label"] for step in steps] == ["unify case of shop", "remove 1 duplicate"]
    last = flow["sales"].filter_rows(expression="n > 0", mode="expression")
    assert flow.form(last.id)["suggestions"] == steps
    for step in steps:
        last >> (last := flow.add(step["type"], **step["fields"]))
    cleaned = flow.form(last.id)
    assert cleaned["result"]["head"] == [["North", "1"], ["North", "2"], ["South", "3"]]
    assert cleaned["suggestions"] == []


def test_before_any_run_a_form_knows_columns_values_and_what_its_draft_would_do(flow):
    answer = flow.form(rules=[*DEAR, {"column": "shop", "test": "not empty"}])
    table = answer["inputs"][""]
    assert [(column["name"], column["type"], column["example"]) for column in table["columns"]] == [
        ("shop", "text", "North"),
        ("price", "number", "1.5"),
        ("day", "date", "2025-01-13"),
    ]
    assert table["values"]["shop"] == [["North", 2], ["South", 1]]
    assert (table["rows"], answer["result"]["rows"]) == (3, 2)
    assert answer["result"]["head"][0] == ["South", "2.5", "2025-01-14"]


def test_the_preview_and_the_file_list_start_at_the_folder_of_the_flows_file(flow, tmp_path):
    (tmp_path / "north").mkdir()
    (tmp_path / "north" / "sales.csv").write_text("shop,n\nNorth,1\n")
    flow.save("north/a.flow.json")
    assert flow.ask("table.files") == ["sales.csv"]
    assert flow.form("sales")["result"]["head"] == [["North", "1"]]


def test_a_wrong_expression_is_placed_and_the_columns_are_still_known(flow):
    answer = flow.form(mode="expression", expression="1 < prise")
    assert (answer["problem"]["field"], answer["problem"]["span"]) == ("expression", [4, 9])
    assert answer["inputs"][""]["width"] == 3
    assert "round" in {term["name"] for term in answer["terms"]}


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("type", "draft", "field"),
    [
        ("filter rows", {"mode": "expression", "expression": "1 <"}, "expression"),
        ("add column", {"more": [{"column": "a", "expression": "1 <"}]}, "more.0.expression"),
        ("group rows", {"keyFormulas": [{"expression": "1 <"}]}, "keyFormulas.0.expression"),
    ],
)
def test_a_half_typed_formula_is_placed_and_can_be_completed(flow, type, draft, field):
    flow["sales"] >> flow.add(type, id="step")
    answer = flow.form("step", **draft)
    assert answer["problem"]["field"] == field
    assert answer["inputs"][""]["width"] == 3
    assert "str.contains" in {term["name"] for term in answer["terms"]}


def test_a_step_before_that_fails_is_named_and_blames_no_field_of_this_form(flow):
    flow["sales"].set(path="gone.csv")
    problem = flow.form()["problem"]
    assert problem["text"].startswith("The upstream step “sales” failed")
    assert "gone.csv" in problem["text"]
    assert "field" not in problem


@pytest.mark.exhaustive
def test_a_file_is_read_once_for_each_visit_of_a_form(flow, tmp_path):
    assert flow.form(visit="first")["result"]["rows"] == 3
    (tmp_path / "sales.csv").write_text(SALES + "East;4,0;16.01.2025\n")
    assert flow.form(visit="first", rules=DEAR)["result"]["rows"] == 2
    assert flow.form(visit="second", rules=DEAR)["result"]["rows"] == 3


def test_tables_come_through_links_and_a_loop_ends(flow):
    flow.unwire("sales", "node")
    flow["sales"] >> flow.add("link out", links=["there"])
    flow.add("link in", id="there") >> flow.add("sort rows", id="sort") >> flow["node"]
    flow["node"] >> flow["sort"]
    assert flow.form(d=True)["result"]["rows"] == 3


@pytest.mark.exhaustive
def test_behind_code_the_table_is_as_it_was_last_seen(flow, monkeypatch):
    monkeypatch.setattr(upstream, "PREVIEW_ROWS", 3)
    flow.unwire("sales", "node")
    assert flow.form()["needs"] == "wire"
    flow.add("python", id="code") >> flow["node"]
    assert flow.form()["needs"] == "run"
    with flow.run() as run:
        run.send("code", {"payload": pd.DataFrame({"price": [1, 3, 4, 5]})})
        assert run.wait(None)
    answer = flow.form(rules=DEAR)
    assert (answer["result"]["head"], answer["isCut"]) == ([["3"], ["4"]], True)


def test_a_pinned_message_stands_for_its_node(flow):
    flow.update("sales", {"vgd": {"pin": [[{"payload": [{"price": 7}, {"price": 1}]}]]}})
    assert flow.form(rules=DEAR)["result"]["head"] == [["7"]]


def test_opening_a_form_reaches_no_other_machine(flow):
    address = "memory://sales.csv"
    flow["sales"].set(path=address)
    assert flow.form().items() >= {"needs": "consent", "address": address}.items()
    assert "needs" not in flow.form(addresses=[address])


def test_a_confined_flow_reads_no_file_for_a_preview(flow):
    flow.add("sandbox", scope="flow")
    answer = flow.form()
    assert "the flow is sandboxed" in answer["problem"]["text"]
    assert "inputs" not in answer


def test_what_was_guessed_and_the_picture_need_no_run(flow):
    assert flow.form("sales")["guesses"].items() >= {"separator": ";", "decimal": ","}.items()
    flow["node"] >> flow.add("plot", id="plot")
    [figure] = flow.form("plot", kind="bar", xColumn="shop", yColumns="price")["figures"]
    assert figure["data"][0]["type"] == "bar"


def test_files_that_may_hold_tables_are_offered_the_nearest_first(flow, tmp_path):
    for name in ("old/a.XLSX", ".hidden/b.csv", "my.flow.json", "notes.md"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).touch()
    assert flow.ask("table.files") == ["sales.csv", "old/a.XLSX"]


@pytest.mark.exhaustive
def test_a_form_names_a_row_by_its_line_in_the_file(flow, tmp_path):
    (tmp_path / "sales.csv").write_text("# export\nshop,price\na,1\nb,2\nc,4O\nd,3\n")
    flow["sales"].set(types=[{"column": "price", "type": "text"}])
    flow["node"] >> flow.add("group rows", id="sum", summaries=[{"column": "price"}])
    for _ in range(2):  # the second time, the file is not read again
        assert (
            '"4O" in row 5 instead of a number'
            in flow.form("sum", visit="first")["problem"]["text"]
        )


TWICE = "def handle(df, factor):\n    return df.assign(more=df['price'] * factor * env('n', 1))"


def column_names(table):
    return [column["name"] for column in table["columns"]]


@pytest.mark.integration
def test_pipe_is_previewed_before_any_run_and_later_steps_get_its_columns(flow):
    flow["tab"].configure(parameters={"n": 10})
    piped = flow["sales"].pipe(TWICE, factor=2)
    assert flow.form(piped.id)["result"]["head"][0] == ["North", "1.5", "2025-01-13", "30"]
    assert column_names(flow.form(piped.sort_rows().id)["inputs"][""])[-1] == "more"
    problem = flow.form(piped.id, code=TWICE.replace("price", "cost"))["problem"]
    assert (problem["field"], problem["text"]) == ("code", "KeyError: 'cost' (line 2)")


@pytest.mark.integration
def test_the_preview_of_pipe_has_no_side_effects_and_falls_back_to_the_last_run(flow, tmp_path):
    copy = tmp_path / "copy.csv"
    piped = flow["sales"].pipe(
        f"def handle(df):\n    df.to_csv({str(copy)!r})\n    return df.assign(saved=True)"
    )
    later = piped.sort_rows()
    answer = flow.form(piped.id)
    assert column_names(answer["result"]) == ["shop", "price", "day"]
    assert "Run the flow to see the result" in answer["notes"][0]
    assert flow.form(later.id)["needs"] == "run"
    assert not copy.exists()

    flow.run().wait(60)
    assert column_names(flow.form(later.id)["inputs"][""])[-1] == "saved"


def test_a_preview_counts_the_rows_that_a_step_removes(flow):
    assert flow.form(rules=DEAR)["rowsText"] == "2 of 3 rows"


def test_the_form_of_a_join_saves_the_keys_that_it_found(flow, tmp_path):
    (tmp_path / "shops.csv").write_text("shop,region\nNorth,coast\n")
    join = flow["sales"].join_tables(flow.read_table("shops.csv"), unmatched="fail")

    answer = flow.form(join.id)
    flow.update(join.id, answer["decision"]["fields"])

    assert answer["rowsText"] == '3 rows, 1 without a match, on "shop"'
    assert 'on="shop"' in flow.to_python("flow")
    assert flow.form(join.id)["decision"] is None


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("files", "order"),
    [
        (["13/01/2026\n02/03/2026"], "dmy"),
        (["01/13/2026"], "mdy"),
        (["01/13/2026", "02/03/2026"], "mdy"),
        (["2026-01-13"], None),
        (["02/03/2026"], None),
        (["01/01/2026"], None),
        (["01/13/2026", "13/01/2026"], None),
    ],
)
def test_the_form_of_a_reader_saves_a_date_order_that_the_files_prove(flow, tmp_path, files, order):
    for number, days in enumerate(files):
        rows = "".join(f"{day},1\n" for day in days.splitlines())
        (tmp_path / f"days{number}.csv").write_text(f"day,n\n{rows}")

    decision = flow.form("sales", path="days*.csv")["decision"]

    assert (decision and decision["fields"]) == (order and {"dateOrder": order})
    assert flow.form("sales", path="days*.csv", dateOrder="dmy").get("decision") is None
