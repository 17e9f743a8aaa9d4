"""Read table and write table as nodes: in flows, on servers, under a sandbox."""

from __future__ import annotations

import asyncio
import sqlite3
import threading
from collections.abc import Iterator
from contextlib import closing
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import fsspec
import openpyxl
import pandas as pd
import pytest
from patience import PATIENCE_S

from vgd_kernel import Flow
from vgd_kernel.engine import RunOptions, start
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.writing import Style, write
from vgd_kernel.features.tables.model import Publishing
from vgd_kernel.features.tables.nodes.read_table import ReadTable
from vgd_kernel.features.tables.nodes.report import Report
from vgd_kernel.features.tables.nodes.write_table import WriteTable
from vgd_kernel.features.tables.publishing import LocalPublishing
from vgd_kernel.features.tables.steps.table import Table
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.testing.clock import VirtualClock
from vgd_kernel.toolkit.security.confinement import Policy, SandboxError
from vgd_kernel.toolkit.security.confinement_rules import check_allowed

CSV = b"Prices\nitem;price\ntea;1,5\njam;#REF!\nfig;2\n"
FORMULAS = pd.DataFrame({"=name": ["=1+1", "@x", "'-2", "plain"], "n": [-1, 2, 3, 4]})


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "in.csv").write_bytes(CSV)
    return tmp_path


def heard(*entries: dict[str, Any], **environment: str) -> list[dict[str, Any]]:
    """Run a flow without pressing anything; return what comes to the node "end"."""

    async def run_it() -> list[dict[str, Any]]:
        clock, msgs = VirtualClock(), []
        flow = [{"z": "tab", **entry} for entry in (*entries, {"id": "end", "type": "debug"})]
        services = {Publishing: LocalPublishing()}
        options = RunOptions(clock=clock, services=services, environment=environment)
        run = await start(FlowDocument([{"id": "tab", "type": "tab"}, *flow]), installed(), options)
        try:
            run.tap("end", msgs.append)
            await clock.advance(0.1)
            assert await run.idle(120)
        finally:
            await run.stop()
        return msgs

    return asyncio.run(run_it())


def reading(**fields: Any) -> dict[str, Any]:
    return {"id": "read", "type": "read table", "path": "in.csv", "wires": [["end"]], **fields}


def test_a_flow_that_begins_with_read_table_runs_by_itself() -> None:
    writing = {"id": "write", "type": "write table", "path": "out/{date}.csv", "wires": [["end"]]}
    [msg] = heard(reading(wires=[["write"]], onMisfit="warn", vgdVersion=2), writing)
    assert Path(msg["filename"]).read_text() == "item,price\ntea,1.5\njam,\nfig,2.0\n"
    assert Path(msg["filename"]).stem.count("-") == 2
    assert msg["warnings"] == [
        'in.csv: Row 4, column "price": "#REF!" is not a number; the cell was left empty.'
    ]


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(("type", "suffix"), [("write table", ".csv"), ("report", ".report.html")])
def test_in_a_job_the_date_in_a_name_is_the_due_date_in_its_zone(type, suffix, monkeypatch):
    monkeypatch.setenv("VGD_DUE_TIME", "2026-03-29T00:30:00+14:00")
    flow = Flow()
    flow.add("read table", path="in.csv") >> flow.add(type, path="out-{date}" + suffix)
    with flow.run() as run:
        assert run.wait(120)
    assert [file.name for file in Path().glob("out-*")] == [f"out-2026-03-29{suffix}"]


def test_a_due_time_that_is_no_time_names_no_file() -> None:
    writing = {"id": "write", "type": "write table", "path": "out-{date}.csv"}
    catch = {"id": "catch", "type": "catch", "wires": [["end"]]}
    [msg] = heard(reading(wires=[["write"]]), writing, catch, VGD_DUE_TIME="soon")
    assert "VGD_DUE_TIME is 'soon'" in msg["error"]["message"]


def test_a_write_table_without_a_name_leaves_the_file_alone_that_was_read() -> None:
    catch = {"id": "catch", "type": "catch", "wires": [["end"]]}
    [msg] = heard(reading(wires=[["write"]]), {"id": "write", "type": "write table"}, catch)
    assert "No file name is set" in msg["error"]["message"]
    assert Path("in.csv").read_bytes() == CSV


@pytest.mark.exhaustive
def test_a_debug_node_shows_nothing_of_what_table_nodes_note_for_each_other() -> None:
    flow = Flow()
    first = flow.add("read table", id="first", path="in.csv", atStart=False, onMisfit="warn")
    second = first >> flow.add("sort rows", by=[{"column": "item"}])
    join = flow.add("join tables", right=second, how="append")
    debug = flow.add("debug", complete="true", console=True)
    first >> join >> flow.add("write table", path="out.csv") >> debug
    second >> join
    with flow.run() as run:
        run.send("first", {})
        assert run.wait(60)
        (msg,) = run.messages()
        (logged,) = (record.text for record in run.logs() if "_msgid" in record.text)
    assert "_readFrom" not in logged
    assert msg.keys() == {"_msgid", "payload", "filename", "warnings"}


def test_with_a_wire_into_it_it_waits_for_messages() -> None:
    inject = {"id": "in", "type": "inject", "wires": [["read"]]}
    assert heard(inject, reading()) == []
    name = {"once": True, "props": [{"p": "filename", "v": "in.csv", "vt": "str"}]}
    [msg] = heard(inject | name, reading(path=""))
    assert len(msg["payload"]) == 3


def test_its_error_at_the_start_can_be_caught() -> None:
    [msg] = heard(reading(path="gone.csv"), {"id": "catch", "type": "catch", "wires": [["end"]]})
    assert "File not found: gone.csv" in msg["error"]["message"]


def test_the_form_gets_the_guesses() -> None:
    preview = ReadTable(path='"in.csv"').preview([])
    assert preview.guesses.items() >= {"separator": ";", "decimal": ",", "headerRow": "2"}.items()
    assert preview.notes[0] == 'Skipped above the table: "Prices".'
    assert ReadTable(path="in.csv", separator="bar").preview([]).table.shape == (4, 1)
    with pytest.raises(FlowError, match="Use a single character"):
        ReadTable(path="in.csv", separator=";;").preview([])


@pytest.mark.parametrize("node", [ReadTable(), WriteTable(), Report(path="/tmp/page")])
def test_a_confined_flow_has_no_files_unless_the_type_is_allowed(node: Any) -> None:
    with pytest.raises(SandboxError, match="accesses local files"):
        check_allowed(node, Policy(confined=True))
    check_allowed(node, Policy(confined=True, nodes=(node.spec.type,)))
    check_allowed(Report(title="../x"), Policy(confined=True))


def store(frame: pd.DataFrame, name: str, **style: Any) -> None:
    write(frame, name, Style(**style), LocalPublishing(), Options())


@pytest.mark.exhaustive
def test_an_sql_node_without_a_result_is_named() -> None:
    flow = Flow()
    flow.read_table("in.csv").sql(table="t").write_table("out.csv").write_table("out.db")
    with flow.run() as live:
        assert live.wait(PATIENCE_S)
        texts = [line.text for line in live.logs()]
    assert any('the "sql" node before returns no rows' in text for text in texts)
    assert any("out.db: the incoming table is empty and has no columns" in x for x in texts)


def test_cells_that_begin_like_formulas_stay_text() -> None:
    store(FORMULAS, "f.csv")
    assert Path("f.csv").read_text() == "'=name,n\n'=1+1,-1\n'@x,2\n''-2,3\nplain,4\n"
    assert ReadTable(path="f.csv").preview([]).table.equals(FORMULAS)
    store(FORMULAS, "f.xlsx")
    assert {cell.data_type for cell in openpyxl.load_workbook("f.xlsx").active["A"]} == {"s"}


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("name", ["t.csv", "t.xlsx", "t.parquet", "t.jsonl", "t.sqlite"])
def test_its_code_writes_the_same_table(name: str) -> None:
    frame = FORMULAS.rename(columns={"=name": "name"})[3 * (name == "t.xlsx") :]
    code = WriteTable(path=name).to_pandas([Table("table", frame)], "")
    exec("\n".join((*code.imports, *code.lines)), {"table": frame})
    assert ReadTable(path=name).preview([]).table.equals(frame.reset_index(drop=True))


@pytest.mark.parametrize(
    ("name", "cell", "style", "text"),
    [
        ("in.csv", "Łódź", {"encoding": "cp1252"}, 'cp1252 cannot encode "Ł"'),
        ("in.csv", "x" * 40_000, {"format": "excel"}, "row 2, column .a. has 40,000 characters"),
        ("in.csv", "x", {"format": "excel", "sheet": "a"}, "not an xlsx workbook"),
        ("in.csv/t.csv", "x", {}, "Could not write"),
        ("t.docx", "x", {}, "unsupported file extension"),
    ],
    ids=range(5),
)
def test_a_file_is_written_whole_or_not_at_all(
    name: str, cell: str, style: dict[str, str], text: str, folder: Path
) -> None:
    with pytest.raises(FlowError, match=text):
        store(pd.DataFrame({"a": ["first", cell]}), name, **style)
    assert {path.name: path.read_bytes() for path in folder.iterdir()} == {"in.csv": CSV}


@pytest.mark.parametrize("name", ["t.parquet", "t.feather"])
def test_a_column_of_two_types_is_named_where_a_format_takes_one(name: str) -> None:
    frame = pd.DataFrame({"id": [1, 2, 3, 4], "size": [None, 38, "XL", 40]})
    text = 'column "size" contains "XL" in row 3, below "38" .*is text.* "clean table"'
    with pytest.raises(FlowError, match=text):
        store(frame, name)
    with pytest.raises(FlowError, match=text):
        WriteTable(path=name).to_pandas([Table("table", frame)], "")
    assert not Path(name).exists()


def test_of_a_database_one_table_is_replaced_in_one_transaction() -> None:
    store(FORMULAS, "t.db", sheet="other")
    store(FORMULAS, "t.db", sheet='a"b')
    with pytest.raises(FlowError, match="Could not write"):
        store(pd.DataFrame({"n": [1, 2**70]}), "t.db", sheet='a"b')
    with closing(sqlite3.connect("t.db")) as database:
        counts = 'SELECT (SELECT count(*) FROM other), (SELECT count(*) FROM "a""b")'
        assert database.execute(counts).fetchone() == (4, 4)


@pytest.fixture
def address() -> Iterator[str]:
    class Files(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            is_there = self.path.startswith(("/prices", "/cut"))
            self.send_response(200 if is_there else 404)
            self.send_header("Content-Length", str(len(CSV) + self.path.startswith("/cut")))
            self.end_headers()
            self.wfile.write(CSV)

        def log_message(self, *arguments: Any) -> None:
            pass

    with HTTPServer(("127.0.0.1", 0), Files) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()
        thread.join()


def test_an_address_is_fetched_whole_and_its_token_not_shown(address: str) -> None:
    assert len(ReadTable(path=f"{address}/prices?token=t0p").preview([]).table) == 3
    for name, text in (("gone", "returned 404"), ("cut", "Could not download")):
        with pytest.raises(FlowError, match=text) as error:
            ReadTable(path=f"{address}/{name}?token=t0p").preview([])
        assert "t0p" not in str(error.value)


def test_a_folder_of_fsspec_is_read(folder: Path) -> None:
    system, root = fsspec.filesystem("memory"), f"memory://{folder.name}"
    system.pipe({f"{root}/1.csv": CSV, f"{root}/2.csv": CSV})
    try:
        assert len(ReadTable(path=root).preview([]).table) == 6
    finally:
        system.rm(root, recursive=True)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("name", "files"),
    [
        ("*", 2), ("**", 5), ("**/*.csv", 5), ("a[1].csv", 1), ("a[12].csv", 1), ("b[x]", 2),
        ("b[x]/*.csv", 2),
    ],
)  # fmt: skip
def test_remote_names_and_patterns_mean_what_local_ones_do(folder: Path, name, files) -> None:
    system, root = fsspec.filesystem("memory"), f"memory://{folder.name}"
    for key in ("a[1].csv", "a1.csv", "b[x]/1.csv", "b[x]/2.csv", "bx/3.csv", ".old/4.csv"):
        system.pipe(f"{root}/{key}", content := f"key,n\n{key},1\n".encode())
        (folder / "t" / key).parent.mkdir(parents=True, exist_ok=True)
        (folder / "t" / key).write_bytes(content)
    try:
        remote, local = (ReadTable(path=f"{at}/{name}").preview([]) for at in (root, folder / "t"))
    finally:
        system.rm(root, recursive=True)
    assert len(remote.table) == files
    assert remote.table.equals(local.table)


def test_s3_gets_the_keys_of_the_node_and_those_of_the_machine_only_when_asked() -> None:
    assert ReadTable().storage() == {"anon": True}
    assert ReadTable(ownKeys=True).storage() == {"anon": False}
    keys = {"s3_key_id": "id", "s3_secret": "secret-of-the-test"}
    node = ReadTable.parse({"endpoint": "http://127.0.0.1:1", "credentials": keys})
    assert node.storage() == {
        "anon": False, "key": "id", "secret": "secret-of-the-test",
        "endpoint_url": "http://127.0.0.1:1",
    }  # fmt: skip
