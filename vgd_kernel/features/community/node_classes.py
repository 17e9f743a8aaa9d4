"""Generates a node class for each type of an npm package: palette entry, form and help."""

from __future__ import annotations

import base64
import inspect
import re
import textwrap
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar

from pydantic import ConfigDict, Field, create_model
from selectolax.lexbor import LexborHTMLParser, LexborNode

from vgd_kernel.features.community.packages import Package
from vgd_kernel.model.catalog.community import Guest, PackageOrigin
from vgd_kernel.model.catalog.labels import Label
from vgd_kernel.model.node import DOCUMENT_FIELDS, TYPED_INPUTS, FindService, NodeSpec, OutputsFrom
from vgd_kernel.services.nodejs.executable import NoNodeJsError

if TYPE_CHECKING:
    from vgd_kernel.features.community.catalogue import Catalogue


PLAIN_COLOR = "#DDDDDD"
"""The color of a type that declares none, or uses a color name."""

ICON_BYTES = 32_768
"""The largest icon that is sent with the palette. Node-RED's are 40 by 60 pixels."""

_IMAGES = {".svg": "svg+xml", ".png": "png", ".gif": "gif"}


class CommunityNode(Guest):
    """A node of an npm package; its fields take any value, as Node-RED's runtime does."""

    # A package's field may have the same name as one of ours, so only aliases are accepted.
    model_config = ConfigDict(populate_by_name=False)
    catalogue: ClassVar[Catalogue]

    def examine(self, service: FindService) -> Iterable[tuple[str, Exception]]:
        """Report a missing Node.js, with installation advice."""
        try:
            self.catalogue.installation.nodejs()
        except NoNodeJsError as error:
            yield (
                "type",
                ValueError(f"This node cannot run here; expected Node.js. {error}"),
            )


def node_classes(
    package: Package, description: Mapping[str, Any], catalogue: Catalogue
) -> dict[str, type[Guest]]:
    """Return a package's node classes by type, given the output of ``describe.js``."""
    return {
        type_name: _node_class(type_name, facts, package, catalogue)
        for type_name, facts in description["types"].items()
    }


def _node_class(
    type_name: str, facts: Mapping[str, Any], package: Package, catalogue: Catalogue
) -> type[Guest]:
    form = FormParser(facts)
    properties = form.properties()
    fields: dict[str, Any] = {
        "name" if key == "name" else f"field_{number}": (
            Any,
            Field(default=schema.pop("default"), alias=key, json_schema_extra=schema),
        )
        for number, (key, schema) in enumerate(properties.items())
    }
    own_help = facts.get("help", "")
    text = inspect.cleandoc(own_help) if facts.get("helpIsMarkdown") else markdown(own_help)
    source = (
        f"`{package.name}`" if package.script else f"the package `{package.name}` {package.version}"
    )
    cls = create_model(
        re.sub(r"\W|_", "", type_name.title()) or "Unnamed",
        __base__=CommunityNode,
        __module__=__name__,
        __doc__=f"{text}\n\nFrom {source}.".lstrip(),
        **fields,
    )
    cls.spec = _spec(type_name, facts, properties, package)
    cls.origin = replace(_origin(facts, package), credential_labels=form.credential_labels())
    cls.credential_fields = {
        each["key"]: "password" if each["isSecret"] else "text" for each in facts["credentials"]
    }
    cls.needed_credentials = tuple(c["key"] for c in facts["credentials"] if c["isRequired"])
    cls.catalogue = catalogue
    return cls


def _spec(
    type_name: str, facts: Mapping[str, Any], fields: Mapping[str, Any], package: Package
) -> NodeSpec:
    is_config = facts["category"] == "config"
    outputs = OutputsFrom("outputs") if "outputs" in fields else facts["outputs"]
    if outputs is None:  # an outline does not know them
        outputs = OutputsFrom("wires", "length")
    labels = (text for text in facts["labels"] if text.strip() and "undefined" not in text)
    return NodeSpec(
        type=type_name,
        category=facts["category"] or package.name,
        color=_color(facts["color"]),
        icon="package",
        label=facts["paletteLabel"],
        labels=tuple(map(Label, dict.fromkeys(labels))),
        inputs=1 if not is_config and (facts["inputs"] or "inputs" in fields) else 0,
        outputs=0 if is_config else outputs,
        output_labels=tuple(facts["outputLabels"]) if any(facts["outputLabels"]) else (),
        align_right=facts["alignRight"],
        config=is_config,
        tags=(package.name,),
    )


def _color(css: str) -> str:
    css = css.strip().upper()
    if match := re.fullmatch(r"#([0-9A-F]{3})[0-9A-F]?", css):
        return "#" + "".join(digit * 2 for digit in match[1])
    if re.fullmatch(r"#[0-9A-F]{6}([0-9A-F]{2})?", css):
        return css[:7]
    if match := re.match(r"RGBA?\(\s*(\d+)[\s,]+(\d+)[\s,]+(\d+)", css):
        return "#" + "".join(f"{min(int(part), 255):02X}" for part in match.groups())
    return PLAIN_COLOR


def _origin(facts: Mapping[str, Any], package: Package) -> PackageOrigin:
    icon, html = facts["icon"], Path(facts["html"])
    file = html.parent / "icons" / (Path(icon).name or "none")
    url = _data_url(file.with_suffix(".svg")) or _data_url(file)  # Node-RED prefers SVG, too
    folder = str(package.folder)
    return PackageOrigin(package.name, package.version, folder, facts["set"], str(html), icon, url)


def _data_url(file: Path) -> str:
    with suppress(OSError, KeyError, ValueError):
        kind = _IMAGES[file.suffix.lower()]
        if file.stat().st_size <= ICON_BYTES:
            return f"data:image/{kind};base64,{base64.b64encode(file.read_bytes()).decode()}"
    return ""


_AROUND = {"b": "**", "strong": "**", "i": "*", "em": "*"}
_BLOCKS = frozenset({"p", "div", "ul", "ol", "dl", "table", "tr", "section", "blockquote"})
_MAX_DEPTH = 60


def markdown(html: str) -> str:
    r"""Convert a node's HTML help to Markdown: headings, paragraphs, lists, links and code.

    >>> markdown("<p>Sends <code>a</code>.</p><ul><li>one</li></ul>")
    'Sends `a`.\n\n- one'
    """
    body = LexborHTMLParser(html).body
    text = _inside(body, 0) if body is not None else ""
    text = re.sub(r"(?m)^(- .*?:) +", r"\1 ", text)
    return re.sub(r"\n{3,}", "\n\n", re.sub(r"(?m) +$|^ (?=\S)", "", text)).strip()


def _inside(element: LexborNode, depth: int) -> str:
    if depth > _MAX_DEPTH:
        return element.text()
    return "".join(_element(child, depth + 1) for child in element.iter(include_text=True))


def _element(element: LexborNode, depth: int) -> str:
    tag = element.tag or ""
    if tag == "-text":
        return re.sub(r"\s+", " ", element.text())
    if tag in ("script", "style", "-comment"):
        return ""
    if tag == "pre":
        return f"\n\n```\n{textwrap.dedent(element.text()).strip()}\n```\n\n"
    if tag == "code":
        return f"`{' '.join(element.text().split())}`"
    inner = _inside(element, depth)
    line = " ".join(inner.split())
    link = element.attributes.get("href") or ""
    if tag == "a" and link.startswith(("https://", "http://")):
        return f"[{line}]({link})"
    if tag in _AROUND and line:
        return f"{_AROUND[tag]}{line}{_AROUND[tag]}"
    if re.fullmatch(r"h[1-6]", tag):
        return f"\n\n**{line}**\n\n"
    if "property-type" in (element.attributes.get("class") or ""):
        return f" ({line})"
    marks = {
        "li": f"\n- {line}",
        "dt": f"\n- {line}:",
        "dd": f" {line}",
        "br": "\n",
        "td": f"{line} ",
    }
    return marks.get(tag, f"\n\n{inner}\n\n" if tag in _BLOCKS else inner)


_INPUT = re.compile(r"node-(?:config-)?input-(.+)")
_TYPE_NAME = re.compile(r"[^|\[\]]+")
_BLOCKED = DOCUMENT_FIELDS | {"credentials"}


class FormParser:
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
