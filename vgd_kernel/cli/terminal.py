r"""Prints untrusted text safely, by escaping terminal control characters.

A name with ``ESC`` could recolor or clear the screen, and one with a line break could fake a table
row. Such characters are shown as Python escapes: ``\x1b``. JSON output does its own escaping.
"""

import re
import sys

_CONTROLS = re.compile("[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")
"""The characters that a terminal may interpret: C0, DEL, C1 and bidirectional controls."""

_CONTROLS_IN_LINES = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")


def visible(text: str, *, lines: bool = False) -> str:
    r"""Return a string with its control characters escaped.

    Args:
        lines: Whether it may have several lines, and tabs in them.

    >>> visible("pump\x1b[2J\n")
    'pump\\x1b[2J\\n'
    """
    controls = _CONTROLS_IN_LINES if lines else _CONTROLS
    return controls.sub(lambda match: match[0].encode("unicode_escape").decode(), text)


def say(text: object, *, error: bool = False) -> None:
    """Print escaped multiline text, to standard error if ``error`` is set."""
    print(visible(str(text), lines=True), file=sys.stderr if error else sys.stdout, flush=True)
