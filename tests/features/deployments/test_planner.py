"""The planner: tables for its rules, properties for what always holds."""

import time
from collections import Counter

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from vgd_kernel.features.deployments.planner import Candidate, Requirements, plan

PLANT, OFFICE = {"site": "plant"}, {"site": "office"}


def seat(name, labels=None, **resources):
    return Candidate(name, name, labels or {}, resources)


def ask(id, labels=None, *, near="", apart="", **resources):
    return Requirements(id, id.partition("/")[0], labels or {}, resources, near, apart)


@pytest.mark.exhaustive_after(4)
@pytest.mark.parametrize(
    ("asks", "seats", "present", "places"),
    [
        # all labels are needed
        ([ask("a", PLANT)], [seat("1"), seat("2", {**PLANT, "arch": "arm"})], {}, {"a": "2"}),
        # the emptiest worker, then the first by name
        ([ask("a"), ask("b"), ask("c")], [seat("2"), seat("1")], {"a": "1"},
         {"a": "1", "b": "2", "c": "1"}),
        ([ask("a")], [Candidate("1", "1", load=2), Candidate("2", "2", load=1)], {}, {"a": "2"}),
        # what is taken is not there for others
        ([ask("a", GPU=1), ask("b", GPU=1)], [seat("1", GPU=1), seat("2", GPU=1)], {},
         {"a": "1", "b": "2"}),
        # who asks for more is placed first
        ([ask("a", GPU=1), ask("b", GPU=2)], [seat("1", GPU=2), seat("2", GPU=1)], {},
         {"a": "2", "b": "1"}),
        # copies of one partition are spread, while there are workers
        ([ask("a/0"), ask("a/1"), ask("a/2"), ask("b")], [seat("1"), seat("2")], {"b": "1"},
         {"b": "1", "a/0": "2", "a/1": "1", "a/2": "2"}),
        # near each other: together, with all that both ask for
        ([ask("a", PLANT), ask("b", near="a", GPU=1)],
         [seat("1", PLANT), seat("2", PLANT, GPU=1), seat("3", GPU=1)], {}, {"a": "2", "b": "2"}),
        # near one that is not asked for: anywhere
        ([ask("a", near="gone")], [seat("1")], {}, {"a": "1"}),
        # apart, whoever of the two says so
        ([ask("a"), ask("b", apart="a")], [seat("1"), seat("2")], {"b": "1"},
         {"a": "2", "b": "1"}),
        # what runs stays though another worker is empty
        ([ask("a"), ask("b")], [seat("1"), seat("2")], {"a": "2", "b": "2"},
         {"a": "2", "b": "2"}),
        # and moves when its worker is lost, drained or does not fit any more
        ([ask("a")], [seat("1")], {"a": "gone"}, {"a": "1"}),
        ([ask("a")], [Candidate("1", "1", leaving=True), seat("2")], {"a": "1"}, {"a": "2"}),
        ([ask("a", PLANT)], [seat("1", OFFICE), seat("2", PLANT)], {"a": "1"}, {"a": "2"}),
    ],
)  # fmt: skip
def test_copies_are_placed_by_the_rules(asks, seats, present, places):
    found = plan(asks, seats, present)
    assert (found.places, found.waiting) == (places, {})


@pytest.mark.parametrize(
    ("asks", "seats", "reason"),
    [
        ([ask("a")], [], 'no workers are available. It starts when one joins: vgd worker'),
        ([ask("a", PLANT)], [seat("1", OFFICE), seat("2")],
         "no worker has site=plant; workers: 1 (site=office); 2 (no labels). It starts when one "
         "joins: vgd worker --label site=plant"),
        ([ask("a", PLANT, GPU=2)], [seat("1", PLANT, GPU=1)],
         ('no worker has 2 GPU free: 1 has 1 GPU. It starts when resources are freed '
             'or another worker joins: vgd worker --label site=plant --resources GPU=2')),
        ([ask("a", apart="b"), ask("b", PLANT)], [seat("1", PLANT)],
         ('it must not share a worker with b, and only 1 can run it. It starts when '
             'another worker joins: vgd worker')),
        ([ask("a", PLANT), ask("b", OFFICE, near="a")], [seat("1", PLANT)],
         ('parts that must share a worker require site=plant and site=office, which is '
             'impossible. Change the placement of one of them.')),
        ([ask("a"), ask("b", near="a", apart="a")], [seat("1")],
         ('parts that must share a worker require a worker with a and one without it, '
             'which is impossible. Change the placement of one of them.')),
        ([Requirements("a", "a", PLANT, modules=frozenset({"numpy", "pandas"}))],
         [Candidate("1", "1", PLANT, modules=frozenset({"numpy"})), seat("2")],
         ('no eligible worker has all Python modules that its nodes need: 1 lacks '
             'pandas. Install them there and restart the worker.')),
        ([ask("a")], [Candidate("1", "1", leaving=True)],
         "all workers are being drained (1). It starts when one joins: vgd worker"),
    ],
)  # fmt: skip
def test_what_finds_no_place_is_told_why(asks, seats, reason):
    assert plan(asks, seats, {}).waiting["a"] == reason


labels = st.dictionaries(st.sampled_from("xy"), st.sampled_from("12"), max_size=2)
MODULES = st.sampled_from(["numpy", "pandas"])
amounts = st.dictionaries(st.sampled_from(["GPU", "RAM"]), st.integers(0, 3), max_size=2)
names = st.sampled_from([f"p{n}/{i}" for n in range(4) for i in range(3)])
asked = st.lists(
    st.builds(
        lambda id, *rest: Requirements(id, id.partition("/")[0], *rest),
        names, labels, amounts, st.just("") | names, st.sampled_from(["", "", "p0", "p3"]),
        st.frozensets(MODULES, max_size=1),
    ),
    unique_by=lambda ask: ask.id,
)  # fmt: skip
seated = st.lists(
    st.builds(lambda id, *rest: Candidate(id, id, *rest), st.sampled_from("abcd"), labels, amounts,
              st.integers(0, 3), st.frozensets(MODULES), st.booleans()),
    unique_by=lambda seat: seat.id,
)  # fmt: skip


@settings(max_examples=60, deadline=None)
@given(asked, seated, st.dictionaries(names, st.sampled_from("abcde")), st.randoms())
def test_every_plan_keeps_the_rules(asks, seats, present, random):
    found = plan(asks, seats, present)
    by_id, workers = {ask.id: ask for ask in asks}, {seat.id: seat for seat in seats}
    # each copy has a place or a reason
    assert found.places.keys() | found.waiting.keys() == by_id.keys()
    assert not found.places.keys() & found.waiting.keys()
    taken = Counter()
    for id, place in found.places.items():
        ask, worker = by_id[id], workers[place]
        assert not worker.leaving
        assert ask.labels.items() <= worker.labels.items()
        assert ask.modules <= worker.modules
        taken.update({(place, key): amount for key, amount in ask.resources.items()})
        if ask.near in by_id:
            assert found.places[ask.near] == place
        assert not any(
            found.places.get(other.id) == place for other in asks if other.partition == ask.apart
        )
    # never over capacity
    assert all(amount <= workers[id].resources.get(key, 0) for (id, key), amount in taken.items())
    # the same answer whatever the order of the question
    shuffled_asks, shuffled_seats = list(asks), list(seats)
    random.shuffle(shuffled_asks)
    random.shuffle(shuffled_seats)
    assert plan(shuffled_asks, shuffled_seats, present) == found
    # nothing moves when nothing changes
    assert plan(asks, seats, found.places).places == found.places


@settings(max_examples=60, deadline=None)
@given(asked, seated)
def test_only_what_ran_on_a_lost_worker_moves(asks, seats):
    before = plan(asks, seats, {}).places
    for lost in seats:
        left = [seat for seat in seats if seat is not lost]
        after = plan(asks, left, before).places
        stayed = {id: place for id, place in before.items() if place != lost.id}
        assert {id: after.get(id) for id in stayed} == stayed


@pytest.mark.exhaustive
def test_ten_thousand_copies_find_a_place_on_a_thousand_workers_in_time():
    seats = [seat(f"w{n:04}", {"site": f"s{n % 50}"}, GPU=10) for n in range(1000)]
    asks = [
        ask(f"p{n}", {"site": f"s{n % 50}"} if n % 2 else {}, **({"GPU": 1} if n % 3 else {}))
        for n in range(10_000)
    ]
    began = time.process_time()
    found = plan(asks, seats, {})
    assert time.process_time() - began < 5
    assert not found.waiting
