"""The read api node, and HTTP errors on their way into tables."""

import asyncio
import gzip
import json
from datetime import date
from pathlib import Path

import pandas as pd
import pytest
from orders_api import order, orders_api

from vgd_kernel import Flow
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.tables.inspection.previews import TablePreviews
from vgd_kernel.features.tables.inspection.upstream import LastMessages
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.runtime.watermarks import WATERMARKS_VARIABLE, WatermarkLog
from vgd_kernel.toolkit.telemetry.events import LogRecord

pytestmark = pytest.mark.integration

BUSY = (503, {"Retry-After": 0}, {"error": "Service Unavailable"})
TOKEN = "t0ken-of-the-orders-test"


def read(url, **fields):
    return Flow().read_api(url, **fields).output()


@pytest.mark.parametrize(
    ("path", "fields", "requests"),
    [
        ("/link", {}, 3),
        ("/next", {}, 3),
        ("/next", {"next_path": "links.next", "records": "orders"}, 3),
        ("/plain", {"page_param": "page"}, 4),
        ("/total", {"paging": "offset", "total_path": "total"}, 3),
        ("/cursor", {"cursor_path": "meta.next_cursor"}, 3),
        ("/flag", {"cursor_path": "orders.-1.id", "has_more_path": "has_more"}, 3),
        ("/cursor", {"cursor_path": "meta.next_cursor", "cursor_param": "body.cursor"}, 3),
    ],
)
def test_all_pages_are_read(api, path, fields, requests):
    assert list(read(api.url + path, **fields)["id"]) == [1, 2, 3, 4, 5]
    assert len(api.requests) == requests


def test_objects_are_flattened_and_only_iso_times_are_converted(api):
    api.orders = [order(1, "2026-03-01T08:00:00+01:00", day="2026-03-01", price="1.50", tags=["a"])]
    assert read(f"{api.url}/link", types={"price": "number"}).to_dict("records") == [
        {
            "id": 1, "amount": 1.5, "updated_at": pd.Timestamp("2026-03-01T07:00:00Z"),
            "day": date(2026, 3, 1), "price": 1.5, "tags": ["a"],
            "customer.name": "customer 1", "customer.zip": "10001",
        }
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("path", "fields", "error"),
    [
        ("/total", {}, 'the response has "total": 5'),
        ("/cursor", {"cursor_path": "meta.typo"}, 'has "meta.next_cursor"'),
        ("/plain", {"page_param": "typo"}, "repeats the page before it"),
        ("/link", {"max_pages": 2}, "did not end within 2 pages"),
        ("/next", {"records": "data"}, 'no list of objects at "data"'),
        ("/next", {"since": "updated"}, 'Did you mean "updated_at"'),
        ("/next", {"since_param": "since"}, "Choose the watermark column"),
        ("/next?day={date}", {"since": "id"}, "Use only one"),
        ("/next", {"since": "id", "headers": {"X-Day": "{date}"}}, "Use only one"),
    ],
)
def test_settings_that_would_lose_records_are_errors(api, path, fields, error):
    with pytest.raises(FlowError, match=error):
        read(api.url + path, **fields)


def test_busy_servers_are_asked_again(api):
    packed = gzip.compress(json.dumps([order(9)]).encode())
    api.script = {
        2: [BUSY, (429, {"Retry-After": 0}, {}), (200, {"Content-Encoding": "gzip"}, packed)]
    }
    assert list(read(f"{api.url}/link")["id"]) == [1, 2, 9]


@pytest.mark.parametrize(
    ("answers", "error"),
    [
        ([BUSY] * 5, "Page 2 of .*/next failed 5 times: HTTP 503"),
        ([(404, {}, {"error": "gone"})], "failed: HTTP 404 Not Found.*gone"),
        ([(429, {"Retry-After": 86400}, {})], "asks to wait 86,400 s"),
        ([(200, {}, b"<html>")], "is not JSON"),
        ([(200, {}, {"error": "quota"})], "reports an error.*quota"),
        ([(200, {}, {"orders": [], "errors": [{"message": "quota"}]})], "reports errors"),
        ([(200, {}, {"orders": [], "errors": {"requests": "quota"}})], "reports an error.*quota"),
    ],
)
def test_a_failed_page_leaves_the_last_good_file(api, answers, error):
    api.script = {2: list(answers)}
    Path("out.csv").write_text("good")
    flow = Flow()
    flow.read_api(f"{api.url}/next").write_table("out.csv")
    with pytest.raises(FlowError, match=error):
        flow.run(wait=True)
    assert Path("out.csv").read_text() == "good"


@pytest.mark.parametrize("is_redirect", [False, True])
def test_another_server_gets_no_credentials(api, is_redirect):
    with orders_api() as other:
        other.orders, url = [order(7)], f"{other.url}/link"
        link = (200, {"Link": f"<{url}>; rel=next"}, [])
        api.script = {1: [(302, {"Location": url}, b"") if is_redirect else link]}
        table = read(f"{api.url}/link", token=TOKEN, headers={"X-Tenant": "north"})
    own, foreign = api.requests[0]["headers"], other.requests[0]["headers"]
    assert list(table["id"]) == [7]
    assert (own["Authorization"], own["X-Tenant"]) == (f"Bearer {TOKEN}", "north")
    assert (foreign["Authorization"], foreign["X-Tenant"]) == (None, None)


def test_a_saved_flow_has_no_keys_and_still_sends_them(api):
    flow, key = Flow(), "made+up/key-4711"
    flow.read_api(f"{api.url}/link", token=TOKEN, token_header="X-Key", params={"api_key": key})
    flow.save("load.flow.json")
    text = Path("load.flow.json").read_text()
    assert (TOKEN in text, key in text) == (False, False)
    Flow.load("load.flow.json").run(wait=True)
    first = api.requests[0]
    assert (first["headers"]["X-Key"], first["query"]) == (TOKEN, {"api_key": key})


def test_the_sandbox_checks_the_host_of_each_page(api):
    with orders_api() as other:
        api.script = {1: [(200, {"Link": f"<{other.url}>; rel=next"}, [])]}
        flow = Flow()
        flow.add("sandbox", scope="flow", network=api.url.removeprefix("http://"))
        flow.read_api(api.url)
        with pytest.raises(Exception, match="sandbox refused to connect"):
            flow.run(wait=True)
    assert (len(api.requests), other.requests) == (1, [])


def test_dates_and_variables_are_expanded_and_escaped(api, monkeypatch):
    monkeypatch.setenv("VGD_DUE_TIME", "2026-03-01T06:00:00+01:00")
    monkeypatch.setenv("shop", "a&b/c")
    params = {"day": "{date-1}", "limit": 50, "all": True}
    read(api.url + "/{date:%Y/%m}?shop=${shop}", params=params, body={"of": "shop ${shop}"})
    assert api.requests[0]["path"] == "/2026/03"
    assert api.requests[0]["query"] == {
        "shop": "a&b/c", "day": "2026-02-28", "limit": "50", "all": "true", "of": "shop a&b/c",
    }  # fmt: skip


def test_the_form_previews_the_first_page_once_after_consent(api):
    flow, url = Flow(), f"{api.url}/next"
    entry = flow.entry(flow.read_api(url).id)
    previews = TablePreviews(lambda: flow.registry, LastMessages(), dict, list, runtime_services)

    def preview(addresses, **changes):
        return asyncio.run(previews.preview(flow.entries(), {**entry, **changes}, "1", addresses))

    assert (preview([])["needs"], api.requests) == ("consent", [])
    answer = preview([url])
    assert answer["guesses"] == {"records": "orders"}
    assert answer["result"]["columns"][-1]["name"] == "customer.zip"
    assert preview([url], records="typo")["problem"]["field"] == "records"
    assert len(api.requests) == 1
    preview([url], credentials={"token": TOKEN})
    assert api.requests[1]["headers"]["Authorization"] == f"Bearer {TOKEN}"


def test_in_a_scheduled_notebook_only_a_whole_run_proposes_a_watermark(api, monkeypatch):
    log = WatermarkLog(Path("watermarks").absolute())
    monkeypatch.setenv(WATERMARKS_VARIABLE, str(log.file))
    flow = Flow()
    orders = flow.read_api(f"{api.url}/link", since="id", since_start=3)
    assert list(orders.output()["id"]) == [3, 4, 5]
    assert not log.read().proposed
    flow.run(wait=True)
    assert [each.value for each in log.read().proposed.values()] == ["5"]


def test_http_request_can_fail_on_an_error_status(api):
    api.script = {1: [BUSY]}
    flow = Flow()
    flow.inject().http_request(api.url, returns="obj", fail_on_status=True).write_table("out.csv")
    with pytest.raises(FlowError, match="responded with HTTP 503"):
        flow.run(wait=True)
    assert not Path("out.csv").exists()


@pytest.mark.parametrize(
    "steps",
    [
        lambda node: node.write_table("out.csv"),
        lambda node: node.sort_rows("error").write_table("out.csv"),
        lambda node: node.sql(table="t"),
    ],
)
def test_an_error_status_that_reaches_table_steps_is_one_warning(api, steps):
    api.script = {1: [BUSY]}
    flow = Flow()
    steps(flow.inject().http_request(api.url, returns="obj"))
    logs = [each for each in flow.run(wait=True).events() if isinstance(each, LogRecord)]
    assert [each.level for each in logs if "HTTP status 503" in each.text] == ["warn"]
