"""A name that a statement defines with WITH hides the stored table of that name."""

from pathlib import Path

import pytest

from vgd_kernel import Flow

pytestmark = pytest.mark.exhaustive

MART = """WITH orders AS (SELECT id, date(ordered) AS ordered FROM raw_orders)
    SELECT orders.* FROM orders LEFT JOIN raw_orders USING (id)"""


def test_a_mart_that_is_named_like_its_own_subquery_gives_no_warning(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("orders.csv").write_text("id,ordered\n1,2024-01-01\n2,2024-01-02\n")
    load = Flow("load")
    load.read_table("orders.csv").sql(table="raw_orders", file="dw.db")
    load.run(wait=True)
    for _ in range(2):  # the second run finds the table "orders"
        flow = Flow("mart")
        mart = flow.sql(MART, file="dw.db", output="dataframe")
        mart.sql(table="orders", if_exists="replace", file="dw.db")
        assert [
            record.text for record in flow.run(wait=True).logs() if record.level == "warn"
        ] == []
        assert list(mart.output()["id"]) == [1, 2]
