"""Notebooks as flows, and flows as notebooks and scripts: what comes out does the same."""

from __future__ import annotations

import base64
import contextlib
import io
import itertools
import json
import sys
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from vgd_kernel.cli.main import main
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.flow import Flow
from vgd_kernel.toolkit.telemetry.events import Displayed

CELLS = [
    ("markdown", None, "# Sales"),
    ("code", "parameters", "rows: int = 4\nfactor = 1.5\nname = 'total'"),
    ("code", None, "%matplotlib inline\nimport math\nfrom statistics import *\n\n"
                   "def scaled(values):\n    return [value * factor for value in values]"),
    ("code", "load", "data = list(range(rows))"),
    ("code", None, "data.append(10)  # belongs to load"),
    ("code", "fit", "# a model\nmodel = {'mean': mean(scaled(data))}"),
    ("code", "largest", "text = '''two\nlines'''\nlargest = max(math.sqrt(v) for v in data)"),
    ("code", "report", "report = {name: round(model['mean'] + largest, 3), 'text': text}"),
]  # fmt: skip


def notebook(path: Path, cells: list[tuple[str, str | None, str]]) -> Path:
    made = [
        {"cell_type": kind, "source": source, "metadata": {"tags": [tag]} if tag else {}}
        for kind, tag, source in cells
    ]
    path.write_text(json.dumps({"cells": made, "metadata": {}}))
    return path


def carried_out(path: Path) -> dict[str, Any]:
    """What the code cells of a notebook leave, magics aside."""
    names: dict[str, Any] = {}
    for cell in json.loads(path.read_text())["cells"]:
        if cell["cell_type"] == "code":
            exec("".join(cell["source"]).replace("%matplotlib inline", ""), names)
    return names


def ran(flow: Flow) -> list[Any]:
    with flow.run() as run:
        run.send("run")
        assert run.wait()
        assert [line.text for line in run.logs()] == []
        return run.values()


def test_a_notebook_becomes_a_flow_and_a_notebook_again_with_the_same_results(
    tmp_path: Path,
) -> None:
    path = notebook(tmp_path / "sales.ipynb", CELLS)
    expected = carried_out(path)["report"]
    flow = Flow.from_notebook(path)
    assert flow.check() == ()
    names = {entry["id"]: entry.get("name") for entry in flow}
    wires = {
        (entry["name"], names[target])
        for entry in flow
        if entry["type"] == "python"
        for target in entry["wires"][0]
    }
    assert wires >= {("parameters", "load"), ("load", "fit"), ("load", "largest")}
    assert ("fit", "largest") not in wires, "they do not need each other"
    assert ran(flow)[-1] == {"report": expected}

    flow.update("tab", {"env": [{**pair, "value": "6"} if pair["name"] == "rows" else pair
                                for pair in flow.entry("tab")["env"]]})  # fmt: skip
    back = flow.to_notebook(tmp_path / "back.ipynb")
    tags = [cell["metadata"].get("tags") for cell in json.loads(back.read_text())["cells"][1:]]
    assert sorted(tag for (tag,) in tags) == [
        "fit", "largest", "load", "parameters", "report", "start",
    ]  # fmt: skip
    assert {"report": carried_out(back)["report"]} == ran(flow)[-1]


def test_without_tags_each_cell_is_a_node(tmp_path: Path) -> None:
    cells = [
        ("code", None, "a = 1"), ("code", None, "# twice\nb = 2 * a"),
        ("markdown", None, "Text\n## Alone"), ("code", None, "c = 5"),
    ]  # fmt: skip
    flow = Flow.from_notebook(notebook(tmp_path / "plain.ipynb", cells))
    assert [entry["name"] for entry in flow if entry["type"] == "python"] == [
        "cell 1", "twice", "Alone",
    ]  # fmt: skip
    assert sorted(ran(flow), key=str) == [{"b": 2}, {"c": 5}]


PYPLOT = """
class Figure:
    figure = property(lambda self: self)
    def savefig(self, file, format, bbox_inches):
        file.write(b"\\x89PNG of " + str(self.points).encode())

drawn = {}

def plot(points):
    drawn[1] = figure = Figure()
    figure.points = points
    return [figure]

def get_fignums():
    return list(drawn)

def figure(number):
    return drawn[number]

def close(figure):
    drawn.clear()

def show():
    raise RuntimeError("it would open a window")
"""
"""What a flow uses of Matplotlib, which the project does without."""


@pytest.mark.exhaustive
def test_what_a_cell_draws_with_matplotlib_stands_below_its_node_as_a_picture(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    package, pyplot = ModuleType("matplotlib"), ModuleType("matplotlib.pyplot")
    exec(PYPLOT, vars(pyplot))
    vars(package)["pyplot"] = pyplot
    for module in (package, pyplot):
        monkeypatch.setitem(sys.modules, module.__name__, module)
    cells = [
        ("code", None, "import matplotlib.pyplot as plt\nplt.plot([1])"),
        ("code", None, "plt.plot([2]);"),
        ("code", None, "plt.plot([3])\nplt.show()"),
    ]  # fmt: skip
    flow = Flow.from_notebook(notebook(tmp_path / "drawn.ipynb", cells))
    flow.update("run", {"wires": [["node-0"]]})
    for number in (0, 1):  # one after the other: Matplotlib draws one figure at a time
        flow.update(f"node-{number}", {"wires": [[f"node-{number + 1}"]]})
    shown = []
    with flow.run() as run:
        run.engine.observe(shown.append)
        run.send("run")
        assert run.wait(60)
        assert [line.text for line in run.logs()] == []
    pictures = [base64.b64decode(event.bundle["image/png"]) for event in shown
                if isinstance(event, Displayed)]  # fmt: skip
    assert pictures == [b"\x89PNG of [1]", b"\x89PNG of [2]", b"\x89PNG of [3]"]
    back = json.loads(flow.to_notebook(tmp_path / "back.ipynb").read_text())
    assert [cell["source"] for cell in back["cells"][1:]] == [source for _, _, source in cells]


@pytest.mark.exhaustive
def test_what_a_cell_shows_by_its_last_line_stands_below_its_node(tmp_path: Path) -> None:
    cells = [
        ("code", None, "rows = [3, 1]\nrows;"),
        ("code", None, "rows.append(2)\nsorted(\n    rows)  # in order"),
        ("code", None, "import asyncio\nawait asyncio.sleep(0, 'later')"),
        ("code", None, "import plotly.express as px\npx.line(y=rows)"),
    ]  # fmt: skip
    flow = Flow.from_notebook(notebook(tmp_path / "plain.ipynb", cells))
    shown = []
    with flow.run() as run:
        run.engine.observe(shown.append)
        run.send("run")
        assert run.wait(60)
    bundles = {event.node: event.bundle for event in shown if isinstance(event, Displayed)}
    assert bundles["node-1"] == {"text/plain": "[1, 2, 3]"}
    assert bundles["node-2"] == {"text/plain": "'later'"}
    assert bundles["node-3"]["application/vnd.plotly.v1+json"]["data"][0]["type"] == "scatter"
    rows = sorted({entry["y"] for entry in flow if entry["type"] == "python"})
    assert all(below - above > 150 for above, below in itertools.pairwise(rows)), "it has room"
    back = json.loads(flow.to_notebook(tmp_path / "back.ipynb").read_text())
    assert [cell["source"] for cell in back["cells"][1:]] == [source for _, _, source in cells]


@pytest.mark.exhaustive
def test_any_flow_becomes_a_notebook_and_a_program_that_run_it(tmp_path: Path) -> None:
    flow = Flow("plant")
    (
        flow.add("inject", id="go", payload="2", payloadType="num")
        >> flow.add("python", id="double", code="msg['payload'] *= 2\nreturn msg")
        >> flow.add("debug", id="out")
    )
    cells = json.loads(flow.to_notebook(tmp_path / "plant.ipynb").read_text())["cells"]
    notebook = "\n".join(cell["source"] for cell in cells if cell["cell_type"] == "code")
    for program in (notebook, flow.to_python()):
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            exec(program, {"__name__": "__main__"})
        assert printed.getvalue() == "4\n"


def test_the_command_writes_the_flow_beside_the_notebook(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = notebook(tmp_path / "sales.ipynb", CELLS)
    assert main(["import", str(path)]) == 0
    assert "sales.flow.json: 6 nodes (parameters, start, load" in capsys.readouterr().out
    assert Flow.load(tmp_path / "sales.flow.json").check() == ()
    assert main(["import", str(path)]) == 2
    assert "--force" in capsys.readouterr().err
    bad = notebook(tmp_path / "bad.ipynb", [("code", None, "a = 1"), ("code", None, "a = = 1")])
    assert main(["import", str(bad)]) == 2
    assert "bad.ipynb: Syntax error in cell 2, line 1: invalid syntax" in capsys.readouterr().err
    with pytest.raises(FlowError, match="Cannot read the notebook"):
        Flow.from_notebook(tmp_path / "none.ipynb")
