"""Validates values against a JSON Schema, and reports errors in the format of Node-RED's ajv."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any

from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.system.json_schema import import_jsonschema
from vgd_kernel.toolkit.js.values import to_json_text, to_text

Finding = dict[str, Any]
"""``instancePath``, ``schemaPath``, ``keyword``, ``params`` and ``message``."""

_LIMITS = {"minimum": ">=", "maximum": "<=", "exclusiveMinimum": ">", "exclusiveMaximum": "<"}
_COUNTED = {
    "minLength": ("fewer", "characters"), "maxLength": ("more", "characters"),
    "minItems": ("fewer", "items"), "maxItems": ("more", "items"),
    "minProperties": ("fewer", "properties"), "maxProperties": ("more", "properties"),
}  # fmt: skip

_SCHEMAS = frozenset({"not", "if", "then", "else", "propertyNames", "contains"})
_LISTS = frozenset({"anyOf", "oneOf", "allOf"})
_MAPS = frozenset({"properties", "patternProperties", "definitions", "$defs"})
_OTHERS = frozenset({
    "$schema", "$id", "$vocabulary", "$comment", "$ref", "type", "nullable", "multipleOf",
    "maximum", "minimum", "exclusiveMaximum", "exclusiveMinimum", "maxLength", "minLength",
    "pattern", "maxProperties", "minProperties", "required", "maxItems", "minItems",
    "uniqueItems", "const", "enum", "additionalProperties", "dependencies", "items",
    "additionalItems", "title", "description", "default", "deprecated", "readOnly",
    "writeOnly", "examples", "contentMediaType", "contentEncoding", "contentSchema",
})  # fmt: skip
_KNOWN = _SCHEMAS | _LISTS | _MAPS | _OTHERS
_INTO = frozenset({"properties", "patternProperties", "items"})


def compile_schema(schema: Any) -> Callable[[Any], list[Finding]]:
    """Return a function that lists a value's validation errors. Remote schemas are not fetched.

    Raises:
        ExpressionError: The schema is invalid or refers to an external one.
    """
    import_jsonschema()
    import jsonschema  # type: ignore[import-untyped]  # heavy, so only here; it has no stubs
    import referencing
    from referencing.exceptions import Unresolvable

    failed = ExpressionError("JSON Schema error: failed to compile schema")
    if not is_known(schema):
        raise failed
    plain = jsonschema.validators.validator_for(schema, default=jsonschema.Draft7Validator)
    cls = jsonschema.validators.extend(plain, {"$ref": partial(_follow, plain.VALIDATORS["$ref"])})
    try:
        plain.check_schema(schema)
    except jsonschema.SchemaError, RecursionError:
        raise failed from None
    validator = cls(schema, registry=referencing.Registry())

    def validate(value: Any) -> list[Finding]:
        try:
            errors = sorted(validator.iter_errors(value), key=lambda error: len(error.path))
            return with_outer(errors, [_findings(error) for error in errors])
        except Unresolvable:
            raise failed from None

    return validate


def findings_text(findings: list[Finding]) -> str:
    """Return validation errors as one line."""
    return ", ".join(f"data{item['instancePath']} {item['message']}" for item in findings)


def _follow(refer: Any, validator: Any, target: str, *rest: Any) -> Iterator[Any]:
    """Resolve a ``$ref``, and record the target's schema path on each error."""
    for error in refer(validator, target, *rest):
        if not getattr(error, "below", ""):
            error.below = target + pointer(error.relative_schema_path)
        yield error


def _findings(error: Any) -> list[Finding]:
    keyword, limit = str(error.validator), error.validator_value
    base = {
        "instancePath": pointer(error.absolute_path),
        "schemaPath": getattr(error, "below", "") or "#" + pointer(error.absolute_schema_path),
        "keyword": keyword,
    }
    if "propertyNames" in error.absolute_schema_path:
        base["propertyName"] = error.instance
    if keyword == "additionalProperties" and isinstance(error.instance, dict):
        known = error.schema.get("properties", {})
        extra = [key for key in error.instance if key not in known]
        message = "must NOT have additional properties"
        return [{**base, "params": {"additionalProperty": k}, "message": message} for k in extra]
    inner = [finding for cause in error.context or () for finding in _findings(cause)]
    params, message = _described(keyword, limit, error)
    return [*inner, {**base, "params": params, "message": message}]


def _described(keyword: str, limit: Any, error: Any) -> tuple[dict[str, Any], str]:
    """Return ajv's parameters and message for an error."""
    if keyword == "type":
        kind = ",".join(limit) if isinstance(limit, list) else limit
        return {"type": limit}, f"must be {kind}"
    if keyword == "required":
        missing = next((key for key in limit if f"{key!r} is" in error.message), "")
        return {"missingProperty": missing}, f"must have required property '{missing}'"
    if keyword in _LIMITS:
        sign = _LIMITS[keyword]
        return {"comparison": sign, "limit": limit}, f"must be {sign} {to_text(limit)}"
    if keyword in _COUNTED:
        less, what = _COUNTED[keyword]
        return {"limit": limit}, f"must NOT have {less} than {to_text(limit)} {what}"
    if keyword == "uniqueItems":
        one, two = _equal_items(error.instance, error.schema)
        text = f"must NOT have duplicate items (items ## {two} and {one} are identical)"
        return {"i": one, "j": two}, text
    if keyword == "oneOf":
        failed = {cause.schema_path[0] for cause in error.context}
        passing = [index for index in range(len(limit)) if index not in failed][:2]
        return {"passingSchemas": passing or None}, "must match exactly one schema in oneOf"
    if keyword == "dependencies":
        return _dependency(limit, error.instance, error.message)
    simple = {
        "enum": ({"allowedValues": limit}, "must be equal to one of the allowed values"),
        "const": ({"allowedValue": limit}, "must be equal to constant"),
        "pattern": ({"pattern": limit}, f'must match pattern "{limit}"'),
        "multipleOf": ({"multipleOf": limit}, f"must be multiple of {to_text(limit)}"),
        "format": ({"format": limit}, f'must match format "{limit}"'),
        "anyOf": ({}, "must match a schema in anyOf"),
        "contains": ({"minContains": 1}, "must contain at least 1 valid item(s)"),
        "not": ({}, "must NOT be valid"),
    }
    return simple.get(keyword, ({keyword: limit}, f"must pass {keyword} {to_json_text(limit)}"))


def _dependency(limit: Any, instance: Any, message: str) -> tuple[dict[str, Any], str]:
    """Return ajv's parameters and message for a missing dependent property."""
    for name, needed in limit.items():
        if not isinstance(needed, list) or name not in instance:
            continue
        for missing in needed:
            if missing not in instance and message == f"{missing!r} is a dependency of {name!r}":
                count, names = len(needed), ", ".join(needed)
                what = "property" if count == 1 else "properties"
                params = {"property": name, "missingProperty": missing, "depsCount": count}
                text = f"must have {what} {names} when property {name} is present"
                return {**params, "deps": names}, text
    return {}, message


def _equal_items(items: list[Any], schema: Any) -> tuple[int, int]:
    """Return the indices of two equal items, as ajv finds them.

    It looks for items of plain types in a table, from the end; it compares others one by one.
    """
    typed = schema.get("items") if isinstance(schema, dict) else None
    types = typed.get("type") if isinstance(typed, dict) else None
    names = types if isinstance(types, list) else [types]
    plain = bool(types) and "object" not in names and "array" not in names
    for later in range(len(items) - 1, -1, -1):
        others = range(later + 1, len(items)) if plain else range(later - 1, -1, -1)
        for other in others:
            if items[later] == items[other]:
                return later, other
    raise AssertionError("a list whose items are unique was refused")


# Emulation of ajv's schema restrictions and summary errors.


def pointer(path: Any) -> str:
    return "".join("/" + to_text(key).replace("~", "~0").replace("/", "~1") for key in path)


def is_known(schema: Any) -> bool:
    """Return whether a schema has only keywords of draft 7 that ajv knows without plug-ins.

    It refuses others, and with them ``format``, whose checks are plug-ins.
    """
    if not isinstance(schema, dict):
        return isinstance(schema, bool)
    if not _KNOWN.issuperset(schema):
        return False
    if "if" in schema and not ("then" in schema or "else" in schema):
        return False
    return all(map(is_known, _inner(schema)))


def _inner(schema: dict[str, Any]) -> Iterator[Any]:
    for key, value in schema.items():
        if key in _SCHEMAS or key == "additionalProperties":
            yield value
        elif key in _LISTS and isinstance(value, list):
            yield from value
        elif key in _MAPS and isinstance(value, dict):
            yield from value.values()
        elif key == "items":
            yield from value if isinstance(value, list) else [value]


def with_outer(errors: Sequence[Any], groups: list[list[dict[str, Any]]]) -> list[dict[str, Any]]:
    """Flatten the errors, adding ajv's summary error after each ``if`` or ``propertyNames``."""
    flattened: list[dict[str, Any]] = []
    outer = [_outer(error) for error in errors]
    for index, findings in enumerate(groups):
        flattened += findings
        here = outer[index]
        if here is not None and here not in outer[index + 1 :]:
            flattened.append(here)
    return flattened


def _outer(error: Any) -> dict[str, Any] | None:
    path, place = list(error.absolute_schema_path), list(error.absolute_path)
    for index, key in enumerate(path):
        before, after = path[:index], path[index + 1 :]
        deeper = sum(item in _INTO for item in after)
        instance = pointer(place[: len(place) - deeper])
        if key == "propertyNames":
            return {
                "instancePath": instance,
                "schemaPath": f"#{pointer(before)}/propertyNames",
                "keyword": "propertyNames",
                "params": {"propertyName": error.instance},
                "message": "property name must be valid",
            }
        if key in ("then", "else") and (not before or before[-1] not in _INTO):
            return {
                "instancePath": instance,
                "schemaPath": f"#{pointer(before)}/if",
                "keyword": "if",
                "params": {"failingKeyword": key},
                "message": f'must match "{key}" schema',
            }
    return None
