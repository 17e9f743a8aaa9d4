"""The datasets that a notebook's own code records, and the states that follow from them."""

import json
import subprocess
import sys

import pytest

from vgd_kernel.features.jobs.datasets.local_files import LocalFiles
from vgd_kernel.toolkit.runtime.append_log import run_appends
from vgd_kernel.toolkit.runtime.datasets import read_accesses

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(sys.platform == "win32", reason="needs fork"),
]

PROGRAM = """
import json, os, sys
from pathlib import Path
from vgd_kernel.features.jobs.running.pandas_datasets import NotebookDatasets
from vgd_kernel.toolkit.runtime.append_log import AppendLog
from vgd_kernel.toolkit.runtime.dataset_recording import DatasetLog
import configparser, socket, numpy as np, polars as pl, pyarrow as pa, vgd_kernel as vgd
import duckdb, glob, io, sqlite3, sqlalchemy as sa, sqlglot, pandas as pd
from vgd_kernel.features.sql import recorded_sql

for folder, code in json.loads(sys.argv[1]).items():
    if os.fork() == 0:
        os.chdir(folder)
        record = Path(folder, "runs")
        appends = AppendLog.of_job(record / "appends", is_strict=False)
        datasets = NotebookDatasets("nb", DatasetLog([record / "datasets"]), appends)
        rows, db = pd.DataFrame({"id": [1, 2]}), sqlite3.connect("dw.db")
        db.executescript("CREATE TABLE t (id UNIQUE); CREATE VIEW v AS SELECT * FROM t")
        engine = sa.create_engine("sqlite:///dw.db")
        APPEND = {"if_exists": "append", "index": False}
        os.environ["VGD_DATASETS"] = json.dumps([str(record / "datasets")])
        server = socket.create_server(("127.0.0.1", 0))
        port = server.getsockname()[1]
        datasets.start()
        exec(compile(code, "cell", "exec"))
        datasets.finish()
        os._exit(0)
    assert os.wait()[1] == 0, code
"""
CASES = {
    "rows.to_sql('Orders', db); pd.read_sql('SELECT * FROM orders JOIN t USING (id)', db)": (
        "read dw.db/orders, read dw.db/t, replace dw.db/orders"
    ),
    "rows.to_sql('t', engine, **APPEND); os._exit(0)": "append dw.db/t",
    "rows.to_csv('log.csv', mode='a'); os._exit(0)": "append log.csv",
    "with open('log.csv', 'a') as file: rows.to_csv(file)": "append log.csv",
    "rows[:0].to_sql('t', db, **APPEND)": "unchanged dw.db/t",
    "try: rows.assign(id=1).to_sql('t', db, **APPEND)\nexcept Exception: pass": "",
    "pd.read_sql('t', 'sqlite:///dw.db'); pd.read_sql_table('v', engine)": (
        "read dw.db/t, read dw.db/v"
    ),
    "pd.read_sql(sa.text('SELECT :id FROM t'), engine, params={'id': 1})": "read dw.db/t",
    "pd.read_sql(sa.select(sa.table('t', sa.column('id'))), engine)": "read dw.db/t",
    "db.execute('DELETE FROM t WHERE id = ?', [1]); rows.to_sql('t', db, **APPEND)": (
        "upsert dw.db/t"
    ),
    "with engine.begin() as c:\n c.execute(sa.text('DELETE FROM t WHERE id = 1'))\n"
    " rows.to_sql('t', c, **APPEND)": "upsert dw.db/t",
    "def put(table, c, keys, data):\n"
    " c.exec_driver_sql('INSERT OR REPLACE INTO t VALUES (?)', list(data))\n"
    "rows.to_sql('t', engine, **APPEND, method=put)": "upsert dw.db/t",
    "for n in range(3): db.cursor().execute('INSERT INTO t VALUES (?)', [n])": "append dw.db/t",
    "pd.DataFrame(db.execute('SELECT * FROM v').fetchall())": "read dw.db/v",
    "c = duckdb.connect('d.duckdb'); rows.to_sql('a', c); pd.read_sql('FROM a', c); c.close()": (
        "read d.duckdb/main.a, replace d.duckdb/main.a"
    ),
    "open(pd.__file__).close()": "",
    "duckdb.connect().execute('SELECT 1').df()": "unknown",
    "pd.read_csv(io.StringIO('id\\n1'))": "unknown",
    "rows.to_csv(); rows.to_json(io.StringIO()); rows.to_dict(); rows.to_string()": "",
    "def both(): rows.to_parquet('r.parquet'); pd.read_parquet('r.parquet')\nboth()": (
        "read r.parquet, replace r.parquet"
    ),
    "with pd.ExcelWriter('r.xlsx') as book: rows.to_excel(book)\npd.ExcelFile('r.xlsx').parse()": (
        "read r.xlsx, replace r.xlsx"
    ),
    "Path('in/a.csv').read_text(); open('m', 'w').close(); open('m').close()": "read in/a.csv",
    "pl.read_csv(source='in/a.csv').select('*', pl.col('id').alias('.'))": "read in/a.csv",
    "pa.memory_map('in/a.csv').read()": "read in/a.csv",
    "try: configparser.ConfigParser().read('in/a.csv')\nexcept Exception: pass": "read in/a.csv",
    "np.savetxt('in/a.csv', np.arange(3)); import wave": "",
    "os.system('true')": "unknown",
    "socket.create_connection(('127.0.0.1', port))": "unknown",
    "pl.scan_parquet(f'http://127.0.0.1:{port}/a.parquet')": "unknown",
    "socket.create_connection(('127.0.0.1', port))\n"
    "vgd.record_dataset(f'http://127.0.0.1:{port}/orders', 'read')": "read ",
    "db.executemany('INSERT INTO t VALUES (?)', [[1], [2], [3]]); db.execute('COMMIT')": (
        "append dw.db/t"
    ),
}
LISTINGS = {
    "pl.scan_csv(['in/*.csv']).collect()": "read in/*.csv",
    "[pd.read_csv(each) for each in glob.glob('in/*.csv')]": "read in/*.csv",
    "[pd.read_csv(each) for each in Path().rglob('*.csv')]": "read **/*.csv",
    "[pd.read_csv(f'in/{each}') for each in os.listdir('in')]": "read in/*.csv, read in/a.csv",
    "[pd.read_csv(each) for each in Path('in').iterdir()]": "read in/*.csv, read in/a.csv",
    "glob.glob('in/b*')": "read in/b*",
    "try: pd.read_csv('in/b.csv')\nexcept OSError: pass": "read in/b.csv",
}


@pytest.fixture(scope="module")
def folders(tmp_path_factory):
    """Run each case in a process and a folder of its own."""
    folders = {code: tmp_path_factory.mktemp("case").resolve() for code in CASES | LISTINGS}
    for folder in folders.values():
        (folder / "runs").mkdir()
        (folder / "in").mkdir()
        (folder / "in/a.csv").write_text("id\n1\n")
    cases = json.dumps({str(folder): code for code, folder in folders.items()})
    subprocess.run([sys.executable, "-c", PROGRAM, cases], check=True)
    return folders


def recorded(folder):
    lines = [
        "unknown"
        if each.unknown
        else f"{each.mode or 'read' if each.is_changed else 'unchanged'} "
        + str(each.dataset).partition(f"{folder}/")[2]
        for each in read_accesses(folder / "runs/datasets")
    ]
    return ", ".join(sorted(lines))


@pytest.mark.parametrize(("code", "expected"), (CASES | LISTINGS).items())
def test_an_access_is_named_or_unknown(folders, code, expected):
    folder = folders[code]
    assert recorded(folder) == expected, read_accesses(folder / "runs/datasets")
    assert len(run_appends(folder / "runs/appends")) == expected.count("append")

    def has_changed():
        reads = [x for x in read_accesses(folder / "runs/datasets") if x.action == "read"]
        return any(LocalFiles().changes(read) for read in reads)

    assert not has_changed()
    (folder / "in/b.csv").write_text("id\n2\n")
    assert has_changed() == (code in LISTINGS)
