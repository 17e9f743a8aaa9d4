"""Times without a zone are meant in that of the machine where they are typed."""

import time
from datetime import UTC, datetime
from typing import Any

import pytest

from vgd_kernel.features.jobs.client import JobCalls
from vgd_kernel.features.jobs.timetable import next_cron
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.local_zone import local_zone


@pytest.fixture
def live_in(monkeypatch):
    def move(zone: str) -> None:
        monkeypatch.setenv("TZ", zone)
        time.tzset()

    yield move
    monkeypatch.undo()
    time.tzset()


class Client(JobCalls):
    """Answers with what it would send."""

    def _call(self, method: str, path: str, *, wait_s: float = 0.0, **request: Any) -> Any:
        return request["json"]


@pytest.mark.parametrize(
    ("setting", "name"),
    [
        ("Europe/Berlin", "Europe/Berlin"),
        (":Asia/Kolkata", "Asia/Kolkata"),
        ("/usr/share/zoneinfo/America/New_York", "America/New_York"),
        ("EST5EDT", "EST5EDT"),
    ],
)
def test_the_zone_of_the_machine_has_its_iana_name(live_in, setting, name):
    live_in(setting)
    assert local_zone() == name


def test_a_zone_without_a_name_is_no_utc_without_a_word(live_in):
    live_in("CET-1CEST,M3.5.0,M10.5.0/3")
    with pytest.raises(FlowError, match="TZ=Europe/Berlin"):
        local_zone()


def test_six_in_the_morning_is_six_in_the_morning_all_the_year(live_in):
    live_in("Europe/Berlin")
    trigger = Client("http://server").create_job(
        "a.ipynb", trigger={"kind": "cron", "cron": "0 6 * * *"}
    )
    zone = trigger["trigger"]["timezone"]
    for day in ("2026-01-10", "2026-03-29", "2026-07-10", "2026-10-25"):  # clocks change on two
        midnight = datetime.fromisoformat(day).astimezone().timestamp()
        due = datetime.fromtimestamp(next_cron("0 6 * * *", zone, midnight), UTC)
        assert due.astimezone().strftime("%Y-%m-%d %H:%M") == f"{day} 06:00"


@pytest.mark.parametrize(
    ("trigger", "sent"),
    [
        ({"kind": "cron", "cron": "* * * * *", "timezone": "UTC"}, {"timezone": "UTC"}),
        ({"kind": "once", "at": "2036-07-01T06:00"}, {"at": "2036-07-01T06:00:00+02:00"}),
        ({"kind": "once", "at": "2036-07-01T06:00Z"}, {"at": "2036-07-01T06:00Z"}),
        ({"kind": "once", "at": "tomorrow"}, {"at": "tomorrow"}),  # the server says what is wrong
        ({"kind": "interval", "every_s": 5}, {}),
    ],
)
def test_only_times_without_a_zone_get_one(live_in, trigger, sent):
    live_in("Europe/Berlin")
    assert (
        Client("http://server").create_job("a.ipynb", trigger=trigger)["trigger"] == trigger | sent
    )


@pytest.mark.parametrize(
    ("setting", "zone", "reason"),
    [
        ("Pacific/Fiji", "Pacific/Fiji", "this machine's time zone."),
        ("CET-1CEST,M3.5.0,M10.5.0/3", "UTC", "because this machine's time zone has no IANA name"),
    ],
)
def test_the_zone_that_a_cron_expression_gets_is_logged_once(
    live_in, caplog, setting, zone, reason
):
    live_in(setting)
    for named in ({"timezone": "Asia/Tokyo"}, {}, {}):
        job = Client("http://server").create_job(
            "a.ipynb", trigger={"kind": "cron", "cron": "0 6 * * *", **named}
        )
        assert job["trigger"]["timezone"] == named.get("timezone", zone)
    assert [f"use {zone}, {reason}" in text for text in caplog.messages] == [True]
