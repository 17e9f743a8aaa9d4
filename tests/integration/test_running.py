"""Notebooks and flows that run as jobs do, in real processes."""

from __future__ import annotations

import asyncio
import json
import os
import sys
from pathlib import Path
from typing import Any

import nbformat
import pytest
from processes import is_alive
from waiting import wait_until

from vgd_kernel.features.jobs.run_services import FLOW_COMMAND
from vgd_kernel.features.jobs.running import JobRunner, Outcome
from vgd_kernel.features.jobs.running.folder import LOG
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.running.runner import Runner
from vgd_kernel.services.run_record import RECORD

pytestmark = [pytest.mark.integration, pytest.mark.asyncio, pytest.mark.usefixtures("no_leak")]


def write(path: Path, *sources: str, kernel: str = "python3") -> Path:
    notebook = nbformat.v4.new_notebook()
    notebook.cells = [nbformat.v4.new_code_cell(source) for source in sources]
    notebook.cells[0].metadata["tags"] = ["parameters"]
    if kernel:
        notebook.metadata["kernelspec"] = {"name": kernel, "display_name": kernel}
    nbformat.write(notebook, path)
    return path


async def run(
    target: Path,
    parameters: dict[str, Any] | None = None,
    told: list[Any] | None = None,
    *,
    id: str = "r1",
    resume: str | None = None,
    kernel: str = "",
) -> Outcome:
    runner = Runner(FLOW_COMMAND, {**os.environ, "GREETING": "hello"})
    assert isinstance(runner, JobRunner)
    return await runner.run(
        target,
        parameters or {},
        run=id,
        folder=target.parent / "kept" / id,
        progress=(told if told is not None else []).append,
        resume=resume,
        kernel=kernel,
    )


async def test_a_notebook_leaves_results_files_log_and_record_in_its_folder(tmp_path: Path) -> None:
    work = """# look around
import os, pathlib, sys
import vgd_kernel as vgd
assert os.environ["GREETING"] == "hello"
assert pathlib.Path(os.environ["VGD_NOTEBOOK"]) == pathlib.Path.cwd() / "report.ipynb"
pathlib.Path("here").touch()
vgd.output("tables/sum.txt").write_text(str(n))
print("printed", n)
os.system("echo from a process >&2")
vgd.result("sum", n + 1)"""
    told: list[Any] = []
    outcome = await run(write(tmp_path / "report.ipynb", "n = 1", work), {"n": "41"}, told)
    folder = tmp_path / "kept" / "r1"
    assert outcome == Outcome(folder / "report.ipynb", {"sum": 42}, [folder / "tables" / "sum.txt"])
    assert (tmp_path / "here").exists(), "it runs in its own folder"
    assert [(each.done, each.of, each.text) for each in told] == [
        (0, 2, "cell 1: n = 1"), (1, 2, "cell 2: look around"),
    ]  # fmt: skip
    log = (folder / LOG).read_text()
    assert log.index("--- cell 2: look around\n") < log.index("printed 41\n")
    assert "from a process\n" in log
    record = json.loads((folder / RECORD).read_text())
    assert (record["run"], record["parameters"], record["results"]) == (
        "r1",
        {"n": 41},
        {"sum": 42},
    )


async def test_a_kernel_compiles_the_iri_grammar_only_when_it_is_used(tmp_path: Path) -> None:
    work = """import importlib.util, sys
assert importlib.util.find_spec("rfc3987_syntax")
import nbformat  # as plotly does to show a figure
assert not {"lark", "rfc3987_syntax"} & sys.modules.keys()"""
    await run(write(tmp_path / "chart.ipynb", "n = 1", work))


@pytest.mark.exhaustive
async def test_an_expected_error_is_kept_with_the_widgets_and_another_one_is_named(
    tmp_path: Path,
) -> None:
    path = write(
        tmp_path / "a {b}.ipynb",
        "n = 1",
        "1 / 0",
        "import ipywidgets\nipywidgets.IntSlider(n + 6)",
    )
    notebook = nbformat.read(path, 4)
    notebook.cells[1].metadata["tags"] = ["raises-exception"]
    notebook.metadata["kernelspec"] = {"name": "gone", "display_name": "Gone"}
    nbformat.write(notebook, path)
    outcome = await run(path, {"site": "Köln"}, kernel="python3")
    assert outcome.output is not None
    executed = nbformat.read(outcome.output, 4)
    assert executed.cells[2].outputs[0].ename == "ZeroDivisionError"
    (state,) = executed.metadata.widgets.values()
    assert 7 in [model["state"].get("value") for model in state["state"].values()]
    assert executed.metadata.kernelspec.name == "python3"
    # an error that nobody expects fails the run, and is the one that is named
    notebook.cells[2].source = "def f(n):\n    n + None\nf(n)"
    nbformat.write(notebook, path)
    with pytest.raises(TargetError) as caught:
        await run(path, {"n": 1}, kernel="python3", id="r2")
    assert str(caught.value).startswith("a {b}.ipynb, cell 3, line 3 (f(n)): TypeError: unsupp")
    log = (tmp_path / "kept" / "r2" / LOG).read_text()
    assert "TypeError" in log
    assert "without encryption" not in log, "others on the machine could read along"
    executed = nbformat.read(tmp_path / "kept" / "r2" / path.name, 4)
    errors = [out.ename for cell in executed.cells for out in cell.get("outputs", ())]
    assert errors == ["ZeroDivisionError", "TypeError"]


@pytest.mark.exhaustive
async def test_a_kernel_that_does_not_start_in_time_says_what_to_set(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    folder = tmp_path / "jupyter" / "kernels" / "slow"
    folder.mkdir(parents=True)
    spec = {"argv": ["sleep", "600"], "display_name": "Slow", "language": "python"}
    (folder / "kernel.json").write_text(json.dumps(spec))
    monkeypatch.setenv("JUPYTER_PATH", str(tmp_path / "jupyter"))
    monkeypatch.setenv("VGD_KERNEL_START_S", "1")
    with pytest.raises(TargetError, match=r"did not start.*within 1 s.*VGD_KERNEL_START_S"):
        await run(write(tmp_path / "report.ipynb", "n = 1", kernel="slow"))


@pytest.mark.long
async def test_a_kernel_that_dies_as_it_starts_is_started_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    folder = tmp_path / "jupyter" / "kernels" / "unlucky"
    folder.mkdir(parents=True)
    script = 'mkdir "$0" 2>/dev/null && exit 1; exec "$@"'  # as when one of its ports was taken
    kernel = [sys.executable, "-m", "ipykernel_launcher", "-f", "{connection_file}"]
    spec = {"argv": ["sh", "-c", script, str(tmp_path / "tried"), *kernel], "language": "python"}
    (folder / "kernel.json").write_text(json.dumps({**spec, "display_name": "Unlucky"}))
    monkeypatch.setenv("JUPYTER_PATH", str(tmp_path / "jupyter"))
    await run(write(tmp_path / "report.ipynb", "print(6 * 7, 'printed')", kernel="unlucky"))
    log = (tmp_path / "kept" / "r1" / LOG).read_text()
    assert log.index("is being restarted") < log.index("42 printed")


def slower(*values):
    return pytest.param(*values, marks=pytest.mark.long("integration/test_running.py"))


@pytest.mark.long
@pytest.mark.parametrize(
    ("call", "error"),
    [
        ("exit(1)", r"cell 2, line 2 \(exit\(1\)\): SystemExit: 1\."),
        ("os._exit(3)", r"cell 2, line 2 \(os._exit\(3\)\): the kernel exited with status 3 "),
        slower("quit('no data')", r"cell 2, line 2 .*: SystemExit: no data\."),
        slower("sys.exit(2)", r"cell 2, line 2 .*: SystemExit: 2\."),
        slower("os.kill(os.getpid(), 9)", "cell 2: the kernel was killed .* memory"),
        slower("os.kill(os.getpid(), 15)", "cell 2: the kernel was ended by the signal SIGTERM"),
    ],
)
async def test_a_nonzero_exit_fails_a_notebook_at_its_cell(tmp_path, call, error):
    cells = "import os, sys", f"n = 1\n{call}\nopen('after', 'w')", "open('after', 'w')"
    with pytest.raises(TargetError, match=error) as caught:
        await run(write(tmp_path / "a.ipynb", *cells))
    assert ("memory" in str(caught.value)) == ("memory" in error)
    assert not (tmp_path / "after").exists()


@pytest.mark.exhaustive
@pytest.mark.parametrize("call", ["exit()", slower("quit(0)"), slower("sys.exit(False)")])
async def test_a_clean_exit_skips_the_rest_of_a_notebook(tmp_path, call):
    cells = "import sys", f"{call}\nopen('after', 'w')", "open('after', 'w')"
    await run(write(tmp_path / "a.ipynb", *cells))
    assert not (tmp_path / "after").exists()


@pytest.mark.long("integration/test_running.py")
async def test_a_clean_exit_does_not_hide_a_failed_flow(tmp_path):
    source = """import vgd_kernel as vgd
flow = vgd.Flow()
flow.add("inject", once=True) >> flow.add("python", code="1 / 0")
run = flow.run()"""
    with pytest.raises(TargetError, match="division by zero"):
        await run(write(tmp_path / "a.ipynb", source, "exit()"))


@pytest.mark.exhaustive
async def test_a_cell_that_is_no_python_is_named_with_its_line(tmp_path: Path) -> None:
    path = write(tmp_path / "report.ipynb", "n = 1", "n = 2\ndef f(:")
    with pytest.raises(
        TargetError, match=r"cell 2, line 2 \(def f\(:\): SyntaxError: invalid syntax\."
    ):
        await run(path, {})


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("kernel", "text"),
    [("fortran77", "requires the kernel 'fortran77'.*python3"), ("", r"no kernelspec.*python3")],
)
async def test_a_notebook_without_a_kernel_is_told_which_there_are(
    tmp_path: Path, kernel: str, text: str
) -> None:
    with pytest.raises(TargetError, match=text):
        await run(write(tmp_path / "report.ipynb", "n = 1", kernel=kernel))


async def test_cancelling_ends_the_kernel_and_what_it_started(tmp_path: Path) -> None:
    work = """import os, subprocess, time
child = subprocess.Popen(["sleep", "600"], start_new_session=True)
open("pids", "w").write(f"{os.getpid()} {child.pid} .")
time.sleep(600)"""
    running = asyncio.create_task(run(write(tmp_path / "report.ipynb", "n = 1", work)))
    pids = tmp_path / "pids"
    await asyncio.to_thread(wait_until, lambda: pids.exists() and pids.read_text().endswith("."))
    running.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running
    wait_until(lambda: not any(is_alive(int(pid)) for pid in pids.read_text().split()[:2]))


FLOW: list[dict[str, Any]] = [
    {"id": "tab", "type": "tab", "label": "plant", "env": [
        {"name": "factor", "type": "num", "value": "2"},
    ]},
    {"id": "go", "type": "inject", "z": "tab", "props": [{"p": "payload"}], "payload": "1",
     "payloadType": "num", "wires": [["times"]]},
    {"id": "times", "type": "python", "z": "tab", "name": "times", "wires": [["out"]], "code": (
        "import vgd_kernel as vgd\n"
        "vgd.result('factor', env.get('factor'))\n"
        "vgd.output('seen.txt').write_text('x')\n"
        "msg['payload'] = msg['payload'] * env.get('factor')\n"
        "return msg"
    )},
    {"id": "out", "type": "debug", "z": "tab", "name": "product", "wires": []},
]  # fmt: skip


async def test_a_flow_is_started_with_its_parameters_and_ends_when_it_is_idle(
    tmp_path: Path,
) -> None:
    path = tmp_path / "plant.flow.json"
    path.write_text(json.dumps(FLOW))
    outcome = await run(path, {"factor": "3", "payload": 7})
    assert outcome.results == {"factor": 3, "product": 21}
    folder = tmp_path / "kept" / "r1"
    assert (outcome.output, outcome.files) == (None, [folder / "seen.txt"])
    assert "[product] payload: 21" in (folder / LOG).read_text()


async def test_an_error_that_nobody_caught_makes_a_flow_fail(tmp_path: Path) -> None:
    path = tmp_path / "plant.flow.json"
    path.write_text(json.dumps(FLOW))
    with pytest.raises(TargetError, match=r'^plant.flow.json: node "times": .*can\'t multiply'):
        await run(path, {"payload": "text", "factor": 1.5})


async def test_a_workflow_of_notebooks_goes_on_where_it_failed(tmp_path: Path) -> None:
    record = "import vgd_kernel as vgd\nvgd.result({!r}, {})"
    write(tmp_path / "load.ipynb", "rows = 1", record.format("table", "list(range(rows))"))
    ready = "import pathlib\nassert pathlib.Path('ready').exists(), 'not ready'"
    write(tmp_path / "fit.ipynb", "table = []", ready, record.format("size", "len(table)"))
    flow: list[dict[str, Any]] = [
        {"id": "tab", "type": "tab", "env": [{"name": "rows", "type": "num", "value": "2"}]},
        {"id": "go", "type": "inject", "z": "tab", "props": [], "wires": [["load"]]},
        {"id": "load", "type": "notebook", "z": "tab", "notebook": "load.ipynb", "wires": [["fit"]],
         "parameters": [{"p": "rows", "v": "rows", "vt": "env"}]},
        {"id": "fit", "type": "notebook", "z": "tab", "notebook": "fit.ipynb", "wires": [[]]},
    ]  # fmt: skip
    path = tmp_path / "train.flow.json"
    path.write_text(json.dumps(flow))
    with pytest.raises(TargetError, match=r"fit.ipynb, cell 2, line 2 .*: AssertionError"):
        await run(path, {"rows": 3})
    (tmp_path / "ready").touch()
    told: list[Any] = []
    outcome = await run(path, {"rows": 3}, told, id="r2", resume="r1")
    assert outcome.results == {"table": [0, 1, 2], "size": 3}
    assert outcome.files == [tmp_path / "kept" / "r2" / "fit" / "fit.ipynb"], "load ran before"
    # looked at now and then: a quick cell is not seen, the start of a kernel is
    assert any(each.text.startswith("fit.ipynb: ") for each in told)


@pytest.mark.exhaustive
async def test_a_retry_without_its_folder_starts_over_and_a_resume_is_refused(
    tmp_path: Path,
) -> None:
    """The first try took place on another server."""
    flow = [{"id": "t", "type": "tab"}, {"id": "go", "type": "inject", "z": "t", "wires": [[]]}]
    path = tmp_path / "book.flow.json"
    path.write_text(json.dumps(flow))
    with pytest.raises(TargetError, match="the run was on another server"):
        await run(path, id="r2", resume="r1")
    assert (await run(path, id="r1", resume="r1")).results == {}
