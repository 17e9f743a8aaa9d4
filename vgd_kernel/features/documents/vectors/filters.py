"""Translates metadata filters in the syntax of Chroma and MongoDB to SQL.

``{"kind": "manual", "year": {"$gte": 2020}}`` asks for both. A field that holds a list matches when
one of its items does. Keys and values only ever reach SQLite as parameters.

A number equals the text that spells it, so ``"80331"`` finds ``80331`` and the reverse; likewise
``true`` and ``"true"``. Two texts are equal only if they are identical: ``"007"`` is not ``"7"``.
"""

import json
import math
import re
from collections.abc import Mapping, Sequence
from decimal import Decimal
from typing import Any

from vgd_kernel.model.errors import FlowError

MAX_DEPTH = 8
MAX_CONDITIONS = 100
MAX_VALUES = 10_000

_COMPARISONS = {"$gt": ">", "$gte": ">=", "$lt": "<", "$lte": "<="}
_OPERATORS = ("$eq", "$ne", "$in", "$nin", *_COMPARISONS, "$glob")
_NUMBER = re.compile(r"-?[0-9]{1,18}(\.[0-9]{1,18})?")
_ALL = "SELECT id FROM vgd_chunks WHERE collection = ?1"


class Filter:
    """A metadata filter, compiled to an SQL query for the IDs of the matching chunks."""

    def __init__(self, collection: int, where: Mapping[str, Any]) -> None:
        """Translate a filter.

        Raises:
            FlowError: It is no filter, or too large.
        """
        self.parameters: list[Any] = [collection]
        self._conditions = self._values = 0
        self.sql = self._all_of(where, 1)

    def _all_of(self, where: Any, depth: int) -> str:
        if not isinstance(where, Mapping):
            raise _refused(where, 'an object such as {"year": {"$gte": 2020}}')
        if depth > MAX_DEPTH:
            raise _refused("deep nesting", f"at most {MAX_DEPTH} levels")
        parts = [self._entry(str(key), value, depth) for key, value in where.items()]
        return self._joined("INTERSECT", parts or [_ALL])

    def _entry(self, key: str, value: Any, depth: int) -> str:
        if key in ("$and", "$or"):
            if not isinstance(value, (list, tuple)) or not value:
                raise _refused(value, f"a list of filters after {key}")
            parts = [self._all_of(each, depth + 1) for each in value]
            return self._joined("INTERSECT" if key == "$and" else "UNION", parts)
        if key.startswith("$"):
            raise _refused(key, "the name of a field, $and or $or")
        if not isinstance(value, Mapping) or not value:
            value = {"$in" if isinstance(value, (list, tuple)) else "$eq": value}
        return self._joined("INTERSECT", [self._test(key, *pair) for pair in value.items()])

    def _test(self, key: str, operator: str, value: Any) -> str:
        if operator not in _OPERATORS:
            raise _refused(operator, f"one of {', '.join(_OPERATORS)}")
        if operator in _COMPARISONS:
            test = self._comparison(_COMPARISONS[operator], self._checked(value))
        elif operator == "$glob":
            test = f"CAST(value AS TEXT) GLOB {self._bind(self._checked(value))}"
        else:
            values = value if operator in ("$in", "$nin") else [value]
            if not isinstance(values, (list, tuple)):
                raise _refused(value, f"a list after {operator}")
            equal = json.dumps(
                [same for each in values for same in _equivalents(self._checked(each))]
            )
            test = f"value IN (SELECT value FROM json_each({self._bind(equal)}))"  # noqa: S608 - a placeholder
        field = f"SELECT chunk FROM vgd_fields WHERE collection = ?1 AND key = {self._bind(key)}"  # noqa: S608 - a placeholder
        matching = f"{field} AND ({test})"
        return f"{_ALL} EXCEPT {matching}" if operator in ("$ne", "$nin") else matching

    def _comparison(self, sign: str, bound: str | float) -> str:
        """Compare numerically if both sides parse as numbers, and otherwise only strings."""
        number = number_in(bound) if isinstance(bound, str) else bound
        as_text = f"value {sign} {self._bind(bound)}" if isinstance(bound, str) else "0"
        if number is None:
            return f"value >= '' AND {as_text}"  # SQLite sorts all numbers before all text
        test = f"{sign} {self._bind(number)}"
        return f"iif(value < '', value {test}, coalesce(vgd_number(value) {test}, {as_text}))"

    def _checked(self, value: Any) -> str | float:
        if getattr(value, "ndim", None) == 0:  # a NumPy scalar, as a table's cell is
            value = value.item()
        if not isinstance(value, (str, int, float)):
            raise _refused(value, "a string, a number, true or false")
        self._values += 1
        if self._values > MAX_VALUES:
            raise _refused("too many values", f"at most {MAX_VALUES:,}")
        return str(value) if isinstance(value, int) and abs(value) >= 2**63 else value

    def _bind(self, value: str | float) -> str:
        self.parameters.append(value)
        return f"?{len(self.parameters)}"

    def _joined(self, operator: str, parts: Sequence[str]) -> str:
        self._conditions += len(parts) - 1
        if self._conditions >= MAX_CONDITIONS:
            raise _refused("too many conditions", f"at most {MAX_CONDITIONS}")
        if len(parts) == 1:
            return parts[0]
        return f" {operator} ".join(f"SELECT * FROM ({part})" for part in parts)  # noqa: S608 - own SQL


def number_in(text: Any = None, /, *_: Any) -> int | float | None:
    """Parse a string as a number, or return None; in SQL this is ``vgd_number``."""
    if not isinstance(text, str) or not _NUMBER.fullmatch(text):
        return None
    return float(text) if "." in text else int(text)


def _equivalents(value: str | float) -> list[str | float]:
    """Return all string and numeric forms that count as equal to a filter value."""
    if isinstance(value, bool):
        return [value, str(value), str(value).lower(), str(value).upper()]
    if isinstance(value, str):
        if value.lower() in ("true", "false"):
            return [value, value.lower() == "true"]
        number = number_in(value)
        return [value, number] if number is not None and value in _equivalents(number) else [value]
    if not math.isfinite(value):
        return []
    whole, _, decimals = f"{Decimal(str(value)):f}".partition(".")
    texts = (f"{whole}.{decimals.rstrip('0').ljust(places, '0')}" for places in range(7))
    return [value, *dict.fromkeys(text.rstrip(".") for text in texts)]


def _refused(seen: Any, expected: str) -> FlowError:
    return FlowError(f"Invalid filter: got {str(seen)[:60]!r}; expected {expected}.")
