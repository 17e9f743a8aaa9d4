"""The tables in which the command line and notebooks show the JSON of datasets and refreshes."""

from collections.abc import Mapping
from datetime import datetime
from typing import Any

Json = Mapping[str, Any]

DATASET_COLUMNS = ("dataset", "kind", "state", "written", "rows", "writers", "readers", "why")
ACCESS_COLUMNS = ("action", "job", "time", "rows", "due", "step", "run")
PLAN_COLUMNS = ("job", "due", "parameters", "effects", "why")
RESULT_COLUMNS = ("job", "due", "state", "run", "error")

NO_DATASETS = "No job has recorded a dataset yet. Run a job that reads or writes one."


def named_datasets(dataset_map: Json) -> list[dict[str, Any]]:
    """Return the map's datasets with ``written_by`` and ``read_by``, the names of their jobs.

    A job that reads a view or a pattern reads its parts too.
    """
    names = {job["id"]: job["name"] for job in dataset_map["jobs"]}
    readers = {each["name"]: list(each["readers"]) for each in dataset_map["datasets"]}
    for whole in dataset_map["datasets"]:
        for part in whole["parts"]:
            readers[part] += whole["readers"]
    return [
        {
            **each,
            "written_by": [names[id] for id in each["writers"]],
            "read_by": sorted(names[id] for id in set(readers[each["name"]])),
        }
        for each in dataset_map["datasets"]
    ]


def dataset_row(dataset: Json) -> dict[str, Any]:
    write, reasons = dataset["last_write"], dataset["reasons"]
    more = f" (and {len(reasons) - 1} more)" if len(reasons) > 1 else ""
    return {
        "dataset": dataset["label"],
        "kind": dataset["kind"],
        "state": dataset["state"],
        "written": local_time(write["time"]) if write else "",
        "rows": "" if not write or write["rows"] is None else write["rows"],
        "writers": ", ".join(dataset["written_by"]),
        "readers": ", ".join(dataset["read_by"]),
        "why": reasons[0]["text"] + more if reasons else "",
    }


def access_row(access: Json) -> dict[str, Any]:
    return {
        **access,
        "action": access["action"] + (f" ({access['mode']})" if access["mode"] else ""),
        "job": access["job_name"],
        "time": local_time(access["time"]),
        "rows": "" if access["rows"] is None else access["rows"],
        "due": access["due_time"].replace("T", " "),
    }


def step_row(step: Json) -> dict[str, Any]:
    return {
        **step,
        "job": step["name"],
        "due": step["due_time"].replace("T", " "),
        "parameters": ", ".join(f"{k}={v!r}" for k, v in step["parameters"].items()),
        "effects": "; ".join(step["effects"]),
        "why": step["reason"],
    }


def plan_remarks(plan: Json) -> list[str]:
    """Return the sentences about the jobs that a plan does not run."""
    lines = [f"Job {each['name']} is left out. {each['reason']}" for each in plan["left_out"]]
    if lines or plan["steps"]:
        return lines
    if unknown := ", ".join(plan.get("unknown", ())):
        return [f"Nothing is stale, but these are unknown: {unknown}. `vgd data list` says why."]
    return ["Nothing is stale."]


def effects_text(plan: Json) -> str:
    """Return a sentence for each job that needs confirmation."""
    steps = {step["job"]: step for step in plan["steps"] if step["effects"]}.values()
    return " ".join(f"Job {step['name']} {' and '.join(step['effects'])}." for step in steps)


def local_time(epoch_s: float) -> str:
    return datetime.fromtimestamp(epoch_s).astimezone().strftime("%Y-%m-%d %H:%M:%S %Z")
