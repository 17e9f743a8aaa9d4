"""A deployed sql node's writes wait while its server is read-only, full or blocked."""

import contextlib
import shutil

import psycopg
import pytest
import sqlalchemy
from mariadb_server import mariadb
from pgbouncer_server import pgbouncer
from postgres_server import postgres_server
from sql_plant import INSERT, Plant
from waiting import until

from vgd_kernel.features.sql.drivers import server_states, threaded
from vgd_kernel.features.sql.running import outbox
from vgd_kernel.services.outboxes import waiting_messages
from vgd_kernel.toolkit.net.http import HttpResponse

pytestmark = [pytest.mark.needs("postgresql"), pytest.mark.asyncio, pytest.mark.exhaustive]

LOCK = "LOCK TABLE readings IN SHARE MODE"
COUNTED = "INSERT INTO readings (n) SELECT :n FROM pg_sleep(0 * nextval('runs') + {})"
"""The sequence counts the attempts, since it has no rollback."""

WAYS = [
    pytest.param({}, id="insert"),
    pytest.param({"transaction": "batch", "batch_size": 7, "wait_s": 0.05}, id="batch"),
    pytest.param({"exactly_once": True}, id="once", marks=pytest.mark.long),
    pytest.param({"query": "", "table": "readings"}, id="table", marks=pytest.mark.long),
    pytest.param({"query": f"SELECT 1; {INSERT}"}, id="script", marks=pytest.mark.long),
]


@pytest.fixture(scope="module")
def server():
    with postgres_server() as server:
        yield server


@pytest.fixture
def plant(server, tmp_path):
    plant = Plant(server, tmp_path)
    plant.execute("DROP TABLE IF EXISTS readings")
    plant.execute("CREATE TABLE readings (position serial, n int CHECK (n >= 0))")
    return plant


@pytest.fixture(autouse=True)
def _short_pauses(monkeypatch):
    monkeypatch.setattr(outbox, "RETRY_S", 0.05)
    monkeypatch.setattr(outbox, "REPORT_S", 0)


@pytest.fixture
def runs(plant):
    plant.execute("DROP SEQUENCE IF EXISTS runs; CREATE SEQUENCE runs")
    return lambda: plant.execute("SELECT last_value FROM runs")[0]


@pytest.fixture
def obstacles(monkeypatch):
    """The errors after which a stored write has kept its place."""
    errors, keeps_place = [], outbox.WriteOutbox._keeps_place

    def record(self, error):
        if keeps := keeps_place(self, error):
            errors.append(error)
        return keeps

    monkeypatch.setattr(outbox.WriteOutbox, "_keeps_place", record)
    return errors


@contextlib.contextmanager
def standby(plant):
    plant.server.stop()
    plant.server.start(is_standby=True)
    try:
        yield
    finally:
        plant.server.promote()


@contextlib.contextmanager
def read_only(plant, scope):
    """Make new sessions read-only, and end the present ones."""
    end = "SELECT pg_terminate_backend(pid, 9000) FROM pg_stat_activity WHERE usename = user AND "
    with psycopg.connect(plant.server.url, autocommit=True) as admin:
        admin.execute("SET default_transaction_read_only = off")
        admin.execute(f"ALTER {scope} SET default_transaction_read_only = on")
        admin.execute(f"{end} backend_type = 'client backend' AND pid <> pg_backend_pid()")
        try:
            yield
        finally:
            admin.execute(f"ALTER {scope} RESET default_transaction_read_only")


async def first_write(plant):
    plant.send([0])
    await until(lambda: plant.received() and not waiting_messages())


async def is_reported(plant, cause, count):
    await until(lambda: waiting_messages() == count and cause in str(plant.run.faults()), cause)


async def all_arrive(plant, count):
    plant.send([count - 1])
    await until(lambda: plant.received() + len(plant.failed) == count)
    await until(lambda: not plant.run.faults() and not waiting_messages())
    assert (plant.rows(), plant.failed) == (list(range(count)), [])


# the server's state


@pytest.mark.parametrize("fields", WAYS)
@pytest.mark.parametrize(
    ("state", "cause"),
    [
        pytest.param(standby, "server is read-only", id="standby"),
        pytest.param(lambda it: read_only(it, "DATABASE postgres"), "is read-only", id="database"),
        pytest.param(lambda it: it.server.full_disk("readings"), "disk is full", id="disk"),
    ],
)
async def test_writes_outlast_a_server_that_refuses_them(plant, obstacles, state, cause, fields):
    async with plant.running(**fields):
        await first_write(plant)
        with state(plant):
            plant.send(range(1, 50))
            await is_reported(plant, cause, 49)
            await until(lambda: len(obstacles) > outbox.MAX_ATTEMPTS)
        await all_arrive(plant, 51)


async def test_an_outbox_is_not_emptied_into_a_standby_that_refuses_the_setup(plant, obstacles):
    async with plant.running(setup="CREATE TABLE IF NOT EXISTS readings (n int)"):
        plant.server.stop()
        plant.send([0, -1, 1])
        await is_reported(plant, "Could not connect", 3)
        plant.server.start(is_standby=True)
        await is_reported(plant, "server is read-only", 3)
        await until(lambda: len(obstacles) > outbox.MAX_ATTEMPTS)
        plant.server.promote()
        await until(lambda: plant.received() == 2)
    assert (plant.rows(), plant.failed) == ([0, 1], [-1])


async def test_writes_wait_for_a_free_connection_and_need_only_one(plant):
    plant.execute("CREATE USER single PASSWORD 'p' CONNECTION LIMIT 1 IN ROLE pg_write_all_data")
    url = "postgresql://single:p@" + plant.server.url.partition("@")[2]
    async with plant.running(credentials={"url": url}):
        with psycopg.connect(url):
            plant.send(range(3))
            await is_reported(plant, "too many connections", 3)
        await until(lambda: plant.received() == 3)
        with plant.server.locked(LOCK):
            plant.send([3])
            await until(waiting_messages)
        await all_arrive(plant, 5)


@pytest.mark.parametrize(
    ("state", "fields"),
    [
        pytest.param(lambda it: read_only(it, "USER vgd"), {}, id="account"),
        pytest.param(None, {"query": f"SET TRANSACTION READ ONLY; {INSERT}"}, id="transaction"),
        pytest.param(
            None,
            {
                "setup": "SET temp_file_limit = 0; SET work_mem = 64",
                "query": "INSERT INTO readings (n) SELECT :n FROM generate_series(1, 100000)",
            },
            id="temp_file_limit",
        ),
        pytest.param(
            lambda it: it.server.locked(LOCK),
            {"query": f"LOCK readings NOWAIT; {INSERT}"},
            id="now",
        ),
        pytest.param(
            lambda it: it.server.locked(LOCK),
            {"setup": "SET lock_timeout = 700"},
            id="lock_timeout",
        ),
    ],
)
async def test_a_write_fails_for_its_own_limits(plant, obstacles, state, fields):
    with state(plant) if state else contextlib.nullcontext():
        async with plant.running(**fields):
            plant.send([1, 2])
            await until(lambda: plant.failed == [1, 2] and not waiting_messages())
    assert (plant.codes, obstacles) == (["sql", "sql"], [])


@pytest.mark.parametrize(
    ("state", "code"),
    [
        pytest.param(standby, "sql", id="standby"),
        pytest.param(lambda it: it.server.full_disk("readings"), "sql", id="disk"),
        pytest.param(lambda it: it.server.locked(LOCK), "sql-time", id="lock"),
    ],
)
async def test_requests_and_nodes_that_ask_for_them_get_their_errors(plant, state, code):
    with state(plant):
        for on_outage, res in ("fail", None), ("wait", HttpResponse(None, lambda *_: True)):
            async with plant.running(on_outage=on_outage, timeout_s=0.6):
                plant.send([1], res=res)
                await until(lambda: plant.failed or waiting_messages())
                plant.failed.clear()
    assert plant.codes == [code, code]


# blocked writes


@pytest.mark.parametrize("fields", WAYS)
async def test_a_blocked_write_and_the_later_ones_wait_on_disk(plant, obstacles, fields):
    async with plant.running(**fields):
        await first_write(plant)
        with plant.server.locked(LOCK):
            plant.send(range(1, 1101))
            await is_reported(plant, "holds a lock", 1100)
            assert plant.received() == 1
        await all_arrive(plant, 1102)
    assert obstacles == []


async def test_a_timeout_in_a_lock_keeps_its_place(plant, obstacles):
    plant.execute("CREATE UNIQUE INDEX ON readings (n)")
    async with plant.running(timeout_s=0.6):
        await first_write(plant)
        with plant.server.locked("INSERT INTO readings (n) VALUES (5)"):
            plant.send(range(1, 10))
            await until(lambda: len(obstacles) > outbox.MAX_ATTEMPTS or plant.failed)
        await all_arrive(plant, 11)


async def test_a_slow_write_runs_once_and_is_no_fault(plant, runs):
    async with plant.running(query=COUNTED.format("(:n = 1)::int * 1.5")) as run:
        await first_write(plant)
        plant.send([1, 2])
        await until(lambda: waiting_messages() == 2)
        await until(lambda: plant.received() == 3 or run.faults())
        assert not run.faults()
        await all_arrive(plant, 4)
    assert runs() == 4


async def test_a_slow_write_times_out_alone(plant, runs):
    async with plant.running(query=COUNTED.format("(:n = 1)::int * 600"), timeout_s=2):
        await first_write(plant)
        plant.send([1])
        await until(waiting_messages)
        plant.send([2])
        await until(lambda: plant.received() == 2)
    assert (plant.rows(), plant.failed, plant.codes, runs()) == ([0, 2], [1], ["sql-time"], 3)


async def test_a_stop_learns_how_much_of_a_blocked_group_is_committed(plant, monkeypatch):
    monkeypatch.setattr(outbox, "RETRY_S", 1.5)
    # a slow first write would make the groups so small that one ends before the locked row
    monkeypatch.setattr("vgd_kernel.engine.execution.groups.GROUP_S", 1000)
    query = "INSERT INTO readings (n) SELECT :n FROM pg_advisory_xact_lock_shared(:n)"
    with plant.server.locked("SELECT pg_advisory_xact_lock(5)"):
        async with plant.running(query=query):
            await first_write(plant)
            plant.send(range(1, 10))
            await is_reported(plant, "holds a lock", 9)
    async with plant.running(query=query):
        await until(lambda: len(plant.rows()) >= 10 and not waiting_messages())
    assert (plant.rows(), plant.failed) == (list(range(10)), [])


@pytest.mark.parametrize(
    ("fields", "failed"),
    [({}, [1]), ({"exactly_once": True}, []), ({"query": f"SELECT 1; {INSERT}"}, [])],
    ids=["COMMIT was sent", "exactly once", "COMMIT was not sent"],
)
async def test_a_write_that_may_outlive_a_crash_is_not_resent(
    plant, tmp_path_factory, monkeypatch, fields, failed
):
    monkeypatch.setattr(outbox, "RETRY_S", 1.5)
    after_crash = Plant(plant.server, tmp_path_factory.mktemp("crash"))
    async with plant.running(**fields):
        await first_write(plant)
        with plant.server.locked(LOCK):
            plant.send([1])
            await until(waiting_messages)
            plant.send([2])
            await is_reported(plant, "holds a lock", 2)
            shutil.copytree(plant.folder, after_crash.folder, dirs_exist_ok=True)
        await until(lambda: plant.received() == 3)
    # the server commits what it has been sent in full, and rolls back the rest
    plant.execute(f"DELETE FROM readings WHERE n > {0 if 'query' in fields else 1}")
    if "exactly_once" in fields:
        plant.execute(
            "DELETE FROM vgd_message_ids WHERE ctid = (SELECT max(ctid) FROM vgd_message_ids)"
        )
    async with after_crash.running(**fields):
        await until(lambda: after_crash.received() + len(after_crash.failed) == 2)
        await until(lambda: not waiting_messages())
    assert (plant.rows(), after_crash.failed) == ([0, 1, 2], failed)
    assert not list(after_crash.folder.rglob("in-doubt.json"))


# poolers


@pytest.mark.needs("postgresql", "pgbouncer")
@pytest.mark.parametrize("fields", WAYS)
async def test_a_query_that_a_pooler_holds_past_its_timeout_runs_once(plant, monkeypatch, fields):
    monkeypatch.setattr(threaded, "GRACE_S", 0.1)
    monkeypatch.setattr(threaded, "GROUP_EXTRA_S", 0)
    with pgbouncer(plant.server.url) as pooler:
        async with plant.running(credentials={"url": pooler.url}, timeout_s=1, **fields):
            await first_write(plant)
            pooler.admin("PAUSE")
            plant.send(range(1, 20))
            await is_reported(plant, "pooler has not responded", 19)
            await until(lambda: any(x["maxwait"] >= 2 for x in pooler.admin("SHOW POOLS")))
            pooler.admin("RESUME")
            await all_arrive(plant, 21)


@pytest.mark.needs("postgresql", "pgbouncer")
async def test_a_query_that_a_pooler_gives_up_keeps_its_place(plant, obstacles):
    with pgbouncer(plant.server.url, query_wait_timeout=1, server_login_retry=1) as pooler:
        async with plant.running(credentials={"url": pooler.url}):
            await first_write(plant)
            with plant.outage():
                plant.send(range(1, 20))
                await until(lambda: obstacles or plant.failed)
            await all_arrive(plant, 21)


@pytest.mark.needs("postgresql", "pgbouncer")
async def test_a_query_that_a_pooler_holds_in_an_outage_is_not_a_slow_one(plant):
    # the pooler keeps the first query waiting, and disconnects all clients that come later
    with pgbouncer(plant.server.url, server_login_retry=5) as pooler:
        async with plant.running(credentials={"url": pooler.url}, timeout_s=2):
            await first_write(plant)
            with plant.outage():
                await until(lambda: not pooler.admin("SHOW SERVERS"))
                plant.send(range(1, 20))
                await until(lambda: any(x["maxwait"] >= 3 for x in pooler.admin("SHOW POOLS")))
                await is_reported(plant, "pooler has not responded", 19)
            await all_arrive(plant, 21)


@pytest.mark.needs("postgresql", "pgbouncer")
async def test_a_lock_and_a_slow_write_differ_behind_a_full_pool(plant, obstacles):
    query = "INSERT INTO readings (n) SELECT :n FROM pg_sleep((:n = 3)::int * 600)"
    with pgbouncer(plant.server.url, default_pool_size=1) as pooler:
        async with plant.running(credentials={"url": pooler.url}, query=query, timeout_s=1):
            await first_write(plant)
            with plant.server.locked(LOCK):
                plant.send([1])
                await until(lambda: len(obstacles) > 2 or plant.failed)
            await all_arrive(plant, 3)
            plant.send([3, 4])
            await until(lambda: plant.received() == 4)
    assert (plant.failed, plant.codes) == ([3], ["sql-time"])


# MariaDB

FULL_TABLE = """CREATE TRIGGER full BEFORE INSERT ON readings FOR EACH ROW SIGNAL SQLSTATE 'HY000'
    SET MYSQL_ERRNO = 1114, MESSAGE_TEXT = "The table 'readings' is full" """


class MariaPlant(Plant):
    def __init__(self, url, folder):
        super().__init__(self, folder)
        self.url = url
        admin = url.replace("mysql://vgd", "mysql+pymysql://admin")
        self.engine = sqlalchemy.create_engine(admin, poolclass=sqlalchemy.NullPool)

    def execute(self, sql):
        with self.engine.begin() as connection:
            result = connection.exec_driver_sql(sql)
            return result.returns_rows and result.scalars().all()

    @contextlib.contextmanager
    def during(self, statement, undo="ROLLBACK"):
        with self.engine.connect() as other:
            other.exec_driver_sql(statement)
            try:
                yield
            finally:
                other.exec_driver_sql(undo)


@pytest.fixture(scope="module")
def mariadb_url():
    with mariadb() as url:
        yield url


@pytest.fixture
def maria(mariadb_url, tmp_path):
    plant = MariaPlant(mariadb_url, tmp_path)
    plant.execute("CREATE OR REPLACE TABLE readings (position serial, n int UNIQUE)")
    return plant


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    ("statements", "cause"),
    [
        (("SET GLOBAL read_only = 1", "SET GLOBAL read_only = 0"), "server is read-only"),
        (("LOCK TABLES readings READ", "UNLOCK TABLES"), "holds a lock"),
        (("INSERT INTO readings (n) VALUES (1)",), "holds a lock"),
        ((FULL_TABLE, "DROP TRIGGER full"), "disk is full"),
    ],
    ids=["read-only", "table lock", "row lock", "disk"],
)
async def test_writes_wait_for_mariadb(maria, obstacles, statements, cause):
    async with maria.running(timeout_s=1):
        await first_write(maria)
        with maria.during(*statements):
            maria.send(range(1, 20))
            await is_reported(maria, cause, 19)
            await until(lambda: len(obstacles) > 1 or maria.failed)
        await all_arrive(maria, 21)


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize("is_default", [True, False])
async def test_only_mariadbs_default_lock_timeout_keeps_its_place(
    maria, obstacles, monkeypatch, is_default
):
    if is_default:
        monkeypatch.setattr(server_states, "MYSQL_LOCK_WAIT_S", 1)
    with maria.during("INSERT INTO readings (n) VALUES (1)"):
        async with maria.running(setup="SET innodb_lock_wait_timeout = 1"):
            maria.send([1])
            await until(lambda: maria.failed or obstacles)
    assert maria.failed == ([] if is_default else [1])


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    ("fields", "code"),
    [
        ({"setup": "SET SESSION TRANSACTION READ ONLY"}, "sql"),
        ({"query": "INSERT INTO readings (n) SELECT :n + SLEEP(600)", "timeout_s": 2}, "sql-time"),
        (
            {
                "setup": "SET max_heap_table_size = 16384; CREATE TABLE m (n int) ENGINE MEMORY",
                "query": "INSERT INTO m SELECT :n FROM seq_1_to_100000",
            },
            "sql",
        ),
    ],
    ids=["session", "slow", "full table"],
)
async def test_a_write_fails_for_its_own_limits_in_mariadb(maria, obstacles, fields, code):
    async with maria.running(**fields):
        maria.send([1])
        await until(lambda: maria.failed or obstacles)
    assert (maria.codes, obstacles) == ([code], [])
