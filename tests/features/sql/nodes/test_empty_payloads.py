"""A database server gets a payload without rows, whose columns or types are unknown."""

import pytest

from vgd_kernel import Flow

pytestmark = pytest.mark.needs("postgresql")

SETUP = "DROP TABLE IF EXISTS quiet; CREATE TABLE quiet (id INTEGER PRIMARY KEY, day DATE, t TEXT)"


@pytest.mark.parametrize("columns", [(), ("id", "day", "t")], ids=["blank", "named"])
@pytest.mark.parametrize(
    "arguments",
    [
        {"query": "INSERT INTO quiet SELECT * FROM payload ON CONFLICT (id) DO NOTHING"},
        {"query": "INSERT INTO quiet (id, t) SELECT id * 2, upper(t) FROM payload WHERE id > 0"},
        {"query": "DELETE FROM quiet WHERE day IN (SELECT day FROM payload)"},
        {"table": "quiet"},
        {"table": "quiet", "if_exists": "replace"},
    ],
)
def test_an_empty_list_changes_no_rows(stack, url, arguments, columns):
    flow = Flow()
    rows = flow.inject([], once=True).select_columns(*columns)
    result = rows.sql(engine="server", url=url, setup=SETUP, **arguments).debug()
    run = stack.enter_context(flow.run())
    run.wait(60)
    assert run.verdict().failures == ()
    assert run.messages(result)[0]["sql"]["changed"] == 0
