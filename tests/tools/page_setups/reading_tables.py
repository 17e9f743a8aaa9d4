"""Gives the page on reading tables its files, and checks the results that it states."""

from decimal import Decimal

import pandas as pd
from openpyxl.worksheet.table import Table
from page_checks import assert_same, check_afterward, check_printed, column


def prepare(scene):
    export = "Tag;Getränk;Preis\n13.02.2024;Tee;1,5\n14.02.2024;Kaffee;2,25\n"
    (scene.folder / "export.csv").write_text(export, "cp1252")
    with pd.ExcelWriter(scene.folder / "shops.xlsx") as workbook:
        for shop, units in (("Bath", 3), ("York", 4)):
            pd.DataFrame({"units": [units]}).to_excel(workbook, sheet_name=shop, index=False)
    with pd.ExcelWriter(scene.folder / "plan.xlsx", engine="openpyxl") as workbook:
        targets = pd.DataFrame({"shop": ["Bath", "York"], "target": [5, 6]})
        targets.to_excel(workbook, sheet_name="Plan", index=False, startrow=2, startcol=1)
        workbook.sheets["Plan"].add_table(Table(displayName="Targets", ref="B3:C5"))
    (scene.folder / "months").mkdir()
    for month in ("01", "02"):
        (scene.folder / f"months/{month}.csv").write_text("item,units\ntea,3\n")
    (scene.folder / "survey.csv").write_text("age,job\n-999,cook\n40,unknown\n")
    check_afterward(scene, check)
    check_printed(scene, "reading-tables")


def check(page):
    assert column(page.explicit, "Getränk") == ["Tee", "Kaffee"]
    assert column(page.explicit, "Preis") == [1.5, 2.25]
    assert_same(page.detected, page.explicit.output())
    assert column(page.york, "units") == column(page.second, "units") == [4]
    assert column(page.shops, "sheet") == ["Bath", "York"]
    assert column(page.months, "file") == ["01.csv", "02.csv"]
    assert column(page.exact, "price")[0] == Decimal("1.10")
    assert column(page.survey, "age") == [None, 40]
    assert column(page.survey, "job") == ["cook", None]
    assert column(page.with_total, "region") == ["North", "South", "Total"]
