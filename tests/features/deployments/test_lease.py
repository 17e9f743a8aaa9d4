"""How long what must run once may run on a worker that no server reaches."""

import asyncio
import contextlib
from typing import ClassVar

import pytest
from patience import PATIENCE_S
from ports import closed_port
from waiting import until

from vgd_kernel.features.deployments import lease, vitals
from vgd_kernel.features.deployments.lease import LEASE_S, Lease
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.vitals import poll_vitals
from vgd_kernel.features.deployments.worker import endpoint
from vgd_kernel.features.deployments.worker.host import FlowHost
from vgd_kernel.features.deployments.worker.worker import serve
from vgd_kernel.features.deployments.worker.worker_options import WorkerOptions
from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive, Registry, installed


@pytest.fixture
def clock(monkeypatch):
    now = [100.0]
    monkeypatch.setattr(lease, "boot_clock", lambda: now[0])
    return now


def test_a_lease_is_free_until_a_server_speaks_and_runs_out_when_it_is_silent(clock):
    held = Lease()
    clock[0] += 1000
    assert not held.is_out
    held.renew(clock[0])
    clock[0] += LEASE_S
    assert not held.is_out
    clock[0] += 0.1
    assert held.is_out


def test_a_renewal_that_was_long_under_way_counts_from_its_beginning(clock):
    held = Lease()
    held.renew(clock[0] - LEASE_S - 1)
    assert held.is_out


def test_a_server_that_connects_holds_a_free_lease_and_leaves_one_that_is_out(clock):
    free, out = Lease(), Lease()
    out.renew(clock[0] - LEASE_S - 1)
    for each in (free, out):
        each.connected()
    assert [each.is_out for each in (free, out)] == [False, True]
    clock[0] += LEASE_S + 1
    assert free.is_out


def test_a_server_that_ends_frees_the_lease_one_that_gives_up_does_not(clock):
    ended, given_up, silent = Lease(), Lease(), Lease()
    for each in (ended, given_up, silent):
        each.renew(clock[0])
    ended.closed()
    given_up.give_up()
    given_up.closed()
    clock[0] += LEASE_S + 1
    silent.closed()
    assert [each.is_out for each in (ended, given_up, silent)] == [False, True, True]


class Seen(Node):
    """Counts its messages."""

    spec = NodeSpec(type="seen", category="test", color="#DDDDDD", icon="debug", outputs=0)
    count: ClassVar[int] = 0

    def start(self, ctx: Context) -> Receive:
        def receive(msg: Message) -> None:
            Seen.count += 1

        return receive


FLOW = [
    {"id": "t", "type": "tab"},
    {"id": "tick", "type": "inject", "z": "t", "repeat": "0.02", "props": [], "wires": [["seen"]]},
    {"id": "seen", "type": "seen", "z": "t", "wires": []},
]


class Cable:
    """Passes the bytes of connections on until it is cut; then it swallows them."""

    def __init__(self, port):
        self.is_cut = False
        self._port = port

    async def __aenter__(self):
        self._tasks, self._writers = [], []
        self._server = await asyncio.start_server(self._join, "127.0.0.1", 0)
        self.port = self._server.sockets[0].getsockname()[1]
        return self

    async def _join(self, reader, writer):
        far_reader, far_writer = await asyncio.open_connection("127.0.0.1", self._port)
        self._writers += [writer, far_writer]
        ways = ((reader, far_writer), (far_reader, writer))
        self._tasks += [asyncio.ensure_future(self._pass_on(*way)) for way in ways]

    async def _pass_on(self, reader, writer):
        while data := await reader.read(65536):
            if not self.is_cut:
                writer.write(data)
        if not self.is_cut:
            writer.close()

    async def __aexit__(self, *error):
        self._server.close()
        for task in self._tasks:
            task.cancel()
        for writer in self._writers:
            writer.transport.abort()
        await asyncio.gather(*self._tasks, return_exceptions=True)


async def grows(count, by):
    goal = count() + by
    await until(lambda: count() >= goal)


@pytest.mark.asyncio
async def test_a_worker_behind_a_cut_cable_pauses_what_must_run_once(monkeypatch, clock):
    """1. beat; 2. cut; 3. it pauses, also while a server only looks; 4. that renews the lease, it
    goes on; 5. a server ends, it goes on.
    """
    monkeypatch.setattr(endpoint, "boot_clock", lease.boot_clock)
    monkeypatch.setattr(endpoint, "LEASE_CHECK_S", 0.05)
    monkeypatch.setattr(vitals, "BEAT_S", 0.05)
    holds, hold = [], FlowHost.hold

    def noted(host, free, *, on):
        holds.append(on)
        hold(host, free, on=on)

    monkeypatch.setattr(FlowHost, "hold", noted)

    async def goes_on():
        await grows(holds.__len__, 3)
        assert not holds[-1]
        await grows(lambda: Seen.count, 2)

    async def stands_still():
        await grows(holds.__len__, 2)
        count = Seen.count
        await grows(holds.__len__, 4)
        assert Seen.count == count

    ready, stop = asyncio.get_running_loop().create_future(), asyncio.Event()
    registry = Registry({**installed().classes, "seen": Seen})
    options = WorkerOptions(f"tcp://127.0.0.1:{closed_port()}", name="w")
    worker = asyncio.ensure_future(
        serve(options, registry, {}, {}, stop=stop, on_ready=ready.set_result)
    )
    card = await ready
    async with contextlib.AsyncExitStack() as stack:
        cable = await stack.enter_async_context(Cable(card.port))

        async def connect(port, *, beats=True):
            link = await Link.connect(type(card)(**{**card.to_json(), "port": port}))
            link.card = card  # the pulse is heard directly
            tasks = [
                asyncio.ensure_future(link.run(lambda _: None, silent_after_s=PATIENCE_S)),
            ]
            if beats:
                tasks.append(asyncio.ensure_future(poll_vitals(link, list, told.append)))

            async def end():
                for task in tasks:
                    task.cancel()
                await asyncio.gather(*tasks, return_exceptions=True)

            stack.push_async_callback(end)
            return link, end

        told = []
        link, _ = await connect(cable.port)
        await link.request("start", name="f", epoch=1, revision=1, flow=FLOW, environment={})
        for _ in range(3):  # longer than a lease
            await grows(told.__len__, 4)
            clock[0] += 0.6 * LEASE_S
        await goes_on()
        assert not any(holds)
        await until(lambda: told[-1].rates.get("f"))
        assert told[-1].memory_bytes > 1e6

        cable.is_cut = True
        clock[0] += LEASE_S + 1
        await stands_still()

        await connect(card.port, beats=False)
        await stands_still()

        _, end = await connect(card.port)
        await grows(told.__len__, 2)
        await goes_on()
        await end()
        await goes_on()
        clock[0] += LEASE_S + 1
        await goes_on()

        stop.set()
        await worker
