"""Random chains of nodes answer as the same question in SQL does on DuckDB.

Every link keeps the columns id (unique), city, n, price and day, so any link can follow any other.
"""

import random
from contextlib import suppress
from datetime import date

import duckdb
import pandas as pd
import pyarrow as pa
import pytest
from rotation import todays
from table_chains import query_of, run

from vgd_kernel.features.tables.plan import lowering
from vgd_kernel.model import installed

pytestmark = [pytest.mark.integration, pytest.mark.exhaustive]

RATES = pd.DataFrame({"city": ["bonn", "oslo", "rome", None], "rate": [2, 3, 4, 5]})


def node(type, *others, **fields):
    return installed().get(type)(**fields), list(others)


def replacing(column, sql):
    return f"SELECT * REPLACE ({sql} AS {column}) FROM t"


def keep(pick):
    condition = pick([
        "n > 0", "price <= 2.5 or n = 3", "city in ('bonn', 'lyon')", "n < price and city = 'oslo'",
        "day >= '2024-01-01'", "year(day) = 1969 or price > 0",
    ])  # fmt: skip
    action, test = pick([("keep", "IS"), ("drop", "IS NOT")])
    step = node("filter rows", action=action, mode="expression", expression=condition)
    return [step], f"SELECT * FROM t WHERE ({condition}) {test} TRUE"


def calculate(pick):
    column, formula = pick([
        ("n", "n * 2 - id"), ("n", "coalesce(n, 0)"), ("n", "length(city)"), ("n", "abs(n) % 3"),
        ("price", "price * n"), ("price", "round(price / 4)"), ("price", "if(n > 1, price, 0.5)"),
        ("city", "coalesce(city, 'rome')"), ("city", "left(city, 2)"),
    ])  # fmt: skip
    return [node("add column", column=column, mode="expression", expression=formula)], replacing(
        column, formula
    )


def group(pick):
    of_n, sql_n = pick([
        ("sum", "coalesce(sum(n), 0)"), ("count", "count(*)"), ("filled", "count(n)"),
        ("distinct", "count(DISTINCT n)"), ("max", "max(n)"),
    ])  # fmt: skip
    of_price, sql_price = pick([
        ("sum", "coalesce(sum(price), 0)"), ("mean", "avg(price)"),
        ("median", "median(price::DOUBLE)"),  # DuckDB would cut it to the scale of a decimal
        ("std", "stddev(price)"), ("quantile", "quantile_cont(price::DOUBLE, 0.75)"),
    ])  # fmt: skip
    summaries = [
        {"function": function, "column": name, "name": name, "fraction": 0.75}
        for name, function in {"id": "min", "n": of_n, "price": of_price, "day": "max"}.items()
    ]
    columns = f"min(id) id, city, {sql_n} n, {sql_price} price, max(day) AS day"
    sql = f"SELECT {columns} FROM t GROUP BY city"
    return [node("group rows", by="city", summaries=summaries)], sql


def window(pick):
    rows = "PARTITION BY city ORDER BY id"
    function, column, sql = pick([
        ("running sum", "n", f"sum(n) OVER ({rows})"),
        ("previous", "n", f"lag(n) OVER ({rows})"),
        ("next", "price", f"lead(price) OVER ({rows})"),
        ("moving average", "price", f"avg(price) OVER ({rows} ROWS 1 PRECEDING)"),
        ("rank", "n", "rank() OVER (PARTITION BY city ORDER BY n DESC)"),
    ])  # fmt: skip
    order = [] if function == "rank" else [{"column": "id"}]
    step = node(
        "window", function=function, column=column, to=column, by="city", order=order, size=2
    )
    return [step], replacing(column, sql)


def join(pick):
    how = pick(["left", "inner", "semi", "anti"])
    step, clause = node("join tables", RATES, how=how), f"{how} JOIN rates USING (city)"
    if how in ("semi", "anti"):
        return [step], f"SELECT * FROM t {clause}"
    rest = (
        node("add column", column="n", left="n", right="rate"),
        node("select columns", action="drop", columns="rate"),
    )
    return [step, *rest], f"SELECT id, city, n * rate n, price, day FROM t {clause}"


def top(pick):
    column, (order, sql) = (
        pick(["city", "n", "price", "day"]),
        pick([("ascending", ""), ("descending", "DESC")]),
    )
    step = node("sort rows", by=[{"column": column, "order": order}, {"column": "id"}], limit=15)
    return [step], f"SELECT * FROM t ORDER BY {column} {sql}, id LIMIT 15"


def unique(pick):
    columns = pick(["n", "city, n", "day"])
    steps = [node("sort rows", by=[{"column": "id"}]), node("unique rows", columns=columns)]
    return steps, f"SELECT DISTINCT ON ({columns}) * FROM t ORDER BY id"


@pytest.mark.parametrize(
    "seeds", [range(40), pytest.param(todays(range(40, 500)), marks=pytest.mark.long)]
)
def test_both_executors_answer_as_duckdb(seeds):
    types = {"id": "Int64", "city": "string", "n": "Int64", "price": "float64"}
    values = {"city": ["bonn", "lyon", "oslo"], "n": [-2, 0, 1, 3, 7], "price": [-2, 0.25, 2.5, 10]}
    values["day"] = [date(1969, 12, 31), date(2024, 1, 1), date(2024, 2, 29)]
    types["day"] = "datetime64[us]"
    declared = {"price": pd.ArrowDtype(pa.decimal128(9, 2)), "day": pd.ArrowDtype(pa.date32())}
    with duckdb.connect() as database:
        database.register("rates", pa.table(RATES))
        for seed in seeds:
            rng = random.Random(seed)
            cells = {name: rng.choices([*each, None], k=40) for name, each in values.items()}
            table = eager = pd.DataFrame({"id": rng.sample(range(99), 40), **cells}).astype(types)
            if seed % 2:
                table = eager = table.astype(declared)
            database.register("source", pa.table(table))
            links, sql = [], "SELECT * FROM source"
            for kind in [
                *rng.choices([keep, calculate, group, window, join, top, unique], k=3),
                top,
            ]:
                steps, question = kind(rng.choice)
                links, sql = links + steps, question.replace("FROM t", f"FROM ({sql}) t")
            for step, others in links:
                eager = step.apply(eager, *others)[0]
            expected = database.sql(sql).df().astype(types)
            results = [eager]
            with suppress(*[lowering.NotLowered] * (seed % 2)):  # these types may need pandas
                results.append(lowering.collect(query_of(table, links), run).frame)
            for result in results:
                ours = result[list(types)].astype(types).reset_index(drop=True)
                pd.testing.assert_frame_equal(ours, expected, rtol=1e-12, atol=1e-12, obj=sql)
