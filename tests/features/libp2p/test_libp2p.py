"""The libp2p nodes with the real js-libp2p, and a plain program of it on the other side."""

import asyncio
import json
import re
from contextlib import asynccontextmanager, closing
from pathlib import Path

import pytest
from waiting import until

from vgd_kernel.cli.main import main
from vgd_kernel.engine import RunOptions, start
from vgd_kernel.equipment import make_services
from vgd_kernel.features.libp2p import service
from vgd_kernel.features.libp2p.identity import take_identity
from vgd_kernel.features.libp2p.run_services import js_libp2p
from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.libp2p_peers import libp2p_peers
from vgd_kernel.services.nodejs.locked import LockedPackages
from vgd_kernel.settings import Settings
from vgd_kernel.toolkit.telemetry.events import DebugMessage, LogRecord, StatusChanged

LISTEN = ["/ip4/127.0.0.1/tcp/0", "/ip4/127.0.0.1/tcp/0/ws", "/ip4/127.0.0.1/udp/0/webrtc-direct"]


def node(id, type, to="", **fields):
    wires = [[to or "out"], ["nothing"]][: 2 if type == "dht" else 1]
    return {"id": id, "type": f"libp2p {type}", "z": "t", "peer": "peer", "wires": wires, **fields}


FLOW = [
    {"id": "t", "type": "tab"},
    {"id": "peer", "type": "libp2p-peer", "listen": LISTEN},
    node("serve", "in", "double", protocol="/double/1.0.0"),
    {"id": "double", "type": "python", "z": "t", "wires": [["reply"]],
     "code": "msg['payload'] *= 2\nreturn msg"},
    node("reply", "out", mode="reply"),
    node("echo", "out", protocol="/echo/1.0.0", framing="length"),
    node("publish", "publish", topic="questions"),
    node("subscribe", "subscribe", topic="answers"),
    *(node(action, "dht", action=action, timeout="200") for action in ("providers", "get", "put")),
    node("find", "dht", action="peer", timeout="200"),
    {"id": "catch", "type": "catch", "z": "t", "wires": [["out"]]},
    {"id": "out", "type": "debug", "z": "t", "complete": "true"},
    {"id": "nothing", "type": "debug", "z": "t", "complete": "true"},
]  # fmt: skip


class Watched:
    def __init__(self):
        self.shown, self.log, self.statuses = asyncio.Queue(), [], {}

    def __call__(self, event):
        if isinstance(event, DebugMessage):
            self.shown.put_nowait({**event.msg, "at": event.node})
        elif isinstance(event, LogRecord):
            self.log.append(event.text)
        elif isinstance(event, StatusChanged):
            self.statuses[event.node] = event.text

    async def ask(self, id, **msg):
        self.run.send(id, msg)
        return await self.shown.get()

    async def refusal(self, id, **msg):
        return (await self.ask(id, **msg))["error"]["message"]


@asynccontextmanager
async def running(settings):
    watched = Watched()
    options = RunOptions(services=make_services(settings), observer=watched)
    watched.run = await start(FlowDocument(FLOW), installed(), options)
    try:
        async with asyncio.timeout(240):
            yield watched
    finally:
        await watched.run.stop()


@asynccontextmanager
async def plain_peer(libp2p, addresses):
    program = libp2p.installation.nodejs().path, Path(__file__).with_name("plain_peer.mjs")
    pipes = {"stdin": asyncio.subprocess.PIPE, "stdout": asyncio.subprocess.PIPE}
    process = await asyncio.create_subprocess_exec(*program, libp2p.folder, *addresses, **pipes)
    try:
        yield [json.loads(await process.stdout.readline()) for _ in range(len(addresses) + 1)]
    finally:
        process.kill()
        await process.communicate()


@pytest.fixture
def settings(tmp_path):
    return Settings(store={"state_dir": tmp_path})


@pytest.fixture
def not_installed(monkeypatch, tmp_path):
    monkeypatch.setattr(LockedPackages, "shared", tmp_path / "nothing")


@pytest.mark.asyncio
@pytest.mark.integration
@pytest.mark.defaults("libp2p")
async def test_a_flow_talks_to_a_plain_program_of_js_libp2p(settings):
    libp2p = js_libp2p(settings)
    await asyncio.to_thread(libp2p.install, service.JS_LIBP2P.shared)
    async with running(settings) as flow:
        [own] = await until(libp2p_peers)
        async with plain_peer(libp2p, own["addresses"]) as (*visits, plain):
            # 1. it was asked over TCP, WebSocket and WebRTC; what was too long closed its stream
            assert [visit["answer"] for visit in visits] == ["42"] * len(LISTEN)
            await until(lambda: any("limit of 1048576 bytes" in line for line in flow.log))

            # 2. gossip goes both ways, and the peer is among the reported connections
            def connections():
                return [(each["peer"], each["topics"]) for each in libp2p_peers()[0]["connections"]]

            await until(lambda: (plain["id"], ["questions"]) in connections())
            heard = await flow.ask("publish", payload={"n": 1})
            assert (heard["payload"], heard["peer"]) == ({"n": 1}, plain["id"])

            # 3. a stream of its own stays open and keeps messages apart and in order
            payloads = ["a", "b" * 300_000, b"\xff"]
            for payload in payloads:
                flow.run.send("echo", {"payload": payload, "peer": plain["id"]})
            assert [(await flow.shown.get())["payload"] for _ in payloads] == payloads

            # 4. the DHT has peers, providers and values
            assert (await flow.ask("find", topic=plain["id"]))["payload"]["id"] == plain["id"]
            [provider] = (await flow.ask("providers", topic="hello"))["payload"]
            assert provider["id"] == plain["id"]
            assert (await flow.ask("get", topic="plain"))["payload"] == {"celsius": 21.5}
            assert (await flow.ask("put", topic="/vgd/own", payload="x"))["peers"] == 1
            assert (await flow.ask("get", topic="absent"))["at"] == "nothing"

            # 5. what is wrong is an error that can be caught
            assert "Invalid target" in await flow.refusal("echo", payload="", peer="nobody")
            assert "has no stream" in await flow.refusal("reply", payload="")
            assert "not in a namespace" in await flow.refusal("get", topic="/other/key")
            assert "limit of 10240" in await flow.refusal("put", topic="a", payload="x" * 10241)
            assert "limit of 1,048,576" in await flow.refusal("publish", payload=bytes(2**20 + 1))
    assert libp2p_peers() == []


@pytest.mark.asyncio
@pytest.mark.usefixtures("not_installed")
async def test_a_flow_installs_nothing_and_says_what_to_run(settings):
    async with running(settings) as flow:
        assert "Run `vgd libp2p install`" in await flow.refusal("publish", payload="x")
        assert flow.statuses["subscribe"] == "js-libp2p is not installed"
    assert not js_libp2p(settings).folder.exists()


@pytest.mark.usefixtures("not_installed")
def test_the_command_installs_nothing_without_a_persons_word(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("VGD_STATE_DIR", str(tmp_path))
    assert main(["libp2p", "install"]) == 2
    assert "Add --yes" in capsys.readouterr().err
    assert main(["libp2p", "status"]) == 1


def test_an_identity_lasts_is_encrypted_and_serves_one_peer_at_a_time(tmp_path):
    first = take_identity(tmp_path, "plant")
    with closing(first.hold), pytest.raises(FlowError, match='"plant" is already in use'):
        take_identity(tmp_path, "plant")
    again, other = take_identity(tmp_path, "plant"), take_identity(tmp_path, "office")
    with closing(again.hold), closing(other.hold):
        assert again.secrets == first.secrets
        assert other.secrets["key"] != first.secrets["key"]
    assert not any(first.secrets["key"].encode() in f.read_bytes() for f in tmp_path.iterdir())


def test_the_lock_names_no_host_and_no_install_script():
    lock = (service.JS_LIBP2P.manifest / "package-lock.json").read_text("utf-8")
    packages = json.loads(lock)["packages"].values()
    assert not any(
        "://" in each.get("resolved", "") or "hasInstallScript" in each for each in packages
    )


@pytest.mark.integration
def test_the_example_in_the_guide_doubles_a_number(settings, tmp_path, monkeypatch):
    js_libp2p(settings).install(service.JS_LIBP2P.shared)
    monkeypatch.chdir(tmp_path)
    page = Path(__file__).parents[3] / "notebooks" / "reference" / "device-networks.md"
    (example,) = re.findall(r"```py\n(.*?)```", page.read_text("utf-8"), re.S)
    names = {}
    exec(example, names)
    assert names["answer"] == 42
