"""The project's own functions, methods, loops and modules are watched."""

import sys
from pathlib import Path

import pytest

import vgd_kernel as vgd
from vgd_kernel.features.tables.watching.recording import frames

pytestmark = pytest.mark.usefixtures("in_empty_folder")

START = """import functools, click, pandas as pd
df = pd.DataFrame({"k": ["a", "b", None], "x": [1, 2, 3]})
"""
TOP = "def top(t, n=1):\n    return t.head(n)\n"

LIBRARY = """import pandas as pd

def load(name):
    return pd.read_csv(name)

def place(orders, shops):
    return orders.merge(shops, on="shop", how="left")
"""
REPORT = """import pandas as pd
import shop_library

def main():
    months = [shop_library.load(f"{month}.csv") for month in ("may", "june")]
    placed = pd.concat(months).pipe(shop_library.place, shop_library.load("shops.csv"))
    totals = placed.groupby("country")["units"].sum()

if __name__ == "__main__":
    raise SystemExit(main())
"""


def watch(code):
    Path("script.py").write_text(START + code)
    return vgd.watch("script.py")


@pytest.fixture
def project(in_empty_folder):
    Path("may.csv").write_text("shop,units\nBonn,5\nLyon,3\n")
    Path("june.csv").write_text("shop,units\nLyno,2\nBonn,7\n")
    Path("shops.csv").write_text("shop,country\nBonn,DE\nLyon,FR\n")
    Path("shop_library.py").write_text(LIBRARY)
    Path("report.py").write_text(REPORT)
    yield
    del sys.modules["shop_library"]


@pytest.mark.usefixtures("project")
def test_findings_and_traces_cross_functions_loops_and_modules():
    seen = vgd.watch("report.py")
    assert seen.findings()[["file", "line", "function", "kind"]].to_numpy().tolist() == [
        ["shop_library.py", 7, "place", "unmatched-left"],
        ["report.py", 7, "main", "empty-keys-dropped"],
    ]
    assert seen.steps()[["relation", "turn"]].to_numpy().tolist() == [
        *(["source", "1"], ["source", "2"], ["appended", ""]),
        *(["source", ""], ["paired", ""], ["grouped", ""]),
    ]
    sources = seen["totals"].source_rows(0)
    lines = {name: rows.index.get_level_values(-1).tolist() for name, rows in sources.items()}
    assert (lines, sources.notes) == ({"may.csv": [2], "june.csv": [3], "shops.csv": [2]}, [])


@pytest.mark.usefixtures("project")
def test_a_module_that_was_edited_after_its_import_runs_as_it_was_and_is_not_checked():
    vgd.watch("report.py")
    Path("shop_library.py").write_text(LIBRARY.replace('"left"', '"inner"'))
    seen = vgd.watch("report.py")
    assert len(seen["placed"].output()) == 4
    first = seen.findings().iloc[0]
    assert (first["file"], first["line"], first["kind"]) == ("shop_library.py", 7, "not checked")


@pytest.mark.exhaustive_after(4)
@pytest.mark.parametrize(
    "code",
    [
        f"{TOP}top(df, n=1)",
        f"{TOP}df.pipe(top)",
        "class A:\n  def top(self, t):\n    return t.head(1)\nA().top(df)",
        f"def timed(f):\n  @functools.wraps(f)\n  def run(*a, **k):\n    return f(*a, **k)\n"
        f"  return run\n@timed\n{TOP}df.pipe(top)",
        f"{TOP}functools.partial(top, n=1)(df)",
        "@functools.cache\ndef top():\n  return df.head(1)\ntop()\ntop()",
        "class A:\n  def __init__(self):\n    self.t = df.head(1)\nA()",
        "class A:\n  def __call__(self):\n    return df.head(1)\n[A()][0]()",
        "class A:\n  @classmethod\n  def __top(cls):\n    return df.head(1)\n"
        "  @staticmethod\n  def top():\n    return A.__top()\nA.top()",
        "class A:\n  def top(self):\n    return df.head(1)\n"
        "class B(A):\n  def top(self):\n    return super().top()\nB().top()",
        "def outer(t):\n  def inner():\n    return t.head(1)\n  return inner\nouter(df)()",
        "def parts():\n  yield df.head(1)\nlist(parts())",
        "import asyncio\nasync def top():\n  return df.head(1)\nasyncio.run(top())",
        "@click.command()\ndef main():\n  df.head(1)\nmain()",
    ],
)
def test_each_kind_of_function_is_watched(code):
    steps = watch(code).steps()
    assert steps["relation"].tolist() == ["source", "chosen"]
    assert steps["function"][1]


def test_a_function_changes_its_argument_and_gives_a_formula_its_column():
    seen = watch(
        "def numbers(t):\n  return pd.to_numeric(t.k, errors='coerce')\n"
        "def prepare(t):\n  t['n'] = numbers(t)\n  return t\nout = prepare(df)"
    )
    assert seen.steps()["code"].tolist()[1:] == ["t['n'] = numbers(t)"]
    assert seen.findings()[["kind", "rows"]].to_numpy().tolist() == [["made-missing", 2]]
    assert "n" in seen["df"].output()


def test_a_local_name_is_found_unless_two_calls_have_it():
    seen = watch(
        "def top(n):\n  part = df.head(n)\ndef end():\n  last = df[2:]\ntop(1), top(2), end()"
    )
    assert len(seen["last"].output()) == 1
    with pytest.raises(KeyError, match="Several tables"):
        seen["part"]


def test_the_parts_of_a_grouping_and_the_chunks_of_a_file_are_traced():
    seen = watch(
        "df.to_csv('in.csv', index=False)\nfor chunk in pd.read_csv('in.csv', chunksize=2):\n"
        "  pass\n"
        "for key, part in df.groupby('k'):\n  pass"
    )
    assert seen.steps()["relation"].tolist()[2:] == ["source", "source", "chosen", "chosen"]
    assert seen.findings()[["kind", "rows"]].to_numpy().tolist() == [["empty-keys-dropped", 1]]
    sources = seen["part"].source_rows(0)
    assert (sources["df"]["x"].tolist(), sources.notes) == ([2], [])


def test_the_assignments_of_a_loop_over_rows_are_one_step():
    seen = watch(
        "def double(x):\n  return x * 2\n"
        "for at, row in df.iterrows():\n  df.loc[at, 'y'] = double(row['x'])"
    )
    assert seen.steps()["relation"].tolist() == ["source", "same"]
    assert seen["df"].output()["y"].tolist() == [2, 4, 6]


@pytest.mark.parametrize(("limit", "watched_count"), [("MAX_TABLES", 5), ("MAX_STEPS", 4)])
def test_the_turns_past_a_limit_are_one_node_that_is_not_checked(monkeypatch, limit, watched_count):
    monkeypatch.setattr(frames, limit, 5)
    seen = watch(
        "parts = []\nfor n in range(20):\n  parts.append(df.head(1))\nall = pd.concat(parts)"
    )
    assert (seen.steps()["turn"] != "").sum() == watched_count
    assert seen.findings()[["line", "kind"]].to_numpy().tolist() == [[4, "not checked"]]
    assert len(seen["all"].output()) == 20


def test_a_merge_after_many_idle_turns_or_calls_is_not_checked():
    seen = watch(
        "def join(n):\n  if n in (50, 200):\n    df.merge(df.dropna())\n"
        "for n in range(300):\n  join(n)"
    )
    findings = seen.findings()[["line", "kind"]].to_numpy().tolist()
    assert findings == [[5, "unmatched-left"], [5, "not checked"]]
