"""Evaluates JSONata with jsonata.js in V8.

The JavaScript side is ``labextension/libraries/jsonata.mjs``.
"""

import json
import re
from collections.abc import Callable
from functools import partial, reduce
from itertools import count
from typing import Any

from vgd_kernel.model.errors import NodeMemoryError, NodeTimeoutError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.model.services import JavaScript, JavaScriptFactory
from vgd_kernel.toolkit.js.jsonata_errors import JsonataError
from vgd_kernel.toolkit.js.libraries import process_engine

Convert = Callable[[Any], Any]

_NUMBER = "\ue000number"
HOLE = {_NUMBER: "hole"}
"""Stands for a missing item of a sparse array in an input."""
_INPUT = "\ue000input"
_STRING_OR_NONFINITE = re.compile(r'"[^"\\]*(?:\\.[^"\\]*)*"|(NaN|-?Infinity)')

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


def _tagged(value: Any) -> dict[str, str]:
    if value is not UNDEFINED:
        raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable")
    return {_NUMBER: ""}


def _encode(value: Any, default: Convert | None = _tagged) -> bytes:
    text = json.dumps(value, default=default)
    if "NaN" in text or "Infinity" in text:
        text = _STRING_OR_NONFINITE.sub(
            lambda match: json.dumps({_NUMBER: match[1]}) if match[1] else match[0], text
        )
    return text.encode()


def _decode(text: bytes, find: Convert = list) -> Any:
    """Parse JSON with tags; ``find`` returns the input at a path."""

    def revived(value: dict[str, Any]) -> Any:
        if _NUMBER in value:
            return float(value[_NUMBER]) if value[_NUMBER] else UNDEFINED
        return find(value[_INPUT]) if _INPUT in value else value

    return json.loads(text, object_hook=revived if "\ue000".encode() in text else None)


def _child(parent: Any, key: Any) -> Any:
    """Return an item by the key that it has in JSON, where all keys are strings."""
    if isinstance(parent, dict) and key not in parent:
        return next(item for own, item in parent.items() if json.dumps(own) == key)
    return parent[key]


class ReferenceExpression:
    """An expression that takes and returns JSON values."""

    def __init__(self, source: str, timeout_ms: int) -> None:
        """Start without functions; register them, and then call `parse`."""
        self._source, self._timeout_ms = source, timeout_ms
        self._functions: dict[str, Callable[..., Any]] = {}
        self._definition = ""

    def register(self, name: str, function: Callable[..., Any]) -> None:
        self._functions[name] = function

    def parse(self) -> None:
        """Prepare the expression.

        Raises:
            JsonataError: It has a syntax error.
        """
        self._definition = json.dumps(
            {"source": self._source, "functions": [*self._functions], "timeout": self._timeout_ms}
        )
        self._enter(_encode([self._definition]), [], list)

    def evaluate(
        self, data: Any, bindings: dict[str, Any] | None, hide: Convert, original: Convert
    ) -> Any:
        """Return the result, or ``UNDEFINED``.

        Args:
            hide: Replaces the values that JSON lacks.
            original: Replaces each object or array that the result takes from the input.

        Raises:
            JsonataError: The evaluation failed.
        """
        inputs = [data, bindings or {}]
        try:
            request = _encode([self._definition, *inputs], default=None)
        except TypeError, ValueError, RecursionError:
            request = _encode([self._definition, *(inputs := hide(inputs))])
        return self._enter(request, inputs, original)

    def _enter(self, request: bytes, inputs: list[Any], original: Convert) -> Any:
        isolate = _isolate()
        isolate.answer(partial(self._answer, inputs))
        try:
            text = isolate.enter(request, timeout_s=self._timeout_ms / 1000 + _GRACE_S, settle=True)
        except BaseException as error:
            isolate.close()
            if isinstance(error, NodeMemoryError):
                raise JsonataError(str(error)) from None
            if isinstance(error, NodeTimeoutError):
                late = f"Evaluation timeout after {self._timeout_ms} milliseconds"
                raise JsonataError(f"{late}. Check for infinite loop", "D1012") from None
            raise
        isolate.answer(bytes)  # lets go of the node's context
        _idle.append(isolate)
        try:
            outcome = _decode(text, lambda path: original(reduce(_child, path, inputs)))
        except RecursionError:
            outcome = {"error": "The result is nested too deeply. Return only a part of it."}
        if "error" in outcome:
            raise JsonataError(outcome["error"], outcome.get("code", ""))
        return outcome.get("value", UNDEFINED)

    def _answer(self, inputs: list[Any], question: bytes) -> bytes:
        try:
            name, arguments = _decode(question)
            answer = _encode({"value": (value := self._functions[name](*arguments))})
            inputs += [value] if name.endswith("Context") else []
        except Exception as error:  # noqa: BLE001 - thrown in the expression that called
            return _encode({"error": str(error)})
        return answer
