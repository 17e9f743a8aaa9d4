"""``%%flow``: a cell of functions as a flow."""

from __future__ import annotations

import math

import pytest

from vgd_kernel import Flow
from vgd_kernel.model.errors import FlowSyntaxError, FunctionCodeError
from vgd_kernel.notebook.cell_flow import flow_of_cell

WEATHER = """
import statistics

def calm(mean, spread, most=0.2):
    return spread < most * mean

def mean(readings):
    return statistics.mean(readings)

def spread(readings):
    return max(readings) - min(readings)
"""


def wires(source: str) -> set[tuple[str, str]]:
    flow = flow_of_cell(Flow("cell"), source)
    names = {entry["id"]: entry.get("name", "") for entry in flow}
    return {
        (names[entry["id"]], names[target])
        for entry in flow
        for port in entry.get("wires", ())
        for target in port
    }


def test_the_wires_follow_the_names_of_parameters_and_functions() -> None:
    assert wires(WEATHER) == {
        ("start", "mean"), ("start", "spread"), ("mean", "calm"), ("spread", "calm"),
        ("calm", "result"),
    }  # fmt: skip


def test_values_of_one_message_meet_though_others_are_on_their_way() -> None:
    flow = flow_of_cell(Flow("weather"), WEATHER)
    assert flow.map([[10, 10, 11], [1, 2, 3], [5, 5]]) == [True, False, True]
    assert flow.check() == ()


@pytest.mark.exhaustive
def test_several_inputs_are_the_values_of_the_payload_by_their_names() -> None:
    source = (
        "def scaled(a, factor): return a * factor\ndef total(scaled, a, b): return scaled + a + b"
    )
    answer = flow_of_cell(Flow("sums"), source).call({"payload": {"a": 1, "b": 2, "factor": 10}})
    assert answer["payload"] == 13


def test_functions_of_the_whole_message_stand_in_a_row() -> None:
    source = (
        "def double(msg):\n    msg['payload'] *= 2\n    return msg\n"
        "def keep(msg):\n    return msg if msg['payload'] > 3 else None\n"
    )
    assert wires(source) == {("start", "double"), ("double", "keep"), ("keep", "result")}
    with flow_of_cell(Flow("row"), source).run() as run:
        for number in (1, 2, 3):
            run.send("double", number)
        run.wait()
        assert run.values() == [4, 6]


@pytest.mark.exhaustive
def test_asynchronous_functions_and_generators_give_their_values() -> None:
    source = (
        "import asyncio\nasync def later(n):\n    await asyncio.sleep(0)\n    return n + 1\n"
        "def several(later):\n    yield later\n    yield -later\n"
        "async def stream(several):\n    for each in several:\n        yield each * 2\n"
    )
    assert flow_of_cell(Flow("later"), source).map([1]) == [[4, -4]]


@pytest.mark.exhaustive
def test_each_end_has_a_result_of_its_own() -> None:
    source = "def half(n): return n / 2\ndef root(n): return n ** 0.5\n"
    with flow_of_cell(Flow("ends"), source).run() as run:
        run.send("start", 16)
        run.wait()
        assert (run.values("half result"), run.values("root result")) == ([8.0], [4.0])


@pytest.mark.parametrize(
    ("source", "message"),
    [
        ("x = 1", "Line 1 of the cell is not a function"),
        ("def a(:", "Syntax error on line 1 of the cell"),
        ("", "Found: none"),
        ("def a(x): return x\ndef a(x): return x", "Found: a, a"),
        ("def handle(x): return x", "unique names other than handle"),
        ("def a(b): return b\ndef b(a): return a", "a, b depend on each other's results"),
        ("def a(msg, other): return msg", "def a(msg, other) cannot be used"),
        ("def a(*rest): return rest", "Use an undecorated function that takes named parameters"),
    ],
)
def test_a_cell_that_is_no_flow_says_why(source: str, message: str) -> None:
    with pytest.raises(FlowSyntaxError) as refused:
        flow_of_cell(Flow("cell"), source)
    assert message in str(refused.value)


def test_the_name_of_a_flow_is_a_python_name() -> None:
    with pytest.raises(FlowSyntaxError, match="not a valid Python identifier"):
        flow_of_cell(Flow("my flow"), "def a(x): return x")


def test_functions_use_what_other_cells_and_each_other_define() -> None:
    source = "def price(net): return rounded(net * VAT)\ndef rounded(n): return math.floor(n)\n"
    flow = flow_of_cell(Flow("shop"), source, {"VAT": 1.25, "math": math})
    assert flow["price"].entry["code"].startswith("import math\n\nVAT = 1.25\n\n\ndef rounded(n)")
    with flow.run() as run:
        run.send("price", 11)
        run.wait()
        assert run.values("result") == [13]
    with pytest.raises(FunctionCodeError, match="The function price uses VAT, which is not defi"):
        flow_of_cell(Flow("shop"), source, {"math": math})
    imported = flow_of_cell(Flow("roots"), "from math import *\ndef root(n): return sqrt(n)\n")
    assert imported.map([9]) == [3]
