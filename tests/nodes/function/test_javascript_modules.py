"""Modules of Node.js on a machine without Node.js, compared with the real ones."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
from nodered_cases import load_cases
from nodered_cases.__main__ import run_cases

from vgd_kernel.cli.main import main
from vgd_kernel.engine import RunOptions, start
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.services import FlowLimits
from vgd_kernel.services.nodejs.functions.factory import FunctionSidecarFactory
from vgd_kernel.testing.engines import engines
from vgd_kernel.toolkit.js.sidecar import FALLBACK_MODULES, Sidecars

MISSING = "no-such-node"
EXTRA = 'pip install "visualgriddev[nodejs]"'
EXPRESSIONS = (Path(__file__).parent / "module_expressions.js").read_text("utf-8")
MODULES = ("crypto", "node:path", "os", "node:querystring")
OLDER_WORDING = {
    "  }\n [ERR_ASSERTION]": "  } [ERR_ASSERTION]",
    "type function. Received type number (5) [ERR_INVALID_ARG_TYPE]": (
        "type Function. Received type number"
    ),
    '"chunk" argument must be of type string or an instance of Buffer, TypedArray, or DataView': (
        '"chunk" argument must be of type string or an instance of Buffer or Uint8Array'
    ),
}
"""Messages of Node.js 24, and those of the npm packages assert, events and readable-stream."""


async def play(
    func: str, *modules: str, node: str = MISSING, confined: bool = False, files: bool = True
) -> Any:
    """Return the payload that a function sends, or else its error or why it did not start."""
    libs = [{"var": name.removeprefix("node:"), "module": name} for name in modules]
    entries = [
        {"id": "f", "type": "function", "func": func, "libs": libs, "wires": [["out"]]},
        {"id": "catch", "type": "catch", "wires": [["out"]]},
        {"id": "out", "type": "debug", "wires": []},
        *([{"id": "box", "type": "sandbox", "scope": "flow"}] if confined else []),
    ]
    services = {Sidecars: FunctionSidecarFactory(node), FlowLimits: FlowLimits(code_files=files)}
    run = await start(FlowDocument(entries), installed(), RunOptions(services=engines() | services))
    try:
        if run.problems:
            return str(run.problems[0])
        seen: list[Any] = []
        run.tap("out", lambda msg: seen.append(msg.get("error", {}).get("message", msg["payload"])))
        run.send("f", {"payload": None})
        assert await run.idle(60)
        [result] = seen
        return result
    finally:
        await run.stop()


@pytest.mark.integration
@pytest.mark.parametrize("confined", [False, True])
@pytest.mark.asyncio
async def test_results_are_those_of_nodejs(confined):
    expected = json.loads(await play(EXPRESSIONS, *MODULES, node="", confined=confined))
    results = json.loads(await play(EXPRESSIONS, *MODULES, confined=confined))
    assert len(expected) > 10_000
    assert {
        key: (results[key], value) for key, value in expected.items() if results[key] != value
    } == {}


@pytest.mark.integration
@pytest.mark.asyncio
async def test_every_function_of_nodejs_is_there_or_says_how_to_get_it():
    modules = ("crypto", "path", "os", "querystring", "zlib", "fs", "url")
    func = f"""
        msg.payload = Object.entries({{ {", ".join(modules)} }}).flatMap(([title, module]) =>
            Object.keys(module)
                .filter(key => /^[^_]/.test(key) && typeof module[key] === 'function')
                .map(key => title + '.' + key));
        return msg;"""
    assert sorted(set(await play(func, *modules, node="")) - set(await play(func, *modules))) == []


@pytest.mark.parametrize(
    "code",
    [
        "new crypto.X509Certificate('')",
        "crypto.createCipheriv('aes-128-ccm', Buffer.alloc(16), Buffer.alloc(12))",
        "crypto.generateKeyPairSync('ed25519').privateKey.export({cipher: 'aes128'})",
    ],
)
@pytest.mark.asyncio
async def test_a_missing_feature_names_the_extra(code):
    assert EXTRA in await play(code, "crypto")


@pytest.mark.asyncio
async def test_a_missing_module_is_named_before_the_start():
    assert "expected it to be installed for http" in await play("return msg;", "path", "node:http")


@pytest.mark.asyncio
async def test_files_stay_out_of_reach_where_they_are_forbidden():
    assert "Node.js 26" in await play("return msg;", "fs", confined=True)
    assert "code_files" in await play("return msg;", "fs", files=False)
    func = "Buffer.constructor('return __parts')().askPython('fs', 'readdir', '.', false)"
    assert await play(func, "os", files=False) == "Error: 'fs'"


@pytest.mark.integration
@pytest.mark.asyncio
async def test_under_a_sandbox_slow_cryptography_is_ended_with_its_process():
    libs = [{"var": "crypto", "module": "crypto"}]
    func = "crypto.pbkdf2Sync('a', 'b', 2e9, 64, 'sha512')"
    entries = [
        {"id": "f", "type": "function", "func": func, "libs": libs, "wires": [[]]},
        {"id": "catch", "type": "catch", "wires": [["out"]]},
        {"id": "out", "type": "debug", "wires": []},
        {"id": "box", "type": "sandbox", "scope": "flow", "cpu_s": 0.5},
    ]
    services = engines() | {Sidecars: FunctionSidecarFactory(MISSING)}
    run = await start(FlowDocument(entries), installed(), RunOptions(services=services))
    errors: list[str] = []
    run.tap("out", lambda msg: errors.append(msg["error"]["message"]))
    run.send("f", {})
    assert await run.idle(60)
    await run.stop()
    assert ["its sandbox was terminated" in error for error in errors] == [True]


@pytest.mark.integration
def test_relative_paths_start_at_the_folder_of_the_flow(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("VGD_NODE", MISSING)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "sub").mkdir()
    (tmp_path / "sub" / "a.txt").write_text("text")
    func = "msg.payload = [fs.readFileSync('a.txt', 'utf8'), path.resolve('a.txt')]; return msg;"
    libs = [{"var": name, "module": name} for name in ("fs", "path")]
    entries = [
        {"id": "f", "type": "function", "func": func, "libs": libs, "wires": [["out"]]},
        {"id": "out", "type": "debug", "wires": []},
    ]
    (tmp_path / "sub" / "a.flow.json").write_text(json.dumps(entries))
    assert main(["run", "sub/a.flow.json", "--inject", "f=1", "--until-idle", "--json"]) == 0
    payload = json.loads(capsys.readouterr().out)["msg"]["payload"]
    assert payload == ["text", str(tmp_path / "sub" / "a.txt")]


@pytest.mark.long
@pytest.mark.integration
def test_cases_recorded_from_node_red_pass_without_nodejs(monkeypatch):
    monkeypatch.setenv("VGD_NODE", MISSING)
    cases = [
        case
        for case in load_cases(Path(__file__).parents[2] / "nodered" / "recorded")
        if (modules := {lib["module"] for entry in case["flow"] for lib in entry.get("libs") or ()})
        and {name.removeprefix("node:") for name in modules} <= FALLBACK_MODULES
        and case["name"] != "function-errors-name-their-code"  # it is about the global URL too
    ]
    text = json.dumps(cases)
    for theirs, ours in OLDER_WORDING.items():
        text = text.replace(json.dumps(theirs)[1:-1], json.dumps(ours)[1:-1])
    verdicts = run_cases(json.loads(text), built_only=False, raw=None, together=32)
    assert len(verdicts) > 15
    assert {each.name: each.why for each in verdicts if each.outcome != "passed"} == {}
