"""A half-finished node keeps no other one from running."""

from __future__ import annotations

import json
import socket
from pathlib import Path
from typing import Any

import pytest

from vgd_kernel.cli.main import main
from vgd_kernel.features.jobs.cli import flow_process
from vgd_kernel.features.jobs.running.folder import warning_of
from vgd_kernel.features.jobs.running.parameters import TargetError

HEATING: list[dict[str, Any]] = [
    {"id": "t1", "type": "tab", "label": "Heating"},
    {"id": "i", "type": "inject", "z": "t1", "name": "go", "payload": "21", "payloadType": "num",
     "props": [{"p": "payload"}], "wires": [["d"]]},
    {"id": "d", "type": "debug", "z": "t1", "name": "heating", "active": True, "wires": []},
    {"id": "t2", "type": "tab", "label": "Half finished"},
]  # fmt: skip

UNFINISHED: dict[str, dict[str, Any]] = {
    "JavaScript": {"type": "function", "func": "let room = ;"},
    "Python": {"type": "python", "code": "def f(:"},
    "cron text": {"type": "inject", "crontab": "99 * * * *"},
    "JSONata": {"type": "change", "rules": [{"t": "set", "p": "a", "to": "1 +", "tot": "jsonata"}]},
    "regular expression": {"type": "switch", "property": "payload",
                           "rules": [{"t": "regex", "v": "(", "vt": "str"}]},
    "JSON": {"type": "inject", "props": [{"p": "payload", "v": "{", "vt": "json"}]},
    "number": {"type": "delay", "pauseType": "delay", "timeout": "soon"},
    "choice": {"type": "debug", "active": "maybe"},
    "list": {"type": "change", "rules": "none"},
    "type": {"type": "no such type"},
    "subflow": {"type": "subflow:gone"},
    "config node": {"type": "mqtt in", "topic": "a", "broker": "gone"},
    "wires": {"type": "debug", "wires": "none"},
}  # fmt: skip

TOLERATED = ("regular expression", "number", "choice", "list", "wires")
"""These nodes run despite their problem, as in Node-RED, and are no sources."""


def write(path: Path, *entries: dict[str, Any]) -> Path:
    path.write_text(json.dumps([*HEATING, *entries]), "utf-8")
    return path


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("kind", UNFINISHED)
def test_the_rest_runs_and_the_node_is_named(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], kind: str
) -> None:
    entry = {"id": "draft", "z": "t2", "wires": [], **UNFINISHED[kind]}
    flow = str(write(tmp_path / "flow.json", entry))
    assert main(["run", flow, "--inject", "go", "--until-idle"]) == int(kind not in TOLERATED)
    captured = capsys.readouterr()
    assert captured.out == "[heating] payload: 21\n"
    assert ' (draft)"' in captured.err
    assert main(["run", flow, "--inject", "go", "--until-idle", "--strict"]) == 2
    assert capsys.readouterr().out == ""


@pytest.mark.exhaustive
def test_a_source_that_fails_a_moment_after_its_start_is_no_success(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    entry = {"id": "w", "type": "watch", "z": "t2", "files": str(tmp_path / "gone"), "wires": [[]]}
    catch = {"id": "c", "type": "catch", "z": "t2", "wires": [[]]}
    flow = str(write(tmp_path / "flow.json", entry, catch))
    assert main(["run", flow, "--inject", "go", "--until-idle"]) == 1
    captured = capsys.readouterr()
    assert captured.out == "[heating] payload: 21\n"
    assert ' (w)" (watch) could not start' in captured.err


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("kind", ["JavaScript", "Python"])
def test_a_message_for_a_node_that_was_left_out_is_no_success(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], kind: str
) -> None:
    entry = {"id": "draft", "z": "t2", "wires": [["d"]], **UNFINISHED[kind]}
    flow = str(write(tmp_path / "flow.json", entry))
    assert main(["run", flow, "--inject", "draft=5", "--inject", "go", "--until-idle"]) == 1
    captured = capsys.readouterr()
    assert captured.out == "[heating] payload: 21\n"
    assert "--inject: the node was skipped and cannot receive messages:" in captured.err


class Reports:
    """Takes what a job's flow tells."""

    def progress(self, *_: Any) -> None:
        pass


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("kind", ["JavaScript", "type", "port"])
def test_a_job_does_the_rest_and_fails_with_the_reason(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], kind: str
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        source = {"type": "tcp in", "server": "server", "port": str(taken.getsockname()[1])}
        draft = {"id": "draft", "z": "t2", "wires": [[]], **UNFINISHED.get(kind, source)}
        flow = write(tmp_path / "a.flow.json", draft)
        task = {"folder": str(tmp_path), "parameters": {}, "target": str(flow)}
        reason = "could not start" if kind == "port" else "was skipped"
        with pytest.raises(TargetError, match=rf' \(draft\)" .*{reason}'):
            flow_process.execute(task, Reports())  # type: ignore[arg-type]
    assert "[heating] payload: 21" in capsys.readouterr().out


@pytest.mark.exhaustive
def test_a_run_has_the_warning_of_a_table_step(tmp_path: Path) -> None:
    (tmp_path / "a.csv").write_text("n\n1\n2\nx\n")
    fields = {"path": str(tmp_path / "a.csv"), "types": [{"column": "n", "type": "number"}]}
    fields |= {"onMisfit": "warn", "vgdVersion": 2}
    read = {"id": "read", "type": "read table", "z": "t2", "wires": [[]], **fields}
    flow = write(tmp_path / "a.flow.json", read)
    task = {"folder": str(tmp_path), "parameters": {}, "target": str(flow)}
    flow_process.execute(task, Reports())  # type: ignore[arg-type]
    assert warning_of(tmp_path).startswith('a.csv: Row 4, column "n"')
