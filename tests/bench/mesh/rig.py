"""Servers of one group inside this process, each with a real etcd."""

import asyncio
import contextlib
import os
import sqlite3
import sys
from functools import partial

from ports import closed_port, free_port
from waiting import until

from vgd_kernel.features.servers import enrollment
from vgd_kernel.features.servers.errors import NoMajorityError
from vgd_kernel.features.servers.member import Member, MemberResources
from vgd_kernel.features.servers.records import AuthorityRecords, SecretRecords
from vgd_kernel.features.servers.term import NoTerm
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_kernel.services.store import StoreSettings
from vgd_kernel.services.store.migrations import MIGRATIONS
from vgd_kernel.system.sqlite import Database, UnwritableError

HOST = f"127.{1 + os.getpid() % 250}.{os.getpid() // 250 % 250}.1"
"""Of this process alone, so that no other test takes a port between two starts."""
if sys.platform != "linux":
    HOST = "127.0.0.1"

SCHEMA = (*MIGRATIONS, "CREATE TABLE note (text TEXT, data BLOB)")
LIMIT_S = 90.0


class Server:
    """A state folder, and its member while it runs."""

    def __init__(self, folder, name, *, takeover_s=4.0, **settings):
        self.name, self.state, self.schema = name, folder / name, SCHEMA
        self.settings = StoreSettings(
            server_name=name, server_port=free_port(4), takeover_s=takeover_s, **settings
        )
        self.secrets = SecretStore(self.state / "secrets", Registry({}))
        self.authority, self.identity = self.state / "authority", self.state / "identity"
        self.member = None

    async def found(self):
        Database(self.state / "vgd.sqlite", self.schema).close()
        enrollment.create_group(self.state, self.settings, HOST)
        await self.start()
        await leader_of(self)
        return self

    async def token(self):
        member = self.member
        return await asyncio.to_thread(enrollment.invite, member.etcd, member.keys, lifetime_s=600)

    async def join(self, token):
        await enrollment.join(token, self.state, self.settings, HOST, trusted=[self.authority])
        return self

    async def start(self):
        duties = MemberResources(
            ServerPlace(f"http://127.0.0.1:{closed_port()}/", ""),
            SecretRecords(self.secrets),
            AuthorityRecords(self.authority, self.identity, self.name),
            schema=len(self.schema),
        )
        self.member = Member(self.state, self.settings, duties)
        await self.member.start()

    async def stop(self):
        member, self.member = self.member, None
        if member is not None:
            await member.close()

    async def write(self, text, data=b"", *, term=None):
        def write():
            path, sequencer = self.state / "vgd.sqlite", term or self.member.term or NoTerm(str)
            with (
                contextlib.closing(Database(path, self.schema, sequencer=sequencer)) as database,
                database.transaction() as connection,
            ):
                connection.execute(
                    "INSERT INTO note (text, data) SELECT ?1, ?2 "
                    "WHERE NOT EXISTS (SELECT 1 FROM note WHERE text = ?1)",
                    (text, data),
                )

        await asyncio.to_thread(write)

    def read(self, query="SELECT text FROM note ORDER BY rowid"):
        with contextlib.closing(sqlite3.connect(self.state / "vgd.sqlite")) as connection:
            try:
                return [row[0] for row in connection.execute(query)]
            except sqlite3.OperationalError:  # it has no snapshot yet
                return []

    def row_of(self, other):
        return next((row for row in self.member.servers() if row["name"] == other.name), {})


soon = partial(until, despite=NoMajorityError)
"""Waits for a claim that asks etcd, which does not answer while it elects."""


async def leader_of(*servers):
    """Wait until one of some servers leads, and return it."""
    leaders = []

    def one_leads():
        terms = [(s, s.member and s.member.term) for s in servers]
        leaders[:] = [server for server, term in terms if term and term.is_held]
        return bool(leaders)

    await soon(one_leads)
    return leaders[0]


async def write_on_leader(servers, text, data=b""):
    """Write a note until a leader acknowledges it; on a busy machine the lead may move."""
    for _ in range(10):
        with contextlib.suppress(UnwritableError):
            return await (await leader_of(*servers)).write(text, data)
    raise AssertionError(f"no leader takes {text!r}")


async def add(first, server):
    """Let a server join, and wait until it has a vote and a copy."""
    await server.join(await first.token())
    await server.start()
    member = server.member
    await soon(lambda: not member.process.problem and member.follower.applied >= 0)
    return server
