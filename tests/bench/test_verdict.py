"""The verdict on a trial with faults complains about what must not happen, and of nothing else."""

import pytest
from faults.verdict import Life, complaints

KILLED = Life(1, sent=4, began_s=0, ended_s=1, killed=True)
LAST = Life(2, sent=3, began_s=2, ended_s=3, killed=False)
ALL = [(2, 1), (2, 2), (2, 3)]


def verdict(arrived, *, lives=(LAST,), aside=(), stranded=()):
    return complaints(lives, arrived, aside=aside, stranded=stranded)


@pytest.mark.parametrize(
    ("arrived", "found"),
    [
        (ALL, []),
        ([(2, 1), (2, 2), (2, 1), (2, 2), (2, 3)], []),
        ([(2, 1), (2, 3)], ["1 messages of 2 are lost, the first: 2"]),
        ([(2, 1), (2, 2)], ["1 messages of 2 are lost, the first: 3"]),
        ([(2, 2), (2, 1), (2, 3)], ["2:1 came first after 2:2"]),
    ],
)
def test_all_must_arrive_in_order_though_they_may_come_again(arrived, found):
    assert verdict(arrived) == found


def test_what_a_killed_source_had_not_handed_over_may_be_missing_but_nothing_before():
    lives = [LAST, KILLED]
    assert verdict([(1, 1), (1, 2), *ALL], lives=lives) == []
    assert verdict([(1, 2), *ALL], lives=lives) == ["1 messages of 1 are lost, the first: 1"]
    late = verdict([(1, 1), (2, 1), (1, 2), (2, 2), (2, 3)], lives=lives)
    assert late == ["1:2 came after the newer source 2 had begun"]


def test_what_a_frozen_worker_held_may_be_late_but_not_lost():
    assert verdict([(2, 2), (2, 3), (2, 1)], stranded={(2, 1)}) == []
    assert verdict([(2, 3), (2, 2), (2, 1)], stranded={(2, 1)}) == ["2:2 came first after 2:3"]
    assert verdict([(2, 2), (2, 3)], stranded={(2, 1)}) == [
        "1 messages of 2 are lost, the first: 1"
    ]


def test_two_sources_must_not_run_at_once():
    twin = Life(3, sent=0, began_s=2.5, ended_s=4, killed=False)
    assert verdict(ALL, lives=[LAST, twin]) == ["two sources ran at once for 0.500 s"]


def test_what_was_set_aside_does_not_arrive():
    assert verdict([(2, 1), (2, 3)], aside={(2, 2)}) == []
    assert verdict(ALL, aside={(2, 2)}) == ["(2, 2) was set aside and arrived"]
