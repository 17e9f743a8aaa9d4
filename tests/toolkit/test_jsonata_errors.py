from __future__ import annotations

import pytest

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.testing import FakeContext
from vgd_kernel.toolkit.js.jsonata import compile_jsonata


@pytest.mark.parametrize(
    ("expression", "said"),
    [
        ("payload +", "Unexpected end of expression"),
        ("(1", 'Expected ")" before end of expression'),
        ("x(", 'Expected ")" before end of expression'),
        ("a[", 'Expected "]" before end of expression'),
        ("{a b}", 'Expected ":", got "b"'),
        ("= 2", 'The symbol "=" cannot be used as a unary operator'),
        ("* 2", "Syntax error: 2"),
        ("n!", 'Unknown operator: "!"'),
        ("'abc", "String literal must be terminated by a matching quote"),
        ("/* x", "Comment has no closing tag"),
        ("1e999", 'Number out of range: "1e999"'),
        ("1 + 'a'", 'The right side of the "+" operator must evaluate to a number'),
        ("$nothing(1)", "Attempted to invoke a non-function"),
        ("$error('my text')", "my text"),
        ("$uppercase(5)", 'Argument 1 of function "uppercase" does not match function signature'),
        ("$map(1)", 'Argument 2 of function "map" does not match function signature'),
        ("$sum('a')", 'Argument 1 of function "sum" must be an array of "numbers"'),
        ("$number('x')", 'Unable to cast value to a number: "x"'),
        ("$number('\"')", 'Unable to cast value to a number: "\\""'),
        ("$string(1/0)", "Attempting to invoke string function on Infinity or NaN"),
        ("[1..'a']", "The right side of the range operator (..) must evaluate to an integer"),
    ],
)
def test_an_error_is_told_in_the_words_of_jsonata_js(expression: str, said: str) -> None:
    with pytest.raises(ExpressionError) as caught:
        compile_jsonata(expression)({"payload": "hello", "n": 5})
    assert str(caught.value) == said


def test_what_cannot_be_read_says_what_to_write() -> None:
    with pytest.raises(ExpressionError) as caught:
        compile_jsonata("1 +")
    assert "expected a JSONata expression" in caught.value.advice


def test_a_message_that_stands_in_itself_is_read():
    msg = {"payload": 2, "bytes": b"x"}
    msg |= {"self": msg, "list": [msg]}
    assert compile_jsonata("payload * 2")(msg) == 4
    assert compile_jsonata("[list][0]")(msg) is msg


def test_a_message_of_thousands_of_levels_is_read():
    deep = {}
    for _ in range(5_000):
        deep = {"deep": deep}
    assert compile_jsonata("$count(deep)")(deep) == 1


def test_a_message_of_endless_levels_with_bytes_is_an_error():
    deep = {"bytes": b"x"}
    for _ in range(5_000):
        deep = {"deep": deep}
    with pytest.raises(ExpressionError, match="nested too deeply"):
        compile_jsonata("$count(deep)")(deep)


def test_a_range_stands_between_items_of_a_list() -> None:
    with pytest.raises(ExpressionError, match=r'Expected "\]", got "\.\."'):
        compile_jsonata("payload[0..1]")
    assert compile_jsonata("payload[[0..1]]")({"payload": [1, 2, 3]}) == [1, 2]


@pytest.mark.parametrize(
    "expression",
    [
        "$moment.unix(payload)",
        "$moment.utc().format()",
        "{'a': $moment.tz('2020-01-01', 'UTC')}",
        "($m := $moment; $m.duration(1))",
        "$clone.x(1)",
        "$flowContext.get('a')",
        "$globalContext.get('a')",
        "$env.get('A')",
        "$sum.x(1)",
    ],
)
def test_functions_have_no_functions_of_their_own(expression: str) -> None:
    with pytest.raises(ExpressionError, match="Attempted to invoke a non-function"):
        compile_jsonata(expression, FakeContext())({"payload": 1})


def test_functions_of_node_red_are_values() -> None:
    evaluate = compile_jsonata("$map([{'a': payload}], $clone)", FakeContext())
    assert evaluate({"payload": 1}) == {"a": 1}
    evaluate = compile_jsonata("($m := $moment; $m(0).toISOString())", FakeContext())
    assert evaluate({}) == "1970-01-01T00:00:00.000Z"
