"""``msg`` and ``expr``: message properties, conditions and changes as Python expressions.

What Node-RED has a rule or a typed input for is stored as that. Anything else becomes JSONata.
"""

from __future__ import annotations

import datetime
import json
import keyword
import os
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Literal, NoReturn

from vgd_kernel.toolkit.builder.names import did_you_mean, nearest
from vgd_kernel.toolkit.builder.symbols import (
    Expression,
    NodeArgumentError,
    Symbol,
    as_list,
    as_number,
    literal,
)
from vgd_kernel.toolkit.values import paths
from vgd_kernel.toolkit.values.typed_inputs import split_store

TypeName = Literal[
    "string", "number", "boolean", "array", "buffer", "object", "json", "undefined", "null"
]  # fmt: skip

COMPARISONS = {"==": "eq", "!=": "neq", "<": "lt", "<=": "lte", ">": "gt", ">=": "gte"}
ANY_TYPE = ("msg", "flow", "global", "str", "num", "bool", "json", "bin", "date", "jsonata", "env")

_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*\Z")
_JSONATA_WORDS = frozenset({"and", "or", "in", "true", "false", "null", "function"})
_VARIABLE = re.compile(r"\$(\{.*\}|\(.*\))\Z", re.S)
"""A string that a run would replace with an environment variable."""

_FORMULAS = {
    "+": "{} + {}", "-": "{} - {}", "*": "{} * {}", "/": "{} / {}", "<": "{} < {}",
    "<=": "{} <= {}", ">": "{} > {}", ">=": "{} >= {}", "==": "{} = {}", "&": "{} and {}",
    "|": "{} or {}", "//": "$floor({} / {})", "**": "$power({}, {})", "negative": "-{}",
    "%": "{0} - {1} * $floor({0} / {1})",  # with the sign of the divisor, as in Python
    "!=": "{} = {} ? false : true",  # `!=` and `$not` are not true for a missing property
    "~": "{} ? false : true",
}  # fmt: skip

# Where JSONata differs from Python, depending on a type that is known only at run time.
_ADD = '$a := {}; $b := {}; $type($a) = "string" and $type($b) = "string" ? $a & $b : $a + $b'
_INDEX = '$a := {0}; $type($a) = "string" ? $substring($a, {1}, 1) : $a[{1}]'
_LENGTH = (
    '$a := {}; $type($a) = "array" ? $count($a) : $type($a) = "string" ? $length($a) : $a.length'
)
LIST_ITEM = '($a := {}; $type($a) = "array" ? [[$a]] : $exists($a) ? $a : null)'
"""JSONata would flatten an item that is a list, and drop one that is missing."""

_MILLISECONDS = (
    '$a := {}; $exists($a) and $a != null ? ($m := $moment($a); $type($a) != "array" and '
    '$m.isValid() ? $m.valueOf() : $error("Cannot compare " & $string($a) & " with a date"))'
)

_PYTHON_REGEX = {r"\A": "^", r"\Z": "$", "(?P<": "(?<"}


class MessageExpression(Expression["MessageExpression"]):
    """A value that is computed from a message, such as ``msg.payload * 2`` or ``msg.payload > 80``.

    Combine conditions with ``&``, ``|`` and ``~``. A comparison with a number also accepts a
    numeric string, so ``"85" > 80`` is true. Arithmetic does not: use `to_number` first.

    A single comparison is a rule of the *switch* node, which treats null and ``""`` as 0. In a
    combined condition, they are not equal to 0, and ``<`` or ``>`` reports an error for them.

    A comparison with a `datetime` accepts datetimes, ISO 8601 strings and milliseconds since 1970.
    Times without a zone are local, and a `date` is its midnight.

    Numbers are 64-bit floats, so integers above 2**53 are rounded, even in ``"v" + msg.payload``.
    Arithmetic on a missing value gives a missing value.
    """

    _typed: tuple[Any, str] | None = None
    """The value and the type of the typed input that it is stored as, if not as JSONata."""

    _subject: MessageExpression | None = None
    _rule: Mapping[str, Any] | None = None
    """The switch rule that tests the subject, if it is such a condition."""

    _is_text = False
    _is_number = False
    _is_condition = False

    def __init__(self, code: str, jsonata: str | None) -> None:
        """``jsonata`` is None if JSONata cannot express the value."""
        self._code, self._jsonata = code, jsonata

    def _apply(self, operator: str, *operands: Any) -> MessageExpression:
        left, right = operands[0], operands[-1]
        if operator in ("==", "!=") and right is None:
            return self.is_null() if operator == "==" else self.is_not_null()
        if operator == "==" and isinstance(right, bool):
            return self.is_true() if right else self.is_false()
        if operator in COMPARISONS:
            if isinstance(right, bool | list | tuple | dict):
                return _condition("", _formula(_FORMULAS[operator], left, right))
            return self._compare(operator, right)
        if operator in "&|~" and not all(map(_may_be_condition, operands)):
            raise NodeArgumentError(
                f"{operator} combines conditions. Put each comparison in parentheses, as in "
                "(msg.payload > 1) & (msg.payload < 5)."
            )
        is_text = operator == "+" and any(
            each._is_text if isinstance(each, MessageExpression) else isinstance(each, str)
            for each in operands
        )
        if operator == "+" and all(map(_is_untyped, operands)):
            return MessageExpression("", _formula(f"({_ADD})", *operands))
        result = MessageExpression(
            "", _formula("{} & {}" if is_text else _FORMULAS[operator], *operands)
        )
        result._is_text, result._is_condition = is_text, operator in "&|~"
        result._is_number = not (is_text or result._is_condition)
        return result

    def _compare(self, operator: str, other: Any) -> MessageExpression:
        formula = _FORMULAS[operator]
        if isinstance(other, datetime.date):
            return _time_condition("", formula, self, other)
        result = self._test("", formula, COMPARISONS[operator], other)
        if operator not in ("==", "!="):
            result._jsonata = _formula(formula.format(*_ordered(self, other)), self, other)
        elif len(equal := self._equal_values([other])) > 1:
            result._jsonata = _formula(formula.replace("=", "in"), self, equal)
        return result

    def _equal_values(self, values: list[Any]) -> list[Any]:
        """Return values and their other spellings, because 5 equals "5" in a switch rule."""
        numbers = [_json(each) for each in values if as_number(each) is not None]
        texts = [each for each in values if isinstance(each, str)]
        integers = [int(each) for each in texts if re.fullmatch(r"0|-?[1-9][0-9]{0,14}", each)]
        return [*values, *(() if self._is_number else numbers), *integers]

    def _function(self, code: str, formula: str, *values: Any, is_text: bool) -> MessageExpression:
        result = MessageExpression(code, _formula(formula, self, *values))
        result._is_text, result._is_number = is_text, not is_text
        return result

    def to_number(self) -> MessageExpression:
        """Convert a string, such as a query parameter, to a number."""
        return self._function(self._call_code("to_number"), "$number({})", is_text=False)

    def to_string(self) -> MessageExpression:
        """Convert the value to a string. Lists and objects become JSON."""
        return self._function(self._call_code("to_string"), "$string({})", is_text=True)

    def to_upper(self) -> MessageExpression:
        """Convert a string to uppercase."""
        return self._function(self._call_code("to_upper"), "$uppercase({})", is_text=True)

    def to_lower(self) -> MessageExpression:
        """Convert a string to lowercase."""
        return self._function(self._call_code("to_lower"), "$lowercase({})", is_text=True)

    def __abs__(self) -> MessageExpression:
        """Return the absolute value."""
        return self._function(f"abs({self!r})", "$abs({})", is_text=False)

    def __round__(self, digits: int = 0) -> MessageExpression:
        """Round to a number of decimals. Ties round to the nearest even digit."""
        code = f"round({self!r}, {digits})" if digits else f"round({self!r})"
        return self._function(code, "$round({}, {})", digits, is_text=False)

    def _refuse(self, functions: str, instead: str) -> NoReturn:
        raise NodeArgumentError(
            f"{self!r} is evaluated when the flow runs, so it cannot be used with {functions}. "
            f"Use {instead}, or a python node."
        )

    if not TYPE_CHECKING:  # type checkers must report these calls

        def __float__(self) -> NoReturn:
            self._refuse("int(), float() or math functions", self._call_code("to_number"))

        __int__ = __float__

        def __len__(self) -> NoReturn:
            self._refuse("len()", f"expr.length({self!r})")

        def __call__(self, *_: Any, **__: Any) -> NoReturn:
            """Raise an error, because a property is not a function."""
            name = self._code.rpartition(".")[2]
            known = {each: f"{each}()" for each in dir(Property) if each[0] != "_"}
            advice = did_you_mean(nearest(name, known)) or "Use a python node for it."
            raise NodeArgumentError(f"A message property has no method {name}(). {advice}")

    def _test(self, code: str, formula: str | None, test: str, *values: Any) -> MessageExpression:
        result = _condition(code, formula and _formula(formula, self, *values))
        result._subject, result._rule = self, switch_rule(test, *values)
        return result

    def is_between(self, low: Any, high: Any) -> MessageExpression:
        """Test whether the value is between two bounds, both included."""
        code = self._call_code("is_between", low, high)
        formula = "({0} >= {1} and {0} <= {2}) or ({0} >= {2} and {0} <= {1})"
        if isinstance(low, datetime.date) or isinstance(high, datetime.date):
            return _time_condition(code, formula, self, low, high)
        return self._test(code, formula.format(*_ordered(self, low, high)), "btwn", low, high)

    def is_in(self, values: Iterable[Any]) -> MessageExpression:
        """Test whether the value is one of several."""
        items = as_list(values)
        if any(isinstance(each, datetime.date) for each in items):
            listed = f"{{}} in [{', '.join('{}' for _ in items)}]"
            return _time_condition(self._call_code("is_in", items), listed, self, *items)
        formula = _formula("{} in {}", self, self._equal_values(items))
        return _condition(self._call_code("is_in", items), formula)

    def contains(self, text: Any) -> MessageExpression:
        """Test whether the value, as a string, contains another string.

        This does not test list membership: ``["ab"]`` contains ``"a"``. For that, use
        ``expr.jsonata('"a" in payload')``.
        """
        formula = "$contains($string({}), $string({}))"
        return self._test(self._call_code("contains", text), formula, "cont", text)

    def matches(
        self, pattern: str | re.Pattern[str] | MessageExpression, *, ignore_case: bool = False
    ) -> MessageExpression:
        """Test whether a regular expression, in JavaScript's syntax, occurs in the value."""
        if isinstance(pattern, re.Pattern):
            ignore_case = ignore_case or bool(pattern.flags & re.IGNORECASE)
            pattern = _source(pattern, allowed=re.IGNORECASE)
        pattern = _in_javascript(pattern) if isinstance(pattern, str) else pattern
        code = self._call_code("matches", pattern, ignore_case=ignore_case)
        result = self._test(code, None, "regex", pattern)
        result._rule = {**(result._rule or {}), "case": ignore_case}
        if isinstance(pattern, str) and (text := _formula("$string({})", self)):
            escaped = re.sub(r"\\.|/", lambda m: r"\/" if m[0] == "/" else m[0], pattern)
            flags = "i" if ignore_case else ""
            result._jsonata = f"$contains({text}, /{escaped or '(?:)'}/{flags})"
        return result

    def has_key(self, key: Any) -> MessageExpression:
        """Test whether the value is an object with this key."""
        return self._test(self._call_code("has_key", key), "{1} in $keys({0})", "hask", key)

    def is_type(self, type: TypeName) -> MessageExpression:
        """Test the type of the value; ``json`` is a string that contains valid JSON."""
        if type not in TypeName.__args__:  # type: ignore[attr-defined]
            names = ", ".join(TypeName.__args__)  # type: ignore[attr-defined]
            raise NodeArgumentError(f"is_type() takes one of {names}; got {type!r}.")
        formulas = {"buffer": None, "json": None, "undefined": "$not($exists({}))"}
        formula = formulas.get(type, f'$type({{}}) = "{type}"')
        result = self._test(self._call_code("is_type", type), formula, "istype")
        result._rule = {"t": "istype", "v": type, "vt": type}
        return result

    def is_true(self) -> MessageExpression:
        """Test whether the value is the boolean true."""
        return self._test(self._call_code("is_true"), "{} = true", "true")

    def is_false(self) -> MessageExpression:
        """Test whether the value is the boolean false."""
        return self._test(self._call_code("is_false"), "{} = false", "false")

    def is_null(self) -> MessageExpression:
        """Test whether the value is null or missing."""
        return self._test(self._call_code("is_null"), "$not($exists({0})) or {0} = null", "null")

    def is_not_null(self) -> MessageExpression:
        """Test whether the value is present and not null."""
        return self._test(self._call_code("is_not_null"), "$exists({0}) and {0} != null", "nnull")

    def is_empty(self) -> MessageExpression:
        """Test whether the value is an empty string, list or object."""
        formula = '{0} = "" or {0} = [] or {0} = {{}}'
        return self._test(self._call_code("is_empty"), formula, "empty")

    def is_not_empty(self) -> MessageExpression:
        """Test whether the value is a string, list or object that is not empty."""
        formula = (
            '$type({0}) in ["string", "array", "object"] and {0} != "" and {0} != [] '
            "and {0} != {{}}"
        )
        return self._test(self._call_code("is_not_empty"), formula, "nempty")


class Change(Symbol):
    """One rule of a *change* node, such as ``msg.topic.set("alarm")``."""

    def __init__(self, code: str, rule: Mapping[str, Any]) -> None:
        self._code, self._rule = code, rule


class Property(MessageExpression):
    """A property of the message, or a context variable.

    Access nested values with ``msg.payload.temperature``, ``msg.payload[0]``, ``msg["unit price"]``
    or ``msg.payload[msg.topic]``. Use brackets for a key that has the same name as a method.
    """

    payload: Property
    topic: Property

    def __init__(self, code: str, scope: str, path: str, jsonata: str | None) -> None:
        """``scope`` is ``msg``, ``flow`` or ``global``, and ``path`` is relative to it."""
        if scope != "msg":
            store, key = split_store(path)
            arguments = [key, store] if key != path else [key]
            jsonata = f"${scope}Context({', '.join(map(_json, arguments))})"
        super().__init__(code, jsonata)
        self._scope, self._path = scope, path
        self._typed = (path, scope) if path else None

    def __getattr__(self, name: str) -> Property:
        """Return a property of this one."""
        if name.startswith("_"):
            raise AttributeError(name)
        return self[name]

    def __dir__(self) -> list[str]:
        """List the usual properties of a message, or the methods of a property."""
        usual = ["payload", "topic", "error", "filename", "headers", "parts", "req", "statusCode"]
        return list(super().__dir__()) if self._path else usual

    def __getitem__(self, key: str | int | Property) -> Property:
        """Return a property or an item of this one."""
        code, base = f"{self._code}[{literal(key)}]", self._jsonata
        if isinstance(key, Property) and key._scope == "msg" and key._path and self._path:
            step, jsonata = f"[msg.{key._path}]", f"$lookup({base}, {key._jsonata})"
        elif isinstance(key, int) and key >= 0 and self._path:
            step, jsonata = f"[{key}]", f"({_INDEX.format(base, key)})"
        elif isinstance(key, str) and key and not ('"' in key and "'" in key):
            quote = "'" if '"' in key else '"'
            step, name = f"{quote}{key}{quote}", f"`{key}`"
            step = f"[{step}]" if self._path else step
            if _NAME.match(key) and (self._path or key != "msg"):  # a path drops a leading "msg."
                step, name = f".{key}", name if key in _JSONATA_WORDS else key
                if not (key[0] == "_" or keyword.iskeyword(key) or hasattr(Property, key)):
                    code = f"{self._code}.{key}"
            jsonata = f"{base}.{name}" if self._path else name
            jsonata = f"$lookup({base}, {_json(key)})" if "`" in key else jsonata
            if key == "length" and self._path:  # a path finds it on lists and strings too
                jsonata = f"({_LENGTH.format(base)})"
        else:
            raise NodeArgumentError(
                f"{code} is not a valid property. Use a key (with at most one kind of quote), an "
                "index from 0 or another msg property. For slices and negative indexes, use a "
                "python node."
            )
        return Property(code, self._scope, (self._path + step).removeprefix("."), jsonata)

    def _change(self, code: str, action: str, **more: Any) -> Change:
        if not self._path:
            raise NodeArgumentError(f"{code} needs a property, such as msg.payload.")
        return Change(code, {"t": action, "p": self._path, "pt": self._scope, **more})

    def set(self, value: Any, *, deep_copy: bool = False) -> Change:
        """Return the rule that sets this property to a value or an expression."""
        to, type = typed_input(value, ANY_TYPE)
        code = self._call_code("set", value, deep_copy=deep_copy)
        return self._change(code, "set", to=to, tot=type, **({"dc": True} if deep_copy else {}))

    def replace(self, old: Any, new: Any) -> Change:
        """Return the rule that replaces a value, a substring or an ``expr.regex`` in it.

        In the replacement, ``$1`` is the first group and ``$$`` is one dollar sign, also when
        ``old`` is a plain substring. With a pattern from `re.compile`, Python's numbered group
        references also work.
        """
        if isinstance(old, re.Pattern) and isinstance(new, str):
            new = re.sub(r"\\\\|\\([1-9]\d?)|\\g<(\d\d?)>", _group_reference, new)
        old = expr.regex(_source(old)) if isinstance(old, re.Pattern) else old
        search, kind = typed_input(
            old, ("msg", "flow", "global", "str", "re", "num", "bool", "env")
        )
        to, type = typed_input(new, ANY_TYPE)
        fields = {"from": search, "fromt": kind, "to": to, "tot": type}
        return self._change(self._call_code("replace", old, new), "change", **fields)

    def delete(self) -> Change:
        """Return the rule that removes this property."""
        return self._change(self._call_code("delete"), "delete")

    def move_to(self, target: Property) -> Change:
        """Return the rule that moves this property to another one."""
        to, type = typed_input(target, ("msg", "flow", "global"))
        return self._change(self._call_code("move_to", target), "move", to=to, tot=type)


class Expressions(Symbol):
    """Values and conditions that are not message properties: ``expr.env("HOST")``."""

    _code = "expr"

    def _input(self, code: str, value: Any, type: str, jsonata: str | None) -> MessageExpression:
        result = MessageExpression(code, jsonata)
        result._typed = value, type
        return result

    def _context(self, method: str, key: str, store: str) -> Property:
        path = f"#:({store})::{key}" if store else key
        return Property(self._call_code(method, key, store=store), method.strip("_"), path, None)

    def flow(self, key: str, *, store: str = "") -> Property:
        """Return a variable of the flow context.

        Set it before you calculate with it: while it is missing, so is ``expr.flow("n") + 1``.
        """
        return self._context("flow", key, store)

    def global_(self, key: str, *, store: str = "") -> Property:
        """Return a variable of the global context; see `flow` for missing variables."""
        return self._context("global_", key, store)

    def env(self, name: str) -> MessageExpression:
        """Return an environment variable."""
        return self._input(self._call_code("env", name), name, "env", f"$env({_json(name)})")

    def jsonata(self, expression: str) -> MessageExpression:
        """Return a JSONata expression, as a value or as a condition."""
        return MessageExpression(self._call_code("jsonata", expression), expression)

    def length(self, value: MessageExpression) -> MessageExpression:
        """Return the length of a string, list or object, like ``len()``."""
        formula = (
            '($a := {}; $type($a) = "array" ? $count($a) : $type($a) = "object" ? '
            "$count($keys($a)) : $length($a))"
        )
        return value._function(self._call_code("length", value), formula, is_text=False)

    def timestamp(self, format: str = "") -> MessageExpression:
        """Return the current time: milliseconds by default, ``"iso"``, or ``"object"``."""
        code = self._call_code("timestamp", *([format] if format else []))
        result = self._input(code, format, "date", {"": "$millis()", "iso": "$now()"}.get(format))
        result._is_text = format == "iso"
        return result

    def regex(self, pattern: str) -> MessageExpression:
        """Return a regular expression in JavaScript's syntax, for ``msg.payload.replace``."""
        return self._input(self._call_code("regex", pattern), pattern, "re", None)

    def previous(self) -> MessageExpression:
        """Return the value that a *switch* node tested in the previous message."""
        return self._input("expr.previous()", "", "prev", None)

    def typed(self, value: Any, type: str) -> MessageExpression:
        """Return a typed input exactly as the flow file stores it: ``expr.typed("1.0", "num")``."""
        return self._input(self._call_code("typed", value, type), value, type, None)

    def _position(self, method: str, test: str, *values: Any) -> MessageExpression:
        result = _condition(self._call_code(method, *values), None)
        result._rule = switch_rule(test, *values)
        return result

    def head(self, count: int | MessageExpression) -> MessageExpression:
        """Return the *switch* condition for the first messages of a sequence."""
        return self._position("head", "head", count)

    def tail(self, count: int | MessageExpression) -> MessageExpression:
        """Return the *switch* condition for the last messages of a sequence."""
        return self._position("tail", "tail", count)

    def index_between(
        self, first: int | MessageExpression, last: int | MessageExpression
    ) -> MessageExpression:
        """Return the *switch* condition for a range of positions in a sequence, from 0."""
        return self._position("index_between", "index", first, last)

    def otherwise(self) -> MessageExpression:
        """Return the *switch* condition that matches when no earlier one did."""
        return self._position("otherwise", "else")


msg = Property("msg", "msg", "", "$$")
expr = Expressions()


def _condition(code: str, jsonata: str | None) -> MessageExpression:
    result = MessageExpression(code, jsonata)
    result._is_condition = True
    return result


def _time_condition(code: str, formula: str, *operands: Any) -> MessageExpression:
    """Return a condition on points in time: datetimes, ISO 8601 strings or milliseconds."""
    times = [
        MessageExpression(
            "",
            _formula(
                "$moment({}).valueOf()" if isinstance(each, datetime.date) else _MILLISECONDS, each
            ),
        )
        for each in operands
    ]
    return _condition(code, _formula(formula, *times))


def _is_untyped(value: Any) -> bool:
    """Return whether the type of a value is known only when the flow runs."""
    return isinstance(value, MessageExpression) and not (
        value._is_text or value._is_number or value._is_condition
    )


def _ordered(*operands: Any) -> list[str]:
    """Return placeholders for values that are compared: as numbers, if one of them is a number."""
    numbers = [
        each._is_number if isinstance(each, MessageExpression) else as_number(each) is not None
        for each in operands
    ]
    return [
        f"$number({{{index}}})" if any(numbers) and not is_number else f"{{{index}}}"
        for index, is_number in enumerate(numbers)
    ]


def _in_javascript(pattern: str) -> str:
    """Translate the anchors and named groups that only Python's regular expressions have."""
    return re.sub(r"\\.|\(\?P<", lambda match: _PYTHON_REGEX.get(match[0], match[0]), pattern)


def _group_reference(match: re.Match[str]) -> str:
    """Translate a group reference or an escaped backslash in a replacement to JavaScript."""
    if not match.lastindex:
        return "\\"
    number = int(match[match.lastindex])
    return f"${number:02}" if number else "$&"


def _may_be_condition(value: Any) -> bool:
    return isinstance(value, bool | MessageExpression)


def _source(pattern: re.Pattern[str], allowed: int = 0) -> str:
    if pattern.flags & ~(re.UNICODE | allowed):
        raise NodeArgumentError(f"The flags of {pattern!r} are not supported here. Remove them.")
    return _in_javascript(pattern.pattern)


def _constant(value: Any) -> Any:
    """Return a Python value as JSON data."""
    if value is None or isinstance(value, bool | str):
        return value
    if (number := as_number(value)) is not None:
        if float(number) != number:
            raise NodeArgumentError(
                f"{number} would lose digits, because this field stores 64-bit floats. Pass it "
                "as a string."
            )
        return number
    match value:
        case Mapping():
            return {str(key): _constant(item) for key, item in value.items()}
        case list() | tuple():
            return [_constant(item) for item in value]
        case os.PathLike():
            return os.fspath(value)
        case datetime.date():
            return value.isoformat()
    if isinstance(value, Symbol):
        raise NodeArgumentError(f"{value!r} cannot be used here. Use msg or expr, or a constant.")
    raise NodeArgumentError(
        f"A {type(value).__name__} cannot be stored in a flow. Use a string, number, boolean, list "
        "or dict, start the flow with notebook_variable(value), or compute it in a python node."
    )


def _json(value: Any) -> str:
    return json.dumps(_constant(value), ensure_ascii=False, separators=(",", ":"))


def _jsonata(value: Any) -> str | None:
    """Return a value as JSONata; lists and dicts may contain expressions."""
    if isinstance(value, MessageExpression):
        return value._jsonata
    if not _has_expression(value):
        return _json(value)
    if isinstance(value, Mapping):
        pairs = ", ".join("{}: {}" for _ in value)
        return _formula(f"{{{{{pairs}}}}}", *(x for k, v in value.items() for x in (str(k), v)))
    items = (LIST_ITEM if _is_untyped(item) else "{}" for item in value)
    return _formula(f"[{', '.join(items)}]", *value)


def _has_expression(value: Any) -> bool:
    items = value.values() if isinstance(value, Mapping) else value
    if isinstance(value, Mapping | list | tuple):
        return any(map(_has_expression, items))
    return isinstance(value, MessageExpression)


def _formula(template: str, *operands: Any) -> str | None:
    texts = []
    for operand in operands:
        text = _jsonata(operand)
        if text is None:
            return None
        is_compound = isinstance(operand, MessageExpression) and not isinstance(operand, Property)
        texts.append(f"({text})" if is_compound or text[0] == "-" else text)
    return template.format(*texts)


def jsonata_of(value: Any) -> str:
    """Return a value as JSONata.

    Raises:
        NodeArgumentError: JSONata cannot express it.
    """
    text = _jsonata(value)
    if text is None:
        raise NodeArgumentError(
            f"{literal(value)} cannot be evaluated as one expression. Give each test a switch "
            "node of its own, or use a python node."
        )
    return text


def typed_input(value: Any, types: Sequence[str]) -> tuple[Any, str]:
    """Return the value and the type of the typed input that holds a Python value.

    Raises:
        NodeArgumentError: None of the types can hold it.
    """
    candidates: list[tuple[Any, str]] = []
    if value is msg and "full" in types:
        candidates = [("payload", "full")]
    elif isinstance(value, MessageExpression):
        if value._typed and (value._typed[1] in types or value._code.startswith("expr.typed(")):
            return value._typed
    elif isinstance(value, bytes | bytearray):
        candidates = [(_json(list(value)), "bin")]
    elif not _has_expression(value):
        value = _constant(value)
        if isinstance(value, str):
            is_variable = _VARIABLE.match(value) and ("json" in types or "prev" in types)
            candidates = [] if is_variable else [(value, "str")]
        elif isinstance(value, bool | int | float):
            candidates = [(_json(value), "bool" if isinstance(value, bool) else "num")]
        if isinstance(value, int):
            candidates.append((_json(value), "len"))
        candidates.append((_json(value), "json"))
    for text, type in candidates:
        if type in types:
            return text, type
    if "jsonata" not in types:
        raise NodeArgumentError(f"{literal(value)} is not of a supported type: {', '.join(types)}.")
    return jsonata_of(value), "jsonata"


def exact_parameter(value: Any) -> Any:
    """Return a long integer as a typed input. Parameters, unlike other fields, keep its digits."""
    is_long = isinstance(number := as_number(value), int) and abs(number) > 2**53
    return expr.typed(str(number), "num") if is_long else value


def message_property(path: str) -> Property:
    """Return the property at a path such as ``payload.items[0]``."""

    def follow(keys: Iterable[Any]) -> Property:
        result = msg
        for key in keys:
            result = result[follow(key.keys) if isinstance(key, paths.Reference) else key]
        return result

    return follow(paths.parse_message_path(str(path)))


OPERAND_TYPES = ("msg", "flow", "global", "str", "num", "jsonata", "env", "prev")


def switch_rule(test: str, *values: Any) -> dict[str, Any]:
    """Return a rule of a switch node as it is stored."""
    rule = {"t": test}
    for key, value in zip(("v", "v2"), values, strict=False):
        rule[key], rule[f"{key}t"] = typed_input(value, OPERAND_TYPES)
    return rule
