"""Compiles Node-RED's typed inputs (a value and its type) into getters and setters.

It includes their value parsers: JSON, buffers, environment variables and context keys.

    evaluate = compile_input("payload.value", "msg", ctx)
    evaluate(msg)

Errors that do not depend on a message (in a path, JSON, a pattern or JSONata) are found when the
input is compiled. Source: Node-RED, ``evaluateNodeProperty``.
"""

import datetime
import json
import math
import re
from collections.abc import Callable
from typing import Any, Literal, NoReturn

import msgspec

from vgd_kernel.model.context import DEFAULT_STORE, Context
from vgd_kernel.model.errors import ExpressionError, NodeConfigError, ThrownError, field_problem
from vgd_kernel.model.message import UNDEFINED, Message, copier
from vgd_kernel.toolkit.js.json_errors import json_error
from vgd_kernel.toolkit.js.libraries import MomentLibrary
from vgd_kernel.toolkit.js.regex import compile_regex
from vgd_kernel.toolkit.js.values import to_iso, to_number, to_text
from vgd_kernel.toolkit.values import paths

Evaluate = Callable[[Message], Any]
"""Returns the value for a message. May raise ExpressionError."""

Put = Callable[[Message, Any], bool]
"""Stores a value at a typed input's path. Returns False if a parent cannot hold it."""

Target = Literal["msg", "flow", "global"]

_decode = msgspec.json.Decoder().decode
"""Ten times as fast as the standard library, and the same where it gives a value."""

_NEGATIVE_ZERO = re.compile(r"-0(?=[\s,\]}]|$)")
"""Both parsers read this as the integer 0, which has no sign."""

_STORE = re.compile(r"#:\((\S+?)\)::(.*)\Z", re.DOTALL)
_TRUE = re.compile(r"true\Z", re.IGNORECASE)
_ENV_WHOLE = re.compile(r"\$\{([^}]+)\}\Z")
_ENV_ANY = re.compile(r"\$\{\S+\}")
_ENV_PART = re.compile(r"\$\{([^}]+)\}")


def split_store(key: str) -> tuple[str, str]:
    """Return the store and the path of a context key.

    >>> split_store("#:(file)::a.b"), split_store("a.b")
    (('file', 'a.b'), ('default', 'a.b'))
    """
    match = _STORE.match(key)
    return (match[1], match[2]) if match else (DEFAULT_STORE, key)


def path_text(path: paths.Path, msg: Message) -> str:
    """Return a parsed path as text without ``[msg.…]``, keys taken from the message."""
    parts: list[str] = []
    for key in path:
        step = paths.resolve(msg, key)
        if not parts:
            parts.append(str(step))
        elif isinstance(step, int):
            parts.append(f"[{step}]")
        else:
            parts.append(f"['{step}']" if '"' in step else f'["{step}"]')
    return "".join(parts)


def parse_json(text: str) -> Any:
    """Return ``JSON.parse(text)``.

    Raises:
        ThrownError: Not JSON; says where, in V8's words.
    """
    try:
        if not _NEGATIVE_ZERO.search(text):
            return _decode(text)
    except msgspec.MsgspecError, UnicodeEncodeError, RecursionError:
        pass  # invalid JSON, or a value that msgspec does not support
    try:
        return json.loads(text, parse_int=_integer, parse_constant=_refuse)
    except ValueError, RecursionError:
        advice = "expected valid JSON. Fix the value."
        raise ThrownError(json_error(text), kind="SyntaxError", advice=advice) from None


def _integer(digits: str) -> float:
    return -0.0 if digits == "-0" else int(digits)


def _refuse(name: str) -> NoReturn:
    raise ValueError(name)


def to_buffer(data: Any) -> bytes:
    """Return ``Buffer.from(data)`` of a list of numbers or a text.

    Raises:
        ThrownError: It is something else.
    """
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, list):
        return bytes(_byte(item) for item in data)
    raise ThrownError(
        "Not string or array",
        code="INVALID_BUFFER_DATA",
        advice="expected a JSON array of bytes or a string. Fix the value.",
    )


def _byte(item: Any) -> int:
    number = to_number(item)
    return int(number) & 255 if math.isfinite(number) else 0


def environment_text(value: str, ctx: Context) -> Any:
    """Return what the typed input ``env`` gives: ``NAME``, ``${NAME}`` or ``text ${NAME}``."""

    def look_up(name: str) -> Any:
        variable = ctx.env(name)
        return "" if variable is UNDEFINED else variable

    whole = _ENV_WHOLE.match(value)
    if whole:
        return look_up(whole[1])
    if not _ENV_ANY.search(value):
        return look_up(value)
    return _ENV_PART.sub(lambda match: to_text(look_up(match[1])), value)


def _environment(value: str, ctx: Context) -> Evaluate:
    if _ENV_ANY.search(value):
        return lambda msg: environment_text(value, ctx)
    env = ctx.env

    def look_up(msg: Message) -> Any:
        variable = env(value)
        return "" if variable is UNDEFINED else variable

    return look_up


def _date(value: str, ctx: Context) -> Evaluate:
    def now() -> datetime.datetime:
        return datetime.datetime.fromtimestamp(ctx.time(), datetime.UTC)

    if not value:
        return lambda msg: math.floor(ctx.time() * 1000)
    if value == "object":
        return lambda msg: now()
    if value == "iso":
        return lambda msg: to_iso(now())
    moment = MomentLibrary(ctx)
    return lambda msg: moment.now(value)


def _json(value: str) -> Evaluate:
    constant = parse_json(value)
    if isinstance(constant, (dict, list)):
        copy = copier(constant)
        return lambda msg: copy()
    return lambda msg: constant


def raising(error: ExpressionError) -> Callable[..., Any]:
    """Return a function that raises a copy of an error on every call."""

    def fail(*arguments: Any) -> Any:
        if not isinstance(error, ThrownError):
            raise ExpressionError(str(error), advice=error.advice)
        raise ThrownError(str(error), kind=error.kind, code=error.code, advice=error.advice)

    return fail


def _context_get(scope: Literal["flow", "global"], value: str, ctx: Context) -> Evaluate:
    store, key = split_store(value)
    if not key:
        raise ThrownError("Invalid context key")
    try:
        path = paths.parse(key)
    except ThrownError:
        return lambda msg: UNDEFINED  # as in Node-RED, an invalid path has no value
    context = ctx.context(scope)
    if any(isinstance(part, paths.Reference) for part in path):
        return lambda msg: context.get(path_text(path, msg), store)
    return lambda msg: context.get(key, store)


def compile_input(value: Any, type: str, ctx: Context) -> Evaluate:
    """Return a function that evaluates a typed input for a message.

    As in Node-RED, an invalid value causes an error for every message. Only invalid JSONata raises
    immediately.

    Args:
        value: The value from the form.
        type: One of Node-RED's typed inputs. An unknown type gives the value unchanged.

    Raises:
        ExpressionError: The JSONata does not parse.
    """
    try:
        return _compile_input(value, type, ctx)
    except ThrownError as error:
        return raising(error)


def _compile_input(value: Any, type: str, ctx: Context) -> Evaluate:
    if type == "msg":
        return paths.getter(paths.parse_message_path(to_text(value)), strict=True)
    if type in ("flow", "global"):
        return _context_get("flow" if type == "flow" else "global", to_text(value), ctx)
    if type == "jsonata":
        from vgd_kernel.toolkit.js.jsonata import compile_jsonata  # slow to import

        return compile_jsonata(to_text(value), ctx)
    if type == "env":
        return _environment(to_text(value), ctx)
    if type == "date":
        return _date(to_text(value or ""), ctx)
    if type == "json":
        return _json(to_text(value))
    constant = constant_input(value, type)
    return lambda msg: constant


def constant_input(value: Any, type: str) -> Any:
    """Return the value of a typed input that is the same for every message.

    Raises:
        ExpressionError: The value is wrong for its type.
    """
    match type:
        case "str":  # a variable may have put a long ID here
            return (
                str(value)
                if isinstance(value, int) and 2**53 < abs(value) < 1e21
                else to_text(value)
            )
        case "num":
            return to_number(value)
        case "bool":
            return bool(_TRUE.match(to_text(value)))
        case "bin":
            return to_buffer(parse_json(to_text(value)))
        case "re":
            return compile_regex(to_text(value))
    return value


def with_exact_integer(value: Any, type: str) -> Any:
    """Parse an integer that a ``num`` input would round; for parameters, which may be long IDs."""
    is_long = type == "num" and re.fullmatch(r"\s*[-+]?[0-9]{16,300}\s*", str(value))
    return int(value) if is_long else value


def compile_target(value: str, type: Target, ctx: Context) -> Put:
    """Return a setter for a path in the message, flow context or global context.

    The closure of a wrong path raises a ThrownError.
    """
    try:
        return _compile_target(value, type, ctx)
    except ThrownError as error:
        return raising(error)


def _compile_target(value: str, type: Target, ctx: Context) -> Put:
    if type == "msg":
        keys = paths.parse_message_path(value)
        assign = paths.setter(keys)
        if not any(isinstance(key, paths.Reference) or key in _UNSAFE_KEYS for key in keys):
            return assign
        return lambda msg, item: _is_safe(keys, msg) and assign(msg, item)
    store, key = split_store(value)
    if not key:
        raise ThrownError("Invalid context key")
    path = paths.parse(key)
    context = ctx.context(type)
    nested = any(isinstance(part, paths.Reference) for part in path)
    is_safe = _UNSAFE_KEYS.isdisjoint(path)

    def put(msg: Message, item: Any) -> bool:
        text = path_text(path, msg) if nested else key
        if _is_safe(path, msg) if nested else is_safe:
            context.set(text, item, store)
        return True

    return put


_UNSAFE_KEYS = frozenset({"__proto__", "constructor", "prototype"})
"""Node-RED's nodes set nothing through these keys, which lead to a prototype in JavaScript."""


def is_plain_property(path: str) -> bool:
    """Return whether a path is a name that a node may set in the message without a setter."""
    return path.isidentifier() and path != "msg" and path not in _UNSAFE_KEYS


def _is_safe(path: paths.Path, msg: Message) -> bool:
    return _UNSAFE_KEYS.isdisjoint([paths.resolve(msg, key) for key in path])


def config_error(ctx: Context, field: str, error: Exception) -> NodeConfigError:
    """Convert an error in the value of a field to a `NodeConfigError`."""
    return NodeConfigError((field_problem(ctx.id, ctx.node_type, field, error),))
