"""Run commands as a script would, against a real server, and describe what they answer."""

import contextlib
import io
import json
import os
import shlex
from pathlib import Path
from unittest import mock

from servers import Served

CODE = """
if msg["payload"] == "fail":
    raise ValueError("as asked")
msg["payload"] = {"number": 1.5, "missing": float("nan"), "infinite": float("inf"), "text": "a"}
return msg
"""
FLOW = [
    {"id": "tab", "type": "tab", "label": "flow"},
    {"id": "go", "type": "inject", "z": "tab", "name": "go", "payload": "1", "payloadType": "num",
     "props": [{"p": "payload"}], "wires": [["work"]]},
    {"id": "work", "type": "function", "z": "tab", "name": "work", "language": "python",
     "func": CODE, "wires": [["out"]]},
    {"id": "out", "type": "debug", "z": "tab", "name": "out", "active": True, "complete": "true",
     "wires": []},
]  # fmt: skip
FILES = {
    "good": FLOW,
    "other": [*FLOW[:3], FLOW[3] | {"name": "renamed"}],
    "third": [*FLOW[:3], FLOW[3] | {"name": "named again"}],
    "unknown": [*FLOW[:3], FLOW[3] | {"type": "no such type"}],
    "failing": [FLOW[0], FLOW[1] | {"payload": "fail", "payloadType": "str"}, *FLOW[2:]],
}

COMMANDS = """
check good.flow.json
check unknown.flow.json
check absent.flow.json
run good.flow.json --inject go --until-idle
run unknown.flow.json --strict --until-idle
diff good.flow.json good.flow.json
diff good.flow.json other.flow.json
merge good.flow.json other.flow.json good.flow.json --output merged.flow.json
merge good.flow.json other.flow.json third.flow.json --output merged.flow.json
draw good.flow.json -o good.svg
nodes
flows list
secret list
deploy good.flow.json --name plant --wait 120
deploy unknown.flow.json --strict
ps
ps --workers
send plant go
logs plant --messages
logs absent
stop plant
start plant
stop plant --remove
job add good.flow.json --name daily --cron "0 6 1 1 *" --timezone UTC
job add absent.ipynb --every 1h
job add failing.flow.json --name failing
job run daily
job run failing
job list
job show daily
job runs daily
job pause daily
job resume daily
job rm daily
audit
"""
AWAITED = {"logs plant --messages"}
"""Commands that print nothing until a worker has reported."""

OPAQUE = {"change", "credentials", "defaults", "deployments", "ports", "results", "schema"}
"""Fields whose content depends on timing, or is described elsewhere."""


def command_results(folder):
    """Return each command's exit code, and the fields and types of its ``--json`` output."""
    for name, flow in FILES.items():
        (folder / f"{name}.flow.json").write_text(json.dumps(flow), "utf-8")
    inherited = {k: v for k, v in os.environ.items() if not k.startswith(("XDG_", "JUPYTER"))}
    variables = inherited | {"HOME": str(folder / "home"), "VGD_HTTP_PORT": "0"}
    variables["VGD_WORKERS"] = "1"
    with (
        mock.patch.dict(os.environ, variables, clear=True),
        contextlib.chdir(folder),
        Served(Path(folder)) as server,
    ):
        assert server.api
        return {f"vgd {line}": _result(line) for line in COMMANDS.strip().splitlines()}


def _result(line):
    from vgd_kernel.cli.main import main

    while True:
        streams = {"out": io.StringIO(), "err": io.StringIO()}
        with contextlib.redirect_stdout(streams["out"]), contextlib.redirect_stderr(streams["err"]):
            facts = {f"exit {main([*shlex.split(line), '--json'])}"}
        if line not in AWAITED or streams["out"].getvalue() or facts != {"exit 0"}:
            break
    for printed in streams["out"].getvalue().splitlines():
        with contextlib.suppress(ValueError):  # a line of text lacks the pinned fields
            facts.update(_fields(json.loads(printed), "out"))
    if "exit 2" in facts:
        facts.update(_fields(json.loads(streams["err"].getvalue().splitlines()[-1]), "err"))
    return facts


def _fields(value, path):
    """Yield each field, and the type of each that has a value. A missing number has to be null."""
    yield path
    if path.rpartition(".")[2] in OPAQUE:
        pass
    elif isinstance(value, dict):
        for key, item in value.items():
            yield from _fields(item, f"{path}.{key}")
    elif isinstance(value, list):
        for item in value:
            yield from _fields(item, f"{path}[]")
    if value is not None or path.endswith(("missing", "infinite")):
        yield f"{path}: {'number' if type(value) in (int, float) else type(value).__name__}"
