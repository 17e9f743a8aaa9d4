"""Users' patterns may have possessive quantifiers and atomic groups."""

import re

import pytest

from vgd_kernel.services.network.routes import compile_route
from vgd_kernel.toolkit.js.regex import compile_regex
from vgd_kernel.toolkit.python.patterns import compile_pattern


@pytest.mark.parametrize(
    "pattern", ["(?:ab?c)*+", "(?:ab?c)++", "(?:ab?c){1,3}+", "(?>(?:ab?c)*)", r"[]\]]?(?:ab?c)*+"]
)
def test_a_users_atomic_pattern_matches_correctly(pattern):
    assert compile_pattern(pattern).match("aca")[0] == "ac"


def test_an_atomic_pattern_keeps_its_flags_and_errors():
    assert compile_pattern(r"A.\w++", re.ASCII | re.I | re.S).match("a\nbé")[0] == "a\nb"
    with pytest.raises(re.error, match="missing"):
        compile_pattern("(a++")


def test_plus_signs_that_are_text_need_no_other_library():
    assert isinstance(compile_pattern(r"c\++[*+]a}+"), re.Pattern)


def test_javascript_patterns_and_routes_are_compiled_as_a_users_patterns():
    assert compile_regex("(?:ab?c)*+").match("aca")[0] == "ac"
    assert compile_route("/:id([0-9]++)")("/12") == {"id": "12"}
