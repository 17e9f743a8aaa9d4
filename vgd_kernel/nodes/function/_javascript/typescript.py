"""TypeScript: sucrase strips the types and preserves line numbers."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import TYPE_CHECKING

from vgd_kernel.model.errors import ExpressionError, PlatformError
from vgd_kernel.model.js.libraries import engine_for
from vgd_kernel.model.node import FindService
from vgd_kernel.model.services import JavaScriptFactory
from vgd_kernel.nodes.function._javascript.code import CODES, findings

if TYPE_CHECKING:
    from vgd_kernel.nodes.function.function import Function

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


def script_findings(config: Function, service: FindService) -> Iterator[tuple[str, Exception]]:
    """Yield (field, error) for each problem that prevents the code from starting."""
    codes = {}
    for name in CODES if config.language == "typescript" else ():
        try:
            codes[name] = _stripped(getattr(config, name), service)
        except ExpressionError as error:
            codes[name] = ""
            yield name, error
        except PlatformError:  # reported when the node starts
            return
    yield from findings(config.model_copy(update=codes) if codes else config, service)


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
