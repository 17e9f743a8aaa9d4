"""Parser for the formulas of "filter rows" and "add column".

::

    expression = either {"or" either}          sum     = product {("+" | "-") product}
    either     = claim {"and" claim}           product = signed {("*" | "/" | "//" | "%") signed}
    claim      = "not" claim | comparison      signed  = "-" signed | atom [("^" | "**") signed]
    comparison = sum {("=" | "!=" | "<" | …) sum} | sum "is" ["not"] "null" | sum ["not"] test
    test       = "in" "(" list ")" | "between" sum "and" sum | ("like" | "ilike") sum
    atom       = 1.5 | "text" | 'text' | true | false | null | column | `any column`
               | function "(" arguments ")" | "(" expression ")" | "date" 'text' | case
    function   = [("str" | "dt" | "list") "."] name
    argument   = [name ":"] (expression | "[" list "]" | "{" expression ":" expression, … "}")
    case       = "case" [expression] {"when" expression "then" expression} ["else" expression] "end"

A quote inside a string or a name is doubled. Backslashes are literal, so regular expressions need
no escaping. Keywords and functions are case-insensitive. Only `WORDS` are reserved, so a column
can be named ``end`` or ``case``.
"""

import re
from collections.abc import Callable, Container, Iterator
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from functools import lru_cache
from typing import Any, Literal, NamedTuple

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.columns import read_number
from vgd_kernel.model.services import DUE_TIME_VARIABLE

Span = tuple[int, int]

MAX_CHARACTERS = 4000
MAX_TOKENS = 400
MAX_DEPTH = 20
"""These limits keep the parser far below Python's recursion limit."""

WORDS = ("and", "or", "not", "in", "true", "false", "null")
NAMESPACES = ("str", "dt", "list")
_TESTS = ("in", "between", "like", "ilike")

_TOKEN = re.compile(
    r"""(?P<number>(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][-+]?[0-9]+)?)
    |(?P<text>"[^"]*(?:""[^"]*)*"(?!")|'[^']*(?:''[^']*)*'(?!'))
    |(?P<column>`[^`]*(?:``[^`]*)*`(?!`))
    |(?P<name>(?i:str|dt|list)\.[^\W\d]\w*(?=\s*\()|[^\W\d]\w*)
    |(?P<sign>\*\*|//|==|!=|<>|<=|>=|[-+*/%^<>=(),:\[\]{}])
    |(?P<stray>\S)""",
    re.VERBOSE,
)
_VARIABLE = re.compile(
    r"""(?i:env)\s*\(\s*(?P<variable>"[^"]*"|'[^']*')\s*\)|"""
    r"(?P<due_date>(?i:due_date)\s*\(\s*\))|" + _TOKEN.pattern,
    re.VERBOSE,
)
_SQL_WORD = re.compile(r"(?i)(case|between|i?like|is)\s")
_SPELLINGS = {"=": "==", "<>": "!=", "^": "**"}
_COMPARISONS = ("==", "!=", "<", "<=", ">", ">=")
_CONSTANTS = {"true": True, "false": False, "null": None}
_BACKTICKS = "Put names that contain spaces or symbols in backticks: `unit price`."
COLUMNS_HELP = "Write [Date] as Date, and [unit price] as `unit price`."
"""How to name a column, for those who know the brackets of Power Query or Excel."""

_BRACKETS = f"{COLUMNS_HELP} Write a list as (1, 2)."
_CLOSING = {")": "parenthesis", "]": "bracket", "}": "brace"}
_STRAYS = {
    "&": 'Use "and", or join strings with concat(a, b).',
    "|": 'Use "or", or join strings with concat(a, b).',
    "!": 'Use "not".',
    "~": 'Use "not".',
    ";": "Separate arguments with commas.",
    ".": 'Call functions as in lower(name). Split objects into columns with "dates and text".',
    **dict.fromkeys("\"'`", "Add the closing quote."),
    **dict.fromkeys("“”„", 'Use straight quotes: "text".'),
}


@dataclass(frozen=True, slots=True)
class Syntax:
    """A node of a formula's syntax tree.

    Attributes:
        form: The node's type.
        value: The constant, the name of the column, function or keyword, or the operator.
        parts: Operands, arguments or items; a mapping has each key before its value.
        span: Start and exclusive end in the source; None if the node was built from form fields.
        has_double_quotes: It is a string that SQL would take for the name of a column.
    """

    form: Literal["constant", "column", "operator", "call", "keyword", "list", "mapping"]
    value: Any
    parts: tuple[Syntax, ...] = ()
    span: Span | None = None
    has_double_quotes: bool = False

    def find(self, form: str) -> Iterator[Syntax]:
        """Yield the nodes of one type in this tree."""
        if self.form == form:
            yield self
        for part in self.parts:
            yield from part.find(form)

    def has(self, form: str, *values: str) -> bool:
        """Return whether the tree has one of some calls, operators or columns."""
        return any(node.value in values for node in self.find(form))


class _Token(NamedTuple):
    kind: str
    text: str
    span: Span


def wrong(problem: str, advice: str, field: str, span: Span | None) -> FieldError:
    """Return the error for a part of an expression; ``advice`` says what to do."""
    place = f" at character {span[0] + 1}" if span else ""
    return FieldError(f"{problem}{place}. {advice}", field=field, span=span)


@lru_cache(maxsize=256)
def parse(text: str, field: str = "expression") -> Syntax:
    """Parse a formula.

    Raises:
        FieldError: It is invalid or too large. The error has the position.
    """
    if len(text) > MAX_CHARACTERS:
        advice = f"The limit is {MAX_CHARACTERS:,} characters. {_shortening(text, MAX_CHARACTERS)}"
        raise wrong("The expression is too long", advice, field, (MAX_CHARACTERS, len(text)))
    return _Parser(text, field).parse()


def _shortening(text: str, position: int) -> str:
    """Return the advice for a formula that reaches a limit of its size at a position."""
    are_lists: list[bool] = []  # for each open bracket
    previous = ""
    for match in _TOKEN.finditer(text):
        if match.start() >= position:
            break
        word = match[0].lower()
        if word in ("(", "[", "{"):
            are_lists.append(word != "(" or previous == "in")
        elif word in _CLOSING and are_lists:
            are_lists.pop()
        previous = word
    if any(are_lists):
        return 'Put the listed values in a lookup table, and join it with "join tables".'
    return "Split it across several nodes."


def with_variables(text: str, lookup: Callable[[str], Any], optional: Container[str] = ()) -> str:
    """Replace each ``env("NAME")`` that has a value with a constant, never with a formula.

    In a job, ``due_date()`` becomes a constant too, so that every process and cache sees its value.
    """

    def constant(match: re.Match[str]) -> str:
        if match["due_date"]:
            return _due_date(lookup(DUE_TIME_VARIABLE)) or match[0]
        if not match["variable"]:
            return match[0]
        name = match["variable"][1:-1]
        value = lookup(name)
        if value is None and name in optional:  # an empty field of a form
            return "(null)"
        if isinstance(value, str):
            return "'" + value.replace("'", "''") + "'"
        return f"({value})" if isinstance(value, int | float) else match[0]

    return _VARIABLE.sub(constant, text)


def has_sql_syntax(text: str) -> bool:
    """Return whether a formula has a word such as ``between`` outside of its quotes."""
    names = (match for match in _TOKEN.finditer(text) if match["name"])
    return any(_SQL_WORD.match(text, name.start()) for name in names)


def _due_date(due_time: Any) -> str:
    """Return a formula for the date of a due time; empty outside of jobs."""
    if not (isinstance(due_time, str) and due_time):
        return ""
    day = due_time.replace("'", "''")  # the step reports one that is invalid
    with suppress(ValueError):
        day = datetime.fromisoformat(due_time).date().isoformat()
    # a typed-out day stands for all its hours, but a calculated one is midnight, like today()
    return f"(date('{day}') + 0)"


def _tokens(text: str, field: str) -> Iterator[_Token]:
    for count, match in enumerate(_TOKEN.finditer(text)):
        kind, word = str(match.lastgroup), match[0]
        if count == MAX_TOKENS:
            advice = (
                f"The limit is {MAX_TOKENS} names, values and operators. "
                f"{_shortening(text, match.start())}"
            )
            raise wrong("The expression is too long", advice, field, (match.start(), len(text)))
        if kind == "stray":
            problem = f"{word} is never closed" if word in "\"'`" else f"Unexpected {word!r}"
            advice = f"Expected a value or an operator. {_STRAYS.get(word, _BACKTICKS)}"
            raise wrong(problem, advice, field, match.span())
        if kind == "name" and word.lower() in WORDS:
            kind, word = "sign", word.lower()
        yield _Token(kind, _SPELLINGS.get(word, word), match.span())
    end = len(text.rstrip())
    yield _Token("end", "", (max(0, end - 1), end))


def _joined(operator: str, *parts: Syntax, start: Span | None = None) -> Syntax:
    first, last = start or parts[0].span, parts[-1].span
    return Syntax("operator", operator, parts, first and last and (first[0], last[1]))


class _Parser:
    """Recursive descent, a method for each rule in the module's grammar."""

    def __init__(self, text: str, field: str) -> None:
        self._field = field
        self._tokens = list(_tokens(text, field))[::-1]
        self._level = 0

    def parse(self) -> Syntax:
        syntax = self._expression()
        if self._next.kind == "end":
            return syntax
        advice = {
            ",": "Use a period as the decimal separator: 1.5.",
            ")": "Remove it, or add the opening parenthesis.",
            "[": _BRACKETS,
        }
        other = _BACKTICKS if self._next.kind == "name" else "Add the missing one."
        raise self._unexpected(f"Expected an operator. {advice.get(self._next.text, other)}")

    @property
    def _next(self) -> _Token:
        return self._tokens[-1]

    def _take(self, *signs: str) -> _Token | None:
        return self._tokens.pop() if self._is_next(*signs) else None

    def _is_next(self, *signs: str) -> bool:
        return self._next.kind in ("sign", "name") and self._next.text.lower() in signs

    def _expect(self, word: str, example: str) -> _Token:
        if (token := self._take(word)) is None:
            raise self._unexpected(f'Expected "{word}", as in: {example}.')
        return token

    def _unexpected(self, advice: str) -> FieldError:
        token = self._next
        problem = (
            "Unexpected end of expression"
            if token.kind == "end"
            else f"Unexpected {token.text[:40]}"
        )
        return wrong(problem, advice, self._field, token.span)

    def _nested(self, rule: Callable[[], Syntax]) -> Syntax:
        self._level += 1
        if self._level > MAX_DEPTH:
            raise self._unexpected(
                f"The limit is {MAX_DEPTH} levels of nesting. Split the expression across "
                "several nodes."
            )
        syntax = rule()
        self._level -= 1
        return syntax

    def _chain(self, rule: Callable[[], Syntax], *signs: str) -> Syntax:
        left = rule()
        while sign := self._take(*signs):
            left = _joined(sign.text, left, rule())
        return left

    def _expression(self) -> Syntax:
        return self._chain(lambda: self._chain(self._claim, "and"), "or")

    def _claim(self) -> Syntax:
        if word := self._take("not"):
            return _joined("not", self._nested(self._claim), start=word.span)
        left = self._sum()
        if self._take("is"):
            is_negated = self._take("not")
            if self._is_next("true", "false"):
                test, truth = "!=" if is_negated else "=", self._next.text.lower()
                raise self._unexpected(f"Use {test} instead, as in: ok {test} {truth}.")
            self._expect("null", "price is not null")
            return _joined("not", _joined("null", left)) if is_negated else _joined("null", left)
        if self._take("not"):
            return _joined("not", self._test(left))
        if self._is_next(*_TESTS):
            return self._test(left)
        claim = None
        while sign := self._take(*_COMPARISONS):  # 1 < x < 5 means what it does on paper
            right = self._sum()
            link, left = _joined(sign.text, left, right), right
            claim = _joined("and", claim, link) if claim else link
        return claim or left

    def _test(self, left: Syntax) -> Syntax:
        word = self._take(*_TESTS)
        if word is None:
            raise self._unexpected('Expected "in", "between" or "like".')
        if (name := word.text.lower()) == "between":
            low = self._sum()
            self._expect("and", "price between 1 and 3")
            return _joined("between", left, low, self._sum())
        if name != "in":
            pattern = self._sum()
            if self._is_next("escape"):
                raise self._unexpected(r"Remove it, and escape with a backslash: like '100\%'.")
            return replace(_joined(name, left, pattern), form="call")
        if not (opening := self._take("(", "[")):
            raise self._unexpected('Expected a list, such as ("a", "b").')
        items, closing = self._list(self._expression, ")" if opening.text == "(" else "]")
        return Syntax("operator", "in", (left, *items), (word.span[0], closing[1]))

    def _starts_case(self) -> bool:
        """Return whether the name ``case`` before the next token is the keyword, not a column."""
        if self._next.kind in ("sign", "end"):
            return self._is_next("(")
        return not self._is_next("is", "then", "else", "end", *_TESTS)

    def _case(self, start: Span) -> Syntax:
        """Parse the rest of a ``case`` into nested calls of ``if``."""
        example = 'case when price > 5 then "high" else "low" end'
        subject = None if self._is_next("when") else self._nested(self._expression)
        branches: list[tuple[Syntax, Syntax]] = []
        while not branches or self._is_next("when"):
            self._expect("when", example)
            test = self._nested(self._expression)
            self._expect("then", example)
            condition = _joined("==", subject, test) if subject else test
            branches.append((condition, self._nested(self._expression)))
        result = self._nested(self._expression) if self._take("else") else Syntax("constant", None)
        span = start[0], self._expect("end", example).span[1]
        for branch in reversed(branches):
            result = Syntax("call", "if", (*branch, result), span)
        return result

    def _sum(self) -> Syntax:
        return self._chain(lambda: self._chain(self._signed, "*", "/", "//", "%"), "+", "-")

    def _signed(self) -> Syntax:
        if sign := self._take("-"):
            return _joined("negative", self._nested(self._signed), start=sign.span)
        base = self._atom()
        return _joined("**", base, self._nested(self._signed)) if self._take("**") else base

    def _atom(self) -> Syntax:
        if word := self._take(*_CONSTANTS):
            return Syntax("constant", _CONSTANTS[word.text], span=word.span)
        if self._take("("):
            inner = self._nested(self._expression)
            if not self._take(")"):
                raise self._unexpected("Expected an operator or a closing parenthesis.")
            return inner
        if self._next.kind in ("sign", "end"):
            advice = f" {_BRACKETS}" if self._is_next("[") else ""
            raise self._unexpected(f"Expected a column, a number, a string or a function.{advice}")
        kind, text, span = self._tokens.pop()
        if kind == "number":
            if (number := read_number(text)) is None:
                raise wrong("The number is too large", "Use a smaller number.", self._field, span)
            return Syntax("constant", number, span=span)
        if kind != "name":
            content = text[1:-1].replace(text[0] * 2, text[0])
            return Syntax(
                "constant" if kind == "text" else "column", content, (), span, text[0] == '"'
            )
        if text.lower() == "case" and self._starts_case():
            return self._case(span)
        if text.lower() in ("date", "timestamp") and self._next.kind == "text":
            value = self._atom()
            name = "date" if text.lower() == "date" else "datetime"
            return Syntax("call", name, (value,), value.span and (span[0], value.span[1]))
        if text.lower() == "interval" and self._next.kind in ("number", "text"):
            advice = "Add a number of days, as in day + 1, or use add_months(day, 1)."
            raise wrong("Unexpected interval", advice, self._field, span)
        if not self._take("("):
            return Syntax("column", text, span=span)
        items, closing = self._list(self._argument, ")")
        if self._is_next("over"):
            raise self._unexpected("Write it as in over(sum(units), shop, order_by: day).")
        self._check_keywords(items)
        return Syntax("call", text.lower(), items, (span[0], closing[1]))

    def _argument(self) -> Syntax:
        if self._next.kind != "name" or self._tokens[-2][:2] != ("sign", ":"):
            return self._collection() or self._expression()
        name = self._tokens.pop()
        self._take(":")
        value = self._collection() or self._expression()
        return Syntax("keyword", name.text.lower(), (value,), name.span)

    def _check_keywords(self, arguments: tuple[Syntax, ...]) -> None:
        names: list[str] = []
        for argument in arguments:
            if argument.form != "keyword":
                if names:
                    problem = f"An argument without a name follows {names[-1]}"
                    raise wrong(problem, "Put named arguments last.", self._field, argument.span)
            elif argument.value in names:
                problem = f"The argument {argument.value} is repeated"
                raise wrong(problem, "Remove one of them.", self._field, argument.span)
            else:
                names.append(argument.value)

    def _collection(self) -> Syntax | None:
        """Parse a list or a mapping, if one comes next."""
        if opening := self._take("["):
            items, closing = self._list(self._expression, "]")
            if self._next.kind != "end" and not self._is_next(",", ")"):
                raise self._unexpected(f"Expected a comma or a closing parenthesis. {COLUMNS_HELP}")
            return Syntax("list", None, items, (opening.span[0], closing[1]))
        if opening := self._take("{"):
            pairs, closing = self._list(self._pair, "}")
            items = tuple(item for pair in pairs for item in pair.parts)
            return Syntax("mapping", None, items, (opening.span[0], closing[1]))
        return None

    def _pair(self) -> Syntax:
        key = self._expression()
        self._expect(":", '{1: "web", 2: "shop"}')
        return Syntax("mapping", None, (key, self._expression()))

    def _list(self, rule: Callable[[], Syntax], end: str) -> tuple[tuple[Syntax, ...], Span]:
        """Parse the items after an opening bracket; also return the closing one's span."""
        items: list[Syntax] = []
        while not (closing := self._take(end)):
            if items and self._is_next("as"):
                raise self._unexpected('Name the type in quotes, as in cast(x, "integer").')
            if items and not self._take(","):
                advice = f" {COLUMNS_HELP}" if end == "]" and self._next.kind == "name" else ""
                raise self._unexpected(f"Expected a comma or a closing {_CLOSING[end]}.{advice}")
            items.append(self._nested(rule))
        return tuple(items), closing.span


def split_arguments(
    call: Syntax, convert: Callable[[Syntax], Any]
) -> tuple[list[Any], dict[str, Any]]:
    """Return the positional and the named arguments of a call, with lists and mappings as Python's.

    Args:
        convert: Gives the result for each expression.
    """

    def argument(syntax: Syntax) -> Any:
        if syntax.form not in ("list", "mapping"):
            return convert(syntax)
        items = [convert(part) for part in syntax.parts]
        return items if syntax.form == "list" else dict(zip(items[::2], items[1::2], strict=True))

    positional = [argument(part) for part in call.parts if part.form != "keyword"]
    named = {part.value: argument(part.parts[0]) for part in call.parts if part.form == "keyword"}
    return positional, named
