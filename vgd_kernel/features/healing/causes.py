"""Classifies an error as caused by bad input or by a broken node. No I/O."""

import re
from typing import Literal

from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.model.errors import ExpressionError, MessageError, ThrownError

Cause = Literal["input", "node", "unknown"]

_BROKEN_RESOURCE = re.compile(
    r"MemoryError|out of memory|Too many open files|Bad file descriptor|Broken pipe"
    r"|Stale file handle|Connection(Reset|Aborted)Error"
    r"|\bE(MFILE|NFILE|BADF|PIPE|STALE|CONNRESET)\b"
    r"|closed (file|database|connection|socket)|server has gone away"
    r"|(connection|socket|session|client|pool|cursor) (is |was |has been |already )?(closed|lost)",
    re.IGNORECASE,
)

_BAD_VALUE = re.compile(
    r"\b(Type|Range|Syntax|URI|Key|Index|Value|Attribute|ZeroDivision|Overflow|Assertion"
    r"|Validation|JSONDecode|Unicode\w+|Integrity|Data|FileNotFound)Error\b"
)

_VALUE_ERRORS = (MessageError, TypeError, LookupError, ValueError, AttributeError, ArithmeticError)


def cause_of(error: str | BaseException) -> Cause:
    """Return ``node`` for a broken resource that a restart reopens, or ``input`` for a bad value.

    >>> cause_of(KeyError("reading")), cause_of(BrokenPipeError(32, "Broken pipe")), cause_of("no")
    ('input', 'node', 'unknown')
    """
    is_thrown = isinstance(error, ThrownError)
    text = error.named if isinstance(error, ThrownError) else error_text(error)
    if _BROKEN_RESOURCE.search(text[:300]) and not isinstance(error, LookupError | MessageError):
        return "node"
    is_value = isinstance(error, _VALUE_ERRORS) or _BAD_VALUE.search(text[:300])
    is_expression = isinstance(error, ExpressionError) and not is_thrown
    return "input" if is_value or is_expression else "unknown"
