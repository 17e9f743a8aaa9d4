"""The later runs of a backfill or a loop are forked from a warm parent, and behave as cold ones."""

import asyncio
import os
import secrets
import subprocess
import sys
from contextlib import suppress

import nbformat
import psutil
import pytest
from processes import is_alive
from servers import TOKEN, always_up
from waiting import until, wait_until

from vgd_kernel import Flow
from vgd_kernel.features.jobs.run_services import FLOW_COMMAND
from vgd_kernel.features.jobs.running import series
from vgd_kernel.features.jobs.running.folder import LOG, SERIES
from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.features.jobs.running.runner import Runner
from vgd_kernel.services.run_record import read_record
from vgd_kernel.system.host import CAN_FORK_LIBRARIES

pytestmark = pytest.mark.integration

REPORT = """import sys, vgd_kernel as vgd
vgd.result("is_forked", "warm_parent" in str(sys.orig_argv))"""

LIBRARIES = """
import builtins, multiprocessing, os, random, sys, uuid
import numpy as np, pandas as pd, plotly.express as px, plotly.io, polars as pl
import vgd_kernel as vgd

table = pd.DataFrame(np.arange(90).reshape(3, 30)).rename(columns=str)
display(table)
px.line(table, x="0", y="1").show()
print(pl.from_pandas(table).group_by("0").len().height, (np.ones((200, 200)) @ np.ones(200))[0])
print(pd.options.display.max_columns, plotly.io.renderers.default, sys.path, sys.flags)
print(os.getcwd(), os.getsid(0) == os.getpid(), repr(sys.__stdin__.read()))
print(sorted(os.environ), os.environ["JPY_PARENT_PID"] == str(os.getppid()))
print(hasattr(builtins, "left"), hasattr(pd, "left"), "papermill" in sys.modules)
builtins.left = pd.left = 1
key = multiprocessing.current_process().authkey.hex()
vgd.result("random", [np.random.rand(), random.random(), str(uuid.uuid4()), key])
unclosed = open(vgd.output("unclosed.txt"), "w")
unclosed.write("flushed at exit");
"""

WAITS = """
import os, pathlib, subprocess, time
child = subprocess.Popen(["sleep", "600"], start_new_session=True)
try:
    pathlib.Path("pids.new").write_text(f"{os.getppid()} {os.getpid()} {child.pid}")
    os.rename("pids.new", "pids")
    while not os.path.exists("continue"):
        time.sleep(0.02)
    child.kill()
finally:
    print("cleaned up")
"""


def write(path, kernel="python3"):
    """Write a notebook that executes its parameter `code`."""
    sources = 'code = ""\nday = ""\npassword = ""', "exec(code)", REPORT
    notebook = nbformat.v4.new_notebook(cells=list(map(nbformat.v4.new_code_cell, sources)))
    notebook.cells[0].metadata["tags"] = ["parameters"]
    notebook.metadata["kernelspec"] = {"name": kernel, "display_name": kernel}
    nbformat.write(notebook, path)
    return path


class Runs:
    """The runs of one series."""

    def __init__(self, folder, kernel="python3", **variables):
        self.notebook = write(folder / "day.ipynb", kernel)
        self.runner = Runner(FLOW_COMMAND, os.environ | variables)

    async def start(self, code="", **parameters):
        self.folder = self.notebook.with_name("runs") / secrets.token_hex(4)
        return await self.runner.run(
            self.notebook,
            {"code": code, **parameters},
            run=self.folder.name,
            folder=self.folder,
            progress=lambda _: None,
            variables={SERIES: "backfill"},
        )

    def run(self, code="", **parameters):
        return asyncio.run(self.start(code, **parameters))

    def is_forked(self, code=""):
        return self.run(code).results["is_forked"]

    async def waiting(self):
        """Start a run that waits; return it, and the IDs of its process, kernel and child."""
        file = self.notebook.with_name("pids")
        for name in ("pids", "continue"):
            file.with_name(name).unlink(missing_ok=True)
        run = asyncio.ensure_future(self.start(WAITS))
        await until(lambda: file.exists() or run.done())
        return run, [int(pid) for pid in file.read_text().split()]

    def close(self):
        asyncio.run(self.runner.close())


@pytest.fixture
def new_runs(tmp_path, no_leak):
    made = []

    def make(*arguments, **variables):
        made.append(Runs(tmp_path, *arguments, **variables))
        return made[-1]

    yield make
    for runs in made:
        runs.close()


@pytest.fixture(scope="module")
def warm(tmp_path_factory):
    """A series whose first run has succeeded."""
    runs = Runs(tmp_path_factory.mktemp("warm"))
    assert not runs.is_forked()
    yield runs
    runs.close()


def shown(outcome):
    """Return the text, the table and the chart that `LIBRARIES` has shown."""
    outputs = nbformat.read(outcome.output, 4).cells[2].outputs
    text = "".join(output.get("text", "") for output in outputs)
    data = [output["data"] for output in outputs if "data" in output]
    return text, data[:2]


@pytest.mark.parametrize("kernel", ["python3", pytest.param("vgd", marks=pytest.mark.long)])
def test_forked_runs_show_what_the_first_shows_and_share_nothing(new_runs, kernel):
    runs = new_runs(kernel)
    first, *later = outcomes = [runs.run(LIBRARIES) for _ in range(3)]
    assert [each.results["is_forked"] for each in outcomes] == [False, *[CAN_FORK_LIBRARIES] * 2]
    for outcome in later:
        assert shown(outcome) == shown(first)
        assert [file.read_text() for file in outcome.files] == ["flushed at exit"]
    assert len({value for each in outcomes for value in each.results["random"]}) == 12


def test_a_loop_forks_its_later_items_and_the_idle_parent_ends(tmp_path, monkeypatch, no_leak):
    monkeypatch.setattr(series, "IDLE_S", 10)
    flow = Flow("loop")
    items = flow.for_each(code=["1", "2"], at_once=1)
    rows = items.notebook(str(write(tmp_path / "day.ipynb"))).collect().output()
    assert list(rows["is_forked"]) == [False, CAN_FORK_LIBRARIES]


@pytest.mark.long
def test_a_backfill_forks_its_later_days_but_no_other_run(tmp_path):
    write(tmp_path / "day.ipynb")
    script = """import vgd_kernel as vgd
job = vgd.schedule("day.ipynb", "0 0 1 1 *", into="day", timezone="UTC")
job.backfill("2020-01-01", "2022-01-01")
assert not job.run()["results"]["is_forked"]"""
    with always_up(tmp_path) as server:
        variables = os.environ | {"VGD_SERVER_URL": server.api, "VGD_SERVER_TOKEN": TOKEN}
        command = [sys.executable, "-P", "-c", script]
        subprocess.run(command, cwd=tmp_path, env=variables, check=True)
    forks = sorted(read_record(x)["results"]["is_forked"] for x in tmp_path.glob("runs/day-*"))
    assert forks == [False, False, *[CAN_FORK_LIBRARIES] * 2]


def test_a_forked_run_has_its_log_its_errors_and_only_its_own_secrets(warm):
    code = "import os; print('uses', password); os.system('echo from a program >&2')"
    assert warm.run(code, password="open-sesame-1").results["is_forked"] == CAN_FORK_LIBRARIES
    log = (warm.folder / LOG).read_text()
    assert "--- cell 2: exec(code)\n" in log
    assert "uses [secret]\n" in log
    assert "sesame" not in log
    with pytest.raises(TargetError, match=r"cell 2.*ValueError: open-sesame-1"):
        warm.run("raise ValueError('open-' + 'sesame-1')")  # it is no secret of this run
    with pytest.raises(TargetError, match=r"cell 2.*the kernel exited with status 3"):
        warm.run("import os; os._exit(3)")


@pytest.mark.asyncio
async def test_a_canceled_run_cleans_up_and_leaves_no_process(warm):
    run, pids = await warm.waiting()
    assert [child.pid for child in psutil.Process(pids[0]).children(recursive=True)] == pids[1:]
    run.cancel()
    with pytest.raises(asyncio.CancelledError):
        await run
    assert "cleaned up\n" in (warm.folder / LOG).read_text()
    await until(lambda: not any(map(is_alive, pids)))


@pytest.mark.asyncio
async def test_a_killed_run_fails_and_its_kernel_ends(warm):
    run, (process, kernel, child) = await warm.waiting()
    psutil.Process(child).kill()
    psutil.Process(process).kill()
    with pytest.raises(TargetError, match="ended unexpectedly with exit code -9"):
        await run
    await until(lambda: not is_alive(kernel))


@pytest.mark.asyncio
async def test_a_run_outlives_its_parent_and_later_runs_get_a_new_one(warm):
    run, (process, *_) = await warm.waiting()
    if CAN_FORK_LIBRARIES:
        (parent,) = warm.runner._warm_parents._parents.values()
        assert psutil.Process(process).ppid() == parent._running[0].pid
        parent._running[0].kill()
        await until(lambda: not parent.is_running)
    warm.notebook.with_name("continue").touch()
    assert (await run).results["is_forked"] == CAN_FORK_LIBRARIES
    assert (await warm.start()).results["is_forked"] == CAN_FORK_LIBRARIES


@pytest.mark.exhaustive
def test_a_local_module_wins_over_a_library_of_the_parent(warm):
    (module := warm.notebook.with_name("yaml.py")).write_text("is_local = True")
    try:
        assert not warm.is_forked("import yaml; assert yaml.is_local")
    finally:
        module.unlink()


@pytest.mark.parametrize(
    "code",
    [
        "import os; os.environ['OMP_NUM_THREADS'] = '1'",
        pytest.param("get_ipython().run_line_magic('env', 'TZ=UTC')", marks=pytest.mark.long),
        pytest.param("import sys; sys.path.insert(0, 'lib')", marks=pytest.mark.long),
        pytest.param("import os; os.chdir('..')", marks=pytest.mark.long),
        pytest.param("import os; os.mkdir('site/new-1.dist-info')", marks=pytest.mark.long),
    ],
)
def test_runs_stay_cold_if_the_first_changes_what_imports_depend_on(new_runs, tmp_path, code):
    (tmp_path / "site").mkdir()
    runs = new_runs(PYTHONPATH=str(tmp_path / "site"))
    assert [runs.is_forked(code), runs.is_forked()] == [False, False]


@pytest.mark.long
def test_a_new_package_an_edit_or_a_failure_makes_the_next_run_a_first_one(new_runs, tmp_path):
    (tmp_path / "site").mkdir()
    runs = new_runs(PYTHONPATH=str(tmp_path / "site"))
    with pytest.raises(TargetError):
        runs.run("1 / 0")
    assert [runs.is_forked(), runs.is_forked()] == [False, CAN_FORK_LIBRARIES]
    (tmp_path / "site/new-1.dist-info").mkdir()
    assert [runs.is_forked(), runs.is_forked()] == [False, CAN_FORK_LIBRARIES]
    runs.notebook.write_text(runs.notebook.read_text().replace("exec(code)", "exec(code);"))
    assert not runs.is_forked()


@pytest.mark.long
def test_startup_code_of_the_user_keeps_runs_cold(new_runs, tmp_path):
    (tmp_path / "site").mkdir()
    (tmp_path / "site/sitecustomize.py").write_text("import random; random.seed(1)")
    startup = tmp_path / "ipython/profile_default/startup"
    startup.mkdir(parents=True)
    (startup / "threads.py").write_text("import os; os.environ['OMP_NUM_THREADS'] = '7'")
    for variables in ({"PYTHONPATH": "site"}, {"IPYTHONDIR": "ipython"}):
        runs = new_runs(**{name: str(tmp_path / path) for name, path in variables.items()})
        assert [runs.is_forked(), runs.is_forked()] == [False, False]


@pytest.mark.long
def test_the_parent_leaves_out_a_module_that_imports_another_package(new_runs):
    runs = new_runs()
    code = "import plotly.basewidget, sklearn.linear_model as m; m.Ridge().fit([[1], [2]], [1, 2])"
    assert not runs.is_forked(code)
    check = "import sys; assert 'sklearn' in sys.modules and 'ipywidgets' not in sys.modules\n"
    assert runs.is_forked(check * CAN_FORK_LIBRARIES + code) == CAN_FORK_LIBRARIES


@pytest.mark.long
def test_the_runs_of_a_killed_server_clean_up_and_end_with_their_parent(tmp_path):
    write(tmp_path / "day.ipynb")
    loop = f"for_each(code=['1', {WAITS!r}], at_once=1).notebook('day.ipynb').collect().output()"
    command = [sys.executable, "-c", f"from vgd_kernel import Flow; Flow('loop').{loop}"]
    with psutil.Popen(command, cwd=tmp_path) as server:
        try:
            wait_until((tmp_path / "pids").exists)
            family = server.children(recursive=True)
        finally:
            with suppress(psutil.NoSuchProcess):
                server.kill()
    assert len(family) >= 3 + CAN_FORK_LIBRARIES
    wait_until(lambda: not any(is_alive(process.pid) for process in family))
