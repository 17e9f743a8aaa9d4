"""The code of a DAG; tests/install/test_airflow.py runs it."""

from __future__ import annotations

import ast
import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from sample_workflow import DATED_RESULTS, ODD, PLAIN_WORKER, dated_flow, sample_flow

from vgd_kernel.features.jobs.exporting.airflow import literal


@pytest.mark.parametrize("value", [None, -1.5, "", ODD, "\\", ["\0\ud800"], [True, {'"': ["'"]}]])
def test_a_literal_reads_back_as_its_value(value) -> None:
    assert ast.literal_eval(literal(value)) == value


def test_names_stay_text_and_each_task_gets_its_own(tmp_path: Path) -> None:
    flow = sample_flow(tmp_path)
    titles = ["class", "task", "Count", "count task", '"""\nimport this #', "数据"]
    for title in titles:
        flow["start"] >> flow.add("notebook", name=title, notebook="load.ipynb")
    flow.add("debug", name="x\nimport this\r\x0cimport this")

    tree = ast.parse(flow.to_airflow(name='"""\nimport this'))

    workflow = next(node for node in tree.body if getattr(node, "name", "") == "workflow")
    names = {node.name for node in workflow.body if isinstance(node, ast.FunctionDef)}
    assert names == {
        "load_data", "count", "report", "class_2", "task_2", "count_2", "count_task", "import_this",
        "step",
    }  # fmt: skip
    variables = {node.targets[0].id for node in workflow.body if isinstance(node, ast.Assign)}
    assert len(variables - names) == len(names)
    assert "this" not in {node.name for node in ast.walk(tree) if isinstance(node, ast.alias)}


@pytest.mark.starts("python")
def test_the_code_imports_what_it_uses_and_no_more(tmp_path: Path) -> None:
    flow = sample_flow(tmp_path)
    once = {"kind": "once", "at": "2040-01-01T00:00Z"}
    for index, when in enumerate((None, "@daily", 90, once)):
        (tmp_path / f"plain{index}.py").write_text(flow.to_airflow(when), "utf-8")
        full = flow.to_airflow(when, catch_up="all", timeout_s=0.5, kernel="other")
        (tmp_path / f"full{index}.py").write_text(full, "utf-8")
    ruff = [sys.executable, "-m", "ruff", "check", "--isolated", "--no-cache", "--select", "F,I001"]
    linted = subprocess.run([*ruff, *tmp_path.glob("*.py")], capture_output=True, text=True)
    assert linted.returncode == 0, linted.stdout


def test_what_airflow_does_not_take_of_a_job_is_named_at_the_top(tmp_path: Path) -> None:
    code = sample_flow(tmp_path).to_airflow(
        {"kind": "file", "path": "*.csv"}, when_busy="skip", notify=[{"to": "log"}]
    )
    assert [line for line in code.splitlines() if line.startswith("# - ")] == [
        "# - The workflow runs only on demand, not when *.csv changes.",
        '# - The job setting "notify" is not exported.',
        ("# - Airflow queues a run that is due while others are running, instead of skipping it."),
    ]


def test_the_dag_has_the_order_the_values_and_the_retries_of_the_workflow(tmp_path: Path) -> None:
    code = sample_flow(tmp_path).to_airflow(timeout_s=600, retries={"times": 1})
    assert {
        "load_data_task >> count_task",
        "[count_task, load_data_task] >> report_task",
        '"site": params["site"],',
        '**results(["load_data"], rows="rows"),',
        '**results(["count", "load_data"], amount="total"),',
        'return run_notebook("report.ipynb", parameters, copy_to="out/last.ipynb", '
        'types={"rows": "int", "amount": "int"})',
        '"retries": 1,',
        '"execution_timeout": timedelta(minutes=10),',
    } <= set(map(str.strip, code.splitlines()))


ANY_ITEMS = 'items={"type": ["number", "string", "boolean", "array", "object", "null"]}'


@pytest.mark.parametrize(
    ("default", "schema", "fallback"),
    [
        ("", 'type=["string", "null"]', ' or ""'),
        ({}, 'type=["object", "null"]', " or {}"),
        ([], f'type=["array", "null"], {ANY_ITEMS}', " or []"),
        ([1, 2.5], f'type="array", {ANY_ITEMS}', ""),
        (["a\nb"], f'type="array", {ANY_ITEMS}', ""),
        (["a"], 'type="array"', ""),
        (0, 'type="integer"', ""),
    ],
)
def test_the_trigger_form_can_send_a_default_unchanged(default, schema, fallback, tmp_path) -> None:
    flow = sample_flow(tmp_path)
    site = {"name": "site", "type": "json", "value": json.dumps(default)}
    flow.update("tab", {"env": [site, {"name": "remark", "type": "str", "value": "a"}]})
    code = flow.to_airflow()
    assert f'"site": Param({literal(default)}, {schema}),' in code
    assert f'"site": params["site"]{fallback},' in code


@pytest.mark.parametrize(
    ("trigger", "schedule"),
    [
        ("0 7 * * 1-5", 'CronTriggerTimetable("0 7 * * MON-FRI", timezone="Europe/Berlin")'),
        (900, "DeltaTriggerTimetable(timedelta(minutes=15))"),
        ({"kind": "once", "at": "2040-01-07T01:00+01:00"}, '"@once"'),
        (None, "None"),
    ],
)
def test_a_trigger_becomes_a_schedule(trigger, schedule: str, tmp_path: Path) -> None:
    zone = {"timezone": "Europe/Berlin"} if isinstance(trigger, str) else {}
    assert f"schedule={schedule}," in sample_flow(tmp_path).to_airflow(trigger, **zone)


SDK = """
import json
from datetime import UTC, datetime
from types import SimpleNamespace as Facts

def dag(**options):
    return lambda function: function
def task(function):
    return lambda: print(json.dumps(function()))
def get_current_context():
    instance = Facts(dag_id="daily", run_id="run-1", task_id="extract")
    return {"ti": instance, "logical_date": datetime(2026, 4, 1, 22, 30, tzinfo=UTC)}
def CronTriggerTimetable(cron, timezone):
    pass
"""
"""As much of ``airflow.sdk`` as runs one task."""


@pytest.mark.integration
def test_a_task_has_the_due_time_a_folder_and_types_with_papermill_alone(tmp_path: Path) -> None:
    code = dated_flow(tmp_path).to_airflow("30 0 * * *", timezone="Europe/Berlin", into="day")
    (tmp_path / "daily.py").write_text(code)
    (tmp_path / "airflow").mkdir()
    (tmp_path / "airflow/sdk.py").write_text(SDK)
    command = [sys.executable, "-c", PLAIN_WORKER, tmp_path / "daily.py"]
    variables = os.environ | {"AIRFLOW_HOME": str(tmp_path), "PYTHONPATH": str(tmp_path)}
    output = subprocess.check_output(command, cwd=tmp_path, env=variables)
    assert json.loads(output) == DATED_RESULTS
    assert (tmp_path / "notebook-runs/daily/run-1/extract/extract.csv").is_file()
