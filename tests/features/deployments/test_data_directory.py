"""A worker that keeps its flows on disk, and starts them again without a server."""

import asyncio
import errno
from contextlib import asynccontextmanager
from dataclasses import replace

import pytest
from waiting import until

from vgd_kernel.features.deployments.worker import saved_flow
from vgd_kernel.features.deployments.worker.data_directory import DataDirectory, home_folder
from vgd_kernel.features.deployments.worker.host import FlowHost
from vgd_kernel.features.deployments.worker.order import Order
from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive, Registry

pytestmark = [pytest.mark.asyncio, pytest.mark.integration]


class Count(Node):
    """Counts its messages, and says the count."""

    spec = NodeSpec(type="count", category="test", color="#DDDDDD", icon="debug", outputs=0)

    def start(self, ctx: Context) -> Receive:
        def receive(msg: Message) -> None:
            ctx.state["count"] = ctx.state.get("count", 0) + 1
            ctx.error(str(ctx.state["count"]))

        return receive


FLOW = [{"id": "t", "type": "tab"}, {"id": "n", "type": "count", "z": "t", "wires": []}]
PINNED = Order("f", 7, 1, FLOW, {"PASSWORD": "hunter2"}, when_alone="here")


@pytest.fixture
def boot(tmp_path):
    @asynccontextmanager
    async def run():
        home = DataDirectory.open(tmp_path / "edge", tmp_path / "worker.key")
        host = FlowHost(Registry({"count": Count}), {}, {}, home=home)
        try:
            await host.resume()
            yield host, home
        finally:
            await host.close()
            home.close()

    return run


def records(host):
    seen = []
    host.get("f").follow("test", seen.extend, after=0)
    return seen


async def count(host):
    """Send a message; return the count and the number of its record."""
    host.send("f", "n", {})
    assert await host.get("f").run.idle(30)
    last = [record for record in records(host) if record["body"]["text"].isdigit()][-1]
    return int(last["body"]["text"]), last["seq"]


async def test_a_pinned_flow_goes_on_after_each_reboot_with_its_state_and_secrets(boot, tmp_path):
    async with boot() as (host, _):
        await host.start(PINNED)
        counts = [await count(host)]
    for _ in range(2):
        async with boot() as (host, _):
            counts.append(await count(host))
            order = host.get("f").order
    assert (order.epoch, order.environment) == (7, {"PASSWORD": "hunter2"})
    assert [number for number, _ in counts] == [1, 2, 3]
    assert counts[0][1] < counts[1][1] < counts[2][1], "a journal takes only higher numbers"
    assert not any(b"hunter2" in path.read_bytes() for path in (tmp_path / "edge").iterdir())


async def test_a_server_gets_the_whole_state_of_a_flow_that_was_resumed(boot):
    async with boot() as (host, _):
        await host.start(PINNED)
        await count(host)
    frames = asyncio.Queue()
    async with boot() as (host, _):
        await host.get("f").state.follow("server", frames.put, version=0)
        frame = frames.get_nowait()
        assert frame["whole"]
        assert "count" in [key for _, _, key, _ in frame["values"]]
        host.leave("server")


@pytest.mark.parametrize(("when_alone", "goes_on"), [("once", False), ("anywhere", True)])
async def test_only_what_needs_no_lease_goes_on_alone_and_after_a_reboot(boot, when_alone, goes_on):
    async with boot() as (host, _):
        await host.start(PINNED)
        flow = await host.start(replace(PINNED, epoch=8, when_alone=when_alone))
        host.hold((), on=True)
        assert flow.overview()["is_held"] != goes_on
        host.hold((), on=False)
    async with boot() as (host, _):
        assert [each["epoch"] for each in host.hosted()] == ([8] if goes_on else [])


async def test_a_flow_that_is_pinned_while_it_runs_takes_its_state_to_the_disk(boot):
    async with boot() as (host, _):
        flow = await host.start(replace(PINNED, when_alone="once"))
        await count(host)
        await flow.state.persister.flush()
        await host.start(replace(PINNED, epoch=8))
    async with boot() as (host, _):
        assert (await count(host))[0] == 2


async def test_a_flow_that_was_stopped_leaves_nothing_on_the_disk(boot, tmp_path):
    async with boot() as (host, _):
        await host.start(PINNED)
        await count(host)
        await host.stop("f")
    assert [path.name for path in (tmp_path / "edge").iterdir()] == ["lock"]


@pytest.mark.parametrize("pattern", ["edge/*.order", "edge/*.sqlite", "worker.key"])
@pytest.mark.parametrize("content", [b"", b"\xff" * 5000])
async def test_a_damaged_file_is_named_and_the_flow_waits_for_a_server(
    boot, tmp_path, pattern, content
):
    async with boot() as (host, _):
        await host.start(PINNED)
    next(tmp_path.glob(pattern)).write_bytes(content)
    async with boot() as (host, home):
        assert host.hosted() == []
        assert "once a server is reachable" in home.problems()[0]
        await host.start(replace(PINNED, epoch=8))
        assert home.problems() == []
    async with boot() as (host, _):
        assert host.get("f").order.epoch == 8


async def test_on_a_full_disk_the_flow_runs_says_so_and_is_saved_when_there_is_room(
    boot, monkeypatch
):
    def refuse(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    async with boot() as (host, home):
        with monkeypatch.context() as full:
            full.setattr(saved_flow, "write_private", refuse)
            await host.start(PINNED)
            await count(host)
            await until(lambda: "No space left" in str(records(host)))
            assert "The flow keeps running" in home.problems()[0]
        await home.catch_up()
        assert home.problems() == []
    async with boot() as (host, _):
        assert (await count(host))[0] == 2


@pytest.mark.parametrize("has_server", [True, False])
async def test_after_a_reboot_state_that_a_full_disk_missed_is_left_to_the_server_if_one_comes(
    boot, monkeypatch, has_server
):
    def refuse(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(
        "vgd_kernel.features.deployments.worker.host.SERVER_FIRST_S", 60 * has_server
    )
    with monkeypatch.context() as full:
        async with boot() as (host, _):
            flow = await host.start(PINNED)
            await flow.state.follow("server", asyncio.Queue().put, version=0)
            full.setattr(saved_flow.ValueFile, "write", refuse)
            await count(host)
            newer = await flow.state.persister.everything()
    async with boot() as (host, home):
        if has_server:
            await host.meet_server()
            assert host.hosted() == []
            await host.start(replace(PINNED, epoch=8, state=newer))
            assert not home.flow("f").is_behind
        else:
            await until(lambda: host.hosted() and "from an older state" in str(records(host)))
        assert (await count(host))[0] == (2 if has_server else 1)


async def test_homes_differ_by_cluster_and_stay_in_their_folder_whatever_the_name(tmp_path):
    names = ["edge", "../edge", "..", "a/b", "a_b", "x" * 300]
    homes = {home_folder(tmp_path, cluster, name) for cluster in "12" for name in names}
    assert len(homes) == 12
    assert {home.resolve().parent.parent for home in homes} == {tmp_path.resolve()}
