"""Parses JSON Schemas and creates their validators, without jsonschema's slow first import."""

import importlib
import json
from collections.abc import Mapping
from typing import Any

from vgd_kernel.system.patches import lazy_iri_grammar
from vgd_kernel.toolkit.llm.schema_validator import Validator


def import_jsonschema() -> None:
    """Import jsonschema, and leave its grammar of IRIs to be loaded on first use."""
    with lazy_iri_grammar():
        importlib.import_module("jsonschema")


def schema_validator(schema: Mapping[str, Any]) -> Validator:
    import_jsonschema()
    return Validator(schema)


def parse_schema(text: str) -> dict[str, Any]:
    """Parse a user's JSON Schema of an object.

    Raises:
        ValueError: It is invalid. The message says what was expected.
    """
    import_jsonschema()
    from jsonschema import SchemaError, validators  # type: ignore[import-untyped]  # has no types

    try:
        schema = json.loads(text)
        if not isinstance(schema, dict) or schema.get("type") != "object":
            raise ValueError('it is missing "type": "object"')
        validators.validator_for(schema).check_schema(schema)
    except (ValueError, SchemaError, RecursionError) as error:
        reason = getattr(error, "message", error)
        raise ValueError(f"the JSON Schema of an object, but {reason}") from None
    return schema
