"""Functions of a notebook become nodes, with what they use of it."""

from __future__ import annotations

import datetime
import functools
import linecache
import os
import sqlite3
import sys
import time
import urllib.parse
import xml.dom.minidom as dom
import xml.etree.ElementTree
from collections import Counter as Counted
from collections.abc import Callable
from math import sqrt
from pathlib import Path
from types import ModuleType
from typing import Any

import pandas as pd
import pytest

from vgd_kernel.features.ai.notebook.graph_code import graph_fields
from vgd_kernel.features.deployments.notebook.portable import _as_python
from vgd_kernel.model.errors import FunctionCodeError
from vgd_kernel.notebook.dependencies import Dependencies, Literals
from vgd_kernel.notebook.flow import Flow
from vgd_kernel.notebook.node_ref import code_of_definition, function_code

RATES = {"EUR": 1.0, "NOK": 0.09, "at": datetime.date(2026, 1, 1)}
FOLDER = Path("/data")
DATABASE = sqlite3.connect(":memory:")
TABLE = pd.DataFrame({"n": range(20_000)})
API_TOKEN = "abc"


class Money:
    """An amount."""

    def __init__(self, amount: float) -> None:
        self.amount = amount


@functools.cache
def rate(currency: str) -> float:
    return RATES[currency]


def euros(amount: float, currency: str = "EUR") -> Money:
    return Money(amount * rate(currency))


def total(msg: dict[str, Any]) -> dict[str, Any]:
    """Adds amounts."""
    table = pd.DataFrame(msg["payload"])
    found = [euros(*row).amount for row in table.itertuples(index=False)]
    root = dom.parseString(f"<sum n='{len(found)}'/>").documentElement
    counted = Counted(table["currency"])
    return {
        "payload": [sqrt(sum(found)), root.getAttribute("n"), counted["NOK"], str(FOLDER / "x")]
    }


def again(msg: dict[str, Any]) -> dict[str, Any]:
    return step(msg)


def step(msg: dict[str, Any]) -> dict[str, Any]:
    msg["payload"] += 1
    return again(msg) if msg["payload"] < 3 else msg


def from_database(msg: dict[str, Any]) -> dict[str, Any]:
    return {"payload": DATABASE.execute(msg["payload"]).fetchall()}


def from_table(msg: dict[str, Any]) -> dict[str, Any]:
    return {"payload": len(TABLE)}


def with_token(msg: dict[str, Any]) -> dict[str, Any]:
    return {"payload": API_TOKEN}


def enclosing(msg: dict[str, Any]) -> dict[str, Any]:
    row = msg["payload"]
    names = [key for key in row if row[key]]

    def first() -> str:
        return names[0]

    return {"payload": first()}


def undefined(msg: dict[str, Any]) -> dict[str, Any]:
    return missing(msg)  # noqa: F821 - this is what it is about


def test_imports_constants_functions_and_classes_are_taken_along() -> None:
    code = function_code(total)
    head, rest = code.split("\n\n\n", 1)
    assert head.splitlines() == [
        "import datetime",
        "import functools",
        "import pandas as pd",
        "import pathlib",
        "import xml.dom.minidom as dom",
        "from collections import Counter as Counted",
        "from math import sqrt",
        "from typing import Any",
        "",
        "FOLDER = pathlib.Path('/data')",
        "RATES = {'EUR': 1.0, 'NOK': 0.09, 'at': datetime.date(2026, 1, 1)}",
    ]
    order = ("class Money:", "@functools.cache\ndef rate(", "def euros(", "def handle(msg: ")
    assert sorted(order, key=rest.index) == list(order)


def reads_xml(msg):
    root = xml.etree.ElementTree.fromstring(urllib.parse.unquote(msg["payload"]))
    return {"payload": os.path.basename(root.text)}  # noqa: PTH119 - `os.path` is no submodule


def test_submodules_are_imported_by_their_full_names() -> None:
    head = function_code(reads_xml).partition("\n\n")[0]
    assert head.splitlines() == ["import os", "import urllib.parse", "import xml.etree.ElementTree"]


def test_names_of_its_own_are_not_looked_for_in_the_notebook() -> None:
    assert function_code(enclosing).startswith("from typing import Any\n\n\ndef handle(msg")


def test_the_node_does_what_the_function_does() -> None:
    amounts = [{"amount": 7, "currency": "EUR"}, {"amount": 100, "currency": "NOK"}]
    flow = Flow("money")
    flow.add(total) >> flow.add("debug")
    flow.add(again) >> flow.add("debug", name="counted")
    with flow.run() as run:
        run.send("total", amounts)
        run.send("again", 0)
        run.wait()
        assert run.values("debug") == [[4.0, "2", 1, "/data/x"]]
        assert run.values("counted") == [3]


@pytest.mark.parametrize(
    ("function", "sentence"),
    [
        (
            from_database,
            "uses DATABASE, which is a sqlite3.Connection; expected a module, a function",
        ),
        (from_table, "uses TABLE, which is a DataFrame of 20,000 values; expected"),
        (
            with_token,
            r'uses API_TOKEN, which would be stored in plain text .* Call env\("API_TOKEN"\)',
        ),
        (undefined, "uses missing, which is not defined"),
    ],
)
def test_what_cannot_go_along_is_refused_in_a_sentence(
    function: Callable[..., Any], sentence: str
) -> None:
    with pytest.raises(FunctionCodeError, match=f"^The function {function.__name__} {sentence}"):
        Flow().add(function)


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    ("body", "changed"),
    [
        ("rows.append(1)", "rows"),
        ("return rows.pop()", "rows"),
        ("table.loc[0, 'n'] = 5", "table"),
        ("table.dropna(inplace=True)", "table"),
        ("for row in rows: row['done'] = True", "rows"),
        ("row = rows[0]; row['done'] = True", "rows"),
        ("row = next(r for r in rows if not r); row['done'] = True", "rows"),
        ("own = table; own['n'] = own['n'] * 2", "table"),
        ("own = [r for r in rows]; own.append(1)", ""),
        ("global count; count += 1; return count", "count"),
        ("global count; return count", ""),
        ("rows = []; rows.append(1)", ""),
        ("own = rows.copy(); own.append(1)", ""),
        ("own = table[table.n > 0]; own['m'] = 1", ""),
        ("table.to_csv('t.csv')", ""),
        ("return table.add(1)", ""),
    ],
)
def test_changing_a_copied_variable_is_a_warning(body, changed, caplog):
    notebook = {"rows": [{}], "table": pd.DataFrame({"n": [1]}), "count": 0}
    code_of_definition("f", f"def f():\n    {body}\n", "__main__", notebook)
    expected = [f"The function f changes {changed}"] if changed else []
    assert [text.partition(",")[0] for text in caplog.messages] == expected


def test_names_in_a_pandas_query_are_copied():
    source = "def f(low):\n    return len(table.query(f'n > @low and n < @CAP and {1} > 0'))\n"
    notebook = {"table": pd.DataFrame({"n": [1, 2, 3]}), "CAP": 3, "low": DATABASE}
    names = {}
    exec(code_of_definition("f", source, "__main__", notebook), names)
    assert names["handle"](1) == 1
    for text in ("mail == 'a@low.org' or @unknown", "SELECT @low"):
        source = f"def f(db):\n    return db.query({text!r})\n"
        assert code_of_definition("f", source, "__main__", notebook).startswith("def handle")


def twice(function):
    @functools.wraps(function)
    def wrapper(msg):
        return function(msg) * 2

    return wrapper


def test_a_wrapper_is_never_dropped_silently(caplog):
    def seven(msg):
        return 7

    @twice
    def decorated(msg):
        return 7

    doubled = twice(seven)

    def calls_doubled(msg):
        return doubled(msg)

    def calls_decorated(msg):
        return decorated(msg)

    for function in (doubled, calls_doubled):
        caplog.clear()
        function_code(function)
        assert "runs without its wrapper" in caplog.text
    names = {}
    exec(function_code(calls_decorated), names)
    assert names["handle"]({}) == 14


def test_a_deployed_function_node_has_its_decorators():
    flow = Flow("decorated")

    @flow.node
    @twice
    def seven(value):
        return 7

    names = {}
    exec(_as_python(seven, {"id": "n", "type": "seven"}, is_tool=False)["code"], names)
    assert names["handle"]({"payload": 1}) == {"payload": 14}


@pytest.mark.exhaustive
def test_a_graph_has_later_assignments_to_its_objects_and_functions(monkeypatch):
    cell = """
class Rates: vat = 19
Rates.vat = 7
class Settings: fee = 0
settings = Settings()
settings.fee = 1
settings.fee = 2
settings.fee = 1
def hundred(function): return lambda: 100 * function()
def one(): return 1
one = hundred(one)
graph = (Rates.vat, settings.fee, one(), object())
"""
    notebook = ModuleType("__main__")
    notebook._ih = [cell]
    monkeypatch.setitem(linecache.cache, "<cell>", (0, None, cell.splitlines(True), "<cell>"))
    exec(compile(cell, "<cell>", "exec"), vars(notebook))
    monkeypatch.setitem(sys.modules, "__main__", notebook)
    names = {}
    exec(graph_fields(notebook.graph)["code"], names)
    assert names["graph"][:3] == (7, 1, 100)


def result_of(function, **options):
    names = {}
    exec(function_code(function, **options), names)
    return names["handle"]({})


@pytest.mark.exhaustive
def test_a_helper_is_defined_under_the_name_that_the_code_uses():
    def unnamed(function):  # a decorator without functools.wraps
        return lambda: 10 * function()

    @unnamed
    def seventy():
        return 7

    convert, Cash = euros, Money  # noqa: N806 - it is a class
    [first, second] = [lambda n=n: n for n in (1, 2)]

    def handle(msg):
        return seventy(), type(convert(3)) is Cash, first(), second()

    assert result_of(handle) == handle({}) == (70, True, 1, 2)


@pytest.mark.exhaustive
def test_a_class_that_was_defined_twice_keeps_its_own_body():
    class Tax:
        def rate(self):
            return 19

    earlier = Tax

    class Tax:
        @property
        def rate(self):
            return 7

    assert result_of(lambda msg: earlier().rate()) == 19
    assert result_of(lambda msg: Tax().rate) == 7


def test_outside_a_node_its_names_are_ordinary_variables():
    state = "Texas"
    assert result_of(lambda msg: state, in_node=False) == "Texas"
    assert "Texas" not in function_code(lambda msg: state)


class Rates:
    vat = 1.19
    unit = "EUR"


def test_defaults_and_attributes_have_the_values_that_python_uses(monkeypatch):
    monkeypatch.setattr(Rates, "vat", 1.07)
    functions = []
    for shop in ("Nörd", "West"):

        def revenue(msg, note="é", shop=shop, *, both=[shop, 2]):  # noqa: B006
            return shop, both, Rates.vat, Rates.unit

        functions.append(revenue)
    for function in functions:
        names = {}
        exec(function_code(function), names)
        assert names["handle"]({}) == function({})


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    ("body", "is_changed"),
    [
        ("first()['id'] = 2", True),
        ("hits = [t for t in rows if t['id']]; hits[0]['id'] = 2", True),
        ("row = first(); row['id'] = 2", True),
        ("close(rows[0])", True),
        ("for i, row in enumerate(sorted(rows, key=str)): row.update(id=i)", True),
        ("a = b = table; b['id'] = 2", True),
        ("close(table)", True),
        ("close(table.copy())", False),
        ("doubled(table)", False),
        ("part = table[table.id > 0]; part['id'] = 2", False),
        ("hits = [t for t in rows if t['id']]; hits.sort(key=str)", False),
        ("row = dict(first()); row['id'] = 2", False),
        ("out = []; out.append(first())", False),
    ],
)
def test_a_change_to_a_copied_variable_is_a_warning(body, is_changed, caplog):
    helpers = {"first": "def first(): return rows[0]", "close": "def close(it): it['id'] = 0"}
    helpers["doubled"] = "def doubled(table): table = table.copy(); table['id'] *= 2"
    needed = Dependencies("f", sources=helpers)
    names = {"rows": [{"id": 1}], "table": pd.DataFrame({"id": [1]})}
    needed.take_for(f"def f():\n    {body}", names)
    needed.text()
    assert ("own copy" in caplog.text) == is_changed


def test_a_table_is_copied_with_its_labels_and_dtypes():
    days = pd.date_range("2026-03-01", periods=60)
    columns = {
        "day": days,
        "at": days.tz_localize("Europe/Berlin"),
        "shop": pd.Categorical(["b", None] * 30, ["b", "a"], ordered=True),
        "n": pd.array([2**60, None] * 30, "Int64"),
        "zip": ["007", None] * 30,
        "net": [0.1, float("nan")] * 30,
    }
    table = pd.DataFrame(columns)
    sums = table.groupby(["zip", "day"]).net.sum()
    for value in (table, table.set_index("day")[3:9], sums, sums.unstack(0), table[:0], table.n):
        literals, names = Literals(), {}
        text = literals.write(value)
        exec("\n".join([*literals.imports, f"copy = {text}"]), names)
        is_frame = value.ndim == 2
        check = pd.testing.assert_frame_equal if is_frame else pd.testing.assert_series_equal
        check(names["copy"], value, check_exact=True, check_freq=False)


IS_COMPLETE = pd.Series([1]).notna().all()
LATEST = pd.Series(pd.to_datetime(["2024-01-31"]).as_unit("ns")).to_numpy().max()


@pytest.mark.exhaustive
def test_a_numpy_scalar_behaves_as_in_the_notebook():
    def check(msg):
        return {"payload": [bool(~IS_COMPLETE), str(LATEST)]}

    flow = Flow()
    flow.inject().python(check).debug()
    assert flow.call({})["payload"] == check({})["payload"]


def test_a_call_does_not_change_its_argument():
    flow, rows = Flow(), [1]
    flow.inject().python("msg['payload'].append(2)\nreturn msg").debug()
    with flow.run() as run:
        assert run.call(rows)["payload"] == [1, 2]
    assert rows == [1]


@pytest.mark.exhaustive
def test_a_function_of_an_edited_module_is_imported_at_every_rerun(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    (file := tmp_path / "vat.py").write_text("RATE = 2\ndef gross(x):\n    return x * RATE")
    from vat import gross

    def add(msg):
        return {"payload": gross(100)}

    def rerun():
        flow = Flow()
        flow.inject().python(add).debug()
        return flow.call({})["payload"]

    try:
        assert rerun() == 200
        file.write_text("RATE = 3\ndef gross(x):\n    return x * RATE + 1")
        os.utime(file, (time.time() + 1,) * 2)
        assert [rerun(), rerun()] == [301, 301]
    finally:
        del sys.modules["vat"]
