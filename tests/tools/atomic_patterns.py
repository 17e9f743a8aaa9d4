"""A pytest plugin that fails a test in which the product gives `re` an atomic pattern.

Python 3.11.2 mishandles possessive quantifiers and atomic groups. ``tests/arch/test_patterns.py``
checks the patterns in the source; this checks those that are assembled at run time.
"""

import re
import sys
from re import _compiler, _parser

import pytest

ADVICE = (
    "Python 3.11.2 mishandles possessive quantifiers and atomic groups. Use a lookahead instead, "
    "or vgd_kernel.toolkit.python.patterns for a user's pattern."
)
MAY_BE_ATOMIC = re.compile(r"[*+?}]\+|\(\?>")
"""A quick test that saves parsing most patterns."""

violations = []


def is_atomic(pattern, flags=0):
    """Return whether `re` finds a possessive quantifier or an atomic group in a pattern."""
    text = pattern.decode("latin-1") if isinstance(pattern, bytes) else pattern
    if not MAY_BE_ATOMIC.search(text):
        return False
    try:
        return _has_atomic_operator(_parser.parse(text, flags))
    except re.error:
        return False


def _has_atomic_operator(tree):
    if isinstance(tree, _parser.SubPattern | list | tuple):
        return any(map(_has_atomic_operator, tree))
    return tree is _parser.POSSESSIVE_REPEAT or tree is _parser.ATOMIC_GROUP


def _calling_module():
    frame = sys._getframe(2)
    while frame.f_globals is vars(re):
        frame = frame.f_back
    return frame.f_globals.get("__name__", "")


def pytest_configure(config):
    compile_unchecked = _compiler.compile

    def compile_checked(pattern, flags=0):
        module = _calling_module()
        if module.startswith(("vgd_kernel.", "vgd_server.")) and is_atomic(pattern, flags):
            violations.append(f"{module}: {pattern!r}")  # the product might catch an exception
        return compile_unchecked(pattern, flags)

    patch = pytest.MonkeyPatch()
    patch.setattr(_compiler, "compile", compile_checked)
    config.add_cleanup(patch.undo)


@pytest.fixture(autouse=True)
def _no_atomic_patterns():
    yield
    patterns = violations.copy()
    violations.clear()
    assert not patterns, ADVICE
