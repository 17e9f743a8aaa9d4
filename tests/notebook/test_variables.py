"""Variables of a notebook or script are the sources of a flow."""

import datetime
import decimal
import json
import threading

import numpy as np
import pandas as pd
import pytest
from IPython.core.interactiveshell import InteractiveShell

from vgd_kernel import Flow
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.variables import notebook_tables


@pytest.fixture
def shell(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path / ".ipython"))
    shell = InteractiveShell()
    monkeypatch.setattr("IPython.get_ipython", lambda: shell)
    shell.user_ns.update(pd=pd, Flow=Flow)
    return shell


def build(shell, code):
    exec(f"flow = Flow('f')\n{code}", shell.user_ns)
    return shell.user_ns["flow"]


def values(flow):
    with flow.run() as run:
        assert run.wait(60)
        return run.values()


def typed_table():
    return pd.DataFrame(
        {
            "count": pd.array([1, None], "Int64"),
            "kind": pd.Categorical(["b", "a"], ["b", "a"], ordered=True),
            "at": pd.to_datetime(["2024-03-31 01:00", None]).tz_localize("Europe/Berlin"),
            "cells": [[decimal.Decimal("1.10")], {"day": datetime.date(2024, 1, 2)}],
        },
        pd.Index(["01067", "x"], name="code"),
    )


def test_a_run_sends_the_current_value_of_the_variable_that_the_call_names(shell):
    flow = build(shell, "raw = df = pd.DataFrame({'n': [1]})\nflow.add(df) >> 'debug'")
    assert flow["df"].entry["variable"] == "df"
    assert flow.check() == ()
    shell.user_ns["df"] = pd.DataFrame({"n": [2, 3]})
    with flow.run() as run:
        shell.user_ns["df"].loc[0, "n"] = 9  # too late for this run
        assert run.wait(60)
        run.send("df")
        assert run.wait(60)
        assert [table["n"].tolist() for table in run.values()] == [[2, 3], [9, 3]]


def test_a_run_never_changes_the_variable(shell):
    shell.user_ns["df"] = typed_table()
    flow = build(shell, "flow.add(df)")
    code = (
        "def handle(msg):\n"
        "    table = msg['payload']\n"
        "    table['count'].array[0] = 7\n"
        "    table['cells'].iloc[0].append(1)\n"
        "    del table['kind']\n"
        "    return msg\n"
    )
    flow["df"] >> flow.add("python", code=code) >> "debug"
    assert values(flow)[0]["count"].iloc[0] == 7
    pd.testing.assert_frame_equal(shell.user_ns["df"], typed_table())


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ("other = 5\nflow.add(5) >> 'debug'\nother = 6", [5]),
        ("rows = [1, 2]\nflow.add(rows[:1]) >> 'debug'", [[1]]),
        ("for rows in ([1], [2]):\n    flow.add(rows) >> 'debug'", [[1], [2]]),
        ("rows = [1]\nrows = flow.add(rows)\nrows >> 'debug'", [[1]]),
        ("rows = [1]\ndef make(rows):\n    flow.add(rows) >> 'debug'\nmake([2])", [[2]]),
        ("title = 'Q1'\nflow.add('notebook variable', variable='title') >> 'debug'", ["Q1"]),
    ],
)
def test_any_value_is_a_source(shell, code, expected):
    flow = build(shell, code)
    assert sorted(values(flow)) == sorted(values(flow)) == expected
    flow.save("f.flow.json")
    shell.user_ns.clear()
    assert sorted(values(Flow.load("f.flow.json"))) == expected


def test_what_is_no_data_is_refused():
    flow = Flow()
    for wrong in (None, flow, [flow.add("debug")], json):
        with pytest.raises(FlowError, match="cannot be added to a flow"):
            flow.add(wrong)


def test_a_file_and_a_snippet_hold_a_snapshot_with_exact_types(shell):
    shell.user_ns["df"] = typed_table()
    flow = build(shell, "flow.add(df) >> 'debug'")
    file, snippet = flow.save(), flow.to_snippet()
    assert not flow["df"].entry["snapshot"]
    assert not flow.diff(file)
    shell.user_ns["df"] = pd.DataFrame({"fresh": [1]})
    assert list(values(Flow.load(file))[0]) == ["fresh"], "a notebook uses its own variable"
    del shell.user_ns["df"]
    for copy in (Flow.load(file), Flow.from_snippet(snippet)):
        with copy.run() as run:
            assert run.wait(60)
            pd.testing.assert_frame_equal(run.values()[0], typed_table())
            assert "2 rows, 4 columns (snapshot)" in [getattr(e, "text", "") for e in run.events()]


@pytest.mark.exhaustive
def test_a_snapshot_does_not_stand_in_for_another_variable(shell):
    file = build(shell, "rows = [1]\nflow.add(rows) >> 'debug'").save()
    flow = Flow.load(file)
    flow["rows"].set(variable="other")
    assert 'The variable "other" is not defined' in str(flow.check()[0])
    with flow.run() as run:
        assert run.wait(60)
        assert run.values() == []
        assert "Run the cell that defines it" in run.logs()[-1].text


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("make", "reason"),
    [
        (lambda: np.zeros(7_000_000), "too large for a snapshot: 56.0 MB"),
        (lambda: {"lock": threading.Lock()}, "data.lock is a _thread.lock"),
    ],
)
def test_without_a_snapshot_saving_warns_and_deploying_or_scheduling_refuses(shell, make, reason):
    build(shell, "data = [1]\nflow.add(data) >> 'debug'").save()
    flow = Flow.load("f.flow.json")
    shell.user_ns["data"] = make()
    for leave in (flow.deploy, lambda: flow.schedule("0 6 * * *")):
        with pytest.raises(FlowError, match=reason):
            leave()
    with pytest.warns(UserWarning, match=reason):
        flow.save()
    assert not Flow.load("f.flow.json")["data"].entry["snapshot"], "the outdated one is gone"


def test_a_sandboxed_flow_reads_only_what_it_was_given(shell):
    flow = build(shell, "given, private = [1], [2]\nflow.add(given) >> 'debug'")
    flow.add("notebook variable", variable="private") >> "debug"
    flow.add("sandbox", scope="flow")
    assert values(flow) == [[1]]
    with pytest.warns(UserWarning, match='cannot read the variable "private"'):
        assert not Flow.load(flow.save())["private"].entry["snapshot"]


@pytest.mark.exhaustive
def test_the_pandas_script_takes_the_variable_as_a_parameter(shell):
    flow = build(shell, "sales = pd.DataFrame({'n': [2, 1, 3]})\nflow.add(sales)")
    flow["sales"] >> flow.add("unique rows", action="first", count=1)
    names = {}
    exec(flow.to_python("pandas"), names)
    assert names["f"](sales=shell.user_ns["sales"])["n"].tolist() == [2]


@pytest.mark.exhaustive
def test_the_tables_of_the_notebook_are_listed(shell):
    build(shell, "b = _ = pd.DataFrame({'n': [1, 2], 'm': 0})\nA = b['n']\ntext = 'x'")
    assert notebook_tables() == [
        {"name": "A", "rows": 2, "columns": 1},
        {"name": "b", "rows": 2, "columns": 2},
    ]
