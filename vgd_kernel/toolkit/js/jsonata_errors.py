"""Rewords the Python library's JSONata errors as jsonata.js does, because flows compare them.

The library omits some details, such as the function that got an invalid argument. They are
recovered from the expression where that is unambiguous.
"""

import json
import re
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.toolkit.js.values import to_json_text

_LEAD = re.compile(
    r"(?:host function raised ValueError: |Parse error: |Invalid syntax: |Invalid number: )*"
    r"(?:([A-Z][0-9]{4}): )?"
)
_CALL = re.compile(r"\$([a-zA-Z]\w*)\s*\(|~>\s*\$([a-zA-Z]\w*)")
_TOKEN = re.compile(r"\b([A-Z][A-Za-z]+)(?:\((.*)\))?(?=,| before| cannot|\Z)")
_SYMBOLS = {
    "And": "and", "At": "@", "Ampersand": "&", "Arrow": "~>", "Assign": ":=", "Bang": "!",
    "Caret": "^", "Chain": "~>", "Colon": ":", "ColonEqual": ":=", "Comma": ",", "Dot": ".",
    "DotDot": "..", "Equal": "=", "GreaterThan": ">", "GreaterThanOrEqual": ">=", "Hash": "#",
    "In": "in", "LeftBrace": "{", "LeftBracket": "[", "LeftParen": "(", "LessThan": "<",
    "LessThanOrEqual": "<=", "Minus": "-", "NotEqual": "!=", "Or": "or", "Percent": "%",
    "Pipe": "|", "Plus": "+", "Question": "?", "QuestionColon": "?:", "QuestionQuestion": "??",
    "RightBrace": "}", "RightBracket": "]", "RightParen": ")", "Semicolon": ";", "Slash": "/",
    "Star": "*", "StarStar": "**", "TildeArrow": "~>",
}  # fmt: skip
_CLOSING = {"(": ")", "[": "]", "{": ":", "|": "|"}
_FIXED = {
    "D1001": "Number out of range: null",  # what JSON makes of Infinity
    "D1002": "Cannot negate a non-numeric value",
    "D3020": "Third argument of split function must evaluate to a positive number",
    "D3001": "Attempting to invoke string function on Infinity or NaN",
    "D3010": "Second argument of replace function cannot be an empty string",
    "D3138": "The $single() function expected exactly 1 matching result.  Instead it matched more.",
    "D3139": "The $single() function expected exactly 1 matching result.  Instead it matched 0.",
    "S0106": "Comment has no closing tag",
    "S0208": "Parameter 1 of function definition must be a variable name (start with $)",
    "T1006": "Attempted to invoke a non-function",
    "T1008": "Attempted to partially apply a non-function",
    "T2003": "The left side of the range operator (..) must evaluate to an integer",
    "T2004": "The right side of the range operator (..) must evaluate to an integer",
}

Try = Callable[..., Any]
"""``evaluate(source, **functions)`` evaluates with extra functions, or raises ValueError."""

_QUOTED = r"\"(?:\\.|[^\"\\])*\"|'(?:\\.|[^'\\])*'"
_PIECE = re.compile(rf"{_QUOTED}|[\w$]+|~>|.", re.DOTALL)
_ROUND = r"\((?:[^()]|\([^()]*\))*\)"
_SQUARE = r"\[(?:[^\[\]]|\[[^\[\]]*\])*\]"
_CURLY = r"\{[^{}]*\}"
_TERM = rf"(?:{_QUOTED}|-?[\w$.`]+|{_ROUND}|{_SQUARE}|{_CURLY})(?:{_ROUND}|{_SQUARE}|\.[\w$`]+)*"
_SIDE = rf"{_TERM}(?:\s*[-+*/%&]\s*{_TERM})*"
_BRACKET = re.compile(r"[(\[]")
_COMPARISON = re.compile(rf"({_SIDE})\s*([<>]=?)\s*({_SIDE})")


class JsonataError(ExpressionError):
    """The evaluation of a JSONata expression failed.

    jsonata.js throws a plain object instead of an Error, so its string form is ``[object Object]``.

    Attributes:
        reason: The jsonata.js error code, such as ``D3137``, or empty if there is none.
    """

    def __init__(self, message: str, expression: str) -> None:
        super().__init__(jsonata_error(message, expression))
        lead = _LEAD.match(message)
        self.reason = (lead[1] or "") if lead else ""

    @classmethod
    def verbatim(cls, message: str, code: str) -> JsonataError:
        """Return an error that jsonata.js itself has thrown."""
        error = cls(f"X0000: {message}", "")  # no rule rewords this code
        error.reason = code
        return error

    def as_object(self) -> ExpressionError:
        """Return the error for a node that passes on the thrown object unchanged."""
        error = ExpressionError("[object Object]")
        error.code = self.reason
        return error


def jsonata_error(message: str, expression: str) -> str:
    """Return the text of an error of an expression as jsonata.js words it.

    >>> jsonata_error("Parse error: S0203: Expected RightParen before end of expression", "(1")
    'Expected ")" before end of expression'
    """
    lead = _LEAD.match(message)
    assert lead is not None, "the pattern matches nothing too"
    code, text = lead[1] or "", message[lead.end() :]
    if code in _FIXED:
        return _FIXED[code]
    if text == "Unclosed comment":
        return _FIXED["S0106"]
    words = _WORDS.get(code)
    return words(text, expression) if words is not None else text


def _function(expression: str) -> str:
    """Return the name of the called function, or of the last one if there are several."""
    names = _CALL.findall(expression)
    return f'"{"".join(names[-1])}"' if names else "anonymous"


def _end(text: str, expression: str) -> str:
    closing = _CLOSING.get(expression.rstrip()[-1:])
    return f'Expected "{closing}" before end of expression' if closing else text


def _tokens(text: str, expression: str) -> str:
    return _TOKEN.sub(_token, text)


def _token(match: re.Match[str]) -> str:
    name, inner = match[1], match[2]
    if inner is not None:
        return inner.removesuffix(".0") if name == "Number" else inner
    symbol = _SYMBOLS.get(name)
    return f'"{symbol}"' if symbol else name


def _quoted_last(text: str, expression: str) -> str:
    start, _, token = text.rpartition(": ")
    return f'{start}: "{token}"'


def _operator(text: str, expression: str) -> str:
    return re.sub(r"side of the (\S+) operator", r'side of the "\1" operator', text)


def _argument(text: str, expression: str) -> str:
    count = re.match(r"Argument count mismatch: expected ([0-9]+), got ([0-9]+)", text)
    match = re.match(r"Argument ([0-9]+)", text)
    if count:
        place = min(int(count[1]), int(count[2])) + 1  # the first missing or extra argument
    elif match:
        place = int(match[1])
    else:
        place = 1
    return f"Argument {place} of function {_function(expression)} does not match function signature"


def _context(text: str, expression: str) -> str:
    function = _function(expression)
    return f"Context value is not a compatible type with argument 1 of function {function}"


def _array(text: str, expression: str) -> str:
    match = re.match(r"Argument ([0-9]+) must be an array of (\w+)", text)
    if match is None:
        return text
    kind = f'"{match[2].lower()}s"'
    return f"Argument {match[1]} of function {_function(expression)} must be an array of {kind}"


def _cast(text: str, expression: str) -> str:
    match = re.match(r"Cannot convert '(.*)' to number", text, re.DOTALL)
    if match is None:
        return text
    return f"Unable to cast value to a number: {json.dumps(match[1], ensure_ascii=False)}"


def _syntax(text: str, expression: str) -> str:
    message = jsonata_error(text.partition(": ")[2], expression)
    return f'Syntax error in expression passed to function eval: "{message}"'


_WORDS: dict[str, Callable[[str, str], str]] = {
    "D3030": _cast,
    "D3120": _syntax,
    "S0102": _quoted_last,
    "S0201": _tokens,
    "S0202": _tokens,
    "S0203": _tokens,
    "S0204": _quoted_last,
    "S0207": _end,
    "S0211": _tokens,
    "T0410": _argument,
    "T0411": _context,
    "T0412": _array,
    "T2001": _operator,
    "T2002": _operator,
}


# Unlike jsonata.js, the library does not report which subexpression failed, or on which values. So
# subexpressions are evaluated separately, and comparisons record their operands.


def parts(expression: str) -> list[str]:
    """Return the calls in an expression and the prefixes of its chain, in evaluation order.

    Function bodies are skipped, because they need their variables.

    >>> parts("$abs($max(a)) ~> $map(function($x) { $abs($x) }) ~> $floor()")[:3]
    ['$max(a)', '$abs($max(a))', '$abs($max(a))']
    """
    calls: list[str] = []
    begun: list[int | None] = []
    bodies, before, place = 0, "", 0
    for token in _PIECE.finditer(expression):
        if token[0] in ("(", "[", "{"):
            is_body = bodies > 0 or (token[0] == "{" and before == ")")
            bodies += is_body
            begun.append(place if token[0] == "(" and before[:1] == "$" and not is_body else None)
        elif token[0] in (")", "]", "}") and begun:
            begin = begun.pop()
            bodies -= bodies > 0
            if begin is not None:
                calls.append(expression[begin : token.end()])
        elif token[0] == "~>" and not begun:
            calls.append(expression[: token.start()].rstrip())
        if not token[0].isspace():
            is_chained = before == "~>"  # so it takes the preceding value
            before, place = (f"~>{token[0]}" if is_chained else token[0]), token.start()
    return [part for part in calls if part != expression.strip()]


def locate_error(message: str, text: str, evaluate: Try) -> JsonataError:
    """Find the failing subexpression, and return its error as jsonata.js words it.

    Args:
        message: The library's error message.
        evaluate: Evaluates against the same message.
    """
    code = message[:5]
    if code in ("T2009", "T2010") or message.startswith("Cannot compare"):
        return JsonataError(_of_comparison(message, text, evaluate), text)
    if code in ("T0410", "T0411", "T0412"):
        for part in parts(text):
            try:
                evaluate(part)
            except ValueError as error:
                if str(error).startswith(code):
                    word = _word_before(text, text.find(part))
                    return JsonataError(str(error), f"${word}()" if word else _without_parts(part))
            except TypeError, ExpressionError:
                continue  # not valid on its own
        text = _without_parts(text)
    return JsonataError(message, text)


def _without_parts(expression: str) -> str:
    """Replace the subexpressions that did not fail with ``_``."""
    for part in reversed(parts(expression)):
        expression = expression.replace(part, "_")
    return expression


def _word_before(expression: str, end: int) -> str:
    """Return the ``and`` or ``or`` before a subexpression, which jsonata.js blames instead."""
    words = [""]
    for token in _PIECE.finditer(expression, 0, end):
        if token[0] in ("(", "[", "{"):
            words.append("")
        elif token[0] in (")", "]", "}") and len(words) > 1:
            words.pop()
        elif token[0] in ("and", "or"):
            words[-1] = token[0]
        elif token[0] in (",", ";", "?", ":"):
            words[-1] = ""
    return next(filter(None, reversed(words)), "")


def _with_recording(expression: str, begin: int, end: int) -> str:
    """Return a slice of an expression, with comparisons rewritten to record their operands."""
    chunks = []
    for match in _COMPARISON.finditer(expression, begin, end):
        sides = []
        for group in (1, 3):  # brackets may hold comparisons, too
            side, bracket = match[group], _BRACKET.search(match[group])
            inside = match.start(group) + bracket.end() if bracket else match.end(group)
            head = side[: inside - match.start(group)]
            sides.append(head + _with_recording(expression, inside, match.end(group)))
        left, right = sides
        sign = _word_before(expression, match.start()) or match[2]
        record = f'$_noted({{"left":{left},"sign":"{sign}","right":{right}}})'
        chunks += [expression[begin : match.start()], f"({record} and {left} {match[2]} {right})"]
        begin = match.end()
    return "".join([*chunks, expression[begin:end]])


def _of_comparison(message: str, text: str, evaluate: Try) -> str:
    seen: dict[str, Any] = {}

    def note(operands: dict[str, Any]) -> bool:
        seen.clear()
        seen.update(operands)
        return True

    with suppress(ValueError, TypeError, ExpressionError):  # usually the same error
        evaluate(_with_recording(text, 0, len(text)), _noted=note)
    if not seen:
        return message
    sign = f'either side of operator "{seen["sign"]}" must'
    if not message.startswith("T2009"):
        return f"T2010: The expressions {sign} evaluate to numeric or string values"
    left, right = (to_json_text(seen.get(side)) for side in ("left", "right"))
    return f"T2009: The values {left} and {right} {sign} be of the same data type"
