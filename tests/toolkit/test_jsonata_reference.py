"""JSONata's values and limits in V8; the recorded cases cover the language."""

import math
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import pytest

from vgd_kernel.model import UNDEFINED
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.toolkit.js.jsonata import compile_jsonata


@pytest.mark.parametrize(
    "value", [None, UNDEFINED, b"\0", Decimal(1) / 3, -math.inf, 'NaN \\" Infinity', "😀\ud800"]
)
def test_a_value_comes_back_as_it_is(value):
    assert compile_jsonata("(a)")({"a": value, "b": math.nan}) == value


def test_threads_share_an_expression():
    evaluate = compile_jsonata("[a * $n, b]")
    with ThreadPoolExecutor(2) as pool:
        results = list(pool.map(lambda a: evaluate({"a": a, "b": bytes(a)}, {"n": 2}), range(50)))
    assert results == [[2 * a, bytes(a)] for a in range(50)]


@pytest.mark.parametrize(
    "text", ["($f := function() { $f() }; $f())", "$match($pad('', 60, 'a'), /(a+)+b/)"]
)
def test_an_endless_expression_is_stopped_and_the_next_one_works(text, monkeypatch):
    monkeypatch.setattr("vgd_kernel.toolkit.js.jsonata.TIMEOUT_MS", 50)
    endless = compile_jsonata(text)
    monkeypatch.setattr("vgd_kernel.toolkit.js.jsonata_reference._GRACE_S", 0.1)
    with pytest.raises(ExpressionError, match="Evaluation timeout after 50 milliseconds"):
        endless({})
    monkeypatch.undo()
    assert compile_jsonata("1 + 1")({}) == 2
