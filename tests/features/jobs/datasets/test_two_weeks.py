"""In random fortnights, a mart is right or not fresh, and is never marked without a cause.

`tests/integration/test_warehouse.py` goes through one with a server and real flows.
"""

import random

import pytest

DAILY = {"kind": "cron", "cron": "0 0 * * *", "timezone": "UTC", "parameter": "day"}
LOADS = ("orders", "payments")


class Data:
    """Sources, tables and marts, each with a version number for each day."""

    def __init__(self):
        self.sources = {name: {} for name in LOADS}
        self.tables = {name: {} for name in LOADS}
        self.marts = {"whole": {}, "follower": {}, "daily": {}}

    def load(self, name):
        def upsert(work):
            day = work.parameters["day"][:10]
            is_new = self.tables[name].get(day) != self.sources[name][day]
            self.tables[name][day] = self.sources[name][day]
            work.write(name, "upsert", rows=int(is_new))

        return upsert

    def recomputed(self):
        days = {day for table in self.tables.values() for day in table}
        return {day: [self.tables[name].get(day) for name in LOADS] for day in days}

    def mart(self, name):
        def build(work):
            for each in LOADS:
                work.read(each)
            if name == "daily":
                day = work.parameters["day"][:10]
                self.marts[name] |= {k: v for k, v in self.recomputed().items() if k == day}
            else:
                self.marts[name] = self.recomputed()
            work.write(name, "upsert" if name == "daily" else "replace")

        return build


@pytest.mark.asyncio
@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", range(4))
async def test_each_mart_is_right_or_not_fresh_and_none_is_marked_without_a_cause(warehouse, seed):
    rng, data, failed, edited = random.Random(seed), Data(), set(), set()
    for name in LOADS:
        await warehouse.add(name, data.load(name), trigger=DAILY)
    await warehouse.add("whole", data.mart("whole"))
    await warehouse.add("follower", data.mart("follower"), after="orders payments")
    await warehouse.add("daily", data.mart("daily"), trigger=DAILY)
    states = set()

    def check():
        datasets = warehouse.datasets()
        for name in data.marts.keys() & datasets.keys():
            is_right = data.marts[name] == data.recomputed()
            states.add(datasets[name]["state"])
            is_fresh = is_right and not failed and name not in edited
            assert (datasets[name]["state"] == "fresh") == is_fresh, datasets[name]

    async def load(name, day, *, fails=False):
        warehouse.failing = {name} if fails else set()
        await warehouse.go(name, day)
        (failed.add if fails else failed.discard)((name, day))
        warehouse.failing = set()
        check()

    days = [f"2025-12-{number:02}" for number in range(1, 15)]
    for number, day in enumerate(days):
        late = []
        for name in LOADS:
            data.sources[name][day] = 1
            fate = (
                rng.choice(["on time"] * 3 + ["late", "failed", "canceled"])
                if number
                else "on time"
            )
            late += [name] if fate == "late" else []
            if fate == "canceled":
                await warehouse.cancel_backfill(name, day, day)
                failed.add((name, day))
                check()
            elif fate != "late":
                await load(name, day, fails=fate == "failed")
        await warehouse.go("whole daily", day)
        edited.clear()
        check()
        for name in late:
            await load(name, day)
        name, past = rng.choice(LOADS), rng.choice(days[: number + 1])
        data.sources[name][past] += rng.choice([0, 1])
        await load(name, past)
        if number == 6:  # between a write and the end of its run
            data.sources["orders"][day] += 1
            has_written, _ = warehouse.hold("orders")
            await warehouse.schedule.run_now(warehouse.ids["orders"], due_time=day)
            await has_written.wait()
            warehouse.gates.clear()
            await warehouse.restart()
            await warehouse.idle()
            failed.discard(("orders", day))
            check()
        if number in (4, 13):
            warehouse.edit("whole", source=f"version = {number}")
            edited.add("whole")
            check()
        if number == 9:
            job = await warehouse.schedule.get(warehouse.ids["payments"])
            await warehouse.schedule.backfills.start(job, days[0], day, rerun=True)
            await warehouse.idle()
            failed.difference_update(("payments", each) for each in days)
            check()

    await warehouse.refresh(confirm="follower")
    failed.clear()
    edited.clear()
    check()
    assert (warehouse.outdated(), states) == ({}, {"fresh", "stale"})
