"""Read api gets all the records of well-known APIs, or says that it may not have."""

import re
from pathlib import Path

import pytest
from api_mocks import MOCKS, cut

from vgd_kernel import Flow
from vgd_kernel.features.tables.api_client.completeness import spelled
from vgd_kernel.features.tables.api_client.conventions import CONVENTIONS
from vgd_kernel.model.errors import FlowError

MANUAL = Path(__file__).parents[4] / "notebooks/reference/api-loads.md"
ONLY_WARN = ("Socrata", "Supabase, PostgREST")
END_IN_SILENCE = (
    "Airtable", "Google Drive", "Google Places (legacy)", "HubSpot", "MediaWiki categories",
    "Reddit",
)  # fmt: skip
"""Their last page only lacks the cursor, so a full first page looks like one that was cut."""


def rows(count):
    return [{"id": id} for id in range(1, count + 1)]


def ids(count):
    return list(range(1, count + 1))


def refused(read, *arguments, **fields):
    """Return the records and the warning of a read that fails unless it may be partial."""
    with pytest.raises(FlowError, match="set allow_partial=True") as failure:
        read(*arguments, **fields)
    records, (warning,) = read(*arguments, allow_partial=True, **fields)
    assert warning in str(failure.value)
    return records, warning


@pytest.fixture
def read(api, run):
    def read_from(mock, count, url="", **arguments):
        api.answer = lambda path, query: (200, *mock(rows(count), query))
        flow = Flow()
        return run(flow, flow.read_api(api.url + url, **arguments))

    return read_from


def test_each_api_has_a_mock_and_its_arguments_in_the_manual():
    section = MANUAL.read_text("utf-8").split("### Well-known APIs")[1].split("###")[0]
    table = re.findall(r"^\| (.+?) \| (?:None|`(.+?)`) \|", section, re.M)
    assert table == [(name, spelled(each.arguments)) for name, each in CONVENTIONS.items()]
    assert list(MOCKS) == list(CONVENTIONS)


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize("name", CONVENTIONS)
def test_the_arguments_of_the_manual_read_all_records(read, name):
    assert read(MOCKS[name], 250, **CONVENTIONS[name].arguments) == (ids(250), [])


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("name", [name for name, each in CONVENTIONS.items() if each.arguments])
def test_without_them_the_message_names_them(read, name):
    if name in ONLY_WARN:
        records, (message,) = read(MOCKS[name], 250)
        assert records == ids(100)
    else:
        with pytest.raises(FlowError, match=r"(no next page after|Read) 100 records") as failure:
            read(MOCKS[name], 250)
        message = str(failure.value)
    convention = CONVENTIONS[name]
    assert (spelled(convention.arguments) if convention.marks else "page_param") in message


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("name", CONVENTIONS)
def test_a_complete_response_gives_no_warning(read, name):
    assert read(MOCKS[name], 37) == (ids(37), [])


@pytest.mark.exhaustive
@pytest.mark.parametrize("count", [0, 37, 100, 200])
@pytest.mark.parametrize("name", CONVENTIONS)
def test_the_arguments_suit_any_number_of_records(read, name, count):
    url = f"?{CONVENTIONS[name].size_parameter}=100"
    records, warnings = read(MOCKS[name], count, url, **CONVENTIONS[name].arguments)
    assert records == ids(count)
    lacks_cursor = count == 100 and name in END_IN_SILENCE
    assert ["has no cursor" in warning for warning in warnings] == [True] * lacks_cursor


def test_a_total_is_compared_with_the_whole_read(read):
    records, warning = refused(read, MOCKS["GitHub search"], 1200)
    assert records == ids(1000)
    assert '"total_count": 1200' in warning


@pytest.mark.exhaustive
def test_a_total_in_a_header_fails_a_read_unless_one_page_is_confirmed(read):
    def counted(rows, query):
        return {"Content-Range": "0-36/2500"}, rows

    for paging in ("auto", "link"):
        assert "2500 in the header content-range" in refused(read, counted, 37, paging=paging)[1]
    assert read(counted, 37, paging="none") == (ids(37), [])


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("fields", [{}, {"total_path": "total"}])
def test_an_empty_page_before_the_total_fails_the_read(read, fields):
    def answer(rows, query):
        return {}, {"total": 25, "data": rows[int(query["offset"]) :][:10]}

    assert refused(read, answer, 20, offset_param="offset", **fields)[0] == ids(20)


@pytest.mark.exhaustive
def test_a_read_that_begins_midway_is_complete(read):
    assert read(MOCKS["OGC API Features"], 250, "?offset=120") == (ids(250)[120:], [])
    assert read(MOCKS["WordPress"], 250, "?page=2") == (ids(250)[100:], [])
    assert read(MOCKS["Solr"], 250, "?start=200") == (ids(250)[200:], [])


@pytest.mark.exhaustive
def test_a_time_in_start_does_not_count_as_skipped_records(read):
    with pytest.raises(FlowError, match="2500 in the header"):
        read(lambda rows, query: ({"X-Total-Count": 2500}, rows), 37, "?start=1772352000")


def test_a_search_that_was_cut_short_fails(read):
    _, warning = refused(
        read, lambda rows, query: ({}, {"incomplete_results": True, "items": rows}), 3
    )
    assert "Narrow the query" in warning


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "arguments", [{"paging": "none"}, {"params": {"$limit": 100}}, {"body": {"q": "LIMIT 100"}}]
)
def test_a_round_size_that_was_asked_for_is_no_warning(read, arguments):
    assert read(MOCKS["Socrata"], 250, **arguments) == (ids(100), [])


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "beside",
    [{"offset": 0}, {"offset": "0"}, {"after": "2026-01-01"}, {"error": None, "errors": []}],
)
def test_echoed_parameters_and_empty_errors_mean_nothing(read, beside):
    for count in (0, 3):
        outcome = read(
            lambda rows, query: ({}, {"data": rows, **beside}), count, "?after=2026-01-01"
        )
        assert outcome == (ids(count), [])


@pytest.mark.exhaustive
def test_endless_links_end_at_the_total_or_after_fifty_empty_pages(api, read):
    assert read(MOCKS["CKAN DataStore"], 250) == (ids(250), [])
    assert len(api.requests) == 4

    def without_total(rows, query):
        headers, body = MOCKS["CKAN DataStore"](rows, query)
        del body["result"]["total"]
        return headers, body

    with pytest.raises(FlowError, match="50 empty pages in a row after 250 records"):
        read(without_total, 250)


@pytest.mark.exhaustive
def test_a_count_of_the_page_does_not_end_the_read_at_an_empty_one(read):
    def counting_pages(rows, query):
        headers, body = MOCKS["Microsoft Graph, OData"](rows, query)
        return headers, body | {"@odata.count": len(body["value"])}

    assert read(counting_pages, 250) == (ids(250), [])


@pytest.mark.exhaustive
def test_a_link_object_may_bring_the_body_to_post(read):
    def stac(rows, query):
        following = {"rel": "next", "href": "/", "body": {"token": "b"}, "merge": True}
        assert query["collection"] == "maps"
        if "token" in query:
            return {}, {"features": rows[2:], "links": []}
        return {}, {"features": rows[:2], "links": [following]}

    assert read(stac, 3, body={"collection": "maps"}) == (ids(3), [])


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "body",
    [
        {"error": {"code": 498, "message": "Invalid token.", "details": []}},
        {"error": {"message": "Invalid token.", "details": [{"reason": "expired"}]}},
        {"error_message": "Invalid token.", "results": [], "status": "REQUEST_DENIED"},
        {"ok": False, "error": "Invalid token."},
        [{"message": [{"id": "120", "key": "Invalid token."}]}],
    ],
)
def test_an_error_with_the_status_200_is_not_an_empty_day(read, body):
    with pytest.raises(FlowError, match=r"reports an error: .*Invalid token"):
        read(lambda rows, query: ({}, body), 0)


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "beside",
    [
        {"errors": {"requests": "The daily limit is reached."}},
        {"errors": "The daily limit is reached."},
        {"errors": {"details": [{"text": "The daily limit is reached."}]}},
        {"errors": "The daily limit is reached.", "links": [{"rel": "help"}]},
    ],
)
def test_errors_as_a_text_or_an_object_fail_only_a_page_without_records(read, beside):
    def answer(rows, query):
        return {}, {**beside, "data": rows}

    for arguments in ({}, {"records": "data"}):
        with pytest.raises(FlowError, match=r"reports an error: .*daily limit"):
            read(answer, 0, **arguments)
        assert read(answer, 3, **arguments) == (ids(3), [])


@pytest.mark.exhaustive
@pytest.mark.parametrize("errors", ["", " ", {}, {"count": 0, "by_field": {"id": []}}, 0, False])
def test_errors_without_content_mean_nothing(read, errors):
    assert read(lambda rows, query: ({}, {"errors": errors, "data": rows}), 0) == ([], [])


@pytest.mark.exhaustive
@pytest.mark.parametrize("count", [0, 3])
def test_the_records_may_be_in_errors(read, count):
    def answer(rows, query):
        return {}, {"errors": {"day": "Monday", "items": rows}}

    assert read(answer, count, records="errors.items") == (ids(count), [])


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "beside",
    [
        *({"offset": zone} for zone in ("+02:00", "-0500", -18000, 5.5, "UTC", "Europe/Oslo")),
        *({"after": date} for date in ("2026-01-01", "2026-01-01T08:00:00.5+01:00", "1/31/2026")),
    ],
)
def test_a_time_zone_or_a_date_is_no_cursor(read, beside):
    assert read(lambda rows, query: ({}, {"data": rows, **beside}), 3) == (ids(3), [])


@pytest.mark.exhaustive
@pytest.mark.parametrize("beside", [{"offset": "itr1/rec2"}, {"after": "2026-01-01_t3"}])
def test_any_other_text_there_is_one(read, beside):
    with pytest.raises(FlowError, match="Found no next page"):
        read(lambda rows, query: ({}, {"data": rows, **beside}), 3)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("path", "linked_path", "next_path"),
    [
        ("/wiki/rest/api/content", "/rest/api/content", "/wiki/rest/api/content"),
        ("/wiki/rest/api/space/ds", "/rest/api/content", "/wiki/rest/api/content"),
        ("/wiki/api/v2/pages", "/wiki/api/v2/pages", "/wiki/api/v2/pages"),
        ("/gateway/wiki/rest/api/search", "/rest/api/search", "/gateway/wiki/rest/api/search"),
    ],
)
@pytest.mark.parametrize("arguments", [{}, {"next_path": "_links.next"}])
def test_confluence_s_links_begin_at_its_base(api, read, path, linked_path, next_path, arguments):
    def answer(rows, query):
        links = {"base": f"{api.url}/wiki"}
        if "start" in query:
            return {}, {"results": rows[2:], "_links": links}
        return {}, {"results": rows[:2], "_links": links | {"next": f"{linked_path}?start=2"}}

    assert read(answer, 3, path, **arguments) == (ids(3), [])
    assert [request["path"] for request in api.requests] == [path, next_path]


def test_a_failed_shard_fails_the_read(read):
    def answer(rows, query):
        headers, body = MOCKS["Elasticsearch"](rows, query)
        return headers, body if query["from"] != "100" else body | {"_shards": {"failed": 1}}

    records, warning = refused(read, answer, 250, **CONVENTIONS["Elasticsearch"].arguments)
    assert records == ids(250)
    assert 'left some out ("_shards.failed": 1)' in warning


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", ["Solr", "Typesense"])
def test_the_best_matches_of_a_search_can_be_confirmed(read, name):
    assert read(MOCKS[name], 250, paging="none") == (ids(100), [])
    assert read(MOCKS[name], 100) == (ids(100), [])


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("beside", [{}, {"token": None}])
@pytest.mark.parametrize(
    ("count", "request_fields", "is_full"),
    [
        (100, {}, True),
        (30, {"params": {"pageSize": 30}}, True),
        (30, {"body": {"variables": {"limit": 30}}}, True),
        (29, {"params": {"pageSize": 30}}, False),
        (30, {"params": {"days": 30}}, False),
    ],
)
def test_a_full_page_without_the_named_cursor_is_a_warning(
    read, beside, count, request_fields, is_full
):
    def answer(rows, query):
        return {}, {"files": rows, **beside}

    records, warnings = read(answer, count, cursor_path="token", **request_fields)
    assert records == ids(count)
    assert ['no cursor at "token"' in warning for warning in warnings] == [True] * is_full


@pytest.mark.exhaustive
def test_a_cursor_can_be_in_a_header(read):
    def answer(rows, query):
        page, end = cut(rows, query.get("cursor"))
        return {"X-Token": end} if end else {}, page

    assert read(answer, 300, cursor_path="header:X-Token") == (ids(300), [])
    _, (warning,) = read(answer, 300, cursor_path="X-Token")
    assert 'set cursor_path="header:X-Token"' in warning
