"""Reads a package's node types statically, for packages whose code must not run yet.

The result has the same shape as that of ``scripts/describe.js``, without computed values.
"""

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from selectolax.lexbor import LexborHTMLParser

from vgd_kernel.features.community.js_literals import expressions, literal, tokenize
from vgd_kernel.features.community.packages import Package

_JSON_FILE = re.compile(r"""["']/?([\w./-]+\.json)["']""")


def outline(package: Package) -> dict[str, Any]:
    """Return the description of a package without running any of its code."""
    sets = {Path(package.script).stem: package.script}
    if not package.script:
        sets = _object(_object(_json(package.folder / "package.json"), "node-red"), "nodes")
    types = {}
    for name, path in sets.items():
        script = package.folder / path
        for kind, facts in _types(script, package):
            types[kind] = {"set": name, "html": str(script.with_suffix(".html")), **facts}
    problem = "they are computed by its code, so they are unknown until you run or deploy the flow"
    return {"types": types, "problems": [problem]}


def _types(script: Path, package: Package) -> Iterator[tuple[str, dict[str, Any]]]:
    forms, helps, codes = {}, {}, []
    for element in LexborHTMLParser(_read(script.with_suffix(".html"))).css("script"):
        attributes, text = element.attributes, element.text()
        if kind := attributes.get("data-template-name"):
            forms[kind] = text
        elif kind := attributes.get("data-help-name"):
            helps[kind] = {
                "help": text,
                "helpIsMarkdown": "markdown" in str(attributes.get("type")),
            }
        else:
            resource = (attributes.get("src") or "").partition(f"resources/{package.name}/")[2]
            file = package.folder / "resources" / resource.partition("?")[0]
            codes.append(_read(file) if resource else text)
    runtime = _read(script)
    definitions: dict[str, Any] = {kind: {} for kind in (*forms, *dict(_registered(runtime)))}
    for code in codes:
        definitions |= _registered(code)
    if "registerSubflow" in runtime:
        definitions |= _subflows(script, runtime)
    for kind, definition in definitions.items():
        yield kind, _facts(definition, forms.get(kind, "")) | helps.get(kind, {})


def _registered(code: str) -> Iterator[tuple[str, dict[str, Any]]]:
    tokens = tokenize(code) if "registerType" in code else []
    for at in (at for at, word in enumerate(tokens) if word == "registerType"):
        match [*map(literal, expressions(tokens, at + 2))]:
            case [str(kind), definition, *_] if kind:
                yield kind, definition if isinstance(definition, dict) else {}


def _subflows(script: Path, code: str) -> Iterator[tuple[str, dict[str, Any]]]:
    for name in _JSON_FILE.findall(code):
        match subflow := _json(script.parent / name):
            case {"type": "subflow", "id": id}:
                yield _text(_object(subflow, "meta"), "type") or f"sf:{id}", {}


def _facts(definition: Mapping[str, Any], form: str) -> dict[str, Any]:
    fields, secrets = _object(definition, "defaults"), _object(definition, "credentials")
    outputs = definition.get("outputs")
    implied_category = "config" if "node-config-input-" in form else ""
    return {
        **{key: _text(definition, key) for key in ("color", "icon", "paletteLabel")},
        "category": _text(definition, "category") or implied_category,
        "alignRight": definition.get("align") == "right",
        "inputs": definition.get("inputs") != 0,
        "outputs": outputs if type(outputs) is int and 0 <= outputs <= 1000 and fields else None,
        "fields": [_field(key, _object(fields, key)) for key in fields],
        "credentials": [_field(key, _object(secrets, key)) for key in secrets],
        "form": form,
        "outputLabels": [],
        "labels": [],
        "typed": {},
        "texts": {},
    }


def _field(key: str, field: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "key": key,
        "value": field.get("value"),
        "configType": _text(field, "type"),
        "isSecret": field.get("type") != "text",
        "isRequired": field.get("required") is True,
    }


def _object(parent: Any, key: str) -> dict[str, Any]:
    value = parent.get(key) if isinstance(parent, dict) else None
    return value if isinstance(value, dict) else {}


def _text(parent: Mapping[str, Any], key: str) -> str:
    return value if isinstance(value := parent.get(key), str) else ""


def _read(file: Path) -> str:
    with suppress(OSError, ValueError):
        if file.is_file():
            return file.read_text("utf-8-sig", errors="replace")
    return ""


def _json(file: Path) -> Any:
    with suppress(ValueError, RecursionError):
        return json.loads(_read(file))
    return None
