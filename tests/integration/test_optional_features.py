"""The product runs without its optional features, and imports one only when it is used."""

import json
import os
import shutil
import subprocess
import sys

import httpx
import pytest
from import_rules import PRODUCT, ROOT
from patience import PATIENCE_S
from ports import free_port
from processes import VGD
from servers import answers
from waiting import wait_until

from vgd_kernel.feature import features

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
    for folder in ("vgd_kernel", "notebooks", "tests/tools"):
        shutil.copytree(ROOT / folder, copy / folder, ignore=shutil.ignore_patterns("node_modules"))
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
            run((*VGD, "deploy", "echo.flow.json"), tmp_path, environment)
            wait_until(lambda: answers(url), "the webhook")
            assert httpx.get(url, timeout=PATIENCE_S).json() == {"name": "Ada"}
        finally:
            server.terminate()
            server.communicate()
    assert server.returncode == 0
