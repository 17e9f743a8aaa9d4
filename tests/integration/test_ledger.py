"""The delivery guarantee, checked by an independent ledger in seeded random histories.

Numbered messages go into a mosquitto with its defaults. An edge worker subscribes, and a central
worker writes rows. The server and the workers have the product's default settings. The ledger
knows only what the broker acknowledged, the rows, and the dead-letter queue.
"""

import asyncio
import contextlib
import logging
import random
import resource
import signal
import sqlite3
import struct
from collections import Counter
from itertools import count, product

import ledger_seeds
import psutil
import pytest
from faults.cables import Cables
from nodered_cases.fixtures import Broker
from patience import PATIENCE_S
from ports import free_port
from processes import Processes
from rotation import todays
from scripted_nodes import core, function, guest, write_scripted
from servers import settings_of, start_platform
from waiting import until

from vgd_kernel.features.community.installed import community_types
from vgd_kernel.model.registry import installed

pytestmark = [
    pytest.mark.integration,
    pytest.mark.asyncio,
    pytest.mark.defaults,
    pytest.mark.usefixtures("no_leak"),
]

logger = logging.getLogger(__name__)

SITES = ("edge", "central")
TABLES = ("direct", "once", "joined")
PER_FAULT = 120
"""Messages around one fault. Those of a history fit into the broker's queue of 1,000."""

BAD_EVERY = 97
"""These messages make a node throw."""

METER = f"""
import ctypes, os
if os.path.exists(FOLDER + '/long-call'):
    os.remove(FOLDER + '/long-call')
    ctypes.PyDLL(None).sleep(6)  # holds the interpreter lock
if msg['payload'] % {BAD_EVERY} == 0:
    raise ValueError('bad reading')
flow.set('total', (flow.get('total') or 0) + 1)
return {{'payload': {{'n': msg['payload'], 'total': flow.get('total')}}}}
"""


def flow(folder, port, names):
    """Return the flow; ``names`` has the names of the nodes that deploys have changed."""

    def node(id, site, type, *targets, **fields):
        place = {"placement": {"labels": {"site": site}}}
        entry = {"id": id, "type": type, "z": "t", "name": names.get(id, id), "vgd": place}
        return {**entry, "wires": [list(targets)], **fields}

    def sql(table, **fields):
        return node(
            table, "central", "sql", file=f"{folder}/{table}.db", **fields,
            setup="CREATE TABLE IF NOT EXISTS r (n INT, total INT)",
            query="INSERT INTO r VALUES (:n, :total)",
        )  # fmt: skip

    mqtt = {"broker": "broker", "qos": "1", "datatype": "json"}
    return [
        {"id": "t", "type": "tab"},
        {"id": "broker", "type": "mqtt-broker", "name": names.get("broker", ""),
         "broker": "127.0.0.1", "port": port, "clientid": "edge", "cleansession": False},
        node("even", "edge", "mqtt in", "meter", topic="plant/0", **mqtt),
        node("odd", "edge", "mqtt in", "pause", topic="plant/1", **mqtt),
        node("pause", "edge", "delay", "meter", pauseType="delay", timeout="0.3"),
        node("meter", "central", "python", "direct", "delay", "join",
             code=METER.replace("FOLDER", repr(str(folder)))),
        sql("direct"),
        node("delay", "central", "delay", "batch", pauseType="delay", timeout="1"),
        node("batch", "central", "batch", "once", mode="interval", interval="0.5"),
        sql("once", exactly_once=True, transaction="batch", wait_s=0.2),
        node("join", "central", "join", "split", mode="custom", build="array",
             count="5", timeout="1"),
        node("split", "central", "split", "sort"),
        node("sort", "central", "sort", "joined", targetType="seq",
             seqKey="payload.total", as_num=True),
        sql("joined", transaction="batch", wait_s=0.2),
    ]  # fmt: skip


class Plant:
    """A broker, two workers and a server, and the faults that can happen to them."""

    def __init__(self, folder):
        self.folder, self.cables = folder, Cables()
        self.processes = Processes(folder)
        self.broker_port, self.scheduler_port = free_port(), free_port()
        self.workers, self.names, self.sent = {}, {}, []
        self.edits = count()
        self.kills, self.blamed = 0, set()

    @contextlib.asynccontextmanager
    async def running(self):
        async with contextlib.AsyncExitStack() as stack:
            await stack.enter_async_context(Broker(self.broker_port, self.folder))
            stack.push_async_callback(self.cables.close)
            stack.callback(self.processes.end)
            await self.start_cluster(stack)
            await self.put()
            await self.recover()
            self.reader, self.writer = await asyncio.open_connection("127.0.0.1", self.broker_port)
            stack.callback(self.writer.close)
            await self.packet(0x10, b"\0\4MQTT\4\2\0\0\0\0")
            yield

    async def start_cluster(self, stack):
        stack.enter_context(self.cables.laid())
        for site in SITES:
            self.start(site)
        cluster = {"workers": 0, "scheduler_port": self.scheduler_port}
        self.platform = await start_platform(self.folder, cluster=cluster)
        stack.push_async_callback(self.platform.stop)

    def start(self, site):
        options = "--label", f"site={site}"
        self.workers[site] = self.processes.worker(self.scheduler_port, site, *options)

    def entries(self):
        return flow(self.folder, self.broker_port, self.names)

    async def put(self, kind="nodes"):
        await self.platform.deployments.put("plant", self.entries(), kind=kind)

    async def recover(self):
        """Wait until both workers run the flow; start it again if it was given up."""
        service = self.platform.deployments

        async def is_running():
            state = service.describe("plant")["state"]
            if state == "failed":
                await service.set_desired("plant", running=True)
            pids = {worker["pid"] for worker in service.workers()["workers"]}
            is_up = state == "running" or (state == "degraded" and self.sent)
            return is_up and pids == {worker.pid for worker in self.workers.values()}

        await until(is_running, "the deployment")

    async def packet(self, kind, body):
        self.writer.write(bytes([kind, len(body)]) + body)
        await self.reader.readexactly(4)

    async def publish(self, messages):
        """Publish with QoS 1; a message counts once the broker has acknowledged it."""
        for _ in range(messages):
            number = len(self.sent) + 1
            topic = f"plant/{number % 2}".encode()
            await self.packet(0x32, struct.pack("!H", len(topic)) + topic + b"\0\1%d" % number)
            self.sent.append(number)
            await asyncio.sleep(0.02)

    # faults

    async def end_worker(self, site, number):
        self.kills += number == signal.SIGKILL
        self.workers[site].send_signal(number)
        await until(lambda: self.workers[site].poll() is not None)
        self.start(site)

    async def kill(self, rng):
        await self.end_worker(rng.choice(SITES), signal.SIGKILL)

    async def kill_central(self, rng):
        await self.end_worker("central", signal.SIGKILL)

    async def restart(self, rng):
        await self.end_worker(rng.choice(SITES), signal.SIGTERM)

    async def deploy(self, rng):
        ids = [entry["id"] for entry in self.entries()[1:]]
        self.names |= dict.fromkeys(rng.sample(ids, 4), f"edit {next(self.edits)}")
        await self.put(rng.choice(("nodes", "flows", "full")))

    async def cut(self, rng):
        self.cables.cut()
        await asyncio.sleep(rng.uniform(0.2, 2))
        self.cables.mend()

    async def full_disk(self, rng):
        """Let every write of a worker fail for a while; it may be killed meanwhile."""
        site = rng.choice(SITES)
        process = psutil.Process(self.workers[site].pid)
        limits = process.rlimit(resource.RLIMIT_FSIZE)
        process.rlimit(resource.RLIMIT_FSIZE, (0, limits[1]))
        await asyncio.sleep(rng.uniform(0.5, 2))
        if rng.random() < 0.3:
            await self.end_worker(site, signal.SIGKILL)
        else:
            process.rlimit(resource.RLIMIT_FSIZE, limits)

    async def long_call(self, rng):
        (self.folder / "long-call").touch()

    async def play(self, seed, faults):
        """Let faults happen in the seed's order, each while messages are on their way."""
        rng = random.Random(seed)
        for fault in faults or rng.choices(FAULTS, k=5):
            logger.warning("seed %d: %s after message %d", seed, fault, len(self.sent))
            publishing = asyncio.ensure_future(self.publish(PER_FAULT))
            await asyncio.sleep(rng.uniform(0.5, 2))
            await getattr(self, fault)(rng)
            await publishing
            await self.recover()

    # the ledger

    def owed(self):
        """Return the numbers that must arrive."""
        return self.sent

    def rows(self, table):
        """Return number and running total of each row, in the order of writing."""
        file = sqlite3.connect(self.folder / f"{table}.db", timeout=PATIENCE_S)
        with contextlib.closing(file), contextlib.suppress(sqlite3.OperationalError):  # no table
            return file.execute("SELECT n, total FROM r ORDER BY rowid").fetchall()
        return []

    async def dead_letters(self):
        """Return the numbers in the dead-letter queue, by node."""
        dead = {node: set() for node in ("meter", *TABLES)}
        for letter in await self.platform.healing.quarantine.messages("plant"):
            assert letter["reason"]
            node, payload = letter["node"], letter["msg"]["payload"]
            if node in dead:
                dead[node].add(payload if node == "meter" else payload["n"])
            else:  # a wire blames the one message that was in flight at three crashes
                assert self.kills >= 3, letter["reason"]
                self.blamed.add(payload)
        return dead

    async def missing(self):
        """Return for each table the numbers that are neither there nor dead letters."""
        dead = await self.dead_letters()
        expected = set(self.owed()) - self.blamed - {n for n in dead["meter"] if n % BAD_EVERY == 0}
        gaps = {t: expected - dead[t] - {n for n, _ in self.rows(t)} for t in TABLES}
        return {table: sorted(numbers) for table, numbers in gaps.items() if numbers}

    async def check(self):
        async def is_complete():
            return not await self.missing()

        with contextlib.suppress(AssertionError):
            await until(is_complete, every_s=0.3)
        assert await self.missing() == {}, self.platform.deployments.describe("plant")
        dead = await self.dead_letters()  # a later duplicate of one may be written
        for table in TABLES:
            numbers = [n for n, _ in self.rows(table)]
            firsts = list(dict.fromkeys(numbers))
            logger.warning(
                "%s: %d rows, %d repeats", table, len(numbers), len(numbers) - len(firsts)
            )
            for source in (0, 1):
                own = [n for n in firsts if n % 2 == source and n not in dead[table] | self.blamed]
                assert own == sorted(own), f"the order in {table}"
            assert table != "once" or numbers == firsts
        good = sum(n % BAD_EVERY != 0 for n in self.owed() if n not in self.blamed)
        total = max(total for table in TABLES for _, total in self.rows(table))
        logger.warning("the running total is %d for %d messages", total, good)
        assert total >= good - self.unwritten_tail(), "the running total has lost messages"

    def unwritten_tail(self):
        """Return how many of the last messages are in no table, because the disk was full."""
        written = {n for table in TABLES for n, _ in self.rows(table)}
        return sum(n not in written and n % BAD_EVERY != 0 for n in self.owed()[-PER_FAULT:])


FORK_NODES = ("fork", "left", "right", "merge")


class ForkPlant(Plant):
    """Each message takes two branches, which merge before a node that writes exactly once.

    There is a fork for each placement, which has the sites of `FORK_NODES`. Both copies have the
    same values, except for the time, which also differs in a redelivery.
    """

    def __init__(self, folder, placements):
        super().__init__(folder)
        self.placements = placements

    def entries(self):
        by_id = {entry["id"]: entry for entry in super().entries()}
        places = {"edge": by_id["even"]["vgd"], "central": by_id["once"]["vgd"]}
        code = "import time\nreturn {'payload': {'n': msg['payload'], 'total': int(time.time())}}"
        for number, sites in enumerate(self.placements):
            fork, left, right, merge, table = (f"{id}{number}" for id in (*FORK_NODES, "copies"))
            nodes = [
                core(fork, "change", left, right, rules=[]),
                core(left, "change", merge, rules=[]),
                core(right, "delay", merge, pauseType="delay", timeout="0.5"),
                core(merge, "python", table, code=code),
                by_id["once"] | {"id": table, "file": f"{self.folder}/{table}.db"},
            ]
            for node, site in zip(nodes, (*sites, "central"), strict=True):
                name = self.names.get(node["id"], "")
                by_id[node["id"]] = node | {"z": "t", "name": name, "vgd": places[site]}
            for source in ("even", "odd"):
                by_id[source]["wires"][0].append(fork)
        return list(by_id.values())

    def miscounted(self):
        """Return how often each message was written, by placement, where that is not twice."""
        wrong = {}
        for number, sites in enumerate(self.placements):
            counts = Counter(n for n, _ in self.rows(f"copies{number}"))
            wrong |= {(sites, n): counts[n] for n in self.sent if counts[n] != 2}
        return wrong

    async def check(self):
        await super().check()
        with contextlib.suppress(AssertionError):
            await until(lambda: min(self.miscounted().values(), default=2) >= 2, every_s=0.3)
        assert self.miscounted() == {}


class IslandPlant(Plant):
    """The meter is a function in Node-RED's runtime, behind community nodes that need a secret."""

    def entries(self):
        slow = """node.on('input', (msg, send, done) => setTimeout(() => {
          if (node.credentials.token !== ['open', 'sesame'].join('-')) return done('no secret');
          send(msg); done(); }, 200))"""
        meter = f"""if (msg.payload % {BAD_EVERY} === 0) throw new Error('bad reading');
          flow.set('total', (flow.get('total') ?? 0) + 1);
          msg = {{ payload: {{ n: msg.payload, total: flow.get('total') }} }}"""
        by_id = {entry["id"]: entry for entry in super().entries()}
        edge, central = ({"z": "t", "vgd": by_id[id]["vgd"]} for id in ("even", "meter"))
        secret = {"code": slow, "credentials": {"token": "open-sesame"}}
        by_id["even"]["wires"] = by_id["pause"]["wires"] = [["near"]]
        for entry in (
            guest("near", "far", **edge) | secret,
            guest("far", "meter", **central) | secret,
            function("meter", meter, "direct", "delay", "join", **central),
        ):
            by_id[entry["id"]] = entry | {"name": self.names.get(entry["id"], "")}
        return list(by_id.values())

    async def kill_edge(self, rng):
        await self.end_worker("edge", signal.SIGKILL)

    async def kill_nodejs(self, rng):
        for worker in self.workers.values():
            children = psutil.Process(worker.pid).children(recursive=True)
            (host,) = (each for each in children if "host.js" in " ".join(each.cmdline()))
            host.kill()


FAULTS = (
    "kill", "kill", "kill_central", "restart", "deploy", "deploy", "cut", "full_disk", "long_call"
)  # fmt: skip


@pytest.mark.needs("mosquitto")
@pytest.mark.timeout(900)
async def test_no_message_is_lost_whatever_the_fault(tmp_path):
    plant = Plant(tmp_path)
    async with plant.running():
        await plant.play(1, ("deploy", "kill", "cut"))
        await plant.play(2, ("full_disk", "restart", "deploy"))
        await plant.play(5, ("kill", "long_call"))
        await plant.check()


@pytest.mark.long
@pytest.mark.needs("mosquitto")
@pytest.mark.timeout(900)
async def test_each_copy_is_written_once_wherever_its_branch_runs(tmp_path):
    placements = [("edge",) * on_edge + ("central",) * (4 - on_edge) for on_edge in range(5)]
    plant = ForkPlant(tmp_path, placements)
    async with plant.running():
        await plant.play(1, ("kill_central", "deploy", "kill"))
        await plant.check()


@pytest.mark.long
@pytest.mark.timeout(900)
@pytest.mark.parametrize(("seed", "sites"), todays(list(enumerate(product(SITES, repeat=4)))))
async def test_each_copy_is_written_once_in_every_placement(tmp_path, seed, sites):
    plant = ForkPlant(tmp_path, [sites])
    async with plant.running():
        await plant.play(seed, ("kill", "deploy", "cut", "kill", "restart"))
        await plant.check()


@pytest.mark.long
@pytest.mark.timeout(900)
@pytest.mark.parametrize("seed", ledger_seeds.third(0))
async def test_no_message_is_lost_in_a_random_history(tmp_path, seed):
    plant = Plant(tmp_path)
    async with plant.running():
        await plant.play(seed, ())
        await plant.check()


@pytest.mark.long
@pytest.mark.timeout(900)
@pytest.mark.parametrize("seed", range(3))
async def test_no_message_is_lost_on_a_tab_that_runs_in_node_red(tmp_path, monkeypatch, seed):
    write_scripted(tmp_path / "palette")
    guests = community_types(settings_of(tmp_path, nodejs={"palette_dir": tmp_path / "palette"}))
    monkeypatch.setattr(installed(), "_guests", lambda: guests)
    monkeypatch.setenv("VGD_PALETTE_DIR", str(tmp_path / "palette"))
    plant = IslandPlant(tmp_path)
    async with plant.running():
        await plant.play(seed, ("kill_nodejs", "kill_central", "deploy", "kill_edge"))
        await plant.play(seed, ("deploy", "restart", "deploy"))
        await plant.check()
