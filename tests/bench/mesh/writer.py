"""A server of the fault histories: a real member, which writes numbered notes while it leads.

``python -m mesh.writer FOLDER MACHINE``. Each acknowledged write is a line of ``acknowledged-N``;
SIGUSR1 moves the wall clock of this process by ten minutes, and back the next time.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import logging
import os
import signal
import sqlite3
import sys
import time
from pathlib import Path

from ports import closed_port

from mesh.machines import host_of
from vgd_kernel.features.servers import enrollment
from vgd_kernel.features.servers.member import Member, MemberResources
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_kernel.services.store import StoreSettings
from vgd_kernel.services.store.store import is_replica
from vgd_kernel.system.sqlite import Database

SCHEMA = (
    """
    CREATE TABLE counter (number INTEGER);
    INSERT INTO counter VALUES (0);
    CREATE TABLE note (name TEXT PRIMARY KEY, number INTEGER UNIQUE, padding BLOB);
    """,
)
PAUSE_S = 0.03


async def serve(folder: Path, machine: int) -> None:
    """Found or join the group at the first start, then write for ever."""
    state, settings = folder / f"disk-{machine}", StoreSettings(server_name=f"s{machine}")
    is_new = not is_replica(state)
    if is_new and machine == 0:
        Database(state / "vgd.sqlite", SCHEMA).close()
        enrollment.create_group(state, settings, host_of(machine))
    elif is_new:
        token = (folder / f"token-{machine}").read_text()
        await enrollment.join(token, state, settings, host_of(machine), trusted=[])
    member = Member(
        state,
        settings,
        MemberResources(ServerPlace(f"http://127.0.0.1:{closed_port()}/", ""), schema=1),
    )
    await member.start()
    for other in (1, 2) if is_new and machine == 0 else ():
        token = await asyncio.to_thread(enrollment.invite, member.etcd, member.keys, lifetime_s=600)
        (folder / "token").write_text(token)
        (folder / "token").rename(folder / f"token-{other}")
    await asyncio.to_thread(write, member, folder, machine)


def write(member: Member, folder: Path, machine: int) -> None:
    """Write in every term of this server, but not while there is a file ``rest``."""
    database = None
    with (folder / f"acknowledged-{machine}").open("a", buffering=1) as acknowledged:
        for count in itertools.count():
            time.sleep(PAUSE_S)
            if not member.process.problem:
                (folder / f"voter-{machine}").touch()
            if (term := member.term) is None or (folder / "rest").exists():
                continue
            name, began_s = f"{machine}.{os.getpid()}.{count}", time.monotonic()
            with contextlib.suppress(sqlite3.Error):
                database = database or Database(member.state / "vgd.sqlite", SCHEMA)
                database.sequence_by(term)
                with database.transaction() as connection:
                    (number,) = connection.execute(
                        "UPDATE counter SET number = number + 1 RETURNING number"
                    ).fetchone()
                    row = (name, number, os.urandom(200))
                    connection.execute("INSERT INTO note VALUES (?, ?, ?)", row)
                acknowledged.write(f"{name} {number} {began_s} {time.monotonic()}\n")


def jump(*_: object, real=time.time) -> None:
    """Set the wall clock wrong, or right again."""
    time.time = real if time.time is not real else lambda: real() + 600


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
    signal.signal(signal.SIGUSR1, jump)
    asyncio.run(serve(Path(sys.argv[1]), int(sys.argv[2])))
