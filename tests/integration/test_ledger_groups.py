"""The ledger for readings that are committed in groups: kills, database faults and bad rows."""

import asyncio
import contextlib
import logging
import random
import signal
import struct
from collections import Counter

import psycopg
import pytest
from pgbouncer_server import pgbouncer
from postgres_server import postgres_server
from rotation import todays
from test_ledger import BAD_EVERY, Plant
from waiting import until, until_value

import vgd_kernel as vgd
from vgd_kernel.features.monitoring.series.levels import flow_levels

pytestmark = [
    pytest.mark.integration,
    pytest.mark.asyncio,
    pytest.mark.defaults,
    pytest.mark.needs("mosquitto", "postgresql"),
    pytest.mark.usefixtures("no_leak"),
    pytest.mark.timeout(900),
    pytest.mark.exhaustive,
]

logger = logging.getLogger(__name__)

WRITERS = {
    "plain": {"query": "INSERT INTO plain (n) VALUES (:n)"},
    "once": {"query": "INSERT INTO once (n) VALUES (:n)", "exactly_once": True},
    "loaded": {"table": "loaded"},
}
BURST = 5
"""Readings that are published together, so that they wait for one commit."""


class GroupPlant(Plant):
    """The central worker writes each reading to a PostgreSQL table for each of `WRITERS`."""

    def __init__(self, folder, database, pooler=None):
        super().__init__(folder)
        self.database, self.pooler = database, pooler
        with psycopg.connect(database.url) as connection:
            for table in WRITERS:
                columns = f"position serial, n int CHECK (n % {BAD_EVERY} <> 0)"
                connection.execute(f"CREATE TABLE {table} ({columns})")

    def entries(self):
        by_id = {entry["id"]: entry for entry in super().entries()}
        central = {"z": "t", "vgd": by_id["meter"]["vgd"]}
        url = (self.pooler or self.database).url
        sql = {"type": "sql", "engine": "server", "credentials": {"url": url}}
        return [
            by_id["t"],
            by_id["broker"],
            by_id["even"] | central | {"wires": [list(WRITERS)]},
            *(
                {"id": id, "name": self.names.get(id, id), **central, **sql, **fields}
                for id, fields in WRITERS.items()
            ),
        ]

    async def publish(self, bursts):
        for _ in range(bursts):
            for _ in range(BURST):
                number = len(self.sent) + 1
                await self.packet(
                    0x32, struct.pack("!H7sH", 7, b"plant/0", 1) + b'{"n":%d}' % number
                )
                self.sent.append(number)
            await asyncio.sleep(0.02)

    @contextlib.asynccontextmanager
    async def outage(self, *, is_crash=False):
        await asyncio.to_thread(self.database.stop, is_crash=is_crash)
        yield
        await asyncio.to_thread(self.database.start)

    async def restart_database(self, rng):
        async with self.outage():
            await asyncio.sleep(rng.uniform(0, 1))

    async def crash_database(self, rng):
        async with self.outage(is_crash=True):
            await asyncio.sleep(rng.uniform(0, 1))

    @contextlib.asynccontextmanager
    async def standby(self):
        await asyncio.to_thread(self.database.stop)
        await asyncio.to_thread(self.database.start, is_standby=True)
        yield
        await asyncio.to_thread(self.database.promote)

    @contextlib.asynccontextmanager
    async def lock(self):
        with self.database.locked(f"LOCK TABLE {', '.join(WRITERS)} IN SHARE MODE"):
            yield

    @contextlib.asynccontextmanager
    async def full_server_disk(self):
        with self.database.full_disk(*WRITERS):
            yield

    @contextlib.asynccontextmanager
    async def paused_pooler(self):
        await asyncio.to_thread(self.pooler.admin, "PAUSE")
        yield
        await asyncio.to_thread(self.pooler.admin, "RESUME")

    async def outlast(self, fault, cause, bursts=240):
        """Keep a fault until more readings wait than the broker's queue of 1,000 could hold."""
        publishing = asyncio.ensure_future(self.publish(20))
        await asyncio.sleep(0.2)  # so that it hits writes in progress
        async with fault():
            await publishing
            await self.publish(bursts)
            await self.report_of(cause, bursts)
        await self.publish(20)
        await self.catch_up()

    async def restart_in_lock(self, number):
        async with self.lock():
            await self.publish(20)
            await self.report_of("holds a lock", 20)
            await self.end_worker("central", number)
            await super().recover()
        await self.catch_up()

    async def report_of(self, cause, bursts):
        await until(lambda: self.waiting() >= bursts * BURST * len(WRITERS), "the outboxes")
        await until(lambda: cause in str(self.platform.deployments.describe("plant")), cause)
        assert self.condition() == "degraded"

    async def catch_up(self):
        await self.recover()
        await until(lambda: self.condition() == "running" and not self.waiting())

    async def kill_in_outage(self, rng):
        async with self.outage():
            await asyncio.sleep(rng.uniform(0, 0.5))
            await self.kill_central(rng)

    async def kill_in_recovery(self, rng):
        await self.restart_database(rng)
        before = self.rows("once")
        await until(lambda: self.rows("once") != before or not self.waiting())
        await self.kill_central(rng)

    async def recover(self):
        """Also wait for the readings, so that those of two faults never fill the broker's queue."""

        async def is_complete():
            return not await self.missing()

        await super().recover()
        with contextlib.suppress(AssertionError):
            await until(is_complete, every_s=0.3)
        assert await self.missing() == {}, self.platform.deployments.describe("plant")

    def condition(self):
        return self.platform.deployments.describe("plant")["condition"]["state"]

    def waiting(self):
        return self.platform.deployments.describe("plant").get("outboxes", {}).get("messages", 0)

    def rows(self, table):
        with psycopg.connect(self.database.url) as connection:
            return [n for (n,) in connection.execute(f"SELECT n FROM {table} ORDER BY position")]

    async def dead_letters(self):
        dead = {table: set() for table in WRITERS}
        await self.platform.healing.quarantine.collect("plant")
        for letter in await self.platform.healing.quarantine.messages("plant"):
            dead[letter["node"]].add(letter["msg"]["payload"]["n"])
        return dead

    async def missing(self):
        dead = await self.dead_letters()
        gaps = {table: set(self.sent) - dead[table] - set(self.rows(table)) for table in WRITERS}
        return {table: sorted(numbers) for table, numbers in gaps.items() if numbers}

    def good(self):
        return [n for n in self.sent if n % BAD_EVERY]

    async def check(self):
        dead = await self.dead_letters()
        for table in WRITERS:
            rows = self.rows(table)
            logger.warning("%s: %d rows, %d dead letters", table, len(rows), len(dead[table]))
            firsts = [n for n in dict.fromkeys(rows) if n not in dead[table]]
            assert firsts == [n for n in self.good() if n not in dead[table]], table
        assert self.rows("once") == self.good()

    async def check_once(self):
        """Check the order too, and that no reading is stored twice."""
        await self.check()
        for table in WRITERS:
            assert [n for n, times in Counter(self.rows(table)).items() if times > 1] == [], table


class DefaultPlant(GroupPlant):
    """Its broker node has the defaults of a new one, and a catch node may log the errors."""

    def __init__(self, folder, database, *, has_catch):
        super().__init__(folder, database)
        self.has_catch, self.log = has_catch, folder / "errors.txt"

    def entries(self):
        tab, _, source, *writers = super().entries()
        flow = vgd.Flow()
        flow.mqtt_broker("127.0.0.1", port=self.broker_port, id="broker")
        central = {"z": "t", "vgd": source["vgd"]}
        line = "{{error.source.id}} {{payload.n}}"
        logging_nodes = [
            {"id": "catch", "type": "catch", "wires": [["line"]], **central},
            {"id": "line", "type": "template", "template": line, "wires": [["log"]], **central},
            {"id": "log", "type": "file", "filename": str(self.log), **central},
        ]
        nodes = [source, *writers, *(logging_nodes if self.has_catch else ())]
        return [tab, flow.entry("broker"), *nodes]

    async def dead_letters(self):
        failed = await super().dead_letters()
        for line in self.log.read_text().splitlines() if self.log.exists() else ():
            table, number = line.split()
            failed[table].add(int(number))
        return failed

    async def queued(self):
        return flow_levels(await self.platform.collector.collect(), "plant")["queued"]


@pytest.mark.parametrize("has_catch", [True, False])
async def test_the_defaults_store_every_reading_through_outages_and_a_stop(tmp_path, has_catch):
    with postgres_server() as database:
        plant = DefaultPlant(tmp_path, database, has_catch=has_catch)
        async with plant.running():
            service = plant.platform.deployments
            await plant.publish(20)
            await plant.recover()

            # 1. Two faults each outlast the broker's queue of 1,000.
            async with plant.outage():
                await plant.publish(240)
                await until_value(plant.queued, lambda n: n == 240 * BURST * len(WRITERS))
            await plant.catch_up()
            await plant.outlast(plant.lock, "holds a lock")

            # 2. While the deployment is stopped, 900 readings arrive.
            await service.set_desired("plant", running=False)
            await until(lambda: service.describe("plant")["state"] == "stopped")
            await service.controller.settled("plant")
            await plant.publish(180)
            await service.set_desired("plant", running=True)
            await plant.catch_up()

            assert [plant.rows(table) for table in WRITERS] == [plant.good()] * len(WRITERS)
            bad = set(plant.sent) - set(plant.good())
            assert await plant.dead_letters() == dict.fromkeys(WRITERS, bad)


@pytest.fixture
def plant(tmp_path):
    with postgres_server() as database:
        yield GroupPlant(tmp_path, database)


async def test_every_reading_is_stored_or_reported(plant):
    async with plant.running():
        await plant.publish(20)
        await plant.recover()

        # 1. An outage outlasts the broker's queue of 1,000, and the worker.
        async with plant.outage():
            await plant.publish(240)
            await until(lambda: plant.waiting() == 240 * BURST * len(WRITERS), "the outboxes")
            assert plant.condition() == "degraded"
            await plant.end_worker("central", signal.SIGTERM)
        await plant.publish(40)
        await plant.recover()
        assert [plant.rows(table) for table in WRITERS] == [plant.good()] * len(WRITERS)
        await until(lambda: plant.condition() == "running")

        # 2. Faults hit groups that are being committed.
        await plant.play(1, ("kill_central", "crash_database", "kill_in_outage"))
        await plant.check()


async def test_every_reading_is_stored_once_in_a_failover_a_lock_and_a_full_disk(plant):
    async with plant.running():
        await plant.outlast(plant.standby, "server is read-only", bursts=20)
        await plant.outlast(plant.lock, "holds a lock")
        await plant.outlast(plant.full_server_disk, "disk is full", bursts=20)
        assert [plant.rows(table) for table in WRITERS] == [plant.good()] * len(WRITERS)


@pytest.mark.long
@pytest.mark.needs("mosquitto", "postgresql", "pgbouncer")
async def test_every_reading_is_stored_once_or_reported_behind_a_pooler(tmp_path):
    with postgres_server() as database, pgbouncer(database.url, server_login_retry=1) as pooler:
        plant = GroupPlant(tmp_path, database, pooler)
        async with plant.running():
            await plant.outlast(plant.paused_pooler, "pooler has not responded")
            await plant.outlast(plant.lock, "holds a lock")
            await plant.outlast(plant.full_server_disk, "disk is full")
            assert [plant.rows(table) for table in WRITERS] == [plant.good()] * len(WRITERS)
            await plant.outlast(plant.outage, "wait on disk")
            await plant.outlast(plant.standby, "server is read-only")
            await plant.check_once()


@pytest.mark.long
async def test_a_blocked_write_is_stored_once_or_reported_if_its_worker_ends(plant):
    async with plant.running():
        await plant.publish(20)
        await plant.recover()
        await plant.restart_in_lock(signal.SIGTERM)
        assert [plant.rows(table) for table in WRITERS] == [plant.good()] * len(WRITERS)
        await plant.restart_in_lock(signal.SIGKILL)
        await plant.check_once()


@pytest.mark.long
@pytest.mark.parametrize("seed", todays(range(5)))
async def test_every_reading_is_stored_or_reported_in_a_random_history(plant, seed):
    faults = ["kill_central", "deploy", "restart_database", "crash_database"]
    faults += ["kill_in_outage", "kill_in_recovery"]
    random.Random(seed).shuffle(faults)
    async with plant.running():
        await plant.play(seed, faults)
        await plant.check()
