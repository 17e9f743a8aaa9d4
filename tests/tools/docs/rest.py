"""The reference of the REST API, out of its OpenAPI description."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from docs.tables import code, heading, table
from vgd_server import openapi

METHODS = ("get", "put", "post", "patch", "delete")


def operations(spec: Mapping[str, Any]) -> Iterator[tuple[str, str, Mapping[str, Any]]]:
    """Yield method, path and operation; parameters of the path are in each."""
    for path, item in spec["paths"].items():
        for method in METHODS:
            if method in item:
                parameters = [*item.get("parameters", ()), *item[method].get("parameters", ())]
                yield method.upper(), path, {**item[method], "parameters": parameters}


def pages() -> Iterator[tuple[str, str]]:
    """Yield the file name and the text."""
    spec = openapi.document()
    parts = [
        "# REST API",
        " ".join(spec["info"]["description"].split()),
        "All paths are relative to `/vgd/api` on the Jupyter server.",
        *(operation(spec, *each) for each in operations(spec)),
        "## Objects",
        *(schema(name, about) for name, about in spec["components"]["schemas"].items()),
    ]
    yield "rest.md", "\n\n".join(parts) + "\n"


def operation(spec: Mapping[str, Any], method: str, path: str, about: Mapping[str, Any]) -> str:
    """Return the text about one operation."""
    parameters = (resolve(spec, each) for each in about["parameters"])
    rows = [
        (f"`{each['name']}`", each["in"], kind(each["schema"]), each.get("description", ""))
        for each in parameters
    ]
    body = resolve(spec, about.get("requestBody", {})).get("content", {})
    for content in body.values():
        rows += [(name, "body", *rest) for name, *rest in fields(content.get("schema", {}))]
    answers = (
        (code(status), resolve(spec, answer).get("description", ""), answer_kind(spec, answer))
        for status, answer in about["responses"].items()
    )
    parts = [
        heading(2, "rest", f"{method} {path}", f"{method} {path}"),
        about["summary"],
        f"Requires the `{about['x-permission']}` permission.",
        table(("Parameter", "Location", "Type", "Description"), rows),
        table(("Status", "Response", "Type"), answers),
    ]
    return "\n\n".join(filter(None, parts))


def schema(name: str, about: Mapping[str, Any]) -> str:
    """Return the text about one object of the API."""
    text = about.get("description", "")
    rows = fields(about)
    return "\n\n".join(
        filter(
            None, [heading(3, "object", name), text, table(("Field", "Type", "Description"), rows)]
        )
    )


def fields(about: Mapping[str, Any]) -> list[tuple[str, str, str]]:
    """Return name, type and description of the properties of a schema."""
    if "$ref" in about:
        return [("Entire body", kind(about), "")]
    found = about.get("properties", {}).items()
    return [(f"`{name}`", kind(each), each.get("description", "")) for name, each in found]


def resolve(spec: Mapping[str, Any], about: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return what a reference stands for."""
    found = about
    for part in str(about.get("$ref", "")).removeprefix("#/").split("/") if "$ref" in about else ():
        found = spec[part] if found is about else found[part]
    return found


def answer_kind(spec: Mapping[str, Any], answer: Mapping[str, Any]) -> str:
    """Return the type of an answer's body."""
    contents = resolve(spec, answer).get("content", {}).values()
    return ", ".join(kind(content.get("schema", {})) for content in contents)


def kind(about: Mapping[str, Any]) -> str:
    """Return the type of a schema; objects of the API are links."""
    if "$ref" in about:
        name = about["$ref"].rpartition("/")[2]
        return f"[{name}](#object-{name.lower()})"
    if "enum" in about:
        return ", ".join(code(value) for value in about["enum"])
    if "const" in about:
        return code(about["const"])
    some = about.get("oneOf") or about.get("anyOf")
    if some:
        return " or ".join(map(kind, some))
    if about.get("type") == "array":
        return f"list of {kind(about.get('items', {})) or 'any'}"
    types = about.get("type", "")
    return types if isinstance(types, str) else " or ".join(types)
