"""The product runs without its optional features, and imports one only when it is used."""

import json
import os
import shutil
import subprocess
import sys

import httpx
import pytest
from guide_runs import running_guide
from import_rules import ROOT, is_within
from patience import PATIENCE_S
from ports import free_port
from processes import VGD
from servers import answers
from waiting import wait_until

from vgd_kernel.feature import PRODUCT, features

pytestmark = pytest.mark.timeout(600)

OPTIONAL = sorted(features().keys() - set(PRODUCT))

RECORDER = """
import json, os, sys

def record(event, arguments):
    if event == "exec" and "/vgd_kernel/features/" in getattr(arguments[0], "co_filename", ""):
        with open(os.path.join(os.path.dirname(__file__), "imports.jsonl"), "a") as log:
            log.write(json.dumps([" ".join(sys.orig_argv), arguments[0].co_filename]) + "\\n")

sys.addaudithook(record)
"""
"""A ``sitecustomize`` module, with which every process logs the features' files that it runs."""


def recorded_imports(folder):
    lines = (folder / "imports.jsonl").read_text().splitlines()
    return [json.loads(line) for line in lines]


@pytest.fixture(scope="module")
def product(tmp_path_factory):
    """A copy of the project from which the optional features are deleted."""
    copy = tmp_path_factory.mktemp("product")
    ignored = shutil.ignore_patterns("node_modules", "__pycache__")  # other tests write there
    for folder in ("vgd_kernel", "notebooks", "tests/tools"):
        shutil.copytree(ROOT / folder, copy / folder, ignore=ignored)
    for file in ("pyproject.toml", "tests/conftest.py", "tests/test_main_job.py"):
        shutil.copy(ROOT / file, copy / file)
    for name in OPTIONAL:
        shutil.rmtree(copy / "vgd_kernel/features" / name)
    (copy / "sitecustomize.py").write_text(RECORDER)
    return copy


def run(command, folder, environment):
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.exhaustive
def test_the_main_job_runs_without_the_optional_features(product):
    command = (sys.executable, "-m", "pytest", "-q", "tests/test_main_job.py")
    run(command, product, {**os.environ, "PYTHONPATH": str(product)})
    roots = {file.partition("/vgd_kernel/")[0] for _, file in recorded_imports(product)}
    assert roots == {str(product)}, "a process did not use the copy"


def test_vgd_serve_runs_a_webhook_without_the_optional_features(product, tmp_path):
    flow = [
        {"id": "in", "type": "http in", "method": "get", "url": "/echo", "wires": [["out"]]},
        {"id": "out", "type": "http response"},
    ]
    entries = [{"id": "tab", "type": "tab"}, *({**entry, "z": "tab"} for entry in flow)]
    (tmp_path / "echo.flow.json").write_text(json.dumps(entries))
    environment = {**os.environ, "PYTHONPATH": str(product), "VGD_WORKERS": "1"}
    port = free_port()
    url = f"http://127.0.0.1:{port}/echo?name=Ada"
    command = (*VGD, "serve", "--port", str(port))
    with subprocess.Popen(
        command, cwd=tmp_path, env=environment, stdout=subprocess.PIPE, text=True
    ) as server:
        try:
            assert any("Jobs and deployments: " in line for line in server.stdout)
            # The copy has no bytecode, so its first worker starts slowly.
            deploy = (*VGD, "deploy", "echo.flow.json", "--wait", str(PATIENCE_S))
            run(deploy, tmp_path, environment)
            wait_until(lambda: answers(url), "the webhook")
            assert httpx.get(url, timeout=PATIENCE_S).json() == {"name": "Ada"}
        finally:
            server.terminate()
            server.communicate()
    assert server.returncode == 0


COMMANDS = {
    "kernel": "-m vgd_kernel -f",
    "server": "-m vgd_server.headless",
    "worker": "-m vgd_kernel.cli.main worker",
    "job": "-m vgd_kernel.features.jobs.",
}

DECLARATIONS = ("__init__", "cli.__init__", "metrics", "settings")
"""The modules that only declare a feature, and its commands, metrics and settings."""

IN_EVERY_PROCESS = {
    "community.run_services": "registers the check for Node-RED's runtime",
    "community.installed": "searches for npm nodes, which may override a built-in type",
    "community.catalogue": "is part of that search",
    "community.installation": "is part of that search",
    "community.js_literals": "is part of that search",
    "community.packages": "is part of that search",
    "community.user_folder": "is part of that search",
    "community.user_settings": "is part of that search",
}

EXPECTED = {
    "kernel": {},
    "job": {},
    "server": {
        # These work for every deployment by default.
        "monitoring": "collects its metrics, and evaluates the built-in alerts",
        "healing": "detects its incidents, and collects its failed messages",
        "history": "collects its recorded messages",
        "devices": "screens the link to each worker",
        "mesh": "retains a day of snapshots of the workers",
        "hub.server": "sets up the usage meter",
        "hub.usage": "records what `vgd usage` shows, and enforces `vgd limit`",
        # These only register; the rest of their feature loads when it is used.
        "edge.server": "waits for a worker that has a table",
        "hub.extension.__init__": "waits for a viewer",
        "servers.extension.__init__": "checks whether the folder belongs to a group of servers",
        "serving.server": "waits for a flow with a predict node",
        "upgrades.server": "checks for an upgrade to resume",
        "upgrades.store": "is the table that it checks",
    },
    "worker": {
        "healing.questions": "watches each replica for failures",
        "healing.causes": "is part of that watch",
        "healing.failures": "is part of that watch",
        "healing.inventory": "is part of that watch",
        "history.questions": "records each replica's messages",
        "devices.worker_part": "announces the host name",
        "edge.worker_part": "waits for a table",
        "edge.table_model": "has the protocol under which the tables are registered",
        "serving.worker_part": "waits for a model",
        "upgrades.worker_part": "announces whether the worker can be upgraded",
        "upgrades.eligibility": "has the possible announcements",
    },
}
"""The modules and packages of optional features that each process imports, with the reasons."""


def optional_modules(files):
    """Return the modules of optional features among some files, except the declarations."""
    modules = set()
    for file in files:
        module = file.partition("/vgd_kernel/features/")[2].removesuffix(".py").replace("/", ".")
        feature, _, part = module.partition(".")
        if feature in OPTIONAL and part not in DECLARATIONS:
            modules.add(module)
    return modules


@pytest.mark.defaults
def test_the_first_notebook_imports_only_the_features_that_it_uses(tmp_path, monkeypatch):
    (tmp_path / "sitecustomize.py").write_text(RECORDER)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    with running_guide(tmp_path / "guide") as guide:
        guide.results("1_start/1_first_flow")
    imports = recorded_imports(tmp_path)
    for process, command in COMMANDS.items():
        files = [file for command_line, file in imports if command in command_line]
        assert files, f"no {process} was recorded"
        modules = optional_modules(files)
        expected = IN_EVERY_PROCESS | EXPECTED[process]
        unexpected = sorted(module for module in modules if not is_within(module, *expected))
        assert not unexpected, f"The {process} imports {unexpected}."
        for name in expected:
            is_imported = any(is_within(module, name) for module in modules)
            assert is_imported, f"The {process} no longer imports {name}; remove it from the list."
