"""How long a client waits before it tries again."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from vgd_kernel.features.ai.models.failures import back_off_s, retry_after_s


@pytest.mark.parametrize(
    ("headers", "seconds"),
    [
        ({"retry-after": "7"}, 7),
        ({"retry-after": "7", "retry-after-ms": "6500"}, 6.5),
        ({"retry-after": "Thu, 01 Jan 1970 00:02:00 GMT"}, 20),
        ({}, None),
    ],
)
def test_retry_after_is_seconds_or_a_date(headers, seconds):
    error = SimpleNamespace(response=SimpleNamespace(headers=headers))
    assert retry_after_s(error, now=100) == seconds


def test_pauses_double_up_to_a_limit_and_chance_shortens_them():
    assert [back_off_s(attempt, 0) for attempt in (0, 1, 2, 20)] == [0.5, 1, 2, 30]
    assert back_off_s(2, 0.5) == 1.75
