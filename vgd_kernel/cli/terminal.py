r"""The one place that prints what people have named: a terminal obeys control characters.

A name with ``ESC`` in it could recolour or clear a screen, one with a line break add a row that is
none. They are shown as Python writes them: ``\x1b``. What is printed as JSON escapes itself.
"""

from __future__ import annotations

import re
import sys

_CONTROLS = re.compile("[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")
"""What a terminal may obey: C0, DEL, C1, and what turns the direction of writing."""

_CONTROLS_IN_LINES = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")


def visible(text: str, *, lines: bool = False) -> str:
    r"""Return a text with its control characters as people can read them.

    Args:
        text: The text.
        lines: Whether it may have several lines, and tabs in them.

    >>> visible("pump\x1b[2J\n")
    'pump\\x1b[2J\\n'
    """
    controls = _CONTROLS_IN_LINES if lines else _CONTROLS
    return controls.sub(lambda found: found[0].encode("unicode_escape").decode(), text)


def say(text: object, *, error: bool = False) -> None:
    """Print a text of some lines, to standard error where it is no result."""
    print(visible(str(text), lines=True), file=sys.stderr if error else sys.stdout, flush=True)
