"""From one server to three and back, with the platform on whichever leads."""

import asyncio
import contextlib
import math
import sqlite3
from functools import partial
from types import SimpleNamespace

import httpx
import pytest
import pytest_asyncio
from mesh.rig import HOST
from ports import free_port
from vgd_server.forwarding import ElsewhereError
from waiting import until

from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.features.servers.enrollment import join
from vgd_kernel.features.servers.extension import GroupPlatformManager, group_changes, leadership
from vgd_kernel.features.servers.roster import Status
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.settings import read_settings
from vgd_kernel.system.sqlite import UnwritableError
from vgd_kernel.toolkit.distribution.placement import Placement

pytestmark = [
    pytest.mark.asyncio,
    pytest.mark.needs("etcd"),
]


@pytest_asyncio.fixture
async def make(tmp_path, monkeypatch):
    """Make keepers by name; the REST API of each answers every request with that name."""
    monkeypatch.setattr(leadership, "import_distributed", lambda: None)  # no worker is started here
    made = []

    async def make(name, **variables):
        async def answer(reader, writer):
            await reader.readuntil(b"\r\n\r\n")
            writer.write(b"HTTP/1.0 200 OK\r\n\r\n" + name.encode())
            writer.close()

        api = await asyncio.start_server(answer, "127.0.0.1", 0)
        (tmp_path / name).mkdir(exist_ok=True)
        variables = {
            "VGD_STATE_DIR": str(tmp_path / f"state-{name}"),
            "VGD_LISTEN": HOST,
            "VGD_WORKERS": "0",
            "VGD_SERVER_NAME": name,
            "VGD_SERVER_PORT": str(free_port(4)),
            **variables,
        }
        settings = read_settings(tmp_path / name, variables)
        app = SimpleNamespace(
            root_dir=tmp_path / name,
            connection_url=f"http://127.0.0.1:{api.sockets[0].getsockname()[1]}/",
            identity_provider=SimpleNamespace(token=f"token-{name}"),
            web_app=SimpleNamespace(settings={"last_activity_times": {}}),
        )
        manager = GroupPlatformManager(app, {}, lambda: settings)
        manager.name, manager.store = name, settings.store
        made.append((manager, api))
        return manager

    yield make
    for manager, api in made:
        await manager.stop()
        api.close()


eventually = partial(until, despite=(ElsewhereError, UnwritableError, httpx.TransportError))


async def names(manager):
    return [row.name for row in (await manager.get()).store[DeploymentTable].all()]


async def save(manager, name):
    table = (await manager.get()).store[DeploymentTable]

    def put():
        table.put(name, flow=[], placement=Placement(), environment={}, owner="", now=1.0)
        table.set_desired(name, "stopped", now=1.0)

    await asyncio.to_thread(put)
    return True


@pytest.mark.integration
@pytest.mark.defaults("servers")
async def test_from_one_server_to_three_and_back_nothing_is_lost(make):
    a, b, c = [await make(name) for name in "abc"]
    await save(a, "alone")
    platform = await a.get()

    # 1. two join, while the platform of the first one goes on
    for manager in (b, c):
        token = await a.invite(600)
        await join(token, manager.store.state_dir, manager.store, HOST, trusted=[])
        await manager.begin()

    async def all_are_well():
        servers = (await b.describe_servers())["servers"]
        return len(servers) == 3 and all(s["applied"] >= 0 and not s["problem"] for s in servers)

    await eventually(all_are_well)
    assert platform.servers()

    # 2. a follower hands requests to the leader, whose token it knows
    async def leader_answers():
        for manager in (b, c):
            try:
                await manager.get()
            except ElsewhereError as elsewhere:
                async with httpx.AsyncClient(trust_env=False) as client:
                    name = (await client.get(elsewhere.place.url)).text
                return elsewhere.place.token == f"token-{name}"
        return False

    await eventually(leader_answers)
    with pytest.raises(FlowError, match="Available servers: a, b, c"):
        await b.remove_server("d")

    # 3. the first one stops, and another takes changes
    await a.stop()

    async def one_saves():
        outcomes = await asyncio.gather(*(save(k, "three") for k in (b, c)), return_exceptions=True)
        return True in outcomes

    await eventually(one_saves)

    # 4. without a majority reads go on, and writes say why they wait
    async def b_has_it():
        with contextlib.closing(sqlite3.connect(b.store.state_dir / "vgd.sqlite")) as file:
            query = "SELECT 1 FROM deployment WHERE name = 'three' AND desired = 'stopped'"
            return file.execute(query).fetchall()

    await eventually(b_has_it)
    await c.stop()

    async def b_waits():
        return "a majority of the servers (2 of 3)" in (await b.describe_servers())["problem"]

    await eventually(b_waits)
    assert await eventually(lambda: names(b)) == ["alone", "three"]
    with pytest.raises(UnwritableError, match=r"require a majority.*Reads still work"):
        await save(b, "refused")

    # 5. back to one: who was removed runs nothing of it
    await c.begin()
    await eventually(one_saves)
    await b.dissolve(force=False)
    await save(b, "again alone")
    assert await names(b) == ["again alone", "alone", "three"]
    assert not (b.store.state_dir / "servers").exists()

    async def c_is_alone():
        return not (await c.describe_servers())["servers"]

    await eventually(c_is_alone)
    assert await names(c) == []

    # 6. who has missed all that can be made to go on with what it has
    await a.begin()
    with pytest.raises(PlatformError, match="dissolve --force"):
        await a.dissolve(force=False)
    await a.dissolve(force=True)
    assert await names(a) == ["alone"]


async def test_a_server_that_has_just_come_back_is_given_time_to_learn_of_its_removal(monkeypatch):
    back, gate_is_open = Status("back", "127.0.0.1:4000"), [True, True, False]

    async def listens(address):
        return gate_is_open.pop(0)

    monkeypatch.setattr(group_changes, "_listens", listens)
    monkeypatch.setattr(group_changes.enrollment, "remove_member", lambda etcd, server: None)
    roster = SimpleNamespace(all=lambda: [back], present=lambda now_s: [])
    member = SimpleNamespace(
        campaign=SimpleNamespace(roster=roster, answered_s=math.inf),
        follower=SimpleNamespace(applied=1),
        membership=SimpleNamespace(name="own"),
        etcd=None,
        lease_s=60,
        share=list,
    )
    await group_changes.remove_others(SimpleNamespace(member=member, is_leading=True))
    assert gate_is_open == []


async def test_a_server_whose_etcd_does_not_start_goes_on_alone(make, monkeypatch):
    monkeypatch.setattr(group_changes, "FOUNDING_LIMIT_S", 0.3)
    manager = await make("a", VGD_ETCD_PROGRAM="false")
    with pytest.raises(PlatformError, match=r"etcd did not start.*keeps running standalone"):
        await manager.invite(600)
    await save(manager, "still")
    assert await manager.describe_servers() == {"servers": [], "problem": ""}
