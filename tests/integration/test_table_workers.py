"""Flows whose tables stay on the workers of a real Dask cluster: functions, writes and S3."""

import datetime
import os
import re
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from pandas.testing import assert_frame_equal
from patience import PATIENCE_S
from pyarrow import parquet
from s3_server import SECRET, s3_server

import vgd_kernel as vgd
from vgd_kernel import Flow, col, equipment
from vgd_kernel.features.tables.plan.cluster import graph, partitions, writing
from vgd_kernel.model.errors import RunFailedError
from vgd_kernel.services.cluster.dask_import import import_distributed

pytestmark = pytest.mark.integration

NUMBERS = np.arange(6000)
SALES = pd.DataFrame(
    {
        "n": NUMBERS,
        "shop": NUMBERS % 7,
        "price": np.where(NUMBERS % 11, NUMBERS / 4, np.nan),
        "day": [datetime.date(2026, 1, 1 + n % 28) if n % 7 else None for n in NUMBERS],
    }
)
SHOPS = pd.DataFrame({"shop": range(6), "town": [*"abcabc"], "floor": range(6)})
FILE_ROWS = 500


@pytest.fixture(scope="module")
def client():
    options = {"host": "127.0.0.1", "dashboard_address": "127.0.0.1:0", "threads_per_worker": 1}
    with import_distributed().Client(n_workers=2, **options) as client:
        client.wait_for_workers(2, PATIENCE_S)
        yield client


@pytest.fixture(autouse=True)
def files(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    # The cached services of this process have other settings and models.
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.setattr("vgd_kernel.app.runtime_services", equipment.runtime_services.__wrapped__)
    monkeypatch.setattr(partitions, "PARTITION_ROWS", 4 * FILE_ROWS)
    Path("sales").mkdir()
    for start in range(0, len(SALES), FILE_ROWS):
        SALES[start : start + FILE_ROWS].to_parquet(f"sales/{start}.parquet", index=False)
    SHOPS.to_parquet("shops.parquet")


@pytest.fixture
def submitted(monkeypatch):
    """The tasks that queries have given to the cluster."""
    tasks, needed = {}, graph.Graph._needed

    def recording(self, refs):
        tasks.update(own := needed(self, refs))
        return own

    monkeypatch.setattr(graph.Graph, "_needed", recording)
    return tasks


def sales(run_in="dask"):
    return Flow().read_table("sales", run_in=run_in)


def with_shops(rows):
    return rows.join_tables(rows.flow.read_table("shops.parquet"), on="shop", how="left")


def ran(step):
    """Run a step's flow; return the last status of each type of node, and the log."""
    run = step.flow.run(wait=True)
    types = {id: entry["type"] for id, entry in step.flow.by_id().items()}
    statuses = {types[x.node]: x.text for x in run.events() if getattr(x, "fill", "")}
    return statuses, " ".join(line.text for line in run.logs())


def read(folder):
    return Flow().read_table(folder).output()


def test_one_task_takes_several_files_through_the_steps_and_their_checks(client, submitted):
    def totals(rows):
        rows = with_shops(rows.filter_rows(col("n") > 3)).add_column(x=col("n") / col("shop"))
        return rows.filter_rows(col("floor") >= 0).group_rows("town", price=col("price").sum())

    def lookup(rows):
        rows = rows.filter_rows(col("n") > 3).join_tables(SHOPS, on="shop")
        return rows.group_rows("town", price=col("price").sum())

    assert_frame_equal(lookup(sales()).output(), lookup(sales("")).output())
    stores = [key for key in submitted if "store" in key[0]]
    # the lookup table and its keys; the join's guard and the groups of three batches; their merge
    assert len(stores) == 2 + 2 * 3 + 1
    assert_frame_equal(totals(sales()).output(), totals(sales("")).output())


def test_the_workers_apply_a_function_and_write_the_partitions(client):
    def marked(df):
        import os

        return df[df["n"] % 3 > 0].assign(twice=df["price"] * 2, process=os.getpid())

    def written(rows, folder):
        rows = with_shops(rows).pipe(marked, per_part=True).filter_rows(col("n") > 9)
        return ran(rows.write_table(folder, partition_by="shop"))

    statuses, _ = written(sales(), "spread")
    written(sales(""), "local")
    assert statuses["pipe"] == "ran in query (cluster)"
    assert statuses["write table"] == "3,994 rows written (cluster)"
    spread, local = read("spread"), read("local")
    assert set(spread.pop("process")) <= set(client.run(os.getpid).values())
    assert set(local.pop("process")) == {os.getpid()}
    assert_frame_equal(spread, local)
    schemas = [parquet.read_schema(f"{x}/shop=0/part-0.parquet") for x in ("spread", "local")]
    assert schemas[0].types == schemas[1].types
    assert sorted(x.name for x in Path("spread").iterdir()) == [f"shop={shop}" for shop in range(7)]
    assert len([*Path("spread/shop=1").iterdir()]) == 3


@pytest.mark.exhaustive
def test_the_flow_writes_the_partitions_if_a_worker_lacks_the_folder(client, monkeypatch):
    draft = writing._draft
    monkeypatch.setattr(writing, "_draft", lambda folder, *rest: draft(folder / "missing", *rest))
    statuses, log = ran(sales().write_table("out", partition_by="shop"))
    assert statuses["write table"] == "6,000 rows written (not distributed)"
    assert "does not have the folder" in log
    assert sorted(read("out")["n"]) == list(NUMBERS)


@pytest.mark.exhaustive
def test_the_workers_partitions_replace_stored_ones_only_as_asked(client):
    def write(rows, **fields):
        return ran(rows.write_table("out", partition_by="shop", **fields))[0]["write table"]

    assert write(sales()) == "6,000 rows written (cluster)"
    few = lambda: sales().filter_rows(col("n") == 1)  # noqa: E731
    with pytest.raises(RunFailedError, match="remove_partitions=True"):
        write(few())
    assert len(read("out")) == 6000
    write(few(), keep_partitions=True)
    assert len(read("out")) == (SALES["shop"] != 1).sum() + 1
    write(sales().filter_rows(col("n") < 0), remove_partitions=True)
    assert (len(read("out")), set(read("out"))) == (0, set(SALES))
    with pytest.raises(RunFailedError, match="nowhere"):
        ran(sales().write_table("new", partition_by="nowhere"))
    assert not list(Path().glob("*/.draft-*"))


def test_a_function_gets_the_whole_table_unless_it_is_declared_to_work_on_parts(client):
    top = sales().filter_rows(col("n") > 3).pipe(lambda df: df.nlargest(1, "n"))
    assert list(top.output()["n"]) == [5999]
    assert "The later steps do not run on the cluster" in ran(top.debug())[1]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("code", "reason"),
    [
        ("df[df.n % 5 > 0]", ""),
        ("df[df.n % 5 > 0].reset_index(drop=True)", ""),
        ("df[df.n > 5000].assign(label=lambda rows: rows.index)", ""),
        ("df.assign(m=df.n.where(df.n < 5000))", 'column "m" as int64 for some parts'),
        ("df.iloc[::-1]", "It sorts or repeats rows"),
        ("df.assign(m=[[n] for n in df.n])", 'Column "m" has values such as'),
        ("df.assign(m=env('UNSET', 1))", "The workers do not have env"),
    ],
)
def test_a_declared_function_gives_the_result_for_the_whole_table(client, code, reason):
    def piped(rows):
        rows = rows.filter_rows(col("shop") > 0)
        return rows.pipe(f"def handle(df):\n    return {code}", per_part=True)

    assert_frame_equal(piped(sales()).output(), piped(sales("")).output())
    statuses, log = ran(piped(sales()))
    assert reason in log
    assert statuses["pipe"].endswith("(cluster)") == (not reason)


@pytest.mark.exhaustive
def test_a_function_that_fails_on_a_worker_fails_its_own_step(client):
    def picky(df):
        if (df["n"] == 5555).any():
            raise ValueError("no such sale")
        return df

    with pytest.raises(RunFailedError, match=r'"picky".*no such sale'):
        ran(sales().pipe(picky, per_part=True).write_table("out", partition_by="shop"))
    assert not Path("out").exists()


def test_each_worker_loads_a_model_once_and_predicts_its_parts(client):
    code = "import uuid\nLOAD = uuid.uuid4().hex\ndef predict(row):\n"
    Path("model.py").write_text(code + "    return f\"{2 * row['n']} {LOAD}\"\n")
    vgd.ModelRegistry().add("model.py", "double", function="predict")
    rows = sales().predict(model="double", column="answer")
    statuses, _ = ran(rows.write_table("out", partition_by="shop"))
    assert statuses["predict"] == "6,000 rows (cluster)"
    answers = read("out").sort_values("n")["answer"].str.split(expand=True)
    assert list(answers[0].astype(int)) == list(2 * NUMBERS)
    assert answers[1].nunique() <= 2  # for three parts


@pytest.fixture(scope="module")
def s3():
    with s3_server() as server:
        bucket = server.files()
        for start in range(0, len(SALES), 1500):
            rows, folder = SALES[start : start + 1500], f"half={start // 3000}/{start}"
            bucket.pipe_file(f"lake/parquet/{folder}.parquet", rows.to_parquet(index=False))
            bucket.pipe_file(f"lake/csv/{folder}.csv", rows.to_csv(index=False).encode())
        yield server


def from_s3(s3, format, **fields):
    rows = Flow().read_table(f"s3://lake/{format}", **s3.arguments, **fields)
    return rows.filter_rows(col("n") > 3).join_tables(SHOPS, on="shop")


@pytest.mark.needs("seaweedfs")
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("format", ["parquet", "csv"])
def test_files_on_s3_are_streamed_here_and_on_the_workers(
    client, s3, format, submitted, monkeypatch
):
    expected = from_s3(s3, format).output()
    assert_frame_equal(from_s3(s3, format, run_in="dask").output(), expected)
    statuses, log = ran(from_s3(s3, format, run_in="dask"))
    assert statuses["filter rows"] == "ran in query (cluster)"
    plans = b"".join(getattr(x, "calls", b"") for task in submitted.values() for x in task.args)
    assert f"s3://lake/{format}/half=1/".encode() in plans
    assert SECRET.encode() not in plans
    assert SECRET not in log + str(client.get_worker_logs())
    assert "table-" not in str(client.run(lambda dask_worker: [*dask_worker.plugins]))

    monkeypatch.setenv("VGD_TABLE_LAZY_ROWS", "100")
    assert_frame_equal(from_s3(s3, format).output(), expected)
    assert ran(from_s3(s3, format))[0]["filter rows"] == "ran in query"


@pytest.mark.exhaustive
@pytest.mark.needs("seaweedfs")
def test_a_worker_refuses_an_object_that_has_changed(client, s3, monkeypatch):
    bucket, install = s3.files(), graph.Graph.install
    bucket.pipe_file("lake/changing.parquet", SALES.to_parquet())

    def change_first(*arguments):
        bucket.pipe_file("lake/changing.parquet", SALES[::-1].to_parquet(index=False))
        return install(*arguments)

    monkeypatch.setattr(graph.Graph, "install", change_first)
    with pytest.raises(RunFailedError, match=re.escape("changing.parquet was changed before")):
        from_s3(s3, "changing.parquet", run_in="dask").output()
