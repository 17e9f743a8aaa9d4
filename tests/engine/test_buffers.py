"""Values that were shown in part."""

import pytest

from vgd_kernel.engine.debugging import buffers
from vgd_kernel.engine.debugging.buffers import ValueCache
from vgd_kernel.model.errors import FlowError


def test_a_value_is_found_by_number_and_path():
    values = ValueCache()
    number = values.keep({"msg": {"rows": [{"a": 1}, {"a": 2}], 7: "seven"}})
    assert values.find(number, ["msg", "rows", 1, "a"]) == 2
    assert values.find(number, ["msg", "7"]) == "seven"


def test_a_path_that_leads_nowhere_is_refused():
    values = ValueCache()
    number = values.keep({"rows": [1]})
    for path in (["none"], ["rows", 5], ["rows", "x"], ["rows", 0, "deeper"]):
        with pytest.raises(FlowError, match="not a valid key or index"):
            values.find(number, path)


def test_the_oldest_values_go(monkeypatch):
    monkeypatch.setattr(buffers, "MAX_VALUES", 2)
    values = ValueCache()
    first, *_ = [values.keep(number) for number in range(3)]
    assert len(values) == 2
    with pytest.raises(FlowError, match="no longer available"):
        values.find(first)


def test_large_values_go_sooner_but_the_newest_stays(monkeypatch):
    monkeypatch.setattr(buffers, "MAX_CACHE_BYTES", 10_000)
    values = ValueCache()
    values.keep("x" * 9_000)
    last = values.keep("y" * 20_000)
    assert len(values) == 1
    assert values.find(last).startswith("y")
