"""Judges whether a read has all the records of an API, and says which arguments would get them."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any
from urllib.parse import parse_qsl, unquote_plus, urlsplit

from vgd_kernel.features.tables.api_client.conventions import CONVENTIONS, HEADER
from vgd_kernel.features.tables.api_client.envelope import Envelope, Sign
from vgd_kernel.features.tables.api_client.requests import Request
from vgd_kernel.features.tables.api_client.responses import leaves
from vgd_kernel.features.tables.steps.table import counted
from vgd_kernel.model import UNDEFINED
from vgd_kernel.toolkit.builder.names import snake_case

if TYPE_CHECKING:
    from vgd_kernel.features.tables.nodes.read_api import ReadApi

_ROUND_SIZE = re.compile(r"(10|20|25|50)0+")
"""The limits that servers apply unasked. Below 100, too many whole lists have such a length."""

_SIZE_PARAMETERS = {snake_case(each.size_parameter) for each in CONVENTIONS.values()}
_ALL_OFFSET_PARAMETERS = {"skip", "$skip"} | {
    each.arguments["offset_param"]
    for each in CONVENTIONS.values()
    if "offset_param" in each.arguments
}
_OFFSET_PARAMETERS = _ALL_OFFSET_PARAMETERS - {"start"}
"""Outside a search, ``start`` is often a year or a Unix time."""

_PAGE_PARAMETERS = {"cursor"} | {
    each.arguments[name]
    for each in CONVENTIONS.values()
    for name in ("page_param", "cursor_param")
    if name in each.arguments
}


class Completeness:
    """Collects what the pages of one read say about the number of records.

    Attributes:
        count: The number of records so far.
    """

    def __init__(self, node: ReadApi, first: Request) -> None:
        self._node, self._first = node, first
        self._skipped = _skipped_records(node, first, _OFFSET_PARAMETERS)
        self._totals: list[Sign] = []
        self._match_counts: list[Sign] = []
        self._partial: Sign | None = None
        self.count = 0

    def add(self, envelope: Envelope) -> None:
        self.count += len(envelope.page.records)
        self._partial = self._partial or envelope.partial()
        is_first = envelope.page.number == 1
        if (total := envelope.total()) and (total.value or is_first):  # some send 0 past the end
            self._totals.append(total)
        elif (matches := envelope.total("match_counts")) and (matches.value or is_first):
            self._match_counts.append(matches)

    def has_reached_total(self) -> bool:
        if not self._totals or self._skipped is None:
            return False
        return self._skipped + self.count >= max(int(total.value) for total in self._totals)

    def further_pages(self, last: Envelope) -> Sign | None:
        """Return how the only page of a read announces others, which the pagination has missed."""
        if last.page.number > 1 or self._is_marked_as_last(last):
            return None
        sign = last.more_by_words()
        if self._node.paging == "auto":
            sign = sign or last.more() or self._unreached_total(self.count)
        return sign

    def no_next_page(self, last: Envelope, sign: Sign) -> str:
        text = (
            f"Found no next page after {self.count:,} records of {self._first.address}, but the "
            f"response has {sign}. {self._advice(last)}"
        )
        if self._node.since:
            text += " If a job has run this load before, reset its watermark too."
        return text

    def gap(self, last: Envelope, *, is_confirmed: bool, repeats: int = 0) -> str:
        """Return how the API says that a finished read lacks records, or an empty string.

        Args:
            last: The last page.
            is_confirmed: An explicit setting has ended the read.
            repeats: How many of the records had arrived before.
        """
        count = self.count - repeats
        read = f"Read {counted(count, 'record')} of {self._first.address}"
        if self._partial:
            advice = "Narrow the query, or try again later."
            return f"{read}, but the API left some out ({self._partial}). {advice}"
        if is_confirmed and not repeats:  # a repeat has counted toward the total
            return ""
        is_open = not is_confirmed and self._is_open(last)
        if is_open and (sign := last.more()):
            return f"{read}, but the last page has {sign}. {self._advice(last)}"
        if total := self._unreached_total(count) or self._unreached_matches(count):
            announced = f"{read}, but the API announced more ({total})."
            if is_open and self._node.paging == "auto" and last.page.number == 1:
                return f"{announced} {self._advice(last)}"
            return (
                f"{announced} That may be an estimate. If the API limits the results of a query, "
                'narrow it; otherwise check "Pagination" (paging, and first_page if pages start '
                "at 0)."
            )
        return ""

    def suspicion(self, last: Envelope) -> str:
        """Return why only the size of a read's one page suggests more, or an empty string."""
        read = f"Read {counted(self.count, 'record')} of {self._first.address}"
        if self._lacks_cursor(last):
            return (
                f"{read} in one full page, which has no cursor at "
                f'"{self._node.cursor_path}". {self._cursor_advice(last)}'
            )
        if self._is_open(last) and self._is_full_page(last):
            return f"{read} in one page, which may be the API's limit. {self._advice(last)}"
        return ""

    def _is_open(self, last: Envelope) -> bool:
        # An empty page ends page numbers and offsets, whatever its flags say.
        return self._node.paging not in ("page", "offset") and not self._is_marked_as_last(last)

    def _unreached_total(self, count: int) -> Sign | None:
        return _unreached(self._totals, self._skipped, count)

    def _unreached_matches(self, count: int) -> Sign | None:
        skipped = _skipped_records(self._node, self._first, _ALL_OFFSET_PARAMETERS)
        return _unreached(self._match_counts, skipped, count)

    def _is_only_page(self, last: Envelope) -> bool:
        """Return whether a read has had one page, and no total to compare it with."""
        return last.page.number == 1 and not (self._totals or self._match_counts)

    def _lacks_cursor(self, last: Envelope) -> bool:
        """Return whether the user's cursor has never come, although the page is full."""
        if self._node.paging != "cursor" or not self._is_only_page(last) or last.is_last():
            return False
        size = str(self.count)
        is_full = _ROUND_SIZE.fullmatch(size) or size in _requested_sizes(self._first)
        return bool(self.count and is_full)

    def _is_full_page(self, last: Envelope) -> bool:
        """Return whether only its length suggests that the one page of a read has a successor."""
        if self._node.paging != "auto" or not self._is_only_page(last):
            return False
        size, first = str(self.count), self._first
        is_round = bool(_ROUND_SIZE.fullmatch(size))
        if self._node.since:  # whoever chose the size, the watermark would pass the other records
            limits = {first.query_value(each.size_parameter) for each in CONVENTIONS.values()}
            return is_round or size in limits
        request_text = f"{unquote_plus(urlsplit(first.url).query)} {json.dumps(first.body)}"
        return is_round and size not in re.findall(r"\w+", request_text)

    def _is_marked_as_last(self, envelope: Envelope) -> bool:
        node = self._node
        path = {"cursor": node.cursor_path, "next": node.next_path}.get(node.paging)
        if path and envelope.page.value(path) is not UNDEFINED:
            return True
        return envelope.is_last()

    def _advice(self, envelope: Envelope) -> str:
        one_page = 'or paging="none" to read one page.'
        if api := envelope.api():
            arguments = spelled(CONVENTIONS[api].arguments)
            return f'Set "Pagination" as for {api}: {arguments}, {one_page}'
        return (
            'Set "Pagination" to match the API, with page_param, offset_param, or cursor_path and '
            f"cursor_param, {one_page}"
        )

    def _cursor_advice(self, envelope: Envelope) -> str:
        as_header = HEADER + self._node.cursor_path
        if envelope.page.value(as_header):
            return f"A header has that name, so set {spelled({'cursor_path': as_header})}."
        return (
            "If there are more records, check the path, and whether the request has to ask for "
            "the cursor, as in a list of fields."
        )


def spelled(arguments: Mapping[str, Any]) -> str:
    """Return arguments as they are written in a call."""
    return ", ".join(f"{name}={json.dumps(value)}" for name, value in arguments.items())


def _unreached(totals: list[Sign], skipped: int | None, count: int) -> Sign | None:
    # The lowest counts, because records that appear during a read belong to the next one.
    total = min(totals, key=lambda each: each.value, default=None)
    if total is None or skipped is None:
        return None
    return total if skipped + count < total.value else None


def _requested_sizes(request: Request) -> set[str]:
    """Return the values of a request's parameters for the size of a page, in any spelling."""
    parameters = [*parse_qsl(urlsplit(request.url).query), *leaves(request.body)]
    return {
        str(value)
        for path, value in parameters
        if snake_case(path.rpartition(".")[2]) in _SIZE_PARAMETERS
    }


def _skipped_records(node: ReadApi, first: Request, offset_parameters: set[str]) -> int | None:
    """Return how many records come before the first page; None if that is not known."""
    for name in sorted({node.offset_param, *offset_parameters}):
        if (offset := first.query_value(name)).isdecimal():
            return int(offset)
    for name in {node.page_param, node.cursor_param, *_PAGE_PARAMETERS}:
        if first.query_value(name) not in ("", "0", "1"):
            return None
    return 0
