"""A write deletes only the partitions and sheets that it names, or that it has written before."""

from pathlib import Path

import openpyxl
import pandas as pd
import pytest

from vgd_kernel import Flow
from vgd_kernel.model.errors import FlowError, RunFailedError


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def regions(*names):
    Path("in.csv").write_text("region,units\n" + "".join(f"{name},1\n" for name in names))
    return Flow("sales").read_table("in.csv")


def run(node):
    with node.flow.run(wait=True) as finished:
        assert [record.text for record in finished.logs() if record.level != "info"] == []


def refused(node, cause):
    """Return the error of a run, which must leave all files as they are."""

    def files():
        return {path: path.is_file() and path.read_bytes() for path in Path().rglob("*")}

    before = files()
    with pytest.raises(RunFailedError, match=cause) as raised:
        node.flow.run(wait=True)
    assert files() == before
    return str(raised.value)


def partitions():
    return sorted(pd.read_parquet("lake")["region"])


def titles(name="out.xlsx"):
    with pd.ExcelFile(name, "openpyxl") as book:
        return book.sheet_names


def save_by_hand(*added, name="out.xlsx"):
    book = openpyxl.load_workbook(name)
    for title in added:
        book.create_sheet(title)["A1"] = "typed by hand"
    book.save(name)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("consent", "expected"), [("keep_partitions", ["N", "S", "W"]), ("remove_partitions", ["W"])]
)
@pytest.mark.starts("python")
def test_other_partitions_fail_a_write_until_it_decides(is_streamed, consent, expected):
    for _ in range(2):
        run(regions("N", "S").write_table("lake", partition_by="region"))
    error = refused(regions("W").write_table("lake", partition_by="region"), "2 partitions of")
    assert '"region=N", "region=S"' in error
    assert f"{consent}=True" in error
    run(regions("W").write_table("lake", partition_by="region", **{consent: True}))
    assert partitions() == expected


def test_an_empty_table_removes_no_partition_and_its_placeholder_needs_no_consent():
    run(regions().write_table("lake", partition_by="region"))
    run(regions("N").write_table("lake", partition_by="region"))
    refused(regions().write_table("lake", partition_by="region"), "no rows for 1 partition")
    assert partitions() == ["N"]


@pytest.mark.exhaustive
def test_partitions_of_other_keys_can_only_be_removed():
    run(regions("N").write_table("lake", partition_by="region"))
    error = refused(regions("N").write_table("lake", partition_by="units"), "remove_partitions")
    assert "keep_partitions" not in error


@pytest.mark.parametrize(
    "other", [{"partition_by": []}, {"append": True}, {"keep_partitions": True}]
)
def test_a_removal_without_effect_is_refused(other):
    fields = {"partition_by": "region", "remove_partitions": True, **other}
    with pytest.raises(FlowError, match="Remove other partitions"):
        run(regions("N").write_table("lake", **fields))


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(("sheet", "expected"), [("Old", ["Old"]), ("Sheet1", ["Old", "Sheet1"])])
def test_a_step_without_a_sheet_does_not_replace_a_named_one(sheet, expected):
    run(regions("N").write_table("out.xlsx", sheet="Old"))
    refused(regions("S").write_table("out.xlsx"), f'set sheet="{sheet}"')
    with pytest.raises(FlowError, match="has other sheets"):
        regions("S").write_table("out.xlsx").flow.to_python("pandas")
    run(regions("S").write_table("out.xlsx", sheet=sheet))
    assert titles() == expected


def test_a_workbook_with_a_password_is_not_replaced():
    script = regions("N").write_table("out.xlsx").flow.to_python("pandas")
    Path("out.xlsx").write_bytes(b"\xd0\xcf\x11\xe0 encrypted")
    refused(regions("N").write_table("out.xlsx"), "has a password")
    refused(regions("N").report("Sales", workbook="out.xlsx"), "has a password")
    with pytest.raises(ValueError, match="has a password"):
        exec(script, {})


def test_a_template_deletes_no_added_sheet():
    run(regions("N").write_table("t.xlsx", sheet="Data"))
    save_by_hand("Front", name="t.xlsx")
    for _ in range(2):
        run(regions("S").write_table("out.xlsx", sheet="Data", template="t.xlsx"))
        save_by_hand()
    save_by_hand("Notes")
    refused(regions("W").write_table("out.xlsx", sheet="Data", template="t.xlsx"), 'sheet "Notes"')


@pytest.mark.exhaustive
def test_a_template_does_not_reset_a_sheet_to_which_another_step_appends():
    run(regions("N").write_table("t.xlsx", sheet="Data"))
    save_by_hand("Log", name="t.xlsx")

    def both():
        first = regions("S").write_table("out.xlsx", sheet="Data", template="t.xlsx")
        return first.write_table("out.xlsx", sheet="Log", append=True)

    run(regions("S").write_table("out.xlsx", sheet="Data", template="t.xlsx"))
    save_by_hand()
    refused(both(), 'sheet "Log"')


def report(*names, title="Sales"):
    return regions(*names).report(title, workbook="out.xlsx", sheets_by="region")


@pytest.mark.exhaustive
def test_a_report_deletes_only_its_own_sheets_also_after_someone_has_saved_them():
    run(report("N", "S", "W"))
    save_by_hand()
    run(report("N", "W", title="Sales in May"))
    assert titles() == ["N", "W"]
    save_by_hand("Notes")
    refused(report("N"), 'would delete the sheet "Notes",')


def test_a_report_does_not_delete_the_sheets_of_another():
    run(report("N"))
    other = Flow("stock").read_table("in.csv", name="Stock").report("Stock", workbook="out.xlsx")
    refused(other, 'would delete the sheet "N",')
