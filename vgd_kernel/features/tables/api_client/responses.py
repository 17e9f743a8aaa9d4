"""Parses the response for one page of an API, and finds its records."""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from vgd_kernel.features.tables.api_client.conventions import CONVENTIONS, HEADER
from vgd_kernel.features.tables.api_client.requests import Request, excerpt
from vgd_kernel.features.tables.formats.options import ROW_KEYS
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.table import quoted
from vgd_kernel.model import UNDEFINED
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.net.http import HttpAnswer

Record = dict[str, Any]

ROOT = "$"
"""The path of the whole response, as in JSONPath."""


@dataclass(frozen=True, slots=True)
class Page:
    """A parsed response.

    Attributes:
        number: Counted from 1, whatever the API calls it.
        records_path: Where the records are in the document.
    """

    number: int
    request: Request
    answer: HttpAnswer
    document: Any
    records_path: str
    records: list[Record]

    def value(self, path: str) -> Any:
        """Return the value at a path in the document, or that of ``header:NAME``, or UNDEFINED."""
        if path.startswith(HEADER):
            return self.answer.headers.get(path.removeprefix(HEADER).strip().lower(), UNDEFINED)
        return value_at(self.document, path)


def parse_page(number: int, request: Request, answer: HttpAnswer, records_path: str) -> Page:
    """Return a page with the records at a path, which is detected if it is empty.

    Raises:
        FlowError: The response has no records. An error must not pass for a day without rows.
    """
    if answer.status == 204:
        return Page(number, request, answer, None, records_path, [])
    page = f"Page {number:,} of {request.address}"
    try:
        document = json.loads(answer.body)
    except ValueError, RecursionError:
        text = f"{page} is not JSON. Check the URL. The response was: {excerpt(answer.body)}"
        raise FlowError(text) from None
    errors = value_at(document, "errors")  # GraphQL reports them with the status 200
    if isinstance(errors, list) and errors and records_path != "errors":
        raise FlowError(f"{page} reports errors: {excerpt(json.dumps(errors).encode())}")
    if value_at(document, "resourceType") == "Bundle":
        # FHIR leaves out an empty list (https://hl7.org/fhir/json.html), and has one of links too.
        document.setdefault("entry", [])
        records_path = records_path or "entry"
    is_error = _reports_error(document) or (
        _has_content(errors) and not _is_in_errors(records_path)
    )
    if is_error and not _has_records(document, records_path):
        raise FlowError(f"{page} reports an error: {excerpt(answer.body)}")
    path = records_path or _detect_path(document, page)
    records = value_at(document, path) if path else UNDEFINED
    if records is None:  # servers written in Go send an empty list as null
        records = []
    elif isinstance(records, dict):
        records = [records]
    if not isinstance(records, list) or not all(isinstance(each, dict) for each in records):
        place = f' at "{path}"' if path else ""
        raise FieldError(
            f'{page} has no list of objects{place}. Enter its path in "Records", or {ROOT} to read '
            f"the response as one row. The response was: {excerpt(answer.body)}",
            field="records",
        )
    return Page(number, request, answer, document, path, records)


def _reports_error(document: Any) -> bool:
    """Return whether a body is an error in the form of a known API."""
    if isinstance(document, list) and len(document) > 1:
        return False
    for convention in CONVENTIONS.values():
        if any(_is_error(value_at(document, path)) for path in convention.errors):
            return True
        for path, values in convention.error_values.items():
            value = value_at(document, path)
            if any(type(value) is type(each) and value == each for each in values):
                return True
    return False


def _is_error(value: Any) -> bool:
    """Return whether the value of a field such as ``error`` is more than its placeholder."""
    if isinstance(value, dict):
        return value.get("code") not in (0, "0") and any(value.values())
    return value is not UNDEFINED and bool(value) and value != "0"


def _has_content(errors: Any) -> bool:
    """Return whether the field ``errors`` is a text or an object that says something."""
    if isinstance(errors, dict):
        return _is_error(dict(leaves(errors)))
    return isinstance(errors, str) and _is_error(errors.strip())


def _is_in_errors(path: str) -> bool:
    return path.removeprefix(f"{ROOT}.").partition(".")[0] == "errors"


def _has_records(document: Any, records_path: str) -> bool:
    paths = [records_path] if records_path else _likely_paths(document)
    values = (value_at(document, path) for path in paths)
    return any(value is not UNDEFINED and value for value in values)


def _detect_path(document: Any, page: str) -> str:
    """Choose a list by its name alone, so that a day without records selects the same one."""
    if isinstance(document, list):
        is_pair = len(document) == 2 and isinstance(document[0], dict)
        # the World Bank sends the facts about the page, and then its records
        return "1" if is_pair and isinstance(document[1], list | None) else ROOT
    candidates = _likely_paths(document)
    if len(candidates) > 1:
        text = f'{page} has several lists: {quoted(list_paths(document))}. Choose one in "Records".'
        raise FieldError(text, field="records")
    return candidates[0] if candidates else ""


def _likely_paths(document: Any) -> list[str]:
    """Return the lists that have a usual name for records, or else all."""
    paths = list_paths(document)
    return [path for path in paths if ROW_KEYS.issuperset(path.split("."))] or paths


def list_paths(document: Any) -> list[str]:
    """Return the paths of the lists that may hold the records."""
    return [
        path
        for path, value in leaves(document)
        if isinstance(value, list) and not _is_in_errors(path) and not path.startswith("error.")
        if not value or isinstance(value[0], dict)
    ]


def leaves(document: Any, prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Yield the path and value of everything in nested objects, without entering lists."""
    if not isinstance(document, dict):
        return
    for key, value in document.items():
        if isinstance(value, dict):
            yield from leaves(value, f"{prefix}{key}.")
        else:
            yield prefix + key, value


def value_at(document: Any, path: str) -> Any:
    """Return the value at a dotted path, or UNDEFINED. A key may contain dots itself.

    >>> value_at({"data": [{"id": 1}, {"id": 2}]}, "data.-1.id"), value_at({"a.b": 3}, "a.b")
    (2, 3)
    """
    if path in ("", ROOT):
        return document
    if isinstance(document, dict) and path in document:
        return document[path]
    key, _, rest = path.removeprefix(f"{ROOT}.").partition(".")
    try:
        child = document[int(key)] if isinstance(document, list) else document[key]
    except LookupError, TypeError, ValueError:
        return UNDEFINED
    return value_at(child, rest)
