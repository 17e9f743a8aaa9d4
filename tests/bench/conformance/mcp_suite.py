"""The conformance suite of MCP."""

from __future__ import annotations

import json
import re
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from figures import Row, fault_count

from conformance.kits import npm_kit, on_loopback

VERSIONS = ("2026-07-28", "2025-11-25")


def _kit(*arguments: str) -> subprocess.CompletedProcess[str]:
    modules = npm_kit("mcp", "@modelcontextprotocol/conformance@0.2.0-alpha.12")
    program = modules / "@modelcontextprotocol/conformance/dist/index.js"
    return subprocess.run([*on_loopback(program), *arguments], capture_output=True, text=True)


def scenarios(side: str, version: str) -> list[str]:
    """Return the scenarios for a ``client`` or a ``server`` of a protocol version."""
    listed = re.findall(r"^  - (\S+) \[(.*)\]", _kit("list", f"--{side}").stdout, re.MULTILINE)
    return [name for name, versions in listed if version in versions]


def run_scenario(side: str, version: str, scenario: str, *arguments: str) -> list[dict[str, Any]]:
    """Return the checks of a scenario, each with its ``id`` and ``status``.

    Scenarios run one by one: the kit's own ``--suite`` starts all clients at once, and some checks
    measure time.
    """
    with tempfile.TemporaryDirectory() as folder:
        chosen = ("--scenario", scenario, "--spec-version", version, "--output-dir", folder)
        ended = _kit(side, *chosen, *arguments)
        files = Path(folder).rglob("checks.json")
        checks = [check for file in files for check in json.loads(file.read_text("utf-8"))]
    if ended.returncode and not any(check["status"] in ("FAILURE", "WARNING") for check in checks):
        checks.append({"id": "exit code", "status": "FAILURE", "errorMessage": ended.stderr[-800:]})
    return checks


def suite_row(side: str, version: str, names: list[str], *arguments: str) -> Row:
    """Run scenarios and print what they object to; return the row of failures and warnings."""
    passed = objections = 0
    for scenario in names:
        for check in run_scenario(side, version, scenario, *arguments):
            passed += check["status"] == "SUCCESS"
            if check["status"] in ("FAILURE", "WARNING"):
                objections += 1
                reason = check.get("errorMessage") or check.get("description")
                print(f"  {check['status']} {scenario} {check['id']}: {reason}", flush=True)
    print(f"  {len(names)} scenarios, {passed} checks passed")
    name = f"MCP {side} {version}: failures and warnings"
    return fault_count(name, "checks", objections, passed + objections)


def client_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """The MCP client suite.

    The conformance suite of MCP tests a flow with an *mcp server* node as its client. A failure or
    a warning fails the run.
    """
    command = shlex.join([sys.executable, str(Path(__file__).with_name("mcp_client.py"))])
    for version in VERSIONS:
        names = scenarios("client", version)[: 1 if quick else None]
        yield suite_row("client", version, names, "--command", command, "--timeout", "120000")
