"""Converts between XML and objects, with the same mapping as Node-RED; see `xml.READING`.

DTDs are ignored: entities declared there are unknown, and nothing is fetched.

expat parses most documents. Those that it rejects or would read differently go to sax, Node-RED's
parser, which knows HTML entities, preserves line breaks and has its own error messages.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any
from xml.parsers import expat

from vgd_kernel.model.errors import ExpressionError, ThrownError

_NAME = "#name"
_CDATA = "#cdata"
_READ_OTHERWISE = re.compile(r"""\r|=\s*"[^"<]*[\n\t]|=\s*'[^'<]*[\n\t]""")
"""Matches what expat would normalize: carriage returns, and whitespace in attributes."""

_DECLARATION = re.compile(r"\A<\?xml.*?\?>", re.DOTALL)


def read_xml(text: str, options: Mapping[str, Any], sax: Callable[[str], Any]) -> Any:
    """Parse a document. Return None if it contains only whitespace.

    Args:
        text: The document.
        options: A value for each key of `xml.READING`.
        sax: The ``xml`` library, which returns a document's parser events.

    Raises:
        ThrownError: The XML is invalid; names the position.
    """
    if not text.strip():
        return None
    if _READ_OTHERWISE.search(text) is None:
        builder = _Builder(options)
        if _read_quickly(text, builder):
            return builder.result
    try:
        events = sax(text)
    except ExpressionError as error:
        raise ThrownError(str(error)) from None
    builder = _Builder(options)
    for event, *details in events:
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
    except (expat.ExpatError, UnicodeEncodeError, _OwnEntityError):
        return builder.finished
    return builder.finished


def _blanked(declaration: re.Match[str]) -> str:
    """Blank the XML declaration, whose encoding no longer applies to decoded text."""
    return re.sub(r"[^\n]", " ", declaration[0])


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
        """Begin an element."""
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
        """Add text to the innermost element."""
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

    def cdata(self) -> None:
        """Note that the innermost element has text even when that is only space."""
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
