"""Checks that JavaScript is in the subset that runs exactly as in Node-RED, and tracks aliasing.

The grammar and the tables here are an allowlist: anything else raises `UnprovenError`. While it
parses, `Effects` tracks which objects each expression may be. An object is named ``KIND POSITION``
if the code makes it, and is otherwise `MESSAGE`, `PART` or ``key:NAME``. A scalar is the empty set.
Order, scopes and property names are ignored, so the result covers every possible run.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import partial
from typing import NamedTuple

Objects = frozenset[str]

MESSAGE, PART, KEY = "message", "part", "key:"
"""The incoming message, any object in it, and any object under a context key (empty: any key)."""

SCALAR: Objects = frozenset()

_TOKEN = re.compile(
    r"""(?:\s|//[^\n]*|/\*.*?\*/)*([A-Za-z_$][\w$]*|\.?\d(?:[eE][-+]|[\w.])*"""
    r"""|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|=>|\.\.\.|\?\.(?!\d)|\+\+|--|[=!]==?"""
    r"|(?:\*\*|<<|>>>?|&&|\|\||\?\?|[-+*/%&|^<>])=?|.|\Z)",
    re.DOTALL,
)
_REGEXP = re.compile(r"/(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\\n\[])+/\w*")
_TEMPLATE = re.compile(r"[^`\\$]*(?:(?:\\.|\$(?!\{))[^`\\$]*)*(`|\$\{)", re.DOTALL)
_NAME = re.compile(r"[A-Za-z_$][\w$]*")
_ASSIGNS = re.compile(r"(?:\*\*|<<|>>>?|&&|\|\||\?\?|[-+*/%&|^])?=")
_ARITHMETIC = re.compile(r"\*\*|<<|>>>?|[-+*/%&|^]|[<>]=?|in")
_CONSTANT = re.compile(r"""['"].*|\.?\d.*|true|false|null|undefined|NaN|Infinity""", re.DOTALL)
_GLOBAL = re.compile(
    r"Array|Boolean|Buffer|Date|JSON|Math|Number|Object|RED|String|console|context|env|flow|global"
    r"|node|util|is(?:NaN|Finite)|parse(?:Int|Float)|(?:de|en)codeURI(?:Component)?"
    r"|(?:set|clear)(?:Timeout|Interval)"
)
_GLOBAL_SCALAR = re.compile(
    r"Math\.(?!sin|cos)\w+|Number\.\w+|node\.(?:id|name|outputCount)|Boolean|Number|String|parse(?:Int|Float)"
)
_CLASSES = re.compile(r"Date|Map|Set|RegExp|Array|(?:Range|Type)?Error|\w+\d(?:Clamped)?Array")
_SLEEP = re.compile(r"new Promise \( (?:\( )?(\w+) (?:\) )?=> setTimeout \( \1 ,")
_REQUEST_DATA = frozenset({"body", "cookies", "headers", "method", "params", "query"})
_NO_DATA = frozenset({"__proto__", "buffer", "byteOffset", "constructor", "prototype", "stack"})

_CALLS = {
    "scalar": r"Math\.(?!sin|cos)\w+|Number\.\w+|Boolean|Number"
    r"|String(?:\.fromC\w+)?|is(?:NaN|Finite)"
    r"|parse(?:Int|Float)|(?:de|en)codeURI(?:Component)?|Date\.(?:now|parse|UTC)|JSON\.stringify"
    r"|Array\.isArray|Object\.hasOwn|Buffer\.(?:isBuffer|byteLength)|util\.inspect|console\.log"
    r"|node\.(?:log|warn|debug|trace|status|done)|clear(?:Timeout|Interval)"
    r"|\.(?:to(?:Fixed|Precision|Exponential|String|LowerCase|UpperCase|ISOString|UTCString|JSON)"
    r"|trim(?:Start|End)?|pad(?:Start|End)|(?:starts|ends)With|char(?:Code)?At|codePointAt|repeat"
    r"|substr(?:ing)?|replace(?:All)?|search|test|join|some|every|forEach|find(?:Last)?Index"
    r"|hasOwnProperty|get(?:UTC)?(?:FullYear|Month|Date|Day|Hours|Minutes|Seconds|Milliseconds)"
    r"|getTime(?:zoneOffset)?|read(?:U?Int(?:8|16|32)|Float|Double)(?:[BL]E)?)",
    "search": r"\.(?:includes|indexOf|lastIndexOf|has)",
    "new": r"JSON\.parse|Object\.keys|env\.get|(?:context|flow|global)\.keys|\.split",
    "copy": r"Object\.(?:values|entries|fromEntries)|Array\.(?:from|of)|RED\.util\.cloneMessage"
    r"|\.(?:map|flatMap|flat|filter|concat|toReversed)",
    "element": r"\.(?:at|find|findLast|reduce|reduceRight|slice)",
    "change": r"Object\.assign|\.(?:push|pop|shift|unshift|splice|sort|reverse|fill)",
    "local": r"\.(?:get|set|add|delete|keys|values|entries|set(?:UTC)?(?:FullYear|Month|Date|Hours"
    r"|Minutes|Seconds|Milliseconds|Time)|write(?:U?Int(?:8|16|32)|Float|Double)(?:[BL]E)?)",
    "Buffer": r"Buffer\.(?:from|alloc|concat)",
    "match": r"\.(?:match|exec)",
    "Timeout": r"set(?:Timeout|Interval)",
    "send": r"node\.(?:send|error)",
}
"""Functions, and methods with a leading dot, by what they do with objects or what they make."""

_CALL = re.compile("|".join(f"(?P<{kind}>{names})" for kind, names in _CALLS.items()))
_CONTEXT_CALL = re.compile(r"(?:context|flow|global)\.[gs]et")


class UnprovenError(Exception):
    """The code is outside the subset. The text names what it uses."""

    def __init__(self, word: str, text: str = "`{}`") -> None:
        super().__init__(text.format(word))
        self.word = word


class UnknownSyntaxError(UnprovenError):
    """The parser of the subset cannot read the code, which may or may not be valid."""

    def __init__(self, word: str) -> None:
        super().__init__(word, "the syntax `{}`")


def _tokens(source: str) -> Iterator[str]:
    """Yield the tokens. A template becomes its expressions, as an array between backticks."""
    at, last, braces = 0, ";", list[str]()
    while (match := _TOKEN.match(source, at)) and (word := match[1]):
        at = match.end()
        if word[0].isdigit() and word[-1] == "n":
            raise UnprovenError(word, "`{}`" if "." in word else "the BigInt `{}`")
        is_operand = last in ("return", "case") or not re.search(r"""[\w$)\]}'"`]|\+\+|--""", last)
        if word[0] == "/" and is_operand and (literal := _REGEXP.match(source, match.start(1))):
            word, at = "/regexp/", literal.end()
        elif word == "{":
            braces.append(word)
        elif word == "`" or (word == "}" and braces and braces.pop() == "${"):
            if not (text := _TEMPLATE.match(source, at)):
                raise UnprovenError(word)
            yield "`" if word == "`" else ","
            at, word = text.end(), "`end" if text[1] == "`" else ","
            if word == ",":
                braces.append("${")
        if "\n" in match[0][: -len(match[1])] and (last == "return" or word in ("++", "--")):
            yield ";"
        yield (last := word)


class _Operand(NamedTuple):
    value: Objects
    assign: Callable[[Objects], None] | None = None


class Effects:
    """What the body of a function node may do with objects.

    Attributes:
        contents: The objects in each object. A function contains those of its variables.
        changed: The objects that it changes in place, or compares by identity.
        rewritten: Those among them that may be buffers: it changes them by index or method.
        inspected: The objects that it looks into.
        sent: The messages that it sends or returns, and the arrays around them.
        uncloned: The objects in the messages that it sends without a clone.
        timed: The callbacks of its timers.
        awaited: The objects that it may hold during an ``await``.

    Raises:
        UnprovenError: The code is outside the subset.
    """

    def __init__(self, source: str) -> None:
        self._tokens = [*_tokens(source), "}", ""]
        code = " ".join(word for word in self._tokens if not _CONSTANT.fullmatch(word))
        for word in ("this", "class", "instanceof", "async"):  # the clearest reasons
            if re.search(rf"(?<!\. )\b{word} (?!:)", code):
                raise UnprovenError(word)
        self.contents: dict[str, Objects] = defaultdict(frozenset)
        self._variables: dict[str, Objects] = defaultdict(frozenset, msg=frozenset({MESSAGE}))
        self.changed = self.rewritten = self.inspected = self.sent = self.timed = SCALAR
        self.awaited = self.uncloned = SCALAR
        self._declared, self._functions = {"msg"}, [""]
        self._used: dict[str, None] = {}
        self._is_growing = True
        while self._is_growing:
            self._at, self._is_growing = 0, False
            self._block()
            self._expect("")
        for name in self._used:
            if name not in self._declared:
                raise UnprovenError(name, "the global name `{}`")
        self.returned = self._variables["return "]
        self.sent |= self.returned

    def reachable(self, objects: Objects) -> Objects:
        """Return the objects and all that they contain."""
        while not (inner := self.members(objects)) <= objects:
            objects |= inner
        return objects

    def members(self, objects: Objects) -> Objects:
        unknown = {PART if each == MESSAGE else each for each in objects if " " not in each}
        return frozenset(unknown).union(*(self.contents.get(each, ()) for each in objects))

    def _add(self, table: dict[str, Objects], name: str, value: Objects) -> None:
        if not value <= table[name]:
            table[name] |= value
            self._is_growing = True

    def _store(self, objects: Objects, value: Objects) -> None:
        if any(each.startswith("function") for each in value):
            raise UnprovenError("function", "a {} as a value")
        for each in objects:
            self._add(self.contents, each, value)

    def _new(self, kind: str, contents: Objects = SCALAR) -> Objects:
        self._store(made := frozenset({f"{kind} {self._at}"}), contents)
        return made

    def _inspect(self, objects: Objects) -> Objects:
        self.inspected |= self.reachable(objects)
        return self.members(objects)

    def _write(self, objects: Objects, name: str, value: Objects) -> None:
        """Set a property, which is an index if it has no name."""
        kinds = {each.partition(" ")[0] for each in objects}
        if name not in ("", "length") and kinds & {"array", "Buffer", "Date"}:
            raise UnprovenError(name, "an assignment to `.{}` on a value of uncertain type")
        self.rewritten |= SCALAR if name else objects
        self.changed |= objects
        self._store(objects, value)

    # tokens

    def _peek(self, ahead: int = 0) -> str:
        return self._tokens[min(self._at + ahead, len(self._tokens) - 1)]

    def _next(self) -> str:
        self._at += 1
        return self._peek(-1)

    def _take(self, *tokens: str) -> bool:
        is_there = self._peek() in tokens
        self._at += is_there
        return is_there

    def _expect(self, word: str) -> None:
        if not self._take(word):
            raise UnknownSyntaxError(f"{self._peek(-1)} {self._peek()}")

    def _name(self) -> str:
        if not _NAME.match(name := self._next()) or name in _NO_DATA:
            raise UnknownSyntaxError(name)
        return name

    def _items(self, end: str) -> Iterator[None]:
        while not self._take(end):
            yield
            if self._peek() != end:
                self._expect(",")

    # statements

    def _block(self) -> None:
        while not self._take("}"):
            self._statement()

    def _statement(self) -> None:
        if self._take("{"):
            self._block()
        elif self._take("const", "let", "var"):
            self._declaration()
        elif self._take("for"):
            self._expect("(")
            while not self._take(")"):
                self._statement()
        elif self._take("if", "while", "switch"):
            self._expect("(")
            self._expression()
            self._expect(")")
        elif self._take("case"):
            self.changed |= self._expression()
        elif self._take("catch"):
            self._parameters(self._new("Error"))
        elif self._take("return"):
            value = SCALAR if self._peek() in (";", "}") else self._expression()
            self._add(self._variables, f"return {self._functions[-1]}", value)
        elif self._take("throw"):
            if any(not each.startswith("Error") for each in self._expression()):
                raise UnprovenError("throw", "`{}` without an Error")
        elif not self._take(";", ":", "else", "do", "try", "finally", "default", "break"):
            self._take("continue") or self._expression()

    def _declaration(self) -> None:
        bind = self._pattern()
        if self._take("of", "in"):
            members = self._inspect(self._expression())
            bind(members)
        elif self._take("="):
            bind(self._assignment())
        if self._take(","):
            self._declaration()

    def _pattern(self) -> Callable[[Objects], None]:
        """Declare the names of a binding, and return a function that assigns to it."""
        if not self._take("[", "{"):
            self._declared.add(name := self._name())
            if _GLOBAL.fullmatch(name) or name in ("req", "res"):
                raise UnprovenError(name, "`{}` as the name of a variable")
            return partial(self._add, self._variables, name)
        parts = []
        for _ in self._items("]" if self._peek(-1) == "[" else "}"):
            if self._peek(1) == ":":
                self._pattern()
                self._next()
            if self._peek() != ",":
                parts.append(self._parameter())

        def bind(value: Objects) -> None:
            for part in parts:
                part(self._inspect(value))

        return bind

    def _parameter(self) -> Callable[[Objects], None]:
        if self._take("..."):
            rest, bind = self._new("array"), self._pattern()
            bind(rest)
            return partial(self._store, rest)
        bind = self._pattern()
        if self._take("="):
            bind(self._assignment())
        return bind

    def _parameters(self, value: Objects) -> None:
        if self._take("("):
            for _ in self._items(")"):
                self._parameter()(value)
        elif self._peek() != "{":
            self._pattern()(value)

    def _function(self) -> Objects:
        function = frozenset({name := f"function {self._at}"})
        if self._take("function") and self._peek() != "(":
            self._pattern()(function)
        self._functions.append(name)
        self._parameters(self._variables[f"arguments {name}"])
        self._take("=>")
        if self._take("{"):
            self._block()
        else:
            self._add(self._variables, f"return {name}", self._assignment())
        self._functions.pop()
        return function

    # expressions

    def _expression(self) -> Objects:
        value = self._assignment()
        return self._expression() if self._take(",") else value

    def _is_arrow(self) -> bool:
        ahead, depth = 1, int(self._peek() == "(")
        while depth and (word := self._peek(ahead)):
            ahead, depth = ahead + 1, depth + (word == "(") - (word == ")")
        return self._peek(ahead) == "=>"

    def _assignment(self) -> Objects:
        if self._peek() == "function" or self._is_arrow():
            return self._function()
        target = self._unary()
        if _ASSIGNS.fullmatch(self._peek()):
            operator, value = self._next(), self._assignment()
            if operator not in ("=", "||=", "&&=", "??="):
                self._inspect(target.value | value)
                return self._assign(target, SCALAR)
            return self._assign(target, value) | (SCALAR if operator == "=" else target.value)
        value = self._equality(target.value)
        while self._take("||", "&&", "??"):
            value |= self._equality(self._unary().value)
        if self._take("?"):
            value = self._assignment()
            self._expect(":")
            value |= self._assignment()
        return value

    def _assign(self, target: _Operand, value: Objects) -> Objects:
        if target.assign is None:
            raise UnprovenError("", "a destructuring assignment")
        target.assign(value)
        return value

    def _equality(self, value: Objects) -> Objects:
        value = self._arithmetic(value)
        while self._take("===", "!==", "==", "!="):
            is_strict, other = (
                len(self._peek(-1)) > len("=="),
                self._arithmetic(self._unary().value),
            )
            if value and other:
                self.changed |= value | other
            if (value and other) or not is_strict:
                self._inspect(value | other)
            value = SCALAR
        return value

    def _arithmetic(self, value: Objects) -> Objects:
        while _ARITHMETIC.fullmatch(self._peek()):
            operator, other = self._next(), self._unary().value
            if operator in ("+", "in"):  # the others need a number, which a change cannot affect
                self._inspect(value | other)
            value = SCALAR
        return value

    def _unary(self) -> _Operand:
        if self._take("++", "--", "delete"):
            return _Operand(self._assign(self._unary(), SCALAR))
        if self._take("!", "-", "+", "~", "typeof", "void"):
            self._unary()
            return _Operand(SCALAR)
        if self._take("await"):
            return _Operand(self._await())
        operand = self._primary()
        while self._peek() in (".", "?.", "[", "(", "`"):
            operand = self._access(operand.value)
        return _Operand(self._assign(operand, SCALAR)) if self._take("++", "--") else operand

    def _await(self) -> Objects:
        self.awaited = SCALAR.union(*self._variables.values())
        if not (sleep := _SLEEP.match(" ".join(self._tokens[self._at : self._at + 12]))):
            return self._unary().value
        self._at += len(sleep[0].split())
        self._list(")")
        self._expect(")")
        return SCALAR

    def _access(self, value: Objects) -> _Operand:
        owner = self._peek(-1)
        self._take(".", "?.")
        if self._take("("):
            if any(not each.startswith("function") for each in value):
                raise UnprovenError(f"{owner}()")
            return _Operand(self._invoke(value, self._list(")")))
        if self._take("["):
            is_text = self._peek()[:1] in "'\"" and self._peek(1) == "]"
            name = self._peek()[1:-1] if is_text else ""
            self._inspect(self._expression())
            self._expect("]")
        else:
            name = self._name()
        if name in _NO_DATA or owner == "res" or (owner == "req" and name not in _REQUEST_DATA):
            raise UnprovenError(f"{owner}.{name}")
        if any(each.startswith("Timeout") for each in value):
            raise UnprovenError(name, "a property of what may be a timer handle")
        members = self._inspect(value)
        if self._take("("):
            return _Operand(self._call(f".{name or '[…]'}", value))
        members = {"length": SCALAR, "groups": members | value}.get(name, members)
        return _Operand(members, partial(self._write, value, "" if name.isdigit() else name))

    def _list(self, end: str) -> Objects:
        value = SCALAR
        for _ in self._items(end):
            if self._peek() == ",":
                raise UnprovenError("", "an array with holes")
            value |= self._inspect(self._assignment()) if self._take("...") else self._assignment()
        return value

    def _primary(self) -> _Operand:
        word, value = self._next(), SCALAR
        if word == "(":
            value = self._expression()
            self._expect(")")
        elif word == "[":
            value = self._new("array", self._list("]"))
        elif word == "{":
            value = self._new("object", SCALAR.union(*(self._property() for _ in self._items("}"))))
        elif word == "`":
            while not self._take("`end"):
                self._take(",") or self._inspect(self._assignment())
        elif word == "/regexp/":
            value = self._new("RegExp")
        elif word == "new":
            if not _CLASSES.fullmatch(kind := self._next()):
                raise UnprovenError(kind)
            members = self._inspect(self._list(")")) if self._take("(") else SCALAR
            has_members = kind in ("Map", "Set") or (kind == "Array" and self._peek(-3) != "(")
            kind = "Error" if kind.endswith("Error") else kind
            value = self._new(kind, self.reachable(members) if has_members else SCALAR)
        elif _GLOBAL.fullmatch(word):
            value = self._global(word)
        elif not _CONSTANT.fullmatch(word):
            self._at -= 1
            return self._variable(self._name())
        return _Operand(value)

    def _variable(self, name: str) -> _Operand:
        self._used[name] = None
        for function in self._functions[1:]:
            self._add(self.contents, function, self._variables[name])
        return _Operand(self._variables[name], partial(self._add, self._variables, name))

    def _property(self) -> Objects:
        if self._take("..."):
            return self._inspect(self._assignment())
        if self._take("["):
            self._inspect(self._assignment())
            self._expect("]")
        elif self._peek(1) in (",", "}"):
            return self._primary().value
        elif (name := self._next().strip("'\"")) in ("__proto__", "toString"):
            raise UnprovenError(name)
        self._expect(":")
        return self._assignment()

    # calls

    def _global(self, name: str) -> Objects:
        while not (_CALL.fullmatch(name) and self._peek() == "(") and self._take("."):
            name += f".{self._name()}"
        if self._take("("):
            return self._context(name) if _CONTEXT_CALL.fullmatch(name) else self._call(name)
        if not _GLOBAL_SCALAR.fullmatch(name) or _ASSIGNS.fullmatch(self._peek()):
            raise UnprovenError(name)
        return SCALAR

    def _context(self, name: str) -> Objects:
        path = re.fullmatch(r"""['"](\w+)([.\[].*)?['"][,)]""", self._peek() + self._peek(1))
        key = frozenset({KEY + (path[1] if path else "")})
        self._inspect(self._assignment())
        if not path or path[2]:
            self._inspect(key)
            self.changed |= key if name.endswith("set") else SCALAR
        if name.endswith("set") and self._take(","):
            self._store(key, self._assignment())
        if self._list(")") if self._take(",") else not self._take(")"):
            raise UnprovenError(name, "`{}` with a callback")
        return self.members(key) if name.endswith("get") else SCALAR

    def _invoke(self, functions: Objects, arguments: Objects) -> Objects:
        for function in functions:
            self._add(self._variables, f"arguments {function}", arguments)
        return SCALAR.union(*(self._variables[f"return {function}"] for function in functions))

    def _call(self, name: str, owner: Objects = SCALAR) -> Objects:
        kind = match.lastgroup if (match := _CALL.fullmatch(name)) else None
        if name == "Object.assign":
            owner = self._assignment()
            self._write(owner, "…", SCALAR)
            self._take(",")
        elif name == "node.send":
            is_new, message = self._peek() == "{", self._assignment()
            self.sent |= message
            if self._take(","):
                self.uncloned |= self.members(message)
                if not is_new:
                    raise UnprovenError("node.send(msg, false)")
        is_foreign = any(" " not in each for each in owner)
        if not kind:
            raise UnprovenError(f"{name}()")
        if kind == "local" and is_foreign:
            raise UnprovenError(name, "`{}()` on an object of a message or context")
        arguments = self._list(")")
        callbacks = frozenset(each for each in arguments if each.startswith("function"))
        if callbacks and name == "JSON.parse":
            raise UnprovenError(name, "`{}()` with a reviver")
        arguments -= callbacks
        inner = self.members(owner) | self._inspect(arguments)
        results = self._invoke(callbacks, SCALAR)
        self._invoke(callbacks, owner | inner | arguments | results)
        everything = inner | arguments | results
        if kind == "search" and arguments:
            self.changed |= everything
        elif kind == "Timeout":
            self.timed |= callbacks | arguments
        elif kind == "send":
            self.sent |= frozenset(each for each in arguments if not each.startswith("Error"))
        elif kind in ("change", "local"):
            value = self._inspect(arguments) if name == "Object.assign" else arguments
            self._write(owner, "" if name in (".fill", ".reverse", ".sort") else "length", value)
            return owner | everything
        elif kind == "element":
            return everything | (owner if name == ".slice" else SCALAR)  # a buffer's is a view
        elif kind in ("new", "copy"):
            self._store(made := self._new("copy"), made)
            self._store(made, self.reachable(everything) if kind == "copy" else SCALAR)
            return made
        return self._new(kind) if kind in ("Buffer", "match", "Timeout") else SCALAR
