"""Which statements use a date as a number; the columns ``a``, ``b`` and ``date`` are dates."""

import pytest

from vgd_kernel.features.sql.statements import parse_script
from vgd_kernel.features.sql.times import time_warnings


def warnings_of(sql, dialect):
    [statement] = parse_script(sql, dialect).statements
    values = [{"day": "2026-01-30", "n": 3}[key] for key in statement.keys]
    return time_warnings(statement, values, ["a", "b", "date", "due day"], dialect)


@pytest.mark.parametrize("dialect", ["sqlite", "mysql"])
@pytest.mark.parametrize(
    "sql",
    [
        "SELECT t.b - t.a FROM t",
        "SELECT `Due Day` + 1 FROM t",
        "SELECT max(a) - min(a) FROM t",
        "SELECT date(x) - date(y) FROM t",
        "SELECT avg(coalesce(a, b)) FROM t",
        "SELECT sum(CASE WHEN n > 1 THEN a END) FROM t",
        "SELECT CAST(a AS INTEGER) FROM t",
        "SELECT 1 FROM t WHERE date >= 2026",
        "SELECT 1 FROM t WHERE a BETWEEN :n AND :n",
        "SELECT 1 FROM t WHERE a IN (2025, 2026)",
        "SELECT :day + 1",
        "SELECT current_date - 7",
        "SELECT 1 + (SELECT max(a) FROM t)",
        "SELECT sum(z) FROM (SELECT w z FROM (SELECT n, a AS w FROM t) x) y",
        "SELECT w * 2 FROM (SELECT lag(a) OVER (ORDER BY n) AS w FROM t) x",
        "WITH c (m, w) AS (SELECT n, a FROM t) SELECT sum(w) FROM c",
    ],
)
def test_a_date_as_a_number_warns(sql, dialect):
    assert warnings_of(sql, dialect)


@pytest.mark.parametrize("dialect", ["sqlite", "mysql"])
@pytest.mark.parametrize(
    "sql",
    [
        "SELECT *, a, date(a), date(a, '+3 days'), count(*) b, -1 FROM t ORDER BY a LIMIT 1",
        "SELECT julianday(b) - julianday(a), avg(DATEDIFF(b, a)), year(a) + 1 FROM t",
        "SELECT a + INTERVAL 3 DAY, INTERVAL 1 DAY + a, now() - INTERVAL (n + 1) DAY FROM t",
        "SELECT a - INTERVAL n + 1 DAY, DATE_ADD(a, INTERVAL -1 DAY) FROM t",
        "SELECT sum(a > :day), sum(CASE WHEN a < b THEN 1 ELSE 0 END), count(a) + 1 FROM t",
        "SELECT sum(CASE WHEN n THEN 1 END), CASE WHEN n THEN a END FROM t",
        "SELECT sum(n) OVER (ORDER BY n, a) / 2, CAST(a AS CHAR) FROM t",
        "SELECT CAST(strftime('%Y', a) AS INTEGER) FROM t WHERE n = 1 AND a BETWEEN :day AND b",
        "SELECT (SELECT count(*) FROM t GROUP BY n, a) + 1",
        "WITH c (m, w) AS (SELECT n, a FROM t) SELECT sum(m) FROM c",
        "UPDATE t SET n = n + 1, a = :day WHERE id = :n",
        "INSERT INTO t (a, n) VALUES (:day, -1), (:day, 2)",
    ],
)
def test_date_functions_and_other_numbers_do_not(sql, dialect):
    assert not warnings_of(sql, dialect)


def test_only_sqlite_has_no_cast_to_a_date():
    assert warnings_of("SELECT CAST(a AS DATE) FROM t", "sqlite")
    assert not warnings_of("SELECT CAST(a AS DATE) FROM t", "mysql")
