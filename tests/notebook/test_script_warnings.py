"""A script prints each warning once, however it runs the flow."""

import subprocess
import sys

import pytest

from vgd_kernel import Flow
from vgd_kernel.notebook.run_warnings import MAX_WARNINGS


def warning_flow(**fields):
    flow = Flow("f")
    code = "node.warn(msg.payload); return msg;"
    flow.inject("lost", id="in").function(code, name="step", **fields).debug()
    return flow


def run_live(flow):
    with flow.run() as run:
        run.send("in", "lost")
        run.wait()


WAYS = {
    "live": run_live,
    "wait": lambda flow: flow.run(wait=True),
    "output": lambda flow: flow.output("step"),
    "call": lambda flow: flow.call("lost"),
    "map": lambda flow: flow.map(["lost"] * 3),
}


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("way", WAYS)
def test_a_warning_is_printed_once_and_not_again_by_a_later_run(way, caplog):
    flow = warning_flow()
    WAYS[way](flow)
    flow.stop()
    assert caplog.messages == ['Warning in flow "f": node "step": lost']
    flow.run(wait=True)
    assert len(caplog.messages) == 1


def test_a_warning_during_the_start_is_printed(caplog):
    with warning_flow(raw={"initialize": "node.warn('early');"}).run() as run:
        run.wait()
    assert caplog.text.count("early") == 1


@pytest.mark.exhaustive
def test_a_stream_of_different_warnings_is_cut_off_until_the_next_run(caplog):
    flow = warning_flow()
    with flow.run() as run:
        run.map([f"row {row}" for row in range(100)], input="step")
    assert len(caplog.messages) == MAX_WARNINGS + 1
    assert "has more warnings" in caplog.messages[-1]
    flow.run(wait=True)
    assert caplog.messages[-1].endswith("lost")


@pytest.mark.integration
def test_a_table_warning_goes_to_standard_error(tmp_path):
    script = """
from vgd_kernel import Flow
flow = Flow()
flow.junction(id="in").write_table("out.csv")
with flow.run() as run:
    for _ in range(3):
        run.send("in", [{"a": None, "b": 1}, {"a": "", "b": 2}])
    run.wait(120)
"""
    command = [sys.executable, "-c", script]
    done = subprocess.run(command, capture_output=True, check=True, text=True, cwd=tmp_path)
    assert (done.stdout, done.stderr.count("were written alike")) == ("", 1)
