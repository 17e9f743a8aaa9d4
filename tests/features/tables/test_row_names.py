"""Messages name a row by its line and a node by its label; the data panel names types."""

import pandas as pd
import pytest

from vgd_kernel import Flow, col
from vgd_kernel.services.inspection.table_view import TableView

pytestmark = pytest.mark.integration


def logs_of(flow):
    with flow.run() as run:
        run.wait(60)
        return run.logs()


@pytest.mark.parametrize("more", [0, 20_000])
def test_the_reader_and_a_later_step_name_the_same_line(tmp_path, more):
    head = '# export\nid,fare,note\n0,1.5,"two\nlines"\n\n1,2.5,a\n2,4O.10,b\n3,1.5,c\n'
    (tmp_path / "fares.csv").write_text(head + "4,2.5,some text\n" * more)
    flow = Flow("rows")
    for kind in ("number", "text"):
        table = flow.read_table(
            str(tmp_path / "fares.csv"), types=[{"column": "fare", "type": kind}], on_misfit="warn"
        )
    table.filter_rows(col("id") > 0).group_rows("note", total=col("fare").sum())
    texts = {each.name: each.text for each in logs_of(flow) if "4O.10" in each.text}
    assert '"4O.10" in row 7 instead of a number' in texts.pop("group by note")
    assert [text.split(",")[0] for text in texts.values()] == ["fares.csv: Row 7"]


def test_a_table_that_code_has_touched_has_no_lines(tmp_path):
    (tmp_path / "fares.csv").write_text("fare\n1\n2\nx\n3\n")
    flow = Flow("rows")
    table = flow.read_table(str(tmp_path / "fares.csv"), types=[{"column": "fare", "type": "text"}])
    code = 'msg["payload"] = msg["payload"][1:].reset_index(drop=True)\nreturn msg'
    table.python(code=code).group_rows(total=col("fare").sum())
    assert any('"x" in row 2' in each.text for each in logs_of(flow))


def test_a_chart_names_lines_and_split_rows_have_none(tmp_path):
    (tmp_path / "fares.csv").write_text("# export\ntags,fare\na b c d,1\ne,x\nf,3\n")
    flow = Flow("rows")
    table = flow.read_table(str(tmp_path / "fares.csv"), types=[{"column": "fare", "type": "text"}])
    table >> flow.add("plot", id="chart", kind="scatter", xColumn="tags", yColumns="fare")
    split = flow.add("dates and texts", column="tags", action="rows")
    table >> split
    split.group_rows(total=col("fare").sum())
    with flow.run(keep_data=True) as run:
        run.wait(60)
        assert any('"x" in row 4 instead of a number' in each.text for each in run.logs())
        assert any('"x" in row 5 instead of a number' in each.text for each in run.logs())


def test_the_data_panel_names_types_as_forms_do_and_recognizes_prices_in_text():
    table = pd.DataFrame({"fare": ["£4.10", "£4O.10", "£5.00"], "zip": "01234", "n": 1})
    table["took"] = pd.Timedelta("1h")
    columns = TableView(table).describe()["columns"]
    assert [each["type_name"] for each in columns] == ["text", "text", "number", "duration"]
    assert [each["name"] for each in columns if each["has_amounts"]] == ["fare"]


def test_a_join_names_the_line_in_the_right_file(tmp_path):
    (tmp_path / "a.csv").write_text("# a\nday,n\n2026-01-01,1\n2026-01-02,2\n")
    (tmp_path / "b.csv").write_text("# b\n#\nday,m\n2026-01-01,x\nsoon,y\n2026-01-02,z\n")
    flow = Flow("rows")
    first = flow.read_table(str(tmp_path / "a.csv"))
    second = flow.read_table(str(tmp_path / "b.csv"), types=[{"column": "day", "type": "text"}])
    join = flow.add("join tables", right=second.id)
    first >> join
    second >> join
    texts = {each.node: each.text for each in logs_of(flow)}
    assert '"soon" in row 5 of the second table' in texts[join.id]


def test_a_filter_on_true_survives_a_bad_cell(tmp_path):
    (tmp_path / "a.csv").write_text("n,urgent\n1,true\n2,false\n3,maybe\n4,TRUE\n")
    flow = Flow("rows")
    urgent = flow.read_table(str(tmp_path / "a.csv")).filter_rows(rules=[col("urgent") == "True"])
    with flow.run(keep_data=True) as run:
        run.wait(60)
        assert list(run.output(urgent.id)["n"]) == [1, 4]
