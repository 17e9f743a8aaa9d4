"""The YAML for Argo Workflows. Argo is not here: `play` does what it and Kubernetes do to a pod."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
import yaml
from sample_workflow import DATED_RESULTS, PLAIN_WORKER, RESULTS, dated_flow, sample_flow

from vgd_kernel.features.jobs.exporting import ExportError


def fill(text: str, values: dict[str, str]) -> str:
    """Replace tags until none is left: Argo goes over a text several times."""
    while "{{" in text:
        text, count = re.subn(r"\{\{(.*?)\}\}", lambda tag: values[tag[1]], text)
        assert count
    return text


def play(spec: dict, folder: Path, annotations: dict | None = None, **submitted: str) -> dict:
    """Run the script once for each task, with the variables that its pod would get."""
    main, template = spec["templates"]
    declared = spec.get("arguments", {}).get("parameters", [])
    parameters = {each["name"]: each["value"] for each in declared}
    values = {f"workflow.parameters.{k}": value for k, value in (parameters | submitted).items()}
    values["workflow.annotations.json"] = json.dumps(annotations)
    values["workflow.creationTimestamp"] = "2026-05-05T05:05:05Z"
    script = folder / "script.py"
    script.write_text(fill(template["script"]["source"], {}), "utf-8")
    results = {}
    for task in main["dag"]["tasks"]:
        inputs = {each["name"]: each.get("default") for each in template["inputs"]["parameters"]}
        inputs |= {each["name"]: each["value"] for each in task["arguments"]["parameters"]}
        own = {f"inputs.parameters.{name}": value for name, value in inputs.items()}
        own |= {"workflow.name": "run-1", "pod.name": task["name"]}
        variables = {v["name"]: fill(v["value"], values | own) for v in template["script"]["env"]}
        assert "$" not in "".join(variables.values())
        variables["RESULTS"] = str(folder / "results.json")
        command = [sys.executable, "-c", PLAIN_WORKER, script]
        subprocess.run(command, cwd=folder, env=os.environ | variables, check=True)
        text = Path(variables["RESULTS"]).read_text("utf-8")
        values[f"tasks.{task['name']}.outputs.parameters.results"] = text
        results |= json.loads(text)
    return results


@pytest.mark.integration
def test_the_script_hands_values_and_results_on_as_they_are(tmp_path: Path) -> None:
    (template,) = yaml.safe_load_all(sample_flow(tmp_path).to_argo())

    assert play(template["spec"], tmp_path, site="south") == RESULTS
    assert (tmp_path / "out/last.ipynb").exists()


@pytest.mark.integration
def test_a_task_has_the_due_time_a_folder_and_types_with_papermill_alone(tmp_path: Path) -> None:
    code = dated_flow(tmp_path).to_argo("30 0 * * *", timezone="Europe/Berlin", into="day")
    template, _ = yaml.safe_load_all(code)
    scheduled = {"workflows.argoproj.io/scheduled-time": "2026-04-01T22:30:00Z"}
    assert play(template["spec"], tmp_path, scheduled) == DATED_RESULTS
    assert (tmp_path / "runs/run-1/extract/extract.csv").is_file()


def test_the_default_image_has_a_valid_tag_and_a_note(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("vgd_kernel.features.jobs.exporting.argo.version", lambda _: "1.dev2+g3")
    code = sample_flow(tmp_path).to_argo()
    assert "image: visualgriddev-server:1.dev2_g3\n" in code
    assert "names no registry" in code


def test_schedule_retries_time_limit_and_order_are_carried_over(tmp_path: Path) -> None:
    code = sample_flow(tmp_path).to_argo(
        "0 7 * * 1", timezone="Europe/Berlin", image="mine:1", claim="books", paused=True,
        retries={"times": 2, "delay_s": 60, "factor": 2.5}, timeout_s=90.5, catch_up="all",
    )  # fmt: skip

    template, cron = yaml.safe_load_all(code)
    main, notebook = template["spec"]["templates"]
    tasks = main["dag"]["tasks"]
    assert {task["name"]: sorted(task.get("dependencies", ())) for task in tasks} == {
        "load-data": [], "count": ["load-data"], "report": ["count", "load-data"],
    }  # fmt: skip
    assert notebook["activeDeadlineSeconds"] == "91"
    assert notebook["retryStrategy"]["limit"] == "2"
    assert notebook["retryStrategy"]["backoff"] == {
        "duration": "60s",
        "factor": "2",
        "cap": "3600s",
    }
    assert notebook["script"]["image"] == "mine:1"
    assert template["spec"]["volumes"][0]["persistentVolumeClaim"] == {"claimName": "books"}
    assert cron["spec"] == {
        "schedules": ["0 7 * * MON"],
        "timezone": "Europe/Berlin",
        "concurrencyPolicy": "Forbid",
        "startingDeadlineSeconds": 86400,
        "suspend": True,
        "workflowSpec": {"workflowTemplateRef": {"name": "weekly-report"}},
    }
    assert "Argo accepts only integers" in code
    assert "Argo catches up only on the most recent missed run" in code


@pytest.mark.parametrize("text", ["y", "1e3", "0o17", "no", "null"])
def test_a_text_that_looks_like_another_type_is_quoted(tmp_path: Path, text: str) -> None:
    assert f"value: '{text}'\n" in sample_flow(tmp_path).to_argo(parameters={"site": text})


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"when": 420}, "interval of 420 s"),
        ({"claim": "My Books"}, "Invalid volume claim"),
        ({"kernel": "{{pod.name}}"}, "would substitute"),
    ],
)
def test_what_argo_does_not_take_is_refused(tmp_path: Path, fields, message) -> None:
    with pytest.raises(ExportError, match=message):
        sample_flow(tmp_path).to_argo(**fields)
