"""Features add notebook objects, methods, questions and client calls from their own folders."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

from vgd_kernel import features
from vgd_kernel.services.inspection import read_only_questions

GREETER = {
    "__init__.py": """
from vgd_kernel.feature import Feature
FEATURE = Feature(public=("notebook.greeting:GREETING",))
""",
    "client.py": """
from vgd_kernel.services.base_client import BaseClient
class Calls(BaseClient):
    def greet(self): return f"Hello, {self.url}"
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
def attach(desk): desk.questions.add({"greet.canvas": lambda: "Hello, canvas"})
""",
}

PROGRAM = """
import asyncio, json, sys
import vgd_kernel as vgd, vgd_kernel.features
vgd_kernel.features.__path__[:] = [sys.argv[1]]
flow = vgd.Flow("flow")
heavy = sorted({"dask", "distributed", "httpx", "pandas", "anywidget"} & set(sys.modules))
from vgd_kernel.notebook.desk import Desk
from vgd_kernel.services.client import Client
from vgd_kernel.services.inspection import read_only_questions
canvas = asyncio.run(Desk(flow, print).questions.answer("greet.canvas", {}))
with flow.run() as run, Client("http://server") as client:
    greetings = [vgd.GREETING, flow.greet(), run.greet(), canvas, client.greet()]
listed = {*dir(vgd), *dir(vgd.Deployment), *dir(Client), *read_only_questions()}
found = sorted(listed & {"GREETING", "greet", "greet.run", "heal", "healing", "deploy"})
print(json.dumps([heavy, greetings, found]))
"""


def test_a_new_folder_extends_the_notebook_and_missing_parts_break_nothing(tmp_path):
    for folder in Path(features.__path__[0]).iterdir():
        if folder.is_dir() and folder.name != "healing":
            (tmp_path / folder.name).symlink_to(folder, target_is_directory=True)
    surfaces = shutil.ignore_patterns("client.py", "notebook", "questions.py")
    shutil.copytree(Path(features.__path__[0], "healing"), tmp_path / "healing", ignore=surfaces)
    (tmp_path / "greeter/notebook").mkdir(parents=True)
    for name, source in GREETER.items():
        (tmp_path / "greeter" / name).write_text(source)
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM, tmp_path], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout) == [
        [],
        ["Hello", "Hello, flow", "Hello, run", "Hello, canvas", "Hello, http://server/"],
        ["GREETING", "deploy", "greet", "greet.run"],
    ]


def test_a_viewer_may_ask_only_the_questions_that_change_nothing():
    assert read_only_questions() == {
        "calls.letters", "calls.recent", "context.list", "context.read", "debug.state",
        "graph.history", "graph.state", "graph.threads", "node.read", "peek.pin", "peek.read",
        "person.questions", "record.at", "record.state", "record.steps", "record.text",
        "run.metrics", "run.seen", "trace.find", "trace.spans", "value.bundle", "value.get",
        "value.text",
    }  # fmt: skip
