"""Checks the results that the page on formulas states."""

import pandas as pd
from page_checks import check_afterward, check_printed, column


def prepare(scene):
    check_afterward(scene, check)
    check_printed(scene, "formulas")


def check(page):
    codes = {
        "over_three": "012",
        "not_three": "012 031",
        "unknown": "031",
        "that_day": "012",
        "later": "031",
    }
    assert {name: " ".join(column(getattr(page, name), "code")) for name in codes} == codes
    assert page.orders.output()["units"].dtype == "Int64"
    assert (column(page.rounded, "away")[1], column(page.rounded, "even")[1]) == (3, 2)
    assert list(map(str, column(page.thirds, "third"))) == ["0.37", "0.83", "1.33"]
    assert column(page.in_paris, "hour")[0] == 10
    assert column(page.in_paris, "due")[0] == pd.Timestamp("2024-02-13 09:00")
    assert column(page.in_order, "amount") == ["9 €", "10 €", "open"]
    assert column(page.summed, "total") == [19]
