r"""InfluxDB's line protocol, which VictoriaMetrics reads too.

Source: InfluxData, "Line protocol reference". It cannot express a line break in a name or a tag, or
a backslash at their end. So a break becomes the two characters ``\n``, as in the official clients,
and such a backslash is followed by a space. No string can inject another tag or line.
"""

from __future__ import annotations

import math
import re
from collections.abc import Mapping
from functools import lru_cache
from typing import Any

from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.js.values import to_text
from vgd_kernel.model.message import UNDEFINED

MOST_NS = 2**63 - 2
"""The latest time that InfluxDB accepts, in the year 2262; the earliest is its negative."""

_BREAKS = {"\n": "\\n", "\r": "\\r", "\t": "\\t"}
_IN_MEASUREMENT = str.maketrans({",": "\\,", " ": "\\ ", **_BREAKS})
_IN_KEY = str.maketrans({",": "\\,", " ": "\\ ", "=": "\\=", **_BREAKS})
_IN_TEXT = str.maketrans({"\\": "\\\\", '"': '\\"', "\n": "\\n"})
_INTEGER = re.compile(r"-?[0-9]{1,19}i")


def line(measurement: str, tags: Mapping[str, Any], fields: Mapping[str, Any], time_ns: int) -> str:
    """Return one point in line protocol.

    Numbers are floats, so that 20 and 20.5 fit into one field; a string like ``"20i"`` is an
    integer. Empty tags and fields without a value (null, NaN, infinity) are omitted.

    Raises:
        MessageError: No field is left, or a name, a value or the time cannot be written.
    """
    if not measurement or measurement.startswith("#"):
        raise MessageError(
            f'Invalid measurement "{measurement}". Set a name that does not start with # in the '
            "node or in msg.measurement."
        )
    if abs(time_ns) > MOST_NS:
        raise MessageError(
            f"The timestamp is {time_ns / 1000000000.0:.4g} s after 1970, outside the years 1677 "
            "to 2262. Check the time unit and the clock."
        )
    values = [(key, _value(key, value)) for key, value in fields.items()]
    field_set = ",".join(f"{_key(str(key))}={text}" for key, text in values if text)
    if not field_set:
        raise MessageError(
            "The point has no field with a value. At least one must be a number, string or "
            "boolean. Filter out such messages."
        )
    pairs = sorted((str(key), to_text(tag)) for key, tag in tags.items() if not _is_empty(tag))
    tag_set = "".join(f",{_key(key)}={_key(tag)}" for key, tag in pairs)
    return f"{_closed(measurement.translate(_IN_MEASUREMENT))}{tag_set} {field_set} {time_ns}"


def _is_empty(value: Any) -> bool:
    return value is None or value is UNDEFINED or (isinstance(value, str) and not value)


@lru_cache(maxsize=16384)
def _key(text: str) -> str:
    if not text:
        raise MessageError("A tag or field has an empty name. Give it a name.")
    return _closed(text.translate(_IN_KEY))


def _closed(escaped: str) -> str:
    return f"{escaped}\\ " if escaped.endswith("\\") else escaped


def _value(key: str, value: Any) -> str:
    """Format a field's value; a missing one becomes an empty string."""
    if getattr(value, "shape", None) == ():  # a scalar of NumPy
        value = value.item()
    if value is None or value is UNDEFINED:
        return ""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, str):
        return value if _INTEGER.fullmatch(value) else f'"{value.translate(_IN_TEXT)}"'
    if isinstance(value, (int, float)):
        return repr(float(value)) if abs(value) < 1e308 and not math.isnan(value) else ""
    raise MessageError(
        f'The field "{key}" is a {type(value).__name__}, but must be a number, string or boolean. '
        "Flatten it, or convert it to text with a json node."
    )
