"""Wraps moment.js, which Node-RED's typed input ``date`` and JSONata's ``$moment`` use."""

import datetime
from dataclasses import dataclass
from typing import Any

from vgd_kernel.model.context import Context
from vgd_kernel.model.js.libraries import library
from vgd_kernel.model.js.values import to_milliseconds
from vgd_kernel.model.message import UNDEFINED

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
        except (OverflowError, ValueError):
            return UNDEFINED


class MomentLibrary:
    """moment.js with its zones and languages, on the clock of a run."""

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
