"""`vgd.watch` for scripts and kernels, and the output that a notebook saves of it."""

import json
from pathlib import Path

import nbformat
import pytest

import vgd_kernel as vgd
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.drawn.record import FLOW_MIME

ORDERS = "shop,units\nHarbor,3\nMarket,0\nHabor,5\nMarket,2\nHarbor,4\n"
SHOPS = "shop,region\nHarbor,North\nMarket,South\nMarket,South\n"

CLEAN = """\
import pandas as pd
orders = pd.read_csv("orders.csv")
sold = orders[orders["units"] > 0]
placed = sold.merge(pd.read_csv("shops.csv"), on="shop", how="left")
totals = placed.groupby("region", as_index=False)["units"].sum()
"""


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("orders.csv").write_text(ORDERS)
    Path("shops.csv").write_text(SHOPS)
    Path("clean.py").write_text(CLEAN)


def test_the_steps_of_a_script_have_their_lines_relations_and_rows():
    steps = vgd.watch("clean.py").steps()
    assert steps[["line", "relation", "rows"]].to_numpy().tolist() == [
        [2, "source", 5],
        [3, "chosen", 4],
        [4, "source", 3],
        [4, "paired", 5],
        [5, "grouped", 2],
    ]
    assert "merge" in steps["code"][3]


def test_each_finding_has_its_count_and_its_rows():
    seen = vgd.watch("clean.py")
    findings = seen.findings()
    assert findings[["line", "kind", "rows"]].to_numpy().tolist() == [
        [4, "multiplied", 2],
        [4, "unmatched-left", 1],
        [5, "empty-keys-dropped", 1],
    ]
    assert seen.finding_rows(1)["shop"].tolist() == ["Habor"]
    assert seen[findings["step"][1]].unmatched_rows()["shop"].tolist() == ["Habor"]
    with pytest.raises(IndexError, match="has 3 rows"):
        seen.finding_rows(3)


def test_a_table_is_found_by_its_variable():
    seen = vgd.watch("clean.py")
    assert seen["totals"].output()["units"].tolist() == [7, 4]
    assert seen["sold"].dropped_rows()["units"].tolist() == [0]
    assert seen["totals"].source_rows(0)["orders.csv"]["units"].tolist() == [3, 4]
    assert "totals" in seen
    with pytest.raises(KeyError, match="orders, sold, placed, totals"):
        seen["total"]


def test_a_step_that_cannot_be_checked_says_so():
    Path("own.py").write_text(CLEAN + "tidy = lambda t: t.merge(t)\nboth = tidy(totals)\n")
    seen = vgd.watch("own.py")
    last = seen.findings().iloc[-1]
    assert (last["line"], last["kind"]) == (7, "not checked")
    with pytest.raises(FlowError, match="not checked"):
        seen.finding_rows(-1)


def test_a_script_gets_its_arguments_and_a_notebook_runs_too():
    Path("first.py").write_text("import sys, pandas\ntable = pandas.read_csv(sys.argv[1])\n")
    assert len(vgd.watch("first.py", ["shops.csv"])["table"].output()) == 3
    nbformat.write(nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(CLEAN)]), "n.ipynb")
    assert len(vgd.watch("n.ipynb").steps()) == 5


def test_a_failure_is_raised_unless_the_steps_before_it_are_wanted():
    Path("fails.py").write_text(CLEAN + "totals['missing']\n")
    with pytest.raises(KeyError, match="missing"):
        vgd.watch("fails.py")
    seen = vgd.watch("fails.py", strict=False)
    assert isinstance(seen.error, KeyError)
    assert len(seen.steps()) == 5


def test_only_an_exit_with_an_error_counts_as_a_failure():
    Path("exits.py").write_text(CLEAN + "import sys\nsys.exit(int(sys.argv[1]))\n")
    assert vgd.watch("exits.py", ["0"]).error is None
    with pytest.raises(FlowError, match="exited with 3"):
        vgd.watch("exits.py", ["3"])


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"path": "absent.py"}, "was not found"),
        ({"path": "clean.py", "args": "--day 1"}, "list of strings"),
        ({"args": ["x"]}, "only to a file"),
    ],
)
def test_arguments_that_cannot_work_are_refused(arguments, message):
    with pytest.raises(FlowError, match=message):
        vgd.watch(**arguments)


def test_a_saved_output_has_the_graph_but_no_cell_or_password():
    secret = 'totals = totals.assign(password="correct-horse-battery")\n'
    Path("private.py").write_text(CLEAN + secret)
    data, _ = vgd.watch("private.py")._repr_mimebundle_()
    _, *nodes = data[FLOW_MIME]["entries"]
    assert [node["summary"] for node in nodes[:2]] == ["orders: 5 rows", "sold: 4 rows"]
    assert nodes[1]["wires"] == [[nodes[3]["id"]]]
    labels = [each["label"] for each in nodes[3]["findings"]]
    assert labels == ["2 with duplicate keys", "1 unmatched"]
    assert "sold: 4 rows" in data["image/svg+xml"]
    saved = json.dumps(data)
    assert [text for text in ("Habor", "North", "correct-horse") if text in saved] == []
