"""Converts between XML and objects, with the same mapping as Node-RED; see `xml.READING`.

DTDs are ignored: entities declared there are unknown, and nothing is fetched.

expat parses most documents. Those that it rejects go to sax, Node-RED's parser, which knows HTML
entities and has its own error messages.
"""

import datetime
import re
from collections.abc import Callable, Mapping
from typing import Any
from xml.parsers import expat

from vgd_kernel.model import UNDEFINED
from vgd_kernel.model.errors import ExpressionError, ThrownError
from vgd_kernel.toolkit.js.values import in_order, to_text, truthy

_NAME = "#name"
_CDATA = "#cdata"
_DECLARATION = re.compile(r"\A<\?xml.*?\?>", re.DOTALL)


def read_xml(text: str, options: Mapping[str, Any], sax: Callable[[str], Any]) -> Any:
    """Parse a document. Return None if it contains only whitespace.

    Args:
        options: A value for each key of `xml.READING`.
        sax: The ``xml`` library, which returns a document's parser events.

    Raises:
        ThrownError: The XML is invalid; names the position.
    """
    if not text.strip():
        return None
    builder = _Builder(options)
    if _read_quickly(text, builder):
        return builder.result
    builder = _Builder(options)
    for event, *details in sax(text):
        getattr(builder, event)(*details)
    return builder.result


def _read_quickly(text: str, builder: _Builder) -> bool:
    """Parse a document with expat. Return False if that fails."""
    text = _DECLARATION.sub(_blanked, text.removeprefix("\ufeff").lstrip())
    parser = expat.ParserCreate()
    parser.buffer_text = True
    parser.specified_attributes = True
    parser.StartElementHandler = builder.open
    parser.EndElementHandler = builder.close
    parser.CharacterDataHandler = builder.text
    parser.StartCdataSectionHandler = builder.cdata
    parser.EntityDeclHandler = _refuse_entity
    parser.SkippedEntityHandler = _refuse_entity
    try:
        parser.Parse(text, True)
    except expat.ExpatError, UnicodeEncodeError, _OwnEntityError:
        return builder.finished
    return builder.finished


def _blanked(declaration: re.Match[str]) -> str:
    """Blank the XML declaration, whose encoding no longer applies to decoded text."""
    return re.sub(r"[^\n]", " ", declaration[0])


class _InvalidXmlError(ThrownError):
    """Invalid XML. A catch node gets the position as ``error.cause``."""

    def __init__(self, text: str, position: dict[str, Any]) -> None:
        super().__init__(text)
        self.cause = position


class _OwnEntityError(Exception):
    """A document type declares an entity."""


def _refuse_entity(name: str, *details: Any) -> None:
    raise _OwnEntityError(name)


class _Builder:
    """Builds the object while the document is read.

    Attributes:
        result: The object of the root element.
        finished: The root element is closed.
    """

    def __init__(self, options: Mapping[str, Any]) -> None:
        self._options = options
        self._attributes: str = options["attrkey"]
        self._characters: str = options["charkey"]
        self._children: str = options["childkey"]
        self._ordered = options["explicitChildren"] and options["preserveChildrenOrder"]
        self._stack: list[dict[str, Any]] = []
        self.result: Any = None
        self.finished = False

    def open(self, name: str, attributes: dict[str, str]) -> None:
        element: dict[str, Any] = {self._characters: ""}
        if attributes and not self._options["ignoreAttrs"]:
            if self._options["mergeAttrs"]:
                for key, value in attributes.items():
                    self._put(element, key, value)
            else:
                element[self._attributes] = dict(attributes)
        element[_NAME] = name.lower() if self._options["normalizeTags"] else name
        self._stack.append(element)

    def text(self, text: str) -> None:
        if not self._stack:
            return
        element = self._stack[-1]
        element[self._characters] += text
        options = self._options
        shows = options["includeWhiteChars"] or text.strip()
        if self._ordered and options["charsAsChildren"] and shows:
            shown = _normalized(text) if options["normalize"] else text
            child = {_NAME: "__text__", self._characters: shown}
            element.setdefault(self._children, []).append(child)

    def error(self, message: str, position: dict[str, Any]) -> None:
        """Raise the error that sax found."""
        raise _InvalidXmlError(message, position)

    def cdata(self) -> None:
        """Mark the innermost element as having text, even if it is only whitespace."""
        if self._stack:
            self._stack[-1][_CDATA] = True

    def close(self, name: str) -> None:
        """End the innermost element and put it into the one around it."""
        element = self._stack.pop()
        name = element[_NAME]
        if not self._ordered:
            del element[_NAME]
        value = self._value(element, has_cdata=element.pop(_CDATA, False))
        around = self._stack[-1] if self._stack else None
        sorts = self._options["explicitChildren"] and not self._options["mergeAttrs"]
        if sorts and isinstance(value, dict):
            value = self._with_children(value, around)
        if around is not None:
            self._put(around, name, value)
        else:
            self.result = {name: value} if self._options["explicitRoot"] else value
            self.finished = True

    def _value(self, element: dict[str, Any], *, has_cdata: bool) -> Any:
        options, key = self._options, self._characters
        text = element[key]
        if not text.strip() and not has_cdata:
            del element[key]
            if element:
                return element
            return options["emptyTag"] if options["emptyTag"] != "" else text
        if options["trim"]:
            text = text.strip()
        element[key] = _normalized(text) if options["normalize"] else text
        return self._bare(element)

    def _bare(self, element: dict[str, Any]) -> Any:
        """Return the text of an element that holds nothing else."""
        if element.keys() == {self._characters} and not self._options["explicitCharkey"]:
            return element[self._characters]
        return element

    def _with_children(self, value: dict[str, Any], around: dict[str, Any] | None) -> Any:
        """Move child elements below their own key, or into the ordered list of the parent."""
        if self._ordered:
            if around is None:
                return value
            around.setdefault(self._children, []).append(dict(value))
            del value[_NAME]
            return self._bare(value)
        outer = {}
        for key in (self._attributes, self._characters):
            keeps = key == self._attributes or not self._options["charsAsChildren"]
            if keeps and key in value:
                outer[key] = value.pop(key)
        if value:
            outer[self._children] = value
        return outer

    def _put(self, element: dict[str, Any], key: str, value: Any) -> None:
        if key not in element:
            element[key] = [value] if self._options["explicitArray"] else value
        elif isinstance(element[key], list):
            element[key].append(value)
        else:
            element[key] = [element[key], value]


def _normalized(text: str) -> str:
    return re.sub(r"\s{2,}", " ", text).strip()


_FIRST = (
    ":A-Z_a-z\u00c0-\u00d6\u00d8-\u00f6\u00f8-\u02ff\u0370-\u037d\u037f-\u1fff\u200c\u200d"
    "\u2070-\u218f\u2c00-\u2fef\u3001-\ud7ff\uf900-\ufdcf\ufdf0-\ufffd\U00010000-\U000effff"
)
_LEGAL_NAME = re.compile(f"[{_FIRST}][{_FIRST}\\-.0-9\u00b7\u0300-\u036f\u203f\u2040]*\\Z")
_ILLEGAL = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff\ud800-\udfff]")


class _Element:
    """An element: its attributes, its texts and elements in order."""

    __slots__ = ("attributes", "content", "name")

    def __init__(self, name: str) -> None:
        if not _LEGAL_NAME.match(name):
            raise ThrownError("Invalid character in name")
        self.name = name
        self.attributes: dict[str, str] = {}
        self.content: list[_Element | str] = []


class XmlWriter:
    """Serializes objects with one set of options; see `xml.WRITING`."""

    def __init__(self, options: Mapping[str, Any]) -> None:
        self._options = options
        layout = options["renderOpts"] if isinstance(options["renderOpts"], Mapping) else {}
        pretty = truthy(layout.get("pretty", False))
        self._newline = to_text(layout.get("newline", "\n")) if pretty else ""
        self._indent = to_text(layout.get("indent", "  ")) if pretty else ""

    def write(self, value: Any) -> str:
        """Return an object as a document.

        Raises:
            ExpressionError: A name or a character that XML does not allow.
        """
        name = to_text(self._options["rootName"])
        if isinstance(value, list) and len(value) == 1 and name == "root":
            raise ThrownError("Invalid character in name")  # 0, its only key
        if isinstance(value, Mapping) and len(listed := in_order(value)) == 1 and name == "root":
            [(name, value)] = listed.items()
        if value is UNDEFINED:
            raise ThrownError(f"Missing element text. parent: <{name}>")
        root = _Element(to_text(name))
        self._fill(root, value)
        text = "" if self._options["headless"] else self._declaration() + self._newline
        return text + self._rendered(root, 0).removesuffix(self._newline)

    def _declaration(self) -> str:
        option = self._options["xmldec"]
        declared: Mapping[str, Any] = option if isinstance(option, Mapping) else {}
        text = f'<?xml version="{to_text(declared.get("version", "1.0"))}"'
        if declared.get("encoding") is not None:
            text += f' encoding="{to_text(declared["encoding"])}"'
        if declared.get("standalone") is not None:
            text += f' standalone="{"yes" if truthy(declared["standalone"]) else "no"}"'
        return text + "?>"

    def _fill(self, element: _Element, value: Any) -> None:
        if value is None or isinstance(value, datetime.datetime):
            return
        if isinstance(value, list):
            for item in value:
                for key, child in _items(item):
                    self._add(element, key, child)
        elif isinstance(value, bytes) and value:
            raise ThrownError("Invalid character in name")  # 0, its first key
        elif isinstance(value, Mapping):
            for key, child in in_order(value).items():
                self._entry(element, to_text(key), child)
        else:
            element.content.append(self._text(value))

    def _entry(self, element: _Element, key: str, child: Any) -> None:
        if key == self._options["attrkey"]:
            if not isinstance(child, Mapping):
                return
            for name, value in child.items():
                if value is not None and value is not UNDEFINED:
                    element.attributes[_Element(to_text(name)).name] = _attribute(to_text(value))
        elif key == self._options["charkey"]:
            element.content.append(self._text(child))
        else:
            for item in child if isinstance(child, list) else [child]:
                self._add(element, key, item)

    def _add(self, element: _Element, key: str, value: Any) -> None:
        inner = _Element(key)
        element.content.append(inner)
        self._fill(inner, None if value is UNDEFINED else value)

    def _text(self, value: Any) -> str:
        text = to_text(value)
        if self._options["cdata"] and isinstance(value, str) and re.search("[&<>]", text):
            return "<![CDATA[" + text.replace("]]>", "]]]]><![CDATA[>", 1) + "]]>"
        text = _checked(text).replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
        return text.replace("\r", "&#xD;")

    def _rendered(self, element: _Element, level: int) -> str:
        indent, newline = self._indent * level, self._newline
        tag = element.name + "".join(f' {k}="{v}"' for k, v in element.attributes.items())
        if not any(element.content):
            return f"{indent}<{tag}/>{newline}"
        if len(element.content) == 1 and isinstance(element.content[0], str):
            return f"{indent}<{tag}>{element.content[0]}</{element.name}>{newline}"
        inner = "".join(
            f"{indent}{self._indent}{item}{newline}"
            if isinstance(item, str)
            else self._rendered(item, level + 1)
            for item in element.content
        )
        return f"{indent}<{tag}>{newline}{inner}{indent}</{element.name}>{newline}"


def _items(item: Any) -> list[tuple[str, Any]]:
    if isinstance(item, Mapping):
        return [(to_text(key), value) for key, value in in_order(item).items()]
    if isinstance(item, (str, list)):
        return [(str(index), value) for index, value in enumerate(item)]
    return []


def _checked(text: str) -> str:
    match = _ILLEGAL.search(text)
    if match:
        raise ExpressionError(f"Invalid character in string: {text} at index {match.start()}")
    return text


def _attribute(text: str) -> str:
    for character, escaped in (
        ("&", "&amp;"), ("<", "&lt;"), ('"', "&quot;"), ("\t", "&#x9;"), ("\n", "&#xA;"),
        ("\r", "&#xD;"),
    ):  # fmt: skip
        text = text.replace(character, escaped)
    return _checked(text)
