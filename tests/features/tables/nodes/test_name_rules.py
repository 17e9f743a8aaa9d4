"""*Select columns* renames all columns by rules, also those that arrive later."""

from pathlib import Path

import pandas as pd
import pytest
from polars_oracle import assert_steps_as_polars

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.nodes.select_columns import SelectColumns
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.model.catalog.summaries import node_summary
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError

pytestmark = pytest.mark.usefixtures("in_empty_folder")


def names_after(names, **arguments):
    step = Flow().select_columns(**arguments).config
    return list(step.apply(pd.DataFrame(columns=names))[0])


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("rules", "expected"),
    [
        ("snake_case", "unit_price"),
        ("lowercase", " unit price"),
        (str.upper, " UNIT PRICE"),
        (["trim", "titlecase"], "Unit Price"),
        ({"replace": {" ": "", "price": "Cost"}}, "UnitCost"),
        (["trim", {"prefix": "a ", "suffix": " z"}], "a Unit price z"),
    ],
)
def test_the_rules_apply_in_order_and_are_written_as_code(rules, expected):
    assert names_after([" Unit price"], rename_all=rules) == [expected]
    code = Flow().select_columns(rename_all=rules).flow.to_python("flow")
    assert "rename_all=" in code
    assert "raw=" not in code


def test_snake_case_finds_the_words():
    names = ["customerID", "HTTPStatus", "Größe (m²)", "Q1 2024", "B2B", "मूल्य", "%"]
    expected = ["customer_id", "http_status", "größe_m²", "q1_2024", "b2b", "मूल्य", "%"]
    assert names_after(names, renames="snake_case") == expected


def test_a_collision_names_both_columns_and_a_new_name_resolves_it():
    with pytest.raises(FieldError, match='"Code" and "code" would both be named "code"'):
        names_after(["Code", "code"], renames=str.lower)
    names = names_after(["Code", "code"], rename_all="lowercase", renames={"Code": "ZIP"})
    assert names == ["ZIP", "code"]
    with pytest.raises(FieldError, match="would have no name"):
        names_after(["x"], rename_all={"replace": {"x": ""}})


def test_another_function_is_refused_with_what_works():
    with pytest.raises(NodeArgumentError, match=r"snake_case.*pipe"):
        Flow().select_columns(renames=lambda name: name)


def test_a_saved_flow_renames_a_column_that_arrives_later():
    Path("a.csv").write_text("Unit Price\n1\n")
    flow = Flow().read_table("a.csv").select_columns(rename_all="snake_case").flow
    flow.save("a.flow.json")
    Path("a.csv").write_text("Unit Price,taxRate\n1,2\n")
    assert list(Flow.load("a.flow.json")["select-columns"].output()) == ["unit_price", "tax_rate"]


@pytest.mark.exhaustive
def test_a_large_file_gives_the_same_names():
    assert_steps_as_polars(
        lambda rows: rows.select_columns("id", "city", rename_all="uppercase"),
        lambda frame: frame.select(ID="id", CITY="city"),
    )


def test_a_marker_that_a_later_step_compares_stays_text():
    Path("a.csv").write_text("Country Code,Units\nNA,1\nDE,2\n")
    renamed = Flow().read_table("a.csv").select_columns(rename_all="snake_case")
    assert list(renamed.filter_rows(col("country_code") == "NA").output()["units"]) == [1]


def test_the_rules_are_stored_and_summarized():
    assert Flow().select_columns("a").entry["renameAll"] == []
    entry = Flow().select_columns(rename_all=["trim", {"prefix": "old_"}]).entry
    assert node_summary(entry, SelectColumns) == "names: trim, prefix old_"
