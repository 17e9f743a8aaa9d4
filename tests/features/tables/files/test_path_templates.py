"""Dates and variables in the paths of table and report nodes, and the due date in formulas."""

from pathlib import Path

import pandas as pd
import pytest
from sample_workflow import write_notebook

from vgd_kernel import Flow, col
from vgd_kernel.engine import RunOptions, start
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.engine.planning.compile import compile_flow
from vgd_kernel.features.environments.bundles import _listed
from vgd_kernel.features.tables.inspection.upstream import LastMessages, Upstream
from vgd_kernel.features.tables.model import Publishing
from vgd_kernel.features.tables.publishing import LocalPublishing
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.runtime.path_templates import expand_path
from vgd_kernel.toolkit.security.confinement import Policy
from vgd_kernel.toolkit.security.redaction import conceal

DUE = "2024-03-01T00:30:00+14:00"  # in UTC, it is still February


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("VGD_DUE_TIME", DUE)
    Path("north-2024-02-29.csv").write_text("n,day\n1,2024-02-28\n2,2024-02-29\n")


def new_flow():
    flow = Flow()
    flow["tab"].configure(parameters={"site": "north"})
    return flow


def expanded(template, **variables):
    return expand_path(template, {"VGD_DUE_TIME": DUE, **variables}.get, 0)


@pytest.mark.parametrize(
    ("template", "value", "path"),
    [
        ("{date}_{date - 1}_{date+31:%Y/%m}", "", "2024-03-01_2024-02-29_2024/04"),
        ("{id}/{dates}/{}.csv", "", "{id}/{dates}/{}.csv"),
        ("a${x}.csv", "", "a.csv"),
        ("${x}/a", 2024.0, "2024/a"),
        ("${x}/a", 2**60 + 1, f"{2**60 + 1}/a"),
        ("../${x}.csv", "{date}", "../{date}.csv"),
        ("https://plant.example/a?q=${x}", "a&b #", "https://plant.example/a?q=a%26b%20%23"),
    ],
)
def test_a_template_is_expanded_once(template, value, path):
    assert expanded(template, x=value) == path


@pytest.mark.parametrize("months", [-13, -1, 1, 11])
@pytest.mark.parametrize("due", ["2024-01-01", "2024-03-31", "2024-12-31"])
def test_an_offset_in_months_gives_the_day_that_pandas_does(due, months):
    expected = pd.Timestamp(due) + pd.DateOffset(months=months)
    assert expanded(f"{{date{months:+}mo}}", VGD_DUE_TIME=due) == f"{expected:%Y-%m-%d}"


@pytest.mark.parametrize(
    "value", ["..", "a/b", "a\\b", "*", "a?", "[ab]", "", ".", "~", "C:", None]
)
def test_a_value_cannot_lead_to_other_files(value):
    with pytest.raises(FlowError, match=r"\$\{x\}"):
        expanded("${x}/a.csv", x=value)


def test_values_cannot_add_up_to_the_parent_folder():
    with pytest.raises(FlowError, match="another folder"):
        expanded("a/${x}${x}/b", x=".")


@pytest.mark.parametrize(("name", "value"), [("x", "stored/for-paths"), ("db_password", "tulip")])
def test_a_secret_is_refused_without_being_shown(name, value):
    conceal("stored/for-paths")
    with pytest.raises(FlowError, match="is a secret") as refusal:
        expanded(f"a-${{{name}}}.csv", **{name: value})
    assert value not in str(refusal.value)


def test_a_format_of_another_tool_is_refused():
    with pytest.raises(FlowError, match="Use strftime codes"):
        expanded("{date:YYYY}.csv")


@pytest.mark.parametrize("lazy_rows", ["0", pytest.param("1", marks=pytest.mark.integration)])
def test_paths_and_formulas_have_the_due_date(lazy_rows, monkeypatch):
    monkeypatch.setenv("VGD_TABLE_LAZY_ROWS", lazy_rows)
    flow = new_flow()
    rows = flow.read_table("${site}-{date-1}.csv").filter_rows(col("day") == col.due_date() - 1)
    rows.add_column("loaded", "due_date()").write_table("{date:%Y/%m}/${site}.csv")
    flow.run(wait=True).stop()
    assert Path("2024/03/north.csv").read_text() == "n,day,loaded\n2,2024-02-29,2024-03-01\n"


@pytest.mark.exhaustive
def test_a_report_expands_its_path_and_a_file_node_does_not():
    flow = new_flow()
    report = flow.read_table("north-*.csv").report(path="${site}-{date-1}")
    report >> flow.add("file", filename="{date}.txt", filenameType="str")
    flow.run(wait=True).stop()
    assert Path("north-2024-02-29.report.html").is_file()
    assert Path("{date}.txt").is_file()


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("name", "values"), [("a-{date}.csv", [7]), ("a-${b}.csv", [7]), ("north-{date-1}.csv", [1, 2])]
)
def test_a_file_with_braces_in_its_name_is_read_if_there_is_no_other(name, values):
    Path(name).write_text("n\n7\n")
    assert Flow().read_table(name).output()["n"].tolist() == values


def test_a_result_follows_its_parameter_and_a_missing_file_has_its_real_name():
    flow = new_flow()
    table = flow.read_table("${site}-{date-1}.csv")
    assert table.output()["n"].tolist() == [1, 2]
    flow["tab"].configure(parameters={"site": "south"})
    with pytest.raises(FlowError, match=r"File not found: south-2024-02-29\.csv"):
        table.output()


def test_the_preview_reads_the_expanded_path():
    flow = new_flow()
    node = flow.read_table("${site}-{date-1}.csv")
    plan = compile_flow(flow, flow.registry, {"VGD_DUE_TIME": DUE})
    preview = Upstream(plan, Policy(), LastMessages(), ()).preview(plan.nodes[node.id], [])
    assert preview.table["n"].tolist() == [1, 2]


def test_an_environment_ships_the_files_of_all_dates():
    Path("north-notes.csv").touch()
    assert _listed(Path.cwd(), "${site}-{date}.csv") == [Path.cwd() / "north-2024-02-29.csv"]


@pytest.mark.exhaustive
@pytest.mark.parametrize("rest", ["/a.csv", "/*.csv", ""])
def test_an_exported_script_uses_the_day_on_which_it_runs(rest):
    for day in (*pd.date_range(end=pd.Timestamp.now(), periods=2), pd.Timestamp("2020-01-01")):
        Path(f"north-{day:%Y-%m-%d}").mkdir()
        Path(f"north-{day:%Y-%m-%d}/a.csv").write_text(f"n\n{day.year}\n")
    flow = new_flow()
    flow.read_table("${site}-{date-1}" + rest).write_table("{date-1mo:%Y%m}/{date:%Y%m%d}.csv")
    script = flow.to_python("pandas")
    exec(script.replace("pd.Timestamp.now()", "pd.Timestamp('2020-01-02')"), {})
    assert Path("201912/20200102.csv").read_text() == "n\n2020\n"


@pytest.mark.exhaustive_after(1)
@pytest.mark.asyncio
@pytest.mark.parametrize(("granted", "state"), [("2024", "finished"), ("{date:%Y}", "failed")])
async def test_the_sandbox_checks_the_expanded_path(granted, state, tmp_path):
    (tmp_path / granted).mkdir()
    flow = new_flow()
    flow.read_table("${site}-{date-1}.csv").write_table("{date:%Y}/a.csv")
    source = tmp_path / "north-2024-02-29.csv"
    policy = Policy(confined=True, read=(str(source),), write=(str(tmp_path / granted),))
    services = {Policy: policy, Publishing: LocalPublishing()}
    variables = {"VGD_DUE_TIME": DUE}
    options = RunOptions(services=services, folder=RunFolder(tmp_path), environment=variables)
    run = await start(flow, flow.registry, options)
    await run.idle()
    await run.stop()
    assert run.verdict(is_final=True).state == state
    assert (tmp_path / "2024/a.csv").exists() == (state == "finished")


@pytest.mark.integration
def test_a_later_notebook_is_reused_only_for_the_same_file(monkeypatch):
    Path("north-2024-03-01.csv").write_text("n\n3\n")
    write_notebook(Path("next.ipynb"), "", {})
    flow = new_flow()
    flow.read_table("${site}-{date-1}.csv").notebook("next.ipynb", reuse="always")
    for due, executions in (("2024-03-01", 1), ("2024-03-01", 1), ("2024-03-02", 2)):
        monkeypatch.setenv("VGD_DUE_TIME", due)
        flow.run(wait=True).stop()
        assert len(list(Path().glob("runs/*/next.ipynb"))) == executions
