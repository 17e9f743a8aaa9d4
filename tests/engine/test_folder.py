"""Runs of several folders in one process: their files, their code and their imports."""

import asyncio
import importlib
import os
import sys
import time
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType

import pytest
import pytest_asyncio

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.equipment import runtime_services
from vgd_kernel.model import FlowDocument, function_node, installed
from vgd_kernel.system import thread_directory
from vgd_kernel.toolkit.telemetry.events import DebugMessage, LogRecord

pytestmark = [pytest.mark.asyncio, pytest.mark.exhaustive]

per_thread = pytest.mark.skipif(
    not thread_directory.is_supported(), reason="this system denies unshare(CLONE_FS)"
)


class Flow:
    """One node, and a debug node behind it."""

    def __init__(self):
        self.values, self.logs = [], []

    def observe(self, event):
        if isinstance(event, DebugMessage):
            self.values.append(event.value)
        elif isinstance(event, LogRecord) and event.level in ("warn", "error"):
            self.logs.append(event.text)

    async def ask(self, **msg):
        """Return the payload that comes of a message, or else the last line of the log."""
        self.values.clear()
        self.run.send("node", msg)
        await self.run.idle()
        return self.values[0] if self.values else self.logs[-1]


@pytest.fixture
def root(tmp_path, monkeypatch):
    """Return the process's directory; it and its folders a and b[1] each have t.txt and helpers."""
    for name, folder in (("root", tmp_path), ("a", tmp_path / "a"), ("b", tmp_path / "b[1]")):
        folder.mkdir(exist_ok=True)
        (folder / "t.txt").write_text(name)
        (folder / "t.csv").write_text(f"place,n\n{name},1\n")
        (folder / "own_code.py").write_text(f"PLACE = {name!r}\nclass Thing:\n    place = PLACE\n")
    monkeypatch.chdir(tmp_path)
    yield tmp_path
    sys.modules.pop("own_code", None)


@pytest_asyncio.fixture
async def launch(root):
    flows = []

    async def launch(name, node, *, registry=None, **options):
        flow = Flow()
        entries = [
            {"id": "tab", "type": "tab"},
            {"id": "node", "z": "tab", "wires": [["out"]], **node},
            {"id": "out", "type": "debug", "z": "tab", "wires": []},
        ]
        folder = RunFolder(root / name, **options)
        options = RunOptions(services=runtime_services(), observer=flow.observe, folder=folder)
        flow.run = await start(FlowDocument(entries), registry or installed(), options)
        flows.append(flow)
        return flow

    yield launch
    for flow in flows:
        await flow.run.stop()


def python(expression, imports="", **fields):
    return {"type": "python", "code": f"{imports}\nreturn {{'payload': {expression}}}", **fields}


THREAD = """
import threading
seen = []
thread = threading.Thread(target=lambda: seen.append(open_text('t.txt')))
thread.start(); thread.join()
"""
READ = "from pathlib import Path\ndef open_text(name): return Path(name).read_text()\n"
LATER = f"""{READ}
import asyncio
async def later():
    await asyncio.sleep(0)
    return open_text("t.txt")
"""
PICKLE = "from pickle import dumps, loads"

CODE = {
    "open": python("open_text('t.txt')", READ),
    "await": python("await later()", LATER),
    "task": python("await asyncio.create_task(later())", LATER),
    "to_thread": python("await asyncio.to_thread(open_text, 't.txt')", LATER),
    "own thread": python("seen[0]", READ + THREAD),
    "subprocess": python("subprocess.getoutput('cat t.txt')", "import subprocess"),
    "in a thread": python("open_text('t.txt')", READ, run_in="thread"),
    "in a process": python("open_text('t.txt')", READ, run_in="process"),
    "at start": {
        "type": "python",
        "code": READ + "TEXT = open_text('t.txt')\ndef handle(msg): return {'payload': TEXT}",
    },
    "function": {
        "type": "function", "language": "python",
        "func": "import own_code\nreturn {'payload': own_code.PLACE}",
    },
    "import": python("own_code.PLACE", "import own_code"),
    "import in a thread": python("PLACE", "from own_code import PLACE", run_in="thread"),
    "import in a process": python("PLACE", "from own_code import PLACE", run_in="process"),
    "import_module": python("importlib.import_module('own_code').PLACE", "import importlib"),
    "unpickle": python(r"pickle.loads(b'cown_code\nThing\n.').place", "import pickle"),
    "pickle": python("loads(dumps(own_code.Thing())).place", "import own_code\n" + PICKLE),
    "exec": {"type": "exec", "command": "cat t.txt", "addpay": "", "wires": [["out"], [], []]},
    "file in": {"type": "file in", "filename": "t.txt", "filenameType": "str", "format": "utf8"},
}  # fmt: skip


@pytest.mark.starts("python", "sh")
@per_thread
@pytest.mark.integration
@pytest.mark.parametrize("node", CODE.values(), ids=CODE)
async def test_each_run_of_a_process_has_its_own_files_and_modules(launch, root, node):
    flows = [await launch(name, node) for name in ("a", "b[1]", ".")]
    for _ in range(2):
        assert await asyncio.gather(*(flow.ask() for flow in flows)) == ["a", "b", "root"]
    assert [flow.logs for flow in flows] == [[], [], []]
    assert Path.cwd() == await asyncio.to_thread(Path.cwd) == root


@per_thread
@pytest.mark.integration
async def test_a_node_type_of_a_package_is_in_the_folder_without_doing_anything(launch):
    @function_node(category="function")
    def reader(payload: str) -> str:
        """Reads a file."""
        return Path(payload).read_text()

    registry = installed().copy()
    registry.add(reader)
    flow = await launch("a", {"type": "reader"}, registry=registry)
    assert await flow.ask(payload="t.txt") == "a"


@per_thread
@pytest.mark.integration
async def test_a_query_finds_the_files_and_the_database_of_its_folder(launch, root):
    query = {"type": "sql", "engine": "duckdb", "query": "SELECT place FROM 't.csv'"}
    flows = [await launch(name, query) for name in ("a", ".")]
    assert [await flow.ask() for flow in flows] == [[{"place": "a"}], [{"place": "root"}]]
    await (await launch("a", {"type": "sql", "file": "d.db", "query": "CREATE TABLE t (n)"})).ask()
    assert [path.parent.name for path in root.rglob("d.db")] == ["a"]


async def test_tables_are_read_and_written_in_a_folder_with_any_name(launch, root):
    flow = await launch("b[1]", {"type": "read table", "path": "*.csv", "atStart": False})
    table = await flow.ask()
    assert list(table["place"]) == ["b"]
    await (await launch("b[1]", {"type": "write table", "path": "u.csv"})).ask(payload=table)
    assert [path.parent.name for path in root.rglob("u.csv")] == ["b[1]"]
    missing = await launch("a", {"type": "read table", "path": "no.csv", "atStart": False})
    assert "File not found: no.csv" in await missing.ask()


async def test_packages_import_their_parts_and_a_new_run_gets_the_changed_code(launch, root):
    package = root / "a" / "own_package"
    package.mkdir()
    (package / "__init__.py").write_text("from .part import Row\n")
    part = (
        "from __future__ import annotations\nimport dataclasses, own_code\n"
        "@dataclasses.dataclass\nclass Row:\n    text: str = own_code.PLACE + '{}'\n"
    )
    node = python("own_package.part.Row().text", "import own_package.part")
    (package / "part.py").write_text(part.format(1))
    first = await launch("a", node)
    assert await first.ask() == "a1"
    assert not first.run.options.folder.modules.has_changed()
    (package / "part.py").write_text(part.format(22))
    assert first.run.options.folder.modules.has_changed()
    second = await launch("a", node)
    assert (await first.ask(), await second.ask()) == ("a1", "a22")
    assert "No module named 'own_package" in await (await launch("b[1]", node)).ask()
    for flow in (first, second):
        await flow.run.stop()
    assert not {"own_package", "own_package.part", "own_code"} & sys.modules.keys()


async def test_a_file_beside_the_flow_hides_no_installed_module(launch, root):
    for name in ("json", "pydantic"):
        (root / "a" / f"{name}.py").write_text("raise SystemExit")
    flow = await launch("a", python("json.dumps(1)", "import json, pydantic"))
    assert await flow.ask() == "1"
    assert ["pydantic.py was not imported" in line for line in flow.logs] == [True]


@pytest.mark.starts("sh")
@per_thread
@pytest.mark.integration
@pytest.mark.parametrize("kind", ["open", "file in", "import", "exec"])
async def test_a_file_that_only_the_working_directory_has_is_not_used(launch, root, kind):
    (root / "empty").mkdir()
    flow = await launch("empty", CODE[kind])
    flow.run.send("node", {})
    await flow.run.idle()
    assert "root" not in flow.values


async def test_a_flow_appends_in_its_own_folder(launch, root):
    (root / "log.txt").write_text("mine")
    node = {"type": "file", "filename": "log.txt", "filenameType": "str", "overwriteFile": False}
    await (await launch("a", node)).ask(payload="written")
    assert (root / "log.txt").read_text() == "mine"
    assert (root / "a" / "log.txt").read_text().strip() == "written"


@per_thread
@pytest.mark.integration
@pytest.mark.parametrize("kind", ["open", "file in", "import"])
async def test_a_run_follows_its_folder_and_never_falls_into_another_one(launch, root, kind):
    flow = await launch("a", CODE[kind])
    (root / "a").rename(root / "moved")
    assert await flow.ask() == "a"
    assert "folder moved" in flow.logs[0]


@per_thread
@pytest.mark.integration
async def test_code_in_a_deleted_folder_writes_nowhere_else(launch, root):
    flow = await launch("gone", python("os.mkdir('made')", "import os"))
    assert "made" in await flow.ask()
    assert "no longer exists" in flow.logs[0]
    assert not (root / "made").exists()


@pytest.mark.parametrize(
    "node",
    [
        {"type": "file", "filename": "out/t.txt", "filenameType": "str", "createDir": True},
        {"type": "file in", "filename": "t.txt", "filenameType": "str", "format": "utf8"},
        python("own_code.PLACE", "import own_code"),
        python("open('t.txt').read()"),
    ],
)
async def test_a_missing_folder_is_a_fault_and_is_neither_replaced_nor_recreated(
    launch, root, node
):
    flow = await launch("gone", node)
    assert "gone no longer exists. Redeploy the flow" in str(flow.run.faults()[0])
    await flow.ask(payload="x")
    assert flow.values == []
    assert not (root / "gone").exists()


async def test_a_flow_without_files_or_code_does_not_need_its_folder(launch):
    flow = await launch("gone", {"type": "change", "rules": []})
    assert flow.run.faults() == ()


@pytest.mark.starts("python", "sh")
async def test_without_directories_for_threads_code_finds_its_file_or_says_why_not(
    launch, monkeypatch
):
    monkeypatch.setattr(thread_directory, "_unshare", lambda: None)
    for kind in ("open", "to_thread", "in a thread", "in a process", "exec", "import"):
        assert await (await launch("a", CODE[kind])).ask() == "a", kind
    flow = await launch("a", python("os.listdir('.')", "import os"))
    assert "cannot use the relative path" in await flow.ask()
    assert "no per-thread" in flow.logs[0]
    assert os.listdir(".")  # noqa: PTH208 - outside of runs nothing is refused


@per_thread
@pytest.mark.integration
async def test_arrows_threads_do_not_keep_the_folder_of_a_run(launch, root):
    import pandas as pd

    write = "pd.DataFrame({'k': [1], 'v': [2]}).to_parquet('parts', partition_cols=['k'])"
    pd.DataFrame({"v": [1]}).to_parquet("whole.parquet")
    await (await launch("a", python(write, "import pandas as pd"))).ask()
    pd.DataFrame({"k": [3], "v": [4]}).to_parquet("parts", partition_cols=["k"])
    assert [pd.read_parquet(x / "parts")["v"].tolist() for x in (root / "a", root)] == [[2], [4]]
    assert pd.read_parquet("parts")["v"].tolist() == [4]


@per_thread
@pytest.mark.integration
async def test_polars_finds_the_files_of_its_caller_wherever_its_threads_are(launch, root):
    import polars as pl

    assert pl.read_csv("t.csv")["place"].item() == "root"
    flow = await launch("a", python("pl.read_csv('t.csv')['place'].item()", "import polars as pl"))
    assert await flow.ask() == "a"
    query = "SELECT place FROM read_csv('t.csv')"
    flow = await launch("a", python(f"pl.sql({query!r}, eager=True).item()", "import polars as pl"))
    assert (await flow.ask(), pl.sql(query, eager=True).item()) == ("a", "root")
    pl.scan_csv("t.csv").sink_csv(pl.PartitionBy("parts", key="n"), mkdir=True)
    assert (root / "parts" / "n=1").is_dir()
    pl.scan_csv("t.csv").sink_csv("copy.csv")
    assert (root / "copy.csv").read_text() == (root / "t.csv").read_text()


@per_thread
@pytest.mark.parametrize(
    ("call", "warnings"),
    [
        ("duckdb.read_csv", 1),
        ("duckdb.connect().read_csv", 0),
    ],
)
async def test_files_in_a_pool_of_the_whole_process_get_a_warning(launch, call, warnings):
    flow = await launch("a", python(f"{call}('t.csv')"))
    await flow.run.idle()
    assert sum("whose workers stay" in text for text in flow.logs) == warnings


@per_thread
@pytest.mark.integration
async def test_libraries_read_relative_paths_as_before_a_run(launch, root, monkeypatch):
    import polars as pl
    from pyarrow import dataset, parquet

    await (await launch("a", python("1"))).ask()
    (here := root / "site=x[1]").mkdir()
    monkeypatch.chdir(here)
    pl.DataFrame({"v": [1]}).write_parquet("part/year=2024/f.parquet", mkdir=True)
    Path("link").symlink_to("part/year=2024")
    assert pl.read_parquet("part/*/*.parquet", hive_partitioning=True).rows() == [(1, 2024)]
    table = dataset.dataset("part/year=2024/f.parquet", partitioning="hive").to_table()
    assert table.to_pylist() == [{"v": 1, "year": 2024}]
    parquet.write_table(table, "link/../w.parquet")
    assert Path("part/w.parquet").exists()
    files = ["part/year=2024/f.parquet"]
    for source in (files, "part/year=2024"):
        data = dataset.dataset(source, partitioning=["key"], partition_base_dir="part")
        assert (data.files, data.to_table()["key"].to_pylist()) == (files, ["year=2024"])


MODEL = """
import dataclasses, enum, threading
LOCK = threading.Lock()
class State(enum.Enum):
    OK = 1
@dataclasses.dataclass
class Record:
    state: State = State.OK
    def locked(self):
        return LOCK.locked()
class Refusal(Exception):
    pass
def square(x):
    return x * x
"""


@pytest.mark.starts("python")
@pytest.mark.integration
@pytest.mark.parametrize("run_in", ["process", "dask"])
async def test_classes_of_the_folder_are_the_same_in_another_process(launch, root, run_in):
    import distributed

    (root / "a" / "model.py").write_text(MODEL)
    code = "[msg['payload'] == model.Record(), model.Record()]"
    with distributed.Client(n_workers=1, dashboard_address=None):
        flow = await launch("a", python(code, "import model", run_in=run_in))
        model = flow.run.options.folder.module("model", may_import=True)
        assert await flow.ask(payload=model.Record()) == [True, model.Record()]
        await flow.run.stop()


async def test_a_reader_without_the_module_gets_a_copy_of_the_class(root):
    from vgd_kernel.services.heavy.pickling import pack, unpack

    folder = RunFolder(root / "a")
    thing = folder.module("own_code", may_import=True).Thing()
    parts = await asyncio.to_thread(pack, thing, folder=folder)
    assert unpack(parts).place == "a"
    assert unpack(parts, RunFolder(root / "b[1]")).place == "b"


POOL = """
import concurrent.futures, multiprocessing, own_code
with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
    result = pool.submit(own_code.where).result()
"""
JOBLIB = """
import joblib, own_code
(result,) = joblib.Parallel(2)([joblib.delayed(own_code.where)()])
"""


@pytest.mark.starts("python")
@per_thread
@pytest.mark.integration
@pytest.mark.parametrize(
    ("code", "run_in"),
    [(POOL, "thread"), (POOL, "process"), (JOBLIB, "thread"), (JOBLIB, "process")],
    ids=["spawn in a thread", "spawn in a process", "joblib in a thread", "joblib in a process"],
)
async def test_a_process_pool_imports_from_the_folder(launch, root, monkeypatch, code, run_in):
    monkeypatch.syspath_prepend(root)
    for file in root.rglob("own_code.py"):
        file.write_text(
            file.read_text() + "def where():\n    import own_code\n    return own_code.PLACE"
        )
    flows = [await launch(name, python("result", code, run_in=run_in)) for name in ("a", "b[1]")]
    assert [await flow.ask() for flow in (*flows, flows[0])] == ["a", "b", "a"]


@pytest.mark.starts("python")
@per_thread
@pytest.mark.integration
async def test_the_users_joblib_keeps_its_own_workers(launch, root):
    import joblib

    code = "joblib.Parallel(2)([joblib.delayed(os.getcwd)()])[0]"
    flow = await launch("a", python(code, "import joblib, os", run_in="thread"))
    try:
        assert await flow.ask() == str(root / "a")
        assert joblib.Parallel(2)([joblib.delayed(os.getcwd)()]) == [str(root)]
    finally:
        joblib.externals.loky.get_reusable_executor().shutdown()


@pytest.mark.starts("python")
@pytest.mark.integration
async def test_joblib_gets_an_edited_module(launch, root, monkeypatch):
    monkeypatch.syspath_prepend(root)
    try:
        for version in (1, 2):
            (root / "own_code.py").write_text(f"def where():\n    return {version}")
            os.utime(root / "own_code.py", (time.time() + version,) * 2)
            flow = await launch("", python("result", JOBLIB), shares_modules=True)
            assert await flow.ask() == version
    finally:
        sys.modules["joblib.externals.loky"].get_reusable_executor().shutdown()


@pytest.mark.starts("python")
@per_thread
@pytest.mark.integration
async def test_joblib_in_a_subfolder_does_not_import_the_users_module(launch, root, monkeypatch):
    monkeypatch.syspath_prepend(root)
    (root / "own_code.py").write_text("raise KeyError")
    (root / "a" / "own_code.py").write_text("def where():\n    return 'a'")
    assert await (await launch("a", python("result", JOBLIB, run_in="thread"))).ask() == "a"


async def test_the_flows_module_comes_before_others_of_the_project(launch, root, monkeypatch):
    monkeypatch.syspath_prepend(root / "b[1]")
    import own_code

    (root / "b[1]" / "data.py").write_text("PLACE = 'b'")
    (root / "a" / "data").mkdir()
    code = "[importlib.import_module(name).PLACE for name in ('own_code', 'data')]"
    flow = await launch("a", python(code, "import importlib"))
    assert (await flow.ask(), flow.logs, own_code.PLACE) == (["a", "b"], [], "b")
    del sys.modules["data"]


@pytest.mark.parametrize("has_bytecode", [True, False])
async def test_a_module_that_was_saved_before_its_import_stays(
    launch, root, monkeypatch, has_bytecode
):
    monkeypatch.syspath_prepend(root)
    monkeypatch.setattr(sys, "dont_write_bytecode", not has_bytecode)
    import own_code

    try:
        own_code.PLACE = "set"
        flow = await launch("", python("own_code.PLACE", "import own_code"), shares_modules=True)
        assert await flow.ask() == "set"
        assert len(flow.logs) == (not has_bytecode)
    finally:
        del sys.modules["own_code"]


async def test_an_edited_module_of_another_folder_warns_until_it_is_reloaded(
    launch, root, monkeypatch
):
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    monkeypatch.setattr(sys, "path", [*sys.path, "a/../b[1]"])
    file = root / "b[1]" / "common.py"
    file.write_text("V = 1")

    async def ask():
        flow = await launch("a", python("common.V", "import common"), shares_modules=True)
        return await flow.ask(), ["common.py has changed" in line for line in flow.logs]

    import common

    try:
        assert await ask() == (1, [])
        await asyncio.sleep(0.02)  # file times are coarse
        file.write_text("V = 22")
        assert await ask() == (1, [True])
        importlib.reload(common)
        assert await ask() == (22, [])
    finally:
        del sys.modules["common"]


async def test_an_import_still_blames_its_caller_for_a_warning(launch, root, monkeypatch):
    monkeypatch.syspath_prepend(root)
    (root / "dated.py").write_text("import warnings\nwarnings.warn('old', stacklevel=2)")
    await (await launch("a", python("1", "import own_code"))).ask()
    with pytest.warns(UserWarning, match="old") as caught:
        import dated
    del sys.modules[dated.__name__]
    assert caught[0].filename == __file__


async def test_a_shared_module_from_another_folder_gets_a_warning(launch, root, monkeypatch):
    monkeypatch.setattr(sys, "path", [str(root / "a"), str(root), *sys.path])
    flow = await launch("", python("own_code.PLACE", "import own_code"), shares_modules=True)
    assert await flow.ask() == sys.modules.pop("own_code").PLACE == "a"
    assert "a job or deployment may get" in flow.logs[0]


@pytest.mark.integration
@pytest.mark.parametrize(("file", "warnings"), [("../shared.duckdb", 1), ("own.duckdb", 0)])
async def test_a_duckdb_file_of_several_folders_gets_a_warning(launch, file, warnings):
    node = {"type": "sql", "engine": "duckdb", "file": file, "query": "SELECT * FROM 't.csv'"}
    flow = await launch("a", node)
    assert await flow.ask() == [{"place": "a", "n": 1}]
    assert len(flow.logs) == warnings


async def test_a_folder_late_on_sys_path_has_its_own_modules(launch, root, monkeypatch):
    monkeypatch.setattr(sys, "path", [str(root), *sys.path, "a"])
    flow = await launch("a", python("own_code.PLACE", "import own_code"), shares_modules=True)
    assert await flow.ask() == "a"


@pytest.mark.parametrize(
    "code",
    [
        "importlib.resources.files('parts').joinpath('t.txt').read_text()",
        "pkgutil.get_data('parts', 't.txt').decode()",
        "Path(importlib.util.find_spec('parts').origin).with_name('t.txt').read_text()",
    ],
)
async def test_the_files_of_a_package_are_found_by_its_name(launch, root, code):
    (root / "a" / "parts").mkdir()
    (root / "a" / "parts" / "__init__.py").touch()
    (root / "a" / "parts" / "t.txt").write_text("part")
    imports = "import importlib.resources, importlib.util, pkgutil\nfrom pathlib import Path"
    flow = await launch("a", python(code, imports))
    assert [await flow.ask(), await flow.ask()] == ["part", "part"]


@pytest.mark.parametrize("entry", ["'lib'", "str(node.folder / 'lib')"])
async def test_a_subfolder_that_code_puts_on_sys_path_belongs_to_the_run(
    launch, root, monkeypatch, entry
):
    (root / "lib").mkdir()
    (root / "lib" / "tools.py").write_text("TEXT = 'root'")
    monkeypatch.setattr(sys, "path", [*sys.path, "lib"])
    before = sys.path.copy()
    node = python("tools.TEXT", f"import sys\nsys.path.append({entry})\nimport tools")
    for name, text in (("a", "first"), ("a", "edited"), ("b[1]", "other")):
        (root / name / "lib").mkdir(exist_ok=True)
        (root / name / "lib" / "tools.py").write_text(f"TEXT = {text!r}")
        assert await (await launch(name, node)).ask() == text
    assert "tools" not in sys.modules
    assert sys.path == before


async def test_a_module_above_two_flows_imports_from_each(launch, root):
    (root / "shared.py").write_text("from own_code import PLACE")
    node = python("shared.PLACE", "import sys\nsys.path.append('..')\nimport shared")
    flows = [await launch(name, node) for name in ("a", "b[1]")]
    assert [(await flow.ask(), flow.logs) for flow in flows] == [("a", []), ("b", [])]


async def test_installed_packages_in_a_subfolder_belong_to_the_process(launch, root, monkeypatch):
    monkeypatch.setattr(sys, "path", sys.path.copy())
    (root / "a" / "vendor" / "bought-1.0.dist-info").mkdir(parents=True)
    (root / "a" / "vendor" / "bought.py").touch()
    node = python("id(bought)", "import sys\nsys.path.append('vendor')\nimport bought")
    flow = await launch("a", node)
    assert await flow.ask() == id(sys.modules.pop("bought"))


@pytest.mark.parametrize("has_run", [True, False])
async def test_an_edit_reloads_only_the_module_and_its_importers(
    launch, root, monkeypatch, has_run
):
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    monkeypatch.syspath_prepend(root)
    (root / "rates.py").write_text("RATE = 1")
    (root / "prices.py").write_text("from rates import RATE")
    (root / "own_code.py").write_text("# no rates\ndef load(prices): __import__(prices)")
    node = python("prices.RATE", "import prices")
    try:
        import own_code
        import prices

        if has_run:
            assert await (await launch("", node, shares_modules=True)).ask() == prices.RATE
        (root / "rates.py").write_text("RATE = 2")
        monkeypatch.setattr(sys.modules["__main__"], "prices", prices, raising=False)
        os.utime(root / "rates.py", (time.time() + 1,) * 2)
        flow = await launch("", node, shares_modules=True)
        assert (await flow.ask(), "Rerun your imports of prices" in flow.logs[0]) == (2, True)
        assert sys.modules["own_code"] is own_code
    finally:
        for name in ("own_code", "rates", "prices"):
            sys.modules.pop(name, None)


@pytest.mark.parametrize("result", ["await future", "future.result()"])
async def test_code_that_uses_a_canceled_future_fails(launch, result):
    setup = "import asyncio\nfuture = asyncio.Future()\nfuture.cancel()"
    assert "CancelledError" in await (await launch("a", python(result, setup))).ask()


async def test_a_task_that_crashes_outside_of_its_node_fails_the_run(launch, monkeypatch):
    flow = await launch("a", python("await asyncio.sleep(0.01, 1)", "import asyncio"))

    def step(steps):
        try:
            return steps.send(None)
        except StopIteration:
            raise RuntimeError("lost") from None

    with monkeypatch.context() as patch:
        patch.setattr("vgd_kernel.engine.folder._Steps.__next__", step)
        await flow.ask()
    assert "Internal error" in flow.logs[0]
    assert flow.run.verdict().state == "failed"


async def test_an_idle_run_has_nothing_in_sys_modules(launch):
    flow = await launch("a", python("own_code.PLACE", "import own_code"))
    assert await flow.ask() == "a"
    assert "own_code" not in sys.modules


async def test_an_import_while_a_node_works_gives_the_users_own_module(launch, root, monkeypatch):
    monkeypatch.syspath_prepend(root)
    flow = await launch("a", python("own_code.PLACE", "import own_code"))
    assert await flow.ask() == "a"
    with flow.run.options.folder.aliases:  # as while a node works
        names = {}
        exec("from own_code import *", names)
        import own_code

        assert find_spec("own_code").origin == str(root / "own_code.py")
        assert type(own_code) is ModuleType
        assert importlib.reload(own_code) is importlib.import_module("own_code") is own_code

    try:
        assert names["PLACE"] == "root"
        assert sys.modules["own_code"] is own_code
        own_code.PLACE = "changed"
        assert (own_code.PLACE, await flow.ask()) == ("changed", "a")
        await flow.run.stop()
        assert own_code.PLACE == sys.modules["own_code"].PLACE == "changed"
    finally:
        sys.modules.pop("own_code", None)


async def test_the_user_cannot_import_what_only_the_flow_has(launch, root):
    (root / "a" / "private.py").touch()
    flow = await launch("a", python("1", "import private"))
    await flow.ask()
    with flow.run.options.folder.aliases, pytest.raises(ModuleNotFoundError):
        import private  # noqa: F401


async def test_a_package_that_the_user_imports_while_a_node_works_is_whole(
    launch, root, monkeypatch
):
    monkeypatch.syspath_prepend(root)
    for folder in (root, root / "a"):
        (folder / "kit").mkdir()
        (folder / "kit" / "__init__.py").write_text("from . import first")
        for name in ("first", "second", "third"):
            (folder / "kit" / f"{name}.py").write_text("import own_code")
    flow = await launch("a", python("msg['payload'].own_code.PLACE", "import kit.second"))
    try:
        await flow.ask(payload=None)
        with flow.run.options.folder.aliases:
            import kit.third
            from kit import second

        parts = (kit.first, second, kit.third)
        assert [await flow.ask(payload=part) for part in parts] == ["root"] * 3
        assert tuple(sys.modules[part.__name__] for part in parts) == parts
    finally:
        for name in ("kit", "kit.first", "kit.second", "kit.third"):
            sys.modules.pop(name, None)


@pytest.mark.parametrize("fields", [{}, {"run_in": "thread"}])
async def test_a_node_can_reload_a_module_of_its_folder(launch, fields):
    code = "from importlib import reload\nimport own_code\nown_code.PLACE = 'changed'"
    flow = await launch("a", python("reload(own_code).PLACE", code, **fields))
    assert await flow.ask() == "a"


async def test_missing_inputs_are_named_before_the_first_message(launch):
    code = "import absent, own_code, json\nopen('no.txt'); open('t.txt'); open('new.txt', 'w')"
    flow = await launch("a", {"type": "python", "code": code}, checks_inputs=True)
    missing = [problem.seen.partition(" is missing")[0] for problem in flow.run.problems]
    assert missing == ["the module absent", "no.txt"]
    assert len(flow.logs) == 2
