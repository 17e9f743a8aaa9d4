"""Derives the request for an API's next page from the last response."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any
from urllib.parse import urljoin

from vgd_kernel.features.tables.api_client.completeness import Completeness
from vgd_kernel.features.tables.api_client.envelope import Envelope, Sign
from vgd_kernel.features.tables.api_client.requests import Request
from vgd_kernel.features.tables.api_client.responses import Page, value_at
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.model import UNDEFINED

if TYPE_CHECKING:
    from vgd_kernel.features.tables.nodes.read_api import ReadApi

MAX_EMPTY_PAGES = 50
"""In a row. Microsoft Graph and Slack filter each page after cutting it, so some are empty."""


class Paginator:
    """Follows the pages of one read.

    Attributes:
        first: The request for the first page.
    """

    def __init__(self, node: ReadApi, request: Request) -> None:
        self._node = node
        self._latest: Envelope | None = None
        self._empty_pages = 0
        self._is_confirmed = False
        self._early_end = ""
        self._completeness = Completeness(node, request)
        self.first = request
        names = {"page": node.page_param, "offset": node.offset_param, "cursor": node.cursor_param}
        self._parameter = names.get(node.paging) or node.paging
        self._start = node.first_page if node.paging == "page" else 0
        if node.paging in ("page", "offset"):
            if (own := request.query_value(self._parameter)).isdecimal():
                self._start = int(own)
            self.first = request.with_parameter(self._parameter, self._start)

    def after(self, page: Page) -> Request | None:
        """Return the request for the next page; None after the last one.

        Raises:
            FieldError: The pages do not end.
        """
        if page.records and self._latest and page.records == self._latest.page.records:
            raise FieldError(
                f"Page {page.number:,} of {page.request.address} repeats the page before it. Check "
                'the name of the parameter under "Pagination", or set "Path of the total".',
                field="paging",
            )
        envelope = self._latest = Envelope(page)
        self._completeness.add(envelope)
        has_more = self._declares_more(page)
        if has_more is False or self._node.paging == "none":
            self._is_confirmed = True
            return None
        request = self._next_request(envelope)
        if request is None or (request == page.request and not page.records):
            sign = self._completeness.further_pages(envelope)
            if has_more:
                path = self._node.has_more_path or self._node.total_path
                sign = Sign(path, value_at(page.document, path))
            if sign:
                self._early_end = self._completeness.no_next_page(envelope, sign)
            return None
        if not page.records and not has_more and self._completeness.has_reached_total():
            return None  # CKAN links to a next page forever
        self._empty_pages = 0 if page.records else self._empty_pages + 1
        if self._empty_pages >= MAX_EMPTY_PAGES:
            raise FieldError(
                f"{self.first.address} sent {MAX_EMPTY_PAGES} empty pages in a row after "
                f"{self._completeness.count:,} records, and still links to another. If that was "
                'the end, set "Pagination" to offsets (offset_param) or page numbers (page_param), '
                "which end at the first empty page.",
                field="paging",
            )
        if page.number >= self._node.max_pages:
            raise FieldError(
                f"{self.first.address} did not end within {page.number:,} pages. Increase "
                '"Page limit", request larger pages, or check "Pagination".',
                field="maxPages",
            )
        return request

    def gap(self, repeats: int = 0) -> str:
        """Return how the API says that the finished read lacks records, or an empty string.

        Args:
            repeats: How many records have arrived twice.
        """
        assert self._latest, "a read has at least one page"
        return self._early_end or self._completeness.gap(
            self._latest, is_confirmed=self._is_confirmed, repeats=repeats
        )

    def suspicion(self) -> str:
        """Return why the finished read may lack records all the same, or an empty string."""
        assert self._latest, "a read has at least one page"
        return "" if self._is_confirmed else self._completeness.suspicion(self._latest)

    def _next_request(self, envelope: Envelope) -> Request | None:
        node, page = self._node, envelope.page
        if node.paging in ("page", "offset"):
            # only an empty page is the end: a server may send fewer records than requested
            if not page.records:
                return None
            step = page.number if node.paging == "page" else self._completeness.count
            return self.first.with_parameter(self._parameter, self._start + step)
        if node.paging == "cursor":
            cursor = page.value(node.cursor_path)
            return self.first.with_parameter(self._parameter, cursor) if cursor else None
        if node.paging == "next":
            link = value_at(page.document, node.next_path)
        elif node.paging == "link":
            link = envelope.link_in_header()
        else:
            link = envelope.link_in_header() or envelope.link_by_name()
            if not link and (listed_link := envelope.link_in_list()):
                return _follow(page, listed_link)
        return replace(self.first, url=envelope.url_of(str(link))) if link else None

    def _declares_more(self, page: Page) -> bool | None:
        """Return what the configured flag or total says about further pages; None without one."""
        node = self._node
        if page.document is None:
            return None
        if node.has_more_path:
            return bool(_required(page, node.has_more_path, "hasMorePath"))
        if node.total_path:
            total = str(_required(page, node.total_path, "totalPath"))
            skipped = self._start if node.paging == "offset" else 0
            if not total.isdecimal() or int(total) < len(page.records):
                text = f'"{node.total_path}" is {total:.40}, which is not the number of records.'
                raise FieldError(f"{text} Correct the path, or clear it.", field="totalPath")
            return skipped + self._completeness.count < int(total)
        return None


def _follow(page: Page, link: dict[str, Any]) -> Request:
    """Return the request for a link object. In a STAC search, it brings the body to post."""
    body = page.request.body
    if isinstance(link.get("body"), dict):
        body = (body or {}) | link["body"] if link.get("merge") else link["body"]
    return Request(urljoin(page.answer.url, str(link["href"])), body)


def _required(page: Page, path: str, field: str) -> Any:
    if (value := value_at(page.document, path)) is UNDEFINED:
        text = f'Page {page.number:,} of {page.request.address} has no "{path}". Correct the path.'
        raise FieldError(text, field=field)
    return value
