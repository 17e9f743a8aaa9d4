"""Checks the files that the page on writing tables says it writes."""

from datetime import date
from pathlib import Path

import pandas as pd
from page_checks import assert_same, check_afterward


def prepare(scene):
    check_afterward(scene, check)


def check(page):
    assert_same(pd.read_parquet("out/orders.parquet"), page.table.output())
    assert ";30.01.2024;3;1,1" in Path("out/german.csv").read_text("utf-8-sig")
    assert list(pd.read_excel("out/orders.xlsx", None)) == ["Orders", "Totals"]
    assert Path("out/orders/region=North/part-0.parquet").exists()
    page.export.run(wait=True)
    assert (len(pd.read_csv("out/orders.csv")), len(pd.read_csv("out/history.csv"))) == (3, 6)
    (archived,) = Path("bath").glob("*.csv")
    assert date.fromisoformat(archived.stem.removeprefix("orders-"))
    report = Path("shops.report.html").read_text("utf-8")
    assert all(number in report for number in ("10115", "€152,138", "147,500", "103.1%"))
    assert list(pd.read_excel("sales.xlsx", None)) == ["Summary", "North", "South"]
