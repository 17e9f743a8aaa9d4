"""Verifies that V8 can be called directly, before any flow depends on it."""

from __future__ import annotations

import logging
from functools import cache

from vgd_kernel.services.javascript.direct import DirectV8
from vgd_kernel.services.javascript.guard import Guard
from vgd_kernel.services.javascript.native import Native

LIMIT_S = 60.0

logger = logging.getLogger(__name__)


@cache
def verified(functions: Native, guard: Guard) -> bool:
    """Test that V8 can be called directly; if not, log the reason and return False."""
    try:
        _check(functions, guard)
    except Exception as error:  # noqa: BLE001 - any failure selects the fallback
        logger.warning("JavaScript uses V8's slower interface, because a test failed: %s", error)
        return False
    return True


def _check(functions: Native, guard: Guard) -> None:
    """Pass one-byte and two-byte strings into JavaScript, back to Python, and out again."""
    isolate = DirectV8(functions, guard, 64 * 2**20)
    try:
        isolate.answer = lambda question: question + b"?"
        isolate.evaluate(b"__host.enter = text => __host.ask(text) + '!'; 0", LIMIT_S)
        for text in map(str.encode, ("a", "é", "日😀")):
            if (result := isolate.enter(text, LIMIT_S, settle=False)) != text + b"?!":
                raise ValueError(f"the result for {text!r} was {result!r}")
    finally:
        isolate.close()
