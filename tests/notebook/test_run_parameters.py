"""Every run takes parameters: `flow.run(parameters=…)` and `vgd run -p`."""

import pandas as pd
import pytest

from vgd_kernel import Flow, col, expr
from vgd_kernel.cli.main import main
from vgd_kernel.model.errors import FlowError


@pytest.fixture
def flow(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("STAGE", raising=False)
    (tmp_path / "orders.csv").write_text("units\n1\n5\n9\n")
    flow = Flow("export")
    flow["tab"].configure(parameters={"STAGE": "dev", "LIMIT": 0})
    large = flow.read_table("orders.csv").filter_rows(
        col("units") > expr.env("LIMIT"), name="large"
    )
    large.write_table("${STAGE}/orders.csv")
    flow.save("export.flow.json")
    return flow


def units(path):
    return pd.read_csv(path)["units"].tolist()


def vgd_run(*arguments):
    return main(["run", "export.flow.json", "--until-idle", *arguments])


def test_the_values_hold_for_one_run(flow, tmp_path):
    before = flow.revision()
    flow.run(wait=True, parameters={"STAGE": "prod", "LIMIT": "4"})
    assert units("prod/orders.csv") == [5, 9]
    assert not (tmp_path / "dev").exists()
    assert flow.revision() == before

    flow.run(wait=True)
    assert units("dev/orders.csv") == [1, 5, 9]


@pytest.mark.exhaustive
def test_results_after_an_edit_have_the_values_of_the_run(flow):
    flow.run(wait=True, parameters={"LIMIT": 4})
    assert flow["large"].output()["units"].tolist() == [5, 9]

    excess = flow["large"].add_column(excess=col("units") - expr.env("LIMIT"))
    assert excess.output()["excess"].tolist() == [1, 5]


@pytest.mark.parametrize(
    ("values", "cause"),
    [
        ({"STAGES": "prod"}, "no parameter 'STAGES'.*STAGE, LIMIT"),
        ({"LIMIT": "x"}, "expected float"),
    ],
)
def test_a_wrong_parameter_starts_nothing(flow, tmp_path, values, cause):
    with pytest.raises(FlowError, match=cause):
        flow.run(wait=True, parameters=values)
    assert not (tmp_path / "dev").exists()


def test_the_command_converts_values_to_the_types_of_their_defaults(flow):
    assert vgd_run("-p", "STAGE=1.50", "-p", "LIMIT=5") == 0
    assert units("1.50/orders.csv") == [9]


def test_the_command_refuses_an_unknown_parameter(flow, tmp_path, capsys):
    assert vgd_run("-p", "stage=prod") != 0
    assert "no parameter 'stage'" in capsys.readouterr().err
    assert not (tmp_path / "dev").exists()


@pytest.mark.exhaustive
def test_a_run_says_that_a_default_hides_a_variable(flow, monkeypatch, capsys, caplog):
    monkeypatch.setenv("STAGE", "prod")
    assert vgd_run() == 0
    assert "hides the environment variable STAGE" in capsys.readouterr().err

    flow.run(wait=True)
    assert "hides the environment variable STAGE" in caplog.text
    assert units("dev/orders.csv") == [1, 5, 9]


@pytest.mark.exhaustive
@pytest.mark.parametrize(("variable", "arguments"), [("dev", []), ("prod", ["-p", "STAGE=test"])])
def test_an_equal_or_overridden_variable_gets_no_warning(
    flow, monkeypatch, capsys, variable, arguments
):
    monkeypatch.setenv("STAGE", variable)
    assert vgd_run(*arguments) == 0
    assert "hides" not in capsys.readouterr().err


def test_a_script_is_to_be_run_with_python(tmp_path, capsys):
    script = tmp_path / "build.py"
    script.write_text("from vgd_kernel import Flow\n")
    assert main(["run", str(script)]) != 0
    assert f"Run it with `python {script}`" in capsys.readouterr().err
