"""Checks the results that the page on table steps states."""

from pathlib import Path

import pandas as pd
from page_checks import check_afterward, check_printed, column


def prepare(scene):
    check_afterward(scene, check)
    check_printed(scene, "tables")


def check(page):
    codes = {
        "cheap_north": "007",
        "listed": "007 031",
        "top_two": "031 012",
        "last_per_region": "012 031",
        "as_text": "007",
        "latest": "012 031",
        "priciest": "012 031",
        "strict": "007",
        "complete": "007 012",
        "checked": "007 012 031",
        "good": "007 012",
        "bad": "031",
        "cheapest": "007 012",
    }
    assert {name: " ".join(column(getattr(page, name), "code")) for name in codes} == codes
    assert list(page.narrow.output()) == ["code", "sold"]
    assert "price" not in page.without_price.output()
    assert len(page.sample.output()) == 2
    assert column(page.words, "ticket") == ["EU-017", "Ana", "Lima"]
    assert column(page.daily, "orders") == [1, 0, 1, 1]
    assert page.without_manager["code"].tolist() == ["012"]
    assert column(page.all_regions, "manager") == ["Ada", "Bo", "Cy"]
    assert column(page.long, "price") == [1.1, 2.5, 4.0, None]
    assert column(page.cleaned, "units") == [3, 4, 0]
    assert column(page.cleaned, "region") == ["N", "S", "N"]
    assert column(page.with_tax, "total")[1] == 12.5
    assert Path("quiet.csv").read_text("utf-8").split() == ["code,units"]
    assert "vgd_kernel" not in Path("summary.py").read_text("utf-8")
    assert pd.read_csv("summary.csv")["orders"].tolist() == [2, 1]
