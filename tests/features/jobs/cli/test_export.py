"""``vgd export``."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from sample_workflow import sample_flow

from vgd_kernel.cli.main import main


@pytest.fixture
def file(tmp_path: Path) -> str:
    return str(sample_flow(tmp_path).path)


def test_the_code_goes_to_a_file_and_the_notes_to_the_terminal(file, tmp_path, capsys) -> None:
    options = ["--cron", "@daily", "--timezone", "UTC", "--retries", "2", "-p", "site=west"]
    assert main(["export", "airflow", file, *options, "-o", str(tmp_path / "dag.py")]) == 0

    code = (tmp_path / "dag.py").read_text("utf-8")
    for part in ('dag_id="weekly"', '"0 0 * * *", timezone="UTC"', '"retries": 2', 'Param("west"'):
        assert part in code
    assert capsys.readouterr() == (
        "", 'vgd: note: Retries apply to each notebook, not to the whole run.\n',
    )  # fmt: skip


def test_json_has_code_and_notes(file, capsys) -> None:
    assert main(["export", "argo", file, "--keep", "3", "--json"]) == 0
    answer = json.loads(capsys.readouterr().out)
    assert "kind: WorkflowTemplate" in answer["code"]
    assert answer["notes"] == ['The job setting "keep" is not exported.']


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["--strict", "--notify", "log"], "--strict is set and the export has notes"),
        (["--image", "mine"], "apply only to Argo"),
        (["--cron", "often"], "Invalid cron expression 'often'"),
        (["-o", "report.ipynb"], "would overwrite a flow or a notebook"),
        (["-o", "no/such/dag.py"], "Cannot write"),
    ],
)
def test_a_refusal_writes_nothing(file, options, message, tmp_path, capsys, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    assert main(["export", "airflow", file, "-o", "dag.py", *options]) == 2
    assert message in capsys.readouterr().err
    assert not (tmp_path / "dag.py").exists()


def test_a_strict_export_to_argo_needs_no_image(file, capsys) -> None:
    assert main(["export", "argo", file, "--strict"]) == 0
    assert "# The image names no registry." in capsys.readouterr().out
