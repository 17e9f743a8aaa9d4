"""The server, databases, API and files around the flows of ``test_crossings.py``."""

import sqlite3
from collections import Counter
from contextlib import ExitStack, closing, contextmanager

import pandas as pd
import psycopg
import pytest
from crossing_flows import FILES, ORDERS, TABLES
from kernels import kernel_manager
from orders_api import orders_api
from patience import PATIENCE_S
from postgres_server import PASSWORD, postgres
from servers import TOKEN, always_up

import vgd_kernel as vgd
from vgd_kernel.app import secret_store
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.serving.run_services import services as serving_services
from vgd_kernel.model import installed
from vgd_kernel.services.client import Client
from vgd_kernel.services.secrets.intake import VALUE, as_entered
from vgd_kernel.settings import read_settings

API_TOKEN = "an-invented-token"


class Site:
    """What all cases share."""

    def __init__(self, folder, stack):
        self.folder = folder
        self.api = stack.enter_context(orders_api())
        self.api.answer = self._answer
        url = stack.enter_context(postgres())
        self.warehouse_address = url.partition("@")[2]
        self.warehouse = stack.enter_context(psycopg.connect(url, autocommit=True))
        self._fill_warehouse()
        for name, value in {"shop": API_TOKEN, "warehouse": PASSWORD}.items():
            secret_store(installed()).set(name, as_entered({VALUE: value}))
        _register_model()
        self.server = stack.enter_context(always_up(folder))
        self.kernel = stack.enter_context(_kernel())

    def _answer(self, path, query):
        is_allowed = self.api.requests[-1]["headers"]["Authorization"] == f"Bearer {API_TOKEN}"
        return (200, {}, ORDERS) if is_allowed else (401, {}, {})

    def _fill_warehouse(self):
        self.warehouse.execute("CREATE TABLE totals (customer text, total bigint)")
        self.warehouse.execute("CREATE TABLE orders (id int, customer text, amount int)")
        for row in ORDERS:
            self.warehouse.execute("INSERT INTO orders VALUES (%s, %s, %s)", [*row.values()])


@contextmanager
def running_site(work):
    (work / "flows").mkdir()
    with ExitStack() as stack:
        patch = stack.enter_context(pytest.MonkeyPatch.context())
        patch.setenv("XDG_STATE_HOME", str(work / "state"))
        patch.setenv("XDG_DATA_HOME", str(work / "data"))
        patch.setenv("VGD_WORKERS", "1")
        patch.setenv("VGD_HTTP_PORT", "0")
        # The services outlive this state folder, and would keep its models for later tests.
        for kind, service in serving_services(read_settings(work)).items():
            patch.setitem(runtime_services(), kind, service)
        site = Site(work / "flows", stack)
        patch.setenv("VGD_SERVER_URL", site.server.api)
        patch.setenv("VGD_SERVER_TOKEN", TOKEN)
        client = stack.enter_context(Client(site.server.api, TOKEN))
        patch.setattr("vgd_kernel.notebook.server._connected", [client])
        yield site


def _register_model():
    from sklearn.feature_extraction.text import TfidfVectorizer
    from sklearn.linear_model import LogisticRegression
    from sklearn.pipeline import make_pipeline

    model = make_pipeline(TfidfVectorizer(), LogisticRegression())
    model.fit(["late and broken", "great and quick"], ["bad", "good"])
    vgd.ModelRegistry().add(model, "tone")


@contextmanager
def _kernel():
    manager = kernel_manager("python3")
    manager.start_kernel()
    client = manager.client()
    try:
        client.start_channels()
        client.wait_for_ready(PATIENCE_S)
        yield client
    finally:
        client.stop_channels()
        manager.shutdown_kernel(now=True)


class Case:
    """One example in a new folder, to be run in one way."""

    def __init__(self, site, example, name):
        self.site, self.example, self.name = site, example, name
        self.folder = site.folder / name
        self.file = self.folder / "example.flow.json"
        self.program = example.program(name, site.api.url, site.warehouse_address)
        self.one_run = Counter(example.effects, result=len(example.result))
        self.tables = TABLES | {"result": ", ".join(example.result[0])}
        (self.folder / "out").mkdir(parents=True)
        for file, rows in FILES.items():
            pd.DataFrame(rows).to_csv(self.folder / file, index=False)
        for table, columns in self.tables.items():
            self.sql(f"CREATE TABLE {table} ({columns})")
        site.warehouse.execute("TRUNCATE totals")
        site.api.requests.clear()

    def build(self):
        """Run the program from a file, where `pipe` finds the source of its functions."""
        script = self.folder / "example.py"
        script.write_text(self.program)
        names = {}
        exec(compile(self.program, script, "exec"), names)
        return names["flow"]

    def sql(self, statement):
        with closing(sqlite3.connect(self.folder / "shop.db", timeout=PATIENCE_S)) as database:
            database.row_factory = sqlite3.Row
            with database:
                return [dict(row) for row in database.execute(statement)]

    def break_table(self, table):
        self.sql(
            f"CREATE TRIGGER broken_{table} BEFORE INSERT ON {table} "
            "BEGIN SELECT RAISE(ABORT, 'a planted failure'); END"
        )

    def repair_table(self, table):
        self.sql(f"DROP TRIGGER broken_{table}")

    def effects(self):
        """Count the rows of every table and written file, and the requests."""
        counts = Counter({table: len(self.sql(f"SELECT * FROM {table}")) for table in self.tables})
        counts["totals"] = self.site.warehouse.execute("SELECT * FROM totals").rowcount
        counts["requests"] = len(self.site.api.requests)
        for file in self.folder.glob("out/*.csv"):
            if file.stat().st_size:  # a flow that appends creates the file before it writes
                counts[file.name] = len(pd.read_csv(file))
        return +counts
