"""Servers with real etcd members: what is written, who may write, who may come in."""

import asyncio
import contextlib
import random
import shutil
import sqlite3
import ssl
import time
from types import SimpleNamespace

import httpx
import psutil
import pytest
from mesh.rig import HOST, add, leader_of, soon, write_on_leader

from vgd_kernel.features.servers import campaign, gate, log, member
from vgd_kernel.features.servers.errors import GroupError, NotLeaderError
from vgd_kernel.features.servers.membership import CLIENTS, MEMBERS
from vgd_kernel.features.servers.term import Term
from vgd_kernel.model.errors import PeerError
from vgd_kernel.services.security.authority import Authority
from vgd_kernel.services.security.identity import CERTIFICATE, KEY, Identity
from vgd_kernel.services.shared_files import wait_until_shared
from vgd_kernel.services.store import StateInUseError, Store
from vgd_kernel.system.sqlite import Database, UnwritableError

pytestmark = [
    pytest.mark.long("features/servers/test_platform_manager.py"),
    pytest.mark.asyncio,
    pytest.mark.needs("etcd"),
]


async def test_a_server_that_still_believes_it_leads_is_fenced(make):
    a = await make("a").found()
    await a.write("first")
    old = a.member.term
    old.end("a test wants another term")
    await soon(lambda: a.member.term not in (None, old))
    # as after a freeze: its lease seems to run, and its file is at the head of the log
    stale = Term(a.member.etcd, old.number, began_s=0, lease_s=3600, why_waiting=str)
    stale.renew(old.began_s)
    with pytest.raises(NotLeaderError, match=r"Another server became the leader.*Nothing was"):
        await a.write("stale", term=stale)
    assert not stale.is_held
    await a.write("second")
    assert a.read() == ["first", "second"]

    # a request whose answer was lost is sent again, and is not taken for another's
    entry, term = log.encode([("DELETE FROM note", (), 2)]), a.member.term.number
    for _ in range(2):
        await asyncio.to_thread(log.append, a.member.etcd, term, 3, entry, retry_for_s=30)
    with pytest.raises(NotLeaderError):
        await asyncio.to_thread(log.append, a.member.etcd, term, 3, log.encode([]), retry_for_s=30)
    with pytest.raises(StateInUseError, match="is shared by several servers"):
        Store(a.state)


async def test_only_a_server_or_an_unused_token_gets_in(make):
    a = make("a")
    workers = Authority.create(a.authority)
    worker = workers.issue("edge", "worker", a.state / "edge", hosts=[HOST]).folder
    await a.found()
    address, keys = a.member.etcd.addresses[0], a.member.keys

    def context(*chain):
        made = ssl.create_default_context(cafile=keys.authority)
        if chain:
            made.load_cert_chain(*chain)
        return made

    async def post(port, path, tls):
        async with httpx.AsyncClient(verify=tls, trust_env=False, timeout=60) as client:
            return await client.post(f"https://{address.of(port)}/{path}", json={"key": "aGVhZA=="})

    own, of_worker = context(keys.certificate, keys.key), (worker / CERTIFICATE, worker / KEY)
    assert "kvs" in (await post(CLIENTS, "v3/kv/range", own)).json()
    for stranger in (context(), context(*of_worker)):
        for port, path in ((CLIENTS, "v3/kv/range"), (CLIENTS, "v3/kv/put"), (MEMBERS, "members")):
            with pytest.raises((httpx.TransportError, ssl.SSLError)):
                await post(port, path, stranger)
        for op in ("snapshot", "api"):
            with pytest.raises((PeerError, OSError)):  # noqa: PT012 - TLS may refuse at any step
                async with gate.connect_to_gate(address, stranger) as (reader, writer, _):
                    gate.send(writer, {"op": op, "at_least": 0})
                    await gate.receive(reader)

    token = await a.token()
    with pytest.raises(GroupError, match="requires a server token, TOKEN@HOST:PORT"):
        await make("x").join(token[5:])
    with pytest.raises(PeerError, match="not one of the servers that issued the token"):
        await make("x").join(f"{token[:32]}{'0' * 64}@{address}")
    with pytest.raises(PeerError, match="unknown or expired"):
        await make("x").join("0" * 32 + token[32:])
    foreign = make("foreign")
    Authority.create(foreign.authority)
    with pytest.raises(PeerError, match="its own certificate authority or identity"):
        await foreign.join(token)
    outcomes = await asyncio.gather(*(make(n).join(token) for n in "bc"), return_exceptions=True)
    (winner,) = (each for each in outcomes if not isinstance(each, Exception))
    (refusal,) = (each for each in outcomes if isinstance(each, PeerError))
    assert "The token was already used" in str(refusal)
    await winner.join(token)  # the same command line starts it again and again
    await a.write("a server that never starts costs no majority")


async def test_three_servers_lose_nothing(make, monkeypatch):
    monkeypatch.setattr(log, "SPARE_ENTRIES", 0)
    monkeypatch.setattr(member, "TRIM_S", 0.5)
    a, b, c = make("a"), make("b"), make("c")
    Authority.create(a.authority).issue("edge", "worker", a.state / "edge")
    a.secrets.set("broker", {"password": "sesame"})
    await a.found()
    notes = []

    async def write(text, data=b""):
        await write_on_leader((a, b, c), text, data)
        notes.append(text)

    async def all_have_it(*servers):
        await soon(lambda: all(server.read() == notes for server in servers))

    # 1. those who join get what was there, and what is written then
    await write("before")
    await add(a, b)
    await add(a, c)
    large = random.Random(1).randbytes(5_000_000)
    await write("large", large)
    await all_have_it(a, b, c)
    assert c.read("SELECT data FROM note")[-1] == large

    # 2. secrets and the authority are everywhere, and are changed anywhere
    await soon(lambda: (c.identity / "revoked.pem").exists() and c.secrets.names())
    assert Identity(c.identity).peer.uri == "spiffe://vgd/server/c"
    assert c.secrets.export() == {"broker": {"password": "sesame"}}
    Authority(c.authority).revoke("edge")
    await asyncio.to_thread(wait_until_shared, c.authority, limit_s=90)
    await soon(lambda: Authority(a.authority).barred() == {"edge"})

    # 3. one is away for longer than the log reaches, and the schema changes meanwhile
    await c.stop()
    a.schema = b.schema = (*a.schema, "ALTER TABLE note ADD COLUMN author TEXT")
    for server in (a, b):
        await server.stop()
    for server in (a, b):
        await server.start()
    await write("with a new schema")
    await soon(lambda: not log.read(a.member.etcd, 0).entries)
    await c.start()
    await all_have_it(c)

    # 4. its version is old: it holds the state, and leaves the lead to the other one
    await soon(lambda: "older than the state" in a.row_of(c).get("problem", ""))
    first = await leader_of(a, b)
    await first.stop()
    await write("after the leader has gone")
    assert await leader_of(a, b, c) is ({a, b} - {first}).pop()

    # 5. a file that differs is noticed and replaced; so is an etcd that has lost its data
    await all_have_it(c)
    with sqlite3.connect(first.state / "vgd.sqlite") as connection:
        connection.execute("ALTER TABLE note DROP COLUMN data")
    connection.close()
    shutil.rmtree(first.state / "servers" / "etcd")
    await first.start()
    await write("at last")
    await all_have_it(a, b, c)
    await soon(lambda: not first.member.process.problem)

    # 6. a seeded history: an etcd is killed while the leader writes
    victims = random.Random(22).sample((a, b, c), 2)
    for number in range(30):
        if number % 15 == 3:
            psutil.Process(victims.pop().member.process.pid or -1).kill()
        await write(f"note {number}")
    await all_have_it(a, b, c)


async def test_a_leader_whose_disk_is_full_or_whose_clock_is_wrong_makes_way(make, monkeypatch):
    a = await make("a").found()
    b = await add(a, make("b"))
    await soon(lambda: len(a.member.etcd.addresses) == 2)
    if await leader_of(a, b) is b:
        a, b = b, a
    term = a.member.term
    database = Database(a.state / "vgd.sqlite", a.schema, sequencer=term)
    database.read("PRAGMA max_page_count = 1")

    def overfill():
        with database.transaction() as connection:
            connection.execute("INSERT INTO note VALUES ('too much', ?)", (bytes(10**6),))

    with pytest.raises(UnwritableError, match=r"free up some disk space.*Nothing was changed"):
        await asyncio.to_thread(overfill)
    database.close()
    assert term.is_unfit
    while await leader_of(a, b) is a:  # on a busy machine the other one may be too late
        a.member.step_down("its disk is still full")
    await write_on_leader((a, b), "elsewhere")
    await soon(lambda: a.read() == ["elsewhere"])

    monkeypatch.setattr(campaign, "time", SimpleNamespace(time=lambda: time.time() + 600))
    await soon(lambda: "clock is 10 min ahead" in a.row_of(b)["problem"])
    await write_on_leader((a, b), "whatever the clocks say")


async def test_an_etcd_at_its_quota_is_made_writable_again(make, tmp_path, monkeypatch):
    monkeypatch.setattr(member, "TRIM_S", 3600)
    program = tmp_path / "small-etcd"
    program.write_text('#!/bin/sh\nexec etcd --quota-backend-bytes=3000000 "$@"\n')
    program.chmod(0o700)
    a = await make("a", etcd_program=str(program)).found()
    first, rng = a.member.term, random.Random(2)
    while not first.ending:
        with contextlib.suppress(UnwritableError):
            await a.write(str(rng.random()), rng.randbytes(500_000))
    assert "space exceeded" in first.ending
    await write_on_leader([a], "there is room again")
    assert a.read()[-1] == "there is room again"
