r"""Compiles regular expressions that come from users, the same way on every Python.

On Python 3.11.2, which Debian 12 ships, `re` mishandles possessive quantifiers and atomic
groups. The product's own patterns therefore do without them: they write ``\w+(?!\w)`` to keep a
word whole. A user's pattern may have them, and is then compiled with `regex`.
"""

import re

_TOKEN = re.compile(
    r"""\\.                                  # an escaped character
    | \[\^?\]?(?:\\.|[^\]\\])*\]             # a character class
    | (?P<atomic>\(\?>|(?:[*+?]|\{[0-9,]+\})\+)""",
    re.DOTALL | re.VERBOSE,
)


def compile_pattern(pattern: str, flags: int = 0) -> re.Pattern[str]:
    """Compile a pattern with `re`, or with `regex` if `re` cannot be relied on to match it.

    >>> compile_pattern("(?:ab?c)*+").match("aca")[0]
    'ac'

    Raises:
        re.error: The pattern is invalid.
    """
    if any(token["atomic"] for token in _TOKEN.finditer(pattern)):
        return _compile_with_regex(pattern, flags)
    try:
        return re.compile(pattern, flags)
    except re.error as error:
        if "look-behind" not in error.msg:  # only `regex` allows one of variable length
            raise
    return _compile_with_regex(pattern, flags)


def _compile_with_regex(pattern: str, flags: int) -> re.Pattern[str]:
    import regex  # slow to import, and few patterns need it

    if flags & re.ASCII:  # the only flag that has another value in `regex`
        flags = flags & ~re.ASCII.value | regex.ASCII
    try:
        compiled: re.Pattern[str] = regex.compile(pattern, flags)
    except regex.error as error:
        raise re.error(error.msg) from None
    return compiled
