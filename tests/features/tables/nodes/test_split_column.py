"""``split_column`` splits text into several columns in one step."""

import pytest
from table_calls import applied
from table_outcomes import outcome, source

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError

pytestmark = pytest.mark.usefixtures("in_empty_folder")


@pytest.mark.exhaustive_after(1)
@pytest.mark.starts("python")
@pytest.mark.parametrize(
    ("cells", "separator", "first", "rest"),
    [
        (["a - b", "a-b-c", "a", None], "-", ["a", "a", "a", None], ["b", "b-c", None, None]),
        ([" a \t b c ", "a "], "", ["a", "a"], ["b c", None]),
        (["a\nb"], r"\n", ["a"], ["b"]),
        ([1.5, None], ".", ["1", None], ["5", None]),
        ([None], "-", [None], [None]),
    ],
)
def test_the_last_column_gets_the_rest_and_a_missing_part_is_empty(
    is_streamed, cells, separator, first, rest
):
    table, _ = outcome(source(x=cells).split_column("x", separator, into=["first", "rest"]))
    assert table.to_pydict() == {"x": cells, "first": first, "rest": rest}


def test_the_script_splits_once_and_a_part_may_replace_its_column():
    rows = source(x=["no", "a-b"]).filter_rows(col("x") != "no")
    script = rows.split_column(col("x"), "-", into=["x", "y"]).flow.to_python()
    printed = []
    exec(script, {"print": printed.append})
    assert printed[0].to_dict("list") == {"x": ["a"], "y": ["b"]}
    assert script.count("= split_columns(") == 1


@pytest.mark.exhaustive
def test_a_table_without_rows_gets_the_columns():
    rows = source(x=["a-b"]).filter_rows(col("x") == "c")
    assert list(rows.split_column("x", "-", into=["y", "z"]).output()) == ["x", "y", "z"]


def test_the_spellings_of_pandas_and_polars_name_the_step():
    with pytest.raises(NodeArgumentError, match="split_column"):
        col("x").str.split("-", expand=True)
    with pytest.raises(AttributeError, match="split_column"):
        col("x").str.split_exact("-", 1)


def test_only_this_action_fills_into():
    assert Flow().dates_and_text("x", action="trim").entry["into"] == []
    with pytest.raises(NodeArgumentError, match="to has no effect"):
        Flow().dates_and_text("x", action="parts", into=["a"], to="b")


@pytest.mark.parametrize(
    ("cells", "names", "message"),
    [(["a-b"], ["a", "a"], 'named "a"'), ([["a", "b"]], ["a", "b"], "list.get")],
)
def test_a_mistake_names_what_works(cells, names, message):
    with pytest.raises(FieldError, match=message):
        applied("dates and texts", {"x": cells}, column="x", action="parts", into=names)
