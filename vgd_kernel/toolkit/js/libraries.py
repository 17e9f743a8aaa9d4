"""Calls the JavaScript libraries that Node-RED's core nodes use: js-yaml, sax and moment.

It also provides the JavaScript engine for code that belongs to no run.
"""

import datetime
import json
from collections.abc import Callable, Mapping
from typing import Any, Literal

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import ExpressionError, PlatformError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.model.node import FindService
from vgd_kernel.model.services import JavaScriptFactory
from vgd_kernel.toolkit.js.kinds import ErrorValue, ObjectValue
from vgd_kernel.toolkit.js.values import in_order, number_text, to_milliseconds, to_text
from vgd_kernel.toolkit.python.libraries import entry_points
from vgd_kernel.toolkit.values.table_values import native_list, native_value

SERVICES_GROUP = "vgd.services"


_EPOCH = datetime.datetime.fromtimestamp(0, datetime.UTC)


@dataclass(eq=False, slots=True)
class Moment:
    """A moment.js object. Its methods change it in place.

    Attributes:
        state: The data from which the library recreates it.
    """

    state: dict[str, Any]

    def date(self) -> Any:
        """Return it as a date; UNDEFINED when it is invalid, or beyond what Python's dates hold."""
        if self.state["ms"] is None:
            return UNDEFINED
        offset = self.state["offset"]
        zone = None if offset is None else datetime.timezone(datetime.timedelta(minutes=offset))
        try:
            return (_EPOCH + datetime.timedelta(milliseconds=self.state["ms"])).astimezone(zone)
        except OverflowError, ValueError:
            return UNDEFINED


class MomentLibrary:
    """moment.js for ``date`` inputs and ``$moment``, with zones and languages, on a run's clock."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        self._call = library(ctx, "moment")

    def call(self, method: str | None, *arguments: Any) -> Any:
        """Call a method of the first argument; with None, ``moment`` itself.

        Raises:
            ExpressionError: There is no such method, or it threw.
        """
        result, state = self._call(self._ctx.time() * 1000, method, *map(_packed, arguments))
        if state is not None:
            arguments[0].state = state
        if result is None:
            return arguments[0]
        if "moment" in result:
            return Moment(result["moment"])
        return float(result["number"]) if "number" in result else result.get("value")

    def now(self, pattern: str) -> str:
        """Return the present time in a format, such as ``D.M.YY [at] HH:mm``."""
        now = _local(self._ctx.time() * 1000)
        return str(self.call("format", now, pattern))


def _local(moment_ms: float) -> Moment:
    return Moment({"ms": moment_ms, "zone": None, "offset": None, "locale": "en"})


def _packed(value: Any) -> dict[str, Any]:
    if type(value) is datetime.date:
        value = value.isoformat()
    if isinstance(value, datetime.datetime):
        value = _local(to_milliseconds(value))
    if isinstance(value, Moment):
        return {"moment": value.state}
    return {} if value is UNDEFINED else {"value": value}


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


def yaml_reader(ctx: Context) -> Callable[[str], Any]:
    """Return a function that parses one YAML document, or returns UNDEFINED if there is none.

    The function raises `ExpressionError` with the position of a syntax error.

    It uses js-yaml 4, Node-RED's library, so that results and errors match. That reads YAML 1.2
    (``yes`` and ``on`` are strings, ``0o17`` is a number) with merge keys, dates and binary. PyYAML
    reads 1.1 and is slower.
    """
    load = library(ctx, "yaml")
    return lambda text: _untagged(load(text), [])


def yaml_writer(ctx: Context) -> Callable[[Any], str]:
    """Return a function that writes an object or array as Node-RED does, with js-yaml.

    The function raises `TypeError` for a value that YAML cannot hold, such as a function.
    """
    dump = library(ctx, "yaml")
    return lambda value: dump(_tagged(value, {}))


def _tagged(value: Any, containers: dict[int, tuple[int, Any]]) -> Any:
    """The inverse of `_untagged`. ``containers`` keeps each one alive, so that its ID is unique."""
    if isinstance(value, ObjectValue) and value.kind == "Uint8Array":
        value = bytes(value.values())
    if isinstance(value, ErrorValue) or (
        isinstance(value, ObjectValue) and value.kind != "instance"
    ):
        raise TypeError("YAML cannot hold this JavaScript object")
    match value := native_list(native_value(value)):
        case None | bool() | str():
            return value
        case int() | float():
            return ["number", number_text(value) if value else str(float(value))]  # keeps -0
        case datetime.datetime():
            return ["date", to_milliseconds(value)]
        case bytes() | bytearray():
            return ["bytes", list(value)]
        case _ if value is UNDEFINED:
            return ["undefined", None]
    if not isinstance(value, (Mapping, list, tuple)):
        raise TypeError(f"YAML cannot hold {type(value).__name__}")
    if id(value) in containers:
        return ["alias", containers[id(value)][0]]
    containers[id(value)] = len(containers), value
    if isinstance(value, Mapping):
        pairs = in_order(value).items()
        return ["map", [[to_text(key), _tagged(item, containers)] for key, item in pairs]]
    return ["list", [_tagged(item, containers) for item in value]]


def _untagged(value: Any, containers: list[Any]) -> Any:
    """Decode a scalar or a ``[kind, content]`` pair; an alias is an index into ``containers``."""
    if not isinstance(value, list):
        return value
    kind, content = value
    match kind:
        case "tree":
            return content
        case "alias":
            return containers[content]
        case "list":
            items: list[Any] = []
            containers.append(items)
            items += [_untagged(item, containers) for item in content]
            return items
        case "map":
            pairs: dict[str, Any] = {}
            containers.append(pairs)
            pairs.update((key, _untagged(item, containers)) for key, item in content)
            return pairs
        case "number":
            return float(content)
        case "date":
            return _date(content)
        case "bytes":
            return ObjectValue.array("Uint8Array", content)
    return UNDEFINED


def _date(moment_ms: int) -> datetime.datetime:
    try:
        return _EPOCH + datetime.timedelta(milliseconds=moment_ms)
    except OverflowError:
        raise ExpressionError("A date is after the year 9999. Put it in quotes") from None
