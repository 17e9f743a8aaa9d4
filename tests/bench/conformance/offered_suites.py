"""The kits of MCP and A2A, and their JavaScript SDKs, against ``vgd serve``."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

from counterparts import serving
from figures import Row, fault_count
from starlette.responses import Response

from conformance.kits import node, npm_kit
from conformance.mcp_suite import VERSIONS, scenarios, suite_row
from conformance.offered_flows import a2a_flow, mcp_flow, served

TCK = "https://github.com/a2aproject/a2a-tck"
_BASE_URLS = (("a2a-tck", "/a2a", True), ("a2a-tck with the card for 0.3 and 1.0", "", False))

CLIENTS = (
    "@a2a-js/sdk@1.3.0",
    "@modelcontextprotocol/client@2.4.0",
    "@modelcontextprotocol/sdk@1.32.2",
)


def mcp_server_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """The MCP server suite.

    The conformance suite of MCP calls `vgd serve` with a flow of `conformance/offered_flows.py`. A
    failure or a warning fails the run.
    """
    with served(mcp_flow(), "everything") as url:
        for version in VERSIONS:
            names = scenarios("server", version)[: 1 if quick else None]
            yield suite_row("server", version, names, "--url", f"{url}/mcp")


def _copy_tck(folder: Path, webhook: str) -> None:
    """Put a2a-tck into a folder, changed so that it neither listens nor pushes beyond loopback."""
    if checkout := os.environ.get("A2A_TCK"):
        shutil.copytree(checkout, folder, ignore=shutil.ignore_patterns(".*", "reports"))
    else:
        subprocess.run(
            ["git", "clone", "-q", "--depth=1", "-b", "1.0-dev", TCK, folder], check=True
        )
    changes = {
        '"0.0.0.0"': '"127.0.0.1"',
        '"url": "https://example.com/tck-push-webhook"': f'"url": "{webhook}"',
        '"url": "https://example.com"': f'"url": "{webhook}"',
    }
    for file in folder.rglob("*.py"):
        text = file.read_text("utf-8")
        for old, new in changes.items():
            text = text.replace(old, new)
        file.write_text(text, "utf-8")


def a2a_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """The A2A test kit.

    a2a-tck (branch `1.0-dev`) is cloned, or copied from the folder that `A2A_TCK` names, and its
    webhook addresses are changed to local ones. It skips its gRPC tests, because published agents
    serve only JSON-RPC and HTTP+JSON.

    The kit must pass at the agent's base URL for 1.0. It also runs at the URL that 0.3 clients
    share. There the card fails the kit's schema, which forbids fields that 0.3 requires.
    """

    async def take(scope: dict, receive: object, send: object) -> None:
        if scope["type"] == "http":
            await Response(status_code=204)(scope, receive, send)

    with tempfile.TemporaryDirectory() as work, serving(lambda _: take) as webhook:
        kit, environment, uv = Path(work, "kit"), Path(work, "venv"), (sys.executable, "-m", "uv")
        _copy_tck(kit, webhook)
        python = environment / ("Scripts/python.exe" if os.name == "nt" else "bin/python")
        subprocess.run([*uv, "venv", "-q", "--python", sys.executable, environment], check=True)
        subprocess.run([*uv, "pip", "install", "-q", "--python", python, "-e", kit], check=True)
        more = ("--webhook-host", "127.0.0.1", *(("-k", "agent_card") if quick else ()))
        for title, path, must_pass in _BASE_URLS:
            with served(a2a_flow(), "agent") as url:
                command = [python, "run_tck.py", "--sut-host", url + path, "--", *more]
                subprocess.run(command, cwd=kit, capture_output=True, check=False)
            yield from _tck_rows(title, kit / "reports/junitreport.xml", must_pass=must_pass)


def _tck_rows(title: str, report: Path, *, must_pass: bool) -> Iterator[Row]:
    cases = list(ElementTree.parse(report).iter("testcase"))
    report.unlink()
    problems = [(case, each) for case in cases for each in case if each.tag in ("failure", "error")]
    for case, problem in problems:
        print(f"  {case.get('name')}: {problem.get('message', ''):.300}")
    reasons = Counter(each.get("message") for case in cases for each in case.iter("skipped"))
    for reason, times in reasons.most_common():
        print(f"  skipped {times}: {reason:.100}")
    skipped, failed = reasons.total(), len(problems)
    ran = len(cases) - skipped
    failures = Row(f"{title}: failures", "tests", failed, ran)
    yield failures.limited_to(1) if must_pass else failures
    for name, count in (("passed", ran - failed), ("skipped", skipped)):
        yield Row(f"{title}: {name}", "tests", count, len(cases))


def javascript_client_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Clients of the JavaScript SDKs.

    The JavaScript SDKs of MCP and A2A call flows on `vgd serve`. An unexpected answer fails the
    run.
    """
    modules = npm_kit("javascript-clients", *CLIENTS)
    script = shutil.copy(Path(__file__).with_name("javascript_clients.mjs"), modules.parent)
    for name, flow, offer in (("MCP", mcp_flow(), "everything"), ("A2A", a2a_flow(), "agent")):
        with served(flow, offer) as url:
            printed = subprocess.check_output([node(), script, name, url], text=True, timeout=120)
        pairs = [json.loads(line) for line in printed.splitlines()]
        wrong = [(seen, expected) for seen, expected in pairs if seen != expected]
        for seen, expected in wrong:
            print(f"  saw {seen!r}; expected {expected!r}")
        title = f"{name} client of the JavaScript SDK: wrong answers"
        yield fault_count(title, "answers", len(wrong), len(pairs))
