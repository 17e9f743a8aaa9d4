"""The user's interpreter is as it was after the last run stops; most runs never patch it."""

import subprocess
import sys
from pathlib import Path

import interpreter_state
import pytest
from kernels import kernel_manager

from vgd_kernel.system import thread_directory

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]

SETUP = f"""
import sys
sys.path.append({str(Path(interpreter_state.__file__).parent)!r})
from interpreter_state import changes, snapshot, standard_library_patches
before = snapshot()
assert before["grammar"]
import vgd_kernel as vgd

CODE = '''
import importlib, pathlib
text = pathlib.Path("t").with_suffix(".txt").read_text()
return {{"payload": importlib.import_module("helpers").PLACE + text}}
'''

def start(folder):
    flow = vgd.Flow()
    flow.add("python", name="code", code=CODE) >> flow.add("debug", name="out")
    flow.save(f"{{folder}}/test.flow.json")
    return vgd.Flow.load(f"{{folder}}/test.flow.json").run()

def check(run, expected):
    count = len(run.messages("out"))
    run.send("code", 0)
    run.wait()
    assert [msg["payload"] for msg in run.messages("out")[count:]] == [expected], run.logs()
"""

ONE_RUN = """
for _ in range(2):
    run = start("a")
    check(run, "a!")
    assert {"builtins.open", "builtins.__import__", "finders"} <= set(changes(before))
    assert "multiprocessing.spawn.get_preparation_data" in standard_library_patches(before)
    run.stop()
    assert changes(before) == [], changes(before)
"""

OVERLAPPING_RUNS = """
first, second = start("a"), start("b")
check(first, "a!")
first.stop()
check(second, "b!")
second.stop()
assert changes(before) == [], changes(before)
"""

WITHOUT_THREAD_DIRECTORIES = """
from vgd_kernel.system import thread_directory
thread_directory._unshare = lambda: None
"""

WITHOUT_A_RUN = """
from pathlib import Path
from vgd_kernel.engine.folder import RunFolder
folder = RunFolder.of_file(Path("a/test.flow.json"))
assert folder.wrap(lambda: Path("t.txt").read_text())() == "!"
assert changes(before) == [], changes(before)
"""

INTERRUPT = """
for first in ("pass", "import asyncio; await asyncio.sleep(0)"):
    flow = vgd.Flow()
    flow.inject(once=True).python(first + "; raise KeyboardInterrupt")
    with flow.run() as run:
        run.wait()
        assert "KeyboardInterrupt" in run.logs()[-1].text
"""

RANDOM = """
import random
state = random.getstate()
import vgd_kernel.services.base_client
assert random.getstate() == state
"""

LIBRARIES = """
import distributed, pandas, sqlalchemy, sqlite_vec
with distributed.Client(processes=False, n_workers=1, dashboard_address=None):
    before = snapshot()
    flow = vgd.Flow()
    (
        flow.add("json", name="json")
        >> flow.add("python", code="return msg", run_in="dask")
        >> flow.add("sql", query="SELECT 1 AS n", file="t.db")
        >> flow.add("debug", name="out")
    )
    with flow.run() as run:
        run.send("json", {"payload": "{}", "schema": {"type": "object"}})
        run.wait()
        assert run.messages("out"), run.logs()
    assert changes(before) == [], changes(before)
"""

COPIED_FUNCTIONS = """
import importlib, pathlib
pathlib.Path("late.py").write_text("from importlib import import_module\\nown_open = open")
run = start("a")
sys.path.insert(0, "")
import late
run.stop()
assert (late.own_open, late.import_module) == (open, importlib.import_module)
"""

IDLE_TABLE_LIBRARIES = """
import polars, pyarrow.fs
def functions():
    return polars.SQLContext.execute, pyarrow.fs._resolve_filesystem_and_path
originals = functions()
run = start("a")
check(run, "a!")
run.stop()
assert functions() == originals
"""


@pytest.fixture
def root(tmp_path):
    """Return a folder with two subfolders, which have another t.txt than itself."""
    (tmp_path / "t.txt").write_text("root")
    for name in ("a", "b"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "t.txt").write_text("!")
        (tmp_path / name / "helpers.py").write_text(f"PLACE = {name!r}\n")
    return tmp_path


@pytest.mark.parametrize(
    "code",
    [
        ONE_RUN,
        OVERLAPPING_RUNS,
        WITHOUT_THREAD_DIRECTORIES + ONE_RUN,
        WITHOUT_A_RUN,
        INTERRUPT + ONE_RUN,
        LIBRARIES,
        IDLE_TABLE_LIBRARIES,
        COPIED_FUNCTIONS,
    ],
    ids=[
        "one run",
        "overlapping runs",
        "as on macOS",
        "preview",
        "an interrupt in a node",
        "Dask, SQLite and a schema",
        "pyarrow and polars",
        "a module that copies a function",
    ],
)
def test_a_fresh_interpreter_is_unchanged(root, code):
    command = (sys.executable, "-P", "-c", SETUP + code)
    result = subprocess.run(command, cwd=root, capture_output=True, text=True)
    assert result.returncode == 0, result.stderr


AFTER_THE_MAIN_THREAD_ENTERED_A_FOLDER = """
import os, pyarrow, pyarrow.parquet
from vgd_kernel.system import patches, thread_directory
table = pyarrow.table({"key": range(50), "value": range(50)})
pyarrow.parquet.write_to_dataset(table, "first", ["key"])  # starts all of Arrow's threads
with patches.runs:
    thread_directory.change("a")
os.chdir("../b")
pyarrow.parquet.write_to_dataset(table, "second", ["key"])
"""


def test_threads_of_arrow_from_before_a_run_write_to_the_current_directory(root):
    command = (sys.executable, "-P", "-c", AFTER_THE_MAIN_THREAD_ENTERED_A_FOLDER)
    subprocess.run(command, cwd=root, check=True)
    assert len(list(root.glob("b/second/*/*.parquet"))) == 50


IN_THE_WORKING_DIRECTORY = """
import pathlib
pathlib.Path("sales.csv").write_text("region,units\\nnorth,3\\nsouth,50\\n")
pathlib.Path("rates.py").write_text("VAT = 2")

def patched():
    return standard_library_patches(before) + snapshot()["finders"]

PROBE = '''
import sys, rates
assert open("t.txt").read() == "root" and rates.VAT == 2
return {"payload": sys.modules["__main__"].patched()}
'''
built = vgd.Flow()
rows = built.read_table("sales.csv").filter_rows(vgd.col("units") > 40).write_table("big.csv")
rows.python(PROBE, name="loop").python(PROBE, name="thread", run_in="thread")
for is_saved in (False, True):
    flow = vgd.Flow.load(built.save()) if is_saved else built
    with flow.run() as run:
        run.wait(None)
        seen = [run.output("loop"), run.output("thread"), patched()]
    assert seen == [[], [], []], seen
"""


def test_a_flow_in_the_working_directory_patches_nothing_in_the_standard_library(root):
    (root / "script.py").write_text(SETUP + IN_THE_WORKING_DIRECTORY)
    result = subprocess.run((sys.executable, "script.py"), cwd=root, capture_output=True, text=True)
    assert result.returncode == 0, result.stderr


AUTORELOAD = """
import os, pathlib, sys, time
from IPython import InteractiveShell
sys.path.insert(0, os.getcwd())
file, shell = pathlib.Path("vat.py"), InteractiveShell.instance()
file.write_text("RATE = 2\\ndef gross(x):\\n    return x * RATE\\n")
for cell in ("%load_ext autoreload", "%autoreload 2", "from vat import gross"):
    shell.run_cell(cell).raise_error()
import vgd_kernel as vgd
flow = vgd.Flow()
flow.inject().python("import vat; return {'payload': vat.gross(1)}").debug()
assert flow.call({})["payload"] == 2
module = sys.modules["vat"]
file.write_text("RATE = 3\\ndef gross(x):\\n    return x * RATE + 30\\n")
os.utime(file, (time.time() + 2,) * 2)
assert flow.call({})["payload"] == shell.user_ns["gross"](1) == 33
assert sys.modules["vat"] is module
pathlib.Path("shop.py").write_text("from vat import RATE")
shell.run_cell("import shop").raise_error()
flow = vgd.Flow()
flow.inject().python("import shop; return {'payload': shop.RATE}").debug()
assert flow.call({})["payload"] == 3
file.write_text("RATE = 4")
os.utime(file, (time.time() + 4,) * 2)
shell.run_cell("pass")
with flow.run() as run:
    assert ["importlib.reload(shop)" in line.text for line in run.logs()] == [True], run.logs()
assert shell.user_ns["shop"].RATE == 3
"""


def test_a_run_and_autoreload_agree_on_an_edited_module(tmp_path):
    subprocess.run((sys.executable, "-c", AUTORELOAD), cwd=tmp_path, check=True)


RELATIVE = """
import importlib.util, pathlib, sys, time
import vgd_kernel as vgd
pathlib.Path("src").mkdir()
pathlib.Path("src/mine.py").write_text("VALUE = 1")
pathlib.Path("a/only.py").write_text("")
flow = vgd.Flow()
flow.inject(once=True).python('''
import importlib.metadata, importlib.util, only, pathlib, time
importlib.util.find_spec("missing"), list(importlib.metadata.distributions())
pathlib.Path("working").touch()
while pathlib.Path("working").exists():
    time.sleep(0.01)
''', run_in="thread")
flow.save("a/relative.flow.json")
sys.path.append("src")
with flow.run() as run:
    while not pathlib.Path("a/working").exists():
        time.sleep(0.01)
    try:
        assert importlib.util.find_spec("only") is None
    finally:
        pathlib.Path("a/working").unlink()
    assert [line.text for line in run.logs()] == []
import mine
"""


def test_imports_of_a_node_do_not_change_what_the_user_finds(root):
    subprocess.run((sys.executable, "-c", RELATIVE), cwd=root, check=True)


LAZY = """
import vgd_kernel as vgd
flow = vgd.Flow()
flow.inject().python("import polars; return {'payload': polars.scan_csv('t.csv')}").debug()
flow.save("a/lazy.flow.json")
assert flow.call({})["payload"].collect().item() == "a"
"""


@pytest.mark.skipif(
    not thread_directory.is_supported(), reason="this system denies unshare(CLONE_FS)"
)
def test_a_library_that_a_node_imports_first_keeps_the_flows_folder(root):
    (root / "t.csv").write_text("place\nroot\n")
    (root / "a" / "t.csv").write_text("place\na\n")
    subprocess.run((sys.executable, "-c", LAZY), cwd=root, check=True)


def test_the_client_draws_no_random_numbers():
    subprocess.run((sys.executable, "-c", RANDOM), check=True)


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "code"),
    [
        ("python3", ONE_RUN + OVERLAPPING_RUNS),
        ("vgd", ONE_RUN + OVERLAPPING_RUNS),
        ("python3", IN_THE_WORKING_DIRECTORY),
    ],
    ids=["python3", "vgd", "during a run in the working directory"],
)
def test_a_kernel_is_unchanged(root, name, code):
    manager = kernel_manager(name)
    manager.start_kernel(cwd=str(root))
    client = manager.blocking_client()
    client.start_channels()
    try:
        client.wait_for_ready(timeout=60)
        reply = client.execute_interactive(SETUP + code, timeout=120)
        assert reply["content"]["status"] == "ok", reply["content"]
    finally:
        client.stop_channels()
        manager.shutdown_kernel(now=True)
