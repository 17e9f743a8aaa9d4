"""Evaluates JSONata with jsonata.js in V8, where the faster ``jsonatapy`` is absent or differs.

The JavaScript side is ``labextension/libraries/jsonata.mjs``.
"""

import json
import re
from collections.abc import Callable
from itertools import count
from typing import Any

from vgd_kernel.model.errors import NodeMemoryError, NodeTimeoutError
from vgd_kernel.model.js.jsonata_errors import JsonataError, jsonata_error
from vgd_kernel.model.js.libraries import process_engine
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.model.services import JavaScript, JavaScriptFactory

_NUMBER = "\ue000number"
_STRING_OR_NONFINITE = re.compile(r'"(?:[^"\\]|\\.)*+"|(NaN|-?Infinity)')

_GRACE_S = 5.0
"""jsonata.js checks its time between steps. After this much more, a single step is stopped."""

_idle: list[JavaScript] = []
"""An evaluation has an isolate to itself, because others may run in threads, or in its ``$env``."""

_numbers = count()


def _isolate() -> JavaScript:
    try:
        return _idle.pop()
    except IndexError:
        isolate: JavaScript = process_engine(JavaScriptFactory).isolate(f"jsonata {next(_numbers)}")
    isolate.provide("jsonata")
    return isolate


def _encode(value: Any) -> bytes:
    text = json.dumps(value)
    if "NaN" in text or "Infinity" in text:
        text = _STRING_OR_NONFINITE.sub(
            lambda match: json.dumps({_NUMBER: match[1]}) if match[1] else match[0], text
        )
    return text.encode()


def _decode(text: bytes) -> Any:
    if _NUMBER.encode() not in text:
        return json.loads(text)
    return json.loads(text, object_hook=lambda it: float(it[_NUMBER]) if _NUMBER in it else it)


class ReferenceExpression:
    """An expression that takes and returns JSON values."""

    def __init__(self, source: str, timeout_ms: int) -> None:
        """Start without functions; register them, and then call `parse`."""
        self._source, self._timeout_ms = source, timeout_ms
        self._functions: dict[str, Callable[..., Any]] = {}
        self._definition = ""

    def register(self, name: str, function: Callable[..., Any]) -> None:
        self._functions[name] = function

    def register_override(self, name: str, function: Callable[..., Any]) -> None:
        """Do nothing: the built-in functions of jsonata.js need no corrections."""

    def parse(self) -> None:
        """Prepare the expression.

        Raises:
            JsonataError: It has a syntax error.
        """
        self._definition = json.dumps(
            {"source": self._source, "functions": [*self._functions], "timeout": self._timeout_ms}
        )
        self._enter(_encode([self._definition]))

    def evaluate(
        self, data: Any, bindings: dict[str, Any] | None, hide: Callable[[Any], Any]
    ) -> Any:
        """Return the result, or ``UNDEFINED``; ``hide`` replaces the values that JSON lacks.

        Raises:
            JsonataError: The evaluation failed.
        """
        inputs = [self._definition, data, bindings or {}]
        try:
            request = _encode(inputs)
        except (TypeError, ValueError, RecursionError):
            request = _encode(hide(inputs))
        return self._enter(request)

    def _enter(self, request: bytes) -> Any:
        isolate = _isolate()
        isolate.answer(self._answer)
        try:
            text = isolate.enter(request, timeout_s=self._timeout_ms / 1000 + _GRACE_S, settle=True)
        except BaseException as error:
            isolate.close()
            if isinstance(error, NodeMemoryError):
                raise JsonataError.verbatim(str(error), "") from None
            if isinstance(error, NodeTimeoutError):
                late = f"Evaluation timeout after {self._timeout_ms} milliseconds"
                raise JsonataError.verbatim(f"{late}. Check for infinite loop", "D1012") from None
            raise
        isolate.answer(bytes)  # lets go of the node's context
        _idle.append(isolate)
        try:
            outcome = _decode(text)
        except RecursionError:
            outcome = {"error": "The result is nested too deeply. Return only a part of it."}
        if "error" in outcome:
            raise JsonataError.verbatim(outcome["error"], outcome.get("code", ""))
        return outcome.get("value", UNDEFINED)

    def _answer(self, question: bytes) -> bytes:
        try:
            name, arguments = _decode(question)
            return _encode({"value": self._functions[name](*arguments)})
        except Exception as error:  # noqa: BLE001 - thrown in the expression that called
            return _encode({"error": jsonata_error(str(error), self._source)})
