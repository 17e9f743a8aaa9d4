"""What an expression names is the value itself, not a copy, as with jsonata.js."""

import doctest
import math
import random
from decimal import Decimal

import numpy as np
import pytest

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.toolkit.js import jsonata_selectors
from vgd_kernel.toolkit.js.jsonata import _compiled, compile_jsonata

pytestmark = pytest.mark.exhaustive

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


@pytest.mark.parametrize(
    "expression",
    [
        "rooms[1]",
        "$reverse(rooms[on = false])[0]",
        "$lookup(byName, 'hall')",
        "$reverse(rooms)[0]",
        "{'n': 1 + 1, 'room': byName.hall}.room",
        "$merge([byName, {'other': 1}]).hall",
        "$filter(rooms, function($room, $i) { $i = 1 })",
    ],
)
def test_any_result_has_the_original_among_equal_objects(expression):
    hall = {"on": False, "raw": b"a"}
    msg = {"rooms": [dict(hall), hall], "byName": {"attic": dict(hall), "hall": hall}}
    evaluate = compile_jsonata(expression)
    assert [evaluate(msg) is hall for _ in range(2)] == [True, True]


def test_a_filter_returns_the_original_rows():
    rows = [{"n": 1}, {"n": 2}, {}, {"n": 2}]
    assert [*map(id, compile_jsonata("rows[n = 2]")({"rows": rows}))] == [id(rows[1]), id(rows[3])]
    assert compile_jsonata("rows[n < 2]")({"rows": rows}) is rows[0]
    assert compile_jsonata("rows[n > 2]")({"rows": rows}) is UNDEFINED


@pytest.mark.parametrize("expression", ["$clone(a)", "$merge([a])", "{'n': a.n + 0}"])
def test_an_equal_new_object_is_not_the_original(expression):
    msg = {"a": {"n": 1}}
    result = compile_jsonata(expression)(msg)
    assert result == msg["a"]
    assert result is not msg["a"]


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("payload.*", [2, 1]),
        ("$keys(payload)", ["7", "b"]),
        ("$each(payload, function($v) { $v })", [2, 1]),
        ("'' & payload", '{"7":2,"b":1}'),
        ("$split('a😀', '')", ["a", "\ud83d", "\ude00"]),
        ("$match('a', /(b)?a/).groups", [UNDEFINED]),
    ],
)
def test_key_order_emoji_and_undefined_items_are_those_of_javascript(expression, expected):
    assert compile_jsonata(expression)({"payload": {"b": 1, "7": 2}}) == expected


OPERANDS = ["a", "b", "-a", "a.x", "(a - 1)", "2.5", "0", "'a'", "true", "null", "missing"]
OPERATORS = [
    "+",
    "-",
    "*",
    "/",
    "%",
    "&",
    "=",
    "!=",
    "<",
    "<=",
    ">",
    ">=",
    "and",
    "or",
    "? 1 : 2 *",
]
VALUES = [
    0, 1, -7, 1 / 3, 0.1 + 0.2, 2**53 + 4, 1e21, 1e-7, 1e308, math.nan, math.inf, None, True, False,
    "", "a", "7", "😀", "\uffff", "\ud83d", [], [1], {}, {"x": 2}, [{"x": 2}], [1 / 3], [math.inf],
    {"b": 1.5, "7": 2}, [2.0],
]  # fmt: skip


def outcome(evaluate, msg):
    try:
        result = evaluate(msg)
    except ExpressionError as error:
        return str(error)
    return repr(float(result) + 0.0 if type(result) in (int, float) else result)


@pytest.mark.parametrize("seed", range(4))
def test_a_formula_gives_the_result_or_the_error_of_jsonata_js(seed):
    rng = random.Random(seed)
    for _ in range(60):
        text = rng.choice(OPERANDS)
        for _ in range(rng.randint(1, 3)):
            text += f" {rng.choice(OPERATORS)} {rng.choice(OPERANDS)}"
        formula, reference = compile_jsonata(text), _compiled(text, None, None)
        for _ in range(10):
            msg = {"a": rng.choice(VALUES), "b": rng.choice(VALUES)}
            assert outcome(formula, msg) == outcome(reference, msg), (text, msg)


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("n + 1", "3"),
        ("msg.n / 3 & ' ' & msg.room.name", "'0.666666666666667 Küche'"),
        ("n > 1 and room.name != 'hall' ? 'on' : 'off'", "'on'"),
        ("'in ' & room", """'in {"name":"Küche"}'"""),
        ("room.missing * 2", "UNDEFINED"),
        ("0 * -n", "-0.0"),
        ("raw = copy", "True"),
        ("count * price", "4.5"),
    ],
)
def test_a_formula_of_ordinary_values_needs_no_library(expression, expected):
    evaluate = jsonata_selectors.Formula(expression).evaluator(pytest.fail)
    msg = {"n": 2, "room": {"name": "Küche"}, "raw": b"a", "copy": bytearray(b"a")}
    msg |= {"count": np.int64(3), "price": Decimal("1.50")}
    assert repr(evaluate(msg)) == expected


def test_a_path_is_compiled_once_and_only_when_it_leads_through_a_list():
    compiled = []

    def compile(text):
        compiled.append(text)
        return _compiled(text, None, None)

    follow = jsonata_selectors.compile_selector("payload.faulty", compile)
    assert follow({"payload": {"faulty": True}}) is True
    assert compiled == []
    for _ in range(2):
        assert follow({"payload": [{"faulty": True}, {"faulty": False}]}) == [True, False]
    assert compiled == ["payload.faulty"]
