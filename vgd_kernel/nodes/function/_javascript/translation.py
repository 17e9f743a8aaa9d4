"""Translates simple JavaScript function bodies to Python, so that messages need not enter V8.

The supported subset is ``msg.NAME`` and nested properties, variables, strings, numbers, objects,
arrays, common operators and functions, context values, ``if``, and returning messages. A body with
anything else, or with possibly invalid syntax, is not translated. Only an ``if`` or ``else`` block
may contain unsupported code; V8 runs the body for messages that reach that block.

When an operator gives up (`operators`) or such a block is reached, the body's changes are undone
and V8 runs it from the start. Each mutation is therefore preceded by a line that records its undo
step, unless nothing after it can give up.
"""

import ast
import re
from collections.abc import Callable, Collection
from functools import lru_cache
from typing import Any, Literal, NamedTuple

from vgd_kernel.model import Context, Message
from vgd_kernel.model.context import Scope
from vgd_kernel.nodes.function._javascript.analysis import (
    RESERVED_WORDS,
    names_without_declaration,
)
from vgd_kernel.nodes.function._javascript.code import changes_globals
from vgd_kernel.nodes.function._javascript.operators import (
    CALLED,
    FUNCTIONS,
    METHODS,
    OPERATORS,
    Callee,
)
from vgd_kernel.toolkit.js.values import whole

Body = Callable[[Message], Any]

_MAX_CHARACTERS = 4000
_CERTAIN = re.compile(r"\b(?:get|true|get_node|get_flow|get_global|clock|Date_now_)\(")
"""Calls that never give up."""

_NO_REGEXP_BEHIND = frozenset({"name", "number"})
_HOISTED = frozenset({"var", "function"})
"""Keywords whose declarations are hoisted out of a block."""

_LATER = re.compile(
    r"\b(?:await|async|Promise|then|promisify|on|linkcall|evaluate\w+|set(?:Timeout|Interval|Immediate))\b"
)
"""Matches deferred work, which V8 would run on values that the translation has since changed."""

Kind = Literal["name", "number", "text", "sign", "end"]

_GAP = r"(?:[ \t\r\n]|//[^\r\n]*|/\*(?:[^*]|\*(?!/))*\*/)*"
_TOKEN = re.compile(
    rf"""(?P<gap>{_GAP})(?:
    (?P<name>[A-Za-z_$][\w$]*)
    |(?P<number>(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?![\w$.]))
    |(?P<text>'(?:[^'\\\r\n]|\\['"\\nrt])*'|"(?:[^"\\\r\n]|\\['"\\nrt])*")
    |(?P<sign>[=!]==?|[<>+\-*/%]=|\+\+|--|&&|\|\||\?\?|[<>+\-*/%=!?:;,.()\[\]{{}}&|^~])
    |(?P<end>\Z))""",
    re.ASCII | re.VERBOSE,
)
_ESCAPED = re.compile(r"\\(.)")
_ESCAPES = {"n": "\n", "r": "\r", "t": "\t"}

_LEVELS = (
    ("||", "??"),
    ("&&",),
    ("===", "!==", "==", "!="),
    ("<", ">", "<=", ">="),
    ("+", "-"),
    ("*", "/", "%"),
)
"""Binary operators, from lowest to highest precedence."""

OPERATIONS = {
    "+": "plus({}, {})",
    "-": "minus({}, {})",
    "*": "times({}, {})",
    "/": "over({}, {})",
    "%": "remainder({}, {})",
    "<": "below({}, {})",
    ">": "below({1}, {0})",
    "<=": "at_most({}, {})",
    ">=": "at_most({1}, {0})",
    "===": "same({}, {})",
    "!==": "(not same({}, {}))",
    "==": "alike({}, {})",
    "!=": "(not alike({}, {}))",
}
"""Templates for the operators that do not short-circuit. The functions are in `operators`."""

_ARITHMETIC = frozenset("+-*/%")
_SIGNS = {"!": "(not true({}))", "-": "times(-1, {})", "+": "number({})", "typeof": "kind({})"}
_CONSTANTS = {"undefined": "UNDEFINED", "null": "None", "true": "True", "false": "False"}
_INHERITED = {"constructor", "hasOwnProperty", "isPrototypeOf", "propertyIsEnumerable"}
_INHERITED |= {"prototype", "toLocaleString", "toString", "valueOf", "$vgd"}

CONTEXTS: dict[str, Scope] = {"context": "node", "flow": "flow", "global": "global"}
"""Context scopes by their JavaScript name."""

ROOTS = frozenset({name.partition(".")[0] for name in FUNCTIONS} | set(CONTEXTS))
"""The supported global names."""

_KEY = re.compile(r"[A-Za-z_]\w*\Z", re.ASCII)

_MAX_DEPTH = 30
"""Maximum expression depth. Handwritten code is shallower, and Python's compiler has limits."""


class Translation(NamedTuple):
    """A function body translated to Python.

    Attributes:
        make: The generated factory that `body` calls.
        scopes: The context scopes that it uses.
        is_whole: Whether the entire body was translated.
        only_reads: Whether it leaves the message unchanged.
    """

    make: Callable[..., Body]
    scopes: tuple[Scope, ...]
    is_whole: bool
    only_reads: bool

    def body(self, ctx: Context, lossy: Collection[str], contended: Collection[str]) -> Body:
        """Return the function for a node.

        If V8 has to run the body, the function undoes its changes and raises one of `UNCERTAIN`.

        Args:
            lossy: Keys of context values that only V8 has exactly.
            contended: Keys of large context values that code in V8 uses frequently.
        """
        stores = map(ctx.context, self.scopes)
        methods = (method for store in stores for method in (store.get, store.set))
        return self.make(lossy, contended, *methods)


class _Line(NamedTuple):
    """A line of generated code.

    Attributes:
        gives_up: Whether it may fall back to V8.
        undoes: Whether it records the undo step for the next line.
    """

    text: str
    gives_up: bool = False
    undoes: bool = False


class _Translator:
    """A single-pass translator from tokens to Python. Raises `UnknownError` if unsupported.

    Attributes:
        scopes: The context stores that the body uses.
    """

    def __init__(self, tokens: list[Token], clocks: Collection[str]) -> None:
        """``clocks`` are the variables that hold the ``perf_hooks`` module."""
        self.scopes: set[Scope] = set()
        self._keys: set[str] = set()
        self._reads: dict[str, None] = {}  # getter calls for the context values used so far
        self._clocks = clocks
        self._tokens = tokens
        self._at = 0
        self._levels = 0
        self._temporaries = 0
        self._variables: list[dict[str, bool]] = [{}]  # per block: name -> is reassignable
        self._declared: set[str] = set()
        self._deleted: set[str] = set()
        self._lines: list[_Line] = []
        self.is_whole = True
        self._returns_new = True

    @property
    def only_reads(self) -> bool:
        """Whether it changes nothing. The result gets an ID, so it must be a new object."""
        changes = any(line.undoes for line in self._lines)
        return self.is_whole and self._returns_new and not changes

    def source(self) -> str:
        """Return the source of ``make``."""
        while self._tokens[self._at].kind != "end":
            self._statement(" ")
        parameters = "".join(f", get_{scope}, set_{scope}" for scope in sorted(self.scopes))
        begin = [f"def make(lossy, contended{parameters}):", " def body(msg):", "  get = msg.get"]
        for key in sorted(self._keys):
            begin += [f"  if {key!r} in lossy or {key!r} in contended:", "   give_up()"]
        lines, end = self._needed(), [" return body"]
        if any(line.undoes for line in lines):
            begin += ["  changes = []", "  try:", "   pass"]
            end = ["  except UNCERTAIN:", "   undo(changes)", "   raise", *end]
            lines = [_Line(f" {line.text}") for line in lines]
        return "\n".join([*begin, *(f" {line.text}" for line in lines), *end])

    def _needed(self) -> list[_Line]:
        """Return the lines, omitting undo steps after which nothing can give up."""
        lines: list[_Line] = []
        gives_up = False
        for line in reversed(self._lines):
            if gives_up or not line.undoes:
                lines.append(line)
            gives_up = gives_up or line.gives_up
        return lines[::-1]

    def _write(self, indent: str, *lines: str) -> None:
        for line in lines:
            self._lines.append(_Line(indent + line, gives_up="(" in _CERTAIN.sub("", line)))

    def _write_change(self, indent: str, line: str, undo: str) -> None:
        """Emit a mutation. ``undo`` lists the function and arguments that revert it."""
        self._lines.append(_Line(f"{indent}changes.append(({undo}))", undoes=True))
        self._lines.append(_Line(indent + line))

    def _statement(self, indent: str, *, may_declare: bool = True) -> None:
        if self._next(";"):
            return
        if self._next("{"):
            self._variables.append({})
            while not self._next("}"):
                self._statement(indent)
            self._variables.pop()
        elif self._next("if"):
            self._condition(indent)
        elif self._next("return"):
            result = "None" if self._at_end() else self._returned()
            self._end()
            self._write(indent, f"return {result}")
        elif self._next("delete"):
            self._delete(indent)
        elif may_declare and (word := self._next("let", "const", "var")):
            self._declare(indent, is_constant=word == "const")
        else:
            self._change(indent)

    def _at_end(self) -> bool:
        """Return whether a statement may end here."""
        token = self._tokens[self._at]
        return token.kind == "end" or token.on_new_line or self._follows(";", "}")

    def _end(self) -> None:
        if not self._at_end():
            raise UnknownError
        self._next(";")

    def _condition(self, indent: str) -> None:
        self._expect("(")
        self._write(indent, f"if {self._expression().test()}:", " pass")
        self._expect(")")
        self._branch(indent + " ")
        if self._next("else"):
            self._write(indent, "else:", " pass")
            self._branch(indent + " ")

    def _branch(self, indent: str) -> None:
        at, lines, blocks = self._at, len(self._lines), len(self._variables)
        levels = self._levels
        try:
            self._statement(indent, may_declare=False)
        except UnknownError:
            self._at, self._levels = at, levels
            del self._lines[lines:], self._variables[blocks:]
            self._expect("{")
            self._skip()
            self._write(indent, "give_up()")
            self.is_whole = False

    def _skip(self) -> None:
        """Skip the rest of a block. Give up if it may contain a regular expression literal."""
        depth = 1
        while depth:
            before, token = self._tokens[self._at - 1], self._tokens[self._at]
            divides = before.kind in _NO_REGEXP_BEHIND and before.text not in RESERVED_WORDS
            if token.kind == "end" or token.text in _HOISTED or (token.text == "/" and not divides):
                raise UnknownError
            if token.kind == "sign":
                depth += (token.text == "{") - (token.text == "}")
            self._at += 1

    def _returned(self) -> str:
        code = self._expression().code
        if code in ("msg", "None"):
            return code
        is_new = ast.parse(code, mode="eval").body.__class__ is ast.Dict
        self._returns_new = self._returns_new and is_new
        return f"returned({code})"

    def _delete(self, indent: str) -> None:
        self._expect("msg")
        name = self._name_of_property()
        self._end()
        self._deleted.add(name)
        self._write_change(indent, f"msg.pop({name!r}, None)", "restore, msg, dict(msg)")

    def _declare(self, indent: str, *, is_constant: bool) -> None:
        while True:
            name = self._take("name")
            taken = name in ROOTS or name in self._clocks or name in RESERVED_WORDS
            if taken or name in self._declared:
                raise UnknownError
            value = "UNDEFINED"
            if self._next("="):
                value = self._value()
            elif is_constant:
                raise UnknownError
            self._declared.add(name)
            self._variables[-1][name] = not is_constant
            self._write(indent, f"_{name} = {value}")
            if not self._next(","):
                break
        self._end()

    def _change(self, indent: str) -> None:
        """Translate an assignment to a variable, property or context value, or a push."""
        root = self._take("name")
        if root != "msg" and not self._is_variable(root):
            self._set_context(indent, root)
        elif self._follows(".", "["):
            self._set_property(indent, "msg" if root == "msg" else self._variable(root))
        else:
            variable = self._variable(root, to_set=True)
            self._write(indent, f"{variable} = {self._changed(variable)}")
        self._end()

    def _set_context(self, indent: str, name: str) -> None:
        if name not in CONTEXTS or name in self._clocks:
            raise UnknownError
        setter, key = self._store(name, "set"), self._key()
        self._expect(",")
        self._write(indent, f"value = {self._value()}")
        self._expect(")")
        read = f"{setter.replace('set', 'get', 1)}({key!r})"
        if others := [f"type({each}) in (dict, list)" for each in self._reads if each != read]:
            # Two values may now share an object, which they would not once copied to V8.
            is_new = f"type(value) in (dict, list) and value is not {read}"
            self._write(indent, f"if {is_new} and ({' or '.join(others)}): give_up()")
        self._reads[read] = None
        undo = f"{setter}, {key!r}, {read}"
        self._write_change(indent, f"{setter}({key!r}, value)", undo)

    def _set_property(self, indent: str, holder: str) -> None:
        """Translate an assignment to a property, which may be nested."""
        name = self._name_of_property()
        while self._follows(".", "["):
            inner = (
                f"get({name!r}, UNDEFINED)" if holder == "msg" else f"member({holder}, {name!r})"
            )
            holder, name = inner, self._name_of_property()
        if name == "push" and self._follows("("):
            self._write(indent, f"holder = growing({holder})", f"value = item({self._argument()})")
            self._write_change(indent, "holder.append(value)", "pop, holder")
            return
        if holder == "msg" and name in self._deleted:  # V8 leaves it at its old place
            raise UnknownError
        if holder != "msg":
            self._write(indent, f"holder = place({holder})")
            holder = "holder"
        get = "get" if holder == "msg" else "holder.get"
        self._write(indent, f"value = {self._changed(f'{get}({name!r}, UNDEFINED)')}")
        undo = f"put_back, {holder}, {name!r}, {get}({name!r}, ABSENT)"
        self._write_change(indent, f"{holder}[{name!r}] = value", undo)

    def _argument(self) -> str:
        arguments = self._arguments()
        if len(arguments) != 1:
            raise UnknownError
        return arguments[0]

    def _changed(self, now: str) -> str:
        """Return the new value of an assignment target whose current value is ``now``."""
        if self._next("="):
            return self._value()
        if not self._tokens[self._at].on_new_line and (sign := self._next("++", "--")):
            return f"minus({now}, {'-1' if sign == '++' else '1'})"  # this coerces strings
        sign = self._next("+=", "-=", "*=", "/=", "%=")
        if sign is None:
            raise UnknownError
        return OPERATIONS[sign[0]].format(now, self._value())

    # expressions

    def _next(self, *texts: str) -> str | None:
        """Consume and return the next token if it is one of ``texts``, else return None."""
        token = self._tokens[self._at]
        if token.text not in texts or token.kind not in ("sign", "name"):
            return None
        self._at += 1
        return token.text

    def _expect(self, text: str) -> None:
        if self._next(text) is None:
            raise UnknownError

    def _take(self, kind: Kind) -> str:
        token = self._tokens[self._at]
        if token.kind != kind:
            raise UnknownError
        self._at += 1
        return token.text

    def _follows(self, *signs: str) -> bool:
        token = self._tokens[self._at]
        return token.kind == "sign" and token.text in signs

    def _value(self) -> str:
        return self._expression().plain()

    def _expression(self) -> Value:
        test = self._binary(0)
        if not self._next("?"):
            return test
        first = self._expression()
        self._expect(":")
        second = self._expression()
        code = f"({first.code} if {test.test()} else {second.code})"
        return Value(code, first.has_msg or second.has_msg)

    def _binary(self, level: int) -> Value:
        if level == len(_LEVELS):
            return self._unary()
        value = self._binary(level + 1)
        while sign := self._next(*_LEVELS[level]):
            left, right = value.plain(), self._binary(level + 1).plain()
            if sign in OPERATIONS:
                code = OPERATIONS[sign].format(left, right)
                value = Value(code, is_bool=sign not in _ARITHMETIC)
                continue
            self._temporaries += 1
            known = f"t{self._temporaries}"
            test = f"true({known} := {left})"
            if sign == "??":
                test = f"is_given({known} := {left})"
            first, second = (right, known) if sign == "&&" else (known, right)
            value = Value(f"({first} if {test} else {second})")
        return value

    def _unary(self) -> Value:
        self._levels += 1
        if self._levels > _MAX_DEPTH:
            raise UnknownError
        sign = self._next(*_SIGNS)
        value = Value(_SIGNS[sign].format(self._unary().plain())) if sign else self._postfix()
        self._levels -= 1
        return value

    def _postfix(self) -> Value:
        value = self._primary()
        while self._follows(".", "["):
            holder = value.plain()
            if self._follows("[") and self._tokens[self._at + 1].kind != "text":
                self._expect("[")
                value = Value(f"element({holder}, number({self._value()}))")
                self._expect("]")
            elif self._tokens[self._at + 2].text == "(":
                self._expect(".")
                value = self._called(METHODS, self._take("name"), holder)
            else:
                value = Value(f"member({holder}, {self._name_of_property()!r})")
        return value

    def _called(self, table: dict[str, Callee], name: str, *receiver: str) -> Value:
        """Translate a call to a supported built-in."""
        callee = table.get(name)
        arguments = self._arguments()
        if callee is None or not callee.least <= len(arguments) <= callee.most:
            raise UnknownError
        return Value(f"{callee.name(name)}({', '.join([*receiver, *arguments])})")

    def _arguments(self) -> list[str]:
        self._expect("(")
        arguments: list[str] = []
        while not self._next(")"):
            arguments.append(self._value())
            if not self._next(","):
                self._expect(")")
                break
        return arguments

    def _primary(self) -> Value:
        token = self._tokens[self._at]
        self._at += 1
        match token.kind, token.text:
            case "number", text:
                return Value(repr(whole(float(text))))
            case "text", text:
                return Value(repr(text))
            case "sign", "(":
                value = self._expression()
                self._expect(")")
                return value
            case "sign", "[":
                return self._list()
            case "sign", "{":
                return self._object()
            case "name", "msg":
                if self._follows(".", "["):
                    return Value(f"get({self._name_of_property()!r}, UNDEFINED)")
                return Value("msg", has_msg=True)
            case "name", name if name in _CONSTANTS:
                return Value(_CONSTANTS[name])
            case "name", name if self._is_variable(name):
                return Value(self._variable(name))
            case "name", name:
                return self._global(name)
        raise UnknownError

    def _global(self, name: str) -> Value:
        """Translate a call that starts with a global name."""
        if name in CONTEXTS and name not in self._clocks:
            method, key = self._store(name, "get"), self._key()
            self._expect(")")
            self._reads[f"{method}({key!r})"] = None
            return Value(f"exact({method}({key!r}), {key!r} in lossy)")
        root = name
        while self._next("."):
            name += f".{self._take('name')}"
        if root not in self._clocks:
            return self._called(FUNCTIONS, name)
        if name != f"{root}.performance.now" or self._arguments():
            raise UnknownError
        return Value("clock()")

    def _store(self, name: str, method: str) -> str:
        """Parse a context method call up to its key, and return the method's Python name."""
        scope: Scope = CONTEXTS[name]
        self._expect(".")
        if name == "context" and (other := self._next("flow", "global")):
            scope = CONTEXTS[other]
            self._expect(".")
        self._expect(method)
        self._expect("(")
        self.scopes.add(scope)
        return f"{method}_{scope}"

    def _key(self) -> str:
        """Parse a context key, which must be a plain name rather than a path."""
        key = self._take("text")
        if _KEY.match(key) is None:
            raise UnknownError
        self._keys.add(key)
        return _checked(key)

    def _list(self) -> Value:
        items: list[Value] = []
        while not self._next("]"):
            items.append(self._expression())
            if not self._next(","):
                self._expect("]")
                break
        code = ", ".join(f"item({item.code})" for item in items)
        return Value(f"[{code}]", any(item.has_msg for item in items))

    def _object(self) -> Value:
        items: list[str] = []
        while not self._next("}"):
            is_text = self._tokens[self._at].kind == "text"
            name = self._take("text" if is_text else "name")
            if is_text or self._follows(":"):
                self._expect(":")
                value = self._value()
            else:
                value = self._variable(name)
            items.append(f"{_checked(name)!r}: {value}")
            if not self._next(","):
                self._expect("}")
                break
        return Value(f"{{{', '.join(items)}}}")

    def _name_of_property(self) -> str:
        """Return the name in ``.NAME`` or ``["NAME"]``."""
        if self._next("."):
            return _checked(self._take("name"))
        self._expect("[")
        name = self._take("text")
        self._expect("]")
        return _checked(name)

    def _is_variable(self, name: str) -> bool:
        return any(name in block for block in self._variables)

    def _variable(self, name: str, *, to_set: bool = False) -> str:
        for block in self._variables:
            if name in block and (block[name] or not to_set):
                return f"_{name}"
        raise UnknownError


@lru_cache(4096)
def translated(source: str, clocks: frozenset[str] = frozenset()) -> Translation | None:
    """Return the translation of a function body, or None if it is not supported.

    Args:
        clocks: The variables that hold the ``perf_hooks`` module.
    """
    parsed = tokens(source) if len(source) <= _MAX_CHARACTERS else None
    signs = {token.text for token in parsed or () if token.kind == "sign"}
    if parsed is None or ("??" in signs and not signs.isdisjoint(("||", "&&"))):
        return None
    namespace: dict[str, Any] = {}
    statements = _Translator(parsed, clocks)
    try:
        exec(statements.source(), _NAMES, namespace)  # noqa: S102 - generated code
    except UnknownError, SyntaxError, RecursionError, MemoryError:
        return None  # the last three: Python's compiler has limits
    if not statements.is_whole and _affects_rest(source, clocks):
        return None
    scopes = tuple(sorted(statements.scopes))
    return Translation(namespace["make"], scopes, statements.is_whole, statements.only_reads)


def _affects_rest(source: str, clocks: frozenset[str]) -> bool:
    """Return whether an untranslated block could change the meaning of the rest of the body."""
    assigned = names_without_declaration(source, set())
    return (
        _LATER.search(source) is not None
        or changes_globals(source)
        or not (ROOTS | clocks).isdisjoint(assigned)
    )


_NAMES = OPERATORS | CALLED


class Token(NamedTuple):
    """A JavaScript token.

    Attributes:
        kind: The token type. The last token is ``end``.
        text: The source text, or the decoded value of a string literal.
        on_new_line: Whether a line break precedes it, which may end a statement.
    """

    kind: Kind
    text: str
    on_new_line: bool


def tokens(source: str) -> list[Token] | None:
    """Tokenize source code. Return None if it has unsupported tokens.

    >>> [token.text for token in tokens("msg.a = 'b' // why") or ()]
    ['msg', '.', 'a', '=', 'b', '']
    """
    parsed: list[Token] = []
    at = 0
    while not parsed or parsed[-1].kind != "end":
        match = _TOKEN.match(source, at)
        if match is None:
            return None
        kind: Kind = match.lastgroup  # type: ignore[assignment]  # the names of the groups
        text = match[kind]
        if kind == "text":
            text = _ESCAPED.sub(lambda escape: _ESCAPES.get(escape[1], escape[1]), text[1:-1])
        parsed.append(Token(kind, text, "\n" in match["gap"] or "\r" in match["gap"]))
        at = match.end()
    return parsed


class UnknownError(Exception):
    """The body uses a construct that cannot be translated."""


class Value(NamedTuple):
    """A translated expression.

    Attributes:
        has_msg: Whether it contains the message itself, and so can only be returned.
        is_bool: Whether it is always a boolean.
    """

    code: str
    has_msg: bool = False
    is_bool: bool = False

    def plain(self) -> str:
        """Return the code, or raise if the value contains the message itself."""
        if self.has_msg:
            raise UnknownError
        return self.code

    def test(self) -> str:
        """Return code that tests whether the value is truthy."""
        return self.plain() if self.is_bool else f"true({self.plain()})"


def _checked(name: str) -> str:
    """Return a property name, or raise if it is inherited or numeric (which reorders keys)."""
    if name in _INHERITED or name.startswith("__") or name.isdigit():
        raise UnknownError
    return name
