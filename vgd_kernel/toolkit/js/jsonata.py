"""Compiles and evaluates JSONata expressions, with a timeout and Node-RED's additions.

The additions are ``$flowContext``, ``$globalContext``, ``$env``, ``$clone`` and ``$moment``. An
expression that names ``msg`` itself is given ``{"msg": message}``, as in Node-RED for old flows.
"""

import base64
import json
import re
from collections.abc import Callable, Mapping, Sequence
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from functools import lru_cache, partial
from pathlib import PurePath
from typing import Any
from uuid import UUID

from vgd_kernel.model.context import DEFAULT_STORE, Context
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.message import UNDEFINED, Message, clone_value
from vgd_kernel.toolkit.js.jsonata_reference import HOLE, ReferenceExpression
from vgd_kernel.toolkit.js.jsonata_rewriting import Token, replaced, tokens, with_moment_calls
from vgd_kernel.toolkit.js.jsonata_selectors import (
    LEGACY,
    Evaluate,
    Formula,
    compile_selector,
    fits_float,
)
from vgd_kernel.toolkit.js.kinds import ArrayValue
from vgd_kernel.toolkit.js.libraries import Moment, MomentLibrary
from vgd_kernel.toolkit.js.text import from_base64
from vgd_kernel.toolkit.js.values import to_json_text
from vgd_kernel.toolkit.values.paths import child_path
from vgd_kernel.toolkit.values.table_values import native_value

TIMEOUT_MS = 5_000
"""The evaluation timeout, which ends an infinite loop."""

_CONTEXT = re.compile(r"\s*\$(flow|global)Context\(\s*([\"'])([A-Za-z_][\w.]*)\2\s*\)\s*\Z")
_LOOKS_INSIDE = (
    r"contains|each|keys|length|lookup|match|pad|replace|sift|split|spread|substring\w*|\w+case"
)

_ADVICE = "expected a JSONata expression such as payload.value * 2. Fix the expression."

_MOMENT_MARK = "_isAMomentObject"
_MOMENT_TEXT = re.compile(r'\{"' + _MOMENT_MARK + r'":(\d+)\}')

_INT_LIMIT = 2**63
"""An integer of this size becomes a float when an input needs markers."""

_MARK = "\ue000held"
_WRITTEN = re.compile(rf'\{{\s*"{_MARK}":\s*([0-9]+)\s*\}}')
_PRINTED = (date, time, timedelta, PurePath, Decimal, UUID)
_JSON_ITEM = re.compile(r'(?:": ?|^\[|[:\[,]\[|[\[,]\n +|["}\]],|\[[^ ]*,)\Z')
"""Matches the end of the text before a value that is part of a list or an object."""


_CALL = re.compile(
    r"""\$(?:flow|global)Context\(\s*(["'])[\w.]+\1\s*(?P<store>,\s*(["'])\w+\3\s*)?(?P<end>\))"""
    r"(?P<names>(?:\.(?:[A-Za-z_]\w*(?=[\s.,;:)\[\]{}&=<>!?*/+-]|\Z)|`[^`]+`)(?!\s*\())*)"
    r"(?:\[(?P<index>-?\d{1,6})\])?"
)
_NAME = re.compile(r"`([^`]+)`|(\w+)")
_REPEATABLE = frozenset({"$", "$$", "$lowercase", "$split", "$string", "$substring", "$uppercase"})


def _register(expression: Any, ctx: Context, stashes: list[Stash]) -> None:
    def context_value(scope: Any, path: str, store: Any = None, keys: Any = ()) -> dict[str, Any]:
        context = ctx.context(scope)
        get = partial(context.get, store=store or DEFAULT_STORE)
        is_part = keys and path.partition(".")[0] not in context.seed
        value = selection(get, path, keys) if is_part else get(path)
        if value is UNDEFINED:
            return {}
        return {"v": stashes[0].hide(value)}

    def env(name: str) -> Any:
        value = ctx.env(name)
        value = "" if value is UNDEFINED else value
        return stashes[0].hide(value)

    expression.register("env", env)
    for scope in ("flow", "global"):
        for name in (f"{scope}Context", f"_{scope}Context"):  # the first calls the second
            expression.register(name, partial(context_value, scope))


def _register_builtins(expression: ReferenceExpression) -> None:
    """Register ``$clone``, and the Base64 functions that jsonata.js takes from its host."""

    def encode(arguments: dict[str, str]) -> dict[str, str]:
        return {"v": base64.b64encode(bytes(ord(each) & 255 for each in arguments["0"])).decode()}

    def decode(arguments: dict[str, str]) -> dict[str, str]:
        return {"v": from_base64(arguments["0"]).decode("latin-1")}

    expression.register("clone", lambda value, *_: clone_value(value))
    expression.register("_base64encode", encode)
    expression.register("_base64decode", decode)


def compile_jsonata(text: str, ctx: Context | None = None) -> Evaluate:
    """Return a closure that evaluates an expression against a message.

    The result is ``UNDEFINED`` when the expression finds nothing.

    Args:
        ctx: Gives the context stores and the environment; without it those functions are unknown.

    Raises:
        ExpressionError: The expression does not parse.
    """
    value = _CONTEXT.match(text)
    if value is not None and ctx is not None:
        scope: Any = value[1]
        context, key = ctx.context(scope), value[3]
        return lambda msg, bindings=None: context.get(key)
    library = partial(_compiled, ctx=ctx, moments=None)
    if formula := Formula.parse(text):
        return formula.evaluator(library)
    if ctx is None or "$moment" not in text:
        return compile_selector(text, library) or library(text)
    moments = Moments(ctx)
    return moments.around(_compiled(text, ctx, moments))


def _compiled(text: str, ctx: Context | None, moments: Moments | None) -> Evaluate:
    stashes: list[Stash] = []
    source = with_selections(text)
    expression = ReferenceExpression(with_moment_calls(source) if moments else source, TIMEOUT_MS)
    _register_builtins(expression)
    if ctx is not None:
        _register(expression, ctx, stashes)
    if moments is not None:
        moments.register(expression)
    try:
        expression.parse()
    except ExpressionError as error:
        raise ExpressionError(str(error), advice=_ADVICE) from None
    legacy, warn = bool(LEGACY.search(text)), _table_warning(text, ctx)

    def evaluate(msg: Message, bindings: dict[str, Any] | None = None) -> Any:
        stashes[:] = [stash := Stash()]
        if moments is not None:
            moments.stash = stash
        try:
            data = {"msg": msg} if legacy else msg
            result = expression.evaluate(data, bindings, stash.hide, stash.original)
        finally:
            stashes.clear()
            warn(stash)
        return stash.show(result) if stash.values else result

    return evaluate


class Moments:
    """Implements ``$moment`` for one expression. In Node-RED it returns moment.js objects.

    The library supports only JSON, so a moment is represented by its index, in an expression that
    `jsonata_rewriting` has rewritten.

    Attributes:
        stash: Holds the dates of the message, if it has any.
    """

    def __init__(self, ctx: Context) -> None:
        self.stash = Stash()
        self._held: list[Moment] = []
        self._library = MomentLibrary(ctx)

    def register(self, expression: Any) -> None:
        """Register the functions that create moments and call their methods."""
        expression.register("_moment", self._make)
        expression.register("moment", self._make_from_positional)  # for use as a value
        expression.register("_call", self._call)

    def around(self, evaluate: Callable[..., Any]) -> Callable[..., Any]:
        """Wrap an evaluation so that it starts without moments and converts them at the end."""

        def evaluate_with_moments(msg: Message, bindings: dict[str, Any] | None = None) -> Any:
            self._held.clear()
            return self.result(evaluate(msg, bindings))

        return evaluate_with_moments

    def _decode_arguments(self, arguments: Mapping[str, Any]) -> list[Any]:
        count = max(map(int, arguments), default=-1) + 1
        return [
            self._from_marker(self.stash.show(arguments.get(str(n), UNDEFINED)))
            for n in range(count)
        ]

    def _from_marker(self, value: Any) -> Any:
        if isinstance(value, dict) and _MOMENT_MARK in value:
            return self._held[int(value[_MOMENT_MARK])]
        return value

    def _to_marker(self, value: Any) -> Any:
        if not isinstance(value, Moment):
            return value
        if value not in self._held:
            self._held.append(value)
        return {_MOMENT_MARK: self._held.index(value)}

    def _make(self, arguments: Mapping[str, Any]) -> Any:
        return self._call(None, arguments)

    def _make_from_positional(self, *arguments: Any) -> Any:
        return self._make({str(place): value for place, value in enumerate(arguments)})

    def _call(self, method: str | None, arguments: Mapping[str, Any]) -> Any:
        try:
            return self._to_marker(self._library.call(method, *self._decode_arguments(arguments)))
        except ExpressionError as error:
            raise ValueError(str(error)) from None

    def result(self, value: Any) -> Any:
        """Return a result with its moments as dates, or as ISO strings inside strings."""
        if isinstance(value, dict):
            moment = self._from_marker(value)
            if isinstance(moment, Moment):
                return moment.date()
            return {key: self.result(item) for key, item in value.items()}
        if isinstance(value, list):
            return [self.result(item) for item in value]
        if isinstance(value, str) and _MOMENT_MARK in value:
            return _MOMENT_TEXT.sub(lambda match: f'"{self._iso(int(match[1]))}"', value)
        return value

    def _iso(self, number: int) -> str:
        return str(self._library.call("toISOString", self._held[number]))


class Stash:
    """Holds the values of one evaluation that JSONata cannot: Buffers, dates, requests, cycles.

    Each is replaced by a marker object with one key. So ``$type`` sees an object, as in jsonata.js,
    and the value can be found again in a string that was built from it.
    """

    def __init__(self) -> None:
        self.values: list[Any] = []
        self.table_keys: list[str] = []
        self.opaque_keys: list[str] = []  # of buffers and dates
        self._around: set[int] = set()
        self._originals: dict[int, tuple[Any, Any]] = {}

    def hide(self, value: Any) -> Any:
        """Return a value with markers in place of unsupported values.

        Raises:
            ExpressionError: It is nested too deeply.
        """
        try:
            return self._hidden(value)
        except RecursionError:
            advice = "expected at most a few hundred levels. Extract the part that you need first."
            raise ExpressionError("The message is nested too deeply", advice=advice) from None

    def _hidden(self, value: Any, key: Any = None) -> Any:
        if type(value) is int and not -_INT_LIMIT < value < _INT_LIMIT:
            return float(value)  # JavaScript has only floats
        if value is None or value is UNDEFINED or isinstance(value, (str, bool, int, float)):
            return value
        if not isinstance(value, (Mapping, list, tuple)) or id(value) in self._around:
            if isinstance(value, Decimal) and fits_float(value):
                return float(value)
            if isinstance(own := native_value(value), (int, float)) and value.dtype.kind != "m":
                return self._hidden(own)
            if isinstance(key, str) and hasattr(type(value), "itertuples"):
                self.table_keys.append(key)
            elif isinstance(key, str) and isinstance(value, (bytes, bytearray, datetime)):
                self.opaque_keys.append(key)
            self.values.append(value)
            return {_MARK: len(self.values) - 1}
        self._around.add(id(value))
        copied: Any
        if isinstance(value, Mapping):
            copied = {str(name): self._hidden(item, name) for name, item in value.items()}
        elif isinstance(value, ArrayValue):
            own = value.properties()
            copied = [self._hidden(own.get(str(index), HOLE)) for index in range(len(value))]
        else:
            copied = [self._hidden(item) for item in value]
        self._around.discard(id(value))
        self._originals[id(copied)] = value, copied  # or its ID could be reused
        return copied

    def original(self, copied: Any) -> Any:
        """Return a marker for an object or array of the input, which `hide` may have copied."""
        value, _ = self._originals.get(id(copied), (copied, None))
        if not isinstance(value, (dict, list)) or (type(value) is dict and _MARK in value):
            return self.hide(copied)
        self.values.append(value)
        return {_MARK: len(self.values) - 1}

    def _written(self, match: re.Match[str]) -> str:
        """Return a marked value as JSON, or as Python prints it if JavaScript has no such type."""
        value = native_value(self.values[int(match[1])])
        if isinstance(value, datetime) or not isinstance(value, _PRINTED):
            return to_json_text(value)
        is_in_json = _JSON_ITEM.search(match.string, max(match.start() - 80, 0), match.start())
        return to_json_text(str(value)) if is_in_json else str(value)

    def show(self, value: Any) -> Any:
        """Return a result with its markers restored. Inside a string, they become JSON."""
        if isinstance(value, str):
            return _WRITTEN.sub(self._written, value)
        if isinstance(value, dict):
            if _MARK in value:
                return self.values[int(value[_MARK])]
            return {key: self.show(item) for key, item in value.items()}
        return [self.show(item) for item in value] if isinstance(value, list) else value


def _table_warning(text: str, ctx: Context | None) -> Callable[[Stash], None]:
    """Return a function that warns, once for each key, if an expression looks into a marker."""

    @lru_cache
    def check(key: str) -> None:
        name = re.escape(key)
        inside = rf"\b{name}\s*[.\[{{]|\$(count|map|filter|sort)\([\w.\s]*\b{name}\s*[,)]"
        if ctx is not None and re.search(inside, text):
            ctx.log(
                f'JSONata cannot read the DataFrame in "{key}". Convert it to rows with a '
                "dataframe node first.",
                level="warn",
            )

    @lru_cache
    def check_opaque(key: str) -> None:
        name = rf"\b{re.escape(key)}\b"
        inside = rf"{name}\s*\.\s*(?:[*`\"']|length\b|\w+\()|\$(?:{_LOOKS_INSIDE})\(.*{name}(?!\.)"
        if ctx is not None and re.search(inside, text, re.DOTALL):
            ctx.log(
                f'Unlike in Node-RED, JSONata cannot look into the buffer or date in "{key}", or '
                "into its text. Use a function node for that.",
                level="warn",
            )

    def warn(stash: Stash) -> None:
        for key in stash.opaque_keys:
            check_opaque(key)
        for key in stash.table_keys:
            check(key)

    return warn


def with_selections(expression: str) -> str:
    """Return an expression whose context functions get the selected keys as a third argument.

    JSONata then gets only that part of a context value. The library copies whatever it receives,
    so one entry would otherwise cost as much as all of them.

    >>> with_selections('$flowContext("a").b[-1].c')
    '$flowContext("a","",["b",-1]).b[-1].c'
    >>> with_selections('$lookup($globalContext("a", "file"), topic)')
    '$lookup($globalContext("a", "file",[( topic)]), topic)'
    """
    parts = list(tokens(expression)) if "Context(" in expression else []
    if any(part.text == "@" or (part.text == "%" and not part.after_value) for part in parts):
        return expression  # later steps may go back to a parent
    changes = []
    for place, part in enumerate(parts):
        before = "".join(each.text for each in parts[max(0, place - 2) : place])
        if before == "~>" or not (call := _CALL.match(expression, part.start)):
            continue
        keys = [json.dumps(quoted or name) for quoted, name in _NAME.findall(call["names"])]
        if call["index"]:
            keys.append(call["index"])
        elif before == "$lookup(":
            keys += _last_argument(expression[call.end() :].lstrip())
        if keys:
            store = "" if call["store"] else ',""'
            end = Token(")", call.start("end"), is_pattern=False, after_value=True)
            changes.append((end, f"{store},[{','.join(keys)}])"))
    return replaced(expression, changes)


def _last_argument(rest: str) -> list[str]:
    """Return the argument in a text such as ``, topic) + 1``, if it may be evaluated twice."""
    if not rest.startswith(","):
        return []
    depth, previous = 0, ""
    for part in tokens(rest):
        is_call = part.text == "(" and part.after_value and previous not in _REPEATABLE
        if is_call or part.text in ("~", "{") or (part.text == "," and part.start and not depth):
            break
        if (depth := depth + (part.text == "(") - (part.text == ")")) < 0:
            return [f"({rest[1 : part.start]})"]
        previous = part.text
    return []


def selection(get: Callable[[str], Any], path: str, keys: Sequence[Any]) -> Any:
    """Return the value at a path, without the siblings of some keys below it."""
    paths = [path]
    for key in keys:
        if (child := child_path(paths[-1], key)) is None:
            break
        paths.append(child)
    depth = len(paths) - 1
    value = _list_for(get, paths[-1], keys[depth]) if depth < len(keys) else get(paths[-1])
    if value is UNDEFINED or any(key.isdigit() for key in keys[:depth]):
        for level, parent in enumerate(paths[:-1]):  # JSONata applies a name to each list item
            if get(f"{parent}.length") is not UNDEFINED:
                depth, value = level, get(parent)
                break
    if value is UNDEFINED:
        return UNDEFINED
    for key in reversed(keys[:depth]):
        value = {key: value}
    return value


def _list_for(get: Callable[[str], Any], path: str, index: Any) -> Any:
    """Return a list with the right item at an index; for anything else, the whole value."""
    length = get(f"{path}.length")
    if type(index) is int and type(length) is int and -length <= index < length:
        item = get(f"{path}[{index % length}]")
        if type(item) in (dict, float):  # an integer could be the byte of a Buffer
            return [None] * index + [item] + [None] * (-1 - index)
    return get(path)
