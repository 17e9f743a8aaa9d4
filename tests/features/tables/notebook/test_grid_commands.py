"""What the grid's commands learn from the data: a column's notation, and the keys of a join."""

from pathlib import Path

import pandas as pd
import pytest

from vgd_kernel import Flow, col, rule
from vgd_kernel.features.tables.inspection.join_keys import propose_keys
from vgd_kernel.model.catalog.labels import node_label
from vgd_kernel.notebook.canvas_backend import CanvasBackend
from vgd_kernel.notebook.loop import engine_loop


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def ask(flow, question, **args):
    args["flow"] = list(flow.by_id().values())
    answer = CanvasBackend(flow, lambda frame: None).questions.answer(question, args)
    return engine_loop().wait(answer, timeout_s=None)


def read(cells, other="x", **settings):
    Path("a.csv").write_text("a;b\n" + "".join(f"{cell};{other}\n" for cell in cells.split()))
    flow = Flow()
    return flow, flow.read_table(Path("a.csv").absolute(), **settings)


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("kind", "cells", "other", "settings", "notation"),
    [
        ("number", "1.200 2.500 offen 980 12.000", "2,25", {}, ","),
        ("number", "1.200 offen 12.000", "2.25", {}, "."),
        ("number", "1.200 offen 12.000", "x", {"decimal": ","}, ","),
        ("number", "1.200 offen 12.000", "x", {}, None),
        ("number", "79,07 2.761,56 offen", "x", {}, ","),
        ("number", "1,5€ offen 2€", "2.25", {}, ","),
        ("number", "1.5 2,5 offen", "x", {}, None),
        ("number", "1.200 2.5 offen", "x", {"decimal": ","}, None),
        ("number", "12 offen 980", "x", {}, ""),
        ("date", "01/02/2026 bald 03/04/2026", "25/12/2025", {}, "day"),
        ("date", "01/02/2026 bald 03/04/2026", "12/25/2025", {}, "month"),
        ("date", "01/02/2026 bald 03/24/2026", "25/12/2025", {}, "month"),
        ("date", "01/02/2026 bald 03/04/2026", "x", {}, None),
        ("date", "2026-02-01 bald 2026-02-03", "x", {}, ""),
    ],
)
def test_a_conversion_uses_the_cells_and_what_the_reader_knows(
    kind, cells, other, settings, notation
):
    flow, table = read(cells, other, **settings)
    table.select_columns("a", id="last")
    assert ask(flow, "table.notation", node="last", column="a", kind=kind) == {"notation": notation}


def test_the_form_of_a_filter_learns_how_the_file_writes_its_columns():
    flow, table = read("01/02/2022 01/25/2022", "2,25")
    rules = [{"column": "a"}, {"column": "b"}]
    flow.connect(table, flow.add("filter rows", rules=rules, id="last"))
    answer = ask(flow, "table.preview", entry=flow.by_id()["last"])
    assert answer["inputs"][""]["notations"] == {"a": "month", "b": ","}


def test_the_preview_of_a_conversion_has_both_readings():
    flow, table = read("1.200 offen 12.000")
    table.clean_table(rule.to_number("a"), id="last")
    point, comma = ask(flow, "table.preview", entry=flow.by_id()["last"])["readings"]
    assert point["label"] == "Decimal point: 1.200 is 1.2, 12.000 is 12"
    assert comma["label"] == "Decimal comma: 1.200 is 1200, 12.000 is 12000"
    assert comma["fields"] == {"rules.0.decimal": ","}


@pytest.mark.exhaustive
def test_the_preview_of_dates_has_both_readings_although_the_step_fails():
    flow, table = read("01/02/2026 bald 03/04/2026")
    flow.connect(table, flow.add("dates and texts", column="a", action="read", id="last"))
    answer = ask(flow, "table.preview", entry=flow.by_id()["last"])
    assert answer["problem"]
    assert answer["readings"][1]["label"] == "Month first: 01/02/2026 is 2 Jan, 03/04/2026 is 4 Mar"


def test_a_join_gets_the_column_with_the_most_matches():
    flow, _ = read("P1 P2 P2 P9", id="read")
    Path("b.csv").write_text("b,SKU\nx,P1\nx,P2\ny,P3\n")
    flow.read_table(Path("b.csv").absolute(), id="lookup")
    answer = ask(flow, "table.keys", node="read", second="lookup", columns=["a"])
    assert answer == {"keys": [{"column": "a", "other": "SKU"}]}


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("second", "keys"),
    [
        ({"id": [1, 2], "shop": ["A", "A"]}, [("id", "")]),
        ({"row": [1, 2, 3], "id": [1, 2, 7]}, [("id", "")]),
        ({"id": [8, 9], "ref": ["1", "2"]}, [("id", "ref")]),
        ({"id": [1, 1, 2, 2], "shop": ["A", "B", "A", "B"]}, [("id", ""), ("shop", "")]),
        ({"id": [1, 1, 2, 2], "shop": ["A", "Y", "X", "Y"]}, [("id", "")]),
        ({"name": ["x"]}, [("id", "")]),
        ({}, [("id", "")]),
    ],
)
def test_only_a_repeated_key_gets_further_columns(second, keys):
    first = pd.DataFrame({"id": [1.0, 2, 3, None], "shop": ["A", "B", "A", None]})
    proposed = propose_keys(first, pd.DataFrame(second), ["id"])
    assert [(key["column"], key["other"]) for key in proposed] == keys


@pytest.mark.parametrize(
    ("formula", "label"),
    [
        (col("a").lower(), "lowercase a"),
        (col("a").str.to_titlecase(), "capitalize a"),
        (col("b") * col("a"), "change a"),
        (col("b").lower(), "add a"),
    ],
)
def test_a_changed_column_is_not_called_added(formula, label):
    flow, table = read("1")
    table.add_column(a=formula, id="last")
    assert node_label(flow.by_id()["last"], flow.registry.get("add column")) == label
