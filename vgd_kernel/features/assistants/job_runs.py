"""Runs jobs for the tools of ``vgd mcp``, and describes their runs briefly enough for a model."""

import re
from collections.abc import Callable
from contextlib import ExitStack, suppress
from datetime import UTC, datetime
from typing import Annotated, Any
from urllib.parse import quote
from uuid import uuid4

from pydantic import Field

from vgd_kernel.features.jobs.model import ENDED
from vgd_kernel.model.errors import FlowError, ServerError
from vgd_kernel.services.base_client import Json
from vgd_kernel.services.client import Client
from vgd_kernel.toolkit.values.serialize import MAX_ROWS

DEFAULT_ROWS = 5
Rows = Annotated[int, Field(ge=0, le=MAX_ROWS, description="Rows to show of each table.")]

DEFAULT_LOG_CHARS = 10_000

CALL_S = 120.0
"""The time for a temporary job, including its imports."""

_MAX_CELL_CHARS = 200

_MAX_DEBUG_LINE_CHARS = 1000
"""For unnamed debug nodes, whose values are only in the log."""

_LOG_TAIL_CHARS = 2_000_000
"""The end of a log that is held in memory before its long lines are shortened."""

_RUN_FIELDS = (
    "id", "state", "cause", "due_time", "attempt", "failed_step", "error_type", "error", "warning",
    "interruption", "progress",
)  # fmt: skip


def run_to_end(client: Client, job: str, parameters: Any, timeout_s: float) -> Json:
    """Run a job and return the run, which is canceled after the timeout."""
    run = client.wait_run(job, client.run_job(job, parameters)["id"], timeout_s=timeout_s)
    if run["state"] in ENDED:
        return run
    return client.cancel_run(job, run["id"]) | {"error": f"did not finish within {timeout_s:g} s"}


def call_in_job(
    client: Client, path: str, function: Callable[..., Json], *arguments: Any, failure: str
) -> Json:
    """Call a function of this package in a temporary job, under the server's rules for jobs.

    Args:
        path: The job runs in the folder of this file.
        function: Returns JSON data, with the key ``error`` if it has failed.
        failure: The beginning of the error message.
    """
    code = f"from {function.__module__} import {function.__name__} as function\n"
    # A job fills in the secret references of a node's code, but these arguments are only data.
    literal = repr(arguments).replace("$", r"\x24")
    code += f"return {{'payload': function(*{literal})}}"
    entries: list[Json] = [
        {"id": "tab", "type": "tab"},
        {"id": "start", "type": "inject", "z": "tab", "wires": [["call"]]},
        {"id": "call", "type": "python", "z": "tab", "code": code, "wires": [["answer"]]},
        {"id": "answer", "type": "debug", "z": "tab", "name": "answer", "wires": []},
    ]
    temporary = f"{path.removesuffix('.flow.json')}.build-{uuid4().hex[:8]}.flow.json"
    with ExitStack() as cleanup:
        client.save_flow(temporary, entries)
        cleanup.callback(client._call, "DELETE", f"flows/{quote(temporary)}")
        job = client.create_job(temporary)["id"]
        cleanup.callback(client._call, "DELETE", f"jobs/{job}", params={"run_folders": "delete"})
        run = run_to_end(client, job, None, CALL_S)
    answer: Json = run["results"].get("answer", {"error": run["error"]})
    if "error" in answer:
        raise FlowError(f"{failure}\n{answer['error']}")
    return answer


def summarize_run(run: Json) -> Json:
    """Return a run's state, times and error."""
    summary = {key: run[key] for key in _RUN_FIELDS if run.get(key)}
    if run["started"]:
        summary["started"] = time_text(run["started"])
    if run["started"] and run["finished"]:
        summary["duration_s"] = round(run["finished"] - run["started"], 1)
    return summary


def describe_run(client: Client, run: Json, rows: int, log_chars: int) -> Json:
    """Return a run's summary, its results, the end of its log and the outcome of each node."""
    results = run["results"]
    log = _log_tail(client, run)
    description = summarize_run(run) | {
        "error": run["error"],
        "results": with_short_tables(results, rows),
        "files": [*run["files"], *run["outside_files"]],
        "log": _short_log(log, list(results), log_chars),
    }
    # a job's results keep their shape, so its log has the labels
    lines = re.findall(r"^(.+?), with row labels: (.*(?:\n\[\d+ more .*)?)", log, re.MULTILINE)
    if labeled := {name: text for name, text in lines if name in results}:
        description["labeled"] = labeled
    with suppress(ServerError):  # a run that could not start has no history
        nodes = client.run_history(run["job"], run["id"], "latest")["nodes"]
        description["nodes"] = {id: _node_outcome(node) for id, node in nodes.items()}
    return description


def time_text(epoch_s: float) -> str:
    return datetime.fromtimestamp(epoch_s, UTC).isoformat(timespec="seconds")


def with_short_tables(value: Any, rows: int) -> Any:
    """Return JSON data in which each table, and each list of records, has only its first rows.

    >>> with_short_tables({"orders": [{"id": 1}, {"id": 2}, {"id": 3}]}, rows=1)
    {'orders': [{'id': 1}, '[2 more rows]']}
    """
    match value:
        case {"type": "DataFrame", "data": list(data)}:  # its key "rows" has the full count
            return {**value, "data": [[_short_cell(cell) for cell in row] for row in data[:rows]]}
        case dict():
            return {key: with_short_tables(item, rows) for key, item in value.items()}
        case list() if len(value) > rows and all(isinstance(item, dict) for item in value):
            first_rows = [with_short_tables(item, rows) for item in value[:rows]]
            return [*first_rows, f"[{len(value) - rows:,} more rows]"]
        case list():
            return [with_short_tables(item, rows) for item in value]
    return value


def _short_cell(cell: Any) -> Any:
    if isinstance(cell, str) and len(cell) > _MAX_CELL_CHARS:
        return f"{cell[:_MAX_CELL_CHARS]}…"
    return cell


def _log_tail(client: Client, run: Json) -> str:
    """Read a log to its end, where the error is. The server sends it in chunks."""
    tail = ""
    chunk = client.run_log(run["job"], run["id"])
    while chunk["text"]:
        tail = (tail + chunk["text"])[-_LOG_TAIL_CHARS:]
        chunk = client.run_log(run["job"], run["id"], after=chunk["next"])
    return tail


def _short_log(log: str, result_names: list[str], max_chars: int) -> str:
    for name in map(re.escape, result_names):  # long values are not repeated
        line = rf"^((?:\[{name}\] |{name}, with row labels: ).{{200}}).+"
        log = re.sub(line, r"\1 [shortened]", log, flags=re.MULTILINE)
    debug_line = rf"^(\[.{{{_MAX_DEBUG_LINE_CHARS}}}).+"
    log = re.sub(debug_line, r"\1 [shortened]", log, flags=re.MULTILINE)
    if len(log) > max_chars:
        return f"[earlier lines omitted]\n{log[-max_chars:]}"
    return log


def _node_outcome(node: Json) -> Json:
    facts = {key: node[key] for key in ("state", "received", "sent", "status", "warnings")}
    if "findings" in node:  # a pandas step is not in a file in which its ID could be looked up
        facts |= {"name": node["name"], "rows": node["result"]["rows"]}
    for key, is_caught in (("errors", False), ("caught_errors", True)):
        facts[key] = [each["text"] for each in node["errors"] if each["is_caught"] == is_caught]
    return {key: value for key, value in facts.items() if value}
