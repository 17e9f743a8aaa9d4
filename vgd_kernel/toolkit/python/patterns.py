"""Compiles regular expressions that come from users.

A pattern with a possessive quantifier, an atomic group or a look-behind of variable length goes to
`regex`. It accepts more syntax than `re`, on which stored patterns of these kinds may rely.
"""

import re

_TOKEN = re.compile(
    r"""\\.                                  # an escaped character
    | \[\^?\]?(?:\\.|[^\]\\])*\]             # a character class
    | (?P<atomic>\(\?>|(?:[*+?]|\{[0-9,]+\})\+)""",
    re.DOTALL | re.VERBOSE,
)


def compile_pattern(pattern: str, flags: int = 0) -> re.Pattern[str]:
    """Compile a pattern with `re`, or with `regex` if it is of one of those kinds.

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
