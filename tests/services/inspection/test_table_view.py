"""The search of the data panel's grid."""

import pandas as pd
import pytest

from vgd_kernel.services.inspection.table_view import TableView


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("search", "labels"),
    [("ZÜR", ["1"]), ("03-29 03:00:00.5", ["0"]), ("+02:", ["0"]), ("NaT", ["1"])],
)
def test_words_and_times_are_found_as_they_are_shown(search, labels):
    times = pd.to_datetime(["2026-03-29 03:00:00.5", None]).tz_localize("Europe/Berlin")
    view = TableView(pd.DataFrame({"time": times, "city": ["Bern", "Zürich"]}))
    assert view.rows(range(2), range(2), search=search)["labels"] == labels


@pytest.mark.exhaustive
@pytest.mark.parametrize("zone", [None, "Europe/Berlin", "America/St_Johns"])
@pytest.mark.parametrize("unit", ["s", "ms", "us", "ns"])
def test_every_time_is_found_by_its_whole_text(unit, zone):
    texts = ["2026-01-05", "2026-07-01 08:00:00.25", None, "2026-07-02 08:00:00.123456789"]
    times = pd.to_datetime(texts, format="ISO8601").as_unit(unit).tz_localize(zone)
    view = TableView(pd.DataFrame({"time": times}))
    for row, time in enumerate(times):
        assert view.rows(range(4), range(1), search=str(time))["labels"] == [str(row)]
