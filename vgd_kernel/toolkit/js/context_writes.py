"""Finds what a function's JavaScript writes to its contexts before and after it waits.

It walks the ESTree syntax tree in the order of execution, and follows variables and local
functions. It runs none of the code.
"""

import glob
import re
from collections import ChainMap
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.message import UNDEFINED

Tree = Mapping[str, Any]

Place = tuple[str, ...]
"""Glob patterns for the ID of a scope, a key, and the properties below that key."""

COMPUTED = object()
"""Stands for a value that is not a constant."""

CONNECTING = ("connect", "subscribe")
"""The values of ``msg.action`` whose effect on an MQTT node ends with the process."""

MAX_STEPS = 200_000
"""Local functions are walked at each call, which can take exponential time."""

_AT_ONCE = re.compile(
    r"Promise|every|filter|find\w*|flatMap|forEach|from|groupBy|map|parse|push|reduce\w*"
    r"|replace\w*|set|some|sort|stringify|toSorted"
)
"""The functions that do not call their callback later."""

_TIMERS = frozenset({"setInterval", "setTimeout"})
_REPEATING = frozenset(
    {"addListener", "createServer", "on", "setInterval", "subscribe", "watch", "watchFile"}
)
_MUTATING = frozenset({"clear", "pop", "push", "shift", "splice", "unshift"})
_EXITS = frozenset({"BreakStatement", "ContinueStatement", "ReturnStatement", "ThrowStatement"})
_SAVED_CLASSES = re.compile(r"Date|Map|Object|Promise|RegExp|Set|\w*(?:Array|Error)")


@dataclass(frozen=True)
class Value:
    """What is known about the result of an expression.

    Attributes:
        place: The context value that it is, if any.
        reads: The context values that it depends on.
        pattern: Its text, with ``*`` for computed parts.
        step: 1 or -1 if it is one more or less than what it reads.
        is_input: It depends on the message.
        is_live: It has a function or an instance, and so cannot be saved.
        is_subset: It has only some items of its place.
    """

    place: Place = ()
    reads: frozenset[Place] = frozenset()
    constant: Any = COMPUTED
    pattern: str = "*"
    step: int = 0
    is_input: bool = False
    is_live: bool = False
    is_subset: bool = False
    function: Tree | None = None
    properties: Mapping[str, Value] = field(default_factory=dict)


@dataclass(eq=False)
class Branch:
    """Conditional code, with the context values that its condition depends on."""

    reads: frozenset[Place]


@dataclass(eq=False)
class Wait:
    """Something that ends with the process: a timer, promise, listener or stored function."""

    branches: tuple[Branch, ...] = ()
    is_endless: bool = False


class Write(NamedTuple):
    """An assignment to a context, with the branches that it is in and the waits before it."""

    place: Place
    value: Value
    branches: tuple[Branch, ...] = ()
    after: tuple[Wait, ...] = ()


def constant(value: Any) -> Value:
    return Value(constant=value, pattern=glob.escape(str(value)))


def _stored(place: Place) -> Value:
    return Value(place, frozenset({place}))


def _derived(values: Iterable[Value]) -> Value:
    parts = list(values)
    reads = frozenset(place for part in parts for place in part.reads)
    is_input = any(part.is_input for part in parts)
    return Value(reads=reads, step=sum(part.step for part in parts), is_input=is_input)


def _exits(statement: Tree | None) -> bool:
    if statement is not None and statement["type"] == "BlockStatement":
        return any(map(_exits, statement["body"]))
    return statement is not None and statement["type"] in _EXITS


class ContextWrites:
    """The writes and waits of one piece of code.

    Attributes:
        reads: The values that it reads before it waits.
        defaults: The values that it uses for missing ones, as in ``get('a') || {on: false}``.
        comparisons: The values that it compares with context values.
        flags: The context values that are the whole condition of an ``if``.
        setups: The context values that decide whether it sets a global variable or a prototype.
        passed: The values that it puts into other objects, such as a message.
        assigned: The names of the properties that it resets in other objects, except ``msg``.
    """

    def __init__(self, scopes: Mapping[str, str], tree: Tree | None = None) -> None:
        """Walk a tree; ``scopes`` has the IDs of ``context``, ``flow``, ``$parent`` and ``global``.

        Raises:
            ExpressionError: The code needs more than `MAX_STEPS`.
        """
        self.writes: list[Write] = []
        self.waits: list[Wait] = []
        self.reads: set[Place] = set()
        self.defaults: list[Write] = []
        self.comparisons: list[Write] = []
        self.flags: set[Place] = set()
        self.setups: set[Place] = set()
        self.passed: set[Place] = set()
        self.assigned: set[str] = set()
        self._scopes = {name: Value((glob.escape(id),)) for name, id in scopes.items()}
        self._variables = ChainMap({**self._scopes, "undefined": constant(UNDEFINED)})
        self._variables["msg"] = Value(is_input=True)
        self._branches: tuple[Branch, ...] = ()
        self._after: tuple[Wait, ...] = ()
        self._calls: dict[int, int] = {}  # the running functions, with the waits before each
        self._returned: list[Value] = []
        self._steps = 0
        self._visit(tree)

    def locate(self, scope: Place, path: str) -> Place:
        """Return the place of a context path, which may name a store or the parent's scope."""
        first, *rest = path.rpartition(")::")[2].split(".")
        if first == "$parent" and rest:
            return *self._scopes[first].place, *rest
        return *scope, first, *rest

    def _visit(self, tree: Any) -> Value:
        self._steps += 1
        if self._steps > MAX_STEPS:
            raise ExpressionError("it is too complex")
        if isinstance(tree, list):
            return _derived(map(self._visit, tree))
        if not isinstance(tree, dict) or self._declaration(tree) or self._control(tree):
            return Value()
        return (
            self._operand(tree)
            or self._operation(tree)
            or self._effect(tree)
            or self._visit([part for part in tree.values() if isinstance(part, dict | list)])
        )

    # statements

    def _declaration(self, tree: Tree) -> bool:
        match tree:
            case {"type": "Program" | "BlockStatement", "body": body}:
                for each in body:
                    if each["type"] == "FunctionDeclaration":
                        self._bind(each["id"], Value(function=each, is_live=True))
                self._visit([each for each in body if each["type"] != "FunctionDeclaration"])
            case {"type": "VariableDeclarator"}:
                self._bind(tree["id"], self._visit(tree["init"]))
            case _:
                return False
        return True

    def _bind(self, target: Tree, value: Value) -> None:
        match target:
            case {"name": name}:
                self._variables[name] = value
            case {"type": "AssignmentPattern"}:
                self._bind(target["left"], value)
            case {"elements": elements}:
                for each in filter(None, elements):
                    self._bind(each, _derived([value]))
            case {"properties": properties}:
                for each in (each for each in properties if "key" in each):
                    self._bind(each["value"], self._member(value, self._name(each, "key")))

    def _control(self, tree: Tree) -> bool:
        match tree:
            case {"type": "IfStatement", "consequent": first, "alternate": second}:
                test = self._visit(tree["test"])
                self.flags.add(test.place)
                self._branch(test, first)
                self._branch(test, second)
                if _exits(first) or _exits(second):
                    self._branches += (Branch(test.reads),)
            case {"discriminant": subject, "cases": cases}:
                test = self._visit(subject)
                for case in cases:
                    self.comparisons.append(Write(test.place, self._visit(case["test"])))
                    self._branch(test, case["consequent"])
            case {"test": condition, "body": body}:
                earlier = len(self._after)
                self._branch(self._visit([tree.get("init"), condition]), body)
                if not tree.get("update"):
                    self._repeat(earlier)
            case {"type": "ForOfStatement", "left": {"declarations": [variable]}}:
                self._bind(variable["id"], self._member(self._visit(tree["right"]), "*"))
                self._visit(tree["body"])
            case {"type": "CatchClause"}:
                self._branch(Value(), tree["body"])
            case {"type": "TryStatement"}:
                branches = self._branches
                self._visit([tree["block"], tree["handler"]])
                self._branches = branches
                self._visit(tree["finalizer"])
            case {"type": "ReturnStatement"}:
                self._returned.append(self._visit(tree["argument"]))
            case _:
                return False
        return True

    def _branch(self, test: Value, tree: Any) -> Value:
        outer = self._branches
        self._branches += (Branch(test.reads),)
        value = self._visit(tree)
        self._branches = outer
        return value

    def _repeat(self, earlier: int) -> None:
        for wait in self._after[earlier:]:
            wait.is_endless = True

    # expressions

    def _operand(self, tree: Tree) -> Value | None:
        value = None
        match tree:
            case {"type": "Literal"} if "regex" not in tree:
                value = constant(tree["value"])
            case {"type": "Identifier"}:
                value = self._variables.get(tree["name"], Value())
            case {"type": "ArrowFunctionExpression" | "FunctionExpression"}:
                value = Value(function=tree, is_live=True)
            case {"type": "TemplateLiteral"}:
                texts = (glob.escape(each["value"]["raw"]) for each in tree["quasis"])
                value = replace(self._visit(tree["expressions"]), pattern="*".join(texts))
            case {"type": "ObjectExpression"}:
                named = (each for each in tree["properties"] if "key" in each)
                parts = {self._name(each, "key"): self._visit(each["value"]) for each in named}
                self.passed |= _derived(parts.values()).reads
                self._note_connection(parts)
                is_live = any(part.is_live for part in parts.values())
                value = Value(properties=parts, is_live=is_live)
            case {"type": "MemberExpression"}:
                value = self._member(self._visit(tree["object"]), self._name(tree, "property"))
        return value

    def _name(self, tree: Tree, part: str) -> str:
        is_computed = tree["computed"] or "name" not in tree[part]
        return self._visit(tree[part]).pattern if is_computed else str(tree[part]["name"])

    def _member(self, owner: Value, name: str) -> Value:
        if len(owner.place) == 1:
            return self._scopes.get(name, Value())
        if owner.place:
            return self._read((*owner.place, name))
        return owner.properties.get(name) or _derived([owner])

    def _read(self, place: Place) -> Value:
        if not self._after:
            self.reads.add(place)
        return _stored(place)

    def _operation(self, tree: Tree) -> Value | None:
        match tree:
            case {"type": "LogicalExpression", "operator": operator}:
                left = self._visit(tree["left"])
                both = _derived([left, right := self._branch(left, tree["right"])])
                self._note_default(() if operator == "&&" else left.place, right)
                return both if operator == "&&" else replace(both, place=left.place)
            case {"type": "ConditionalExpression"}:
                test = self._visit(tree["test"])
                return _derived(
                    [test, *(self._branch(test, tree[k]) for k in ("consequent", "alternate"))]
                )
            case {"type": "BinaryExpression", "operator": "+" | "-" as sign}:
                return _sum(self._visit(tree["left"]), sign, self._visit(tree["right"]))
            case {"operator": "==" | "===" | "!=" | "!=="}:
                left, right = self._visit(tree["left"]), self._visit(tree["right"])
                self.comparisons += Write(left.place, right), Write(right.place, left)
                return _derived([left, right])
            case {"type": "ChainExpression"}:
                return self._visit(tree["expression"])
        return None

    def _note_default(self, place: Place, value: Value) -> None:
        if place:
            self.defaults.append(Write(place, value))
            for name, part in value.properties.items():
                self._note_default((*place, name), part)

    def _effect(self, tree: Tree) -> Value | None:
        value = None
        match tree:
            case {"operator": "&&=" | "??=" | "||=" as operator, "left": left}:
                value = self._assign(left, operator, self._branch(self._visit(left), tree["right"]))
            case {"type": "AssignmentExpression", "operator": operator}:
                value = self._assign(tree["left"], operator, self._visit(tree["right"]))
            case {"type": "UpdateExpression", "operator": operator}:
                value = self._assign(tree["argument"], operator, constant(1))
            case {"operator": "delete"}:
                value = self._assign(tree["argument"], "=", constant(UNDEFINED))
            case {"type": "AwaitExpression"}:
                value = self._visit(tree["argument"])
                self._after += (self._wait(),)
            case {"type": "CallExpression"}:
                value = self._call(tree["callee"], tree["arguments"])
            case {"type": "NewExpression", "callee": callee}:
                is_saved = _SAVED_CLASSES.fullmatch(callee.get("name", ""))
                value = replace(self._call(callee, tree["arguments"]), is_live=not is_saved)
        return value

    def _assign(self, target: Tree, operator: str, value: Value) -> Value:
        old = self._visit(target)
        if operator[0] in "+-":
            value = _sum(old, operator[0], value)
        elif operator != "=":
            self._note_default(old.place if operator in ("??=", "||=") else (), value)
            value = _derived([old, value])
        if old.place[1:]:
            self._write(old.place, value)
            return old
        root = target
        while "object" in root:
            root = root["object"]
        if root.get("name") not in self._variables or root.get("name") in self._scopes:
            self.setups.update(*(branch.reads for branch in self._branches))
        if name := target.get("name"):  # its earlier value may remain on another path
            scope = next((s for s in self._variables.maps if name in s), self._variables.maps[-1])
            reads = old.reads.union(value.reads, *(each.reads for each in self._branches))
            scope[name] = replace(value, constant=COMPUTED, pattern="*", reads=reads)
        else:
            self.passed |= value.reads
            self._note_connection({target.get("property", {}).get("name"): value})
            is_release = value.constant is not COMPUTED or value.step < 0
            if is_release and "property" in target and target["object"].get("name") != "msg":
                self.assigned.add(self._name(target, "property"))
            for place in old.reads:  # it may be a part of these
                self._write(place, _derived([old]))
        return value

    def _note_connection(self, properties: Mapping[str, Value]) -> None:
        if properties.get("action", Value()).constant in CONNECTING:
            self._wait(is_endless=True)

    def _write(self, place: Place, value: Value) -> None:
        if value.place == place and not value.is_subset:
            return  # a variable is stored again; its assignments are the writes
        if value.is_live:
            self._wait(is_endless=True)
        if value.function is not None:  # any node may call it
            self._branches += (Branch(frozenset()),)
            self._invoke(value.function, ())
            self._branches = self._branches[:-1]
        self.writes.append(Write(place, value, self._branches, self._after))
        for name, part in value.properties.items():
            self._write((*place, name), part)

    # calls

    def _wait(self, *, is_endless: bool = False) -> Wait:
        self.waits.append(wait := Wait(self._branches, is_endless))
        return wait

    def _call(self, callee: Tree, argument_trees: Sequence[Tree]) -> Value:
        if callee["type"] == "MemberExpression":
            owner, name = self._visit(callee["object"]), self._name(callee, "property")
            function = owner.properties.get(name, Value()).function
            if "*" in name:  # a table of handlers
                for method in owner.properties.values():
                    call: Tree = {
                        "type": "CallExpression",
                        "callee": method.function,
                        "arguments": [],
                    }
                    self._branch(self._visit(callee["property"]), method.function and call)
        else:
            owner, name, function = Value(), callee.get("name", ""), self._visit(callee).function
        arguments = [self._visit(each) for each in argument_trees]
        if function is not None:
            return self._invoke(function, arguments)
        if owner.place and (result := self._access(owner.place, name, arguments)):
            return result
        earlier = self._after
        is_on_node = callee.get("object", {}).get("name") == "node"
        has_callback = any(each.function for each in arguments) and not _AT_ONCE.fullmatch(name)
        if (has_callback or name in _TIMERS) and not is_on_node:
            self._after += (self._wait(is_endless=name in _REPEATING),)
        item = self._member(owner, "*")
        inputs = arguments[2:] if name in _TIMERS else [item]
        results = [self._invoke(each.function, inputs) for each in arguments if each.function]
        self._after = earlier
        if name in ("at", "find", "findLast"):
            return item
        if name == "filter" and owner.place:  # what follows depends on its test
            self._branches += (Branch(_derived(results).reads),)
        if name in ("filter", "slice", "sort", "toSorted", "values") and owner.place:
            return replace(owner, is_subset=owner.is_subset or name in ("filter", "slice"))
        return _derived([owner, *arguments])

    def _access(self, owner: Place, method: str, arguments: Sequence[Value]) -> Value | None:
        """Apply a method of a context, or of a Map, Set or array in one."""
        key, value, *_ = *arguments, constant(UNDEFINED), constant(UNDEFINED)
        place = self.locate(owner, key.pattern) if len(owner) == 1 else (*owner, key.pattern)
        if method in ("get", "has"):
            if value.function is not None:
                self._invoke(value.function, [Value(), _stored(place)])
            return self._read(place)
        if method == "keys":
            return Value(reads=frozenset({owner}))
        values = {"set": value, "add": constant(True), "delete": constant(UNDEFINED)}
        if method in values:
            self._write(place, values[method])
            return None if arguments[2:] else Value()  # a callback may follow
        if method in _MUTATING and owner[1:]:
            self._write(owner, _derived([_stored(owner)]))
        return None

    def _invoke(self, function: Tree, arguments: Sequence[Value]) -> Value:
        if id(function) in self._calls:
            self._repeat(self._calls[id(function)])
            return Value()
        self._calls[id(function)] = len(self._after)
        outer = self._variables, self._branches, self._after, self._returned
        self._variables, self._returned = self._variables.new_child(), []
        if function["id"]:
            self._bind(function["id"], Value(function=function, is_live=True))
        for index, parameter in enumerate(function["params"]):
            self._bind(parameter, arguments[index] if index < len(arguments) else Value())
        value = self._visit(function["body"])
        results = self._returned or [value]
        self._variables, self._branches, self._after, self._returned = outer
        del self._calls[id(function)]
        return results[0] if len(results) == 1 else _derived(results)


def _sum(left: Value, sign: str, right: Value) -> Value:
    step = 0
    if right.constant == 1:
        step = 1 if sign == "+" else -1
    has_text = any(
        each.pattern != "*" and not isinstance(each.constant, int | float) for each in (left, right)
    )
    pattern = left.pattern + right.pattern if has_text else "*"
    return replace(_derived([left, right]), pattern=pattern, step=step)
