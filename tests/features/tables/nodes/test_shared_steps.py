"""A read table or sql step that several branches lead to."""

import pytest

from vgd_kernel import Flow


@pytest.fixture
def flow(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "sales.csv").write_text("units\n3\n")
    return Flow()


def topics_after(shared, *branches):
    for branch in branches:
        branch >> shared
    shared.debug(name="out")
    with shared.flow.run(wait=True) as run:
        return sorted(msg["topic"] for msg in run.messages("out"))


STEPS = {
    "change": (lambda node: node.change(payload=1), 2),
    "query": (lambda node: node.sql("SELECT 1"), 2),
    "read": (lambda node: node.read_table("sales.csv").sort_rows("units"), 2),
    "code": (lambda node: node.python("return msg"), 1),
    "statement": (lambda node: node.sql("CREATE TABLE t (n)"), 1),
    "load": (lambda node: node.read_table("sales.csv").sql(table="t"), 1),
    "write": (lambda node: node.read_table("sales.csv").write_table("copy.csv"), 1),
}


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(("step", "runs"), STEPS.values(), ids=STEPS)
def test_different_messages_are_merged_only_after_a_write_or_code(flow, step, runs):
    start = flow.inject(once=True)
    branches = step(start).change(topic="north"), start.change(topic="south")
    assert len(topics_after(flow.read_table("sales.csv"), *branches)) == runs


FILE_STEPS = {
    "nothing": lambda table: table,
    "check": lambda table: table.check_table([{"test": "unique", "columns": ["units"]}]),
    "group": lambda table: table.group_rows("units"),
    "plot": lambda table: table.plot("bar", x="units", y="units"),
    "query": lambda table: table.sql("SELECT * FROM payload"),
    "warning": lambda table: table.add_column(share="1 / (units - 3)"),
}


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("step", FILE_STEPS.values(), ids=FILE_STEPS)
def test_what_steps_note_about_their_work_does_not_repeat_a_shared_step(flow, tmp_path, step):
    (tmp_path / "returns.csv").write_text("units\n1\n2\n")
    files = [step(flow.read_table(name)) for name in ("sales.csv", "returns.csv")]
    flow.gather(*files).read_table("sales.csv").write_table("all.csv", append=True)
    flow.run(wait=True).stop()
    assert (tmp_path / "all.csv").read_text() == "units\n3\n"


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("name", ["topic", "filename", "sql", "warnings"])
def test_branches_that_set_a_property_after_a_file_each_get_a_result(flow, name):
    table = flow.read_table("sales.csv")
    branches = [table.change(**{name: value}) for value in ("north", "south")]
    flow.gather(*branches).sql("SELECT 1").debug(name="out")
    with flow.run(wait=True) as run:
        assert len(run.messages("out")) == 2


def test_code_before_the_fork_belongs_to_no_branch(flow):
    start = flow.inject(once=True).python("return msg")
    branches = start.change(topic="north"), start.change(topic="south")
    assert topics_after(flow.sql("SELECT 1"), *branches) == ["north", "south"]


def test_messages_that_differ_only_in_their_payload_run_the_step_once(flow):
    branches = [flow.inject(at, topic=topic, once=True) for at, topic in enumerate("aba")]
    assert topics_after(flow.sql("SELECT 1"), *branches) == ["a", "b"]


@pytest.mark.exhaustive
@pytest.mark.parametrize(("wait", "runs"), [(None, 1), (True, 1), (False, 2)])
def test_waiting_can_be_turned_off(flow, wait, runs):
    start = flow.inject(once=True)
    shared = flow.read_table("sales.csv").configure(wait_for_inputs=wait)
    assert len(topics_after(shared, start.python("return msg"), start.python("return msg"))) == runs


def test_exported_code_keeps_waiting_off(flow):
    flow.gather(flow.inject(), flow.inject()).sql("SELECT 1", wait_for_inputs=False)
    code = flow.to_python()
    assert "wait_for_inputs=False" in code
    assert ".after(" not in code
