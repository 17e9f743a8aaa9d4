"""Calls the JavaScript libraries that Node-RED's core nodes use: js-yaml, sax and moment."""

import json
from collections.abc import Callable
from typing import Any, Literal

from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import ExpressionError, PlatformError
from vgd_kernel.model.node import FindService
from vgd_kernel.model.python.libraries import entry_points
from vgd_kernel.model.services import JavaScriptFactory

SERVICES_GROUP = "vgd.services"


def engine_for(service: FindService, protocol: type[Any]) -> Any:
    """Return the run's JavaScript engine, or else that of the process.

    So parsers, dates and modules also work in a run that ``engine.start`` began without services.
    """
    try:
        return service(protocol)
    except PlatformError:
        return process_engine(protocol)


def process_engine(protocol: type[Any]) -> Any:
    """Return a JavaScript engine for code that belongs to no run."""
    for point in entry_points(group=SERVICES_GROUP):
        if point.name == "builtin":
            return point.load()()[protocol]
    raise PlatformError("No JavaScript engine is registered. Reinstall visualgriddev.")


def library(ctx: Context, name: Literal["moment", "xml", "yaml"]) -> Callable[..., Any]:
    """Return the function of a library, which is loaded for the first call.

    It takes and gives values of JSON, and raises `ExpressionError` with the message of what the
    library throws. Its JavaScript side is ``labextension/libraries/NAME.mjs``.
    """
    enter: Callable[[bytes], bytes] | None = None

    def call(*arguments: Any) -> Any:
        nonlocal enter
        if enter is None:
            enter = engine_for(ctx.service, JavaScriptFactory).library(name)
        succeeded, result = json.loads(enter(json.dumps(arguments, default=str).encode()))
        if not succeeded:
            raise ExpressionError(result)
        return result

    return call
