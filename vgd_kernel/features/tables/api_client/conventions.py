"""The table of what well-known APIs do, since there is no standard for pages, totals or errors.

A path counts in every response, whichever API it is listed under, because many others copy these.
Only `Convention.marks` tells the APIs apart, so that a message can name the right arguments.

Each row has a mock in ``tests/tools/api_mocks.py``, and a row in
``notebooks/reference/api-loads.md``. A test compares the three.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

HEADER = "header:"
"""The prefix of a path that names a response header."""

WRAPPERS = ("meta", "metadata", "pagination", "paging", "page", "page_info", "0")
"""Objects that may hold a total or a flag. ``0`` is the first item of a pair such as the World
Bank's."""

OTHER_TOTALS = (
    "total_results", "total_items", "total_records", "total_elements", "total_entries",
    "total_rows", "header:x-total",
)  # fmt: skip
"""Names for the number of all records that none of the APIs below uses."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Convention:
    """How an API sends pages and errors.

    The paths of totals and flags begin at the top, beside the records, or in one of `WRAPPERS`.
    They match in any spelling: ``totalCount`` is ``total_count``.

    Attributes:
        arguments: The arguments of *read api* that read all pages. Links need none.
        marks: The exact paths by which its first page is recognized.
        size_parameter: The query parameter for the size of a page.
        totals: Where it states the number of all records.
        match_counts: The same for a search, whose best matches may be all that is wanted. A read
            that falls short of one gets a warning, and never an error.
        more: Flags and cursors that are set while further pages exist.
        last: Flags that are true on the last page.
        partial: Flags and counts that are set if the server gave up, so that paging cannot help.
        unrelated: Objects whose totals do not count records.
        errors: Exact paths that are set in an error response with the status 200.
        error_values: By exact path, the values that mean such an error.
    """

    arguments: Mapping[str, Any] = field(default_factory=dict)
    marks: tuple[str, ...] = ()
    size_parameter: str = "limit"
    totals: tuple[str, ...] = ()
    match_counts: tuple[str, ...] = ()
    more: tuple[str, ...] = ()
    last: tuple[str, ...] = ()
    partial: tuple[str, ...] = ()
    unrelated: tuple[str, ...] = ()
    errors: tuple[str, ...] = ()
    error_values: Mapping[str, tuple[Any, ...]] = field(default_factory=dict)


CONVENTIONS = {
    "Airtable": Convention(
        arguments={"cursor_path": "offset", "cursor_param": "offset"},
        marks=("offset", "records.0.createdTime"),
        size_parameter="pageSize",
        more=("offset",),
    ),
    "ArcGIS": Convention(
        arguments={"offset_param": "resultOffset"},
        marks=("exceededTransferLimit",),
        size_parameter="resultRecordCount",
        more=("exceededTransferLimit",),
        errors=("error",),
    ),
    "ArcGIS as GeoJSON": Convention(
        arguments={"offset_param": "resultOffset"},
        marks=("properties.exceededTransferLimit",),
        more=("properties.exceededTransferLimit",),
    ),
    "CKAN DataStore": Convention(totals=("total",), error_values={"success": (False,)}),
    # https://developer.atlassian.com/server/confluence/pagination-in-the-rest-api/ and
    # https://developer.atlassian.com/cloud/confluence/rest/v2/intro; see `Envelope.url_of`
    "Confluence": Convention(),
    "Django REST framework": Convention(size_parameter="page_size", totals=("count",)),
    "Elasticsearch": Convention(
        arguments={
            "offset_param": "from",
            "total_path": "hits.total.value",
            "params": {"track_total_hits": "true"},  # or else the total stops at 10,000
        },
        marks=("hits.total.value",),
        size_parameter="size",
        totals=("total.value",),
        # https://github.com/elastic/elasticsearch-specification/blob/main/specification/_types/Stats.ts
        partial=("timed_out", "_shards.failed"),
        unrelated=("_shards",),
    ),
    # https://hl7.org/fhir/bundle.html; see `Envelope.link_in_list` and `parse_page`
    "FHIR": Convention(size_parameter="_count"),
    "GitHub": Convention(size_parameter="per_page"),
    "GitHub search": Convention(totals=("total_count",), partial=("incomplete_results",)),
    "Google Drive": Convention(
        arguments={"cursor_path": "nextPageToken", "cursor_param": "pageToken"},
        marks=("nextPageToken", "kind"),
        more=("nextPageToken",),
        partial=("incompleteSearch",),
    ),
    "Google Places (legacy)": Convention(
        arguments={"cursor_path": "next_page_token", "cursor_param": "pagetoken"},
        marks=("next_page_token", "html_attributions"),
        errors=("error_message", "errorMessage"),
        error_values={
            "status": ("REQUEST_DENIED", "INVALID_REQUEST", "OVER_QUERY_LIMIT", "UNKNOWN_ERROR")
        },
    ),
    "HubSpot": Convention(
        arguments={"cursor_path": "paging.next.after", "cursor_param": "after"},
        marks=("paging.next.after",),
        more=("next.after",),
    ),
    "Jira Cloud": Convention(
        arguments={"cursor_path": "nextPageToken", "cursor_param": "nextPageToken"},
        marks=("nextPageToken", "issues"),
        size_parameter="maxResults",
        last=("isLast",),
    ),
    "Jira Data Center": Convention(
        arguments={"offset_param": "startAt", "total_path": "total"},
        marks=("startAt", "total"),
    ),
    "JSON Server": Convention(
        arguments={"page_param": "_page"},
        size_parameter="_limit",
        totals=("header:x-total-count",),
    ),
    "MediaWiki categories": Convention(
        arguments={"cursor_path": "continue.cmcontinue", "cursor_param": "cmcontinue"},
        marks=("continue.cmcontinue",),
        more=("continue", "continue.continue"),
    ),
    "Microsoft Graph, OData": Convention(size_parameter="$top", totals=("@odata.count",)),
    "Notion": Convention(
        arguments={"body": {}, "cursor_path": "next_cursor", "cursor_param": "body.start_cursor"},
        marks=("object", "next_cursor"),
        more=("next_cursor",),
    ),
    "OGC API Features": Convention(totals=("numberMatched",)),
    "Reddit": Convention(
        arguments={"cursor_path": "data.after", "cursor_param": "after"},
        marks=("data.after", "data.children"),
        more=("after",),
    ),
    "Salesforce": Convention(totals=("totalSize",), last=("done",)),
    "Slack": Convention(
        arguments={"cursor_path": "response_metadata.next_cursor"},
        marks=("response_metadata.next_cursor",),
        more=("response_metadata.next_cursor",),
        error_values={"ok": (False,)},
    ),
    "Socrata": Convention(
        arguments={"offset_param": "$offset", "params": {"$order": ":id"}},
        marks=("header:x-soda2-fields",),
        size_parameter="$limit",
    ),
    # https://solr.apache.org/guide/solr/latest/query-guide/pagination-of-results.html
    "Solr": Convention(
        arguments={"offset_param": "start"},
        marks=("response.numFound",),
        size_parameter="rows",
        match_counts=("numFound",),
        partial=("responseHeader.partialResults",),
    ),
    "Stripe": Convention(
        arguments={
            "cursor_path": "data.-1.id",
            "cursor_param": "starting_after",
            "has_more_path": "has_more",
        },
        marks=("object", "has_more", "data"),
        more=("has_more",),
    ),
    "Supabase, PostgREST": Convention(
        arguments={"offset_param": "offset"},
        marks=("header:content-range",),
        totals=("header:content-range",),
    ),
    # SearchResult in https://github.com/typesense/typesense-api-spec/blob/master/openapi.yml
    "Typesense": Convention(
        arguments={"page_param": "page"},
        marks=("found", "hits"),
        size_parameter="per_page",
        match_counts=("found",),
        partial=("search_cutoff",),
    ),
    "WordPress": Convention(totals=("header:x-wp-total",)),
    "World Bank": Convention(
        arguments={"page_param": "page"},
        marks=("0.pages", "0.per_page"),
        errors=("0.message.0.key",),
    ),
}
