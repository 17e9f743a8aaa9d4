"""Rate limits, watermarks in filters, the look-back, and pages that shift."""

import json
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from orders_api import order

from vgd_kernel import Flow, col
from vgd_kernel.features.tables.api_client import reader
from vgd_kernel.features.tables.api_client.rate_limits import requested_delay_s
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.net.http import HttpAnswer
from vgd_kernel.toolkit.runtime.watermarks import WATERMARKS_VARIABLE, RunWatermarks, WatermarkLog

NOW_S = 1_772_352_000  # 2026-03-01T08:00:00Z
USED_UP = {"x-ratelimit-remaining": "0"}


@pytest.fixture
def log(api, monkeypatch):
    log = WatermarkLog(Path("watermarks").absolute())
    monkeypatch.setenv(WATERMARKS_VARIABLE, str(log.file))
    return log


@pytest.fixture
def load(log, run):
    """Reads as a job's run does, after storing the watermarks of the run before."""

    def load_once(url, **arguments):
        earlier = log.read()
        log.file.write_bytes(RunWatermarks(earlier.stored | earlier.proposed).to_line())
        flow = Flow()
        return run(flow, flow.read_api(url, since="updated_at", **arguments))

    return load_once


@pytest.mark.parametrize(
    ("status", "headers", "delay_s"),
    [
        (403, {"retry-after": "4"}, 4),
        (403, USED_UP | {"x-ratelimit-reset": str(NOW_S + 90)}, 90),
        (429, USED_UP | {"x-ratelimit-reset": f"{NOW_S + 90}000"}, 90),
        (429, {"x-ratelimit-reset": "2026-03-01T08:02Z"}, 120),
        (429, {"ratelimit-reset": "30"}, 30),
        (429, {"x-rate-limit-reset": str(NOW_S), "date": "Sun, 01 Mar 2026 07:59:00 GMT"}, 60),
        (403, {"x-ratelimit-remaining": "59", "x-ratelimit-reset": str(NOW_S + 90)}, None),
        (429, {"ratelimit-reset": "soon"}, None),
    ],
)
def test_the_wait_that_a_server_asks_for(status, headers, delay_s):
    answer = HttpAnswer(status=status, headers=headers, body=b"", url="", redirects=[])
    assert requested_delay_s(answer, NOW_S) == delay_s


@pytest.mark.exhaustive
def test_a_403_is_retried_only_if_it_is_a_rate_limit(api):
    api.script = {2: [(403, {"Retry-After": 0}, {}), (403, USED_UP | {"x-ratelimit-reset": 0}, {})]}
    assert len(Flow().read_api(f"{api.url}/link").output()) == 5
    api.script = {1: [(403, USED_UP | {"x-ratelimit-reset": 7200}, {}), (403, {}, {})]}
    with pytest.raises(FlowError, match=r"\(rate limit\). The server asks to wait 7,200 s, until"):
        Flow().read_api(api.url).output()
    with pytest.raises(FlowError, match=r"failed: HTTP 403 Forbidden\. Check the credentials"):
        Flow().read_api(api.url).output()


def test_the_watermark_goes_into_filters_with_its_format(api, load):
    api.orders = [order(1, "2026-03-01T08:30:15+02:00")]
    arguments = {
        "params": {"jql": 'updated >= "{since:%Y/%m/%d %H:%M}"'},
        "body": '{"soql": "At >= {since:%Y-%m-%dT%H:%M:%SZ}", "unix": {since:%s}}',
        "since_start": "2026-01-01",
    }
    assert load(api.url + "/link?from={since}", **arguments) == ([1], [])
    assert load(api.url + "/link?from={since}", **arguments) == ([], [])
    assert api.requests[0]["query"]["jql"] == 'updated >= "2026/01/01 00:00"'
    assert api.requests[1]["query"] == {
        "from": "2026-03-01T08:30:15+02:00", "jql": 'updated >= "2026/03/01 08:30"',
        "soql": "At >= 2026-03-01T06:30:15Z", "unix": 1_772_346_615,
    }  # fmt: skip


@pytest.mark.exhaustive
def test_the_placeholder_needs_a_start_and_is_literal_without_a_watermark(api):
    with pytest.raises(FlowError, match="needs a value for the first load"):
        Flow().read_api(api.url + "?from={since}", since="id").output()
    Flow().read_api(f"{api.url}/link", body={"query": "{member{since}}"}).output()
    assert api.requests[0]["query"] == {"query": "{member{since}}"}


def test_a_lookback_loads_a_late_record(api, load):
    arguments = {"since_param": "since", "lookback": "1m"}
    assert load(f"{api.url}/link", **arguments) == ([1, 2, 3, 4, 5], [])
    api.orders.append(order(6, "2026-03-01T07:59:58Z"))
    assert load(f"{api.url}/link", **arguments) == ([6], [])
    assert api.requests[-1]["query"]["since"] == "2026-03-01T07:59:00Z"
    assert load(f"{api.url}/link", **arguments) == ([], [])


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("days", "advice"),
    [((1, 2, 3), "next runs catch up"), ((3, 2, 1), "reset_water"), ((1, 1, 1), "reset_water")],
)
def test_a_capped_read_advises_by_its_order_and_only_once(api, load, log, days, advice):
    items = [order(id, f"2026-03-0{day}") for id, day in enumerate(days)]
    api.script = {
        1: [(200, {"Link": '<?offset=2>; rel="next"'}, {"total_count": 9, "items": items[:2]})],
        2: [(200, {}, {"total_count": 9, "items": items[2:]})],
    }
    _, (warning,) = load(api.url, since_param="since", allow_partial=True)
    assert advice in warning
    assert ("passes any missing" in warning) == (advice == "reset_water")
    assert log.read().after_logged(warning) == warning
    assert log.read().after_logged("").count(warning) == 1


@pytest.mark.exhaustive
def test_a_socrata_increment_of_the_manual(api, run):
    manual = (Path(__file__).parents[4] / "notebooks/reference/api-loads.md").read_text("utf-8")
    [example] = [block for block in manual.split("```") if "$where" in block]
    records = [{"id": 1, ":updated_at": "2026-03-01T08:00:00.000Z"}]
    api.answer = lambda path, query: (200, {}, records[int(query.get("$offset", 0)) :])
    variables = {"flow": Flow()}
    exec(example.removeprefix("python").replace("https://data.example.org", api.url), variables)
    assert run(variables["flow"], variables["permits"]) == ([1], [])
    assert api.requests[0]["query"]["$where"] == ":updated_at >= '2026-01-01'"


def test_a_watermark_does_not_pass_a_full_page_silently(api, load, log):
    api.orders = [order(id) for id in range(1, 4)]
    url = f"{api.url}/plain?limit=2"
    ids, (warning,) = load(url)
    assert ids == [1, 2]
    assert "may be the API's limit" in warning
    assert ["reset_watermarks" in each for each in log.read().warnings()] == [True]

    ids, (warning,) = load(url, offset_param="offset")
    assert ids == [3]
    assert "The pagination has changed" in warning
    assert load(url, offset_param="offset") == ([], [])


def test_a_watermark_of_the_last_release_keeps_its_key(api, log, run, monkeypatch):
    old_url = "https://shop.example.org/orders"
    monkeypatch.setattr(reader, "redact", lambda text: text.replace(f"{api.url}/plain", old_url))
    watermark = {"step": "orders", "column": "id", "value": "4", "seen": [], "schema": ""}
    old = {
        "stored": {"e941fa9a1c587075": watermark},
        "proposed": {},
        "held": {},
        "may_overlap": False,
    }
    log.file.write_text(json.dumps(old))
    flow = Flow()
    orders = flow.read_api(f"{api.url}/plain", since="id", offset_param="offset", id="orders")
    assert run(flow, orders) == ([4, 5], [])


def upsert(api, steps=lambda node: node, keys=("id",)):
    flow = Flow()
    steps(flow.read_api(f"{api.url}/link")).sql(
        table="orders", if_exists="upsert", keys=list(keys), file="shop.db"
    )
    flow.run(wait=True).stop()
    with closing(sqlite3.connect("shop.db")) as database:
        return database.execute("SELECT id, amount FROM orders ORDER BY id").fetchall()


@pytest.mark.exhaustive
def test_a_record_that_arrives_twice_does_not_fail_the_upsert(api):
    api.orders = [order(1), order(2), order(2, amount=9.5), order(3)]
    assert upsert(api, lambda node: node.sort_rows("id")) == [(1, 1.5), (2, 9.5), (3, 3.5)]
    assert len(Flow().read_api(f"{api.url}/link").output()) == 4


@pytest.mark.exhaustive
def test_keys_that_repeat_within_a_page_still_fail_it(api):
    with pytest.raises(FlowError, match="updated_at"):
        upsert(api, keys=["updated_at"])


@pytest.mark.exhaustive
def test_the_keys_of_groups_drop_no_records(api):
    api.orders = [order(1), order(2), order(2)]
    sums = upsert(api, lambda node: node.group_rows("id", amount=col("amount").sum()))
    assert sums == [(1, 1.5), (2, 5.0)]


def test_an_error_without_records_moves_no_watermark_and_an_empty_bundle_is_a_day(api, load, log):
    def bundle(**fields):
        return [(200, {}, {"resourceType": "Bundle", "link": [{"relation": "self"}], **fields})]

    api.script = {1: bundle(entry=[order(1)])}
    assert load(api.url) == ([1], [])
    api.script = {1: [(200, {}, {"errors": {"requests": "The limit is reached."}, "entry": []})]}
    with pytest.raises(FlowError, match="The limit is reached"):
        load(api.url)
    assert not log.read().proposed
    api.script = {1: bundle()}
    assert load(api.url) == ([], [])
    api.script = {1: bundle(entry=[order(1), order(2, "2026-03-02T08:00:00Z")])}
    assert load(api.url) == ([2], [])
