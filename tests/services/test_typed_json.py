"""Values that leave a worker as JSON and are themselves again in a notebook."""

from __future__ import annotations

import datetime
import json
from typing import Any
from zoneinfo import ZoneInfo

import numpy
import pandas
import plotly.graph_objects
import pytest

from vgd_kernel.services.typed_json import exact_parts, read

MOMENT = datetime.datetime(2026, 3, 4, 5, 6, 7, 890123, ZoneInfo("Europe/Berlin"))


def travelled(value: Any, **listening: Any) -> Any:
    sent = json.dumps(exact_parts({"payload": value}), allow_nan=False)
    return read(json.loads(sent), **listening)["payload"]


@pytest.mark.parametrize(
    "value",
    [
        b"\x00\xff", (1, "a"), {1, 2}, frozenset({3}), {1: "one", (2, 3): b"two"}, float("inf"),
        {"$python": "bytes"}, MOMENT, MOMENT.replace(tzinfo=None), MOMENT.date(),
        MOMENT.timetz().replace(tzinfo=None), [{"at": MOMENT}], pandas.Timestamp(MOMENT),
        numpy.int64(7), numpy.datetime64("2026-01-01"), numpy.str_("a"),
    ],
)  # fmt: skip
def test_a_value_arrives_as_it_was(value: Any) -> None:
    arrived = travelled([value, b""])[0]
    assert arrived == value
    assert isinstance(arrived, type(value)) or isinstance(value, numpy.str_)


@pytest.mark.parametrize(
    "array",
    [numpy.array([[1.5, numpy.nan]]), numpy.array(["a", "bc"]), numpy.array([1, None, "x"])],
)
def test_an_array_keeps_its_shape_and_type(array: Any) -> None:
    numpy.testing.assert_array_equal(arrived := travelled(array), array)
    assert arrived.dtype == array.dtype


def test_a_table_keeps_its_types_index_and_names() -> None:
    table = pandas.DataFrame(
        {
            "n": [1, 2], "x": [0.5, None], "text": ["a", None],
            "at": pandas.to_datetime(["2026-01-01", "2026-01-02"], utc=True),
            "kind": pandas.Categorical(["b", "a"]), 7: [b"", (1, 2)],
        },
        index=pandas.Index(["r1", "r2"], name="row"),
    )  # fmt: skip
    pandas.testing.assert_frame_equal(travelled(table), table)
    pandas.testing.assert_series_equal(travelled(table["at"]), table["at"])


def test_who_gets_the_beginning_of_a_large_table_hears_of_it() -> None:
    heard: list[tuple[int, int]] = []
    table = pandas.DataFrame({"n": range(30_000)})
    arrived = travelled(table, on_cut=lambda *rows: heard.append(rows))
    pandas.testing.assert_frame_equal(arrived, table.head(10_000))
    assert heard == [(10_000, 30_000)]


def test_a_figure_is_a_figure_again() -> None:
    figure = plotly.graph_objects.Figure(plotly.graph_objects.Bar(y=[1, 2]), {"title": "two"})
    assert travelled(figure) == figure


def test_what_json_can_say_is_not_sent_twice() -> None:
    assert exact_parts({"payload": [{"a": 1.5, "b": None}], "topic": "x", "on": True}) == {}
