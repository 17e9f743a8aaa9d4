"""An exported script begins with its pipeline, and may import its helpers from a module."""

import ast
import runpy
import shutil
import subprocess
import sys
from decimal import Decimal
from pathlib import Path

import pandas as pd
import pytest

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.notebook.script_layout import PandasScript
from vgd_kernel.model.errors import FlowError

GUIDE = Path(__file__).parents[4] / "notebooks" / "1_start"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    shutil.copy(GUIDE / "sales.csv", tmp_path)


def readme_steps(flow_name="sales", **options):
    rows = Flow(flow_name).read_table("sales.csv").filter_rows(col("units") > 40)
    return rows.group_rows("region", units=col("units").sum(), **options)


def executed(script):
    exec(script, names := {})
    return names


def test_the_readmes_pipeline_is_on_the_first_screen():
    script = readme_steps().flow.to_python()
    pipeline = next(node for node in ast.parse(script).body if isinstance(node, ast.FunctionDef))
    assert "pd.read_csv" in ast.unparse(pipeline)
    assert pipeline.lineno <= 20
    assert pipeline.end_lineno - pipeline.lineno < 30
    assert script.endswith(f"\n{pipeline.name}()\n")


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", ["main", "pipeline", "_pipeline", "with date format", "add up"])
def test_a_table_hides_neither_the_pipeline_nor_a_helper(name):
    totals = readme_steps(name=name)
    totals.write_table("totals.csv", date_format="%d.%m.%Y")
    names = executed(totals.flow.to_python())
    names["_pipeline"]()
    assert pd.read_csv("totals.csv")["units"].tolist() == [1044, 1484, 827, 349]


@pytest.mark.exhaustive
def test_an_imported_script_has_all_its_variables():
    script = Flow().read_table("sal*.csv", name="rows").flow.to_python()
    Path("exported.py").write_text(script, "utf-8")
    names = runpy.run_path("exported.py")
    assert names["path"] == "sales.csv"
    assert names["rows"].equals(names["parts"][0])


@pytest.mark.starts("python")
def test_the_short_script_runs_from_another_folder_and_leaves_its_importers_names():
    Path("out").mkdir()
    script = readme_steps().flow.to_python(helpers="out/sales_helpers.py")
    assert script.count("\n") <= 45
    Path("out/totals.py").write_text(script, "utf-8")
    program = "main = pipeline = 1\nfrom totals import *\nprint(main, pipeline, sales.units.sum())"
    Path("out/program.py").write_text(program)
    output = subprocess.check_output([sys.executable, "out/program.py"], text=True)
    assert output.splitlines()[-1] == "1 1 3704"


@pytest.mark.exhaustive
def test_a_function_of_a_table_takes_other_types_than_its_example():
    flow = Flow("totals").group_rows("key", n=col("n").sum()).flow
    totals = executed(flow.to_python(example=pd.DataFrame({"key": [1], "n": [1]})))["totals"]
    table = pd.DataFrame({"key": [[1], [1]], "n": [Decimal("0.1"), Decimal("0.2")]})
    assert totals(table)["n"].tolist() == [Decimal("0.3")]


@pytest.mark.exhaustive
def test_an_aggregate_whose_helper_is_left_out_raises_an_error():
    script = readme_steps().flow.to_python()
    assert "def group_means" not in script
    with pytest.raises(NotImplementedError, match="Export the flow again to use 'mean'"):
        executed(script.replace('("units", "sum")', '("units", "mean")'))


@pytest.mark.parametrize(
    "line",
    [
        "from math import *\nresult = floor(2.5)",
        "result: int = 2",
        'result = len("""\n.""")',
        "def own(): return 2\nresult = own()",
        "import math\nresult = math.floor(2.5)",
        "for result in [number for number in (1, 2)]:\n    pass",
    ],
)
def test_the_code_of_a_users_node_type_binds_the_same_names_as_at_the_top_of_a_module(line):
    names = executed(PandasScript("own", [line], set()).single_file())
    assert names["result"] == 2
    assert names.keys() - {"_pipeline", "pd", "__doc__"} == executed(line).keys()


@pytest.mark.exhaustive
def test_a_new_export_replaces_the_helpers_of_its_own_flow():
    readme_steps().flow.to_python(helpers="sales_helpers")
    readme_steps().write_table("totals.json").flow.to_python(helpers="sales_helpers.py")
    assert "def json_text" in Path("sales_helpers.py").read_text("utf-8")


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("owner", ["user", "editor", "other flow"])
def test_no_other_file_is_overwritten(owner):
    file = Path("helpers.py")
    if owner != "user":
        readme_steps("sales" if owner == "editor" else "other").flow.to_python(helpers=file)
    if owner != "other flow":
        with file.open("ab") as stream:
            stream.write(b"# caf\xe9\n")
    before = file.read_bytes()
    with pytest.raises(FlowError, match=r"helpers\.py already exists.*Choose another name"):
        readme_steps().flow.to_python(helpers=file)
    assert file.read_bytes() == before


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("path", "problem"),
    [
        ("my helpers.py", "cannot import"),
        ("helpers.txt", "cannot import"),
        ("class.py", "cannot import"),
        ("", "cannot import"),
        ("json.py", "would hide the library json"),
        ("pandas.py", "would hide the library pandas"),
        ("missing/helpers.py", "Cannot write the helpers"),
    ],
)
def test_an_unusable_module_is_refused(path, problem):
    with pytest.raises(FlowError, match=problem):
        readme_steps().flow.to_python(helpers=path)
    assert [file.name for file in Path().iterdir()] == ["sales.csv"]


@pytest.mark.exhaustive
def test_helpers_are_refused_where_the_script_would_build_the_flow():
    with pytest.raises(FlowError, match="Only a pandas script has helpers"):
        readme_steps().flow.to_python("flow", helpers="helpers.py")
    with pytest.raises(FlowError, match="Only a pandas script has helpers"):
        readme_steps().pipe().flow.to_python(helpers="helpers.py")
    with pytest.raises(FlowError, match='no column "city"'):
        readme_steps().sort_rows("city").flow.to_python(helpers="helpers.py")
    assert not Path("helpers.py").exists()
