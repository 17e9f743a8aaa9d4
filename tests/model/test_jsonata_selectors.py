"""What an expression names is the value itself, not a copy, as with jsonata.js."""

import doctest

import pytest

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.js import jsonata_selectors
from vgd_kernel.model.js.jsonata import compile_jsonata
from vgd_kernel.model.message import UNDEFINED

VALUE = {"deep": [1]}


@pytest.mark.parametrize(
    "expression",
    [
        "payload",
        "n = 5 ? payload : 1",
        "$exists(other) ? other : payload",
        "other ? 1 : n > 9 ? [] : payload",
        "n ? n = 5 ? payload : 2 : 3",
        "list[n = 1 ? 0 : 1] ? payload",
    ],
)
def test_what_is_chosen_is_the_value_itself(expression):
    msg = {"payload": VALUE, "n": 5, "list": [0, 3]}
    assert compile_jsonata(expression)(msg) is VALUE


def test_what_is_chosen_may_be_a_constant_or_nothing():
    choose = compile_jsonata("payload ? payload : []")
    first = choose({})
    first.append(1)
    assert choose({"payload": 0}) == []
    assert compile_jsonata("payload ? 'yes' : \"no\"")({"payload": 1}) == "yes"
    assert compile_jsonata("payload ? payload")({"payload": 0}) is UNDEFINED


@pytest.mark.parametrize("expression", ["a ? : b", "? a : b", "a ? b :", "a > ? b : c"])
def test_half_a_choice_is_an_error(expression):
    with pytest.raises(ExpressionError):
        compile_jsonata(expression)


def test_the_examples_of_the_module_hold():
    assert doctest.testmod(jsonata_selectors).failed == 0
