"""Validates a function node's JavaScript or TypeScript, and builds the script that defines it.

It also strips TypeScript's types, and decides whether the node's modules need Node.js.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from vgd_kernel.model.errors import ExpressionError, FlowError, PlatformError, VgdError
from vgd_kernel.model.node import FindService
from vgd_kernel.model.services import JavaScript, JavaScriptFactory, limits_of
from vgd_kernel.nodes.function._javascript.analysis import (
    names_without_declaration,
    without_comments,
)
from vgd_kernel.toolkit.js.libraries import engine_for
from vgd_kernel.toolkit.js.sidecar import FALLBACK_MODULES, ISOLATE_MODULES, Sidecars
from vgd_kernel.toolkit.security.module_rules import module_rules

if TYPE_CHECKING:
    from vgd_kernel.model import Context
    from vgd_kernel.nodes.function.function import Function, Library


_PARAMETERS = (
    "context, flow, global, env, RED, Buffer, util, console, setTimeout, setInterval, "
    "clearTimeout, clearInterval, URL, URLSearchParams, promisify, Date, __libs"
)
_FILE_MODULES = frozenset({"child_process", "fs", "fs/promises"})
"""Modules with file access, which the ``code_files`` setting can disable."""

_MODULE = re.compile(r"(node:|@[\w.~-]+/)?[\w~-][\w.~-]*(/.+)?")

CODES = ("func", "initialize", "finalize")
"""The fields of a function node that hold code."""

_PARSED = "the code was parsed"

LOAD_S = 60.0
"""Time limit for loading npm packages. Large ones read a thousand files."""


def modules_to_load(libs: Sequence[Library]) -> list[str]:
    """Return the modules that an isolate does not have from the start."""
    names = (library.module.removeprefix("node:") for library in libs)
    return [name for name in names if name not in ISOLATE_MODULES]


def runs_in_nodejs(libs: Sequence[Library], service: FindService, *, confined: bool) -> bool:
    """Return whether a function with these modules runs in Node.js rather than in an isolate.

    Raises:
        ExpressionError: There is no Node.js, and the isolate lacks one of the modules.
    """
    if not (modules := modules_to_load(libs)):
        return False
    try:
        engine_for(service, Sidecars).check()
    except PlatformError as error:
        available = FALLBACK_MODULES - _FILE_MODULES if confined else FALLBACK_MODULES
        if not (missing := [name for name in modules if name not in available]):
            return False
        if not (action := error.remedy):
            raise
        advice = (
            f"expected it to be installed for {', '.join(missing)}. {action[0].upper()}{action[1:]}"
        )
        raise ExpressionError(error.seen, advice=advice) from None
    return True


def unloadable(libs: Sequence[Library]) -> str:
    """Return an error message for the first invalid module entry, or an empty string."""
    for library in libs:
        if not _MODULE.fullmatch(library.module) or not library.var.isidentifier():
            return (
                f"Cannot load the module {library.module!r} as {library.var!r}, so the node will "
                "not run. Enter an npm package or a Node.js module, and a variable name."
            )
    return ""


class JavaScriptError(FlowError):
    """An error thrown by the user's JavaScript.

    Attributes:
        code: The ``code`` of a JavaScript error, None when it had none.
        cause: Its ``cause``; the attribute is absent when it had none.
    """

    def __init__(self, details: Mapping[str, Any]) -> None:
        super().__init__(details["message"])
        self.code, self.stack = details.get("code"), details.get("stack", "")
        self.logged_value = details.get("value")
        if "cause" in details:
            self.cause = details["cause"]


_GLOBALS = re.compile(
    r"\b(?:globalThis|prototype|__proto__|this|eval|Function|Reflect|setPrototypeOf)\b|\bdefineP"
    r"|\b(?:Object|Function|Array|String|Number|Boolean|Symbol|Math|JSON|Promise|RegExp|Error|Map|Set)"
    r"\s*(?:\.\s*\w+|\[[^\]]*\])\s*=(?![=>])|\bassign\s*\(\s*[A-Z]"
)
"""Matches code that may change or inspect its globals, and so gets a realm: 0.3 ms, 115 KB."""


def changes_globals(source: str) -> bool:
    """Return whether code, without its comments, may change its globals or look at them."""
    return _GLOBALS.search(source) is not None


_TAKEN = frozenset(_PARAMETERS.split(", ")) | {"node", "__node__"}
"""Names that cannot be used as module variables."""

_STANDARD = """
    AggregateError Array ArrayBuffer Atomics BigInt Boolean DataView Error EvalError Infinity Intl
    Iterator JSON Map Math NaN Number Object Promise Proxy RangeError ReferenceError RegExp Set
    String Symbol SyntaxError TypeError URIError WeakMap WeakRef WeakSet WebAssembly context
    console decodeURI decodeURIComponent encodeURI encodeURIComponent env escape flow global
    globalThis isFinite isNaN parseFloat parseInt undefined unescape util
"""
"""Standard globals, which an implicit declaration must not shadow."""


def check(source: str, isolate: JavaScript) -> None:
    """Check the syntax of a function body; nothing of it runs, even if it closes its function.

    Raises:
        ExpressionError: It does not parse; names the line.
    """
    try:
        isolate.evaluate(f"throw '{_PARSED}'; (async function (msg, node) {{\n{source}\n}})")
    except ExpressionError as error:
        if str(error).endswith(_PARSED):
            return
        text = re.sub(r"line (\d+)", lambda match: f"line {int(match[1]) - 1}", str(error), count=1)
        raise ExpressionError(f"{text}. Fix the JavaScript on that line.") from None


def problems(config: Function, service: FindService) -> Iterator[tuple[str, Exception]]:
    """Yield (field, error) for each problem that prevents a function from starting."""
    yield from syntax_errors(config, service(JavaScriptFactory))
    try:
        runs_in_nodejs(config.libs, service, confined=bool(config.sandbox))
    except ExpressionError as error:
        yield "libs", error


_COMPILE = "(async () => {}).constructor"
"""Parses a body on its own, so that no code can declare anything in the isolate."""


@lru_cache(maxsize=1)
def _parser(engine: JavaScriptFactory) -> JavaScript:
    """Return an isolate that stays open, because creating one takes longer than a check."""
    return engine.isolate("syntax")


def syntax_errors(config: Function, engine: JavaScriptFactory) -> Iterator[tuple[str, Exception]]:
    """Yield (field, error) for each code field that does not parse."""
    with suppress(VgdError):  # a new isolate finds the field and the line
        bodies = json.dumps([getattr(config, name) for name in CODES])
        parser = _parser(engine)  # type: ignore[arg-type]  # a service is hashable
        parser.evaluate(f"{bodies}.forEach(body => {_COMPILE}('msg', 'node', body)); 0")
        return
    try:
        isolate = engine.isolate("examine")
    except PlatformError:  # reported when the node starts
        return
    try:
        for name in CODES:
            try:
                check(getattr(config, name), isolate)
            except ExpressionError as error:
                yield name, error
    finally:
        isolate.close()


def check_modules(libs: Sequence[Library], ctx: Context) -> None:
    """Reject reserved variable names and modules that the settings do not allow.

    Raises:
        FlowError: A name is taken. Each such name is logged, as in Node-RED.
        ExpressionError: A module is invalid, or accesses files while ``code_files`` is off.
    """
    taken, has_conflict = set(_TAKEN), False
    for library in libs:
        if library.var in taken:
            has_conflict = True
            ctx.log(f"Invalid module variable name: {library.var}", level="error")
        taken.add(library.var)
    if has_conflict:
        raise FlowError("Function node failed to load external modules")
    if missing := unloadable(libs):
        raise ExpressionError(f"libs: {missing}")
    for library in libs:
        if refusal := module_rules(ctx.service).refusal(library.module):
            raise ExpressionError(f"libs: {refusal}")
    disabled = _FILE_MODULES.intersection(item.module.removeprefix("node:") for item in libs)
    if disabled and not limits_of(ctx.service).code_files:
        raise ExpressionError(
            f"libs: The module {min(disabled)!r} is disabled by the code_files setting. Use file "
            "nodes to read and write files, or change the setting"
        )


_LINE_END = re.compile("\r\n|[\n\r\u2028\u2029]")
_WAITS = re.compile(r"\bawait\b|\basync\b|\bPromise\b|\.then\s*\(|promisify|evaluate(JSONata|Node)")
_RETURNS_MORE = re.compile(r"\breturn\b(?!\s*(?:[{\[]|(?:msg|null)?\s*(?:[;}]|\Z)))")
"""Matches a return value that may come from a module, and so may be a promise."""


_NEVER_CALL_BACK = frozenset({"os", "path", "querystring", "string_decoder", "url"})


def may_wait(config: Function, *, in_nodejs: bool) -> bool:
    """Return whether a message may be unfinished when the code has returned."""
    if any(library.module.endswith("timers/promises") for library in config.libs):
        return True
    modules = modules_to_load(config.libs)
    if in_nodejs and modules and _RETURNS_MORE.search(config.func):
        return True
    if not in_nodejs and not _NEVER_CALL_BACK.issuperset(modules):
        return True  # in an isolate, callbacks are promises
    return any(map(_WAITS.search, (config.func, config.initialize, config.finalize)))


def definition(key: str, spec: Mapping[str, Any], config: Function, *, waits: bool) -> str:
    """Return the script that defines a node in its isolate.

    Args:
        key: The node's key in the isolate.
        spec: The node's settings for the prelude.
        waits: Whether the code may be asynchronous.
    """
    source = without_comments("\n".join((config.func, config.initialize, config.finalize)))
    libraries = "".join(
        f"const {library.var} = __libs[{index}]; " for index, library in enumerate(config.libs)
    )
    apart = changes_globals(source)
    if not apart:
        implicit = names_without_declaration(source, {library.var for library in config.libs})
        implicit = [name for name in implicit if name not in _STANDARD.split()]
        libraries += f"var {', '.join(implicit)}; " if implicit else ""
    kind = "async function" if waits else "function"
    # The semicolons keep a "use strict" in the code from being a directive, as in Node-RED.
    code = (
        f"(function ({_PARAMETERS}) {{ {libraries} return {{ run: {kind} (msg, node) {{;\n"
        f"{config.func}\n}},\ninit: async function (node) {{;\n{config.initialize}\n}},\n"
        f"close: function (node) {{;\n{config.finalize}\n}} }}; }})"
    )
    lines = [len(_LINE_END.split(getattr(config, name))) for name in CODES]
    spec = {**spec, "lines": lines, "isTypeScript": config.language == "typescript"}
    arguments = (key, spec, apart, code)
    return f"__vgd.define({', '.join(map(json.dumps, arguments))}); 0"


# TypeScript: sucrase strips the types and preserves line numbers.

_POSITION = re.compile(r"(.*) \((\d+):\d+\)", re.DOTALL)


def without_types(config: Function, service: FindService) -> Function:
    """Return a copy of the node with its TypeScript converted to JavaScript.

    Raises:
        ExpressionError: One does not parse; names the line.
    """
    if config.language != "typescript":
        return config
    codes = {name: _stripped(getattr(config, name), service) for name in CODES}
    return config.model_copy(update=codes)


def script_problems(config: Function, service: FindService) -> Iterator[tuple[str, Exception]]:
    """Yield (field, error) for each problem that prevents the code from starting."""
    codes = {}
    if config.language == "typescript":
        for name in CODES:
            try:
                codes[name] = _stripped(getattr(config, name), service)
            except ExpressionError as error:
                codes[name] = ""
                yield name, error
            except PlatformError:  # reported when the node starts
                return
    yield from problems(config.model_copy(update=codes) if codes else config, service)


def _stripped(source: str, service: FindService) -> str:
    if not source.strip():
        return source
    strip = engine_for(service, JavaScriptFactory).library("typescript")
    succeeded, text = json.loads(strip(json.dumps([source]).encode()))
    if succeeded:
        return str(text)
    if (place := _POSITION.fullmatch(text)) is None:
        raise ExpressionError(f"{text}. The TypeScript could not be parsed; simplify the code.")
    raise ExpressionError(
        f"line {place[2]}: SyntaxError: {place[1]}. Fix the TypeScript on that line."
    )
