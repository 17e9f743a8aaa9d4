"""No pattern depends on how `re` handles possessive quantifiers and atomic groups."""

import ast
import re
from pathlib import Path

import pytest
from atomic_patterns import ADVICE, MAY_BE_ATOMIC, is_atomic, violations

from vgd_kernel.services.network.routes import compile_route
from vgd_kernel.toolkit.js.regex import compile_regex
from vgd_kernel.toolkit.python.patterns import compile_pattern

ROOT = Path(__file__).parents[2]
RAW_STRING = re.compile(rb"""\b(?:r[bf]?|[bf]r)["']""")


def literal_text(node):
    """Return the text of a string literal, with a letter for each field of an f-string."""
    if isinstance(node, ast.JoinedStr):
        return "".join(literal_text(part) or "x" for part in node.values)
    if isinstance(node, ast.Constant) and isinstance(node.value, str | bytes):
        return node.value
    return ""


def atomic_literals(source):
    """Return the lines of the atomic patterns among raw strings and the arguments of `re`."""
    lines = source.encode().splitlines()
    nodes = list(ast.walk(ast.parse(source)))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    arguments = {
        part
        for node in nodes
        if isinstance(node, ast.Call) and node.args and ast.unparse(node.func).startswith("re.")
        for part in ast.walk(node.args[0])
    }
    return {
        node.lineno
        for node in nodes
        if node not in docstrings and is_atomic(literal_text(node))
        if node in arguments or RAW_STRING.match(lines[node.lineno - 1], node.col_offset)
    }


def test_the_source_has_no_atomic_patterns():
    files = [*(ROOT / "vgd_kernel").rglob("*.py"), *(ROOT / "server_ext").rglob("*.py")]
    sources = {file.relative_to(ROOT): file.read_text("utf-8") for file in files}
    places = [
        f"{file}:{line}"
        for file, source in sources.items()
        if MAY_BE_ATOMIC.search(source)
        for line in atomic_literals(source)
    ]
    assert places == [], ADVICE


@pytest.mark.parametrize(
    ("source", "lines"),
    [
        ('re.compile("(?:ab?c)*+")', {1}),
        ('re.sub(b"a|(?>b)", b"", text)', {1}),
        ('WORD = r"(?=[a-z]{5}+)"', {1}),
        ('WORDS = rf"(?:{WORD} )++"', {1}),
        ('SIGNS = r"[*+]|\\++"', set()),
        ('advice = "Install a C++ compiler."', set()),
    ],
)
def test_the_check_of_the_source_tells_operators_from_text(source, lines):
    assert atomic_literals(source) == lines


def test_a_pattern_that_is_assembled_at_run_time_is_noticed():
    re.purge()
    exec("re.search('(?:ab)*' + '+', '')", {"__name__": "vgd_kernel.example", "re": re})
    assert violations.pop() == "vgd_kernel.example: '(?:ab)*+'"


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
