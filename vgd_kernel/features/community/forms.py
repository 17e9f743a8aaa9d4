"""A generated form for a community node, from the fields and the HTML of its own form."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from selectolax.lexbor import LexborHTMLParser, LexborNode

from vgd_kernel.model.node import DOCUMENT_FIELDS, TYPED_INPUTS

_INPUT = re.compile(r"node-(?:config-)?input-(.+)")
_TYPE_NAME = re.compile(r"[^|\[\]]+")
_BLOCKED = DOCUMENT_FIELDS | {"credentials"}


class OwnForm:
    """Converts a type's original HTML form, as ``describe.js`` reports it, into JSON Schema."""

    def __init__(self, facts: Mapping[str, Any]) -> None:
        self._facts = facts
        self._page = LexborHTMLParser(facts["form"])
        self._inputs = self._by_field("[id]", "id")
        self._labels = self._by_field("label[for]", "for")
        self._keys = {field["key"] for field in facts["fields"]}
        self._typed = {key: self._typed_hint(key, typed) for key, typed in facts["typed"].items()}

    def properties(self) -> dict[str, dict[str, Any]]:
        """Return the JSON Schema of each field, with its default, in the order of the form."""
        fields = {field["key"]: field for field in self._facts["fields"]}
        order = dict.fromkeys(key for key in ("name", *self._inputs, *fields) if key in fields)
        schemas = {key: self._property(fields[key]) for key in order if key not in _BLOCKED}
        for key, hint in self._typed.items():
            if hint and key in schemas and hint["typeField"] in schemas:
                half = schemas[hint["typeField"]]
                half["x-vgd"] = {"widget": "hidden"}
                half["default"] = half["default"] or hint["type"]
        return schemas

    def credential_labels(self) -> tuple[tuple[str, str], ...]:
        """Return the name of each credential that has a label, with that label."""
        keys = (each["key"] for each in self._facts["credentials"])
        return tuple((key, self._title(key)) for key in keys if key in self._labels)

    def _by_field(self, selector: str, attribute: str) -> dict[str, LexborNode]:
        elements: dict[str, LexborNode] = {}
        for element in self._page.css(selector):
            if match := _INPUT.fullmatch(element.attributes.get(attribute) or ""):
                elements.setdefault(match[1], element)
        return elements

    def _property(self, field: Mapping[str, Any]) -> dict[str, Any]:
        key, value = field["key"], field.get("value")
        element = self._inputs.get(key)
        schema: dict[str, Any] = {"title": self._title(key), "default": value}
        if element is not None and (placeholder := self._placeholder(element)):
            schema["description"] = placeholder
        kind = (element.attributes.get("type") or element.tag) if element is not None else ""
        if _TYPE_NAME.fullmatch(field["configType"]):
            hint = {
                "widget": "config",
                "type": field["configType"],
                "required": field["isRequired"],
            }
            return schema | {"type": "string", "default": "", "x-vgd": hint}
        if isinstance(value, (list, dict)):
            return schema
        if kind == "checkbox" or (isinstance(value, bool) and kind != "select"):
            return schema | {"type": "boolean", "default": bool(value) and value != "false"}
        if typed := self._typed.get(key):
            return schema | {"default": "" if value is None else value, "x-vgd": typed}
        if choices := self._choices(key):
            is_number = type(value) is int and all(map(str.isdecimal, choices))
            hint = {"widget": "choice", "labels": choices, "number": is_number}
            is_unset = value is None or (value == "" and "" not in choices)
            default = next(iter(choices)) if is_unset else value
            return schema | {"default": default, "x-vgd": hint}
        if type(value) in (int, float) and kind in ("", "number", "range"):
            return schema | {"type": "number"}
        # Node-RED's forms store numbers as strings, and flow files contain both
        schema |= {
            "anyOf": [{"type": "string"}, {"type": "number"}],
            "default": "" if value is None else value,
        }
        if kind == "textarea" or "\n" in str(value) or (kind == "hidden" and self._has_editor()):
            schema["x-vgd"] = {"widget": "code", "language": "text"}
        return schema

    def _has_editor(self) -> bool:
        return self._page.css_first(".node-text-editor") is not None

    def _typed_hint(self, key: str, typed: Mapping[str, Any]) -> dict[str, Any] | None:
        candidates = (typed["typeField"], f"{key}Type", f"{key}_type", f"{key}type")
        type_field = next((name for name in candidates if name in self._keys), "")
        if not type_field or typed["choices"]:
            return None
        types = typed["types"] or list(TYPED_INPUTS)
        default = typed["default"] or types[0]
        return {"widget": "typed", "typeField": type_field, "types": types, "type": default}

    def _choices(self, key: str) -> dict[str, str]:
        if pairs := self._facts["typed"].get(key, {}).get("choices"):
            return {value: label or value for value, label in pairs}
        element = self._inputs.get(key)
        options = element.css("option") if element is not None and element.tag == "select" else ()
        values = {option.attributes.get("value", option.text()) or "": option for option in options}
        return {value: self._text(option) or value for value, option in values.items()}

    def _title(self, key: str) -> str:
        label = self._labels.get(key)
        own = self._text(label).rstrip(":") if label is not None else ""
        words = re.sub(r"(?<=[a-z])(?=[A-Z])|[_-]+", " ", key).strip()
        return own or words.capitalize()

    def _text(self, element: LexborNode) -> str:
        """Return an element's visible text, in English if the form is translated."""
        keys = [each.attributes.get("data-i18n") for each in (element, *element.css("[data-i18n]"))]
        texts = dict.fromkeys(self._facts["texts"].get(key, "") for key in keys)
        return " ".join((" ".join(texts).strip() or element.text()).split())

    def _placeholder(self, element: LexborNode) -> str:
        key = (element.attributes.get("data-i18n") or "").removeprefix("[placeholder]")
        return str(self._facts["texts"].get(key) or element.attributes.get("placeholder") or "")
