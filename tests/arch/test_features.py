"""A feature is added by adding its folder, and removed by removing it."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import httpx
import pytest
from processes import VGD
from servers import TOKEN, always_up
from vgd_server.routes import declared, parts_for, routes, server_routes, templates
from waiting import wait_until

import vgd_kernel
from vgd_kernel.app import Platform
from vgd_kernel.feature import FeatureError
from vgd_kernel.features.audit import extension as audit
from vgd_kernel.features.audit.search import subject_of
from vgd_kernel.features.monitoring.collector import Collector
from vgd_kernel.model import installed
from vgd_kernel.model.errors import PlatformError

GREETER = {
    "__init__.py": """
from vgd_kernel.feature import Feature

FEATURE = Feature(requires=("monitoring",), public=("notebook.greeting:GREETING",))
""",
    "settings.py": """
from pydantic import BaseModel

class GreeterSettings(BaseModel):
    greeting: str = "Hello"
    "The word before the name."

TABLES = {"greeter": GreeterSettings}
""",
    "service.py": """
class Greeter:
    def __init__(self, greeting): self.greeting = greeting
    def greet(self, name): return f"{self.greeting}, {name}"
""",
    "run_services.py": """
from vgd_kernel.features.greeter.service import Greeter
from vgd_kernel.features.greeter.settings import GreeterSettings

def services(settings):
    return {Greeter: Greeter(settings[GreeterSettings].greeting)}
""",
    "nodes/__init__.py": "",
    "nodes/greet.py": """
from vgd_kernel.features.greeter.service import Greeter
from vgd_kernel.model import Node, NodeSpec

class Greet(Node):
    spec = NodeSpec(type="greet", category="function", color="#E2D96E", icon="function")

    def start(self, ctx):
        greeter = ctx.service(Greeter)
        return lambda msg: ctx.send({**msg, "payload": greeter.greet(msg["payload"])})
""",
    "metrics.py": """
from vgd_kernel.toolkit.telemetry.metric import Metric

METRICS = (Metric("vgd_greeters", "gauge", "", (), "How many greet."),)
""",
    "flow_checks.py": """
from vgd_kernel.model.checks.view import make_problem

def check(view):
    for entry in view.of_type("greet"):
        yield make_problem(entry, "", "Hello, check", "nothing", "Greet back.", code="unlinked")
""",
    "server.py": """
from vgd_kernel.features.monitoring.collector import Collector
from vgd_kernel.services.telemetry.snapshot import Sample
from vgd_kernel.app import Hooks
from vgd_kernel.features.greeter.service import Greeter
from vgd_kernel.features.greeter.settings import GreeterSettings

async def samples(): return [Sample("vgd_greeters", {}, 1)]

def setup(platform):
    platform[Collector].add_source(samples)
    platform.provide(greeter=Greeter(platform.settings[GreeterSettings].greeting))
    return Hooks(start=(platform.root / "started").touch)
""",
    "routes.py": """
from vgd_kernel.features.greeter.service import Greeter
from vgd_server.access import allowed
from vgd_server.base import VGDHandler

class GreetingHandler(VGDHandler):
    @allowed("deployments:read")
    async def get(self, name):
        self.answer({"text": (await self.platform())[Greeter].greet(name)})

ROUTES = [("/greetings/{name}", GreetingHandler)]
""",
    "openapi.yaml": """
paths:
  /greetings/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: string}}]
    get: {summary: Greet somebody., operationId: greet, x-permission: "deployments:read",
          responses: {"200": {description: The greeting.}}}
""",
    "client.py": """
from vgd_kernel.services.base_client import BaseClient

class Calls(BaseClient):
    def greet(self, name): return self._call("GET", f"greetings/{name}")["text"]
""",
    "cli/__init__.py": "",
    "cli/greet.py": """
from vgd_kernel.cli.remote import server

NAME, HELP, PERMISSION = "greet", "greet somebody", "deployments:read"

def add_arguments(parser): parser.add_argument("name")

def run(arguments):
    print(server().greet(arguments.name))
    return 0
""",
    "questions.py": """
from vgd_kernel.services.inspection import ReadOnly

def attach(inspection): inspection.questions.add({"greet.run": ReadOnly(lambda: "Hello, run")})
""",
    "notebook/__init__.py": "",
    "notebook/greeting.py": "GREETING = 'Hello'",
    "notebook/flow_methods.py": """
from vgd_kernel.notebook.base_flow import BaseFlow

class Methods(BaseFlow):
    def greet(self): return f"Hello, {self.name}"
""",
    "notebook/run_methods.py": """
from vgd_kernel.notebook.base_run import BaseRun

class Methods(BaseRun):
    def greet(self): return self._inquire("greet.run")
""",
    "notebook/canvas.py": """
def attach(backend): backend.questions.add({"greet.canvas": lambda: "Hello, canvas"})
""",
}

USES_GREETER = """
import asyncio, json, sys
import vgd_kernel as vgd
flow = vgd.Flow("flow")
heavy = sorted({"dask", "distributed", "httpx", "pandas", "anywidget"} & set(sys.modules))
from vgd_kernel.notebook.canvas_backend import CanvasBackend
from vgd_kernel.services.inspection import read_only_questions
flow.add("greet", id="greet") >> flow.add("debug", id="out")
canvas = asyncio.run(CanvasBackend(flow, print).questions.answer("greet.canvas", {}))
with flow.run() as run:
    messages = run.messages("out")
    run.send("greet", {"payload": "node"})
    node = next(messages.follow(120))["payload"]
    greetings = [vgd.GREETING, flow.greet(), run.greet(), canvas, node]
greetings += [problem.seen for problem in flow.check() if problem.action == "Greet back."]
print(json.dumps([heavy, greetings, "GREETING" in dir(vgd), "greet.run" in read_only_questions()]))
"""

DEPLOYS = """
import json
import vgd_kernel as vgd
from vgd_kernel.model import installed
flow = vgd.Flow("echo")
flow.add("junction", id="in") >> flow.add("debug", id="out")
client = vgd.connect()
client.deploy("echo", flow.entries())
assert client.settle("echo", timeout_s=120)["state"] == "running"
client.send("echo", "in", {"payload": 42})
echo = client.messages("echo", "out", wait_s=30)["messages"][0]["value"]
names = {*dir(client), *dir(vgd.Deployment), *installed().classes}
print(json.dumps([echo, sorted(names & {"deploy", "heal", "healing", "libp2p in"})]))
"""


def install(folder, *, without=(), added=None):
    """Link the package into a folder with other features; return the environment that uses it."""
    source, target = Path(vgd_kernel.__file__).parent, folder / "site/vgd_kernel"
    (target / "features").mkdir(parents=True)
    for path in (*source.iterdir(), *(source / "features").iterdir()):
        if path.name not in ("features", *without):
            (target / path.relative_to(source)).symlink_to(path)
    for name, text in (added or {}).items():
        file = target / "features/greeter" / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
    (folder / "root").mkdir()
    state = str(folder / "state")
    return {**os.environ, "PYTHONPATH": str(target.parent), "VGD_STATE_DIR": state}


def output_of(command, server, environment):
    environment = {**environment, "VGD_SERVER_URL": server.api, "VGD_SERVER_TOKEN": TOKEN}
    done = subprocess.run(
        command, cwd=server.folder, env=environment, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.integration
def test_a_new_folder_adds_a_setting_a_node_a_route_a_command_and_notebook_objects(tmp_path):
    environment = install(tmp_path, added=GREETER)
    (tmp_path / "root/vgd.toml").write_text('[greeter]\ngreeting = "Hi"\n')
    with always_up(tmp_path / "root", environment) as server:
        assert output_of((*VGD, "greet", "Ada"), server, environment) == "Hi, Ada\n"
        assert (tmp_path / "root/started").exists()
        url = f"{server.api.rstrip('/')}/metrics?token={TOKEN}"
        metric = "How many greet.\n# TYPE vgd_greeters gauge\nvgd_greeters 1"
        wait_until(lambda: metric in httpx.get(url, timeout=120).text, "the new metric")
        printed = output_of((sys.executable, "-P", "-c", USES_GREETER), server, environment)
    greetings = ["Hello", "Hello, flow", "Hello, run", "Hello, canvas", "Hi, node"]
    assert json.loads(printed) == [[], [*greetings, "Hello, check"], True, True]


@pytest.mark.integration
def test_without_healing_and_libp2p_a_server_starts_and_runs_a_deployment(tmp_path):
    environment = {**install(tmp_path, without=("healing", "libp2p")), "VGD_WORKERS": "1"}
    with always_up(tmp_path / "root", environment) as server:
        printed = output_of((sys.executable, "-P", "-c", DEPLOYS), server, environment)
        commands = output_of((*VGD, "--help"), server, environment).split()
        statuses = [
            httpx.get(f"{server.api.rstrip('/')}/vgd/api/{path}?token={TOKEN}").status_code
            for path in ("deployments", "healing")
        ]
    assert json.loads(printed) == [42, ["deploy"]]
    assert {"deploy", "heal", "libp2p"}.intersection(commands) == {"deploy"}
    assert statuses == [200, 404]
    assert not any("Traceback" in line for line in server.lines)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("file", "old", "new", "message"),
    [
        ("__init__.py", "FEATURE", "OTHER", r"greeter.__init__.py does not declare a feature"),
        ("__init__.py", "monitoring", "monitring", r'mean "monitoring"\? Correct .*greeter.__init'),
        ("__init__.py", "monitoring", "gone", r'"gone", which does not exist. Correct .* restore'),
        ("__init__.py", "monitoring", "greeter", "require each other: greeter -> greeter"),
        ("__init__.py", '"monitoring",', '"monitoring"', r'Write \("monitoring",\)'),
        ("settings.py", '"greeter"', '"tables"', r'table "tables" .*tables.settings.py and .*gre'),
        ("cli/greet.py", '"greet"', '"run"', r'command "run" .*greet.py and .*run.py. Rename'),
    ],
)
def test_a_mistake_in_a_feature_is_one_message(tmp_path, file, old, new, message):
    environment = install(tmp_path, added={**GREETER, file: GREETER[file].replace(old, new)})
    done = subprocess.run(
        (*VGD, "--version"), env=environment, capture_output=True, text=True, check=False
    )
    assert done.returncode == 2
    assert re.fullmatch(f"vgd: .*{message}.*\n", done.stderr)


@pytest.mark.integration
def test_the_openapi_document_describes_the_features_that_are_there_once(tmp_path):
    environment = install(tmp_path, without=("healing",), added=GREETER)

    def describe():
        command = (sys.executable, "-P", "-m", "vgd_server.openapi")
        return subprocess.run(command, env=environment, capture_output=True, text=True)

    paths = json.loads(describe().stdout)["paths"]
    assert paths.keys() & {"/me", "/greetings/{name}", "/healing"} == {"/me", "/greetings/{name}"}
    for duplicate in ("paths: {/jobs: {}}", "components: {schemas: {Job: {}}}"):
        (tmp_path / "site/vgd_kernel/features/greeter/openapi.yaml").write_text(duplicate)
        assert re.search(r"both .*greeter.openapi.yaml and .*jobs.openapi.yaml", describe().stderr)


def test_a_duplicate_route_names_both_files(monkeypatch):
    monkeypatch.setattr("vgd_server.handlers.ROUTES", [("/jobs/{other}", object)], raising=False)
    with pytest.raises(FeatureError, match=r'"/jobs/{}" .*handlers.__init__.py and .*jobs.py'):
        routes()


def test_an_audit_watch_for_no_route_is_refused(monkeypatch):
    monkeypatch.setattr("vgd_server.handlers.WATCHES", [("banner", object)], raising=False)
    with pytest.raises(FeatureError, match='"banner", which no route changes'):
        audit.watches_of(("vgd_server.handlers",))


def test_a_request_loads_the_handler_and_the_audit_watch_of_its_path():
    watches = dict(declared("WATCHES"))
    for template, handler in templates():
        path = f"/user/ada/vgd/api{template}"
        parts = parts_for(path, "/user/ada/")
        assert (template, handler) in templates(parts), "add it to the feature's `routes`"
        kind = subject_of(f"PUT {path}").kind
        assert audit.watches_of(parts).get(kind) is watches.get(kind), template
    for pattern, handler in server_routes():
        assert (pattern, handler) in server_routes(parts_for(pattern))


@pytest.mark.parametrize("path", ["/lab", "/files/sales.csv", "/api/kernels", "/metrics2"])
def test_a_request_for_jupyter_itself_loads_no_routes(path):
    assert parts_for(path) == ()


def test_a_service_that_is_not_provided_yet_names_the_feature_to_require():
    platform = Platform.__new__(Platform)
    platform._services, platform._deferred = {}, {}
    with pytest.raises(PlatformError, match=r'Collector yet. Add "monitoring" to `requires`'):
        platform[Collector]


def test_the_core_looks_for_no_node_type_of_a_feature():
    """It asks for `NodeSpec.roles`, except where it must not load the types of a flow."""
    types = {name for name, cls in installed().classes.items() if ".features." in cls.__module__}
    root = Path(vgd_kernel.__file__).parent
    files = (path for path in root.rglob("*.py") if not path.is_relative_to(root / "features"))
    core = "\n".join(path.read_text("utf-8") for path in files)
    lookups = "\n".join(
        re.findall(r'(?:_type\(|builtin_name\(|type(?:"[])])? (?:[=!]=|(?:not )?in) ).*', core)
    )
    constants = set(re.findall(r"\b[A-Z_]{2,}\b", lookups)) - {"RESERVED"}  # which is frozen
    for names, value in re.findall(r"^([A-Z_, ]+)(?::.*?)? = (.*(?:\n .*)*)", core, re.M):
        if constants.intersection(names.split(", ")):
            lookups += value
    assert {name for name in types if f'"{name}"' in lookups} == {"python environment"}
