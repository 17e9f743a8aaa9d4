from __future__ import annotations

import datetime
import doctest
from typing import Any

import pytest

from vgd_kernel.testing import FakeContext
from vgd_kernel.toolkit.js import jsonata_rewriting
from vgd_kernel.toolkit.js.jsonata import compile_jsonata

LEAP_DAY = '$moment("2024-02-29T13:05:09.123Z")'


@pytest.mark.parametrize(
    ("expression", "value"),
    [
        (f'{LEAP_DAY}.utc().format("dddd, MMMM Do YYYY")', "Thursday, February 29th 2024"),
        (f'{LEAP_DAY}.tz("America/New_York").format("LLL z")', "February 29, 2024 8:05 AM EST"),
        (
            f'{LEAP_DAY}.tz("Europe/Berlin").startOf("day").toISOString()',
            "2024-02-28T23:00:00.000Z",
        ),
        (f'{LEAP_DAY}.utc().tz("Nowhere/Land").format()', "2024-02-29T13:05:09Z"),
        (f'{LEAP_DAY}.add(1, "year").toISOString()', "2025-02-28T13:05:09.123Z"),
        (f'{LEAP_DAY}.diff("2023-02-28T13:05:09.123Z", "years")', 1),
        (f'{LEAP_DAY}.from("2020-02-29T13:05:09Z")', "in 4 years"),
        (f'{LEAP_DAY}.isBetween(0, "2025-01-01")', True),
        ('$moment("the day after").isValid()', False),
        ('$moment("31.4.2024", "D.M.YYYY").format()', "Invalid date"),
        ('$moment("Tue, 05 Mar 2024 10:00:00 +0100").toISOString()', "2024-03-05T09:00:00.000Z"),
        ('$moment("24-2-9", ["YYYY/MM", "YY-M-D"]).format("L")', "02/09/2024"),
    ],
)
def test_expressions_count_with_moments(expression: str, value: Any) -> None:
    assert compile_jsonata(expression, FakeContext())({}) == value


@pytest.mark.parametrize(
    ("wanted", "text"),
    [
        ("add(-40, 's')", "a few seconds ago"),
        ("add(5, 'm')", "in 5 minutes"),
        ("subtract(1, 'h')", "an hour ago"),
        ("add(25, 'd')", "in 25 days"),
        ("subtract(2, 'M')", "2 months ago"),
    ],
)
def test_the_distance_to_now_is_told_in_words(wanted: str, text: str) -> None:
    assert compile_jsonata(f"$moment().{wanted}.fromNow()", FakeContext())({}) == text


def test_a_moment_changes_where_it_is_held() -> None:
    expression = "($day := $moment(0).utc(); $day.add(1, 'd'); $day.date())"
    assert compile_jsonata(expression, FakeContext())({}) == 2


def test_a_date_in_a_text_is_written_as_in_json() -> None:
    date = datetime.datetime(2026, 1, 2, tzinfo=datetime.UTC)
    found = compile_jsonata('"at " & payload', FakeContext())({"payload": date})
    assert found == 'at "2026-01-02T00:00:00.000Z"'


def test_a_date_of_the_message_is_a_moment() -> None:
    date = datetime.datetime(2026, 1, 2, tzinfo=datetime.UTC)
    evaluate = compile_jsonata('$moment(payload).utc().format("L")', FakeContext())
    assert evaluate({"payload": date}) == "01/02/2026"


def test_what_has_no_such_method_is_no_function() -> None:
    with pytest.raises(Exception, match="Attempted to invoke a non-function"):
        compile_jsonata("$moment().fly()", FakeContext())({})


def test_the_examples_of_the_module_hold() -> None:
    assert doctest.testmod(jsonata_rewriting).failed == 0
