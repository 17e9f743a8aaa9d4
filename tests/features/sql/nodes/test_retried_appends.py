"""A job's later attempt skips the appends that were committed, without *Exactly once*."""

import pandas as pd
import psycopg
import pytest
from sql_nodes import MARIADB, POSTGRESQL, call, send_all

from vgd_kernel import Flow
from vgd_kernel.features.jobs.running.folder import APPENDS, warning_of
from vgd_kernel.services.run_record import APPENDS_VARIABLE
from vgd_kernel.toolkit.runtime.append_log import last_attempt, run_appends, store

GUARDED, UNGUARDED, DOUBLED = (True, False), (False, False), (False, True)
INSERT = "INSERT INTO @ SELECT id FROM payload"


def only(*engines):
    return pytest.mark.parametrize("desk", engines, indirect=True)


@pytest.fixture
def log(tmp_path, monkeypatch, desk):
    desk.config["setup"] = ""
    desk.rows("CREATE TABLE @ (id INTEGER)")
    monkeypatch.setenv(APPENDS_VARIABLE, str(tmp_path / APPENDS))
    return tmp_path / APPENDS


@pytest.fixture
def attempt(desk, log):
    """Runs a chain of sql nodes as the next attempt; returns the stored IDs and the appends."""

    def run(*steps, ids=(1, 2), **config):
        store(log, [None])
        flow = Flow()
        step = flow.inject(once=True, id="go")
        for at, each in enumerate(steps):
            fields = {"query": each} if isinstance(each, str) else {"query": "", **each}
            fields = {
                x: y.replace("@", desk.table) if x != "keys" else y for x, y in fields.items()
            }
            step = step.change(payload=[{"id": id} for id in ids], id=f"rows{at}")
            node = flow.add("sql", id=f"sql{at}", **(desk.config | config | fields))
            step >> node
            step = node
        with flow.run() as live:
            assert live.wait(60)
        appends = [(each.is_guarded, each.is_doubled) for each in run_appends(log)]
        return [row["id"] for row in desk.rows()], appends

    return run


@pytest.mark.exhaustive_after(1)
@only("sqlite", "duckdb", POSTGRESQL)
@pytest.mark.parametrize("step", [{"table": "@"}, "INSERT INTO @ VALUES (:id)"])
def test_a_retry_skips_a_committed_append(attempt, log, step):
    assert attempt(step) == attempt(step, ids=(2, 1)) == ([1, 2], [GUARDED])
    assert warning_of(log.parent) == ""


@only("sqlite", POSTGRESQL)
@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "steps",
    [
        [{"table": "@", "if_exists": "replace"}],
        [{"table": "@", "if_exists": "upsert", "keys": ["id"]}],
        ["DELETE FROM @ WHERE id < 3", {"table": "@"}],
        [f"DELETE FROM @ WHERE id < 3; {INSERT}"],
    ],
)
def test_upserts_replacements_and_refills_run_again(desk, attempt, steps):
    assert attempt(*steps) == ([1, 2], [])
    desk.rows("DELETE FROM @ WHERE id = 1")
    assert attempt(*steps) == ([1, 2], [])


@only("sqlite")
@pytest.mark.exhaustive
def test_a_later_deletion_repeats_an_append_only_if_it_emptied_the_table(attempt, log):
    for _ in range(2):
        assert attempt(INSERT, "DELETE FROM @ WHERE id = 1") == ([2], [GUARDED])
    assert "Check that no rows are missing" in warning_of(log.parent)
    assert attempt(INSERT, "DELETE FROM @") == ([], [GUARDED])
    assert attempt(INSERT) == attempt(INSERT) == ([1, 2], [GUARDED])


@only("sqlite")
@pytest.mark.exhaustive
def test_other_rows_are_written_and_may_be_doubled(attempt, log):
    attempt(INSERT)
    assert attempt(INSERT, ids=(1, 3)) == ([1, 1, 2, 3], [(True, True)])
    assert "may have added the same rows" in warning_of(log.parent)


@only("sqlite", POSTGRESQL)
@pytest.mark.exhaustive
@pytest.mark.parametrize("last", ["", " RETURNING id"])
def test_an_append_that_added_nothing_does_not_count(attempt, log, last):
    assert attempt(f"INSERT INTO @ (missing) SELECT id FROM payload{last}") == ([], [])
    assert attempt(f"{INSERT} WHERE id > 2{last}") == ([], [])
    assert attempt(INSERT + last, ids=[3]) == ([3], [UNGUARDED if last else GUARDED])
    assert warning_of(log.parent) == ""


@only(POSTGRESQL)
def test_an_account_that_may_only_insert_appends_without_a_record(desk, attempt, url):
    role = f"{desk.table}_writer"
    with psycopg.connect(url, autocommit=True) as connection:
        connection.execute(f"CREATE ROLE {role} LOGIN PASSWORD 'insert-only'")
        connection.execute(f"GRANT INSERT ON {desk.table} TO {role}")
    login = {"url": f"postgresql://{role}:insert-only@{url.rpartition('@')[2]}"}
    step = "INSERT INTO @ VALUES (:id)"
    assert attempt(step, credentials=login) == ([1, 2], [UNGUARDED])
    assert attempt(step, credentials=login) == ([1, 1, 2, 2], [DOUBLED])


@only(MARIADB)
@pytest.mark.exhaustive
def test_mariadb_keeps_no_record(attempt):
    assert attempt("INSERT INTO @ VALUES (:id) ON DUPLICATE KEY UPDATE id = :id", ids=[0]) == (
        [0],
        [],
    )
    assert attempt({"table": "@"}) == ([0, 1, 2], [UNGUARDED])


@only(POSTGRESQL)
@pytest.mark.exhaustive
def test_a_staging_table_of_the_same_name_is_another_table(desk, attempt):
    desk.rows("CREATE SCHEMA IF NOT EXISTS staging")
    staging = {"table": "staging.@", "if_exists": "replace"}
    steps = staging, "INSERT INTO public.@ SELECT * FROM staging.@"
    assert attempt(*steps) == attempt(*steps) == ([1, 2], [GUARDED])


@only("sqlite")
@pytest.mark.exhaustive
def test_an_insert_from_a_staging_table_is_skipped_only_for_the_same_rows(attempt):
    steps = {"table": "staging", "if_exists": "replace"}, "INSERT INTO @ SELECT * FROM staging"
    assert attempt(*steps) == attempt(*steps) == ([1, 2], [GUARDED])
    assert attempt(*steps, ids=[3]) == ([1, 2, 3], [(True, True)])


@pytest.mark.exhaustive
@only("sqlite")
def test_read_table_does_not_take_the_record_for_the_first_table(desk, attempt):
    desk.rows("DROP TABLE @")
    attempt({"table": "@"})
    assert Flow().read_table(desk.config["file"]).output()["id"].tolist() == [1, 2]


@only("duckdb")
@pytest.mark.exhaustive
def test_duckdb_appends_to_an_attached_database(attempt):
    setup = "ATTACH IF NOT EXISTS 'other.duckdb' AS o; CREATE TABLE IF NOT EXISTS o.t (id INTEGER)"
    assert attempt({"query": "INSERT INTO o.t VALUES (:id)", "setup": setup})[1] == [UNGUARDED]


@only("sqlite", POSTGRESQL)
@pytest.mark.exhaustive
def test_each_message_of_a_stream_is_written_once_whatever_its_id(desk, log):
    rows = [{"id": id % 50} for id in range(200)]
    for some in (rows[:120], [*rows[:150], {}, *rows[150:]]):
        store(log, [None])
        with desk.start("INSERT INTO @ VALUES (:id)") as live:
            sent = send_all(live, [{"_msgid": "one", "payload": row} for row in some])
    assert sum("error" in msg for msg in sent) == 1
    assert desk.rows("SELECT count(*) AS n FROM @") == [{"n": 200}]
    assert [(each.is_guarded, each.is_doubled) for each in run_appends(log)] == [GUARDED]


@only("sqlite")
@pytest.mark.exhaustive
def test_a_retry_from_the_node_skips_a_write_that_was_committed_unnoticed(desk, log):
    for _ in range(2):
        store(log, [None, *last_attempt(log)])
        with desk.start("INSERT INTO @ VALUES (:id)") as live:
            send_all(live, [{"_msgid": "one", "payload": {"id": 1}}])
    assert desk.rows() == [{"id": 1}]


@only("duckdb")
@pytest.mark.exhaustive
def test_a_large_table_is_recognized_in_any_order(desk, log):
    frame = pd.DataFrame({"id": range(20_000)})
    changed = []
    for payload in (frame, frame[::-1], frame + 1):
        store(log, [None])
        with desk.start("", table=desk.table) as live:
            changed.append(call(live, payload=payload)["sql"]["changed"])
    assert changed == [20_000, 0, 20_000]
