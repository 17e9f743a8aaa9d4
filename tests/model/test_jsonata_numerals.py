"""``$number`` of texts that are numbers for the library alone."""

import pytest

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.js.jsonata import compile_jsonata


def test_what_is_no_number_for_jsonata_js_is_an_error():
    evaluate = compile_jsonata("$number(payload)")
    assert evaluate({"payload": "5"}) == 5
    with pytest.raises(ExpressionError, match="Unable to cast value to a number"):
        evaluate({"payload": " 5"})


def test_texts_of_an_expression_stay_as_they_are():
    evaluate = compile_jsonata("'$number(x): ' & $number(payload)")
    assert evaluate({"payload": "0x10"}) == "$number(x): 16"
