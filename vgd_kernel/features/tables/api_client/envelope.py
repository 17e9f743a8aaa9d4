"""Reads what a response says about the other pages: links, totals and flags."""

import json
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cache
from typing import Any, Literal
from urllib.parse import parse_qsl, urljoin, urlsplit
from zoneinfo import available_timezones

from vgd_kernel.features.tables.api_client.conventions import (
    CONVENTIONS,
    HEADER,
    OTHER_TOTALS,
    WRAPPERS,
)
from vgd_kernel.features.tables.api_client.responses import Page, leaves, value_at
from vgd_kernel.model import UNDEFINED
from vgd_kernel.toolkit.builder.names import snake_case

_LINK = re.compile(r'<([^>]*)>[^<]*?;\s*rel\s*=\s*("[^"]*"|[^\s,;]+)', re.IGNORECASE)
"""A link and its relation types in a Link header (RFC 8288)."""

_COUNT = re.compile(r"(?:(?!bytes)[^/]*/)?([0-9]{1,18})")
"""A number, also at the end of a Content-Range such as ``0-24/3573``, unless that counts bytes."""

_NUMBER_OR_ZONE = re.compile(r"(UTC|GMT)?[-+]?\d+([:.]\d+)*|Z|UTC|[A-Z]{2,4}T")
_DATE = re.compile(r"\d{1,4}([-/.]\d{1,4}){1,2}([T ][\d:.]+ ?(Z|UTC|[-+][\d:]+)?)?")


@dataclass(frozen=True, slots=True)
class Sign:
    """A value in a response, which prints as it is quoted in messages."""

    path: str
    value: Any

    def __str__(self) -> str:
        if self.path.startswith(HEADER):
            return f"a total of {self.value} in the header {self.path.removeprefix(HEADER)}"
        return f'"{self.path}": {json.dumps(self.value):.60}'


class Envelope:
    """The headers of a page and the values around its list of records."""

    def __init__(self, page: Page) -> None:
        self.page = page
        self._values = list(_values_around_records(page))

    def link_in_header(self) -> str:
        links = _LINK.findall(self.page.answer.headers.get("link", ""))
        return next((url for url, types in links if "next" in types.strip('"').lower().split()), "")

    def link_by_name(self) -> str:
        """Return a URL under a name such as ``next``, ``links.next`` or ``@odata.nextLink``."""
        for path, value in self._values:
            is_url = isinstance(value, str) and value.startswith(("http://", "https://", "/", "?"))
            if is_url and "next" in _words(path):
                return str(value)
        return ""

    def link_in_list(self) -> dict[str, Any]:
        """Return the object with ``"rel": "next"`` in a list of links, or an empty one.

        FHIR's names, ``relation`` and ``url``, count too: https://hl7.org/fhir/bundle.html.
        """
        for path, value in self._values:
            if isinstance(value, list) and _words(path) & {"link", "links"}:
                for link in value:
                    if value_at(link, "rel") == "next" and value_at(link, "href"):
                        return dict(link)
                    if value_at(link, "relation") == "next" and value_at(link, "url"):
                        return {"href": link["url"]}
        return {}

    def url_of(self, link: str) -> str:
        """Return the absolute URL of a link on this page."""
        if link.startswith("/") and not link.startswith("//"):
            link = self._missing_prefix(urlsplit(link).path) + link
        return urljoin(self.page.answer.url, link)

    def _missing_prefix(self, path: str) -> str:
        """Return what a path of Confluence lacks, such as ``/wiki``.

        In its first API, a path begins at ``_links.base``; in the second, at the host. Only the
        base's path is used, since a gateway has another host, and the credentials are for that.
        """
        base = self.page.value("_links.base") or self.page.value("_links.context")
        if not isinstance(base, str):
            return ""
        own_path, path = urlsplit(self.page.answer.url).path.rstrip("/"), path.rstrip("/")
        if own_path.endswith(path):
            return own_path.removesuffix(path)
        prefix = urlsplit(base).path.rstrip("/")
        return "" if path.startswith(f"{prefix}/") else prefix

    def total(self, kind: Literal["totals", "match_counts"] = "totals") -> Sign | None:
        """Return the number of all records, if the page states it."""
        totals = []
        size = len(self.page.records)
        for sign in self._signs(kind):
            if not (match := _COUNT.fullmatch(str(sign.value))):
                continue
            number = int(match[1])
            may_count_the_page = number == size and _name(sign.path).endswith("count")
            if may_count_the_page and "total" not in _words(sign.path):
                continue
            if number >= size:
                totals.append(Sign(sign.path, number))
        return max(totals, key=lambda total: total.value, default=None)

    def more(self) -> Sign | None:
        """Return a flag or a cursor of a known API which says that further pages exist."""
        sent = dict(parse_qsl(urlsplit(self.page.request.url).query)).values()
        for sign in self._signs("more"):
            is_echo = str(sign.value) in sent  # APIs repeat their parameters
            if sign.value and not is_echo and not _has_other_meaning(sign):
                return sign
        return None

    def more_by_words(self) -> Sign | None:
        """Return any value beside the first page's records whose name says that others follow."""
        if not isinstance(self.page.document, dict) or not self.page.records:
            return None
        unrelated = _known("unrelated")
        for path, value in self._values:
            is_related = _name(path.partition(".")[0]) not in unrelated
            if is_related and _means_more(_words(path), value, len(self.page.records)):
                return Sign(path, value)
        return None

    def partial(self) -> Sign | None:
        """Return a flag or a count which says that the server has left out records."""
        signs = self._signs("partial")
        return next((sign for sign in signs if isinstance(sign.value, int) and sign.value), None)

    def is_last(self) -> bool:
        """Return whether the page says that it is the last, as with ``"next": null``."""
        if any(_words(path) & {"next", "more"} and not value for path, value in self._values):
            return True
        return any(sign.value is True for sign in self._signs("last"))

    def api(self) -> str:
        """Return the name of the known API whose pages look like this one, or an empty string."""
        for name, convention in CONVENTIONS.items():
            if convention.marks and all(map(self._has, convention.marks)):
                return name
        return ""

    def _has(self, path: str) -> bool:
        return self.page.value(path) is not UNDEFINED

    def _signs(self, kind: str) -> Iterator[Sign]:
        """Yield the values at the paths that the conventions list in one of their attributes."""
        names = _known(kind)
        parent = self.page.records_path.rpartition(".")[0]
        for path, value in self._values:
            inner_path = path.removeprefix(f"{parent}.")
            wrapper, _, rest = inner_path.partition(".")
            is_wrapped = wrapper == "0" or _name(wrapper) in WRAPPERS
            if _name(inner_path) in names or (is_wrapped and _name(rest) in names):
                yield Sign(path, value)
        if self._values or isinstance(self.page.document, list):  # it is not a single record
            for header, value in self.page.answer.headers.items():
                if _name(HEADER + header) in names:
                    yield Sign(HEADER + header, value)


def _values_around_records(page: Page) -> Iterable[tuple[str, Any]]:
    """Return the paths and values beside a list of records. A single record has none."""
    records = value_at(page.document, page.records_path)
    if records is page.document or not isinstance(records, list | None):
        return []
    document = page.document
    if isinstance(document, list):
        document = {str(index): item for index, item in enumerate(document)}
    return [(path, None if value is records else value) for path, value in leaves(document)]


def _has_other_meaning(sign: Sign) -> bool:
    """Return whether ``offset`` is a position or a time zone, or ``after`` a date: no cursor."""
    words, text = _words(sign.path), str(sign.value)
    if "offset" in words:
        return bool(_NUMBER_OR_ZONE.fullmatch(text)) or text in _time_zones()
    return "after" in words and "next" not in words and bool(_DATE.fullmatch(text))


_time_zones = cache(available_timezones)


def _means_more(words: set[str], value: Any, size: int) -> bool:
    if words & {"next", "more", "cursor"}:
        return bool(value)
    if type(value) is not int:
        return False
    if "pages" in words:
        return value > 1
    return bool(words & {"total", "count"}) and value > size


@cache
def _known(kind: str) -> frozenset[str]:
    paths = [path for each in CONVENTIONS.values() for path in getattr(each, kind)]
    if kind == "totals":
        paths += OTHER_TOTALS
    return frozenset(map(_name, paths))


def _name(path: str) -> str:
    return snake_case(path).strip("_")


def _words(path: str) -> set[str]:
    return set(_name(path).split("_"))
