"""Reads all pages of an API in a run, or the first one for a preview."""

from __future__ import annotations

import asyncio
import json
import time
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.tables.api_client.paging import Paginator
from vgd_kernel.features.tables.api_client.record_fields import (
    missing_fields,
    new_columns,
    shared_fields,
)
from vgd_kernel.features.tables.api_client.requests import ApiClient, Request, Send
from vgd_kernel.features.tables.api_client.responses import (
    Record,
    leaves,
    list_paths,
    parse_page,
    value_at,
)
from vgd_kernel.features.tables.api_client.shifted_pages import join_pages, upsert_keys
from vgd_kernel.features.tables.api_client.templates import Templates, format_watermark
from vgd_kernel.features.tables.formats.options import Reading
from vgd_kernel.features.tables.incremental.column_changes import ColumnChanges
from vgd_kernel.features.tables.incremental.deletions import key_names
from vgd_kernel.features.tables.incremental.load import Increment, IncrementalLoad, first_window
from vgd_kernel.features.tables.incremental.window import Window, digest
from vgd_kernel.features.tables.preview import FieldError, Preview
from vgd_kernel.features.tables.refusal import RefusalError, Remedy
from vgd_kernel.features.tables.steps.handover import convert_payload
from vgd_kernel.features.tables.steps.step import add_warnings
from vgd_kernel.features.tables.steps.table import counted, no_column
from vgd_kernel.features.tables.steps.warnings import show_result
from vgd_kernel.model import UNDEFINED, Context, Message
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.net.http import http_session
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.runtime.path_templates import Lookup
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.runtime.watermarks import Watermark
from vgd_kernel.toolkit.security.recognition import is_secret_name
from vgd_kernel.toolkit.security.redaction import redact

if TYPE_CHECKING:
    from vgd_kernel.features.tables.nodes.read_api import ReadApi

PREVIEW_TIMEOUT_S = 15.0

_ALLOW_PARTIAL = Remedy("Accept a partial read", "allow_partial=True", {"allowPartial": True})

_PAGINATION_CHANGED = (
    "The pagination has changed since the watermark was stored, so earlier runs may have missed "
    'records. To load them, click "Reset watermark…" or call job.reset_watermarks().'
)


@dataclass(frozen=True, slots=True)
class _Pages:
    """The outcome of reading all pages.

    Attributes:
        extent: A phrase for the status.
        warning: Why records may be missing, or empty.
        is_partial: The API itself has said so.
        has_shifted: Records have arrived twice, so others may be missing between the pages.
    """

    records: list[Record]
    extent: str
    warning: str
    is_partial: bool
    has_shifted: bool


class ApiReader:
    """A running *read api* node."""

    def __init__(self, node: ReadApi, ctx: Context) -> None:
        self._node, self._ctx = node, platform(ctx)
        self._session = http_session(ctx.service)
        ctx.on_close(self._session.close)
        self._load = IncrementalLoad(ctx, node.since) if node.since else None
        self._last_warning = self._summary = ""
        if self._load and node.url.strip():
            self._load.offer_keys(partial(self._keys, "", "", None))

    async def read(self, msg: Message) -> Message:
        """Return the message with the table. Nothing is sent unless every page has arrived."""
        node, ctx, began_s = self._node, self._ctx, time.perf_counter()
        templates, read_at_s = Templates(ctx.env, ctx.time()), time.time()
        try:
            url = str(msg.get("url") or "")
            if self._load:
                reading, extent = await self._increment(self._load, url, templates)
            else:
                pages = await self._accepted_pages(templates.request(node, url), templates)
                reading, extent = await asyncio.to_thread(_table, node, pages.records), pages.extent
                if pages.warning not in ("", self._last_warning):  # a polling flow is warned once
                    reading.warnings.append(pages.warning)
                self._last_warning = pages.warning
        except FlowError as error:
            ctx.status("red", "ring", error.seen[:80])
            raise
        summary = self._summary = f"{counted(len(reading.frame), 'row')}, {extent}"
        if recorder := recorder_of(ctx):
            address = templates.request(node, url).url
            recorder.read(address, read_at_s, len(reading.frame), template=node.url)
        ctx.log(f"Read {summary}.")
        show_result(ctx, summary, reading.warnings, began_s)
        add_warnings(msg, reading.warnings)
        msg["payload"] = reading.frame
        await convert_payload(msg, keeps_arrow=ctx.may_defer)
        return msg

    async def _accepted_pages(self, first: Request, templates: Templates) -> _Pages:
        pages = await self._all_pages(first, templates)
        if pages.is_partial and not self._node.allow_partial:
            raise RefusalError(pages.warning, _ALLOW_PARTIAL, field="paging")
        return pages

    async def _all_pages(self, first: Request, templates: Templates) -> _Pages:
        node, ctx = self._node, self._ctx
        client = _client(node, self._session.request, first, templates)
        client = replace(client, retries=node.page_retries, on_retry=self._show_retry)
        paginator = Paginator(node, first)
        request: Request | None = paginator.first
        pages: list[list[Record]] = []
        number, path = 0, node.records
        while request is not None:
            number += 1
            if number < 10 or number % 10 == 0:  # each status is a line in a job's log
                ctx.status("blue", "ring", f"reading page {number:,}")
            page = parse_page(number, request, await client.fetch(request, number), path)
            ctx.report_ready()  # a long read must not hold up a deployment
            pages.append(page.records)
            path = page.records_path
            request = paginator.after(page)
        records = await asyncio.to_thread(join_pages, pages, upsert_keys(ctx.downstream()))
        extent = counted(number, "page")
        if repeats := sum(map(len, pages)) - len(records):
            extent += f", {counted(repeats, 'record')} sent twice"
        gap = paginator.gap(repeats)
        warning = gap or paginator.suspicion()
        return _Pages(records, extent, warning, is_partial=bool(gap), has_shifted=repeats > 0)

    async def _increment(
        self, load: IncrementalLoad, url: str, templates: Templates
    ) -> tuple[Reading, str]:
        """Return the table after the job's watermark and a phrase; propose the next watermark."""
        node, step = self._node, self._ctx.label
        first_value = templates.expand(node.since_start)
        increment = await load.begin(_identity(node, url, templates), first_value, node.lookback)
        window = increment.window
        templates = _with_watermark(templates, window)
        pages = await self._accepted_pages(_first_request(node, url, templates, window), templates)
        records, proposal = await asyncio.to_thread(_new_records, window, pages.records, step)
        schema = window.start.schema if window.start else ""
        reading = await asyncio.to_thread(_table, node, records, schema)

        doubts = []
        if pages.warning and load.is_remembered:
            advice = await asyncio.to_thread(_watermark_advice, window, pages)
            doubts.append(f"{pages.warning} {advice}")
        elif pages.warning:
            doubts.append(pages.warning)
        if _has_other_pagination(node, schema):
            doubts.append(_PAGINATION_CHANGED)
        values = [value_at(record, node.since) for record in records]
        doubts += load.time_warnings(
            increment, proposal, values, lambda at: dict(leaves(records[at]))
        )
        changes, is_certain = await asyncio.to_thread(_changes, increment, pages, records, reading)
        if is_certain:
            doubts.append(changes.describe(increment.reset_command))
        elif changes.added:
            self._ctx.log(changes.describe(increment.reset_command))
        reading.warnings += doubts
        await load.warn(doubts)

        if proposal and load.is_remembered:
            proposal = await asyncio.to_thread(_with_schema, node, proposal, reading)
            earlier = increment.stored.columns if increment.stored else None
            fields = await asyncio.to_thread(shared_fields, records, earlier)
            await load.propose(increment, replace(proposal, columns=dict.fromkeys(fields, "")))
        load.offer_keys(partial(self._keys, url, pages.warning, increment))
        return reading, pages.extent + increment.describe(proposal)

    async def _keys(
        self, url: str, doubt: str, increment: Increment | None, keys: Sequence[str]
    ) -> list[Any]:
        """Return the key columns of all records, from a read without the watermark; see `ReadKeys`.

        Args:
            doubt: Why the read of the increment may have been incomplete.

        Raises:
            FlowError: Either read may have missed records.
        """
        if doubt:
            raise FlowError(doubt)
        templates = Templates(self._ctx.env, self._ctx.time())
        window = first_window(self._node.since, templates.expand(self._node.since_start))
        # The start value may be a date that moves, so a {since} gets one before all records.
        templates = replace(templates, since=partial(format_watermark, window.earliest_text()))
        try:
            pages = await self._all_pages(templates.request(self._node, url), templates)
        except FlowError as error:
            self._ctx.status("yellow", "dot", "could not read all keys")
            raise FlowError(str(error)) from error  # the writer has none of its fields
        self._ctx.status("yellow" if pages.warning else "green", "dot", self._summary)
        if pages.warning:
            raise FlowError(pages.warning)
        table = await asyncio.to_thread(_key_table, self._node, pages.records, keys)
        if not (increment and increment.follows_full_load):
            return [table]
        values = [value_at(record, self._node.since) for record in pages.records]
        earlier = await asyncio.to_thread(increment.window.earlier_rows, values)
        return [table, table.take(earlier).reset_index(drop=True)]

    def _show_retry(self, text: str) -> None:
        self._ctx.log(text)
        self._ctx.status("yellow", "ring", "waiting to retry")


def preview_first_page(node: ReadApi, send: Send, env: Lookup) -> Preview:
    """Return the first page of a first load, without retries. It blocks."""
    templates = Templates(env, time.time())
    window = first_window(node.since, templates.expand(node.since_start))
    if node.since:
        templates = _with_watermark(templates, window)
    paginator = Paginator(node, _first_request(node, "", templates, window))
    client = replace(_client(node, send, paginator.first, templates), timeout_s=PREVIEW_TIMEOUT_S)
    answer = asyncio.run(client.fetch(paginator.first, 1))
    page = parse_page(1, paginator.first, answer, node.records)
    records, notes, has_more = page.records, [], True
    try:
        has_more = paginator.after(page) is not None
        if not has_more and (warning := paginator.gap() or paginator.suspicion()):
            notes.append(warning)
        if node.since:
            records, _ = _new_records(window, records, "")
    except FieldError as error:  # the rows help to correct the field
        notes.append(str(error))
    reading = _table(node, records)
    return Preview(
        table=reading.frame,
        guesses={"records": page.records_path},
        offers={"records": list_paths(page.document)},
        notes=[*notes, *reading.warnings],
        is_cut=has_more,
    )


def _client(node: ReadApi, send: Send, first: Request, templates: Templates) -> ApiClient:
    headers = templates.headers(node) | node.credential_headers()
    return ApiClient(send, first, headers, templates.env, node.timeout_s)


def _identity(node: ReadApi, url: str, templates: Templates) -> str:
    """Return what gives a request its own watermark. Stored watermarks depend on this very text."""
    templates = replace(templates, since=lambda format: "0")  # valid JSON, also without quotes
    request = templates.request(node, url)
    headers = templates.headers(node)
    plain = {name: value for name, value in headers.items() if not is_secret_name(name)}
    return redact(json.dumps([request.url, request.body, plain]))


def _new_records(
    window: Window, records: list[Record], step: str
) -> tuple[list[Record], Watermark | None]:
    """Return the records in a window, and the watermark after them if there are any."""
    values = [value_at(record, window.column) for record in records]
    for record, value in zip(records, values, strict=True):
        if value is UNDEFINED:
            raise no_column(window.column, dict(leaves(record)), field="since")
    positions, watermark = window.select_rows(values, lambda at: digest(records[at]), step)
    return [records[position] for position in positions], watermark


def _changes(
    increment: Increment, pages: _Pages, records: list[Record], reading: Reading
) -> tuple[ColumnChanges, bool]:
    """Return how the fields have changed, and whether that is more than an optional field's use."""
    from vgd_kernel.features.tables.api_client.columns import names_of  # imports pandas

    if increment.stored is None or not (known := names_of(increment.stored.schema)):
        return ColumnChanges(), False
    missing = missing_fields(records, increment.stored.columns)
    added = new_columns(list(reading.frame.columns), known)
    is_certain = bool(missing or (added and shared_fields(pages.records, added)))
    return ColumnChanges(missing, added), is_certain


def _key_table(node: ReadApi, records: list[Record], keys: Sequence[str]) -> Any:
    """Return the keys of records, in the types that an increment gives them."""
    names = key_names(keys, list(dict(leaves(records[0])))) if records else keys
    rows = [{name: value_at(record, name) for name in names} for record in records]
    if any(value is UNDEFINED or value is None for row in rows for value in row.values()):
        raise FlowError("A record has no key.")
    return _table(node, rows).frame


def _watermark_advice(window: Window, pages: _Pages) -> str:
    """Return what becomes of the records that an incomplete read has left out."""
    values = [value_at(record, window.column) for record in pages.records]
    if window.is_ascending(values) and not pages.has_shifted:
        return (
            f'The records are in ascending order of "{window.column}", so the watermark has not '
            "passed those that follow. If the request filters by it, the next runs catch up."
        )
    return (
        "The watermark passes any missing records, so afterward click "
        '"Reset watermark…" or call job.reset_watermarks().'
    )


def _with_watermark(templates: Templates, window: Window) -> Templates:
    return replace(templates, since=partial(format_watermark, window.lower_bound_text()))


def _first_request(node: ReadApi, url: str, templates: Templates, window: Window) -> Request:
    request = templates.request(node, url)
    if window.is_bounded and node.since_param:
        return request.with_parameter(node.since_param, window.lower_bound_text())
    return request


def _pagination(node: ReadApi) -> str:
    """Return a hash of the settings that decide which pages are read."""
    return digest([
        node.paging, node.next_path, node.page_param, node.first_page, node.offset_param,
        node.cursor_path, node.cursor_param, node.total_path, node.has_more_path,
    ])  # fmt: skip


def _has_other_pagination(node: ReadApi, schema: str) -> bool:
    from vgd_kernel.features.tables.api_client.columns import pagination_of  # imports pandas

    # "none" only confirms that one page is all, so it finds no further records.
    return node.paging != "none" and pagination_of(schema) not in ("", _pagination(node))


def _with_schema(node: ReadApi, watermark: Watermark, reading: Reading) -> Watermark:
    from vgd_kernel.features.tables.api_client.columns import schema_of  # imports pandas

    return replace(watermark, schema=schema_of(reading.frame, _pagination(node)))


def _table(node: ReadApi, records: list[Record], schema: str = "") -> Reading:
    from vgd_kernel.features.tables.api_client.columns import with_known_columns
    from vgd_kernel.features.tables.api_client.table import table_of  # imports pandas

    types = {each.column: each.type for each in node.types if each.column}
    reading = table_of(records, types)
    reading.frame = with_known_columns(reading.frame, schema, types)
    return reading
