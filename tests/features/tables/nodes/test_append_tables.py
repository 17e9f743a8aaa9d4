"""Tables are appended in the order of the code, and only if their names agree in case."""

from pathlib import Path

import pandas as pd
import pytest
from notebook_driver import Notebook

from vgd_kernel import Flow
from vgd_kernel.features.tables.nodes.append_tables import AppendTables
from vgd_kernel.model.errors import RunFailedError


@pytest.fixture
def flow(in_empty_folder):
    flow = Flow()
    for name in "abc":
        Path(f"{name}.csv").write_text(f"name\n{name}\n")
        flow.read_table(f"{name}.csv", id=name)
    return flow


def names(flow):
    return "".join(flow.run(wait=True).output("all")["name"])


def test_tables_follow_gather_wherever_their_nodes_are(flow):
    flow.gather(flow["c"], flow["a"], flow["b"]).append_tables(id="all")
    assert names(flow) == "cab"
    flow["a"].set(y=900)
    assert names(Flow.load(flow.save())) == "cab"
    script = {"__name__": "script"}
    exec(flow.to_python("flow"), script)
    assert names(script["flow"]) == "cab"


def test_a_later_wire_brings_a_later_table(flow):
    appended = flow["c"].append_tables(id="all")
    flow["b"] >> appended
    flow.wire("a", "all")
    assert names(flow) == "cba"


@pytest.mark.exhaustive
def test_a_stated_order_comes_first(flow):
    flow.gather(flow["c"], flow["a"], flow["b"]).append_tables(id="all", order=[flow["b"]])
    assert names(flow) == "bca"


@pytest.mark.exhaustive
def test_a_subflow_keeps_its_place(flow):
    output = {"wires": [{"id": "inner", "port": 0}]}
    flow.place("subflow", id="sub", out=[output], **{"in": []})
    flow.read_table("b.csv", id="inner", tab="sub", at=(0, 900))
    flow.place("subflow:sub", id="instance", z="tab", x=0, y=900, wires=[[]])
    flow.gather(flow["instance"], flow["a"]).append_tables(id="all")
    assert names(flow) == "ba"


@pytest.mark.exhaustive
def test_the_canvas_writes_its_order_as_that_of_gather(in_empty_folder, monkeypatch):
    source = (
        'from vgd_kernel import Flow\nflow = Flow("x")\n'
        + "".join(f'{x} = flow.read_table("{x}.csv", name="{x}")\n' for x in "abc")
        + 'flow.gather(c, b).append_tables(name="all")'
    )
    book = Notebook(monkeypatch, source)
    book.draw(lambda canvas: canvas.set("c", y=-500))
    assert book.code == source
    book.draw(lambda canvas: canvas.wire("a", "all"))
    assert book.code == source.replace("(c, b)", "(c, b, a)")
    book.draw(lambda canvas: canvas.set("all", order=["b", "a", "c"]))
    assert book.code == source.replace("(c, b)", "(b, a, c)")
    book.draw(lambda canvas: canvas.delete("a"), lambda canvas: canvas.delete("b"))
    assert book.code.endswith('.append_tables(name="all")')


@pytest.mark.exhaustive_after(1)
@pytest.mark.starts("python")
def test_names_that_differ_only_in_case_fail(is_streamed, flow):
    Path("b.csv").write_text("Name\nb\n")
    flow.gather(flow["a"], flow["b"]).append_tables().write_table("out.csv")
    advice = r'second table, add select_columns\(renames=\{"Name": "name"\}\)'
    with pytest.raises(RunFailedError, match=advice):
        flow.run(wait=True)
    assert not Path("out.csv").exists()


@pytest.mark.exhaustive
def test_an_exported_script_refuses_them_too(flow):
    flow.gather(flow["a"], flow["b"]).append_tables()
    script = {"__name__": "__main__"}
    exec(flow.to_python("pandas"), script)
    with pytest.raises(ValueError, match="differ only in case"):
        script["append_tables"](pd.DataFrame({"name": [1]}), pd.DataFrame({"Name": [2]}))


@pytest.mark.parametrize("other", [{"t": [3], "T": [4]}, {"T": [4]}])
def test_names_that_one_table_has_in_both_cases_are_two_columns(other):
    result, _ = AppendTables().apply(pd.DataFrame({"t": [1], "T": [2]}), pd.DataFrame(other))
    assert list(result["T"]) == [2, 4]
