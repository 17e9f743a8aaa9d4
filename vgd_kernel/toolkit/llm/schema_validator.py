"""Checks values against a JSON Schema."""

import copy
import json
from collections.abc import Mapping
from functools import reduce
from itertools import islice
from operator import getitem
from typing import Any

MAX_MISMATCHES = 3
"""The number of mismatches that one error message lists."""


class Validator:
    """Checks values against one schema. References are never fetched from the network.

    Outside the model, use `vgd_kernel.system.json_schema.schema_validator`, which imports faster.
    """

    def __init__(self, schema: Mapping[str, Any]) -> None:
        """Take a JSON Schema of any draft; the newest is assumed."""
        from jsonschema import validators  # type: ignore[import-untyped]  # has no types
        from referencing import Registry

        self._validator = validators.validator_for(schema)(schema, registry=Registry())

    def mismatch(self, value: Any) -> str:
        """Return how a value differs from the schema; empty when it matches."""
        errors = islice(self._validator.iter_errors(value), MAX_MISMATCHES)
        places = ((".".join(map(str, error.path)), error.message[:200]) for error in errors)
        return "; ".join(f"{path}: {text}" if path else text for path, text in places)

    def without_nulls(self, value: Any) -> Any:
        """Return a value without the nulls that stand for omitted properties, if that is valid."""
        if "null" not in json.dumps(value):
            return value
        result, errors = copy.deepcopy(value), list(self._validator.iter_errors(value))
        while errors:
            error = errors.pop()
            errors += error.context
            path = list(error.absolute_path)
            if error.instance is None and path and isinstance(path[-1], str):
                reduce(getitem, path[:-1], result).pop(path[-1], None)
        return value if self.mismatch(result) else result

    def read(self, text: str) -> Any:
        """Return the JSON object in a model's answer, which may have prose or a fence around it.

        An optional property may be null.

        Raises:
            ValueError: There is none, or it does not match; says why.
        """
        answer = text if text.lstrip().startswith("{") else text.rpartition("</think>")[2]
        if "{" not in answer:
            raise ValueError("it is not a JSON object")
        try:
            value, _ = _DECODER.raw_decode(answer, answer.index("{"))
        except (ValueError, RecursionError) as error:
            raise ValueError(f"it is not valid JSON ({error})") from None
        if mismatch := self.mismatch(self.without_nulls(value)):
            raise ValueError(mismatch)
        return value


def _refuse_constant(name: str) -> None:
    raise ValueError(f"{name} is not a JSON number")


_DECODER = json.JSONDecoder(parse_constant=_refuse_constant)
