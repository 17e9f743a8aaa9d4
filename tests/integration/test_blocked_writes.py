"""A blocked write that must fail in an outage names its cause, and remedies that work."""

import asyncio
import contextlib

import pytest
from nodered_cases.fixtures import Broker
from pgbouncer_server import pgbouncer
from ports import free_port
from postgres_server import postgres_server
from servers import run_platform
from sql_plant import INSERT, Plant
from waiting import until

import vgd_kernel as vgd

pytestmark = [
    pytest.mark.asyncio,
    pytest.mark.needs("mosquitto", "mosquitto-clients", "postgresql", "pgbouncer"),
    pytest.mark.exhaustive,
]


class Site:
    """A deployment that stores a broker's readings through a pooler, and has a catch node."""

    def __init__(self, platform, port, database, pooler):
        self.platform, self.port, self.database, self.pooler = platform, port, database, pooler

    async def deploy(self, remedy=""):
        flow = vgd.Flow("plant")
        broker = flow.mqtt_broker("127.0.0.1", port=self.port, client_id="p", clean_session=False)
        readings = flow.mqtt_in("t", qos=1, broker=broker)
        source = readings.outbox() if remedy == "outbox node" else readings
        on_outage = "wait" if remedy == "wait" else "fail"
        source.sql(INSERT, url=self.pooler.url, name="store", timeout_s=120, on_outage=on_outage)
        flow.catch().debug()
        await self.platform.deployments.put("plant", flow.entries())
        await until(lambda: self.status()["condition"]["state"] == "running")
        await self.publish([0])
        await until(self.database.rows)

    async def publish(self, numbers):
        command = f"mosquitto_pub -h 127.0.0.1 -p {self.port} -q 1 -t t -l".split()
        process = await asyncio.create_subprocess_exec(*command, stdin=asyncio.subprocess.PIPE)
        await process.communicate("".join(f'{{"n": {n}}}\n' for n in numbers).encode())

    def locked(self):
        return self.database.server.locked("LOCK TABLE readings IN SHARE MODE")

    @contextlib.contextmanager
    def paused(self):
        self.pooler.admin("PAUSE")
        yield
        self.pooler.admin("RESUME")

    def status(self):
        return self.platform.deployments.describe("plant")

    def log(self):
        records = self.platform.deployments.journal("plant").read("log")
        return "\n".join(str(record.body.get("text")) for record in records)

    def alerts(self):
        alerts = self.platform.alerts.overview()["alerts"]
        return "\n".join(it["summary"] for it in alerts if it["state"] == "firing")


@contextlib.asynccontextmanager
async def running_site(folder, broker_settings=""):
    port = free_port()
    with postgres_server() as server, pgbouncer(server.url) as pooler:
        database = Plant(server, folder)
        database.execute("CREATE TABLE readings (position serial, n int)")
        broker = Broker(port, folder, extra=broker_settings)
        async with broker, run_platform(folder, cluster={"workers": 1}) as platform:
            yield Site(platform, port, database, pooler)


@pytest.mark.parametrize(
    ("blocked", "obstacle"),
    [
        pytest.param(Site.locked, "a database lock", id="lock"),
        pytest.param(
            Site.paused, "a database server or its pooler", id="pooler", marks=pytest.mark.long
        ),
    ],
)
async def test_the_status_log_and_alert_name_what_blocks_a_write(tmp_path, blocked, obstacle):
    # the node holds back its source after up to 4,000 readings, which the broker must not drop
    async with running_site(tmp_path, "max_queued_messages 5000\n") as site:
        await site.deploy()
        with blocked(site):
            await site.publish(range(1, 5000))
            await until(lambda: f"waits for {obstacle}, and does not wait on disk" in site.alerts())
            reason = site.status()["condition"]["reason"]
            assert reason.startswith(
                f'Not taking messages: node "store" (sql) waits for {obstacle}'
            )
            assert 'because the node has on_outage="fail"' in reason
            assert reason.endswith('set "During an outage" to "Wait on disk".')
            assert reason in site.log()
            assert site.log().count(f"It waits for {obstacle}") == 1
        await until(lambda: site.status()["condition"]["state"] == "running")
        await until(lambda: site.database.rows() == list(range(5000)))


@pytest.mark.long
@pytest.mark.parametrize("remedy", ["wait", "outbox node"])
async def test_a_remedy_keeps_more_readings_than_the_broker_can_queue(tmp_path, remedy):
    async with running_site(tmp_path) as site:
        await site.deploy(remedy)
        with site.locked():
            for first in range(1, 2401, 800):
                await site.publish(range(first, first + 800))
                count = first + 799
                await until(lambda n=count: site.status().get("outboxes", {}).get("messages") == n)
        await until(lambda: site.database.rows() == list(range(2401)))
        assert "on_outage" not in site.log()
        assert "Not taking messages" not in site.log()
