"""The datasets that built-in steps and code record, and their names."""

import importlib
import json
import sqlite3
from contextlib import closing
from pathlib import Path

import pandas as pd
import pytest
from mail_server import mail_server
from orders_api import order, orders_api
from recorded_datasets import Record
from s3_server import BUCKET, s3_server

import vgd_kernel as vgd
from vgd_kernel import Flow
from vgd_kernel.app import secret_store
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.jobs.datasets.local_files import LocalFiles
from vgd_kernel.model import installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.secrets.secret_store import EXACT, VALUE
from vgd_kernel.toolkit.runtime.dataset_names import dataset_at, server_at
from vgd_kernel.toolkit.runtime.dataset_recording import MAX_DATASETS, stamps
from vgd_kernel.toolkit.runtime.datasets import (
    NEW_ATTEMPT,
    Dataset,
    DatasetAccess,
    read_accesses,
)

ROWS = pd.DataFrame({"id": [1, 2, 3], "region": ["n", "n", "s"]})


@pytest.fixture
def record(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / ".state"))
    ROWS.to_csv("in.csv", index=False)
    return Record(monkeypatch)


def copying(source="in.csv", target="out.csv", **fields):
    flow = Flow()
    flow.read_table(source).write_table(target, **fields)
    return flow


def test_a_read_and_a_write_have_their_rows_times_and_files(record):
    flow = Flow()
    flow.read_table("in.csv").filter_rows("id > 1").write_table("out.csv", name="store")
    read, written = record.run(flow)
    assert record.lines([read, written]) == [("read", "in.csv", 3), ("replace", "out.csv", 2)]
    assert (written.step, read.time < written.time) == ("store", True)
    assert (read.files, written.files) == (stamps(["in.csv"]), stamps(["out.csv"]))


@pytest.mark.exhaustive
def test_parameters_are_expanded_and_dates_are_not(record, monkeypatch):
    monkeypatch.setenv("VGD_DUE_TIME", "2026-03-02")
    monkeypatch.setenv("site", "north")
    _, written = record.run(copying(target="${site}/sales-{date}.csv"))
    assert record.name(written.dataset) == "north/sales-{date}.csv"
    assert written.files == stamps(["north/sales-2026-03-02.csv"])
    for source in ("north/sales-*.csv", "north", "north/sales-2026-03-02.csv"):
        read, _ = record.run(copying(source))
        assert read.dataset.matches(written.dataset)
        assert read.files == written.files


@pytest.mark.parametrize(
    ("first", "second", "is_match"),
    [
        ("/a/s-{date}.csv", "/a/s-{date-1}.csv", True),
        ("/a/s-{date}.csv", "/a/s-2024-*.csv", True),
        ("/a/s-{date}.csv", "/a/s-total.csv", False),
        ("/a/*.csv", "/a/b.parquet", False),
        ("/a/*.csv", "/a/b/c.csv", False),
        ("/a/**/*.csv", "/a/b/c/d.csv", True),
        ("/a/**/*.csv", "/a/b/c/d.json", False),
        ("/a/lake", "/a/lake/**/*.parquet", True),
        ("/a/lake", "/a/lake2/b.parquet", False),
        ("/a/[ab].csv", "/a/c.csv", False),
    ],
)
def test_a_pattern_matches_the_datasets_that_may_share_a_file_with_it(first, second, is_match):
    one, other = Dataset("file", "file", first), Dataset("file", "file", second)
    assert (one.matches(other), other.matches(one)) == (is_match, is_match)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("fields", "mode"),
    [({"append": True}, "append"), ({"keys": ["id"]}, "upsert"), ({}, "replace")],
)
def test_only_a_replacement_changes_a_file_without_rows(record, fields, mode):
    record.run(copying(target="out.parquet", **fields))
    flow = Flow()
    flow.read_table("in.csv").filter_rows("id > 9").write_table("out.parquet", **fields)
    _, written = record.run(flow)
    assert (written.mode, written.rows, written.is_changed) == (mode, 0, mode == "replace")


@pytest.mark.integration
def test_a_streamed_file_is_recorded_like_a_small_one(record, monkeypatch):
    monkeypatch.setenv("VGD_TABLE_LAZY_ROWS", "1")
    monkeypatch.setattr("vgd_kernel.app.runtime_services", runtime_services.__wrapped__)
    # a module that is first imported after the patch would keep it
    for name in ("formats.partition_writing", "exporting"):
        importlib.import_module(f"vgd_kernel.features.tables.{name}")
    monkeypatch.setattr("vgd_kernel.features.tables.formats.writing.write", None)
    flow = Flow()
    flow.read_table("in.csv").filter_rows("id > 1").write_table("out.csv")
    assert record.lines(record.run(flow)) == [("read", "in.csv", 3), ("replace", "out.csv", 2)]


def test_a_table_of_an_sqlite_file_has_the_same_name_in_every_step(record):
    _, written = record.run(copying(target="shop.db", sheet="Orders"))
    with closing(sqlite3.connect("shop.db")) as database:
        database.execute("CREATE VIEW north AS SELECT * FROM orders WHERE region = 'n'")
    flow = Flow()
    flow.read_table("shop.db", sheet="north").sql(
        "SELECT * FROM north", file="shop.db", name="query"
    )
    by_file, by_query = record.run(flow)
    assert record.name(written.dataset) == "sqlite://shop.db/orders"
    assert by_file.dataset == by_query.dataset
    assert by_file.tables == by_query.tables == (written.dataset,)


@pytest.mark.exhaustive
def test_a_new_file_in_a_folder_is_a_change_if_load_would_read_it(record):
    def add(*names):
        for name in names:
            Path("docs", name).parent.mkdir(parents=True, exist_ok=True)
            Path("docs", name).write_text("text")

    add("a.md", "node_modules/b.md")
    flow = Flow()
    flow.add("inject") >> flow.add("load", id="docs", path="docs", patterns="!drafts/*")
    [read] = record.run(flow, docs={})
    add("drafts/c.md", "d.tmp")
    assert LocalFiles().changes(read) == {}
    add("new/e.txt")
    assert [Path(path).name for path in LocalFiles().changes(read)] == ["e.txt"]


@pytest.mark.exhaustive
def test_a_template_and_a_report_are_datasets(record):
    ROWS.head(0).to_excel("form.xlsx", index=False)
    flow = Flow()
    rows = flow.read_table("in.csv")
    rows.write_table("out.xlsx", template="form.xlsx")
    rows.report(path="sales-{date}")
    assert record.lines(record.run(flow)) == [
        ("read", "form.xlsx", None),
        ("read", "in.csv", 3),
        ("replace", "out.xlsx", 3),
        ("replace", "sales-{date}.report.html", None),
    ]


@pytest.mark.exhaustive
def test_a_stream_of_writes_takes_few_lines_and_its_last_one_counts(record):
    flow = Flow()
    flow.add("file in", id="start", filename="lines.txt", filenameType="str", format="lines") >> (
        flow.add("file", filename="log.txt", filenameType="str", overwriteFile="false")
    )
    Path("lines.txt").write_text("line\n" * 500)
    accesses = record.run(flow, start={})
    assert record.lines(accesses) == [("append", "log.txt", None), ("read", "lines.txt", None)]
    assert next(x for x in accesses if x.mode).files == stamps(["log.txt"])
    assert len(record.file.read_text().splitlines()) < 100


@pytest.mark.exhaustive
def test_a_step_with_endless_files_names_their_folder(record):
    Path("out").mkdir()
    for number in range(MAX_DATASETS + 50):
        vgd.record_dataset(f"out/{number}.csv", "write", rows=1, mode="append")
    *_, rest = accesses = read_accesses(record.file)
    assert (len(accesses), record.name(rest.dataset), rest.rows) == (MAX_DATASETS + 1, "out", 50)


def test_names_of_requests_have_no_login_query_or_value_of_a_secret(record):
    secret_store(installed()).set("PART", {VALUE: "next", EXACT: "1"})
    with orders_api() as api:
        api.orders = [order(1, "2026-03-01T05:00:00Z")]
        flow = Flow()
        flow.read_api(api.url + "/${secret:PART}?key=hunter2")
        url = api.url.replace("://", "://ann:hunter2@") + "/hook/{{id}}?key=hunter2"
        flow.add("http request", id="post", method="POST", url=url)
        accesses = record.run(flow, post={"id": 7})
    assert record.lines(accesses) == [
        ("read", api.url + "/${secret:PART}", 1),
        ("send", api.url + "/hook/{{id}}", None),
    ]
    assert "hunter2" not in record.file.read_text()


def test_a_key_in_the_path_of_a_url_is_left_out(record, monkeypatch):
    monkeypatch.setenv("API_KEY", "next")
    with orders_api() as api:
        flow = Flow()
        flow.read_api(api.url + "/${API_KEY}")
        assert record.lines(record.run(flow)) == [("read", api.url + "/${API_KEY}", 0)]
    webhook = "https://hooks.slack.com/services/T01234567/B01234567/" + "a1B2c3" * 4
    assert "a1B2c3" not in str(dataset_at(webhook))


@pytest.mark.parametrize(
    ("url", "namespace", "database"),
    [
        ("postgresql://ann:p%40w@DB.example/shop?password=x", "postgres://db.example:5432", "shop"),
        ("postgres://ann:12/3?#@db:6432/shop", "postgres://db:6432", "shop"),
        ("mariadb+pymysql://ann:p@w@[::1]/shop", "mysql://[::1]:3306", "shop"),
        ("postgresql://ann:${secret:PW}@${secret:DB}/shop", "postgres://${secret:DB}:5432", "shop"),
        ("${secret:WAREHOUSE}", "${secret:WAREHOUSE}", ""),
    ],
)
def test_a_server_is_named_without_its_login(url, namespace, database):
    assert server_at(url) == (namespace, database)


@pytest.mark.exhaustive
def test_a_record_that_cannot_be_written_does_not_fail_the_run(record, monkeypatch):
    monkeypatch.setenv("VGD_DATASETS", json.dumps([str(record.folder / "gone" / "record")]))
    assert record.run(copying()) == []
    assert len(pd.read_csv("out.csv")) == 3


def test_a_file_that_changes_while_it_is_read_matches_no_version(record):
    [stamp] = stamps(["in.csv"], read_at_s=Path("in.csv").stat().st_ctime - 1)
    assert stamp.size == -1


def test_a_new_attempt_replaces_reads_and_keeps_writes(record):
    source, target = dataset_at("in.csv"), dataset_at("out.csv")
    first = (
        DatasetAccess(source, "read", "a", 1, 3),
        DatasetAccess(target, "write", "b", 2, 3, "append"),
    )
    again = (
        DatasetAccess(source, "read", "a", 5, 4),
        DatasetAccess(target, "write", "b", 6, 0, "append", False),
    )
    lines = [*(x.to_line() for x in first), b'\n{"dataset": {"ki', NEW_ATTEMPT]
    record.file.write_bytes(b"".join([*lines, first[1].to_line(), *(x.to_line() for x in again)]))
    assert read_accesses(record.file) == [again[0], first[1]]


CODE = """
import vgd_kernel as vgd
def handle(df):
    vgd.record_dataset("s3://lake/rates.csv?versionId=3", "read", rows=len(df))
    return df
"""


@pytest.mark.parametrize("is_confined", [False, pytest.param(True, marks=pytest.mark.integration)])
def test_a_pipe_and_a_python_node_add_a_dataset_with_one_call(record, is_confined):
    flow = Flow()
    sandbox = flow.sandbox(read="in.csv").id if is_confined else ""
    body = 'import vgd_kernel as vgd\nvgd.record_dataset("https://crm.example/a", "send")'
    rows = flow.read_table("in.csv").pipe(CODE, name="convert", sandbox=sandbox)
    rows.python(body + '\nvgd.record_dataset("in.csv", "write")', sandbox=sandbox)
    _, read, sent, written = record.run(flow)
    assert (record.name(written.dataset), written.files) == ("in.csv", stamps(["in.csv"]))
    assert (read.step, read.dataset, read.rows) == ("convert", dataset_at("s3://lake/rates.csv"), 3)
    assert (sent.action, str(sent.dataset)) == ("send", "https://crm.example/a")


def test_code_names_a_table_as_the_sql_node_does(record):
    vgd.record_dataset("postgresql+psycopg://ann:pw@db/shop", "write", table="orders", rows=2)
    vgd.record_dataset("mysql://db/shop", "read", table="orders")
    vgd.record_dataset("sqlite:///shop.db", "read", table="orders")
    vgd.record_dataset(Path("lake.duckdb"), "write", table="orders", mode="append", rows=0)
    assert record.lines(read_accesses(record.file)) == [
        ("append", "duckdb://lake.duckdb/main.orders", 0),
        ("read", "mysql://db:3306/shop.orders", None),
        ("read", "sqlite://shop.db/orders", None),
        ("replace", "postgres://db:5432/shop.public.orders", 2),
    ]


def test_outside_a_job_the_call_only_checks_its_arguments(record, monkeypatch):
    monkeypatch.delenv("VGD_DATASETS")
    vgd.record_dataset("in.csv", "read")
    assert not record.file.exists()
    with pytest.raises(FlowError, match='"read", "write" or "send"'):
        vgd.record_dataset("in.csv", "load")
    with pytest.raises(FlowError, match="Only a write has a mode"):
        vgd.record_dataset("in.csv", "read", mode="append")


@pytest.mark.integration
def test_an_email_is_a_send_that_reads_its_attachment(record):
    with mail_server() as mailbox:
        flow = Flow()
        server = {"host": "127.0.0.1", "port": str(mailbox.port), "security": "none"}
        fields = {"to": "ada@plant.example", "sender": "vgd@plant.example", "file": "in.csv"}
        flow.add("inject") >> flow.add("send email", id="mail", **server, **fields)
        accesses = record.run(flow, mail={"payload": "Hello", "topic": "Rows"})
    assert record.lines(accesses) == [("read", "in.csv", None), ("send", "email", None)]


@pytest.mark.long
@pytest.mark.needs("seaweedfs")
def test_objects_are_named_by_bucket_and_key(record):
    with s3_server() as server:
        flow = Flow()
        flow.read_table("in.csv").write_table(f"s3://{BUCKET}/a/{{date}}.csv", **server.arguments)
        _, written = record.run(flow)
        flow = Flow()
        flow.read_table(f"s3://{BUCKET}/a/*.csv", **server.arguments)
        [read] = record.run(flow)
    assert written.dataset == Dataset("object", f"s3://{BUCKET}", "a/{date}.csv")
    assert (read.dataset.matches(written.dataset), read.rows, written.rows) == (True, 3, 3)
