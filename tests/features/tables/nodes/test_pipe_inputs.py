"""A pipe without a table, which is a source, and one with further tables."""

from pathlib import Path

import pandas as pd
import pytest
from notebook_driver import Notebook

from vgd_kernel import Flow
from vgd_kernel.features.jobs.run_history.graph import Graph
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.registry import installed

pytestmark = pytest.mark.usefixtures("in_empty_folder")


def numbers(count=2):
    return pd.DataFrame({"n": range(count)})


def load():
    with Path("calls.txt").open("a") as file:
        file.write("x")
    return pd.DataFrame({"n": [1, 2]})


def broken():
    raise OSError("the server is down")


def flaky():
    if not Path("tried").exists():
        Path("tried").touch()
        raise OSError("the server is down")
    return pd.DataFrame({"n": [1]})


def sizes(*tables, **named):
    lengths = {
        name: len(each) if hasattr(each, "columns") else each for name, each in named.items()
    }
    return pd.DataFrame([{"positional": [len(each) for each in tables], **lengths}])


def row(node):
    return node.output().iloc[0].to_dict()


def sources(*counts):
    flow = Flow("f")
    return [flow.pipe(numbers, count=count, name=f"n{count}") for count in counts]


# Sources


def test_a_function_without_a_table_is_a_source_that_runs_once():
    source = Flow("f").pipe(load)
    joined = source.flow.pipe(lambda: pd.DataFrame({"n": [2]})).join_tables(source, on="n")
    assert list(source.output()["n"]) == [1, 2]
    assert list(joined.output()["n"]) == [2]
    assert Path("calls.txt").read_text() == "x"
    assert not source.flow.check()


@pytest.mark.exhaustive
def test_a_source_waits_for_the_steps_before_it():
    first, second = sources(1, 2)
    first.flow.after(first, second).pipe(load)
    first.flow.run(wait=True)
    assert Path("calls.txt").read_text() == "x"


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "code", ["def handle(df=None): return df", "def handle(*df): return df[0]"]
)
def test_a_function_that_can_take_a_table_still_waits_for_one(code):
    step = Flow("f").pipe(code)
    printed = step.debug()
    with step.flow.run() as run:
        run.send(step, {"payload": [{"n": 5}]})
        run.wait(60)
        (msg,) = run.messages(printed)
    assert msg.keys() == {"payload", "_msgid"}


@pytest.mark.exhaustive
def test_a_function_with_only_defaults_is_told_how_to_become_a_source():
    with pytest.raises(FlowError, match=r"pipe\(lambda: "):
        Flow("f").pipe(numbers).output()
    (one,) = sources(1)
    with pytest.raises(FlowError, match=r"still waits .* pipe\(load, count=...\)"):
        one.join_tables(one.flow.pipe(numbers)).output()
    assert "pipe(lambda: " in str(one.flow.check()[0])


@pytest.mark.exhaustive
def test_a_failed_source_is_caught_or_retried():
    flow = Flow("f")
    retried, caught = flow.pipe(flaky, retries=1, retry_delay_s=0), flow.catch().debug()
    flow.pipe(broken)
    run = flow.run(wait=True)
    assert len(retried.output()) == 1
    assert ["is down" in msg["error"]["message"] for msg in run.messages(caught)] == [True]


def test_a_pinned_source_does_not_run():
    source = Flow("f").pipe(broken)
    source.flow.pin(source, numbers(3))
    assert len(source.sort_rows("n").output()) == 3


@pytest.mark.exhaustive
def test_a_trace_ends_at_a_source():
    last = Flow("f").pipe(load).sort_rows("n", descending=True)
    assert [list(rows["n"]) for rows in last.source_rows(0).values()] == [[2]]


# Further tables


def test_tables_arrive_in_the_order_of_the_call():
    one, two, three, four = sources(1, 2, 3, 4)
    step = three.pipe(sizes, four, one, extra=two, frame=numbers(5), tables=7)
    assert row(step) == {"positional": [3, 4, 1], "extra": 2, "frame": 5, "tables": 7}
    step.configure(tables=8)
    step.flow.save("f.flow.json")
    assert row(Flow.load("f.flow.json")[step.id]) == row(step)
    assert row(step)["tables"] == 8


@pytest.mark.exhaustive
def test_there_need_not_be_a_first_table():
    one, two = sources(1, 2)
    assert row(one.flow.pipe(sizes, two, other=one)) == {"positional": [2], "other": 1}


def test_each_argument_is_a_copy_even_of_the_same_step():
    def overwrite(first, second, third):
        second.iloc[0, 0] = 9
        return pd.concat([first, second, third])

    (one,) = sources(1)
    assert list(one.pipe(overwrite, one, third=one).output()["n"]) == [0, 9, 0]
    assert list(one.output()["n"]) == [0]


def test_a_failed_input_stops_the_step():
    (one,) = sources(1)
    one.pipe(lambda first, second: load(), one.flow.pipe(broken))
    with pytest.raises(FlowError, match="is down"):
        one.flow.run(wait=True)
    assert not Path("calls.txt").exists()


@pytest.mark.exhaustive
def test_a_retry_gets_all_tables_again():
    one, two = sources(1, 2)
    step = one.pipe(lambda a, b: flaky() * len(a) + len(b), two, retries=1, retry_delay_s=0)
    assert list(step.output()["n"]) == [3]


@pytest.mark.exhaustive
def test_an_empty_list_does_not_hide_the_further_tables():
    (two,) = sources(2)
    empty = two.flow.inject([], once=True)
    assert len(empty.pipe(lambda a, b: pd.concat([a, b]), two).output()) == 2


@pytest.mark.exhaustive
def test_a_pinned_step_sends_its_table_once():
    one, two = sources(1, 2)
    step = one.pipe(sizes, two)
    step.flow.pin(step, numbers(3))
    step.pipe(lambda df: load())
    one.flow.run(wait=True)
    assert Path("calls.txt").read_text() == "x"


def test_other_values_are_passed_by_keyword():
    with pytest.raises(FlowError, match="Pass other values by keyword"):
        sources(1)[0].pipe(sizes, 2)


@pytest.mark.exhaustive
def test_without_further_tables_each_wire_is_handled_by_itself():
    one, two = sources(1, 2)
    step = one.flow.gather(one, two).pipe(sizes)
    assert (step.entry["tables"], step.entry["namedTables"]) == ([], {})
    assert not Graph(step.flow.entries(), installed()).combines(step.id)
    printed = step.debug()
    assert len(one.flow.run(wait=True).messages(printed)) == 2


@pytest.mark.parametrize("code", [sizes, None])
def test_the_exported_code_builds_the_same_flow(code):
    one, two, three = sources(1, 2, 3)
    one.pipe(code, two, extra=three, factor=2)
    script = one.flow.to_python()
    assert "n2, extra=n3, factor=2" in " ".join(script.split())
    exec(script.partition("\nif __name__")[0], names := {})
    assert names["flow"].entries() == one.flow.entries()


def test_a_table_without_a_wire_is_reported_and_exported():
    one, two = sources(1, 2)
    one.flow.unwire(two.id, one.pipe(sizes, two).id)
    assert "missing-table" in [problem.code for problem in one.flow.check()]
    exec(one.flow.to_python().partition("\nif __name__")[0], names := {})
    assert names["flow"].entries() == one.flow.entries()


@pytest.mark.exhaustive
def test_further_tables_work_inside_a_subflow():
    one, two, three = sources(1, 2, 3)
    step = one.pipe(sizes, two, extra=three)
    inner = [entry | {"z": "sub"} for entry in one.flow if "wires" in entry]
    definition = {"id": "sub", "type": "subflow", "in": [], "out": [{"wires": [{"id": step.id}]}]}
    instance = {"id": "use", "type": "subflow:sub", "z": "tab", "wires": [["shown"]]}
    shown = {"id": "shown", "type": "debug", "z": "tab", "wires": []}
    flow = Flow("g")
    flow.replace([{"id": "tab", "type": "tab"}, definition, *inner, instance, shown])
    (msg,) = flow.run(wait=True).messages("shown")
    assert msg["payload"].iloc[0].to_dict() == {"positional": [1, 2], "extra": 3}


@pytest.mark.integration
def test_a_source_and_further_tables_work_in_a_sandbox():
    flow = Flow("f")
    sandbox = flow.sandbox()
    one, two, three = (flow.pipe(numbers, count=count, sandbox=sandbox) for count in (1, 2, 3))
    step = one.pipe(sizes, two, extra=three, sandbox=sandbox)
    assert list(row(step)["positional"]) == [1, 2]
    assert row(step)["extra"] == 3


def test_canvas_edits_of_further_tables_are_written_into_the_call(monkeypatch, tmp_path):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    book = Notebook(
        monkeypatch,
        "from vgd_kernel import Flow\n\ndef mix(df, *more, **named):\n    return df\n\n"
        'flow = Flow("x")\na = flow.read_table("a.csv", name="a")\n'
        'b = flow.read_table("b.csv", name="b")\na.pipe(mix, factor=2)',
    )

    def add(canvas):
        canvas.connect("b", "mix")
        canvas.set("mix", tables=["b"])

    book.draw(add)
    assert book.code.endswith("\na.pipe(mix, b, factor=2)")
    book.draw(lambda canvas: canvas.set("mix", tables=[], namedTables={"b": "b"}))
    assert book.code.endswith("\na.pipe(mix, b=b, factor=2)")
    book.draw(lambda canvas: canvas.set("mix", arguments='{"factor": 3}'))
    assert book.code.endswith("\na.pipe(mix, b=b, factor=3)")

    def remove(canvas):
        canvas.cut("b", "mix")
        canvas.set("mix", namedTables={})

    book.draw(remove)
    assert book.code.endswith("\na.pipe(mix, factor=3)")


def test_new_nodes_and_their_removal_are_written_as_calls(monkeypatch, tmp_path):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path / "state"))
    book = Notebook(
        monkeypatch,
        'from vgd_kernel import Flow\n\nflow = Flow("x")\n'
        'a = flow.read_table("a.csv", name="a")\nb = flow.read_table("b.csv", name="b")',
    )

    def paste(canvas):
        canvas.add("read table", id="c", path="c.csv")
        canvas.add("pipe", id="mix", after="a", tables=["b"], namedTables={"extra": "c"})
        canvas.connect("b", "mix")
        canvas.connect("c", "mix")

    def splice(canvas):
        canvas.add("sort rows", id="sorted")
        canvas.splice("sorted", "b", "mix")
        canvas.set("mix", tables=["sorted"])

    def delete(canvas):
        canvas.delete("c")
        canvas.set("mix", namedTables={})

    for edit in (paste, splice, delete):
        book.draw(edit)
        assert "a.pipe(" in book.code
        assert not any(word in book.code for word in ("raw=", "update(", "place(", ">>", "gather"))
