"""The second line of a node, which says what it does."""

import json
import re
from pathlib import Path

import pytest

from vgd_kernel import Flow, col
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.catalog.labels import node_label
from vgd_kernel.model.catalog.palette import describe
from vgd_kernel.model.catalog.summaries import node_lines, node_summary
from vgd_kernel.model.migrations import VERSION
from vgd_kernel.toolkit.convert.svg import draw
from vgd_kernel.toolkit.security.redaction import conceal

FILE = Path(__file__).parents[1] / "web/fixtures/summaries.json"
SHARED = json.loads(FILE.read_text("utf-8"))


def lines(entry):
    cls = installed().classes[entry["type"]]
    return list(node_lines(entry, cls, node_label(entry, cls)))


@pytest.mark.exhaustive_after(6)
@pytest.mark.parametrize("case", SHARED["cases"], ids=lambda case: " / ".join(case["lines"]))
def test_a_table_step_says_what_it_does_in_a_second_line(case):
    assert lines(case["entry"]) == case["lines"]


def test_the_browser_is_tested_with_the_current_types():
    for name, known in SHARED["types"].items():
        described = dict(describe(installed().classes[name]))
        described["defaults"] = {k: v for k, v in described["defaults"].items() if k != VERSION}
        assert {key: described[key] for key in known} == known


@pytest.mark.exhaustive_after(4)
@pytest.mark.parametrize(
    ("type", "fields", "summary"),
    [
        ("add column", {"column": "c", "left": "a", "number": "2"}, "c = a * 2"),
        ("check table", {"rules": [{"test": "unique", "columns": ["id"]}]}, "id unique"),
        ("clean table", {"rules": [{"columns": ["n"], "value": "0"}]}, "fill n with 0"),
        ("dates and texts", {"column": "at", "action": "part", "to": "y"}, "y = year of at"),
        ("pivot table", {"rows": ["a"], "column": "b", "values": "n"}, "a by b: sum n"),
        ("plot", {"kind": "bar", "xColumn": "a", "yColumns": "n"}, "bar: n by a"),
        ("report", {"title": "Sales", "path": "sales.html"}, "sales.html"),
        ("resample", {"column": "at", "every": 2}, "at per 2 days"),
        ("select columns", {"renames": [{"column": "a", "to": "b"}]}, "a → b"),
        ("sql", {"query": "SELECT *\n  FROM t"}, "SELECT * FROM t"),
        ("window", {"column": "n", "by": ["a"]}, "rank of n per a"),
        ("write table", {"path": "a.csv", "append": True}, "append rows"),
    ],
)
def test_each_type_words_its_own_summary(type, fields, summary):
    assert lines({"id": "a", "type": type, **fields})[1] == summary


def test_every_table_node_with_settings_has_a_summary():
    data_types = [cls for cls in installed().classes.values() if cls.spec.category == "data"]
    assert [cls.spec.type for cls in data_types if not cls.spec.has_summary] == ["append tables"]


def test_summaries_name_only_fields_that_exist():
    def check(phrases, model):
        fields = {field.alias or name for name, field in model.model_fields.items()}
        for phrase in phrases:
            assert {*re.findall(r"\{(\w+)\}", phrase.text), *phrase.when} <= fields, phrase.text
            for rows in phrase.rows.values():
                check(rows.phrases, rows.model)

    for cls in installed().classes.values():
        check(cls.spec.summary, cls)


def test_a_step_is_found_by_its_label():
    flow = Flow("sorted")
    step = flow.read_table("a.csv").sort_rows("price")
    assert lines(step.entry) == ["sort by price", "sort rows"]
    assert flow.find("sort by price")["id"] == step.id
    unfinished = step.sort_rows(id="unfinished")
    assert flow.find("sort rows")["id"] == unfinished.id


def test_a_secret_is_masked_before_the_summary_is_cut():
    secret = "summary-secret-" + "7" * 400
    conceal(secret)
    entry = {"id": "a", "type": "filter rows", "rules": [{"column": "key", "value": secret}]}
    assert node_summary(entry, installed().classes["filter rows"]) == "key == [secret]"


def test_the_svg_shows_summaries_and_masks_their_passwords():
    flow = Flow("drawn")
    flow.read_table("a.csv").filter_rows(col("distance") > 500)
    flow.read_table("https://ann:hunter2-summary@example.org/a.csv", name="remote")
    svg = draw(flow, flow.registry)
    assert ">keep distance &gt; 500</text>" in svg
    assert "hunter2" not in svg


@pytest.mark.parametrize(
    ("right", "upper_to_lower"), [("low", ["top", "low"]), ("top", ["low", "top"])]
)
def test_the_svg_leads_each_table_to_its_port(right, upper_to_lower):
    svg = draw(join(right), installed())
    assert ">1st</text>" in svg
    assert ">2nd</text>" in svg
    top, low = wire_ends(svg)
    assert sorted(["top", "low"], key={"top": top, "low": low}.get) == upper_to_lower
    assert top != low


def test_the_svg_draws_one_port_if_a_topic_names_the_second_table():
    svg = draw(join("prices"), installed())
    assert "2nd" not in svg
    assert len(set(wire_ends(svg))) == 1


def join(right):
    return FlowDocument(
        [
            {"id": "top", "type": "read table", "x": 100, "y": 100, "wires": [["join"]]},
            {"id": "low", "type": "read table", "x": 100, "y": 200, "wires": [["join"]]},
            {"id": "join", "type": "join tables", "x": 400, "y": 150, "right": right, "wires": []},
        ]
    )


def wire_ends(svg):
    return [float(y) for y in re.findall(r'<path d="[^"]* ([\d.]+)"', svg)]
