"""A sandboxed flow reaches the paths and hosts of its policy, whichever node asks."""

from __future__ import annotations

import asyncio
import json
import re
import sqlite3
import sys
from contextlib import asynccontextmanager, closing, suppress
from dataclasses import replace
from types import SimpleNamespace

import pandas as pd
import pytest
import pytest_asyncio
from nbformat.v4 import new_code_cell, new_notebook

from vgd_kernel.engine import RunOptions, start
from vgd_kernel.engine.execution.sandbox_guard import SandboxSite
from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.documents.nodes.load import Load
from vgd_kernel.features.documents.vectors.service import SharedVectors
from vgd_kernel.features.tables.plan.planner import LazyPlanner
from vgd_kernel.features.tables.settings import TableSettings
from vgd_kernel.features.tables.steps.planning import Planner
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.errors import FlowError, NodeConfigError
from vgd_kernel.model.registry import builtin_packages
from vgd_kernel.toolkit.security.confinement import FOLDER, OUTPUT, Policy
from vgd_kernel.toolkit.security.guard import NO_GUARD

pytestmark = pytest.mark.asyncio

HUB = Policy(confined=True, read=(FOLDER,), write=(OUTPUT,))
FILE_IN = {"type": "file in", "filename": "filename", "filenameType": "msg", "format": "utf8"}
FILE = {"type": "file", "filename": "filename", "filenameType": "msg", "overwriteFile": "true"}


@pytest.fixture
def home(tmp_path):
    """Return a home with a private file, and the folder ``sales`` with traps in it."""
    home = tmp_path / "home"
    (home / "sales" / "state").mkdir(parents=True)
    for name in ("private.csv", "sales/.env", "sales/vgd.toml", "sales/state/rows.csv"):
        (home / name).write_text("word\nsecret\n")
    (home / "sales" / "sales.csv").write_text("region,amount\nN,3\nS,4\n")
    (home / "sales" / "link.csv").symlink_to(home / "private.csv")
    return home


@asynccontextmanager
async def running(home, node, *others, policy=HUB, folder="sales"):
    seen = SimpleNamespace(out=[], caught=[], events=[])
    entries = [
        {"id": "n", "wires": [["out"]], **node},
        {"id": "catch", "type": "catch", "wires": [["caught"]]},
        *({"id": id, "type": "junction"} for id in ("out", "caught")),
        *others,
    ]
    document = FlowDocument([{"id": "t", "type": "tab"}, *({**e, "z": "t"} for e in entries)])
    site = SandboxSite((str(home),), (str(home / "sales" / "state"),), "line")
    options = RunOptions(
        services={**runtime_services(), Policy: policy, SandboxSite: site},
        folder=RunFolder(home / folder),
        observer=seen.events.append,
    )
    run = seen.run = await start(document, installed(), options)
    run.tap("out", seen.out.append)
    run.tap("caught", seen.caught.append)

    async def send(**msg):
        """Return the payload of the answer, or the text of the error."""
        await run.idle()
        seen.out.clear()
        seen.caught.clear()
        run.send("n", msg)
        await run.idle()
        return seen.caught[0]["error"]["message"] if seen.caught else seen.out[-1]["payload"]

    seen.send = send
    try:
        yield seen
    finally:
        await run.stop()


def is_refusal(text):
    return isinstance(text, str) and "The sandbox refused" in text and "grant" in text


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("node", [FILE_IN, {"type": "read table"}, {"type": "load"}])
async def test_a_path_in_a_message_is_read_only_in_the_flows_folder(home, node):
    async with running(home, node) as flow:
        assert "amount" in str(await flow.send(filename="sales.csv"))
        outside = ("../private.csv", str(home / "private.csv"), "link.csv", "../absent.csv")
        for name in (*outside, ".env", "vgd.toml", "state/rows.csv"):
            assert is_refusal(await flow.send(filename=name)), name


async def test_patterns_and_addresses_do_not_lead_out(home, monkeypatch):
    monkeypatch.setenv("HOME", str(home))
    async with running(home, {"type": "read table"}) as flow:
        assert len(await flow.send(filename="sa*.csv")) == 2
        for name in ("*.csv", ".", "../*.csv", "~/private.csv", f"file://{home}/private.csv"):
            assert is_refusal(await flow.send(filename=name)), name


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("node", [FILE, {"type": "write table"}])
async def test_only_the_output_folder_is_written(home, node):
    async with running(home, node) as flow:
        await flow.send(filename="output/a.csv", payload=[{"n": 1}])
        assert "1" in (home / "sales/output/a.csv").read_text()
        (home / "sales/output/out.csv").symlink_to(home / "private.csv")
        for name in ("sales.csv", "../private.csv", "output/out.csv", "output/.a.csv"):
            assert is_refusal(await flow.send(filename=name, payload=[{"n": 1}])), name
    assert "secret" in (home / "private.csv").read_text()


async def test_a_template_is_read_only_where_that_is_granted(home):
    write = {"type": "write table", "template": "link.xlsx"}
    async with running(home, write) as flow:
        (home / "sales/link.xlsx").symlink_to(home / "private.csv")
        assert is_refusal(await flow.send(filename="output/a.xlsx", payload=[{"n": 1}]))
    assert not (home / "sales/output/a.xlsx").exists()


@pytest.mark.integration
async def test_a_query_reads_and_writes_only_what_is_granted(home, monkeypatch):
    monkeypatch.setitem(runtime_services(), Planner, LazyPlanner(TableSettings(table_lazy_rows=1)))
    read = {"type": "read table", "wires": [["sort"]]}
    sort = {"id": "sort", "type": "sort rows", "by": [{"column": "amount"}], "wires": [["out"]]}
    async with running(home, read, sort) as flow:
        assert len(await flow.send(filename="sales.csv")) == 2
        assert "running query" in str(flow.events)
        for name in ("*.csv", "link.csv", "../private.csv"):
            assert is_refusal(await flow.send(filename=name)), name
    (home / "sales/output").mkdir()
    write = {"id": "sort", "type": "write table", "path": "output/a.csv"}
    async with running(home, read, write) as flow:
        (home / "sales/output/a.csv").symlink_to(home / "private.csv")
        assert is_refusal(await flow.send(filename="sales.csv"))
    assert "secret" in (home / "private.csv").read_text()


@pytest.mark.exhaustive
async def test_a_flow_in_a_home_gets_only_what_is_granted(home):
    async with running(home, FILE_IN, folder="") as flow:
        assert "directly in a home directory" in await flow.send(filename="private.csv")
    granted = replace(HUB, read=(FOLDER, "private.csv", "sales/.env", "sales/state"))
    async with running(home, FILE_IN, folder="", policy=granted) as flow:
        for name in ("private.csv", "sales/.env"):
            assert "secret" in await flow.send(filename=name)
        assert "cannot be granted" in await flow.send(filename="sales/state/rows.csv")


@pytest.mark.exhaustive
@pytest.mark.parametrize(("folder", "output"), [("sales", "sales/output"), ("", "output/line")])
async def test_a_report_without_a_path_goes_to_the_output_folder(home, folder, output):
    async with running(home, {"type": "report", "title": "Week"}, folder=folder) as flow:
        await flow.send(payload=pd.DataFrame({"n": [1]}))
    assert list(home.rglob("*.html")) == [home / output / "week.report.html"]


async def test_a_sandbox_node_narrows_the_paths_and_never_widens_them(home):
    box = {"id": "box", "type": "sandbox"}
    async with running(home, FILE_IN, box) as flow:
        assert "amount" in await flow.send(filename="sales.csv")
    async with running(home, FILE_IN, {**box, "read": "link.csv, ../private.csv"}) as flow:
        for name in ("sales.csv", "link.csv", "../private.csv"):
            assert is_refusal(await flow.send(filename=name))
    wide = {"id": "wide", "type": "sandbox", "read": "/"}
    for policy, boxes in ((Policy(confined=True), [wide]), (Policy(), [wide, box])):
        async with running(home, FILE_IN, *boxes, policy=policy) as flow:
            assert is_refusal(str(flow.run.problems[0]))


@pytest.mark.exhaustive
async def test_a_type_that_is_allowed_by_name_keeps_its_access(home):
    async with running(home, FILE_IN, policy=Policy(confined=True, nodes=("file in",))) as flow:
        assert "secret" in await flow.send(filename="../private.csv")


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("type", ["retrieve", "vector store", "evaluate", "sql", "cache"])
@pytest.mark.parametrize("policy", [HUB, Policy(confined=True)])
async def test_a_database_elsewhere_is_refused_before_the_start(home, type, policy):
    async with running(home, {"type": type, "file": "../private.db"}, policy=policy) as flow:
        assert [p.node for p in flow.run.problems if is_refusal(str(p))] == ["n"]


@pytest.mark.integration
async def test_sql_reads_granted_files_and_no_others(home):
    with closing(sqlite3.connect(home / "sales/shop.db")) as database:
        database.executescript("CREATE TABLE t (n); INSERT INTO t VALUES (5)")
    sql = {"type": "sql", "file": "shop.db", "query": "SELECT n FROM t"}
    async with running(home, sql) as flow:
        assert await flow.send() == [{"n": 5}]
    async with running(home, {**sql, "query": "DELETE FROM t"}) as flow:
        assert is_refusal(str(flow.run.problems[0]))
    query = "SELECT sum(amount)::INT AS n FROM 'sales.csv' WHERE EXISTS (FROM read_csv(:file))"
    async with running(home, {"type": "sql", "engine": "duckdb", "query": query}) as flow:
        assert await flow.send(params={"file": "sales.csv"}) == [{"n": 7}]
        for name in ("link.csv", ".env", "../private.csv"):
            assert is_refusal(await flow.send(params={"file": name})), name


EVALUATE = {
    "type": "python",
    "code": "import glob, os, pathlib\nreturn {'payload': eval(msg['do'])}",
}


@pytest.mark.integration
async def test_python_reads_imports_and_writes_where_the_folder_is_granted(home):
    (home / "sales/rules").mkdir()
    (home / "sales/rules/tax.py").write_text("RATE = 19")
    (home / "sales/helper.py").write_text("from rules.tax import RATE")
    async with running(home, EVALUATE) as flow:
        for code, expected in {
            "len(open('sales.csv').readlines())": 3,
            "(node.folder / 'sales.csv').read_text()[:6]": "region",
            "__import__('helper').RATE": 19,
            "[glob.glob('*.csv'), os.path.getsize('sales.csv')]": [["sales.csv"], 22],
            "os.makedirs('output/a') or pathlib.Path('output/a/b.txt').write_text('kept')": 4,
            "os.mkdir('.a') or pathlib.Path('.a/b').write_text('c') and open('.a/b').read()": "c",
        }.items():
            assert await flow.send(do=code) == expected, code
        for name in ("'.env'", "'link.csv'", "'../private.csv'", "node.folder / 'sales.csv', 'w'"):
            assert is_refusal(await flow.send(do=f"open({name})")), name
        assert "sandbox" not in await flow.send(do="open('absent.csv')")
    assert (home / "sales/output/a/b.txt").read_text() == "kept"


WRITES = """import os, pathlib, shutil, sqlite3, tempfile, pandas
table, draft = pandas.DataFrame({"a": [1]}), tempfile.gettempdir() + "/draft"
exec(msg["do"])
return {"payload": "done"}"""
BY_PYTHON = {
    "export.csv": "table.to_csv('export.csv')",
    "out/b.csv": "os.makedirs('out', exist_ok=True); table.to_csv('out/b.csv')",
    "export.parquet": "table.to_parquet(draft); shutil.copyfile(draft, 'export.parquet')",
    ".state": "pathlib.Path('.state').write_text('a')",
}
PAST_PYTHON = {
    "shop.db": "sqlite3.connect('shop.db').execute('CREATE TABLE t (n)')",
    "home.csv": "table.to_csv('~/home.csv')",
    "moved.csv": "table.to_csv(draft); os.replace(draft, 'moved.csv')",
}


@pytest.mark.integration
async def test_a_write_that_would_be_discarded_fails_and_names_the_grant_that_keeps_it(home):
    node = {"type": "python", "code": WRITES}
    async with running(home, node, policy=Policy(confined=True)) as flow:
        for name, code in (BY_PYTHON | PAST_PYTHON).items():
            assert f"--write {name}`" in await flow.send(do=code), name
            assert await flow.send(do="table.to_csv(draft)") == "done"
    policy = Policy(confined=True, write=("export.csv", "out", "export.parquet", ".state"))
    async with running(home, node, policy=policy) as flow:
        for name, code in BY_PYTHON.items():
            assert await flow.send(do=code) == "done"
            assert (home / "sales" / name).stat().st_size


@pytest.mark.integration
async def test_python_is_told_that_the_sandbox_hides_the_folder(home):
    async with running(home, EVALUATE, policy=Policy(confined=True)) as flow:
        for code in ("open('sales.csv')", "__import__('helper')"):
            assert is_refusal(await flow.send(do=code)), code


@pytest.mark.integration
async def test_a_notebook_that_the_flow_starts_has_the_same_paths_and_nothing_else(home, web):
    code = f"""import socket, subprocess, vgd_kernel
def outcome(code):
    try:
        return str(eval(code))
    except OSError as error:
        return type(error).__name__
attempts = [
    "len(open('sales.csv').readlines())", "open('output/a.txt', 'w').write('ab')",
    "open('.env')", "open('link.csv')", "open('../private.csv')", "open('state/rows.csv')",
    "open('sales.csv', 'w')", "socket.create_connection(('127.0.0.1', {web.other_port}))",
    "subprocess.run('true')",
]
vgd_kernel.result("outcomes", [outcome(each) for each in attempts])"""
    notebook = new_notebook(cells=[new_code_cell(code)])
    notebook.metadata["kernelspec"] = {"name": "vgd", "display_name": "VGD"}
    for folder in (home, home / "sales"):
        (folder / "look.ipynb").write_text(json.dumps(notebook))
    async with running(home, {"type": "notebook"}) as flow:
        outcomes = ["3", "2", *["PermissionError"] * 7]
        assert await flow.send(notebook="look.ipynb") == {"outcomes": outcomes}
        assert is_refusal(await flow.send(notebook="../look.ipynb"))
    assert [path.parent for path in home.rglob("runs")] == [home / "sales/output"]


@pytest.mark.parametrize(
    ("code", "limits", "kind"),
    [
        pytest.param("import time; time.sleep(600)", {"time_s": 2}, "time", marks=pytest.mark.long),
        pytest.param("while True: pass", {"cpu_s": 1}, "cpu", marks=pytest.mark.long),
        pytest.param(
            "bytearray(200 << 20)", {"memory_mib": 100}, "memory", marks=pytest.mark.integration
        ),
    ],
)
async def test_a_notebook_has_the_limits_of_sandboxed_code(home, code, limits, kind):
    notebook = new_notebook(cells=[new_code_cell(code)])
    notebook.metadata["kernelspec"] = {"name": "python3", "display_name": "Python"}
    (home / "sales/greedy.ipynb").write_text(json.dumps(notebook))
    async with running(home, {"type": "notebook"}, policy=replace(HUB, **limits)) as flow:
        text = await flow.send(notebook="greedy.ipynb")
        assert f"increase the sandbox's {next(iter(limits))}" in text
        assert flow.caught[0]["error"]["code"] == f"sandbox-{kind}"


@pytest.mark.long("features/jobs/routes/test_jobs.py")
async def test_a_notebook_says_that_its_sandbox_has_no_secrets(home):
    notebook = new_notebook(cells=[new_code_cell("import vgd_kernel; vgd_kernel.secret('a')")])
    notebook.metadata["kernelspec"] = {"name": "python3", "display_name": "Python"}
    (home / "sales/fetch.ipynb").write_text(json.dumps(notebook))
    async with running(home, {"type": "notebook"}, policy=HUB) as flow:
        text = await flow.send(notebook="fetch.ipynb")
    assert "PlatformError: A sandboxed notebook cannot read the secret store" in text


@pytest_asyncio.fixture
async def web():
    """Return two servers; ``/away`` of the granted one redirects to the other."""
    sites = SimpleNamespace(visits=[])

    async def answer(reader, writer):
        with closing(writer), suppress(asyncio.IncompleteReadError):
            sites.visits.append(writer.get_extra_info("sockname")[1])
            is_away = b"/away" in await reader.readuntil(b"\r\n\r\n")
            head = f"302 Found\r\nLocation: {sites.other}/a.csv" if is_away else "200 OK"
            writer.write(f"HTTP/1.0 {head}\r\nContent-Length: 4\r\n\r\nn\n7\n".encode())

    servers = [await asyncio.start_server(answer, "127.0.0.1", 0) for _ in range(2)]
    sites.port, sites.other_port = (server.sockets[0].getsockname()[1] for server in servers)
    sites.granted, sites.other = (f"http://127.0.0.1:{n}" for n in (sites.port, sites.other_port))
    sites.policy = replace(HUB, network=(f"127.0.0.1:{sites.port}",))
    yield sites
    for server in servers:
        server.close()


@pytest.mark.parametrize(
    ("type", "field"),
    [
        ("http request", "url"),
        ("read table", "filename"),
        ("load", "filename"),
        ("call", "address"),
    ],
)
async def test_only_granted_hosts_are_reached_also_by_a_redirect(home, web, type, field):
    async with running(home, {"type": type}, policy=web.policy) as flow:
        assert "7" in str(await flow.send(**{field: f"{web.granted}/a.csv"}))
        assert is_refusal(await flow.send(**{field: f"{web.other}/a.csv"}))
        if type != "call":  # which follows none
            assert is_refusal(await flow.send(**{field: f"{web.granted}/away"}))
    assert set(web.visits) == {web.port}


# Every built-in type, with paths and hosts in its fields and messages, under Python's audit hooks.

_audits = []
_EVENTS = {"open", "os.listdir", "os.scandir", "os.remove", "sqlite3.connect", "subprocess.Popen"}
_NAMES_SOMETHING = re.compile(r"(?i)path|file|folder|url|host|addr|server|broker|model|command")
_WAITING = {"delay", "langgraph", "trigger"}
_CODE = {"python", "function"}  # their workers are confined by the kernel


def _audit(event, arguments):
    if _audits and event in _EVENTS:
        _audits[-1].append((event, str(arguments[:2])))


async def reached_by(home, web, type):
    """Return what a type reached although the policy does not allow it."""
    if not hasattr(_audit, "is_installed"):
        _audit.is_installed = True
        sys.addaudithook(_audit)
    private, cls = str(home / "private.csv"), builtin_packages().classes[type]
    entries = [{"type": type}]
    for name, info in cls.model_fields.items():
        if info.annotation is str and _NAMES_SOMETHING.search(f"{name} {info.title}"):
            port = {"port": str(web.other_port)}
            is_host = re.search(r"(?i)url|host|addr|server|broker", f"{name} {info.title}")
            values = (web.other, "127.0.0.1") if is_host else (private,)
            entries += [{"type": type, info.alias or name: value, **port} for value in values]
    named = {"filename": private, "notebook": private, "url": web.other, "address": web.other}
    named |= {"host": "127.0.0.1", "ip": "127.0.0.1", "port": web.other_port}
    _audits.append(events := [])
    try:
        for entry in entries:
            try:
                cls.parse({"id": "n", **entry})
            except NodeConfigError:
                continue
            async with running(home, entry, policy=web.policy) as flow:
                for payload in (private, [{"n": 1}]) if cls.spec.inputs else ():
                    with suppress(FlowError):  # it was refused
                        flow.run.send("n", {**named, "payload": payload})
                if type not in _WAITING:
                    await flow.run.idle()
    finally:
        _audits.pop()
    is_sandbox = re.compile(r"confinement\.inside\.zygote").search
    reached = [
        (event, text)
        for event, text in events
        if "private.csv" in text or (event == "subprocess.Popen" and not is_sandbox(text))
    ]
    return reached + [port for port in web.visits if port != web.port]


@pytest.mark.integration
async def test_no_builtin_type_reaches_what_it_did_not_declare(home, web, monkeypatch):
    def no_download(*_):
        raise FlowError("The test has no model.")

    for name in ("embedder", "reranker"):
        monkeypatch.setattr(SharedVectors, name, no_download)
    types = builtin_packages().classes.keys() - _CODE
    reached = {name: await reached_by(home, web, name) for name in sorted(types)}
    assert {name: what for name, what in reached.items() if what} == {}


@pytest.mark.exhaustive
async def test_a_wrong_declaration_would_be_noticed(home, web, monkeypatch):
    monkeypatch.setattr(Load, "spec", replace(Load.spec, reaches="nothing"))
    for module in ("features.documents.nodes.load", "toolkit.runtime.folders"):
        monkeypatch.setattr(f"vgd_kernel.{module}.guard_of", lambda service: NO_GUARD)
    assert await reached_by(home, web, "load")
