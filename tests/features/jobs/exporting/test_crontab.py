"""Cron texts for other engines."""

from __future__ import annotations

from datetime import datetime

import pytest

from vgd_kernel.features.jobs.exporting import ExportError
from vgd_kernel.features.jobs.exporting.plans import interval_cron, portable_cron
from vgd_kernel.toolkit.units.cron import read_cron


@pytest.mark.parametrize(
    ("text", "portable"),
    [
        ("@weekly", "0 0 * * SUN"),
        ("0 */15 8-18 * * 1-5", "*/15 8-18 * * MON-FRI"),
        ("5/20 22-2 ? * 5-7", "5,25,45 0-2,22,23 * * SUN,FRI,SAT"),
        ("0 0 */10 nov-feb *", "0 0 1,11,21,31 JAN,FEB,NOV,DEC *"),
        ("0 0 1,15 */3 mon", "0 0 1,15 */3 MON"),
        ("0 0 1-31 * mon", "0 0 * * *"),
    ],
)
def test_a_text_is_written_in_plain_fields_with_the_same_times(text: str, portable: str) -> None:
    assert portable_cron(text) == portable
    moment = datetime(2027, 1, 1)  # noqa: DTZ001 - of any zone
    for _ in range(100):
        moment, same = read_cron(text).next_local(moment), read_cron(portable).next_local(moment)
        assert moment == same


@pytest.mark.parametrize(
    "text", ["30 0 6 * * *", "0 0 6 * * * 2030", "0 6 L * *", "0 6 * * FRI#2", "0 6 */2 * MON"]
)
def test_what_plain_fields_cannot_say_is_refused(text: str) -> None:
    with pytest.raises(ExportError, match="standard five-field expression"):
        portable_cron(text)


def test_only_an_interval_that_divides_an_hour_or_a_day_is_a_cron_text() -> None:
    texts = [interval_cron(every_s) for every_s in (60, 1800, 3600, 86400, 30, 420, 172800)]
    assert texts == ["* * * * *", "0,30 * * * *", "0 * * * *", "0 0 * * *", "", "", ""]
