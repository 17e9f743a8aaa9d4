"""A copy of an API follows its changed fields, its future times and its deleted records."""

import pandas as pd
import pytest
from job_nights import warned_night  # noqa: F401 - a fixture
from orders_api import order

from vgd_kernel import Flow
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.telemetry.events import LogRecord

# ruff: noqa: F811 - warned_night is a fixture

RESET = "`vgd job reset-watermarks nightly orders`"


def at(day):
    return f"2026-03-{day:02}T08:00:00Z"


@pytest.fixture
def load(api, warned_night):
    """Return a function that copies the API, and returns the stored IDs and the warnings."""

    def load(path="/link", if_deleted="keep", **fields):
        flow = Flow()
        fields = fields or {"since_param": "since"}
        read = flow.read_api(api.url + path, since="updated_at", name="orders", id="api", **fields)
        read.write_table("copy.parquet", keys=["id"], if_deleted=if_deleted)
        load.run, warnings = warned_night(flow)
        return sorted(pd.read_parquet("copy.parquet")["id"]), warnings

    return load


@pytest.mark.exhaustive
def test_a_field_is_missing_only_if_every_earlier_record_had_it(api, load):
    api.orders = [order(1, at(1), note="rush", goal=None), order(2, at(1), goal=None)]
    assert load()[1] == []
    api.orders.append(order(3, at(2), note="fragile", goal={"title": "v1"}))
    assert load()[1] == []
    api.orders.append(order(4, at(3)) | {"customer": None})
    assert load()[1] == []

    api.orders.append(order(5, at(4)))
    for each in api.orders:
        each["total"] = each.pop("amount")
    [warning] = load()[1]
    assert 'missing the column "amount",' in warning
    assert 'the new column "total",' in warning
    assert RESET in warning


@pytest.mark.exhaustive
def test_a_new_field_is_mentioned_once_and_warns_if_all_records_have_it(api, load):
    load()
    api.orders.append(order(6, at(2), coupon="SPRING"))
    assert load()[1] == []
    logs = [each.text for each in load.run.events() if isinstance(each, LogRecord)]
    assert [RESET in text for text in logs if '"coupon"' in text] == [True]

    api.orders = [each | {"currency": "EUR"} for each in api.orders]
    [warning] = load()[1]
    assert ('"currency"' in warning, RESET in warning) == (True, True)
    api.orders.append(order(7, at(3), currency="EUR"))
    assert load()[1] == []


def test_a_partial_read_writes_nothing_and_keeps_the_watermark(api, load):
    api.orders = [order(1, at(1))]
    load()
    api.orders += [order(2, at(2)), order(3, at(3))]
    api.script = {1: [(200, {}, {"orders": api.orders[2:], "timed_out": True})]}
    with pytest.raises(FlowError, match="the API left some out"):
        load()
    assert pd.read_parquet("copy.parquet")["id"].tolist() == [1]
    assert load() == ([1, 2, 3], [])


def test_a_future_record_does_not_hide_later_ones(api, load):
    api.orders = [order(1, "2062-03-01T08:00:00Z")]
    ids, [warning] = load()
    assert (ids, "(id 1: 2062-03-01T08:00:00Z)" in warning) == ([1], True)
    for id in (2, 3):
        api.orders.append(order(id, at(id)))
        assert load() == (list(range(1, id + 1)), [])
    assert api.requests[-1]["query"]["since"] == at(2)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("path", "fields"),
    [("/link", {"since_param": "since"}), ("/link?since={since}", {"since_start": "2026-03-01"})],
)
def test_deleted_records_are_found_by_a_read_without_the_watermark(api, load, path, fields):
    api.orders = [order(id, at(id)) for id in range(1, 6)]
    load(path, "remove", **fields)
    del api.orders[1]
    assert load(path, "remove", **fields) == ([1, 3, 4, 5], [])
    assert api.requests[-1]["query"].get("since", "") < "1971"


@pytest.mark.exhaustive
def test_a_record_that_appears_before_the_watermark_is_reported(api, load):
    load(if_deleted="remove")
    api.orders.append(order(6, "2026-02-01T08:00:00Z"))
    [warning] = load(if_deleted="remove")[1]
    assert "1 row from before its watermark" in warning
    assert RESET in warning


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    "second_page", [(404, {}, {}), (200, {}, {"orders": [], "total": 4})], ids=["error", "too few"]
)
def test_nothing_is_removed_after_an_incomplete_read(api, load, second_page):
    api.orders = [order(id, at(id)) for id in range(1, 6)]
    fields = {"since_param": "since", "offset_param": "offset", "total_path": "total"}
    load("/total", "remove", **fields)
    del api.orders[0]
    api.script = {2: [second_page]}  # the increment has only one page
    with pytest.raises(FlowError, match="could not be read completely"):
        load("/total", "remove", **fields)
    assert sorted(pd.read_parquet("copy.parquet")["id"]) == [1, 2, 3, 4, 5]
    assert load("/total", "remove", **fields) == ([2, 3, 4, 5], [])
