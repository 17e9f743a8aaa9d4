"""The user's own functions as table steps: pipe, and python with a DataFrame annotation."""

import datetime
from decimal import Decimal
from pathlib import Path

import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from notebook_driver import Notebook

from vgd_kernel import Flow
from vgd_kernel.features.jobs.run_history.graph import Graph
from vgd_kernel.model import Node, NodeSpec
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.registry import installed
from vgd_kernel.toolkit.python.environment import python_sources
from vgd_kernel.toolkit.python.table_functions import takes_table

pytestmark = pytest.mark.usefixtures("in_empty_folder")

ROWS = [{"region": "north", "units": 3}, {"region": "south", "units": 5}]
BONUS = 100


def with_bonus(units):
    return units + BONUS


def scale(df, factor=2):
    return df.assign(units=df["units"] * factor)


def annotated(df: pd.DataFrame):
    return df.assign(units=df["units"] * 2)


def sales():
    pd.DataFrame(ROWS).to_csv("sales.csv", index=False)
    return Flow("f").read_table("sales.csv")


def messages(*nodes):
    """Run the flow, and return the message that each node sends."""
    debugs = [node.debug() for node in nodes]
    with nodes[0].flow.run() as run:
        run.wait(60)
        assert run.verdict().failures == ()
        return [run.messages(debug)[0] for debug in debugs]


def units(node):
    return list(messages(node)[0]["payload"]["units"])


def error_of(node):
    caught = node.flow.catch().debug()
    with node.flow.run() as run:
        run.wait(60)
        return run.messages(caught)[0]["error"]["message"]


def test_pipe_passes_a_table_and_keeps_the_other_properties():
    step = Flow("f").inject(ROWS, topic="sales", once=True).pipe(scale)
    [msg] = messages(step)
    assert msg["payload"].to_dict("list") == {"region": ["north", "south"], "units": [6, 10]}
    assert msg["topic"] == "sales"
    assert (step.entry["type"], step.entry["name"]) == ("pipe", "scale")


def test_a_lambda_brings_its_helpers_and_imports():
    step = sales().pipe(lambda df: pd.DataFrame({"units": with_bonus(df["units"])}))
    assert units(step) == [103, 105]


@pytest.mark.exhaustive
def test_the_default_code_passes_the_table_on():
    assert units(sales().pipe()) == [3, 5]


def test_keyword_arguments_reach_the_function_and_survive_an_export():
    step = sales().pipe(scale, factor=10)
    script = step.flow.to_python()
    assert "factor=10" in script
    namespace = {"__name__": "exported"}
    exec(script, namespace)
    assert namespace["flow"].entries() == step.flow.entries()
    assert units(step) == [30, 50]


@pytest.mark.parametrize("value", [datetime.date(2026, 1, 1), (1, 2), {1: 2}, pd.Series([1])])
def test_an_argument_that_json_would_change_is_refused(value):
    with pytest.raises(FlowError, match="Pass it in a lambda"):
        sales().pipe(scale, factor=value)


@pytest.mark.parametrize(
    ("code", "advice"),
    [
        ("return msg", "does not define handle"),
        ("def handle(df):\n    node.warn('x')\n    return df", "uses node"),
        ("def handle(df:", "Fix the Python code"),
    ],
)
def test_code_that_cannot_run_is_refused(code, advice):
    with pytest.raises(FlowError, match=advice):
        sales().pipe(code)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("result", "advice"),
    [
        ("None", "returned None instead of a table. End it with a return statement"),
        ("len(df)", "type int instead of a table. Return a DataFrame"),
        ("{'payload': df}", "type dict instead of a table"),
        ("df['price']", "KeyError: 'price' (line 2)"),
    ],
)
def test_a_result_that_is_not_a_table_is_an_error(result, advice):
    assert advice in error_of(sales().pipe(f"def handle(df):\n    return {result}"))


@pytest.mark.exhaustive
def test_a_series_becomes_a_table():
    step = sales().pipe(lambda df: df.groupby("region")["units"].sum()).sort_rows("region")
    assert messages(step)[0]["payload"].to_dict("records") == ROWS


def test_changing_the_input_in_place_affects_no_other_branch():
    def overwrite(df):
        df["units"].array[0] = -1  # this bypasses copy-on-write
        df["tags"][0].append("changed")
        return df

    table = pd.DataFrame({"units": [3, 5], "tags": [["a"], ["b"]]})
    source = Flow("f").add(table).select_columns()
    changed, sibling = messages(source.pipe(overwrite), source.delay(0.01))
    assert changed["payload"]["tags"][0] == ["a", "changed"]
    assert sibling["payload"].to_dict("list") == {"units": [3, 5], "tags": [["a"], ["b"]]}


@pytest.mark.exhaustive
def test_declared_types_survive_a_merge():
    prices = pa.array([Decimal("1.50")], pa.decimal128(9, 2))
    pq.write_table(pa.table({"id": [1], "price": prices}), "in.parquet")
    source = Flow("f").read_table("in.parquet")
    merged = source.pipe(lambda df: df.merge(pd.DataFrame({"id": [1], "stock": [7]})))
    messages(merged.write_table("out.parquet"))
    assert pq.read_table("out.parquet")["price"].type == pa.decimal128(9, 2)


@pytest.mark.exhaustive
def test_env_reads_a_flow_parameter_in_pipe_and_in_a_thread():
    source = sales()
    source.flow["tab"].configure(parameters={"factor": 3})
    piped = source.pipe("def handle(df):\n    return df[['units']] * env('factor')")
    threaded = source.python("return {'payload': env('factor'), 'n': env('x', 1)}", run_in="thread")
    table, number = messages(piped, threaded)
    assert list(table["payload"]["units"]) == [9, 15]
    assert (number["payload"], number["n"]) == (3, 1)


def test_env_in_a_process_is_refused_with_advice():
    with pytest.raises(FlowError, match='Set "Run in" to "Thread"'):
        sales().python("return {'payload': env('x')}", run_in="process")


def test_pipe_counts_as_python_code_with_side_effects():
    step = sales().pipe(scale)
    assert python_sources(step.entry) == [step.entry["code"]]
    assert not Graph(step.flow.entries(), installed()).only_computes(step.id)


@pytest.mark.integration
def test_sandboxed_code_gets_a_table_and_cannot_write_files():
    source = sales()
    sandbox = source.flow.sandbox(read="sales.csv")
    source.flow["tab"].configure(parameters={"factor": 3})
    code = "def handle(df, more):\n    return df.assign(units=df['units'] * env('factor') + more)"
    assert units(source.pipe(code, more=1, sandbox=sandbox).python(annotated)) == [20, 32]

    path = Path("outside.txt").absolute()
    writing = f"def handle(df):\n    open({str(path)!r}, 'w').close()\n    return df"
    assert "sandbox" in error_of(source.pipe(writing, sandbox=sandbox))
    assert not path.exists()


def test_a_users_own_type_named_pipe_wins():
    class OwnPipe(Node):
        """A length of pipe."""

        spec = NodeSpec(type="pipe", category="function", color="#FFFFFF", icon="font")
        material: str = ""

    registry = installed().copy()
    registry.add(OwnPipe)
    step = Flow("f", registry=registry).inject().pipe(material="copper")
    assert step.config == OwnPipe(material="copper")


@pytest.mark.exhaustive
@pytest.mark.parametrize("call", ["pipe(scale)", "pipe(scale, factor=3)"])
def test_a_canvas_edit_of_the_code_rewrites_the_def(monkeypatch, tmp_path, call):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    source = (
        "from vgd_kernel import Flow\n\ndef scale(df, factor=2):\n    return df * factor\n\n"
        f'flow = Flow("x")\nflow.read_table("a.csv").{call}'
    )
    book = Notebook(monkeypatch, source)
    code = book.flow.entry("scale")["code"].replace("df * factor", "df / factor")
    book.draw(lambda canvas: canvas.set("scale", code=code))
    assert book.code == source.replace("df * factor", "df / factor")

    book.draw(lambda canvas: canvas.set("scale", arguments='{"factor": 4}'))
    assert book.code.endswith(".pipe(scale, factor=4)")

    book.draw(lambda canvas: canvas.add("pipe", after="scale"))
    assert book.code.endswith(".pipe(scale, factor=4).pipe()")


# The python node


@pytest.mark.exhaustive
def test_python_passes_a_table_to_an_annotated_function():
    assert units(sales().python(annotated)) == [6, 10]


@pytest.mark.exhaustive
def test_an_annotated_function_can_use_the_event_loop():
    code = "async def handle(df: 'pd.DataFrame'):\n    flow.set('n', len(df))\n    return df[1:]"
    assert units(sales().python(code)) == [5]


@pytest.mark.parametrize(
    ("code", "is_table_function"),
    [
        ("import pandas as pd\ndef handle(df: pd.DataFrame): ...", True),
        ("import pandas as p\ndef handle(df: p.DataFrame, n=1): ...", True),
        ("from pandas import DataFrame as Frame\ndef handle(df: Frame): ...", True),
        ("from __future__ import annotations\ndef handle(df: DataFrame): ...", True),
        ("def handle(df: 'pandas.DataFrame'): ...", True),
        ("def handle(df): ...", False),
        ("def handle(msg, df: 'DataFrame' = None) -> 'DataFrame': ...", False),
        ("from polars import DataFrame\ndef handle(df: DataFrame): ...", False),
        ("def handle(df: 'DataFrame'):\n    return {'payload': len(df['payload'])}", False),
    ],
)
def test_only_the_annotation_makes_a_table_function(code, is_table_function):
    assert takes_table(code) is is_table_function


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("run_in", ["loop", "thread"])
@pytest.mark.parametrize(
    ("expression", "names_pipe"),
    [
        ("df.assign(a=1)", True),
        ("df['units']", True),
        ("df.units", True),
        ("df.copy().dropna()", True),
        ("df.payload", False),
        ("df['price']", False),
        ("df['payload'].no_such_method()", False),
        ("df['payload'].drop(columns='units')['units']", False),
    ],
)
def test_a_function_that_expected_a_table_gets_advice(expression, names_pipe, run_in):
    step = sales().python(f"def handle(df):\n    return {expression}", run_in=run_in)
    error = error_of(step)
    assert error.startswith(("AttributeError: ", "KeyError: "))
    assert ("use pipe(function)" in error) is names_pipe


@pytest.mark.exhaustive
def test_a_payload_that_is_not_a_table_gets_no_advice():
    step = Flow("f").inject({"units": 1}, once=True).python("return msg['units']")
    assert error_of(step) == "KeyError: 'units' (line 1)"
