"""A PostgreSQL server with the shop's orders, an S3 server, and a server for the job."""

import os
import sqlite3
from contextlib import closing
from decimal import Decimal

import pandas as pd
import psycopg
from page_checks import check_afterward
from postgres_server import PASSWORD, postgres
from s3_server import KEY_ID, SECRET, S3Server, s3_server

ORDERS = """
CREATE TABLE orders (id integer PRIMARY KEY, day date, amount numeric(12, 2), updated_at timestamp);
INSERT INTO orders VALUES
    (1, '2026-03-01', 0.10, '2026-03-01 08:00'),
    (2, '2026-03-01', 0.20, '2026-03-01 09:00'),
    (3, '2026-03-02', 150, '2026-03-02 08:00');
"""


def prepare(scene):
    shop = scene.until_the_end.enter_context(postgres())
    with psycopg.connect(shop) as connection:
        connection.execute(ORDERS)
    s3 = scene.until_the_end.enter_context(s3_server())
    shown = "postgresql://etl:${secret:shop}@db.example.org/shop"
    scene.replacements |= {
        shown: shop.replace(PASSWORD, "${secret:shop}"),
        "own_keys=True": f"own_keys=True, endpoint={s3.endpoint!r}",
        "https://s3.example.org": s3.endpoint,
        "etl-key": KEY_ID,
    }
    scene.variables |= {
        "AWS_ACCESS_KEY_ID": KEY_ID,
        "AWS_SECRET_ACCESS_KEY": SECRET,
        "AWS_EC2_METADATA_DISABLED": "true",
        "SHOP": shop,
    }
    scene.store_secrets(shop=PASSWORD, lake=SECRET)
    scene.start_server()
    check_afterward(scene, check)


def check(page):
    revenues = [Decimal("0.30"), Decimal(150)]
    assert list(page.stored.output()["revenue"]) == revenues
    assert page.large.output() == [{"id": 3}]
    assert page.by_city.output() == [{"city": "Bonn", "units": 7}, {"city": "Kiel", "units": 5}]
    assert list(page.above_three.output()["units"]) == [4, 5]
    assert page.sales.sql(page.share).output() == [{"share": 1}]
    assert page.sales.sql(page.share, engine="duckdb").output() == [{"share": 1.5}]
    with psycopg.connect(os.environ["SHOP"]) as shop:
        assert [row[0] for row in shop.execute("SELECT revenue FROM revenue")] == revenues
    with closing(sqlite3.connect("copy.db")) as copy:
        assert copy.execute("SELECT count(*) FROM orders").fetchone() == (3,)
    assert list(pd.read_parquet("orders.parquet")["id"]) == [1, 2, 3]

    run = page.job.status()["last_run"]
    assert run["state"] == "succeeded", run["error"]
    page.copy.run(wait=True)  # with the steps of the later sections
    with closing(sqlite3.connect("staging.db")) as staging:
        assert staging.execute("SELECT count(*) FROM new_orders").fetchone() == (3,)
    bucket = S3Server(page.lake["endpoint"]).files()
    assert bucket.exists("lake/reports/revenue.report.html")
    assert bucket.exists("lake/orders/day=2026-03-02")
