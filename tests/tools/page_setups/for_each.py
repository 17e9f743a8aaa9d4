"""Checks the results that the page on loops states."""

from pathlib import Path

from page_checks import check_afterward, check_printed


def prepare(scene):
    check_afterward(scene, check)
    check_printed(scene, "for-each")


def check(page):
    assert page.by_country["km"].tolist() == [10, 1, 2, 7]
    assert Path("cities/Paris.csv").read_text("utf-8").split() == ["city,km", "Paris,1", "Paris,7"]
